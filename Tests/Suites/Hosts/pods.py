#!/usr/bin/env python3
"""The trials of `scripts/test/test-hosts.sh pods`: docs/tasks/statefulset.md on a StatefulSet whose image has no
shell, and docs/tasks/chart.md.

Arguments are prefixes of names. The trials share the StatefulSet, so the first failure ends the run.
"""

import contextlib
import functools
import json
import re
import statistics
import sys
import time

import charts
from pod_rebuilds import Rebuilds

from hosts import MEMBERS, block, each, eventually, expect, install_package, on, write

PAGE, PODS, SERVICE = "statefulset.md", "--statefulset shop/etcd", "10.96.0.50"
DOMAIN = "etcd-headless.shop.svc.cluster.local"
LABELS = {"app": "etcd"}
PLAYBOOKS = "/usr/share/etcd-playbook/playbooks"
FORWARD = "'^kubectl .*port-forward'"
IDENTITIES = "kubectl -n shop get pods -o 'jsonpath={.items[*].metadata.uid}'"
LOGIN = " ".join(f"ETCD_{name}_PASSWORD=the-secret-of-{name}" for name in ("ROOT", "ORDERS", "REPORTS"))
READY = "[ $(kubectl -n shop get statefulset etcd -o jsonpath={.status.readyReplicas}) = 3 ]"


def apply(kind, name, version="v1", **fields):
    head = {"apiVersion": version, "kind": kind, "metadata": {"name": name}}
    write("m1", "object.json", json.dumps(head | fields))
    on("m1", "kubectl -n shop apply -f object.json")


def volume(name, host):
    on(host, f"mkdir -p /data/{name}")
    node = {"key": "kubernetes.io/hostname", "operator": "In", "values": [f"node-{host}"]}
    apply("PersistentVolume", name, spec={
        "capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "local": {"path": f"/data/{name}"},
        "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [node]}]}}})


def set_up():
    install_package(["m1"])
    on("m1", "kubectl create namespace shop; kubectl taint node --all node-role.kubernetes.io/control-plane-")
    service = {"selector": LABELS, "ports": [{"port": 2379}]}
    apply("Service", "etcd", spec=service | {"clusterIP": SERVICE})
    apply("Service", "etcd-headless", spec=service | {"clusterIP": "None", "publishNotReadyAddresses": True})
    for host in MEMBERS:
        volume(host, host)
    stateful_set("http")
    eventually("m1", READY, 400)
    apply("ConfigMap", "etcd", data={"ETCD_INITIAL_CLUSTER_STATE": "existing"})


def stateful_set(scheme):
    """With https, the clients need certificates, too. The Secret "tls" has the files."""
    own = f"$(ETCD_NAME).{DOMAIN}"
    settings = {
        "DATA_DIR": "/volume/data", "ELECTION_TIMEOUT": "3000", "LISTEN_CLIENT_URLS": f"{scheme}://0.0.0.0:2379",
        "LISTEN_PEER_URLS": "http://0.0.0.0:2380", "INITIAL_ADVERTISE_PEER_URLS": f"http://{own}:2380",
        "ADVERTISE_CLIENT_URLS": f"{scheme}://{own}:2379,{scheme}://etcd.shop.svc.cluster.local:2379",
        "INITIAL_CLUSTER": ",".join(f"etcd-{n}=http://etcd-{n}.{DOMAIN}:2380" for n in range(3))}
    if scheme == "https":
        settings |= {"CERT_FILE": "/tls/pods.pem", "KEY_FILE": "/tls/pods.key", "TRUSTED_CA_FILE": "/tls/ca.pem",
                     "CLIENT_CERT_AUTH": "true"}
    container = {
        "name": "etcd", "image": "lab.test/etcd:lab", "command": ["etcd"],
        "env": [{"name": "ETCD_NAME", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}}]
        + [{"name": f"ETCD_{name}", "value": value} for name, value in settings.items()],
        "envFrom": [{"configMapRef": {"name": "etcd", "optional": True}}],
        "readinessProbe": {"tcpSocket": {"port": 2379}, "initialDelaySeconds": 30, "periodSeconds": 2},
        "volumeMounts": [{"name": "data", "mountPath": "/volume"}, {"name": "tls", "mountPath": "/tls"}]}
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    apply("StatefulSet", "etcd", "apps/v1", spec={
        "replicas": 3, "serviceName": "etcd-headless", "podManagementPolicy": "Parallel",
        "selector": {"matchLabels": LABELS}, "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": claim}],
        "template": {"metadata": {"labels": LABELS}, "spec": {
            "enableServiceLinks": False, "securityContext": {"runAsUser": 1001, "fsGroup": 1001},
            "volumes": [{"name": "tls", "secret": {"secretName": "tls", "optional": True}}],
            "containers": [container]}}})


def keys():
    """What a client of the Service reads."""
    return set(on("m1", f"""curl -fsS -m 20 {SERVICE}:2379/v3/kv/range -d '{{"key": "AA==", "range_end": "AA=="}}' |
        jq -r '.kvs[]?.key | @base64d'""").split())


@contextlib.contextmanager
def client():
    """Writes through the Service meanwhile, and watches how many pods are ready."""
    write("m1", "client", f"""
        kubectl -n shop get statefulset etcd -w -o 'jsonpath=0{{.status.readyReplicas}} ' >/run/ready &
        while sleep 0.3; key=w$EPOCHREALTIME; do
            curl -fs -m 3 -o /dev/null {SERVICE}:2379/v3/kv/put -d '{{"key": "'$(printf $key | base64)'"}}' && echo $key
        done >/run/written""")
    on("m1", "systemd-run --collect -u client -E HOME bash ~/client")
    try:
        yield
    finally:
        on("m1", "systemctl stop client")
    written, ready = set(on("m1", "cat /run/written").split()), min(map(int, on("m1", "cat /run/ready").split()))
    print(f"    {len(written)} writes; at least {ready} pods were ready", flush=True)
    assert written and written <= keys() and ready >= 2


def job(command):
    """Kills one forward as soon as the job has connected through it. None may be left afterwards."""
    output = on("m1", f"""
        (until pid=$(ss -Htnp state established src 127.0.0.1 | grep -oPm 1 '"kubectl",pid=\\K\\d+'); do :; done
         kill -9 $pid; echo killed a forward) & trap "kill $! 2>/dev/null || true" EXIT
        {command}""")
    expect(output, "killed a forward")
    eventually("m1", f"! pgrep -f {FORWARD}", 5)
    return output


def jobs():
    with client():
        expect(job(block(PAGE, "health")), "3 of 3 members healthy", "etcd-0")
        plan = job(f"etcd-playbook plan {PLAYBOOKS}/rolling-defragmentation.yaml {PODS} --out saved.plan")
        expect(plan, "StatefulSet kubernetes-admin@kubernetes/shop/etcd")
        assert "127.0.0.1" not in plan, plan
        job(f"etcd-playbook run saved.plan {PODS} --confirm rolling-defragmentation")
        job(block(PAGE, "etcd-playbook defrag"))
        job("rm -f backup.db; " + block(PAGE, "snapshot save"))


def overhead():
    addresses = on("m1", "kubectl -n shop get pods -o 'jsonpath={.items[*].status.podIP}'").split()
    for flags in PODS, "--endpoints " + ",".join(f"{address}:2379" for address in addresses):
        times = [float(on("m1", f"TIMEFORMAT=%R; time etcd-playbook health {flags}").split()[-1]) for _ in range(5)]
        print(f"    health {flags.split()[0]}: {statistics.median(times):.2f} s", flush=True)


def mistakes():
    expect(on("m1", "etcd-playbook health --statefulset shop/other", 78), '"other" not found')
    on("m1", """kubectl -n shop create role read --verb get --resource pods,statefulsets
        kubectl -n shop create rolebinding read --role read --user reader
        sed '/client-key-data/a\\    as: reader' .kube/config >reader""")
    expect(on("m1", f"KUBECONFIG=reader etcd-playbook health {PODS}", 69), "pods/portforward", "forbidden")
    on("m1", "kubectl cordon node-m1 node-m2 node-m3; kubectl -n shop delete pod etcd-1")
    eventually("m1", "kubectl -n shop get pod etcd-1")
    expect(on("m1", f"etcd-playbook health {PODS}", 1), "Pending")
    on("m1", "kubectl uncordon node-m1 node-m2 node-m3")
    eventually("m1", READY)


def restart():
    before = set(on("m1", IDENTITIES).split())
    with client():
        job(block(PAGE, "do restart"))
    assert before.isdisjoint(on("m1", f"{READY}; {IDENTITIES}").split())


def replace():
    before = keys()
    name = on("m1", "kubectl -n shop get pvc data-etcd-2 -o jsonpath={.spec.volumeName}")
    on(name, f"rm /data/{name}/data/member/snap/db; yes | head -c 65536 >/data/{name}/data/member/snap/db")
    on("m1", "kubectl -n shop delete pod etcd-2")
    volume("spare", name)
    on("m1", block(PAGE, "run replace-member").rstrip() + " --confirm replace-member")
    eventually("m1", READY)
    expect(on("m1", block(PAGE, "health")), "3 of 3 members healthy")
    assert keys() == before


def causes():
    """etcd-2 fails in each way. In the end, the command that diagnose has printed repairs it."""
    def diagnosed(cause, *phrases):
        on("m1", "kubectl -n shop delete pod etcd-2")
        eventually("m1", f"etcd-playbook health {PODS} | grep -q 'its pod is [^i]\\|BackOff\\|ErrImage'")
        expect(on("m1", block(PAGE, "diagnose").strip() + " --report json=found.json", 1), *phrases)
        finding = json.loads(on("m1", "cat found.json"))["findings"][0]
        assert (finding["cause"], finding["members"]) == (cause, ["etcd-2"]), finding
        return finding["now"]

    def start_with(image, *command):
        container = {"name": "etcd", "image": f"lab.test/{image}:lab", "imagePullPolicy": "Never", "command": command}
        spec = {"updateStrategy": {"type": "OnDelete", "rollingUpdate": None},
                "template": {"spec": {"containers": [container]}}}
        on("m1", f"kubectl -n shop patch statefulset etcd -p '{json.dumps({'spec': spec})}'")

    before = keys()
    start_with("etcd", "etcd", "--no-such-flag")
    diagnosed("unknown-flag", "no-such-flag")
    start_with("busybox", "sh", "-c", "echo the headless service has no address; exit 1")
    diagnosed("failed-start", "the headless service has no address")
    on("m1", """kubectl -n shop create role no-logs --verb get,create --resource pods,statefulsets,pods/portforward
        kubectl -n shop create rolebinding no-logs --role no-logs --user no-logs
        sed '/client-key-data/a\\    as: no-logs' .kube/config >no-logs""")
    expect(on("m1", "KUBECONFIG=no-logs " + block(PAGE, "diagnose"), 1), "pods/log", "exited with code 1")
    start_with("missing", "etcd")
    diagnosed("member-down", "ErrImageNeverPull")
    start_with("etcd", "etcd")
    name = on("m1", "kubectl -n shop get pvc data-etcd-2 -o jsonpath={.spec.volumeName}")
    each(f"[ ! -d /data/{name} ] || yes | head -c 65536 >/data/{name}/data/member/snap/db")
    diagnosed("damaged", "snapshot of its volume")
    on("m1", "kubectl -n shop delete --wait=false pvc/data-etcd-2")
    diagnosed("member-down", "Pending", "ersistent")
    for name in "second", "third":
        volume(name, "m3")
    eventually("m1", "kubectl -n shop get pvc data-etcd-2 | grep Bound")
    advice = diagnosed("data-lost")
    command = advice[advice.index("etcd-playbook"):] + " --confirm replace-member"
    apply("ConfigMap", "etcd", data={"ETCD_INITIAL_CLUSTER_STATE": "new"})
    expect(on("m1", command, 3), "could not join")
    expect(on("m1", block(PAGE, "health"), 1), "2 of 3 members")
    apply("ConfigMap", "etcd", data={"ETCD_INITIAL_CLUSTER_STATE": "existing"})
    on("m1", command)
    on("m1", """kubectl -n shop patch statefulset etcd -p '{"spec": {"updateStrategy": {"type": "RollingUpdate"}}}'
        kubectl -n shop rollout status statefulset etcd""")
    eventually("m1", READY)
    assert keys() == before


def restore():
    Rebuilds().repeatedly()


def restore_killed():
    Rebuilds().killed()


def tls_restore():
    """With the password and the certificates of the trials before it."""
    Rebuilds(LOGIN, "--context shop").at_root_of_volume()


@functools.cache
def passwords():
    """The client of the earlier trials has no password."""
    job(f"{LOGIN} etcd-playbook run {PLAYBOOKS}/auth-bootstrap.yaml {PODS} --confirm auth-bootstrap")
    write("m1", ".config/etcd-playbook/contexts.yaml", """
        contexts:
          shop: {statefulset: shop/etcd, username: root, password: {env: ETCD_ROOT_PASSWORD}}""")
    assert re.search("Health: OK", job(f"{LOGIN} etcd-playbook health --context shop"))


@functools.cache
def require_certificates():
    """It comes last, because the pods keep their mTLS. Their certificate has no address of loopback."""
    on("m1", f"""
        issue() {{ openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=$1 -keyout $1.key -out $1.pem "${{@:2}}"; }}
        signed='-CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE'
        issue ca; issue other-ca; issue client $signed
        issue pods $signed -addext 'subjectAltName=DNS:*.{DOMAIN}'
        kubectl -n shop create secret generic tls --from-file ca.pem,pods.pem,pods.key""")
    stateful_set("https")
    on("m1", "kubectl -n shop delete pod etcd-0 etcd-1 etcd-2")
    eventually("m1", f"{READY} && kubectl -n shop rollout status statefulset etcd", 400)
    write("m1", ".config/etcd-playbook/contexts.yaml", """
        contexts:
          shop:
            statefulset: shop/etcd
            trusted-ca-file: /root/ca.pem
            cert-file: /root/client.pem
            key-file: /root/client.key
            username: root
            password: {env: ETCD_ROOT_PASSWORD}""")


def tls():
    require_certificates()
    tool = f"{LOGIN} etcd-playbook"
    expect(job(f"{tool} health --context shop"), "3 of 3 members healthy", "certificates are valid")
    expect(on("m1", f"{tool} health --context shop --cacert other-ca.pem", 69), "is not signed by a CA")
    expect(on("m1", f"{tool} health --context shop --server-name other.test", 69), 'is not for "other.test"')
    resume_restart(tool)


def resume_restart(tool):
    """The tool is killed after it has deleted a pod, and kubectl gets another current context before the resume."""
    before = set(on("m1", IDENTITIES).split())
    on("m1", f"""
        systemd-run --collect -u pods -E HOME sh -c \
            "kubectl -n shop get pods -w --no-headers -o custom-columns=:metadata.uid >/run/pods"
        {tool} do restart --context shop --yes &>restart.log &
        while {READY}; do kill -0 $! || {{ cat restart.log; false; }}; done
        kill -9 $!""")
    eventually("m1", f"! pgrep -f {FORWARD}", 5)
    on("m1", f"""
        cp .kube/config elsewhere; export KUBECONFIG=elsewhere
        kubectl config set-cluster elsewhere --server https://127.0.0.1:1
        kubectl config set-context elsewhere --cluster elsewhere; kubectl config use-context elsewhere
        {tool} resume""")
    after = set(on("m1", f"{READY}; systemctl stop pods; {IDENTITIES}").split())
    assert before.isdisjoint(after) and set(on("m1", "cat /run/pods").split()) == before | after


def chart_control_plane():
    charts.set_up()
    charts.control_plane()


def chart_application():
    """Passwords and certificates are turned on here, unless their own trials have run."""
    passwords()
    require_certificates()
    charts.set_up()
    charts.application(f"{LOGIN} etcd-playbook", "the-secret-of-ROOT")


if __name__ == "__main__":
    set_up()
    for trial in (jobs, overhead, mistakes, restart, replace, causes, restore, restore_killed, passwords, tls,
                  tls_restore, chart_control_plane, chart_application):
        if trial.__name__.startswith(tuple(sys.argv[1:] or [""])):
            start = time.monotonic()
            trial()
            print(f"{trial.__name__}: passed after {time.monotonic() - start:.0f} s", flush=True)
