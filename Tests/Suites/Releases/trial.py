"""Runs one job twice."""

import manuals
from comparison import explanation
from jobs import Job
from outcome import Outcome
from releases import Problem
from stage import Installation, Stage

REFUSED = 3


def outcomes(job: Job, stage: Stage, old: Installation, today: Installation) -> tuple[Outcome, Outcome]:
    """The outcomes with the earlier release and with today's, which gets no flag that the earlier one did not need."""
    confirmation = ""
    before = stage.perform(job, old, old, confirmation)
    if job.confirmation and any(call.code == REFUSED for call in before.calls):
        confirmation = job.confirmation
        before = stage.perform(job, old, old, confirmation)
    require_done(job, before)
    return before, stage.perform(job, old, today, confirmation)


def require_done(job: Job, outcome: Outcome) -> None:
    """Two runs that fail in the same way would prove nothing."""
    advice = "Give the job a scene in scenes.py, or a reason to leave it out."
    if not 0 < manuals.calls(job.script) == len(outcome.calls):
        raise Problem(f"the script made {len(outcome.calls)} of {manuals.calls(job.script)} calls. {advice}")
    for call in outcome.calls:
        if call.code not in job.scene.codes:
            raise Problem(
                f"the earlier release did not do the job: `{call.arguments}` exited with {call.code}: "
                f"{explanation(call)}\n{advice}"
            )
