"""Compares the form for scripts with etcdctl: both streams, success, and the final state."""

import random
import re
import subprocess

from etcdctl.twins import ROLES, ROOT, TENANT, USERS, Twins
from launcher import ETCDCTL, eventually, free_port, kill
from world import ETCDCTL_35, TOOL, Cluster

# What differs between two clusters, or between two moments.
VARYING = [
    (rb"127\.0\.0\.1:\d+", b"ADDRESS"), (rb" *\b[0-9a-f]{12,20}\b", b" ID"), (rb"[\d.]+(ms|\xc2\xb5s|s)\b", b"TIME"),
    (rb'("(?:revision|raft_term|ttl)":)\d+', rb"\1"), (rb"[ -]{2,}", b" "),
]
READS = [
    "member list", "alarm list", "auth status", "lease list", "user list", "role list", "endpoint health",
    "endpoint health --cluster", "endpoint status", "endpoint status --cluster", "endpoint hashkv", "get app/ --prefix",
]


def steady(text):
    for pattern, word in VARYING:
        text = re.sub(pattern, word, text)
    return text


def compare(expected, found, is_ordered=True):
    """etcdctl's log lines and the tool's explanations may come before the lines that scripts read."""
    def seen(ended):
        output = steady(ended.stdout)
        errors = re.findall(rb"(?m)^(?:Error: .*|\S+ is (?:un)?healthy.*)", steady(ended.stderr))
        # A wrong command line is explained in the tool's own words.
        is_usage = expected.returncode == 128
        parts = output if is_ordered else sorted(re.split(rb'[\n,\[\]"]', output))
        return bool(ended.returncode), parts, is_usage or sorted(errors)

    assert seen(expected) == seen(found), (expected, found)


def read(cluster, *words):
    is_status = words[:2] == ("endpoint", "status")
    # This JSON also has the fields of newer servers, which only their own etcdctl prints.
    judge = ETCDCTL if is_status and "json" in words else ETCDCTL_35
    expected, found = cluster.run(judge, *words), cluster.run(TOOL, "etcdctl", *words)
    # Sizes and raft indexes can change by themselves.
    if is_status and cluster.run(judge, *words).stdout != expected.stdout:
        expected, found = cluster.run(judge, *words), cluster.run(TOOL, "etcdctl", *words)
    compare(expected, found, is_ordered="health" not in words)


class ScriptTwins(Twins):
    def both(self, *words, given=b"", confirm=None, is_ordered=True):
        left, right = ([word[side] if isinstance(word, tuple) else word for word in words] for side in (0, 1))
        expected = self.theirs.run(ETCDCTL_35, *left, given=given)
        found = self.ours.run(TOOL, "etcdctl", *right, given=given)
        compare(expected, found, is_ordered)
        return expected, found

    def get(self):
        super().get()
        pick = self.chance.choice
        reads = [["user", "get", pick(USERS), *self.some("--detail")], ["role", "get", pick([*ROLES, "root"])]]
        reads += [["lease", "timetolive", lease[1], *self.some("--keys")] for lease in self.leases[-1:]]
        reads += [["lease", "keep-alive", "--once", lease[1]] for lease in self.leases[-1:]]
        read(self.ours, *pick(reads), *self.some("-w json"))

    def id(self, name):
        lists = (cluster.read("member", "list")["members"] for cluster in (self.theirs, self.ours))
        return tuple(next(f"{one['ID']:x}" for one in listed if one.get("name", "") == name) for listed in lists)

    def read_all(self, *flags, count=None, among=READS):
        for line in self.chance.sample(among, count or len(among)):
            formats = ["simple", "json", *(["table"] if line.startswith(("member", "endpoint")) else [])]
            for form in [self.chance.choice(formats)] if count else formats:
                read(self.ours, *line.split(), "-w", form, *flags)

    def maintain(self):
        pair = self.theirs, self.ours
        for line in "put app/a 1", "put app/a 2 -w json", "compaction 2", "compaction 2", "compaction 99", "defrag":
            self.both(*line.split())
        self.both("alarm", "disarm")
        self.both("snapshot", "save", "a.db")
        for _ in range(2):
            self.both("snapshot", "save", "a.db", "--endpoints", tuple(cluster.urls[0] for cluster in pair))
        for form in "simple", "json", "table":
            read(self.ours, "snapshot", "status", "a.db", "-w", form)
        for _ in range(2):
            self.both("snapshot", "restore", "a.db", "--data-dir", "restored")
        self.both("move-leader", self.id("m0"))
        self.both("member", "update", self.id("m1"), "--peer-urls", tuple(cluster.peers["m1"] for cluster in pair))
        self.both("member", "promote", self.id("m1"))
        self.both("member", "remove", "123456")
        self.read_all()
        for line in "member list", "endpoint status", "get app/a":
            read(self.ours, *line.split(), "-w", "fields")
        bare = self.ours.urls[0].removeprefix("http://")
        read(self.ours, "endpoint", "health", "--endpoints", bare, "--insecure-skip-tls-verify")
        for line in "auth enable", f"user add {ROOT}", "role add root", "auth enable":
            self.both(*line.split())
        url = f"--peer-urls=http://127.0.0.1:{free_port()}"
        # etcd accepts a new member only after its peers have been connected for five seconds.
        eventually("etcd adds members", lambda: not self.theirs.run(ETCDCTL_35, "member", "add", "m3", url).returncode)
        self.ours.tool("etcdctl", "member", "add", "m3", url)
        self.both("member", "add", "m3", url)
        self.both("member", "list", is_ordered=False)
        read(self.ours, "member", "list", "-w", "json", "--hex", "--endpoints", self.ours.urls[0])
        self.both("member", "remove", self.id(""))
        for _ in range(2):
            self.both("member", "add", "m3", url, "--learner", is_ordered=False)
        self.both("member", "remove", self.id(""))
        self.ours.tool("member", "remove", self.id("m2")[1], "--confirm", "member-remove", code=3, says="is healthy")

    def lose_members(self):
        quick = "--command-timeout=2s"
        for cluster in self.theirs, self.ours:
            kill(cluster.members[2])
            cluster.wait()
        self.both("put", "app/a", "3")
        self.read_all(quick, count=len(READS))
        read(self.ours, "endpoint", "health", "--endpoints", self.ours.urls[0])
        self.ours.tool("etcdctl", "defrag", quick, code=1, says="m2 is down")
        self.both("member", "remove", self.id("m2"))
        assert self.state(self.theirs) == self.state(self.ours)
        for cluster in self.theirs, self.ours:
            kill(cluster.members[1])
            status = "endpoint", "status", "--endpoints", cluster.urls[0]
            eventually(
                "the leader is gone",
                lambda cluster=cluster, status=status: b"no leader" in cluster.ctl(*status))
        self.both("put", "app/a", "4", quick)
        self.both("get", "app/a", "--consistency=s")
        # In the other reads, etcdctl has no timeout.
        limited = [line for line in READS if not line.startswith(("user", "role", "lease"))]
        self.read_all(quick, "--endpoints", self.ours.urls[0], count=len(limited), among=limited)


def scripts(first=0, seeds=10, count=100):
    for seed in range(first, first + seeds):
        print(f"seed {seed}", flush=True)
        with Cluster() as theirs, Cluster() as ours:
            twins = ScriptTwins(seed, theirs, ours)
            twins.play(count)
            for user in TENANT, ROOT:
                twins.login(user)
                twins.both("auth", "disable")
        with Cluster(3, election=3000) as theirs, Cluster(3, election=3000) as ours:
            twins = ScriptTwins(seed, theirs, ours)
            twins.maintain()
            twins.lose_members()


def lease_errors():
    """etcdctl adds its own words to some errors of leases, but not to a failed login."""
    with Cluster() as cluster:
        for line in "revoke 1234", "grant 9000000001", "keep-alive --once 1234", "timetolive 1234":
            read(cluster, "lease", *line.split())
        for line in f"user add {ROOT}", "user grant-role root root", "auth enable":
            cluster.ctl(*line.split())
        for line in "revoke 1234", "grant 60":
            read(cluster, "lease", *line.split(), "--user", "root:Wn5cJy3hTe8u")
        kill(cluster.members[0])
        for line in "revoke 1234", "grant 60":
            read(cluster, "lease", *line.split(), "--command-timeout=1s")


def unlocked():
    """A user who could not take the run lock does not wait for it, although that user can see it."""
    with Cluster() as cluster:
        for line in (
            "put /etcd-playbook/lock held", f"user add {ROOT}", "user grant-role root root", "role add app",
            "role grant-permission app read / --prefix", "role grant-permission app write /app/ --prefix",
            "user add app:Kq7vXw2mZp9s", "user grant-role app app", "auth enable",
        ):
            cluster.ctl(*line.split())
        cluster.env["ETCDCTL_USER"] = "app:Kq7vXw2mZp9s"
        cluster.tool("put", "/app/a", "1", says="other runs are not locked out")
        cluster.env["ETCDCTL_USER"] = ROOT
        before = cluster.revision()
        cluster.tool("put", "/app/a", "2", "--lock-timeout=1s", code=75)
        assert cluster.revision() == before and cluster.ctl("get", "/app/a") == b"/app/a\n1\n"


def single():
    """A change of one key makes one revision, also beside others. Reads need no home."""
    with Cluster() as cluster:
        for keys in [f"key{number}" for number in range(20)], ["same"] * 20:
            before = cluster.revision()
            puts = [cluster.follow(TOOL, "put", key, f"{key}-{random.random()}") for key in keys]
            assert [(process.wait(), output.read_text()) for process, output in puts] == [(0, "OK\n")] * 20
            assert cluster.revision() == before + 20
            assert all(cluster.ctl("get", key).startswith(f"{key}\n{key}-".encode()) for key in keys)
        assert cluster.tool("del", "same") == b"1\n" and cluster.revision() == before + 21

        steps = "[{action: put, with: {key: began, value: x}}, {action: watch, with: {key: end}, timeout: 3m}]"
        (cluster.folder / "long.yaml").write_text(f"version: 2\nname: long\nsteps: {steps}\n")
        cluster.follow(TOOL, "run", cluster.folder / "long.yaml", "--yes")
        eventually("the playbook runs", lambda: cluster.ctl("get", "began"))
        cluster.tool("put", "a", "1", "--lock-timeout=1s", code=75)
        assert not cluster.ctl("get", "a")
        (link := cluster.folder / "etcdctl").symlink_to(TOOL)
        assert subprocess.check_output([link, "put", "a", "1"], env=cluster.env) == b"OK\n"
        cluster.tool("etcdctl", "del", "", "--prefix", code=128, says="the key is empty")
        cluster.tool("etcdctl", "lock", "a", code=1, says="does not support")

        cluster.tool("member", "list", "--cluster=-", given=f"endpoints: {cluster.urls}".encode(), says="m0")
        cluster.tool("history", "--prune", "--keep", "1", "--endpoints", cluster.urls[0], code=64)

        cluster.env["HOME"] = "/proc/nowhere"
        for line in READS:
            found = cluster.tool(*line.split())
            expected = cluster.run(ETCDCTL_35, *line.split())
            assert expected.returncode == 0, expected
            assert "status" in line or steady(found) == steady(expected.stdout), (line, found)
