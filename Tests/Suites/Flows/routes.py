"""Random routes that take one value through calls, loops, records, lists and repeated entries to the step that uses it.

Each route is made in two forms. The composed form has the calls and the loops. The written form has only the actions
that they come down to, and names the value's origin directly. A called playbook can get several values, so the written
form is a function of the value.

A `place` travels with each value. It is a text that becomes part of the keys, so that no write replaces another.
"""

import itertools
from collections.abc import Callable
from dataclasses import dataclass, replace

from Plans.invent import step

# Names that contain each other. Every playbook takes the names of its inputs from this list.
INPUTS = ["token", "token_ttl", "token2", "my_token", "put", "status"]
# The field with the place, and the field with the value. The value can be in the field that looks like a label.
FIELDS = [("name", "credential"), ("name", "name2"), ("site", "api_key"), ("site", "name"), ("token_ttl", "token")]


def inserted(expression):
    return f"${{{{ {expression} }}}}"


def put(key, value, **arguments):
    return step("put", key=f"/{key}", value=value, **arguments)


@dataclass(frozen=True)
class Piece:
    """Some steps in both forms. `written` takes an expression and a place, or for `Rows` a list of such pairs."""

    composed: list
    written: Callable


@dataclass(frozen=True)
class Rows:
    """A list of records as a playbook writes it: an expression, or the records themselves."""

    source: str | list
    count: int
    label: str
    field: str

    @property
    def argument(self):
        return inserted(self.source) if isinstance(self.source, str) else self.source


@dataclass(frozen=True)
class Cargo:
    """What a route carries, and how it can end."""

    type: str
    # Each takes the route, an expression and a place, and returns a Piece.
    uses: list
    # Whether the route can also end in the values of a transaction or a batch.
    is_stored: bool


class Route:
    def __init__(self, random, called, cargo, nests=False):
        """`called` collects the called playbooks by their file names."""
        self.random, self.called, self.cargo = random, called, cargo
        self.has_loop = False
        # Whether it also passes through inner loops, which use `outer` and `index`.
        self.nests = nests

    def spelled(self, *path):
        """One of the ways to write a reference."""
        plain = ".".join(path)
        spellings = [plain, plain, plain, f"({plain})", f"[{plain}][0]", " . ".join(path)]
        if len(path) > 1:
            spellings.append(f"({'.'.join(path[:-1])}).{path[-1]}")
        if len(path) > 1 and path[0] == "item":
            spellings.append(f"[item][0].{path[1]}")
        return self.random.choice(spellings)

    def callee(self, inputs, steps, **sections):
        name = f"part{len(self.called)}.yaml"
        self.called[name] = {"name": "part", "inputs": inputs, **sections, "steps": steps}
        return name

    def record_type(self, rows):
        fields = [(rows.label, "string"), (rows.field, self.cargo.type)]
        return {"type": "list", "of": dict(self.random.sample(fields, 2))}

    def looped(self, items, steps):
        self.has_loop = True
        if len(steps) == 1 and "for-each" not in steps[0] and self.random.random() < 0.7:
            return [{"for-each": items, **steps[0]}]
        return [{"for-each": items, "block": steps}]

    # Routes of one value. `depth` is the number of calls and groups that may still follow.

    def value(self, value, place, depth):
        if depth == 0:
            return self.random.choice(self.cargo.uses)(self, value, place)
        hops = [self.call, self.call, self.packed, self.packed, self.group]
        # The inner `item` would hide the one that the place uses.
        if "item" not in place:
            hops.append(self.list_of_one)
            hops += [self.nested] * 6 * self.nests
        return self.random.choice(hops)(value, place, depth)

    def group(self, value, place, depth):
        inner = self.value(value, place, depth - 1)
        return Piece([{"block": inner.composed}], inner.written)

    def list_of_one(self, value, place, depth):
        inner = self.value(self.spelled("item"), place, depth - 1)
        forms = [inserted(f"[{value}]")] + [[inserted(value)]] * (self.cargo.type == "string")
        return Piece(self.looped(self.random.choice(forms), inner.composed), inner.written)

    def nested(self, value, place, depth):
        """The value is the item of a loop, and is used one or two loops further in."""
        levels = self.random.choice([1, 1, 2])
        own_place = place + inserted("join([item, 'at'], '-')") + inserted("index")
        inner = self.value(self.spelled(*["outer"] * levels, "item"), own_place, min(depth - 1, 2 - levels))
        names = self.random.choice([["p"], ["p", "q"], ["p", "p"]])
        steps = self.looped(names, inner.composed)
        if levels == 2:
            steps = self.looped(["between"], steps)

        def written(value, place):
            return for_all(inner, [(value, f"{place}{name}-at{index}") for index, name in enumerate(names)])

        return Piece(self.looped(inserted(f"[{value}]"), steps), written)

    def call(self, value, place, depth):
        """Calls a playbook up to three times. It may have a step with the same ID as a step of its caller."""
        name, label = self.random.sample(INPUTS, 2)
        own_place = inserted(self.spelled("inputs", label))
        inner = self.value(self.spelled("inputs", name), own_place, depth - 1)
        has_namesake = self.random.random() < 0.3
        file = self.callee(
            {name: {"type": self.cargo.type}, label: {"type": "string"}},
            (namesake("put", f"{own_place}/{depth}") if has_namesake else []) + inner.composed)
        suffixes = self.random.choice(["a", "a", "ab", "ab", "abc"])

        def written(value, place):
            steps = []
            for suffix in suffixes:
                if has_namesake:
                    steps += namesake(f"own_{place}{suffix}", f"{place}{suffix}/{depth}")
                steps += inner.written(value, place + suffix)
            return steps

        calls = [{"include": file, "with": {name: inserted(value), label: place + suffix}} for suffix in suffixes]
        return Piece(calls, written)

    def packed(self, value, place, depth):
        """Puts the value into the records of a list."""
        label, field = self.random.choice(FIELDS)
        suffixes = self.random.choice(["x", "xy"])
        records = [{label: place + suffix, field: inserted(value)} for suffix in suffixes]
        rows = Rows(records, len(records), label, field)
        # The records that are written in `for-each` can only have strings.
        inner = (self.rows if self.cargo.type == "string" else self.call_with_rows)(rows, depth)
        return Piece(inner.composed, lambda value, place: inner.written([(value, place + end) for end in suffixes]))

    # Routes of a list of records.

    def rows(self, rows, depth):
        hops = [self.loop, self.loop]
        if depth > 0:
            hops += [self.call_with_rows, self.call_with_each_row]
        if isinstance(rows.source, str):
            hops.append(self.indexed)
        if self.cargo.is_stored:
            hops.append(self.random.choice([self.entries, self.entries, self.batch, self.whole_records]))
        return self.random.choice(hops)(rows, depth)

    def loop(self, rows, depth):
        place = inserted(self.spelled("item", rows.label))
        inner = self.value(self.spelled("item", rows.field), place, max(depth - 1, 0))
        return Piece(self.looped(rows.argument, inner.composed), lambda pairs: for_all(inner, pairs))

    def indexed(self, rows, depth):
        records = [f"{rows.source}[{index}]" for index in range(rows.count)]
        inner = [
            self.value(self.spelled(record, rows.field), inserted(self.spelled(record, rows.label)), max(depth - 1, 0))
            for record in records]
        return Piece(
            joined(piece.composed for piece in inner),
            lambda pairs: joined(piece.written(*pair) for piece, pair in zip(inner, pairs, strict=True)))

    def call_with_rows(self, rows, depth):
        name = self.random.choice(INPUTS)
        inner = self.rows(replace(rows, source=self.spelled("inputs", name)), depth - 1)
        file = self.callee({name: self.record_type(rows)}, inner.composed)
        return Piece([{"include": file, "with": {name: rows.argument}}], inner.written)

    def call_with_each_row(self, rows, depth):
        whole = self.random.choice(["[item]", [inserted("item")]])
        inner = self.call_with_rows(replace(rows, source=whole, count=1), depth)
        return Piece(
            self.looped(rows.argument, inner.composed),
            lambda pairs: joined(inner.written([pair]) for pair in pairs))

    def entries(self, rows, _depth):
        def entry(value, place):
            return {"put": {"key": f"/{place}/entry", "value": "is " + inserted(value)}}

        repeated = entry(self.spelled("item", rows.field), inserted(self.spelled("item", rows.label)))
        return Piece(
            [step("txn", then=[{"for-each": rows.argument, **repeated}])],
            lambda pairs: [step("txn", then=[entry(*pair) for pair in pairs])])

    def batch(self, rows, _depth):
        place = inserted(self.spelled("item", rows.label))
        loop = put(f"{place}/batch", "is " + inserted(self.spelled("item", rows.field)), batch=10)
        return Piece(
            [{"for-each": rows.argument, **loop}],
            lambda pairs: [put(f"{place}/batch", "is " + inserted(value)) for value, place in pairs])

    def whole_records(self, rows, _depth):
        def as_json(value, place):
            fields = sorted({rows.label: f'"{place}"', rows.field: inserted(f"json({value})")}.items())
            return "{" + ",".join(f'"{name}":{text}' for name, text in fields) + "}"

        place = inserted(self.spelled("item", rows.label))
        return Piece(
            self.looped(rows.argument, [put(f"{place}/record", inserted("json(item)"))]),
            lambda pairs: [put(f"{place}/record", as_json(value, place)) for value, place in pairs])


def joined(lists):
    return list(itertools.chain.from_iterable(lists))


def for_all(piece, pairs):
    return joined(piece.written(value, place) for value, place in pairs)


def namesake(name, place):
    """A step whose status is used, and whose response is not lost."""
    return [
        {"id": name, "on-failure": "continue", **put(f"{place}/own", "first")},
        {"when": f"steps.{name}.status == 'succeeded'", **put(f"{place}/own2", "second")},
    ]


# The ends of a route. Each function returns an element of `Cargo.uses`.


def in_steps(steps):
    """`steps` takes an expression and a place."""
    return lambda _route, value, place: Piece(steps(value, place), steps)


def after_step(first, use):
    """`first` takes an expression and a place, and returns the step that precedes another use."""
    def both(route, value, place):
        rest = use(route, value, place)
        return Piece(
            [first(value, place), *rest.composed],
            lambda value, place: [first(value, place), *rest.written(value, place)])

    return both


def in_called_text(text, steps):
    """The caller makes a text from the value, and the called playbook uses that text in `steps`."""
    def use(route, value, place):
        name, label = route.random.sample(INPUTS, 2)
        file = route.callee(
            {name: {"type": "string"}, label: {"type": "string"}},
            steps(inserted(route.spelled("inputs", name)), inserted(route.spelled("inputs", label))))
        return Piece(
            [{"include": file, "with": {name: text(value), label: place}}],
            lambda value, place: steps(text(value), place))

    return use


def in_defaults(argument, steps):
    """A called playbook has one argument of its only step in `defaults`."""
    def use(route, value, place):
        name, label = route.random.sample(INPUTS, 2)
        [only] = steps(route.spelled("inputs", name), inserted(route.spelled("inputs", label)))
        defaults = {"with": {only["action"]: {argument: only["with"].pop(argument)}}}
        file = route.callee({name: {"type": route.cargo.type}, label: {"type": "string"}}, [only], defaults=defaults)
        return Piece([{"include": file, "with": {name: inserted(value), label: place}}], steps)

    return use


def in_inner_entries(_route, value, place):
    """A repeated entry inside another one uses the outer item, and its own position."""
    def entry(value, place, index):
        return {"put": {"key": f"/{place}/entry{index}", "value": "is " + inserted(value)}}

    inner = {"for-each": ["same", "same"], **entry("outer.item.value", inserted("outer.item.name"), inserted("index"))}
    return Piece(
        [step("txn", then=[{"for-each": [{"name": place, "value": inserted(value)}], "txn": {"then": [inner]}}])],
        lambda value, place: [step("txn", then=[entry(value, place, index) for index in range(2)])])


def in_condition_of_call(condition):
    def use(route, value, place):
        file = route.callee({"place": {"type": "string"}}, [put(inserted("inputs.place") + "/called", "yes")])
        return Piece(
            [{"include": file, "when": condition(value), "with": {"place": place}}],
            lambda value, place: [{"when": condition(value), **put(f"{place}/called", "yes")}])

    return use
