"""The time that clients lose to a fault of the replicas. README.md has the method."""

import itertools
import statistics
import time
from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext
from typing import NamedTuple

from contenders.replicated import Servers
from support import faults, replica_faults
from support.writers import Writers

AFTER_S = 3
JITTER_S = 0.02


class Fault(NamedTuple):
    title: str
    begin: Callable[[Servers, list[str]], AbstractContextManager[None]]     # gets the replicas' nodes
    seconds: int = 7
    reports: bool = False


FAULTS = {
    "no-fault": Fault("no fault", lambda *_: nullcontext()),
    "replica-slow": Fault("one replica slow", lambda s, nodes: replica_faults.slow(s.lab, nodes[0])),
    "replica-frozen": Fault("one replica frozen", lambda s, nodes: replica_faults.frozen(s.lab, nodes[0])),
    "replica-far": Fault("one replica 40 ms away", lambda s, nodes: replica_faults.distant(s.lab, nodes[0])),
    "stall": Fault("2 s stall, replay blocked", lambda s, nodes: replica_faults.stalled(s.lab, nodes), 2, True),
    "stall-long": Fault("10 s stall, replay blocked", lambda s, nodes: replica_faults.stalled(s.lab, nodes), 10, True),
    "replica-off": Fault("one replica powered off", lambda s, nodes: faults.powered_off(s.lab, nodes[0])),
}


def lost_ms(times: list[float], since: float, jitter_s: float = JITTER_S) -> float:
    """Sums the excess of all unusually long gaps between commits. The gaps before `since` are the usual ones."""
    usual = statistics.median(end - start for start, end in itertools.pairwise(times) if end <= since)
    delays = (end - start - usual for start, end in itertools.pairwise(times) if end > since)
    return 1000 * sum(delay for delay in delays if delay > jitter_s)


def measure(servers: Servers, fault: Fault) -> float:
    lab, primary = servers.lab, servers.wait_ready()
    replicas = [node.name for node in lab.nodes if node.name != primary]
    reports = replica_faults.replay_blocked(lab, primary, replicas) if fault.reports else nullcontext()
    with Writers(lab) as writers, reports:
        writers.wait_commits(50)
        since = time.monotonic()
        with fault.begin(servers, replicas):
            time.sleep(fault.seconds)
        time.sleep(AFTER_S)
        writers.wait_commits()
        times = sorted(commit.acknowledged for commit in writers.commits)
        writers.verify()
    gap, start = max((end - start, start) for start, end in itertools.pairwise(times) if end > since)
    print(f"  longest gap between commits: {1000 * gap:.0f} ms, {start - since:.1f} s after the fault began")
    return lost_ms(times, since)
