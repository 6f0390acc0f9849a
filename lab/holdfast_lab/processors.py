"""Which processor of the machine each kernel of a lab runs on.

A kernel and its processes take turns, at each system call: on one processor that takes half as long as between two.
So each keeps to one, and the machine cannot spread them. The monitor does: a busy kernel that shares its processor
goes where more is left. All labs decide by the machine's own counters, each at other moments.

Failure: a kernel that ends meanwhile is left out. A process that is born during a move is fetched at the next look.
"""

import os
import random
import time
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from . import processes

LOOK_S = (0.3, 0.7)
CROWDED = 0.8           # of a processor: below that nobody waits long
GAIN = 0.15             # the same: for less nothing is moved
WITH_PROCESSES = 1.8    # what a kernel uses with its processes, by its own time
NICE = -3               # a real computer shares its processor with no compiler


@dataclass
class Seat:
    """Of one kernel."""
    first: int              # pid 1 of its namespace
    processor: int
    kernel: int = 0         # its own pid, once it is found
    ran_ns: int = 0
    use: float = 0.0        # of a processor, since the last look
    moved: bool = False     # at the last look


def choose(seats: list[Seat], busy: dict[int, float]) -> tuple[Seat, int] | None:
    """Who is to go where: the busiest of those that would have more there than the others leave them here."""
    best = min(busy, key=busy.__getitem__)
    gain = [seat for seat in seats if busy.get(seat.processor, 0) >= CROWDED
            and busy[seat.processor] - seat.use >= busy[best] + GAIN]
    return (max(gain, key=lambda seat: seat.use), best) if gain else None


def _ticks() -> dict[int, tuple[int, int]]:
    """Of each processor that may be used: those that were left, and all. What is nice gives way."""
    found, allowed = {}, os.sched_getaffinity(0)
    for name, *words in map(str.split, Path("/proc/stat").read_text(encoding="ascii").splitlines()):
        if name[:3] == "cpu" and name[3:].isdigit() and int(name[3:]) in allowed:
            user, nice, system, idle, waiting, *others = map(int, words[:8])
            found[int(name[3:])] = nice + idle + waiting, user + nice + system + idle + waiting + sum(others)
    return found


def _find_kernel(seat: Seat) -> None:
    """It makes a session of its own, which the scheduler weighs as one, whatever nice values are in it."""
    for pid in processes.children(seat.first):
        if os.getsid(pid) == pid:
            seat.kernel = pid
            Path(f"/proc/{pid}/autogroup").write_text(str(NICE), encoding="ascii")


def _measure(seat: Seat, took_s: float) -> None:
    with suppress(OSError):
        if not seat.kernel:
            _find_kernel(seat)
        ran_ns = int(Path(f"/proc/{seat.kernel}/schedstat").read_text(encoding="ascii").split()[0])
        seat.use, seat.ran_ns = WITH_PROCESSES * (ran_ns - seat.ran_ns) / 1e9 / took_s, ran_ns


def _gather(seat: Seat) -> None:
    for pid in processes.in_namespace(seat.first):
        with suppress(OSError):
            for thread in os.listdir(f"/proc/{pid}/task"):
                os.sched_setaffinity(int(thread), {seat.processor})


class Usher:
    """Of the kernels of one lab."""

    def __init__(self) -> None:
        self.looked_s, self.ticks = time.monotonic(), _ticks()
        self.due_s = self.looked_s + random.uniform(*LOOK_S)

    def _busy(self) -> dict[int, float]:
        before, self.ticks = self.ticks, _ticks()
        return {cpu: 1 - (left - before[cpu][0]) / max(1, whole - before[cpu][1])
                for cpu, (left, whole) in self.ticks.items() if cpu in before}

    def look(self, seats: list[Seat]) -> None:
        """Moves one at most, and only when it is due."""
        now_s = time.monotonic()
        if now_s < self.due_s:
            return
        for seat in seats:
            _measure(seat, now_s - self.looked_s)
            if seat.moved:
                _gather(seat)
            seat.moved = False
        self.looked_s, self.due_s = now_s, now_s + random.uniform(*LOOK_S)
        if move := choose([seat for seat in seats if seat.ran_ns], self._busy()):
            seat, processor = move
            seat.processor, seat.moved = processor, True
            _gather(seat)
