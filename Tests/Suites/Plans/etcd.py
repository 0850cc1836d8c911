"""The judge: etcd itself, through its JSON gateway."""

import base64
import json
import urllib.request
from dataclasses import dataclass

LOCK = "/etcd-playbook/lock"


def encoded(text):
    return base64.b64encode(text.encode()).decode()


def decoded(text):
    return base64.b64decode(text).decode()


@dataclass(frozen=True)
class Event:
    """One change in the history. The value is None for a deletion."""

    key: str
    value: str | None
    existed: bool
    is_leased: bool = False


class Etcd:
    def __init__(self, endpoint):
        self.endpoint = endpoint
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def open(self, path, **body):
        return self.opener.open(
            f"{self.endpoint}/v3/{path}", json.dumps(body).encode(), timeout=120
        )

    def call(self, path, **body):
        with self.open(path, **body) as response:
            return json.load(response)

    def put(self, key, value, lease=0):
        return int(
            self.call("kv/put", key=encoded(key), value=encoded(value), lease=lease)[
                "header"
            ]["revision"]
        )

    def keys(self):
        pairs = self.call("kv/range", key=encoded("/"), range_end=encoded("0")).get(
            "kvs", []
        )
        return {decoded(pair["key"]): decoded(pair.get("value", "")) for pair in pairs}

    def mark(self):
        """Writes a key that no playbook uses, and returns its revision."""
        return self.put("mark", "")

    def history(self, since):
        """The changes after a revision, without those of the run lock."""
        end, events = self.mark(), []
        request = {
            "key": encoded("\0"),
            "range_end": encoded("\0"),
            "start_revision": since + 1,
        }
        with self.open("watch", create_request=request) as stream:
            for line in stream:
                for event in json.loads(line)["result"].get("events", []):
                    pair, is_deletion = event["kv"], event.get("type") == "DELETE"
                    if int(pair["mod_revision"]) == end:
                        return [one for one in events if one.key not in (LOCK, "mark")]
                    value = None if is_deletion else decoded(pair.get("value", ""))
                    events.append(
                        Event(
                            decoded(pair["key"]),
                            value,
                            is_deletion or pair["version"] != "1",
                            "lease" in pair,
                        )
                    )
        raise OSError("the watch has ended early")

    def access(self):
        """What users and roles there are, as a set of facts."""
        facts = set()
        for user in self.call("auth/user/list").get("users", []):
            facts.add(("user", user, None))
            facts |= {
                ("user", user, role)
                for role in self.call("auth/user/get", name=user).get("roles", [])
            }
        for role in self.call("auth/role/list").get("roles", []):
            facts.add(("role", role, None))
            for permission in self.call("auth/role/get", role=role).get("perm", []):
                kind = permission.get("permType", "READ").lower()
                facts.add(
                    ("role", role, f"{kind} on prefix {decoded(permission.get('key', ''))}")
                )
        return facts

    def access_changes(self):
        """How often users and roles were changed so far."""
        return int(self.call("auth/status")["authRevision"])

    def learners(self):
        members = self.call("cluster/member/list")["members"]
        return {
            member["peerURLs"][0]: member["ID"]
            for member in members
            if member.get("isLearner")
        }

    def leases(self):
        return [lease["ID"] for lease in self.call("lease/leases").get("leases", [])]

    def reset(self):
        self.call("kv/deleterange", key=encoded("\0"), range_end=encoded("\0"))
        for kind, name, detail in self.access():
            if detail is None:
                self.call(
                    f"auth/{kind}/delete",
                    **{"name" if kind == "user" else "role": name},
                )
        for member in self.learners().values():
            self.call("cluster/member/remove", ID=member)
        for lease in self.leases():
            self.call("lease/revoke", ID=lease)
