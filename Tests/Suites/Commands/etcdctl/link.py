"""The link named etcdctl: what it hands over to the real program, and what it refuses."""

import contextlib
import json
import os
import random
import shutil
import signal
import subprocess
import time

from launcher import ETCDCTL, eventually, free_port, kill, launch, member_flags
from world import ETCDCTL_35, TOOL, Cluster

RECORDER = """#!/bin/sh
# The link's own questions have no standard input.
case $1 in endpoint | version) [ ! /dev/stdin -ef /dev/null ] || exec "$HOME/binary" "$@" ;; esac
for word; do printf '%s\\0' "$word"; done >>"$HOME/got"
case $1 in
    lock) shift 2; exec "$@" ;;
    watch) echo ready; exec sleep 600 ;;
esac
[ -e /proc/$$/fd/0 ] || echo closed
[ ! -e /proc/$$/fd/0 ] || cat
echo "said ${ETCDCTL_PASSWORD-nothing}" >&2
exit 42
"""


def program(path, text=None):
    """A script, or else a link to the tool."""
    path.parent.mkdir(exist_ok=True)
    if text:
        path.write_text(text)
        path.chmod(0o755)
    else:
        path.symlink_to(TOOL)
    return path


def handover():
    with Cluster() as cluster:
        folder = cluster.folder
        link, real = program(folder / "link/etcdctl"), program(folder / "real/etcdctl", RECORDER)
        program(folder / "second/etcdctl")
        program(folder / "named/etcdctl", f'#!/bin/sh\nexec {TOOL} etcdctl --debug "$@"\n')
        # Nothing in its text shows where it leads.
        program(folder / "hidden/etcdctl", '#!/bin/sh\nexec "$HOME"/li""nk/etcdctl "$@"\n')
        program(folder / "unmarked/etcdctl", RECORDER.partition("\n")[2])
        (folder / "binary").symlink_to(ETCDCTL_35)
        del cluster.env["ETCD_PLAYBOOK_ETCDCTL"]
        for name in "cat", "sleep":
            (folder / "link" / name).symlink_to(shutil.which(name))

        def search(*names):
            cluster.env["PATH"] = ":".join(str(folder / name) for name in names)

        def handed(*words, start=(link,), **variables):
            (folder / "got").write_bytes(b"")
            ended = subprocess.run(
                [*start, *words],
                input=b"given\xff",
                env=cluster.env | variables,
                cwd=folder,
                capture_output=True,
                timeout=200,
            )
            got = (folder / "got").read_bytes()
            if got:
                assert got == b"".join(os.fsencode(word) + b"\0" for word in words), (words, got)
                assert (ended.returncode, ended.stdout, ended.stderr) == (42, b"given\xff", b"said nothing\n"), ended
            return bool(got)

        search("link", "second", "named", "hidden", "real")
        for line in (
            "get a -w protobuf",
            "put a 1",
            "put a",
            "del a --prefix",
            "txn",
            "version",
            "endpoint status",
            "member list",
            "user list --user=a --password=b",
            "lease grant 5",
            "--debug future -o json",
            "member remove 1 --future",
            "defrag --data-dir d",
            "snapshot save",
            "snapshot status a.db -w fields",
            "snapshot restore a.db --initial-memory-map-size 1",
            "role add judged -w table",
            "member add --help",
            "--user a --user b get a",
        ):
            assert handed(*line.split()), line
        assert handed("put", "a", b"\xff") and handed("put", "a", "1", "") and handed("get", "", "--prefix")
        assert handed("member", "remove", "1", ETCDCTL_API="2") and handed("txn", start=(TOOL, "etcdctl"))
        for line in (
            "member remove 1",
            "defrag",
            "defrag -w table",
            "compaction 1",
            "alarm disarm",
            "role add r",
            "snapshot save a.db",
            "snapshot status a.db",
            "snapshot restore a.db",
            "get a --format json",
            "put a 1 --dry-run",
            "get a --min-mod-rev 1",
            "get a --cacert=~/x",
        ):
            assert not handed(*line.split()), line
        # etcdctl rejects a flag beside its variable, and released jobs have both.
        assert handed("get", "a", "--password=b", ETCDCTL_PASSWORD="a")
        for words in ("del", "", "--prefix"), ("--future", "x", "del", "--from-key", "", "-w", "fields"):
            assert not handed(*words)
            assert handed(*words, ETCD_PLAYBOOK_ACCEPT_RISK="stall, empty-prefix")
        assert not handed("put", "a", ETCD_PLAYBOOK_ETCDCTL=str(folder / "binary"))
        assert cluster.ctl("get", "a", "--print-value-only") == b"given\xff\n"

        # A command under `lock` calls the link again.
        nested = [link, "lock", "a", link, "lock", "b", link, "txn"]
        assert subprocess.run(nested, env=cluster.env, input=b"", capture_output=True).returncode == 42
        closed = subprocess.run([link, "txn"], env=cluster.env, capture_output=True, preexec_fn=lambda: os.close(0))
        assert closed.stdout == b"closed\n", closed
        with subprocess.Popen([link, "watch", "a"], env=cluster.env, stdout=subprocess.PIPE) as watch:
            watch.stdout.readline()
            watch.send_signal(signal.SIGUSR1)
            assert watch.wait() == -signal.SIGUSR1

        # Only the wrapper knows its cluster, so the link must not run a part of a script on another one.
        program(folder / "remote/etcdctl", f'#!/bin/sh\nexec {real} "$@" --endpoints elsewhere\n')
        search("link", "remote")
        cluster.tool("etcdctl", "defrag", code=42, says="no guard applies")
        cluster.tool("etcdctl", "snapshot", "save", "b.db", code=42)
        search("link", "unmarked")
        assert handed("txn")
        search("real", "link", "second", "named", "hidden")
        assert not handed("txn") and not handed("get", "a") and handed("txn", ETCD_PLAYBOOK_ETCDCTL=str(real))
        for variable in str(link), str(folder / "hidden/etcdctl"), "/nowhere":
            cluster.env["ETCD_PLAYBOOK_ETCDCTL"] = variable
            cluster.tool("etcdctl", "get", "a", says="given")
            cluster.tool("etcdctl", "txn", code=1, says="ETCD_PLAYBOOK_ETCDCTL")


def risks():
    """What the link refuses, the variable that accepts it, and what it does although the tool's own command refuses."""

    def refused(cluster, risk, *words, code=1):
        cluster.tool("etcdctl", *words, code=code, says=f"ETCD_PLAYBOOK_ACCEPT_RISK={risk}")
        return cluster.run("env", f"ETCD_PLAYBOOK_ACCEPT_RISK={risk}", TOOL, "etcdctl", *words)

    with Cluster() as cluster:
        cluster.tool("defrag", "min-reclaim=0B", code=3)
        cluster.tool("etcdctl", "defrag", says="takes no writes during")
        cluster.tool("etcdctl", "defrag", "--command-timeout=1.5m", "-w", "protobuf", says="Finished")
        cluster.tool("etcdctl", "defrag", "members=other", code=1)
        cluster.tool("etcdctl", "defrag", "allow-downtime=false", code=1)
        cluster.ctl("put", "a", "1")
        assert refused(cluster, "empty-prefix", "del", "", "--prefix", code=128).stdout == b"1\n"
        for role, run in ("ours", lambda *words: cluster.tool("etcdctl", *words)), ("theirs", cluster.ctl):
            run("role", "add", role)
            for kind, keys in ("read", ["--prefix"]), ("write", ["--from-key"]), ("read", ["z"]), ("write", []):
                run("role", "grant-permission", role, kind, "", *keys)
            run("role", "revoke-permission", role, "", "z")
        ours, theirs = (cluster.read("role", "get", role)["perm"] for role in ("ours", "theirs"))
        assert ours == theirs, (ours, theirs)
        cluster.tool("etcdctl", "snapshot", "save", "a.db", "--user", "", "--password", "", "--dial-timeout", "0")
        cluster.tool("etcdctl", "snapshot", "restore", "a.db", "--data-dir", "new/data/", "--wal-dir", "wal//")
        assert (cluster.folder / "new/data/member/snap/db").is_file()
        cluster.raise_alarm("CORRUPT", cluster.read("member", "list")["members"][0]["ID"])
        cluster.tool("etcdctl", "alarm", "disarm", code=1)
        assert b"CORRUPT" in cluster.ctl("alarm", "list")
        assert refused(cluster, "corruption", "alarm", "disarm").returncode == 0
        assert cluster.ctl("alarm", "list") == b""
        # The alarm of a member that has been removed protects nothing.
        cluster.raise_alarm("CORRUPT", 1)
        cluster.tool("etcdctl", "alarm", "disarm")
        assert cluster.ctl("alarm", "list") == b""
        for line in (
            "user add root:Kq7vXw2mZp9s",
            "user add admin:Hd4nRt8bLc3y",
            "role add root",
            "user grant-role root root",
            "user grant-role admin root",
            "auth enable",
        ):
            cluster.ctl(*line.split())
        cluster.tool("etcdctl", "role", "add", "piped", "--user", "admin", given=b"Hd4nRt8bLc3y\n")
        cluster.env["ETCDCTL_USER"] = "admin:Hd4nRt8bLc3y"
        assert refused(cluster, "lockout", "user", "revoke-role", "admin", "root").returncode == 0

    with Cluster(3, election=3000) as cluster:
        ids = {one["name"]: f"{one['ID']:x}" for one in cluster.read("member", "list")["members"]}
        kill(cluster.members[2])
        cluster.wait()
        cluster.env["ETCDCTL_ENDPOINTS"] = cluster.urls[0]
        accepted = refused(cluster, "stall", "defrag")
        assert accepted.returncode == 0 and b"Finished" in accepted.stdout and b"warning" in accepted.stderr, accepted
        # etcd has the same check.
        accepted = refused(cluster, "lost-majority", "member", "remove", ids["m1"])
        assert b"Error: etcdserver: unhealthy cluster" in accepted.stderr, accepted
        assert len(cluster.read("member", "list")["members"]) == 3
        kill(cluster.members[1])
        eventually("the leader is gone", lambda: b"no leader" in cluster.ctl("endpoint", "status"))
        cluster.tool("etcdctl", "defrag", says="Finished")


class Fleet:
    """Members that a careless script adds and retires. It ignores every failure of etcdctl."""

    def __init__(self, cluster, command):
        self.cluster, self.command = cluster, command
        self.urls, self.dead = {"m0": cluster.urls[0]}, set()
        self.log = []

    def call(self, *words):
        """As most packaged scripts, it tries a few times. etcd rejects a change within five seconds of the last one."""
        live = [url for name, url in self.urls.items() if name not in self.dead]
        self.cluster.env["ETCDCTL_ENDPOINTS"] = ",".join(live[:1] if words[0] == "member" else live)
        for _ in range(8):
            ended = self.cluster.run(*self.command, *words)
            self.log.append(ended)
            if b"unhealthy cluster" not in ended.stderr and b"in sync with leader" not in ended.stderr:
                break
            time.sleep(1)
        return ended.returncode == 0

    def members(self):
        listed = json.loads(self.cluster.run(ETCDCTL, "member", "list", "-w", "json").stdout or "{}").get("members", [])
        return {name: one for one in listed for name, url in self.cluster.peers.items() if url in one["peerURLs"]}

    def grow(self, name, as_learner):
        cluster = self.cluster
        url, cluster.peers[name] = (f"http://127.0.0.1:{free_port()}" for _ in range(2))
        before = {other: cluster.peers[other] for other in self.members()}
        self.call("member", "add", name, "--peer-urls", cluster.peers[name], *["--learner"] * as_learner)
        peers = before | {name: cluster.peers[name]}
        flags = member_flags(name, cluster.folder / name, url, cluster.peers[name], peers, "existing")
        process = cluster.members[int(name[1:])] = launch(flags | {"election-timeout": cluster.election})
        status = ETCDCTL, "endpoint", "status", "--endpoints", url
        eventually("it starts, or fails", lambda: process.poll() is not None or not cluster.run(*status).returncode)
        if as_learner and name in (listed := self.members()):
            self.call("member", "promote", f"{listed[name]['ID']:x}")
        self.urls[name] = url

    def retire(self, name):
        if name in (listed := self.members()):
            self.call("member", "remove", f"{listed[name]['ID']:x}")
        self.crash(name)
        shutil.rmtree(self.cluster.folder / name, ignore_errors=True)
        del self.urls[name]

    def crash(self, name):
        kill(self.cluster.members[int(name[1:])])
        self.dead.add(name)

    def maintain(self):
        self.call("compaction", "1")
        self.call("defrag")
        self.call("alarm", "disarm")

    def takes_writes(self, seconds):
        self.cluster.env["ETCDCTL_ENDPOINTS"] = ",".join(
            url for name, url in self.urls.items() if name not in self.dead
        )
        with contextlib.suppress(TimeoutError):
            put = ETCDCTL, "put", "a", "1", "--command-timeout=2s"
            return eventually("a write succeeds", lambda: not self.cluster.run(*put).returncode, seconds)
        return False


def script(chance, largest):
    """Steps that grow a cluster from one member to `largest`, and shrink it to one."""
    steps, members, dead = [], ["m0"], []
    for number in range(1, largest):
        steps += [("maintain",)] * (chance.random() < 0.4) + [("grow", f"m{number}", chance.random() < 0.3)]
        members.append(f"m{number}")
    while len(members) > 1:
        if len(members) > 2 and not dead and chance.random() < 0.5:
            dead = [chance.choice(members)]
            steps += [("crash", *dead)]
        # Of four or fewer voters with a dead one, etcd itself removes only that one.
        name = dead[0] if dead and len(members) < 4 else chance.choice(members)
        steps += [("maintain",)] * (chance.random() < 0.3) + [("retire", name)]
        members.remove(name)
        dead = [other for other in dead if other != name]
    return steps


def careless(first=0, seeds=10, largest=5):
    """Wherever the cluster takes writes after the real etcdctl, it does so after the link, with the same members."""
    for seed in range(first, first + seeds):
        chance = random.Random(seed)
        steps = script(chance, largest)
        behind = chance.choice(["none", ETCDCTL])
        print(f"seed {seed}: {steps}", flush=True)
        with Cluster(election=2000) as theirs, Cluster(election=2000) as ours:
            ours.env["ETCD_PLAYBOOK_ETCDCTL"] = behind
            real, link = Fleet(theirs, [ETCDCTL]), Fleet(ours, [program(ours.folder / "link/etcdctl")])
            for name, *arguments in steps:
                for fleet in real, link:
                    getattr(fleet, name)(*arguments)
                if not real.takes_writes(30):
                    print(f"the real etcdctl has lost the quorum at {name} {arguments}")
                    break
                assert link.takes_writes(60), (name, arguments, link.log[-3:])
                voters = [
                    {name for name, one in fleet.members().items() if not one.get("isLearner")}
                    for fleet in (real, link)
                ]
                assert voters[0] == voters[1], (name, arguments, voters, link.log[-3:])
