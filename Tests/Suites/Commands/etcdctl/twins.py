"""Sends the same random commands through etcdctl to one cluster, and through the tool to another."""

import base64
import json
import random
import re

from launcher import ETCDCTL, eventually
from world import TOOL, Cluster

# They all come after the run lock, which only one of the clusters has.
KEYS = [
    "app/a",
    "app/ab",
    "app/b c",
    "app/${{ run.id }}",
    "app/é\n",
    "key=value",
    "other/{file: x}",
    "other/$${{",
    "run",
]
PREFIXES = ["app/", "app/a", "other/", "b"]
TEXTS = [
    "",
    "007",
    "null",
    "two\nlines\n",
    " ${{ 1 + 1 }} ",
    "{file: value.txt}",
    "always=false",
    "\x1b[31m\ufeff\"'\\",
    "-5",
]
USERS, ROLES = ["ann", "007", "${{ x }}"], ["readers", "true", "a, b"]
ROOT, TENANT = "root:Kq7vXw2mZp9s", "tenant:Hd4nRt8bLc3y"
# etcdctl fails where an action finds nothing left to do.
ALREADY = re.compile(rb"already exists|not found|not granted")


class Twins:
    def __init__(self, seed, theirs, ours):
        self.chance, self.theirs, self.ours = random.Random(seed), theirs, ours
        self.leases, self.passwords = [], {}
        # etcd refuses a lease with another user's keys in a plain put, but not in the tool's transaction.
        self.leases_of = {ROOT: [], TENANT: []}

    def login(self, user):
        self.theirs.env["ETCDCTL_USER"] = self.ours.env["ETCDCTL_USER"] = user
        self.leases = self.leases_of.get(user)

    def both(self, *words, given=b"", confirm=None):
        """A pair among the words has one word for each cluster."""
        left, right = ([word[side] if isinstance(word, tuple) else word for word in words] for side in (0, 1))
        expected = self.theirs.run(ETCDCTL, *left, given=given)
        found = self.ours.run(TOOL, *(["--confirm", confirm] if confirm else []), *right, given=given)
        lenient = words[0] in ("user", "role", "lease") and ALREADY.search(expected.stderr)
        assert lenient or bool(expected.returncode) == bool(found.returncode), (expected, found)
        return expected, found

    def some(self, *flags):
        return [word for flag in flags if self.chance.random() < 0.25 for word in flag.split()]

    def keys(self):
        pick = self.chance.choice
        return pick(
            [
                [pick(KEYS)],
                [pick(KEYS)],
                [pick(PREFIXES), "--prefix"],
                ["--prefix=true", pick(PREFIXES)],
                ["--from-key", pick(KEYS)],
                sorted(self.chance.sample(KEYS, 2)),
            ]
        )

    def put(self):
        pick = self.chance.choice
        flags = pick([[], [], [], ["--ignore-lease"], ["--prev-kv"], *(["--lease", one] for one in self.leases[-2:])])
        value = pick([[pick(TEXTS)], [pick(TEXTS)], []])
        if not value and self.chance.random() < 0.2:
            flags = [*flags, "--ignore-value"]
        given = self.chance.randbytes(pick([0, 1, 40, 40, 300_000])) + pick([b"", b"\n", b"\r\n\0"])
        self.change("put", *flags, "--", pick(KEYS), *value, given=given)

    def delete(self):
        keys = self.keys()
        self.change("del", *keys, *self.some("--prev-kv"), confirm="delete" if len(keys) > 1 else None)

    def change(self, *words, **options):
        expected, found = self.both(*words, **options)
        assert found.stdout.endswith(expected.stdout.partition(b"\n")[2]), (expected, found)

    def get(self):
        pick = self.chance.choice
        words = ["get", *pick([self.keys(), self.keys(), ["", "--prefix"]])]
        words += self.some(
            "--keys-only", f"--limit {pick([1, 2, 50, 51])}", "--consistency=s", "--order=DESCEND", "--sort-by=MODIFY"
        )
        expected, found = self.both(*words, *self.some("--print-value-only", "--hex"))
        assert expected.stdout == found.stdout, (expected, found)
        # Revisions and IDs are equal only on the same cluster.
        words += ["-w", pick(["json", "simple"]), f"--rev={self.chance.randrange(60)}"]
        expected, found = self.ours.run(ETCDCTL, *words), self.ours.run(TOOL, *words)
        assert (expected.stdout, bool(expected.returncode)) == (found.stdout, bool(found.returncode)), (expected, found)

    def lease(self):
        if self.leases and self.chance.random() < 0.4:
            self.both("lease", "revoke", self.chance.choice(self.leases), confirm="lease-revoke")
        else:
            ends = self.both("lease", "grant", str(self.chance.randrange(9000, 900_000)))
            self.leases.append(tuple(end.stdout.decode().split()[1] for end in ends))

    def access(self):
        pick = self.chance.choice
        user, role, password = pick(USERS), pick(ROLES), f"${{{{{self.chance.randbytes(6).hex()}"
        words = pick(
            [
                ["user", "add", user, "--interactive=false"],
                ["user", "add", f"{user}:{password}"],
                ["user", "delete", user],
                ["user", "passwd", user, "--interactive=false"],
                *[["user", "grant-role", user, role]] * 2,
                ["user", "revoke-role", user, role],
                *[["role", "add", role]] * 2,
                ["role", "delete", role],
                *[["role", "grant-permission", role, pick(["read", "write", "readwrite"]), *self.keys()]] * 3,
                ["role", "revoke-permission", role, *self.keys()],
            ]
        )
        expected, _ = self.both(*words, given=f"{password}\n".encode())
        if words[0] == "user" and words[1] in ("add", "passwd") and not expected.returncode:
            self.passwords[user] = password

    def state(self, cluster):
        ids = cluster.ctl("lease", "list").decode().split()[3:]
        leases = {int(one, 16): cluster.read("lease", "timetolive", one)["granted-ttl"] for one in ids}
        keys = [
            (one["key"], one.get("value"), one["version"], leases.get(one.get("lease")))
            for one in cluster.read("get", "", "--prefix").get("kvs", [])
        ]
        rules = {
            (kind, name): cluster.ctl(kind, "get", name)
            for kind in ("user", "role")
            for name in cluster.ctl(kind, "list").decode().splitlines()
        }
        return keys, sorted(leases.values()), rules

    def play(self, count):
        for line in (
            f"user add {ROOT}",
            f"user add {TENANT}",
            "role add app",
            "user grant-role tenant app",
            "role add readers",
            "role grant-permission app --prefix readwrite app/",
            "auth enable",
        ):
            self.both(*line.split())
        self.login(ROOT)
        # More keys than the first page has.
        for cluster in self.theirs, self.ours:
            cluster.ctl("txn", given=("\n" + "".join(f"put a/{number} v\n" for number in range(120)) + "\n\n").encode())
        watch = ["watch", "a", "zz", "--rev=1", *self.chance.choice([[], ["--prev-kv"], ["--prev-kv", "--hex"]])]
        outputs = [self.theirs.follow(ETCDCTL, *watch)[1], self.ours.follow(TOOL, *watch)[1]]
        for _ in range(count):
            self.login(self.chance.choice([ROOT, ROOT, TENANT]))
            self.chance.choices([self.put, self.delete, self.get, self.lease, self.access], [7, 2, 3, 1, 5])[0]()
        self.login(ROOT)
        self.both("put", "z", "end")
        self.judge(outputs)

    def judge(self, outputs):
        expected, found = self.state(self.theirs), self.state(self.ours)
        assert expected == found, (expected, found)
        eventually(
            "the watches are complete",
            lambda: all(one.read_bytes().endswith((b"z\nend\n", b"\\x65\\x6e\\x64\n")) for one in outputs),
        )
        assert outputs[0].read_bytes() == outputs[1].read_bytes(), "the watches differ"
        outputs = [
            self.ours.follow(program, "watch", "a", "zz", "--rev=1", "--prev-kv", "-w=json")[1]
            for program in (ETCDCTL, TOOL)
        ]
        eventually(
            "the watches are complete",
            lambda: all(re.search(b'"%s".*\n' % base64.b64encode(b"end"), one.read_bytes()) for one in outputs),
        )
        left, right = (
            [event for line in one.read_text().splitlines() for event in json.loads(line)["Events"]] for one in outputs
        )
        assert left == right, "the events in JSON differ"
        for kind in "user", "role":
            assert self.ours.tool(kind, "list") == self.theirs.ctl(kind, "list")
        self.ours.tool("user", "get", "tenant", "--detail", says="[app/, app0) (prefix app/)")
        self.ours.tool("user", "get", "root", "--detail", says="Role root")
        self.ours.tool("auth", "status", says="true")
        assert json.loads(self.ours.tool("role", "get", "app", "-w", "json")) == self.ours.read("role", "get", "app")
        for user, password in self.passwords.items():
            assert password.encode() not in self.ours.stored()
            self.login(f"{user}:{password}")
            assert (b"authentication failed" not in self.ours.run(ETCDCTL, "get", "x").stderr) == (
                ("user", user) in found[2]
            )


def twins(first=0, seeds=10, count=100):
    for seed in range(first, first + seeds):
        print(f"seed {seed}", flush=True)
        with Cluster() as theirs, Cluster() as ours:
            Twins(seed, theirs, ours).play(count)
