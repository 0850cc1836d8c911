"""Runs the jobs of the last release with that release and with today's command, and compares the results."""

import argparse
import os
import re
import subprocess
import sys
import tempfile
import textwrap
import time
from collections import Counter
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from queue import SimpleQueue

import trial
from accepted import ACCEPTED
from catalogue import Catalogue, subcommands_with_json
from comparison import Difference, differences
from jobs import Job
from releases import REPOSITORY, Problem, last_release
from stage import Installation, Stage

SHOWN_DIFFERENCES = 8


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="scripts/test/suite.sh releases", description=__doc__)
    parser.add_argument("--only", default="", metavar="PATTERN", help="run only the jobs whose names match")
    parser.add_argument("--list", action="store_true", help="list the jobs, and those that are left out; run none")
    # Jobs mostly wait, for elections and for each other's members.
    parser.add_argument("--parallel", type=int, default=min(16, 3 * len(os.sched_getaffinity(0))), metavar="NUMBER")
    return parser.parse_args()


def todays_installation(command: Path) -> Installation:
    files = (path for path in (REPOSITORY / "playbooks").rglob("*") if path.is_file())
    playbooks = {str(path.relative_to(REPOSITORY)): path.read_text() for path in files}
    return Installation(command.resolve(strict=True), playbooks, subcommands_with_json(command.resolve()))


def results(
    jobs: list[Job], earlier: Installation, today: Installation, scratch: Path, parallel: int
) -> Iterator[tuple[Job, list[Difference] | Exception]]:
    """For each job its differences, or why it could not be compared."""
    etcd = Path(os.environ["ETCD_SANDBOX_ETCD"]).resolve(strict=True)
    stages: SimpleQueue[Stage] = SimpleQueue()
    for number in range(parallel):
        # The process ID keeps two runs of this test apart.
        stages.put(Stage(scratch / f"{number:02}", f"127.{1 + os.getpid() % 250}.{number}", etcd))

    def compare(job: Job) -> list[Difference] | Exception:
        stage = stages.get()
        try:
            old, new = trial.outcomes(job, stage, earlier, today)
            return list(differences(old, new, is_same_playbook=not job.gets_new_playbook))
        except (Problem, OSError) as problem:
            return problem
        finally:
            stages.put(stage)

    with ThreadPoolExecutor(parallel) as pool:
        yield from zip(jobs, pool.map(compare, jobs))


def judge(found: Iterable[tuple[Job, list[Difference] | Exception]], is_complete: bool) -> bool:
    """Prints what is wrong. Returns whether everything is right."""
    counts: Counter[str] = Counter()
    unused = set(ACCEPTED)
    for job, result in found:
        if isinstance(result, Exception):
            verdict, lines = "not compared", [str(result)]
        else:
            unused -= {entry for entry in ACCEPTED for difference in result if entry.covers(job, difference)}
            lines = [str(one) for one in result if not any(entry.covers(job, one) for entry in ACCEPTED)]
            verdict = "different" if lines else "equal"
        counts[verdict] += 1
        if lines:
            more = [f"and {len(lines) - SHOWN_DIFFERENCES} more"] if len(lines) > SHOWN_DIFFERENCES else []
            details = textwrap.indent("\n".join(lines[:SHOWN_DIFFERENCES] + more), "    ")
            print(f"{verdict.upper()}: {job.title}\n{details}", flush=True)
    for entry in unused if is_complete else ():
        print(f"UNUSED: no job has this accepted difference; remove it from accepted.py: {entry.reason}")
    print(f"Jobs: {counts['equal']} equal, {counts['different']} different, {counts['not compared']} not compared.")
    return 0 < counts["equal"] == counts.total() and not (is_complete and unused)


def run(arguments: argparse.Namespace, scratch: Path) -> bool:
    release = last_release()
    release.require_commit()
    command = release.command(scratch)
    earlier = Installation(command, release.files("playbooks"), subcommands_with_json(command))
    catalogue = Catalogue()
    catalogue.add(release, command)
    if catalogue.unused_patterns:
        raise Problem(f"these patterns of scenes.py apply to no job: {sorted(catalogue.unused_patterns)}")
    jobs = [job for job in catalogue.jobs if re.search(arguments.only, job.title)]
    if arguments.list:
        print(*(job.title for job in jobs), sep="\n")
        print(*(f"LEFT OUT: {name}\n    {reason}" for name, reason in catalogue.left_out.items()), sep="\n")
        return True
    today = todays_installation(Path(os.environ["ETCD_PLAYBOOK"]))
    print(f"Comparing {len(jobs)} jobs. {len(catalogue.left_out)} are left out; --list says why.", flush=True)
    started, is_complete = time.monotonic(), not arguments.only
    is_good = judge(results(jobs, earlier, today, scratch, arguments.parallel), is_complete)
    print(f"{'Passed' if is_good else 'FAILED'} after {time.monotonic() - started:.0f} seconds.")
    return is_good


def main() -> int:
    arguments = parse_arguments()
    with tempfile.TemporaryDirectory(prefix="etcd-releases-") as scratch:
        try:
            return 0 if run(arguments, Path(scratch)) else 1
        except (Problem, OSError, subprocess.CalledProcessError) as problem:
            print(f"test-releases: {problem}", file=sys.stderr)
            return 1


if __name__ == "__main__":
    sys.exit(main())
