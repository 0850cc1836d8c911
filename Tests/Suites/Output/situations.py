"""For each situation of a cluster: what the operator types, and where the printed next command leads."""

import contextlib
import time
import urllib.error

from launcher import eventually
from stage import Member
from terminal import PASSWORD

SITUATIONS = {}


def situation(play):
    return SITUATIONS.setdefault(play.__name__, play)


def playbook(terminal, name, *steps):
    terminal.write(f"{name}.yaml", f"version: 2\nname: {name}\nsteps:\n" + "".join(f"  - {step}\n" for step in steps))


@situation
def everyday(terminal):
    terminal.start(names=["m1"])
    terminal.scene("put", "do put key=/app/mode value=green", lines=2)
    terminal.put("/app/settings", "limit: 8\ncolour: \x1b[31mred\n")
    terminal.put("/app/url", "https://shop.example.com/" + "long/" * 7)
    terminal.scene("get-values", "do get prefix=/app/ show-values=true")
    for number in range(60):
        terminal.put(f"/jobs/{number:02}", "")
    terminal.scene("get-keys", "do get prefix=/jobs/ keys-only=true", lines=61)
    terminal.scene("get-nothing", "do get key=/none", lines=1)
    terminal.scene("txn", "do txn 'then=[{put: {key: /t, value: a}}]'", lines=3)
    terminal.scene("snapshot", "snapshot save backup.db", lines=2)
    terminal.scene("snapshot-exists", "snapshot save backup.db", 1, commands=0)
    terminal.write("mode.json", '{"/app/mode": "red"}')
    terminal.scene("import-exists", "do import from=mode.json existing=fail", 1, commands=0)
    terminal.shell(f"etcd-playbook role add reader {terminal.flags}")
    terminal.scene("unknown-role", "role grant-permission raeder read /app/mode", 1)
    terminal.paste("reader")
    terminal.scene("unconfirmed", "do delete prefix=/app/", 3)
    terminal.paste("/app/")
    terminal.expect(not terminal.get("/app/mode"), "the confirmed command has not deleted the keys", terminal.last)
    terminal.put("/app/mode", "green")
    terminal.scene("confirmed", "do delete prefix=/app/ --confirm delete")
    terminal.scene("lock-key", "do put key=/etcd-playbook/lock value=mine", 3, commands=0)
    terminal.churn()
    terminal.scene("only-member-defragment", "do defragment", 3)
    terminal.paste("/jobs/")

    playbook(terminal, "mode", "{action: put, with: {key: /mode, value: green}}")
    terminal.shell(f"etcd-playbook plan mode.yaml --out mode.plan {terminal.flags}")
    terminal.put("/mode", "red")
    terminal.scene("stale-plan", "run mode.plan", 3)
    terminal.paste("1 change")

    terminal.scene("one-step-playbook", "run mode.yaml", lines=2)
    playbook(terminal, "mode", "{action: put, with: {key: /mode, value: blue}}")
    terminal.scene("edited-playbook", "run mode.plan", 3)
    terminal.paste("1 change")

    playbook(
        terminal, "release", "{action: put, with: {key: /release, value: v2}}",
        "{action: import, with: {from: keys.json}}")
    terminal.scene("missing-file", "run release.yaml", 1)
    terminal.write("keys.json", '{"/imported": "x"}')
    terminal.paste("Plan of release", adding="--dry-run")

    playbook(
        terminal, "rollout", "{action: put, with: {key: /release, value: v2}}",
        "{action: watch, timeout: 1s, with: {key: /ready}}")
    terminal.scene("failed-after-change", "run rollout.yaml", 1, lines=9)
    terminal.paste("1 of 2 steps succeeded", 1)

    playbook(
        terminal, "nightly", "{action: put, with: {key: /began, value: x}}",
        "{action: watch, timeout: 1h, with: {key: /go}}")
    terminal.spawn("nightly", "etcd-playbook", "run", "nightly.yaml", *terminal.flags.split(),
                   environment=terminal.environment)
    eventually("the other run has the lock", lambda: terminal.get("/began"))
    terminal.scene("held-lock", "run mode.yaml", 75)
    terminal.paste("nightly")


@situation
def mistakes(terminal):
    terminal.start(names=["m1"])
    terminal.scene("future-revision", "compaction 999", 1)
    terminal.paste("revision: ")
    terminal.scene("no-root", "auth enable", 1)
    terminal.environment["ROOT_PASSWORD"] = PASSWORD
    terminal.paste("Plan of auth-enable")
    terminal.scene("unknown-flag", "health --quick", 64)
    terminal.paste("USAGE: etcd-playbook health")
    terminal.scene("missing-argument", "do put key=/app/mode", 65)
    terminal.paste("ignore-value")
    terminal.scene("missing-playbook", "run weekly.yaml", 66, commands=0)
    playbook(terminal, "weekly", "action: defragmnt")
    terminal.scene("invalid-playbook", "run weekly.yaml", 65)
    terminal.paste("action")
    terminal.scene("failed-forward", "health --forward 'false {local}'", 69)
    terminal.paste("no endpoint can be reached", 69)
    terminal.flags = terminal.flags.replace("http:", "https:")
    terminal.scene("wrong-scheme", "health", 69)
    terminal.paste("Health: OK", URLS=terminal.members[0].client)


@situation
def outage(terminal):
    terminal.start()
    terminal.churn()
    terminal.scene("healthy", "health", lines=10)
    terminal.scene("member-list", "do member-list")
    terminal.scene("remove-healthy-member", "do member-remove member=m2 --confirm member-remove", 3)
    terminal.paste("Health: OK")
    terminal.scene("unknown-member", "do move-leader to=m7", 1)
    terminal.paste("peer urls")
    terminal.members[2].kill()
    terminal.scene("dead-member-health", "health", 1, lines=16)
    terminal.paste("m3", 1)
    terminal.scene("dead-member-check-health", "run health-check", 1)
    terminal.paste("m3", 1)
    terminal.scene("dead-member-check-hash", "do check-hash", 1)
    terminal.paste("m3", 1)
    terminal.scene("dead-member-defragment", "do defragment", 3)
    terminal.paste("m3", 1)
    playbook(terminal, "weekly", "{action: snapshot, with: {to: weekly.db}}", "action: defragment")
    with open(terminal.home / "weekly.yaml", "a") as file:
        file.write(f"cluster: {{endpoints: ['{terminal.members[0].client}']}}\n")
    flags, terminal.flags = terminal.flags, ""
    terminal.scene("dead-member-playbook", "run weekly.yaml", 3)
    terminal.flags = flags
    terminal.paste("m3", 1)
    terminal.scene("dead-member-move-leader", "do move-leader to=m3", 3)
    terminal.paste("m3", 1)
    terminal.scene("dead-member-remove-other", "do member-remove member=m2 --confirm member-remove", 3)
    terminal.paste("m3", 1)


@situation
def quorum(terminal):
    terminal.start()
    for member in terminal.members[1:]:
        member.kill()
    url = terminal.members[0].client
    eventually("m1 has stepped down", lambda: "leader" not in terminal.call(url, "/v3/maintenance/status", {}))
    terminal.scene("no-quorum-health", "health", 1, lines=18)
    terminal.paste("quorum", 1)
    terminal.scene("no-quorum-put", "do put key=/app/mode value=green", 69)
    terminal.paste("quorum", 1)
    terminal.scene("no-quorum-undelete", "undelete --prefix /app/ --command-timeout 2s", 1)
    terminal.paste("quorum", 1)
    terminal.members[0].kill()
    terminal.flags = "--endpoints " + ",".join(member.client for member in terminal.members)
    terminal.scene("all-members-down", "do put key=/app/mode value=green", 69)
    terminal.paste("no member responds", 69)


@situation
def full(terminal):
    terminal.start("--quota-backend-bytes", str(8 << 20))
    for number in range(100):
        terminal.put(f"/small/{number}", "x")
    with contextlib.suppress(urllib.error.HTTPError):
        while True:
            # With larger values, the next write after the recovery copies a page that is a fifth of this quota.
            for _ in range(16):
                terminal.put("/jobs/0", "x" * 25_000)
            # etcd measures its size only when it commits.
            time.sleep(0.15)
    # It is chance how many members notice the quota.
    url = terminal.members[0].client
    for member in terminal.call(url, "/v3/cluster/member/list", {})["members"]:
        alarm = {"action": "ACTIVATE", "alarm": "NOSPACE", "memberID": member["ID"]}
        terminal.call(url, "/v3/maintenance/alarm", alarm)
    terminal.scene("nospace-health", "health", 1, lines=16)
    terminal.paste("Plan of space-recovery", adding="--dry-run")
    terminal.scene("nospace-disarm", "do alarm-disarm alarm=NOSPACE below=50%", 3)
    terminal.paste("Plan of space-recovery", adding="--dry-run")
    terminal.shell("etcd-playbook init space-recovery")
    terminal.scene("nospace-plan", "plan space-recovery.yaml --set keep_revisions=1", lines=25)
    terminal.scene("nospace-put", "do put key=/app/mode value=green", 1)
    terminal.paste("Run: done", adding="--confirm space-recovery")
    terminal.put("/app/mode", "green")


@situation
def learner(terminal):
    terminal.start("--strict-reconfig-check=false", names=["m1", "m2"])
    terminal.members.append(new := Member(terminal, "m3", 3))
    terminal.scene("member-add", f"do member-add name=m3 peer-urls={new.peer}", lines=20)
    added = terminal.last
    new.start(state="existing")
    eventually("the learner has started", lambda: terminal.type(f"etcd-playbook health {terminal.flags}")[0] == 0)
    terminal.scene("learner-health", "health", lines=14)
    terminal.paste("1 change", adding="--dry-run")
    terminal.last = added
    terminal.paste("promoted 1 learner")
    assert "isLearner" not in str(terminal.call(terminal.members[0].client, "/v3/cluster/member/list", {}))


@situation
def certificates(terminal):
    terminal.start(tls=True)
    first = terminal.flags
    terminal.shell(f"cp {terminal.tls}/c* .")
    terminal.environment["ETCDCTL_ENDPOINTS"] = ",".join(member.client for member in terminal.members)
    terminal.flags = "--cert client.pem --key client.key"
    terminal.scene("missing-ca", "health", 69)
    terminal.paste("Health: OK", CA_FILE="ca.pem")
    del terminal.environment["ETCDCTL_ENDPOINTS"]
    terminal.flags = f"{first} --cacert ca.pem"
    terminal.scene("missing-client-certificate", "do get key=/app/mode", 69)
    terminal.paste("Health: OK", CERT_FILE="client.pem", KEY_FILE="client.key")


@situation
def passwords(terminal):
    terminal.start(names=["m1"])
    url = terminal.members[0].client
    for name in "root", "app":
        terminal.call(url, "/v3/auth/user/add", {"name": name, "password": PASSWORD})
    terminal.call(url, "/v3/auth/user/grant", {"user": "root", "role": "root"})
    terminal.call(url, "/v3/auth/enable", {})
    terminal.scene("no-credentials", "do get key=/app/mode", 77)
    terminal.environment["ETCDCTL_PASSWORD"] = PASSWORD
    terminal.paste("Health: OK", NAME="root")
    terminal.flags += " --user app"
    terminal.environment["ETCDCTL_PASSWORD"] = PASSWORD + "x"
    terminal.scene("wrong-password", "do get key=/app/mode", 77)
    terminal.environment["ETCDCTL_PASSWORD"] = PASSWORD
    terminal.paste("Health: OK")
    terminal.scene("permission-denied", "do put key=/app/mode value=green", 77)
    terminal.paste("app")
