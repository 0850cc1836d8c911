"""Scripts behind wrappers and in every format, with the link and without it. Another cluster must stay untouched."""

import json
import os
import random
import subprocess
import urllib.request

from etcdctl.link import program
from etcdctl.script_form import steady
from etcdctl.twins import ROOT, Twins
from health.lost_writes import Relay
from launcher import ETCD, ETCDCTL, eventually, free_port, kill
from world import ETCDCTL_35, Cluster

FORMATS = ["simple", "json", "table", "fields", "protobuf"]
EXEC = f'exec {ETCDCTL_35} "$@"\n'
# A binary that ignores ETCDCTL_API, as etcdctl 3.6 does.
IGNORES_API = f"""
#include <stdlib.h>
#include <unistd.h>

int main(int count, char **arguments) {{
    unsetenv("ETCDCTL_API");
    return execv("{ETCDCTL_35}", arguments);
}}
"""
# With these, the shell's variables choose the cluster, so the guards apply.
SHIMS = {
    "binary": None,
    "shim": f"#!/bin/sh\n{EXEC}",
    "unmarked shim": f"export ETCDCTL_API=3\n{EXEC}",
}
# Nothing in their text shows the connection. The shell's variables lead to the other cluster.
WRAPPERS = {
    "variables": f'#!/bin/sh\n. "$HOME/variables"\n{EXEC}',
    "flags": f'#!/bin/sh\n. "$HOME/flags"\nexec {ETCDCTL_35} $FLAGS "$@"\n',
    "long": "#!/bin/sh\n" + "# A licence.\n" * 2000 + f'. "$HOME/variables"\n{EXEC}',
}


class Namesake(Cluster):
    """Has the same cluster ID and member ID as every other one, like an etcd with the default settings."""

    def flags(self, name):
        url = "http://localhost:2380"
        return {"initial-advertise-peer-urls": url, "initial-cluster": f"{name}={url}"}


class Host:
    """Runs scripts that are meant for one cluster."""

    def __init__(self, cluster, has_link):
        self.cluster = cluster
        self.folders = [program(cluster.folder / "link/etcdctl").parent] if has_link else []
        self.variables = {}

    def install(self, text, shell_url=None):
        """Makes a script the real etcdctl, or else the binary. The shell's variables lead to `shell_url`."""
        folder, url = self.cluster.folder, self.cluster.urls[0]
        (folder / "variables").write_text(f"export ETCDCTL_ENDPOINTS={url}\n")
        (folder / "flags").write_text(f"unset ETCDCTL_ENDPOINTS\nFLAGS=--endpoints={url}\n")
        real = folder / "real/etcdctl"
        real.parent.mkdir(exist_ok=True)
        real.unlink(missing_ok=True)
        if text:
            program(real, text)
        else:
            real.symlink_to(ETCDCTL_35)
        path = ":".join(map(str, [*self.folders, real.parent, self.cluster.env["PATH"]]))
        self.variables = {"HOME": str(folder), "PATH": path, "ETCDCTL_ENDPOINTS": shell_url or url}

    def run(self, script, given=b""):
        return subprocess.run(
            ["/bin/sh", "-c", script],
            input=given,
            env=self.variables,
            cwd=self.cluster.folder,
            capture_output=True,
            timeout=300,
        )


class WrappedTwins(Twins):
    def __init__(self, seed, theirs, ours, other):
        super().__init__(seed, theirs, ours)
        self.other = other
        self.hosts = Host(theirs, has_link=False), Host(ours, has_link=True)
        self.names = (f"name{number}" for number in range(1 << 20))
        self.is_guarded = False

    def etcdctl(self, formats=FORMATS):
        """The beginning of a command in a random format."""
        form = self.chance.choice(formats)
        return self.chance.choice([f"etcdctl -w {form}", f"ETCDCTL_WRITE_OUT={form} etcdctl"])

    def compare(self, script, given=b"left\n"):
        """Runs a script on both hosts. It must end in the same way, and leave the same on standard input."""
        ends = [host.run(f'{{ {script}; }} >printed; echo "$?"; cat', given) for host in self.hosts]
        assert ends[0].stdout == ends[1].stdout, (script, ends)
        printed = [steady((host.cluster.folder / "printed").read_bytes()) for host in self.hosts]
        # These two formats have the revision, to which the lock adds.
        assert printed[0] == printed[1] or "fields" in script or "protobuf" in script, (script, printed)

    def put(self):
        self.compare(f"{self.etcdctl()} put {next(self.names)}", self.chance.randbytes(20))

    def roles(self):
        names = "".join(f"{next(self.names)}\n" for _ in range(2))
        self.compare(f"while read -r name; do {self.etcdctl()} role add $name; done", names.encode())

    def users(self):
        flag, lines = self.chance.choice([("--interactive=false", "{}\n"), ("", "{0}\n{0}\n"), ("", " {0} \r\n{0}\n")])
        users = {next(self.names): self.chance.randbytes(6).hex() for _ in range(2)}
        given = "".join(f"{user}\n{lines.format(password)}" for user, password in users.items())
        self.compare(f"while read -r name; do {self.etcdctl()} user add $name {flag}; done", given.encode())
        self.passwords |= users

    def backup(self):
        name = f"{next(self.names)}.db"
        self.compare(f"{self.etcdctl()} snapshot save {name}")
        backup = (self.ours.folder / name).read_bytes()
        assert b"the-right-cluster" in backup and b"the-other-cluster" not in backup, "a backup of the other cluster"

    def disarm(self):
        """The one difference that is meant: where guards apply, the alarm stays."""
        self.ours.raise_alarm("CORRUPT", self.ours.read("member", "list")["members"][0]["ID"])
        script = f"{self.etcdctl(['table', 'fields', 'protobuf'])} alarm disarm"
        ended = self.hosts[1].run(script)
        assert (b"CORRUPT" in self.ours.ctl("alarm", "list")) == self.is_guarded, (script, ended)
        assert (b"ETCD_PLAYBOOK_ACCEPT_RISK" if self.is_guarded else b"no guard applies") in ended.stderr, ended
        self.ours.ctl("alarm", "disarm")

    def play(self, count):
        for cluster in self.theirs, self.ours:
            cluster.ctl("put", "cluster", "the-right-cluster")
        self.other.ctl("put", "cluster", "the-other-cluster")
        untouched = self.state(self.other), self.other.revision()
        kinds = SHIMS | WRAPPERS
        for kind in self.chance.sample(list(kinds), len(kinds)):
            self.is_guarded = kind in SHIMS
            for host in self.hosts:
                host.install(kinds[kind], None if self.is_guarded else self.other.urls[0])
            for step in self.chance.sample([self.put, self.roles, self.users, self.backup, self.disarm], count):
                print(f"{kind}: {step.__name__}", flush=True)
                step()
                assert self.other.revision() == untouched[1], "the other cluster was changed"
        assert self.state(self.other) == untouched[0], "the other cluster was changed"
        assert self.state(self.theirs) == self.state(self.ours)
        enable_authentication(self.ours)
        for user, password in self.passwords.items():
            ended = self.ours.run(ETCDCTL, "get", "x", "--user", f"{user}:{password}")
            assert b"permission denied" in ended.stderr, ended


def enable_authentication(cluster):
    # After the next change of a user, etcd 3.5 can briefly find root's record from before the grant in its read
    # buffer, and deny every request of root. A defragmentation discards that buffer.
    for line in f"user add {ROOT}", "user grant-role root root", "defrag", "auth enable":
        cluster.ctl(*line.split())


def wrappers(first=0, seeds=10, count=5):
    for seed in range(first, first + seeds):
        print(f"seed {seed}", flush=True)
        kind = Namesake if seed % 2 else Cluster
        with kind() as theirs, kind() as ours, kind() as other:
            WrappedTwins(seed, theirs, ours, other).play(count)


def wrapper_connections():
    """Wrappers whose connection differs in other ways than a working address."""
    with Namesake() as cluster, Namesake() as namesake, Cluster() as other:
        host, nowhere = Host(cluster, has_link=True), f"http://127.0.0.1:{free_port()}"

        def add_role(name, flags="", given=b""):
            ended = host.run(f"etcdctl role add {name} {flags} && cat", given)
            return ended.returncode == 0, b"no guard applies" not in ended.stderr, ended.stdout

        # Only the address tells two new clusters apart.
        for name, url in ("a", namesake.urls[0]), ("b", nowhere):
            host.install(WRAPPERS["variables"], url)
            assert add_role(name) == (True, False, f"Role {name} created\n".encode())
        host.install(WRAPPERS["variables"], cluster.urls[0].replace("127.0.0.1", "localhost"))
        assert add_role("c")[:2] == (True, True)
        # The wrapper's cluster is down, and the shell's is not.
        host.install(WRAPPERS["variables"], other.urls[0])
        (cluster.folder / "variables").write_text(f"export ETCDCTL_ENDPOINTS={nowhere} ETCDCTL_COMMAND_TIMEOUT=1s\n")
        assert host.run("etcdctl compaction 1").returncode and other.revision() == 1
        # A line with the tool's own flags cannot be handed over.
        host.install(WRAPPERS["variables"], other.urls[0])
        ended = host.run("etcdctl role add d --lock-timeout 1m")
        assert ended.returncode and b"reaches another cluster" in ended.stderr, ended
        assert add_role("d", f"--lock-timeout 1m --endpoints {cluster.urls[0]}")[0]
        assert cluster.ctl("role", "list") == b"a\nb\nc\nd\n"
        assert namesake.ctl("role", "list") == other.ctl("role", "list") == b""

        enable_authentication(cluster)
        password = ROOT.partition(":")[2]
        host.install(WRAPPERS["variables"])
        for name, variable, flags in ("e", f"USER={ROOT}", ""), ("f", f"PASSWORD={password}", "--user root"):
            (cluster.folder / "variables").write_text(f"export ETCDCTL_{variable}\n")
            assert add_role(name, flags, b"left\n") == (True, False, f"Role {name} created\nleft\n".encode())
        host.install(SHIMS["shim"])
        given = f"{password}\nleft\n".encode()
        assert add_role("g", "--user root", given) == (True, True, b"Role g created\nleft\n")


def shims():
    """A plain shim keeps its guards behind a balancer and beside a dead member, and its lines work with a token."""
    with Cluster(3) as cluster:
        host, calls = Host(cluster, has_link=True), cluster.folder / "calls"
        calls.touch()
        recording = f'#!/bin/sh\necho "$*" >>"$HOME/calls"\n{EXEC}'

        def is_guarded(line):
            ended = host.run(f"etcdctl {line}")
            assert ended.returncode == 0, ended
            return b"no guard applies" not in ended.stderr

        balancer = f"127.0.0.1:{free_port()}"
        cluster.follow(ETCD, "gateway", "start", f"--endpoints={','.join(cluster.urls)}", f"--listen-addr={balancer}")
        eventually("it serves", lambda: cluster.run(ETCDCTL, "get", "x", "--endpoints", balancer).returncode == 0)
        host.install(SHIMS["shim"], balancer)
        for number in range(3):
            assert is_guarded(f"role add balanced{number}")
        # At the same address, a namesake differs only in the position of its log.
        for number, status in enumerate(cluster.read("endpoint", "status")):
            status["Endpoint"] = cluster.urls[0]
            status["Status"]["raftIndex"] += 1000
            host.install(f"#!/bin/sh\n[ $1 != endpoint ] || exec echo '{json.dumps([status])}'\n{EXEC}")
            assert not is_guarded(f"role add namesake{number}")

        host.install(recording, ",".join(cluster.urls))
        assert host.run("etcdctl put k", b"v").returncode == 0 and calls.read_text() == "put k\n"
        # This shim finds the link again. It ends a recursion, so that a fault does not fill the host.
        again = '[ ${#DEPTH} -lt 4 ] || { echo endless >"$HOME/calls"; exit 9; }\nDEPTH=x$DEPTH exec etcdctl "$@"\n'
        host.install(f"#!/bin/sh\n{again}")
        ended = host.run("ETCDCTL_AUTH_JWT_TOKEN=abc etcdctl get k")
        assert b"v\n" in ended.stdout and "endless" not in calls.read_text(), ended
        host.install("#!/bin/sh\nexit 42\n")
        os.mkfifo(cluster.folder / "pipe")
        ended = host.run("etcdctl --cacert pipe compaction 1")
        assert ended.returncode == 42 and b"no guard applies" in ended.stderr, ended

        kill(cluster.members[2])
        cluster.wait()
        host.install(recording, ",".join(cluster.urls))
        assert is_guarded("role add degraded") and "--command-timeout=1s" in calls.read_text()
        # etcdctl rejects that flag beside its variable.
        host.install(f"#!/bin/sh\nexport ETCDCTL_COMMAND_TIMEOUT=3s\n{EXEC}", ",".join(cluster.urls))
        assert is_guarded("role add patient")
        # The status of the first two cannot be read, and the third reaches more members than the shell.
        for text in f'exec {ETCDCTL_35} "$@" -w table\n', f'exec >>"$HOME/log"\n{EXEC}', f'. "$HOME/all"\n{EXEC}':
            (cluster.folder / "all").write_text(f"export ETCDCTL_ENDPOINTS={','.join(cluster.urls[:2])}\n")
            host.install(f"#!/bin/sh\n{text}")
            ended = host.run("etcdctl defrag")
            assert ended.returncode and b"ACCEPT_RISK=stall" in ended.stderr, ended
        assert host.run("etcdctl snapshot save wider.db").returncode == 0

    with Cluster() as cluster:
        host = Host(cluster, has_link=True)
        host.install(SHIMS["shim"])
        cluster.ctl("put", "k", "v")
        for line in "user add app:Wn5cJy3hTe8u", "role add app", "user grant-role app app":
            cluster.ctl(*line.split())
        cluster.ctl("role", "grant-permission", "app", "read", "k")
        enable_authentication(cluster)
        # etcdctl 3.5 does not send the token, and etcd 3.6 gives no status without it.
        for name, password in ROOT.split(":"), ("app", "Wn5cJy3hTe8u"):
            login = json.dumps({"name": name, "password": password}).encode()
            with urllib.request.urlopen(f"{cluster.urls[0]}/v3/auth/authenticate", login) as answer:
                host.variables["ETCDCTL_AUTH_JWT_TOKEN"] = json.load(answer)["token"]
            ended = host.run("etcdctl get k")
            assert ended.stdout == b"k\nv\n", ended


class SilentAtFirst(Relay):
    """Never responds on its first connection."""

    is_first = True

    def connect(self, near):
        if not self.is_first:
            super().connect(near)
            return
        self.is_first = False
        with near:
            while near.recv(65536):
                pass


def failed_read():
    """A line in another format is judged although the first read has timed out."""
    with Cluster() as cluster:
        host = Host(cluster, has_link=True)
        host.install(None, SilentAtFirst(cluster.urls, random.Random(0)).url)
        cluster.raise_alarm("CORRUPT", cluster.read("member", "list")["members"][0]["ID"])
        ended = host.run("etcdctl alarm disarm -w fields --dial-timeout=1h --command-timeout=5s")
        assert b"ACCEPT_RISK=corruption" in ended.stderr and b"CORRUPT" in cluster.ctl("alarm", "list"), ended

    with Cluster(3) as cluster:
        kill(cluster.members[2])
        cluster.wait()
        host = Host(cluster, has_link=True)
        host.install(None, SilentAtFirst(cluster.urls[:1], random.Random(0)).url)
        # With a script, the first connection would be the one that compares the clusters.
        real = cluster.folder / "real/etcdctl"
        real.unlink()
        subprocess.run(["clang", "-xc", "-o", real, "-"], input=IGNORES_API, text=True, check=True)
        ended = host.run("ETCDCTL_API=2 etcdctl defrag --dial-timeout=1h --command-timeout=5s")
        assert ended.returncode and b"ACCEPT_RISK=stall" in ended.stderr, ended


def any_format():
    """A line is judged whatever its format and ETCDCTL_API are, and then gets the output of etcdctl."""
    with Cluster() as cluster:
        host = Host(cluster, has_link=True)
        cluster.ctl("put", "a", "1")
        # As etcdctl 3.6, this one ignores the variable.
        host.install(f"#!/bin/sh\nunset ETCDCTL_API\n{EXEC}")
        cluster.raise_alarm("CORRUPT", cluster.read("member", "list")["members"][0]["ID"])
        for line, risk in ("alarm disarm", "corruption"), ("del '' --prefix", "empty-prefix"):
            ended = host.run(f"ETCDCTL_API=2 etcdctl {line}")
            assert ended.returncode and f"ACCEPT_RISK={risk}".encode() in ended.stderr, ended
        for form in FORMATS:
            ended = host.run(f"etcdctl del '' --prefix -w {form}")
            assert ended.returncode == 128 and b"ACCEPT_RISK=empty-prefix" in ended.stderr, ended
        ended = host.run("ETCD_PLAYBOOK_ACCEPT_RISK=corruption ETCDCTL_API=2 etcdctl alarm disarm")
        assert ended.returncode == 0 and cluster.ctl("alarm", "list") == b"" and cluster.ctl("get", "a"), ended
        cluster.tool("etcdctl", "role", "add", "r", "-w", "fields", code=128, says="has no format fields")

        host.install(None)
        (cluster.folder / "new.db").symlink_to("old.db")
        ended = host.run("etcdctl snapshot save new.db && etcdctl snapshot status new.db -w fields")
        assert b'"Revision"' in ended.stdout and not (cluster.folder / "new.db").is_symlink(), ended
        assert b"etcdctl replaces the symlink" in ended.stderr, ended
        # Since 3.6, etcdctl answers these commands with its help, and succeeds.
        host.install('#!/bin/sh\necho "API version: 3.6"\n')
        assert host.run("etcdctl snapshot status new.db -w fields").returncode == 128
        host.run("ETCDCTL_API=2 etcdctl snapshot restore new.db --data-dir restored")
        assert (cluster.folder / "restored/member").is_dir()

        host.install(None)
        for line in "user add admin:Hd4nRt8bLc3y", "user add spare:Wn5cJy3hTe8u", "user grant-role admin root":
            cluster.ctl(*line.split())
        enable_authentication(cluster)
        given = b"Hd4nRt8bLc3y\nleft\n"
        ended = host.run("etcdctl --user admin -w fields user delete admin", given)
        assert ended.returncode and b"ACCEPT_RISK=lockout" in ended.stderr, ended
        ended = host.run("etcdctl --user admin -w fields user delete spare && cat", given)
        assert ended.stdout.startswith(b'Password: \n"ClusterID"') and ended.stdout.endswith(b"\nleft\n"), ended
        assert cluster.ctl("user", "list", "--user", ROOT) == b"admin\nroot\n"
