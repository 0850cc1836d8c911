"""Checks the rules for secrets in values, for the names of loops, and for the context of a saved plan.

    secrets_and_loops.py TOOL [SCENE...]
"""

import json
import subprocess

from limits_and_doubts import PASSWORD, call, each, main, step

OLDER = "5be80a17c3f2d964"
SECRETS = {"database": {"env": "DATABASE"}}
SECRET = "${{ secrets.database }}"
DOCUMENT = '{"password": ${{ json(secrets.database) }}}'
FIRST = step("put", key="/first", value="1")


def writers(value):
    """Each way to write the key /shop/db."""
    pair = {"key": "/shop/db", "value": value}
    return [
        step("put", **pair), step("txn", then=[{"put": pair}]), step("sync", prefix="/shop/", keys=[pair]),
        each(["db"], step("put", key="/shop/${{ item }}", value=value, batch=10))]


def secrets_elsewhere(scene):
    scene.write("called", [step("put", key="/a", value="${{ inputs.given }}")], inputs={"given": {"type": "string"}})
    for wrong in (
            step("put", key=f"/{SECRET}", value="1"), step("put", key="/a", value={"file": f"files/{SECRET}"}),
            {**FIRST, "name": SECRET}, {**FIRST, "when": "len(secrets.database) > 8"}, {**FIRST, "confirm": SECRET},
            call("called", given=SECRET), each([SECRET], FIRST), step("watch", key="/a", value=SECRET),
            step("notify", url="http://127.0.0.1:1/", message=SECRET),
            step("put", key="/a", value="${{ secrets.other }}"),
            step("put", key="/a", value="${{ json(secrets) }}")):
        scene.write("main", [wrong], secrets=SECRETS)
        scene.expect(65, "validate", "main.yaml")
    scene.write("called", [step("put", key="/a", value=SECRET)])
    scene.write("main", [call("called")], secrets=SECRETS)
    scene.expect(65, "validate", "main.yaml", says=["declare it"])


def secrets_are_not_read_without_the_cluster(scene):
    scene.etcd.put("/shop/db", OLDER)
    scene.expect(0, "do", "record-state", "to=state.yaml", "prefixes=/")
    scene.write("main", writers(DOCUMENT), secrets={"database": {"command": ["touch", "was-read"]}})
    scene.expect(0, "validate", "--strict", "main.yaml")
    for source in ["--offline"], ["--against", "state.yaml"]:
        for shown in [], ["--show-values"]:
            scene.expect(0, "plan", "main.yaml", "--allow-command", *source, *shown)
    assert not (scene.folder / "was-read").exists()


def missing_secrets(scene):
    read = {"id": "read", **step("lease-grant", ttl="1m")}
    late = [step("put", key="/late", value=SECRET + "${{ steps.read.outputs.id }}")]
    late.append(step("watch", key="/${{ steps.read.outputs.id }}", value={"env": "DATABASE"}))
    for writer in writers(DOCUMENT) + writers({"env": "DATABASE"}) + late:
        scene.write("main", [FIRST, read, writer], secrets=SECRETS)
        for value in None, "":
            scene.expect(78, "run", "main.yaml", "--confirm", "main", says=["DATABASE"], DATABASE=value)
    for code, steps in (78, writers(DOCUMENT)), (1, [step("assert", that=["false"]), *writers(DOCUMENT)]):
        scene.write("main", [step("snapshot", to=f"{code}.db"), *steps], secrets=SECRETS)
        scene.expect(code, "run", "main.yaml", "--confirm", "main")
        assert (scene.folder / f"{code}.db").exists()
    assert scene.etcd.keys() == {}
    scene.write("main", [FIRST, {**writers(DOCUMENT)[0], "when": "false"}], secrets=SECRETS)
    scene.expect(0, "run", "main.yaml")


def saved_plans_write_the_present_secret(scene):
    for writer in writers(DOCUMENT):
        scene.etcd.put("/shop/db", OLDER)
        scene.write("main", [writer], secrets=SECRETS)
        scene.expect(0, "plan", "main.yaml", "--show-values", "--out=p", omits=[OLDER, "1st-try"], DATABASE="1st-try")
        scene.expect(0, "run", "p", "--confirm", "main", omits=[OLDER, PASSWORD], DATABASE=PASSWORD)
        assert json.loads(scene.etcd.keys()["/shop/db"]) == {"password": PASSWORD}
        if writer["action"] == "txn":
            continue
        scene.expect(0, "plan", "main.yaml", "--detailed-exitcode", DATABASE=PASSWORD)
        # The key already has what the secret has by the time of the run.
        scene.expect(0, "plan", "main.yaml", "--out=p", DATABASE="1st-try")
        scene.expect(0, "run", "p", "--confirm", "main", DATABASE=PASSWORD)


def variables_as_values(scene):
    own = {"env": "PASSWORD_${{ item }}"}
    compared = {"key": "/users/A", "value": {"eq": {"env": "PASSWORD_A"}}}
    scene.write("main", [
        each(["A", "B"], step("put", key="/users/${{ item }}", value=own)),
        {**step("watch", key="/users/B", value={"env": "PASSWORD_B"}, from_revision=1), "timeout": "1m"},
        step("txn", then=[{"put": {"key": "/equal", "value": "yes"}}], **{"if": [compared]})])
    scene.expect(0, "run", "main.yaml", omits=[OLDER, PASSWORD], PASSWORD_A=OLDER, PASSWORD_B=PASSWORD)
    assert scene.etcd.keys() == {"/users/A": OLDER, "/users/B": PASSWORD, "/equal": "yes"}


def encrypted_layer(scene):
    (scene.folder / "keys").mkdir()
    (scene.folder / "keys/a.yaml").write_text("/c/mode: visible\n")
    subprocess.run(["age-keygen", "-o", "age.key"], cwd=scene.folder, check=True, capture_output=True)
    encrypt = ["age", "-e", "-i", "age.key", "-o", "keys/b.yaml.age"]
    subprocess.run(encrypt, cwd=scene.folder, input=f"/c/password: {PASSWORD}\n".encode(), check=True)
    sources = {"from": ["keys/a.yaml", "keys/b.yaml.age"], "decrypt-with": {"file": "age.key"}}
    scene.write("main", [step("sync", prefix="/c/", keys=[{"key": "/c/own", "value": "written"}], **sources)])
    scene.expect(0, "plan", "main.yaml", "--show-new-values", says=["+ visible", "+ written"], omits=[PASSWORD])
    scene.expect(0, "plan", "main.yaml", "--show-values", says=[PASSWORD])


def names_of_loops(scene):
    site = {"name": "string", "hosts": {"type": "list", "of": "string"}, "owner": {"type": "string", "required": False}}
    sites = [{"name": "eu", "hosts": ["a", "a"], "owner": "ann"}, {"name": "us", "hosts": ["b"]}]
    host = {"key": "/hosts/${{ outer.item.name }}/${{ index }}", "value": "${{ outer.index }}${{ item }}"}
    scene.write("main", [each("${{ inputs.sites }}", {"block": [
        step("txn", then=[each("${{ item.hosts }}", {"put": host})]),
        step("put", key="/all/${{ index }}", value="${{ join(item.hosts, ',') }}"),
        {"when": "exists(item.owner)", **step("put", key="/owners/${{ item.name }}", value="${{ item.owner }}")},
    ]})], inputs={"sites": {"type": "list", "of": site, "default": sites}})
    scene.expect(0, "run", "main.yaml")
    assert scene.etcd.keys() == {
        "/hosts/eu/0": "0a", "/hosts/eu/1": "0a", "/hosts/us/0": "1b",
        "/all/0": "a,a", "/all/1": "b", "/owners/eu": "ann"}
    scene.write("main", [each(["a"], step("put", key="/${{ outer.item }}", value="1"))])
    scene.expect(65, "validate", "main.yaml", says=["inside another one"])


def old_value_beside_an_open_one(scene):
    scene.etcd.put("/shop/db", OLDER)
    read = {"id": "read", **step("lease-grant", ttl="1m")}
    first = {"id": "first", **FIRST}
    late = "${{ steps.read.outputs.id }}", "${{ steps.first.outputs.revision }}"
    for writer in [writer for value in late for writer in writers(SECRET + value)]:
        scene.write("main", [first, step("delete", key="/shop/db"), read, writer], secrets=SECRETS)
        scene.expect(0, "plan", "main.yaml", "--show-values", "--report", "json=plan.json", DATABASE=PASSWORD)
        assert OLDER not in (scene.folder / "plan.json").read_text(), writer
    # The new values of other keys are no secret.
    scene.etcd.put("/mode", "old")
    scene.write("main", [first, step("put", key="/mode", value="green"), writers(SECRET + late[1])[2]], secrets=SECRETS)
    for shown in "--show-new-values", "--show-values":
        scene.expect(0, "plan", "main.yaml", shown, says=["+ green"], DATABASE=PASSWORD)
    # One secret of a transaction has a known key, and the other does not.
    puts = [{"put": {"key": "/known", "value": SECRET}}, {"put": {"key": "/shop/db", "value": SECRET + late[0]}}]
    scene.write("main", [step("delete", key="/shop/db"), read, step("txn", then=puts)], secrets=SECRETS)
    scene.expect(0, "plan", "main.yaml", "--show-values", omits=[OLDER], DATABASE=PASSWORD)


def old_value_beside_a_step_that_does_not_run(scene):
    """A reviewer may lack the secret, and a rotation may be turned off. The key has a password all the same."""
    scene.etcd.put("/shop/db", OLDER)
    delete = step("delete", key="/shop/db")
    fails = step("assert", that=["false"])
    named_by_item = each(["BASE"], step("put", key="/shop/db", value={"env": "DATA${{ item }}"}))
    # A plan does without the secret of a JSON value.
    lacking = [(0, writer) for writer in writers(DOCUMENT)] + [(78, one) for one in [*writers(SECRET), named_by_item]]
    for without_secret, writer in lacking:
        for code, steps, secret in (
                (without_secret, [writer], None), (0, [{"when": "false", "block": [writer]}], PASSWORD),
                (1, [fails, writer], PASSWORD)):
            scene.write("main", [delete, *steps], secrets=SECRETS)
            scene.expect(code, "plan", "main.yaml", "--show-values", says=["/shop/db"], omits=[OLDER], DATABASE=secret)


def old_values_beside_a_known_secret(scene):
    """Files and leases do not keep a plan from telling which key gets the secret, so other keys show both values."""
    scene.etcd.put("/shop/db", OLDER)
    scene.etcd.put("/shop/mode", "blue")
    (scene.folder / "keys.yaml").write_text("/shop/mode: green\n")
    sync = step("sync", prefix="/shop/", keys=[{"key": "/shop/db", "value": SECRET}], **{"from": "keys.yaml"})
    for before in [], [step("lease-grant", ttl="1m"), step("put", key="/shop/db", value="placeholder")]:
        scene.write("main", [*before, sync], secrets=SECRETS)
        scene.expect(
            0, "plan", "main.yaml", "--show-values", says=["- blue", "+ green"], omits=[OLDER], DATABASE=PASSWORD)


def new_ids_in_values(scene):
    owner = {"key": "/shop/owner", "value": "lease-${{ steps.lease.outputs.id }}"}
    scene.write("main", [{"id": "lease", **step("lease-grant", ttl="1m")}, step("sync", prefix="/shop/", keys=[owner])])
    scene.expect(0, "plan", "main.yaml", "--show-values", says=["+ lease-(known after the run)"])


def context_of_a_saved_plan(scene):
    (scene.folder / ".config/etcd-playbook").mkdir(parents=True)
    (scene.folder / ".config/etcd-playbook/contexts.yaml").write_text(
        json.dumps({"contexts": {"staging": {"endpoints": [scene.endpoint]}}}))
    for key, steps in (
            ("/when", [{"when": "run.context == 'staging'", **step("put", key="/when", value="1")}]),
            ("/staging", [each(["${{ run.context }}"], step("put", key="/${{ item }}", value="1"))])):
        scene.write("main", steps)
        scene.expect(0, "plan", "main.yaml", "--context", "staging", "--out", "p", ETCDCTL_ENDPOINTS=None)
        scene.expect(0, "run", "p")
        assert key in scene.etcd.keys()


if __name__ == "__main__":
    main([
        secrets_elsewhere, secrets_are_not_read_without_the_cluster, missing_secrets,
        saved_plans_write_the_present_secret, variables_as_values, encrypted_layer, names_of_loops,
        old_value_beside_an_open_one, old_value_beside_a_step_that_does_not_run, old_values_beside_a_known_secret,
        new_ids_in_values, context_of_a_saved_plan])
