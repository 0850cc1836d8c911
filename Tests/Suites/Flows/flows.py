"""Random playbooks that each hide one flow of a value, among comments and flows with similar names.

Every playbook writes the value `LOST`, and some write `LOST_NEXT`. The response to the first write of each is lost.
"""

import json
import random
from dataclasses import dataclass

from Plans.invent import step
from routes import (
    FIELDS,
    Cargo,
    Piece,
    Route,
    Rows,
    after_step,
    for_all,
    in_called_text,
    in_condition_of_call,
    in_defaults,
    in_inner_entries,
    in_steps,
    inserted,
    joined,
    put,
)

LOST = "this-response-is-lost"
LOST_NEXT = "so-is-this-response"
# Every value that must stay hidden begins with this.
MARK = "M4RKED"
COMMENTS = [
    "CI sets inputs.token.", "See ${{ inputs.token }} and inputs.token_ttl.", "when: steps.put.status == 'succeeded'",
    "steps.put.outputs.version counts the writes.", "key: /${{ item.credential }}/${{ item.name }}"]
# Its routes end in a key, which every report shows.
VISIBLE = Cargo("string", [in_steps(lambda value, place: [put(f"{place}/{inserted(value)}", "shown")])], False)


class Flow:
    """One playbook in both forms, and its inputs."""

    # Whether `MARK` must stay out of the journal, and out of everything that the commands print or report.
    hides_from_journal = False
    hides_from_output = False
    # Whether no work depends on the lost response, so that `resume` has no reason to fail.
    must_resume = True
    # Whether `resume` must give both forms the same verdict.
    ends_as_written = True
    # Whether its routes pass through inner loops.
    nests = False
    # Whether no record may depend on the secrets, and whether their keys already have older passwords.
    has_secrets = False
    # Whether the run must fail before its first change.
    is_refused = False
    # What the output of the composed form must contain.
    must_print = ""

    def __init__(self, seed, webhook):
        self.random, self.webhook = random.Random(seed), webhook
        self.called, self.sections = {}, {}
        self.inputs, self.values = {"token_ttl": {"type": "string"}}, {"token_ttl": "thirty-minutes"}
        self.composed, self.written = [], []
        self.keys_before, self.plan_flags, self.flags = {}, [], []
        parts = [self.add_flow, self.add_similar_input]
        for add in self.random.sample(parts, 2):
            add()
        self.input_source = self.random.choice(["flag", "variable", "file"])
        self.is_saved = self.random.random() < 0.2

    def add_flow(self):
        raise NotImplementedError

    def prepare(self, folder, is_current=True):
        """Writes the other files that the playbook reads, and returns its environment variables."""
        return {}

    def add(self, composed, written):
        self.composed += composed
        self.written += written

    def route(self, cargo):
        return Route(self.random, self.called, cargo, self.nests)

    def depth(self):
        return self.random.choice([0, 1, 1, 2, 2, 3])

    def add_input(self, name, cargo, place, depth):
        route = self.route(cargo)
        value = route.spelled("inputs", name)
        piece = route.value(value, place, depth)
        self.add(piece.composed, piece.written(value, place))

    def add_similar_input(self):
        self.add_input("token_ttl", VISIBLE, "ttl", self.random.randint(0, 1))

    def wrong_values(self, keys):
        """What is wrong with the values after a complete run."""
        return []

    def files(self, is_composed):
        steps, called = (self.composed, self.called) if is_composed else (self.written, {})
        main = {"name": "p", "inputs": self.inputs, **self.sections, "steps": steps}
        comments = random.Random(json.dumps(self.values))
        return {name: as_yaml(playbook, comments) for name, playbook in {"p.yaml": main, **called}.items()}


def as_yaml(playbook, comments):
    lines = ["version: 2"] + [f"{key}: {json.dumps(value)}" for key, value in playbook.items() if key != "steps"]
    lines.append("steps:")
    for entry in playbook["steps"]:
        if comments.random() < 0.2:
            lines.append(f"  # {comments.choice(COMMENTS)}")
        lines.append(f"  - {json.dumps(entry)}")
    return "\n".join(lines) + "\n"


class Confidential(Flow):
    """A marked input. The lost response stops the run before, amid or after the steps that use the input."""

    hides_from_output = True

    def mark(self):
        return f"{MARK}{self.random.getrandbits(48):012x}"

    def uses(self, argument, text, steps):
        """`text` makes the argument from an expression, and `steps` takes that text and a place."""
        def directly(value, place):
            return steps(text(value), place)

        interrupted = after_step(lambda _value, place: put(f"{place}/amid", LOST), in_steps(directly))
        return [in_steps(directly), interrupted] * 2 + [in_called_text(text, steps), in_defaults(argument, directly)]

    def add_marked(self, cargo, shapes):
        stop = [put("stop", LOST)]
        is_early = self.random.random() < 0.3
        if is_early:
            self.add(stop, stop)
        self.random.choice(shapes)(cargo)
        if not is_early:
            self.add(stop, stop)

    def add_string(self, cargo):
        self.inputs["token"], self.values["token"] = {"type": "string"}, self.mark()
        for place in self.random.choice(["m", "m", "mn"]):
            self.add_input("token", cargo, place, self.depth())

    def add_strings(self, cargo):
        self.inputs["token"], self.values["token"] = {"type": "list", "of": "string"}, [self.mark()]
        route = self.route(cargo)
        piece = route.value(route.spelled("item"), "m", self.random.randint(0, 2))
        loop = route.looped(inserted(route.spelled("inputs", "token")), piece.composed)
        self.add(loop, piece.written("inputs.token[0]", "m"))

    def add_records(self, cargo):
        route = self.route(cargo)
        label, field = self.random.choice(FIELDS)
        rows = Rows(route.spelled("inputs", "token"), 2, label, field)
        self.inputs["token"] = route.record_type(rows)
        self.values["token"] = [{label: place, field: self.mark()} for place in "mn"]
        piece = route.rows(rows, self.depth())
        pairs = [(f"inputs.token[{index}].{field}", place) for index, place in enumerate("mn")]
        self.add(piece.composed, piece.written(pairs))

    def add_nested_records(self, cargo):
        route = self.route(cargo)
        label, field = self.random.choice(FIELDS)
        rows = Rows(route.spelled("item", "keys"), 1, label, field)
        self.inputs["token"] = {"type": "list", "of": {"name": "string", "keys": route.record_type(rows)}}
        self.values["token"] = [{"name": place, "keys": [{label: place, field: self.mark()}]} for place in "mn"]
        piece = route.rows(rows, self.random.randint(0, 2))
        written = [piece.written([(f"inputs.token[{index}].keys[0].{field}", at)]) for index, at in enumerate("mn")]
        self.add(route.looped(inserted("inputs.token"), piece.composed), joined(written))


class WebhookToken(Confidential):
    """An input that only the URLs of webhooks use."""

    hides_from_journal = True

    def add_flow(self):
        def url(value):
            return f"{self.webhook}/hooks/{inserted(value)}"

        uses = self.uses("url", url, lambda text, place: [step("notify", url=text, message=f"at {place}")])
        self.add_marked(Cargo("string", uses, False), [self.add_string] * 3 + [self.add_strings])
        if self.inputs["token"]["type"] == "string" and self.random.random() < 0.3:
            self.sections["notify"] = {"url": url("inputs.token"), "on": ["done"]}


class HiddenValue(Confidential):
    """An input, or a field of its records, that is used only in the values of keys."""

    def add_flow(self):
        text = self.random.choice([inserted, lambda value: "Bearer " + inserted(value)])
        uses = self.uses("value", text, lambda text, place: [put(f"{place}/value", text)])
        shapes = [self.add_records] * 3 + [self.add_nested_records, self.add_string, self.add_strings]
        self.add_marked(Cargo("string", uses, True), shapes)


class NestedValue(HiddenValue):
    """The same in inner loops and inner entries."""

    nests = True

    def depth(self):
        return self.random.choice([1, 1, 2])

    def uses(self, argument, text, steps):
        return super().uses(argument, text, steps) + [in_inner_entries] * 3


@dataclass(frozen=True)
class Reading:
    """An expression about the step `{0}`, and the conditions that its value `{0}` meets if the step has succeeded."""

    expression: str
    type: str
    conditions: tuple


SUCCEEDED = ("{0} == 'succeeded'", "{0} in ['succeeded', 'rescued']", "starts_with({0}, 'succ')", "len({0}) == 9")
TRUE = ("{0}", "{0} == true", "not (not {0})")
OF_STATUS = [
    Reading("steps.{0}.status", "string", SUCCEEDED),
    Reading("steps.{0}.status", "string", SUCCEEDED),
    Reading("steps . {0} . status", "string", SUCCEEDED),
    Reading("(steps.{0}).status", "string", SUCCEEDED),
    Reading("(steps.{0}.status == 'succeeded')", "boolean", TRUE),
    Reading("contains(json(steps.{0}.status), 'succeeded')", "boolean", TRUE),
]
OF_OUTPUTS = [
    Reading("default(steps.{0}.outputs.version, 0)", "integer", ("{0} > 0", "max({0}, 0) == 1")),
    Reading("default(steps.{0}.outputs.changed, false)", "boolean", TRUE),
    Reading("exists(steps.{0}.outputs.revision)", "boolean", TRUE),
]
OF_LOOP_OUTPUTS = [Reading("default(steps.{0}.outputs[0].version, 0)", "integer", ("{0} > 0",))]


class Outcome(Flow):
    """The step `put` loses its response, and `put2` does not. Later steps use the outcomes of both."""

    must_resume = False
    on_failure = "continue"
    shapes = ["step"] * 4 + ["loop", "call", "tolerant call"]

    def add_flow(self):
        """The steps stand in the playbook itself, in a loop, or in a playbook that is called twice."""
        route = self.route(VISIBLE)
        frame = self.random.choice(["playbook", "playbook", "playbook", "loop", "calls"])
        place = {"playbook": "m", "loop": inserted("item"), "calls": inserted("inputs.place")}[frame]
        scene = self.scene(place, self.depth() if frame == "playbook" else self.random.randint(0, 2))
        if frame == "playbook":
            self.add(scene.composed, scene.written("put", "m"))
            return
        written = for_all(scene, [("put", "m"), ("put_again", "n")])
        if frame == "loop":
            self.add([{"for-each": ["m", "n"], "block": scene.composed}], written)
        else:
            file = route.callee({"place": {"type": "string"}}, scene.composed)
            self.add([{"include": file, "with": {"place": place}} for place in "mn"], written)

    def scene(self, place, depth):
        """Its written form takes the ID of the step that loses its response, and a place."""
        shape = self.random.choice(self.shapes)
        reading = self.random.choice(OF_STATUS + {"step": OF_OUTPUTS, "loop": OF_LOOP_OUTPUTS}.get(shape, []))
        if shape == "loop" and "item" in place:
            shape, reading = "step", self.random.choice(OF_STATUS)
        lost = self.lost_step(shape, place)
        use = self.use(reading, place, depth)
        similar = self.route(self.cargo(reading)).value(reading.expression.format("put2"), place + "s", 1)

        def second(name, place):
            step = {"id": name, "on-failure": "continue", **put(f"{place}/second", "arrives")}
            return [{"for-each": ["once"], **step} if shape == "loop" else step]

        def written(name, place):
            return (
                lost.written(name, place) + second(f"{name}2", place) + use.written(name, place)
                + similar.written(reading.expression.format(f"{name}2"), place + "s"))

        return Piece(lost.composed + second("put2", place) + use.composed + similar.composed, written)

    def lost_step(self, shape, place):
        head = {"id": "put", "on-failure": self.on_failure}

        def steps(name, place):
            if shape == "step":
                return [{**head, "id": name, **put(f"{place}/lost", LOST)}]
            if shape == "loop":
                return [{**head, "id": name, "for-each": ["1", "2"], **put(f"{place}/lost{inserted('item')}", LOST)}]
            return [{**head, "id": name, "block": inside(place)}]

        def inside(place):
            return [{"on-failure": "continue" if shape == "tolerant call" else "stop", **put(f"{place}/lost", LOST)}]

        if shape in ("step", "loop"):
            return Piece(steps("put", place), steps)
        file = self.route(VISIBLE).callee({"place": {"type": "string"}}, inside(inserted("inputs.place")))
        return Piece([{**head, "include": file, "with": {"place": place}}], steps)

    def cargo(self, reading):
        condition = self.random.choice(reading.conditions).format

        def text(value):
            return "is-" + inserted(value)

        def stored(value, place):
            return [put(f"{place}/value", text(value))]

        return Cargo(reading.type, [
            in_steps(lambda value, place: [{"when": condition(value), **put(f"{place}/after", "yes")}]),
            in_steps(lambda value, place: [{"when": f"not ({condition(value)})", **put(f"{place}/instead", "yes")}]),
            in_steps(lambda value, place: [{"when": condition(value), "block": [put(f"{place}/inside", "yes")]}]),
            in_steps(stored),
            in_steps(lambda value, place: [{"block": [put(f"{place}/work", "yes")], "always": stored(value, place)}]),
            in_defaults("value", stored),
            in_steps(lambda value, place: [put(f"{place}/{text(value)}", "yes")]),
            in_called_text(text, lambda text, place: [put(f"{place}/value", text)]),
            in_condition_of_call(condition),
        ], True)

    def use(self, reading, place, depth):
        if self.random.random() < 0.1:
            return self.needed(place)
        return self.carried(self.route(self.cargo(reading)), reading, place, depth)

    def needed(self, place):
        file = self.route(VISIBLE).callee({"place": {"type": "string"}}, [put(inserted("inputs.place") + "/next", "1")])
        return Piece(
            [{"include": file, "needs": ["put"], "with": {"place": place}}],
            lambda name, place: [{"needs": [name], **put(f"{place}/next", "1")}])

    def carried(self, route, reading, place, depth):
        piece = route.value(reading.expression.format("put"), place, depth)
        return Piece(piece.composed, lambda name, place: piece.written(reading.expression.format(name), place))


class AwaitedOutcome(Outcome):
    """The lost response stops the run, so the later steps get the outcome that `resume` has determined."""

    must_resume = True
    on_failure = "stop"
    shapes = ["step", "step", "loop", "call"]


class PendingOutcome(Outcome):
    """The run stops on the route, before a step has acted on the unknown outcome: a check fails, or a write is lost."""

    shapes = ["step"]

    def use(self, reading, place, depth):
        condition = self.random.choice(reading.conditions).format
        stop = self.random.choice([
            lambda value, place: {"require": condition(value), **put(f"{place}/checked", "yes")},
            lambda value, _place: step("assert", that=[condition(value)]),
            lambda _value, place: put(f"{place}/amid", LOST_NEXT),
            lambda _value, place: put(f"{place}/amid", LOST_NEXT)])
        uses = [after_step(stop, use) for use in self.cargo(reading).uses]
        route = self.route(Cargo(reading.type, uses, False))
        piece = self.carried(route, reading, place, depth)
        # A resumed loop keeps the items that it began with, so the route cannot bring it the new outcome.
        self.must_resume = self.ends_as_written = not route.has_loop
        return piece


class UnusedOutcome(Outcome):
    """At most a comment, a title or a string names the outcome, or a route passes it on to steps that ignore it."""

    must_resume = True
    shapes = ["step", "step", "step", "loop"]

    def use(self, reading, place, depth):
        if self.random.random() < 0.5:
            ignored = in_steps(lambda _value, place: [put(f"{place}/anyway", "yes")])
            return self.carried(self.route(Cargo(reading.type, [ignored], False)), reading, place, depth)
        mention = self.random.choice([
            {}, {"name": "Ignore steps.put.status"}, {"when": "run.id != 'steps.put.status'"}])

        def steps(_name, place):
            return [{**mention, **put(f"{place}/anyway", "steps.put.status")}]

        return Piece(steps("put", place), steps)


class NestedOutcome(Outcome):
    """The outcome is used in an inner loop."""

    nests = True

    def depth(self):
        return self.random.choice([1, 1, 2])
