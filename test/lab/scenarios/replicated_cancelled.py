"""Clients with a query timeout, while the primary loses its peers. PARTITIONS=50 sets the number of partitions."""

import os
import threading
from contextlib import suppress

import psycopg2

from support import database
from support.answers import wait_warning
from support.faults import module_missing, partitioned
from support.replicated import DEADLINE_S, Replicated
from support.world import expect, wait_until
from support.writers import TABLE, Writers

CLUSTER = "replicated"
PARTITIONS = int(os.environ.get("PARTITIONS", 2))
QUERY_TIMEOUT_S = 0.2


class CancellingWriters(Writers):
    """Like JDBC with setQueryTimeout: each sends a cancel request when a statement is slow, and ignores warnings."""

    cancelled = 0

    def _insert(self, node, connection):
        def cancel():
            self.cancelled += 1
            with suppress(psycopg2.Error):      # The server may have stopped.
                connection.cancel()
        timer = threading.Timer(QUERY_TIMEOUT_S, cancel)
        timer.start()
        try:
            super()._insert(node, connection)
        finally:
            timer.cancel()
            timer.join()


def _lost_rows(world, orders, partitions):
    orders.sql(f"{TABLE}; ALTER ROLE postgres SET client_min_messages = error")
    with CancellingWriters(world.lab) as writers:
        for _ in range(partitions):
            old = orders.wait_healthy()
            writers.wait_commits()
            before = writers.cancelled
            with partitioned(world.lab, old):
                wait_until(lambda: writers.cancelled > before, DEADLINE_S, "a client cancels its commit")
                writers.wait_commits(but=old)
        new = orders.wait_healthy()
        acknowledged = {str(commit.row) for commit in writers.commits[:]}
        lost = acknowledged - set(database.sql(world.lab, world.lab[new].address(), "TABLE written").split())
    print(f"{partitions} partitions, {writers.cancelled} cancel requests, {len(acknowledged)} acknowledged rows, "
          f"{len(lost)} lost", flush=True)
    return lost


def test_replicated_cancelled_commits_are_not_lost(world):
    orders = Replicated(world).begin()
    world.cluster.run("db1", "validate", "--only", "engine.durable")
    lost = _lost_rows(world, orders, PARTITIONS)
    expect(not lost, f"no acknowledged row is lost: {sorted(lost)}")


def test_replicated_cancelled_commits_are_lost_without_the_module(world):
    with module_missing(world.lab):
        orders = Replicated(world).begin()
        wait_warning(world, "db2", "copy-unprotected", "holdfast_commit")
        report = world.cluster.attempt("db1", "validate", "--only", "engine.durable")
        expect("holdfast_commit" in report.out, f"validate names the module: {report}")
        expect(_lost_rows(world, orders, 1), "PostgreSQL alone loses acknowledged rows")


def test_replicated_stranded_slot_is_named(world):
    orders = Replicated(world).begin()
    world.cluster.apply(orders.yaml().replace("type: postgresql", "type: postgresql, settings: {wal_level: logical}"))
    orders.run("restart", "orders")
    old = orders.wait_healthy()
    orders.sql("SELECT pg_create_logical_replication_slot('feed', 'pgoutput')")
    wait_warning(world, "db3", "copy-unprotected", "slot feed")
    moved = " ".join(orders.run("move", "orders").split())
    expect(f"note: these logical slots stay on orders@{old}" in moved and ": feed." in moved,
           f"the move names the slot: {moved}")
    wait_warning(world, "db3", "copy-amiss", "logical slot feed")
    orders.wait_healthy()
    expect("note:" not in orders.run("move", "orders", old), "the move back leaves no slot behind")
    wait_until(lambda: all(one["code"] != "copy-amiss" for one in world.cluster.status("db3")["warnings"]), DEADLINE_S,
               "the warning ends when the slot is on the primary again")
