"""Plants one visible exception among hundreds of similar effects of each kind, and looks for it in the reports.

The judge knows only what it has planted. Each exception must have a line of its own in the text and in the Markdown,
and no list may be longer than its limit.
"""

import argparse
import json
import os
import random
import re
import subprocess
import sys
import tempfile
from pathlib import Path

from launcher import eventually, free_port, kill, launch, member_flags
from Plans.etcd import Etcd
from Plans.invent import step

MOST_IN_TEXT, MOST_IN_MARKDOWN = 50, 200


class Scene:
    """The steps that make the cluster, those that are planned, and a pattern for the line of each exception."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.before, self.after, self.planted = [], [], {}
        stem = self.random.choice(["t", "shop-", "team_"])
        self.names = [f"{stem}{number}" for number in self.random.sample(range(1, 5000), self.random.randint(205, 260))]
        self.flags = self.random.choice([[], ["--show-new-values"], ["--show-values"]])
        for add in self.random.sample([self.add_access, self.add_synced_keys, self.add_loop], 3):
            add()

    def with_exception(self, usual, unusual):
        """One entry for each name, and the name whose entry is unusual."""
        odd = self.random.choice(self.names)
        return {name: (unusual if name == odd else usual)(name) for name in self.names}, odd

    def add_access(self):
        old, odd = self.with_exception(lambda name: f"/tenants/{name}/", lambda _: "/billing/")
        self.planted["revocation"] = rf"- role {odd}: readwrite on prefix /billing/"
        new, odd = self.with_exception(lambda name: f"/teams/{name}/", lambda _: "/teams/")
        self.planted["grant"] = rf"\+ role {odd}: readwrite on prefix /teams/( |$)"
        shared, odd = self.with_exception(lambda name: f"/public/{name}/", lambda name: f"/private/{name}/")
        self.planted["grant to one role"] = rf"\+ role auditor: read on prefix /private/{odd}/"
        lost, odd = self.with_exception(lambda _: "reader", lambda _: "oncall")
        self.planted["revoked role"] = rf"- user {odd}: role oncall"
        gained, odd = self.with_exception(lambda _: "writer", lambda _: "auditor")
        self.planted["granted role"] = rf"\+ user {odd}: role auditor"

        def bootstrap(prefixes, audited, roles_of_users):
            roles = [{"name": name, "permissions": [{"readwrite": {"prefix": at}}]} for name, at in prefixes.items()]
            roles += [{"name": name} for name in ("reader", "writer", "oncall")]
            roles.append({"name": "auditor", "permissions": [{"read": {"prefix": at}} for at in audited]})
            users = [{"name": name, "no-password": True, "roles": [role]} for name, role in roles_of_users.items()]
            return step("auth-bootstrap", enable=False, roles=roles, users=users)

        self.before.append(bootstrap(old, [], lost))
        self.after.append(bootstrap(new, shared.values(), gained))

    def add_synced_keys(self):
        key = self.random.choice(["/config/{}/{}", "/config/{1}/{0}"]).format
        changed, odd = self.with_exception(lambda _: "200", lambda _: "100000")
        self.planted["changed key"] = rf"~ key {key(odd, 'quota')}: 3B \S+ 6B"
        added, odd = self.with_exception(lambda _: "on", lambda _: "unlimited")
        self.planted["new key"] = rf"\+ key {key(odd, 'cache')}: 9B"
        deleted, odd = self.with_exception(lambda name: key(name, "legacy"), lambda name: key(name, "signing-key"))
        self.planted["deleted key"] = rf"- key {deleted[odd]}: "

        def sync(pairs):
            return step("sync", prefix="/config/", keys=[{"key": key, "value": value} for key, value in pairs])

        quotas = [(key(name, "quota"), "100") for name in changed]
        self.before.append(sync(quotas + [(at, "x") for at in deleted.values()]))
        self.after.append(sync(
            [(key(name, "quota"), value) for name, value in changed.items()]
            + [(key(name, "cache"), value) for name, value in added.items()]))

    def add_loop(self):
        limits, odd = self.with_exception(lambda _: "10", lambda _: "99999")
        self.planted["key of a loop"] = rf"\+ key /limits/{odd}: 5B"
        items = [{"name": name, "limit": limit} for name, limit in limits.items()]
        self.after.append({"for-each": items, **step("put", key="/limits/${{ item.name }}", value="${{ item.limit }}")})


def complaints(scene, text, markdown):
    changes = markdown.split("### What would change")[1].split("\n### ")[0]
    effects = [re.sub(r"[`\\]", "", line[2:]) for line in changes.splitlines() if line.startswith("- `")]
    if len(effects) > MOST_IN_MARKDOWN:
        yield f"the Markdown lists {len(effects)} effects"
    for section in re.split(r"\n +\d+\. ", text):
        if (count := len(re.findall(r"^ +[-+~] (key|role|user) ", section, re.MULTILINE))) > MOST_IN_TEXT:
            yield f"the text lists {count} effects of one step"
    for name, lines in ("text", [line.strip() for line in text.splitlines()]), ("Markdown", effects):
        for kind, pattern in scene.planted.items():
            if not any(re.match(pattern, line) and "likewise" not in line for line in lines):
                yield f"the {name} hides the unusual {kind}: {pattern}"


def try_scene(tool, scene, folder):
    client, peer = (f"http://127.0.0.1:{free_port()}" for _ in range(2))
    member = launch(member_flags("m1", str(folder), client, peer, {"m1": peer}), "--unsafe-no-fsync")
    environment = {"ETCDCTL_ENDPOINTS": client, "HOME": str(folder), "XDG_STATE_HOME": str(folder / "state")}

    def command(verb, steps, *flags):
        (folder / "p.yaml").write_text(json.dumps({"version": 2, "name": "p", "steps": steps}))
        done = subprocess.run(
            [tool, verb, "p.yaml", *flags], cwd=folder, env=environment, text=True, stdin=subprocess.DEVNULL,
            capture_output=True)
        if done.returncode != 0:
            sys.exit(f"{verb} has exited with {done.returncode}:\n{done.stdout}{done.stderr}")
        return done.stdout

    try:
        eventually("etcd takes a write", Etcd(client).mark)
        command("run", scene.before, "--confirm=p", "--quiet")
        text = command("plan", scene.after, "--report=markdown=plan.md", *scene.flags)
    finally:
        kill(member)
    return list(complaints(scene, text, (folder / "plan.md").read_text()))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("first", type=int, nargs="?", default=0, help="the first seed")
    parser.add_argument("count", type=int, nargs="?", default=1, help="the number of seeds")
    arguments = parser.parse_args()
    failures = 0
    for seed in range(arguments.first, arguments.first + arguments.count):
        with tempfile.TemporaryDirectory(prefix="etcd-exceptions-") as folder:
            found = try_scene(os.path.abspath(os.environ["ETCD_PLAYBOOK"]), Scene(seed), Path(folder))
        for complaint in found:
            print(f"seed {seed}: {complaint}")
        failures += bool(found)
    print(f"{arguments.count} seeds, of which {failures} failed")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
