"""Saved plans on a busy cluster. It deletes everything in the cluster.

Each seed takes the same playbook from the same state three times:

1. It runs undisturbed. etcd's history of that run is what the reviewer has approved.
2. It runs after others have been busy. That history is what the playbook would do now.
3. Its plan is saved, others are busy in the same way, and the saved plan runs.

The third run may make only reviewed changes. It must not be refused if the second made no others, and left the
reviewed result. If it exits with 0, the keys have that result. No statement of a plan about keys is used.
"""

import argparse
import json
import random
import subprocess
import sys
import tempfile
import urllib.error
import urllib.request
from collections import Counter
from dataclasses import dataclass
from pathlib import Path

import invent
from etcd import Etcd, decoded, encoded
from invent import LEASE, fallible, step

PASSWORDS = {name: f"{name}-of-the-test" for name in ("PASSWORD", "OLD", "NEW")}
# Every action that changes keys or users.
ACTIONS = set(
    """put delete txn rename import sync mirror restore-keys lease-revoke migrate-v2 delete-v2 user-add user-delete
    user-passwd user-grant-role user-revoke-role role-add role-delete role-grant-permission role-revoke-permission
    auth-bootstrap auth-enable auth-disable rotate-password""".split()
)


class Playbook(invent.Playbook):
    """Before each step, it writes the step's name to the key `step`, so that the history shows who did what."""

    def __init__(self, generator, has_v2):
        self.has_v2, self.actions = has_v2, set()
        super().__init__(generator, length=generator.randint(1, 3))
        if generator.random() < 0.04:
            self.steps += [
                step("user-add", user="root", password={"env": "PASSWORD"}),
                step("role-add", role="root"),
                step("user-grant-role", user="root", role="root"),
                step("user-add", user="one", password={"env": "PASSWORD"}),
                step("user-add", user="two", password={"env": "OLD"}),
                step("auth-enable", root_password={"env": "PASSWORD"}),
                step("rotate-password", users=["one", "two"], current={"env": "PASSWORD"}, password={"env": "NEW"}),
                step("auth-disable"),
            ]
        self.steps = self.marked(self.steps)

    def marked(self, steps):
        result = []
        for one in steps:
            self.actions.add(one.get("action"))
            one |= {section: self.marked(one[section]) for section in ("block", "rescue", "always") if section in one}
            result += [step("put", key="step", value=self.name(), always=True), one]
        return result

    def some(self, depth):
        return self.member() if self.random.random() < 0.25 else super().some(depth)

    def member(self):
        """The members stay. These steps take the place of their replacement."""
        name, (first, second) = self.name(), self.random.sample(invent.PREFIXES, 2)
        choices = [
            [{"for-each": "members", **step("put", key=first + "${{ member.name }}", value=self.value())}],
            [step("compact", revision="REVISION", physical=False)],
            [step("mirror", prefix=first, to_prefix=second, prune=True, allow_empty=True)],
            [step("restore-keys", **{"from": "../old.db"}, prefix=first, existing="overwrite")],
            [step("user-add", user="cy", password={"env": "PASSWORD"}),
             step("user-passwd", user="cy", password={"env": "PASSWORD"})],
            # No plan knows the key of the last step.
            [{"id": name, **step("put", key=self.key(), value=self.value(), always=True)},
             step("delete", key=f"{first}${{{{ min(2, steps.{name}.outputs.revision) }}}}")],
        ]
        if self.has_v2:
            migration = step("migrate-v2", path="/a", existing="overwrite")
            choices += [[migration], [migration, fallible("delete-v2", path="/a")]]
        return self.random.choice(choices)


@dataclass
class Run:
    """What etcd has seen of a run."""

    record: dict
    # Each is the step, the key, its old value and its new one.
    changes: list
    # The keys at the start, after each step, and at the end.
    start: dict
    after: dict
    end: dict
    gained: set
    lost: set
    # The keys that it has written with a lease.
    leased: set

    def writes(self):
        return {(name, key, new) for name, key, _, new in self.changes}

    def course(self):
        """The history has neither users that came and went, nor which steps were skipped or have failed."""
        steps = self.record["steps"]
        return {(one["number"], one["status"]) for one in steps} | {
            (one["number"], effect["id"], effect.get("before"))
            for one in steps
            for effect in one["effects"]
            if effect["change"]["type"].startswith("auth")
        }


class Trial:
    def __init__(self, seed, command, members, folder, has_v2, leased_in_backup=()):
        self.leased_in_backup = leased_in_backup
        self.seed, self.command, self.members, self.folder = seed, command, members, folder
        self.etcd, self.playbook = members[0], Playbook(random.Random(seed), has_v2)
        # The keys that others have written, and whether the history can still show what they had before.
        self.written, self.is_compacted = set(), False
        self.has_expired = False

    def tool(self, *arguments):
        environment = {"ETCDCTL_ENDPOINTS": self.etcd.endpoint, "HOME": str(self.folder), **PASSWORDS}
        done = subprocess.run(
            [self.command, *arguments, "--format", "json"],
            cwd=self.folder, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True,
        )
        assert done.returncode in range(6), f"seed {self.seed}: {done.stdout}{done.stderr}"
        return json.loads(done.stdout)

    def put_v2(self, key, value):
        if "migrate-v2" in self.playbook.actions:
            url = f"{self.etcd.endpoint}/v2/keys{key}"
            self.etcd.opener.open(urllib.request.Request(url, f"value={value}".encode(), method="PUT")).close()

    def prepare(self):
        etcd, playbook = self.etcd, self.playbook
        playbook.random = random.Random(self.seed)
        etcd.reset()
        etcd.call("lease/grant", ID=LEASE, TTL=3600)
        for _ in range(8):
            etcd.put(playbook.key(), playbook.value(), LEASE if playbook.random.random() < 0.3 else 0)
        self.put_v2("/a/1", playbook.value())
        self.leased = set(map(decoded, etcd.call("lease/timetolive", ID=LEASE, keys=True).get("keys", [])))
        etcd.call("auth/role/add", name="read")
        etcd.call("auth/user/add", name="ann", options={"no_password": True})
        etcd.call("auth/user/grant", user="ann", role="read")
        playbook.write(self.folder)
        file = self.folder / "p.yaml"
        file.write_text(file.read_text().replace('"REVISION"', str(etcd.mark())))

    def disturb(self):
        etcd, playbook = self.etcd, self.playbook
        kinds = ["expiry", "compaction", "election", "deletion", "write", "write", "rewrite", "grant", "revocation"]
        kinds += ["teardown"]
        for kind in playbook.random.sample(kinds, playbook.random.randint(1, 4)):
            key = playbook.key()
            if kind == "expiry":
                # The leader ends an expired lease with this request.
                etcd.call("lease/revoke", ID=LEASE)
                self.has_expired = True
            elif kind == "compaction":
                etcd.call("kv/compaction", revision=etcd.mark())
                self.is_compacted = True
            elif kind == "election":
                self.elect()
            elif kind == "deletion":
                etcd.call("kv/deleterange", key=encoded(key))
            elif kind == "teardown":
                etcd.call("kv/deleterange", key=encoded(key[:3]), range_end=encoded(key[:2] + "0"))
            elif kind == "grant":
                etcd.call("auth/role/add", name="later")
                etcd.call("auth/user/grant", user="ann", role="later")
            elif kind == "revocation":
                etcd.call("auth/user/revoke", name="ann", role="read")
            else:
                value = playbook.random.choice(["own", playbook.value()])
                etcd.put(key, etcd.keys().get(key, value) if kind == "rewrite" else value)
                self.put_v2("/a/1", value)
                self.written.add(key)

    def elect(self):
        statuses = [member.call("maintenance/status") for member in self.members]
        ids = [status["header"]["member_id"] for status in statuses]
        leader = ids.index(statuses[0]["leader"])
        self.members[leader].call("maintenance/transfer-leadership", targetID=ids[leader - 1])

    def run(self, file):
        etcd = self.etcd
        start, access, revision = etcd.keys(), etcd.access(), etcd.mark()
        record = self.tool("run", file, "--confirm", "p")
        keys, name, changes, after = dict(start), None, [], {}
        history = etcd.history(revision)
        for event in history:
            if event.key == "step":
                after.setdefault(name, []).append(dict(keys))
                name = event.value
            elif not event.key.startswith(("/seen/", "/etcd-playbook/")):
                changes.append((name, event.key, keys.get(event.key), event.value))
                keys[event.key] = event.value
        after.setdefault(name, []).append(keys)
        now = etcd.access()
        leased = {event.key for event in history if event.is_leased}
        return Run(record, changes, start, after, keys, now - access, access - now, leased)

    def problems(self, counts):
        self.prepare()
        reviewed = self.run("p.yaml")
        self.prepare()
        self.disturb()
        wanted = self.run("p.yaml")
        self.prepare()
        plan = self.tool("plan", "p.yaml", "--out", "p.plan")
        if "error" in plan:
            counts["failing plans"] += 1
            return
        self.disturb()
        made = self.run("p.plan")
        errors = [one["error"] for one in [made.record, *made.record["steps"]] if "error" in one]
        refusal = next((error["message"] for error in errors if error["kind"] == "refused"), None)
        counts["refused runs" if refusal else "runs"] += 1
        counts["runs that did less"] += not refusal and made.writes() < reviewed.writes()

        # A plan that calls a step unknown or doubtful promises only that nothing is lost.
        is_known = all(one["status"] not in ("undetermined", "may") or one.get("section") for one in plan["steps"])
        for change in unreviewed(made, reviewed, is_known):
            yield f"UNREVIEWED: {change}"
        if made.record["exitCode"] == 0 and is_known:
            # A copy has the last letter of its source, unless a single key is renamed.
            expired = {key[-1] for key in self.leased if made.start.get(key) != reviewed.start[key]}
            left_out = str([one for one in made.record["attention"] if one["code"] == "restore-incomplete"])
            for key, value in {key: new for _, key, _, new in reviewed.changes}.items():
                is_excused = key[-1] in expired or expired and "rename" in self.playbook.actions
                # A key of the backup whose lease has ended is left out, but never in silence.
                is_excused = is_excused or self.has_expired and key in self.leased_in_backup and key in left_out
                if made.end.get(key) != value and not (value and is_excused):
                    yield f"MISSING: {key} is {made.end.get(key)}, and was reviewed as {value}"
        is_same_result = all(
            any(keys.get(key) == new for keys in wanted.after.get(name, []))
            for name, key, new in reviewed.writes() - wanted.writes()
        )
        is_reviewed = wanted.course() <= reviewed.course() and not any(unreviewed(wanted, reviewed))
        # Another client's key would expire, even if it keeps its value.
        is_reviewed = is_reviewed and self.written.isdisjoint(wanted.leased)
        if refusal and is_same_result and is_reviewed and not prunes_unforeseen(plan, made):
            # After a compaction, nobody can know that a key was given the value that it had.
            if not (self.is_compacted and any(key in self.written for _, key, _, _ in wanted.changes)):
                yield f"NEEDLESS: {refusal}"


def prunes_unforeseen(plan, run):
    """Whether a mirror was refused a deletion after an unknown step had deleted a key. No reviewer has seen that."""
    unknown = {one["number"] for one in plan["steps"] if one["status"] == "undetermined" and one["action"] == "delete"}
    steps = run.record["steps"]
    return any(one["number"] in unknown and one["changed"] for one in steps) and any(
        (one["action"], effect["id"], effect["outcome"]) == ("mirror", "prune", "refused")
        for one in steps
        for effect in one["effects"]
    )


def unreviewed(run, reviewed, is_known=True):
    approved, seen = reviewed.writes(), set(reviewed.start.items())
    steps = list(reviewed.after)
    for name, key, old, new in run.changes:
        # Another client may have done the work of an earlier step.
        earlier = steps[: steps.index(name) + 1] if name in steps else steps
        is_seen = old in (None, new) or (key, old) in seen or any((one, key, old) in approved for one in earlier)
        if not is_seen or is_known and (name, key, new) not in approved:
            yield f"{name} changes {key} from {old} to {new}"
        seen.add((key, new))
    yield from (f"{fact} is lost" for fact in run.lost - reviewed.lost)
    # A reviewed step may grant a role again that an earlier one has revoked.
    yield from (f"{fact} is new" for fact in run.gained - reviewed.gained - {("user", "ann", "read")} if is_known)


def serves_v2(etcd):
    try:
        etcd.opener.open(f"{etcd.endpoint}/v2/keys/").close()
    except urllib.error.HTTPError:
        return False
    return True


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("command", type=Path)
    parser.add_argument("endpoints", help="of all members, with commas between them")
    parser.add_argument("first", type=int, help="the first seed")
    parser.add_argument("count", type=int)
    arguments = parser.parse_args()
    members = [Etcd(endpoint) for endpoint in arguments.endpoints.split(",")]
    command, has_v2, counts = arguments.command.resolve(), serves_v2(members[0]), Counter()
    untried = {name for name in ACTIONS if has_v2 or not name.endswith("-v2")}
    with tempfile.TemporaryDirectory(prefix="etcd-plans-") as top:
        older = Trial(-1, command, members, Path(top), has_v2)
        older.prepare()
        older.tool("snapshot", "save", "old.db")
        for seed in range(arguments.first, arguments.first + arguments.count):
            trial = Trial(seed, command, members, Path(tempfile.mkdtemp(dir=top)), has_v2, older.leased)
            untried -= trial.playbook.actions
            if problems := list(trial.problems(counts)):
                counts["failed seeds"] += 1
                steps = [one for one in trial.playbook.steps if one.get("with", {}).get("key") != "step"]
                print(f"seed {seed}:", *problems[:3], json.dumps(steps), sep="\n  ", flush=True)
    print(f"{arguments.count} seeds: " + ", ".join(f"{count} {what}" for what, count in counts.items()))
    if arguments.count >= 300 and untried:
        print(f"No seed has tried {sorted(untried)}.")
        return 1
    return 1 if counts["failed seeds"] else 0


if __name__ == "__main__":
    sys.exit(main())
