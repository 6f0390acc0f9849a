"""The client of the soak test and the benchmark detects a lost commit and a second writer."""

from unittest import TestCase

from support.replicated import Replicated
from support.world import Expectation, expect
from support.writers import TABLE, Commit, Writers, find_second_writer

CLUSTER = "replicated"


def test_replicated_writers_detect_violations(world):
    old, new = Commit(1, "db1", 1, 0, 1), Commit(2, "db2", 2, 4, 5)
    expect(not find_second_writer([old, new, Commit(3, "db1", 1, 2, 9)]), "a delayed acknowledgement is allowed")
    expect(find_second_writer([old, new, Commit(3, "db1", 1, 6, 7)]), "a new commit on the old primary is reported")
    expect(find_second_writer([old, new._replace(timeline=1)]), "two primaries on one timeline are reported")
    orders = Replicated(world).begin()
    orders.sql(TABLE)
    with Writers(world.lab) as writers:
        writers.wait_commits(10)
        expect(writers.verify() >= 10, "all commits are present")
        orders.sql(f"DELETE FROM written WHERE id = {writers.commits[3].row}")
        TestCase().assertRaises(Expectation, writers.verify)
