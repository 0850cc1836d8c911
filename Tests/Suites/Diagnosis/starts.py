"""Ways to keep m3 out of its cluster. Each function gets the cluster with m3 stopped."""

import fcntl
import shutil
import socket
import time
from collections.abc import Callable

from launcher import eventually, free_port
from world import Cluster, Member


def remove(cluster: Cluster, member: Member) -> None:
    """Removes it from the member list."""
    eventually("the cluster is ready", lambda: cluster.members[0].call("cluster/member/remove", {"ID": str(int(member.id, 16))}))


def add_again(cluster: Cluster, member: Member) -> None:
    """Gives its URL a new id. Its old data stays."""
    remove(cluster, member)
    eventually("the cluster is ready", lambda: cluster.members[0].call("cluster/member/add", {"peerURLs": [member.peer], "isLearner": True}))
    member.flags["initial-cluster-state"] = "existing"


def erase(_: Cluster, member: Member) -> None:
    """Its disk is new."""
    shutil.rmtree(member.folder)


def own_cluster(cluster: Cluster, member: Member) -> None:
    """It has once been started alone."""
    erase(cluster, member)
    member.flags["initial-cluster"] = f"{member.name}={member.peer}"
    member.start()
    eventually("the cluster is ready", lambda: member.put("k"))
    member.kill()


def move(_: Cluster, member: Member) -> None:
    """It has another address."""
    member.flags["listen-peer-urls"] = member.flags["initial-advertise-peer-urls"] = f"http://127.0.0.1:{free_port()}"


def overwrite(member: Member, pattern: str, place: int, count: int) -> None:
    """Damages a file."""
    with next(member.folder.glob(pattern)).open("r+b") as file:
        file.seek(place)
        file.write(b"\xa5" * count)


def damage_length(_: Cluster, member: Member) -> None:
    """Damages the length of a record in the write-ahead log. etcd truncates the log there when it starts."""
    log, place = next(member.folder.glob("member/wal/*.wal")).read_bytes(), 0
    while place < 2000:
        place += 8 + (int.from_bytes(log[place:place + 7], "little") + 7) // 8 * 8
    overwrite(member, "member/wal/*.wal", place, 8)


def lock(cluster: Cluster, member: Member) -> None:
    """Another process has its database."""
    fcntl.flock(cluster.exits.enter_context((member.folder / "member/snap/db").open()), fcntl.LOCK_EX)


def then(*steps: Callable[[Cluster, Member], object]) -> Callable[[Cluster, Member], object]:
    """Several steps."""
    return lambda cluster, member: [step(cluster, member) for step in steps]


def flag(name: str, value: str) -> Callable[[Cluster, Member], object]:
    """Sets a flag."""
    return lambda _, member: member.flags.update({name: value})


def take_port(cluster: Cluster, member: Member) -> None:
    """Another program listens on its peer port."""
    cluster.exits.enter_context(socket.create_server(("127.0.0.1", member.peer_port)))


def short_list(cluster: Cluster, member: Member) -> None:
    """One member is missing in its list."""
    member.flags["initial-cluster"] = ",".join(f"{other.name}={other.peer}" for other in cluster.members[1:])


# The causes that are right before a start, and after one that has failed. A start can change the cause.
STARTS: dict[str, tuple[Callable[[Cluster, Member], object], str, str]] = {
    "unknown flag": (flag("quota-backend-byte", "1"), "unknown-flag", "unknown-flag"),
    "missing certificate": (
        then(flag("peer-cert-file", "/nowhere/peer.crt"), flag("listen-metrics-urls", "https://127.0.0.1:0")),
        "missing-file", "missing-file"),
    "port taken": (take_port, "port-taken", "port-taken"),
    "own cluster": (own_cluster, "own-cluster", "own-cluster"),
    "removed": (remove, "removed", "removed"),
    "old data after a new add": (add_again, "old-data", "old-data"),
    "added, with state new": (then(add_again, erase, flag("initial-cluster-state", "new")), "wrong-state", "old-data"),
    "address changed": (move, "address-changed", "address-changed"),
    "database missing": (lambda _, member: (member.folder / "member/snap/db").unlink(), "damaged", "damaged"),
    "database damaged": (lambda _, member: overwrite(member, "member/snap/db", 0, 8192), "damaged", "damaged"),
    "log damaged": (lambda _, member: overwrite(member, "member/wal/*.wal", 2000, 8), "damaged", "damaged"),
    "length in the log damaged": (damage_length, "damaged", "damaged"),
    "database locked": (lock, "database-locked", "database-locked"),
    "not added": (then(remove, erase, flag("initial-cluster-state", "existing")), "not-added", "not-added"),
    "data lost, with state new": (erase, "data-lost", "data-lost"),
    "data lost, with state existing": (then(erase, flag("initial-cluster-state", "existing")), "data-lost", "data-lost"),
    "wrong list": (then(add_again, erase, short_list), "wrong-list", "wrong-list"),
}


def settings(member: Member, form: int) -> str:
    """Its flags as a unit, a static pod, variables, or etcd's YAML. Only the first two have a command line."""
    flags = member.flags.items()
    return [
        "[Service]\nExecStart=etcd \\\n  " + " \\\n  ".join(member.arguments),
        "spec:\n  containers:\n  - name: etcd\n    command:\n    - etcd\n" + "".join(f"    - {w}\n" for w in member.arguments),
        "".join(f'ETCD_{name.upper().replace("-", "_")}="{value}"\n' for name, value in flags),
        "".join(f"{name}: '{value}'\n" for name, value in flags),
    ][form]


def serves(member: Member) -> bool:
    """Whether it takes a write. After an election, a leader accepts a member that has lost its data."""
    try:
        return member.put("k")
    except OSError:
        return False


def try_start(name: str, form: int) -> list[str]:
    """The causes that the tool names before a start, and after it."""
    # With a raft snapshot, etcd cannot make a missing database anew from its log.
    with Cluster(3, flags=lambda _: {"snapshot-count": "20", "election-timeout": "1000"}) as cluster:
        member = cluster.members[2]
        for number in range(60):
            member.put(f"k{number}")
        time.sleep(0.3)
        member.kill()
        eventually("the cluster is ready", lambda: cluster.members[0].put("k"))
        STARTS[name][0](cluster, member)
        file = cluster.folder / "settings"
        file.write_text(settings(member, form % 2 if name == "unknown flag" else form))
        found = []
        for is_after in (False, True):
            if is_after:
                member.start()
                time.sleep(3)
            before = {path: path.stat().st_mtime_ns for path in member.folder.rglob("*")}
            result = cluster.diagnose("--etcd-config", str(file))
            causes = ",".join(finding["cause"] for finding in result.get("findings", []))
            found.append(causes or ("it runs" if is_after and serves(member) else str(result)))
            assert is_after or before == {path: path.stat().st_mtime_ns for path in member.folder.rglob("*")}
        return found
