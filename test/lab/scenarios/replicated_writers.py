"""The client of the benchmarks detects a cancelled commit, a lost commit and a second writer."""

from unittest import TestCase

from support.faults import module_missing
from support.replica_faults import stalled
from support.replicated import DEADLINE_S, Replicated
from support.world import Expectation, expect, wait_until
from support.writers import TABLE, Commit, Writers, find_second_writer

CLUSTER = "replicated"
CANCEL = ("SELECT pg_cancel_backend(pid) FROM pg_stat_activity "
          "WHERE application_name = 'writer' AND wait_event = 'SyncRep'")


def test_replicated_writers_detect_violations(world):
    old, new = Commit(1, "db1", 1, 0, 1), Commit(2, "db2", 2, 4, 5)
    expect(not find_second_writer([old, new, Commit(3, "db1", 1, 2, 9)]), "a delayed acknowledgement is allowed")
    expect(find_second_writer([old, new, Commit(3, "db1", 1, 6, 7)]), "a new commit on the old primary is reported")
    expect(find_second_writer([old, new._replace(timeline=1)]), "two primaries on one timeline are reported")
    with module_missing(world.lab):
        orders = Replicated(world).begin()
    orders.sql(TABLE)
    with Writers(world.lab) as writers:
        writers.wait_commits(10)
        with stalled(world.lab, ("db2", "db3")):
            wait_until(lambda: orders.sql(CANCEL), DEADLINE_S, "a waiting commit")
            wait_until(lambda: writers.warned, DEADLINE_S, "a warning for the cancelled commit")
        writers.wait_commits(10)
        expect(writers.verify() >= 10, "all commits are present")
        orders.sql(f"DELETE FROM written WHERE id = {writers.commits[3].row}")
        TestCase().assertRaises(Expectation, writers.verify)
