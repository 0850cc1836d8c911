"""What a series records about its cluster and its retention still counts after files have come and gone."""

import json
import time
from dataclasses import replace

from backups.mixed_directories import count_clusters, follow_briefly, move_member
from backups.series import Store, files, night
from launcher import kill
from world import Cluster


def former_members():
    """An old file without a cluster ID stays this cluster's after retention has deleted each backup of its member."""
    with Cluster() as cluster:
        (cluster.folder / "backups").mkdir()
        cluster.ctl("snapshot", "save", "backups/before-upgrade-20200101T000000Z.db")
        night(cluster, "--set", "keep=1")
        move_member(cluster)
        for _ in range(3):
            assert not night(cluster, "--set", "keep=1")
            assert len(files(cluster)) == 1 and count_clusters(cluster, "backups") == 1


def undated_before_restore():
    """A file without a time in its name must not make the highest revision win across an adopted restore."""
    with Cluster() as cluster:
        cluster.ctl("snapshot", "save", "early.db")
        for _ in range(5):
            cluster.ctl("put", "/key", "rolled back")
        cluster.tool("snapshot", "save", "backups/by-hand.db")
        night(cluster)
        kill(cluster.members[0])
        (cluster.folder / "m0").rename(cluster.folder / "old")
        cluster.tool("snapshot", "restore", "early.db", "--data-dir", "m0", "--bump-revision", "0")
        cluster.start(0)
        cluster.wait()
        cluster.ctl("put", "/key", "current")
        time.sleep(1)
        assert "other-cluster-backups" in night(cluster)
        cluster.tool("snapshot", "adopt", "backups", "--yes", says="the revision fell")
        # The fall makes the choice ambiguous, and the refusal offers the newest backup.
        offer = f"only backups/{files(cluster)[-1].name}"
        cluster.tool("snapshot", "export", "backups", "--to", "-", code=3, says=offer)
        assert not night(cluster)
        cluster.ctl("del", "/key")
        cluster.tool("do", "restore-keys", "from=backups", "keys=/key", "--yes")
        assert cluster.ctl("get", "/key") == b"/key\ncurrent\n"


def only_history():
    """The command that a restore prints also adopts a continuous backup with a single history."""
    with Cluster() as cluster:
        follow_briefly(cluster, cluster, "first", "followed", puts=1)
        kill(cluster.members[0])
        (cluster.folder / "m0").rename(cluster.folder / "old")
        restored = json.loads(cluster.tool("snapshot", "restore", "followed", "--data-dir", "m0", "--format", "json"))
        cluster.tool(*restored["adoption"][1:], "--yes")
        cluster.start(0)
        cluster.wait()
        follow_briefly(cluster, cluster, "second", "followed")
        assert count_clusters(cluster, "followed") == 1


def record_in_bucket():
    """The record is not archived with the backups, and one with a misspelled number deletes nothing."""
    with Cluster() as cluster, Store(cluster) as store:
        classes = {}

        class Handler(store.RequestHandlerClass):
            def do_PUT(self):
                classes[self._name] = self.headers["x-amz-storage-class"]
                super().do_PUT()

        store.RequestHandlerClass = Handler
        cluster.env["ETCD_PLAYBOOK_S3_STORAGE_CLASS"] = "GLACIER"
        bucket = "--set", "folder=s3://backups/prod"
        assert not night(cluster, *bucket, "--set", "keep=5", "--set", "keep_monthly=12")
        (record,) = (name for name in store.objects if ".retention-" in name)
        assert classes.pop(record) is None and list(classes.values()) == ["GLACIER"], classes

        stored = store.objects[record]
        assert json.loads(stored.data)["numbers"] == {"keep": 5, "keep-monthly": 12}
        store.objects[record] = replace(stored, data=stored.data.replace(b"keep-monthly", b"keep_monthly"))
        assert list(night(cluster, *bucket, "--set", "keep=1")) == ["retention-failed"] and len(store.backups()) == 2


def orphaned_record():
    """A neighbour's record stays while any file may be its backup, or while it keeps more than the cluster's own."""
    with Cluster() as cluster, Cluster() as neighbour:
        folder = cluster.folder / "backups"

        def records_after_night():
            time.sleep(1)
            entries = night(cluster, "--set", "keep=2")
            return set(folder.glob(".*.retention-*")), entries

        night(neighbour, "--set", f"folder={folder}", "--set", "keep=2")
        (theirs,), (backup,) = folder.glob(".*.retention-*"), files(cluster)
        for _ in range(3):
            assert theirs in records_after_night()[0]
        future = backup.rename(folder / "etcd-20990101T000000Z.db")
        assert theirs in records_after_night()[0]
        future.rename(backup).write_bytes(b"unreadable")
        assert theirs in records_after_night()[0]

        backup.unlink()
        record = json.loads(theirs.read_text())
        for numbers in {"keep": 3}, {"keep": 2, "keep-monthly": 1}:
            theirs.write_text(json.dumps(record | {"numbers": numbers}))
            assert theirs in records_after_night()[0], "its backups may come back, and be adopted"
        theirs.write_text(json.dumps(record | {"time": int(time.time() * 1000)}))
        assert theirs in records_after_night()[0], "its first backup may be newer than the listing"
        (own,), entries = records_after_night()
        assert json.loads(own.read_text())["numbers"] == {"keep": 2} and not entries, entries


def file_of_either_context():
    """The backups of a job without a context fit two contexts. The refusal offers them, and they can be adopted."""
    with Cluster() as cluster:
        contexts = "".join(f"  {name}: {{endpoints: ['{cluster.urls[0]}']}}\n" for name in ("prod", "production"))
        path = cluster.folder / ".config/etcd-playbook/contexts.yaml"
        path.parent.mkdir(parents=True)
        path.write_text(f"contexts:\n{contexts}")
        endpoints = cluster.env.pop("ETCDCTL_ENDPOINTS")
        for name in "prod", "production":
            night(cluster, "--context", name)
        time.sleep(1)
        report = json.loads(cluster.tool("run", "backup", "--endpoints", endpoints, "--format", "json"))
        cluster.tool("snapshot", "export", "backups", "--to", "-", code=3, says=files(cluster)[-1].name)
        (entry,) = report["attention"]
        # Two names may be two clusters, so the next command only shows them.
        assert "snapshot list backups" in " ".join(entry["command"]), entry
        (adoption,) = [line.split()[1:] for line in entry["help"].splitlines() if line.startswith("etcd-playbook ")]
        assert sorted(adoption[3:]) == sorted(file.name for file in files(cluster)), entry
        cluster.tool(*adoption, "--yes", says="the contexts prod and production")
        assert count_clusters(cluster, "backups") == 1
