"""Three etcd processes on loopback, and what stands between them and the tool."""

import contextlib
import json
import os
import re
import socket
import subprocess
import tempfile
import threading
import time
import urllib.request

from launcher import ETCDCTL, eventually, free_port, kill, launch, member_flags, spawn

TOOL = os.path.abspath(os.environ["ETCD_PLAYBOOK"])
REPOSITORY = os.path.abspath(os.path.join(os.path.dirname(__file__), "../../.."))
PATH = "/usr/local/bin:/usr/sbin:/usr/bin:/bin"


def listens(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


class Member:
    """An etcd process that starts again when it ends, as under systemd."""

    def __init__(self, world, name):
        self.world, self.name, self.process, self.is_wanted, self.starts = world, name, None, False, 0
        self.client, self.peer, self.pages = world.port(), world.port(), None
        self.advertised = self.client

    def start(self, cluster, state="new", folder=None):
        url = "http://127.0.0.1:{}".format
        data = f"{self.world.folder}/{folder or self.name}"
        flags = member_flags(self.name, data, url(self.client), url(self.peer), cluster, state)
        flags |= {"advertise-client-urls": url(self.advertised), "election-timeout": 2000}
        flags |= {"listen-client-http-urls": url(self.pages)} if self.pages else {}
        self.is_wanted = True
        self.thread = threading.Thread(target=self.supervise, args=[flags])
        self.thread.start()

    def supervise(self, flags):
        folder = self.world.folder
        while self.is_wanted:
            self.process = launch(flags, log=f"{folder}/{self.name}.log")
            self.starts += 1
            with open(f"{folder}/{self.name}.pid", "w") as file:
                file.write(str(self.process.pid))
            self.process.wait()
            time.sleep(0.2)

    def stop(self):
        self.is_wanted = False
        while self.thread.is_alive():
            if self.process:
                self.process.kill()
            self.thread.join(0.1)

    def metric(self, name):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(f"http://127.0.0.1:{self.pages or self.client}/metrics", timeout=30) as page:
            return float(re.search(rf"^{name} (\S+)", page.read().decode(), re.M)[1])


class World(contextlib.ExitStack):
    def __init__(self):
        super().__init__()
        self.folder = self.enter_context(tempfile.TemporaryDirectory(prefix="ways-"))
        self.members = [Member(self, f"m{number}") for number in (1, 2, 3)]
        self.endpoints = []

    port = staticmethod(free_port)

    @property
    def initial_cluster(self):
        return {member.name: f"http://127.0.0.1:{member.peer}" for member in self.members}

    def start(self):
        for member in self.members:
            member.start(self.initial_cluster)
            self.callback(member.stop)
        eventually("the members serve", self.is_healthy)

    def is_healthy(self):
        return self.ctl("endpoint", "health", check=False).count("is healthy") == 3

    def ctl(self, *words, check=True):
        """The judge: etcdctl, directly at the members."""
        endpoints = ",".join(f"127.0.0.1:{member.client}" for member in self.members if member.is_wanted)
        done = subprocess.run(
            [ETCDCTL, "--endpoints", endpoints, *words], env={}, capture_output=True, text=True, check=check)
        return done.stdout + ("" if check else done.stderr)

    def listed(self):
        return json.loads(self.ctl("member", "list", "-w", "json"))["members"]

    def lead(self, member):
        self.ctl("move-leader", next(f"{one['ID']:x}" for one in self.listed() if one["name"] == member.name))

    def serve(self, port, *words):
        log = self.enter_context(open(f"{self.folder}/proxy.log", "a"))
        process = spawn(words, cwd=self.folder, env={"PATH": PATH}, stdout=log, stderr=subprocess.DEVNULL)
        self.callback(kill, process)
        eventually(f"{words[0]} listens", lambda: listens(port))
        return process

    def haproxy(self, port, sections):
        with open(f"{self.folder}/haproxy.cfg", "w") as file:
            file.write(
                "global\n log stdout format raw local0\n"
                "defaults\n timeout connect 5s\n timeout client 10m\n timeout server 10m\n"
                " retries 3\n option redispatch 1\n" + sections)
        return self.serve(port, "haproxy", "-db", "-dR", "-f", "haproxy.cfg")

    def begin(self, *words):
        environment = {
            "PATH": PATH, "HOME": self.folder, "ETCD_PLAYBOOK_TEST_ROOT": self.folder, "PASSWORD": "c0rrect-h0rse",
            "ETCDCTL_ENDPOINTS": ",".join(f"http://127.0.0.1:{port}" for port in self.endpoints),
        }
        return subprocess.Popen(
            [TOOL, *words], cwd=self.folder, env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, text=True)

    @staticmethod
    def finish(process):
        """The exit code, and the output in one line."""
        try:
            output, _ = process.communicate(timeout=240)
        finally:
            process.kill()
        return process.returncode, " ".join(output.split())

    def tool(self, *words):
        return self.finish(self.begin(*words))
