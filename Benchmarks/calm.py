"""The jobs that run most often. A few percent count here, so two releases take turns on the same cluster."""

import argparse
import functools
import os
import tempfile
import time
from collections.abc import Callable

from harness import Server, Table, milliseconds, playbook, release_name, rounds, with_processor
from operators import fill

# With this many objects, a backup has about 100 MB.
OBJECTS = 17_600

Result = tuple[float, float]
Environment = dict[str, str]


def bench_calm(table: Table, options: argparse.Namespace, folder: str) -> None:
    """A backup, a `get`, a `put`, `health` and a plan, on three healthy members that have no other client."""
    server = Server(folder, members=3)
    fill(server, options, folder, objects=OBJECTS, times=1)
    path = f"{folder}/backup.db"
    items = [f"host-{number}" for number in range(1000)]
    step = f"  - action: put\n    for-each: {items}\n    with: {{key: 'hosts/${{{{ item }}}}', value: x}}\n"
    loop = playbook(f"{folder}/loop.yaml", step)

    def backup(command: str, env: Environment) -> Result:
        if os.path.exists(path):
            os.remove(path)
        os.sync()
        return milliseconds([command, "snapshot", "save", path], env)

    def put(command: str, env: Environment) -> Result:
        # A put of the same value would write nothing.
        return milliseconds([command, "put", "mode", str(time.time_ns())], env)

    def get(command: str, env: Environment) -> Result:
        return milliseconds([command, "get", "mode"], env)

    def health(command: str, env: Environment) -> Result:
        return milliseconds([command, "health"], env)

    def plan(command: str, env: Environment) -> Result:
        _, memory, seconds, _ = with_processor([command, "plan", loop], env)
        return seconds * 1000, memory

    def side(job: Callable[[str, Environment], Result], command: str | None) -> Callable[[], Result] | None:
        if not command:
            return None
        # An earlier release may be unable to read today's journals.
        once = functools.partial(job, command, server.env | {"XDG_STATE_HOME": tempfile.mkdtemp(dir=folder)})
        # The first run fills the caches.
        once()
        return once

    def compare(what: str, job: Callable[[str, Environment], Result], count: int) -> None:
        ours, earlier = rounds(count * options.rounds, side(job, options.command), side(job, options.earlier))
        table.add(what, "ms", ours, earlier, theirs=release_name(options.earlier))

    backup(options.command, server.env)
    compare(f"`snapshot save` of {os.path.getsize(path) / 1e6:.0f} MB on a calm cluster", backup, 5)
    compare("`put` on a calm cluster", put, 30)
    compare("`get` on a calm cluster", get, 30)
    compare("`health` of a calm cluster", health, 30)
    compare("CPU time of the plan of one loop with 1,000 written items", plan, 5)
    server.stop()
