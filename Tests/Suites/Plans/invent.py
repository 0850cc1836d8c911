"""Random playbooks whose steps use the same few keys, users and members, so that they depend on each other."""

import json

PREFIXES = ["/a/", "/b/", "/c/"]
NAMES = ["1", "2", "3"]
VALUES = ["red", "tan", "blue"]
USERS, ROLES = ["ann", "bob"], ["read", "write"]
LEASE = 0x77


class Playbook:
    """The steps, and the files of keys that they read."""

    def __init__(self, random, length):
        self.random, self.files, self.count = random, {}, 0
        # The peer URLs of the learner before the run, and of those that the steps add.
        self.peers = [self.peer()]
        self.version = random.choice([1, 2])
        self.steps = [step for _ in range(length) for step in self.some(depth=0)]

    def write(self, folder):
        for name, pairs in self.files.items():
            (folder / name).write_text(json.dumps(pairs))
        (folder / "p.yaml").write_text(
            json.dumps(
                {"version": self.version, "name": "p", "steps": self.steps}, indent=1
            )
        )

    def key(self, prefix=None):
        return (prefix or self.prefix()) + self.random.choice(NAMES)

    def prefix(self):
        return self.random.choice(PREFIXES)

    def value(self):
        return self.random.choice(VALUES)

    def peer(self):
        """Nothing listens there, and the member is never started."""
        return f"http://127.0.{self.random.randrange(256)}.{self.random.randrange(1, 255)}:9"

    def name(self):
        self.count += 1
        return f"s{self.count}"

    def file(self, prefix):
        name = f"{self.name()}.json"
        self.files[name] = {self.key(prefix): self.value() for _ in range(3)}
        if self.random.random() < 0.06:
            self.files[name] |= {
                f"{prefix}many/{number:04}": "x" for number in range(1100)
            }
        return name

    def some(self, depth):
        kinds = {
            self.keys: 10,
            self.reading: 4,
            self.access: 4,
            self.member: 1,
            self.loop: 2,
            self.lease: 1,
        }
        if depth < 2:
            kinds[lambda: self.group(depth + 1)] = 2
        return self.random.choices(list(kinds), list(kinds.values()))[0]()

    def keys(self):
        first, second = self.random.sample(PREFIXES, 2)
        key, other = self.key(first), self.key(second)
        comparison = self.random.choice(
            [
                {
                    "key": key,
                    "value": {self.random.choice(["eq", "ne", "lt"]): self.value()},
                },
                {"key": key, "version": {"gt": 1}},
                {"prefix": first, "create-revision": {"gt": 0}},
                {"prefix": first, "lease": {"eq": 0}},
            ]
        )
        put = {"put": {"key": key, "value": self.value()}}
        choices = [
            lambda: step("put", key=key, value=self.value()),
            lambda: step(
                "put",
                key=key,
                value=self.value(),
                only_if=self.random.choice(["absent", "present"]),
            ),
            lambda: fallible("put", key=key, value=self.value(), lease=f"{LEASE:x}"),
            lambda: step("delete", key=key),
            lambda: step("delete", prefix=first),
            lambda: step("delete", key=min(key, other), range_end=max(key, other)),
            lambda: fallible(
                "delete", prefix=first, expect_count=self.random.randint(0, 3)
            ),
            lambda: step(
                "txn",
                **{
                    "if": [comparison],
                    "then": [put],
                    "else": [{"delete": {"prefix": second}}],
                },
            ),
            lambda: step("txn", then=[put, {"delete": {"key": other}}]),
            lambda: fallible("rename", key=key, to=other),
            lambda: fallible("rename", prefix=first, to=second),
            lambda: step(
                "import",
                **{"from": self.file(first)},
                existing=self.random.choice(["keep", "overwrite"]),
            ),
            lambda: step("sync", **{"from": self.file(first)}, prefix=first),
            lambda: step(
                "mirror",
                prefix=first,
                to_prefix=second,
                prune=self.random.random() < 0.5,
                allow_empty=True,
            ),
            lambda: step("lease-revoke", id=f"{LEASE:x}"),
        ]
        return [self.random.choice(choices)()]

    def reading(self):
        name = self.name()
        outputs = f"steps.{name}.outputs"
        listed = {
            "id": name,
            **step("get", prefix=self.prefix(), limit=self.random.choice([2, 60])),
        }
        choices = [
            [listed, {"when": f"{outputs}.count > 1", **self.keys()[0]}],
            [listed, step("put", key=self.key(), value=f"n${{{{ {outputs}.count }}}}")],
            [
                listed,
                {
                    "for-each": f"${{{{ {outputs}.keys }}}}",
                    **step("delete", key="${{ item }}"),
                },
            ],
            [listed, fallible("assert", that=[f"{outputs}.count < 3"])],
            [
                {"id": name, **step("get", key=self.key())},
                {
                    "when": f"{outputs}.count == 1",
                    **step(
                        "put", key=self.key(), value=f"${{{{ {outputs}.values[0] }}}}"
                    ),
                },
            ],
            [
                {
                    "id": name,
                    **step("put", key=self.key(), value=self.value(), always=True),
                },
                step(
                    "put", key=f"/seen/{name}", value=f"${{{{ {outputs}.revision }}}}"
                ),
            ],
        ]
        return self.random.choice(choices)

    def access(self):
        user, role = self.random.choice(USERS), self.random.choice(ROLES)
        permission = {
            self.random.choice(["read", "readwrite"]): {"prefix": self.prefix()}
        }
        declared = {
            "roles": [{"name": role, "permissions": [permission]}],
            "users": [{"name": user, "no-password": True, "roles": [role]}],
        }
        choices = [
            step("user-add", user=user, no_password=True),
            step("role-add", role=role),
            fallible("user-grant-role", user=user, role=role),
            step("user-revoke-role", user=user, role=role),
            fallible("role-grant-permission", role=role, **permission),
            fallible("role-revoke-permission", role=role, prefix=self.prefix()),
            step("user-delete", user=user),
            step("role-delete", role=role),
            step(
                "auth-bootstrap",
                **declared,
                enable=False,
                prune=self.random.random() < 0.3,
            ),
        ]
        return self.random.sample(choices, 2)

    def member(self):
        """A learner replaces the one before: etcd 3.5 accepts only one at a time."""
        name, old = self.name(), self.peers[-1]
        self.peers.append(
            old if len(self.peers) == 1 and self.random.random() < 0.3 else self.peer()
        )
        steps = [
            step(
                "member-remove",
                member=f"peer:{old}",
                only_if="learner",
                even_if_missing=True,
            ),
            {"id": name, **step("member-add", name="m2", peer_urls=self.peers[-1:])},
        ]
        if self.random.random() < 0.4:
            steps.append(
                step(
                    "member-remove",
                    member=f"id:${{{{ steps.{name}.outputs.id }}}}",
                    only_if="learner",
                )
            )
        return steps

    def loop(self):
        items, key = self.random.choices(NAMES, k=3), self.prefix() + "${{ item }}"
        choices = [
            step("put", key=key, value=self.value()),
            step("put", key=key, value=self.value(), batch=2),
            step("delete", key=key),
            {"block": [step("put", key=key, value=self.value()), *self.keys()]},
        ]
        return [{"for-each": items, **self.random.choice(choices)}]

    def lease(self):
        name = self.name()
        lease = f"${{{{ steps.{name}.outputs.id }}}}"
        block = [
            step("put", key=self.key(), value=self.value(), lease=lease),
            *self.keys(),
        ]
        group = {
            "keep-alive": lease,
            "block": block,
            "always": [step("lease-revoke", id=lease)],
        }
        return [
            {"id": name, **step("lease-grant", ttl="1h")},
            {**group, "on-failure": "continue"},
        ]

    def group(self, depth):
        flag = self.key()
        group = {
            "block": [
                step("put", key=flag, value="up"),
                *self.some(depth),
                *self.some(depth),
            ],
            "always": [step("put", key=flag, value=self.value()), *self.keys()],
        }
        return [
            {**group, "rescue": self.keys()} if self.random.random() < 0.2 else group
        ]


def step(action, **arguments):
    return {
        "action": action,
        "with": {name.replace("_", "-"): value for name, value in arguments.items()},
    }


def fallible(action, **arguments):
    """A step that fails in some states of the cluster. The run continues, and so shows whether the plan was right."""
    return {**step(action, **arguments), "on-failure": "continue"}
