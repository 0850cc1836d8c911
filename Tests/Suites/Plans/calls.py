"""Counts the calls of each action at two sizes, with etcd's own counters. It measures no time.

    calls.py TOOL ENDPOINT

At size N, the cluster has N keys, leases, users and roles, and a step that works on one of them runs N times. So four
times the size may take four times the calls.
"""

import json
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

from etcd import Etcd

SMALL, LARGE = 4, 16
# In an order in which they work. A step with # runs once for each number.
STEPS = {
    "lease-grant": "ttl: 1h, id: 'a#'",
    "put": "key: '/a/#', value: x, lease: 'a#'",
    "txn": "then: [{put: {key: '/t/#', value: x}}]",
    "role-add": "role: 'r#'",
    "user-add": "user: 'u#', password: {env: PASSWORD}",
    "auth-enable": "root-password: {env: PASSWORD}",
    "role-grant-permission": "role: 'r#', read: {prefix: /a/}",
    "user-grant-role": "user: 'u#', role: 'r#'",
    "user-passwd": "user: 'u#', password: {env: OTHER}",
    "auth-bootstrap": "enable: false, users: USERS",
    "rotate-password": "users: [u1, b1], current: {env: OTHER}, password: {env: THIRD}",
    "auth-list": "",
    "record-state": "to: state.yaml, prefixes: [/a/]",
    "user-revoke-role": "user: 'u#', role: 'r#'",
    # etcd shows the holders of a role only user by user, so one such step is work of size N.
    "role-revoke-permission": "role: r1, prefix: /a/",
    "role-delete": "role: r1",
    "user-delete": "user: 'u#'",
    "auth-disable": "",
    "get": "key: '/a/#'",
    "lease-list": "",
    "lease-time-to-live": "id: 'a#'",
    "export": "prefix: /t/, to: keys.json",
    "snapshot": "to: backup.db",
    "mirror": "prefix: /t/, to-prefix: /m/",
    "rename": "key: '/t/#', to: '/r/#'",
    "restore-keys": "from: backup.db, prefix: /t/",
    "delete": "key: '/t/#'",
    "import": "from: keys.json",
    "sync": "from: keys.json, add-prefix: /m, prefix: /m/",
    "status": "",
    "check-health": "",
    "check-hash": "",
    "assert": "that: [cluster.healthy], message: '#'",
    "wait-for": "until: cluster.healthy",
    "compact": "keep-revisions: 1",
    "defragment": "allow-downtime: true, min-reclaim: 0B",
    "alarm-disarm": "alarm: NOSPACE",
    "lease-revoke": "id: 'a#'",
}
# Steps that are only planned, for N new tenants.
TENANT = "name: 'new${{ item }}'"
PLANS = {
    "a loop of auth-bootstrap": "action: auth-bootstrap, for-each: NUMBERS, with: {enable: false, "
    f"roles: [{{{TENANT}}}], users: [{{{TENANT}, no-password: true}}]}}",
    "auth-bootstrap with repeated entries": "action: auth-bootstrap, with: {enable: false, prune: true, "
    f"roles: [{{for-each: NUMBERS, {TENANT}}}], users: [{{for-each: NUMBERS, {TENANT}, no-password: true}}]}}",
}
NOT_COUNTED = {
    "they work on members, and poll for as long as these take": "rebuild restart member-add member-promote "
    "member-remove member-update move-leader downgrade check-upgrade check-release check-certificates",
    "they wait, or do not call the cluster": "diagnose watch pause notify restore",
    "etcd does not count their calls": "compare-v2 migrate-v2 delete-v2",
}
# These depend on the time that a run takes: the lock is renewed, and a survey is shared for a second.
SLACK = 8
TOOL, ENDPOINT = sys.argv[1:3]
ETCD = Etcd(ENDPOINT)


def calls(method=r"\w+", code=None):
    counter = f'handled_total{{grpc_code="{code}",' if code else "started_total{"
    with ETCD.opener.open(f"{ENDPOINT}/metrics", timeout=120) as page:
        counts = re.findall(rf'^grpc_server_{counter}grpc_method="{method}".* (\S+)$', page.read().decode(), re.M)
    return int(sum(map(float, counts)))


def count(folder, steps, method=r"\w+", words=("run", "--confirm", "p"), code=None):
    Path(folder, "p.yaml").write_text("version: 2\nname: p\nsteps:\n" + "".join(f"- {{{step}}}\n" for step in steps))
    environment = {
        "PATH": os.environ["PATH"], "HOME": folder, "ETCDCTL_ENDPOINTS": ENDPOINT, "ETCDCTL_USER": "root:first-4711",
        "PASSWORD": "first-4711", "OTHER": "second-4711", "THIRD": "third-4711"}
    before = calls(method, code)
    done = subprocess.run([TOOL, *words, "p.yaml"], cwd=folder, env=environment, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
    return calls(method, code) - before


def counts_at(size):
    ETCD.reset()
    numbers = list(range(1, size + 1))
    users = json.dumps([{"name": f"b{number}", "password": {"env": "PASSWORD"}} for number in numbers])
    with tempfile.TemporaryDirectory() as folder:
        for action, arguments in STEPS.items():
            loop = f", for-each: {numbers}" if "#" in arguments else ""
            arguments = arguments.replace("#", "${{ item }}").replace("USERS", users)
            yield count(folder, [f"action: {action}, timeout: 5m, with: {{{arguments}}}{loop}"])
        for step in PLANS.values():
            yield count(folder, [step.replace("NUMBERS", str(numbers))], words=["plan"])


def repeated_logins(folder):
    """Each login costs etcd a bcrypt hash, so a run may log in only once as each tenant. The run itself needs a few."""
    ETCD.reset()
    names = [f"t{number}" for number in range(LARGE)]
    password = "password: {env: PASSWORD}"
    users = f"[{{name: root, {password}, roles: [root]}}, {{for-each: {names}, name: '${{{{ item }}}}', {password}}}]"
    deployment = [f"action: auth-bootstrap, with: {{users: {users}}}"]
    count(folder, deployment)
    read = "{action: get, with: {key: /a}, expect-error: {class: denied}}"
    checks = [f"for-each: {names}, as: {{username: '${{{{ item }}}}', {password}}}, block: [{read}, {read}]"]
    for name, steps in ("an unchanged deployment", deployment), ("a check of the tenants", checks):
        # A login without a name only asks whether authentication is on, and costs no hash.
        logins = count(folder, steps, "Authenticate", code="OK")
        if logins > LARGE + SLACK:
            yield f"{name} logs in {logins} times for {LARGE} tenants"
    count(folder, ["action: auth-disable"])


def main():
    manual = subprocess.run([TOOL, "explain", "actions", "--format", "markdown"], capture_output=True, text=True, check=True)
    known = set(STEPS) | set(" ".join(NOT_COUNTED.values()).split())
    assert not (odd := known ^ set(re.findall(r"^#+ `?([a-z0-9-]+)`?$", manual.stdout, re.M))), f"list these: {odd}"
    rows = zip(STEPS | PLANS, list(counts_at(SMALL)), list(counts_at(LARGE)), strict=True)
    faults = [f"{name}: {few} and {many} calls" for name, few, many in rows if many > few * LARGE / SMALL + SLACK]
    with tempfile.TemporaryDirectory() as folder:
        idle = ["action: defragment, with: {min-reclaim: 1GiB}", "action: check-hash"]
        if (hashes := count(folder, idle, "HashKV")) != 1:
            faults.append(f"a run that changes nothing hashes {hashes} times")
        # etcd 3.4 does not say whether its users have changed, so no login is reused there.
        if not ETCD.call("maintenance/status")["version"].startswith("3.4."):
            faults += repeated_logins(folder)
    assert not faults, faults
    print(f"{len(STEPS)} actions were counted")


main()
