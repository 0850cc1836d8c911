#!/usr/bin/env python3
"""Checks the judge: it must blame a careless script for a lost lease, and nobody for a frozen machine."""

import dataclasses
import os
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

from applications import KUBERNETES
from control import Control
from Diagnosis.world import Cluster
from judge import Record, judge
from launcher import eventually
from trial import Trial


class Careless(Trial):
    """Instead of the tool, a script defragments a leader that is sending its database."""

    def plan(self) -> dict:
        return {}

    def run(self) -> tuple[int, dict]:
        with ThreadPoolExecutor() as pool:
            pool.submit(self.cluster.leader.call, "maintenance/defragment", timeout=300)
            time.sleep(KUBERNETES.ttl + 10)
            self.trouble.end()
        return 0, {}


class Frozen(Careless):
    """No job runs, but this process gets no processor for longer than a lease."""

    def run(self) -> tuple[int, dict]:
        script = f"kill -STOP {os.getpid()}; sleep {KUBERNETES.ttl + 5}; kill -CONT {os.getpid()}"
        subprocess.run(["sh", "-c", script], check=True)
        eventually("a holder notices its loss", lambda: any(holder.has_lost for holder in self.holders))
        return 1, {}


def perform(kind: type[Trial], trouble: str) -> Record:
    """The record of a trial."""
    with Cluster(1) as separate:
        return kind("rolling-defragmentation", trouble, seed=0).perform(Control(separate))


def is_blamed(record: Record, **changes: object) -> bool:
    """Whether the record, with these changes, has a complaint that the machine does not explain."""
    return any(not complaint.is_starved for complaint in judge(dataclasses.replace(record, **changes)))


def plan_with(note: str) -> dict:
    """A plan with one note."""
    return {"steps": [{"notes": [note]}]}


def main() -> None:
    warned = plan_with("warning: the shortest lease lasts 15s")
    frozen = perform(Frozen, "calm")
    assert frozen.ended_leases and judge(frozen) and not is_blamed(frozen), judge(frozen)
    # A stall excuses neither a lease that ended at another time, nor lost data, nor a needless warning.
    assert is_blamed(frozen, ended_leases={"earlier": (frozen.run[0] - 1015, frozen.run[0] - 1000)})
    assert is_blamed(frozen, stored={"m1": frozen.stored["m1"][1:]}, events=frozen.events[1:])
    assert is_blamed(frozen, events=frozen.events[1:])
    assert is_blamed(frozen, events=frozen.events + frozen.events[-1:])
    assert is_blamed(frozen, relists=1)
    assert is_blamed(frozen, plan=warned)
    assert is_blamed(frozen, ended_leases={}, stalls=[])
    assert is_blamed(frozen, exit_code=0)

    # The machine may really stall meanwhile.
    careless = next(filter(is_blamed, (perform(Careless, "learner") for _ in range(3))), None)
    assert careless and careless.ended_leases, "the careless script was not blamed"
    assert is_blamed(careless, plan=plan_with("m1 hands over, because a lease could end"))
    assert is_blamed(careless, plan=plan_with("warning: this release has a bug"))
    assert is_blamed(careless, report=warned)
    assert not judge(dataclasses.replace(careless, plan=warned))
    print("2 trials passed, 0 failed")


if __name__ == "__main__":
    main()
