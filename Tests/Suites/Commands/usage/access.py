"""Brings random roles to random declarations. The judge logs in as each user, and tries the edges of each range."""

import concurrent.futures
import http.client
import json
import random

from launcher import encoded
from world import TOOL, Cluster

# Most ranges begin at the same key, because etcd then keeps several entries for one range.
RANGES = [("b", None), ("b", "c"), ("b", "d"), ("b", "bb"), ("a", "c"), ("c", None), ("c", "e")]
EDGES = ["`", "a", "a~", "b", "b\0", "ba~", "bb", "b~", "c", "c\0", "c~", "d", "d~", "e"]
KINDS = ["read", "write", "readwrite"]
USERS = {"ann": ["one"], "bob": ["two"], "eve": ["one", "two"]}
PASSWORD = "Kq7vXw2mZp9s"
TRIES = [(user, kind, key) for user in USERS for kind in ("read", "write") for key in EDGES]


class Client:
    def __init__(self, cluster):
        self.server = http.client.HTTPConnection(cluster.urls[0].removeprefix("http://"))
        self.tokens = {
            user: self.call("auth/authenticate", "", name=user, password=PASSWORD)["token"] for user in USERS}

    def call(self, method, token, **request):
        self.server.request("POST", f"/v3/{method}", json.dumps(request), {"Authorization": token} if token else {})
        return json.load(self.server.getresponse())

    def may(self, user, kind, key):
        while True:
            answer = self.call("kv/range" if kind == "read" else "kv/put", self.tokens[user], key=encoded(key))
            if "header" in answer or "permission denied" in answer["message"]:
                return "header" in answer
            # A change of a role has overtaken this request.
            assert "revision of auth store is old" in answer["message"], answer

    def access(self):
        return {one for one in TRIES if self.may(*one)}


def declared(roles):
    def allows(role, kind, key):
        return any(kind in held and start <= key < (end or start + "\0") for (start, end), held in roles[role].items())

    return {(user, kind, key) for user, kind, key in TRIES if any(allows(role, kind, key) for role in USERS[user])}


def write_playbook(cluster, roles):
    def permissions(ranges):
        return [{kind: {"key": start} | ({"range-end": end} if end else {})} for (start, end), kind in ranges.items()]

    users = USERS | {"root": ["root"]}
    arguments = {
        "roles": [{"name": name, "permissions": permissions(ranges)} for name, ranges in roles.items()],
        "users": [{"name": name, "password": {"env": "PASSWORD"}, "roles": held} for name, held in users.items()],
    }
    playbook = {"version": 2, "name": "access", "steps": [{"action": "auth-bootstrap", "with": arguments}]}
    (cluster.folder / "access.yaml").write_text(json.dumps(playbook))


def bring_to(cluster, client, roles, chance):
    write_playbook(cluster, roles)
    before, wanted = client.access(), declared(roles)
    plan = cluster.run(TOOL, "plan", "--detailed-exitcode", "access.yaml")
    assert plan.returncode == 2 or plan.returncode == 0 and before == wanted, ("drift is missed", plan)
    staying = [] if b"for a moment" in b" ".join(plan.stdout.split()) else sorted(before & wanted)
    order = random.Random(chance.random())
    with concurrent.futures.ThreadPoolExecutor() as pool:
        run = pool.submit(cluster.tool, "run", "access.yaml", "--confirm", "access")
        while staying and not run.done():
            assert client.may(*(one := order.choice(staying))), ("access lapses", one, plan)
        run.result()
    assert client.access() == wanted, ("access differs", client.access() ^ wanted, plan)
    cluster.tool("plan", "--detailed-exitcode", "access.yaml")


def access(first=0, seeds=10, rounds=12):
    for seed in range(first, first + seeds):
        print(f"seed {seed}", flush=True)
        chance, roles = random.Random(seed), {"one": {}, "two": {}}
        with Cluster() as cluster:
            cluster.env["PASSWORD"] = PASSWORD
            write_playbook(cluster, roles)
            cluster.tool("run", "access.yaml", "--confirm", "access")
            cluster.env["ETCDCTL_USER"] = f"root:{PASSWORD}"
            client = Client(cluster)
            for _ in range(rounds):
                for role in roles:
                    for start, end in chance.choices(RANGES, k=chance.randrange(4)):
                        cluster.ctl("role", "grant-permission", role, chance.choice(KINDS), start, *filter(None, [end]))
                    if chance.random() < 0.7:
                        roles[role] = {one: chance.choice(KINDS) for one in chance.sample(RANGES, chance.randrange(6))}
                bring_to(cluster, client, roles, chance)
