"""Compares outages with Holdfast's performance targets. This needs an idle host and the default timings.

A target that is a ratio to another program's result, as for a killed server or a switchover, needs bench/compare.
"""

from collections.abc import Iterator, Sequence

from .commits import longest_gap
from .expectation import Layout
from .history import History
from .plan import Draw

PAUSE_S = 0.01          # between two commits of the measuring client
NO_PAUSE_S = 0.5        # Unmanaged quorum commit does not wait for one of two replicas. This allows for jitter.
SHARED = {"power-cut/primary": 0.5, "power-cut/primary+bulk": 3, "hung-server/primary": 10, "hung-disk/primary": 10}
REPLICATED = {"power-cut/primary": 2, "port-blocked/primary": 10, "hung-server/primary": 10, "hung-disk/primary": 10,
              "full-disk/primary": 10,
              "cut-1s/primary": 2}      # without a manager, TCP retransmits within twice the length of the outage
TWO_REPLICAS = dict.fromkeys(("stuttering-disk/replica", "freeze/replica", "power-cut/replica"), NO_PAUSE_S)


def targets(layout: Layout) -> dict[str, float]:
    """The longest permitted outage in seconds, by draw."""
    if layout.shared:
        return dict(SHARED)
    return {**REPLICATED, **(TWO_REPLICAS if layout.quorum_commit else {})}


def target_s(layout: Layout, draw: Draw) -> float | None:
    return targets(layout).get(draw.text)


def compare(history: History, draw: Draw) -> Iterator[str]:
    outage_s, target = longest_gap(history.served, history.start, history.end), target_s(history.layout, draw)
    if target is not None and outage_s >= target:
        yield f"missed-target: the outage was {outage_s:.2f} s, and the target is under {target:g} s"


def table(rows: Sequence[tuple[str, float, float | None]]) -> Iterator[str]:
    """Each row has a draw, its outage and its target."""
    yield f"{'Fault':<28}{'Outage (s)':>12}{'Target (s)':>12}"
    for draw, outage_s, target in rows:
        missed = target is not None and outage_s >= target
        yield f"{draw:<28}{outage_s:>12.2f}{'none' if target is None else target:>12}{'  missed' * missed}"
