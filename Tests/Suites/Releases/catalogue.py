"""Collects the jobs of a release from its commit and its command."""

import json
import re
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

import manuals
from jobs import Job, LeftOut, Scene
from messages import message_jobs
from protections import protecting_jobs
from releases import Problem, Release
from scenes import SCENES
from typical import typical_jobs

# Its playbooks are wrong on purpose, or pairs of those.
NO_JOBS = "docs/reference/validation-errors.md"


@dataclass
class Catalogue:
    """The jobs of a release."""

    jobs: list[Job] = field(default_factory=list)
    left_out: dict[str, str] = field(default_factory=dict)
    """The reasons, by the names of the jobs."""
    unused_patterns: set[str] = field(default_factory=lambda: set(SCENES))

    def add(self, release: Release, command: Path) -> None:
        """Adds all jobs of a release."""
        pages = {name: text for name, text in release.files("README.md", "docs").items() if name != NO_JOBS}
        shipped = {name: text for name, text in release.files("playbooks").items() if "/." not in name}
        starters = dict(_starters(command))
        # What a reader of the pages has in the folder.
        files = {Path(name).name: text for name, text in shipped.items()} | shipped
        files["/etc/etcd-playbook/backup.yaml"] = shipped["playbooks/backup.yaml"]
        for page in pages.values():
            files |= manuals.files(page)

        scripts = {script: name for name, page in pages.items() for script in _scripts(name, page)}
        written = [(name, text) for name, page in pages.items() for text in manuals.playbooks(page)]
        examples = manuals.yaml_blocks(pages["docs/reference/actions.md"])
        if not (scripts and written and examples and starters):
            raise Problem(f"the commands, playbooks, examples or starters of {release.commit} were not found")

        jobs = [self._command(page, script) for script, page in scripts.items()]
        jobs += [self._playbook(f"{page}: playbook {manuals.name_of(text)}", text) for page, text in written]
        jobs += [self._playbook(f"init {name}", text) for name, text in starters.items()]
        jobs += [self._example(steps) for steps in examples]
        for name, text in shipped.items():
            jobs += self._shipped(name, text)
        for job in filter(None, [*jobs, *typical_jobs(), *protecting_jobs(), *message_jobs()]):
            # `init` replaces no file.
            absent = {f"{name}.yaml" for name in re.findall(r"etcd-playbook init (\S+)", job.script)}
            present = {name: text for name, text in files.items() if name not in absent} | job.scene.files
            self.jobs.append(replace(job, scene=replace(job.scene, files=present)))

    def _scene(self, title: str) -> Scene | None:
        pattern = next((pattern for pattern in SCENES if re.search(pattern, title)), "")
        self.unused_patterns.discard(pattern)
        scene = SCENES.get(pattern, Scene())
        if isinstance(scene, LeftOut):
            self.left_out[title] = scene.reason
            return None
        return scene

    def _command(self, page: str, script: str) -> Job | None:
        title = f"{page}: `{'; '.join(script.splitlines())}`"
        scene = self._scene(title)
        return scene and Job(title, _filled(script.replace("%i", "backup"), scene), scene)

    def _playbook(self, title: str, text: str, plans: bool = True) -> Job | None:
        if not (scene := self._scene(title)):
            return None
        script = f"etcd-playbook plan job.yaml {scene.inputs}\n" if plans else ""
        script += f"etcd-playbook run job.yaml {scene.inputs} {scene.consent}"
        scene = replace(scene, files=scene.files | {"job.yaml": _filled(text, scene)})
        return Job(title, script, scene, f"--confirm {manuals.name_of(text)}")

    def _example(self, steps: str) -> Job | None:
        title = "docs/reference/actions.md: " + " ".join(steps.split()).removeprefix("- ")
        return self._playbook(title, f"version: 2\nname: example\nsteps:\n{steps}", plans=False)

    def _shipped(self, name: str, text: str) -> Iterator[Job]:
        """An operator has a copy of the playbook, or a saved plan of it, or runs the file that the package replaces."""
        if not (job := self._playbook(name, text)):
            return
        yield job
        scene = job.scene
        if not scene.down and self._scene(f"{name} as a plan"):
            saving = f"etcd-playbook plan job.yaml {scene.inputs} --out job.plan"
            planned = replace(scene, before=f"{scene.before}\n{saving}")
            script = f"etcd-playbook run job.plan {scene.consent}"
            yield replace(job, title=f"{name} as a plan", script=script, scene=planned)
        script = f"etcd-playbook run /usr/share/etcd-playbook/{name} {scene.inputs} {scene.consent}"
        yield replace(job, title=f"{name} of the package", script=script)


def subcommands_with_json(command: Path) -> str:
    """A pattern for the subcommands that have --format json."""

    def search(words: list[str], description: dict[str, Any]) -> Iterator[str]:
        for argument in description.get("arguments", []):
            if argument.get("valueName") == "format" and "json" in json.dumps(argument.get("completionKind")):
                yield " ".join(words)
        for subcommand in description.get("subcommands", []):
            yield from search([*words, subcommand["commandName"]], subcommand)

    return "|".join(search([], _description(command)))


def _scripts(name: str, page: str) -> Iterator[str]:
    """The scripts of a page. The examples in the reference of the commands do not build on each other."""
    for script in manuals.scripts(page):
        yield from script.splitlines() if name == "docs/reference/commands.md" else [script]


def _starters(command: Path) -> Iterator[tuple[str, str]]:
    """The playbooks that `init` writes."""
    listed = re.search(r"\(values: (.*?)\)", " ".join(_output(command, "init", "--help").split()))
    for name in listed[1].split(", ") if listed else []:
        yield name, _output(command, "init", name, "-")


def _description(command: Path) -> dict[str, Any]:
    return json.loads(_output(command, "--experimental-dump-help"))["command"]


def _output(command: Path, *arguments: str) -> str:
    return subprocess.run([command, *arguments], check=True, capture_output=True, text=True).stdout


def _filled(text: str, scene: Scene) -> str:
    for placeholder, value in scene.replace.items():
        text = text.replace(placeholder, value)
    return text
