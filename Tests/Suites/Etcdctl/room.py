"""Which backups give way to a new one on a full disk."""

import contextlib
import json
import os
import random
import shutil
import socket
from datetime import datetime, timezone

from lost_writes import Relay
from Releases.web import Web
from retention import RECIPIENT, fill
from volume import Volume, add_ballast, mounting, space
from world import TOOL, Cluster


class Series:
    """Backups of the days of January 2020, of a cluster whose queue is full or drained."""

    def __init__(self, cluster, volume, name, *arguments):
        self.cluster, self.volume, self.name, self.arguments = cluster, volume, name, arguments

    def path(self, day):
        return self.volume.path / f"{self.name}-202001{day:02}T000000Z.db"

    def days(self):
        return sorted(int(path.name[-13:-11]) for path in self.volume.path.glob(f"{self.name}-2020*"))

    def save(self, day, *more, queue=None, code=0):
        """Returns the step of the report."""
        if queue:
            fill(self.cluster, "/jobs/", 40)
        elif queue is not None:
            self.cluster.ctl("del", "--prefix", "/jobs/")
        words = "do", "snapshot", f"to={self.path(day)}", *self.arguments, *more, "--format", "json"
        ended = self.cluster.run(TOOL, *words)
        assert ended.returncode == code, ended
        return json.loads(ended.stdout)["steps"][0]

    def lose_twice(self):
        """The queue is drained after the days 1 and 3. Afterwards, half a backup fits on the disk."""
        self.volume.hold(32 << 20)
        for day in range(1, 7):
            self.save(day, queue=day not in (2, 4))
        assert self.days() == [1, 2, 3, 4, 5, 6], self.days()
        self.leave(0.5, like=6)

    def leave(self, share, like):
        self.volume.leave(share * space(self.path(like)))


def warnings(step):
    return " ".join(note for note in step["notes"] if note.startswith("warning: room is short"))


def in_order(series, is_predicted):
    """The older loss goes first. The newest is remembered without the file after it, although the queue is full."""
    series.lose_twice()
    for day, goes, remain in (7, 2, [1, 3, 4, 6, 7]), (8, 1, [3, 4, 7, 8]), (9, 4, [3, 8, 9]), (10, 8, [3, 9, 10]):
        series.leave(0.5, like=day - 1)
        planned = series.save(day, "--dry-run")["effects"]
        step = series.save(day)
        assert series.days() == remain, (series.days(), step)
        assert (series.path(goes).name in warnings(step)) == (day < 10), step
        announced, made = ([effect["id"] for effect in effects] for effects in (planned, step["effects"]))
        assert announced == made if is_predicted else set(made) <= set(announced), (announced, made)
    series.volume.hold(32 << 20)
    assert series.path(3).name in " ".join(series.save(11)["notes"]) and series.days() == [3, 10, 11]


def left_over(cluster, volume):
    """The file after a loss is surplus once the file before it has gone, and must not stop a compressed backup."""
    series = Series(cluster, volume, "left", "keep=2", "compress=true")
    volume.hold(32 << 20)
    for day in range(1, 6):
        series.save(day, queue=day not in (2, 4))
        volume.hold(3.5 * space(series.path(day)))
    assert series.days() == [3, 4, 5], series.days()


def only_if_enough(cluster, volume):
    """Another series, another program's file and a hard link make no room."""
    series = Series(cluster, volume, "linked", "keep=2")
    series.lose_twice()
    volume.hold(32 << 20)
    for day in 1, 2, 4, 5:
        os.link(series.path(day), volume.path / f"link-{day}")
    shutil.copyfile(series.path(1), volume.path / "other-20200101T000000Z.db")
    (volume.path / "linked-20191231T000000Z.db").write_bytes(b"x" * 1_000_000)
    series.leave(0.5, like=6)
    before = set(os.listdir(volume.path))
    message = series.save(7, code=3)["error"]["message"]
    assert all(series.path(day).name in message for day in (1, 2, 3, 4)), message
    assert set(os.listdir(volume.path)) == before


def after_kill(cluster, volume):
    """A run was killed while it wrote, after the oldest ordinary backup had gone. Its partial file is free room."""
    series = Series(cluster, volume, "killed", "keep=2")
    volume.hold(32 << 20)
    for day in range(1, 5):
        series.save(day, queue=day != 2)
    for day in 2, 3:
        series.path(day).unlink()
    shutil.copyfile(series.path(4), volume.path / f".{series.path(5).name}.1.1.part")
    series.leave(0.5, like=4)
    series.save(6)
    series.leave(0.5, like=6)
    series.save(7)
    assert series.days() == [1, 6, 7], series.days()

    # Whoever has meant the purge deletes the file, and its marker follows.
    assert (volume.path / f".{series.path(1).name}.before-mass-deletion").exists()
    series.path(1).unlink()
    series.save(8)
    assert not list(volume.path.glob(".killed-*"))


def periods(cluster, volume):
    """The backups of the days that are asked for stay, although they are also those of an older loss."""
    series = Series(cluster, volume, "daily", "keep-daily=7")
    series.lose_twice()
    series.save(7, code=3)
    assert series.days() == [1, 2, 3, 4, 5, 6]


def replaced_in_period(cluster, volume):
    """Last night's backup is that of its week until the new one exists."""
    series = Series(cluster, volume, "weekly", "keep-weekly=2")
    volume.hold(32 << 20)
    for day in 1, 2, 12, 13, 14:
        series.save(day, queue=day != 2)
    series.path(2).unlink()
    series.leave(0.5, like=14)
    series.save(15, code=3)
    assert series.days() == [1, 12, 14], series.days()


class CutsDownloads(Relay):
    """Ends each connection that has carried more than a part of a snapshot."""

    def copy(self, source, target):
        carried = 0
        with contextlib.suppress(OSError):
            while carried < 100_000 and (data := source.recv(16384)):
                target.sendall(data)
                carried += len(data)
            target.shutdown(socket.SHUT_RDWR)


def only_one(cluster, volume):
    """With keep=1, the newest backup gives way if a snapshot can be received, and the run warns of that."""
    series = Series(cluster, volume, "one", "keep=1")
    volume.hold(32 << 20)
    for day in 1, 2:
        series.save(day, queue=day == 1)
    series.leave(0.5, like=2)
    relay = CutsDownloads(cluster.urls, random.Random(0))
    ended = cluster.run(TOOL, "do", "snapshot", f"to={series.path(3)}", "keep=1", "--endpoints", relay.url)
    assert ended.returncode == 69 and series.days() == [1, 2], ended
    warning = warnings(series.save(3))
    assert "the newest backup" in warning and series.path(2).name in warning and series.days() == [1, 3], warning


def slow_decline(cluster, volume):
    """The gap between the days 2 and 6 looks like a second loss, which must not take the place of the real one."""
    series = Series(cluster, volume, "slow", "keep=2")
    volume.hold(32 << 20)
    for day, keys in enumerate([100, 40, 34, 28, 22, 16, 16, 16], start=1):
        cluster.ctl("del", "--prefix", "/jobs/")
        fill(cluster, "/jobs/", keys)
        series.save(day)
    assert series.days() == [1, 2, 6, 7, 8], series.days()
    assert [path.name for path in volume.path.glob(".slow-*")] == [f".{series.path(1).name}.before-mass-deletion"]
    for day in range(9, 13):
        series.leave(0.5, like=day - 1)
        series.save(day)
    assert series.days() == [1, 11, 12], series.days()


def unmarked_loss(cluster, volume):
    """The backup after the second purge is taken by hand, without retention. That loss is the newest all the same."""
    series = Series(cluster, volume, "hand", "keep=3")
    volume.hold(32 << 20)
    for day in range(1, 10):
        taker = Series(cluster, volume, "hand") if day == 6 else series
        taker.save(day, queue=day not in (2, 6))
    for day in range(10, 15):
        series.leave(0.5, like=day - 1)
        series.save(day)
    assert series.days() == [5, 12, 13, 14], series.days()


def spanning_loss(cluster, volume):
    """One deletion is under way during the second backup. A purge weeks later is a loss of its own."""

    def play(name, counts, room=3.5):
        series = Series(cluster, volume, name, "keep=2")
        for day, keys in counts.items():
            cluster.ctl("del", "--prefix", "/jobs/")
            fill(cluster, "/jobs/", keys)
            older = set(volume.path.iterdir())
            series.save(day)
            moment = datetime(2020, 1, day, tzinfo=timezone.utc).timestamp()
            for path in set(volume.path.iterdir()) - older:
                os.utime(path, (moment, moment))
            volume.hold(room * space(series.path(day)))
        return series.days()

    volume.hold(32 << 20)
    assert play("nightly", {1: 120, 2: 40, 3: 5, 4: 5, 5: 5}) == [1, 4, 5]
    assert play("nightly", {20: 40, 21: 40, 22: 5, 23: 5, 24: 5}) == [21, 23, 24]
    for path in volume.path.iterdir():
        path.unlink()
    assert play("weekly", {1: 120, 8: 40, 15: 5, 22: 5, 29: 5}) == [1, 22, 29]
    for path in volume.path.iterdir():
        path.unlink()
    # The backup of day 16 is outside the schedule.
    assert play("extra", {1: 120, 8: 40, 15: 5, 16: 5, 22: 5}) == [1, 16, 22]
    for path in volume.path.iterdir():
        path.unlink()
    # A purge on Monday and another in the weekend become neighbours when the backups between them have gone.
    # The older loss gives way first.
    weekdays = {6: 120, 7: 50, 8: 50, 9: 50, 10: 50, 13: 5, 14: 5, 15: 5}
    assert play("weekdays", weekdays, room=4.5) == [10, 13, 14, 15]


def without_markers(cluster, volume):
    """An earlier release has left an old fall of the revision and a newer purge, and the disk is full."""
    volume.hold(32 << 20)
    series, by_hand = Series(cluster, volume, "old", "keep=2"), Series(cluster, volume, "old")
    by_hand.save(2, queue=True)
    cluster.ctl("put", "/later", "1")
    by_hand.save(1)
    for day in 1, 2:
        # A copy lacks the time of its snapshot, which would show the true order.
        content = series.path(day).read_bytes()
        series.path(day).unlink()
        series.path(day).write_bytes(content)
    for day in 5, 6, 7:
        by_hand.save(day, queue=day == 5)
    series.leave(0.5, like=7)
    series.save(8)
    assert 5 in series.days(), series.days()


class Bucket:
    """A store does not say how much room it has. This one has a quota of three and a half backups."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.store = Web("127.0.0.1", port=0)

    def days(self):
        return sorted(int(name[17]) for name in self.store.objects if name.endswith(".zst"))

    def save(self, day, keep=2, code=0):
        """Returns the output, on one line."""
        settings = (
            f"AWS_ENDPOINT_URL=http://127.0.0.1:{self.store.server_address[1]}", "AWS_REGION=us-east-1",
            "AWS_ACCESS_KEY_ID=mockid", "AWS_SECRET_ACCESS_KEY=mocksecret", "AWS_EC2_METADATA_DISABLED=true",
        )
        name = f"backups/e-2020010{day}T000000Z.db.zst"
        words = "do", "snapshot", f"to=s3://{name}", f"keep={keep}", "compress=true"
        ended = self.cluster.run("env", *settings, TOOL, *words)
        assert ended.returncode == code, ended
        if code == 0:
            self.store.quota = 3.5 * len(self.store.objects[name].data)
        return " ".join((ended.stdout + ended.stderr).decode().split())


def bucket(cluster, _volume):
    """After a purge, each night still has its backup. No file goes unless the test upload has succeeded."""
    series, probe = Bucket(cluster), "backups/.e-room-probe"
    store = series.store
    fill(cluster, "/jobs/", 40)
    for day in range(1, 7):
        series.save(day)
        cluster.ctl("del", "--prefix", "/jobs/")
    # Others have used up the quota, so no deletion would help.
    usual, store.quota = store.quota, 0
    series.save(7, code=1)
    assert series.days() == [1, 5, 6] and probe not in store.objects, list(store.objects)

    store.quota = usual
    store.undeletable = {probe}
    said = series.save(7, code=1)
    assert "the test for free space has failed" in said and ".e-room-probe" in said, said
    assert series.days() == [1, 5, 6] and probe in store.objects, list(store.objects)
    store.quota = float("inf")
    store.undeletable = set()
    series.save(7)
    # With enough room, a backup from after the loss stays too.
    assert series.days() == [1, 5, 6, 7] and probe not in store.objects, list(store.objects)

    store.quota = 0
    said = series.save(8, keep=1, code=1)
    assert "deleted 1 old backup" in said and series.days() == [1, 5, 7], said
    store.stop()


def minio_quota(cluster, _volume):
    """MinIO has its own error. Deleting a versioned object frees nothing, and the only current backup never goes."""
    series = Bucket(cluster)
    store = series.store
    store.quota_error = 400, b"<Error><Code>XMinioAdminBucketQuotaExceeded</Code></Error>"
    fill(cluster, "/jobs/", 40)
    for day in range(1, 6):
        series.save(day, keep=1)
        cluster.ctl("del", "--prefix", "/jobs/")
    assert series.days() == [1, 4, 5], series.days()

    for stored in store.objects.values():
        stored.metadata["x-amz-version-id"] = "3HL4kqtJ"
    assert "quota" in series.save(6, keep=1, code=1) and series.days() == [1, 4, 5], series.days()

    for stored in store.objects.values():
        stored.metadata["x-amz-version-id"] = "null"
    store.quota -= len(store.objects.pop("backups/e-20200104T000000Z.db.zst").data)
    series.save(6, keep=1, code=1)
    assert series.days() == [1, 5], series.days()
    store.stop()


def late_count(cluster, _volume):
    """MinIO counts freed space late. The run that has deleted a backup waits for that, and takes its own."""
    series = Bucket(cluster)
    series.store.quota_error = 400, b"<Error><Code>XMinioAdminBucketQuotaExceeded</Code></Error>"
    fill(cluster, "/jobs/", 40)
    for day in range(1, 5):
        # The tool sends a rejected upload again without its condition.
        series.store.late_uploads = 2 if day == 4 else 0
        series.save(day)
        cluster.ctl("del", "--prefix", "/jobs/")
    assert series.days() == [1, 3, 4], series.days()

    # A lower keep makes the backup of day 4 surplus, but deleting a versioned object frees nothing.
    series.store.quota = float("inf")
    series.save(5)
    for stored in series.store.objects.values():
        stored.metadata["x-amz-version-id"] = "3HL4kqtJ"
    series.store.quota = 0
    assert "noncurrent versions" in series.save(6, keep=1, code=1)
    series.store.stop()


def purge_while_waiting(cluster, _volume):
    """A backup from after a purge must not pass for the last one before it."""
    series = Bucket(cluster)
    fill(cluster, "/jobs/", 40)
    series.save(1)
    cluster.ctl("del", "--prefix", "/jobs/")
    series.save(2)
    fill(cluster, "/jobs/", 40)
    series.save(3)
    series.store.late_uploads = 1
    series.store.after_deletion = lambda: cluster.ctl("del", "--prefix", "/jobs/")
    said = series.save(4, code=1)
    assert "has fallen from" in said and "usage has dropped" in said and series.days() == [1, 3], said
    series.store.late_uploads = 0
    for day in range(5, 8):
        series.save(day)
    assert series.days() == [3, 6, 7], series.days()
    series.store.stop()


def turned_off(cluster, volume):
    series = Series(cluster, volume, "queue", "keep=1")
    volume.hold(32 << 20)
    for day in range(1, 4):
        series.save(day, queue=day != 2)
    assert series.days() == [1, 2, 3]
    assert not series.save(4, "detect-mass-deletion=false", queue=False)["notes"] and series.days() == [4]
    assert not list(volume.path.glob(".queue-*")), "a marker has outlived its backup"
    for has_queue in True, False:
        series.save(5, "overwrite=true", queue=has_queue)
        cluster.tool("run", "backup", "--set", "keep=1", "--set", "detect_mass_deletion=false")
    assert len(os.listdir(cluster.folder / "backups")) == 1


def grown(cluster, volume):
    """Only the failed write shows that a compressed backup has grown. The same run makes room, and writes it again."""
    series = Series(cluster, volume, "grown", "keep=2", "compress=true")
    series.lose_twice()
    series.leave(2.1, like=6)
    cluster.ctl("put", "/noise", given=os.urandom(space(series.path(6)) * 2))
    step = series.save(7)
    assert {3, 6, 7} <= set(series.days()) and series.path(2).name in warnings(step), (series.days(), step)


@mounting
def room():
    with Cluster() as cluster, Volume(cluster.folder / "volume") as volume:
        add_ballast(cluster)
        in_order(Series(cluster, volume, "plain", "keep=2"), is_predicted=True)
        in_order(Series(cluster, volume, "secret", "keep=2", f"encrypt-for={RECIPIENT}"), is_predicted=True)
        in_order(Series(cluster, volume, "small", "keep=2", "compress=true"), is_predicted=False)
        for scene in (
            left_over, only_if_enough, after_kill, periods, replaced_in_period, only_one, slow_decline,
            unmarked_loss, spanning_loss, without_markers, bucket, minio_quota, late_count, purge_while_waiting,
            turned_off, grown,
        ):
            for path in volume.path.iterdir():
                path.unlink()
            scene(cluster, volume)
