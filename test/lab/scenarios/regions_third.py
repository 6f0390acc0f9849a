"""A test cluster has the standby's configuration, but the primary's site does not list it."""

from support import database, faults
from support.regions import CLIENTS
from support.replicated import DATA
from support.world import expect

CLUSTER = "regions-three"


def _begin(world):
    east, west, third = world.clusters
    # The third cluster has no replication slot, and would otherwise be rebuilt after any checkpoint.
    database.unpack(world.lab["db1"], DATA, CLIENTS, database.SETTINGS + "wal_keep_size = 256MB\n")
    world.in_node("db1", f"echo 'host all,replication replicator {CLIENTS} scram-sha-256' >>{DATA}/pg_hba.conf")
    east.configure(f", site: [{west.address('db2')}]")
    east.wait_primary(0)
    for standby in (third, west):
        standby.configure(f", site: [{east.address('db1')}], follows_site: true")
        standby.wait_standby()
        if standby is third:
            third.holdfast("offline", "orders", "--yes")
    east.wait(lambda: east.attempt("db1", "demote", "orders", "--switchover", "--dry-run").rc == 0,
              "the sites have reached each other")
    third.holdfast("online", "orders")
    return east, west, third


def _promote(region):
    region.wait(lambda: (loss := region.loss()) and
                region.attempt(region.any_member(), "promote", "orders", "--lose", loss).rc == 0,
                "the stated loss is accepted")


def test_regions_third_cluster_ignores_a_switchover(world):
    east, west, third = _begin(world)
    east.holdfast("demote", "orders", "--switchover")
    west.wait_primary(0)
    east.wait_standby()
    third.wait(lambda: third.warnings() or third.states()["db3"]["copy"]["streams"], "it has seen the demoted site")
    expect(third.attempt("db3", "promote", "orders").rc != 0, "a promotion needs a confirmation")
    expect("no-primary" not in third.warnings(), "status does not advise a promotion")
    expect(third.sql("db3", "SELECT pg_is_in_recovery()") == "t", "the third cluster is still a standby")
    _promote(third)
    third.wait(lambda: "two-primaries" in third.warnings(), "the promoted cluster reports the conflict")


def test_regions_third_cluster_does_not_stop_the_primary(world):
    east, west, third = _begin(world)
    with world.rows(east.address("db1")):
        with faults.site_isolated(world.lab, "third"):
            _promote(third)
        east.wait(lambda: "two-primaries" in east.warnings(), "the primary's site reports the conflict")
        west.holdfast("offline", "orders", "--yes")
        west.holdfast("online", "orders")
        west.wait_standby()
    east.holdfast("offline", "orders", "--yes")
    east.holdfast("online", "orders")
    east.wait_primary(0)
