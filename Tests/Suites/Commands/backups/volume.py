"""A small disk for backups, and the data that fills it."""

import functools
import os
import random
import subprocess
import sys

PAGE = 4096


def mounting(trial):
    """Runs a trial in a process with its own mounts. That needs root, or user namespaces."""

    @functools.wraps(trial)
    def inside(*numbers):
        if os.environ.get("HAS_OWN_MOUNTS"):
            return trial(*numbers)
        unshare = ["unshare", "--mount", *(["--map-root-user"] if os.geteuid() else [])]
        command = [*unshare, sys.executable, "-B", sys.argv[0], trial.__name__, *map(str, numbers)]
        subprocess.run(command, env=os.environ | {"HAS_OWN_MOUNTS": "1"}, check=True)

    return inside


def space(path):
    return -(-path.stat().st_size // PAGE) * PAGE


class Volume:
    """A disk of 64 MiB, which a filler makes as small as a trial needs."""

    def __init__(self, path):
        self.path = path

    def __enter__(self):
        self.path.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=64m", "none", self.path], check=True)
        return self

    def __exit__(self, *_):
        subprocess.run(["umount", "--lazy", self.path], check=True)

    def hold(self, size):
        """Leaves so many bytes for all files together."""
        with open(self.path / "filler", "ab") as filler:
            filler.truncate(0)
            os.posix_fallocate(filler.fileno(), 0, (64 << 20) - int(size) // PAGE * PAGE)

    def leave(self, free):
        """Leaves so many bytes beside the files that exist."""
        files = {path.stat().st_ino: path for path in self.path.rglob("*") if path.is_file() and path.name != "filler"}
        self.hold(sum(map(space, files.values())) + free)


def add_ballast(cluster):
    """Adds about 800 KB of history, which compress to a quarter. Small values keep the size steady: a later write
    copies the page that it changes, with all its values."""
    noise = random.Random(0)
    puts = "".join(f"put /ballast/{number} {noise.randbytes(2000).hex()}{'x' * 4000}\n" for number in range(100))
    cluster.ctl("txn", given=f"\n{puts}\n\n".encode())
    cluster.ctl("del", "--prefix", "/ballast/")
