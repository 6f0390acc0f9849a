"""What an ageing cluster uses, and whether that levels off.

A leak raises the lowest value of a period, whereas a backup or a change of role raises only single samples.
The judge therefore compares the minimum of the last quarter of the run with that of the second quarter.
The first quarter lets caches and retention periods fill.
"""

import json
import subprocess
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from support.leaks import SCRIPT, instance_of, kind_of
from holdfast_lab import Node

Sample = Mapping[str, float]        # by "NODE: QUANTITY"
QUARTER_SAMPLES_MIN = 3
DETAIL = "files like "              # These values help to find a leak, and are not judged.


@dataclass(frozen=True)
class Quantity:
    slack: float            # The minimum may rise by so much, or by a tenth.
    limit: float = 0        # The product discards the oldest data at this size, so any growth below it is right.
    log: bool = False       # logrotate or journald limits the size, so the growth in a quarter must level off.


QUANTITIES = {
    "holdfastd memory (KiB)": Quantity(512),
    "holdfast-web memory (KiB)": Quantity(512),
    "corosync memory (KiB)": Quantity(512),
    "memory of all processes (KiB)": Quantity(2048),
    "descriptors": Quantity(8),
    "processes": Quantity(2),
    "mounts and control groups": Quantity(2),
    "files": Quantity(8),
    "/run (KiB)": Quantity(1024),
    "journal without history (KiB)": Quantity(256),
    "history (records)": Quantity(0, limit=50_000),
    "event logs (KiB)": Quantity(0, limit=33 * 1024),
    "daemon log (KiB)": Quantity(64, log=True),
    "server logs (KiB)": Quantity(256, log=True),
    "repository (files)": Quantity(40),
}
JOURNAL = """
import sqlite3
journal = sqlite3.connect("file:/var/lib/holdfast/journal.db?mode=ro", uri=True)
print(*journal.execute("SELECT (SELECT sum(pgsize) / 1024 FROM dbstat WHERE name NOT LIKE '%history%'), "
                       "(SELECT count(*) FROM history)").fetchone())
"""
DIRECTORIES = {"/run (KiB)": "/run", "event logs (KiB)": "/var/lib/holdfast/events",
               "daemon log (KiB)": "/var/log/holdfastd.log", "server logs (KiB)": "/var/log/holdfast"}


def _of_inventory(inventory: Mapping[str, Any]) -> dict[str, float]:
    """The database server's processes are not counted."""
    processes = [one for one in inventory["processes"] if not instance_of(one["cgroup"]) or one["state"] == "Z"]
    return {
        **{f"{name} memory (KiB)": max(one["anon_kib"] for one in processes if one["name"] == name)
           for name in ("holdfastd", "holdfast-web", "corosync")},
        "memory of all processes (KiB)": sum(one["anon_kib"] for one in processes),
        "descriptors": sum(one["fds"] for one in processes),
        "processes": len(processes),
        "mounts and control groups": len(inventory["mounts"]) + len(inventory["cgroups"]),
        "files": len(files := [path for path in inventory["files"] if "/holdfast/events/" not in path]),
        **{f"{DETAIL}{kind}": count for kind, count in Counter(map(kind_of, files)).items() if count > 2},
    }


def measure(node: Node) -> dict[str, float]:
    values = _of_inventory(json.loads(node.run(["/usr/bin/python3", "-I", "-"], stdin=SCRIPT).out))
    journal = node.run(["/usr/bin/python3", "-I", "-c", JOURNAL]).out.split()
    values["journal without history (KiB)"], values["history (records)"] = map(float, journal)
    for name, path in DIRECTORIES.items():      # du fails if a file vanishes, but still prints the sum.
        values[name] = float(node.run(["du", "-skx", "--apparent-size", path], check=False).out.split()[0])
    return {f"{node.name}: {name}": value for name, value in values.items()}


def measure_repository(directory: Path) -> dict[str, float]:
    """PostgreSQL finds the next free timeline by its history files, so each promotion rightly leaves one."""
    listed = subprocess.run(["find", directory, "-type", "f", "!", "-name", "????????.history.*"],
                            capture_output=True, check=False).stdout
    return {"all: repository (files)": listed.count(b"\n")}


def _quantity(series: str) -> Quantity:
    return QUANTITIES[series.partition(": ")[2]]


def quarters(samples: Sequence[Sample], series: str) -> list[float]:
    """The minimum of each quarter, or its growth for a log, or its maximum for data with a limit."""
    quantity, values = _quantity(series), [sample[series] for sample in samples]
    parts = [values[len(values) * n // 4:len(values) * (n + 1) // 4] for n in range(4)]
    return [part[-1] - part[0] if quantity.log else max(part) if quantity.limit else min(part) for part in parts]


def findings(samples: Sequence[Sample]) -> Iterator[str]:
    if len(samples) < 4 * QUARTER_SAMPLES_MIN:
        yield f"{len(samples)} samples are too few for a verdict"
        return
    for series in (series for series in samples[0] if DETAIL not in series):
        quantity, values = _quantity(series), quarters(samples, series)
        if quantity.limit:
            if max(values) > quantity.limit:
                yield f"{series} reached {max(values):.0f}, and the limit is {quantity.limit:.0f}"
        elif values[3] > values[1] + max(quantity.slack, values[1] * (0.5 if quantity.log else 0.1)):
            what = "its growth" if quantity.log else "its minimum"
            yield f"{series} does not level off: {what} rose from {values[1]:.0f} to {values[3]:.0f}"


def table(samples: Sequence[Sample]) -> Iterator[str]:
    """Each cell is the highest of the nodes."""
    yield "| Quantity | Measure | First quarter | Second | Third | Last |"
    yield "|-|-|-:|-:|-:|-:|"
    for name, quantity in QUANTITIES.items():
        rows = [quarters(samples, series) for series in samples[0] if series.endswith(f": {name}")]
        kind = "growth" if quantity.log else "maximum" if quantity.limit else "minimum"
        yield f"| {name} | {kind} | {' | '.join(f'{max(column):,.0f}' for column in zip(*rows, strict=True))} |"
