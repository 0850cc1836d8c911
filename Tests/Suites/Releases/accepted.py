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
        r"run (space-recovery|downgrade|backup|recover-quorum)\b",
        r"\.steps\[\d+\]\.place\.line: ",
        "these built-in playbooks have the override even-if-plain, which moves their steps down",
    ),
    Accepted(
        r"",
        r"^file backups/\.[^/]*\.retention-ID : was null",
        "a step with retention records the numbers that were set",
        step="If a script copies or counts the files of a backup directory",
    ),
]
