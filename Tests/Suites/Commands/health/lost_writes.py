"""Members that have lost writes without an alarm, and sound clusters that must never be taken for such."""

import contextlib
import http.client
import json
import random
import re
import signal
import socket
import struct
import threading
import time

from launcher import ETCDCTL, call_gateway, encoded, eventually, free_port, kill
from world import TOOL, Cluster

KEYS = 20
LOST = 8


def call(url, path, request):
    """One call of the JSON gateway, which is much cheaper than a start of etcdctl."""
    return call_gateway(url, path, request, timeout=10)


def write_keys(cluster):
    for number in range(KEYS):
        put = ETCDCTL, "put", f"kept/{number}", f"value-{number:04}"
        eventually("the key is written", lambda put=put: cluster.run(*put).returncode == 0)


def count_keys(cluster, url, *flags):
    """How many of those keys this member serves."""
    get = ETCDCTL, "get", "kept/", "--prefix", "--keys-only", "--endpoints", url, *flags
    ended = eventually("the member serves", lambda: (ended := cluster.run(*get)).returncode == 0 and ended)
    return len(ended.stdout.split())


def skip_entries(cluster, number, count):
    """Moves the consistent index of a stopped member ahead of its data, as a crash of etcd 3.5.0 to 3.5.2 could."""
    with open(cluster.folder / f"m{number}/member/snap/db", "r+b") as file:
        for found in re.finditer(b"consistent_index(.{8})", file.read(), re.DOTALL):
            file.seek(found.start(1))
            file.write(struct.pack(">Q", struct.unpack(">Q", found[1])[0] + count))


def stop_after_write(cluster, number):
    """Stops a member whose consistent index is at a write. etcd 3.4 stores that index only with a write."""
    url = cluster.urls[number]
    eventually("the member writes", lambda: call(url, "kv/put", {"key": encoded("mark"), "value": ""}))
    cluster.members[number].terminate()
    cluster.members[number].wait()


def lose_writes(cluster, number):
    """Writes the keys, of which this member misses some."""
    stop_after_write(cluster, number)
    # A stop can add entries for a new leader, which are no writes.
    skip_entries(cluster, number, LOST + 4)
    write_keys(cluster)
    cluster.start(number)
    assert 0 < count_keys(cluster, cluster.urls[number]) < KEYS


def keys_in(cluster, snapshot):
    exported = cluster.folder / "exported.json"
    exported.unlink(missing_ok=True)
    cluster.tool("snapshot", "export", str(snapshot), "--to", str(exported), "--prefix", "kept/")
    return exported.read_text().count("value-")


def move_leader(cluster, number):
    member = int(call(cluster.urls[number], "maintenance/status", {})["header"]["member_id"])
    eventually("it leads", lambda: cluster.run(ETCDCTL, "move-leader", f"{member:x}").returncode == 0)


def health(cluster):
    return json.loads(cluster.run(TOOL, "health", "--format=json").stdout)


def lost_writes():
    """Checks fail, other jobs continue, and a backup has all keys."""
    with Cluster(3, election=3000) as cluster:
        # Of two followers, a backup prefers the one with the lower ID.
        listed = sorted(cluster.read("member", "list")["members"], key=lambda member: member["ID"])
        victim, other, leader = (int(member["name"][1]) for member in listed)
        move_leader(cluster, leader)
        lose_writes(cluster, victim)
        says = f"m{victim} has lost writes"
        report = health(cluster)
        assert report["exitCode"] == 1 and report["divergence"]["members"] == [f"m{victim}"], report
        assert all(member["isHealthy"] for member in report["members"]), report
        for line in "do check-health", "do check-hash", f"health --endpoints {cluster.urls[other]}":
            cluster.tool(*line.split(), code=1, says="next: etcd-playbook run replace-member")
        diagnosis = json.loads(cluster.tool("diagnose", "--format=json", code=1))
        assert [one["members"] for one in diagnosis["findings"] if one["cause"] == "diverged"] == [[f"m{victim}"]]

        steps = "[{action: check-health}, {action: assert, with: {that: [cluster.healthy]}}, "
        steps += "{action: snapshot, with: {to: nightly.db}}]"
        (cluster.folder / "nightly.yaml").write_text(f"version: 2\nname: nightly\nsteps: {steps}\n")
        cluster.tool("run", "nightly.yaml", says=says)
        assert keys_in(cluster, "nightly.db") == KEYS
        cluster.tool("snapshot", "save", "named.db", f"from=m{victim}", says=says)
        assert keys_in(cluster, "named.db") < KEYS

        # The run lock has another revision on the victim, which must not keep a write from the other members.
        steps = "[{action: put, with: {key: new/a, value: a}}, {action: put, with: {key: new/b, value: b}}]"
        (cluster.folder / "write.yaml").write_text(f"version: 2\nname: write\nsteps: {steps}\n")
        cluster.tool("run", "write.yaml", "--endpoints", cluster.urls[victim])
        for url in cluster.urls:
            assert cluster.ctl("get", "new/", "--prefix", "--print-value-only", "--endpoints", url) == b"a\nb\n", url

        # Without the third member, no majority says which side is right.
        kill(cluster.members[other])
        assert health(cluster)["divergence"]["command"][:2] == ["snapshot", "save"]
        cluster.tool("snapshot", "save", "degraded.db", says="members hold different data")
        assert keys_in(cluster, "degraded.db") == KEYS


def minority_ahead():
    """If two members have lost the same writes, the third one has the only copy. A backup says how to save it."""
    with Cluster(3, election=3000) as cluster:
        move_leader(cluster, 0)
        cluster.ctl("put", "mark", "1")
        for number in 1, 2:
            count_keys(cluster, cluster.urls[number])
        for number in 1, 2:
            cluster.members[number].terminate()
            cluster.members[number].wait()
            skip_entries(cluster, number, LOST + 4)
        for number in 1, 2:
            cluster.start(number)
        write_keys(cluster)
        # The leader can take the writes before the restarted members serve clients.
        for number in 1, 2:
            count_keys(cluster, cluster.urls[number])
        for line in "health", "do check-hash":
            cluster.tool(*line.split(), code=1, says="next: etcd-playbook snapshot save")
        finding = health(cluster)["divergence"]
        assert all(f"m{number} has revision" in finding["figures"] for number in range(3)), finding
        cluster.tool(*finding["command"])
        assert keys_in(cluster, finding["command"][2]) == KEYS
        cluster.tool("snapshot", "save", "backup.db", says=" ".join(finding["command"]))
        assert keys_in(cluster, "backup.db") < KEYS

        # A higher revision does not outweigh a CORRUPT alarm.
        cluster.raise_alarm("CORRUPT", call(cluster.urls[0], "maintenance/status", {})["header"]["member_id"])
        kill(cluster.members[2])
        cluster.tool("snapshot", "save", "unaccused.db")
        assert keys_in(cluster, "unaccused.db") < KEYS


class Relay:
    """Passes each connection to one of some ports, after a delay for each piece. It may cut a connection."""

    def __init__(self, targets, chance):
        self.targets, self.chance = targets, chance
        self.delay = self.cuts = 0
        self.server = socket.create_server(("127.0.0.1", free_port()))
        self.url = f"http://127.0.0.1:{self.server.getsockname()[1]}"
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.connect, args=(self.server.accept()[0],), daemon=True).start()

    def connect(self, near):
        port = int(self.chance.choice(self.targets).split(":")[2])
        with contextlib.suppress(OSError), near, socket.create_connection(("127.0.0.1", port)) as far:
            threading.Thread(target=self.copy, args=(far, near), daemon=True).start()
            self.copy(near, far)

    def copy(self, source, target):
        with contextlib.suppress(OSError):
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while (data := source.recv(65536)) and self.chance.random() >= self.cuts:
                time.sleep(self.delay * self.chance.random())
                target.sendall(data)
        with contextlib.suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)


class TroubledCluster(Cluster):
    """Three members, with a relay in front of each client port and each peer port."""

    def __init__(self, chance):
        super().__init__(3)
        self.chance = chance
        self.listeners = dict(self.peers)
        self.links = [Relay([url], chance) for url in self.listeners.values()]
        self.fronts = [Relay([url], chance) for url in self.urls]
        self.peers = {name: link.url for name, link in zip(self.listeners, self.links, strict=True)}

    def __exit__(self, *_):
        for relay in self.links + self.fronts:
            relay.server.shutdown(socket.SHUT_RDWR)
            relay.server.close()
        super().__exit__()

    def flags(self, name):
        # A member that was away gets a snapshot from the leader.
        return {
            "listen-peer-urls": self.listeners[name], "advertise-client-urls": self.fronts[int(name[1])].url,
            "snapshot-count": 200}

    def write(self):
        """Entries that add one revision, for one key or for many, and entries that add none."""
        url, key = self.chance.choice(self.urls), encoded(f"k{self.chance.randrange(50)}")
        puts = [{"request_put": {"key": encoded(f"t{number}")}} for number in range(5)]
        path, request = self.chance.choice([
            *[("kv/put", {"key": key})] * 6, ("kv/txn", {"success": puts}), ("kv/deleterange", {"key": key}),
            ("lease/grant", {"TTL": 2})])
        response = call(url, path, request)
        if "ID" in response:
            call(url, "kv/put", {"key": key, "lease": response["ID"]})
        elif self.chance.random() < 0.01:
            call(url, "kv/compaction", {"revision": response["header"]["revision"]})

    def elect(self):
        member = call(self.chance.choice(self.urls), "maintenance/status", {})["header"]["member_id"]
        self.run(ETCDCTL, "move-leader", f"{int(member):x}")

    def restart(self):
        number = self.chance.randrange(3)
        kill(self.members[number])
        time.sleep(self.chance.random())
        # A member ends with the thread that has started it.
        self.start(number)
        time.sleep(2)

    def pause(self):
        process = self.members[self.chance.randrange(3)]
        process.send_signal(signal.SIGSTOP)
        time.sleep(2.5 * self.chance.random())
        process.send_signal(signal.SIGCONT)

    def slow_down(self):
        for relay in self.links + self.fronts:
            relay.delay = self.chance.choice([0, 0, 0.02, 0.1])

    def balance(self):
        for front in self.fronts:
            front.targets = self.urls
            front.cuts = 0.02


@contextlib.contextmanager
def repeating(*works):
    """Does each work again and again beside the block, with its pause in between."""
    is_over = threading.Event()

    def loop(work, pause):
        while not is_over.wait(pause):
            with contextlib.suppress(OSError, http.client.HTTPException):
                work()

    threads = [threading.Thread(target=loop, args=work) for work in works]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        is_over.set()
        for thread in threads:
            thread.join()


def revisions(first=0, seeds=5, runs=10):
    """`health` reports no difference on a sound cluster in any trouble, and finds a loss under steady writes."""
    compared = found = 0
    for seed in range(first, first + seeds):
        with TroubledCluster(random.Random(seed)) as cluster:
            troubles = [cluster.elect, cluster.restart, cluster.slow_down, cluster.pause, cluster.balance]
            trouble = troubles[seed % len(troubles)]
            print(f"seed {seed}: {trouble.__name__}", flush=True)
            fronts = ",".join(front.url for front in cluster.fronts)
            with repeating(*[(cluster.write, 0)] * 3, (trouble, 0.5)):
                for _ in range(runs):
                    report = json.loads(cluster.run(TOOL, "health", "--format=json", "--endpoints", fronts).stdout)
                    assert "divergence" not in report, report
                    compared += sum("raftIndex" in member for member in report["members"]) > 1
        with Cluster(3, election=3000) as cluster:
            victim = seed % 3
            lose_writes(cluster, victim)
            with repeating((lambda cluster=cluster: call(cluster.urls[0], "kv/put", {"key": encoded("k")}), 0.05)):
                # A run that a busy machine has delayed may prove nothing, but no run may blame another member.
                named = [health(cluster).get("divergence", {}).get("members") for _ in range(5)]
            assert [f"m{victim}"] in named and all(one in (None, [f"m{victim}"]) for one in named), named
            found += 5 - named.count(None)
    assert compared, "no run has reached two members"
    print(f"no difference in {seeds * runs} runs, of which {compared} reached two members or more")
    print(f"{found} of {5 * seeds} runs found the planted loss")
