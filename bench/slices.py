"""Throughput of several databases on a machine whose speed drifts: they take turns, a few seconds each.

Whoever waits is frozen with its checkpointer, so that no work of its own is done in another's time; its clients
simply get no answer. Checkpoints are paced by the log and go on where they stood. What goes by the clock sees the
load thinned: so Holdfast reckons its cost lower and gives way later than it would, which
can only count against it.
"""

import math
import re
import statistics
import time
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

WAITS_S = 6.0                  # for the next turn: far less than any probe bears


@dataclass
class Turns:
    """Of one database. group: the control group of its server; None: it is alone, and not known."""
    group: Path | None
    spans: list[tuple[float, float]] = field(default_factory=list)     # by the wall clock

    def freeze(self, frozen: bool) -> None:
        if self.group:
            (self.group / "cgroup.freeze").write_text(str(int(frozen)), encoding="ascii")

    def used_s(self) -> float:
        """Of processor time, so far."""
        text = (self.group / "cpu.stat").read_text(encoding="ascii") if self.group else "usage_usec 0"
        return int(re.findall(r"usage_usec (\d+)", text)[0]) / 1e6

    def written(self) -> int:
        """Returns the bytes that the server's processes have written to storage so far."""
        total = 0
        for procs in self.group.rglob("cgroup.procs") if self.group else ():
            for pid in procs.read_text(encoding="ascii").split():
                with suppress(FileNotFoundError, ProcessLookupError):
                    text = Path(f"/proc/{pid}/io").read_text(encoding="ascii")
                    total += int(re.findall(r"(?m)^write_bytes: (\d+)", text)[0])
        return total


def take(everybody: list[Turns], seconds: float) -> None:
    """Each gets so many seconds in all. They are frozen before, and after."""
    rounds = math.ceil(seconds / (WAITS_S / max(1, len(everybody) - 1)))
    for _ in range(rounds):
        for one in everybody:
            begin = time.time()
            one.freeze(False)
            time.sleep(seconds / rounds)
            one.freeze(True)
            one.spans.append((begin, time.time()))


def scatter(rates: list[float], first: list[float]) -> float | None:
    """Two standard errors of the ratio of their means, by the turns that were neighbours."""
    if len(rates) < 2:
        return None
    ratio = sum(rates) / sum(first)
    rests = [rate - ratio * base for rate, base in zip(rates, first)]
    return 2 * statistics.stdev(rests) / math.sqrt(len(rests)) / statistics.mean(first)
