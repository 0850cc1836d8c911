"""In a directory with the backups of several cluster IDs, a cluster gets its own keys back, or a refusal."""

import contextlib
import random
import re
import shutil
import socket
import time
from types import SimpleNamespace

from backups.series import (
    ENCRYPTED,
    Store,
    files,
    night,
    restore_with_new_id,
    start_empty,
)
from etcdctl.wrappers import enable_authentication
from health.lost_writes import Relay
from launcher import ETCDCTL, eventually, free_port
from world import TOOL, Cluster


def move_member(cluster):
    """Replaces the only member by a new one. The cluster keeps its ID."""
    old = cluster.read("get", "x")["header"]["member_id"]
    cluster.urls.append(f"http://127.0.0.1:{free_port()}")
    cluster.peers["m1"] = f"http://127.0.0.1:{free_port()}"
    cluster.ctl("member", "add", "m1", "--peer-urls", cluster.peers["m1"])
    cluster.start(1, "existing")
    cluster.env["ETCDCTL_ENDPOINTS"] = cluster.urls[1]
    eventually("the member is removed", lambda: not cluster.run(ETCDCTL, "member", "remove", f"{old:x}").returncode)
    cluster.wait()


def first_id_again():
    """A restored cluster that starts without data has its first ID again, but the backups of that ID are stale."""
    with Cluster() as cluster:
        for _ in range(3):
            cluster.ctl("put", "/month", "january")
        night(cluster)
        restore_with_new_id(cluster)
        cluster.ctl("put", "/month", "june")
        night(cluster)
        start_empty(cluster)
        assert b"june" in cluster.tool("diff", "backups", "--values")
        june = f"from=backups/{files(cluster)[-1].name}"
        cluster.tool("do", "restore-keys", "from=backups", "prefix=/", code=3, says=june)
        assert not cluster.ctl("get", "/month")
        cluster.tool("do", "restore-keys", june, "prefix=/")
        assert cluster.ctl("get", "/month") == b"/month\njune\n"

        # After the repair, the backups of the first ID are the newest ones.
        cluster.ctl("put", "/month", "july")
        night(cluster)
        cluster.ctl("del", "/month")
        cluster.tool("do", "restore-keys", "from=backups", "prefix=/")
        assert cluster.ctl("get", "/month") == b"/month\njuly\n"


def shared_directory():
    """`restore-keys` takes the cluster's own backup, and names a neighbour's newer one."""

    def expect_own(*words):
        cluster.ctl("del", "/own")
        newest = files(cluster)[-1].name
        cluster.tool("do", "restore-keys", "from=backups", "prefix=/", *words, says=f"{newest} has another cluster ID")
        assert cluster.ctl("get", "--prefix", "/") == b"/own\n1\n"

    with Cluster() as cluster, Cluster() as other:
        cluster.ctl("put", "/own", "1")
        other.ctl("put", "/foreign", "1")
        night(cluster)
        # The neighbour's backups need not be readable.
        night(cluster, "--endpoints", other.urls[0], *ENCRYPTED)
        # So far, they could be this cluster's after a restore, so a scheduler hears of them too.
        expect_own("--quiet")
        night(cluster)
        night(cluster, "--endpoints", other.urls[0], *ENCRYPTED)
        expect_own()


def stale_own_backup():
    """Another ID can be this cluster after a restore. If that is likely, only the operator can choose."""
    with Cluster() as cluster, Cluster() as other, Cluster() as third:
        for _ in range(50):
            cluster.ctl("put", "/key", "own")
        other.ctl("put", "/key", "other")
        for name, source in ("own", cluster), ("other", other), ("third", third):
            source.ctl("snapshot", "save", str(cluster.folder / f"{name}.db"))
        commands = {
            "restore-keys": ("do", "restore-keys", "prefix=/", "from=backups"),
            "undelete": ("undelete", "/key", "--from", "backups"),
        }

        def check(refusing=(), **days):
            """The cluster's own backup is from 10 January."""
            shutil.rmtree(cluster.folder / "backups", ignore_errors=True)
            (cluster.folder / "backups").mkdir()
            newest = {}
            for source, its_days in (days | {"own": [10]}).items():
                for day in its_days:
                    newest[source] = f"backups/etcd-202001{day:02}T000000Z.db"
                    shutil.copyfile(cluster.folder / f"{source}.db", cluster.folder / newest[source])
            for name, words in commands.items():
                cluster.ctl("del", "/key")
                ended = cluster.run(TOOL, *words, "--yes", "--quiet")
                result = ended.returncode, cluster.ctl("get", "/key")
                assert result == ((3, b"") if name in refusing else (0, b"/key\nown\n")), (days, ended)
                assert name not in refusing or all(path.encode() in ended.stderr for path in newest.values()), ended

        check(other=[11])
        check(other=[9, 16])
        check(other=[11, 12], refusing=commands)
        # The cluster's own history does not depend on the backups.
        cluster.ctl("put", "/new", "latest")
        cluster.ctl("del", "/new")
        recent = "undelete", "--prefix", "/n", "--yes"
        for since, flags in ("1h", "--from and --since"), (str(cluster.revision()), "--from"):
            cluster.tool(*recent, "--from", "backups", "--since", since, code=3, says=f"replace {flags} with --dry-run")
        for kept in (), ("--since", str(cluster.revision())):
            cluster.tool(*recent, *kept, "--dry-run", says="/new")
            assert not cluster.ctl("get", "/new")
        cluster.tool(*recent)
        assert cluster.ctl("get", "/new") == b"/new\nlatest\n"
        start_empty(cluster)
        check(other=[9])
        check(other=[9, 11])
        check(other=[11], refusing=commands)
        check(other=[9, 16], refusing=commands)
        check(other=[15], third=[9, 16], refusing=commands)
        # A command that prefers no cluster offers each one.
        check(other=[11, 14], third=[12, 13], refusing=commands)
        cluster.tool("diff", "backups", code=3, says="specify only backups/etcd-20200110T000000Z.db")


def stale_own_history():
    """The refusal names the last history of the other ID, and not its first."""
    with Cluster() as cluster:

        def follow(value, count):
            for _ in range(5):
                cluster.ctl("put", "/key", value)
            process, _ = cluster.follow(TOOL, "follow", "--to", "followed", "--state-dir", value)
            stored = "followed/*/snapshots/0*.db"
            eventually("a snapshot is stored", lambda: len(list(cluster.folder.glob(stored))) == count)
            process.terminate()
            process.wait()

        follow("first", 1)
        own = set(cluster.folder.glob("followed/*/snapshots"))
        restore_with_new_id(cluster)
        follow("second", 2)
        follow("third", 3)
        start_empty(cluster)
        cluster.tool("undelete", "/key", "--from", "followed", "--yes", code=3, says="may be stale")
        ended = cluster.run(TOOL, "do", "restore-keys", "prefix=/", "from=followed", "--yes")
        assert ended.returncode == 3, ended
        offer = re.findall(r"from=\S+", ended.stderr.decode())[-1]
        cluster.tool("do", "restore-keys", "prefix=/", offer)
        assert cluster.ctl("get", "/key") == b"/key\nthird\n"

        # A follower that has not stored its first snapshot has no backup to offer.
        for snapshots in set(cluster.folder.glob("followed/*/snapshots")) - own:
            shutil.rmtree(snapshots)
        cluster.ctl("del", "/key")
        cluster.tool("do", "restore-keys", "prefix=/", "from=followed")
        assert cluster.ctl("get", "/key") == b"/key\nfirst\n"


def follow_briefly(cluster, source, name, folder, puts=0):
    """Stores one history of `source`, with a snapshot and that many changes."""
    stored = f"{folder}/*/snapshots/0*.db"
    count = len(list(cluster.folder.glob(stored))) + 1
    words = "--to", folder, "--state-dir", f"{name}-{count}", "--interval", "1s", "--endpoints", source.urls[0]
    process, _ = cluster.follow(TOOL, "follow", *words)
    eventually("a snapshot is stored", lambda: len(list(cluster.folder.glob(stored))) == count)
    for _ in range(puts):
        source.ctl("put", "/key", name)
    if puts:
        history, last = max(cluster.folder.glob(stored)).parents[1], f"log/*-{source.revision():019}-*.seg"
        eventually("the changes are stored", lambda: list(history.glob(last)))
    process.terminate()
    process.wait()
    # Names have whole seconds, and the last state of a history counts as one second newer than its changes.
    time.sleep(2)


def lose_key(cluster):
    """Deletes /key, and compacts the cluster's own history of it."""
    cluster.ctl("del", "/key")
    cluster.ctl("put", "/later", "1")
    cluster.ctl("compact", str(cluster.revision()))


def later_history():
    """Another cluster has used the destination after this one. Its keys stay out of this cluster."""
    with Cluster() as cluster, Cluster() as other:
        for source, name, puts in (cluster, "own", 0), (other, "other", 8):
            source.ctl("put", "/key", name)
            follow_briefly(cluster, source, name, "followed", puts)
        lose_key(cluster)
        undelete = "undelete", "/key", "--from", "followed", "--yes"
        moment = time.strftime("%FT%TZ", time.gmtime(time.time() - 1))
        cluster.tool(*undelete, "--at", moment, code=3, says="another cluster")
        own, newer = (path.name for path in sorted(cluster.folder.glob("followed/*")))
        cluster.tool(*undelete, "--revision", "2", code=3, says=f"specify --from followed/{own}")
        cluster.tool(*undelete, "--revision", "6", code=3, says=f"name that history: --from followed/{newer}")
        restore = "do", "restore-keys", "prefix=/key", "--yes"
        cluster.tool(*restore, "from=followed", f"at={moment}", code=3, says=f"newest backup is followed/{own}")
        cluster.tool(*restore, "from=followed", "revision=6", code=3, says=f"set from=followed/{newer} revision=6")
        cluster.tool(*restore, "from=followed", "revision=2", code=3, says=f"set from=followed/{own}")
        cluster.tool(*undelete, says="a newer backup is skipped")
        assert cluster.ctl("get", "/key") == b"/key\nown\n"
        for name, history, revision in ("own", own, 2), ("other", newer, 6):
            lose_key(cluster)
            cluster.tool(*restore, f"from=followed/{history}", f"revision={revision}")
            assert cluster.ctl("get", "/key") == f"/key\n{name}\n".encode()

        # The neighbour's history is no substitute for one that cannot be restored.
        shutil.rmtree(cluster.folder / "followed" / own / "snapshots")
        lose_key(cluster)
        ended = cluster.run(TOOL, *undelete)
        assert ended.returncode and not cluster.ctl("get", "/key"), ended


def neighbour_beside():
    """A neighbour's backups are not used while this cluster has older and newer ones, and the operator hears of it."""
    with Cluster() as cluster, Cluster() as other:
        (cluster.folder / "shared").mkdir()
        other.ctl("put", "/key", "other")
        cluster.tool("snapshot", "save", "shared/")
        # Within one second, the neighbour's history could still be from before that snapshot.
        time.sleep(2)
        follow_briefly(cluster, other, "other", "shared", 1)
        cluster.tool("snapshot", "save", "shared/")
        undelete = "undelete", "/key", "--yes", "--from"
        cluster.tool(*undelete, "shared", "--revision", "3", code=3, says="name that history")
        cluster.tool(*undelete, "shared", code=3, says="is ignored")
        restore = "do", "restore-keys", "prefix=/key", "from=shared", "revision=3", "--yes"
        cluster.tool(*restore, code=3, says="which is from another cluster")
        cluster.tool(*undelete, str(next(cluster.folder.glob("shared/*/log")).parent), "--revision", "3")
        assert cluster.ctl("get", "/key") == b"/key\nother\n"
        lose_key(cluster)

        follow_briefly(cluster, cluster, "own", "mixed")
        cluster.tool("snapshot", "save", "mixed/", "--endpoints", other.urls[0])
        time.sleep(1)
        follow_briefly(cluster, cluster, "own", "mixed")
        cluster.tool(*undelete, "mixed", code=3, says=f"{files(cluster, 'mixed')[0].name} is ignored")


def denied_snapshot():
    """A revision of the cluster's own history is restored although a snapshot beside it cannot be read."""
    with Cluster() as cluster, Store(cluster) as store:
        folder = "s3://backups/shared/"
        cluster.ctl("put", "/key", "own")
        cluster.tool("snapshot", "save", folder)
        store.denied_names = {name for name in store.objects if name.endswith(".db")}
        assert store.denied_names
        process, _ = cluster.follow(TOOL, "follow", "--to", folder, "--interval", "1s")
        eventually("a snapshot is stored", lambda: any("/snapshots/0" in name for name in list(store.objects)))
        process.terminate()
        process.wait()
        for words in (
            ("undelete", "/key", "--from", folder, "--revision", "2"),
            ("do", "restore-keys", "prefix=/key", f"from={folder}", "revision=2"),
        ):
            lose_key(cluster)
            cluster.tool(*words, "--yes")
            assert cluster.ctl("get", "/key") == b"/key\nown\n", words


def replaced_members():
    """A snapshot whose members have all been replaced is still this cluster's if its history has those members."""
    with Cluster() as cluster:
        cluster.ctl("put", "/key", "followed")
        follow_briefly(cluster, cluster, "own", "backups")
        cluster.ctl("put", "/key", "saved")
        cluster.tool("snapshot", "save", "backups/")
        move_member(cluster)
        for words in ("undelete", "/key", "--from", "backups"), ("do", "restore-keys", "prefix=/key", "from=backups"):
            lose_key(cluster)
            cluster.tool(*words, "--yes")
            assert cluster.ctl("get", "/key") == b"/key\nsaved\n", words


class FailsMemberList(Relay):
    """Garbles the next linearizable request for the member list, so that etcd rejects it."""

    REQUEST = b"\0\0\0\0\2\x08\1"
    is_armed = False

    def copy(self, source, target):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                if self.is_armed and self.REQUEST in data:
                    self.is_armed = False
                    data = data.replace(self.REQUEST, b"\0\0\0\0\2\x0f\1")
                target.sendall(data)
            target.shutdown(socket.SHUT_RDWR)


def unlisted_members():
    """Without the member list, undelete still takes no snapshot of a neighbour."""
    with Cluster() as cluster, Cluster() as other:
        relay = FailsMemberList(cluster.urls[:1], random.Random(0))

        def undelete(folder, **expected):
            lose_key(cluster)
            relay.is_armed = True
            cluster.tool("undelete", "/key", "--from", folder, "--yes", "--endpoints", relay.url, **expected)
            assert not relay.is_armed
            return cluster.ctl("get", "/key", "--print-value-only")

        cluster.ctl("put", "/key", "own")
        other.ctl("put", "/key", "other")
        for folder in "shared", "alone":
            (cluster.folder / folder).mkdir()
            cluster.tool("snapshot", "save", f"{folder}/")
        for folder in "alone", "followed", "moved":
            follow_briefly(cluster, cluster, f"own-{folder}", folder)
        follow_briefly(cluster, other, "other", "followed", 1)
        cluster.tool("snapshot", "save", "shared/", "--endpoints", other.urls[0])
        assert undelete("shared") == b"own\n"

        # No snapshot has the member that responds now.
        move_member(cluster)
        relay.targets = cluster.urls[1:]
        assert not undelete("shared", code=3, says=f"--from shared/{files(cluster, 'shared')[0].name}")

        # After a restore, the snapshot and the history of the earlier ID still count as one cluster.
        with Cluster() as restored:
            relay.targets = restored.urls
            undelete("alone")
            assert restored.ctl("get", "/key") == b"/key\nown\n"

        # A user who may not read the first key gets this cluster's values, too.
        relay.targets = cluster.urls[1:]
        cluster.ctl("put", "/key", "moved")
        follow_briefly(cluster, SimpleNamespace(urls=relay.targets), "moved", "moved")
        cluster.tool("snapshot", "save", "moved/", "--endpoints", relay.targets[0])
        lose_key(cluster)
        for line in "user add app:Hd4nRt8b", "role add app", "user grant-role app app":
            cluster.ctl(*line.split())
        for prefix in "/key", "/etcd-playbook/":
            cluster.ctl("role", "grant-permission", "app", "readwrite", "--prefix", prefix)
        enable_authentication(cluster)
        cluster.env["ETCDCTL_USER"] = "app:Hd4nRt8b"
        words = "undelete", "--prefix", "/", "--yes", "--endpoints", relay.url, "--from"
        relay.is_armed = True
        cluster.tool(*words, "moved", "--revision", "2")
        assert not relay.is_armed and cluster.ctl("get", "/key") == b"/key\nown\n"
        cluster.ctl("del", "/key")
        relay.is_armed = True
        cluster.tool(*words, "followed", "--revision", "3", code=3, says="which is from another cluster")
        assert not relay.is_armed and not cluster.ctl("get", "/key")


def two_clusters(first=0, seeds=2):
    """Two clusters store snapshots and histories in one directory, in a random order.

    Once the connected cluster has a backup there, it gets its own value of a key that both have, and never a key
    that the neighbour has written since. A revision that the neighbour has stored since is refused.
    """
    for seed in range(first, first + seeds):
        chance = random.Random(seed)
        with Cluster() as cluster, Cluster() as other:
            (cluster.folder / "shared").mkdir()
            names = ["own", "other", *chance.choices(["own", "other"], k=2)]
            chance.shuffle(names)
            done, foreign = [], set()
            for number, name in enumerate([*names, "other"]):
                source = cluster if name == "own" else other
                source.ctl("put", "/key", name)
                source.ctl("put", f"/{name}/{number}", "1")
                foreign = set() if name == "own" else foreign | {f"/other/{number}".encode()}
                done.append((name, chance.choice(["snapshot", "follow"])))
                if done[-1][1] == "follow":
                    follow_briefly(cluster, source, name, "shared", chance.randrange(3))
                else:
                    cluster.tool("snapshot", "save", "shared/", "--endpoints", source.urls[0])
                    time.sleep(1)
                if "own" not in names[: number + 1]:
                    continue
                for words in (
                    ("undelete", "/key", "--from", "shared"),
                    ("undelete", "--prefix", "/", "--from", "shared", "--since", "1h"),
                    ("do", "restore-keys", "prefix=/", "from=shared"),
                ):
                    lose_key(cluster)
                    ended = cluster.run(TOOL, *words, "--yes")
                    keys = set(cluster.ctl("get", "--prefix", "/", "--keys-only").split())
                    result = ended.returncode, cluster.ctl("get", "/key"), keys & foreign
                    assert result == (0, b"/key\nown\n", set()), (seed, done, result, ended)
                if done[-1] != ("other", "follow"):
                    continue
                lose_key(cluster)
                for words in (
                    ("undelete", "/key", "--from", "shared", "--revision", str(other.revision())),
                    ("do", "restore-keys", "prefix=/key", "from=shared", f"revision={other.revision()}"),
                ):
                    ended = cluster.run(TOOL, *words, "--yes")
                    assert (ended.returncode, cluster.ctl("get", "/key")) == (3, b""), (seed, done, ended)
