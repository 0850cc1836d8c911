"""Starts real etcd members on loopback, for the suites and the benchmarks. It shares no code with the tool."""

import base64
import contextlib
import http.client
import os
import socket
import subprocess
import time

ETCD = os.environ.get("ETCD_SANDBOX_ETCD", "etcd")
ETCDCTL = os.path.join(os.path.dirname(ETCD), "etcdctl")
_holders = []


def free_port(host="127.0.0.1", port=0):
    """A port that stays reserved. Servers with SO_REUSEADDR can listen there; until then, it refuses."""
    _holders.append(holder := socket.socket())
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    holder.bind((host, port))
    # The clusters of the oldest ports are long gone, and a login allows only 1,024 open files.
    if len(_holders) > 200:
        _holders.pop(0).close()
    return holder.getsockname()[1]


def eventually(what, check, seconds=120, pause=0.1):
    """Waits until a check is true, and raises no error of the network."""
    end = time.monotonic() + seconds
    while True:
        with contextlib.suppress(OSError, http.client.HTTPException):
            if result := check():
                return result
        if time.monotonic() > end:
            raise TimeoutError(f"waited in vain until {what}")
        time.sleep(pause)


def encoded(text):
    """A key or a value for the JSON gateway."""
    return base64.b64encode(text.encode()).decode()


def member_flags(name, folder, client, peer, peers, state="new"):
    """The flags of a member; `peers` has the URLs by name. It waits long, so that a busy machine causes no election."""
    return {
        "name": name, "data-dir": str(folder), "listen-client-urls": client, "advertise-client-urls": client,
        "listen-peer-urls": peer, "initial-advertise-peer-urls": peer, "initial-cluster-state": state,
        "initial-cluster": ",".join(f"{other}={url}" for other, url in peers.items()), "election-timeout": "3000",
    }


def launch(flags, *words, log=os.devnull, variables=None, program=ETCD):
    """Starts a member, which ends with the calling thread at the latest."""
    arguments = [f"--{name}={value}" for name, value in flags.items()]
    command = ["setpriv", "--pdeathsig", "KILL", program, *arguments, *words]
    with open(log, "ab") as file:
        return subprocess.Popen(command, env={"PATH": os.environ["PATH"]} | (variables or {}), stdout=file, stderr=file)


def kill(process):
    if process:
        process.kill()
        process.wait()
