"""Checks that the escaping in JSON values changes no value behind the operator's back.

    escaping.py TOOL [SCENE...]
"""

import json

from limits_and_doubts import call, main, step
from secrets_and_loops import FIRST, SECRET, SECRETS


def lists_that_are_joined(scene):
    hosts = {"hosts": {"type": "list", "of": "string", "default": ["a", "b"]}}
    scene.write("main", [step("put", key="/a", value="""["${{ join(inputs.hosts, '","') }}"]""")], inputs=hosts)
    scene.expect(65, "validate", "main.yaml", says=["only one string", "json("])
    scene.write("main", [step("put", key="/a", value="""["${{ join(inputs.hosts, ',') }}"]""")], inputs=hosts)
    scene.expect(0, "run", "main.yaml")
    assert scene.etcd.keys() == {"/a": '["a,b"]'}


def plans_from_before_the_escaping(scene):
    """A saved plan has no hash of a value with a secret, so nothing else would notice the other bytes."""
    scene.write("called", [step("put", key="/a", value=f'{{"key": "{SECRET}"}}')], secrets=SECRETS)
    scene.write("main", [FIRST, call("called")])
    by_hand = "first\\nsecond"
    scene.expect(0, "plan", "main.yaml", "--out=p", DATABASE=by_hand)
    saved = json.loads((scene.folder / "p").read_text())
    (scene.folder / "p").write_text(json.dumps(saved | {"savedPlan": 5}))
    code, output = scene.tool("run", "p", DATABASE=by_hand)
    assert code != 0 and "escapes the text" in " ".join(output.split()) and "second" not in output, output
    assert scene.etcd.keys() == {}
    scene.expect(0, "run", "p", DATABASE="Wq7-needs-none")
    assert scene.etcd.keys()["/a"] == '{"key": "Wq7-needs-none"}'


if __name__ == "__main__":
    main([lists_that_are_joined, plans_from_before_the_escaping])
