"""Jobs after which the cluster, or an application, is not as well as "Done" suggests."""

import contextlib
import json
import os
import pty
import re
import shlex
import subprocess

from launcher import ETCDCTL, eventually, kill
from world import TOOL, Cluster


def takes_writes(cluster):
    return cluster.run(ETCDCTL, "put", "probe", "1", "--command-timeout=2s").returncode == 0


def warnings(cluster, *words):
    return " ".join(json.loads(cluster.tool(*words, "--format", "json"))["warnings"])


def remaining_alarm():
    """Maintenance says so if it leaves the cluster under an alarm, and only then."""
    with Cluster() as cluster:
        defragment = "do", "defragment", "allow-downtime=true", "min-reclaim=0B", "--yes"
        assert "still active" not in warnings(cluster, *defragment)
        cluster.raise_alarm("NOSPACE", cluster.read("member", "list")["members"][0]["ID"])
        assert "NOSPACE alarm is still active" in warnings(cluster, *defragment)
        remaining = json.loads(cluster.tool(*defragment, "--format", "json"))["remaining"]
        assert json.loads(cluster.tool("history", "last", "--format", "json"))["remaining"] == remaining
        cluster.tool("history", "last", says="NOSPACE alarm is active [nospace-alarm]")
        assert not takes_writes(cluster)
        assert "still active" not in warnings(cluster, "do", "delete", "key=a", "--yes")
        cluster.tool(*defragment, says="next: etcd-playbook do alarm-disarm alarm=NOSPACE")
        assert "still active" not in warnings(cluster, "do", "alarm-disarm", "--yes")
        assert takes_writes(cluster)


def overwrite_on_disk(cluster, number, old, new):
    """Gives one member another value than the others."""
    kill(cluster.members[number])
    database = cluster.folder / f"m{number}/member/snap/db"
    assert old in database.read_bytes()
    database.write_bytes(database.read_bytes().replace(old, new))
    cluster.start(number)
    eventually(
        "the member has the other value",
        lambda: new in cluster.run(ETCDCTL, "get", "a", "--endpoints", cluster.urls[number]).stdout,
    )


def outlived_corruption():
    """A CORRUPT alarm that names no member is disarmed if the members have equal data, and only then."""
    removed_member, unknown_member = 1, 0
    with Cluster(3) as cluster:
        cluster.ctl("put", "a", "the right value")
        for named in removed_member, unknown_member:
            cluster.raise_alarm("CORRUPT", named)
            assert not takes_writes(cluster)
            ended = cluster.run(TOOL, "health")
            advice = re.search(r"next: etcd-playbook (.*)", (ended.stdout + ended.stderr).decode())
            cluster.tool(*shlex.split(advice[1]), "--yes")
            assert takes_writes(cluster)

        cluster.raise_alarm("CORRUPT", cluster.read("member", "list")["members"][0]["ID"])
        cluster.tool("do", "alarm-disarm", "--yes", code=3, says="allow-corrupt")
        cluster.ctl("alarm", "disarm")

        overwrite_on_disk(cluster, 2, b"the right value", b"the wrong value")
        cluster.raise_alarm("CORRUPT", unknown_member)
        cluster.tool("do", "alarm-disarm", "--yes", code=3, says="members hold different data")
        assert b"CORRUPT" in cluster.ctl("alarm", "list")
        removal = "do", "member-remove", "member=m0", "even-if-healthy=true", "--confirm", "member-remove"
        cluster.tool(*removal, code=3, says="differs from the majority")

        # Members that the alarm names do not outvote the others.
        overwrite_on_disk(cluster, 1, b"the right value", b"the wrong value")
        for member in cluster.read("member", "list")["members"]:
            if member["name"] != "m0":
                cluster.raise_alarm("CORRUPT", member["ID"])
        cluster.tool("do", "snapshot", "to=safety.db")
        assert b"the right value" in (cluster.folder / "safety.db").read_bytes()

    # The last member has nobody to compare with.
    with Cluster() as cluster:
        cluster.raise_alarm("CORRUPT", removed_member)
        cluster.tool("do", "alarm-disarm", "--yes", code=3, says="allow-corrupt")


def living_leases():
    """No key that undelete brings back outlives a lease that still lives."""
    with Cluster() as cluster:
        living, ended = (cluster.read("lease", "grant", "600")["ID"] for _ in range(2))

        def stored(key):
            pair = cluster.read("get", key)["kvs"][0]
            return cluster.ctl("get", key, "--print-value-only").strip(), pair.get("lease", 0)

        cluster.ctl("put", "/app/config", "green")
        cluster.ctl("put", "/app/leader", "a", f"--lease={living:x}")
        cluster.ctl("del", "--prefix", "/app/")
        cluster.tool("undelete", "--prefix", "/app/", "--yes")
        assert (stored("/app/config"), stored("/app/leader")) == ((b"green", 0), (b"a", living))

        cluster.ctl("put", "/session", "s", f"--lease={ended:x}")
        cluster.ctl("lease", "revoke", f"{ended:x}")
        cluster.tool("undelete", "/session", "--permanent", "--yes", says="will never expire: /session")
        assert stored("/session") == (b"s", 0)

        # A heartbeat whose owner has restarted keeps its new lease.
        earlier = cluster.read("lease", "grant", "600")["ID"]
        cluster.ctl("put", "/beat", "1", f"--lease={earlier:x}")
        cluster.ctl("lease", "revoke", f"{earlier:x}")
        cluster.ctl("put", "/beat", "2", f"--lease={living:x}")
        cluster.tool("undelete", "/beat", "--overwrite", "--yes")
        assert stored("/beat") == (b"1", living)

        cluster.ctl("put", "/other/config", "green")
        cluster.ctl("put", "/other/leader", "a", f"--lease={living:x}")
        accident = f"\nput /other/config red\nput /other/leader b --lease={living:x}\n\n\n"
        cluster.ctl("txn", given=accident.encode())
        cluster.tool("undelete", "--prefix", "/other/", "--overwrite", "--yes")
        assert (stored("/other/config"), stored("/other/leader")) == ((b"green", 0), (b"a", living))

        # A new leader is no accident, also while the lease of the old one lives.
        successor = cluster.read("lease", "grant", "600")["ID"]
        cluster.ctl("put", "/vote/epoch", "1")
        cluster.ctl("put", "/vote/leader", "a", f"--lease={living:x}")
        cluster.ctl("txn", given=f"\nput /vote/epoch 2\nput /vote/leader b --lease={successor:x}\n\n\n".encode())
        cluster.tool("undelete", "--prefix", "/vote/", "--overwrite", "--yes")
        assert stored("/vote/leader") == (b"b", successor)

        # A lease that ends while the operator reads the plan stops no other key.
        cluster.ctl("del", "--prefix", "/vote/")
        confirm_after(cluster, ["undelete", "/vote/epoch", "/vote/leader"], ["lease", "revoke", f"{successor:x}"], 1)
        assert stored("/vote/epoch") == (b"1", 0) and "kvs" not in cluster.read("get", "/vote/leader")

        # Neither does a lease that has keys of another user.
        before = cluster.revision()
        cluster.ctl("del", "--prefix", "/app/")
        for line in (
            "user add root:Kq7vXw2mZp9s",
            "user grant-role root root",
            "user add app:Hd4nRt8bLc3y",
            "role add app",
            "role grant-permission app readwrite /app/ --prefix",
            "role grant-permission app readwrite /etcd-playbook/ --prefix",
            "user grant-role app app",
            "auth enable",
        ):
            cluster.ctl(*line.split())
        cluster.env["ETCDCTL_USER"] = "app:Hd4nRt8bLc3y"
        ended = cluster.run(TOOL, "undelete", "--prefix", "/app/", "--revision", str(before), "--yes")
        assert ended.returncode == 0 and stored("/app/config") == (b"green", 0), ended
        # Older servers do not check the lease in a transaction.
        is_named = b"may not write: 1 key: /app/leader" in b" ".join((ended.stdout + ended.stderr).split())
        leases = [pair.get("lease") for pair in cluster.read("get", "/app/leader").get("kvs", [])]
        assert leases == ([] if is_named else [living]), ended


def confirm_after(cluster, command, meanwhile, code):
    """Runs a command at a terminal, and calls etcdctl before it answers the prompt."""
    keyboard, terminal = pty.openpty()
    streams = {"stdin": terminal, "stdout": terminal, "stderr": terminal}
    with subprocess.Popen([TOOL, *command], env=cluster.env, cwd=cluster.folder, **streams) as process:
        os.close(terminal)
        shown = b""
        while b"[y/N]" not in shown:
            shown += os.read(keyboard, 4096)
        cluster.ctl(*meanwhile)
        os.write(keyboard, b"yes\n")
        with contextlib.suppress(OSError):
            while more := os.read(keyboard, 4096):
                shown += more
    os.close(keyboard)
    assert process.returncode == code, shown
