"""Takes each kind of missing or stale data through each command that reads keys from a backup.

The judge knows the newest value of each key. Exit code 0 without a warning or an entry must mean that the result has
them all, and a source without a fault must give that result in silence.
"""

import base64
import itertools
import json
import os
import shutil
import signal
import time

from alerts.nights import Receiver
from launcher import kill
from world import TOOL, Cluster

TRUTH = {f"/app/k{number}": f"new-value-{number}" for number in range(1, 7)}


class LateWriter(Cluster):
    """Its database gets the changes only at a clean stop, so that the newest ones are only in the write-ahead log."""

    def flags(self, _name):
        return {"backend-batch-interval": "1h", "backend-batch-limit": 100_000}


def make_sources(folder):
    """Returns the sources by what must become of them: the whole ones, the refused ones, and those that only warn."""
    with LateWriter() as old:
        for number in 1, 2, 3:
            old.ctl("put", f"/app/k{number}", "old")
        old.ctl("snapshot", "save", str(folder / "old.db"))
        old.members[0].send_signal(signal.SIGTERM)
        old.members[0].wait()
        old.start(0, "existing")
        old.wait()
        for key, value in TRUTH.items():
            old.ctl("put", key, value)
        for name in "whole", "corrupt", "without-log":
            shutil.copytree(old.folder / "m0", folder / name)
        old.ctl("snapshot", "save", str(folder / "new.db"))
        kill(old.members[0])
    (log,) = (folder / "corrupt/member/wal").glob("*.wal")
    log.write_bytes(log.read_bytes().replace(b"new-value-2", b"Xew-value-2"))
    shutil.rmtree(folder / "without-log/member/wal")

    earlier, later = "etcd-20200101T000000Z.db", "etcd-20200102T000000Z.db"
    directories = {
        "newest-elsewhere": {earlier: "old.db", later: "../new.db"},
        "undated-elsewhere": {"old.db": "old.db", "new.db": "../new.db"},
        "unmounted": {earlier: "old.db", later: "../nowhere/new.db"},
        "oldest-elsewhere": {earlier: "../old.db", later: "new.db"},
        "with-latest": {earlier: "old.db", later: "new.db", "latest.db": f"./{later}"},
        "oldest-gone": {earlier: "../nowhere/old.db", later: "new.db"},
    }
    for directory, entries in directories.items():
        (folder / directory).mkdir()
        for name, origin in entries.items():
            if origin.startswith("."):
                (folder / directory / name).symlink_to(origin)
            else:
                shutil.copyfile(folder / origin, folder / directory / name)
    os.utime(folder / "undated-elsewhere/old.db", (time.time() - 3600,) * 2)
    return (
        ["whole", "with-latest", "oldest-gone"],
        ["corrupt", "without-log", "newest-elsewhere", "undated-elsewhere", "unmounted"],
        ["corrupt/member/snap/db", "without-log/member/snap/db", "oldest-elsewhere"],
    )


def in_cluster(cluster):
    pairs = cluster.read("get", "--prefix", "/app/").get("kvs", [])
    return {base64.b64decode(pair["key"]).decode(): base64.b64decode(pair["value"]).decode() for pair in pairs}


def in_file(cluster, name):
    """The newest values that occur in a file that a command has written."""
    path = cluster.folder / name
    content = path.read_bytes() if path.exists() else b""
    return {
        key: value
        for key, value in TRUTH.items()
        if value.encode() in content or base64.b64encode(value.encode()) in content
    }


def readers(cluster, receiver, source):
    """Each command, with the way to read what it has produced."""
    step = {"action": "restore-keys", "with": {"from": source, "prefix": "/app/"}}
    playbook = {"version": 2, "name": "job", "notify": {"url": receiver.url}, "steps": [step]}
    (cluster.folder / "job.yaml").write_text(json.dumps(playbook))
    restored = "out/member/snap/db"
    return [
        (("run", "job.yaml", "--yes"), lambda: in_cluster(cluster)),
        (("undelete", *TRUTH, "--from", source, "--yes"), lambda: in_cluster(cluster)),
        (("snapshot", "export", source, "--to", "out.json"), lambda: in_file(cluster, "out.json")),
        (("snapshot", "restore", source, "--data-dir", "out", "--skip-hash-check"), lambda: in_file(cluster, restored)),
        (
            ("do", "restore", f"from={source}", "data-dir=out", "skip-hash-check=true", "--yes"),
            lambda: in_file(cluster, restored),
        ),
    ]


def stale_sources():
    with Cluster() as cluster, Receiver() as receiver:
        whole, refused, warned = make_sources(cluster.folder)
        faults = []
        for source, flags in itertools.product(whole + refused + warned, [["--quiet"], ["--format", "json"]]):
            for words, result in readers(cluster, receiver, source):
                cluster.ctl("del", "--prefix", "/app/")
                shutil.rmtree(cluster.folder / "out", ignore_errors=True)
                (cluster.folder / "out.json").unlink(missing_ok=True)
                receiver.messages = []
                ended = cluster.run(TOOL, *words, *flags)
                # A restore also warns if the etcd of this host has another data directory.
                said = (ended.stdout + ended.stderr).decode().partition("warning: etcd on this host")[0]
                is_true, has_told = result() == TRUTH, "write-ahead log" in " ".join(said.split())
                # undelete restores what it finds, and fails for the other keys.
                rules = {
                    "a silent success is true": ended.returncode or is_true or has_told,
                    "the webhook hears of a false result": is_true or words[0] != "run" or receiver.messages,
                    "it is refused without a write": source not in refused or ended.returncode == 3 and not result(),
                    "it is read": source in refused or ended.returncode == 0 or words[0] == "undelete" and result(),
                    "a whole source is true": source not in whole or is_true,
                    "a whole source is silent": source not in whole or flags != ["--quiet"] or not said,
                }
                faults += [f"not true: {rule}: {ended}" for rule, holds in rules.items() if not holds]
        assert not faults, "\n".join(faults)

        for source in "corrupt", "without-log":
            cluster.tool("snapshot", "verify", source, code=1, says="write-ahead log")
            cluster.tool("usage", source, "--quiet", says="write-ahead log")
        cluster.tool("snapshot", "restore", "corrupt", "--data-dir", "rest", "--salvage", "--quiet", says="is corrupt")
        assert list(in_file(cluster, "rest/member/snap/db")) == ["/app/k1"]
        cluster.tool("snapshot", "save", "newest-elsewhere/")
