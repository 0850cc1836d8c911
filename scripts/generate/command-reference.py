#!/usr/bin/env python3
"""Prints docs/reference/commands.md from what the command says of itself.

    scripts/generate/command-reference.py COMMAND
"""
import collections
import json
import subprocess
import sys

# Flags that at least so many commands have are described once.
SHARED = 4


def commands(command, words=()):
    """The name and the description of each command that does something."""
    for inner in command.get("subcommands", []):
        if inner["commandName"] != "help" and not inner.get("abstract", "").startswith("Deprecated"):
            yield from commands(inner, (*words, inner["commandName"]))
    if words and not command.get("subcommands"):
        yield " ".join(words), command


def rows(command):
    """How each argument is written, and what it means."""
    for argument in command.get("arguments", []):
        names = ["-" * (2 if name["kind"] == "long" else 1) + name["name"] for name in argument.get("names", [])]
        if not argument["shouldDisplay"] or {"--help", "--version"} & set(names):
            continue
        value = "" if argument["kind"] == "flag" else argument["valueName"].upper()
        names.sort(key=lambda name: not name.startswith("--"))
        meaning = argument.get("abstract", "")
        if argument["kind"] == "option" and argument.get("defaultValue") and "default" not in meaning:
            meaning += f" Default: {argument['defaultValue']}."
        yield f"{', '.join(names)} {value}".strip(), meaning


def table(entries):
    lines = [f"| `{written}` | {meaning} |".replace("|number", "\\|number").replace("|NUMBER", "\\|NUMBER") for written, meaning in entries]
    return ["| argument | meaning |\n| --- | --- |\n" + "\n".join(lines)] if lines else []


def discussion(command):
    for paragraph in command.get("discussion", "").strip().split("\n\n"):
        head, _, rest = paragraph.partition("\n")
        if rest.startswith("  "):
            yield head + "\n\n```text\n" + "\n".join(line[2:] for line in rest.split("\n")) + "\n```"
        elif paragraph:
            yield paragraph


def main(program):
    root = json.loads(subprocess.check_output([program, "--experimental-dump-help"]))["command"]
    found = list(commands(root))
    # The commands that take the arguments of etcdctl share one entry.
    forms = {name: command["discussion"].split("\n\n") for name, command in found if command.get("discussion", "").startswith("Forms:")}
    found = [(name, command) for name, command in found if name not in forms]
    counts = collections.Counter(row for _, command in found for row in rows(command))
    # A command names a common flag without its meaning, so only the most frequent meaning of a flag can be common.
    usual = {row[0]: row for row, _ in reversed(counts.most_common())}
    shared = [row for row, count in counts.items() if count >= SHARED and row[0].startswith("-") and usual[row[0]] == row]
    parts = ["# Commands", "`etcd-playbook COMMAND --help` shows one of these entries. "
             "[The commands of etcdctl](#the-commands-of-etcdctl) are at the end.",
             "| command | what it does |\n| --- | --- |\n" + "\n".join(
                 f"| [`{name}`](#{name.replace(' ', '-')}) | {command['abstract']} |" for name, command in found),
             "## Common flags", *table(shared)]
    for name, command in found:
        own = list(rows(command))
        common = ", ".join(f"`{row[0].split()[0].rstrip(',')}`" for row in own if row in shared)
        parts += [f"## {name}", command["abstract"], *discussion(command), *table(row for row in own if row not in shared)]
        parts += [f"[Common flags](#common-flags): {common}."] if common else []
    usage = "".join(paragraphs[0].removeprefix("Forms:") for paragraphs in forms.values()).replace("etcd-playbook ", "")
    parts += ["## The commands of etcdctl", *discussion({"discussion": "See [the differences](../tasks/other-tools.md#from-etcdctl)." + usage})]
    print("\n\n".join(parts))


main(sys.argv[1])
