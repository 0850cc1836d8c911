#!/usr/bin/env python3
"""Prints the Swift file with the shipped playbooks, so that `init` can write them on a host that has only the command."""
import pathlib

print("// Generated from playbooks/ by scripts/generate.sh.\n\nextension Starter {")
print("    /// The playbooks that ship.\n    package static let shipped = [")
for file in sorted((pathlib.Path(__file__).parent.parent / "playbooks").glob("*.yaml"), key=lambda file: file.stem):
    text = file.read_text().replace("$schema=../schemas/", "$schema=", 1)
    print(f'        Starter(\n            name: "{file.stem}",\n            text: #"""')
    for line in text.split("\n"):
        print(" " * 16 + line if line else "")
    print(' ' * 16 + '"""#),')
print("    ]\n}")
