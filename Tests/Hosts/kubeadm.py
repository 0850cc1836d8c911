"""`rebuild` on a control plane of three nodes, with kubeadm's files and a real API server.

The hosts have no container runtime, so a script takes the place of the kubelet: it runs the command of each manifest.
"""

import os
import re

from rebuilds import confirmed, peers

from hosts import MEMBERS, block, each, eventually, expect, on, write

KUBELET = """
    #!/usr/bin/python3
    import os, subprocess, time, yaml
    while True:
        for pod in "etcd", "kube-apiserver":
            path = f"/etc/kubernetes/manifests/{pod}.yaml"
            runs = subprocess.call(["systemctl", "-q", "is-active", f"pod-{pod}"]) == 0
            if os.path.exists(path) and not runs:
                command = yaml.safe_load(open(path))["spec"]["containers"][0]["command"]
                subprocess.call(["systemd-run", "-G", "-p", "TimeoutStopSec=30", "-u", f"pod-{pod}", *command])
            elif runs and not os.path.exists(path):
                subprocess.call(["systemctl", "stop", f"pod-{pod}"])
        time.sleep(1)
    """
KUBECTL = "kubectl --kubeconfig /etc/kubernetes/super-admin.conf --request-timeout 10s"
# A node finds its cluster in the files of kubeadm.
NODE = "unset ${!ETCDCTL_*}; "


def set_up():
    each("systemctl stop etcd; ln -sf /opt/files/kubernetes/* /usr/local/bin\n"
         "install /opt/files/etcd-3.5 /usr/local/bin/etcd; ip route replace default dev eth0")
    for host in MEMBERS:
        write(host, "kubeadm.yaml", f"""
            apiVersion: kubeadm.k8s.io/v1beta4
            kind: InitConfiguration
            localAPIEndpoint: {{advertiseAddress: 10.0.0.{host[1]}}}
            nodeRegistration: {{name: {host}}}
            ---
            apiVersion: kubeadm.k8s.io/v1beta4
            kind: ClusterConfiguration
            kubernetesVersion: {on(host, "kubeadm version -o short").strip()}
            encryptionAlgorithm: ECDSA-P256
            etcd:
              local:
                imageTag: 3.5.21-0
                dataDir: /srv/etcd
                extraArgs: [{{name: initial-cluster, value: "{peers(*MEMBERS).partition("=")[2]}"}}]
            """)
        phases = ["certs all", "etcd local"]
        if host == "m1":
            phases += ["control-plane apiserver", "kubeconfig super-admin"]
        else:
            on("m1", f"tar -C / -c etc/kubernetes/pki/etcd/ca.{{crt,key}} | ssh {host} sudo tar -C / -x")
        on(host, "\n".join(f"kubeadm init phase {phase} --config kubeadm.yaml" for phase in phases))
        write(host, "/usr/local/bin/kubelet", KUBELET, "755")
        write(host, "/etc/systemd/system/kubelet.service", "[Service]\nExecStart=/usr/local/bin/kubelet")
    each("systemctl daemon-reload; systemctl start kubelet")
    eventually("m1", f"{KUBECTL} get namespace default")


def tear_down():
    for host in MEMBERS:
        on(host, "systemctl stop kubelet; systemctl kill -s KILL 'pod-*'; systemctl stop 'pod-*'", None)
    each("rm -rf /etc/kubernetes /srv/etcd /usr/local/bin/{etcd,kube*}; ip route delete default\n"
         "systemctl start --no-block etcd")


def create(*names):
    for name in names:
        eventually("m1", f"{KUBECTL} create secret generic {name} --from-literal key={name}")


def serves_only(*names):
    """The API server is never restarted, so its cache must notice the change, too."""
    for query in "", "?resourceVersion=0":
        path = f"/api/v1/namespaces/default/secrets{query}"
        listed = f"{KUBECTL} get --raw '{path}' | jq -r '.items[].data.key | @base64d'"
        eventually("m1", f"[ \"$({listed} | sort | xargs)\" = '{' '.join(sorted(names))}' ]")


def rebuild_kubeadm():
    """Goes back to a snapshot, resumes with the manifests parked, and then loses two of the three nodes."""
    if not os.environ.get("KUBERNETES"):
        return "set KUBERNETES to a directory with kubeadm, kubectl and kube-apiserver"
    try:
        set_up()
        server = on("m1", "systemctl show -P InvocationID pod-kube-apiserver")
        create("saved")
        command = confirmed(block("kubernetes-restore.md", "script=kubeadm from="))
        backup = re.search(r"from=(\S+)", command)[1]
        on("m1", f"{NODE} etcd-playbook snapshot save {backup} --context this-node")
        create("later")
        expect(on("m1", NODE + command), "proven on m1, m2, m3", "m3:/srv/etcd/member.before-")
        serves_only("saved")

        write("m1", "unreliable",
              '#!/bin/sh\ncase $* in *install) [ -e repaired ] || exit 255; esac\nexec ssh "$@"', "755")
        create("later")
        advice = re.search(r"To resume: (.*)", on("m1", NODE + command.replace("-- ssh", "-- ./unreliable"), 5))[1]
        each("test ! -e /etc/kubernetes/manifests/etcd.yaml")
        on("m1", f"{NODE} touch repaired; {advice} --confirm rebuild")
        serves_only("saved")

        create("newest")
        for host in "m2", "m3":
            on(host, "systemctl stop kubelet; systemctl kill -s KILL pod-etcd")
        eventually("m1", f"! {KUBECTL} get secret saved")
        expect(on("m1", NODE + confirmed(block("kubernetes-restore.md", "gone=m2,m3"))), "proven on m1:")
        create("afterwards")
        serves_only("saved", "newest", "afterwards")
        assert on("m1", "systemctl show -P InvocationID pod-kube-apiserver") == server
    finally:
        tear_down()
