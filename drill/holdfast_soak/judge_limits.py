"""Judges quarantine and the limits on restarts and failovers. With their defaults, a limit applies when the manual
says so and no earlier, and status then names the command that lifts it. Otherwise no limit may apply."""

from collections.abc import Iterator

from .commits import between, changes, failovers
from .expectation import Harm
from .history import History, Reached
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
    limit = len(history.layout.members) - 1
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
    if not history.timings.default_limits or not history.layout.shared or history.remedies:
        return
    # Only a failure of the server or its disk is subject to the limits. A lost node is always replaced.
    if all(step.kind.harm & Harm.SERVER and not step.kind.harm & Harm.VOTE for step in history.steps):
        if failovers(history.own) and len(failovers(earlier)) >= limit and not _unlimited(history, since):
            yield f"wrong-limit: the instance failed over again after {len(failovers(earlier))} failovers"
    if [step.name for step in history.steps] == ["kill-server"] and not failovers(history.own):
        restarts = [change for change in changes(earlier) if change.first.node == change.last.node == history.primary
                    and change.last.sent > max([history.end - RESTART_PERIOD_S,
                                                *(failover.first.sent for failover in failovers(earlier))])]
        if changes(history.own) and len(restarts) >= RESTARTS and not _unlimited(history, since):
            yield f"wrong-limit: the server was restarted on {history.primary} again after {len(restarts)} restarts"


def _unlimited(history: History, since: float) -> bool:
    """Whether clients have seen changes that do not count: a requested one, or a start after a loss of quorum."""
    return any(step.began > since and (step.kind.planned or len(step.victims) > 1) for step in history.earlier_steps)
