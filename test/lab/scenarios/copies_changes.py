"""What people change at a source in the course of time, without a thought of its copy."""

from support.world import expect, wait_until

from .copies_family import SOON_S, Family

CLUSTER = "native"
LIMITS = {"max_worker_processes": 12, "max_wal_senders": 14, "max_prepared_transactions": 5,
          "max_locks_per_transaction": 128}


def _restart_with(family, node, settings):
    for name, value in settings.items():
        family.sql(f"ALTER SYSTEM SET {name} = {value}")
    family.run("move", "orders", node, "--yes")


def test_copy_gets_the_limits_of_its_source(world):
    """It is started again with them, and can be promoted."""
    family = Family(world).begin()
    with family.rows() as client:
        _restart_with(family, "db3", {"max_connections": 60})
        family.wait_warning("copy-amiss", "orders-copy", "max_connections: 60")
        family.sql("CREATE TABLE later ()")
        wait_until(lambda: family.sql("SELECT to_regclass('later')", "orders-copy"), SOON_S, "its replay goes on")
        family.sql("SELECT pg_wal_replay_pause()", "orders-copy")
        family.wait_warning("copy-amiss", "orders-copy", "pg_wal_replay_resume")
        family.sql("SELECT pg_wal_replay_resume()", "orders-copy")
        client.wait_rows(30, SOON_S)
        world.lab.destroy(family.lun("orders"))
        family.wait_leads("orders-copy")
    expect(family.sql("SHOW max_connections") == "60", "it serves with what its source had")
    family.wait_warning("copy-amiss", "orders-copy", "max_connections: 60")


def test_copy_meets_higher_limits_in_its_promotion(world):
    """One with a delay replays that far only then."""
    family = Family(world, copies="preferred: 0", more=("", "    copies: {delay: 1h}\n")).begin_alone()
    world.cluster.apply(family.yaml(), "db1", "--yes")
    family.wait("orders-copy", "follows", streams=True)
    family.run("offline", "orders-copy", "--yes")
    family.sql("CREATE TABLE before ()")
    _restart_with(family, "db3", LIMITS)
    family.sql("CREATE TABLE later ()")
    family.run("online", "orders-copy")
    end = family.sql("SELECT pg_current_wal_flush_lsn()")
    wait_until(lambda: family.sql(f"SELECT 1 WHERE pg_last_wal_receive_lsn() >= '{end}'", "orders-copy"), SOON_S,
               "it has the log")
    family.run("offline", "orders", "--yes")
    family.promote_with_loss("orders-copy")
    has = {name: int(family.sql(f"SHOW {name}")) for name in LIMITS}
    expect(has == LIMITS and family.sql("SELECT to_regclass('later')"), f"it serves all that it had got: {has}")


def test_copy_takes_a_new_password(world):
    """It streams on with the old one; the next takeover of its source would stop all commits."""
    family = Family(world).begin()
    with family.rows() as client:
        family.sql("ALTER ROLE copier PASSWORD 'another'")
        family.wait_warning("copy-amiss", "orders-copy", "copies.credentials")
        family.put_login("another")
        family.run("move", "orders", "db3", "--yes")
        client.wait_rows(30, SOON_S)
        family.wait("orders-copy", "has nothing to tell", streams=True, text=None)
