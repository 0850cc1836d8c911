"""Offered commands reach their own cluster, changes of keys reach the majority, and a restart is no outage."""

import contextlib
import json
import random
import re
import shlex
import socket
import time

from alerts.attention import codes, fill_most, follower, small_cluster
from alerts.nights import QUOTA, Receiver, night, put_keys
from health.lost_writes import KEYS, Relay, keys_in, lose_writes
from launcher import ETCDCTL, eventually, free_port, kill
from maintenance.defragmentation import Tuned
from world import TOOL, Cluster

# The example of age's manual.
RECIPIENT = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"


def offered(text):
    """The commands in an output that contact a cluster."""
    lines = re.findall(
        r"etcd-playbook ((?:do|run|undelete|diagnose|snapshot save)\b[^\n\"<(]*)", text.replace("\\\n", ""))
    return [shlex.split(line) for line in lines]


def pasted_contexts():
    """Staging has the trouble, and production is the default. No outlet offers a command that reaches production."""
    with Cluster() as production, Cluster() as staging, Receiver() as receiver:
        contexts = {"production": {"endpoints": production.urls}, "staging": {"endpoints": staging.urls}}
        (folder := production.folder / ".config/etcd-playbook").mkdir(parents=True)
        (folder / "contexts.yaml").write_text(json.dumps({"contexts": contexts}))
        host = Cluster()
        host.folder, host.env = production.folder, dict(production.env)
        del host.env["ETCDCTL_ENDPOINTS"]
        host.tool("context", "use", "production")
        untouched = production.revision()
        put_keys(staging, 125)

        # The name of the folder looks like a flag.
        backup = "run", "backup", "--set", "folder=-{context}", "--set", f"notify={receiver.url}/hook"
        formats = "json", "markdown", "html", "junit", "text"
        reports = [f"--report={name}={name}-{{context}}" for name in formats]
        for flags in ["--quiet"], [], ["--format=json"]:
            night(host, receiver, *backup, "--context=production,staging")
            staging.ctl("del", "app/", "--prefix")
            ended = night(host, receiver, *backup, "--context=production,staging", *flags, *reports)
            texts = [ended.output + ended.errors, json.dumps(ended.messages)]
            texts += [(host.folder / f"{name}-staging").read_text().replace("\\-", "-") for name in formats]
            texts += [host.tool("history", json.loads(texts[2])["run"]["id"]).decode()]
            commands = [offered(text) for text in texts]
            assert all(commands) and len({tuple(one) for some in commands for one in some}) == 1, commands
            host.tool(*commands[0][0], "--prefix", "app/", "--yes")
            assert len(staging.ctl("get", "app/", "--prefix", "--keys-only").split()) == 125

        member = staging.read("member", "list")["members"][0]["ID"]
        both = "--context=production,staging"
        for words, variables in (
            (["health", both], {}),
            (["diagnose", both], {}),
            (["do", "check-health", both, "--keep-going"], {}),
            (["health"], {"ETCD_PLAYBOOK_CONTEXT": "staging"}),
            (["put", "a", "1"], {"ETCD_PLAYBOOK_CONTEXT": "staging"}),
        ):
            staging.raise_alarm("NOSPACE", member)
            ended = host.run("env", *(f"{name}={value}" for name, value in variables.items()), TOOL, *words)
            [command, *others] = offered((ended.stdout + ended.stderr).decode())
            assert all(other == command for other in others), ended
            downtime = ["--set", "allow_downtime=true"] * (command[1] == "space-recovery")
            host.tool(*command, *downtime, "--confirm", command[1])
            assert staging.ctl("alarm", "list") == b"", command
        assert production.revision() == untouched


def values(cluster, key):
    """What each member has."""
    return [cluster.ctl("get", key, "--print-value-only", "--endpoints", url).strip().decode() for url in cluster.urls]


def majority_writes(seed=0):
    """The first endpoint has lost writes. A dictionary judges what the majority has after random changes."""
    chance = random.Random(seed)
    with Cluster(3, election=3000) as cluster:
        lose_writes(cluster, 0)
        expected = {f"kept/{number}": f"value-{number:04}" for number in range(KEYS)}
        assert codes(cluster, "do", "export", "prefix=kept/", "to=keys.json") == ["members-differ"]
        assert (cluster.folder / "keys.json").read_text().count("kept/") == KEYS
        changes = ["put", "del", "do put", "do delete", "do rename"] * 2
        for change, key in zip(changes, chance.sample(sorted(expected), len(changes)), strict=True):
            if change == "put":
                [before, *_] = values(cluster, key)
                shown = cluster.tool("put", key, "new", "--prev-kv").decode().split()
                assert shown == ["OK"] + [key, before] * bool(before), shown
                assert values(cluster, key) == ["new"] * 3
            elif change == "del":
                cluster.tool("del", key)
                assert values(cluster, key) == [""] * 3
            elif change == "do rename":
                assert codes(cluster, "do", "rename", f"key={key}", f"to={key}-moved", "--yes") == ["members-differ"]
                expected[f"{key}-moved"] = expected[key]
            else:
                value = ["value=new"] * (change == "do put")
                assert codes(cluster, *change.split(), f"key={key}", *value, "--yes") == ["members-differ"]
            expected[key] = "new" if change in ("put", "do put") else ""
        for key, value in expected.items():
            assert values(cluster, key)[1:] == [value] * 2, key

        # The advice after an encrypted backup saves the other side, and not in plain text.
        report = cluster.tool("do", "snapshot", "to=majority.db.age", f"encrypt-for={RECIPIENT}", "--format=json")
        [command] = offered(json.loads(report)["attention"][0]["help"])
        cluster.tool(*command)
        assert (cluster.folder / command[2]).read_bytes().startswith(b"age-encryption.org"), command
        cluster.tool("snapshot", "save", "plain.db")
        assert keys_in(cluster, "plain.db") > 0


class Cutter(Relay):
    """Cuts the connection at a request with these bytes, before or after the member has it."""

    def __init__(self, url):
        super().__init__([url], random.Random(0))
        self.mark, self.delivers, self.seen = b"never", True, 0

    def copy(self, source, target):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                if self.mark not in data:
                    target.sendall(data)
                    continue
                self.seen += 1
                source.shutdown(socket.SHUT_RDWR)
                if self.delivers:
                    target.sendall(data)
                    time.sleep(1)
            target.shutdown(socket.SHUT_RDWR)


def lost_responses():
    """A typed write succeeds if the history has it. Otherwise it ends with 5, and nothing sends it again."""
    with Cluster() as cluster:
        cutter = Cutter(cluster.urls[0])
        # The operations of a transaction as protobuf has them.
        for words, mark, after in (["put", "k", "new"], b"\n\1k\x12\3new", "new"), (["del", "k"], b"\x1a\3\n\1k", ""):
            for delivers in True, False:
                cluster.ctl("put", "k", "old")
                revision = cluster.revision()
                cutter.mark, cutter.delivers, cutter.seen = mark, delivers, 0
                shown = cluster.tool(*words, "--endpoints", cutter.url, code=0 if delivers else 5)
                if delivers:
                    assert shown == (b"OK\n" if after else b"1\n") and cluster.revision() == revision + 1
                else:
                    cluster.tool("resume", code=5, says="--assume")
                    assert values(cluster, "k") == ["old"]
                    # The request arrives late.
                    cluster.ctl(*words)
                    cluster.tool("resume")
                assert cutter.seen == 1 and values(cluster, "k") == [after]
        assert cluster.tool("del", "missing", "--prev-kv") == b"0\n"
        assert json.loads(cluster.tool("del", "missing", "--format=json"))["steps"][0]["effects"] == []
        cluster.tool("put", "missing", "--ignore-value", code=1, says="missing does not exist")


class EarlyRelease(Relay):
    """Shows a release of 3.5, whose status lacks the quota, as 3.6.5, which lacks it too."""

    def copy(self, source, target):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                target.sendall(re.sub(rb"\x12\x063\.5\.\d\d", b"\x12\x063.6.05", data))
            target.shutdown(socket.SHUT_RDWR)


def missing_quota():
    """The closing check and diagnose read the quota from the metrics, whatever release a member reports."""
    cluster = Tuned(1, {"quota-backend-bytes": QUOTA})
    relay = EarlyRelease(cluster.urls, random.Random(0))
    cluster.extra["advertise-client-urls"] = relay.url
    with cluster:
        fill_most(cluster)
        assert codes(cluster, "do", "snapshot", "to=a.db", "--endpoints", relay.url) == ["quota-nearly-full"]
        diagnosed = cluster.run(TOOL, "diagnose", "--endpoints", relay.url, "--format=json")
        findings = json.loads(diagnosed.stdout)["findings"]
        assert ["usage"] in [finding.get("command") for finding in findings if finding["cause"] == "quota"], findings


def space_beside_dead_member():
    """A job on keys has the same first step as `health`, although it has not asked each member."""
    with small_cluster() as cluster:
        cluster.raise_alarm("NOSPACE", cluster.statuses()[0]["header"]["member_id"])
        export = "do", "export", "prefix=a", "to=${{ run.id }}.json"
        jobs = ("put", "a", "1"), ("do", "put", "key=a", "value=1"), export

        def advice(job):
            ended = cluster.run(TOOL, *job, "--format=json")
            return ended.stdout.decode() + ended.stderr.decode()

        for job in jobs:
            assert "back first" not in advice(job), job
        kill(cluster.members[follower(cluster)])
        for job in jobs:
            text = advice(job)
            assert "back first" in text and "run space-recovery" not in text, text


def brief_absence():
    """A member that is back for the second look raises no entry, and neither does a new learner under a lock."""
    with small_cluster() as cluster:
        number = follower(cluster)
        kill(cluster.members[number])
        started = time.monotonic()
        assert codes(cluster, "do", "status") == ["member-down"] and time.monotonic() - started > 3
        assert codes(cluster, "do", "put", "key=a", "value=1") == []

        # The run's start sees it down, and its end does not.
        steps = [{"action": "wait-for", "with": {"until": "len(cluster.alarms) == 0"}, "timeout": "1m"}]
        steps += [{"action": "check-health", "retry": {"attempts": 100, "backoff": "1s", "on": ["failed"]}}]
        (cluster.folder / "late.yaml").write_text(json.dumps({"version": 2, "name": "late", "steps": steps}))
        process, output = cluster.follow(TOOL, "run", "late.yaml", "--format=json")
        cluster.start(number)
        assert process.wait() == 0 and json.loads(output.read_text())["attention"] == []

        add = ETCDCTL, "member", "add", "new", "--learner", f"--peer-urls=http://127.0.0.1:{free_port()}"
        eventually("etcd takes the learner", lambda: cluster.run(*add).returncode == 0)
        backup = "do", "snapshot", "to=${{ run.id }}.db"
        assert codes(cluster, "do", "put", "key=a", "value=2") == []
        assert codes(cluster, *backup) == ["member-down"]

        steps = [{"action": "put", "with": {"key": "held", "value": "1"}}]
        steps += [{"action": "wait-for", "with": {"until": "len(cluster.alarms) > 0"}, "timeout": "1h"}]
        (cluster.folder / "slow.yaml").write_text(json.dumps({"version": 2, "name": "slow-restart", "steps": steps}))
        cluster.follow(TOOL, "run", "slow.yaml", "--yes")
        eventually("the other run has the lock", lambda: cluster.ctl("get", "held"))
        assert codes(cluster, *backup) == []
        kill(cluster.members[follower(cluster)])
        cluster.tool("run", "health-check", code=1, says="another run holds the lock")
