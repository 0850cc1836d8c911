"""A cluster on loopback and an operator's shell, in which the commands of a page run."""

import base64
import contextlib
import json
import os
import pwd
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import urllib.request
from pathlib import Path

from launcher import ETCD, client_tls, encoded, eventually, free_port, kill, launch, lead_first, member_flags, spawn
from pages import REPOSITORY

TOOL = os.path.abspath(os.environ["ETCD_PLAYBOOK"])
# The pages leave out what a terminal shows only for a moment, and what only this version of etcd causes.
PROGRESS = re.compile(r"^(\[\d+/\d+\]|plan:) .*\n", re.M)
KNOWN_BUG = re.compile(r"^warning: etcd 3\.\d+\.\d+:? .*\n( {9}.*\n)*", re.M)


class Member:
    def __init__(self, stage, name, number):
        self.stage, self.name, self.process = stage, name, None
        host, shown = f"127.0.0.1{number}", f"10.0.0.{number}"
        # As on real hosts, all members have the same client port. The tool proposes it for a new member.
        self.address = stage.reserve(host, f"{shown}:2379", stage.client_port)
        stage.client_port = int(self.address.split(":")[1])
        self.client = self.advertised = f"{stage.scheme}://{self.address}"
        self.peer = f"{stage.scheme}://{stage.reserve(host, f'{shown}:2380')}"
        stage.addresses[shown] = host

    def start(self, *flags, state="new"):
        stage = self.stage
        for kind in ("", "peer-") if stage.scheme == "https" else ():
            flags += (
                f"--{kind}cert-file={stage.tls}/server.pem", f"--{kind}key-file={stage.tls}/server.key",
                f"--{kind}trusted-ca-file={stage.tls}/ca.pem", f"--{kind}client-cert-auth")
        peers = {one.name: one.peer for one in stage.members}
        own = member_flags(self.name, stage.root / self.name, self.client, self.peer, peers, state)
        # A busy machine must not look like a slow disk.
        own |= {"advertise-client-urls": self.advertised, "unsafe-no-fsync": "true", "bcrypt-cost": 4}
        self.process = launch(own, *flags, log=stage.root / f"{self.name}.log")
        stage.callback(kill, self.process)

    def kill(self):
        kill(self.process)


class Stage(contextlib.ExitStack):
    def __init__(self, page):
        super().__init__()
        self.page, self.members, self.scheme, self.client_port = page, [], "http", 0
        self.root = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="m"))).resolve()
        self.home, self.tls = self.root / "home/ops", self.root / "etc/etcd"
        # The real address or path for each that the pages show. A path of the same length keeps the line breaks.
        self.addresses = {"/etc/etcd": str(self.tls), "/var/backups": "_var/backups"}
        for directory in (self.home, self.tls, self.root / "bin", self.root / "tmp"):
            directory.mkdir(parents=True)
        self.program("etcd-playbook", f'exec "{TOOL}" "$@"')
        self.program("sudo", 'exec "$@"')
        self.environment = {
            "PATH": f"{self.root}/bin:{os.path.dirname(ETCD)}:/usr/bin:/bin", "HOME": str(self.home),
            "LC_ALL": "C.UTF-8", "TZ": "UTC", "TMPDIR": f"{self.root}/tmp", "ETCD_PLAYBOOK_TEST_ROOT": str(self.root),
        }

    def program(self, name, script):
        (self.root / "bin" / name).write_text(f"#!/bin/sh\n{script}\n")
        (self.root / "bin" / name).chmod(0o755)

    def write(self, path, text):
        (self.home / path).parent.mkdir(parents=True, exist_ok=True)
        (self.home / path).write_text(text)

    def copy_playbooks(self, *names):
        for name in names:
            self.write(f"playbooks/{name}.yaml", (REPOSITORY / f"playbooks/{name}.yaml").read_text())

    def reserve(self, host, shown=None, port=0):
        address = f"{host}:{free_port(host, port)}"
        if shown:
            self.addresses[shown] = address
        return address

    def spawn(self, name, *words, environment=None, stop=signal.SIGKILL):
        """Starts a process that ends with the stage. Its output is in `log(name)`."""
        process = spawn(
            words, stop, cwd=self.home, stdin=subprocess.DEVNULL, env=environment or {"PATH": self.environment["PATH"]},
            stdout=self.enter_context(open(self.root / f"{name}.log", "a")), stderr=subprocess.STDOUT)
        self.callback(process.wait)
        self.callback(process.send_signal, stop)
        return process

    def log(self, name):
        return (self.root / f"{name}.log").read_text()

    def issue_certificates(self):
        def issue(name, days, *flags):
            subprocess.run(
                ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                 "-subj", f"/CN=etcd-{name}", "-days", days, "-keyout", f"{name}.key", "-out", f"{name}.pem", *flags],
                cwd=self.tls, check=True, capture_output=True)

        leaf = ["-CA", "ca.pem", "-CAkey", "ca.key", "-addext", "basicConstraints=CA:FALSE"]
        hosts = ",".join(f"IP:127.0.0.{number}" for number in (1, 11, 12, 13))
        issue("ca", "3650")
        issue("server", "365", *leaf, "-addext", f"subjectAltName={hosts}")
        issue("client", "365", *leaf)
        self.environment |= {
            "ETCDCTL_CACERT": f"{self.tls}/ca.pem", "ETCDCTL_CERT": f"{self.tls}/client.pem",
            "ETCDCTL_KEY": f"{self.tls}/client.key"}

    def cluster(self, *flags, tls=True, names=("m1", "m2", "m3"), prepare=lambda member: None):
        """Starts three members, of which the first leads, and points the shell's variables at them."""
        if tls:
            self.scheme = "https"
            self.issue_certificates()
        self.members = [Member(self, name, number) for number, name in enumerate(names, 1)]
        for member in self.members:
            prepare(member)
            member.start(*flags)
        self.environment["ETCDCTL_ENDPOINTS"] = ",".join(member.client for member in self.members)
        self.settle([member.client for member in self.members])

    def settle(self, urls):
        """Waits until the members know their version, and the first one leads."""

        def is_settled():
            if any(self.call(url, "/version")["etcdcluster"] in ("not_decided", "3.0.0") for url in urls):
                return False
            return lead_first(urls, self.tls_for(urls[0]), timeout=120)

        eventually("the first member leads", is_settled)

    def tls_for(self, url):
        if not url.startswith("https"):
            return None
        return client_tls(self.tls / "ca.pem", self.tls / "client.pem", self.tls / "client.key")

    def open(self, url, path, request=None, token=None):
        """A request to etcd's JSON gateway, which is independent of the tool."""
        handlers = [urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=self.tls_for(url))]
        body = None if request is None else json.dumps(request).encode()
        message = urllib.request.Request(url + path, body, {"Authorization": token} if token else {})
        return urllib.request.build_opener(*handlers).open(message, timeout=120)

    def call(self, url, path, request=None, token=None):
        with self.open(url, path, request, token) as response:
            return json.load(response)

    def kv(self, method, request, token=None):
        return self.call(self.members[0].client, f"/v3/kv/{method}", request, token)

    def put(self, key, value, token=None):
        return int(self.kv("put", {"key": encoded(key), "value": encoded(value)}, token)["header"]["revision"])

    def get(self, key, token=None):
        pairs = self.kv("range", {"key": encoded(key)}, token).get("kvs")
        return base64.b64decode(pairs[0].get("value", "")).decode() if pairs else None

    def delete(self, key, token=None):
        self.kv("deleterange", {"key": encoded(key)}, token)

    def log_in(self, name, password):
        return self.call(self.members[0].client, "/v3/auth/authenticate", {"name": name, "password": password})["token"]

    def churn(self, prefix="/jobs/", token=None, compact=True):
        """Overwrites keys, so that the databases are mostly history, or after the compaction mostly free space."""
        for number in range(40):
            revision = self.put(f"{prefix}{number % 4}", "x" * 250_000, token)
        if compact:
            self.kv("compaction", {"revision": revision, "physical": True}, token)
            self.await_free_space(token)

    def await_free_space(self, token):
        def is_free():
            # etcd counts compacted pages as free only after a later write. A lease is one that adds no revision.
            lease = self.call(self.members[0].client, "/v3/lease/grant", {"TTL": 60}, token)
            self.call(self.members[0].client, "/v3/lease/revoke", {"ID": lease["ID"]}, token)
            states = [self.call(member.client, "/v3/maintenance/status", {}, token) for member in self.members]
            return all(int(state["dbSizeInUse"]) * 3 < int(state["dbSize"]) for state in states)

        eventually("the databases have free space", is_free)

    def local(self, text):
        """The text of a page, with the addresses and directories of this stage."""
        for shown in sorted(self.addresses, key=len, reverse=True):
            text = re.sub(rf"(?<![\d.]){re.escape(shown)}(?!\d)", self.addresses[shown], text)
        return text

    def shown(self, text):
        """An output with the addresses and directories of the pages. Columns stay aligned."""
        pairs = [(real, shown) for shown, real in self.addresses.items()] + [(str(self.root), "")]
        text = text.replace(f"{self.home}/_var", "_var").replace(str(self.home), "~")
        text = text.replace(f"Z-{socket.gethostname()}", "Z-backup-host")
        # The column `by` of `history`.
        user = pwd.getpwuid(os.geteuid()).pw_name
        text = re.sub(rf"(?m)^(\d{{8}}T\d{{6}}Z-\w+ .*  ){re.escape(user)}(?=  )", rf"\g<1>{'ops':{len(user)}}", text)
        for real, shown in sorted(pairs, key=lambda pair: -len(pair[0])):
            padding = " " * max(0, len(real) - len(shown))
            text = re.sub(rf"{re.escape(real)}(?!\d)(\S*(?: \S+)*?)(?=  )", rf"{real}\1{padding}", text)
            text = re.sub(rf"{re.escape(real)}(?!\d)", shown, text)
        return "".join(f"{line.rstrip()}\n" for line in text.strip("\n").splitlines())

    def save_files(self):
        for name, text in self.page.files().items():
            self.write(name, self.local(text))

    def shell(self, script, code=0, meanwhile=None):
        """Runs commands, keeps the variables that they export, and returns what they print.

        `meanwhile` is called with the process of the shell, which leads a process group.
        """
        variables, printed = self.root / "variables", self.root / "printed.log"
        with open(printed, "w") as file:
            process = subprocess.Popen(
                [shutil.which("bash"), "-ec", f"trap 'env -0 >{variables}' EXIT; trap : INT\n{script}"], cwd=self.home,
                env=self.environment, stdin=subprocess.DEVNULL, stdout=file, stderr=file, start_new_session=True)
        try:
            if meanwhile:
                meanwhile(process)
            process.wait(600)
        finally:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)
                process.wait()
        output = printed.read_text()
        assert process.returncode == code, f"exit code {process.returncode} instead of {code}:\n{script}\n{output}"
        self.environment = dict(pair.split("=", 1) for pair in variables.read_text().split("\0") if pair)
        return output

    def run(self, words, code=0, replacing=None, meanwhile=None, known_bugs=False):
        """Runs the block of the page that has these words, and notes its output."""
        block = self.page.block(words)
        self.save_files()
        script = self.local(block.text)
        for old, new in (replacing or {}).items():
            script = script.replace(old, new)
        output = PROGRESS.sub("", self.shell(script, code, meanwhile))
        if not known_bugs:
            output = re.sub(r"\n{3,}", "\n\n", KNOWN_BUG.sub("", output))
        output = self.shown(output)
        if block.output:
            block.output.fresh = output
        return output
