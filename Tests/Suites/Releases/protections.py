"""Situations in which a release has raised an alarm, refused a harmful job, or kept a value out of its output."""

from collections.abc import Iterator
from dataclasses import replace

from jobs import Job, Scene
from scenes import BACKUP, SAVE
from typical import RUN, RUN_PLAN, one, playbook, reviewed

ALL_REPORTS = "--format text --report json=r.json --report html=r.html --report markdown=r.md --report junit=r.xml"
PUT = "{action: put, with: {key: /config/mode, value: amber}}"
SAVED_PLAN = "etcd-playbook plan job.yaml --out job.plan\netcd-playbook run job.plan"
KUBERNETES = "etcdctl put /registry/namespaces/default k8s\netcdctl put compact_rev_key 1"


def fails(code: int, scene: Scene) -> Scene:
    """The same scene, in which the job must end with this exit code."""
    return replace(scene, codes=(code,))


def dated(days: int) -> str:
    """A script that saves a backup to the folder nightly, as if it had done so some days ago."""
    stamp = f"$(date -u -d '{days} days ago' +%Y%m%dT%H%M%SZ)"
    return f"{SAVE}\ntouch -d '{days} days ago' backup.db\nmkdir -p nightly\nmv backup.db nightly/etcd-{stamp}.db\n"


# The title, the script, and the scene.
JOBS: list[tuple[str, str, Scene]] = [
    (
        "the daily backups stopped a month ago",
        "etcd-playbook rehearse job.yaml --snapshot nightly --quiet",
        fails(1, one("{action: check-health}", before=dated(32) + dated(31) + dated(30))),
    ),
    (
        "the shipped rehearsal gets an old backup",
        "etcd-playbook rehearse /usr/share/etcd-playbook/playbooks/rehearse-backup.yaml --snapshot nightly",
        Scene(members=1, codes=(1,), before=dated(5) + dated(4) + dated(3)),
    ),
    (
        "the newest backup has lost most keys",
        "etcd-playbook rehearse job.yaml --snapshot nightly",
        fails(1, one("{action: check-health}", before=dated(1) + "etcdctl del --prefix /\n" + dated(0))),
    ),
    (
        "a backup is cut off",
        "etcd-playbook snapshot verify cut.part",
        Scene(members=1, codes=(1,), before=f"{SAVE}\nhead -c 17000 backup.db >cut.part"),
    ),
    (
        "a restore would replace a data directory",
        "etcd-playbook snapshot restore backup.db --data-dir used",
        Scene(members=1, codes=(3, 73), before=f"{SAVE}\nmkdir -p used/member\necho kept >used/member/kept.txt"),
    ),
    (
        "one member of Kubernetes is restored without a token",
        "etcd-playbook snapshot restore backup.db --name m1 --data-dir restored",
        Scene(codes=(3,), fragmented=False, before=KUBERNETES + BACKUP),
    ),
    (
        "a backup would replace a file",
        RUN,
        replace(one("{action: snapshot, with: {to: kept.txt}}", before="echo kept >kept.txt"), codes=(1, 3, 73)),
    ),
    (
        "a defragmentation would cost the quorum",
        RUN,
        Scene(down=(3,), codes=(3,), files=playbook("{action: defragment, with: {min-reclaim: 0B}}")),
    ),
    (
        "a working member is removed while another one is down",
        f"{RUN} --confirm job",
        Scene(down=(3,), fragmented=False, codes=(3,), files=playbook("{action: member-remove, with: {member: m2}}")),
    ),
    (
        "a nightly check finds a member down",
        RUN,
        Scene(down=(3,), fragmented=False, codes=(1,), files=playbook("{action: check-health}")),
    ),
    (
        "the playbook is edited after its plan was saved",
        "etcd-playbook run job.plan",
        fails(3, one(PUT, before="etcd-playbook plan job.yaml --out job.plan\nsed -i s/amber/red/ job.yaml")),
    ),
    (
        "a wrong prefix is corrected before resume",
        "etcd-playbook resume",
        fails(
            3,
            one(
                PUT,
                "{action: watch, with: {key: /never}, timeout: 300ms}",
                "{action: delete, with: {prefix: /orders/}}",
                before=f"{RUN} --confirm job || true\nsed -i s,/orders/,/old/, job.yaml",
            ),
        ),
    ),
    (
        "a playbook is rendered with a password as a value",
        f"etcd-playbook plan job.yaml {ALL_REPORTS}\n{RUN} {ALL_REPORTS}",
        replace(one("{action: put, with: {key: /db/password, value: rendered-4711}}"), secrets=("rendered-4711",)),
    ),
    (
        "a saved plan hides a password that is a value",
        SAVED_PLAN,
        replace(one("{action: put, with: {key: /db/password, value: rendered-4711}}"), secrets=("rendered-4711",)),
    ),
    (
        "a saved plan hides the URL of a webhook",
        SAVED_PLAN,
        replace(
            one('{action: notify, with: {url: "https://chat.example.com/hook-4711", message: done}}'),
            secrets=("hook-4711",),
        ),
    ),
    (
        "values of the cluster are read, replaced and deleted",
        f"etcd-playbook plan job.yaml {ALL_REPORTS}\n{RUN} {ALL_REPORTS} --events run.events",
        replace(
            one(
                "{action: get, with: {key: /db/a}}",
                "{action: put, with: {key: /db/a, value: other}}",
                "{action: delete, with: {key: /db/b}}",
                before="etcdctl put /db/a stored-4711\netcdctl put /db/b stored-4711",
            ),
            secrets=("stored-4711",),
        ),
    ),
    (
        "a login is refused",
        f"ETCDCTL_PASSWORD=mistyped-4711 {RUN} {ALL_REPORTS}",
        replace(one(PUT), login=True, codes=(77,), secrets=("mistyped-4711",)),
    ),
    (
        "repaired: the source of a saved mirror is emptied",
        f"{RUN_PLAN} --format text",
        fails(
            3,
            reviewed(
                "{action: mirror, with: {prefix: /old/, to-prefix: /new/}}", PUT, since="etcdctl del --prefix /old/"
            ),
        ),
    ),
    (
        "repaired: somebody else creates the planned user",
        f"{RUN_PLAN} --format text",
        fails(
            3,
            reviewed(
                "{action: user-add, with: {user: ops, password: {env: ETCD_APP_PASSWORD}}}",
                "{action: user-grant-role, with: {user: ops, role: root}}",
                since="etcdctl user add ops:theirs",
            ),
        ),
    ),
    (
        "repaired: a cleanup breaks the check after its defragmentation",
        f"{RUN} --confirm job --format text",
        fails(
            1,
            one(
                "{action: delete, with: {prefix: /o}}",
                "{action: defragment, with: {allow-downtime: true, min-reclaim: 0B}}",
                "{id: kept, action: get, with: {prefix: /orders/}}",
                "{action: assert, with: {that: [steps.kept.outputs.count > 0]}}",
            ),
        ),
    ),
    (
        "repaired: the only certificate user of Kubernetes is deleted",
        f"{RUN} --format text",
        Scene(
            members=1,
            login=True,
            codes=(3,),
            files=playbook("{action: user-delete, with: {user: client}}"),
            before=f"{KUBERNETES}\netcdctl user add client --no-password\netcdctl user grant-role client root",
        ),
    ),
]


def protecting_jobs() -> Iterator[Job]:
    """The jobs, with the kind in their titles."""
    for title, script, scene in JOBS:
        yield Job(f"protection: {title}", script, scene)
