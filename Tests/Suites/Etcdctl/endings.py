"""Jobs after which the cluster, or an application, is not as well as "Done" suggests."""

import json
import re
import shlex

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
        assert not takes_writes(cluster)
        assert "still active" not in warnings(cluster, "do", "delete", "key=a", "--yes")
        cluster.tool(*defragment, says="etcd-playbook run space-recovery")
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
        cluster.tool("undelete", "/session", "--yes", says="will never expire: /session")
        assert stored("/session") == (b"s", 0)

        cluster.ctl("put", "/other/config", "green")
        cluster.ctl("put", "/other/leader", "a", f"--lease={living:x}")
        accident = f"\nput /other/config red\nput /other/leader b --lease={living:x}\n\n\n"
        cluster.ctl("txn", given=accident.encode())
        cluster.tool("undelete", "--prefix", "/other/", "--overwrite", "--yes")
        assert (stored("/other/config"), stored("/other/leader")) == ((b"green", 0), (b"a", living))
