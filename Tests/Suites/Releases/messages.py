"""Playbooks with a `notify` step, whose plans must keep their checks."""

from collections.abc import Iterator
from dataclasses import replace

from jobs import Job, Scene
from typical import RUN_PLAN, one, reviewed

MESSAGE = '{action: notify, with: {url: "https://chat.example.com/h", message: begins}}'
UNSENT = '{action: notify, with: {url: "${{ inputs.url }}", message: begins}}'
ALERT = f"{{block: [{{action: check-health}}], rescue: [{MESSAGE}]}}"
CLEANUP = "{action: delete, with: {prefix: /old/}}"
TAKEN_NAME = "{action: rename, with: {key: /config/mode, to: /orders/17}}"
MIGRATION = (
    "{id: done, action: get, with: {key: /migrated, count-only: true}}",
    "{when: steps.done.outputs.count == 0, action: put, with: {key: /config/mode, value: first}}",
)
MIGRATED = "etcdctl put /migrated yes"
PLAN = "etcd-playbook plan job.yaml --detailed-exitcode --format text"


def failing(*steps: str, head: str = "") -> Scene:
    """A playbook whose plan must fail."""
    return replace(one(*steps, head=head, before="etcdctl put /orders/17 taken"), codes=(1,))


JOBS: list[tuple[str, str, Scene]] = [
    ("a new name is taken", PLAN, failing(MESSAGE, CLEANUP, TAKEN_NAME)),
    ("the alert of a rescue is not sent", PLAN, failing(ALERT, CLEANUP, TAKEN_NAME)),
    ("the URL is empty", PLAN, failing(UNSENT, CLEANUP, TAKEN_NAME, head='inputs: {url: {type: string, default: ""}}')),
    ("a user is misspelled", PLAN, failing(MESSAGE, CLEANUP, "{action: user-grant-role, with: {user: x, role: root}}")),
    (
        "an assertion is false",
        PLAN,
        failing(MESSAGE, CLEANUP, MIGRATION[0], "{action: assert, with: {that: [steps.done.outputs.count == 1]}}"),
    ),
    ("a count is wrong", PLAN, failing(MESSAGE, CLEANUP, "{action: delete, with: {prefix: /typo/, expect-count: 1}}")),
    ("an applied migration is no drift", PLAN, one(MESSAGE, *MIGRATION, before=MIGRATED)),
    (
        "a saved plan stays bound to its skipped step",
        f"etcd-playbook plan job.yaml --out job.plan --format text\netcdctl del /migrated\n{RUN_PLAN} --format text\n"
        # This call is made only if the value is untouched, and a job that leaves out a call fails.
        "rm job.plan\netcdctl get /config/mode | grep -x first || etcd-playbook validate job.yaml",
        replace(reviewed(MESSAGE, *MIGRATION), before=MIGRATED, codes=(0, 3)),
    ),
]


def message_jobs() -> Iterator[Job]:
    """The jobs, with the kind in their titles."""
    for title, script, scene in JOBS:
        yield Job(f"after a message: {title}", script, scene)
