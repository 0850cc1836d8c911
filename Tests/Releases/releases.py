"""The earlier releases: their files in Git, and their commands."""

import lzma
import os
import shutil
import subprocess
from dataclasses import dataclass
from functools import cache
from pathlib import Path

HERE = Path(__file__).resolve().parent
REPOSITORY = HERE.parents[1]


class Problem(Exception):
    """Something keeps the test from comparing. It fails the test, like a difference."""


@dataclass(frozen=True)
class Release:
    """A line of releases.txt."""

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
        built = REPOSITORY / ".tools/releases" / name
        if not built.exists():
            self._build(built)
        return built

    def _build(self, target: Path) -> None:
        print(f"Building {self.commit} into {target.parent}. This takes some minutes, once.", flush=True)
        sources = target.with_name(f"sources-{self.commit}")
        sources.mkdir(parents=True, exist_ok=True)
        subprocess.run(["tar", "-x", "-C", sources], input=git("archive", self.commit), check=True)
        # With Swift's libraries inside, the command survives an upgrade of the toolchain.
        build = ["swift", "build", "--static-swift-stdlib", "--product", "etcd-playbook"]
        if subprocess.run(build, cwd=sources, stdin=subprocess.DEVNULL).returncode != 0:
            raise Problem(f"{self.commit} cannot be built. Put {target.name} into the folder $ETCD_PLAYBOOK_RELEASES.")
        (sources / ".build/debug/etcd-playbook").rename(target)
        shutil.rmtree(sources)


def all_releases() -> list[Release]:
    """The releases, the oldest first."""
    lines = (HERE / "releases.txt").read_text().splitlines()
    return [Release(*line.split()) for line in lines if line and not line.startswith("#")]


def git(*arguments: str) -> bytes:
    """The output of Git in this repository."""
    run = subprocess.run(["git", "-C", REPOSITORY, *arguments], capture_output=True)
    if run.returncode != 0:
        raise Problem(f"git {' '.join(arguments)}: {run.stderr.decode().strip()}\nThe test needs the whole history.")
    return run.stdout
