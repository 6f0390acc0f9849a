#!/usr/bin/python3
"""The soak test's judge on rows that left the primary, data that was set aside, and restores. No lab is needed."""

import sys
import unittest
from dataclasses import replace

sys.dont_write_bytecode = True

from test_soak_judge import FAULT, PROMOTE, START, Case, alert, played, record, without  # noqa: E402
from holdfast_soak import search  # noqa: E402
from holdfast_soak.history import Remedy, SetAside  # noqa: E402

REBUILT = SetAside("db1", "/orders.before-rebuild-1", 200, "rm -r -- '/orders.before-rebuild-1'", True)
REPLACED = SetAside("db1", "/orders.before-restore-1", 200, "rm -r -- '/orders.before-restore-1'", False)


def after(history, reason, at=FAULT + 1):
    return replace(history, records=[record(at, "copy", "db2", reason), *history.records])


def keeping(history, one, alerted="orders@db1"):
    message = alert("data-set-aside", f"{alerted} has set data aside", 190)
    return replace(history, set_aside=[one], alerts=[*history.alerts, message])


class Rule(Case):
    """Every acknowledged row is on some disk or in the repository, unless an administrator confirmed its loss."""

    def behind(self, *seconds, found):
        history = played("restore-behind/db1,db2,db3", 30, "db1'", at=FAULT + 2, found={10 * one for one in found})
        return without(replace(history, announced=True), *seconds)

    def test_a_restore_must_keep_the_rows_that_the_archive_lacks(self):
        self.accepts(self.behind(101, 102, found=(101, 102)))
        self.rejects(self.behind(101, 102, found=(101,)), "erased-commits")
        self.rejects(self.behind(101, 102, found=()), "erased-commits")

    def test_a_restore_must_announce_the_rows_that_it_omits(self):
        self.rejects(replace(self.behind(101, found=(101,)), announced=False), "lost-commits")

    def test_a_restore_must_serve_the_archived_rows_and_the_later_ones(self):
        self.rejects(self.behind(99, found=(99,)), "lost-commits")
        self.rejects(self.behind(150, found=(150,)), "lost-commits")

    def test_a_restore_of_a_running_instance_misses_nothing(self):
        history = played("restore/db1", 30, "db1'", at=FAULT + 2, found={1020})
        self.accepts(history)
        self.rejects(without(history, 102), "lost-commits")

    def test_a_skipped_change_must_stay_on_disk(self):
        history = without(played("drift/db2,db3 power-cut/db1", 2, "db2", conflicting={1000}, found={1000, 990}), 100)
        skipped = after(history, "promoted-with-conflicts")
        self.accepts(skipped)
        self.rejects(replace(skipped, found=set()), "erased-commits")
        self.rejects(without(skipped, 99), "lost-commits")
        self.rejects(after(history, "promoted"), "lost-commits")
        self.rejects(after(history, "promoted-with-conflicts", START - 5), "lost-commits")

    def test_a_failover_may_not_move_rows_off_the_primary(self):
        history = without(after(played("power-cut/db1", 2, "db2"), "promoted-unproved"), 100)
        self.rejects(replace(history, found={1000}), "lost-commits")
        self.rejects(replace(history, found=set()), "lost-commits", "erased-commits")

    def test_a_confirmed_loss_covers_only_its_own_rows(self):
        history = played("replication-blocked/db2,db3 power-cut/db1", 10, "db2", found=set(),
                         remedies=[Remedy(109, f"{PROMOTE} --lose 'up to 5 s, 2 or more transactions'")])
        self.accepts(without(history, 96))
        self.rejects(without(history, 94), "lost-commits", "erased-commits")

    def test_rows_that_an_earlier_round_found_may_be_removed(self):
        self.accepts(without(played("none/db1", lost_earlier={400}, found=set()), 40))

    def test_the_search_reads_tables_and_relay_logs(self):
        output = ("# at 4\n### INSERT INTO `hf`.`written`\n### SET\n###   @1=7\n###   @2='8'\n"
                  "### INSERT INTO `hf`.`bulk`\n### SET\n###   @1=9\n"
                  "### DELETE FROM `hf`.`written`\n### WHERE\n###   @1=10\n-11\n5\n6\n")
        self.assertEqual(search.ROW.findall(output), ["7", "5", "6"])


class Archive(Case):
    def test_an_outage_leaves_no_gap(self):
        history = played("power-cut/db1", 2, "db2")
        self.accepts(replace(history, restored=set(range(991))))
        self.rejects(replace(history, restored=set(range(970))), "archive-gap")
        self.rejects(replace(history, restored=set()), "archive-gap")

    def test_a_rebuilt_primary_lacks_the_log(self):
        self.accepts(played("rebuild/db2 kill-server/db1", 2, "db2", restored=set()))
        self.rejects(played("rebuild/db3 kill-server/db1", 2, "db2", restored=set()), "archive-gap")

    def test_only_a_restore_needs_no_alert_for_its_outage(self):
        self.accepts(played("restore/db1", 30, "db1'", at=FAULT + 2, alerts=[]))
        self.rejects(played("rebuild/db2 kill-server/db1", 30, "db3", at=FAULT + 2, alerts=[]), "no-alert")


class SettingAside(Case):
    def setUp(self):
        self.history = played("cold-start/db1,db2,db3", 12, "db2")
        self.unproved = after(self.history, "promoted-unproved")

    def test_it_needs_a_promotion_without_proof(self):
        for reason in ("promoted-unproved", "promoted-unsafe", "promoted-with-conflicts"):
            self.accepts(keeping(after(self.history, reason), REBUILT))
        self.rejects(keeping(after(self.history, "promoted"), REBUILT), "wrong-set-aside")
        self.rejects(keeping(after(self.history, "promoted-unproved", START - 5), REBUILT), "wrong-set-aside")

    def test_only_the_drifted_replica_is_set_aside(self):
        history = played("drift/db2 power-cut/db1", 2, "db3")
        self.accepts(keeping(history, REBUILT._replace(node="db2"), "orders@db2"))
        self.rejects(keeping(history, REBUILT), "wrong-set-aside")

    def test_a_restore_keeps_the_previous_data(self):
        plain, absent = played("restore/db1", 9, "db1'"), played("power-cut/db2 restore/db1", 9, "db1'")
        self.accepts(replace(plain, set_aside=[REPLACED]))
        self.rejects(replace(self.unproved, set_aside=[REPLACED]), "wrong-set-aside")
        self.accepts(keeping(absent, REBUILT))
        self.rejects(keeping(plain, REBUILT), "wrong-set-aside")

    def test_status_and_an_alert_report_it(self):
        self.rejects(keeping(self.unproved, REBUILT._replace(command=None)), "wrong-set-aside")
        self.rejects(keeping(self.unproved, REBUILT._replace(warned=False)), "wrong-set-aside")
        self.rejects(replace(self.unproved, set_aside=[REBUILT]), "no-alert")
        self.rejects(keeping(self.unproved, REBUILT, "orders@db3"), "no-alert")

    def test_the_printed_command_removes_it(self):
        self.rejects(keeping(self.unproved, REBUILT._replace(remains=True)), "bad-advice")

    def test_a_member_is_retained_only_without_space(self):
        def retained(faults, reason):
            recopy = Remedy(180, "holdfast recopy orders@db1 --yes")
            return after(played(faults, 12, "db2", remedies=[recopy]), reason)
        self.accepts(retained("reset/db2 full-disk/db1", "promoted-unproved"))
        self.rejects(retained("reset/db2 full-disk/db1", "promoted"), "manual-repair")
        for reason in ("promoted-unproved", "promoted-unsafe"):
            self.rejects(retained("reset/db2 reset/db1", reason), "manual-repair")


if __name__ == "__main__":
    unittest.main()
