"""One job on a new cluster of three voters, with the applications beside it."""

import contextlib
import json
import os
import random
import subprocess
import time

from applications import KUBERNETES, PATRONI, WRITES, Holder, Watcher, Writer, keys_of
from control import Control
from Diagnosis.world import ENVIRONMENT, TOOL, Cluster, Member
from jobs import JOBS
from judge import Period, Record, Write
from launcher import encoded, eventually
from troubles import TROUBLES

# Seconds. Only a job that hangs takes this long.
PATIENCE = 600


class Trial:
    """The same seed makes the same choices. The servers' timing, and which member leads, differ from run to run."""

    def __init__(self, playbook: str, trouble: str, seed: int) -> None:
        self.playbook = playbook
        self.is_calm = trouble == "calm"
        self.dice = random.Random(f"{seed} {playbook} {trouble}")
        self.cluster = Cluster(3, TROUBLES[trouble].has_relays)
        self.voters = list(self.cluster.members)
        self.job = JOBS[playbook](self.cluster, self.dice)
        self.trouble = TROUBLES[trouble](self.cluster, self.dice)

    def perform(self, control: Control) -> Record:
        """Runs the job even if its plan is refused, as a scheduled job would."""
        with self.cluster:
            self.job.prepare()
            self.trouble.prepare()
            self._start_applications()
            print(" ", self.trouble.begin(), self.job.begin(), flush=True)
            plan = self.plan()
            started = time.monotonic()
            exit_code, report = self.run()
            ended = time.monotonic()
            self.trouble.end()
            self.job.end()
            self._await_applications()
            # A later write may still be on its way.
            revision = max(revision for _, revision in self.writer.acknowledged)
            return Record(
                is_calm=self.is_calm, bumps_revision=self.job.bumps_revision, plan=plan, report=report,
                exit_code=exit_code, run=(started, ended),
                untouched=[member.name for member in self.voters if not self.job.has_worked_on(member)],
                ended_leases=self._ended_leases(), acknowledged=self.writer.acknowledged, events=self._events(revision),
                relists=self.watcher.relists, stored=self._stored_writes(revision), stalls=control.stalls())

    def plan(self) -> dict:
        """The tool's plan."""
        self._start_tool("plan").wait(PATIENCE)
        return self._report("plan")

    def run(self) -> tuple[int, dict]:
        """The exit code and the report of the tool's run."""
        tool = self._start_tool("run", "--yes", "--confirm", self.playbook)
        started = time.monotonic()
        while tool.poll() is None:
            if (age := time.monotonic() - started) > PATIENCE:
                raise TimeoutError(f"the job hangs: {(self.cluster.folder / 'run.errors').read_text()}")
            self.trouble.proceed(age, lambda: any(map(self.job.has_worked_on, self.voters)))
            # A member ends with the thread that has started it, so this thread serves the hosts.
            for member in self.cluster.members:
                self._serve_host(member)
            time.sleep(0.3)
        return tool.returncode, self._report("run")

    def _start_tool(self, command: str, *flags: str) -> subprocess.Popen[bytes]:
        folder = self.cluster.folder
        (folder / "inputs.yaml").write_text(json.dumps(self.job.inputs))
        words = [command, self.playbook, "--inputs", "inputs.yaml", "--allow-command", "--format", "json"]
        variables = {"HOME": str(folder), "ETCDCTL_ENDPOINTS": ",".join(member.url for member in self.voters)}
        with open(folder / f"{command}.json", "wb") as output, open(folder / f"{command}.errors", "wb") as errors:
            return self.cluster.spawn(
                os.path.abspath(TOOL), *words, *flags, *self.job.flags, cwd=folder, env=ENVIRONMENT | variables,
                stdin=subprocess.DEVNULL, stdout=output, stderr=errors)

    def _report(self, command: str) -> dict:
        report = json.loads((self.cluster.folder / f"{command}.json").read_text() or "{}")
        # A mistake in the command line must not pass as a refusal.
        assert report.get("steps"), (report, (self.cluster.folder / f"{command}.errors").read_text())
        return report

    def _serve_host(self, member: Member) -> None:
        """Stops a member as systemd does, or starts it, if the job's command has asked for that."""
        assert member.process
        if (request := member.folder.with_suffix(".stop")).exists():
            member.process.terminate()
            with contextlib.suppress(subprocess.TimeoutExpired):
                member.process.wait(90)
            member.kill()
            request.unlink()
        if (request := member.folder.with_suffix(".start")).exists():
            if member.process.poll() is not None:
                self.job.install(member)
                member.start()
                self.trouble.member_started(member)
            request.unlink()

    def _start_applications(self) -> None:
        """Each voter has a holder of each kind, so that no choice of the dice spares them."""
        self.watcher = Watcher(self.voters, self.dice.randrange(3))
        self.writer = Writer(self.voters, self.dice.randrange(3))
        self.holders = [Holder(timing, self.voters, first) for timing in (PATRONI, KUBERNETES) for first in range(3)]
        for application in self.watcher, self.writer, *self.holders:
            application.start()
            self.cluster.exits.callback(application.stopping.set)
        eventually("the watcher has an event", lambda: self.watcher.events)

    def _await_applications(self) -> None:
        """Waits until each application has worked after the job. By then, an expired lease has lost its key."""
        now = time.monotonic()
        count = len(self.writer.acknowledged)
        eventually("the cluster takes writes", lambda: len(self.writer.acknowledged) > count + 1)
        for holder in self.holders:
            eventually(f"{holder.key} is renewed", lambda holder=holder: holder.has_lost or holder.renewed > now)
        self.writer.stopping.set()
        self.writer.join()

    def _read(self, member: Member, request: dict) -> list[Write]:
        return keys_of(eventually(f"{member.name} serves", lambda: member.call("kv/range", request)).get("kvs", []))

    def _ended_leases(self) -> dict[str, Period]:
        return {
            holder.key: (holder.renewed, holder.renewed + holder.timing.ttl)
            for holder in self.holders
            if holder.has_lost or not self._read(self.voters[0], {"key": encoded(holder.key)})
        }

    def _stored_writes(self, revision: int) -> dict[str, list[Write]]:
        request = WRITES | {"max_mod_revision": revision, "sort_target": "MOD"}
        return {member.name: self._read(member, request) for member in self.voters}

    def _events(self, revision: int) -> list[Write]:
        # If the last event never comes, the judge names it.
        with contextlib.suppress(TimeoutError):
            eventually("the watcher has caught up", lambda: self.watcher.events[-1][1] >= revision)
        return [event for event in self.watcher.events if event[1] <= revision]
