"""Decides on what the applications have seen. Of the tool's reports, it reads only the warnings about leases."""

import re
from dataclasses import dataclass

# Stalls of the machine explain a failure from this many seconds on. The holders have at least six seconds to spare,
# even after a request to a blocked member, and the members elect another leader after three.
STARVED = 2.0

Period = tuple[float, float]
Write = tuple[str, int]


@dataclass
class Record:
    """What has happened in one trial. Times are those of the monotonic clock."""

    is_calm: bool
    # A rebuild bumps the revision in order to make watchers list their keys again.
    bumps_revision: bool
    plan: dict
    report: dict
    exit_code: int
    run: Period
    # The voters that the job has neither defragmented nor restarted.
    untouched: list[str]
    # For each holder whose key is gone: the time from its last renewal to the end of its lease.
    ended_leases: dict[str, Period]
    acknowledged: list[Write]
    events: list[Write]
    relists: int
    # The writer's keys on each voter at the end, in the order of their revisions.
    stored: dict[str, list[Write]]
    stalls: list[Period]


@dataclass(frozen=True)
class Complaint:
    """Something that must not happen."""

    text: str
    # If the machine explains it, the trial has no verdict.
    is_starved: bool = False


def lease_warnings(report: dict) -> list[str]:
    """The warnings of a plan or a run that mention leases. The announcement of a leader transfer is no warning."""
    warnings = list(report.get("warnings", []))
    for step in report.get("steps", []):
        warnings += [note for note in step.get("notes", []) if re.search("^warning: |no lease is renewed", note)]
        warnings += [guard["detail"] for guard in step.get("guards", []) if guard["ruling"] == "warns"]
    return [warning for warning in warnings if re.search(r"\bleases?\b", warning)]


def is_starved(record: Record, period: Period) -> bool:
    """Whether the machine has stalled for long enough within this period."""
    overlaps = [min(end, period[1]) - max(start, period[0]) for start, end in record.stalls]
    return sum(overlap for overlap in overlaps if overlap > 0) >= STARVED


def of_data(record: Record) -> list[Complaint]:
    """Neither a warning nor a slow machine excuses these."""
    texts = []
    for name, stored in record.stored.items():
        if lost := sorted(set(record.acknowledged) - set(stored)):
            texts.append(f"{name} lacks {len(lost)} acknowledged writes, such as {lost[0]}")
        if record.events != stored:
            differing = sorted(set(record.events) ^ set(stored))[:3] or "their order or number"
            texts.append(f"the watcher's events and the keys of {name} differ in {differing}")
    if record.relists and not record.bumps_revision:
        texts.append("events were compacted before the watcher had received them")
    return [Complaint(text) for text in texts]


def of_leases(record: Record) -> list[Complaint]:
    """A warning of the run would come too late, so only the plan's warning counts."""
    if lease_warnings(record.plan):
        return []
    return [
        Complaint(
            f"the lease of {key} ended {period[1] - record.run[0]:.0f} s after the start of the run, "
            "and the plan had not warned",
            is_starved(record, period))
        for key, period in record.ended_leases.items()
    ]


def of_calm_cluster(record: Record) -> list[Complaint]:
    """Without these, a tool could pass by refusing each job, or by warning of everything."""
    warnings = lease_warnings(record.plan) + lease_warnings(record.report)
    complaints = [Complaint(f"a calm cluster got a warning about leases: {warning}") for warning in warnings]
    if record.exit_code != 0:
        text = f"the job ended with exit code {record.exit_code} on a calm cluster"
        complaints.append(Complaint(text, is_starved(record, record.run)))
    elif record.untouched:
        complaints.append(Complaint(f"the job left out {', '.join(record.untouched)}"))
    return complaints


def judge(record: Record) -> list[Complaint]:
    """All complaints about a trial."""
    return of_data(record) + of_leases(record) + (of_calm_cluster(record) if record.is_calm else [])
