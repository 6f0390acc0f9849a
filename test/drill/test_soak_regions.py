#!/usr/bin/python3
"""The judge for two regions rejects each wrong history, and accepts the nearest right one. No lab is needed."""

import itertools
import subprocess
import sys
import unittest
from dataclasses import replace

sys.dont_write_bytecode = True

from test_soak_judge import DEFAULT, REPOSITORY, THREE, Commit  # noqa: E402
from checking import soak  # noqa: E402
from holdfast_soak.history import Link, Remedy, SetAside  # noqa: E402
from holdfast_soak.plan import Draw  # noqa: E402
from holdfast_soak.regions import administrator, faults, judge, plan  # noqa: E402
from holdfast_soak.regions.history import Period, RegionsHistory, View  # noqa: E402

EAST, WEST, END = ("db1", "db2", "db3"), ("db4", "db5", "db6"), 300
CUT = Period("link-cut", WEST, 20, 40)
PROMOTE = Remedy(30, "holdfast promote orders --lose 'all after 1970-01-01 00:00:19 UTC'", region="west", returned=31)
RECOPY = Remedy(200, "holdfast recopy orders --yes", region="east", returned=205)
SWITCH = Remedy(30, "holdfast demote orders --switchover", region="east", returned=33)
REFUSED = SWITCH._replace(error="exits with 1 [site-unreachable]")
FAILED = SWITCH._replace(error="exits with 1 [no-primary]", returned=60)
WARNED = [View(at, region, {"copy-cut-off": "warning"}, last_row=9999)
          for at in range(5, END, 10) for region in ("east", "west")]
ALERT = {"cluster": "west", "time_ms": 50_000, "severity": "critical", "code": "two-primaries", "what": []}


def played(servers, *events, **more):
    """`servers` is like "db1:0-20 db4:32-300". Each commits once a second, and the first one's row N is at N s."""
    commits = []
    for number, server in enumerate(servers.split()):
        node, first, last = server.replace("-", ":").split(":")
        commits += [Commit(1000 * number + at, node, number, at - 0.2, at - 0.1) for at in range(int(first), int(last))]
    commits.sort(key=lambda commit: commit.acknowledged)
    periods, remedies, views = ([one for one in events if isinstance(one, kind)] for kind in (Period, Remedy, View))
    history = RegionsHistory(THREE, DEFAULT, "db1", 0, end=END, commits=commits, faults=periods, remedies=remedies,
                             views=WARNED + views, present={commit.row for commit in commits}, found=set())
    return replace(history, **more)


def without(history, *rows):
    return replace(history, present=history.present - set(rows), found=set(rows))


def replaced(until, *events, **more):
    return played(f"db1:0-{until} db4:32-300", CUT, PROMOTE, RECOPY, *events, **more)


class Case(unittest.TestCase):
    def finds(self, history, *codes):
        found = judge.findings(history)
        self.assertEqual({finding.partition(":")[0] for finding in found}, set(codes), found)


class Writers(Case):
    def test_only_a_manual_promotion_allows_two(self):
        self.finds(replaced(42))
        self.finds(played("db1:0-300 db4:32-42", CUT), "two-primaries", "wrong-region")
        self.finds(played("db1:0-31 db4:32-300", SWITCH))
        self.finds(played("db1:0-35 db4:32-300", SWITCH), "two-primaries")

    def test_a_promotion_does_not_allow_two_in_one_region(self):
        self.finds(played("db1:0-42 db4:32-300 db2:35-42", CUT, PROMOTE), "two-primaries")

    def test_the_replaced_region_stops_soon_after_contact(self):
        for fault in ((), *([Period(name, victims, 10, 100)] for name, victims in (
                ("stop-corosync", EAST), ("cannot-connect", EAST), ("cannot-connect", WEST), ("dead-holdfastd", WEST),
                ("dead-holdfastd", ("db2",))))):
            with self.subTest(fault):
                self.finds(replaced(48, *fault))
                self.finds(replaced(51, *fault), "two-primaries")

    def test_contact_needs_a_daemon_that_can_connect(self):
        apart = Period("cannot-connect", EAST, 10, 100), Period("dead-holdfastd", WEST, 35, 100)
        self.finds(replaced(105, *apart))
        self.finds(replaced(115, *apart), "two-primaries")

    def test_a_primary_that_cannot_be_stopped_is_reported(self):
        dead, view = Period("dead-holdfastd", EAST, 10, 110), View(45, "west", {"two-primaries": "critical"})
        self.finds(replaced(112, dead, view, alerts=[ALERT]))
        self.finds(replaced(125, dead, view, alerts=[ALERT]), "two-primaries")
        self.finds(replaced(112, dead, view), "no-alert")
        self.finds(replaced(112, dead, view, alerts=[ALERT | {"code": "no-quorum"}]), "no-alert")
        self.finds(replaced(112, dead, view._replace(warnings={"two-primaries": "warning"}), alerts=[ALERT]),
                   "no-warning")
        self.finds(replaced(112, dead, Period("cannot-connect", WEST, 10, 110)))

    def test_a_replaced_region_does_not_start(self):
        lost = Period("region-loss", EAST, 20, 40)
        self.finds(played("db1:0-20 db4:32-300", lost, PROMOTE))
        self.finds(played("db1:0-20 db4:32-300 db1:43-44", lost, PROMOTE), "stale-start")
        self.finds(played("db1:0-34 db4:32-300 db2:38-39", CUT, PROMOTE, Period("region-reset", EAST, 34, 35)),
                   "stale-start")
        self.finds(played("db1:0-20 db4:32-210 db1:213-300", lost, PROMOTE, RECOPY,
                          SWITCH._replace(at=210, region="west", returned=214)))

    def test_the_later_promotion_wins(self):
        self.finds(played("db1:0-300 db4:32-42", CUT, PROMOTE), "wrong-region", "no-service")
        self.finds(replaced(42, View(45, "east", {"superseded": "warning"})))
        self.finds(replaced(42, View(45, "west", {"superseded": "warning"})), "wrong-region")


class Verification(Case):
    def test_only_the_link_between_the_regions_may_be_unverified(self):
        for upstream, mode, *codes in (("db4", "verify-full"), ("db1", "prefer"),
                                       ("db4", "prefer", "unverified-replication"),
                                       ("db1", "disable", "unverified-replication")):
            self.finds(played("db1:0-300", links=[Link(50, "db5", upstream, mode)]), *codes)


class Data(Case):
    def test_switchovers_and_local_failovers_lose_nothing(self):
        for history in (played("db1:0-31 db4:32-300", SWITCH),
                        played("db1:0-31 db2:35-300", CUT, Period("power-cut", ("db1",), 31, 40))):
            self.finds(history)
            self.finds(without(history, 30), "lost-commits")

    def test_a_promotion_leaves_only_announced_rows_behind(self):
        self.finds(without(replaced(42), *range(20, 42)))
        self.finds(without(replaced(42), 18), "lost-commits")
        self.finds(without(replaced(42), 1035), "lost-commits")
        for promotion in (PROMOTE._replace(had={20}), PROMOTE._replace(command="holdfast promote orders")):
            self.finds(without(replaced(42, remedies=[promotion]), 20), "lost-commits")

    def test_the_replaced_region_retains_them(self):
        self.finds(replace(without(replaced(42), 40, 41), found={40}), "erased-commits")

    def test_only_a_promotion_needs_a_repair(self):
        aside = SetAside("db4", "/orders.before-rebuild-1", 200, "rm -r /orders.before-rebuild-1", True)
        self.finds(played("db1:0-31 db4:32-300", SWITCH, RECOPY), "manual-repair")
        self.finds(played("db1:0-300", CUT, set_aside=[aside]), "wrong-set-aside")
        self.finds(replaced(42, set_aside=[aside]))
        self.finds(replaced(42, set_aside=[aside._replace(warned=False)]), "wrong-set-aside")
        self.finds(replaced(42, set_aside=[aside._replace(remains=True)]), "bad-advice")


class Service(Case):
    LOST = Period("region-loss", WEST, 10, 150)

    def test_a_local_failover_does_not_need_the_standby(self):
        crash = Period("power-cut", ("db1",), 20, 150)
        self.finds(played("db1:0-20 db2:30-300", self.LOST, crash))
        self.finds(played("db1:0-20 db2:55-300", self.LOST, crash), "no-service")

    def test_a_healthy_primary_is_left_alone(self):
        for event in (self.LOST, Period("stop-corosync", EAST, 10, 40), Period("dead-holdfastd", EAST, 10, 40)):
            self.finds(played("db1:0-300", event))
            self.finds(played("db1:0-20 db1:21-300", event), "own-outage")

    def test_a_primary_that_waits_needs_advice_that_works(self):
        reset, promotion = Period("region-reset", EAST, 20, 21), PROMOTE._replace(region="east")
        self.finds(played("db1:0-20 db1:35-300", self.LOST, reset, promotion))
        self.finds(played("db1:0-20 db1:155-300", self.LOST, reset), "no-advice")
        self.finds(played("db1:0-20 db1:155-300", reset), "no-service")
        self.finds(played("db1:0-20 db1:155-300", self.LOST, reset, promotion, View(40, "east", {}, ("promote",))),
                   "no-service")
        self.finds(replaced(42, remedies=[PROMOTE, RECOPY._replace(error="exits with 1")]), "bad-advice")

    def test_a_lost_region_serves_when_it_returns(self):
        lost = Period("region-loss", EAST, 20, 150)
        self.finds(played("db1:0-20 db1:160-300", lost))
        self.finds(played("db1:0-20 db1:250-300", lost), "no-service")

    def test_a_switchover_is_refused_exactly_when_it_must_be(self):
        broken = Period("cannot-connect", EAST, 10, 70)
        self.finds(played("db1:0-300", broken, REFUSED))
        self.finds(played("db1:0-31 db1:33-300", broken, REFUSED), "own-outage")
        self.finds(played("db1:0-300", REFUSED), "failed-switchover")
        self.finds(played("db1:0-31 db4:32-300", broken, SWITCH), "failed-switchover")

    def test_an_interrupted_switchover_ends(self):
        self.finds(played("db1:0-31 db4:155-300", FAILED, Period("link-cut", WEST, 31, 150)))
        self.finds(played("db1:0-31 db4:250-300", FAILED, Period("link-cut", WEST, 31, 150)), "no-service")
        self.finds(played("db1:0-31 db4:155-300", FAILED, Period("power-cut", ("db1",), 31, 150)), "no-service")
        self.finds(played("db1:0-31 db4:155-300", FAILED, Period("region-loss", WEST, 31, 150)), "no-advice")
        self.finds(played("db1:0-31 db1:35-300", FAILED), "failed-switchover")

    def test_both_regions_report_a_broken_direction(self):
        broken = Period("cannot-connect", EAST, 10, 50)
        self.finds(played("db1:0-300", broken))
        self.finds(played("db1:0-300", broken, views=[*WARNED[::2], View(49, "west", {}, last_row=48)]), "no-warning")
        self.finds(played("db1:0-300", broken._replace(ended=20), views=[]))
        self.finds(played("db1:0-300", self.LOST, views=WARNED[::2]))

    def test_a_region_without_power_is_no_second_primary(self):
        events = Period("region-loss", EAST, 20, 40), PROMOTE, View(33, "west", {"two-primaries": "critical"})
        self.finds(played("db1:0-20 db4:32-300", *events), "wrong-status")
        self.finds(replaced(42, events[-1]))

    def test_the_standby_replicates_without_its_leader(self):
        dead = Period("dead-holdfastd", ("db4",), 10, 50)
        self.finds(played("db1:0-300", dead, views=[View(49, "west", {}, last_row=48)]))
        self.finds(played("db1:0-300", dead, views=[View(49, "west", {}, last_row=15)]), "no-replication")

    def test_the_command_comes_from_status(self):
        self.assertEqual(administrator.command_of({"code": "site-unheard", "hint": "Run `holdfast promote orders`."}),
                         "holdfast promote orders")
        self.assertIsNone(administrator.command_of({"code": "superseded", "hint": "Run `holdfast status` there."}))


class Plan(unittest.TestCase):
    def words(self, draws):
        self.assertFalse(any(map(plan.objection, draws)))
        return {part for draw in draws for word in draw.words for part in word.split("/")}

    def test_the_seed_determines_the_rounds_and_a_run_draws_everything(self):
        first, again, other = (list(itertools.islice(plan.draws(seed), 150)) for seed in (1, 1, 2))
        self.assertTrue(first == again != other)
        self.assertEqual(self.words([*first, *map(Draw, plan.INCIDENTS)]), set(plan.WORDS))

    def test_the_fixed_rounds_have_every_step_and_every_fault_of_a_region(self):
        self.assertLessEqual({*plan.STEPS, *faults.LINK, *faults.POWER, *faults.NO_DAEMON},
                             self.words(list(map(Draw, soak.FIXED["postgresql/replicated/regions"]))))
        self.assertTrue(any("--regions" in job.argv for job in soak.fresh(1)))

    def test_wrong_draws(self):
        for text in ("", "promote", "link-cut/leader", "switchover+at-once", "at-offer+reset/primary",
                     "region-loss/active+reset/primary", "region-loss/standby+link-cut/standby+promote",
                     "stop-corosync/active+switchover", "failback+switchover"):
            self.assertTrue(plan.objection(Draw(text)), text)

    def test_other_clusters_are_refused(self):
        for option in ("--engine=mariadb", "--storage=shared", "--zones"):
            done = subprocess.run([REPOSITORY / "drill/soak", "--regions", option], capture_output=True, text=True,
                                  check=False)
            self.assertEqual((done.returncode, "error: --regions" in done.stderr), (2, True))


if __name__ == "__main__":
    unittest.main()
