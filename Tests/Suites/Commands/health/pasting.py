"""An operator who only pastes the `next:` lines, on clusters that are broken in random ways. etcdctl is the judge."""

import contextlib
import json
import random
import re
import shlex
import shutil
import socket

from health.certificates import SecuredCluster
from health.endings import overwrite_on_disk
from health.lost_writes import KEYS, count_keys, keys_in, lose_writes, write_keys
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
    write_keys(cluster)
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
            # A learner serves no linearizable read.
            consistency = "--consistency=s" if member.get("isLearner") else "--consistency=l"
            assert count_keys(cluster, member["clientURLs"][0], consistency) == KEYS
    get = ETCDCTL, "get", "kept/", "--prefix", "--keys-only", "--endpoints"
    counts = [cluster.run(*get, url) for url in cluster.urls]
    assert {len(one.stdout.split()) for one in counts if one.returncode == 0} == {KEYS}, counts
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


def diagnose_host(cluster, number):
    """The first finding of diagnose on the host of a member, which has a unit and a log."""
    words = shlex.join(cluster.members[number].args[3:])
    (cluster.folder / "etcd.service").write_text(f"[Service]\nExecStart={words}\n")
    report = cluster.tool("diagnose", "--etcd-config=etcd.service", f"--log={cluster.log}", "--format=json", code=1)
    return json.loads(report)["findings"][0]


def member_with_lost_writes(chance):
    with Cluster(3, election=2000) as cluster:
        victim = chance.randrange(3)
        cluster.ctl("put", "a", RIGHT.decode())
        lose_writes(cluster, victim)
        # The run takes its lock through this member, and checks it through another one, which has other revisions.
        cluster.env["ETCDCTL_ENDPOINTS"] = ",".join(cluster.urls[victim:] + cluster.urls[:victim])
        if chance.random() < 0.5:
            leader = f"{member_id(cluster, f'm{victim}'):x}"
            eventually("it leads", lambda: cluster.run(ETCDCTL, "move-leader", leader).returncode == 0)
        follow_advice(cluster, set(), chance.choice([["health"], ["do", "check-hash"]]), victim)
        [backup], [own] = cluster.folder.glob("backups/*.db"), cluster.folder.glob("diverged-member-*.db")
        assert keys_in(cluster, own) < keys_in(cluster, backup) == KEYS


def expired_authority(_chance):
    with SecuredCluster() as cluster:
        write_keys(cluster)
        valid = cluster.expire_authority()
        kill(cluster.members[0])
        cluster.log = cluster.folder / "log"
        cluster.start(0)
        code, text = paste(cluster, ["health"], 0)
        assert code == 69 and "next:" not in text, text
        assert f"the CA ca in {cluster.folder}/ca.pem expired on 2021" in " ".join(text.split()), text
        eventually("the member has logged", lambda: "expired" in cluster.log.read_text())
        finding = diagnose_host(cluster, 0)
        assert finding["problem"] == "the CA ca of m0 has expired" and "renew the CA" in finding["now"], finding
        (cluster.folder / "ca.pem").write_bytes(valid)
        kill(cluster.members[0])
        cluster.start(0)
        assert [count_keys(cluster, url) for url in cluster.urls] == [KEYS] * 3


def damaged_only_member(chance):
    cluster = Cluster()
    cluster.log = cluster.folder / "log"
    with cluster:
        write_keys(cluster)
        # bbolt leaves the last three writes on one page. That page is destroyed, so it must have no kept key.
        for spacer in "ab":
            cluster.ctl("put", f"spacer/{spacer}", "x")
        cluster.ctl("put", "filler", given=WRONG * 2000)
        cluster.members[0].terminate()
        cluster.members[0].wait()
        data = cluster.folder / "m0"
        if has_bad_page := chance.random() < 0.5:
            # Every page with the filler gets the type of a free list.
            content = bytearray((file := data / "member/snap/db").read_bytes())
            for found in re.finditer(b"\n\6filler", content):
                content[found.start() // 4096 * 4096 + 8] = 0x10
        else:
            content = (file := next(data.glob("member/wal/*.wal"))).read_bytes().replace(b"value-0010", b"VALUE-0010")
        file.write_bytes(content)
        finding = diagnose_host(cluster, 0)
        assert finding["cause"] == "damaged" and "may be missing" in finding["now"], finding
        restore = finding["command"]
        if has_bad_page:
            # Without its member list, it could be the founder of a cluster that has grown.
            assert restore[0] == "diagnose" and "Only if m0 was the only member" in finding["now"], finding
            restore = shlex.split(re.search(r"^etcd-playbook (snapshot restore .*)", finding["now"], re.MULTILINE)[1])
        # Without it, a restore refuses a corrupt page and a corrupt log alike.
        assert "--salvage" in restore, finding
        cluster.tool(*restore)
        assert file.read_bytes() == content, "the restore has changed the old data"
        data.rename(cluster.folder / "aside")
        (cluster.folder / "m0.restored").rename(data)
        cluster.start(0)
        assert count_keys(cluster, cluster.urls[0]) == KEYS


def damaged_founder():
    """The flags of a cluster's first member list only itself. Its advice must not start a second cluster."""
    with Cluster(3) as cluster:
        write_keys(cluster)
        kill(cluster.members[0])
        with open(cluster.folder / "m0/member/snap/db", "r+b") as file:
            file.write(bytes(8192))
        log = cluster.folder / "own-wal"
        (cluster.folder / "m0/member/wal").rename(log)
        words = [word for word in cluster.members[0].args[3:] if not word.startswith("--initial-cluster=")]
        words += [f"--initial-cluster=m0={cluster.peers['m0']}", f"--wal-dir={log}"]
        (cluster.folder / "etcd.service").write_text(f"[Service]\nExecStart={shlex.join(words)}\n")
        del cluster.env["ETCDCTL_ENDPOINTS"]

        def finding_of(*command):
            findings = json.loads(cluster.tool(*command, "--format=json", code=1))["findings"]
            return next(one for one in findings if one["cause"] == "damaged")

        finding = finding_of("diagnose", "--etcd-config=etcd.service", "--endpoints", cluster.urls[0])
        assert "member list could not be read" in finding["now"] and f"{log} aside" in finding["now"], finding
        assert finding["command"][0] == "diagnose", finding
        command = [word.replace("URL_OF_ANOTHER_MEMBER", cluster.urls[1]) for word in finding["command"]]
        count_keys(cluster, cluster.urls[1])
        assert finding_of(*command)["command"][:2] == ["run", "replace-member"]


HOST_SCRIPT = """
ask() { : >"$1"; while [ -e "$1" ]; do sleep 0.1; done; }
locate() { data=$PWD/m0; }
stop_etcd() { ask stop; }
start_etcd() { ask start; }
"""


def rebuild_survivor(cluster):
    """Runs the rebuild, and stops and starts the member as its service manager would."""
    (cluster.folder / "host.sh").write_text(HOST_SCRIPT)
    arguments = "script=host.sh", "gone=m1,m2", f"initial-cluster=m0={cluster.peers['m0']}"
    process, output = cluster.follow(TOOL, "do", "rebuild", *arguments, "--confirm", "rebuild", "--", "env", "M={name}")

    def serve():
        for name, work in ("stop", lambda: kill(cluster.members[0])), ("start", lambda: cluster.start(0)):
            if (request := cluster.folder / name).exists():
                work()
                request.unlink()
        return process.poll() is not None

    eventually("the rebuild ends", serve, seconds=300)
    said = output.read_text() + output.with_suffix(".errors").read_text()
    assert process.returncode == 0, said
    return said


@contextlib.contextmanager
def silence(url):
    """Like a host that is gone, a port with a full backlog neither responds nor refuses."""
    address = "127.0.0.1", int(url.split(":")[2])
    with socket.create_server(address, backlog=0), socket.socket() as filler:
        filler.setblocking(False)
        filler.connect_ex(address)
        yield


def lost_hosts(_chance):
    with Cluster(3) as cluster, contextlib.ExitStack() as ports:
        write_keys(cluster)
        assert count_keys(cluster, cluster.urls[0]) == KEYS
        for process in cluster.members.values():
            kill(process)
        for name in "m1", "m2":
            ports.enter_context(silence(cluster.peers[name]))
        cluster.log = cluster.folder / "log"
        cluster.start(0)
        eventually("the survivor has logged timeouts", lambda: cluster.log.read_text().count("i/o timeout") > 8)
        cluster.env["ETCDCTL_ENDPOINTS"] = cluster.urls[0]
        finding = diagnose_host(cluster, 0)
        assert finding["cause"] == "no-link" and "firewall" in finding["now"], finding
        assert "if they are gone for good" in finding["now"] and "do rebuild" in finding["now"], finding
        assert "add-member" in rebuild_survivor(cluster)
        cluster.tool("health", says="add-member")
        assert count_keys(cluster, cluster.urls[0]) == KEYS


def situations(first=0, seeds=12):
    """Trouble that needs a person on a host. The trial does what the advice says, and no key may be missing."""
    trials = [member_with_lost_writes, damaged_only_member, expired_authority, lost_hosts]
    for seed in range(first, first + seeds):
        trial = trials[seed % len(trials)]
        print(f"seed {seed}: {trial.__name__}", flush=True)
        trial(random.Random(seed))
