"""The last release: its files in Git, and its command."""

import lzma
import os
import shutil
import subprocess
from dataclasses import dataclass
from functools import cache
from pathlib import Path

HERE = Path(__file__).resolve().parent
REPOSITORY = HERE.parents[2]


class Problem(Exception):
    """Something keeps the test from comparing. It fails the test, like a difference."""


@dataclass(frozen=True)
class Release:
    """The line of releases.txt."""

    version: str
    commit: str

    @cache
    def files(self, *paths: str) -> dict[str, str]:
        """The texts of the files at or below these paths, by their names."""
        names = git("ls-tree", "-r", "--name-only", self.commit, "--", *paths).decode().splitlines()
        return {name: git("show", f"{self.commit}:{name}").decode() for name in names}

    def command(self, scratch: Path) -> Path:
        """The released command: from $ETCD_PLAYBOOK_RELEASES if it is there, otherwise built from the commit."""
        name = f"etcd-playbook-{self.commit}"
        if folder := os.environ.get("ETCD_PLAYBOOK_RELEASES"):
            for stored, read in (Path(folder, name), open), (Path(folder, name + ".xz"), lzma.open):
                if stored.is_file():
                    with read(stored, "rb") as source, open(scratch / name, "wb") as copy:
                        shutil.copyfileobj(source, copy)
                    (scratch / name).chmod(0o755)
                    return scratch / name
        return self._build()

    def require_commit(self) -> None:
        """Fails if the repository lacks the release, whose pages are needed even if its command is stored."""
        try:
            git("cat-file", "-e", f"{self.commit}^{{commit}}")
        except Problem as problem:
            raise Problem(
                f"the commit {self.commit} of release {self.version} cannot be read, and the test needs the whole "
                "history. In a shallow clone, run `git fetch --unshallow`. If these sources are from an archive, "
                f"use a clone of the repository instead.\n{problem}"
            ) from None

    def _build(self) -> Path:
        """Builds in the checkout that scripts/test/check-api.sh uses too, so that the libraries are compiled only once."""
        print(f"Building the command of {self.commit}. The first time, this takes some minutes.", flush=True)
        sources = _printed_path(REPOSITORY, REPOSITORY / "scripts/test/release-sources.sh", self.commit)
        build = REPOSITORY / "scripts/build.sh"
        if subprocess.run([build, "--product", "etcd-playbook"], cwd=sources, stdin=subprocess.DEVNULL).returncode != 0:
            raise Problem(
                f"{self.commit} cannot be built in {sources}. "
                f"Put etcd-playbook-{self.commit} into the folder $ETCD_PLAYBOOK_RELEASES."
            )
        return _printed_path(sources, build, "--show-bin-path") / "etcd-playbook"


def last_release() -> Release:
    """The release with which today's command is compared."""
    (line,) = (line for line in (HERE / "releases.txt").read_text().splitlines() if not line.startswith("#"))
    return Release(*line.split())


def git(*arguments: str) -> bytes:
    """The output of Git in this repository."""
    run = subprocess.run(["git", "-C", REPOSITORY, *arguments], capture_output=True)
    if run.returncode != 0:
        raise Problem(f"git {' '.join(arguments)}: {run.stderr.decode().strip()}")
    return run.stdout


def _printed_path(folder: Path, *command: str | Path) -> Path:
    return folder / subprocess.check_output(command, cwd=folder, stdin=subprocess.DEVNULL, text=True).strip()
