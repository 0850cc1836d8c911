"""Finds what today's command does differently. It may add fields to JSON, and nothing else."""

import copy
import json
import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from outcome import Call, Outcome, steady

# Of these fields only the type is compared. They are patterns for the end of a path, without its indexes.
FOR_PEOPLE = (
    "message notes warnings what reason summary problems? detail help cure effects.before effects.after"
    " findings.figures findings.now findings.later"
)
TIMES = r"\w*[sS]econds started ended at expires latency blocked waited took age"
IDS = "process sequence digest sha256 hash"
# What etcd decides differently each time: the layout of pages, which of equal members is chosen, and how far it is.
MEASURED = r"db_?[sS]ize\w* size \w*[bB]ytes reclaimed members.(before|after) free raft\w+ lag term consistentIndex"
CHOSEN = "members.role change.member.name source revision_at_least"
ANY_VALUE = re.compile(r"\.(%s)$" % "|".join(f"{FOR_PEOPLE} {TIMES} {IDS} {MEASURED} {CHOSEN}".split()))
# Today's command may have more elements in these lists.
GROWING = set("guards diagnostics findings".split())
# The parts of a report that depend on how the playbook is written.
OF_THE_PLAYBOOK = set("steps playbook files".split())
# At this interval, a run renews its lock and writes its current step to the lock's key, which makes a revision.
RENEWAL_SECONDS = 20


@dataclass(frozen=True)
class Difference:
    """Where two outcomes differ, and how."""

    place: str
    old: Any
    new: Any

    def __str__(self) -> str:
        old, new = (json.dumps(value, ensure_ascii=False)[:300] for value in (self.old, self.new))
        return f"{self.place}: was {old}, is {new}"


def differences(old: Outcome, new: Outcome, is_same_playbook: bool) -> Iterator[Difference]:
    """All differences; after an exit code that differs, nothing else is of interest."""
    old_renewals, new_renewals = (sum(call.seconds // RENEWAL_SECONDS for call in side.calls) for side in (old, new))
    for one in _differences(old, new, is_same_playbook):
        is_revision = one.place.lower().endswith("revision") and type(one.old) is type(one.new) is int
        if not (is_revision and -old_renewals <= one.new - one.old <= new_renewals):
            yield one


def _differences(old: Outcome, new: Outcome, is_same_playbook: bool) -> Iterator[Difference]:
    for before, now in zip(old.calls, new.calls):
        if before.code != now.code:
            yield Difference(f"exit code of `{before.arguments}`", before.code, f"{now.code}: {explanation(now)}")
            return
    if len(old.calls) != len(new.calls):
        yield Difference("number of calls", len(old.calls), len(new.calls))
    for secret, place in sorted(new.shown - old.shown):
        yield Difference(f"{secret} in {place}", "hidden", "shown")
    ignored = set() if is_same_playbook else OF_THE_PLAYBOOK
    for before, now in zip(old.calls, new.calls):
        if before.output is not None and not (isinstance(before.output, dict) and "$schema" in before.output):
            yield from kept(before.output, now.output, f"JSON of {before.arguments.split()[0]} ", ignored)
    for name in old.state:
        if name == "webhooks":
            yield from kept(old.state[name], new.state[name], name, ignored)
        else:
            yield from equal(old.state[name], new.state[name], name)
    for name in sorted(old.files.keys() | new.files.keys()):
        before, now = old.files.get(name), new.files.get(name)
        if before and now and name.endswith((".json", ".plan", ".events", ".prom")):
            yield from kept(before, now, f"file {name} ", ignored, grows=name.endswith(".prom"))
        else:
            yield from equal(before, now, f"file {name} ")


def equal(old: Any, new: Any, place: str) -> Iterator[Difference]:
    """Data must be the same, with nothing added."""
    if isinstance(old, dict) and isinstance(new, dict):
        old, new = ({steady(key): value for key, value in side.items()} for side in (old, new))
        for key in sorted(old.keys() | new.keys()):
            yield from equal(old.get(key, "missing"), new.get(key, "missing"), f"{place}.{key}")
    elif steady(json.dumps(old)) != steady(json.dumps(new)):
        yield Difference(place, old, new)


def kept(old: Any, new: Any, place: str, ignored: set[str], grows: bool = False) -> Iterator[Difference]:
    """Every field of the old JSON must still be there, with its type and its value."""
    field = place.rsplit(".", 1)[-1]
    if _kind(old) != _kind(new):
        yield Difference(place, old, new)
    elif isinstance(old, dict):
        if old.get("action") == "defragment" and _transfers(old) and not _transfers(new):
            yield Difference(f"{place} (transfer of leadership)", "made", "left out")
            old = _without_transfer(old, new)
        elif old.get("action") == "defragment" and place.startswith("JSON of rehearse "):
            old = _with_leader_of(new, old)
        for key in sorted(old.keys() - ignored):
            if key in new:
                yield from kept(old[key], new[key], f"{place}.{key}", ignored, grows)
            else:
                yield Difference(f"{place}.{key}", old[key], "missing")
    elif ANY_VALUE.search(re.sub(r"\[\d+\]", "", place)):
        return
    elif isinstance(old, list) and (grows or field in GROWING):
        for index, element in enumerate(old):
            found = [list(kept(element, other, f"{place}[{index}]", ignored)) for other in new]
            yield from min(found, key=len, default=[Difference(f"{place}[{index}]", element, "missing")])
    elif isinstance(old, list):
        if len(old) != len(new):
            yield Difference(f"{place} (length)", len(old), len(new))
        for index, (before, now) in enumerate(zip(_ordered(old), _ordered(new))):
            yield from kept(before, now, f"{place}[{index}]", ignored)
    else:
        yield from equal(old, new, place)


def _transfers(step: dict[str, Any]) -> list[Any]:
    return [effect for effect in step.get("effects", []) if effect["change"]["type"] == "leader"]


def _without_transfer(step: dict[str, Any], today: dict[str, Any]) -> dict[str, Any]:
    """The step as it must be if the leader stays, so that its other effects are still compared one by one."""
    step = copy.deepcopy(step)
    step["effects"] = [effect for effect in step["effects"] if effect not in _transfers(step)]
    step["guards"] = [guard for guard in step["guards"] if guard["name"] not in ("leader-and-quorum", "can-lead")]
    # The copy of a rehearsal elects any leader, which then has the last turn.
    last = [member["name"] for member in today["outputs"].get("members", [])[-1:]]
    for member in step["outputs"].get("members", []):
        member["leader"] = member["name"] in last
    return step


def _with_leader_of(today: dict[str, Any], step: dict[str, Any]) -> dict[str, Any]:
    """The step of a rehearsal with today's leader, because each temporary copy elects any member."""
    step = copy.deepcopy(step)
    leaders = [member["name"] for member in today.get("outputs", {}).get("members", []) if member.get("leader")]
    for member in step["outputs"].get("members", []):
        member["leader"] = member["name"] in leaders
    return step


def explanation(call: Call) -> str:
    """What a call says about its failure."""
    problems = call.output.get("problems") if isinstance(call.output, dict) else None
    return " ".join(str(problems or call.messages).split())[:600]


def _kind(value: Any) -> type:
    return float if type(value) is int else type(value)


def _ordered(elements: list[Any]) -> list[Any]:
    """Members by their names. They are listed by their IDs, and that of a new member is random."""
    if all(isinstance(element, dict) and {"id", "name"} <= element.keys() for element in elements):
        return sorted(elements, key=lambda member: member["name"])
    return elements
