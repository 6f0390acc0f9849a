#!/usr/bin/python3
"""The soak test's draws, its jobs, and what it expects after each fault. No lab is needed."""

import itertools
import sys
import unittest

sys.dont_write_bytecode = True

import test_soak_judge  # noqa: F401, E402 (sets the path, and skips without the database drivers)
from checking import output, soak  # noqa: E402
from holdfast_soak import plan, run  # noqa: E402
from holdfast_soak.expectation import Harm, Layout, harm_to, must_keep_primary, must_serve  # noqa: E402


class Jobs(unittest.TestCase):
    """The rounds that `make check`, `make check-full` and `make search` play."""

    def test_the_fixed_rounds_are_spelled_out_and_cover_every_fault(self):
        drawn = set()
        for job in (*soak.jobs(False), *soak.jobs(True)):
            texts = job.argv[job.argv.index("--draw") + 1:]
            engine, storage = (job.argv[job.argv.index(option) + 1] for option in ("--engine", "--storage"))
            self.assertEqual((job.counted, job.tests), (True, plan.round_names(texts)))
            self.assertNotIn("--seed", job.argv)
            for draw in map(plan.Draw, texts) if "--regions" not in job.argv else ():
                setup = plan.setup_of(engine, storage, "--zones" in job.argv, "--backups" in job.argv,
                                      "--certificates" in job.argv)
                self.assertTrue(draw.fits(setup), draw)
                drawn |= {word.partition("/")[0] for word in draw.words}
        self.assertEqual(drawn, {*plan.FAULTS, *plan.WORKLOADS, *plan.HISTORIES, *plan.MODIFIERS, *plan.MISTAKES})

    def test_the_runner_reads_each_round_with_all_its_codes(self):
        job, = soak.jobs(False)
        first, second, third = job.tests
        failure = run.summary(["wrong-status: one\ntwo", "lost-commits: three", "wrong-status: four"])
        lines = [f"{first} ...", "  passed (round 1)", f"{second} ...", f"  FAILED: {failure}", "      logs: /logs",
                 f"{third} ...", "  passed (round 3)", "2 passed, 1 failed"]
        results = output.results_of(job, 1, list(enumerate(lines)), 9)
        self.assertEqual([result.result for result in results], ["passed", "failed", "passed"])
        self.assertRegex(results[1].reason, r"^\[lost-commits, wrong-status\] wrong-status: one two; .*four$")

    def test_fresh_rounds_depend_only_on_the_seed(self):
        def commands(seed):
            return [job.argv for job in soak.fresh(seed)]
        self.assertEqual(commands(1), commands(1))
        self.assertFalse(any(argv in commands(2) for argv in commands(1)))


class Expectations(unittest.TestCase):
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


class Plan(unittest.TestCase):
    def draws(self, seed, *setup):
        return list(itertools.islice(plan.draws(seed, plan.setup_of(*setup)), 150))

    def test_the_seed_determines_rounds_that_fit(self):
        for setup in itertools.product(("postgresql", "mariadb", "mysql"), ("shared", "replicated"), (False, True),
                                       (False, True), (False, True)):
            self.assertEqual(self.draws(1, *setup), self.draws(1, *setup))
            self.assertNotEqual(self.draws(1, *setup), self.draws(2, *setup))
            self.assertTrue(all(draw.fits(plan.setup_of(*setup)) for draw in self.draws(1, *setup)))

    def test_a_run_draws_everything(self):
        words = {word.partition("/")[0] for engine in ("postgresql", "mariadb") for zones in (False, True)
                 for draw in self.draws(1, engine, "replicated", zones, True) for word in draw.words}
        self.assertEqual(words, {*plan.FAULTS, *plan.WORKLOADS, *plan.HISTORIES, *plan.MODIFIERS})

    def test_with_certificates_each_round_has_bad_files(self):
        draws = self.draws(1, "mariadb", "replicated", False, False, True)
        self.assertEqual({draw.mistakes[0][0] for draw in draws}, set(plan.MISTAKES))
        self.assertLess({"none", "kill-holdfastd", "reset", "power-cut"}, {draw.faults[0][0] for draw in draws})

    def test_with_zones_each_round_has_a_site_fault(self):
        self.assertTrue(all(draw.text.startswith("site-") for draw in self.draws(1, "mariadb", "replicated", True)))

    def test_wrong_draws(self):
        for text in ("site-loss/primary", "storm", "reset", "reset/db1", "reset/primary+strom",
                     "reset/primary+role-settings", "restore/primary", "reset/primary+archive-outage",
                     "wrong-key/primary"):
            self.assertFalse(plan.Draw(text).fits(plan.setup_of("mariadb", "replicated")), text)
        for text in ("drift/replica", "restore/primary+archive-outage"):
            self.assertFalse(plan.Draw(text).fits(plan.setup_of("postgresql", "replicated", backups=True)), text)


if __name__ == "__main__":
    unittest.main()
