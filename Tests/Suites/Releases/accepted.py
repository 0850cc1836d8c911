"""The deliberate differences from the last release. An entry that no difference needs fails the test."""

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
    step: str = ""
    """If the difference can break a job, the bold words with which its upgrade step in CHANGELOG.md begins."""

    def covers(self, job: Job, difference: Difference) -> bool:
        """Whether this entry is about the difference."""
        return bool(re.search(self.job, job.title) and re.search(self.difference, str(difference)))


ACCEPTED = [
    Accepted(
        r"keys are deleted in a loop|a user and a role are deleted",
        r'^exit code of .*: was 0, is "3: refused: the plan has irreversible changes',
        "version 1 has the rules of version 2, so these deletions need --confirm",
        step="If a version 1 playbook deletes",
    ),
    Accepted(
        r"a deleted user cannot write",
        r'\.kind: was "write", is "destructive"',
        "the deletion of a user is irreversible in version 1, too",
        step="If a version 1 playbook deletes",
    ),
    Accepted(
        r"an input whose default is empty selects all keys",
        r'^exit code of .*: was 0, is "1: .*EP0216',
        "an empty default counts like any other empty value",
        step="If an input with an empty default",
    ),
    Accepted(
        r"run (space-recovery|downgrade|backup|health-check)\b",
        r"\.steps\[\d+\]\.place\.line: ",
        "these built-in playbooks have more inputs, which move their steps down",
    ),
    Accepted(
        r"",
        r"\.content\.savedPlan: was 5, is 6$",
        "a saved plan can name templates, which an earlier release would not check",
        step="If one host saves plans and another applies them",
    ),
    Accepted(
        r"run backup`",
        r"\.steps \(length\): was 1, is 2",
        "the built-in backup has a step for a second place",
        step="If you read the report of the built-in `backup`",
    ),
    Accepted(
        r"snapshot restore |is restored with a token",
        r'^JSON of snapshot \.revision: was \d, is \d{10,}$|/db \.content\.keys\.: was "missing", is ""$',
        "a restore raises the revision, which etcd records as an entry without a key",
        step="If you read old revisions from a restored cluster",
    ),
    Accepted(
        r"run space-recovery\b|diagnose --log",
        r'\.title: was "Every database has room again"|\.text: was "the logs end; ',
        "these sentences for people use the terms of the field",
    ),
]
