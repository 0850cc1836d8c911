"""The scene of each documented job, or the reason why it cannot be run.

The first pattern that is found in a job's title applies. A job without one gets three healthy members with some keys,
and fails the test if the earlier release cannot do it there. A pattern that applies to no job fails the test, too.
"""

from dataclasses import replace

from cluster import ROOT_PASSWORD
from jobs import PUBLIC_KEY, LeftOut, Scene

SAVE = "ETCDCTL_ENDPOINTS=10.0.0.1:2379 etcdctl snapshot save backup.db"
BACKUP = f"""
{SAVE}
mkdir -p backups /var/backups/etcd
cp backup.db backups/etcd.db
cp backup.db /var/backups/etcd/etcd-20261224T023000Z.db
etcdctl del /config/mode
"""
DATA_FOLDER = """
mkdir -p /var/lib/etcd
cp -r ../members/m1/member /var/lib/etcd
"""
SECRET = "/registry/secrets/shop/database"
DELETED_SECRET = f"""
etcdctl put /registry/namespaces/shop encrypted
etcdctl put {SECRET} encrypted
{BACKUP}
etcdctl del --prefix /registry/
"""
FOLLOWED = f"""
etcd-playbook follow --to s3://backups/etcd/prod --encrypt-for "$PUBLIC_KEY" --interval 1s &
await has_snapshot s3://backups/etcd/prod
etcdctl put {SECRET} encrypted
etcdctl del {SECRET}
await has_deletion s3://backups/etcd/prod {SECRET}
interrupt
"""
FINISHED_RUN = "etcd-playbook run playbooks/backup.yaml"
WAITING = """version: 1
name: waiting
steps:
  - {action: put, with: {key: /began, value: "yes", always: true}}
  - {action: watch, with: {key: /continue, value: "yes", from-revision: 1}, timeout: 10m}
  - {action: put, with: {key: /ended, value: "yes", always: true}}
"""
# With `run.stamp`, the backups of two clusters get the same name if they are taken within a second.
BACKUP_OF_EACH = """version: 1
name: backup
inputs: {folder: {type: path, default: backups}}
steps: [{action: snapshot, with: {to: "${{ inputs.folder }}/${{ run.id }}.db"}}]
"""
INTERRUPTED_RUN = """
etcd-playbook run waiting.yaml &
await is_watching
interrupt
etcdctl put /continue yes
"""
USERS = """
etcdctl role add orders
etcdctl role grant-permission orders --prefix read /orders/
etcdctl user add shop:earlier
etcdctl user grant-role shop orders
"""
ROTATION = """
etcdctl user add shop-a:$ETCD_SHOP_PASSWORD
etcdctl user add shop-b:earlier
"""
V2_KEYS = """python3 -c 'import urllib.request as r
r.urlopen(r.Request("http://10.0.0.1:2379/v2/keys/shop/mode", b"value=blue", method="PUT"))'"""
ROOT = "etcdctl user add root:$ETCD_ROOT_PASSWORD\netcdctl user grant-role root root"
LEASES = """python3 -c 'import urllib.request as r
for id in 0x694d71ddacfda227, 0x694d71ddacfda228:
    r.urlopen("http://10.0.0.1:2379/v3/lease/grant", b"{\\"ID\\": \\"%d\\", \\"TTL\\": 3600}" % id)'"""
NEW_M4 = "--set name=m4 --set peer_url=http://10.0.0.4:2380"

# A continuous backup in a folder, with revisions 3 and 4.
FOLLOWED_FOLDER = f"""
etcd-playbook follow --to /var/backups/etcd --interval 1s &
await has_snapshot /var/backups/etcd
etcdctl put {SECRET} encrypted
etcdctl del --prefix /config/
await has_deletion /var/backups/etcd /config/mode
interrupt
"""
IN_BUCKET = """
etcd-playbook snapshot save s3://backups/etcd.db
etcd-playbook snapshot save s3://backups/nightly/etcd.db
etcd-playbook snapshot save s3://backups/etcd.db.age encrypt-for="$PUBLIC_KEY"
"""
RECORDED = "etcd-playbook do record-state to=states/production.yaml prefixes=/config/"
STOPPED_MEMBER = """ETCD_NAME=m3
ETCD_DATA_DIR=../members/m3
ETCD_INITIAL_ADVERTISE_PEER_URLS=http://10.0.0.3:2380
ETCD_LISTEN_PEER_URLS=http://10.0.0.3:2380
ETCD_LISTEN_CLIENT_URLS=http://10.0.0.3:2379
"""
LOGS = """
cp "$TESTS/Cluster/DiagnosisTests/Logs/crowded-host.log.gz" night.log.gz
for member in m1 m2 m3; do gzip -dc night.log.gz | grep " $member etcd" >$member.log; done
gzip m3.log
"""
# A listing counts the files of a follower. Their number depends on its timing, so both runs list a stored place.
STORED_PLACE = 'cp -r "$TESTS/StoredFiles/version-4/place" /var/backups/etcd'
DELETED_ROUTE = f"etcdctl put /apisix/routes/checkout upstream\n{SAVE}\netcdctl del /apisix/routes/checkout"
DELETED_APP = "etcdctl put /app/limit 10\netcdctl put /app/mode green\netcdctl del --prefix /app/"
AS_ROOT = "ETCDCTL_USER=root ETCDCTL_PASSWORD=$ETCD_ROOT_PASSWORD"

# The team's playbooks/deploy.yaml needs this file, also in a job that only validates the folder.
TEMPLATE = {"templates/database.json": '{"host": "db-${{ run.context }}", "password": "${{ secrets.database }}"}\n'}

OFFLINE = Scene(members=0, files=TEMPLATE)
ONE = Scene(members=1)
CONTEXTS = Scene(
    tls=True,
    login=True,
    other_cluster=True,
    files={".config/etcd-playbook/archive.yaml": "endpoints: [10.0.0.1:2379]\n", "backup.yaml": BACKUP_OF_EACH},
    replace={"etcd-playbook ": "ETCDCTL_USER= ETCDCTL_PASSWORD= ETCDCTL_CACERT= etcd-playbook ", "prod-*": "prod*"},
)
# The files of the team's repository that its guide does not show.
TEAM = Scene(
    members=1,
    other_cluster=True,
    files={
        **TEMPLATE,
        ".config/etcd-playbook/contexts.yaml": """contexts:
  staging: {endpoints: ["http://10.0.9.1:2379"], username: root, password: {env: ETCD_ROOT_PASSWORD}}
  production: {endpoints: ["http://10.0.0.1:2379"], username: root, password: {env: ETCD_ROOT_PASSWORD}}
""",
        "env/common.yaml": "keep: 30\n",
        "env/staging.yaml": "tenants: [{name: orders}]\n",
        "config/base/app.yaml": "/config: {mode: blue, limit: 10}\n",
        "config/staging/app.yaml": "/config: {mode: red}\n",
        "config/production/app.yaml": "/config: {limit: 5000}\n",
        "secrets/staging/root": ROOT_PASSWORD,
        "secrets/staging/database.password": "staging-database-password",
        "secrets/production/database.password": "production-database-password",
        "secrets/staging/orders": "orders-password",
        "secrets/production/root": ROOT_PASSWORD,
        "secrets/production/orders": "orders-password",
        "secrets/production/reports": "reports-password",
    },
    before="mkdir plans",
    secrets=("staging-database-password", "production-database-password"),
)
RESTARTS = LeftOut("it waits until an operator has restarted each member with another release or certificate")

SCENES: dict[str, Scene | LeftOut] = {
    # What cannot be run.
    r"(upgrade|downgrade|replace-ca)\.yaml|init (upgrade|downgrade|replace-ca)$|run (upgrade|replace-ca) ": RESTARTS,
    r"check-control-plane": LeftOut("it waits for the writes of a Kubernetes control plane"),
    r"etcd-playbook sandbox": LeftOut("it runs until Ctrl-C, and prints only text for people"),
    r"--context this-node|--kubernetes": LeftOut("it reads the files of a Kubernetes node"),
    r"action: downgrade": LeftOut("etcd 3.5 begins a downgrade only on its newest patch releases"),
    r"`etcd-playbook etcdctl( put| …)?`": LeftOut("the sentence names the command, and no key"),
    r"members.md: `etcd-playbook diff`": LeftOut("the sentence names the subcommand, and no backup"),
    r"etcd-playbook diagnose( --for 5m.*| --statefulset \S+)?`": LeftOut(
        "its findings depend on the load of the machine"
    ),
    r"lock break 2026": LeftOut("the ID is that of a lock; a typical job breaks one"),
    r"action: restart with: where": RESTARTS,
    r"do restart (member-timeout=\S+ )?-- ssh|action: restart with: command": LeftOut(
        "it logs in to the members' hosts; CommandTests restart members with a command"
    ),
    r"(do restart|do rebuild.*|replace-member(.yaml)?) --statefulset": LeftOut(
        "it needs a kubelet; the trials on pods run it"
    ),
    r"snapshot fetch": LeftOut("it needs a kubelet; the tests of the chart run it"),
    r"--forward 'ssh": Scene(
        tls=True,
        replace={
            "-S none -o ServerAliveInterval=5 ": "",
            "ssh -N -L {local}:{host}:{port} bastion": "socat TCP-LISTEN:{local},bind=localhost,fork TCP:{host}:{port}",
        },
    ),
    # Rebuilds. host/ssh stands in for the hosts.
    r"do rebuild gone=m2,m3 initial-cluster": Scene(
        fragmented=False, before=SAVE, down=(1, 2, 3), replace={" -- ": " --confirm rebuild -- "}
    ),
    r"do rebuild gone=|action: rebuild": Scene(
        fragmented=False,
        before=SAVE,
        down=(2, 3),
        consent="--allow-command --confirm example",
        replace={" -- ": " --confirm rebuild -- "},
    ),
    r"do rebuild from=backup.db --": Scene(
        fragmented=False,
        before=BACKUP,
        down=(1, 2, 3),
        replace={"etcd-playbook": "rm -r ../members/m?/member\netcd-playbook", " -- ": " --confirm rebuild -- "},
    ),
    r"do rebuild from=|rehearse rebuild": Scene(members=1, before=BACKUP, replace={" -- ": " --confirm rebuild -- "}),
    r"^(init rebuild|playbooks/rebuild)": Scene(
        members=1,
        before=BACKUP,
        inputs="--set from=backup.db --set go_back=true",
        consent="--allow-command --confirm rebuild",
    ),
    # Contexts, and the repository of a team.
    r"--context production run cleanup.yaml --context staging": replace(CONTEXTS, codes=(64,)),
    r"team.md: `etcd-playbook plan playbooks/deploy.yaml": TEAM,
    r"team.md: playbook deploy": replace(
        TEAM, inputs="--context production --inputs env/production.yaml", replace={"../": ""}
    ),
    r"language.md: playbook access": replace(TEAM, inputs="--context staging"),
    r"team.md: playbook 001-schema": ONE,
    r"language.md: playbook shop": Scene(members=1, environment={"DATABASE_PASSWORD": "database-password"}),
    r"playbook quotas": Scene(members=1, inputs="--set 'tenants=[{name: orders}, {name: reports, quota: 5}]'"),
    # Jobs that their pages show without the commands that prepare them.
    r"chart.md: `etcd-playbook snapshot verify": Scene(
        members=1,
        before="etcd-playbook snapshot save s3://etcd-backups/prod/kube-system/etcd-backup/etcd.db"
        ' encrypt-for="$PUBLIC_KEY"',
    ),
    r"undelete --prefix sandbox/": Scene(
        members=1,
        before=f"etcdctl put sandbox/1 kept\n{SAVE}\netcdctl del --prefix sandbox/",
        environment={"NEWEST": "backup.db"},
    ),
    r"del --prefix sandbox/": Scene(members=1, before="etcdctl put sandbox/1 deleted"),
    r"history --key": Scene(members=1, before="etcd-playbook put /shop/database primary"),
    r"apisix-user": Scene(members=1, environment={"APISIX_ETCD_PASSWORD": "app-password"}),
    r"/apisix/": Scene(members=1, before=DELETED_ROUTE),
    r"patroni": Scene(before="etcdctl put /service/main/leader pg1"),
    r"`etcd-playbook snapshot verify backup.db.age": Scene(
        members=1, before='etcd-playbook snapshot save backup.db.age encrypt-for="$PUBLIC_KEY"'
    ),
    r"`etcd-playbook rehearse \S+ --snapshot backups\b": Scene(
        members=1,
        before=f"{FINISHED_RUN} --set folder=$PWD/backups\ncp age.key rehearse-backup.yaml /etc/etcd-playbook/",
        replace={"/backup.yaml": "/rehearse-backup.yaml"},
    ),
    r"`etcd-playbook snapshot list s3://etcd-backups/": Scene(
        members=1, before="etcd-playbook snapshot save s3://etcd-backups/prod/today.db"
    ),
    r"snapshot list s3://backups/etcd/prod --max-age": Scene(
        members=1, before="etcd-playbook snapshot save s3://backups/etcd/prod/today.db"
    ),
    r"continuous-backup.md: `etcd-playbook snapshot list \S+`": Scene(members=0, before=STORED_PLACE),
    r"`etcd-playbook plan playbooks/`": Scene(
        members=1, before="rm playbooks/*\ncp backup.yaml users.yaml playbooks"
    ),
    r"do compact keep-revisions=1000`": Scene(
        members=1, before="etcdctl put /config/mode red", replace={"1000": "1 --confirm compact"}
    ),
    r"do export .*to=config.yaml": Scene(members=1, replace={"config.yaml": "exported.yaml"}),
    r"`etcd-playbook snapshot status`": Scene(
        members=1, before=SAVE + DATA_FOLDER, replace={"status": "status /var/lib/etcd"}
    ),
    r"restore .\$DATA-old": Scene(
        fragmented=False, before=f"{SAVE}\nmkdir -p /var/lib/etcd\ncp -r ../members/m1 /var/lib/etcd/default-old"
    ),
    r"undelete --prefix /app/ --incident 11": Scene(
        members=1,
        before="for key in limit mode; do etcdctl put /app/config/$key 1; done\n"
        "for job in 1 2 3; do etcdctl put /app/jobs/$job 1; etcdctl del /app/jobs/$job; done\n"
        "etcdctl del --prefix /app/",
        replace={"--incident": "--yes --incident"},
    ),
    r"etcd-playbook user add ann": Scene(
        members=1, before="etcdctl role add reports", replace={"NEW_PASSWORD": "ETCD_APP_PASSWORD"}
    ),
    r"undelete --prefix /config/ --revision": Scene(
        members=1, before="etcdctl del --prefix /config/", replace={"48212": "2 --yes"}
    ),
    r"diagnose --log": Scene(members=0, before=LOGS, codes=(1,)),
    r"do check-certificates": Scene(members=1, tls=True),
    r"context use NAME": Scene(members=0, replace={"NAME": "production"}),
    r"plan --offline": OFFLINE,
    r"plan --detailed-exitcode apply-config": Scene(members=1, codes=(2,)),
    r"plan users.yaml|playbook users$": ONE,
    r"; etcd-playbook do auth-list": Scene(members=1, replace={"etcd-playbook do": f"{AS_ROOT} etcd-playbook do"}),
    r"resume 20261121T030405Z": Scene(
        members=1, files={"waiting.yaml": WAITING}, before=INTERRUPTED_RUN, replace={"20261121T030405Z-8f3a": "20"}
    ),
    r"health .* --cacert ca.pem": Scene(members=1, tls=True, replace={"ca.pem": "/etc/etcd/ca.pem"}),
    r"commands.md: `etcd-playbook context show`": Scene(members=0, before="etcd-playbook context use production"),
    r"encrypt-for=.\$\(age-keygen -y age.key": Scene(members=1, replace={"$(age-keygen -y age.key)": PUBLIC_KEY}),
    r"m1=https://a:2380": Scene(
        before=BACKUP, replace={"//a:": "//10.0.0.1:", "//b:": "//10.0.0.2:", "//c:": "//10.0.0.3:"}
    ),
    r"commands.md: .*(export|changes|undelete|diff) .*s3://backups/etcd/prod": Scene(
        members=1,
        before=FOLLOWED.replace(' --encrypt-for "$PUBLIC_KEY"', ""),
        replace={"48212": "3", "undelete ": "undelete --yes "},
    ),
    r"replace-member .*--set name=m3": Scene(
        down=(3,), starts_added_members=True, replace={"--set name=m3 --set peer_url=https://10.0.0.3:2380": NEW_M4}
    ),
    r"rehearse weekly.yaml --down": Scene(codes=(3,)),
    r"diagnose .*--etcd-config": Scene(down=(3,), files={"/etc/default/etcd": STOPPED_MEMBER}, codes=(1,)),
    r"explain CAUSE": Scene(members=0, replace={"CAUSE": "slow-disk"}),
    r"--against one-down": Scene(before=f"{RECORDED}\nsed '0,/state: up/s//state: down/' states/* >one-down.yaml"),
    r"`etcd-playbook plan --against": Scene(before=RECORDED),
    r"`etcd-playbook run reviewed.plan`": Scene(members=1, before="etcd-playbook plan backup.yaml --out reviewed.plan"),
    r"commands.md: `etcd-playbook plan --detailed": Scene(members=1, codes=(0, 2)),
    r"run weekly.yaml|rehearse weekly.yaml": Scene(),
    r"history (2026|--since)": Scene(members=1, before=FINISHED_RUN, replace={"20261121T030405Z-8f3a": "20"}),
    r"history last; etcd-playbook resume": Scene(members=1, files={"waiting.yaml": WAITING}, before=INTERRUPTED_RUN),
    r"s3://backups/(etcd\.db|nightly/)": Scene(members=1, before=IN_BUCKET),
    r"follow --to /var/backups/etcd": Scene(
        members=1,
        replace={"--keep-daily 14": "--keep-daily 14 &", ":2379": ":2379 &"},
        after="await has_snapshot /var/backups/etcd\ninterrupt",
    ),
    r"changes /var/backups/etcd|/var/backups/etcd --revision": Scene(
        members=1, before=FOLLOWED_FOLDER, replace={"48212": "3"}
    ),
    r"monday.db": Scene(members=1, before=f"{BACKUP}mv backup.db monday.db\n{SAVE}\nmv backup.db tuesday.db"),
    # Commands without a cluster.
    r"explain NAME": Scene(members=0, replace={"NAME": "snapshot"}),
    r"completion-script": Scene(
        members=0, before="mkdir -p DIRECTORY .local/share/bash-completion/completions .config/fish/completions"
    ),
    r"`(etcd-playbook (validate|explain|init)\b[^;]*(; )?)+`": OFFLINE,
    r"`etcd-playbook (context (list|use|show)|history --(limit|prune))[^;]*`": OFFLINE,
    # Journals.
    r"etcd-playbook history( last)?`": Scene(members=1, before=FINISHED_RUN),
    r"verify /var/lib/etcd-playbook|history --state-dir": Scene(
        members=1,
        before="etcd-playbook run playbooks/backup.yaml --state-dir /var/lib/etcd-playbook"
        " --set folder=/var/lib/etcd-playbook/backups",
    ),
    r"--assume": LeftOut("it needs a change whose response was lost; CommandTests kill the command in a call"),
    r"`etcd-playbook resume": Scene(
        members=1, files={"waiting.yaml": WAITING}, before=INTERRUPTED_RUN, replace={"20261121T03": "20"}
    ),
    # Connections.
    r"--context": CONTEXTS,
    r"playbook weekly-defragmentation": Scene(tls=True, login=True),
    # The file that `init` writes names the real /var/backups.
    r"init kubeadm-weekly; ": Scene(tls=True, replace={"weekly.yaml": "weekly.yaml --set backups=/var/backups/etcd"}),
    r"kubeadm-weekly(\.yaml)?( |$)": Scene(tls=True, inputs="--set endpoints=https://10.0.0.1:2379"),
    r"--cluster|CACERT|playbook look$": Scene(tls=True),
    # Members.
    r"replace-member": Scene(
        down=(3,),
        starts_added_members=True,
        inputs=f"--set failed=m3 {NEW_M4}",
        replace={"--confirm replace-member": f"--confirm replace-member --set failed=m3 {NEW_M4}"},
    ),
    r"add-member": Scene(starts_added_members=True, inputs=NEW_M4),
    r"recover-quorum": Scene(down=(2, 3), inputs="--set name=m1 --set peer_url=http://10.0.0.1:2380"),
    r"action: member-promote": Scene(
        before="etcdctl member add m4 --learner --peer-urls http://10.0.0.4:2380",
        starts_added_members=True,
        replace={"name:m4": "http://10.0.0.4:2380"},
    ),
    r"action: member-update": Scene(down=(2,)),
    r"action: member-remove": Scene(down=(3,)),
    # Whether the cluster is ready depends on the patch release of etcd.
    r"check-upgrade --to": Scene(members=1, codes=(0, 1)),
    # Backups.
    r"etcd-playbook follow": Scene(
        members=1,
        replace={"--keep-daily 14": "--keep-daily 14 &", "age1…": PUBLIC_KEY},
        after="await has_snapshot s3://backups/etcd/prod\ninterrupt",
    ),
    r"--snapshot /var/backups/etcd": Scene(members=1, before=f"{FINISHED_RUN} --set folder=/var/backups/etcd"),
    r"undelete": Scene(members=1, before=DELETED_SECRET, replace={"undelete ": "undelete --yes "}),
    r"status /var/lib/etcd": Scene(before=SAVE + DATA_FOLDER),
    r"restore \S+\.db --data-dir /var/lib/etcd-new`": Scene(members=1, before=BACKUP),
    r"snapshot save": ONE,
    r"action: restore-keys.*revision": Scene(members=1, before="etcdctl put /config/mode red", replace={"1000": "2"}),
    r"`(etcd-playbook (snapshot (verify|export)|diff|usage) \S*backup[^;]*(; )?)+`|action: restore-keys": Scene(
        members=1, before=BACKUP
    ),
    r"backup\.db|backups/etcd\.db": Scene(before=BACKUP),
    # Keys.
    r"leave-v2": Scene(members=1, before=V2_KEYS, inputs="--set quiet=1s", replace={"quiet=10m": "quiet=1s"}),
    r"compare-v2|delete-v2": Scene(members=1, before=f"{V2_KEYS}\netcdctl put /shop/mode blue"),
    r"migrate-v2": Scene(members=1, before=V2_KEYS),
    r"rename-prefix": LeftOut("its `pause` waits for an operator at a terminal"),
    r"playbook under-a-lease": Scene(replace={"ttl: 10s": "ttl: 10m"}),
    r"action: compact|do compact": Scene(members=1, before="etcdctl put /config/mode red", replace={"1000": "1"}),
    r"playbook tidy": Scene(inputs="--set prefix=/config/"),
    r"playbook in-the-night": LeftOut("its result depends on the time of day"),
    r"action: import": Scene(
        members=1,
        files={"backups/config.json": '[{"key": "/config/mode", "value": "a"}, {"key": "/new", "value": "b"}]'},
    ),
    r"listed-in": Scene(members=1, files={"old-orders.txt": "/orders/17\n"}),
    r"action: mirror": Scene(members=1, other_cluster=True),
    r"action: lease-(revoke|time|list)": Scene(members=1, before=LEASES),
    r"action: watch.*ready": Scene(
        members=1, before="etcdctl put /services/shop/state ready", replace={"ready}": "ready, from-revision: 1}"}
    ),
    r"action: watch": LeftOut("it waits for the deletion of another client"),
    # Users and roles.
    r"action: auth-enable": Scene(members=1, before=ROOT),
    r"action: auth-disable": Scene(members=1, login=True),
    r"action: rotate-password": Scene(members=1, login=True, before=ROTATION),
    r"action: user-grant-role": Scene(members=1, before="etcdctl role add orders\netcdctl user add shop:earlier"),
    r"action: (user-(delete|passwd|revoke)|role-(delete|grant|revoke))": Scene(members=1, before=USERS),
    r"application-users": Scene(members=1, inputs="--skip in-use"),
    r"action: check-certificates": Scene(members=1, tls=True),
    # One member is enough, and starts sooner.
    r"`etcd-playbook do rename [^;]*`": ONE,
    r"action: (put|get|delete|txn|export|rename|sync|lease|snapshot|auth|user|role|notify|alarm)": ONE,
    r"auth|backup|apply-config|lock show|with-defaults": ONE,
}
