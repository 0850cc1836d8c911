"""Runs the container of a rendered pod on this host, with its files laid out as a kubelet does it."""

import os
import re
import socket
import subprocess
import tempfile
import threading
import time
import urllib.request
from pathlib import Path

from chart import REPOSITORY

COMMAND = os.environ.get("ETCD_PLAYBOOK", "")


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as server:
        return server.getsockname()[1]


class Member:
    """A cluster of one member, whose address is known before it starts."""

    def __init__(self, test):
        self.test = test
        self.url = f"http://127.0.0.1:{free_port()}"
        self.values = {"etcd": {"endpoints": [self.url]}}

    def start(self):
        folder = self.test.enterContext(tempfile.TemporaryDirectory())
        peer = f"http://127.0.0.1:{free_port()}"
        process = subprocess.Popen([
            os.environ["ETCD_SANDBOX_ETCD"], "--data-dir", folder, "--unsafe-no-fsync", "--bcrypt-cost=4",
            "--listen-client-urls", self.url, "--advertise-client-urls", self.url, "--listen-peer-urls", peer,
            "--initial-advertise-peer-urls", peer, "--initial-cluster", f"default={peer}"], stderr=subprocess.DEVNULL)
        self.test.addCleanup(process.wait)
        self.test.addCleanup(process.kill)
        while process.poll() is None:
            try:
                urllib.request.urlopen(self.url + "/health").close()
                return self
            except OSError:
                time.sleep(0.05)
        raise AssertionError("etcd has ended")

    def etcdctl(self, *words, text=None):
        program = Path(os.environ["ETCD_SANDBOX_ETCD"]).with_name("etcdctl")
        return subprocess.check_output([program, "--endpoints", self.url, *words], input=text, text=True)


class Node:
    """Each path of a pod is below `root`. `secrets` has the keys and values of each Secret."""

    def __init__(self, test, **secrets):
        self.test = test
        self.root = Path(test.enterContext(tempfile.TemporaryDirectory()))
        self.secrets = secrets
        (self.root / "playbooks").symlink_to(REPOSITORY / "playbooks")

    def start(self, release, pod):
        maps = {found["metadata"]["name"]: found["data"] for found in release.of_kind("ConfigMap")}
        for mount in pod.container["volumeMounts"]:
            volume, place = pod.volumes[mount["name"]], Path(self.moved(mount["mountPath"]))
            if source := volume.get("configMap"):
                files = {item["path"]: maps[source["name"]][item["key"]] for item in source["items"]}
                self.mount(place, files, mount.get("subPath"))
            elif source := volume.get("secret"):
                self.mount(place, self.secrets[source["secretName"]], None)
        variables = {"XDG_STATE_HOME": self.test.enterContext(tempfile.TemporaryDirectory())}
        for source in pod.container.get("envFrom", []):
            variables |= self.secrets[source["secretRef"]["name"]]
        for name, variable in pod.env.items():
            source = variable.get("valueFrom", {}).get("secretKeyRef")
            variables[name] = self.secrets[source["name"]][source["key"]] if source else self.moved(variable["value"])
        words = [self.moved(word).replace("$$", "$") for word in pod.container["args"]]
        # As in a pod, the two streams are different pipes.
        process = subprocess.Popen(
            [COMMAND, *words], env=variables, cwd=self.moved(pod.container["workingDir"]), text=True,
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.test.enterContext(process)
        self.test.addCleanup(process.kill)
        # A run that hangs fails its test.
        deadline = threading.Timer(240, process.kill)
        deadline.start()
        self.test.addCleanup(deadline.cancel)
        return process

    def finish(self, process, code):
        """Returns the rest of the log, without the line breaks of its paragraphs."""
        log = " ".join((process.stdout.read() + process.stderr.read()).split())
        self.test.assertEqual(process.wait(), code, log)
        return log

    def run(self, release, name, code=0):
        return self.finish(self.start(release, (release.pods | release.hooks)[name]), code)

    def moved(self, text):
        return re.sub("(^|=)/", rf"\1{self.root}/", text)

    @staticmethod
    def mount(place, files, subpath):
        """The files are in a hidden directory, and each name at the top is a link to it."""
        if place.exists():
            return
        hidden = place / "..2027_01_04_09_30_00.1"
        for path, text in files.items():
            file = place if subpath else hidden / path
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(text.encode())
            file.chmod(0o400)
        if not subpath:
            (place / "..data").symlink_to(hidden.name)
            for top in hidden.iterdir():
                (place / top.name).symlink_to(f"..data/{top.name}")
