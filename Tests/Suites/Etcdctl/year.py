"""A year without an operator: nightly backups, a writer and a check share a state directory and a small volume.

The tool's clock is moved ahead, and most journals of a busy day are copies of real ones. The judge knows what happened
to the cluster, and looks only at files, at what the kernel saw opened, at the list `attention`, and at the
answer of `history`.
"""

import ctypes
import itertools
import json
import os
import random
import re
import shutil
import struct
import subprocess
import time
from pathlib import Path

from launcher import kill
from retention import RECIPIENT, fill
from volume import Volume, add_ballast, mounting, space
from world import TOOL, Cluster

DAY = 86_400
CLOCK = """
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
int clock_gettime(clockid_t id, struct timespec *time) {
    long failed = syscall(SYS_clock_gettime, id, time);
    const char *shift = getenv("SHIFT_SECONDS");
    if (!failed && shift && id == CLOCK_REALTIME) time->tv_sec += atol(shift);
    return failed;
}
"""
PLAYBOOKS = {
    "writer": '{action: put, with: {key: /published, value: "${{ run.id }}"}}',
    "check": "{action: check-health}",
    "compressed": '{action: snapshot, with: {to: "volume/b/etcd-${{ run.stamp }}.db.zst", compress: true, keep: KEEP}}',
}


def stamp(moment):
    return time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(moment))


def build_clock(folder):
    beside_swift = Path(shutil.which("swift") or "/").resolve().parent / "clang"
    compiler = next(filter(shutil.which, ["cc", "clang", "gcc", beside_swift]))
    library = folder / "clock.so"
    subprocess.run([compiler, "-shared", "-fPIC", "-xc", "-o", library, "-"], input=CLOCK.encode(), check=True)
    return library


class OpenedJournals:
    """Asks inotify which journals were opened."""

    def __init__(self, folder):
        libc, in_open = ctypes.CDLL(None), 0x20
        self.descriptor = libc.inotify_init1(os.O_NONBLOCK | os.O_CLOEXEC)
        assert libc.inotify_add_watch(self.descriptor, bytes(folder), in_open) >= 0

    def take(self):
        """The names since the last call."""
        try:
            events = os.read(self.descriptor, 1 << 20)
        except BlockingIOError:
            return set()
        names = set()
        while events:
            end = 16 + struct.unpack_from("I", events, 12)[0]
            names.add(events[16:end].rstrip(b"\0"))
            events = events[end:]
        return {name for name in names if name.endswith(b".jsonl")}


class Host:
    """Runs the jobs at simulated times, and notes the first fault of each kind."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.clock = build_clock(cluster.folder)
        self.runs = cluster.folder / ".local/state/etcd-playbook/runs"
        self.runs.mkdir(parents=True, mode=0o700)
        self.opened = OpenedJournals(self.runs)
        self.now = (int(time.time()) // DAY + 2) * DAY
        self.originals = {}
        self.faults = {}

    def expect(self, rule, holds, detail):
        if not holds:
            self.faults.setdefault(rule, f"{stamp(self.now)}: {detail}")

    def tool(self, *words):
        shift = f"SHIFT_SECONDS={self.now - int(time.time())}"
        return self.cluster.run("env", f"LD_PRELOAD={self.clock}", shift, TOOL, *words)

    def run(self, *words):
        """Returns how the run ended, and its ID."""
        self.now += 300
        before = set(os.listdir(self.runs))
        self.opened.take()
        ended = self.tool("run", *words, "--yes")
        count = len(self.opened.take())
        self.expect("a run opens few journals", count <= 30, count)
        (journal,) = (name for name in set(os.listdir(self.runs)) - before if name.endswith(".jsonl"))
        return ended, journal.removesuffix(".jsonl")

    def job(self, name):
        ended, run = self.run(f"{name}.yaml")
        assert ended.returncode == 0, ended
        self.originals[name] = run, (self.runs / f"{run}.jsonl").read_text()

    def copy(self, name):
        """Leaves the journal of another run of this job."""
        self.now += 300
        original, text = self.originals[name]
        run = stamp(self.now) + original[16:]
        moment = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(self.now))
        path = self.runs / f"{run}.jsonl"
        path.touch(0o600)
        path.write_text(re.sub(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d", moment, text.replace(original, run)))


class Year:
    def __init__(self, cluster, volume, seed):
        self.cluster, self.volume, self.host = cluster, volume, Host(cluster)
        self.random = random.Random(seed)
        self.keep = self.random.choice([2, 3]) if seed % 4 < 3 else 1
        self.backup = [
            ["backup", "--set", "folder=volume/b", "--set", f"keep={self.keep}"],
            ["compressed.yaml"],
            ["backup", "--set", "folder=volume/b", "--set", f"keep={self.keep}", "--set", f"encrypt_for={RECIPIENT}"],
        ][seed % 3]
        for name, step in PLAYBOOKS.items():
            text = f"version: 2\nname: {name}\nsteps: [{step}]\n"
            (cluster.folder / f"{name}.yaml").write_text(text.replace("KEEP", str(self.keep)))
        self.folder = volume.path / "b"
        self.folder.mkdir()
        # The last backup, and what the cluster was like then.
        self.last, self.revision, self.has_queue = None, 0, False
        self.precious, self.losses, self.largest = None, 0, 0
        # The code of the loss since the last backup, and the backup from before each loss.
        self.untold, self.before_losses = None, {}
        # The revision of each backup, and whether it has the queue.
        self.contents = {}

    def begin(self):
        """The state directory is full from the start, as an earlier release has left it."""
        add_ballast(self.cluster)
        self.host.job("check")
        self.host.job("writer")
        for _ in range(500):
            self.host.copy("writer")
        for _ in range(40):
            self.host.job("writer")

    def change_data(self, may_lose):
        """Fills the queue, or loses data since the last backup."""
        if not self.has_queue and (self.last is None or self.random.random() < 0.7):
            fill(self.cluster, "/jobs/", 40)
            self.has_queue = True
        elif may_lose and self.random.random() < 0.7:
            if self.revision > 10 and self.random.random() < 0.25:
                kill(self.cluster.members[0])
                shutil.rmtree(self.cluster.folder / "m0")
                self.restart()
                add_ballast(self.cluster)
                self.untold = "revision-fell"
            elif self.has_queue:
                self.cluster.ctl("del", "--prefix", "/jobs/")
                self.untold = "mass-deletion"
            else:
                return
            self.precious, self.has_queue = self.last, False
            self.before_losses[self.last] = self.untold
            self.losses += 1

    def restart(self):
        self.cluster.start(0)
        self.cluster.wait()

    def night(self, is_down, may_lose):
        """Returns the ID of the backup's run."""
        self.host.now = (self.host.now // DAY + 1) * DAY + 7200
        if is_down:
            kill(self.cluster.members[0])
            ended, run = self.host.run(*self.backup)
            assert ended.returncode == 69, ended
            self.restart()
            return run
        self.change_data(may_lose)
        files, free = set(self.folder.iterdir()), shutil.disk_usage(self.folder).free
        ended, run = self.host.run(*self.backup, "--format", "json")
        self.judge_attention(json.loads(ended.stdout)["attention"], files - set(self.folder.iterdir()), free)
        saved = list(self.folder.glob(f"etcd-{run[:16]}.*"))
        self.host.expect("every night with a cluster has its backup", saved and not ended.returncode, ended)
        if saved:
            self.last, self.revision, self.untold = saved[0], self.cluster.revision(), None
            self.contents[self.last] = self.revision, self.has_queue
            self.pass_on_losses()
            self.largest = max(self.largest, space(self.last))
            # The manual advises room for keep plus one backups, and at least four.
            self.volume.hold(self.largest * (max(self.keep + 1, 4) + 0.5))
        return run

    def pass_on_losses(self):
        """If the backup from before a loss has gone, an older one can be the last that has the lost data."""
        existing = [path for path in self.contents if path.exists()]
        for earlier, later in itertools.pairwise(existing):
            (revision, had_queue), (next_revision, has_queue) = self.contents[earlier], self.contents[later]
            if next_revision < revision:
                self.before_losses[earlier] = "revision-fell"
            elif had_queue and not has_queue:
                self.before_losses.setdefault(earlier, "mass-deletion")

    def judge_attention(self, entries, gone, free):
        expect = self.host.expect
        told = [entry["code"] for entry in entries]
        losses = [code for code in told if code != "deleted-for-room"]
        expect("each loss is told", not self.untold or self.untold in losses, entries)
        expect("nothing else is told, and no loss again", losses in ([], [self.untold]), entries)
        was_short = free < 1.1 * self.largest and not gone.isdisjoint([self.last, *self.before_losses])
        expect("a night without trouble is silent", was_short or "deleted-for-room" not in told, entries)
        # Such a backup goes for no other reason.
        lost_fall = any(self.before_losses.get(path) == "revision-fell" for path in gone)
        expect("a held backup does not go in silence", not lost_fall or "deleted-for-room" in told, gone)

    def day(self, is_busy):
        """Returns the number of its runs."""
        self.host.job("check")
        for _ in range(22 if is_busy else 1):
            for _ in range(4):
                self.host.copy("writer")
            self.host.job("writer")
        return 111 if is_busy else 6

    def judge(self, run, later):
        expect = self.host.expect
        names = sorted(os.listdir(self.folder))
        expect("the backup from before the newest loss exists", not self.precious or self.precious.exists(), names)
        expect("the files on the volume do not grow", len(names) <= 2 * (self.keep + 3), names)
        listed = self.host.tool("history", "--limit", str(later + 1), "--format", "json")
        expect("history finds last night's run", run in [one["run"] for one in json.loads(listed.stdout)], run)
        state = [path.stat().st_size for path in self.host.runs.parent.rglob("*") if path.is_file()]
        expect("the state directory does not grow", len(state) <= 560 and max(state) < 100_000, len(state))


@mounting
def year(first=0, seeds=1, nights=365):
    """The seed also chooses the form of the backups: plain, compressed or encrypted."""
    for seed in range(first, first + seeds):
        with Cluster(election=500) as cluster, Volume(cluster.folder / "volume") as volume:
            world = Year(cluster, volume, seed)
            world.begin()
            down = {world.random.randrange(start + 1, start + 14) for start in range(0, nights, 14)}
            for night in range(nights):
                # Two weeks of losses are followed by two calm weeks, in which the last loss must not be forgotten.
                run = world.night(night in down, may_lose=night % 28 < 14 and night < nights - 5)
                world.judge(run, world.day(is_busy=night % 30 == 3))
            faults = "".join(f"\nnot true: {rule}: {detail}" for rule, detail in world.host.faults.items())
            assert not faults, f"seed {seed}, keep {world.keep}:{faults}"
            assert world.losses, f"seed {seed} has no loss"
            print(f"seed {seed}: keep {world.keep}, {nights} nights, {world.losses} losses")
