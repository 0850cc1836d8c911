"""Programs that use the cluster during its maintenance. Their times are real, and not scaled."""

import base64
import contextlib
import http.client
import itertools
import json
import threading
import time
from dataclasses import dataclass

from Diagnosis.world import Member
from launcher import encoded

NETWORK_ERRORS = OSError, http.client.HTTPException, json.JSONDecodeError
WRITES = {"key": encoded("/app/writes/"), "range_end": encoded("/app/writes0")}


@dataclass(frozen=True)
class Timing:
    """How a program renews its lease, in seconds."""

    name: str
    ttl: int
    period: float
    timeout: float
    pause_after_failure: float
    # Whether it keeps its member for as long as that member responds.
    is_sticky: bool


# The defaults are ttl 30, loop_wait 10 and retry_timeout 10. Patroni divides retry_timeout among the three members.
PATRONI = Timing("patroni", ttl=30, period=10, timeout=10 / 3, pause_after_failure=0, is_sticky=True)
# The leader election of the scheduler and the controller manager: a lease duration of 15, a retry period of 2, and
# half of the renew deadline of 10 for one request. The API server's client sends each request to the next member.
KUBERNETES = Timing("kubernetes", ttl=15, period=2, timeout=5, pause_after_failure=2, is_sticky=False)


def keys_of(pairs: list[dict]) -> list[tuple[str, int]]:
    """The key and the revision of each pair of the JSON gateway."""
    return [(base64.b64decode(pair["key"]).decode(), int(pair["mod_revision"])) for pair in pairs]


class Application(threading.Thread):
    """Takes turns until it is stopped. It knows all voters, and moves to the next voter if a turn fails."""

    def __init__(self, voters: list[Member], first: int) -> None:
        super().__init__(daemon=True)
        self.stopping = threading.Event()
        self._voters = itertools.cycle(voters[first:] + voters[:first])
        self.member = next(self._voters)

    def move_on(self) -> None:
        """Chooses the next member."""
        self.member = next(self._voters)

    def turn(self) -> float:
        """Does its work once, and returns the seconds until the next turn."""
        raise NotImplementedError

    def run(self) -> None:
        pause = 0.0
        while not self.stopping.wait(pause):
            try:
                pause = self.turn()
            except NETWORK_ERRORS:
                self.move_on()
                pause = 0.1


class Holder(Application):
    """Owns a key for as long as it can renew the key's lease."""

    def __init__(self, timing: Timing, voters: list[Member], first: int) -> None:
        super().__init__(voters, first)
        self.timing = timing
        self.key = f"/app/holders/{timing.name}-{self.member.name}"
        # When it sent the last renewal that succeeded.
        self.renewed = time.monotonic()
        self.has_lost = False
        self._lease = self.member.call("lease/grant", {"TTL": timing.ttl})["ID"]
        self.member.put(self.key, lease=self._lease)

    def turn(self) -> float:
        sent = time.monotonic()
        try:
            response = self.member.call("lease/keepalive", {"ID": self._lease}, self.timing.timeout)
        except ConnectionRefusedError:
            # Neither program waits for a member that is down.
            raise
        except NETWORK_ERRORS:
            response = {}
        if "result" not in response:
            self.move_on()
            return max(self.timing.pause_after_failure, 0.1)
        if int(response["result"].get("TTL", 0)) > 0:
            self.renewed = sent
        else:
            self.has_lost = True
            self.stopping.set()
        if not self.timing.is_sticky:
            self.move_on()
        return self.timing.period


class Writer(Application):
    """Writes new keys, each of them once. A blocked leader stops renewing leases only when a write is waiting."""

    def __init__(self, voters: list[Member], first: int) -> None:
        super().__init__(voters, first)
        self.acknowledged: list[tuple[str, int]] = []
        self._numbers = itertools.count(1)

    def turn(self) -> float:
        key = f"/app/writes/{next(self._numbers)}"
        response = self.member.call("kv/put", {"key": encoded(key), "value": encoded("v")}, timeout=5)
        self.acknowledged.append((key, int(response["header"]["revision"])))
        return 0.5


class Watcher(Application):
    """Follows the writer's keys. On another member, it continues after the last revision that it has seen."""

    def __init__(self, voters: list[Member], first: int) -> None:
        super().__init__(voters, first)
        self.events: list[tuple[str, int]] = []
        # How often the events that it needed were compacted, so that it had to list the keys.
        self.relists = 0
        self._revision = int(self.member.call("kv/range", WRITES)["header"]["revision"])

    def turn(self) -> float:
        request = {"create_request": WRITES | {"start_revision": self._revision + 1}}
        with contextlib.closing(self.member.connect(timeout=5)) as connection:
            connection.request("POST", "/v3/watch", json.dumps(request))
            for line in connection.getresponse():
                result = json.loads(line).get("result", {})
                if "compact_revision" in result:
                    self._list()
                    return 0
                for key, revision in keys_of([event["kv"] for event in result.get("events", [])]):
                    self.events.append((key, revision))
                    self._revision = revision
        raise ConnectionError("the member has ended the watch")

    def _list(self) -> None:
        listed = self.member.call("kv/range", WRITES | {"min_mod_revision": self._revision + 1, "sort_target": "MOD"})
        self.events += keys_of(listed.get("kvs", []))
        self._revision = int(listed["header"]["revision"])
        self.relists += 1
