"""Runs random playbooks with calls and repeated entries. The judge is the same playbook, written out.

    composed.py TOOL ENDPOINT FIRST_SEED COUNT

It deletes everything in the cluster.
"""

import json
import random
import re
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import invent
from etcd import Etcd
from invent import step

TOOL, ENDPOINT = sys.argv[1:3]
ETCD = Etcd(ENDPOINT)
ITEM = "${{ item }}"
WAITING = {**step("watch", key="go", from_revision="REVISION"), "timeout": "1h"}


class Parts(invent.Playbook):
    def member(self):
        """etcd accepts a member only once, and each playbook runs twice."""
        return self.keys()


def replaced(steps, old, new):
    return json.loads(json.dumps(steps).replace(json.dumps(old), json.dumps(new)))


def renamed(steps, name):
    """The steps with other ids. `name` gets the position of an id among them."""
    text = json.dumps(steps)
    for position, old in enumerate(re.findall(r'"id": "(s\d+)"', text)):
        text = text.replace(f'"id": "{old}"', f'"id": "{name(position)}"')
        text = text.replace(f"steps.{old}.", f"steps.{name(position)}.")
    return json.loads(text)


class Pair:
    """One playbook in both forms."""

    def __init__(self, seed, waits):
        self.random = random.Random(seed)
        self.parts = Parts(self.random, length=0)
        self.called = {}
        self.seeded = {self.parts.key(): self.parts.value() for _ in range(6)}
        kinds = [self.call, self.call, self.transaction, self.tenants, self.result, self.zone]
        pairs = [self.random.choice(kinds)() for _ in range(4)]
        pairs.insert(self.random.randrange(4), self.call([WAITING] if waits else []))
        self.written = [one for written, _ in pairs for one in written]
        self.composed = [one for _, composed in pairs for one in composed]

    def callee(self, steps):
        """Each called playbook uses the same ids and the same input."""
        name = f"{self.parts.name()}.yaml"
        self.called[name] = {"name": "part", "inputs": {"colour": {"type": "string"}}, "steps": steps}
        return name

    def call(self, middle=()):
        steps = [*self.parts.some(depth=1), *middle, *self.parts.reading()]
        colours = self.random.sample(invent.VALUES, 1 if middle else self.random.randint(1, 2))
        name = self.callee(renamed(replaced(steps, "red", "${{ inputs.colour }}"), "own{}".format))
        if self.random.random() < 0.3:
            name = self.callee([{"include": name, "with": {"colour": "${{ inputs.colour }}"}}])
        written = [
            one for colour in colours
            for one in renamed(replaced(steps, "red", colour), f"{self.parts.name()}_{{}}".format)]
        if self.random.random() < 0.5:
            return written, [{"include": name, "for-each": colours, "with": {"colour": ITEM}}]
        return written, [{"include": name, "with": {"colour": colour}} for colour in colours]

    def result(self):
        """The caller passes a result, and uses it again after the call."""
        name = self.parts.name()
        count = f"n${{{{ steps.{name}.outputs.count }}}}"
        first = {"id": name, **step("get", prefix=self.parts.prefix())}
        inside = [step("get", key="nothing"), step("put", key=self.parts.key(), value=count)]
        last = step("put", key=self.parts.key(), value=count)
        own = [{"id": name, **inside[0]}, replaced(inside[1], count, "${{ inputs.colour }}")]
        return [first, *inside, last], [first, {"include": self.callee(own), "with": {"colour": count}}, last]

    def repeated(self, names, entry):
        written = [json.loads(json.dumps(entry).replace(ITEM, name)) for name in names]
        return written, [{"for-each": names, **entry}]

    def transaction(self):
        put = {"put": {"key": self.parts.prefix() + ITEM, "value": self.parts.value()}}
        forms = self.repeated(self.random.sample(invent.NAMES, self.random.randint(0, 3)), put)
        return [[step("txn", then=[*form, {"put": {"key": "/last", "value": "x"}}])] for form in forms]

    def zone(self):
        """Keys of sync from a list. Written out, they are a file, which needs no entries at all."""
        prefix = self.parts.prefix()
        hosts = [
            {"name": name, "value": self.random.choice(invent.VALUES), "listed": self.random.choice("yyn")}
            for name in self.random.sample(invent.NAMES, self.random.randint(1, 3))]
        base = {prefix + name: "base" for name in self.random.sample(invent.NAMES, self.random.randint(0, 2))}
        listed = {prefix + host["name"]: host["value"] for host in hosts if host["listed"] == "y"}
        whole, layer = f"{self.parts.name()}.json", f"{self.parts.name()}.json"
        for name, pairs in (whole, base | listed), (layer, base):
            self.parts.files[name] = [{"key": key, "value": value} for key, value in pairs.items()]
        entry = {
            "for-each": hosts, "when": "item.listed == 'y'", "key": prefix + "${{ item.name }}",
            "value": "${{ item.value }}"}
        common = {"prefix": prefix, "allow-empty": True}
        layers = {"from": layer} if base else {}
        return [step("sync", **common, **{"from": whole})], [step("sync", **common, **layers, keys=[entry])]

    def tenants(self):
        names = self.random.sample(invent.USERS, self.random.randint(0, 2))
        writer = self.random.choice(invent.USERS)
        conditions = {"read": f"item != '{writer}'", "readwrite": f"item == '{writer}'"}
        choice = [{"when": condition, kind: {"prefix": f"/{ITEM}/"}} for kind, condition in conditions.items()]
        roles = (
            [{"name": name, "permissions": [{"readwrite" if name == writer else "read": {"prefix": f"/{name}/"}}]}
             for name in names],
            [{"for-each": names, "name": ITEM, "permissions": choice}])
        users = self.repeated(names, {"name": ITEM, "no-password": True, "roles": [ITEM]})
        return [
            [step("auth-bootstrap", roles=own_roles, users=own_users, enable=False, prune=True)]
            for own_roles, own_users in zip(roles, users, strict=True)]


class Trial:
    """A new cluster and folder for one form of the playbook."""

    def __init__(self, pair, steps, folder):
        self.folder = Path(folder)
        ETCD.reset()
        ETCD.call("lease/grant", ID=invent.LEASE, TTL=3600)
        for key, value in pair.seeded.items():
            ETCD.put(key, value)
        self.start = ETCD.mark()
        pair.parts.write(self.folder)
        for name, playbook in {**pair.called, "p.yaml": {"name": "p", "steps": steps}}.items():
            playbook = replaced({"version": pair.parts.version, **playbook}, "REVISION", self.start)
            (self.folder / name).write_text(json.dumps(playbook))

    def launch(self, *arguments):
        return subprocess.Popen(
            [TOOL, *arguments, "--format", "json"], cwd=self.folder, text=True, stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.PIPE,
            env={"ETCDCTL_ENDPOINTS": ENDPOINT, "HOME": str(self.folder)})

    def tool(self, *arguments):
        output, errors = self.launch(*arguments).communicate()
        code = json.loads(output or "{}").get("exitCode", 70)
        assert code in (0, 1), output + errors
        return code

    def plain(self):
        ETCD.put("go", "")
        return self.tool("run", "p.yaml", "--confirm", "p")

    def saved(self):
        self.tool("plan", "p.yaml", "--out", "p.plan")
        return self.tool("run", "p.plan", "--confirm", "p")

    def killed(self):
        process, events = self.launch("run", "p.yaml", "--confirm", "p", "--events", "events"), self.folder / "events"
        while not (events.exists() and '"waiting"' in events.read_text().partition('"action":"watch"')[2]):
            assert process.poll() is None, process.communicate()
            time.sleep(0.02)
        process.kill()
        process.communicate()
        ETCD.put("go", "")
        return self.tool("resume", "--confirm", "p")

    def outcome(self, code):
        # The values below /seen/ are revisions.
        history = [
            (event.key, event.key.startswith("/seen/") or event.value)
            for event in ETCD.history(self.start) if event.key != "go"]
        return code, history, ETCD.access(), len(ETCD.leases())


def outcome(pair, steps, way):
    with tempfile.TemporaryDirectory(prefix="etcd-composed-") as folder:
        trial = Trial(pair, steps, folder)
        return trial.outcome(way(trial))


def main():
    first, count = map(int, sys.argv[3:5])
    changes = 0
    for seed in range(first, first + count):
        way = [Trial.plain, Trial.saved, Trial.killed][seed % 3]
        pair = Pair(seed, waits=way is Trial.killed)
        expected, found = outcome(pair, pair.written, Trial.plain), outcome(pair, pair.composed, way)
        assert found == expected, f"seed {seed}, {way.__name__}:\n{found}\n{expected}\n{pair.composed}\n{pair.called}"
        changes += len(found[1])
    assert changes > count, "the playbooks have done nothing"
    print(f"{count} seeds: {changes} changes of keys")


main()
