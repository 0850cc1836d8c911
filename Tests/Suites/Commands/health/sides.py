"""Jobs on a cluster whose minority has lost writes. The judge is what etcd's gateway shows on each member."""

import base64
import itertools
import json
import random
import re
import resource
import shlex
import shutil

from health.certificates import SecuredCluster
from health.endings import overwrite_on_disk
from health.lost_writes import (
    KEYS,
    LOST,
    call,
    count_keys,
    lose_writes,
    move_leader,
    repeating,
    skip_entries,
    stop_after_write,
    write_keys,
)
from health.pasting import RIGHT, WRONG, diagnose_host, paste
from launcher import encoded, eventually, free_port, kill
from world import TOOL, Cluster


class OldCluster(Cluster):
    """As in any cluster that has run for a while, a new member gets the leader's database instead of the raft log."""

    def flags(self, _name):
        return {"snapshot-count": 10}


def keys_of(url):
    """The keys and values of one member, without the tool's lock."""
    everything = {"key": encoded("\0"), "range_end": encoded("\0")}
    response = eventually("the member serves", lambda: call(url, "kv/range", everything))
    pairs = {base64.b64decode(pair["key"]).decode(): pair.get("value") for pair in response.get("kvs", [])}
    return {key: value for key, value in pairs.items() if not key.startswith("/etcd-playbook/")}


def status_of(url):
    return eventually("the member responds", lambda: call(url, "maintenance/status", {}))


def revision_of(url):
    keys_of(url)
    return int(status_of(url)["header"]["revision"])


def restored_keys(cluster, backup):
    """What a new etcd serves after the restore of a backup; None if the tool cannot restore it."""
    single = Cluster(election=500)
    restore = "snapshot", "restore", backup, "--data-dir", str(single.folder / "m0"), "--name", "m0"
    if cluster.run(TOOL, *restore, "--initial-cluster", f"m0={single.peers['m0']}").returncode != 0:
        single.temporary.cleanup()
        return None
    with single:
        return keys_of(single.urls[0])


def diverge(cluster, minority):
    for number in minority:
        stop_after_write(cluster, number)
        skip_entries(cluster, number, LOST + 8)
    write_keys(cluster)
    for number in minority:
        cluster.start(number)
    for number in minority:
        keys_of(cluster.urls[number])


def overtake(cluster, number, witness):
    """Raises a member's revision above that of the majority, with transactions that succeed only without a lost key."""
    url = cluster.urls[number]
    lost = min(keys_of(witness).keys() - keys_of(url).keys())
    absent = {"key": encoded(lost), "target": "CREATE", "create_revision": 0}
    for count in itertools.count():
        if revision_of(url) > revision_of(witness) + LOST:
            return
        put = {"request_put": {"key": encoded(f"minority/{number}/{count}")}}
        eventually("it writes", lambda put=put: call(url, "kv/txn", {"compare": [absent], "success": [put]}))


def restart(cluster, number):
    cluster.members[number].terminate()
    cluster.members[number].wait()
    cluster.start(number)
    keys_of(cluster.urls[number])


def next_command(text):
    offered = re.search(r"^ *next: etcd-playbook (.*)", text, re.MULTILINE)
    return offered and shlex.split(offered[1])


def heal(cluster, check="health"):
    """Pastes the advice until the check passes, and keeps the majority's data if there is a choice."""
    followed = []

    def follow(words):
        assert words not in followed, f"the advice comes back: {[*followed, words]}"
        followed.append(words)
        name = next((word for word in words if word.startswith("name=m")), None)
        confirmation = ["--confirm", words[1]] if words[0] in ("do", "run") else []
        _, text = paste(cluster, words + confirmation, name and int(name[-1]))
        print(f"$ {shlex.join(words)}\n{text}", flush=True)
        assert next_command(text) not in followed, "a command advises what was already done"

    while (ended := paste(cluster, check.split(), None))[0] != 0:
        print(f"$ {check}\n{ended[1]}", flush=True)
        words = next_command(ended[1])
        assert words, "there is no advice"
        follow(words)
        if choice := re.search(r"\(the majority\): (--set .*)", ended[1]):
            follow(["run", "replace-member", *shlex.split(choice[1])])
    return followed


class Follower:
    def __init__(self, cluster):
        self.cluster, self.process, self.logs = cluster, None, []

    def start(self):
        kill(self.process)
        self.process, output = self.cluster.follow(TOOL, "follow", "--to", "stream", "--interval", "1s")
        self.logs += [output, output.with_suffix(".errors")]
        eventually("follow has a snapshot", lambda: list(self.cluster.folder.glob("stream/*/snapshots/*.db")))

    def expect(self, keys):
        try:
            eventually("follow has the majority's keys", lambda: restored_keys(self.cluster, "stream") == keys, pause=1)
        finally:
            print(*sorted(line for log in self.logs for line in log.read_text().splitlines()), sep="\n", flush=True)


def diverged_minority(seed):
    chance = random.Random(seed)
    # Every four seeds have both sizes and both directions.
    size, is_ahead = (3, 5)[seed // 2 % 2], seed % 2 == 1
    minority = chance.sample(range(size), size // 2 if chance.random() < 0.8 else 1)
    leads, is_first, follows_early = (chance.random() < share for share in (0.6, 0.7, 0.5))
    print(f"seed {seed}: {size=} {minority=} {is_ahead=} {leads=} {is_first=} {follows_early=}", flush=True)
    with OldCluster(size, election=2000) as cluster:
        majority = [number for number in range(size) if number not in minority]
        witness = cluster.urls[majority[0]]
        order = minority + majority if is_first else chance.sample(range(size), size)
        cluster.env["ETCDCTL_ENDPOINTS"] = ",".join(cluster.urls[number] for number in order)
        follower, numbers = Follower(cluster), itertools.count()

        def write():
            number = next(numbers)
            call(cluster.urls[number % size], "kv/put", {"key": encoded(f"later/{number:05}"), "value": encoded("x")})

        if follows_early:
            follower.start()
        diverge(cluster, minority)
        for number in minority * is_ahead:
            overtake(cluster, number, witness)
        with repeating((write, 0.2)):
            if not follows_early:
                follower.start()
            for number in chance.sample(range(size), 2):
                restart(cluster, number)
                if chance.random() < 0.3:
                    follower.start()
        move_leader(cluster, chance.choice(minority if leads else majority))
        keys = keys_of(witness)
        assert all((keys_of(url) == keys) == (number in majority) for number, url in enumerate(cluster.urls))

        follower.expect(keys)
        code, text = paste(cluster, ["snapshot", "save", "backup.db"], None)
        assert code == 0 and restored_keys(cluster, "backup.db") == keys, text
        other = re.search(r"from=id:\w+", text)
        assert other, "the backup does not say how to save the other side"
        cluster.tool("snapshot", "save", "other.db", other[0])
        assert restored_keys(cluster, "other.db") in [keys_of(cluster.urls[number]) for number in minority]

        heal(cluster)
        assert [keys_of(url) for url in cluster.urls] == [keys] * size
        cluster.ctl("put", "healed", "yes")
        follower.expect(keys_of(witness))


def sides(first=0, seeds=12):
    """A diverged minority costs no key of the majority, and the advice heals the cluster."""
    for seed in range(first, first + seeds):
        diverged_minority(seed)


def chosen_minority():
    """An operator who keeps the data of a minority that is ahead gets it on every member, whoever leads."""
    with OldCluster(3, election=2000) as cluster:
        diverge(cluster, [0])
        overtake(cluster, 0, cluster.urls[1])
        move_leader(cluster, 2)
        keys = keys_of(cluster.urls[0])
        inputs = re.search(r"to keep the data of m0: (--set .*)", paste(cluster, ["health"], None)[1])[1]
        paste(cluster, ["run", "replace-member", "--confirm", "replace-member", *shlex.split(inputs)], 1)
        heal(cluster)
        assert [keys_of(url) for url in cluster.urls] == [keys] * 3


def jobs_on_sides():
    """Copies read the majority, writes are reported, and a member that differs becomes neither leader nor model."""
    with Cluster(3, election=3000) as cluster, Cluster() as target:
        lose_writes(cluster, 0)
        source = f"from={{endpoints: [{', '.join(cluster.urls)}]}}"
        target.tool("do", "mirror", source, "prefix=kept/", "follow=1s", "--yes", says="reads the data of m1 and m2")
        assert count_keys(target, target.urls[0]) == KEYS

        cluster.tool("do", "mirror", "prefix=kept/", "to-prefix=copy/", "--yes", says="may apply on one side only")
        assert sum(key.startswith("copy/") for key in keys_of(cluster.urls[1])) == KEYS
        cluster.tool("do", "record-state", "to=state.yaml", "prefixes=kept/")
        assert (cluster.folder / "state.yaml").read_text().count("kept/") >= KEYS
        (cluster.folder / "keys.yaml").write_text("new/a: b\n")
        for words in ["import"], ["sync", "prefix=new/"]:
            report = json.loads(cluster.tool("do", *words, "from=keys.yaml", "--yes", "--format=json"))
            assert [entry["code"] for entry in report["attention"]] == ["members-differ"], report

        # A change of the leader repairs nothing, so the entry still says how to save the other side.
        move_leader(cluster, 1)
        steps = "[{action: snapshot, with: {to: side.db}}, {action: move-leader}]"
        (cluster.folder / "both.yaml").write_text(f"version: 2\nname: both\nsteps: {steps}\n")
        entries = json.loads(cluster.tool("run", "both.yaml", "--yes", "--format=json"))["attention"]
        assert ["save the data of m0 too" in entry["help"] for entry in entries] == [True], entries

        for leader, successor in (1, "m2"), (2, "m1"):
            move_leader(cluster, leader)
            cluster.tool("do", "move-leader", "--yes", says=f"→ {successor}")
        addition = "do", "member-add", f"peer-urls=http://127.0.0.1:{free_port()}", "--dry-run"
        assert b"will copy" not in cluster.tool(*addition)
        cluster.tool("do", "move-leader", "to=m0", "--yes", says="a new member would copy it")
        cluster.tool(*addition, says="will copy the data of the leader, m0")


def moved_mirror():
    """A mirror that has begun in a sound cluster takes no changes from a member that has lost writes since."""
    with Cluster(3, election=2000) as cluster, Cluster() as target:
        move_leader(cluster, 2)
        source = f"from={{endpoints: [{cluster.urls[0]}, {cluster.urls[1]}]}}"
        cluster.ctl("put", "copied/first", "x")
        process, output = target.follow(TOOL, "do", "mirror", source, "prefix=copied/", "follow=10m", "--yes")
        eventually("the first key is copied", lambda: "copied/first" in keys_of(target.urls[0]))
        diverge(cluster, [1])
        # The client itself notices a member with a lower revision.
        overtake(cluster, 1, cluster.urls[2])
        kill(cluster.members[0])
        with repeating((lambda: call(cluster.urls[2], "kv/put", {"key": encoded("copied/later")}), 0.2)):
            eventually("the mirror ends", lambda: process.poll() is not None)
        said = " ".join((output.read_text() + output.with_suffix(".errors").read_text()).split())
        assert process.returncode == 1 and "now come from another member" in said, said
        assert "copied/later" not in keys_of(target.urls[0])


def mirror_within_a_side():
    """A mirror outlives the member of the majority that it reads from, also if its endpoints include the minority."""
    with Cluster(3, election=2000) as cluster, Cluster() as one, Cluster() as other:
        move_leader(cluster, 2)
        diverge(cluster, [0])
        for target, urls in (one, cluster.urls[1:]), (other, cluster.urls):
            source = f"from={{endpoints: [{', '.join(urls)}]}}"
            target.follow(TOOL, "do", "mirror", source, "prefix=copied/", "follow=10m", "--yes")

        def expect_copies(name):
            key = f"copied/{name}"
            with repeating((lambda: call(cluster.urls[2], "kv/put", {"key": encoded(key)}), 0.2)):
                eventually(f"{key} is copied", lambda: all(key in keys_of(c.urls[0]) for c in (one, other)), seconds=60)

        expect_copies("first")
        expect_copies("followed")
        kill(cluster.members[1])
        expect_copies("later")


def other_hash():
    """At equal revisions, check-hash names the member that differs, and its advice heals the cluster."""
    with OldCluster(3, election=2000) as cluster:
        cluster.ctl("put", "a", RIGHT.decode())
        write_keys(cluster)
        eventually("the value is on disk", lambda: RIGHT in (cluster.folder / "m1/member/snap/db").read_bytes())
        overwrite_on_disk(cluster, 1, RIGHT, WRONG)
        move_leader(cluster, 1)
        keys = keys_of(cluster.urls[0])
        cluster.tool("do", "check-hash", code=1, says="the data of m1 differs")
        assert [words[1] for words in heal(cluster, "do check-hash")] == ["move-leader", "replace-member"]
        assert [keys_of(url) for url in cluster.urls] == [keys] * 3


def silent_authority():
    """Members that have restarted with an expired CA make no handshake, so only the client's file shows the cause."""
    with SecuredCluster() as cluster:
        cluster.expire_authority()
        for process in cluster.members.values():
            kill(process)
        for number in range(3):
            cluster.start(number)

        def names_authority():
            return "ca.pem expired on" in " ".join(paste(cluster, ["health"], None)[1].split())

        eventually("health names the CA", names_authority)


def lost_log():
    """An only member without its write-ahead log takes no writes. Its host offers its own data, with every key."""
    cluster = Cluster()
    cluster.log = cluster.folder / "log"
    with cluster:
        # The new log must stay shorter than the one that the database has applied.
        for _ in range(300):
            call(cluster.urls[0], "kv/put", {"key": encoded("filler")})
        write_keys(cluster)
        cluster.members[0].terminate()
        cluster.members[0].wait()
        shutil.rmtree(cluster.folder / "m0/member/wal")
        cluster.start(0)
        eventually("it has a new log", lambda: list(cluster.folder.glob("m0/member/wal/*.wal")))
        finding = diagnose_host(cluster, 0)
        assert "restore its own data" in finding["now"], finding
        kill(cluster.members[0])
        # From 3.6 on, the member hangs, and the advice has the whole command. Before that, it still serves reads.
        offered = re.search(r"^etcd-playbook (snapshot restore .*)", finding["now"], re.MULTILINE)
        own = f"snapshot restore m0 --data-dir m0.restored --name m0 --initial-cluster m0={cluster.peers['m0']}"
        cluster.tool(*shlex.split(offered[1] if offered else own))
        shutil.rmtree(cluster.folder / "m0")
        (cluster.folder / "m0.restored").rename(cluster.folder / "m0")
        cluster.start(0)
        assert count_keys(cluster, cluster.urls[0]) == KEYS


def no_new_client():
    """A member that has run out of file descriptors still takes part in raft. Its own host finds it."""
    with Cluster(3, election=3000) as cluster:
        move_leader(cluster, 0)
        write_keys(cluster)
        resource.prlimit(cluster.members[1].pid, resource.RLIMIT_NOFILE, (3, 3))
        words = shlex.join(cluster.members[1].args[3:])
        (cluster.folder / "etcd.service").write_text(f"[Service]\nExecStart={words}\n")
        report = cluster.tool("diagnose", "--etcd-config=etcd.service", "--format=json", code=1)
        [finding] = json.loads(report)["findings"]
        assert finding["problem"] == "m1 runs, but accepts no new client", finding


class SmallCluster(Cluster):
    def flags(self, _name):
        return {"quota-backend-bytes": 16 << 20}


def long_history():
    """Checks mention a compaction while there is still time for it, and no longer after it."""
    with SmallCluster() as cluster:
        while int(status_of(cluster.urls[0])["dbSizeInUse"]) < 0.63 * (16 << 20):
            call(cluster.urls[0], "kv/put", {"key": encoded("a"), "value": encoded("x" * 100_000)})
            call(cluster.urls[0], "maintenance/hash", {})
        cluster.tool("health", says="compact the history")
        findings = json.loads(cluster.run(TOOL, "diagnose", "--format=json").stdout)["findings"]
        assert [one["severity"] for one in findings if "compact the history" in one["now"]] == ["note"], findings
        cluster.ctl("compact", "--physical", str(cluster.revision()))
        assert b"compact the history" not in cluster.tool("health")
