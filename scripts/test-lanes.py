#!/usr/bin/env python3
"""Runs the built tests, lane by lane. scripts/test.sh builds them and calls this.

It prints what failed and the slowest tests. It fails if a test fails, hangs or was left out, and if no test was chosen.
"""
import argparse
import collections
import concurrent.futures
import json
import os
import re
import subprocess
import sys
import tempfile
import time

# The lanes, by the names of the tests: Target.Suite/InnerSuite/function(). A test that matches neither is a unit test.
SERVERS = "|".join([
    r"\w+\.\w*Clusters/",
    r"(CommandTests|ClusterBackupTests|EtcdClientObservationTests|EtcdSandboxTests)\.",
    r"DocumentationTests\.\w*Examples/",
    r"EtcdClientWireTests\.TransportTests/",
])
LONG = "|".join([
    r"BackupPlacesTests\.RealStoreTests/",
    r"ClusterBackupTests\.SimulatedHistoryTests/atLength",
    r"CommandTests\.PowerCutTests/",
    r"CommandTests\.DistributionTests/\w*[aA]tLength",
    r"EtcdClientTests\.\w+/(Histories|Restarts)/",
    r"EtcdClientTests\.OnClusters/Watching/slowAmidAnswer",
    r"PlaybookActionsTests\.OnRealClusters/(Advice|GuardsAndTruth)/atLength",
    r"EtcdSnapshotTests\.DamagedFilesOnClusters/random",
])
LANES = {
    "unit": f"(?!{SERVERS}|{LONG})",
    "servers": f"(?!{LONG})(?:{SERVERS})",
    "long": f"(?:{LONG})",
}
# A process hangs if no test has started or ended for so many seconds.
TIME_LIMITS = {"unit": 300, "servers": 600, "long": 1200}
SLOWEST = 20


class Run:
    """One process of tests, and what it has reported so far."""

    def __init__(self, lane, tests, command):
        self.lane, self.tests, self.command = lane, tests, command
        self.problems = []
        self.ended, self.skipped, self.parameterized = set(), set(), set()
        # For each test: how many of its cases are running, and the sum of their times without those that they waited.
        self.running = collections.Counter()
        self.seconds = collections.Counter()

    def perform(self):
        limit = float(os.environ.get("ETCD_PLAYBOOK_TEST_LIMIT") or TIME_LIMITS[self.lane])
        with tempfile.NamedTemporaryFile("rb") as events, tempfile.NamedTemporaryFile("rb") as waits:
            process = subprocess.Popen(
                self.command + reporting_to(events), stdin=subprocess.DEVNULL, env=self.environment(waits.name))
            try:
                status = wait_while_growing(process, events.name, limit)
            finally:
                process.kill()
                process.wait()
            for line in whole_lines(events):
                self.read_event(json.loads(line))
            for line in whole_lines(waits):
                event, instant, test = line.split(" ", 2)
                self.count(name_of(test), float(instant), -1 if event == "waits" else 1)
        self.judge(status, limit)
        return self

    def environment(self, waits):
        environment = dict(os.environ, ETCD_PLAYBOOK_TEST_LANE=self.lane, ETCD_PLAYBOOK_TEST_WAITS=waits)
        if self.lane == "unit":
            for name in ("ETCD_SANDBOX_ETCD", "ETCD_SANDBOX_ETCD_35", "ETCD_SANDBOX_ETCD_351"):
                environment[name] = os.path.abspath("scripts/no-etcd.sh")
        return environment

    def read_event(self, record):
        payload = record["payload"]
        if record["kind"] == "test":
            if payload.get("isParameterized"):
                self.parameterized.add(name_of(payload["id"]))
            return
        kind, test = payload["kind"], name_of(payload.get("testID", ""))
        if kind == "issueRecorded" and not payload["issue"]["isKnown"]:
            self.problems.append(describe_issue(test, payload))
        elif kind == "testSkipped":
            self.skipped.update(each for each in self.tests if f"{each}/".startswith(f"{test}/"))
        elif kind == "testEnded":
            self.ended.add(test)
        start, end = ("testCaseStarted", "testCaseEnded") if test in self.parameterized else ("testStarted", "testEnded")
        if test in self.tests and kind in (start, end):
            self.count(test, payload["instant"]["since1970"], 1 if kind == start else -1)

    def count(self, test, instant, change):
        self.running[test] += change
        self.seconds[test] -= change * instant

    def judge(self, status, limit):
        running = [test for test in sorted(self.tests) if self.running[test] > 0]
        missing = sorted(self.tests - self.ended - self.skipped)
        if status is None:
            self.problems.append(listed(f"No test has started or ended for {limit:.0f} s. These hang:", running or missing))
        elif status not in (0, 1):
            self.problems.append(listed(f"The process ended with status {status} during:", running))
        elif missing:
            self.problems.append(listed("These tests did not run:", missing))
        elif status != 0 and not self.problems:
            self.problems.append(f"A process of the {self.lane} lane failed; see its output above.")


def reporting_to(events):
    return ["--event-stream-output-path", events.name, "--event-stream-version", "0"]


def wait_while_growing(process, path, limit):
    """The exit status; None if the file has not grown for `limit` seconds."""
    size, since = 0, time.monotonic()
    while time.monotonic() - since < limit:
        try:
            return process.wait(timeout=1)
        except subprocess.TimeoutExpired:
            if os.path.getsize(path) != size:
                size, since = os.path.getsize(path), time.monotonic()
    return None


def whole_lines(file):
    """A process that was killed can leave half a line."""
    return file.read().decode(errors="replace").split("\n")[:-1]


def name_of(test):
    """The id of a test without its place in the file."""
    return re.sub(r"/[^/]+\.swift:\d+:\d+$", "", test)


def describe_issue(test, event):
    place = event["issue"].get("sourceLocation")
    lines = [line[:300] for message in event["messages"] for line in message["text"].splitlines()]
    return listed(f"{test} at {place['fileID']}:{place['line']}" if place else test, lines)


def listed(heading, lines, most=12):
    rest = [f"and {len(lines) - most} more lines"] if len(lines) > most else []
    return "\n    ".join([heading] + lines[:most] + rest)


def path_to(test):
    """The target of a test, the suites around it, and the test."""
    return [test.split(".")[0]] + [test[:match.start()] for match in re.finditer(r"/|$", test)]


def all_but(tests, everything):
    """A pattern for the other tests. It names whole suites, because an empty suite would still start its cluster."""
    kept = {name for test in tests for name in path_to(test)}
    others = {next((name for name in path_to(test) if name not in kept), None) for test in everything} - {None}
    return f"^(?:{'|'.join(map(re.escape, sorted(others)))})(?:[./]|$)"


def runs_of(lane, tests, program, everything):
    """The processes of a lane."""
    def run(tests, *arguments):
        return Run(lane, tests, program + ["--skip", all_but(tests, everything), *arguments])

    if lane != "unit":
        return [run(tests)]
    # Tests in one process share a few threads, so one that computes would make the deadlines of others pass.
    targets = collections.defaultdict(set)
    for test in tests:
        targets[test.split(".")[0]].add(test)
    return [run(tests, "--no-parallel") for tests in sorted(targets.values(), key=len, reverse=True)]


def run_lane(lane, tests, program, everything):
    """Runs a lane, and returns its runs and a line that sums them up."""
    start = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(3 * len(os.sched_getaffinity(0))) as pool:
        runs = list(pool.map(Run.perform, runs_of(lane, tests, program, everything)))
    skipped = sum(len(run.skipped) for run in runs)
    verdict = "FAILED" if any(run.problems for run in runs) else "passed"
    return runs, f"Lane {lane} {verdict}: {len(tests)} tests, {skipped} of them skipped, {time.monotonic() - start:.0f} s"


def report(runs):
    times = [(run.seconds[test], test) for run in runs for test in run.tests & run.ended]
    print("\nThe slowest tests, with all their cases and without the wait for their turn:")
    for seconds, test in sorted(times, reverse=True)[:int(os.environ.get("ETCD_PLAYBOOK_TEST_SLOWEST") or SLOWEST)]:
        print(f"{seconds:7.1f} s  {test}")
    problems = [problem for run in runs for problem in run.problems]
    if problems:
        print("\nWhat failed:", *problems[:60], sep="\n")
    if len(problems) > 60:
        print(f"and {len(problems) - 60} more")


def list_tests(program):
    """The ids of all tests, which end in their file, line and column."""
    with tempfile.NamedTemporaryFile("rb") as events:
        subprocess.run(program + ["--list-tests"] + reporting_to(events), stdout=subprocess.DEVNULL, check=True)
        records = [json.loads(line)["payload"] for line in whole_lines(events)]
    return [record["id"] for record in records if record["kind"] == "function"]


def matches(test, patterns):
    return any(re.search(pattern, test) for pattern in patterns)


def main():
    parser = argparse.ArgumentParser(prog="scripts/test.sh", allow_abbrev=False)
    parser.add_argument("program", help=argparse.SUPPRESS)
    parser.add_argument("lanes", nargs="*", metavar="LANE", help=f"{', '.join(LANES)}; by default all")
    parser.add_argument("--filter", action="append", default=[], metavar="REGEX", help="only the tests that match")
    parser.add_argument("--skip", action="append", default=[], metavar="REGEX", help="not the tests that match")
    parser.add_argument("--repetitions", metavar="COUNT", help="runs each test so many times")
    parser.add_argument("--list", action="store_true", help="prints the lane of each test, and runs none")
    options = parser.parse_args()
    for lane in set(options.lanes) - set(LANES):
        parser.error(f"there is no lane {lane}")

    program = [options.program, "--testing-library", "swift-testing"]
    program += ["--repetitions", options.repetitions] if options.repetitions else []
    ids = list_tests(program)
    everything = set(map(name_of, ids))
    tests = {name_of(test) for test in ids if matches(test, options.filter or [""]) and not matches(test, options.skip)}
    chosen = {lane: {test for test in tests if re.match(LANES[lane], test)} for lane in options.lanes or LANES}
    if not any(chosen.values()):
        sys.exit("No test was chosen.")
    if options.list:
        print(*(f"{lane} {test}" for lane, tests in chosen.items() for test in sorted(tests)), sep="\n")
        return
    results = [run_lane(lane, tests, program, everything) for lane, tests in chosen.items() if tests]
    runs = [run for runs, _ in results for run in runs]
    report(runs)
    print("", *(summary for _, summary in results), sep="\n")
    if any(run.problems for run in runs):
        sys.exit(1)
    if not any(run.tests & run.ended for run in runs):
        sys.exit("No test ran.")


if __name__ == "__main__":
    main()
