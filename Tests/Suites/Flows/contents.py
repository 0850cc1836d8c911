"""Flows that end in the values or the prefixes of keys: named secrets, encrypted layers, and empty values."""

import hashlib
import json
import re
import subprocess

from flows import LOST, MARK, Confidential, Flow
from Plans.invent import step
from routes import Cargo, in_steps, inserted, put

# A template with its text in place of its path, as it stands in the steps until the files are written.
TEMPLATE = r'\{"template": ("(?:[^"\\]|\\.)*")\}'


class NamedSecret(Confidential):
    """A secret inside a value. The route carries another part of that value, and each playbook declares the secret.

    The value stands in the playbook, or in a template.
    """

    hides_from_journal = has_secrets = nests = True

    def add_flow(self):
        self.secret, self.earlier = self.mark() + '"\\', self.mark()
        if self.random.random() < 0.5:
            self.secret += f'\n\\n "{self.mark()}": \\'
        sources = [{"env": "PASSWORD_DB"}, {"file": "password"}, {"command": ["cat", "password"]}]
        self.source = self.random.choice(sources)
        self.flags = ["--allow-command"]
        self.plan_flags = self.random.choice([[], ["--show-values"], ["--show-new-values"]])
        self.inputs["user"], self.values["user"] = {"type": "string"}, "shop"
        # The lost response can be that of the write with the secret.
        is_lost = self.random.random() < 0.4
        if is_lost:
            steps = self.writer()("lost", f"{LOST} {inserted('secrets.database')}")
            self.add(steps, steps)
        for place in "mn":
            self.add_input("user", Cargo("string", [self.use()], False), place, self.random.randint(0, 2))
        if not is_lost:
            self.add([put("stop", LOST)], [put("stop", LOST)])

    def use(self):
        write = self.writer()
        password = self.random.choice([inserted("json(secrets.database)"), f'"{inserted("secrets.database")}"'])

        def document(user):
            return f'{{"user": "{inserted(user)}", "password": {password}}}'

        value = self.random.choice([
            document, document,
            lambda user: {"template": document(user) + "\n"}, lambda user: {"template": document(user)},
            lambda user: {"template": f"user={inserted(user)}\npassword={inserted('secrets.database')}\n"},
            lambda user: inserted(f"join([{user}, secrets.database], ':')"),
            lambda _user: inserted("secrets.database"),
            lambda _user: {"env": "PASSWORD_" + inserted("'DB'")}])
        return in_steps(lambda user, place: write(place, value(user)))

    def writer(self):
        def in_put(place, value):
            return [put(f"{place}/secret", value)]

        def in_transaction(place, value):
            key = f"/{place}/secret"
            writes = [{"put": {"key": key, "value": value}}, {"put": {"key": key + "2", "value": "2"}}]
            return [step("txn", then=writes)]

        def in_sync(place, value):
            prefix = f"/{place}/sync/"
            keys = [{"key": prefix + "secret", "value": value}]
            return [step("sync", prefix=prefix, keys=keys, add_prefix=prefix, **{"from": "a.yaml"})]

        def in_batch(place, value):
            # The batch is a loop of its own, so it would hide the item that the route has come with.
            if "item" in json.dumps([place, value]):
                return in_put(place, value)
            return [{"for-each": ["secret"], **put(f"{place}/{inserted('item')}", value, batch=10)}]

        return self.random.choice([in_put, in_transaction, in_sync, in_batch])

    def files(self, is_composed):
        for playbook in self.sections, *self.called.values():
            playbook["secrets"] = {"database": self.source}
        templates = {}

        def stored(match):
            text = json.loads(match[1])
            name = f"t{hashlib.sha256(text.encode()).hexdigest()[:8]}.{'json' if text.startswith('{') else 'conf'}"
            templates[name] = text
            return json.dumps({"template": name})

        playbooks = {name: re.sub(TEMPLATE, stored, text) for name, text in super().files(is_composed).items()}
        return playbooks | templates

    def wrong_values(self, keys):
        for key, value in keys.items():
            if not key.endswith("/secret"):
                continue
            if not value.startswith("{"):
                if self.secret not in value:
                    yield f"{key} lacks the secret: {value!r}"
                continue
            try:
                if json.loads(value)["password"] != self.secret:
                    yield f"{key} has another password: {value!r}"
            except json.JSONDecodeError:
                yield f"{key} is not JSON: {value!r}"

    def prepare(self, folder, is_current=True):
        secret = self.secret if is_current else self.earlier
        (folder / "a.yaml").write_text("mode: blue\n")
        (folder / "password").touch(0o600)
        (folder / "password").write_text(secret + "\n")
        return {"PASSWORD_DB": secret}


class EncryptedLayer(Confidential):
    """The route carries the name of an encrypted file. A plan shows only the new values of other layers."""

    def add_flow(self):
        self.secret = self.mark()
        self.plan_flags = ["--show-new-values"]
        self.inputs["layer"], self.values["layer"] = {"type": "string"}, "secrets.age"
        action = self.random.choice(["sync", "import"])
        before, after = self.random.choice([([], []), (["base.yaml"], []), (["base.yaml"], ["last.yaml"])])
        self.must_print = "visible-last" if after else "visible-base" if before else ""
        # A step lists so many keys together.
        self.count = self.random.choice([1, 1, 1, 1100])

        def steps(layer, place):
            arguments = {"from": [*before, inserted(layer), *after], "decrypt-with": {"file": "age.key"}}
            if action == "sync":
                arguments["prefix"] = f"/{place}/keys/"
            return [step(action, add_prefix=f"/{place}/keys/", **arguments)]

        depth = self.depth() if self.count == 1 else 0
        shapes = [lambda cargo: self.add_input("layer", cargo, "m", depth)]
        self.add_marked(Cargo("string", [in_steps(steps)], False), shapes)

    def prepare(self, folder, is_current=True):
        if (folder / "age.key").exists():
            return {}
        (folder / "base.yaml").write_text("a-mode: visible-base\npassword0: placeholder\n")
        (folder / "last.yaml").write_text("a-user: visible-last\n")
        subprocess.run(["age-keygen", "-o", "age.key"], cwd=folder, check=True, capture_output=True)
        text = "a-user: admin\n" + "".join(f"password{number}: {self.secret}\n" for number in range(self.count))
        subprocess.run(["age", "-e", "-i", "age.key", "-o", "secrets.age"], cwd=folder, input=text.encode(), check=True)
        return {}


class EmptyValue(Flow):
    """A prefix is put together in an item, a record, a call or a repeated entry, from an input that may be empty.

    The written form has the same text directly in the step.
    """

    def add_flow(self):
        self.keys_before = {f"/tenants/{name}/cache/1": "kept" for name in ("orders", "reports", "")}
        self.case = self.random.choice(["empty"] * 4 + ["set", "text follows", "default", "default"])
        text = "/tenants/" + inserted("inputs.token") + "/cache/" * (self.case == "text follows")
        self.inputs["token"] = {"type": "string", **({"default": ""} if self.case == "default" else {})}
        if self.case != "default":
            self.values["token"] = "orders" if self.case == "set" else ""
        origin = self.random.choice([self.in_item, self.in_item, self.in_record, self.in_call, self.in_entry])
        composed, written = origin(self.route(Cargo("string", self.uses(), False)), text)
        self.is_refused = self.case in ("empty", "default")
        stop = [put("first", "1"), put("stop", LOST)]
        written = json.loads(json.dumps(written).replace(inserted("PREFIX"), text))
        self.add(stop + composed, stop + written)

    def uses(self):
        return [
            in_steps(lambda value, _place: [step("delete", prefix=inserted(value))]),
            in_steps(lambda value, _place: [step("txn", then=[{"delete": {"prefix": inserted(value)}}])]),
            in_steps(lambda value, _place: [step("sync", prefix=inserted(value), keys=[], allow_empty=True)])]

    def in_item(self, route, text):
        piece = route.value(route.spelled("item"), "m", self.random.randint(0, 2))
        return route.looped([text], piece.composed), piece.written("PREFIX", "m")

    def in_record(self, route, text):
        piece = route.value(route.spelled("item", "prefix"), "m", self.random.randint(0, 2))
        return route.looped([{"name": "first", "prefix": text}], piece.composed), piece.written("PREFIX", "m")

    def in_call(self, route, text):
        piece = route.value(route.spelled("inputs", "prefix"), "m", self.random.randint(0, 2))
        file = route.callee({"prefix": {"type": "string"}}, piece.composed)
        return [{"include": file, "with": {"prefix": text}}], piece.written("PREFIX", "m")

    def in_entry(self, route, text):
        entry = {"for-each": ["/locks/", text], "delete": {"prefix": inserted(route.spelled("item"))}}
        written = [{"delete": {"prefix": prefix}} for prefix in ("/locks/", inserted("PREFIX"))]
        return [step("txn", then=[entry])], [step("txn", then=written)]


def older_passwords(keys):
    """Every other key with a secret exists before the run, with a password that must stay hidden too."""
    return {key: f"{MARK}old" for key in sorted(key for key, value in keys.items() if MARK in value)[::2]}
