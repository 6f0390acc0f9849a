"""A standby with one replicated member and no backups loses the other site in the middle of a rebuild."""

from support import database, faults
from support.replicated import DATA, DEADLINE_S
from support.world import expect, wait_until

from .copies_family import LOGIN, PASSWORD, SETTINGS, accept_loss

CLUSTER = "sites"
HERE, THERE = "db1", "db2"
INSTANCE = """  orders:
    engine: {{type: postgresql, data: {data}}}
    storage: replicated
    replicas: {{site: {other}, credentials: {login}{more}}}
"""
COUNT = "SELECT count(*) FROM invoices"


def _sql(world, site, statement):
    return database.sql(world.lab, world.lab[site].address("public"), statement, timeout=DEADLINE_S, connect_s=5)


def _wait_value(world, site, query, value):
    def found():
        try:
            return _sql(world, site, query) == value
        except RuntimeError:
            return False
    wait_until(found, DEADLINE_S, f"{query} returns {value} at {site}")


def _configure(world, site, other, more=""):
    wait_until(lambda: (s := world.cluster.status(site)) and s["cluster"]["current"], DEADLINE_S, f"{site} is up")
    world.lab[site].put(f"copier\n{PASSWORD}\n", LOGIN, 0o600)
    world.cluster.apply(world.head(site) + INSTANCE.format(data=DATA, other=world.lab[other].address("public"),
                                                           login=LOGIN, more=more), site, "--yes")


def _previous_data(world):
    return world.in_node(THERE, f"ls -d {DATA}.before-* {DATA}.holdfast-*", check=False).out.split()


def _lose_slot(world):
    position = _sql(world, HERE, "SELECT pg_walfile_name(pg_current_wal_lsn())")

    def recycled():
        _sql(world, HERE, "INSERT INTO filler VALUES (1); SELECT pg_switch_wal(); CHECKPOINT")
        return _sql(world, HERE, f"SELECT min(name) > '{position}' FROM pg_ls_waldir()") == "t"
    with faults.filtered(world.lab, THERE, "tcp sport 5432 drop"):
        _sql(world, HERE, "INSERT INTO invoices VALUES (0)")
        wait_until(recycled, DEADLINE_S, "the primary no longer has the standby's WAL")


def _interrupt_rebuild(world):
    """The standby has 100 invoices. The primary has 101, and loses power while it is being copied."""
    database.unpack(world.lab[HERE], DATA, settings=SETTINGS + "max_slot_wal_keep_size = 64MB\n")
    _configure(world, HERE, THERE)
    _wait_value(world, HERE, "SELECT pg_is_in_recovery()", "f")
    _sql(world, HERE, "CREATE TABLE filler (n int); CREATE TABLE invoices AS SELECT generate_series(1, 100)")
    _configure(world, THERE, HERE, ", follows_site: true")
    _wait_value(world, THERE, COUNT, "100")
    _wait_value(world, THERE, "SELECT status FROM pg_stat_wal_receiver", "streaming")
    with faults.filtered(world.lab, THERE, "tcp sport 5432 limit rate over 300 kbytes/second drop"):
        _lose_slot(world)
        _wait_value(world, HERE, "SELECT backup_streamed > 1e6 FROM pg_stat_progress_basebackup", "t")
        world.lab.power_off(HERE)


def test_site_is_promoted_after_an_interrupted_rebuild(world):
    _interrupt_rebuild(world)
    accept_loss(world.cluster, THERE, "orders")
    _wait_value(world, THERE, "SELECT pg_is_in_recovery()", "f")
    _sql(world, THERE, "INSERT INTO filler VALUES (2)")
    expect(_sql(world, THERE, COUNT) == "100", "the standby serves the data from before the rebuild")
    expect(not _previous_data(world), f"no directory is left: {_previous_data(world)}")


def test_site_returns_after_an_interrupted_rebuild(world):
    """The primary waits for an answer from the standby, which therefore has to run without a new copy."""
    _interrupt_rebuild(world)
    world.lab.power_on(HERE)
    _wait_value(world, HERE, "SELECT pg_is_in_recovery()", "f")
    _sql(world, HERE, "INSERT INTO invoices VALUES (101)")
    _wait_value(world, THERE, COUNT, "102")
    expect(not _previous_data(world), f"the previous data is deleted: {_previous_data(world)}")
