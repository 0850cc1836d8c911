"""The host that runs the tool, and the clusters that it backs up."""

import base64
import json
import os
import random
import shutil
import subprocess
import time
from dataclasses import dataclass
from pathlib import Path

from backups.year import DAY, build_clock
from launcher import ETCD, call_gateway, encoded, eventually, free_port, kill, launch, member_flags
from world import TOOL

ETCDUTL = Path(ETCD).with_name("etcdutl")
# The value of this key tells the judge which backup a command has read.
LABEL = "/label"


class Host:
    """Runs the tool at a simulated time. It has the contexts and the age key."""

    def __init__(self, folder):
        self.folder = folder
        self.clock = build_clock(folder)
        self.start = self.now = (int(time.time()) // DAY + 2) * DAY
        self.env = {"PATH": os.environ["PATH"], "HOME": str(folder)}
        self.contexts = {}
        self.key = folder / "age.key"
        self.output("age-keygen", "-o", self.key)
        self.recipient = self.output("age-keygen", "-y", self.key).decode().strip()

    def output(self, *words, given=b""):
        """Runs another program than the tool, which must succeed."""
        ended = subprocess.run(words, input=given, env=self.env, cwd=self.folder, capture_output=True, timeout=200)
        assert ended.returncode == 0, ended
        return ended.stdout

    def tool(self, *words, variables=None):
        self.now += 300
        clock = {"LD_PRELOAD": str(self.clock), "SHIFT_SECONDS": str(self.now - int(time.time()))}
        env = self.env | clock | (variables or {})
        return subprocess.run(
            [TOOL, *words], input="", env=env, cwd=self.folder, capture_output=True, text=True, timeout=300
        )

    def set_context(self, name, url):
        self.contexts[name] = {"endpoints": [url]}
        path = self.folder / ".config/etcd-playbook/contexts.yaml"
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(json.dumps({"contexts": self.contexts}))

    def unpack(self, content):
        """Returns the path of a plain snapshot, as etcdutl needs it."""
        if content.startswith(b"age-encryption.org/"):
            content = self.output("age", "--decrypt", "--identity", self.key, given=content)
        # A database begins with the number of its first page, which is 0.
        if not content.startswith(bytes(8)):
            content = self.output("zstd", "--decompress", given=content)
        path = self.folder / "unpacked.db"
        path.write_bytes(content)
        return path


@dataclass(frozen=True)
class Signs:
    """What a backup can record of its cluster. The mark is the client URL of a member on localhost."""

    cluster: int
    member: int
    context: str | None
    mark: str | None

    def differ_from(self, other):
        """Whether anything tells the two apart. With one member each, equal member IDs imply equal cluster IDs."""
        has_other_context = self.context and other.context and self.context != other.context
        has_other_mark = self.mark and other.mark and self.member == other.member and self.mark != other.mark
        return bool(self.cluster != other.cluster or has_other_context or has_other_mark)


@dataclass(frozen=True)
class Job:
    """The inputs of the built-in playbook `backup`. The defaults are those of the playbook."""

    keep: int = 8
    keep_monthly: int = 0
    keep_yearly: int = 0
    compress: bool = False
    encrypt_for: str = ""

    def variables(self):
        """The variables for the inputs that differ from their defaults."""
        changed = {name: value for name, value in vars(self).items() if value != getattr(Job, name)}
        return {f"ETCD_PLAYBOOK_INPUT_{name.upper()}": str(value).lower() for name, value in changed.items()}


class Site:
    """What an operator calls one cluster, whichever IDs it has over the years. It has one member at a time."""

    def __init__(self, host, name, job, address, has_context, twin_of=None):
        """The peer URL is on `address`. A twin announces the peer URL of the other site, but listens elsewhere."""
        self.host, self.name, self.job, self.address = host, name, job, address
        self.context = name if has_context else None
        self.process, self.members = None, 0
        self.move_to_new_machine()
        self.token = twin_of.token if twin_of else name
        self.peer = twin_of.peer if twin_of else self.peer
        # The current signs of its nightly job, all that it has had, and those that its flags give to an empty member.
        self.signs, self.all_signs, self.signs_of_flags = None, set(), None
        self.start_empty()
        self.fill()

    def move_to_new_machine(self):
        self.members += 1
        self.member_name = f"m{self.members}"
        self.data = self.host.folder / f"{self.name}-{self.member_name}"
        self.url = f"http://127.0.0.1:{free_port()}"
        self.peer = self.listener = f"http://{self.address}:{free_port(self.address)}"
        if self.context:
            self.host.set_context(self.context, self.url)

    def call(self, path, **request):
        return call_gateway(self.url, path, request, timeout=10)

    def start(self, others=None):
        """Starts the member, which joins `others` if there are any."""
        peers = {self.member_name: self.peer} | (others or {})
        flags = member_flags(self.member_name, self.data, self.url, self.peer, peers, "existing" if others else "new")
        flags |= {
            "listen-peer-urls": self.listener, "initial-cluster-token": self.token, "unsafe-no-fsync": "true",
            "election-timeout": 500, "heartbeat-interval": 50, "strict-reconfig-check": "false",
        }
        self.process = launch(flags)
        header = self.wait()
        mark = self.url if self.address == "127.0.0.1" else None
        self.signs = Signs(int(header["cluster_id"]), int(header["member_id"]), self.context, mark)
        self.all_signs.add(self.signs)

    def wait(self):
        return eventually("etcd serves", lambda: self.call("kv/range", key=encoded(LABEL)), pause=0.02)["header"]

    def lose_disk(self):
        kill(self.process)
        shutil.rmtree(self.data, ignore_errors=True)

    def start_empty(self):
        """The ballast keeps all backups at about the same size."""
        self.lose_disk()
        self.start()
        self.signs_of_flags = self.signs
        noise = random.Random(0)
        self.put_all({f"/ballast/{number}": noise.randbytes(60_000) for number in range(4)})
        for _ in range(8):
            self.set_label("none")

    def fill(self):
        """Writes the keys of the applications."""
        self.put_all({f"/app/{number}": b"value" for number in range(40)})

    def put_all(self, values):
        puts = [{"key": encoded(key), "value": base64.b64encode(value).decode()} for key, value in values.items()]
        self.call("kv/txn", success=[{"requestPut": put} for put in puts])

    def count_keys(self):
        return int(self.call("kv/range", key=encoded("/"), range_end=encoded("0"), count_only=True)["count"])

    def set_label(self, text):
        """Returns the new revision."""
        return int(self.call("kv/put", key=encoded(LABEL), value=encoded(text))["header"]["revision"])

    def label(self):
        found = self.call("kv/range", key=encoded(LABEL)).get("kvs", [])
        return b"".join(base64.b64decode(one["value"]) for one in found).decode()

    def lose_label(self):
        """Deletes the label, and compacts the cluster's own history of it."""
        self.call("kv/deleterange", key=encoded(LABEL))
        later = self.call("kv/put", key=encoded("/later"), value=encoded("1"))
        self.call("kv/compaction", revision=later["header"]["revision"], physical=True)

    def restore_flags(self):
        """The flags that both this tool and etcdutl take."""
        member = "--name", self.member_name, "--initial-advertise-peer-urls", self.peer
        return *member, "--initial-cluster", f"{self.member_name}={self.peer}", "--data-dir", str(self.data)

    def restore_with_etcdutl(self, snapshot):
        self.lose_disk()
        token = "--initial-cluster-token", self.token
        self.host.output(ETCDUTL, "snapshot", "restore", snapshot, *self.restore_flags(), *token)
        self.start()
        self.signs_of_flags = self.signs

    def replace_member(self):
        """A new machine joins, and the old one leaves. The cluster keeps its ID."""
        old_process, old_id, old_peer = self.process, str(self.signs.member), {self.member_name: self.listener}
        self.call("cluster/member/update", ID=old_id, peerURLs=[self.listener])
        old_url = self.url
        self.move_to_new_machine()
        call_gateway(old_url, "cluster/member/add", {"peerURLs": [self.peer]})
        self.start(others=old_peer)
        eventually("the old member is removed", lambda: self.remove_member(old_id))
        kill(old_process)
        self.wait()

    def remove_member(self, member_id):
        """Returns whether the member was already gone, because a removal can succeed without a response."""
        if member_id not in [member["ID"] for member in self.call("cluster/member/list")["members"]]:
            return True
        self.call("cluster/member/remove", ID=member_id)
        return False

    def connection(self, by_context=True):
        """The flags that lead the tool to this cluster."""
        return ("--context", self.context) if self.context and by_context else ("--endpoints", self.url)
