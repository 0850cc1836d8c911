"""What is wrong with the cluster during the job. The dice choose the member and the degree."""

import contextlib
import random
import re
import subprocess
from collections.abc import Callable

from applications import NETWORK_ERRORS
from Diagnosis.world import Cluster, Member
from launcher import ETCD, encoded, eventually, kill

# A transfer goes on for this many seconds of the run. That outlasts a lease of Kubernetes, even if the leader's turn
# comes late, and a job that waits for the transfer can still succeed.
TRANSFER_SECONDS = 60


def metric(member: Member, name: str) -> float:
    """The sum of the series whose name and labels begin with this text."""
    with contextlib.closing(member.connect()) as connection:
        connection.request("GET", "/metrics")
        page = connection.getresponse().read().decode()
    return sum(float(value) for value in re.findall(rf"^{re.escape(name)}.* (\S+)$", page, re.MULTILINE))


def may_trace() -> bool:
    """Whether strace may attach to a process that it has not started. Some systems allow that only to root."""
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as process:
        with subprocess.Popen(["strace", "-p", str(process.pid)], stderr=subprocess.PIPE) as tracer:
            is_attached = b"attached" in tracer.stderr.readline()
            process.kill()
    return is_attached


def write_ballast(member: Member, transactions: int, keys: int, size: int) -> None:
    """Writes so many keys of this size in each transaction."""
    value = encoded("x" * size)
    for number in range(transactions):
        puts = [{"requestPut": {"key": encoded(f"/ballast/{number}/{key}"), "value": value}} for key in range(keys)]
        eventually("the ballast is written", lambda puts=puts: member.call("kv/txn", {"success": puts}))


class Calm:
    """No trouble. The troubles override its methods, which a trial calls in this order."""

    has_relays = False
    needs_strace = False

    def __init__(self, cluster: Cluster, dice: random.Random) -> None:
        """The members have not started yet."""
        self.cluster = cluster
        self.dice = dice

    def prepare(self) -> None:
        """Fills the database, before the applications start."""

    def begin(self) -> str:
        """Starts the trouble, and describes it."""
        return "no trouble"

    def proceed(self, seconds: float, has_begun: Callable[[], bool]) -> None:
        """Is called again and again during the run, with its age. `has_begun` asks whether it has reached a member."""

    def member_started(self, member: Member) -> None:
        """The job has started a new process of this member."""

    def end(self) -> None:
        """Lets the cluster recover. It may be called more than once."""

    def set_flag(self, name: str, value: int) -> None:
        """Gives all members a flag."""
        for member in self.cluster.members:
            member.flags[name] = str(value)


class Transfer(Calm):
    """A member sends its database to a slow reader. It cannot finish a defragmentation in the meantime."""

    def proceed(self, seconds: float, has_begun: Callable[[], bool]) -> None:
        if seconds > TRANSFER_SECONDS:
            self.end()


class Learner(Transfer):
    """A new learner receives the leader's database over a slow link."""

    def __init__(self, cluster: Cluster, dice: random.Random) -> None:
        super().__init__(cluster, dice)
        self.learner = Member("m4", cluster.folder, has_relay=True)
        self.learner.bandwidth = dice.choice([30_000, 60_000])
        # The leader sends its database only if the beginning of its log is gone.
        self.set_flag("snapshot-count", 10)
        self.last_started = cluster.members[0]

    def member_started(self, member: Member) -> None:
        self.last_started = member

    def prepare(self) -> None:
        # The database must be much larger than the buffers of the sockets.
        write_ballast(self.cluster.leader, 16, keys=1, size=1_000_000)

    def begin(self) -> str:
        leader = self.cluster.leader
        eventually("etcd adds the learner", self.add_learner, pause=0.5)
        eventually("the leader sends its database", lambda: metric(leader, "etcd_network_snapshot_send_inflights"))
        return f"a learner receives its copy from the leader {leader.name}"

    def add_learner(self) -> bool:
        """Raises an error while etcd accepts no new member."""
        model = self.cluster.members[0]
        learner = self.learner
        if not any(learner.peer in one["peerURLs"] for one in model.call("cluster/member/list")["members"]):
            model.call("cluster/member/add", {"peerURLs": [learner.peer], "isLearner": True})
        # It gets the binary and the settings of a voter, but keeps its own name, directory and addresses.
        # With the old binary, it would keep the last check of an upgrade retrying for ten minutes.
        learner.program = self.last_started.program
        learner.flags = model.flags | learner.flags
        learner.flags["initial-cluster"] = f"{model.flags['initial-cluster']},{learner.name}={learner.peer}"
        learner.flags["initial-cluster-state"] = "existing"
        if model.tls:
            learner.use_tls(model.tls)
        self.cluster.start_relay(learner)
        self.cluster.members.append(learner)
        learner.start()
        self.cluster.exits.callback(learner.kill)
        return True

    def end(self) -> None:
        self.learner.bandwidth = float("inf")


class LateLearner(Learner):
    """The learner is added after the job's first member. Most jobs would otherwise end at their first health check."""

    added = float("inf")

    def begin(self) -> str:
        return "a learner is added during the run"

    def proceed(self, seconds: float, has_begun: Callable[[], bool]) -> None:
        super().proceed(seconds - self.added, has_begun)
        with contextlib.suppress(*NETWORK_ERRORS):
            if self.learner not in self.cluster.members and has_begun() and self.add_learner():
                self.added = seconds
                print(f"  the learner was added after {seconds:.0f} s", flush=True)


class OpenSnapshot(Transfer):
    """Another program has begun a backup, and does not read it."""

    def prepare(self) -> None:
        # The database must be much larger than the buffers of gRPC and of the sockets.
        write_ballast(self.cluster.leader, 32, keys=1, size=1_000_000)

    def begin(self) -> str:
        role = self.dice.choice(["leader", "leader", "follower"])
        member = self.cluster.leader if role == "leader" else self.dice.choice(self.cluster.followers)
        self.backup = member.connect()
        self.backup.request("POST", "/v3/maintenance/snapshot", "{}")
        self.response = self.backup.getresponse()
        self.response.read(100)
        return f"the {role} {member.name} has an open snapshot"

    def end(self) -> None:
        self.response.close()
        self.backup.close()


class SlowLeader(Calm):
    """Each sync of one member is slow. The member still serves, but its defragmentation outlasts a short lease."""

    needs_strace = True
    role = "leader"

    def __init__(self, cluster: Cluster, dice: random.Random) -> None:
        super().__init__(cluster, dice)
        self.milliseconds = dice.choice([500, 600])
        self.member: Member | None = None
        self.tracer: subprocess.Popen[bytes] | None = None
        self.set_flag("max-txn-ops", 5_000)
        # With the default of 1,000 keys for each commit, a compaction on this disk would take minutes.
        usage = subprocess.run([ETCD, "--help"], capture_output=True, text=True, check=False)
        prefix = "" if " --compaction-batch-limit" in usage.stdout + usage.stderr else "experimental-"
        self.set_flag(f"{prefix}compaction-batch-limit", 50_000)

    def prepare(self) -> None:
        # A defragmentation commits after each 10,000 keys.
        write_ballast(self.cluster.leader, 24, keys=5_000, size=1)

    def begin(self) -> str:
        self.member = self.cluster.leader if self.role == "leader" else self.dice.choice(self.cluster.followers)
        self.member_started(self.member)
        return f"each sync of the {self.role} {self.member.name} takes {self.milliseconds} ms"

    def member_started(self, member: Member) -> None:
        if member is self.member:
            self.tracer = self.cluster.delay_syncs(member, self.milliseconds)

    def end(self) -> None:
        kill(self.tracer)


class LateSlowLeader(SlowLeader):
    """The disk turns slow after the job's first member, so nothing that the job has measured before shows it."""

    def begin(self) -> str:
        self.leader = self.cluster.leader
        return f"during the run, each sync of the leader {self.leader.name} begins to take {self.milliseconds} ms"

    def proceed(self, seconds: float, has_begun: Callable[[], bool]) -> None:
        with contextlib.suppress(*NETWORK_ERRORS):
            if not self.member and has_begun():
                self.member = self.leader
                # A rebuild may have stopped it.
                if self.member.process.poll() is None:
                    self.member_started(self.member)
                print(f"  the disk turned slow after {seconds:.0f} s", flush=True)


class SlowFollower(SlowLeader):
    """The slow disk is that of a follower."""

    role = "follower"


class LaggingFollower(Calm):
    """One follower gets each message late, and so do the others from it."""

    has_relays = True

    def begin(self) -> str:
        # A longer gap in the heartbeats would start an election.
        self.cluster.seconds_to_far = self.dice.choice([0.3, 0.6, 1.0])
        self.cluster.far = self.dice.choice(self.cluster.followers)
        return f"the follower {self.cluster.far.name} is {self.cluster.seconds_to_far} s behind"

    def end(self) -> None:
        self.cluster.far = None


TROUBLES = {
    "calm": Calm,
    "learner": Learner,
    "late-learner": LateLearner,
    "open-snapshot": OpenSnapshot,
    "slow-leader": SlowLeader,
    "late-slow-leader": LateSlowLeader,
    "slow-follower": SlowFollower,
    "lagging-follower": LaggingFollower,
}
