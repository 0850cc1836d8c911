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

    def covers(self, job: Job, difference: Difference) -> bool:
        """Whether this entry is about the difference."""
        return bool(re.search(self.job, job.name) and re.search(self.difference, str(difference)))


ACCEPTED: list[Accepted] = []
