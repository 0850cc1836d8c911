"""Clusters of real etcd processes, each member on a loopback address of its own."""

import base64
import json
import subprocess
from collections.abc import Callable
from contextlib import closing
from pathlib import Path
from typing import Any

from launcher import (
    Refused, call_gateway, client_tls, connect, encoded, eventually, kill, launch, lead_first, member_flags)
from releases import Problem

CLIENT_PORT, PEER_PORT = 12379, 12380
MEBIBYTE = 1 << 20
ROOT_PASSWORD = "root-password"
# Seconds. Only something that hangs takes this long.
PATIENCE = 300
# Many short-lived members share the processors, so they should spend little time on idle threads and on garbage.
GO_SETTINGS = {"GOMAXPROCS": "1", "GOGC": "400"}


class Cluster:
    """Members m1, m2 and so on, with m1 as the leader. Equal addresses give equal IDs."""

    def __init__(self, folder: Path, network: str, numbers: list[int], certificates: Path | None) -> None:
        self._folder, self._network, self._certificates = folder, network, certificates
        self._numbers = numbers
        self._tls = client_tls(certificates / "ca.pem") if certificates else None
        self._processes: dict[int, subprocess.Popen[bytes]] = {}

    @property
    def endpoints(self) -> list[str]:
        """The client URLs of the first members."""
        return [self._client_url(number) for number in self._numbers]

    def start(self) -> None:
        """Starts the members, and waits until all serve."""
        for number in self._numbers:
            self._launch(number, self._numbers, "new")
        for number in self._numbers:
            self._await(lambda: self._has_version(number), f"m{number} serves")
        self._await(lambda: lead_first(self.endpoints, self._tls, PATIENCE), "the first member leads")

    def fragment(self) -> None:
        """Leaves free space in each database. In a tiny one, chance decides whether a member is defragmented."""
        for _ in range(2):
            self.call("kv/put", {"key": encoded("garbage"), "value": encoded("x" * MEBIBYTE)})
        revision = self.call("kv/deleterange", {"key": encoded("garbage")})["header"]["revision"]
        self.call("kv/compaction", {"revision": revision, "physical": True})
        for number in self._numbers:
            self._await(lambda: self._has_free_space(number), f"m{number} has free space")

    def start_added_members(self) -> None:
        """Does what an operator does after `member-add`."""
        members = self.call("cluster/member/list")["members"]
        numbers = [int(member["peerURLs"][0].rsplit(":", 1)[0].rsplit(".", 1)[1]) for member in members]
        for number in set(numbers) - set(self._numbers) - set(self._processes):
            self._launch(number, numbers, "existing")

    def serve_hosts(self) -> None:
        """Stops and starts the members for which host/functions.sh has asked."""
        for number in self._numbers:
            if (request := self._folder / f"m{number}.stop").exists():
                kill(self._processes.pop(number, None))
                request.unlink()
            if (request := self._folder / f"m{number}.start").exists():
                if number not in self._processes:
                    self._launch(number, self._numbers, "existing")
                request.unlink()

    def kill(self, numbers: tuple[int, ...]) -> None:
        """Ends members. If they were the majority, waits until the first one has noticed that."""
        for number in numbers:
            kill(self._processes.pop(number))
        if 0 < len(self._processes) <= len(numbers):
            self._await(lambda: "leader" not in self.call("maintenance/status"), "the quorum is lost")

    def stop(self) -> None:
        """Ends all members."""
        self.kill(tuple(self._processes))

    def content(self) -> dict[str, Any]:
        """What a job can change: keys, users, roles, members and alarms."""
        status = self.call("maintenance/status")
        if "leader" not in status:
            return {"quorum": False}
        try:
            token = self.call("auth/authenticate", {"name": "root", "password": ROOT_PASSWORD}).get("token")
        except Refused:
            token = None

        def ask(path: str, **request: Any) -> Any:
            return self.call(path, request, token=token)

        pairs = ask("kv/range", key=encoded("\0"), range_end=encoded("\0")).get("kvs", [])
        return {
            "authentication": token is not None,
            "keys": {
                decoded(pair["key"]): [decoded(pair.get("value", "")), f"version {pair['version']}", "lease" in pair]
                for pair in pairs
            },
            "users": {
                name: ask("auth/user/get", name=name).get("roles") for name in ask("auth/user/list").get("users", [])
            },
            "roles": {
                name: ask("auth/role/get", role=name).get("perm") for name in ask("auth/role/list").get("roles", [])
            },
            "members": {
                member["peerURLs"][0]: "learner" if member.get("isLearner") else "voter"
                for member in ask("cluster/member/list")["members"]
            },
            "leases": len(ask("lease/leases").get("leases", [])),
            "alarms": sorted(alarm["alarm"] for alarm in ask("maintenance/alarm").get("alarms", [])),
        }

    def call(self, path: str, request: Any = None, member: int = 0, token: str | None = None) -> Any:
        """The response of etcd's JSON gateway, by default that of the first member."""
        return call_gateway(self._client_url(member or self._numbers[0]), path, request, token, self._tls, PATIENCE)

    def _has_version(self, number: int) -> bool:
        """Whether the cluster has agreed on its version, which is the last write of its start."""
        with closing(connect(self._client_url(number), self._tls, PATIENCE)) as connection:
            connection.request("GET", "/version")
            versions = json.load(connection.getresponse())
        return versions["etcdcluster"].split(".")[:2] == versions["etcdserver"].split(".")[:2]

    def _client_url(self, number: int) -> str:
        return f"{'https' if self._certificates else 'http'}://{self._network}.{number}:{CLIENT_PORT}"

    def _peer_url(self, number: int) -> str:
        return f"http://{self._network}.{number}:{PEER_PORT}"

    def _launch(self, number: int, numbers: list[int], state: str) -> None:
        # A member that is alone cannot lose an election. The others wait long, so that a busy machine causes none.
        election = 100 if len(numbers) == 1 else 4000
        name, peers = f"m{number}", {f"m{other}": self._peer_url(other) for other in numbers}
        flags = member_flags(name, self._folder / name, self._client_url(number), peers[name], peers, state) | {
            "election-timeout": election,
            "heartbeat-interval": min(100, election // 5),
            "strict-reconfig-check": "false",
            "unsafe-no-fsync": "true",
            "bcrypt-cost": 4,
            "enable-v2": "true",
            "log-level": "error",
        }
        if self._certificates:
            flags |= {"cert-file": self._certificates / "member.pem", "key-file": self._certificates / "member.key"}
        self._folder.mkdir(parents=True, exist_ok=True)
        self._processes[number] = launch(flags, log=self._folder / f"{name}.log", variables=GO_SETTINGS)

    def _has_free_space(self, number: int) -> bool:
        # A hash commits the database, and only commits release pages.
        self.call("maintenance/hash", member=number)
        return int(self.call("maintenance/status", member=number)["dbSizeInUse"]) < MEBIBYTE // 4

    def _await(self, condition: Callable[[], object], what: str) -> None:
        def check() -> object:
            for number, process in self._processes.items():
                if process.poll() is not None:
                    raise Problem(f"etcd has ended: {(self._folder / f'm{number}.log').read_text()[-1000:]}")
            return condition()

        eventually(what, check, PATIENCE, 0.05)


def decoded(text: str) -> str:
    """A key or value of the gateway as text."""
    return base64.b64decode(text).decode(errors="backslashreplace")
