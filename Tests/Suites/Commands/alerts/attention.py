"""Each trouble of a night must reach each outlet, although the backup succeeds."""

import contextlib
import itertools
import json
import re
import shlex
import shutil
import signal
import subprocess
import time
from pathlib import Path
from xml.etree import ElementTree

from alerts.calm_nights import add_narrow_user
from alerts.nights import QUOTA, Receiver, Secured, night, put_keys
from health.lost_writes import lose_writes
from launcher import ETCDCTL, encoded, eventually, free_port, kill
from maintenance.defragmentation import Tuned
from world import TOOL, Cluster

MANUAL = Path(__file__).parents[4] / "docs/reference/reports.md"
SERIES = "quiet", "text", "contexts/a"


class Unavailable(Exception):
    """This host cannot plant the trouble."""


def small_cluster():
    return Tuned(3, {"quota-backend-bytes": QUOTA})


@contextlib.contextmanager
def mass_deletion(cluster):
    cluster.ctl("del", "app/", "--prefix")
    yield


@contextlib.contextmanager
def revision_fell(cluster):
    for number, name in enumerate(cluster.peers):
        kill(cluster.members[number])
        shutil.rmtree(cluster.folder / name)
    cluster.__enter__()
    put_keys(cluster)
    yield


@contextlib.contextmanager
def nospace_alarm(cluster):
    cluster.raise_alarm("NOSPACE", cluster.statuses()[0]["header"]["member_id"])
    yield
    cluster.ctl("alarm", "disarm")


def follower(cluster):
    return next(number for number, name in enumerate(cluster.peers) if name != cluster.leader())


@contextlib.contextmanager
def member_down(cluster):
    kill(cluster.members[number := follower(cluster)])
    yield
    cluster.start(number)
    eventually("it is back", lambda: cluster.run(ETCDCTL, "endpoint", "health").returncode == 0)


@contextlib.contextmanager
def members_differ(cluster):
    lose_writes(cluster, number := follower(cluster))
    yield
    cluster.ctl("member", "remove", f"{cluster.statuses()[number]['header']['member_id']:x}")
    del cluster.urls[number]
    cluster.env["ETCDCTL_ENDPOINTS"] = ",".join(cluster.urls)


@contextlib.contextmanager
def retention_failed(cluster):
    oldest = [min((cluster.folder / series).glob("*.db")) for series in SERIES]
    if subprocess.run(["chattr", "+i", *oldest], capture_output=True).returncode:
        raise Unavailable("chattr +i needs root, and a file system that has this flag")
    try:
        yield
    finally:
        subprocess.run(["chattr", "-i", *oldest], check=True)


def fill_most(cluster):
    """Fills a little more than 80% of the quota. A file grows only with a commit, so each write gets one."""
    for number in itertools.count():
        if all(one["dbSize"] > 0.81 * QUOTA for one in cluster.statuses()):
            return
        cluster.post("kv/put", {"key": encoded(f"large/{number}"), "value": encoded("x" * 250_000)})
        time.sleep(0.1)


@contextlib.contextmanager
def quota_nearly_full(cluster):
    fill_most(cluster)
    yield
    cluster.ctl("del", "large/", "--prefix")
    cluster.ctl("compaction", str(cluster.revision()), "--physical")
    eventually(
        "the files have shrunk",
        lambda: cluster.ctl("defrag") is not None and all(one["dbSize"] < QUOTA / 2 for one in cluster.statuses()),
    )


@contextlib.contextmanager
def certificate_expiring(cluster):
    cluster.issue(1, days_used=360, days_left=5)
    yield
    cluster.renew(1)


TROUBLES = (
    mass_deletion, member_down, nospace_alarm, certificate_expiring, quota_nearly_full, revision_fell, members_differ,
    retention_failed,
)


def write_contexts(cluster, other):
    own = {"endpoints": cluster.urls}
    for key, name in ("trusted-ca-file", "CACERT"), ("cert-file", "CERT"), ("key-file", "KEY"):
        if f"ETCDCTL_{name}" in cluster.env:
            own[key] = cluster.env[f"ETCDCTL_{name}"]
    (folder := cluster.folder / ".config/etcd-playbook").mkdir(parents=True, exist_ok=True)
    (folder / "contexts.yaml").write_text(json.dumps({"contexts": {"a": own, "b": {"endpoints": other.urls}}}))


@contextlib.contextmanager
def variables(cluster, env):
    before, cluster.env = cluster.env, env
    try:
        yield
    finally:
        cluster.env = before


def without_connection(cluster):
    return variables(cluster, {name: value for name, value in cluster.env.items() if not name.startswith("ETCDCTL_")})


def alerts(cluster):
    """The codes for which the manual's alert fires. Without promtool, those whose series is not 0."""
    text = (cluster.folder / "report.prom").read_text()
    samples = [line.rsplit(" ", 1) for line in text.splitlines() if not line.startswith("#")]
    if not shutil.which("promtool"):
        return {code for series, value in samples for code in re.findall('code="(.*?)"', series) if value != "0"}
    subprocess.run(["promtool", "check", "metrics"], input=text.encode(), check=True, capture_output=True)
    rule = re.search(r"alert: EtcdPlaybookNeedsAttention\n +expr: (.*)", MANUAL.read_text())[1]
    test = {
        "input_series": [{"series": series, "values": value} for series, value in samples],
        "promql_expr_test": [{"expr": rule, "eval_time": "0m", "exp_samples": []}],
    }
    (cluster.folder / "rules.json").write_text(json.dumps({"tests": [{"interval": "1m", **test}]}))
    # It expects no alert, so its complaint lists those that fire.
    ended = cluster.run("promtool", "test", "rules", "rules.json")
    return set(re.findall(r'code=\\?"([a-z-]+)', (ended.stdout + ended.stderr).decode()))


class Job:
    """The shipped backup. An event speaks only once, so each way to run it has its own series of files."""

    def __init__(self, cluster, receiver, keep):
        self.cluster, self.receiver = cluster, receiver
        self.words = "run", "backup", "--set", f"keep={keep}", "--set", f"notify={receiver.url}/hook"

    def run(self, folder, *words):
        ended = night(self.cluster, self.receiver, *self.words, "--set", f"folder={folder}", *words)
        assert ended.code == 0, ended
        return ended

    def by_cron(self, *words):
        files = {"json": "json", "prometheus": "prom", "junit": "xml", "markdown": "md", "html": "html"}
        reports = [f"--report={name}=report.{suffix}" for name, suffix in files.items()]
        return self.run("quiet", "--quiet", *reports, *words)

    def on_github(self):
        with variables(self.cluster, self.cluster.env | {"GITHUB_ACTIONS": "true"}):
            return self.run("text", "--state-dir", "github")

    def on_contexts(self):
        with without_connection(self.cluster):
            return self.run("contexts/{context}", "--context", "a,b", "--state-dir", "several")

    def report(self, suffix):
        return (self.cluster.folder / f"report.{suffix}").read_text()

    def entries(self):
        return json.loads(self.report("json")).get("attention", [])


def outlets(job, code):
    """Whether each outlet tells of the trouble with this code."""
    cron = job.by_cron()
    entries, junit = job.entries(), ElementTree.fromstring(job.report("xml"))
    run = json.loads(job.report("json"))["run"]["id"]
    github, contexts = job.on_github(), job.on_contexts()
    ending = github.output.rpartition("Run: done")[2]
    table, _, below = contexts.output.partition("\n\n")
    history = job.cluster.tool("history").decode()
    return {
        "quiet": code in cron.errors and "help: " in cron.errors and not cron.output,
        "json": [entry["code"] for entry in entries if entry["help"] and not entry["accepted"]] == [code],
        "journal": bool(entries) and json.loads(job.cluster.tool("history", run, "-o", "json"))["attention"] == entries,
        "webhook": [[entry["code"] for entry in sent.get("attention", [])] for sent in cron.messages] == [[code]],
        "metrics": alerts(job.cluster) == {code},
        "junit": code in junit.findtext("testsuite/system-out", "") and junit.get("failures") == "0",
        "markdown": code in job.report("md").partition("Playbook:")[0],
        "html": f"<code>{code}</code>" in job.report("html").partition('class="tiles"')[0],
        "last lines": code in ending,
        "annotation": bool(re.search(f"^::warning .*{code}", github.output + github.errors, re.MULTILINE)),
        "history": [run] == re.findall(r"^ *(\S+) .*needs attention", history, re.MULTILINE) and code in history,
        "contexts": re.findall(r"^ *(\w) .*needs attention", table, re.MULTILINE) == ["a"]
        and code in below.partition("a: ")[2],
    }


def matrix(first=0, count=8):
    silent = {}
    for number in range(first, first + count):
        plant = TROUBLES[number % len(TROUBLES)]
        code = plant.__name__.replace("_", "-")
        kind = Secured if plant is certificate_expiring else small_cluster
        with kind() as cluster, Cluster() as other, Receiver() as receiver:
            write_contexts(cluster, other)
            put_keys(cluster)
            # A new cluster with the same keys has a lower revision than this one.
            for _ in range(10):
                cluster.ctl("put", "counter", "1")
            job = Job(cluster, receiver, keep=1 if plant is retention_failed else 8)
            assert job.by_cron().is_silent
            assert not job.on_github().messages and not job.on_contexts().messages
            try:
                with plant(cluster):
                    silent[code] = [outlet for outlet, tells in outlets(job, code).items() if not tells]
                    if not silent[code]:
                        expect_next_nights(job, code, is_event=plant in (mass_deletion, revision_fell))
            except Unavailable as reason:
                print(f"{code}: left out, because {reason}")
                continue
            repaired = job.by_cron()
            assert repaired.is_silent and not alerts(cluster), repaired
    assert not any(silent.values()), f"these outlets say nothing: {silent}"


def expect_next_nights(job, code, is_event):
    again = job.by_cron()
    if is_event:
        assert again.is_silent, again
        return
    assert code in again.errors and len(again.messages) == 1, again
    accepted = job.by_cron("--set", f"accept={code}")
    assert accepted.is_silent and not alerts(job.cluster), accepted
    assert [(entry["code"], entry["accepted"]) for entry in job.entries()] == [(code, True)]


def codes(cluster, *words):
    return [entry["code"] for entry in json.loads(cluster.tool(*words, "--format=json"))["attention"]]


def alerts_of_failure(cluster, after):
    """The alerts once the playbook `waits` has failed after one step with this action."""
    steps = [{"action": after}, {"action": "assert", "with": {"that": ["false"]}}]
    (cluster.folder / "fails.yaml").write_text(json.dumps({"version": 2, "name": "waits", "steps": steps}))
    cluster.tool("run", "fails.yaml", "--report=prometheus=report.prom", code=1)
    return alerts(cluster)


def closing_look():
    """The look judges the end of a run. Runs that use single keys make none."""
    with small_cluster() as cluster:
        fill_most(cluster)
        cluster.ctl("del", "large/", "--prefix")
        cluster.ctl("compaction", str(cluster.revision()), "--physical")
        assert codes(cluster, "do", "check-health") == ["quota-nearly-full"]
        # A run that fails before its closing look must not clear the alert.
        wait = "{action: wait-for, with: {until: 'inputs.goes_on'}, timeout: 1s}"
        waits = f"[{{action: status}}, {wait}, {{action: check-health}}]"
        inputs = "{goes_on: {type: boolean}}"
        (cluster.folder / "waits.yaml").write_text(f"version: 2\nname: waits\ninputs: {inputs}\nsteps: {waits}\n")
        for value, code in ("true", 0), ("false", 1):
            cluster.tool("run", "waits.yaml", "--set", f"goes_on={value}", "--report=prometheus=report.prom", code=code)
            assert alerts(cluster) == {"quota-nearly-full"}, value
        # Neither must one that has seen a dead member at its start.
        number = follower(cluster)
        kill(cluster.members[number])
        assert alerts_of_failure(cluster, after="status") == {"quota-nearly-full", "member-down"}
        cluster.start(number)
        eventually("the member is back", lambda: cluster.run(TOOL, "health").returncode == 0)
        assert codes(cluster, "run", "rolling-defragmentation", "--yes") == []
        # A run that has looked resolves what was repaired, although it fails.
        assert alerts_of_failure(cluster, after="check-health") == set()

        number = follower(cluster)
        cluster.members[number].send_signal(signal.SIGSTOP)
        assert codes(cluster, "do", "snapshot", "to=frozen.db") == ["member-down"]
        kill(cluster.members[number])
        # A backup that fails for another reason still names the dead member.
        ended = cluster.run(TOOL, "do", "snapshot", "to=frozen.db")
        assert ended.returncode != 0 and b"[member-down]" in ended.stdout + ended.stderr, ended
        cluster.tool("run", "waits.yaml", "--set", "goes_on=true", "--report=prometheus=report.prom", code=1)
        assert alerts(cluster) == {"member-down"}
        failed = json.loads(cluster.tool("run", "health-check", "--format=json", code=1))
        assert [entry["code"] for entry in failed["attention"]] == ["member-down"], failed
        ended = cluster.run(TOOL, "put", "a", "1")
        # Without asking its peers, that member might be behind a firewall.
        assert ended.stdout == b"OK\n" and not ended.stderr, ended
        with variables(cluster, cluster.env | {"ETCDCTL_ENDPOINTS": cluster.urls[number - 1]}):
            assert codes(cluster, "do", "put", "key=a", "value=2") == []
            linked = cluster.run(TOOL, "etcdctl", "snapshot", "save", "linked.db")
            assert linked.returncode == 0 and b"member-down" not in linked.stdout + linked.stderr, linked
        cluster.tool("run", "backup", "--set", "accept=member-dwon", code=65, says='did you mean "member-down"')
        for code in re.findall(r"^attention (\S+)", cluster.tool("explain", "attention").decode(), re.MULTILINE):
            cluster.tool("explain", code, says=f"accept: [{code}]")


def alerts_without_a_look():
    """A run whose steps are all skipped resolves an alert, and one whose look is interrupted does not."""
    with small_cluster() as cluster:
        steps = [{"when": "len(cluster.alarms) > 1", "action": "defragment"}]
        (cluster.folder / "idle.yaml").write_text(json.dumps({"version": 2, "name": "idle", "steps": steps}))
        idle = "run", "idle.yaml", "--yes", "--report=prometheus=report.prom"
        with nospace_alarm(cluster):
            cluster.tool(*idle)
            assert alerts(cluster) == {"nospace-alarm"}
        cluster.tool(*idle)
        assert alerts(cluster) == set()

        cluster.members[follower(cluster)].send_signal(signal.SIGSTOP)
        backup = "do", "snapshot", "to=${{ run.id }}.db", "--report=prometheus=report.prom"
        cluster.tool(*backup)
        assert alerts(cluster) == {"member-down"}
        events = cluster.folder / "events"
        process, _ = cluster.follow(TOOL, *backup, "--events", events)
        eventually("the snapshot is saved", lambda: events.exists() and '"succeeded"' in events.read_text())
        process.terminate()
        process.wait()
        assert alerts(cluster) == {"member-down"}


def add_unstarted_voter(cluster):
    """Returns its ID. etcd refuses a new voter until the members have been connected for five seconds."""
    add = ETCDCTL, "member", "add", "new", "--peer-urls", f"http://127.0.0.1:{free_port()}"
    eventually("etcd adds the member", lambda: cluster.run(*add).returncode == 0)
    return next(f"{one['ID']:x}" for one in cluster.read("member", "list")["members"] if "name" not in one)


def advice_under_corruption():
    """An entry offers the removal of a member that never started exactly if the guards allow it."""
    for names_member in True, False:
        with small_cluster() as cluster:
            new = add_unstarted_voter(cluster)
            cluster.raise_alarm("CORRUPT", cluster.statuses()[0]["header"]["member_id"] if names_member else 0)
            entries = json.loads(cluster.run(TOOL, "do", "check-health", "--format=json").stdout)["attention"]
            [advice] = [entry["help"] for entry in entries if entry["code"] == "member-down"]
            assert (f"member-remove member=id:{new}" in advice) != names_member, advice
            removal = "do", "member-remove", f"member=id:{new}", "--confirm", "member-remove"
            cluster.tool(*removal, code=3 if names_member else 0)


def silent_learner():
    """A learner that hides its status from a user is no trouble, and a dead learner is."""
    with Cluster() as cluster:
        cluster.peers["learner"] = f"http://127.0.0.1:{free_port()}"
        cluster.urls.append(f"http://127.0.0.1:{free_port()}")
        cluster.ctl("member", "add", "learner", "--learner", "--peer-urls", cluster.peers["learner"])
        cluster.start(1, "existing")
        eventually("it has started", lambda: cluster.urls[1].encode() in cluster.ctl("member", "list"))
        add_narrow_user(cluster)
        for user in "reader:Kd93hTw5", "root:Xr7pQ2mz":
            assert codes(cluster, "do", "check-health", "--user", user) == [], user
        kill(cluster.members[1])
        assert codes(cluster, "do", "snapshot", "to=a.db", "--user", "root:Xr7pQ2mz") == ["member-down"]


def command_after_deletion():
    """The next step after a mass deletion can be pasted. It lists the keys, and changes nothing."""
    with Cluster() as cluster:
        put_keys(cluster)
        backup = "do", "snapshot", "to=etcd-${{ run.stamp }}.db"
        cluster.tool(*backup)
        cluster.ctl("del", "app/", "--prefix")
        revision = cluster.revision()
        command = re.search(r"^next: etcd-playbook (.*)", cluster.run(TOOL, *backup).stderr.decode(), re.MULTILINE)[1]
        cluster.tool(*shlex.split(command), says="app/0 (deleted)")
        assert cluster.revision() == revision


def heartbeat():
    """It is called after a success, and only after the success of all contexts that share it."""
    with Cluster() as cluster, Cluster() as other, Receiver() as receiver:
        token = "Zq81mVt4"

        def run(*words, path=token):
            return night(cluster, receiver, *words, "--quiet", "--set", f"heartbeat={receiver.url}/{path}")

        ended = run("run", "backup")
        assert ended.is_silent and ended.beats == [f"/{token}"], ended
        assert not run("plan", "backup").beats
        ended = run("run", "backup", "--endpoints", f"http://127.0.0.1:{free_port()}", "--dial-timeout=1s")
        assert ended.code != 0 and not ended.beats, ended
        ended = run("run", "backup", path=f"broken/{token}")
        assert ended.code == 0 and "status 500" in ended.errors and token not in ended.errors, ended
        assert token.encode() not in cluster.stored()

        (cluster.folder / "own.yaml").write_text(
            "version: 2\nname: own\nnotify: {heartbeat: {secret-url: {env: BEAT}}}\nsteps: [{action: status}]\n"
        )
        with variables(cluster, cluster.env | {"BEAT": f"{receiver.url}/secret"}):
            assert night(cluster, receiver, "run", "own.yaml").beats == ["/secret"]

        write_contexts(cluster, other)
        several = "run", "backup", "--context", "a,b", "--keep-going", "--set", "folder=of-{context}"
        with without_connection(cluster):
            assert run(*several).beats == [f"/{token}"]
            (cluster.folder / "of-b").rename(cluster.folder / "moved")
            (cluster.folder / "of-b").touch()
            ended = run(*several)
            assert ended.code != 0 and not ended.beats, ended
            assert run(*several, path="of-{context}").beats == ["/of-a"]


def long_leases():
    """A transfer gives a long lease its full time again, and the plan and the run say so."""
    with Tuned(3, {"unsafe-no-fsync": "true"}) as cluster:
        job = "rolling-defragmentation", "--set", "min_reclaim=0B", "--set", "member_timeout=1h"

        def advises(*words):
            text = " ".join(cluster.tool(*words).decode().split())
            return "lease checkpoints" in text and "keep-leader" in text

        cluster.lease(3000, "primary")
        cluster.lease(12 * 3600 - 1, "session")
        assert not advises("plan", *job)
        lease = cluster.lease(7 * 86400, "token")
        assert advises("plan", *job) and not advises("plan", *job, "--set", "order=keep-leader")
        time.sleep(5)
        before = cluster.read("lease", "timetolive", lease)["ttl"]
        assert advises("run", *job, "--report", "json=report.json")
        assert cluster.read("lease", "timetolive", lease)["ttl"] > before
        assert json.loads((cluster.folder / "report.json").read_text())["attention"] == []
