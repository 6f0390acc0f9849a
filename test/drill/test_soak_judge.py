#!/usr/bin/python3
"""The soak test's judge rejects each wrong history, and accepts the nearest right one. No lab is needed."""

import itertools
import sys
import unittest
from dataclasses import replace
from pathlib import Path

sys.dont_write_bytecode = True
REPOSITORY = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(REPOSITORY / "drill"), str(REPOSITORY / "tools")]

try:
    from holdfast_soak import benchmark, commits, judge, plan
    from holdfast_soak.expectation import Harm, Layout, has_majority
    from holdfast_soak.history import History, Holders, Reached, Remedy, Sample, Step
    from holdfast_soak.timings import Timings
    from support.writers import Commit
except ModuleNotFoundError as missing:
    if missing.name not in ("psycopg2", "pymysql"):
        raise
    print(missing)
    sys.exit(77)

THREE, PAIR, SHARED = Layout(required=1, quorum_commit=True), Layout(("db1", "db2")), Layout(shared=True)
STRICT = Layout(("db1", "db2"), required=1)
DEFAULT, TOLERANT, LIMITED = Timings(), Timings(tolerant=True), Timings(default_limits=True)
START, FAULT, REPAIRED, END = 60, 100, 170, 250
BRIEF = ("kill", "reset", "cold", "switch", "restore", "rebuild", "drift")       # faults that do not last
PROMOTE = "holdfast promote orders@db2"


def span(node, server, start, end):
    """Ten commits in each second. The row is ten times the time."""
    rows = range(round(10 * start), round(10 * end) + 1)
    return [Commit(row, node, server, row / 10 - 0.01, row / 10) for row in rows]


def times(start, end):
    return [half / 2 + 0.05 for half in range(round(2 * start), round(2 * end))]


def alert(code, done="", at=FAULT + 10, **more):
    return {"code": code, "kind": "trouble", "trouble": f"{code}-{at}", "severity": "warning", "title": "orders",
            "what": [], "done": [done], "nodes": ["db1"], "since_ms": 1000 * (FAULT + 1), "time_ms": 1000 * at, **more}


def record(at, kind, node, reason=None, **more):
    return {"time_ms": 1000 * at, "kind": kind, "node": node, "reason": reason and {"code": reason}, "text": "", **more}


def played(faults, outage=0.1, then="db1", layout=THREE, timings=DEFAULT, at=FAULT, **changed):
    """A round in which db1 stops committing at `at`, and `then` commits after the outage. All reports are right.

    `faults` is like "power-cut/db1 kill-server/db2,db3". "db1'" stands for a new server process on db1.
    """
    steps = [Step(name, tuple(nodes.split(",")), FAULT, not name.startswith(BRIEF))
             for name, nodes in (fault.split("/") for fault in faults.split())]
    back, node = at + outage, then.rstrip("'")
    written = span("db1", 0, 1, at) + span(node, int(then != "db1"), back, END)
    history = History(
        layout, timings, "db1", START, steps, REPAIRED, END, written, written, {commit.row for commit in written},
        compared_row=10 * START, samples=[Sample(t, "db3", not at + 0.5 < t < back) for t in times(START, END)],
        holders=[Holders(t, ("db1",) if t < back else (node,)) for t in times(START, END)],
        alerts=[alert("node-down", nodes=[victim for step in steps for victim in step.victims])])
    if not has_majority(layout, history.harms):
        history.alerts.append(alert("no-quorum"))
    if outage > 5:
        history.alerts.append(alert("not-served", at=at + 5, severity="critical"))
    if then != "db1":
        history.last = record(back, "phase", None, outage_ms=1000 * outage, blocked_ms=0, planned=history.planned,
                              text=f"orders is online on {node}")
        history.records = [history.last]
        history.alerts.append(alert("restarted", "restarted on db1", back + 5) if node == "db1"
                              else alert("failover", f"orders failed over to {node}", back + 5))
    return replace(history, **changed)


def saying(history, start, end, **fields):
    """Changes what status said in a period."""
    samples = [one._replace(**fields) if start < one.at < end else one for one in history.samples]
    return replace(history, samples=samples)


def holding(history, start, end, *nodes):
    return replace(history, holders=[Holders(t, nodes if start < t < end else old) for t, old in history.holders])


def reporting(history, **fields):
    """Changes the record of the failover."""
    return replace(history, last=history.last | fields, records=[history.last | fields])


def without(history, *seconds):
    return replace(history, present=history.present - {10 * second for second in seconds})


class Case(unittest.TestCase):
    def accepts(self, history):
        self.assertEqual(judge.findings(history), [])

    def rejects(self, history, *codes):
        found = judge.findings(history)
        self.assertEqual({finding.partition(":")[0] for finding in found}, set(codes), found)


class Data(Case):
    def lossy(self, option, **more):
        return played("replication-blocked/db2,db3 power-cut/db1", 10, "db2",
                      remedies=[Remedy(109, f"{PROMOTE} {option}", **more)])

    def test_lost_row(self):
        self.accepts(played("power-cut/db1", 2, "db2"))
        self.rejects(without(played("power-cut/db1", 2, "db2"), 100), "lost-commits")

    def test_only_the_announced_period_may_be_lost(self):
        for option in ("--lose 'up to 5 s, 2 or more transactions'", "--lose 'all after 1970-01-01 00:01:35 UTC'"):
            self.accepts(without(self.lossy(option), 96))
            self.rejects(without(self.lossy(option), 94), "lost-commits")
            self.rejects(without(self.lossy(option), 150), "lost-commits")
        self.rejects(without(self.lossy("--force"), 100), "lost-commits")

    def test_the_rows_of_the_promoted_member_must_survive(self):
        for text in ("seconds not known, 1 or more transactions", "seconds and transactions not known",
                     "up to 99 s, 1 or more transactions"):
            history = self.lossy(f"--lose '{text}'", had=set(range(951)))
            self.accepts(without(history, 96, 100))
            self.rejects(without(history, 95), "lost-commits")
            self.rejects(without(history, *range(2, 101)), "lost-commits")

    def test_a_stopped_member_had_the_rows_of_earlier_rounds(self):
        history = self.lossy("--lose 'seconds and transactions not known'")
        self.accepts(without(history, START + 1))
        self.rejects(without(history, START - 1), "lost-commits")

    def test_an_accepted_loss_excuses_no_further_row_in_a_later_round(self):
        history = played("none/db1", lost_earlier={400},
                         earlier_remedies=[Remedy(50, f"{PROMOTE} --lose 'seconds and transactions not known'")])
        self.accepts(without(history, 40))
        self.rejects(without(history, 40, 39), "lost-commits")

    def test_a_second_writer(self):
        """On shared disks, only a direct client of the old owner sees it. A late acknowledgement is not one."""
        for layout in (THREE, SHARED):
            history = played("partition/db1", 2, "db2", layout)
            late, new = (replace(history, commits=[*history.commits, Commit(1000, "db1", 0, sent, END)])
                         for sent in (100, 103))
            self.accepts(late)
            self.rejects(new, "two-primaries")

    def test_checksums(self):
        self.assertEqual(list(commits.checksums({"db1": [(2, 7)], "db2": [(2, 7)]})), [])
        self.assertRegex(next(commits.checksums({"db1": [(2, 7)], "db2": [(2, 8)]})), "^checksums-differ")


class Service(Case):
    def test_a_healthy_primary_does_not_pause_for_14_s(self):
        for timings, layout, fault in itertools.product(
                (DEFAULT, TOLERANT), (THREE, PAIR, SHARED), ("power-cut", "packet-loss", "hung-holdfastd", "reset")):
            with self.subTest(timings=timings, layout=layout, fault=fault):
                self.accepts(played(f"{fault}/db2", 2, layout=layout, timings=timings))
                self.assertRegex(" ".join(judge.findings(played(f"{fault}/db2", 14, layout=layout, timings=timings))),
                                 "own-outage")

    def test_only_a_primary_that_waits_for_the_replica_may_pause_until_it_is_dropped(self):
        self.accepts(played("hung-server/db2", 8, layout=PAIR))
        self.rejects(played("hung-server/db2", 14, layout=PAIR), "own-outage")
        self.rejects(played("hung-server/db2", 8), "own-outage")
        self.rejects(played("udp-blocked/db2", 8, layout=PAIR), "own-outage")

    def test_a_pause_after_the_repair_counts(self):
        self.rejects(played("power-cut/db2", 8, at=REPAIRED + 5), "own-outage")

    def test_each_fault_has_its_own_limit(self):
        for fault, timings, right, wrong in (
                ("kill-server", DEFAULT, 9, 11), ("power-cut", DEFAULT, 12, 14), ("power-cut", TOLERANT, 16, 17),
                ("port-blocked", DEFAULT, 19, 21), ("reset", DEFAULT, 22, 24), ("switchover", TOLERANT, 15, 17)):
            with self.subTest(fault=fault, timings=timings):
                self.accepts(played(f"{fault}/db1", right, "db2", timings=timings))
                self.rejects(played(f"{fault}/db1", wrong, "db2", timings=timings), "no-service")

    def test_an_election_may_wait_while_a_replica_is_unverified(self):
        self.accepts(played("power-cut/db1", 22, "db2", unverified=True))
        self.rejects(played("power-cut/db1", 24, "db2", unverified=True), "no-service")

    def test_a_required_replica_catches_up_over_its_slow_link(self):
        self.accepts(played("power-cut/db1", 30, "db2", slow_link=True))
        self.rejects(played("power-cut/db1", 30, "db2"), "no-service")
        self.rejects(played("power-cut/db1", 45, "db2", slow_link=True), "no-service")

    def test_a_repeated_stall_may_wait_for_the_delay_between_failovers(self):
        history = played("port-blocked/db1", 26, "db2")
        for at, check in ((START - 1, self.accepts), (START - 11, lambda one: self.rejects(one, "no-service"))):
            check(replace(history, records=[record(at, "copy", "db3", "primary-stalled"), *history.records]))

    def test_a_server_must_not_hang_after_its_port_opens(self):
        def hanging(seconds):
            return played("full-disk/db2 port-blocked/db1", REPAIRED - FAULT + seconds, layout=PAIR)
        self.accepts(hanging(9))
        self.rejects(saying(hanging(9), REPAIRED, REPAIRED + 9, available=True), "wrong-status")
        self.rejects(hanging(25), "no-service")

    def test_a_primary_outlives_its_daemon(self):
        zones = replace(THREE, sites=(("db1",), ("db2",), ("db3",)))
        for fault, layout in itertools.product(("kill-holdfastd", "hung-holdfastd"), (THREE, PAIR, SHARED, zones)):
            with self.subTest(fault=fault, layout=layout):
                self.accepts(played(f"{fault}/db1", layout=layout))
                self.rejects(played(f"{fault}/db1", 1, "db2", layout), "own-outage")
                self.rejects(played(f"{fault}/db1", 1, "db1'", layout), "own-outage")

    def test_a_requested_shutdown_may_replace_the_primary(self):
        self.accepts(played("stop-holdfastd/db1", 1, "db2"))

    def test_a_hung_shared_disk_may_also_take_the_stop_timeout(self):
        self.accepts(played("hung-disk/db1", 39, "db2", SHARED))
        self.rejects(played("hung-disk/db1", 42, "db2", SHARED), "no-service")
        self.rejects(played("hung-server/db1", 39, "db2", SHARED), "no-service")

    def test_the_node_that_reaches_both_others_keeps_its_server(self):
        before = {"db1": 1, "db2": 2, "db3": 3}
        self.accepts(played("drop-one-link/db1", 2, "db3", servers=[before, before | {"db1": 4, "db2": 5}]))
        self.rejects(played("drop-one-link/db1", 2, "db3", servers=[before, before | {"db3": 4}]), "own-outage")


class Advice(Case):
    def blocked(self, *remedies, outage=REPAIRED - FAULT + 1, faults="power-cut/db2"):
        return played(faults, outage, layout=STRICT, remedies=list(remedies))

    def test_status_must_name_a_command(self):
        self.rejects(self.blocked(), "no-advice")
        self.accepts(saying(self.blocked(), 105, REPAIRED, commands=("holdfast offline orders@db2",)))
        self.rejects(saying(self.blocked(), START, FAULT, commands=("holdfast offline orders@db2",)), "no-advice")

    def test_an_election_may_wait_for_the_restart_of_a_hung_voter(self):
        def advice(faults, outage):
            return list(judge.advice(played(faults, outage, "db2")))
        self.assertFalse(advice("power-cut/db1 hung-server/db3", 30))
        self.assertTrue(advice("power-cut/db1 hung-server/db3", 65))
        self.assertTrue(advice("power-cut/db1 full-disk/db3", 30))

    def test_no_command_is_due_without_a_majority_or_an_intact_member(self):
        self.accepts(self.blocked(faults="power-cut/db2,db3"))
        self.accepts(self.blocked(faults="hung-server/db1,db2"))

    def test_the_command_must_work(self):
        offline = Remedy(105, "holdfast offline orders@db2")
        self.accepts(self.blocked(offline, outage=6))
        self.rejects(self.blocked(offline), "bad-advice")
        self.rejects(self.blocked(offline._replace(error="exits with 1")), "bad-advice")

    def test_advice_that_stops_a_rebuild(self):
        offline = Remedy(105, "holdfast offline orders@db2 --yes")
        self.rejects(replace(played("slow-rebuild/db2"), remedies=[offline]), "bad-advice")

    def test_a_command_may_lead_to_another(self):
        self.accepts(self.blocked(Remedy(105, "holdfast online orders@db2"), Remedy(110, "holdfast offline orders@db2"),
                                  outage=11))

    def test_advice_to_promote_a_broken_member(self):
        for faults in ("hung-server/db2 power-cut/db1", "port-blocked/db2 hung-server/db1"):
            self.rejects(self.blocked(Remedy(105, PROMOTE), faults=faults), "bad-advice")


class Address(Case):
    def test_two_nodes_have_it_after_a_failover(self):
        for faults in ("port-blocked/db1", "udp-blocked/db1 kill-server/db1"):
            history = played(faults, 2, "db2")
            self.accepts(holding(history, 102, 103, "db1", "db2"))
            self.rejects(holding(history, 102, 104.5, "db1", "db2"), "wrong-address")

    def test_an_isolated_node_has_the_time_to_stop(self):
        history = played("partition/db1", 2, "db2")
        self.accepts(holding(history, 102, 107, "db1", "db2"))
        self.rejects(holding(history, 102, 115, "db1", "db2"), "wrong-address")
        self.rejects(holding(history, 102, 107, "db2", "db3"), "wrong-address")

    def test_an_unreachable_node_may_keep_it_until_it_returns(self):
        history = played("freeze/db1", 2, "db2")
        self.accepts(holding(history, 102, REPAIRED + 2, "db1", "db2"))
        self.rejects(holding(history, 102, REPAIRED + 15, "db1", "db2"), "wrong-address")

    def test_the_primary_lacks_it(self):
        self.rejects(holding(played("power-cut/db2"), 105, 110), "wrong-address")
        self.rejects(holding(played("power-cut/db2"), 105, 110, "db3"), "wrong-address")


class Status(Case):
    def test_available_throughout_an_outage(self):
        for faults, layout, timings, right, wrong in (
                ("power-cut/db1", THREE, DEFAULT, 4, 6), ("power-cut/db1", THREE, TOLERANT, 7, 9),
                ("hung-server/db1", THREE, TOLERANT, 10, 12), ("reset/db1", THREE, TOLERANT, 7, 23),
                ("hung-server/db1", SHARED, DEFAULT, 16, 23)):
            with self.subTest(faults=faults, layout=layout, timings=timings):
                self.accepts(saying(played(faults, right, "db2", layout, timings), 0, END, available=True))
                self.rejects(saying(played(faults, wrong, "db2", layout, timings), 0, END, available=True),
                             "wrong-status")

    def test_commits_that_wait_for_a_slow_link_are_a_stall(self):
        def waiting(seconds, layout):
            return saying(played("power-cut/db1", seconds, "db2", layout, slow_link=True), 0, END, available=True)
        self.accepts(waiting(6, Layout()))
        self.rejects(waiting(12, Layout()), "wrong-status")
        self.rejects(waiting(6, THREE), "wrong-status")

    def test_available_again_too_early(self):
        history = played("power-cut/db1", 12, "db2")
        self.accepts(saying(history, 110, END, available=True))
        self.accepts(saying(history, 105, 106, available=True))         # two samples
        self.rejects(saying(history, 105, END, available=True), "wrong-status")

    def test_available_after_a_cold_start(self):
        history = played("cold-start/db1,db2,db3", 15, "db2")
        self.accepts(history)
        self.rejects(saying(history, 102, 106, available=True), "wrong-status")

    def test_a_blocked_port_that_no_replica_can_observe(self):
        history = played("power-cut/db2 port-blocked/db1", REPAIRED - FAULT + 1, layout=PAIR)
        self.accepts(saying(history, FAULT, REPAIRED, available=None))
        self.rejects(saying(history, FAULT, REPAIRED, available=True), "wrong-status")

    def test_a_primary_that_no_member_can_report(self):
        unobserved = played("stop-holdfastd/db2 udp-blocked/db1", layout=PAIR)
        self.accepts(saying(unobserved, 130, 131, available=None, node="db3"))
        self.rejects(saying(unobserved, 130, 131, available=False, node="db3"), "wrong-status")
        self.rejects(saying(unobserved, 130, 131, available=None, node="db1"), "wrong-status")
        self.rejects(saying(played("udp-blocked/db1", layout=PAIR), 130, 131, available=None, node="db3"),
                     "wrong-status")

    def test_a_daemon_that_has_just_started(self):
        history, soon = played("stop-holdfastd/db2 udp-blocked/db1", layout=PAIR), (REPAIRED, REPAIRED + 1)
        self.accepts(saying(history, *soon, available=None, node="db2"))
        self.rejects(saying(history, *soon, available=False, node="db2"), "wrong-status")
        self.rejects(saying(history, *soon, available=None, node="db1"), "wrong-status")
        self.rejects(saying(history, REPAIRED, REPAIRED + 3, available=None, node="db2"), "wrong-status")
        self.rejects(saying(played("stop-holdfastd/db2", layout=PAIR), *soon, available=None, node="db2"),
                     "wrong-status")

    def test_a_node_that_has_just_resumed(self):
        history = played("freeze/db3")
        self.accepts(saying(history, REPAIRED, REPAIRED + 1, available=None))
        self.rejects(saying(history, REPAIRED, REPAIRED + 1, available=False), "wrong-status")
        self.rejects(saying(history, REPAIRED, REPAIRED + 3, available=None), "wrong-status")
        self.rejects(saying(history, REPAIRED, REPAIRED + 1, available=None, node="db2"), "wrong-status")

    def test_a_primary_that_admits_nobody(self):
        self.accepts(saying(played("unreadable-files/db1"), FAULT + 5, FAULT + 8, available=False))
        self.rejects(saying(played("unreadable-files/db1"), REPAIRED + 5, REPAIRED + 8, available=False),
                     "wrong-status")

    def test_unavailable_while_clients_commit(self):
        self.accepts(saying(played("none/db1"), 120, 121, available=False, code="connections-full"))
        for available in (False, None):
            self.rejects(saying(played("none/db1"), 120, 121, available=available), "wrong-status")

    def test_a_brief_failover(self):
        history = played("power-cut/db1", 0.5, "db2")
        self.accepts(saying(history, 99.9, 100.4, available=False))
        self.rejects(saying(history, 105, 106, available=False), "wrong-status")

    def test_an_isolated_owner_that_still_serves(self):
        def serving(seconds, available):
            history = played("partition/db1", 1, "db2", SHARED, at=FAULT + seconds)
            return saying(history, FAULT + 1, FAULT + seconds, available=available, awaited=True)
        self.accepts(serving(4, None))
        self.rejects(serving(4, False), "wrong-status")
        self.rejects(serving(30, None), "wrong-status")


class Outages(Case):
    def test_length(self):
        for seen, right, wrong in ((1.4, (1.0, 2.2), (0, 0.2, 3.5)), (0.5, (0.2,), (0,)), (20, (18, 22), (17, 23))):
            history = played("reset/db1", seen, "db2")
            for said in right:
                self.accepts(reporting(history, outage_ms=1000 * said))
            for said in wrong:
                self.rejects(reporting(history, outage_ms=1000 * said), "wrong-outage")

    def test_a_pause_before_the_fault_does_not_count(self):
        self.accepts(reporting(played("power-cut/db1", 2.4, "db2", at=FAULT - 0.8), outage_ms=1200))
        self.rejects(reporting(played("power-cut/db1", 2.4, "db2"), outage_ms=1200), "wrong-outage")

    def test_a_disk_heartbeat_lasts_until_the_power_cut_is_complete(self):
        def slowly(fault, layout, took_s, outage_ms):
            history = played(fault, 3.8, "db2", layout)
            return reporting(replace(history, steps=[history.steps[0]._replace(took_s=took_s)]), outage_ms=outage_ms)
        self.accepts(slowly("power-cut/db1", SHARED, 1.1, 2700))
        for wrong in (slowly("power-cut/db1", SHARED, 0.1, 2700), slowly("power-cut/db1", SHARED, 1.1, 1800),
                      slowly("power-cut/db1", THREE, 1.1, 2700), slowly("unplug/db1", SHARED, 1.1, 2700)):
            self.rejects(wrong, "wrong-outage")

    def test_the_time_to_reconnect_does_not_count(self):
        history = played("power-cut/db1", 2.4, "db2")
        self.accepts(reporting(history, time_ms=100_400, outage_ms=400))
        self.rejects(reporting(played("power-cut/db1", 4, "db2"), time_ms=100_400, outage_ms=400), "wrong-outage")

    def test_the_history_can_record_an_early_takeover_later(self):
        history = played("power-cut/db1", 2, "db2", SHARED)
        self.accepts(replace(history, records=[history.last | {"time_ms": 104_000}]))

    def test_every_failover_has_a_record(self):
        rounds = [played(f"{name}/db1", 2, "db2") for name, kind in plan.FAULTS.items() if Harm.SERVER in kind.harm]
        for history in (*rounds, played("stop-corosync/db1", 2, "db2", SHARED),
                        played("hung-holdfastd/db1 kill-server/db1", 2, "db2")):
            with self.subTest(steps=history.steps):
                self.accepts(history)
                for wrong in (replace(history, records=[], last=None), replace(history, last=None),
                              reporting(history, time_ms=50_000), reporting(history, text="online on db3"),
                              reporting(history, outage_ms=0), reporting(history, outage_ms=60_000)):
                    self.rejects(wrong, "wrong-outage")

    def test_a_failure_is_not_planned(self):
        self.rejects(reporting(played("power-cut/db1", 2, "db2"), planned=True), "wrong-outage")

    def test_the_length_may_be_unknown_only_if_nobody_saw_the_start(self):
        unknown = {"outage_ms": 0, "text": "online on db2; the length of the outage is unknown"}
        self.accepts(reporting(played("reset/db1", 2, "db2"), **unknown))
        self.rejects(reporting(played("power-cut/db1", 2, "db2"), **unknown), "wrong-outage")

    def test_an_isolated_owner_counts_as_down_for_at_most_quorum_loss_stop(self):
        self.accepts(reporting(played("partition/db1", 1, "db2", SHARED, at=FAULT + 5), outage_ms=6000))
        self.rejects(reporting(played("partition/db1", 1, "db2", SHARED, at=FAULT + 30), outage_ms=31_000),
                     "wrong-outage")


class Alerts(Case):
    def test_a_failover(self):
        history, text = played("kill-server/db1", 2, "db2"), "orders failed over to db2"
        self.accepts(replace(history, alerts=[alert("node-down", text)]))
        for wrong in (alert("node-down", text, 170), alert("node-down", "orders failed over to db3"),
                      alert("restarted", "restarted on db2")):
            self.rejects(replace(history, alerts=[wrong]), "no-alert")

    def test_an_outage_without_a_failover(self):
        history = played("hung-server/db1,db2", REPAIRED - FAULT, layout=PAIR)
        self.accepts(history)
        for wrong in ([], [alert("copies-few")], [alert("restarted", "restarted on db2")],
                      [alert("not-served", kind="eased")],
                      [alert("not-served", at=REPAIRED + 61)]):
            self.rejects(replace(history, alerts=wrong), "no-alert")
        self.accepts(played("hung-server/db2", 4, layout=PAIR, alerts=[]))

    def test_only_a_successful_switchover_needs_no_alert(self):
        def unalerted(fault, outage, then):
            return played(f"{fault}/db1", outage, then, SHARED, TOLERANT, at=FAULT + 1, alerts=[])
        self.accepts(unalerted("switchover", 12, "db2"))
        self.rejects(unalerted("switchover", 12, "db1'"), "no-alert")
        self.rejects(unalerted("switchover", 17, "db2"), "no-service")
        self.rejects(unalerted("kill-server", 9, "db2"), "no-alert")

    def test_an_earlier_alert_counts_only_while_its_incident_is_open(self):
        history = played("hung-server/db1,db2", REPAIRED - FAULT, layout=PAIR, earlier_alerts=2)
        earlier = alert("not-served", at=50, severity="critical")
        self.accepts(replace(history, alerts=[earlier]))
        for at in (60, FAULT + 3):
            over = earlier | {"kind": "over", "severity": "ok", "time_ms": 1000 * at}
            self.rejects(replace(history, alerts=[earlier, over]), "no-alert")

    def test_a_restart(self):
        history = played("kill-server/db1", 1, "db1'", SHARED)
        self.accepts(history)
        self.accepts(replace(history, alerts=[alert("restarted", at=50)]))
        earlier = alert("no-quorum", at=50, severity="critical", nodes=["db1"])
        self.accepts(replace(history, alerts=[earlier]))
        self.rejects(replace(history, alerts=[earlier | {"nodes": ["db2"]}]), "no-alert")
        self.rejects(replace(history, alerts=[earlier, earlier | {"kind": "over", "time_ms": 60000}]), "no-alert")
        self.rejects(replace(history, alerts=[]), "no-alert")

    def test_a_partition_in_failsafe_mode(self):
        self.accepts(played("udp-blocked/db1"))
        self.accepts(played("udp-blocked/db1", repaired=FAULT + 10, alerts=[]))
        self.rejects(played("udp-blocked/db1", alerts=[]), "no-alert")
        self.rejects(played("udp-blocked/db1", alerts=[alert("node-down", nodes=["db2"])]), "no-alert")

    def test_the_majority_reports_a_node_that_has_lost_quorum(self):
        self.accepts(played("udp-blocked/db2,db3", alerts=[alert("no-quorum")]))
        self.rejects(played("udp-blocked/db2,db3", alerts=[]), "no-alert")
        self.rejects(played("udp-blocked/db1", alerts=[alert("no-quorum")]), "no-alert")

    def test_false_alerts(self):
        steady, failed_over = played("kill-server/db2"), played("kill-server/db1", 2, "db2")
        for history, message in ((steady, alert("failover", "orders failed over")), (steady, alert("commits-wait")),
                                 (failed_over, alert("node-down", "Holdfast took no action."))):
            self.accepts(history)
            self.rejects(replace(history, alerts=[*history.alerts, message]), "false-alert")


class Limits(Case):
    QUARANTINED = Reached("quarantine", "db2", "holdfast resume db2")
    FAILED = Reached("failed state", "orders", "holdfast online orders")

    def lost(self, count, *reached, timings=LIMITED):
        """db2 has been lost `count` times, the last time in this round."""
        steps = [Step("power-cut", ("db2",), at, alone_s=10) for at in (10, 30, FAULT)[-count:]]
        history = played("power-cut/db2", timings=timings, steps=steps[-1:], earlier_steps=steps[:-1],
                         records=[record(step.began + 1, "node-lost", "db2") for step in steps])
        return saying(history, REPAIRED, REPAIRED + 2, reached=reached)

    def test_quarantine_at_the_third_loss(self):
        self.accepts(self.lost(2))
        self.accepts(self.lost(3, self.QUARANTINED))
        self.rejects(self.lost(3), "wrong-limit")
        self.rejects(self.lost(2, self.QUARANTINED), "wrong-limit")
        self.rejects(self.lost(3, self.QUARANTINED, timings=DEFAULT), "wrong-limit")

    def test_resume_resets_the_count(self):
        resumed = [Remedy(20, "holdfast resume db2")]
        self.accepts(replace(self.lost(3), earlier_remedies=resumed))
        self.rejects(replace(self.lost(3, self.QUARANTINED), earlier_remedies=resumed), "wrong-limit")

    def after(self, earlier, fault, then, cause="kill-server"):
        """On shared disks, after earlier server processes on these nodes, each of which ended with `cause`."""
        history, nodes = played(fault, 2, then, SHARED, LIMITED), earlier.split()
        written = [commit._replace(node=nodes[at], timeline=at - len(nodes)) if (at := commit.row // 100) < len(nodes)
                   else commit for commit in history.commits]
        return replace(history, commits=written, served=written,
                       earlier_steps=[Step(cause, (node,), 10 * at + 9.95) for at, node in enumerate(nodes)])

    def test_the_third_failover_waits_for_the_administrator(self):
        second, third = (self.after(earlier, "kill-server/db1", "db2") for earlier in ("db2", "db3 db2"))
        self.accepts(second)
        self.accepts(self.after("db3 db2", "kill-server/db1", "db2", cause="power-cut"))
        self.rejects(third, "wrong-limit")
        self.accepts(saying(third, 100, 101, reached=(self.FAILED,)))
        self.rejects(saying(second, 100, 101, reached=(self.FAILED,)), "wrong-limit")

    def test_the_fourth_crash_causes_a_failover(self):
        self.accepts(self.after("db1 db1", "kill-server/db1", "db1'"))
        self.accepts(self.after("db1 db1 db1", "kill-server/db1", "db2"))
        self.rejects(self.after("db1 db1 db1", "kill-server/db1", "db1'"), "wrong-limit")

    def test_status_names_the_command_and_it_works(self):
        self.rejects(self.lost(3, self.QUARANTINED._replace(command=None)), "no-advice")
        refused = Remedy(171, "holdfast resume db2", "exits with 1")
        self.rejects(replace(self.lost(3, self.QUARANTINED), remedies=[refused]), "bad-advice")
        self.rejects(saying(self.lost(3), REPAIRED, END, reached=(self.QUARANTINED,)), "bad-advice")


class Benchmark(unittest.TestCase):
    def test_targets(self):
        for draw, layout, met, missed in (
                ("power-cut/primary", SHARED, 0.4, 0.6), ("power-cut/primary+bulk", SHARED, 2.9, 3.1),
                ("power-cut/primary", THREE, 1.9, 2.1), ("hung-disk/primary", PAIR, 9.9, 10.1),
                ("freeze/replica", THREE, 0.1, 1.1)):
            with self.subTest(draw=draw, layout=layout):
                self.assertEqual(list(benchmark.compare(played("none/db1", met, layout=layout), plan.Draw(draw))), [])
                finding, = benchmark.compare(played("none/db1", missed, layout=layout), plan.Draw(draw))
                self.assertRegex(finding, f"^missed-target: the outage was {missed}0 s")

    def test_one_replica_has_no_target(self):
        self.assertEqual(list(benchmark.compare(played("none/db1", 5, layout=PAIR), plan.Draw("freeze/replica"))), [])

    def test_all_targets_are_rounds(self):
        for layout, storage in ((SHARED, "shared"), (THREE, "replicated")):
            for text in benchmark.targets(layout):
                self.assertTrue(plan.Draw(text).fits(plan.setup_of("mariadb", storage)), text)

    def test_table(self):
        lines = benchmark.table([("power-cut/primary", 1.25, 2), ("hung-disk/primary", 11, 10),
                                 ("none/primary", 0, None)])
        self.assertEqual([line.split() for line in lines][1:], [
            ["power-cut/primary", "1.25", "2"], ["hung-disk/primary", "11.00", "10", "missed"],
            ["none/primary", "0.00", "none"]])


if __name__ == "__main__":
    unittest.main()
