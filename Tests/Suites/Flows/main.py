"""Hides one flow of a value in each random playbook, loses a response of its run, and resumes the run.

The judges share nothing with the checker:

  hidden    A marked value appears in no output or journal that the manual promises to keep it from. No hash in a
            saved plan or a journal changes with a named secret.
  exact     Each value has the exact secret, and one that is written as JSON parses.
  resumed   A resume that succeeds leaves the keys of an undisturbed run. It succeeds if no work used the outcome.
  written   The same playbook, written out without calls, ends in the same way. That includes its refusal.
"""

import argparse
import json
import os
import re
import subprocess
import sys
import tempfile
from collections import Counter
from dataclasses import dataclass
from pathlib import Path

from contents import EmptyValue, EncryptedLayer, NamedSecret, older_passwords
from flows import (
    LOST,
    LOST_NEXT,
    MARK,
    AwaitedOutcome,
    HiddenValue,
    NestedOutcome,
    NestedValue,
    Outcome,
    PendingOutcome,
    UnusedOutcome,
    WebhookToken,
)
from servers import Servers

HISTORY_FORMATS = ["text", "json", "markdown", "html"]
PLAN_FORMATS = [*HISTORY_FORMATS, "junit", "github"]
KINDS = [WebhookToken, HiddenValue, Outcome, UnusedOutcome, PendingOutcome]
KINDS += [WebhookToken, HiddenValue, Outcome, AwaitedOutcome]
KINDS += [NamedSecret, EncryptedLayer, EmptyValue, NestedValue, NamedSecret, EmptyValue, NestedOutcome]


class BrokenTrial(Exception):
    """A command has not ended as the trial needs, so there is nothing to judge."""


@dataclass(frozen=True)
class Ending:
    code: int
    keys: dict
    # The paths of the webhook's requests.
    messages: list
    # The first line with the mark, for each output or file that must not have it.
    leaks: dict
    printed: str


class Trial:
    """One form of a playbook in a new directory, on a cluster that has only these keys."""

    def __init__(self, tool, servers, flow, folder, keys):
        self.tool, self.servers, self.flow, self.folder = tool, servers, flow, Path(folder)
        self.printed = {}
        (self.folder / "reports").mkdir()
        self.variables = flow.prepare(self.folder)
        # The hashes in a plan that was saved while the secrets had other values.
        self.hashes = None
        servers.etcd.reset()
        for key, value in keys.items():
            servers.etcd.put(key, value)
        servers.webhook.paths.clear()

    def command(self, *words, codes=(0,), variables=None):
        environment = {
            "ETCDCTL_ENDPOINTS": self.servers.relay.url, "HOME": str(self.folder), "PATH": os.environ["PATH"],
            "XDG_STATE_HOME": str(self.folder / "state"), **self.variables, **(variables or {})}
        if words[0] != "history":
            words += tuple(self.flow.flags)
        done = subprocess.run(
            [self.tool, *words], cwd=self.folder, env=environment, text=True, stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.printed[f"the output of {words[0]}"] = done.stdout
        if done.returncode not in codes:
            raise BrokenTrial(f"{words[0]} has exited with {done.returncode}:\n{done.stdout}")
        return done.returncode

    def with_inputs(self, *words, codes=(0,)):
        texts = {name: text if isinstance(text, str) else json.dumps(text) for name, text in self.flow.values.items()}
        if self.flow.input_source == "variable":
            variables = {f"ETCD_PLAYBOOK_INPUT_{name.upper()}": text for name, text in texts.items()}
            return self.command(*words, codes=codes, variables=variables)
        if self.flow.input_source == "flag":
            return self.command(*words, *(f"--set={name}={text}" for name, text in texts.items()), codes=codes)
        (self.folder / "inputs.yaml").write_text(json.dumps(self.flow.values))
        return self.command(*words, "--inputs=inputs.yaml", codes=codes)

    def reports(self, name, formats):
        """The flags for every kind of output, if a judge reads them."""
        if not self.flow.hides_from_output:
            return []
        return ["--verbose", *(f"--report={kind}=reports/{name}.{kind}" for kind in formats)]

    def run_flags(self, name):
        return ["--confirm=p", f"--events=reports/{name}.events", *self.reports(name, PLAN_FORMATS)]

    def undisturbed(self):
        code = self.with_inputs("run", "p.yaml", "--confirm=p", codes=[1] if self.flow.is_refused else [0])
        return self.ending(code, leaks={})

    def refused(self):
        return self.ending(self.with_inputs("run", "p.yaml", "--confirm=p", codes=[0, 1]), leaks={})

    def save_with_other_secrets(self):
        """The run of this plan must write what the secrets have then."""
        self.variables = self.flow.prepare(self.folder, is_current=False)
        self.with_inputs("plan", "p.yaml", "--out=p.plan")
        self.hashes = hashes_in((self.folder / "p.plan").read_text())
        self.variables = self.flow.prepare(self.folder)

    def resumed(self):
        if self.flow.has_secrets:
            self.save_with_other_secrets()
        if self.flow.hides_from_output or self.flow.is_saved:
            saving = ["--out=current.plan"] if self.flow.has_secrets else ["--out=p.plan"] * self.flow.is_saved
            self.with_inputs("plan", "p.yaml", *saving, *self.flow.plan_flags, *self.reports("plan", PLAN_FORMATS))
        self.servers.relay.doomed = {LOST, LOST_NEXT}
        try:
            if self.flow.is_saved:
                self.command("run", "p.plan", *self.run_flags("run"), codes=[5])
            else:
                self.with_inputs("run", "p.yaml", *self.run_flags("run"), codes=[5])
        finally:
            self.servers.relay.doomed = set()
        code = self.command("resume", *self.run_flags("resume"), codes=[0, 1])
        if self.flow.hides_from_output:
            self.command("history", "last", *self.reports("history", HISTORY_FORMATS))
        return self.ending(code, self.leaks(is_complete=code == 0))

    def leaks(self, is_complete):
        texts = {}
        if self.flow.hides_from_output:
            texts |= self.printed | self.contents("reports/*")
        if self.flow.hides_from_journal:
            # The copy for `resume` may have the input, but only until the run is complete.
            texts |= self.contents("state/**/*" if is_complete else "state/*/runs/*")
        stored = self.contents("*.plan") | self.contents("state/*/runs/*.jsonl") if self.flow.has_secrets else {}
        leaks = {where: around_mark(text) for where, text in (texts | stored).items() if MARK in text}
        for where, text in stored.items():
            if others := hashes_in(text) - self.hashes:
                leaks[where] = f"the hash {min(others)} depends on a secret"
        return leaks

    def ending(self, code, leaks):
        keys = {key: value for key, value in self.servers.etcd.keys().items() if not key.startswith("/etcd-playbook/")}
        words = " ".join(self.printed.values()).split()
        return Ending(code, keys, list(self.servers.webhook.paths), leaks, " ".join(words))

    def contents(self, pattern):
        files = [path for path in sorted(self.folder.glob(pattern)) if path.is_file()]
        if not files:
            raise BrokenTrial(f"no file matches {pattern}")
        return {str(path.relative_to(self.folder)): path.read_text() for path in files}


def hashes_in(text):
    return set(re.findall("[0-9a-f]{24,}", text))


def around_mark(text):
    line = next(line for line in text.splitlines() if MARK in line)
    start = line.index(MARK)
    return line[max(start - 80, 0):start + 40].strip()


def differences(found, expected):
    keys = sorted(key for key in found.keys | expected.keys if found.keys.get(key) != expected.keys.get(key))
    texts = [f"{key} is {found.keys.get(key)!r} instead of {expected.keys.get(key)!r}" for key in keys[:3]]
    if found.messages != expected.messages:
        texts.append(f"the webhook got {found.messages} instead of {expected.messages}")
    return "; ".join(texts)


def judge(flow, undisturbed, composed, written):
    """Yields the name of a judge and its complaint."""
    for complaint in flow.wrong_values(undisturbed.keys):
        yield "exact", complaint
    if flow.must_print not in composed.printed:
        yield "written", f"the composed form does not print {flow.must_print!r}"
    if flow.is_refused and (composed.code == 0 or composed.keys != flow.keys_before):
        yield "written", f"the written form is refused, but the composed form has left the keys {sorted(composed.keys)}"
    for form, ending in ("composed", composed), ("written", written):
        if ending.leaks:
            first = next(iter(ending.leaks.values()))
            yield "hidden", f"the {form} form shows the mark in {', '.join(ending.leaks)}: {first}"
        if ending.code == 0 and not flow.is_refused and (wrong := differences(ending, undisturbed)):
            yield "resumed", f"resume of the {form} form has succeeded, but {wrong}"
        if ending.code != 0 and flow.must_resume and not flow.is_refused:
            yield "resumed", f"resume of the {form} form has failed, although no work has used the unknown outcome"
    if not flow.ends_as_written:
        return
    if composed.code != written.code:
        yield "written", f"resume exits with {composed.code}, but with {written.code} for the written form"
    elif wrong := differences(composed, written):
        yield "written", f"compared with the written form, {wrong}"
    if bool(composed.leaks) != bool(written.leaks):
        yield "written", "only one of the forms shows the mark"


def try_flow(tool, servers, flow):
    """Returns the endings that `judge` takes."""
    endings = []
    keys = flow.keys_before
    disturbed = Trial.refused if flow.is_refused else Trial.resumed
    for way, is_composed in (Trial.undisturbed, False), (disturbed, True), (disturbed, False):
        with tempfile.TemporaryDirectory(prefix="etcd-flow-") as folder:
            for name, text in flow.files(is_composed).items():
                (Path(folder) / name).write_text(text)
            endings.append(way(Trial(tool, servers, flow, folder, keys)))
        if flow.has_secrets:
            keys = older_passwords(endings[0].keys)
    if flow.hides_from_output and MARK not in str([endings[0].keys, endings[0].messages]):
        raise BrokenTrial("the marked value has reached neither a key nor the webhook")
    return endings


def show_failure(seed, flow, complaints):
    print(f"seed {seed}, {type(flow).__name__}; to repeat it: scripts/test/suite.sh flows {seed} 1")
    for name, complaint in complaints:
        print(f"  {name}: {complaint}")
    print(f"  inputs, by {flow.input_source}{' and a saved plan' * flow.is_saved}: {json.dumps(flow.values)}")
    for name, text in flow.files(is_composed=True).items():
        print(f"--- {name}\n{text}", end="")
    print(f"--- p.yaml, written out\n{flow.files(is_composed=False)['p.yaml']}", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("first", type=int, nargs="?", default=0, help="the first seed")
    parser.add_argument("count", type=int, nargs="?", default=len(KINDS), help="the number of seeds")
    parser.add_argument("--kind", choices=sorted({kind.__name__ for kind in KINDS}), help="skip the seeds of others")
    arguments = parser.parse_args()
    tool = os.path.abspath(os.environ["ETCD_PLAYBOOK"])
    codes, failures = Counter(), Counter()
    with Servers() as servers:
        servers.start()
        for seed in range(arguments.first, arguments.first + arguments.count):
            flow = KINDS[seed % len(KINDS)](seed, servers.webhook.url)
            if arguments.kind not in (None, type(flow).__name__):
                continue
            try:
                undisturbed, composed, written = try_flow(tool, servers, flow)
                codes[composed.code] += 1
                complaints = list(judge(flow, undisturbed, composed, written))
            except BrokenTrial as error:
                complaints = [("trial", str(error))]
            if complaints:
                show_failure(seed, flow, complaints)
            failures.update({name for name, _ in complaints})
    print(f"{arguments.count} seeds: {codes[0]} runs were resumed, and {codes[1]} need a new run")
    for name, count in sorted(failures.items()):
        print(f"failed seeds, {name}: {count}")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
