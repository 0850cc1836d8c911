"""Starts real etcd members on loopback, and calls their JSON gateway.

The suites and the benchmarks build their clusters from these functions, which share no code with the tool.
"""

import base64
import contextlib
import http.client
import json
import os
import signal
import socket
import ssl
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


def spawn(command, stop=signal.SIGKILL, **options):
    """Starts a program that gets the signal `stop` when the calling thread ends. The options are those of Popen."""
    return subprocess.Popen(["setpriv", "--pdeathsig", stop.name.removeprefix("SIG"), *command], **options)


def launch(flags, *words, log=os.devnull, variables=None, program=ETCD):
    """Starts a member, which ends with the calling thread at the latest."""
    arguments = [f"--{name}={value}" for name, value in flags.items()]
    command = [program, *arguments, *words]
    with open(log, "ab") as file:
        return spawn(command, env={"PATH": os.environ["PATH"]} | (variables or {}), stdout=file, stderr=file)


def kill(process):
    if process:
        process.kill()
        process.wait()


class Refused(OSError):
    """etcd has answered a request with an error."""


def client_tls(ca, certificate=None, key=None):
    """The TLS settings of a client, from the paths of its files."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(ca)
    if certificate:
        context.load_cert_chain(certificate, key)
    return context


def connect(url, tls=None, timeout=None):
    """A connection to the client URL of a member."""
    scheme, address = url.split("://")
    if scheme == "https":
        return http.client.HTTPSConnection(address, timeout=timeout, context=tls)
    return http.client.HTTPConnection(address, timeout=timeout)


def call_gateway(url, path, request=None, token=None, tls=None, timeout=None):
    """The response to one request, such as kv/put, on a new connection."""
    with contextlib.closing(connect(url, tls, timeout)) as connection:
        connection.request("POST", f"/v3/{path}", json.dumps(request or {}), {"Authorization": token} if token else {})
        response = connection.getresponse()
        if response.status != 200:
            raise Refused(f"etcd refused {path}: {response.read().decode()}")
        return json.load(response)


def lead_first(urls, tls=None, timeout=None):
    """Asks the leader to hand over to the first member. Returns whether all members already followed that member."""
    statuses = {url: call_gateway(url, "maintenance/status", tls=tls, timeout=timeout) for url in urls}
    first = statuses[urls[0]]["header"]["member_id"]
    for url, status in statuses.items():
        if status.get("leader") == status["header"]["member_id"] != first:
            call_gateway(url, "maintenance/transfer-leadership", {"targetID": first}, tls=tls, timeout=timeout)
    return all(status.get("leader") == first for status in statuses.values())
