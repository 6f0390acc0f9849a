"""A former primary region meets the promoted one again. Only one of them may go on accepting writes (I19)."""

import json
import unittest

from support import faults
from support.life_cycle import NEW_VERSION, next_second
from support.regions import LOGIN_FILE, OTHER_CA
from support.replicated import DATA
from support.world import expect

CLUSTER = "regions"
STARTS = "cat /var/log/holdfast/orders@*-postgresql.log | grep -c 'ready to accept connections'"


def _promote(region):
    region.wait(lambda: (loss := region.loss()) and
                region.attempt(region.any_member(), "promote", "orders", "--lose", loss).rc == 0,
                "the stated loss is accepted")


def _accepts_writes(region, node):
    try:
        return region.sql(node, "SELECT pg_is_in_recovery()") == "f"
    except RuntimeError:
        return False


def _starts_as_primary(world, region):
    return [world.in_node(node, STARTS, check=False).out for node in region.nodes]


def _cannot_dial(world, region, other):
    rule = f"ip saddr {{ {', '.join(region.addresses())} }} tcp dport 5432 drop"
    return faults.together(*(faults.filtered(world.lab, node, rule) for node in other.nodes))


def test_regions_stale_site_waits_after_an_upgrade(world):
    if not NEW_VERSION.exists():
        raise unittest.SkipTest(f"{NEW_VERSION} is not installed")
    east, west = world.east, world.west
    world.begin()
    before = _starts_as_primary(world, east)
    with faults.site_lost(world.lab, "east"):
        _promote(west)
        west.wait_primary()
        west.holdfast("upgrade", "orders", "--to", "17", "--bindir", f"{NEW_VERSION}/bin", "--yes")
        west.sql(west.wait_primary(), "CREATE TABLE upgraded AS SELECT 1 AS n")
    east.wait_retained()
    expect(before == _starts_as_primary(world, east), "the former primary never accepted writes")
    world.configure(east, engine=f", version: 17, bindir: {NEW_VERSION}/bin")
    east.holdfast("recopy", "orders", "--yes")
    east.wait_value("SELECT n FROM upgraded", "1")


def test_regions_former_leader_does_not_speak_for_its_site(world):
    east, west = world.east, world.west
    world.begin()
    orphan = west.wait_standby()
    before = _starts_as_primary(world, east)
    others = [node for node in west.nodes if node != orphan]
    with faults.daemon_down(world.lab, orphan):
        west.wait(lambda: west.states()[others[0]]["copy"]["leader"] != f"orders@{orphan}", "another member leads")
        expect(west.sql(orphan, "SHOW holdfast.standby") != "no", "the former leader still claims to lead")
        east.sql(east.wait_primary(), "CREATE TABLE after_change ()")
        west.wait(lambda: west.sql(others[0], "SELECT to_regclass('after_change')"), "the new leader replicates")
        with faults.site_lost(world.lab, "east"):
            _promote(west)
            west.wait_primary(1)
            blocked = faults.together(*(faults.port_blocked(world.lab, node, 5432) for node in others))
            with blocked:
                world.lab.power_on_site("east")
                east.wait(lambda: "not responding" in east.warnings().get("site-unheard", ""),
                          "one answer does not end the wait")
        east.wait_retained()
    expect(before == _starts_as_primary(world, east), "the former primary never accepted writes")


def test_regions_standby_leaves_a_deposed_primary(world):
    east, west = world.east, world.west
    world.begin()
    orphan = east.wait_primary()
    other = next(node for node in east.nodes if node != orphan)
    with faults.daemon_down(world.lab, orphan):
        east.run(other, "promote", "orders", "--failover", "--yes", timeout=120)
        east.sql(east.wait_primary(1), "CREATE TABLE after_failover AS SELECT 1 AS n")
        west.wait_value("SELECT n FROM after_failover", "1")
        expect(_accepts_writes(east, orphan), "the former primary was running all the time")


def _set_password(world, region, password):
    for node in region.nodes:
        world.lab[node].put(f"replicator\n{password}\n", LOGIN_FILE, 0o600)


def test_regions_meet_with_different_passwords(world):
    east, west = world.east, world.west
    world.begin()
    primary = east.wait_primary()
    east.holdfast("maintenance", "on", "orders")
    with world.cut_link():
        _promote(west)
        promoted = west.wait_primary()
        _set_password(world, west, "changed")
        west.sql(promoted, "ALTER ROLE replicator PASSWORD 'changed'")
    west.wait(lambda: "rejects the login" in west.warnings().get("two-primaries", ""), "the risk is reported")
    _set_password(world, east, "changed")
    east.wait_retained()
    west.wait(lambda: "two-primaries" not in west.warnings(), "the warning ends")
    by_hand = world.in_node(primary, ["runuser", "-u", "postgres", "--", "/usr/lib/postgresql/15/bin/pg_ctl",
                                      "restart", "-D", DATA, "-l", "/dev/null"], check=False)
    expect("could not start server" in by_hand.err and not _accepts_writes(east, primary),
           f"the retained data does not serve again: {by_hand}")


def test_regions_primary_in_failsafe_mode_steps_down(world):
    east, west = world.east, world.west
    world.begin()
    primary = east.wait_primary()
    with faults.together(*(faults.service_stopped(world.lab, node, "corosync") for node in east.nodes)):
        with world.cut_link():
            _promote(west)
            west.wait_primary()
            east.sql(primary, "CREATE TABLE only_east ()")
        east.wait(lambda: not _accepts_writes(east, primary), "the former primary stops without quorum")
    east.wait_retained()


def test_regions_one_direction_is_enough(world):
    east, west = world.east, world.west
    world.begin()
    with _cannot_dial(world, east, west):
        for region in (east, west):
            region.wait(lambda: "site-unreachable" in region.warnings(), "the direction is reported")  # noqa: B023
        refusal = east.attempt("db1", "demote", "orders", "--switchover", "--json")
        expect(json.loads(refusal.out)["error"]["code"] == "site-unreachable", f"no switchover: {refusal}")
        with world.cut_link():
            _promote(west)
            west.wait_primary()
        east.wait_retained()


def test_regions_contact_of_a_replica_is_enough(world):
    east, west = world.east, world.west
    world.begin()
    primary = east.wait_primary()
    with faults.filtered(world.lab, primary, f"ip saddr {{ {', '.join(west.addresses())} }} drop"):
        _promote(west)
        west.wait_primary()
        east.wait_retained()

    def is_refused(node):
        return "other-site-serves" in east.attempt(node, "promote", f"orders@{node}", "--dry-run", "--json").out
    east.wait(lambda: is_refused(primary), "the superseded site cannot be promoted beside its successor")
    world.lab.power_off(primary)
    east.wait_members(2)
    east.wait(lambda: is_refused(east.any_member()), "the refusal does not need the former primary's node")


def test_regions_switchover_checks_the_certificate(world):
    east, west = world.east, world.west
    world.begin()
    primary = east.wait_primary()
    right = world.in_node(primary, ["cat", OTHER_CA]).out
    world.in_node(primary, ["cp", "/etc/holdfast/ca.crt", OTHER_CA])
    east.wait(lambda: "certificate verify failed" in east.warnings().get("site-unreachable", ""), "the cause is named")
    refusal = east.attempt(primary, "demote", "orders", "--switchover")
    expect(refusal.rc != 0 and "certificate" in refusal.err and _accepts_writes(east, primary),
           f"the primary is not stopped: {refusal}")
    world.lab[primary].put(right, OTHER_CA)
    east.wait(lambda: "site-unreachable" not in east.warnings(), "the corrected file is used")
    east.holdfast("demote", "orders", "--switchover")
    west.wait_primary()


def test_regions_switchover_needs_new_connections(world):
    """The open connections keep working, so no warning has appeared yet."""
    east, west = world.east, world.west
    world.begin()
    primary, leader = east.wait_primary(), west.wait_standby()
    for node, other in ((primary, west), (leader, east)):
        east.wait(lambda: east.attempt(primary, "demote", "orders", "--switchover", "--dry-run").rc == 0, "it is ready")
        rule = f"ip saddr {{ {', '.join(other.addresses())} }} tcp dport 5432 tcp flags == syn drop"
        with faults.filtered(world.lab, node, rule):
            refusal = east.attempt("db2", "demote", "orders", "--switchover", "--json")
            expect(json.loads(refusal.out)["error"]["code"] == "site-unreachable" and _accepts_writes(east, primary),
                   f"the primary is not stopped while {node} refuses connections: {refusal}")


def test_regions_report_a_primary_that_cannot_be_stopped(world):
    east, west = world.east, world.west
    world.begin()
    east.wait_primary()
    with faults.together(*(faults.daemon_hung(world.lab, node) for node in east.nodes)):
        with world.cut_link():
            _promote(west)
            west.wait_primary()
        warning = json.loads(west.wait(lambda: west.warnings().get("two-primaries"), "the second primary is reported"))
        expect(warning["severity"] == "critical", f"that is critical: {warning}")
        expect(west.instance("orders")["health"]["available"], "the promoted site stays available")
    east.wait_retained()
    west.wait(lambda: "two-primaries" not in west.warnings(), "the warning ends")


def test_regions_rejoin_after_a_rehearsal(world):
    """The standby is promoted and demoted again while the link is cut, so its timeline is ahead of the primary's."""
    east, west = world.east, world.west
    world.begin()
    with world.cut_link():
        _promote(west)
        west.sql(west.wait_primary(), "CREATE TABLE rehearsal ()")
        west.holdfast("demote", "orders", "--anyway")
    east.sql(east.wait_primary(), "CREATE TABLE production AS SELECT 1 AS n")
    west.wait_retained()
    west.holdfast("recopy", "orders", "--yes")
    west.wait_value("SELECT n FROM production WHERE to_regclass('rehearsal') IS NULL", "1")
    west.wait_standby()
    east.holdfast("offline", "orders", "--yes")
    east.holdfast("online", "orders")       # the rehearsal's later promotion does not make it wait
    east.wait(lambda: east.instance("orders")["copy"]["other_site"]["ready"], "the standby has connected again")
    east.holdfast("demote", "orders", "--switchover")
    west.wait_primary()


def test_regions_demote_a_primary_that_waits(world):
    east, west = world.east, world.west
    world.begin()
    east.holdfast("offline", "orders", "--yes")
    with world.cut_link():
        _promote(west)
        west.sql(west.wait_primary(), "CREATE TABLE promoted AS SELECT 1 AS n")
        east.holdfast("online", "orders", "--no-wait")
        east.wait(lambda: "not responding" in east.warnings().get("site-unheard", ""), "the primary waits")
        expect(east.attempt("db1", "demote", "orders").rc != 0, "the demotion needs --anyway")
        east.holdfast("demote", "orders", "--anyway")
        east.wait_retained()
    east.holdfast("recopy", "orders", "--yes")
    east.wait_value("SELECT n FROM promoted", "1")


def test_regions_restore_without_the_other_site(world):
    east = world.east
    world.begin(backups=True)
    east.holdfast("backup", "orders")
    east.sql(east.wait_primary(), "CREATE TABLE before_mistake AS SELECT 1 AS n")
    target = next_second()
    east.sql(east.wait_primary(), "CREATE TABLE mistake ()")
    world.lab.power_off_site("west")
    east.holdfast("offline", "orders", "--yes")
    waits = east.attempt("db1", "online", "orders")
    expect(waits.rc != 0 and "holdfast promote orders" in waits.err, f"the command names the way out: {waits}")
    refusal = east.attempt("db1", "restore", "orders", "--in-place", "--yes", "--to", "latest")
    expect(refusal.rc != 0 and "holdfast promote orders" in refusal.err, f"the restore does not begin: {refusal}")
    _promote(east)
    east.wait_primary()
    east.holdfast("restore", "orders", "--in-place", "--yes", "--to", target)
    east.wait_value("SELECT n FROM before_mistake WHERE to_regclass('mistake') IS NULL", "1")
