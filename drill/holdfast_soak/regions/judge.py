"""Judges the history of a round with two regions. Nothing here touches the lab or reads the clock."""

from collections.abc import Iterator

from .. import judge_tls
from ..commits import between, changes, clock, longest_gap
from ..expectation import Harm
from ..history import Remedy
from ..judge_data import announced_from, first_of
from ..judge_reports import ALERT_S
from ..timings import PAUSE_S
from .cluster import OTHER, REGION_OF, SITE_WARNINGS
from .faults import FAULTS, LINK, LOCAL, NO_DAEMON, POWER
from .history import Due, RegionsHistory, is_refused, verb
from support.writers import Commit, find_second_writer

YIELD_S = 8         # for a replaced primary to stop: a connection attempt that is in progress, and the next one
LAG_S = 5           # a standby replicates if it has a row of this age
WARNING_S = 30      # for status to report the other region; the manual says 10 s after a connection has failed


# -- One writer (I14, I19)

def _until(history: RegionsHistory, takeover: Remedy) -> float:
    """When a later command let the replaced region have the primary role again."""
    return next((move.at for move in history.moves if move.at > takeover.at
                 and (verb(move), move.region) != ("promote", takeover.region)), history.end)


def _stale(history: RegionsHistory, takeover: Remedy) -> list[Commit]:
    return history.commits_of({OTHER[takeover.region]}, takeover.at, _until(history, takeover))


def one_writer(history: RegionsHistory) -> Iterator[str]:
    """Only a manual promotion excuses a second writer, and only in the replaced region."""
    stale = {commit for takeover in history.takeovers for commit in _stale(history, takeover)}
    groups = [[commit for commit in history.own if commit not in stale],
              *(history.commits_of({region}, history.start, history.end) for region in OTHER)]
    if both := next(filter(None, map(find_second_writer, groups)), None):
        yield f"two-primaries: {both[0].node} acknowledged row {both[0].row} after {both[1].node} had taken over"


def _rivals(history: RegionsHistory, takeover: Remedy) -> Iterator[tuple[Commit, str]]:
    """The replaced region's commits, each with the promoted region's primary if that had served for YIELD_S."""
    promoted = history.commits_of({takeover.region}, takeover.at, history.end)
    for commit in _stale(history, takeover):
        before, after = between(promoted, 0, commit.sent - YIELD_S), between(promoted, commit.sent, history.end)
        if before and after and before[-1].timeline == after[0].timeline:
            yield commit, after[0].node


def _is_supervised(history: RegionsHistory, commit: Commit) -> bool:
    return not any(commit.node in fault.victims
                   for fault in history.during(commit.sent - YIELD_S, commit.sent, NO_DAEMON))


def yielding(history: RegionsHistory) -> Iterator[str]:
    for takeover in history.takeovers:
        if late := [commit for commit, rival in _rivals(history, takeover) if _is_supervised(history, commit) and any(
                history.can_ask(node, commit.sent - YIELD_S, commit.sent) for node in (commit.node, rival))]:
            yield (f"two-primaries: the replaced region acknowledged {len(late)} rows after {YIELD_S} s of possible "
                   f"contact; {first_of(late)}")
        for fault in history.during(0, history.end, POWER):
            # The first commit after the boot. A server that had committed before cannot have survived.
            old = {commit.timeline for commit in between(history.commits, 0, fault.began)}
            since = [one for one in history.commits_of({fault.region}, fault.began, history.end)
                     if one.timeline not in old]
            if since and since[0] in _stale(history, takeover):
                yield f"stale-start: the replaced region accepted writes after its power failure; {first_of(since)}"


def right_region(history: RegionsHistory) -> Iterator[str]:
    first_move = history.moves[0].at if history.moves else history.end
    if unasked := history.commits_of({OTHER[REGION_OF[history.primary]]}, history.start, first_move):
        yield f"wrong-region: the standby accepted writes without a command; {first_of(unasked)}"
    elif history.present is not None and REGION_OF[history.own[-1].node] not in history.entitled(history.end):
        yield f"wrong-region: {history.own[-1].node} is the primary, although the other region was promoted later"
    if view := next((view for view in history.views
                     if "superseded" in view.warnings and history.entitled(view.at) == {view.region}), None):
        yield f"wrong-region: {view.region} had yielded at {clock(view.at)}, although it was promoted last"


# -- Warnings

def unreported_rivalry(history: RegionsHistory, region: str, since: float) -> set[str]:
    """Which of "warning" and "alert" the region has not given about a second primary."""
    warned = any(view.warnings.get("two-primaries") == "critical"
                 for view in history.views_of(region, since, history.end))
    alerted = any(alert["cluster"] == region and alert["time_ms"] / 1000 > since and alert["severity"] == "critical"
                  and (alert["code"] == "two-primaries" or "two primaries" in str(alert["what"]))
                  for alert in history.alerts)
    return {what for what, given in (("warning", warned), ("alert", alerted)) if not given}


def has_cluster(history: RegionsHistory, region: str, start: float, end: float) -> bool:
    return not any(fault.wide and fault.region == region for fault in history.during(start, end, LOCAL | POWER))


def unwarned(history: RegionsHistory, start: float, end: float) -> list[str]:
    """The regions that have a broken connection in one of the intervals, and have not reported it."""
    return [region for region in OTHER if history.during(start, start, (*LINK, "region-loss"))
            and has_cluster(history, region, start, start)
            and not any(SITE_WARNINGS & {*view.warnings} for view in history.views_of(region, start, end))]


def warnings(history: RegionsHistory) -> Iterator[str]:
    for start, end in history.intervals():
        for region in unwarned(history, start, end) if end - start > WARNING_S else ():
            yield f"no-warning: {region} did not report the broken connection from {clock(start)} to {clock(end)}"
    for takeover in history.takeovers:
        for what in sorted(unreported_rivalry(history, takeover.region, takeover.at)):
            limit_s = WARNING_S if what == "warning" else ALERT_S
            if any((since := commit.sent - limit_s) > takeover.returned and history.can_ask(rival, since, commit.sent)
                   and has_cluster(history, takeover.region, since, commit.sent)
                   for commit, rival in _rivals(history, takeover)):
                yield f"no-{what}: {takeover.region} could reach a second primary for {limit_s} s, without that {what}"


def false_warnings(history: RegionsHistory) -> Iterator[str]:
    for fault in history.during(0, history.end, ("region-loss",)):
        if wrong := [view for view in history.views_of(OTHER[fault.region], fault.began + YIELD_S, fault.ended)
                     if "two-primaries" in view.warnings]:
            yield (f"wrong-status: {wrong[-1].region} reported two primaries {wrong[-1].at - fault.began:.0f} s after "
                   f"{fault.region} had lost power")


# -- Service and commands

def service(history: RegionsHistory) -> Iterator[str]:
    for start, end in history.intervals():
        regions, due, limit_s = history.entitled(end), history.due(start, end), history.service_s(start)
        gap = longest_gap(history.commits_of(regions, start, end), start, end)
        if due != Due.NOTHING and gap > limit_s:
            advised = any(view.commands for region in regions for view in history.views_of(region, start, end))
            yield (f"{'no-advice' if due == Due.ADVICE and not advised else 'no-service'}: no commits in "
                   f"{' or '.join(sorted(regions))} for {gap:.1f} s after {clock(start)} (limit: {limit_s:.1f} s)")


def undisturbed(history: RegionsHistory) -> Iterator[str]:
    """Until a command or a fault concerns the primary. It may be replaced if only its own daemon is missing."""
    end = min([history.end, *(move.at for move in history.moves), *(
        fault.began for fault in history.faults if history.primary in fault.victims
        and (FAULTS[fault.name].harm & Harm.SERVER or (fault.name in NO_DAEMON and not fault.wide)))])
    commits = history.commits_of({REGION_OF[history.primary]}, history.start, end)
    if changes(commits):
        yield "own-outage: the healthy primary was stopped or replaced"
    elif (gap := longest_gap(commits, history.start, end)) > PAUSE_S:
        yield f"own-outage: the healthy primary committed nothing for {gap:.1f} s (limit: {PAUSE_S} s)"


def commands(history: RegionsHistory) -> Iterator[str]:
    for one in history.remedies:
        about = f"`{one.command}` in {one.region}"
        if verb(one) == "demote":
            # A fault can make it refuse. Only one that has just begun, or begins meanwhile, can make it fail later.
            recent = [fault for fault in history.during(0, one.returned) if one.at < history.repaired
                      and (is_refused(one) or fault.began > one.at - YIELD_S)]
            if one.error and not recent:
                yield f"failed-switchover: {about} {one.error}"
            elif not is_refused(one) and {*history.during(one.at, one.at, LINK)} - {*recent}:
                yield f"failed-switchover: {about} was not refused, although a direction was broken"
        elif one.error:
            yield f"bad-advice: {about} {one.error}"
        if verb(one) == "recopy" and all(takeover.region == one.region for takeover in history.takeovers):
            yield f"manual-repair: {about} was needed, although no promotion had replaced that region"


# -- Data

def is_lagging(history: RegionsHistory, start: float, end: float) -> bool:
    """Whether the standby could replicate in one of the intervals, and has no recent row at its end."""
    recent = between(history.commits, end - LAG_S, end)
    if not recent or history.takeovers:
        return False
    active = REGION_OF[recent[0].node]
    return (not any(fault.wide and (fault.name, fault.region) != ("cannot-connect", active)
                    for fault in history.during(start, start))
            and all(view.last_row < recent[0].row for view in history.views_of(OTHER[active], start, end)))


def replication(history: RegionsHistory) -> Iterator[str]:
    for start, end in history.intervals():
        if end - start > WARNING_S and history.during(start, start) and is_lagging(history, start, end):
            yield f"no-replication: the standby received no commits {end - start:.0f} s after {clock(start)}"


def rows(history: RegionsHistory) -> Iterator[str]:
    """A manual promotion may leave behind the rows that it announced, and the replaced region must retain them."""
    accepted = [(one, announced_from(one, history), _until(history, one)) for one in history.takeovers]
    if lost := [commit for commit in history.missing if not any(
            REGION_OF[commit.node] != one.region and start <= commit.acknowledged < end and commit.row not in one.had
            and commit.row > history.compared_row for one, start, end in accepted)]:
        yield f"lost-commits: {len(lost)} acknowledged rows are missing without an announcement; {first_of(lost)}"
    if erased := [one for one in history.missing if history.found is not None and one.row not in history.found]:
        yield f"erased-commits: {len(erased)} acknowledged rows were on no disk before `rebuild`; {first_of(erased)}"


def set_aside(history: RegionsHistory) -> Iterator[str]:
    for one in history.set_aside:
        where = f"{one.path} on {one.node}"
        if not any(verb(move) == "promote" for move in history.moves):
            yield f"wrong-set-aside: {where} exists, although no promotion was manual"
        elif not one.command or not one.warned:
            yield f"wrong-set-aside: status does not list {where}, or does not warn about it"
        elif one.remains:
            yield f"bad-advice: `{one.command}` did not remove {where} from the disk and from status"


def verification(history: RegionsHistory) -> Iterator[str]:
    """The regions do not have each other's CA, so the link between them is only encrypted."""
    return judge_tls.unverified([link for link in history.links if link.mode == "disable"
                                 or REGION_OF.get(link.upstream) == REGION_OF[link.replica]])


def findings(history: RegionsHistory) -> list[str]:
    checks = (one_writer, yielding, right_region, rows, set_aside, replication, service, undisturbed, commands,
              warnings, false_warnings, verification)
    return [finding for check in checks for finding in check(history)]
