#!/usr/bin/env python3
"""Repairs real members behind a stand-in for kubectl. The judge is the list of acknowledged writes.

    stand_in_pods.py COMMAND TRIAL...

This process plays the API server and the kubelets. pod_rebuilds.py has the trials with real ones.
"""

import contextlib
import json
import os
import queue
import shlex
import shutil
import socket
import socketserver
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
from pathlib import Path

from launcher import encoded, eventually, free_port, kill, launch, member_flags

PODS = [f"etcd-{number}" for number in range(3)]
PORTS = {pod: free_port() for pod in PODS}
PEERS = {pod: f"http://127.0.0.1:{free_port()}" for pod in PODS}
# It sends its arguments, and runs the line that it gets back.
KUBECTL = r"""#!/bin/bash
exec 3<>/dev/tcp/127.0.0.1/PORT
printf '%s\n' "$@" END >&3
IFS= read -r -d '' reply <&3
eval "$reply"
"""
running, temporary, written, calls, requests = {}, {}, set(), [], queue.Queue()
denied, hooks, labelled = set(), {}, {}


def manifest():
    """The volume of a pod is a directory that its commands have open."""
    members = ",".join(f"{pod}={url}" for pod, url in PEERS.items())
    container = {
        "name": "etcd", "image": "with-shell", "command": ["etcd", "--data-dir=/dev/fd/7/data"],
        "env": [{"name": "ETCD_INITIAL_CLUSTER", "value": members}],
        "volumeMounts": [{"name": "data", "mountPath": "/dev/fd/7"}]}
    return {"metadata": {"annotations": {}}, "spec": {
        "replicas": 3, "volumeClaimTemplates": [{"metadata": {"name": "data"}}],
        "template": {"spec": {"securityContext": {"fsGroup": 1001, "runAsNonRoot": True}, "containers": [container]}}}}


def scale(replicas):
    stateful_set["spec"]["replicas"] = replicas
    for pod in PODS:
        if not replicas:
            kill(running.pop(pod, None))
        elif pod not in running:
            # As Bitnami's entry script does.
            if (base / pod / "member_removal.log").exists():
                shutil.rmtree(base / pod / "data")
            flags = member_flags(pod, base / pod / "data", f"http://127.0.0.1:{PORTS[pod]}", PEERS[pod], PEERS)
            running[pod] = launch(flags | {"election-timeout": "1000"})


def described(pod):
    runs = temporary[pod] == "with-shell" if pod in temporary else running[pod].poll() is None
    status = {"name": "etcd", "state": {"running": {}} if runs else {"terminated": {"exitCode": 128}}}
    conditions = [{"type": "Ready", "status": str(runs and "ready" not in denied)}]
    return {"metadata": {"name": pod}, "status": {
        "phase": "Running", "conditions": conditions, "containerStatuses": [status]}}


def answer(words):
    def printed(value):
        return "echo " + shlex.quote(json.dumps(value))

    match words:
        case ["get", "statefulset", *_]:
            return printed(stateful_set)
        case ["get", "pod", *names, "--ignore-not-found", "-o", "json"]:
            return printed({"items": [described(pod) for pod in names if pod in running | temporary]})
        case ["get", "pod", pod, *_]:
            return f"printf node-of-{pod}" if pod in running else ""
        case ["wait", *_]:
            return "sleep 1; exit 1" if "ready" in denied else ""
        case ["auth", "can-i", verb, *_]:
            return f"exit {int(verb in denied)}"
        case ["run", name, *_, labels, overrides]:
            spec, pod = json.loads(overrides.split("=", 1)[1])["spec"], name.removesuffix("-rebuild")
            assert name not in temporary and spec["nodeName"] == (f"node-of-{pod}" if pod in running else None)
            assert spec["volumes"][0]["persistentVolumeClaim"]["claimName"] == f"data-{pod}"
            assert spec["securityContext"] == stateful_set["spec"]["template"]["spec"]["securityContext"]
            temporary[name] = spec["containers"][0]["image"]
            labelled[name] = set(labels.split("=", 1)[1].split(","))
        case ["delete", "pod", "-l", labels]:
            for name in [name for name in temporary if labelled[name] >= set(labels.split(","))]:
                del temporary[name]
        case ["delete", "pod", *_, "--wait=false"]:
            assert not running
        case ["logs", *_]:
            return "exit 1" if "logs" in denied else "echo ROOT_PASSWORD=hunter2; echo the Service has no address"
        case ["delete", "pod", pod]:
            # As Bitnami's entry script does for an empty volume.
            old, = (one for one in call(PODS[0], "list", "cluster/member")["members"] if PEERS[pod] in one["peerURLs"])
            call(PODS[0], "remove", "cluster/member", ID=old["ID"])
            call(PODS[0], "add", "cluster/member", peerURLs=[PEERS[pod]])
            shutil.rmtree(base / pod / "data")
            client = f"http://127.0.0.1:{PORTS[pod]}"
            running[pod] = launch(member_flags(pod, base / pod / "data", client, PEERS[pod], PEERS, "existing"))
        case ["patch", *_, text]:
            patch = json.loads(text)
            notes = patch["metadata"]["annotations"]
            stateful_set["metadata"]["annotations"] = {name: value for name, value in notes.items() if value}
            assert not (temporary and patch["spec"]["replicas"]), "the volumes are still attached"
            scale(patch["spec"]["replicas"])
        case ["exec", "-i", name, "-c", "etcd", "--", *command] if name in temporary:
            return f"exec 7<{base / name.removesuffix('-rebuild')} && exec {shlex.join(command)}"
        case _:
            return "exit 1"
    return ""


def relay(source, target):
    with contextlib.suppress(OSError):
        while data := source.recv(65536):
            target.sendall(data)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_WR)


class Kubectl(socketserver.StreamRequestHandler):
    def handle(self):
        words = []
        while (line := self.rfile.readline().decode().rstrip("\n")) not in ("END", ""):
            words.append(line)
        words, reply = words[4:], queue.Queue()
        with contextlib.suppress(OSError):
            if words[:1] == ["port-forward"]:
                self.forward(words[-2].removeprefix("pod/"), int(words[-1].split(":")[0]))
            elif words:
                requests.put((words, reply))
                self.wfile.write(reply.get().encode())

    def forward(self, pod, port):
        """Ends when the pod refuses a connection, as kubectl does."""
        if pod not in running or "forward" in denied:
            return
        with socket.create_server(("127.0.0.1", port)) as server:
            while near := server.accept()[0]:
                far = socket.create_connection(("127.0.0.1", PORTS[pod]))
                for ends in (near, far), (far, near):
                    threading.Thread(target=relay, args=ends, daemon=True).start()


def tool(line, code=0, *phrases):
    """Serves kubectl while the command runs. A hook is called after the first request that has its text."""
    calls.clear()
    variables = {"PATH": f"{base}:{os.environ['PATH']}", "HOME": str(base), "TMPDIR": str(base)}
    with open(base / "output", "w") as file:
        process = subprocess.Popen(
            [sys.argv[1], *line.split(), *([] if line == "resume" else ["--statefulset", "test/shop/etcd"])],
            cwd=base, env=variables, stdin=subprocess.DEVNULL, stdout=file, stderr=file)
    try:
        while process.poll() is None or not requests.empty():
            with contextlib.suppress(queue.Empty):
                words, reply = requests.get(timeout=0.05)
                calls.append(" ".join(words))
                response = answer(words) if process.poll() is None else "exit 1"
                for text in [text for text in hooks if text in calls[-1]]:
                    hooks.pop(text)(process)
                reply.put(response)
    finally:
        kill(process)
    output = (base / "output").read_text()
    assert process.returncode == code and all(one in " ".join(output.split()) for one in phrases), (line, output)
    assert code < 0 or "another rebuild" in output or not temporary, output


def rebuild(arguments, *expected):
    tool(f"do rebuild {arguments} --confirm rebuild", *expected)


def call(pod, name, service="kv", **body):
    url, opener = f"http://127.0.0.1:{PORTS[pod]}/v3/{service}/{name}", urllib.request.build_opener(NO_PROXY)
    return eventually(f"{pod} responds", lambda: json.load(opener.open(url, json.dumps(body).encode(), timeout=3)))


def write():
    written.add(key := encoded(f"key-{len(written)}"))
    call(PODS[0], "put", key=key)


def judge():
    assert stateful_set == manifest(), stateful_set
    for pod in PODS:
        assert {pair["key"] for pair in call(pod, "range", key="AA==", range_end="AA==")["kvs"]} == written


def lose_quorum():
    write()
    for pod in PODS[1:]:
        kill(running[pod])
        shutil.rmtree(base / pod / "data")


def refusals():
    def unchanged(arguments, *expected, verbs=("run", "patch", "delete")):
        rebuild("from=backup.db go-back=true " + arguments, *expected)
        assert not any(line.startswith(verbs) for line in calls), calls

    tool("snapshot save backup.db")
    unchanged("--dry-run", 0, "temporary pods etcd-0-rebuild", "to 0 replicas", "back to 3")
    unchanged("image=distroless", 3, "image=debian", verbs="patch")
    denied.add("patch")
    unchanged("", 77, "patch statefulsets/etcd")
    denied.clear()
    for change, phrase in [
        ({"persistentVolumeClaimRetentionPolicy": {"whenScaled": "Delete"}}, "would delete its volumes"),
        ({"volumeClaimTemplates": []}, "one persistent volume"), ({"replicas": 2}, "do not match the pods"),
    ]:
        stateful_set["spec"] |= change
        unchanged("", 3, phrase)
        stateful_set.update(manifest())
    container = stateful_set["spec"]["template"]["spec"]["containers"][0]
    del container["command"]
    container["env"] += [
        {"name": "ETCD_DATA_DIR", "value": "/dev/fd/7/data"}, {"name": "ETCD_DISASTER_RECOVERY", "value": "yes"}]
    unchanged("", 3, "the chart's own snapshot")
    stateful_set.update(manifest())


def failing_pod():
    call(PODS[2], "range", key="AA==")
    kill(running[PODS[2]])
    write()
    tool("health", 1, "exited with code 128")
    tool("diagnose", 1, "ROOT_PASSWORD=***", "the Service has no address", "logs etcd-2")
    replace = (f"run replace-member --allow-command --confirm replace-member --set failed=etcd-2 --set name=etcd-2 "
               f"--set peer_url={PEERS['etcd-2']} --set command=kubectl,--context,test,-n,shop,delete,pod,etcd-2")
    tool(replace, 3, "could not join")
    assert len(call(PODS[0], "list", "cluster/member")["members"]) == 3
    template = stateful_set["spec"]["template"]
    container = template["spec"]["containers"][0]
    del container["command"]
    container["env"] += [
        {"name": "ETCD_ON_K8S", "value": "yes"}, {"name": "ETCD_INITIAL_CLUSTER_STATE", "value": "new"}]
    template["metadata"] = {"labels": {"helm.sh/chart": "etcd-8.12.0"}}
    tool(replace, 3, "could not join")
    container["image"] = "bitnami/etcd:3.6.4"
    tool(replace + " --dry-run", 0, "may not join")
    container["image"] = "bitnami/etcd:3.5.17"
    template["metadata"] = {"labels": {"helm.sh/chart": "etcd-12.0.20"}}
    tool(replace, 0, "added itself")
    stateful_set.update(manifest())


def late_pods():
    """The pods start after their forwards have failed, and before the tool reads their state."""
    denied.add("forward")
    tool("member list", 69, "no endpoint can be reached")
    hooks["get pod"] = lambda _: denied.clear()
    tool("member list", 0, "etcd-2")


def only_copy():
    """etcd-0 runs as a cluster of its own for a while."""
    scale(0)
    pod, client = PODS[0], f"http://127.0.0.1:{PORTS[PODS[0]]}"
    running[pod] = launch(member_flags(pod, base / "alone", client, PEERS[pod], {pod: PEERS[pod]}))
    call(pod, "put", key=encoded("only"))
    stateful_set["spec"]["replicas"] = 1
    stateful_set["spec"]["volumeClaimTemplates"] = []
    stateful_set["spec"]["template"]["spec"]["volumes"] = [{"name": "data", "emptyDir": {}}]
    tool("do restart allow-downtime=true", 3, "would erase all keys")
    kill(running[PODS[0]])
    denied.add("logs")
    tool("diagnose", 69, "exited with code 128", "Not checked: the log of etcd-0")
    denied.clear()
    running.clear()
    stateful_set.update(manifest())
    scale(3)


def lost_quorum():
    lose_quorum()
    (base / PODS[0] / "member_removal.log").touch()
    hooks['"replicas":0'] = kill
    rebuild("", -9)
    tool("resume", 0, "uses the data of etcd-0", "proven on etcd-0, etcd-1, etcd-2")
    assert list(base.glob("etcd-0/member.before-*/snap/db"))


def restore():
    tool("snapshot save rollback.db")
    call(PODS[0], "put", key=encoded("unwanted"))
    tool("do rebuild from=rollback.db go-back=true", 3, "sources:", "--confirm rebuild")
    rebuild("from=rollback.db go-back=true", 0, "proven on")


def not_ready():
    tool("snapshot save unready.db")
    denied.add("ready")
    rebuild("from=unready.db go-back=true member-timeout=20s", 1, "did not become ready")
    denied.clear()
    tool("resume", 0, "proven on")


def controller():
    """It scales the pods up while the data is copied. They stay pending, so no lock of etcd shows them."""
    lose_quorum()
    hooks["-- send"] = lambda _: stateful_set["spec"].update(replicas=3)
    rebuild("", 5, "was scaled up again")
    assert not any(line.endswith("install") for line in calls)
    tool("resume")


def second_run():
    """It leaves the pods of the first run alone."""
    lose_quorum()
    hooks["-- send"] = kill
    rebuild("", -9)
    journals = set(base.glob(".local/state/etcd-playbook/runs/*"))
    time.sleep(1)
    rebuild("", 3, "pods of another rebuild", "delete pod -l")
    assert len(temporary) == 3
    for journal in set(base.glob(".local/state/etcd-playbook/runs/*")) - journals:
        journal.unlink()
    tool("resume", 0, "proven on")


def served_since():
    """The tool is killed before the volumes get their note, and the operator starts the old cluster again."""
    tool("snapshot save served.db")
    hooks['"replicas":0'] = kill
    rebuild("from=served.db go-back=true", -9)
    stateful_set.update(manifest())
    scale(3)
    write()
    tool("resume", 4, "has served since")


def emptied_afterwards():
    """A volume loses the new data. The other members keep serving."""
    lose_quorum()
    hooks['"replicas":3'] = lambda _: kill(running[PODS[2]])
    rebuild("member-timeout=15s", 5, "the pod etcd-0 runs", "the pod etcd-2 is not ready")
    (base / PODS[2] / "data/member").rename(base / "lost")
    tool("resume", 5, "etcd-2")
    assert not any(line.startswith("patch") for line in calls), calls
    (base / "lost").rename(base / PODS[2] / "data/member")
    del running[PODS[2]]
    scale(3)


def kills():
    for phase in "-- stop", "-- send", "-- install", '"replicas":3':
        lose_quorum()
        hooks[phase] = kill
        rebuild("", -9)
        if started := dict(running):
            write()
        tool("resume", 0, "proven on")
        assert started in ({}, running)
        judge()


NO_PROXY = urllib.request.ProxyHandler({})
with tempfile.TemporaryDirectory() as folder:
    base, stateful_set = Path(folder), manifest()
    socketserver.ThreadingTCPServer.daemon_threads, socketserver.TCPServer.request_queue_size = True, 64
    api = socketserver.ThreadingTCPServer(("127.0.0.1", 0), Kubectl)
    threading.Thread(target=api.serve_forever, daemon=True).start()
    (base / "kubectl").write_text(KUBECTL.replace("PORT", str(api.server_address[1])))
    (base / "kubectl").chmod(0o755)
    try:
        scale(3)
        write()
        for trial in sys.argv[2:]:
            globals()[trial]()
            judge()
            print(trial, "passed", flush=True)
    finally:
        scale(0)
