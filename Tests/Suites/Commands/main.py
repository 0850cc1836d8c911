"""Trials on real servers that etcdctl judges: of the commands, and of their verdicts.

The folders are the subjects: `alerts` (who hears of a problem), `backups`, `etcdctl` (the same arguments, and the
link), `health`, `maintenance`, and `usage` (the command line, RBAC, and the refusals of every way of calling).

scripts/test/suite.sh commands [TRIAL]
scripts/test/suite.sh commands twins|scripts|wrappers|access|certificates|careless|pasting|transfers FIRST-SEED SEEDS
scripts/test/suite.sh commands situations|matrix|calm_nights|existing_access FIRST-SEED SEEDS
scripts/test/suite.sh commands revisions FIRST-SEED SEEDS RUNS
scripts/test/suite.sh commands dangers [SCENE]…
scripts/test/suite.sh commands positions SEED [LINES]
scripts/test/suite.sh commands added_keys|key_history FIRST-SEED SEEDS
scripts/test/suite.sh commands year|side_faults|repeated_losses FIRST-SEED SEEDS [NIGHTS]
scripts/test/suite.sh commands lifetimes FIRST-SEED SEEDS [ROUNDS]
"""

import contextlib
import json
import os
import pty
import re
import shlex
import signal
import subprocess
import sys

from alerts.attention import (
    advice_under_corruption,
    alerts_without_a_look,
    closing_look,
    command_after_deletion,
    heartbeat,
    long_leases,
    matrix,
    silent_learner,
)
from alerts.called_playbooks import called_webhooks
from alerts.calm_nights import calm_nights
from alerts.outlets import flags_of_runs, messages_in_json, quiet_runs, reused_plan
from alerts.repeated_losses import lasting_loss, repeated_losses, unrecorded_retention
from alerts.waiting import dead_cluster, late_cluster, writing_webhook
from backups.added_keys import added_keys, only_added_keys
from backups.hanging_places import doomed_prompts, hanging_places, mistyped_folders, slow_snapshots
from backups.lasting_records import (
    file_of_either_context,
    former_members,
    only_history,
    orphaned_record,
    record_in_bucket,
    undated_before_restore,
)
from backups.leading_snapshots import (
    after_a_failed_context,
    after_a_failed_snapshot,
    shared_full_disk,
    unasked_snapshots,
    unit_attempts,
    untold_news,
    urls_and_variables,
)
from backups.lifetimes.events import lifetimes
from backups.long_lists import long_lists
from backups.mixed_directories import (
    adopted_history,
    denied_snapshot,
    history_beside_snapshot,
    marked_twins,
    replaced_members,
    side_by_side,
    two_histories,
    unlisted_members,
)
from backups.rehearsal_records import rehearsal_retention, rehearsal_verdicts, stored_rehearsals, unusable_state
from backups.retention import overlaps, retention
from backups.room import room
from backups.second_restore import second_restore
from backups.series import (
    built_in_backup,
    continued_encryption,
    encryption,
    late_losses,
    leases_hide_nothing,
    new_identity,
    newest_age,
    plain_on_purpose,
    reading,
)
from backups.side_faults import side_faults
from backups.stale_sources import stale_sources
from backups.year import year
from etcdctl.link import careless, handover, risks
from etcdctl.link_waits import lock_waits, passwords
from etcdctl.script_form import lease_errors, scripts, single, unlocked
from etcdctl.twins import twins
from etcdctl.wrappers import any_format, failed_read, shims, wrapper_connections, wrappers
from health.assessment import (
    brief_absence,
    lost_responses,
    majority_writes,
    missing_quota,
    pasted_contexts,
    space_beside_dead_member,
)
from health.certificates import (
    certificates,
    culprits,
    forgotten_peers,
    missing_user,
    only_member,
    only_peers,
    other_causes,
    short_lived_peers,
)
from health.endings import living_leases, outlived_corruption, remaining_alarm
from health.lost_writes import lost_writes, minority_ahead, revisions
from health.majority_reads import majority_reads
from health.new_authority import namesake_authorities, regenerated_authority, restored_authority
from health.pasting import damaged_founder, pasting, situations
from health.sides import (
    chosen_minority,
    jobs_on_sides,
    long_history,
    lost_log,
    mirror_within_a_side,
    moved_mirror,
    no_new_client,
    other_hash,
    sides,
    silent_authority,
)
from health.small_advice import dead_fourth_member, pasted_flags, unknown_alarms, unknown_leader, whole_names
from health.verdicts import advice, backups, pods, runs
from health.waiting_clients import leaked_connections
from launcher import ETCDCTL, eventually, free_port, kill
from maintenance.defragmentation import (
    endless_snapshot,
    one_pass,
    open_snapshot,
    running_compaction,
    short_lease,
    small_gain,
    transfers,
    unread_leases,
    unread_metrics,
    urgent_snapshot,
)
from maintenance.leader_leases import application_leases, hidden_leases, only_leader, raft_snapshot
from maintenance.leader_removal import failed_handover, removed_leader
from maintenance.new_releases import new_releases
from usage.access import access
from usage.command_line import contexts, inputs, one_cluster, positions, silence
from usage.dangers import damaged_snapshot, dangers
from usage.existing_access import access_limits, existing_access
from usage.key_history import key_history
from usage.many_users import corrected_secret, quiet_look_ahead
from usage.overrides import kubernetes_advice, override_routes
from usage.progress import journal_progress, listing_progress, plan_progress, template_progress
from usage.refusals.inventory import built_in_refusals, slow_refusals
from usage.surroundings import (
    empty_variables,
    markdown_outputs,
    running_step,
    typed_access,
    variables_of_programs,
)
from world import TOOL, Cluster


def in_terminal(cluster, *words, replies=()):
    """What a command shows in a terminal. Each reply follows a prompt that ends with a colon."""
    outer, inner = pty.openpty()
    process = subprocess.Popen(
        ["timeout", "--foreground", "100", TOOL, *words], env=cluster.env, stdin=inner, stdout=inner, stderr=inner
    )
    os.close(inner)
    shown, replies = b"", list(replies)
    with contextlib.suppress(OSError):
        while piece := os.read(outer, 4096):
            shown += piece
            if replies and shown.endswith(b": "):
                os.write(outer, replies.pop(0) + b"\n")
    os.close(outer)
    assert process.wait() == 0, shown
    return shown


def keys():
    with Cluster() as cluster:
        cluster.ctl("put", "binary", given=b"\xff\x1b[2J")
        cluster.ctl("put", "text", given=b"a\tb\n\x1b[2J")
        cluster.ctl("put", "/registry/pods/a/web", given=b"k8s\0\n\t\n\2v1\x12\3Pod\x12\7\n\5\n\3web")
        shown = in_terminal(cluster, "get", "", "--prefix")
        assert b"\x1b[2J" not in shown and all(
            part in shown for part in (b"ff1b", b"a\tb\r\n", b"metadata.name: web")
        ), shown
        assert cluster.tool("get", "", "--prefix", "--count-only") == b"3\n"
        count = "get", "t", "--prefix", "--count-only", "--write-out=fields"
        assert cluster.tool(*count) == cluster.ctl(*count)
        assert not cluster.stored()
        lease = cluster.ctl("lease", "grant", "900").decode().split()[1]
        for line in f"keep-alive --once {lease}", "list":
            cluster.tool("lease", *line.split(), says=lease.lstrip("0"))
        cluster.tool("put", "leased", "1", "--lease", lease)
        cluster.tool("lease", "timetolive", lease, "--keys", says="leased")
        cluster.tool("auth", "status", says="false")
        in_terminal(cluster, "put", "a", "1")
        in_terminal(cluster, "del", "a")
        assert b"Wb5" not in in_terminal(cluster, "user", "add", "ann", "-y", replies=[b"Wb5kTq8zNv2x"] * 2)
        cluster.tool("put", "large", given=b"Jx6" * 400_000)
        assert not re.search(b"Wb5kT|Jx6Jx6|4a78364a", cluster.stored())

        # A write after the first page does not show in the later ones.
        for part in range(3):
            cluster.ctl(
                "txn", given=("\n" + "".join(f"put p/{part}/{n} {'v' * 3000}\n" for n in range(100)) + "\n\n").encode()
            )
        expected = cluster.ctl("get", "p/", "--prefix")
        with subprocess.Popen([TOOL, "get", "p/", "--prefix"], env=cluster.env, stdout=subprocess.PIPE) as reader:
            first = reader.stdout.read(1)
            cluster.ctl("del", "p/2/", "--prefix")
            assert first + reader.stdout.read() == expected


def empty():
    """No empty argument widens a change."""
    with Cluster() as cluster:
        cluster.ctl("put", "a", "1")
        cluster.ctl("role", "add", "r")
        before = cluster.revision()
        for line in (
            "delete prefix=",
            "delete from-key=",
            "delete key= range-end=z",
            "restore-keys revision=2 prefix= existing=overwrite",
            "mirror prefix= to-prefix=b",
            "mirror prefix=b to-prefix= prune=true",
            "delete-v2 path=",
            "migrate-v2 path= prune=true",
            "txn 'then=[{txn: {else: [{delete: {prefix: \"\"}}]}}]'",
            "role-revoke-permission role=r prefix=",
            "role-grant-permission role=r 'write={prefix: \"\"}'",
            "auth-bootstrap 'roles=[{name: r, permissions: [{read: {from-key: {hex: \"\"}}}]}]'",
        ):
            cluster.tool("do", *shlex.split(line), "--confirm", line.split()[0], code=65, says="could reach every key")
        for line in "del '' --prefix", "del --from-key ''", "del '' z", "role grant-permission r read '' --prefix":
            cluster.tool(*shlex.split(line), code=64, says="all-keys")
        cluster.tool("put", "a", code=64, says="standard input is empty")
        cluster.tool("del", "a", "--prefix", code=3, says="--confirm delete")
        cluster.tool("--dry-run", "del", "a")
        cluster.tool("do", "get", "prefix=")
        cluster.tool("do", "export", "prefix=", "to=all.json")
        assert cluster.revision() == before and "perm" not in cluster.read("role", "get", "r")
        cluster.tool("do", "delete", "all-keys=true", "--confirm", "delete")
        assert not cluster.ctl("get", "a")
        cluster.tool("do", "restore-keys", "all-keys=true", f"revision={before}")
        assert cluster.ctl("get", "a") == b"a\n1\n"
        cluster.ctl("del", "a")
        cluster.tool("do", "restore-keys", "prefix=", f"revision={before}", says="selects every key")
        assert cluster.ctl("get", "a") == b"a\n1\n"


def watch():
    with Cluster(3) as cluster:
        process, output = cluster.follow(TOOL, "watch", "k", "--rev=1")

        def write():
            eventually("a write succeeds", lambda: not cluster.run(ETCDCTL, "put", "k", "v").returncode)
            expected = b"PUT\nk\nv\n" * cluster.read("get", "k")["kvs"][0]["version"]
            eventually(
                "the watch has each write once", lambda: output.read_bytes() == expected or process.poll() is not None
            )
            assert process.poll() is None, output.with_suffix(".errors").read_text()

        def restart(*numbers, meanwhile=lambda: None):
            for number in numbers:
                kill(cluster.members[number])
            meanwhile()
            for number in numbers:
                cluster.start(number)
            cluster.wait()

        write()
        restart(0, meanwhile=write)
        _, alone = cluster.follow(TOOL, "watch", "k", "--rev=1", "--endpoints", cluster.urls[0])
        eventually("the second watch has begun", alone.read_bytes)
        restart(
            1, 2, meanwhile=lambda: eventually("it warns of the lost leader", alone.with_suffix(".errors").read_text)
        )
        write()
        eventually("it goes on", lambda: alone.read_bytes() == output.read_bytes())
        process.send_signal(signal.SIGSTOP)
        restart(0, 1, 2)
        for _ in range(3):
            cluster.ctl("put", "k", "missed")
        cluster.ctl("compaction", str(oldest := cluster.revision()))
        eventually(
            "each member has compacted",
            lambda: all(
                cluster.run(TOOL, "get", "k", f"--rev={oldest - 1}", "--endpoints", url).returncode == 1
                for url in cluster.urls
            ),
        )
        process.send_signal(signal.SIGCONT)
        assert process.wait(200) == 1 and "may miss events" in output.with_suffix(".errors").read_text()
        _, output = cluster.follow(TOOL, "watch", "k", f"--rev={oldest}")
        eventually("the oldest revision is shown", lambda: output.read_bytes() == b"PUT\nk\nmissed\n")


def members():
    with Cluster(3) as cluster:
        listed = cluster.read("member", "list")["members"]
        ids = {one["name"]: f"{one['ID']:x}" for one in listed}
        assert json.loads(cluster.tool("member", "list", "-w", "json"))["members"] == listed
        for line in (
            "status",
            "endpoint --cluster health",
            "-w table endpoint status --cluster",
            "endpoint hashkv",
            "member list -wtable",
        ):
            cluster.tool("--endpoints", cluster.urls[0], "--command-timeout=30s", *line.split(), "-v", says="m2")
        assert cluster.tool("alarm", "list") == b""
        cluster.tool("alarm", "disarm")
        cluster.tool("member", "update", ids["m0"], "--peer-urls", cluster.peers["m0"], "-v", says="already has")
        promoted = cluster.run(TOOL, "member", "promote", ids["m0"])
        assert promoted.returncode == 0 and b"forever" not in promoted.stderr, promoted
        cluster.tool("move-leader", ids["m1"], "even-if-worse=true")
        status = json.loads(cluster.tool("endpoint", "status", "--write-out=json"))[1]["Status"]
        assert f"{status['leader']:x}" == ids["m1"]
        cluster.ctl("put", "a", "1")
        cluster.tool("compact", "2", "--physical", "--confirm", "compact")
        cluster.tool("get", "a", "--rev=1", code=1, says="compacted")

        def files():
            return [(cluster.folder / name / "member/snap/db").stat().st_ino for name in cluster.peers]

        before = files()
        cluster.tool("--endpoints", cluster.urls[0], "defrag", "min-reclaim=0B", "--verbose", says="1 of 3 members")
        assert [old != new for old, new in zip(before, files(), strict=True)] == [True, False, False]
        cluster.tool(
            "--endpoints", cluster.urls[0], "defrag", "--cluster", "min-reclaim=0B", "--dry-run", says="m2 unavailable"
        )
        cluster.tool("member", "remove", ids["m2"], "--confirm", "member-remove", code=3, says="even-if-healthy")
        shown = cluster.tool(
            "member", "add", "m3", f"--peer-urls=http://127.0.0.1:{free_port()}", says="begins as a learner"
        )
        learner = eventually(
            "it is listed", lambda: [one for one in cluster.read("member", "list")["members"] if one.get("isLearner")]
        )
        new = f"{learner[0]['ID']:x}"
        assert new.encode() in shown and b"m3=http" in shown, shown
        cluster.tool("member", "remove", new, "--confirm", "member-remove")


def shortcuts():
    """Built-in playbooks by their names, and snapshots without one."""
    with Cluster() as cluster:
        for _ in range(3):
            cluster.tool("snapshot", "save", "backup/", "--keep", "2", "compress=true")
        assert len(list(cluster.folder.glob("backup/etcd-*Z.db.zst"))) == 2
        cluster.tool(
            "plan", "backup", "--set", "folder=new", "--out", "saved", says="Using the built-in playbook backup"
        )
        cluster.tool("run", "saved")
        assert len(list(cluster.folder.glob("new/*.db"))) == 1
        cluster.tool("history", "--until", "2020-01-01", says="None of the runs here matches")
        cluster.ctl("put", "a", "1")
        cluster.tool("run", "health-check", "--set", "voters=1", "--max-duration", "1ms", code=4)
        resumed = cluster.run(TOOL, "resume")
        assert resumed.returncode == 0 and b"no longer exists" not in resumed.stderr, resumed
        for name, says in ("health-check.yaml", "not your file"), ("health-check", "Plan of mine"):
            (cluster.folder / name).write_text("version: 2\nname: mine\nsteps: [{action: status}]\n")
            cluster.tool("plan", "--offline", "health-check", says=says)


TRIALS = {
    trial.__name__: trial
    for trial in (
        keys, empty, watch, members, shortcuts, single, unlocked, lease_errors, twins, scripts, access, certificates,
        room, year, lifetimes,
        two_histories, history_beside_snapshot, adopted_history, denied_snapshot, replaced_members, unlisted_members,
        marked_twins, side_by_side, continued_encryption, plain_on_purpose,
        former_members, undated_before_restore, record_in_bucket, file_of_either_context, only_history, orphaned_record,
        encryption, leases_hide_nothing, late_losses, new_identity, reading, built_in_backup, newest_age,
        matrix, calm_nights, closing_look, alerts_without_a_look, advice_under_corruption, silent_learner,
        command_after_deletion, heartbeat, long_leases, pasted_contexts, majority_writes, lost_responses, brief_absence,
        space_beside_dead_member,
        missing_quota,
        runs, backups, advice, pods, other_causes, positions, one_cluster, inputs, contexts, silence, handover, risks,
        wrappers, wrapper_connections, shims, any_format, failed_read, passwords, lock_waits,
        careless, remaining_alarm, outlived_corruption, living_leases, pasting, retention, forgotten_peers,
        late_cluster, writing_webhook, overlaps, transfers, unread_leases, open_snapshot, running_compaction, one_pass,
        small_gain, urgent_snapshot, endless_snapshot, short_lease, unread_metrics,
        application_leases, hidden_leases, only_leader, raft_snapshot, dead_cluster, short_lived_peers, only_peers,
        lost_writes, minority_ahead, revisions, situations, culprits, missing_user, damaged_founder, only_member,
        sides, chosen_minority, jobs_on_sides, other_hash, silent_authority, lost_log, long_history, no_new_client,
        mirror_within_a_side, moved_mirror,
        dangers, damaged_snapshot, regenerated_authority, restored_authority, namesake_authorities,
        built_in_refusals, override_routes, kubernetes_advice, whole_names, unknown_leader, dead_fourth_member,
        slow_refusals, unknown_alarms, leaked_connections,
        pasted_flags, new_releases, removed_leader, failed_handover,
        repeated_losses, lasting_loss, unrecorded_retention, majority_reads, added_keys, only_added_keys,
        second_restore,
        rehearsal_verdicts, rehearsal_retention, unusable_state, stored_rehearsals, existing_access, access_limits,
        side_faults, unasked_snapshots, after_a_failed_snapshot, after_a_failed_context, unit_attempts, untold_news,
        urls_and_variables, shared_full_disk, hanging_places, mistyped_folders, doomed_prompts, slow_snapshots,
        stale_sources, called_webhooks, empty_variables, variables_of_programs, running_step, markdown_outputs,
        typed_access, messages_in_json, reused_plan, quiet_runs, flags_of_runs,
        long_lists, key_history, journal_progress, listing_progress, plan_progress, template_progress,
        corrected_secret, quiet_look_ahead,
    )
}
for chosen in sys.argv[1:2] or TRIALS:
    TRIALS[chosen](*map(int, sys.argv[2:]))
    print(f"{chosen}: passed")
