"""Judges what replicas and clients verify, and what status says about bad certificate files."""

from collections.abc import Iterator

from .commits import between, changes, clock, longest_gap
from .history import VERIFIED, History, Link, Sample, Spoiled
from .timings import FILES_S, PAUSE_S


def unverified(links: list[Link]) -> Iterator[str]:
    weak = [link for link in links if link.mode != VERIFIED]
    for replica, link in sorted({link.replica: link for link in reversed(weak)}.items()):
        yield f"unverified-replication: {replica} connected to {link.upstream} with {link.mode} at {clock(link.at)}"


def replication(history: History) -> Iterator[str]:
    return unverified(history.links)


def clients(history: History) -> Iterator[str]:
    """Only a node whose last good certificate has expired has nothing that the clients accept."""
    spoiled = history.spoiled
    wrong = [one for one in history.rejections if not (
        spoiled and one.server in spoiled.nodes and spoiled.lapsed <= one.at < spoiled.fixed + FILES_S)]
    for server, one in sorted({one.server: one for one in reversed(wrong)}.items()):
        yield f"rejected-certificate: a client that verifies rejected {server} at {clock(one.at)}: {one.why}"


def names_files(sample: Sample, spoiled: Spoiled) -> bool:
    return any(any(node in text for node in spoiled.nodes) and any(path in text for path in spoiled.paths)
               for text in sample.tls)


def files(history: History) -> Iterator[str]:
    if not (spoiled := history.spoiled):
        return
    first = history.steps[0].began if history.steps else history.end
    if changes(between(history.commits, spoiled.began, first)) or longest_gap(history.served, spoiled.began,
                                                                              first) > PAUSE_S:
        yield "own-outage: bad certificate files alone stopped or paused the primary"
    for since in spoiled.warning_due:
        if not any(since < one.at < since + FILES_S and names_files(one, spoiled) for one in history.samples):
            yield (f"no-warning: for {FILES_S} s from {clock(since)}, no tls-incomplete named "
                   f"{' or '.join(spoiled.nodes)} and the bad file")
    if late := next((one for one in history.samples if one.tls and one.at > spoiled.fixed + FILES_S), None):
        yield f"wrong-status: {late.at - spoiled.fixed:.0f} s after the files were fixed, status says: {late.tls[0]}"
