"""The test of releases can fail."""

import contextlib
import io
import unittest
from typing import Any

import manuals
import trial
from comparison import differences
from jobs import Job, Scene
from main import judge
from outcome import Call, Outcome
from releases import Problem, Release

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

    def test_codes_keys_and_files_are_equal(self) -> None:
        for other in outcome(code=3), outcome(keys={"a": "1"}), outcome(files={"a.db": {"rights": "-rw-------"}}):
            self.assertTrue(differs(outcome(), other), other)
            self.assertTrue(differs(other, outcome()), other)

    def test_a_secret_may_be_hidden_but_not_shown(self) -> None:
        hidden, shown = Outcome([], {}, {}), Outcome([], {}, {}, {("password", "the output of call 1")})
        self.assertTrue(differs(hidden, shown))
        self.assertFalse(differs(shown, hidden))

    def test_the_earlier_release_must_do_the_job(self) -> None:
        for undone in outcome(code=69), Outcome([], {}, {}):
            self.assertRaises(Problem, trial.require_done, JOB, undone)

    def test_a_run_fails_without_jobs_or_with_unused_entries(self) -> None:
        with contextlib.redirect_stdout(io.StringIO()):
            self.assertTrue(judge([(JOB, [])], is_complete=False))
            self.assertFalse(judge([], is_complete=False))
            self.assertFalse(judge([(JOB, []), (JOB, Problem())], is_complete=False))
            self.assertFalse(judge([(JOB, [])], is_complete=True))

    def test_only_calls_and_variables_are_taken_from_a_page(self) -> None:
        page = "```sh\nsudo make install\nexport A=b\nsudo etcd-playbook run \\\n  a.yaml\n```\n`etcd-playbook health`."
        self.assertEqual(list(manuals.scripts(page)), ["export A=b\netcd-playbook run a.yaml", "etcd-playbook health"])
