"""The results of bench/busy, and their Markdown tables."""

import math
from dataclasses import dataclass, field
from statistics import mean, median

import slices

TOLERANCE = 0.3


@dataclass
class Cut:
    outage_ms: int
    predicted_ms: int | None
    log_mb: int
    phases: dict[str, int]             # when each ended, in ms after the cut
    tps: float                         # before the cut
    warm_s: float | None               # until 90 % of that; None if it was not reached
    acknowledged: int
    lost: int
    doubled: int
    estimate: dict[str, int] | None    # from `holdfast status`, as is target
    target: str | None


@dataclass
class Result:
    engine: str
    scale: int
    name: str
    cuts: list[Cut] = field(default_factory=list)
    rates: list[float] = field(default_factory=list)       # transactions per second in each turn
    log_bytes: float = 0               # per transaction, as are the next two
    written_bytes: float = 0
    used_us: float = 0


def _seconds(times_ms: list[int]) -> str:
    return f"{median(times_ms) / 1000:.1f}" if times_ms else ""


def _outage(cuts: list[Cut]) -> dict[str, str]:
    def phase(begin: str, end: str) -> str:
        return _seconds([c.phases[end] - c.phases.get(begin, 0) for c in cuts
                         if end in c.phases and (not begin or begin in c.phases)])

    errors = [abs(c.predicted_ms / c.outage_ms - 1) for c in cuts if c.predicted_ms]
    warm_s = median(math.inf if c.warm_s is None else c.warm_s for c in cuts)
    return {"Outage (s)": _seconds([c.outage_ms for c in cuts]),
            "Longest (s)": _seconds([max(c.outage_ms for c in cuts)]),
            "Predicted (s)": _seconds([c.predicted_ms for c in cuts if c.predicted_ms]),
            "Within 30 %": f"{sum(error <= TOLERANCE for error in errors)} of {len(cuts)}" if errors else "",
            "Detection (s)": phase("", "decided"),
            "Takeover (s)": phase("decided", "mounted"),
            "Recovery (s)": phase("mounted", "recovered"),
            "Log (MB)": f"{median(c.log_mb for c in cuts):.0f}",
            "To 90 % (s)": "not reached" if warm_s == math.inf else f"{warm_s:.1f}",
            "Rows lost": f"{sum(c.lost for c in cuts)} of {sum(c.acknowledged for c in cuts):,}"}


def _throughput(result: Result, results: list[Result]) -> dict[str, str]:
    first = next(r for r in results if r.rates and (r.engine, r.scale) == (result.engine, result.scale))
    scatter = slices.scatter(result.rates, first.rates)
    direct_io = result.engine == "mariadb"     # With buffered I/O, the kernel counts dirtied cache instead of writes.
    return {"Transactions/s": f"{mean(result.rates):,.0f}",
            "Ratio": f"{mean(result.rates) / mean(first.rates):.2f}" + (f" ± {scatter:.2f}" if scatter else ""),
            "Log per transaction (B)": f"{result.log_bytes:,.0f}",
            "Writes per transaction (kB)": f"{result.written_bytes / 1000:.1f}" if direct_io else "",
            "CPU per transaction (µs)": f"{result.used_us:.0f}"}


def _show(rows: list[tuple[Result, dict[str, str]]]) -> None:
    if rows:
        print("\n| Engine | Scale | Configuration |", " | ".join(rows[0][1]), "|\n|-|-:|-|" + "-:|" * len(rows[0][1]))
    for result, cells in rows:
        print(f"| {result.engine} | {result.scale} | {result.name} |", " | ".join(cells.values()), "|")


def show_tables(results: list[Result]) -> None:
    _show([(result, _outage(result.cuts)) for result in results if result.cuts])
    _show([(result, _throughput(result, results)) for result in results if result.rates])
