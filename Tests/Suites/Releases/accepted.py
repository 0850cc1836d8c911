"""The differences that are no breaks. An entry that no difference needs fails the test."""

import re
from dataclasses import dataclass

from comparison import Difference
from jobs import Job


@dataclass(frozen=True)
class Accepted:
    """Patterns for the names of jobs and for their differences."""

    job: str
    difference: str
    reason: str
    unless: str = ""
    """A job with this pattern in its script or its files is not covered."""

    def covers(self, job: Job, difference: Difference) -> bool:
        """Whether this entry is about the difference."""
        if self.unless and re.search(self.unless, f"{job.script} {job.scene}"):
            return False
        return bool(re.search(self.job, job.name) and re.search(self.difference, str(difference)))


ACCEPTED = [
    Accepted(
        r"diagnose --log",
        r'^JSON of diagnose \.unchecked\[\d\]: was "the cluster as it is now.*, is "alarms, which etcd may not log',
        "this sentence for people also names the alarms, which a log need not show",
    ),
    Accepted(
        r"--out",
        r"\.content\.files\[\d+\]\.base64: was",
        "the copy of the playbook has no comments, because they can contain secrets",
    ),
    Accepted(
        r"--out|a saved plan hides",
        r"\.savedPlan: was [1-4], is 5",
        "version 5 of saved plans has no hidden value in the labels of loops; the earlier versions still run",
    ),
    Accepted(
        r"^921aa1c .*(under-a-lease|add-member)",
        r'\.confirmation: was "name", is "yes"',
        "only a step that can destroy something needs --confirm, which these jobs may still pass",
    ),
    Accepted(
        r"under-a-lease|add-member|replace-member|space-recovery|leave-v2|rename-key",
        r"JSON of plan \.steps\[\d+\]\.("
        r'status: was "(may|undetermined)", is "(planned|may)"|error: was \{"kind": "undetermined".*, is "missing"'
        r"|changed: was false, is true|effects \(length\): was 0,"
        r'|effects\[\d+\]\.(certainty: was "may", is "will"|reason: was "step .*, is "missing"))',
        "a step is planned on the result of the earlier ones, so the plan knows what it had left open",
    ),
    Accepted(
        r"leave-v2",
        r'JSON of plan \.steps\[6\]\.outputs\.\w+: was \d+, is "missing"',
        "these were the counts before the migration, which the step does not find in the run",
    ),
    Accepted(
        r"add-member",
        r'JSON of plan \.steps\[\d\]\.outputs\.(members \(length\): was 3, is 4|equal: was true, is "missing")',
        "these were checks of the cluster without the new member, whose data no plan can compare",
    ),
    Accepted(
        r"^a4e2f9e .* under-a-lease",
        r"\.steps\[4\]\.(effects \(length\): was 3, is 4|effects\[2\]\.)",
        "with a lease, the plan of `defragment` announces a transfer of leadership, which is one more effect",
    ),
    Accepted(
        r"",
        r"\(transfer of leadership\): was",
        "no lease of the stage can end in a block, so the transfer protected nothing, and dropped the writes in flight",
        unless=r"order\W+move-leader",
    ),
    Accepted(
        r"rolling-defragmentation\S* --out",
        r"\.content\.(\w+Digests|reviewedRevisions|review\.steps\[1\]\.effects) \(length\): was 4, is 3",
        "a saved plan has no entry for the transfer of leadership that is left out",
    ),
    Accepted(
        r"rolling-defragmentation|kubeadm-weekly|docs/team.md|run backup|health-check",
        r"\.steps\[\d+\]\.place\.line: ",
        "these built-in playbooks have more inputs, such as `heartbeat` and `accept`, which move their steps down",
    ),
    Accepted(
        r"playbook quotas",
        r'\.item: was "name=\w+ quota=\d+", is "name=\w+"',
        "the label of an iteration showed a value that the same plan hides",
    ),
    Accepted(
        r"^a4e2f9e protection: a defragmentation would cost the quorum",
        r'\.error\.help: was "name its client URL|\.effects \(length\): was 0',
        "since 4b2da17, a guard refuses this, and the report lists the refused changes; the help was for a wrong cause",
    ),
    Accepted(
        r"^a4e2f9e protection: a working member is removed",
        r"\.quorum\.(available|voters)",
        "the report of a run has the quorum of the changes that were made, and not that of a refused one",
    ),
    Accepted(
        r"^4b2da17 .*(rehearse-backup|weekly backup is rehearsed)",
        r"\.steps\[5\]\.(changed|effects|guards|outputs)|\.quorum\.",
        "a plain `defragment` skips a small member of a cluster that was never compacted: nothing can have been freed",
    ),
    Accepted(
        r"^4b2da17 typical: the only member of a control plane",
        r"\.quorum\.available: was 0, is 1",
        "the report of a run has the quorum of the changes that were made, and not that of a refused one",
    ),
    Accepted(
        r"rehears",
        r'JSON of rehearse \.cluster\.\S*endpoint\S*: was "http://127\.0\.0\.1:\d+", is "unix://',
        "the temporary copy listens on private sockets, because every user of the host could read it through a port",
    ),
    Accepted(
        r"^4b2da17 .*snapshot restore",
        r'\.token: was "etcd-cluster"',
        "without --initial-cluster-token, a restore makes a token, so that old members cannot undo it",
    ),
    Accepted(
        r"^4b2da17 .*snapshot restore BACKUP",
        r"\.members(\[0\]\.(name|command)|\.http://)",
        "the only member of a backup keeps its name and peer URL; it was `default` at localhost, which no peer reaches",
    ),
    Accepted(
        r"^8c00ffa .* (rolling-defragmentation|downgrade)[ `]",
        r"\.steps\[\d\]\.place\.line:",
        "these built-in playbooks have gained the input `rest`, so their steps are on later lines",
    ),
    Accepted(
        r"upgrade|downgrade",
        r'\.outputs\.install: was "3\.\d\.\d+", is "3\.(5\.36|6\.17|7\.4)"',
        "etcd has published newer releases, which the tool now recommends",
    ),
]
