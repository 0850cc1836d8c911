"""Tells a starved machine from a blocked cluster."""

import itertools
import time

from Diagnosis.world import Cluster
from launcher import eventually

# A write to an idle member takes milliseconds. Only a longer silence than this many seconds is a stall.
SHORTEST_STALL = 1.0


class Control:
    """Writes to a separate etcd, which shares this process, the processors and the disk with the trial.

    Neither the tool nor the trouble touches that etcd, so only the machine can delay these writes.
    """

    def __init__(self, cluster: Cluster) -> None:
        self._responses = [time.monotonic()]
        self._member = cluster.members[0]
        cluster.repeat(self._write, pause=0.2)

    def _write(self) -> None:
        self._member.put("control")
        self._responses.append(time.monotonic())

    def stalls(self) -> list[tuple[float, float]]:
        """The beginning and the end of each stall so far."""
        now = time.monotonic()
        eventually("the control takes a write", lambda: self._responses[-1] > now)
        return [(start, end) for start, end in itertools.pairwise(self._responses[:]) if end - start > SHORTEST_STALL]
