"""What people change at a source in the course of time, without a thought of its copy."""

from support import database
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
        family.wait_warning("copy-amiss", "orders-copy", "replicas.credentials")
        family.put_login("another")
        family.run("move", "orders", "db3", "--yes")
        client.wait_rows(30, SOON_S)
        family.wait("orders-copy", "has nothing to tell", streams=True, text=None)


def test_copy_takes_over_configuration_and_tablespaces(world):
    """Through a switchover, and then through the loss of the new primary's disk."""
    family = Family(world, more=("    tls: off\n", "")).begin().load_module()     # the servers use their own settings
    family.sql("ALTER SYSTEM SET work_mem = '7MB'")
    family.wait_warning("copy-amiss", "orders-copy", "GRANT EXECUTE")
    world.in_node("db1", """set -e; cd /srv/orders/data
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=orders -keyout server.key -out server.crt
chown postgres server.*; echo 'ssl = on' >> postgresql.conf
sed -i -e '1i hostssl postgres copier all scram-sha-256' -e '1i host postgres copier all reject' pg_hba.conf""")
    family.sql("SELECT pg_reload_conf(); SELECT pg_terminate_backend(pid) FROM pg_stat_activity "
               "WHERE usename = 'copier' AND datname = 'postgres'")
    family.sql("GRANT EXECUTE ON FUNCTION pg_ls_dir(text), pg_stat_file(text, boolean), pg_read_binary_file(text) "
               "TO copier; SELECT pg_reload_conf()")
    wait_until(lambda: family.sql("SHOW work_mem", "orders-copy") == "7MB", SOON_S, "the setting is copied")

    def add_tablespace(primary, name):
        world.in_node(family.of(primary)["owner"], f"install -d -o postgres /srv/{primary}/{name}")
        family.sql(f"CREATE TABLESPACE {name} LOCATION '/srv/{primary}/{name}'")
        family.sql(f"CREATE TABLE {name} TABLESPACE {name} AS SELECT 1")
    add_tablespace("orders", "one")
    family.wait("orders-copy", "has everything", safe=True, phase="online", streams=True, caveats=[])
    family.sql("ALTER SYSTEM SET work_mem = '9MB'")
    family.run("promote", "orders-copy")
    family.wait_safe("orders")
    expect(family.sql("SHOW work_mem") == "9MB", "a change just before the switchover carries over")
    expect(family.sql("SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()") == "t", "TLS carries over")
    add_tablespace("orders-copy", "two")
    world.lab.destroy(family.lun("orders-copy"))
    family.wait_leads("orders")
    family.run("move", "orders", "db3", "--yes")
    expect(family.sql("SELECT count(*) FROM one, two") == "1", "both tablespaces are on the remaining disk")


def test_copy_that_accepts_no_session_is_promoted(world):
    """It restarts during a transaction with over 64 subtransactions, and the primary's disk is lost."""
    family = Family(world).begin()
    family.sql("CREATE TABLE kept AS SELECT 1 AS n")
    family.sql("CREATE PROCEDURE overflow() LANGUAGE plpgsql AS $$BEGIN FOR i IN 1..100 LOOP BEGIN INSERT INTO kept "
               "VALUES (i); EXCEPTION WHEN others THEN END; END LOOP; PERFORM pg_sleep(600); END$$")
    world.in_node("db1", f"cd /; setsid -f runuser -u postgres -- {database.BIN}/psql -h /run/holdfast/orders "
                         "-c 'CALL overflow()' </dev/null >/dev/null 2>&1")
    wait_until(lambda: family.sql("SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'"), SOON_S,
               "the transaction is open")
    family.sql("CHECKPOINT")
    at = family.sql("SELECT checkpoint_lsn FROM pg_control_checkpoint()")
    wait_until(lambda: family.sql(f"SELECT 1 WHERE pg_last_wal_replay_lsn() > '{at}'", "orders-copy"), SOON_S,
               "the checkpoint is replayed")
    family.sql("CHECKPOINT", "orders-copy")
    family.run("move", "orders-copy", "db3", "--yes", "--no-wait")
    family.wait("orders-copy", "waits for a snapshot", owner="db3", phase="recovering")
    world.lab.destroy(family.lun("orders"))
    family.wait_leads("orders-copy")
    expect(family.sql("SELECT count(*) FROM kept") == "1", "the committed row is there")


SILENT_CLIENT = """import socket, sys, time
while "stopping" not in open("/srv/orders/data/postmaster.pid").read():
    time.sleep(0.01)
held = socket.create_connection((sys.argv[1], 5432))
print("connected", flush=True)
held.recv(1)"""


def test_silent_client_does_not_delay_a_stop(world):
    """The client connects while the shutdown waits for a paused WAL sender, and sends nothing."""
    family = Family(world).begin()
    sender = family.sql("SELECT pid FROM pg_stat_replication")
    world.node("db1").put(SILENT_CLIENT, "/root/silent.py")
    world.in_node("db1", f"kill -STOP {sender}; setsid -f sh -c 'python3 /root/silent.py "
                         f"{family.of('orders')['address']} | {{ read line; echo $line >/root/silent.out; "
                         f"kill -CONT {sender}; }}' </dev/null >/dev/null 2>&1")
    world.in_node("db1", ": >/var/log/holdfast/orders-postgresql.log")
    family.run("offline", "orders", "--yes")
    log = world.in_node("db1", "cat /root/silent.out /var/log/holdfast/orders-postgresql.log").out
    expect(log.startswith("connected") and "immediate shutdown" not in log, f"the fast shutdown completes: {log}")
