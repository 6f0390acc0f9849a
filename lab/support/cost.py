"""What a service of a native node costs, read from outside of the node, so that looking costs it nothing.

Processor time is that of its control group: processes that came and went are in it, and waiting for a processor is
not, so a busy machine changes little. Wake-ups are those of the threads that were there at both looks.
"""

import time
from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path

from holdfast_lab import Lab, native


@dataclass
class Look:
    """Sums so far."""
    at_s: float
    used_us: int
    threads: dict[int, tuple[str, int, int]] = field(default_factory=dict)  # name of its process, ns, times it ran
    processes: Counter[str] = field(default_factory=Counter)                # all of these by name of the process
    pss_kib: Counter[str] = field(default_factory=Counter)
    own_kib: Counter[str] = field(default_factory=Counter)                  # of that, what is no file's


@dataclass
class Cost:
    """Between two looks; memory and processes at the second."""
    percent: float                 # of one processor
    percent_of: dict[str, float]
    wakeups_s: dict[str, float]
    last: Look


def node_group(lab: Lab, node: str) -> Path:
    return native.group_root() / f"holdfast-lab-{lab.name}.{node}"


def service_group(lab: Lab, node: str, service: str) -> Path:
    return node_group(lab, node) / "system.slice" / f"{service}.service"


def _add_process(seen: Look, pid: str) -> None:
    folder = Path("/proc", pid)
    name = (folder / "comm").read_text().strip()
    memory = dict(line.split()[:2] for line in (folder / "smaps_rollup").read_text().splitlines()[1:])
    for task in (folder / "task").iterdir():
        ran_ns, _, times = map(int, (task / "schedstat").read_text().split())
        seen.threads[int(task.name)] = (name, ran_ns, times)
    seen.processes[name] += 1
    seen.pss_kib[name] += int(memory["Pss:"])
    seen.own_kib[name] += int(memory["Pss:"]) - int(memory["Pss_File:"])


def look(group: Path) -> Look:
    seen = Look(time.monotonic(), int((group / "cpu.stat").read_text().split()[1]))
    for pid in (group / "cgroup.procs").read_text().split():
        try:
            _add_process(seen, pid)
        except (FileNotFoundError, ProcessLookupError, KeyError):
            continue               # it has just ended
    return seen


def between(first: Look, last: Look) -> Cost:
    took_s = last.at_s - first.at_s
    percent_of: dict[str, float] = {}
    wakeups_s: dict[str, float] = {}
    for thread in first.threads.keys() & last.threads.keys():
        (name, ran_ns, times), before = last.threads[thread], first.threads[thread]
        percent_of[name] = percent_of.get(name, 0) + (ran_ns - before[1]) / 1e7 / took_s
        wakeups_s[name] = wakeups_s.get(name, 0) + (times - before[2]) / took_s
    return Cost((last.used_us - first.used_us) / 1e4 / took_s, percent_of, wakeups_s, last)
