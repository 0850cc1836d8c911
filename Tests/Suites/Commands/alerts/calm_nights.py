"""The playbooks that people schedule must be silent on a sound cluster, whatever way leads to it."""

import contextlib
import http.client
import json
import random
import subprocess
import threading

from alerts.nights import Receiver, Secured, night, put_keys
from launcher import ETCD, ETCDCTL, call_gateway, client_tls, encoded, eventually, free_port, kill, spawn
from maintenance.defragmentation import Tuned

SHAPES = "three", "tls", "one"
CIRCUMSTANCES = "heavy writes", "rolling restart", "forwarded port", "narrow user", "short-lived certificate"


class Roomy(Secured):
    def flags(self, name):
        return super().flags(name) | {"quota-backend-bytes": 1 << 30}


class Hidden(Tuned):
    """Its members advertise addresses at which this host finds nobody, as behind a forwarded port."""

    def flags(self, _name):
        return {"advertise-client-urls": f"http://127.0.0.1:{free_port()}"}


@contextlib.contextmanager
def writing(cluster):
    """Three clients write as fast as they can."""
    tls = None
    if "ETCDCTL_CACERT" in cluster.env:
        tls = client_tls(*(cluster.env[f"ETCDCTL_{name}"] for name in ("CACERT", "CERT", "KEY")))
    is_over, written = threading.Event(), []

    def write(url):
        puts = [{"request_put": {"key": encoded(f"busy/{n}"), "value": encoded("x" * 100)}} for n in range(20)]
        while not is_over.is_set():
            with contextlib.suppress(OSError, http.client.HTTPException):
                written.append(call_gateway(url, "kv/txn", {"success": puts}, tls=tls, timeout=5)["header"])

    writers = [threading.Thread(target=write, args=[url]) for url in (cluster.urls * 3)[:3]]
    for writer in writers:
        writer.start()
    try:
        yield
    finally:
        is_over.set()
        for writer in writers:
            writer.join()
    assert written


def restart_each(cluster):
    for number, url in enumerate(cluster.urls):
        cluster.members[number].terminate()
        cluster.members[number].wait()
        cluster.start(number)
        eventually("it serves", lambda url=url: cluster.run(ETCDCTL, "get", "x", "--endpoints", url).returncode == 0)


@contextlib.contextmanager
def forwarded(cluster, url):
    port = free_port()
    listen = f"TCP-LISTEN:{port},bind=127.0.0.1,reuseaddr,fork"
    forward = spawn(["socat", listen, f"TCP:{url.partition('://')[2]}"], stderr=subprocess.DEVNULL)
    cluster.env["ETCDCTL_ENDPOINTS"] = f"{url.partition('://')[0]}://127.0.0.1:{port}"
    try:
        cluster.wait()
        yield
    finally:
        kill(forward)


def add_narrow_user(cluster):
    for line in (
        "user add root:Xr7pQ2mz", "user grant-role root root", "user add reader:Kd93hTw5", "role add reader",
        "role grant-permission reader read --prefix app/", "user grant-role reader reader", "auth enable",
    ):
        cluster.ctl(*line.split())


def jobs(cluster, circumstance):
    """The commands that this cluster's operator could schedule."""
    voters = f"voters={len(cluster.urls)}"
    if circumstance == "narrow user":
        return [["do", "check-health", "--user", "reader:Kd93hTw5"], ["run", "backup", "--user", "root:Xr7pQ2mz"]]
    backup = ["run", "backup", "--set", "keep=1"]
    if circumstance == "forwarded port" and len(cluster.urls) > 1:
        return [backup, ["do", "check-health", voters], backup]
    downtime = f"allow_downtime={str(len(cluster.urls) == 1).lower()}"
    all_jobs = [
        backup,
        ["run", "health-check", "--set", voters],
        ["run", "rolling-defragmentation", "--set", "min_reclaim=0B", "--set", downtime],
    ]
    if "ETCDCTL_CACERT" in cluster.env and circumstance != "short-lived certificate":
        all_jobs.append(["run", "kubeadm-weekly", "--set", "backups=weekly", "--set", "min_reclaim=0B"])
    return all_jobs


def calm_nights(first=0, count=15):
    for seed in range(first, first + count):
        rng = random.Random(seed)
        # Fifteen seeds in a row have each pair once.
        shape, circumstance = SHAPES[seed % len(SHAPES)], CIRCUMSTANCES[seed % len(CIRCUMSTANCES)]
        members = 1 if shape == "one" else 3
        kind = Hidden if circumstance == "forwarded port" else Tuned
        with contextlib.ExitStack() as stack:
            is_secured = shape == "tls" or circumstance == "short-lived certificate"
            cluster = stack.enter_context(Roomy() if is_secured else kind(members))
            receiver = stack.enter_context(Receiver())
            put_keys(cluster, rng.choice((125, 1500)))
            if circumstance == "heavy writes":
                stack.enter_context(writing(cluster))
            elif circumstance == "forwarded port":
                stack.enter_context(forwarded(cluster, rng.choice(cluster.urls)))
            elif circumstance == "narrow user":
                add_narrow_user(cluster)
            elif circumstance == "short-lived certificate":
                cluster.issue(rng.randrange(3), days_used=rng.uniform(0.1, 4), days_left=2)
            chosen = jobs(cluster, circumstance)
            rng.shuffle(chosen)
            if circumstance == "rolling restart":
                restart_each(cluster)
            for words in chosen:
                expect_silence(cluster, receiver, words, (seed, shape, circumstance))
            if circumstance == "rolling restart":
                cluster.tool("init", "rehearse-backup")
                rehearsal = ["rehearse", "rehearse-backup.yaml", "--snapshot", "backups", "--members", "1"]
                expect_silence(cluster, receiver, [*rehearsal, "--etcd", ETCD], (seed, shape, circumstance))


def expect_silence(cluster, receiver, words, situation):
    notifies = words[1] not in ("check-health", "health-check")
    inputs = ["--set", f"notify={receiver.url}/hook", "--set", f"heartbeat={receiver.url}/beat"] if notifies else []
    ended = night(cluster, receiver, *words, *inputs, "--quiet", "--report", "json=report.json")
    report = json.loads((cluster.folder / "report.json").read_text())
    assert ended.code == 0 and ended.is_silent and report["attention"] == [], (situation, words, ended)
    assert ended.beats == (["/beat"] if notifies else []), (situation, words, ended)
