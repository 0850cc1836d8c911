"""The trials of `rebuild --statefulset`, which pods.py runs. The judge is a list of the acknowledged writes."""

import json
import time

from hosts import block, each, eventually, expect, on, write

KUBECTL = "kubectl -n shop"
READY = f"[ $({KUBECTL} get statefulset etcd -o jsonpath={{.status.readyReplicas}}) = 3 ]"
IMAGE = "image=lab.test/bash:lab"


class Rebuilds:
    def __init__(self, variables="", connection="--statefulset shop/etcd"):
        self.variables, self.connection = variables, connection
        self.prefix, self.written = f"/rebuilt/{time.time_ns()}/", set()

    def run(self, command, code=0):
        return on("m1", f"{self.variables} {command.replace('--statefulset shop/etcd', self.connection)}; exit", code)

    def tool(self, words):
        return self.run(f"etcd-playbook {words} --statefulset shop/etcd")

    def write(self):
        for _ in range(3):
            key = f"{self.prefix}{len(self.written)}"
            self.tool(f"do put key={key} value=x --yes")
            self.written.add(key)

    def judge(self):
        eventually("m1", READY, 400)
        self.tool(f"do get prefix={self.prefix} --format json >keys.json")
        report = json.dumps(json.loads(on("m1", "cat keys.json"))["steps"])
        assert all(f'"{key}"' in report for key in self.written) and "unwanted" not in report, report
        left = on("m1", f"""{KUBECTL} get pods
            {KUBECTL} get statefulset etcd -o json | jq '.metadata.annotations // {{}} | keys'""")
        assert "-rebuild" not in left and "etcd-playbook/replicas" not in left, left
        assert "member.before-" in "".join(each("ls /data/*"))
        each("rm -rf /data/*/member.before-*")

    def roll_back(self):
        """Returns the command that undoes a write."""
        self.write()
        self.tool("snapshot save backup.db overwrite=true --yes")
        self.tool(f"do put key={self.prefix}unwanted value=x --yes")
        return block("statefulset.md", "do rebuild from=").strip() + " --confirm rebuild"

    def lose_quorum(self):
        """Corrupts two databases, and returns the command that repairs the cluster."""
        self.write()
        for pod in "etcd-1", "etcd-2":
            volume = on("m1", f"{KUBECTL} get pvc data-{pod} -o jsonpath={{.spec.volumeName}}")
            each(f"""for file in $(find /data/{volume} -path '*/member/snap/db' 2>/dev/null); do
                yes | head -c 65536 >$file.new; chown --reference $file $file.new; mv $file.new $file; done""")
        # kubectl's own wait can miss the deletion of a pod that comes back with the same name.
        on("m1", f"{KUBECTL} delete pod etcd-1 etcd-2 --wait=false")
        eventually("m1", f"! {KUBECTL} get pods -l app=etcd -o json | grep deletionTimestamp", 300)
        return block("statefulset.md", "do rebuild --statefulset").strip() + " --confirm rebuild"

    def repeatedly(self, times=3):
        expect(self.run(self.roll_back(), 3), "no shell", "image=")
        self.tool(f"del {self.prefix}unwanted")
        for accident in [self.roll_back] * times + [self.lose_quorum] * times:
            command, start = accident(), time.monotonic()
            expect(self.run(f"{command} {IMAGE}"), "proven on etcd-0, etcd-1, etcd-2")
            print(f"    {accident.__name__}: rebuilt after {time.monotonic() - start:.0f} s", flush=True)
            self.judge()

    def killed(self):
        """A wrapper of kubectl kills the tool after the first command of a phase."""
        for phase in '"replicas":0', "-- stop", "-- send", "-- install", '"replicas":3':
            write("m1", "killer/kubectl", f"""
                #!/bin/bash
                [[ $* == *'{phase}'* ]] || exec /usr/local/bin/kubectl "$@"
                /usr/local/bin/kubectl "$@"; kill -KILL $PPID""", "755")
            self.run(f"PATH=$PWD/killer:$PATH {self.lose_quorum()} {IMAGE}", 137)
            expect(self.run("etcd-playbook resume"), "proven on")
            self.judge()

    def at_root_of_volume(self):
        """The second layout: the data directory is the mount point, which has no data yet. The pods start in order."""
        command = self.roll_back()
        on("m1", f"""{KUBECTL} annotate statefulset etcd etcd-playbook/replicas=3
            {KUBECTL} scale statefulset etcd --replicas 0
            {KUBECTL} wait --for delete pod -l app=etcd --timeout 5m
            {KUBECTL} set env statefulset/etcd ETCD_DATA_DIR=/volume
            {KUBECTL} get statefulset etcd -o json | jq '.spec.podManagementPolicy = "OrderedReady"
                | .spec.template.spec.containers[0].readinessProbe.initialDelaySeconds = 1' >ordered.json
            {KUBECTL} replace --force -f ordered.json""")
        each("rm -rf /data/*/data")
        self.run(f"{command} {IMAGE}")
        eventually("m1", READY, 400)
        self.repeatedly()
