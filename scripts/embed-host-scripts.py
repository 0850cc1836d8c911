#!/usr/bin/env python3
"""Prints the Swift file with the scripts of hosts/, so that `rebuild` needs no file beside the command."""

import pathlib

print("// Generated from hosts/ by scripts/generate.sh.\n\nextension HostScript {", end="")
for file in sorted((pathlib.Path(__file__).parent.parent / "hosts").glob("*.sh")):
    print(f'\n    static let {file.stem} = #"""')
    for line in file.read_text().split("\n"):
        print(" " * 8 + line if line else "")
    print(" " * 8 + '"""#')
print("}")
