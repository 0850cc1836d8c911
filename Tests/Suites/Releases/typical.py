"""Jobs that operators have, and that no page shows. What a script writes to a .txt file is compared exactly."""

import json
from collections.abc import Iterator
from dataclasses import replace

from jobs import Job, Scene
from scenes import BACKUP, CONTEXTS, SAVE, USERS

RUN = "etcd-playbook run job.yaml"
SAVE_PLAN, RUN_PLAN = "etcd-playbook plan job.yaml --out job.plan", "etcd-playbook run job.plan --confirm job"
MANY_KEYS = [{"key": f"/new/{number:05}", "value": "v"} for number in range(5000)]


def playbook(*steps: str, head: str = "") -> dict[str, str]:
    """The file job.yaml."""
    return {"job.yaml": f"version: 1\nname: job\n{head}\nsteps:\n" + "".join(f"  - {step}\n" for step in steps)}


def one(*steps: str, head: str = "", before: str = "") -> Scene:
    """One member, and a playbook."""
    return Scene(members=1, files=playbook(*steps, head=head), before=before)


def reviewed(*steps: str, before: str = "", since: str = "") -> Scene:
    """A playbook of version 2 whose plan the earlier release has saved, and what has happened since."""
    files = {"job.yaml": playbook(*steps)["job.yaml"].replace("version: 1", "version: 2")}
    return Scene(members=1, files=files, before=f"{before}\n{SAVE_PLAN}\n{since}")


# Loops over records: of an action, of a call with a loop of its own, and of records that have no field `name`.
RECORDS = """version: 2
name: job
inputs:
  tenants:
    type: list
    of: {name: string, quota: {type: integer, default: 100}, reads: {type: list, of: string, default: []}}
    default: [{name: orders}, {name: reports, quota: 5, reads: [orders, billing]}, {name: billing}]
steps:
  - for-each: ${{ inputs.tenants }}
    action: put
    with: {key: "/quotas/${{ item.name }}", value: "${{ item.quota }}", always: true}
  - for-each: ${{ inputs.tenants }}
    include: tenant.yaml
    with: {name: "${{ item.name }}", reads: "${{ item.reads }}"}
  - for-each: [{folder: old, key: a}, {folder: old, key: b}]
    action: delete
    with: {key: "/${{ item.folder }}/${{ item.key }}"}
  - include: built-in:backup
    with: {folder: backups}
"""
TENANT = """version: 2
name: tenant
inputs: {name: {type: string}, reads: {type: list, of: string}}
steps:
  - {id: began, action: put, with: {key: "/began/${{ inputs.name }}", value: "yes", always: true}}
  - {when: len(inputs.reads) > 0, action: watch, with: {key: /ack, from-revision: 1}, timeout: 5m}
  - for-each: ${{ inputs.reads }}
    action: put
    with: {key: "/reads/${{ inputs.name }}/${{ item }}", value: "yes", always: true}
"""
ACKNOWLEDGE = "etcdctl put /ack yes"
KILL_IN_SECOND_CALL = f"await is_watching\ninterrupt KILL\n{ACKNOWLEDGE}"
# A write that is repeated raises the version of its key.
VERSIONS = "etcdctl get --prefix / -w fields | grep -E '\"(Key|Version)\"' >versions.txt"


def records(before: str) -> Scene:
    """The playbook with loops over records, and what the earlier release has done with it."""
    return Scene(members=1, files={"job.yaml": RECORDS, "tenant.yaml": TENANT}, before=before, after=VERSIONS)


# The title, the script, and the scene.
JOBS: list[tuple[str, str, Scene]] = [
    (
        "two named keys are deleted",
        f"{RUN} --yes",
        one("{action: delete, with: {key: /old/a}}", "{action: delete, with: {key: /old/b}}"),
    ),
    (
        "keys are deleted in a loop",
        f"{RUN} --confirm job",
        one('{for-each: [a, b], action: delete, with: {key: "/old/${{ item }}"}}'),
    ),
    (
        "a user and a role are deleted",
        f"{RUN} --confirm job",
        one("{action: user-delete, with: {user: shop}}", "{action: role-delete, with: {role: orders}}", before=USERS),
    ),
    (
        "the playbook names the cluster, and the environment has the login",
        f"unset ETCDCTL_ENDPOINTS\n{RUN}",
        Scene(
            members=1,
            login=True,
            files=playbook("{action: snapshot, with: {to: a.db}}", head="cluster: {endpoints: [http://10.0.0.1:2379]}"),
        ),
    ),
    (
        "an input whose default is empty exports all keys, but mirrors none",
        RUN,
        Scene(
            members=1,
            codes=(1,),
            other_cluster=True,
            files=playbook(
                '{action: export, with: {prefix: "${{ inputs.prefix }}", to: all.json}}',
                '{action: mirror, with: {from: {endpoints: ["http://10.0.9.1:2379"]}, prefix: "${{ inputs.prefix }}",'
                " to-prefix: /copy}}",
                head='inputs: {prefix: {type: string, default: ""}}',
            ),
        ),
    ),
    (
        "a defragmentation removes a deleted secret from the file",
        f"{RUN}\ngrep -c stored-by-mistake ../members/m1/member/snap/db >copies.txt",
        one(
            "{action: defragment, with: {allow-downtime: true}}",
            before='etcdctl put /secret "$(seq -f stored-by-mistake-%g 3000)"\netcdctl del /secret\n'
            "etcdctl compact --physical 4\nfor n in 1 2 3; do etcdctl put /later $n; " + SAVE + "; done",
        ),
    ),
    (
        "the plan of a plain defragmentation is run after the upgrade",
        "etcd-playbook run job.plan",
        Scene(
            fragmented=False,
            files=playbook("{action: defragment}"),
            before="etcd-playbook plan job.yaml --out job.plan",
        ),
    ),
    (
        "an import writes in the order of its file",
        # The revisions of the keys never go down.
        f"{RUN}\netcdctl get --prefix /new/ -w fields | grep ModRevision | sort -c -k 3n\n"
        "echo $? >unordered.txt\netcdctl del --prefix /new/",
        Scene(members=1, files=playbook("{action: import, with: {from: k.json}}") | {"k.json": json.dumps(MANY_KEYS)}),
    ),
    (
        "a message mentions people and has a link",
        RUN,
        one('{action: notify, with: {url: "https://chat.example.com/h", message: "<!here> & <@U1>: <#C1|ops>"}}'),
    ),
    (
        "a program reads the events",
        f"{RUN} --events run.events &\nawait grep asked run.events\n"
        "etcdctl member add m2 --learner --peer-urls http://10.0.0.2:2380\nwait",
        one(
            "{action: put, with: {key: /a, value: b}}",
            "{action: pause, with: {message: add m2, until: len(cluster.members) == 2, interval: 200ms}}",
        ),
    ),
    (
        "a failed step is rescued, and reported",
        f"{RUN} --report json=run.json --report prometheus=run.prom",
        Scene(
            members=1,
            codes=(1,),
            files=playbook(
                "{block: [{action: assert, with: {that: [len(cluster.members) == 2]}}],"
                " rescue: [{action: put, with: {key: /rescued, value: v}}]}"
            ),
        ),
    ),
    (
        "a deletion without confirmation is refused",
        RUN,
        Scene(members=1, codes=(3,), files=playbook("{action: delete, with: {prefix: /orders/}}")),
    ),
    (
        "a backup is taken while a member is down",
        "etcd-playbook run playbooks/backup.yaml",
        Scene(down=(3,)),
    ),
    (
        "two contexts are backed up with one command",
        "ETCDCTL_USER= ETCDCTL_PASSWORD= ETCDCTL_CACERT= etcd-playbook run backup.yaml --context staging,production",
        CONTEXTS,
    ),
    ("a monitor sees that a member is down", "etcd-playbook health", Scene(down=(3,), codes=(1,))),
    (
        "old backups are deleted after the upgrade",
        "etcd-playbook run playbooks/backup.yaml --set keep=2",
        Scene(members=1, before="for night in 1 2 3; do etcd-playbook run playbooks/backup.yaml; sleep 1; done"),
    ),
    (
        "an export of the earlier release is imported",
        RUN,
        Scene(
            members=1,
            files=playbook("{action: import, with: {from: keys.json}}")
            | {"export.yaml": playbook("{action: export, with: {prefix: /, to: keys.json}}")["job.yaml"]},
            before="etcd-playbook run export.yaml\netcdctl del --prefix /",
        ),
    ),
    (
        "the lock of a killed run is broken",
        "etcd-playbook lock show\netcd-playbook lock break $(ls $XDG_STATE_HOME/*/runs | sed s/.jsonl//)",
        one(
            "{action: put, with: {key: /began, value: v}}",
            "{action: watch, with: {key: /never}, timeout: 10m}",
            head="lock: {ttl: 10m}",
            before=f"{RUN} &\nawait is_watching\ninterrupt KILL",
        ),
    ),
    (
        "a folder is verified while etcdctl writes the next backup",
        "etcd-playbook snapshot verify backups",
        Scene(members=1, before=BACKUP + "head -c 5000 backup.db >backups/next.db.part"),
    ),
    (
        "the only member of a control plane must not be defragmented",
        "etcd-playbook run /usr/share/etcd-playbook/playbooks/kubeadm-weekly.yaml --set endpoints=https://10.0.0.1:2379"
        " --set voters=1 --set min_reclaim=0B --set allow_downtime=false",
        Scene(members=1, tls=True, codes=(3, 4)),
    ),
    (
        "a member of Kubernetes is restored with a token",
        "etcd-playbook snapshot restore backup.db --name m1 --data-dir restored --initial-cluster-token again"
        " --initial-cluster m1=http://10.0.0.1:2380,m2=http://10.0.0.2:2380,m3=http://10.0.0.3:2380",
        Scene(before="etcdctl put /registry/namespaces/default k8s\netcdctl put compact_rev_key 1" + BACKUP),
    ),
    (
        "a saved plan with loops over records is run",
        RUN_PLAN,
        records(f"{ACKNOWLEDGE}\n{SAVE_PLAN}\nrm job.yaml tenant.yaml"),
    ),
    (
        "a killed run with loops over records is resumed",
        "etcd-playbook resume --confirm job",
        records(f"{RUN} --confirm job &\n{KILL_IN_SECOND_CALL}"),
    ),
    (
        "a killed run of a saved plan with loops over records is resumed",
        "etcd-playbook resume --confirm job",
        # The items that were done before the kill are not judged again.
        records(f"{SAVE_PLAN}\n{RUN_PLAN} &\n{KILL_IN_SECOND_CALL}\netcdctl del /quotas/orders"),
    ),
    (
        "a saved plan is refused if a loop over records would leave out a reviewed key",
        f"{RUN_PLAN} &\nawait is_watching\netcdctl del /sessions/1\n{ACKNOWLEDGE}\nwait",
        replace(
            reviewed(
                "{action: watch, with: {key: /ack}, timeout: 5m}",
                "{for-each: [{name: config, site: eu}, {name: sessions, site: us}], action: mirror,"
                ' with: {prefix: "/${{ item.name }}/", to-prefix: "/copy/${{ item.site }}/"}}',
            ),
            codes=(4,),
        ),
    ),
    (
        "a deleted user cannot write",
        f"{RUN} --confirm job",
        Scene(
            members=1,
            login=True,
            files=playbook(
                "{action: user-add, with: {user: shop, password: {env: ETCD_SHOP_PASSWORD}}}",
                "{action: user-delete, with: {user: shop}}",
                "{action: put, with: {key: /a, value: b}, expect-error: {class: denied},"
                " as: {username: shop, password: {env: ETCD_SHOP_PASSWORD}}}",
            ),
        ),
    ),
    (
        "a saved plan deletes the acknowledgement that it has awaited",
        f"{RUN_PLAN} &\nawait is_watching\netcdctl put /ack yes\nwait",
        reviewed("{action: watch, with: {key: /ack}, timeout: 5m}", "{action: delete, with: {key: /ack}}"),
    ),
    (
        "a resumed plan deletes its own flag",
        "etcd-playbook resume --confirm job",
        reviewed(
            '{action: put, with: {key: /flag, value: "${{ run.id }}"}}',
            "{action: watch, with: {key: /ack, from-revision: 1}, timeout: 5m}",
            "{action: delete, with: {key: /flag}}",
            since=f"{RUN_PLAN} &\nawait is_watching\ninterrupt\netcdctl put /ack yes",
        ),
    ),
    (
        "the deploy job gets only the plan",
        f"{SAVE_PLAN}\nrm job.yaml\n{RUN_PLAN}\nrm job.plan",
        reviewed(
            "{action: txn, with: {if: [{key: /live, value: {eq: blue}}], then: [{put: {key: /live, value: green}}]}}",
            before="etcdctl put /live blue",
        ),
    ),
    (
        "a subdirectory has the pipeline of another tool",
        "etcd-playbook validate tree --format text",
        Scene(
            members=0,
            files={
                "tree/job.yaml": playbook("{action: status}")["job.yaml"],
                "tree/ci/build.yaml": playbook("{name: build, run: make}")["job.yaml"],
            },
        ),
    ),
]


def typical_jobs() -> Iterator[Job]:
    """The jobs, with the kind in their titles."""
    for title, script, scene in JOBS:
        yield Job(f"typical: {title}", script, scene)
