"""The three kinds of store, as an operator sees them without the tool. A path is DIRECTORY/NAME."""

import contextlib
import dataclasses
import os
import shutil
from datetime import datetime, timezone

from backups.series import Store
from backups.volume import Volume


class Disk:
    """Directories on a small volume."""

    def __init__(self, volume):
        self.volume = volume

    def address(self, path):
        return str(self.volume.path / path)

    def names(self, directory):
        folder = self.volume.path / directory
        return set(os.listdir(folder)) if folder.exists() else set()

    def read(self, path):
        return (self.volume.path / path).read_bytes()

    def move(self, path, new_path):
        os.renames(self.volume.path / path, self.volume.path / new_path)

    def leave(self, free):
        """Leaves so many bytes beside the files that exist."""
        self.volume.leave(free)

    def enlarge(self):
        (self.volume.path / "filler").unlink()

    def date_new_files(self, start, now):
        """Gives the simulated time to the files that still have the real one, which is before `start`."""
        for path in self.volume.path.glob("*/*"):
            if path.stat().st_mtime < start:
                os.utime(path, (now, now))


class Remote(Disk):
    """The same volume, which the tool reaches only through rclone."""

    def __init__(self, volume, host):
        assert shutil.which("rclone"), "This trial needs rclone. Install the Debian package of that name."
        super().__init__(volume)
        configuration = host.folder / "rclone.conf"
        configuration.write_text("[far]\ntype = local\n")
        host.env["RCLONE_CONFIG"] = str(configuration)

    def address(self, path):
        return f"rclone:far:{self.volume.path / path}"


class Bucket:
    """Prefixes in a mock of S3, which has a quota."""

    def __init__(self, server):
        self.server, self.objects = server, server.objects
        # Otherwise each response with a body takes 40 ms, and parallel connections wait a second for the backlog.
        server.socket.listen(128)
        server.RequestHandlerClass.disable_nagle_algorithm = True

    def address(self, path):
        return f"s3://backups/{path}"

    def names(self, directory):
        prefix = f"backups/{directory}/"
        return {key.removeprefix(prefix) for key in self.objects if key.startswith(prefix)}

    def read(self, path):
        return self.objects[f"backups/{path}"].data

    def move(self, path, new_path):
        self.objects[f"backups/{new_path}"] = self.objects.pop(f"backups/{path}")

    def leave(self, free):
        """Leaves so many bytes beside the objects that exist."""
        self.server.quota = sum(len(stored.data) for stored in self.objects.values()) + free

    def enlarge(self):
        self.server.quota = float("inf")

    def date_new_files(self, start, now):
        """Gives the simulated time to the objects that still have the real one, which is before `start`."""
        for key, stored in self.objects.items():
            if stored.written.timestamp() < start:
                self.objects[key] = dataclasses.replace(stored, written=datetime.fromtimestamp(now, timezone.utc))


KINDS = "directory", "s3", "rclone"


@contextlib.contextmanager
def open_store(kind, host):
    """Also gives the host the variables that lead to the store."""
    if kind == "s3":
        with Store(host) as server:
            yield Bucket(server)
    else:
        with Volume(host.folder / "volume") as volume:
            yield Disk(volume) if kind == "directory" else Remote(volume, host)
