"""Faults that slow or stall replication on native nodes. Each lasts for a `with` block."""

from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from typing import Any

import psycopg2  # type: ignore[import]

from . import database
from .faults import filtered, repeated
from .replicated import DEADLINE_S
from holdfast_lab import Lab, network, places, wait_until, wire

RECEIVER = "SELECT pid FROM pg_stat_wal_receiver"
BLOCKED = "SELECT 1 FROM pg_stat_activity WHERE backend_type = 'startup' AND wait_event_type = 'Lock'"


def _in_network(lab: Lab, function: Callable[[], Any]) -> Any:
    with ThreadPoolExecutor(1, initializer=network.enter, initargs=(lab.name,)) as pool:
        return pool.submit(function).result()


def receiver(lab: Lab, node: str) -> str:
    """The process ID of the node's WAL receiver."""
    return str(wait_until(lambda: database.sql(lab, lab[node].address(), RECEIVER), DEADLINE_S, "a WAL receiver"))


@contextmanager
def frozen(lab: Lab, node: str) -> Iterator[None]:
    """The WAL receiver stops, as on a hung disk. Its node keeps responding."""
    pid = receiver(lab, node)
    lab[node].run(f"kill -STOP {pid}")
    try:
        yield
    finally:
        lab[node].run(f"kill -CONT {pid}", check=False)


@contextmanager
def slow(lab: Lab, node: str, pause_s: float = 0.4) -> Iterator[None]:
    """The WAL receiver runs for only 20 ms between pauses."""
    pid = receiver(lab, node)
    with repeated(lambda: lab[node].run(f"kill -STOP {pid}; sleep {pause_s}; kill -CONT {pid}; sleep 0.02")):
        yield


@contextmanager
def stalled(lab: Lab, replicas: Sequence[str]) -> Iterator[None]:
    """The replicas receive no packet from their primary's server."""
    with ExitStack() as stack:
        for node in replicas:
            stack.enter_context(filtered(lab, node, "tcp sport 5432 drop"))
        yield


@contextmanager
def replay_blocked(lab: Lab, primary: str, replicas: Sequence[str]) -> Iterator[None]:
    """A report on each replica holds a lock that replay needs, for up to max_standby_streaming_delay."""
    def wait_for(statement: str) -> None:
        wait_until(lambda: all(database.sql(lab, lab[node].address(), statement) for node in replicas),
                   DEADLINE_S, statement)

    def connect(node: str) -> Any:
        return _in_network(lab, lambda: psycopg2.connect(host=lab[node].address(), user="postgres"))
    database.sql(lab, lab[primary].address(), "CREATE TABLE IF NOT EXISTS report ()")
    wait_for("SELECT to_regclass('report')")
    with ExitStack() as stack:
        for node in replicas:
            stack.enter_context(closing(connect(node))).cursor().execute("TABLE report")
        database.sql(lab, lab[primary].address(), "TRUNCATE report")
        wait_for(BLOCKED)
        yield


@contextmanager
def distant(lab: Lab, node: str, rtt_ms: int = 40) -> Iterator[None]:
    """Delays all public traffic of a node."""
    port, ends = places.tap(node, "public"), ("near", "far")
    with ExitStack() as stack:
        wire.create(lab.name, ends, rtt_ms)
        stack.callback(wire.delete, lab.name, ends)
        network.ip(lab.name, ["link add distant up type bridge", "link set near up master public",
                              "link set far up master distant"])
        stack.callback(network.ip, lab.name, ["link delete distant"])
        network.ip(lab.name, [f"link set {port} master distant"])
        stack.callback(network.ip, lab.name, ["link set near nomaster", f"link set {port} master public"])
        yield
