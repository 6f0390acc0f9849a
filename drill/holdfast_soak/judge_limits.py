"""Judges quarantine and the limits on restarts and failovers. With their defaults, a limit applies when the manual
says so and no earlier, and status then names the command that lifts it. Otherwise no limit may apply."""

import itertools
from collections.abc import Iterator, Sequence

from .commits import Change, between, changes, failovers
from .expectation import Harm
from .history import History, Reached, Step
from .timings import FAILOVER_DELAY_S, REPORT_S

QUARANTINE_FAILURES, QUARANTINE_PERIOD_S = 3, 3600
RESTARTS, RESTART_PERIOD_S = 3, 900
FAILOVER_PERIOD_S = 6 * 3600


def _reached(history: History, limit: str) -> dict[str, Reached]:
    """By subject. An entry has a command if any sample has named one."""
    seen = [one for sample in history.samples for one in sample.reached if one.limit == limit]
    return {one.subject: one for one in sorted(seen, key=lambda one: bool(one.command))}


def _counted_since(history: History, command: str, period_s: float) -> float:
    """The command resets the count."""
    return max([history.start - period_s, *(remedy.at for remedy in history.earlier_remedies
                                            if remedy.command.split()[1:3] == command.split())])


def _advised(history: History, reached: Reached) -> Iterator[str]:
    if not reached.command:
        yield f"no-advice: status names no command that ends the {reached.limit} of {reached.subject}"
    elif history.present is not None and reached in history.samples[-1].reached:
        yield f"bad-advice: `{reached.command}` did not end the {reached.limit} of {reached.subject}"


def quarantine(history: History) -> Iterator[str]:
    reached = _reached(history, "quarantine")
    for node in history.layout.nodes if history.present is not None else ():
        since = _counted_since(history, f"resume {node}", QUARANTINE_PERIOD_S)
        losses = sum(record["kind"] == "node-lost" and record["node"] == node and record["time_ms"] / 1000 > since
                     for record in history.records)
        # A shorter fault, or one of several nodes, does not have to count as a loss.
        certain = sum(step.kind.dark and step.victims == (node,) and step.began > since and step.alone_s >
                      history.timings.membership_s + FAILOVER_DELAY_S + REPORT_S
                      for step in (*history.earlier_steps, *history.steps))
        if node in reached:
            yield from _advised(history, reached[node])
            if losses < QUARANTINE_FAILURES or not history.timings.default_limits:
                yield f"wrong-limit: {node} was quarantined after {losses} losses"
        elif history.timings.default_limits and certain >= QUARANTINE_FAILURES:
            yield f"wrong-limit: {node} was not quarantined after {certain} losses"


def failures(history: History) -> Iterator[str]:
    limit = len(history.layout.members) - 1       # of failovers
    since = _counted_since(history, "online orders", FAILOVER_PERIOD_S)
    earlier = between(history.commits, since, history.start)
    for reached in _reached(history, "failed state").values():
        yield from _advised(history, reached)
        # With replicated storage, each member counts its own restarts.
        node = reached.subject.partition("@")[2]
        steps = [step for step in (*history.earlier_steps, *history.steps) if Harm.SERVER in step.kind.harm
                 and node in step.victims and step.began > history.start - RESTART_PERIOD_S]
        due = len(failovers(earlier)) + len(history.steps) > limit if history.layout.shared else len(steps) > RESTARTS
        if not due or not history.timings.default_limits:
            yield f"wrong-limit: {reached.subject} was given up before it had reached a limit"
    if history.timings.default_limits and history.layout.shared and _is_crash(history.steps):
        yield from _ignored(history, changes(earlier))


def _is_crash(steps: Sequence[Step]) -> bool:
    """Only failures of the server count. A node that is lost or fenced is always replaced."""
    return bool(steps) and all(step.name in ("kill-server", "hung-server") for step in steps)


def _ignored(history: History, earlier: list[Change]) -> Iterator[str]:
    """On a shared disk, after a crash and the `earlier` restarts and failovers."""
    crashes = [change for change in earlier if _is_crash(
        [step for step in history.earlier_steps if step.began < change.first.acknowledged][-1:])]
    moved = [change for change in crashes if change.last.node != change.first.node]
    restarts = list(itertools.takewhile(
        lambda change: change in crashes and change not in moved and change.last.sent > history.end - RESTART_PERIOD_S,
        reversed(earlier)))
    if _reached(history, "failed state") or not changes(history.own):
        return
    if failovers(history.own) and len(moved) >= len(history.layout.members) - 1:
        yield f"wrong-limit: the instance failed over again after {len(moved)} failovers"
    if not failovers(history.own) and len(restarts) >= RESTARTS:
        yield f"wrong-limit: the server was restarted on {history.primary} again after {len(restarts)} restarts"
