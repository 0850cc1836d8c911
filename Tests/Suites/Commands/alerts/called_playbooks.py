"""The webhooks and heartbeats of called playbooks hear of the run, unless the caller has its own."""

import json

from alerts.nights import Receiver, night
from backups.retention import fill
from launcher import kill
from world import Cluster


def called_webhooks():
    with Cluster() as cluster, Receiver() as team, Receiver() as other:

        def run(*calls, **sections):
            steps = [
                {"include": "built-in:backup", "with": {"folder": f"backups-{number}"} | inputs}
                for number, inputs in enumerate(calls)
            ]
            playbook = {"version": 2, "name": "job", "steps": steps} | sections
            (cluster.folder / "job.yaml").write_text(json.dumps(playbook))
            other.messages, other.beats = [], []
            return night(cluster, team, "run", "job.yaml", "--quiet")

        def lose(*calls, **sections):
            fill(cluster, "/app/", 30)
            assert run(*calls, **sections).is_silent
            cluster.ctl("del", "--prefix", "/app/")
            return run(*calls, **sections)

        ours = {"notify": f"{team.url}/hook", "heartbeat": f"{team.url}/beat"}
        theirs = {"notify": f"{other.url}/hook", "heartbeat": f"{other.url}/beat"}
        lost = lose(ours, ours, theirs)
        for messages, beats in (lost.messages, lost.beats), (other.messages, other.beats):
            (message,) = messages
            assert {entry["code"] for entry in message["attention"]} == {"mass-deletion"} and beats == ["/beat"], lost

        assert len(lose(ours, notify={"url": ""}).messages) == 1
        lost = lose(ours, notify={"url": f"{other.url}/hook"})
        assert not lost.messages and not lost.beats and len(other.messages) == 1, lost

        # What only one of the receivers accepts must still reach the other.
        accepting = ours | {"accept": ["mass-deletion"]}
        assert lose(accepting).is_silent
        assert lose(accepting, theirs).code == 0 and len(other.messages) == 1
        assert len(lose(accepting, {}).messages) == 1

        # Only the run shows that this call is skipped.
        steps = [
            {"id": "look", "action": "check-health"},
            {"include": "built-in:backup", "when": 'steps.look.status == "failed"', "with": ours},
        ]
        skipped = run(steps=steps)
        assert skipped.code == 0 and not skipped.beats, skipped
        looped = [{"include": "built-in:backup", "for-each": ["a", "b"], "with": ours | {"folder": "${{ item }}"}}]
        assert run(steps=looped).beats == ["/beat"]

        unusable = run({"notify": "hooks.example/secret-token"})
        assert unusable.code == 0 and "warning: the notify" in unusable.errors and "secret-token" not in unusable.errors

        cluster.env |= {"ETCD_PLAYBOOK_INPUT_NOTIFY": ours["notify"], "ETCD_PLAYBOOK_INPUT_KEEP": ""}
        invalid = night(cluster, team, "run", "backup", "--quiet")
        assert invalid.code == 65 and len(invalid.messages) == 1, invalid
        del cluster.env["ETCD_PLAYBOOK_INPUT_NOTIFY"], cluster.env["ETCD_PLAYBOOK_INPUT_KEEP"]

        kill(cluster.members[0])
        down = run(ours)
        assert down.code == 69 and len(down.messages) == 1 and not down.beats, down
