#!/usr/bin/python3
"""The soak test's judge accepts a correct history and finds each planted fault. No lab is needed."""

import itertools
import sys
import unittest
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "drill"))

try:
    from holdfast_soak import judge, plan
    from holdfast_soak.expectation import Harm, Layout, harm_to, must_keep_primary, must_serve
    from support.writers import Commit
except ModuleNotFoundError as missing:
    if missing.name not in ("psycopg2", "pymysql"):
        raise
    print(missing)
    sys.exit(77)


def commits(node, server, start, end):
    """Two in each second. The row is twice the time."""
    return [Commit(row, node, server, row / 2 - 0.01, row / 2) for row in range(2 * start, 2 * end + 1)]


def codes(findings):
    return [finding.partition(":")[0] for finding in findings]


def alert(code, done, since=101, sent=145):
    return {"code": code, "title": "orders", "what": [], "done": [done], "nodes": ["db1"],
            "since_ms": 1000 * since, "time_ms": 1000 * sent}


STEADY = commits("db1", 0, 1, 200)
FAILED_OVER = commits("db1", 0, 1, 100) + commits("db2", 1, 140, 200)
BLOCKED = commits("db1", 0, 1, 100) + commits("db1", 0, 140, 200)
FAILOVER, = judge.failovers(FAILED_OVER)
ROWS = set(range(1000))


class Data(unittest.TestCase):
    def test_lost_row(self):
        self.assertEqual(codes(judge.rows(FAILED_OVER, ROWS, [])), [])
        self.assertEqual(codes(judge.rows(FAILED_OVER, ROWS - {200}, [])), ["lost-commits"])

    def test_only_the_announced_period_may_be_lost(self):
        seconds, after = "--lose 'up to 5 s, 2 or more transactions'", "--lose 'all after 1970-01-01 00:01:35 UTC'"
        for option, second, accepted in ((seconds, 96, True), (seconds, 94, False), (seconds, 150, False),
                                         (after, 96, True), (after, 94, False), ("--force", 100, False)):
            with self.subTest(option=option, second=second):
                found = judge.rows(FAILED_OVER, ROWS - {2 * second}, [judge.Remedy(139, f"holdfast promote {option}")])
                self.assertEqual(codes(found), [] if accepted else ["lost-commits"])

    def test_a_late_acknowledgement_is_not_a_second_primary(self):
        late, new = ([*FAILED_OVER, Commit(999, "db1", 0, sent, 201)] for sent in (100, 150))
        self.assertEqual(codes(judge.rows(late, ROWS, [])), [])
        self.assertEqual(judge.failovers(late), [FAILOVER])
        self.assertEqual(codes(judge.rows(new, ROWS, [])), ["two-primaries"])

    def test_checksums(self):
        self.assertEqual(codes(judge.checksums({"db1": [(2, 7)], "db2": [(2, 7)]})), [])
        self.assertEqual(codes(judge.checksums({"db1": [(2, 7)], "db2": [(2, 8)]})), ["checksums-differ"])


class Service(unittest.TestCase):
    def test_own_outage(self):
        self.assertEqual(codes(judge.undisturbed(STEADY, 1, 200)), [])
        for history in (BLOCKED, STEADY[:200], commits("db1", 0, 1, 100) + commits("db1", 1, 101, 200)):
            self.assertEqual(codes(judge.undisturbed(history, 1, 200)), ["own-outage"])

    def test_expectations(self):
        three, shared = Layout(required=1, quorum_commit=True), Layout(shared=True)
        pair, strict = Layout(("db1", "db2")), Layout(("db1", "db2"), required=1)
        for layout, harms, serves, keeps in (
                (three, {"db1": Harm.SERVER}, True, False), (three, {"db1": Harm.VOTE}, True, True),
                (three, {"db2": Harm.VOTE, "db3": Harm.VOTE}, True, True),
                (three, {"db1": Harm.ALL, "db2": Harm.SERVER}, False, False),
                (three, {"db2": Harm.REPLICATION, "db3": Harm.SERVER}, False, False),
                (three, {"db2": Harm.STANDBY, "db3": Harm.STANDBY}, True, True),
                (three, {"db2": Harm.STANDBY, "db3": Harm.SERVER}, False, False),
                (three, {"db1": Harm.STANDBY}, True, False),
                (three, {"db1": Harm.STANDBY, "db2": Harm.VOTE}, False, False),
                (three, {"db1": Harm.STANDBY, "db2": Harm.VOTE, "db3": Harm.VOTE}, False, False),
                (pair, {"db2": Harm.ALL}, True, True), (pair, {"db2": Harm.ALL, "db3": Harm.VOTE}, False, False),
                (strict, {"db1": Harm.ALL}, False, False), (strict, {"db2": Harm.ALL}, False, False),
                (strict, {"db3": Harm.ALL}, True, True), (shared, {"db1": Harm.VOTE}, True, False),
                (shared, {"db2": Harm.VOTE, "db3": Harm.VOTE}, False, False)):
            with self.subTest(layout=layout, harms=harms):
                self.assertEqual(must_serve(layout, "db1", harms), serves)
                self.assertEqual(must_keep_primary(layout, "db1", harms), keeps)

    def test_zones(self):
        sites = (("db1", "db2"), ("db3", "db4"), ("db5",))
        zones = Layout(sum(sites, ()), required=1, quorum_commit=True, sites=sites)
        for lost, hung, serves, keeps in (("db1 db2", "", True, False), ("db3 db4", "", True, True),
                                          ("db3 db5", "", True, True), ("db3 db4 db5", "", False, False),
                                          ("db3 db4", "db5", False, False), ("db1 db2", "db3", False, False)):
            with self.subTest(lost=lost, hung=hung):
                harms = dict.fromkeys(lost.split(), Harm.ALL) | dict.fromkeys(hung.split(), Harm.SERVER)
                self.assertEqual(must_serve(zones, "db1", harms), serves)
                self.assertEqual(must_keep_primary(zones, "db1", harms), keeps)

    def test_only_a_lone_primary_may_stop_without_quorum(self):
        pair, strict = Layout(("db1", "db2")), Layout(("db1", "db2"), required=1)
        stopped = Harm.MANAGER | Harm.STANDBY
        for layout, earlier, serves in ((pair, {"db2": stopped}, False), (strict, {"db2": stopped}, True),
                                        (pair, {"db3": stopped}, True), (pair, {"db2": Harm.MANAGER}, True),
                                        (pair, {}, True), (Layout(quorum_commit=True), {"db2": stopped}, True)):
            with self.subTest(layout=layout, earlier=earlier):
                harms = earlier | {"db1": harm_to(layout, "db1", Harm.VOTE, earlier)}
                self.assertEqual(must_serve(layout, "db1", harms), serves)
        self.assertTrue(must_serve(pair, "db1", {"db1": Harm.VOTE, "db2": harm_to(pair, "db2", stopped, {})}))


class Reports(unittest.TestCase):
    def test_status(self):
        for at, available, true in ((90, True, True), (110, True, True), (125, True, False), (125, False, True),
                                    (145, False, True), (170, False, False)):
            with self.subTest(at=at, available=available):
                found = judge.status(BLOCKED, [judge.Sample(at, "db2", available, "commits-wait")] * 3)
                self.assertEqual(codes(found), [] if true else ["wrong-status"])

    def test_status_is_briefly_wrong(self):
        samples = [judge.Sample(125, "db2", available, None) for available in (True, True, False, True)]
        self.assertEqual(codes(judge.status(BLOCKED, samples)), [])

    def test_status_at_the_start_of_an_outage(self):
        quick = commits("db1", 0, 1, 100) + commits("db2", 1, 100, 200)[1:]
        for history in (BLOCKED, quick):
            self.assertEqual(codes(judge.status(history, [judge.Sample(100.2, "db2", False, None)])), [])
        self.assertEqual(codes(judge.status(quick, [judge.Sample(105, "db2", False, None)])), ["wrong-status"])

    def test_outage(self):
        true = {"time_ms": 139_500, "outage_ms": 39_000, "planned": False}
        self.assertEqual(codes(judge.outage(FAILOVER, true)), [])
        for wrong in ({"outage_ms": 230}, {"outage_ms": 99_000}, {"time_ms": 50_000}, {"planned": True}):
            self.assertEqual(codes(judge.outage(FAILOVER, true | wrong)), ["wrong-outage"])

    def test_outage_of_an_isolated_server(self):
        for outage_ms, expected in ((230, ["wrong-outage"]), (39_000, []), (99_000, []), (150_000, ["wrong-outage"])):
            reported = {"time_ms": 139_500, "outage_ms": outage_ms, "planned": False}
            self.assertEqual(codes(judge.outage(FAILOVER, reported, unobserved_s=60)), expected)

    def test_missing_alert(self):
        text = "orders failed over to db2"
        self.assertTrue(judge.is_alerted(FAILOVER, [alert("node-down", text)]))
        for wrong in (alert("node-down", text, 40, 50), alert("node-down", text, sent=300),
                      alert("node-down", "orders failed over to db3"), alert("restarted", "restarted on db2")):
            self.assertFalse(judge.is_alerted(FAILOVER, [wrong]))

    def test_false_alert(self):
        for message, true, false in ((alert("failover", "orders failed over"), FAILED_OVER, BLOCKED),
                                     (alert("commits-wait", ""), BLOCKED, STEADY),
                                     (alert("node-down", "Holdfast took no action."), STEADY, FAILED_OVER)):
            self.assertEqual(codes(judge.alert(message, true)), [])
            self.assertEqual(codes(judge.alert(message, false)), ["false-alert"])


class Plan(unittest.TestCase):
    def draws(self, seed, *setup):
        return list(itertools.islice(plan.draws(seed, plan.setup_of(*setup)), 150))

    def test_the_seed_determines_rounds_that_fit(self):
        for setup in itertools.product(("postgresql", "mariadb", "mysql"), ("shared", "replicated"), (False, True)):
            self.assertEqual(self.draws(1, *setup), self.draws(1, *setup))
            self.assertNotEqual(self.draws(1, *setup), self.draws(2, *setup))
            self.assertTrue(all(draw.fits(plan.setup_of(*setup)) for draw in self.draws(1, *setup)))

    def test_a_run_draws_everything(self):
        words = {word.partition("/")[0] for zones in (False, True)
                 for draw in self.draws(1, "postgresql", "replicated", zones) for word in draw.words}
        self.assertEqual(words, {*plan.FAULTS, *plan.WORKLOADS, *plan.HISTORIES, *plan.MODIFIERS})

    def test_with_zones_each_round_has_a_site_fault(self):
        self.assertTrue(all(draw.text.startswith("site-") for draw in self.draws(1, "mariadb", "replicated", True)))

    def test_wrong_draws(self):
        for text in ("site-loss/primary", "storm", "reset", "reset/db1", "reset/primary+strom",
                     "reset/primary+role-settings"):
            self.assertFalse(plan.Draw(text).fits(plan.setup_of("mariadb", "replicated")), text)


if __name__ == "__main__":
    unittest.main()
