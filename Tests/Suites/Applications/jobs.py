"""The built-in playbooks that block or restart members, and what an operator provides for each."""

import os
import random
import re
import shutil
import subprocess
from pathlib import Path

from Diagnosis.world import Cluster, Member
from launcher import ETCD, eventually
from mtls import require_certificates
from troubles import metric, write_ballast

SUITES = Path(__file__).resolve().parent.parent
# With these functions, a command on a "host" asks the trial to stop or start the member whose directory is $MEMBER.
HOST_FUNCTIONS = SUITES / "Releases/host/functions.sh"
OLDER_ETCD = os.environ.get("ETCD_SANDBOX_ETCD_351", str(SUITES.parent.parent / ".tools/etcd-3.5.1/etcd"))


def version_of(program: str) -> str:
    """The version of an etcd binary."""
    return subprocess.run([program, "--version"], capture_output=True, text=True, check=True).stdout.split()[2]


class Job:
    """A playbook that defragments. A trial calls the methods in this order."""

    bumps_revision = False

    def __init__(self, cluster: Cluster, dice: random.Random) -> None:
        """The members have not started yet."""
        self.cluster = cluster
        self.dice = dice
        self.inputs: dict[str, object] = {}
        self.flags: list[str] = []
        self.restarted: set[str] = set()

    def prepare(self) -> None:
        """Fills the database, before the applications start."""

    def begin(self) -> str:
        """Brings about the reason for the job, while the applications run. Returns a remark about the dice's choice."""
        return ""

    def install(self, member: Member) -> None:
        """Changes a member between its stop and its start."""
        self.restarted.add(member.name)

    def end(self) -> None:
        """Does what is left to the operator if the job has not succeeded, so that the cluster takes writes."""

    def has_worked_on(self, member: Member) -> bool:
        """Whether the member was restarted, or has counted a defragmentation."""
        return member.name in self.restarted or metric(member, "etcd_disk_backend_defrag_duration_seconds_count") > 0


class Defragmentation(Job):
    """rolling-defragmentation, for all members, however little they gain."""

    def __init__(self, cluster: Cluster, dice: random.Random) -> None:
        super().__init__(cluster, dice)
        self.inputs["min_reclaim"] = "0B"
        # A trouble that begins after the first member gets some time before the leader's turn.
        self.inputs["rest"] = "2s"


class KubeadmWeekly(Defragmentation):
    """With mTLS, as kubeadm sets etcd up."""

    def __init__(self, cluster: Cluster, dice: random.Random) -> None:
        super().__init__(cluster, dice)
        self.inputs["backups"] = "backups"
        self.flags = require_certificates(cluster, issuer="old", trusted="old")


class SpaceRecovery(Job):
    """With or without the alarm. The compaction keeps more revisions than the writer makes in 40 seconds."""

    def __init__(self, cluster: Cluster, dice: random.Random) -> None:
        super().__init__(cluster, dice)
        self.inputs["keep_revisions"] = 100
        self.has_alarm = dice.random() < 0.5

    def prepare(self) -> None:
        # These revisions give the compaction something to discard.
        write_ballast(self.cluster.leader, 120, keys=1, size=100)

    def begin(self) -> str:
        if not self.has_alarm:
            return "without an alarm"
        self.alarm = {"alarm": "NOSPACE", "memberID": str(int(self.cluster.leader.id, 16))}
        self._send_alarm("ACTIVATE")
        return "under NOSPACE"

    def end(self) -> None:
        if self.has_alarm:
            self._send_alarm("DEACTIVATE")

    def _send_alarm(self, action: str) -> None:
        request = self.alarm | {"action": action}
        eventually("etcd changes the alarm", lambda: self.cluster.members[0].call("maintenance/alarm", request))


class Restart(Job):
    """A playbook that restarts the members with the operator's command."""

    def __init__(self, cluster: Cluster, dice: random.Random) -> None:
        super().__init__(cluster, dice)
        script = '. "$0" && stop_etcd && start_etcd'
        self.inputs["command"] = ["env", f"MEMBER={cluster.folder}/{{name}}", "bash", "-c", script, str(HOST_FUNCTIONS)]
        self.inputs["member_timeout"] = "3m"


class Upgrade(Restart):
    """From etcd 3.5.1 to a later patch."""

    before = OLDER_ETCD
    after = ETCD

    def __init__(self, cluster: Cluster, dice: random.Random) -> None:
        super().__init__(cluster, dice)
        self.inputs["to"] = version_of(self.after)
        for member in cluster.members:
            member.program = self.before

    def install(self, member: Member) -> None:
        super().install(member)
        member.program = self.after


class Downgrade(Upgrade):
    """The way back."""

    before = ETCD
    after = OLDER_ETCD


class ReplaceCA(Restart):
    """One of the two stages that restart members."""

    def __init__(self, cluster: Cluster, dice: random.Random) -> None:
        super().__init__(cluster, dice)
        self.stage = dice.choice(["trust", "finish"])
        self.inputs |= {"stage": self.stage, "authority": "new.pem"}
        if self.stage == "trust":
            self.flags = require_certificates(cluster, issuer="old", trusted="old")
        else:
            self.flags = require_certificates(cluster, issuer="new", trusted="both")

    def begin(self) -> str:
        return f"in the stage {self.stage}"

    def install(self, member: Member) -> None:
        super().install(member)
        trusted = "both" if self.stage == "trust" else "new"
        member.flags["trusted-ca-file"] = f"{self.cluster.folder}/{trusted}.pem"


class Rebuild(Job):
    """Both followers lose their disks. The leader's disk has each acknowledged write, and each lease."""

    bumps_revision = True

    def __init__(self, cluster: Cluster, dice: random.Random) -> None:
        super().__init__(cluster, dice)
        self.inputs |= {"script": str(HOST_FUNCTIONS), "command": ["env", f"MEMBER={cluster.folder}/{{name}}"]}

    def begin(self) -> str:
        leader = self.cluster.leader
        for member in self.cluster.members[:3]:
            if member is not leader:
                member.kill()
                shutil.rmtree(member.folder / "member")
        eventually("the quorum is lost", lambda: "leader" not in leader.call("maintenance/status"))
        return f"from the disk of {leader.name}"


JOBS = {
    "rolling-defragmentation": Defragmentation,
    "kubeadm-weekly": KubeadmWeekly,
    "space-recovery": SpaceRecovery,
    # It is meant for a restored copy, but nothing keeps an operator from running it on a cluster.
    "rehearse-backup": Job,
    "upgrade": Upgrade,
    "downgrade": Downgrade,
    "replace-ca": ReplaceCA,
    "rebuild": Rebuild,
}


def disturbing_playbooks() -> set[str]:
    """The built-in playbooks with an action that blocks or restarts members."""
    files = (SUITES.parent.parent / "playbooks").glob("*.yaml")
    return {file.stem for file in files if re.search(r"action: (defragment|restart|rebuild)\b", file.read_text())}
