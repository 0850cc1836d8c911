#!/usr/bin/env python3
"""Runs lease holders, a writer and a watcher through the built-in playbooks that block or restart members.

No acknowledged write or event may be lost, and no renewed lease may end unless the plan has warned of it. Under
trouble, the job may refuse or fail. On a calm cluster, it must succeed without a warning about leases.

ETCD_SANDBOX_ETCD is the etcd, and ETCD_PLAYBOOK the command. upgrade and downgrade need a later patch of etcd 3.5
there, and etcd 3.5.1 in .tools or in ETCD_SANDBOX_ETCD_351.
"""

import argparse
import itertools
import random
import sys

from control import Control
from Diagnosis.world import Cluster
from jobs import JOBS, disturbing_playbooks
from judge import Record, judge, lease_warnings
from trial import Trial
from troubles import TROUBLES, may_trace

ATTEMPTS = 3


def describe(record: Record) -> str:
    """One line about a trial."""
    return (
        f"exit code {record.exit_code} after {record.run[1] - record.run[0]:.0f} s, "
        f"{3 - len(record.untouched)} of 3 voters worked on, {len(record.acknowledged)} writes, "
        f"{len(record.ended_leases)} leases ended, {len(lease_warnings(record.plan))} warnings about leases, "
        f"{sum(end - start for start, end in record.stalls):.0f} s of stalls")


def account(report: dict) -> list[str]:
    """What the tool says that it has done, for the reader of a failure."""
    lines = []
    for step in report["steps"]:
        if step["status"] in ("skipped", "not-reached"):
            continue
        error = step.get("error", {}).get("message", "")
        lines.append(f"{step['title']}: {step['status']} after {step.get('seconds', 0):.0f} s {error}")
        lines += [f"  {effect['id']}: {effect['outcome']} {effect.get('time', '')}" for effect in step["effects"]]
        lines += [f"  {note}" for note in step["notes"]]
    return lines


def passes(playbook: str, trouble: str, seed: int, is_verbose: bool) -> bool:
    """A trial whose only complaints the machine explains is repeated. It never counts as a pass."""
    for _ in range(ATTEMPTS):
        print(f"{playbook}, {trouble}, seed {seed}", flush=True)
        with Cluster(1) as separate:
            record = Trial(playbook, trouble, seed).perform(Control(separate))
        complaints = judge(record)
        print(" ", describe(record))
        for complaint in complaints:
            print("  STARVED:" if complaint.is_starved else "  FAULT:", complaint.text)
        is_fault = any(not complaint.is_starved for complaint in complaints)
        if is_fault or is_verbose:
            print(*(f"    {line}" for line in account(record.report)), sep="\n")
        elif error := record.report.get("error"):
            print(" ", error["message"])
        if is_fault or not complaints:
            return not is_fault
    print(f"  NO VERDICT: the machine has stalled in all {ATTEMPTS} attempts. Run the test when it is less busy.")
    return False


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--playbook", nargs="+", choices=JOBS, default=list(JOBS), help="by default all")
    parser.add_argument("--trouble", nargs="+", choices=[*TROUBLES, "random"], default=TROUBLES, help="by default all")
    parser.add_argument("--verbose", action="store_true", help="prints the steps of each run")
    options = parser.parse_args()
    if differing := disturbing_playbooks() ^ set(JOBS):
        sys.exit(f"JOBS must have exactly the playbooks that block or restart members; see {sorted(differing)}.")
    results = []
    for playbook, trouble in itertools.product(options.playbook, options.trouble):
        if trouble == "random":
            trouble = random.Random(f"{options.seed} {playbook}").choice([name for name in TROUBLES if name != "calm"])
        if TROUBLES[trouble].needs_strace and not may_trace():
            print(f"{playbook}, {trouble}: left out, because strace may not trace etcd")
            continue
        results.append(passes(playbook, trouble, options.seed, options.verbose))
    print(f"{results.count(True)} trials passed, {results.count(False)} failed")
    sys.exit(not all(results))


if __name__ == "__main__":
    main()
