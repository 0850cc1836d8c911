"""An operator who only pastes the `next:` lines, on clusters that are broken in random ways. etcdctl is the judge."""

import json
import random
import re
import shlex
import shutil

from certificates import SecuredCluster
from endings import overwrite_on_disk
from launcher import ETCDCTL, eventually, free_port, kill
from world import TOOL, Cluster

# Each seed has one of these. From the second round on, it also has one of the others, in turn.
FAULTS = [
    "corrupt-unnamed", "nospace", "misnamed", "certificate", "corrupt", "learner", "stale", "down", "unstarted",
    "accused",
]
OTHERS = ["nospace", "learner", "unstarted", "down"]
# What only a person can repair, with the words that must ask for it.
TASKS = {
    "down": "log in to its host",
    "certificate": "certificate",
    "accused": "leader's log",
}
RIGHT = b"the right value"
WRONG = b"the wrong value"


def member_id(cluster, name):
    return next(one["ID"] for one in cluster.read("member", "list")["members"] if one.get("name") == name)


def takes_writes(cluster):
    put = ETCDCTL, "put", "probe", "1", "--command-timeout=3s", "--endpoints"
    return any(cluster.run(*put, url).returncode == 0 for url in cluster.urls[:3])


def add_learner(cluster, starts):
    scheme = cluster.urls[0].split(":")[0]
    peer = f"{scheme}://127.0.0.1:{free_port()}"
    add = ETCDCTL, "member", "add", "m3", "--learner", f"--peer-urls={peer}"
    eventually("etcd takes the learner", lambda: cluster.run(*add).returncode == 0, pause=0.5)
    if not starts:
        return
    cluster.peers["m3"] = peer
    cluster.urls.append(f"{scheme}://127.0.0.1:{free_port()}")
    if scheme == "https":
        cluster.renew(3)
    cluster.start(3, state="existing")
    eventually("the learner has joined", lambda: b" started, m3" in cluster.run(ETCDCTL, "member", "list").stdout)


def damage(cluster, faults, chance):
    victim, other = chance.sample(range(3), 2)
    named = member_id(cluster, f"m{victim}")
    cluster.ctl("put", "a", RIGHT.decode())
    if faults & {"learner", "unstarted"}:
        add_learner(cluster, starts="learner" in faults)
    if faults & {"corrupt", "corrupt-unnamed", "misnamed"}:
        database = cluster.folder / f"m{victim}/member/snap/db"
        eventually("the value is on disk", lambda: RIGHT in database.read_bytes())
        overwrite_on_disk(cluster, victim, RIGHT, WRONG)
        if chance.random() < 0.5:
            eventually("it leads", lambda: cluster.run(ETCDCTL, "move-leader", f"{named:x}").returncode == 0)
    alarms = {"nospace": named, "corrupt": named, "accused": named, "corrupt-unnamed": 0, "stale": 1}
    # A corrupt leader accuses a good member.
    alarms["misnamed"] = member_id(cluster, f"m{3 - victim - other}")
    for fault, member in alarms.items():
        if fault in faults:
            cluster.raise_alarm("NOSPACE" if fault == "nospace" else "CORRUPT", member)
    if "certificate" in faults:
        port = chance.choice(["client", "peer"])
        cluster.install(other, port, "expired")
        kill(cluster.members[other])
        cluster.start(other)
    elif "down" in faults:
        kill(cluster.members[other])
    get = ETCDCTL, "get", "a", "--endpoints", cluster.urls[victim]
    eventually("there is a leader", lambda: cluster.run(*get).returncode == 0)
    return victim


def paste(cluster, words, victim):
    """Runs a command, and starts the new member if the run asks for that. A hang ends with a TimeoutError."""
    process, output = cluster.follow(TOOL, *words)

    def said():
        return output.read_text() + output.with_suffix(".errors").read_text()

    eventually("the command ends or asks", lambda: process.poll() is not None or "Start etcd on the new" in said())
    if process.poll() is None:
        kill(cluster.members[victim])
        shutil.rmtree(cluster.folder / f"m{victim}")
        cluster.start(victim, state="existing")
        eventually("the command ends", lambda: process.poll() is not None)
    return process.returncode, said()


def follow_advice(cluster, faults, words, victim):
    pasted = []
    while words:
        assert words not in pasted, f"the advice goes in a circle: {[*pasted, words]}"
        pasted.append(words)
        # The operator answers each prompt with yes.
        confirmation = ["--confirm", words[1]] if words[0] in ("do", "run") else []
        code, text = paste(cluster, words + confirmation + ["--for=1s"] * (words == ["diagnose"]), victim)
        print(f"$ {shlex.join(words)}\n{text}", flush=True)
        offered = re.search(r"^ *next: etcd-playbook (.*)", text, re.MULTILINE)
        words = offered and shlex.split(offered[1])
        text = " ".join(text.split())
        if f"but the hashes point to m{victim}" in text:
            # The evidence allows two answers, so the operator has to choose.
            assert not words
            removal = ["do", "member-remove", f"member=m{victim}", "disarm-corrupt=true"]
            cluster.tool(*removal, "--confirm", "member-remove", code=3)
            words = [*removal, "even-if-healthy=true"]
        assert code or takes_writes(cluster) or "rejects writes" in text, "a success hides that writes fail"
        assert not words or words[:2] != ["do", "member-promote"] or "timeout=10m" in words
    tasks = [TASKS[fault] for fault in faults & TASKS.keys()]
    if faults == {"misnamed", "learner"}:
        tasks = ["run alarm-disarm with allow-corrupt"]
    if tasks:
        assert any(task in text for task in tasks), "the last command gives no task"
    else:
        assert takes_writes(cluster), "the advice ends, and writes still fail"
        assert json.loads(cluster.tool("health", "--format=json"))["healthy"]
        for member in cluster.read("member", "list")["members"]:
            assert RIGHT in cluster.ctl("get", "a", "--consistency=s", "--endpoints", member["clientURLs"][0])
    for backup in cluster.folder.glob("backups/*.db"):
        assert WRONG not in backup.read_bytes(), "a safety snapshot has come from the corrupt member"


def pasting(first=0, seeds=50):
    for seed in range(first, first + seeds):
        chance = random.Random(seed)
        faults = {FAULTS[seed % len(FAULTS)]}
        if seed >= len(FAULTS):
            faults.add(OTHERS[(seed // len(FAULTS) - 1) % len(OTHERS)])
        if "certificate" in faults:
            faults.discard("down")
        print(f"seed {seed}: {sorted(faults)}", flush=True)
        with SecuredCluster() if "certificate" in faults else Cluster(3, election=2000) as cluster:
            victim = damage(cluster, faults, chance)
            # Under NOSPACE, most people begin with a defragmentation.
            start = ["defrag", "--cluster", "min-reclaim=0B"] if "nospace" in faults else ["health"]
            follow_advice(cluster, faults, start, victim)
