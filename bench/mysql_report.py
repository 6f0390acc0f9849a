"""The table and the JSON document of bench/mysql. A measurement that failed has no median and no ratio."""

from dataclasses import asdict, dataclass, field
from statistics import median
from typing import Any

import slices
from comparison import show_rows

TITLES = {"mysql": "Holdfast, MySQL", "mariadb": "Holdfast, MariaDB", "group": "Tuned Group Replication",
          "galera": "Default Galera", "galera-tuned": "Tuned Galera"}
RIVALS = ("group", "galera", "galera-tuned")
# The title and the format of each figure, by measurement.
ROWS = {
    "outage": {
        "outage_s": ("Outage, median (s)", ".2f"),
        "shortest_outage_s": ("Shortest (s)", ".2f"),
        "longest_outage_s": ("Longest (s)", ".2f"),
        **{f"outage_divided_by_{name}": (f"Outage / {TITLES[name]}", ".3f") for name in RIVALS},
        "rows": ("Acknowledged rows, none lost", "d")},
    "throughput": {
        "tps": ("Throughput, median (transactions/s)", ".0f"),
        "unmanaged_tps": ("Unmanaged, median (transactions/s)", ".0f"),
        "tps_ratio": ("Throughput / unmanaged", ".3f"),
        "lowest_tps_ratio": ("Lowest pair of turns", ".3f"),
        "highest_tps_ratio": ("Highest pair of turns", ".3f"),
        "tps_ratio_error": ("Two standard errors", ".3f")},
}


@dataclass
class Result:
    """Of one contender. The rates at the same index come from neighbouring turns."""
    outages_ms: list[int] = field(default_factory=list)
    rows: int = 0
    managed_tps: list[float] = field(default_factory=list)
    unmanaged_tps: list[float] = field(default_factory=list)
    failed: dict[str, str] = field(default_factory=dict)        # the error, by measurement


def _throughput(managed: list[float], unmanaged: list[float]) -> dict[str, float]:
    pairs = [rate / base for rate, base in zip(managed, unmanaged)]
    error = slices.scatter(managed, unmanaged)
    return {"tps": median(managed), "unmanaged_tps": median(unmanaged),
            "tps_ratio": median(managed) / median(unmanaged), "lowest_tps_ratio": min(pairs),
            "highest_tps_ratio": max(pairs), **({} if error is None else {"tps_ratio_error": error})}


def figures(results: dict[str, Result]) -> dict[str, dict[str, float]]:
    outages = {name: median(result.outages_ms) for name, result in results.items()
               if result.outages_ms and "outage" not in result.failed}
    found: dict[str, dict[str, float]] = {name: {} for name in results}
    for name, result in results.items():
        if name in outages:
            found[name] |= {"outage_s": outages[name] / 1000, "shortest_outage_s": min(result.outages_ms) / 1000,
                            "longest_outage_s": max(result.outages_ms) / 1000, "rows": result.rows}
            found[name] |= {f"outage_divided_by_{rival}": outages[name] / outages[rival]
                            for rival in RIVALS if rival in outages and name not in RIVALS}
        if result.managed_tps and "throughput" not in result.failed:
            found[name] |= _throughput(result.managed_tps, result.unmanaged_tps)
    return found


def document(results: dict[str, Result]) -> dict[str, Any]:
    return {"figures": figures(results), "runs": {name: asdict(result) for name, result in results.items()}}


def show(results: dict[str, Result]) -> None:
    found = figures(results)
    rows = [["", *(TITLES[name] for name in results)]]
    for measurement, keys in ROWS.items():
        for key, (title, form) in keys.items():
            cells = ["failed" if measurement in result.failed else format(found[name][key], form)
                     if key in found[name] else "-" for name, result in results.items()]
            if set(cells) != {"-"}:
                rows.append([title, *cells])
    show_rows(rows)
    for name, result in results.items():
        for error in dict.fromkeys(result.failed.values()):
            print(f"\n{TITLES[name]} failed: {error}")
