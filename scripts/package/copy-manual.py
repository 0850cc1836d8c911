#!/usr/bin/env python3
"""Copies the manual into a package, together with the files that it links to.

    scripts/package/copy-manual.py DIRECTORY

A link to something that belongs only in the source tree becomes plain text, so no link of the package is broken.
"""
import os
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
SOURCE_ONLY = ("Benchmarks", "CONTRIBUTING.md", "Fuzzing", "README.md", "Sources", "Tests", "scripts")
LINK = re.compile(r"\[([^\]\n]+)\]\(([^):#\s]+)(#[^)]*)?\)")
PROSE_OR_CODE = re.compile(r"(```.*?```)", re.DOTALL)
copied: set[Path] = set()


def install(relative: Path, content: bytes) -> None:
    path = Path(sys.argv[1], relative)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content)
    path.chmod(0o644)


def packaged(page: Path, link: re.Match[str]) -> str:
    """The link as the package has it. The files that it leads to are copied."""
    target = (page.parent / link[2]).resolve(strict=True)
    relative = target.relative_to(ROOT)
    if relative.parts[0] in SOURCE_ONLY:
        path = "" if link[1] == str(relative) else f"`{relative}` "
        return f"{link[1]} ({path}in the source tree)"
    # The files of a kustomization are of use only together.
    if target.name == "kustomization.yaml":
        target = target.parent
    for file in [target, *target.rglob("*")]:
        if file.is_file():
            copy(file)
    return link[0]


def copy(file: Path) -> None:
    if file in copied:
        return
    copied.add(file)
    content = file.read_bytes()
    if file.suffix == ".md":
        parts = PROSE_OR_CODE.split(content.decode())
        parts[::2] = [LINK.sub(lambda link: packaged(file, link), prose) for prose in parts[::2]]
        content = "".join(parts).encode()
    install(file.relative_to(ROOT), content)


os.umask(0o022)
for manual_page in sorted(ROOT.glob("docs/**/*.md")):
    copy(manual_page)
