#!/usr/bin/env python3
"""Runs the commands of the README and the guides, and compares what they print with the outputs on the pages."""

import argparse
import sys
import time
import traceback
from concurrent.futures import ThreadPoolExecutor

from pages import REPOSITORY, Page, difference
from recipes import RECIPES
from scenes import GUIDES
from stage import Stage

SCENES = GUIDES | RECIPES
# A busy machine can add a warning to one run. An output that is out of date differs in every run.
ATTEMPTS = 3


def play(path):
    page = Page(path)
    with Stage(page) as stage:
        SCENES[path.name](stage)
    return page


def check(path, arguments):
    """Whether the page is up to date in the end, and what to say about it."""
    start, problems = time.monotonic(), []
    for _ in range(ATTEMPTS):
        try:
            page = play(path)
            stale = page.stale()
        except Exception:
            problems.append(traceback.format_exc(limit=-3))
            continue
        if arguments.write and stale:
            # The next attempt confirms that the new outputs are the usual ones.
            page.write(stale)
            problems.append(f"wrote {len(stale)} of {len(page.outputs)} outputs")
        elif stale:
            problems.append("\n".join(map(difference, stale)))
        else:
            notes = "".join(f"\n  before that: {problem}" for problem in problems)
            return True, f"{path.name}: up to date ({time.monotonic() - start:.0f} s){notes}"
    return False, f"{path.name}: FAILED\n" + "\n".join(dict.fromkeys(problems))


def main():
    parser = argparse.ArgumentParser(prog="scripts/test/suite.sh manual", description=__doc__)
    parser.add_argument("--write", action="store_true", help="replace the outputs that are out of date")
    parser.add_argument("names", nargs="*", metavar="PAGE", help="only these pages, such as members.md")
    arguments = parser.parse_args()

    paths = {path.name: path for path in [REPOSITORY / "README.md", *sorted(REPOSITORY.glob("docs/*/*.md"))]}
    if unknown := {*arguments.names, *SCENES} - set(paths):
        parser.error(f"there is no page {', '.join(unknown)}")
    names = arguments.names or [name for name, path in paths.items() if name in SCENES or Page(path).outputs]
    if without := set(names) - set(SCENES):
        parser.error(f"Tests/Suites/Manual/scenes.py has no scene for {', '.join(without)}")
    failures = 0
    # The scenes mostly wait for etcd.
    with ThreadPoolExecutor(3) as pool:
        for is_current, message in pool.map(lambda name: check(paths[name], arguments), names):
            print(message, flush=True)
            failures += not is_current
    if failures and not arguments.write:
        sys.exit("If the new outputs are right, run scripts/test/suite.sh manual --write, and check their text.")
    sys.exit(1 if failures else 0)


main()
