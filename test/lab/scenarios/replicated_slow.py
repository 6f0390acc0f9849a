"""Replicas that are slow, stalled or frozen, and settings that change what commits wait for."""

import time

from scenarios import replicated_mariadb
from support import replica_faults as faults
from support.client import MariadbClient, wall_ms
from support.replicated import ADDRESS, DEADLINE_S, Replicated
from support.world import expect, wait_until
from support.writers import TABLE, Writers

CLUSTER = "replicated"
REPLICAS = ("db2", "db3")
ALL = "    copies: {commit: all}\n"
RULE = "SHOW synchronous_standby_names"
STALL_S = 8                    # longer than the timeout of a replica without a backlog


def _begin(world, more=""):
    orders = Replicated(world, more=more).begin()
    orders.sql(TABLE)
    return orders


def _warns(world, text):
    return any(one["code"] == "copy-amiss" and text in str(one) for one in world.cluster.status("db1")["warnings"])


def _sender_timeouts(world):
    log = world.in_node("db1", "cat /var/log/holdfast/orders*").out
    return log.count("due to replication timeout") + log.count("Connection timed out")


def test_replicated_stall(world):
    """A replica keeps its connection while replay is blocked, and otherwise replaces it."""
    orders, lab = _begin(world, "    health: {level: 1}\n"), world.lab       # the stall must not cause a failover
    timeouts = _sender_timeouts(world)
    with Writers(lab) as writers:
        streaming = "SELECT client_port FROM pg_stat_replication WHERE application_name ~ 'db2$' AND state ~ 'stream'"
        port = wait_until(lambda: orders.sql(streaming), DEADLINE_S, "db2 streams")
        with (faults.filtered(lab, "db1", f"tcp sport {port} drop"),
              faults.filtered(lab, "db2", f"tcp dport {port} drop")):
            wait_until(lambda: orders.sql(streaming) not in ("", port), DEADLINE_S, "db2 reconnects")
        orders.wait_healthy()
        receivers = [faults.receiver(lab, node) for node in REPLICAS]
        expect(_sender_timeouts(world) == timeouts, "db2 did not wait for its slot")
        with faults.replay_blocked(lab, "db1", REPLICAS):
            with faults.stalled(lab, REPLICAS):
                time.sleep(STALL_S)
            writers.wait_commits()
            expect([faults.receiver(lab, node) for node in REPLICAS] == receivers, "no replica was disconnected")
        orders.wait_healthy()
        writers.verify()


def test_replicated_frozen_replica(world):
    """The commit rule changes and a switchover completes without an answer from one replica."""
    orders, lab = _begin(world), world.lab
    timeouts = _sender_timeouts(world)
    wait_until(lambda: orders.sql(RULE).startswith("ANY 1 "), DEADLINE_S, "commits wait for either replica")
    with Writers(lab) as writers:
        with faults.frozen(lab, "db3"):
            wait_until(lambda: orders.members()["db3"]["copy"]["stand"] == "out", DEADLINE_S, "db3 leaves the rule")
            since = time.monotonic()
            orders.run("move", "orders", "db2")
            expect(writers.wait_commits(but="db1") == "db2", "the switchover reaches its target")
            print(f"  longest wait for a commit: {writers.outage_ms(since)} ms", flush=True)
            expect(_sender_timeouts(world) == timeouts, "the shutdown did not wait for db3")
        orders.wait_healthy()
        writers.verify()


def test_replicated_stopped_receivers_are_replaced(world):
    """Both WAL receivers stop for good. The primary's observer outlasts the changes of rule that follow."""
    orders, lab = _begin(world), world.lab

    def observer():
        return world.in_node("db1", "pgrep -x hf:engine-copie").out.split()
    before = observer()
    with Writers(lab) as writers:
        receivers = [faults.receiver(lab, node) for node in REPLICAS]
        with faults.frozen(lab, "db2"), faults.frozen(lab, "db3"):
            for node, receiver in zip(REPLICAS, receivers):
                wait_until(lambda node=node, receiver=receiver: faults.receiver(lab, node) != receiver, DEADLINE_S,
                           f"{node} has another WAL receiver")
            expect(writers.wait_commits() == "db1", "commits resume on the same primary")
            orders.wait_healthy()
        with faults.frozen(lab, "db3"):
            wait_until(lambda: orders.members()["db3"]["copy"]["stand"] == "out", DEADLINE_S, "db3 leaves the rule")
        expect(before and observer() == before, "the primary has kept its observer")
        writers.verify()


def test_replicated_switchover_with_a_backlog(world):
    """The replica that is not the target makes progress, but would need minutes for its backlog."""
    orders, lab = _begin(world), world.lab
    wait_until(lambda: orders.sql(RULE).startswith("ANY 1 "), DEADLINE_S, "commits wait for either replica")
    with Writers(lab) as writers:
        with faults.filtered(lab, "db3", "tcp sport 5432 limit rate over 100 kbytes/second drop"):
            orders.sql("CREATE TABLE bulk AS SELECT repeat('x', 1000) FROM generate_series(1, 25000)")
            orders.run("move", "orders", "db2")
            expect(writers.wait_commits(but="db1") == "db2", "the switchover reaches its target")
            expect(orders.sql("SELECT to_regclass('bulk') IS NULL", "db3") == "t", "it did not wait for db3")
        orders.wait_healthy()
        writers.verify()


def test_replicated_slow_replica_warning(world):
    orders = _begin(world, ALL)
    with Writers(world.lab):
        with faults.slow(world.lab, "db3", 0.3):
            wait_until(lambda: _warns(world, "orders_db3"), DEADLINE_S, "status names the slow replica")
        wait_until(lambda: not _warns(world, "orders_db3"), DEADLINE_S, "the warning clears")
    orders.wait_healthy()


def test_replicated_remote_apply(world):
    """A setting of Holdfast's own role does not hide the server's value."""
    orders = _begin(world, ALL)
    orders.sql("ALTER ROLE postgres SET synchronous_commit = local")
    orders.sql("ALTER SYSTEM SET synchronous_commit = remote_apply")
    orders.sql("SELECT pg_reload_conf()")
    orders.sql("SELECT pg_wal_replay_pause()", "db2")
    orders.sql("SET synchronous_commit = remote_apply; INSERT INTO written VALUES (1)")
    expect("db2" not in orders.sql(RULE) and "db3" in orders.sql(RULE), "commits wait only for db3")
    orders.sql("SELECT pg_wal_replay_resume()", "db2")
    orders.wait_healthy()
    world.lab.power_off("db1")
    orders.wait_healthy(1, but="db1")
    expect(orders.sql("TABLE written") == "1", "the commit survives a failover")


def test_replicated_mariadb_slow_link(world):
    """A replica stays synchronized while a large transaction takes seconds to arrive."""
    orders = replicated_mariadb.begin(world)
    primary = orders.wait_healthy()

    def sql(statement):
        return replicated_mariadb._sql(world, primary, statement).out.split()
    wait_until(lambda: int(sql("SHOW STATUS LIKE 'Uptime'")[1]) > 5, DEADLINE_S, "the grace period after a start ends")
    sql("CREATE TABLE hf.large (b blob)")
    with faults.distant(world.lab, "db2" if primary == "db1" else "db1"):
        buffers = world.in_node(primary, "sysctl -n net.ipv4.tcp_wmem").out.strip()
        world.in_node(primary, "sysctl -q net.ipv4.tcp_wmem='4096 16384 65536'")
        try:
            acknowledged = sql("SET binlog_format = ROW; INSERT INTO hf.large SELECT REPEAT('x', 50000) FROM "
                               "hf.seq_1_to_120; SELECT @@rpl_semi_sync_master_enabled")
        finally:
            world.in_node(primary, f"sysctl -q net.ipv4.tcp_wmem='{buffers}'")
    expect(acknowledged == ["1"], "the commit waited for the replica")


def test_replicated_mariadb_backlog(world):
    """A replica returns with a backlog that fits into the socket buffers, while a client writes without a pause."""
    orders, lab = replicated_mariadb.begin(world), world.lab
    primary = orders.wait_healthy()
    replica = "db2" if primary == "db1" else "db1"
    replicated_mariadb._sql(world, primary, "CREATE TABLE hf.backlog (n int)")
    client = MariadbClient(lab, ADDRESS, world.folder)

    def fall_behind():
        orders.wait_healthy(0)
        client.wait_rows(30, DEADLINE_S)
        replicated_mariadb._sql(world, primary, "DELIMITER //\nFOR t IN 1..20 DO START TRANSACTION; FOR n IN 1..500 DO "
                                "INSERT INTO hf.backlog VALUES (n); END FOR; COMMIT; END FOR")
        client.wait_rows(1000, DEADLINE_S)
        return wall_ms()

    def expect_short_wait(since_ms):
        orders.wait_healthy()
        client.wait_rows(30, DEADLINE_S)
        longest_ms = max((gap["ms"] for gap in client.outages(since_ms)), default=0)
        print(f"  synchronized after {wall_ms() - since_ms} ms; longest wait for a commit: {longest_ms} ms", flush=True)
        expect(longest_ms < STALL_S * 1000, "commits do not wait for the backlog")
    try:
        client.wait_rows(30, DEADLINE_S)
        orders.run("offline", f"orders@{replica}", "--yes")
        since_ms = fall_behind()
        orders.run("online", f"orders@{replica}")
        expect_short_wait(since_ms)
        with faults.filtered(lab, replica, "tcp sport 3306 drop"):     # the server reconnects without the driver
            since_ms = fall_behind()
        expect_short_wait(since_ms)
        with faults.filtered(lab, replica, "tcp sport 3306 drop"):
            fall_behind()
            replicated_mariadb._sql(world, replica, "SET GLOBAL read_binlog_speed_limit = 200")
        unsynced = "SELECT @@sync_relay_log = 0 AND COUNT(*) > 21000 FROM hf.backlog"
        wait_until(lambda: replicated_mariadb._sql(world, replica, unsynced).out.strip() == "1", DEADLINE_S,
                   "the replica has a relay log that is not synced")
        lab.power_off(replica)
        lab.power_on(replica)
        orders.wait_healthy()
        lab.power_off(primary)
        orders.wait_healthy(0, but=primary)
        client.wait_rows(30, DEADLINE_S)
    except BaseException:
        client.process.kill()
        raise
    found = client.finish()
    expect(found["lost"] == 0 and found["doubled"] == 0, f"no row is lost or doubled: {found}")
    expect(replicated_mariadb._sql(world, replica, "SELECT COUNT(*) FROM hf.backlog").out.strip() == "30000",
           "the backlog has arrived exactly once")


def test_replicated_slow_refetch_is_progress(world):
    """After a failover, a replica on a slow link first fetches again the part of the segment that it already has."""
    orders, lab = _begin(world), world.lab
    orders.sql("SELECT pg_switch_wal()")
    orders.sql("SELECT pg_logical_emit_message(true, '', repeat('x', 12000000))")
    wait_until(lambda: orders.sql("SELECT count(*) FROM pg_stat_replication WHERE flush_lsn = "
                                  "pg_current_wal_flush_lsn()") == "2", DEADLINE_S, "both replicas have it")

    def reported(words):
        return any(one["code"] == "commits-wait" and words in one["text"]
                   for one in (world.cluster.status("db2") or {}).get("warnings", ()))
    with faults.filtered(lab, "db3", "tcp sport 5432 limit rate over 600 kbytes/second drop"):
        lab.power_off("db1")
        expect(orders.wait_healthy(0, but="db1") == "db2", "db2 takes over")
        wait_until(lambda: "orders_db3" in orders.sql("SELECT application_name FROM pg_stat_replication WHERE "
                                                      "backend_start < now() - interval '5 s'", "db2"),
                   DEADLINE_S, "db3 has been fetching for a while")
        wait_until(lambda: reported("catching up"), 5, "status calls the replica slow, not unresponsive")
    orders.wait_healthy(1, but="db1")
