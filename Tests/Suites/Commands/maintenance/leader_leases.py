"""Whether the leader hands over before it is defragmented, and what the plan says about the leases of applications."""

import contextlib
import http.client
import json
import select
import socket
import socketserver
import threading
from concurrent.futures import ThreadPoolExecutor

from launcher import ETCDCTL, eventually, free_port, launch, member_flags
from maintenance.defragmentation import REWRITE, Tuned
from world import TOOL

PLAYBOOK = "rolling-defragmentation", "--set", "min_reclaim=0B"
WARNING = "A client can lose its lease"


def said(cluster, *words):
    return " ".join(cluster.tool(*words).decode().split())


def moves(cluster, *words, says=""):
    leader = cluster.leader()
    cluster.tool(*words, says=says)
    return cluster.leader() != leader


def application_leases():
    """The granted time and the keys of a lease decide. Each lease here would outlast the expected block by far."""
    with Tuned(3, {"unsafe-no-fsync": "true"}) as cluster:
        job = *PLAYBOOK, "--set", "member_timeout=1h"
        cluster.lease(3000)
        # Without a follower's time, even a lease without keys is a reason to hand over.
        assert moves(cluster, *REWRITE, f"members={cluster.leader()}", says="because a lease could end")
        cluster.lease(3600, "as-long-as-the-timeout")
        assert "can lose" not in said(cluster, "plan", *job, "--out", "calm.plan")
        assert WARNING not in said(cluster, "plan", *job, "--set", "order=keep-leader")
        assert not moves(cluster, "run", *job)

        cluster.lease(3599, "primary")
        assert moves(cluster, "run", "calm.plan", says="a lease of 3599s is in use")
        plan = said(cluster, "plan", *job)
        assert "hands over, because a lease of 3599s" in plan and WARNING not in plan, plan

        kept = *job, "--set", "order=keep-leader"
        cluster.tool("plan", *kept, says=WARNING)
        assert not moves(cluster, "run", *kept, says=WARNING)
        line = "defrag", "--cluster", "min-reclaim=0B", "member-timeout=1h"
        assert not moves(cluster, *line, "order=keep-leader", says="because order is keep-leader")


def hidden_leases():
    """A user who may not read the keys of a lease gets the safe answer."""
    with Tuned(3) as cluster:
        cluster.lease(3000, "app/primary")
        for line in (
            "user add root:secret", "user grant-role root root", "user add reader:secret", "role add reader",
            "role grant-permission reader read --prefix other/", "user grant-role reader reader", "auth enable",
        ):
            cluster.ctl(*line.split())
        job = *REWRITE, "member-timeout=1h", "--user", "reader:secret", "--dry-run"
        cluster.tool(*job, says="hands over, because")
        cluster.tool(*job, "order=keep-leader", says=WARNING)


def only_leader():
    """Nobody can take over, so the plan warns: also if a compaction must come first, or if leases were not read."""
    with Tuned(1, {"unsafe-no-fsync": "true"}) as cluster:
        job = *REWRITE, "allow-downtime=true", "member-timeout=1h"
        cluster.fill([0] * 8)
        steps = [
            {"action": "compact", "with": {"keep-revisions": 1}},
            {"action": "defragment", "with": {"allow-downtime": True, "member-timeout": "1h", "min-reclaim": "4MB"}},
        ]
        (cluster.folder / "p.yaml").write_text(json.dumps({"version": 2, "name": "p", "steps": steps}))
        cluster.lease(3000)
        assert WARNING not in said(cluster, *job, "--dry-run") + said(cluster, "plan", "p.yaml") + said(cluster, *job)

        lease = cluster.lease(3000, "primary")
        for line in (*job, "--dry-run"), ("plan", "p.yaml"), job:
            cluster.tool(*line, says=f"the shortest lease lasts 3000s. {WARNING}")
        cluster.ctl("lease", "revoke", lease)
        for _ in range(1001):
            cluster.post("lease/grant", {"TTL": 7200})
        cluster.tool(*job, "--dry-run", says=f"too many to check. {WARNING}")


class SnapshotGate(socketserver.ThreadingTCPServer):
    """A relay in front of a peer port. It holds raft's snapshots until `opened` is set."""

    daemon_threads = True

    def __init__(self):
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.url = f"http://127.0.0.1:{self.server_address[1]}"
        self.target = free_port()
        self.holds = threading.Event()
        self.opened = threading.Event()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, sender, _address):
        with contextlib.suppress(ConnectionError), socket.create_connection(("127.0.0.1", self.target)) as member:
            while True:
                source = select.select([sender, member], [], [])[0][0]
                data = source.recv(65536)
                if not data:
                    return
                if data.startswith(b"POST /raft/snapshot"):
                    self.holds.set()
                    self.opened.wait()
                (member if source is sender else sender).sendall(data)


def write_often(url, count):
    with contextlib.closing(http.client.HTTPConnection(url.removeprefix("http://"))) as server:
        for _ in range(count):
            server.request("POST", "/v3/kv/put", '{"key": "eA=="}')
            server.getresponse().read()


def raft_snapshot():
    """The run waits for the snapshot that a learner receives. If it cannot wait, the leader hands over."""
    gate = SnapshotGate()
    with Tuned(3, {"snapshot-count": 100, "unsafe-no-fsync": "true"}) as cluster, ThreadPoolExecutor(8) as pool:
        cluster.fill(range(20))
        # The leader sends its log instead, as long as it has all of it. It keeps 5,000 entries.
        list(pool.map(write_often, cluster.urls[:1] * 8, [660] * 8))
        assert "snapshot" not in said(cluster, *REWRITE, "--dry-run")
        adding = ETCDCTL, "member", "add", "new", "--learner", "--peer-urls", gate.url
        eventually("etcd accepts the learner", lambda: cluster.run(*adding).returncode == 0)
        client = f"http://127.0.0.1:{free_port()}"
        peers = cluster.peers | {"new": gate.url}
        flags = member_flags("new", cluster.folder / "new", client, gate.url, peers, "existing")
        cluster.followers.append(launch(flags | {"listen-peer-urls": f"http://127.0.0.1:{gate.target}"}))
        eventually("the leader sends its database", gate.holds.is_set)

        leader = cluster.leader()
        cluster.tool(*REWRITE, "--dry-run", says=f"{leader} is sending a snapshot to another member")
        run, output = cluster.follow(TOOL, *REWRITE, "--progress", "plain")
        errors = output.with_suffix(".errors")
        eventually("the run waits", lambda: "sending a snapshot to another member" in errors.read_text())
        assert cluster.count("starting defragment") == 2
        cluster.raise_alarm("NOSPACE", cluster.statuses()[0]["leader"])
        eventually("each rewrite has begun", lambda: cluster.count("starting defragment") == 3)
        gate.opened.set()
        assert run.wait(200) == 0 and cluster.leader() != leader, output.read_text() + errors.read_text()
        assert "until another member has received that snapshot" in " ".join(output.read_text().split())
        eventually("the plan sees no snapshot", lambda: "snapshot" not in said(cluster, *REWRITE, "--dry-run"))
