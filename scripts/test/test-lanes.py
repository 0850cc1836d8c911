#!/usr/bin/env python3
"""Runs the built tests, lane by lane. scripts/test.sh builds them and calls this.

It prints its progress, what was skipped and why, what failed, and one line of totals. The output of the tests and
their times are in test-logs, in the directory ETCD_PLAYBOOK_TEST_RESULTS or else in .build.
It fails if a test fails, hangs or was left out, and if no test was chosen.
"""
import argparse
import collections
import concurrent.futures
import contextlib
import json
import os
import re
import shutil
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
# The server tests of `make test`: the main jobs, a backup with its restore, resume, and the client's TLS and logins.
SMOKE = [
    *(rf"CommandTests\.ShippedPlaybookRunTests/{job}\(" for job in (
        "backup", "rollingDefragmentation", "replaceMember", "authBootstrap", "healthCheck")),
    r"CommandTests\.Command/SavedPlans/(once|stale)\(",
    r"CommandTests\.Command/Resuming/(killed|others)\(",
    r"CommandTests\.RetentionTests/",
    r"CommandTests\.DiagnoseTests/logs\(",
    r"CommandTests\.Command/Snapshots/undelete\(",
    r"EtcdSnapshotTests\.RestoresOnClusters/bumpedRevision\(",
    r"EtcdClientTests\.OnClusters/(Auth|MutualTLS)/",
]
LONG = "|".join([
    r"BackupStorageTests\.RealStoreTests/",
    r"ClusterBackupTests\.SimulatedHistoryTests/atLength",
    r"CommandTests\.PowerCutTests/",
    r"CommandTests\.ApplicationTests/\w*[aA]tLength",
    r"CommandTests\.DistributionTests/\w*[aA]tLength",
    r"CommandTests\.FollowedAdviceTests/atLength",
    r"EtcdClientTests\.\w+/(Histories|Restarts)/",
    r"EtcdClientTests\.OnClusters/Watching/slowAmidAnswer",
    r"EtcdConcurrencyTests\.OnClusters/Barriers/withGo",
    r"EtcdClientLifecycleTests\.OnClusters/Services/withGo",
    r"PlaybookActionsTests\.OnRealClusters/(Advice|GuardsAndTruth)/atLength",
    r"EtcdSnapshotTests\.DamagedFilesOnClusters/random",
])
# These run a sample of their repetitions in their own lane, and all of them in the long lane; see Repetitions.swift.
SAMPLED = "|".join([
    r"CommandTests\.(KilledInCalls|Command/KilledInMemberCalls|Command/KilledAtLines)/",
    r"CommandTests\.Command/(RandomPlans/|RandomCopies/leases|RandomFlows/|Lockouts/random|Accidents/(random|incidents))",
    r"CommandTests\.Command/RandomAccess/",
    r"CommandTests\.ShippedPlaybookRunTests/recoverQuorum\(",
    r"CommandTests\.(EtcdctlTests|AttentionTests)/random",
    r"CommandTests\.RebuildTests/(everyLine|random|choice|statefulSet)",
    r"CommandTests\.Command/HostileFiles/flooded",
    r"CommandTests\.UnattendedBackupTests/(year|lifetimes)",
    r"BackupStorageTests\.RetentionYearTests/simulated",
    r"ClusterBackupTests\.(WaitingFilesTests/kills|SimulatedHistoryTests/some)",
    r"EtcdSnapshotTests\.DataFoldersOnClusters/damageAnywhere",
    r"DiagnosisTests\.(RecordedLogTests/disguised|RandomLogTests/mangled)",
    r"EtcdClientTests\.GarbageAnswerTests/calls",
    r"EtcdConcurrencyTests\.OnClusters/(Outages|Barriers)/random",
    r"EtcdClientLifecycleTests\.OnClusters/RandomServices/",
    r"PlaybookActionsTests\.OnRealClusters/(CutOffMembers/|CutOffAuth/|Advice/briefly|GuardsAndTruth/certificates)",
    r"PlaybookHostTests\.SickMembersOnClusters/",
    r"PlaybookEngineTests\.ResumptionTests/everyLine",
])
# The tests of the libraries. Many of them renew short leases, so they get a process in which no other test computes.
LIBRARIES = r"(?!EtcdSnapshotTests)(Etcd\w+|Documentation)Tests\."
LANES = {
    "unit": f"(?!{SERVERS}|{LONG})",
    "smoke": "|".join(SMOKE),
    "servers": f"(?!{LONG})(?:{SERVERS})",
    "long": f"(?:{LONG}|{SAMPLED})",
}
# A process hangs if no test has started or ended for so many seconds.
TIME_LIMITS = {"unit": 300, "smoke": 600, "servers": 600, "long": 3600}
LOGS = os.path.join(os.environ.get("ETCD_PLAYBOOK_TEST_RESULTS") or ".build", "test-logs")
# Seconds between two lines of progress.
PROGRESS = 30


class Run:
    """One process of tests, and what it has reported so far."""

    def __init__(self, lane, name, tests, command):
        self.lane, self.name, self.tests, self.command = lane, name, tests, command
        # The file with the output of the process.
        self.log = f"{LOGS}/{lane}-{name}.log"
        self.problems = []
        self.ended, self.skipped, self.failed, self.parameterized = set(), set(), set(), set()
        # Why each test was skipped.
        self.reasons = {}
        # For each test: how many of its cases are running, and the sum of their times without those that they waited.
        self.running = collections.Counter()
        self.seconds = collections.Counter()

    def perform(self, until_failure):
        limit = float(os.environ.get("ETCD_PLAYBOOK_TEST_LIMIT") or TIME_LIMITS[self.lane])
        with tempfile.NamedTemporaryFile("rb") as events, tempfile.NamedTemporaryFile("rb") as waits:
            with open(self.log, "wb") as log:
                process = subprocess.Popen(
                    self.command + reporting_to(events), stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                    env=self.environment(waits.name))
            try:
                status = self.follow(process, events, limit, until_failure)
            finally:
                process.kill()
                process.wait()
            for line in whole_lines(waits):
                event, instant, test = line.split(" ", 2)
                self.count(name_of(test), float(instant), -1 if event == "waits" else 1)
        if not (until_failure and self.failed):
            self.judge(status, limit)
        return self

    def follow(self, process, events, limit, until_failure):
        """Reads the events until the process ends. Returns its exit status; None if it is silent for `limit` seconds."""
        since = time.monotonic()
        while time.monotonic() - since < limit:
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(timeout=1)
            for line in whole_lines(events):
                self.read_event(json.loads(line))
                since = time.monotonic()
            if process.returncode is not None or until_failure and self.failed:
                break
        return process.returncode

    def environment(self, waits):
        environment = dict(os.environ, ETCD_PLAYBOOK_TEST_LANE=self.lane, ETCD_PLAYBOOK_TEST_WAITS=waits)
        environment.setdefault("ETCD_PLAYBOOK_TEST_SAMPLED", "0" if self.lane == "long" else "1")
        if self.name == "libraries":
            environment["ETCD_PLAYBOOK_TEST_SLOTS"] = str(len(os.sched_getaffinity(0)))
        if self.lane == "unit":
            for name in ("ETCD_SANDBOX_ETCD", "ETCD_SANDBOX_ETCD_35", "ETCD_SANDBOX_ETCD_351"):
                environment[name] = os.path.abspath("scripts/test/no-etcd.sh")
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
            if test not in self.failed:
                print(f"FAILED: {test}", flush=True)
            self.failed.add(test)
        elif kind == "testSkipped":
            reason = payload["messages"][0]["text"].partition(" skipped: ")[2].strip('"')
            if not reason:
                self.problems.append(f"{test} was skipped without a reason. Add a comment to its condition.")
            self.reasons.update((each, reason) for each in self.tests if f"{each}/".startswith(f"{test}/"))
            self.skipped.update(self.reasons)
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
            with open(self.log, errors="replace") as log:
                self.problems.append(listed(f"The end of {self.log}:", log.read().splitlines()[-60:], most=60))
        elif missing:
            self.problems.append(listed("These tests did not run:", missing))
        elif status != 0 and not self.problems:
            self.problems.append(f"A process of the {self.lane} lane failed; see {self.log}.")


def reporting_to(events):
    return ["--event-stream-output-path", events.name, "--event-stream-version", "0"]


def whole_lines(file):
    """The lines that were added since the last call. Half a line is left for the next one."""
    data = file.read()
    end = data.rfind(b"\n") + 1
    file.seek(end - len(data), os.SEEK_CUR)
    return data[:end].decode(errors="replace").split("\n")[:-1]


def name_of(test):
    """The id of a test without its place in the file."""
    return re.sub(r"/[^/]+\.swift:\d+:\d+$", "", test)


def describe_issue(test, event):
    place = event["issue"].get("sourceLocation")
    lines = [line[:300] for message in event["messages"] for line in message["text"].splitlines()]
    return listed(f"{test} at {place['fileID']}:{place['line']}" if place else test, lines)


def listed(heading, lines, most=12):
    # The cause of a failure is often at the end, as in a traceback.
    if len(lines) > most + 4:
        lines = [*lines[:most], f"({len(lines) - most - 3} more lines)", *lines[-3:]]
    return "\n    ".join([heading, *lines])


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
    def run(name, tests, *arguments):
        return Run(lane, name, tests, program + ["--skip", all_but(tests, everything), *arguments])

    # Tests in one process share a few threads, so one that computes would make the deadlines of others pass.
    # The long lane repeats some unit tests, so it needs both kinds of processes.
    targets, with_servers = collections.defaultdict(set), collections.defaultdict(set)
    for test in tests:
        if re.match(LANES["unit"], test):
            targets[test.split(".")[0]].add(test)
        else:
            with_servers["libraries" if re.match(LIBRARIES, test) else "command"].add(test)
    return [run(name, some) for name, some in sorted(with_servers.items())] + [
        run(name, targets[name], "--no-parallel") for name in sorted(targets, key=lambda name: -len(targets[name]))]


def run_lane(lane, tests, program, everything, until_failure):
    """Runs a lane, shows its progress, and returns its runs."""
    start, runs = time.monotonic(), runs_of(lane, tests, program, everything)
    with concurrent.futures.ThreadPoolExecutor(3 * len(os.sched_getaffinity(0))) as pool:
        futures = [pool.submit(run.perform, until_failure) for run in runs]
        while True:
            running = concurrent.futures.wait(futures, timeout=PROGRESS).not_done
            ended = sum(len(run.tests & (run.ended | run.skipped)) for run in runs)
            print(f"Lane {lane}: {ended} of {len(tests)} tests after {time.monotonic() - start:.0f} s", flush=True)
            if not running:
                return [future.result() for future in futures]


def report(runs, seconds):
    """Prints the problems and the totals, and writes the time of each test, without the wait for its turn."""
    times = [(run.seconds[test], test) for run in runs for test in run.tests & run.ended]
    with open(f"{LOGS}/times.txt", "w") as file:
        file.writelines(f"{spent:7.1f} s  {test}\n" for spent, test in sorted(times, reverse=True))
    reasons = {test: reason for run in runs for test, reason in run.reasons.items()}
    for reason in sorted(set(reasons.values())):
        print(listed(f"Skipped, because {reason}:", sorted(test for test in reasons if reasons[test] == reason)))
    problems = [problem for run in runs for problem in run.problems]
    if problems:
        print("\nWhat failed:", *problems[:60], sep="\n")
        print(f"and {len(problems) - 60} more\n" if len(problems) > 60 else "", f"The output is in {LOGS}.\n", sep="")
    passed = sum(len(run.tests & run.ended - run.failed) for run in runs)
    skipped = sum(len(run.skipped) for run in runs)
    failed = sum(len(run.tests) for run in runs) - passed - skipped
    verdict = "FAILED" if problems else "Passed"
    print(f"{verdict}: {passed} tests passed, {failed} failed or did not end, {skipped} skipped, in {seconds:.0f} s")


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
    parser.add_argument("--without", metavar="LANE", choices=LANES, help="not the tests of a lane that has already run")
    parser.add_argument("--until-failure", action="store_true", help="ends each process of tests at its first failure")
    options = parser.parse_args()
    for lane in set(options.lanes) - set(LANES):
        parser.error(f"there is no lane {lane}")

    program = [options.program, "--testing-library", "swift-testing"]
    program += ["--repetitions", options.repetitions] if options.repetitions else []
    ids = list_tests(program)
    everything = set(map(name_of, ids))
    tests = {name_of(test) for test in ids if matches(test, options.filter or [""]) and not matches(test, options.skip)}
    tests -= {test for test in tests if options.without and re.match(LANES[options.without], test)}
    lanes = options.lanes or ["unit", "servers", "long"]
    for pattern in SMOKE if "smoke" in lanes and not os.environ.get("ETCD_PLAYBOOK_TEST_TARGETS") else []:
        if not any(re.match(pattern, test) for test in everything):
            sys.exit(f"No test matches {pattern}. Correct SMOKE in scripts/test/test-lanes.py.")
    chosen = {lane: {test for test in tests if re.match(LANES[lane], test)} for lane in lanes}
    chosen = {lane: tests if lane == "long" else tests - chosen.get("long", set()) for lane, tests in chosen.items()}
    if not any(chosen.values()):
        sys.exit("No test was chosen.")
    if options.list:
        print(*(f"{lane} {test}" for lane, tests in chosen.items() for test in sorted(tests)), sep="\n")
        return
    shutil.rmtree(LOGS, ignore_errors=True)
    os.makedirs(LOGS)
    start = time.monotonic()
    runs = [
        run for lane, tests in chosen.items() if tests
        for run in run_lane(lane, tests, program, everything, options.until_failure)]
    report(runs, time.monotonic() - start)
    if "smoke" in lanes:
        rest = sum(bool(re.match(LANES["servers"], test)) for test in everything - chosen["smoke"])
        print(f"Left out: {rest} more tests with servers, which `make test-servers` runs,\n"
              "and the long tests and the trials on hosts, which `make test-all` runs.")
    if any(run.problems for run in runs):
        sys.exit(1)
    if not any(run.tests & run.ended for run in runs):
        sys.exit("No test ran.")


if __name__ == "__main__":
    main()
