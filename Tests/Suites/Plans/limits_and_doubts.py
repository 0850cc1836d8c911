"""Checks what plans refuse, warn of and doubt, and what `resume` keeps of a connection. Each scene has its own etcd.

    limits_and_doubts.py TOOL [SCENE...]
"""

import http.server
import json
import os
import re
import resource
import subprocess
import sys
import tempfile
import threading
import traceback
from pathlib import Path

from etcd import Etcd
from launcher import eventually, free_port, kill, launch, member_flags

TOOL = os.path.abspath(sys.argv[1])
SLASH = 'leaves only "/"'
PASSWORD = "7d1f0c2ab9e44e31"


def step(action, **arguments):
    return {"action": action, "with": {name.replace("_", "-"): value for name, value in arguments.items()}}


def call(name, **arguments):
    return {"include": f"{name}.yaml", "with": arguments}


def each(items, repeated):
    return {"for-each": items, **repeated}


class Scene:
    """A directory, and one member that also listens with a self-signed certificate."""

    def __init__(self, folder):
        self.folder = Path(folder)
        self.endpoint = f"http://127.0.0.1:{free_port()}"
        self.tls_address = f"127.0.0.1:{free_port()}"
        peer = f"http://127.0.0.1:{free_port()}"
        flags = member_flags("m1", self.folder / "m1", self.endpoint, peer, {"m1": peer})
        flags["listen-client-urls"] += f",https://{self.tls_address}"
        self.member = launch(flags, "--auto-tls", "--bcrypt-cost=4")
        self.etcd = Etcd(self.endpoint)
        eventually("etcd takes a write", self.etcd.mark)

    def write(self, name, steps, version=2, **sections):
        playbook = {"version": version, "name": name, **sections, "steps": steps}
        (self.folder / f"{name}.yaml").write_text(json.dumps(playbook))

    def tool(self, *words, **variables):
        """The exit code, and all output on one line. A variable that is None is not set."""
        given = {"PATH": os.environ["PATH"], "HOME": str(self.folder), "ETCDCTL_ENDPOINTS": self.endpoint}
        given |= {"ETCDCTL_DIAL_TIMEOUT": "60s", "ETCDCTL_COMMAND_TIMEOUT": "60s", **variables}
        ended = subprocess.run(
            [TOOL, *words], cwd=self.folder, env={name: value for name, value in given.items() if value is not None},
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False,
            preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_DATA, (2 << 30, 2 << 30)),
        )
        return ended.returncode, " ".join(ended.stdout.split())

    def expect(self, code, *words, says=(), omits=(), **variables):
        found, output = self.tool(*words, **variables)
        is_right = found == code and all(text in output for text in says) and not any(text in output for text in omits)
        assert is_right, f"{words[:2]}: expected {code} with {says} and without {omits}, found {found}: {output[:1500]}"
        return output


def ways(user):
    """For each way that a value can take: the steps, and those of a called playbook with the input `given`."""
    value, given = "${{ inputs.space }}", "${{ inputs.given }}"
    return {
        "direct": ([user(value + "/")], None),
        "composed by the caller": ([call("called", given=value + "/")], [user(given)]),
        "composed by the callee": ([call("called", given=value)], [user(given + "/")]),
        "written item": ([each(["/other/", value + "/"], user("${{ item }}"))], None),
        "written record": ([each([{"prefix": value}], user("${{ item.prefix }}/"))], None),
        "list in an expression": ([each("${{ [inputs.space] }}", user("${{ item }}/"))], None),
        "loop, call, loop": (
            [each([value], call("called", given="${{ item }}/"))], [each([given], user("${{ item }}"))],
        ),
        "repeated entry": ([step("auth-bootstrap", enable=False, roles=[{
            "name": "trial", "permissions": [each([value + "/"], {"read": {"prefix": "${{ item }}"}})],
        }])], None),
    }


def deletion(prefix):
    return step("delete", prefix=prefix)


def empty_value_on_each_way(scene):
    scene.etcd.put("/orders/1", "open")
    for version in (1, 2):
        for steps, called in ways(deletion).values():
            if called:
                scene.write("called", called, version, inputs={"given": {"type": "string"}})
            scene.write("main", steps, version, inputs={"space": {"type": "string"}})
            scene.expect(1, "run", "main.yaml", "--set", "space=", "--confirm", "main", says=[SLASH])
            scene.expect(0, "plan", "main.yaml", "--set", "space=/trial", omits=[SLASH])
            scene.write("main", steps, version, inputs={"space": {"type": "string", "default": ""}})
            scene.expect(1, "run", "main.yaml", "--confirm", "main", says=[SLASH])
    assert scene.etcd.keys() == {"/orders/1": "open"} and scene.etcd.access() == set()


def empty_value_in_each_action(scene):
    prefix = "${{ inputs.space }}/"
    (scene.folder / "keys.json").write_text('{"/a": "1"}')
    refused = [
        step("delete", from_key=prefix), step("txn", then=[{"delete": {"prefix": prefix}}]),
        step("sync", prefix=prefix, **{"from": "keys.json"}), step("mirror", prefix="/a/", to_prefix=prefix),
        step("rename", prefix=prefix, to="old/"), step("restore-keys", prefix=prefix, revision=1),
        step("role-grant-permission", role="trial", readwrite={"prefix": prefix}), step("delete-v2", path="/" + prefix),
    ]
    for one in refused:
        scene.write("main", [one], inputs={"space": {"type": "string"}})
        scene.expect(1, "plan", "main.yaml", "--set", "space=", says=[SLASH])
    meant = [
        step("role-add", role="trial"), step("role-revoke-permission", role="trial", prefix=prefix),
        step("get", prefix=prefix), deletion(prefix + "config/"), step("put", key=prefix, value="1"), deletion("/"),
        each(["/"], deletion("${{ item }}")), call("called", read=prefix, deleted="/"),
    ]
    scene.write(
        "called", [step("get", prefix="${{ inputs.read }}"), deletion("${{ inputs.deleted }}")],
        inputs={"read": {"type": "string"}, "deleted": {"type": "string"}},
    )
    scene.write("main", meant, inputs={"space": {"type": "string"}})
    scene.expect(0, "plan", "main.yaml", "--set", "space=", omits=[SLASH])


def empty_defaults(scene):
    loop = [each("${{ inputs.tenants }}", deletion("${{ item.prefix }}/"))]
    optional = {"tenants": {"type": "list", "of": {"name": "string", "prefix": {"type": "string", "default": ""}}}}
    scene.write("called", loop, inputs=optional)
    scene.expect(1, "plan", "called.yaml", "--set", "tenants=[{name: a}]", says=[SLASH])
    passing = [call("called", tenants="${{ inputs.tenants }}")]
    scene.write("main", passing, inputs={"tenants": {"type": "list", "of": {"name": "string"}}})
    scene.expect(1, "plan", "main.yaml", "--set", "tenants=[{name: a}]", says=[SLASH])
    scene.write("main", passing, inputs={"tenants": {"type": "list", "of": {"name": "string", "prefix": "string"}}})
    scene.expect(1, "plan", "main.yaml", "--set", "tenants=[{name: a, prefix: ''}]", says=[SLASH])
    both = {"space": {"type": "string"}, "rest": {"type": "string", "default": ""}}
    scene.write("main", [deletion("${{ inputs.space }}/${{ inputs.rest }}")], 1, inputs=both)
    scene.expect(1, "plan", "main.yaml", "--set", "space=", says=["has no text"])
    scene.write("main", [deletion("${{ inputs.space }}/")], inputs={"space": {"type": "string", "default": ""}})
    scene.etcd.put("/orders/1", "open")
    scene.expect(1, "plan", "main.yaml", "--set", "space=", says=[SLASH])
    scene.expect(1, "run", "main.yaml", "--confirm", "main", says=[SLASH])
    assert scene.etcd.keys() == {"/orders/1": "open"}
    # A step that only reads takes an empty default.
    reading = [each(["/orders/${{ inputs.space }}"], step("get", prefix="${{ item }}"))]
    scene.write("main", reading, inputs={"space": {"type": "string", "default": ""}})
    scene.expect(0, "run", "main.yaml")
    # An empty list of deletions deletes less, also in a transaction that cannot be predicted.
    log = {"put": {"key": "/log/${{ steps.mark.outputs.revision }}", "value": "done"}}
    retire = each("${{ inputs.retired }}", {"delete": {"prefix": "/t/${{ item }}/"}})
    steps = [{"id": "mark", **step("put", key="/t/old/1", value="1")}, step("txn", then=[log, retire])]
    scene.write("main", steps, inputs={"retired": {"type": "list", "of": "string", "default": []}})
    (scene.folder / "given.yaml").write_text("retired: [old]\n")
    scene.expect(0, "run", "main.yaml", "--inputs", "given.yaml", "--set", "retired=", "--confirm", "main")
    assert "/t/old/1" in scene.etcd.keys()


def other_branch(scene):
    """The plan cannot know what a following mirror copies, so it announces all writes that later steps can make."""
    scene.etcd.put("/from/mode", "red")
    branches = {"then": [{"put": {"key": "/then", "value": "1"}}, {"delete": {"key": "/gone"}}]}
    compare = {"if": [{"key": "/to/mode", "value": {"eq": "red"}}]}
    mirror = step("mirror", prefix="/from/", to_prefix="/to/", follow="1s")
    scene.write("main", [mirror, step("txn", **compare, **branches), step("rename", key="/to/mode", to="/live")])
    announced = ["key /then", "key /gone", "key /live", "may differ"]
    scene.expect(0, "plan", "main.yaml", "--out", "main.plan", says=announced)
    scene.expect(0, "run", "main.plan", "--confirm", "main")
    assert (scene.etcd.keys()["/then"], scene.etcd.keys()["/live"]) == ("1", "red")


def leased_copies(scene):
    """The plan knows the copies of leased keys, so a branch that is not taken needs no confirmation."""
    scene.etcd.call("lease/grant", ID=7, TTL=3600)
    scene.etcd.put("/from/mode", "red", 7)
    branches = {"then": [{"put": {"key": "/then", "value": "1"}}], "else": [{"delete": {"prefix": "/to/"}}]}
    later = [
        step("mirror", prefix="/from/", to_prefix="/to/"),
        step("txn", **{"if": [{"key": "/to/mode", "value": {"eq": "red"}}]}, **branches),
        deletion("/to/scratch/"),
        step("put", key="/to/mode", value="blue", ignore_lease=True),
        step("put", key="/to/mode", value="green"),
    ]
    new_lease = [
        {"id": "new", **step("lease-grant", ttl="1h")},
        step("put", key="/from/mode", value="red", lease="${{ steps.new.outputs.id }}"),
    ]
    for steps in later, new_lease + later:
        scene.write("main", steps)
        scene.expect(0, "plan", "main.yaml", "--out", "main.plan", says=["key /then"], omits=["may differ", "7eee"])
        scene.expect(0, "run", "main.plan", "--yes")
        assert scene.etcd.keys()["/then"] == "1"
        scene.expect(0, "del", "/then")

    # The lease of a copy can be revoked, although it does not exist yet.
    source = Scene(tempfile.mkdtemp(dir=scene.folder))
    try:
        source.etcd.call("lease/grant", ID=8, TTL=3600)
        source.etcd.put("/far/key", "1", 8)
        mirror = step("mirror", prefix="/far/", **{"from": {"endpoints": [source.endpoint]}})
        scene.write("main", [mirror, step("lease-revoke", id="8"), step("put", key="/far/key", value="1")])
        scene.expect(0, "plan", "main.yaml", "--out", "main.plan", says=["- key /far/key", "+ key /far/key"])
        scene.expect(0, "run", "main.plan", "--confirm", "main")
        assert scene.etcd.keys()["/far/key"] == "1"
        # The source's lease can end before the run, so the plan has the grant.
        scene.write("main", [mirror, step("lease-grant", id="8", ttl="1h")])
        scene.expect(0, "plan", "main.yaml", says=["+ lease 8"])
    finally:
        kill(source.member)

    # Only the run reads how long the new leases live.
    scene.write("main", [step("mirror", prefix="/from/", to_prefix="/other/"), step("lease-list")])
    scene.expect(0, "plan", "main.yaml", says=["may differ"])


def doubts_of_a_recorded_state(scene):
    access = step("auth-bootstrap", users=[{"name": "root", "password": {"env": "ROOT"}, "roles": ["root"]}])
    migration = [
        {"id": "done", **step("get", key="/migrations/001", count_only=True)},
        {"when": "steps.done.outputs.count == 0", "block": [
            deletion("/queue/"), step("put", key="/migrations/001", value="${{ run.started }}"),
        ]},
    ]
    root = {"ETCDCTL_USER": "root", "ETCDCTL_PASSWORD": PASSWORD, "ROOT": PASSWORD}
    scene.write("main", [access, *migration])
    scene.expect(0, "run", "main.yaml", "--confirm", "main", **root)
    scene.expect(0, "do", "record-state", "to=state.yaml", "prefixes=/migrations/,/queue/", **root)
    plan = ["plan", "main.yaml", "--against", "state.yaml", "--detailed-exitcode"]
    scene.expect(2, *plan, says=["does not contain passwords"], omits=["key /migrations/001", "--confirm"])
    scene.write("main", [deletion("/m"), *migration])
    scene.expect(2, *plan, says=["key /migrations/001"])
    marking = {"when": "steps.access.outputs.enabled", **step("put", key="/migrations/001", value="again")}
    scene.write("main", [{"id": "access", **access}, marking])
    scene.expect(2, *plan, says=["key /migrations/001"])
    state = scene.folder / "state.yaml"
    state.write_text(re.sub(r"(?m)^(auth|access)\w*:.*\n(?: .*\n)*", "", state.read_text()))
    scene.write("main", [access, *migration])
    scene.expect(2, *plan, says=["does not contain users and roles"], omits=["key /migrations/001"])


def missing_passwords(scene):
    def reading(password, **keys):
        return {**step("get", key="/a"), "as": {"username": "ann", "password": password}, **keys}

    (scene.folder / "of-orders").write_text(PASSWORD)
    scene.write("called", [reading({"file": "of-${{ inputs.tenant }}"})], inputs={"tenant": {"type": "string"}})
    scene.write("main", [
        step("put", key="/a", value="1"), each(["orders", "reports"], call("called", tenant="${{ item }}")),
        each(["audit"], reading({"file": "of-${{ item }}"})), reading({"env": "OF_ANN"}),
        reading({"env": "SKIPPED"}, when="1 == 2"), reading({"command": ["touch", "started"]}),
    ])
    missing = ["of-reports", "of-audit", "variable OF_ANN"]
    output = scene.expect(0, "plan", "main.yaml", "--allow-command", says=missing, omits=["variable SKIPPED", PASSWORD])
    assert output.count("cannot log in") == 3 and not (scene.folder / "started").exists(), output
    scene.expect(0, "plan", "main.yaml", "--offline", omits=["cannot log in"])
    scene.write("main", [step("put", key="/a", value="1"), each(["reports"], call("called", tenant="${{ item }}"))])
    assert scene.tool("run", "main.yaml", "--yes")[0] != 0
    assert scene.etcd.keys() == {"/a": "1"}, "a tenant's password has kept the first step from running"


def leases_without_values(scene):
    class Proxy(http.server.BaseHTTPRequestHandler):
        """Answers a read of keys without their leases, as etcd 3.7 does."""

        def do_POST(self):
            request = json.loads(self.rfile.read(int(self.headers["Content-Length"])) or "{}")
            answer = scene.etcd.call(self.path.removeprefix("/v3/"), **request)
            for pair in answer.get("kvs", []) if request.get("keys_only") or request.get("keysOnly") else []:
                pair.pop("lease", None)
            body = json.dumps(answer).encode()
            self.send_response(200)
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_):
            pass

    lease = int(scene.etcd.call("lease/grant", TTL=36000)["ID"])
    scene.etcd.put("/session/a", "1", lease)
    steps = [step("put", key="/session/b", value="2", lease=f"{lease:x}"), step("txn", **{
        "if": [{"prefix": "/session/", "lease": {"eq": f"{lease:x}"}}],
        "then": [{"put": {"key": "/same-lease", "value": "1"}}], "else": [{"put": {"key": "/other", "value": "1"}}],
    })]
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Proxy) as proxy:
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        endpoints = [f"http://127.0.0.1:{proxy.server_port}"]
        scene.write("main", steps, cluster={"endpoints": endpoints, "wire-format": "json-gateway"})
        scene.expect(0, "plan", "main.yaml", says=["key /same-lease"], omits=["key /other"])
        proxy.shutdown()
    scene.write("main", steps)
    scene.expect(0, "do", "record-state", "to=state.yaml", "prefixes=/")
    scene.expect(0, "plan", "main.yaml", "--against", "state.yaml", says=["key /same-lease"], omits=["key /other"])


def sizes(scene):
    text = {"text": {"type": "string", "default": "x" * 100}}
    store = step("put", key="/a", value="${{ inputs.text }}")
    scene.write("level4", [store], inputs=text)
    for level in range(4):
        scene.write(f"level{level}", [call(f"level{level + 1}", text="${{ inputs.text }}" * 100)], inputs=text)
    scene.expect(65, "validate", "level0.yaml", says=["EP0013", "256KiB"])
    scene.expect(65, "plan", "level0.yaml", says=["256KiB"])
    for size, code in ((128 << 10, 0), ((128 << 10) + 1, 65)):
        half = {"text": {"type": "string", "default": "x" * size}}
        scene.write("main", [call("level4", text="${{ inputs.text }}" * 2)], inputs=half)
        scene.expect(code, "validate", "main.yaml")
    scene.write("main", [call("level4", text="${{ " + "json(" * 40 + "inputs.text" + ")" * 40 + " }}")], inputs=text)
    scene.expect(65, "validate", "main.yaml", says=["256KiB"])
    scene.write("lists", [step("put", key="/a", value="${{ json(inputs.texts) }}")], inputs={
        "texts": {"type": "list", "of": "string"},
    })
    scene.write("main", [call("lists", texts=["${{ inputs.text }}"] * 1000)], inputs=half)
    scene.expect(65, "validate", "main.yaml", says=["4MiB"])
    nested = each(["${{ item }}" * 100], step("put", key="/a", value="${{ item }}"))
    for source in ("item", "item", "inputs.text"):
        nested = each([f"${{{{ {source} }}}}" * 100], {"block": [nested]})
    scene.write("main", [nested], inputs=text)
    scene.expect(65, "validate", "main.yaml", says=["256KiB"])


def long_loops(scene):
    inputs = {"names": {"type": "list", "of": "string"}}
    loop = each("${{ inputs.names }}", step("put", key="/${{ item }}", value="1"))

    def validate(count, code, *says):
        scene.expect(code, "validate", "main.yaml", "--set", "names=" + ",".join(map(str, range(count))), says=says)

    scene.write("main", [loop], inputs=inputs)
    validate(1000, 0)
    validate(1001, 65, "at most 1000 elements")
    scene.write("main", [{"when": "not cluster.healthy", "block": [loop]}], inputs=inputs)
    validate(1001, 0)
    scene.write("main", [each("${{ inputs.names }}", {"block": [loop]})], inputs=inputs)
    validate(1000, 0, "EP0407")


def interrupt(scene, *flags, **variables):
    """Starts a run that fails while it waits for a key. It then writes the file `value`, which has grown meanwhile."""
    (scene.folder / "value").write_text("small")
    scene.write("main", [
        step("put", key="/first", value="${{ run.id }}"),
        {**step("watch", key="/go", from_revision=scene.etcd.mark()), "timeout": "5s"},
        step("put", key="/second", value={"file": "value"}),
    ])
    assert "resume" in scene.tool("run", "main.yaml", "--yes", *flags, **variables)[1]
    (scene.folder / "value").write_text("x" * 20_000)
    scene.etcd.put("/go", "1")


def resumed_limits(scene):
    interrupt(scene, "--max-request-bytes", "10000")
    code, output = scene.tool("resume")
    assert code != 0 and "/second" not in scene.etcd.keys(), output
    scene.expect(0, "resume", says=["--max-request-bytes=10000"], ETCDCTL_MAX_REQUEST_BYTES="100000")
    assert "/second" in scene.etcd.keys()


def resumed_transport(scene):
    secrets = {"ETCDCTL_USER": "root", "ETCDCTL_PASSWORD": PASSWORD}
    flags = ["--endpoints", scene.tls_address, "--insecure-transport=false", "--keepalive-time", "70s"]
    interrupt(scene, *flags, ETCDCTL_ENDPOINTS=None, ETCDCTL_INSECURE_SKIP_TLS_VERIFY="true", **secrets)
    scene.expect(0, "resume", ETCDCTL_ENDPOINTS=None)
    journals = "".join(path.read_text() for path in scene.folder.rglob("*.jsonl"))
    assert '"70s"' in journals and PASSWORD not in journals


SCENES = [
    empty_value_on_each_way, empty_value_in_each_action, empty_defaults, other_branch, leased_copies,
    doubts_of_a_recorded_state, missing_passwords,
    leases_without_values, sizes, long_loops, resumed_limits, resumed_transport,
]


def main(scenes):
    chosen = [play for play in scenes if play.__name__ in sys.argv[2:] or len(sys.argv) == 2]
    failed = 0
    for play in chosen:
        with tempfile.TemporaryDirectory() as folder:
            scene = Scene(folder)
            try:
                play(scene)
            except AssertionError:
                failed += 1
                print(f"{play.__name__}: {traceback.format_exc(limit=2)}", flush=True)
            finally:
                kill(scene.member)
    print(f"{len(chosen)} scenes, {failed} failed")
    sys.exit(failed > 0 or not chosen)


if __name__ == "__main__":
    main(SCENES)
