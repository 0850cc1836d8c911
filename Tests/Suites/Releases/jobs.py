"""What a job is, and what it needs around it."""

import re
from dataclasses import dataclass, field

from releases import REPOSITORY

# Every job has the file age.key, and $PUBLIC_KEY.
AGE_KEY = (REPOSITORY / "Tests/StoredFiles/age.key").read_text()
PUBLIC_KEY = re.findall(r"age1\w+", AGE_KEY)[0]


@dataclass(frozen=True)
class Scene:
    """The situation in which a job is meant to run. Its texts may name example hosts and absolute paths."""

    members: int = 3
    """The size of the cluster; 0 for a job that needs none."""
    fragmented: bool = True
    """In a cluster of several members, each database has some MiB of free space."""
    tls: bool = False
    login: bool = False
    """Authentication is on, and the environment has root's login."""
    other_cluster: bool = False
    """There is a second cluster, at 10.0.9.1."""
    files: dict[str, str] = field(default_factory=dict)
    environment: dict[str, str] = field(default_factory=dict)
    before: str = ""
    """A script that prepares the job. Its `etcd-playbook` is the earlier release, also if today's does the job."""
    down: tuple[int, ...] = ()
    """The numbers of the members that are killed after `before`."""
    starts_added_members: bool = False
    replace: dict[str, str] = field(default_factory=dict)
    """Placeholders and example values in the job's script and playbook, and what they stand for."""
    inputs: str = ""
    """Flags for a playbook that is run without a documented command."""
    consent: str = "$CONFIRM"
    """Flags that only the run of such a playbook gets, and not its plan."""
    after: str = ""
    """Lines that follow the job's script."""
    codes: tuple[int, ...] = (0,)
    """The exit codes with which the earlier release has done the job, or has raised its alarm."""
    secrets: tuple[str, ...] = ()
    """Texts that may appear only where the earlier release shows them, as is checked for all passwords."""


@dataclass(frozen=True)
class LeftOut:
    """Why a job cannot be run."""

    reason: str


@dataclass(frozen=True)
class Job:
    """A script that worked with a release."""

    title: str
    """What the output calls the job, and what --only and the accepted differences match."""
    script: str
    scene: Scene
    confirmation: str = ""
    """The flags that $CONFIRM gets if the earlier release refuses the job without them."""

    @property
    def uses_package(self) -> bool:
        """Whether the job or its preparation reads a playbook that the package installs."""
        return "/usr/share/etcd-playbook/" in self.script + self.scene.before

    @property
    def gets_new_playbook(self) -> bool:
        """Whether an upgrade also replaces the playbook. Its steps may then differ, but not its results."""
        shipped = "/usr/share/etcd-playbook/", "etcd-playbook init", "etcd-playbook run replace-member "
        return any(words in self.script for words in shipped)
