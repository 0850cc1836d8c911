"""The test of releases can fail."""

import base64
import contextlib
import io
import json
import re
import unittest
from typing import Any
from unittest import mock

import manuals
import trial
from accepted import ACCEPTED, Accepted
from comparison import differences
from jobs import Job, Scene
from main import judge
from outcome import Call, Outcome, readings
from releases import REPOSITORY, Problem, Release

JOB = Job(Release("0.0.0", "none"), "job", "etcd-playbook run job.yaml", Scene())


def outcome(output: Any = None, code: int = 0, keys: Any = None, files: Any = None) -> Outcome:
    return Outcome([Call("run job.yaml", code, output, "")], {"cluster": {"keys": keys or {}}}, files or {})


def differs(old: Outcome, new: Outcome) -> bool:
    return any(differences(old, new, is_same_playbook=True))


class Comparison(unittest.TestCase):
    def test_json_may_get_fields_and_other_times(self) -> None:
        old = {"steps": [{"seconds": 1, "path": "a-20260101T000000Z.db", "message": "a"}]}
        new = {"steps": [{"seconds": 2.5, "path": "a-20270101T000000Z.db", "message": "b", "more": 1}]}
        self.assertFalse(differs(outcome(old), outcome(new)))

    def test_json_keeps_fields_types_and_values(self) -> None:
        old = {"steps": [{"seconds": 1, "count": 1}]}
        for step in {"count": 1}, {"seconds": "1", "count": 1}, {"seconds": 1, "count": 2}, None:
            self.assertTrue(differs(outcome(old), outcome({"steps": [step]})), step)
        self.assertTrue(differs(outcome(old), outcome({"steps": []})))
        self.assertTrue(differs(outcome(old), outcome(None)))

    def test_a_revision_may_differ_only_by_the_renewals_of_the_lock(self) -> None:
        def run(revision: int, seconds: int) -> Outcome:
            return Outcome([Call("run job.yaml", 0, {"revision": revision}, "", seconds)], {}, {})

        self.assertFalse(differs(run(6, 1), run(7, 21)) or differs(run(7, 21), run(6, 1)))
        for other in run(7, 19), run(8, 21), run(5, 21):
            self.assertTrue(differs(run(6, 1), other), other)

    def test_codes_keys_and_files_are_equal(self) -> None:
        for other in outcome(code=3), outcome(keys={"a": "1"}), outcome(files={"a.db": {"rights": "-rw-------"}}):
            self.assertTrue(differs(outcome(), other), other)
            self.assertTrue(differs(other, outcome()), other)

    def test_a_secret_may_be_hidden_but_not_shown(self) -> None:
        hidden, shown = Outcome([], {}, {}), Outcome([], {}, {}, {("password", "the output of call 1")})
        self.assertTrue(differs(hidden, shown))
        self.assertFalse(differs(shown, hidden))

    def test_a_secret_is_found_in_encoded_strings(self) -> None:
        def wrapped(data: bytes) -> bytes:
            return json.dumps({"files": [{"base64": base64.b64encode(data).decode()}]}).replace("/", "\\/").encode()

        secret = "grün???".encode()
        escaped = json.dumps(secret.decode()).encode()
        for data in escaped, wrapped(b"a" + secret), wrapped(wrapped(secret)), b'a " b\n' + wrapped(escaped):
            self.assertNotIn(secret, data)
            self.assertIn(secret, b"".join(readings(data)))

    def test_a_missing_commit_says_how_to_get_the_history(self) -> None:
        self.assertRaisesRegex(Problem, "git fetch --unshallow.*archive", Release("0.0.0", "0" * 40).require_commit)

    def test_the_earlier_release_must_do_the_job(self) -> None:
        for undone in outcome(code=69), Outcome([], {}, {}):
            self.assertRaises(Problem, trial.require_done, JOB, undone)

    def test_a_run_fails_without_jobs_or_with_unused_entries(self) -> None:
        with contextlib.redirect_stdout(io.StringIO()):
            self.assertTrue(judge([(JOB, [])], is_complete=False))
            self.assertFalse(judge([], is_complete=False))
            self.assertFalse(judge([(JOB, []), (JOB, Problem())], is_complete=False))
            with mock.patch("main.ACCEPTED", [Accepted("", "", "no job differs")]):
                self.assertFalse(judge([(JOB, [])], is_complete=True))

    def test_each_listed_break_has_its_upgrade_step(self) -> None:
        api_breaks = (REPOSITORY / "scripts/test/api-breaks.txt").read_text()
        groups = [group for group in api_breaks.split("\n\n") if re.search(r"^[^#]", group, re.MULTILINE)]
        steps = [group.splitlines()[0].removeprefix("# ") for group in groups]
        changelog = (REPOSITORY / "CHANGELOG.md").read_text()
        for step in filter(None, steps + [entry.step for entry in ACCEPTED]):
            self.assertTrue(f"- **{step}" in changelog, f"CHANGELOG.md lacks the upgrade step: {step}")

    def test_only_calls_and_variables_are_taken_from_a_page(self) -> None:
        page = "```sh\nsudo make install\nexport A=b\nsudo etcd-playbook run \\\n  a.yaml\n```\n`etcd-playbook health`."
        self.assertEqual(list(manuals.scripts(page)), ["export A=b\netcd-playbook run a.yaml", "etcd-playbook health"])

    def test_a_pipe_continues_on_the_next_line(self) -> None:
        page = "```sh\netcd-playbook health |\n  jq .\n```"
        self.assertEqual(list(manuals.scripts(page)), ["etcd-playbook health | jq ."])
