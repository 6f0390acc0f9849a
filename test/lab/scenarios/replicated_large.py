"""PostgreSQL whose replay, checkpoints and archiving take longer than any timeout, as with a large database."""

import time
from contextlib import contextmanager

from support import faults
from support.marks import FOLDER, Shipped
from support.replicated import DATA, DEADLINE_S, HOME, Replicated
from support.world import expect, wait_until
from support.writers import TABLE, Writers

CLUSTER = "replicated"
TIMEOUTS = "    start_timeout: 8s\n    stop_timeout: 8s\n    owners: {preferred: [db1, db2, db3]}\n"
LOAD = "CREATE TABLE load AS SELECT repeat('x', 1000) FROM generate_series(1, 16000)"       # 2,300 pages
ARCHIVE = f"{HOME}/orders.archive"
OUTAGE_S = 24
GATE = f"{HOME}/orders.gate"


def _begin(world, more=""):
    orders = Replicated(world, more=TIMEOUTS + more).begin()
    orders.sql(TABLE)
    return orders


def _slow_replay(world, node):
    return faults.slowed(world.lab, node, "postgres: .*startup", "pread64", 10)


def _condition(orders, name):
    return orders.cluster.ask("db3", "why", name).get("condition") or ""


def _wait_refused(orders, node):
    wait_until(lambda: "copy-apply-lag" in orders.cluster.attempt("db1", "move", "orders", node, "--dry-run",
                                                                  "--json").out,
               DEADLINE_S, f"the backlog of {node} prevents a switchover")


def _expect_clean(orders):
    history = orders.run("history", "--instance", "orders", "--json")
    expect("switchover-rolled-back" not in history and "immediate stop" not in history, f"one clean stop: {history}")


def test_replicated_large_backlog_loses_election(world):
    """The preferred replica has as much WAL as the other, but needs long to apply it."""
    orders = _begin(world)
    with _slow_replay(world, "db2"):
        orders.sql(LOAD)
        _wait_refused(orders, "db2")
        done = orders.cluster.attempt("db1", "move", "orders", "db2", "--json")
        expect(done.rc and "copy-apply-lag" in done.out, f"the move is refused: {done.out}")
        wait_until(lambda: orders.sql("SELECT count(*) FROM pg_stat_replication WHERE flush_lsn = "
                                      "pg_current_wal_insert_lsn()") == "2", DEADLINE_S, "both replicas have all WAL")
        world.lab.power_off("db1")
        expect(orders.wait_healthy(0, but="db1") == "db3", "the replica that can serve first is elected")
        expect("replica-backlog" in orders.cluster.run("db3", "why", "orders", "--json"), "why names the backlog")
    _expect_clean(orders)


def test_replicated_large_promotion_outlasts_timeout(world):
    orders = _begin(world)
    with faults.together(_slow_replay(world, "db2"), _slow_replay(world, "db3")):
        orders.sql(LOAD)
        servers = [world.lab[node].run(f"head -1 {DATA}/postmaster.pid").out for node in ("db2", "db3")]
        world.lab.power_off("db1")
        wait_until(lambda: any("applying the received WAL" in one["text"] and "left" in one["text"]
                               for one in (world.cluster.status("db2") or {}).get("warnings", ())),
                   DEADLINE_S, "status shows the progress and an estimate")
        primary = orders.wait_healthy(0, but="db1")
        expect([world.lab[node].run(f"head -1 {DATA}/postmaster.pid").out for node in ("db2", "db3")] == servers,
               "neither server was restarted")
    expect(orders.sql("SELECT count(*) FROM load", primary) == "16000", "the new primary has every row")


@contextmanager
def _moving(orders, *argv):
    """Runs the command in the background. It must succeed."""
    node = orders.lab["db3"]
    node.run(f"rm -f /tmp/moved; (holdfast {' '.join(argv)} >/tmp/move 2>&1; echo $? >/tmp/moved) >/dev/null 2>&1 &")
    yield
    code = wait_until(lambda: node.run("cat /tmp/moved", check=False).out.strip(), DEADLINE_S, "the command ends")
    expect(code == "0", f"the command succeeds: {node.run('cat /tmp/move').out}")


def test_replicated_large_checkpoint_precedes_stop(world):
    orders = _begin(world)
    with Writers(world.lab) as writers:
        for argv in (("move", "orders", "db2"), ("drain", "db2")):
            primary = orders.wait_healthy()
            orders.sql("DROP TABLE IF EXISTS load; CREATE TABLE load (x text)")
            orders.sql("INSERT INTO load SELECT repeat('x', 1000) FROM generate_series(1, 12000)")
            with faults.slowed(world.lab, primary, "postgres: .*checkpointer", "pwrite64", 8), _moving(orders, *argv):
                wait_until(lambda: "writing a checkpoint" in _condition(orders, "orders"), DEADLINE_S,
                           "why shows the checkpoint")
                expect(writers.wait_commits() == primary, "the primary serves meanwhile")
                expect(world.cluster.status()["instances"][0]["health"]["available"], "status says so")
                writers.wait_commits(but=primary)
            expect("writing a checkpoint" in world.lab["db3"].run("cat /tmp/move").out, "the command shows it too")
        writers.verify()
    _expect_clean(orders)


def test_replicated_large_restart_awaits_its_preparation(world):
    """The checkpoint takes longer than a command without `follow` waits."""
    orders = _begin(world)
    primary = orders.wait_healthy()
    started = orders.sql("SELECT pg_postmaster_start_time()")
    orders.sql(LOAD)
    with faults.slowed(world.lab, primary, "postgres: .*checkpointer", "pwrite64", 16):
        shown = world.cluster.run("db1", "restart", f"orders@{primary}", timeout=DEADLINE_S)
        expect(orders.sql("SELECT pg_postmaster_start_time()") != started, "the server has restarted")
    expect("writing a checkpoint" in shown, "the command shows the progress")
    _expect_clean(orders)


def test_replicated_large_archive_backlog(world):
    """The administrator's archive_command is behind. It neither delays the promotion nor misses a segment."""
    for node in world.lab.nodes:
        node.run(["install", "-d", "-o", "postgres", ARCHIVE])
    orders = _begin(world)
    orders.sql(f"ALTER SYSTEM SET archive_command = '[ ! -e {GATE} ] || sleep 2; touch {ARCHIVE}/%f'")
    orders.sql("ALTER SYSTEM SET archive_mode = on")
    orders.run("restart", "orders@db1", "--force")
    orders.wait_healthy()
    world.lab["db1"].run(["touch", GATE])
    segments = {orders.sql("SELECT pg_walfile_name(pg_switch_wal() - 1) FROM pg_logical_emit_message(true, '', '')")
                for _ in range(12)}

    def archived():
        return segments <= set(world.lab["db1"].run(["ls", ARCHIVE]).out.split())
    with Writers(world.lab) as writers, _moving(orders, "move", "orders", "db2"):
        writers.wait_commits(but="db1")
        expect(not archived(), "the new primary commits while the former one still archives")
        wait_until(archived, DEADLINE_S, "every segment is archived")
        orders.wait_healthy()
        writers.verify()
    _expect_clean(orders)


def _file_number(world, node):
    """A full copy changes it, because the second link keeps the old number in use."""
    return world.lab[node].run(f"ln {DATA}/PG_VERSION {DATA}.link; stat -c %i {DATA}/PG_VERSION").out


def test_replicated_large_absent_replica_uses_the_archive(world):
    Shipped(world).mount()
    orders = _begin(world, f"    backup: folder\nbackup: {{folder: {FOLDER}}}\n")
    orders.sql("ALTER SYSTEM SET max_slot_wal_keep_size = '32MB'")
    orders.sql("SELECT pg_reload_conf()")
    before = _file_number(world, "db3")
    orders.run("offline", "orders@db3", "--yes")
    orders.sql("CREATE TABLE gap AS SELECT 7 AS n")
    needed = orders.sql("SELECT pg_walfile_name(pg_switch_wal() - 1)")

    def removed():
        orders.sql("SELECT pg_switch_wal(); CHECKPOINT")
        orders.sql("CHECKPOINT", "db2")
        return all(needed not in world.lab[node].run(["ls", f"{DATA}/pg_wal"]).out for node in ("db1", "db2"))
    wait_until(removed, DEADLINE_S, "no member has the WAL")
    orders.run("online", "orders@db3")
    orders.wait_healthy()
    expect(orders.sql("TABLE gap", "db3") == "7", "the replica has caught up")
    expect(_file_number(world, "db3") == before, "it was not rebuilt")


def test_replicated_large_copy_outlasts_an_outage(world):
    orders = _begin(world)
    for setting in ("wal_sender_timeout", "idle_session_timeout", "tcp_user_timeout"):
        orders.sql(f"ALTER SYSTEM SET {setting} = '5s'")
    orders.sql("SELECT pg_reload_conf()")
    orders.sql(LOAD)
    with faults.throttled(world.lab, "db3", 5432):
        orders.run("recopy", "orders@db3", "--yes", "--no-wait")
        wait_until(lambda: " left" in _condition(orders, "orders@db3"), DEADLINE_S, "why shows an estimate")
        label = orders.sql("SELECT redo_lsn FROM pg_control_checkpoint()")
        with faults.unplugged(world.lab, "db3"):
            time.sleep(OUTAGE_S)
    orders.wait_healthy()
    expect(label in world.lab["db3"].run(f"cat {DATA}/backup_label.old").out, "the copy did not begin again")
