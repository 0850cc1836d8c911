"""Causes of a slow cluster. Each function plants one, and returns the findings that it must give, and no others."""

import itertools
import random
import signal
import subprocess
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass

from launcher import ETCDCTL, encoded
from world import Cluster, Member

Expected = set[tuple[str, str]]


def slow_syncs(cluster: Cluster, member: Member, milliseconds: int, *options: str) -> Expected:
    """Delays the syncs of a member."""
    cluster.delay_syncs(member, milliseconds, *options)
    return {("slow-disk", member.name)}


def slow_disk(cluster: Cluster, dice: random.Random) -> Expected:
    """Of any member, with or without writes."""
    if dice.random() < 0.5:
        cluster.repeat(lambda: cluster.members[0].put("k"), 0.1)
    return slow_syncs(cluster, dice.choice(cluster.members), dice.choice([40, 100, 300]))


def all_disks(cluster: Cluster, dice: random.Random) -> Expected:
    """Every member has the same slow volume."""
    delay = dice.choice([40, 100])
    return {finding for member in cluster.members for finding in slow_syncs(cluster, member, delay)}


def slow_database(cluster: Cluster, dice: random.Random) -> Expected:
    """The log is on a fast disk."""
    member = dice.choice(cluster.members)
    cluster.repeat(lambda: cluster.members[0].put("k"), 0.1)
    return slow_syncs(cluster, member, 100, "-P", f"{member.folder}/member/snap/db")


def stall(cluster: Cluster, dice: random.Random) -> Expected:
    """The syncs of a follower hang for a moment."""
    member = dice.choice(cluster.followers)

    def hang() -> None:
        assert member.process
        command = ["strace", "-f", "-p", str(member.process.pid), "-e", "trace=fdatasync", "-e"]
        tracer = cluster.spawn(*command, "inject=fdatasync:delay_enter=30000000")
        time.sleep(2.5)
        tracer.kill()

    threading.Timer(dice.uniform(3, 6), hang).start()
    return {("disk-stalls", member.name)}


def paused(cluster: Cluster, dice: random.Random) -> Expected:
    """As under a CPU limit."""
    member = dice.choice(cluster.members)

    def throttle() -> None:
        assert member.process
        member.process.send_signal(signal.SIGSTOP)
        time.sleep(0.4)
        member.process.send_signal(signal.SIGCONT)

    cluster.repeat(throttle, 0.1)
    return {("paused", member.name)}


def slow_link(cluster: Cluster, dice: random.Random) -> Expected:
    """One member is 50 ms away."""
    cluster.far = dice.choice(cluster.members)
    return {("slow-link", cluster.far.name)}


def no_link(cluster: Cluster, dice: random.Random) -> Expected:
    """Between two followers; the connections are closed, or their data is swallowed."""
    ends = dice.sample(cluster.followers, 2)
    cluster.closes, cluster.cut = dice.random() < 0.5, {member.id for member in ends}
    time.sleep(2)
    return {("no-link", member.name) for member in ends}


def disk_and_link(cluster: Cluster, dice: random.Random) -> Expected:
    """Two causes at once."""
    slow, cluster.far = dice.sample(cluster.followers, 2)
    return slow_syncs(cluster, slow, 100) | {("slow-link", cluster.far.name)}


def disk_and_leases(cluster: Cluster, dice: random.Random) -> Expected:
    """Two other causes at once."""
    return leases(cluster, dice, cluster.leader) | slow_syncs(cluster, dice.choice(cluster.followers), 100)


def fill(member: Member, prefix: str, megabytes: int) -> None:
    """Writes keys of 100 kB."""
    for number in range(megabytes * 10):
        member.put(f"{prefix}{number}", "x" * 100_000)


def large_reads(cluster: Cluster, dice: random.Random) -> Expected:
    """Two clients list 8 MB again and again."""
    member = dice.choice(cluster.members)
    fill(member, "large/", 8)
    command = [ETCDCTL, "--endpoints", member.url, "get", "--prefix", "large/", "-w", "protobuf"]
    for _ in range(2):
        cluster.repeat(lambda: subprocess.run(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, check=False))
    return {("large-reads", member.name)}


def many_watchers(cluster: Cluster, dice: random.Random) -> Expected:
    """3,000 watchers of one key."""
    member = dice.choice(cluster.members)
    watcher = cluster.spawn(ETCDCTL, "--endpoints", member.url, "watch", "-i", stdin=subprocess.PIPE)
    assert watcher.stdin
    watcher.stdin.write(b"watch k\n" * 3000)
    watcher.stdin.flush()
    time.sleep(3)
    cluster.repeat(lambda: member.put("k"), 0.2)
    return {("many-watchers", member.name)}


def stuck_watcher(cluster: Cluster, dice: random.Random) -> Expected:
    """A watcher that never reads."""
    member = dice.choice(cluster.members)
    watcher = cluster.spawn(ETCDCTL, "--endpoints", member.url, "watch", "k")
    time.sleep(1)
    watcher.send_signal(signal.SIGSTOP)
    for _ in range(1300):
        member.put("k", "x" * 2000)
    return {("stuck-watchers", member.name)}


def leases(cluster: Cluster, dice: random.Random, member: Member | None = None) -> Expected:
    """A lease for each write."""
    asked = member or dice.choice(cluster.members)
    cluster.repeat(lambda: asked.put("k", lease=asked.call("lease/grant", {"TTL": 600})["ID"]), 0.03)
    return {("lease-per-write", asked.name)}


def heavy_writes(cluster: Cluster, dice: random.Random) -> Expected:
    """A thousand small writes a second."""
    member = dice.choice(cluster.members)
    puts = [{"request_put": {"key": encoded(f"/events/shop/{number}")}} for number in range(100)]
    cluster.repeat(lambda: member.call("kv/txn", {"success": puts}), 0.08)
    return {("heavy-writes", member.name)}


def defragmentation(cluster: Cluster, dice: random.Random) -> Expected:
    """Somebody defragments a member."""
    member = dice.choice(cluster.members)
    fill(member, "data/", 10)
    threading.Timer(dice.uniform(3, 7), lambda: member.call("maintenance/defragment")).start()
    return {("maintenance", member.name)}


def growth(cluster: Cluster, _: random.Random) -> Expected:
    """400 kB a second fill the usual quota in 90 minutes."""
    numbers = itertools.count()
    cluster.repeat(lambda: cluster.members[0].put(f"log/{next(numbers)}", "x" * 100_000), 0.25)
    return {("quota", member.name) for member in cluster.members}


def dead(cluster: Cluster, dice: random.Random) -> Expected:
    """A follower is killed, or frozen."""
    member = dice.choice(cluster.followers)
    assert member.process
    member.process.send_signal(dice.choice([signal.SIGKILL, signal.SIGSTOP]))
    return {("member-down", member.name)}


@dataclass(frozen=True)
class Trial:
    """A cause, and the cluster that it needs."""

    plant: Callable[[Cluster, random.Random], Expected]
    has_relays: bool = False
    flags: Callable[[int], dict[str, str]] = lambda _: {}


TRIALS = {
    "slow disk": Trial(slow_disk),
    "all disks slow": Trial(all_disks),
    "slow database": Trial(slow_database),
    "stall": Trial(stall),
    "paused": Trial(paused),
    "slow link": Trial(slow_link, has_relays=True),
    "no link": Trial(no_link, has_relays=True),
    "large reads": Trial(large_reads),
    "many watchers": Trial(many_watchers),
    "stuck watcher": Trial(stuck_watcher),
    "leases": Trial(leases),
    "heavy writes": Trial(heavy_writes),
    "defragmentation": Trial(defragmentation),
    "growth": Trial(growth),
    "dead": Trial(dead),
    "timing flags": Trial(
        lambda *_: {("timing-flags", "m2")}, flags=lambda number: {"heartbeat-interval": "200"} if number == 1 else {}),
    "disk and link": Trial(disk_and_link, has_relays=True),
    "disk and leases": Trial(disk_and_leases),
}
