"""Recovery and loops from an operator's laptop: one member behind a relay with a round trip of 20 ms."""
import argparse
import base64
import contextlib
import functools
import http.client
import json
import threading
import time
from collections.abc import Callable

from growth import distant
from harness import Server, Table, playbook, rounds, with_processor

Figures = tuple[float, float]
ROUND_TRIP = 0.02


def encoded(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


class Member:
    """A cluster that the command reaches through the relay, and the benchmark directly."""

    def __init__(self, folder: str) -> None:
        self.server = Server(folder, advertise=functools.partial(distant, round_trip=ROUND_TRIP))
        self.connection = self.connect()

    def connect(self) -> http.client.HTTPConnection:
        return http.client.HTTPConnection(self.server.endpoint.removeprefix("http://"))

    def measure(self, *command: str) -> Figures:
        return with_processor(list(command), self.server.env)[:2]

    def call(self, path: str, *requests: object, over: http.client.HTTPConnection | None = None) -> None:
        connection = over or self.connection
        connection.request("POST", f"/v3/{path}", "\n".join(map(json.dumps, requests)))
        connection.getresponse().read()

    def fill(self, count: int, ttl: int = 0) -> None:
        """Writes keys below /app/. With a time to live, each has a lease of its own."""
        for number in range(1, count + 1):
            if ttl:
                self.call("lease/grant", {"ID": number, "TTL": ttl})
            pair = {"key": encoded(f"/app/{number}"), "value": encoded("x")}
            self.call("kv/put", {**pair, "lease": number if ttl else 0})

    def renew(self, count: int, done: threading.Event) -> None:
        with contextlib.closing(self.connect()) as own:
            while not done.wait(1):
                self.call("lease/keepalive", *({"ID": number} for number in range(1, count + 1)), over=own)


Work = Callable[[Member, str, str], Figures]


def deleted_keys(member: Member, command: str, folder: str) -> Figures:
    member.fill(1000)
    member.call("kv/deleterange", {"key": encoded("/app/"), "range_end": encoded("/app0")})
    return member.measure(command, "undelete", "--prefix", "/app/", "--yes")


def ended_leases(member: Member, command: str, folder: str) -> Figures:
    member.fill(800, ttl=3600)
    for number in range(1, 801):
        member.call("lease/revoke", {"ID": number})
    return member.measure(command, "undelete", "--format", "json")


def listed_leases(member: Member, command: str, folder: str) -> Figures:
    member.fill(1000, ttl=3600)
    return member.measure(command, "lease", "list")


def mirrored_leases(member: Member, command: str, folder: str) -> Figures:
    source, done = Member(folder), threading.Event()
    renewing = threading.Thread(target=source.renew, args=(200, done))
    renewing.start()
    try:
        source.fill(200, ttl=10)
        origin = f"from={{endpoints: [{source.server.env['ETCDCTL_ENDPOINTS']}]}}"
        return member.measure(command, "do", "mirror", origin, "prefix=/app/", "--yes")
    finally:
        done.set()
        renewing.join()
        source.server.stop()


def loop(action: str, arguments: str, count: int) -> Work:
    def work(member: Member, command: str, folder: str) -> Figures:
        member.fill(count)
        steps = f"  - {{action: {action}, with: {arguments}, for-each: {list(range(1, count + 1))}}}\n"
        book = playbook(f"{folder}/loop.yaml", steps)
        return member.measure(command, "run", book, "--yes", "--confirm", "benchmark")
    return work


ROWS: dict[str, Work] = {
    "`undelete --prefix` of 1,000 keys": deleted_keys,
    "the list of `undelete` beside 800 ended leases": ended_leases,
    "`lease list` of 1,000 leases": listed_leases,
    "`mirror` of 200 keys, each with a lease of 10 s": mirrored_leases,
    "a loop of 100 `delete` steps": loop("delete", "{key: '/app/${{ item }}'}", 100),
    "a loop of 100 `get` steps": loop("get", "{key: '/app/${{ item }}'}", 100),
    "50 `assert` steps that do not mention the cluster": loop("assert", "{that: [item > 0]}", 50),
}


def round_trips_of_put(program: str, folder: str, count: int) -> list[Figures]:
    """What the distance adds to one `put`. The round trip is long, so that the noise does not count."""
    long = 0.2
    server = Server(folder, advertise=functools.partial(distant, round_trip=long))
    results = []
    for _ in range(count):
        far, near = (
            with_processor([program, "put", "mode", str(time.time())], server.env | endpoints)
            for endpoints in ({}, {"ETCDCTL_ENDPOINTS": server.endpoint}))
        results.append(((far[0] - near[0]) / long, far[1]))
    server.stop()
    return results


def bench_recovery(table: Table, options: argparse.Namespace, folder: str) -> None:
    def on_new(work: Work) -> Figures:
        member = Member(folder)
        try:
            return work(member, options.command, folder)
        finally:
            member.server.stop()

    for name, work in ROWS.items():
        table.add(f"{name}, at 20 ms", "s", rounds(options.rounds, functools.partial(on_new, work))[0], None)
    ours, theirs = (round_trips_of_put(program, folder, options.rounds) for program in (options.command, "etcdctl"))
    table.add("the typed `put`", "round trips", ours, theirs)
