"""The questions of an incident: how long the answers take, and what other clients feel meanwhile."""
import datetime
import glob
import gzip
import os
import shutil
import statistics
import subprocess
import sys
import time

import stores
from harness import Server, measure, playbook, rounds
from operators import Writer


def expecting(text, command, env=None):
    """Measures a command, which must find what it is asked for."""
    seconds, memory, output = measure(command, env)
    if text not in output:
        sys.exit(f"{' '.join(command)} does not show {text}: {output}")
    return seconds, memory


def bench_changes(table, options, folder):
    if not stores.is_installed():
        return print("Left out: the changes in a store, because rclone is missing", file=sys.stderr)
    with stores.distant(folder) as variables:
        env = dict(os.environ, **variables)

        def find(place, *flags):
            return expecting("deleted", [options.command, "snapshot", "changes", f"s3://backups/{place}", "lost", *flags], env)

        def copy():
            shutil.rmtree(f"{folder}/copy", ignore_errors=True)
            flags = ["--transfers", "32", "--checkers", "32", "--fast-list", "--use-server-modtime", "--ignore-checksum"]
            return measure([f"{stores.PROGRAMS}/rclone", "copy", *flags, "store:backups/thousand", f"{folder}/copy"], env)[:2]

        left, _ = rounds(options.rounds, lambda: find("week", "--since", "1h"), None)
        table.add("finding a deletion of the last hour in a week of changes, with 20 ms latency", "s", left, None)
        left, right = rounds(options.rounds, lambda: find("thousand"), copy)
        table.add("reading 1,000 stored files, with 20 ms latency", "s", left, right, theirs="`rclone copy --transfers 32`")


def bench_remote(table, options, folder):
    """Follows a cluster to SFTP, 150 ms away, and reads the newest state from there."""
    if not stores.is_installed():
        return print("Left out: the distant remote, because rclone is missing", file=sys.stderr)
    server = Server(folder)
    with stores.distant_sftp(folder, 0.15) as variables:
        env = dict(server.env, **variables)
        follower = subprocess.Popen([options.command, "follow", "--to", "rclone:far:prod"], env=env, stderr=subprocess.DEVNULL)
        try:
            delay = longest_delay(env, f"{folder}/remote/prod", options.follow_seconds)
        finally:
            follower.terminate()
            follower.wait()
        server.stop()
        table.note(f"To SFTP, 150 ms away, `follow` was at most {delay:.0f} s behind in {options.follow_seconds} s.")

        def read(place):
            return expecting("revision", [options.command, "snapshot", "status", place], env)

        def copy():
            shutil.rmtree(f"{folder}/copy", ignore_errors=True)
            seconds, memory, _ = measure([f"{stores.PROGRAMS}/rclone", "copy", "far:prod", f"{folder}/copy"], env)
            return seconds + read(f"{folder}/copy")[0], memory

        left, right = rounds(options.rounds, lambda: read("rclone:far:prod"), copy)
        count = len(glob.glob(f"{folder}/remote/prod/*/log/*.seg"))
        table.add(f"reading {count} stored files over SFTP, with 150 ms latency", "s", left, right, theirs="`rclone copy`, and a local read")


def longest_delay(env, place, seconds):
    """Writes a key twice a second; the greatest age of a write that could not be restored from `place` yet."""
    written, longest, end = [], 0, time.monotonic() + seconds
    while time.monotonic() < end:
        measure(["etcdctl", "put", "clock", str(len(written))], env)
        written.append(time.monotonic())
        # The first write has revision 2. A name has the last revision of its file.
        bases = [int(os.path.basename(path).split("-")[0]) for path in glob.glob(f"{place}/*/snapshots/*.db")]
        lasts = [int(os.path.basename(path).split("-")[1]) for path in glob.glob(f"{place}/*/log/*.seg")]
        missing = written[max(bases + lasts) - 1 if bases else 0:]
        longest = max(longest, time.monotonic() - missing[0] if missing else 0)
        time.sleep(0.5)
    return longest


def until(command, env, is_done):
    """Runs a command that does not end by itself."""
    process = subprocess.Popen(command, env=env, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
    while process.poll() is None and not is_done(process):
        time.sleep(0.05)
    process.terminate()
    process.stdout.close()
    process.wait()


def bench_incident(table, options, folder):
    """A key is deleted before many writes of 4 kB, on a cluster with many keys; at two sizes."""
    for keys in 100_000, 1_000_000:
        server, tool, backup = Server(folder), options.command, f"{folder}/{keys}.db"
        own = f"{folder}/follow-{keys}"
        follow = [tool, "follow", "--to", f"{own}/to", "--state-dir", f"{own}/state", "--interval", "1s"]
        measure([options.client, server.endpoint, "fill", str(keys)])
        measure(["etcdctl", "put", "lost", "value"], server.env)
        measure(["etcdctl", "snapshot", "save", backup], server.env)
        until(follow, server.env, lambda _: glob.glob(f"{follow[3]}/*/snapshots/*.db"))
        measure(["etcdctl", "del", "lost"], server.env)
        for what, command in (
                ("`diff` of a snapshot and the cluster", ["diff", backup]),
                ("`undelete --from`", ["undelete", "--from", backup])):
            table.add(f"{what}, {keys:,} keys", "s", [expecting("lost", [tool, *command], server.env)], None)
        deleted = revision(server)
        measure([options.client, server.endpoint, str(keys // 10), "64", "4096"])
        left, _ = rounds(options.rounds, lambda: expecting("lost", [tool, "undelete", "lost", "--dry-run"], server.env), None)
        table.add(f"`undelete KEY --dry-run` after {keys // 10:,} writes of 4 kB", "s", left, None)
        if keys == 1_000_000:
            pauses(table, options, folder, server, backup, follow, deleted)
        server.stop()


def revision(server):
    fields = measure(["etcdctl", "get", "lost", "-w", "fields"], server.env)[2]
    return int(next(line for line in fields.splitlines() if '"Revision"' in line).split()[-1])


def pauses(table, options, folder, server, backup, follow, deleted):
    """The longest write of another client during each command that only reads, and during the same read with etcdctl."""
    def ours(*words):
        return lambda: measure([options.command, *words], server.env)

    def etcdctl(*words):
        return lambda: measure(["etcdctl", "--command-timeout", "5m", *words], server.env)

    def watch(*words):
        # Only until the first events: the first response pauses the longest.
        return lambda: until(["etcdctl", "watch", "--rev", str(deleted), *words], server.env, lambda it: it.stdout.read(1))

    def whole_watch():
        """Reads all changes, as the follower does."""
        measure(["etcdctl", "put", "end-of-the-history", "1"], server.env)
        until(["etcdctl", "watch", "--rev", str(deleted), "--prefix", ""], server.env,
              lambda it: any(line == b"end-of-the-history\n" for line in it.stdout))

    own = os.path.dirname(follow[3])
    shutil.copytree(own, f"{own}-behind")

    def longest(work):
        times = []
        for _ in range(options.pause_rounds):
            if work is catch_up:
                shutil.rmtree(own)
                shutil.copytree(f"{own}-behind", own)
            os.sync()
            with Writer(server, options) as writer:
                work()
            times.append(writer.result["longest"] * 1000)
        return f"{statistics.median(times):,.0f} ms"

    def catch_up():
        newest = revision(server)
        files = f"{follow[3]}/*/log/*.seg"
        until(follow, server.env, lambda _: any(int(os.path.basename(name).split("-")[1]) >= newest for name in glob.glob(files)))

    save = etcdctl("snapshot", "save", f"{folder}/pause.db")
    export = playbook(
        f"{folder}/export.yaml", f"  - action: export\n    with: {{prefix: many/, to: {folder}/keys.json, overwrite: true}}\n")
    delete = playbook(f"{folder}/delete.yaml", "  - action: delete\n    with: {prefix: many/}\n")
    table.note("| longest write of another client, during | ours | etcdctl | with |\n| --- | ---: | ---: | --- |")
    for what, left, right, words in (
            ("`undelete KEY`", ours("undelete", "lost", "--dry-run"), watch("lost"), "watch --rev"),
            ("`undelete`", ours("undelete"), watch("--prefix", ""), "watch --rev"),
            ("`diff`", ours("diff", backup), save, "snapshot save"),
            ("`usage`", ours("usage"), save, "snapshot save"),
            ("`export`", ours("run", export, "--yes"), etcdctl("get", "--prefix", "many/"), "get --prefix"),
            ("`diagnose`", ours("diagnose"), etcdctl("endpoint", "status"), "endpoint status"),
            ("`plan` of a deletion", ours("plan", delete), etcdctl("get", "--prefix", "many/", "--count-only", "-w", "fields"),
             "get --count-only"),
            ("`plan` of `health-check`", ours("plan", "built-in:health-check", "--set", "voters=1"),
             etcdctl("endpoint", "hashkv"), "endpoint hashkv"),
            ("`follow` as it catches up", catch_up, whole_watch, "watch --rev")):
        table.note(f"| {what} | {longest(left)} | {longest(right)} | `{words}` |")


def bench_pauses(table, options, folder):
    """The slowest write of another client, after 15,000 writes of 10 kB. The files go to the member's disk."""
    server = Server(folder)
    measure(["etcdctl", "put", "lost", "value"], server.env)
    measure(["etcdctl", "del", "lost"], server.env)
    measure([options.client, server.endpoint, "15000", "64", "10000"])

    def slowest(*command):
        if os.path.exists(f"{folder}/pause.db"):
            os.remove(f"{folder}/pause.db")
        os.sync()
        with Writer(server, options) as writer:
            memory = measure(command, server.env)[1]
        return writer.result["longest"] * 1000, memory

    save = ["snapshot", "save", f"{folder}/pause.db"]
    for words in save, ["undelete"]:
        left, right = rounds(2 * options.pause_rounds + 1, lambda: slowest(options.command, *words), lambda: slowest("etcdctl", *save))
        table.add(f"slowest write of another client during `{' '.join(words[:2])}`", "ms", left, right, theirs="etcdctl snapshot save")
    server.stop()


def bench_logs(table, options, folder):
    """Diagnoses 1 GB of journal: the real log of a slow disk, repeated for one day after the other."""
    sample = os.path.join(os.path.dirname(__file__), "../Tests/Cluster/DiagnosisTests/Logs/one-slow-ssd.log.gz")
    with gzip.open(sample) as file:
        lines = file.read().splitlines(keepends=True)
    own = [line for line in lines if b" m1 " in line[:24]]
    start = next(index for index, line in enumerate(own) if b"took too long" in line)
    trouble, path = b"".join(own[start:]), f"{folder}/journal.log"
    with open(path, "wb") as log:
        log.write(b"".join(own[:start]))
        day = datetime.date(2026, 12, 28)
        while log.tell() < 1e9:
            log.write(trouble.replace(b"2026-12-28", day.isoformat().encode()))
            day += datetime.timedelta(days=1)
    # The exit code is 1, because there is a problem.
    command = ["sh", "-c", '"$0" diagnose --log "$1"; [ $? = 1 ]', options.command, path]
    left, _ = rounds(options.rounds, lambda: expecting("problem[disk-stalls]", command), None)
    table.add("`diagnose --log` of 1 GB of journal", "s", left, None)
    os.remove(path)
