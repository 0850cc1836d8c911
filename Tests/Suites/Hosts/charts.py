"""The trials of docs/chart.md: real Helm installs the chart, and real kubelets run its jobs from the image."""

import functools
import json
import re
import subprocess

from hosts import HERE, MEMBERS, block, each, eventually, on, write

PAGE = "chart.md"
STORE = "AWS_ACCESS_KEY_ID=lab AWS_SECRET_ACCESS_KEY=secret-of-the-store AWS_REGION=us-east-1"
STORE_URL = "http://10.0.0.1:9000"
WITH_STORE = f"export {STORE} AWS_ENDPOINT_URL={STORE_URL}\n"
OWN_PLAYBOOK = """
    version: 2
    name: own
    inputs:
      folder: {type: path}
      encrypt_for: {type: list, of: string}
    steps:
      - action: snapshot
        with: {to: "${{ inputs.folder }}/${{ run.stamp }}.db", encrypt-for: "${{ inputs.encrypt_for }}"}"""


def create(kind, name, version="v1", namespace="default", **fields):
    write("m1", "object.json", json.dumps({"apiVersion": version, "kind": kind, "metadata": {"name": name}} | fields))
    on("m1", f"kubectl -n {namespace} apply -f object.json")


@functools.cache
def set_up():
    version = subprocess.check_output([f"{HERE}/../../../scripts/package/version.sh"], text=True).strip()
    each(f"ctr -n k8s.io images import --index-name registry.example/etcd-playbook:{version} /opt/files/image.tar")
    on("m1", "ln -sf /opt/files/{helm,age-keygen} /usr/local/bin; ln -sfn /opt/files/packaging packaging")


def run_now(notes, cronjob, state="Complete"):
    """Runs a job with the commands of Helm's notes, and returns its log."""
    commands = re.search(rf"^  job=.*cronjob/{cronjob} .*\n.*\n.*", notes, re.M)[0]
    log = on("m1", commands)
    namespace = re.search(r"-n (\S+)", commands)[1]
    name = re.search(r"(job\.batch/\S+) condition met", log)[1]
    ended = on("m1", f"kubectl -n {namespace} wait {name} --for condition={state} --timeout 30s", None)
    assert "condition met" in ended, log
    return log


def start_store():
    """MinIO, and the Prometheus Operator's kind of rules without the operator."""
    on("m1", """systemd-run --collect -u store -E HOME -E MINIO_ROOT_USER=lab -E MINIO_BROWSER=off -E MINIO_UPDATE=off \
        -E MINIO_ROOT_PASSWORD=secret-of-the-store /opt/files/minio server --address 10.0.0.1:9000 /data/store""")
    eventually("m1", f"""curl -fsS -X PUT --aws-sigv4 aws:amz:us-east-1:s3 -u lab:secret-of-the-store \
        -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' {STORE_URL}/etcd-backups""")
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    create("CustomResourceDefinition", "prometheusrules.monitoring.coreos.com", "apiextensions.k8s.io/v1", spec={
        "group": "monitoring.coreos.com", "scope": "Namespaced",
        "names": {"kind": "PrometheusRule", "plural": "prometheusrules"},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}]})
    eventually("m1", "kubectl get prometheusrules")


def control_plane():
    start_store()
    on("m1", "kubectl create secret generic precious --from-literal password=first")
    install = block(PAGE, "helm install").replace(
        "generic etcd-bucket", f"generic etcd-bucket --from-literal AWS_ENDPOINT_URL={STORE_URL}")
    notes = on("m1", WITH_STORE + install)
    assert "WARNING" not in notes, notes
    on("m1", "kubectl -n kube-system get prometheusrule etcd")
    run_now(notes, "etcd-backup")

    write("m1", "own.yaml", OWN_PLAYBOOK)
    upgrade = "helm upgrade etcd packaging/chart -n kube-system --reuse-values"
    notes = on("m1", f"""{upgrade} --set jobs.backup.inputs.keep=1 --set-file jobs.own.playbookText=own.yaml \
        --set jobs.own.schedule=@daily,jobs.weekly.schedule=@weekly,jobs.weekly.playbook=kubeadm-weekly""")
    for job in "etcd-weekly", "etcd-own", "etcd-backup":
        run_now(notes, job)
    folders = re.findall(r"go to (s3://\S+)", notes)
    notes = on("m1", f"{upgrade} --set backups.bucket=,backups.node=node-m2")
    for _ in range(2):
        run_now(notes, "etcd-weekly")
    assert "secret-of-the-store" not in on("m1", "helm get all etcd -n kube-system")

    on("m1", "helm uninstall etcd -n kube-system --wait")
    eventually("m1", "! kubectl -n kube-system get cronjob,job,prometheusrule,configmap,sa -o name | grep /etcd")
    counts = [int(count) for count in each("ls /var/backups/etcd/kube-system/etcd-weekly/*.db 2>/dev/null | wc -l")]
    assert dict(zip(MEMBERS, counts, strict=True)) == {"m1": 0, "m2": 2, "m3": 0}, counts
    on("m1", WITH_STORE + block(PAGE, "snapshot verify"))
    assert len(set(folders)) == 3, folders
    for folder in folders:
        # With keep=1, the nightly job has deleted its own first backup, and no other.
        assert on("m1", f"{WITH_STORE}etcd-playbook snapshot list {folder}").count(".db") == 1
        assert "encrypted" in on("m1", f"{WITH_STORE}! etcd-playbook snapshot verify {folder}")
        on("m1", f"""{WITH_STORE}kubectl delete secret precious
            etcd-playbook undelete secret default/precious --from {folder} --decrypt-with age.key \
                --context this-node --yes""")
        eventually("m1", "kubectl get secret precious -o jsonpath={.data.password} | base64 -d | grep -x first", 30)
    on("m1", "systemctl stop store")


def application(tool, password):
    """`tool` reaches the StatefulSet with TLS and the password of root. Its certificates are in /root."""
    on("m2", "mkdir -p /data/backups")
    node = {"key": "kubernetes.io/hostname", "operator": "In", "values": ["node-m2"]}
    size, modes = {"storage": "1Gi"}, ["ReadWriteOnce"]
    create("PersistentVolume", "backups", spec={
        "capacity": size, "accessModes": modes, "local": {"path": "/data/backups"}, "storageClassName": "backups",
        "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [node]}]}}})
    create("PersistentVolumeClaim", "etcd-backups", namespace="shop", spec={
        "accessModes": modes, "resources": {"requests": size}, "storageClassName": "backups"})
    write("m1", "values.yaml", block(PAGE, "# values.yaml"))
    on("m1", f"""
        mkdir -p urls; touch urls/token-of-{{webhook,heartbeat}}
        systemd-run --collect -u urls sh -c 'busybox httpd -f -vv -p 10.0.0.1:8080 -h /root/urls 2>/run/urls'
        kubectl -n shop create secret generic etcd-urls --from-literal webhook=http://10.0.0.1:8080/token-of-webhook \
            --from-literal heartbeat=http://10.0.0.1:8080/token-of-heartbeat
        kubectl -n shop create secret generic etcd --from-literal etcd-root-password={password}
        kubectl -n shop create secret generic etcd-client \
            --from-file ca.crt=ca.pem,tls.crt=client.pem,tls.key=client.key
        kubectl label namespace shop pod-security.kubernetes.io/enforce=restricted
        {tool} put precious first --context shop""")
    install = block(PAGE, "helm upgrade").rstrip()
    notes = on("m1", install)
    assert notes.count("nobody will hear of it") == 1, notes
    for job in "maintenance-backup", "maintenance-weekly":
        log = run_now(notes, job)
        assert not re.search(f"other users can read|token-of|{password}", log), log
    assert on("m1", "grep -c token-of-heartbeat /run/urls").strip() == "1"

    # The job fails with another user's name, so only the webhook is called.
    run_now(on("m1", install + " --set etcd.user=nobody"), "maintenance-backup", "Failed")
    on("m1", "grep token-of-webhook /run/urls; [ $(grep -c token-of-heartbeat /run/urls) = 1 ]")
    run_now(on("m1", install), "maintenance-backup")
    shown = on("m1", "kubectl -n shop get cronjob,configmap -o yaml")
    assert "token-of" not in shown and password not in shown

    on("m1", """helm uninstall maintenance -n shop --wait; systemctl stop urls
        kubectl label namespace shop pod-security.kubernetes.io/enforce-""")
    folder = "/data/backups/shop/maintenance-backup"
    assert on("m2", f"stat -c %a {folder}/*.db").split() == ["600", "600"]
    output = on("m1", f"""ssh m2 sudo tar -cP {folder} | tar -xP
        {tool} del precious --context shop
        {tool} undelete precious --from {folder} --context shop --yes
        {tool} get precious --print-value-only --context shop""")
    assert output.split()[-1] == "first", output
