"""The WAL archive stays continuous across restarts, switchovers and pg_upgrade."""

from concurrent.futures import ThreadPoolExecutor

from scenarios import marks, marks_copies as replicas
from support import database
from support.answers import wait_no_warning
from support.marks import (LEFT, NOT_ARCHIVED, ORDERS, SERVED_S, TABLE, Shipped, Writers, expect_consistent, mark,
                           steps_of)
from support.world import expect, wait_until

CLUSTER = "native"
REST_S = 0.05
UPGRADE = f"""set -e; mount DEVICE /srv/left
install -d -o postgres /srv/left/work; cd /srv/left/work
runuser -u postgres -- env -i {database.BIN}/initdb -D new -A trust --no-sync --wal-segsize=1
runuser -u postgres -- {database.BIN}/pg_upgrade -b {database.BIN} -B {database.BIN} -d /srv/left/data -D new
cp ../data/pg_hba.conf new; mv ../data old; mv new ../data; cd /; umount /srv/left"""


def _sql(world, *statements):
    return [database.sql(world.lab, LEFT.address, statement) for statement in statements][-1]


def _start(world):
    shipped = Shipped(world, LEFT)
    shipped.mount()
    shipped.start(marks.SHIPPING)
    shipped.wait_based()
    return shipped


def test_marks_archive_after_a_start(world):
    """archive_timeout (60 s) applies before the first checkpoint (300 s)."""
    shipped = _start(world)
    world.cluster.run("db1", "move", "left", "db3", timeout=SERVED_S)
    segment = _sql(world, "INSERT INTO steps VALUES (0, 1)", "SELECT pg_walfile_name(pg_current_wal_insert_lsn())")
    wait_until(lambda: shipped.log_file("left", segment), 90, "the commit is archived")


def test_marks_wait_for_busy_archivers(world):
    """The restore point is recorded despite a backlog, and the command succeeds once the log is archived."""
    shipped = Shipped(world, LEFT, ORDERS)
    shipped.mount()
    shipped.start(marks.SHIPPING)
    shipped.wait_based()
    socket = "/run/holdfast/orders/mariadb.sock"
    archiver = _sql(world, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'archiver'")
    holder = world.in_node("db2", f"exec 9<{socket}.ship; flock 9; setsid sleep 600 </dev/null >/dev/null 2>&1 & "
                                  "echo $!").out.strip()
    with ThreadPoolExecutor() as pool:
        try:
            world.in_node("db1", f"kill -STOP {archiver}")
            world.in_node("db2", f"mariadb --no-defaults -S {socket} -e 'FLUSH BINARY LOGS'")
            command = pool.submit(world.cluster.run, "db3", "mark", "busy", timeout=2 * SERVED_S)
            wait_until(lambda: list(shipped.home.glob("*/busy.json")) or command.done(), SERVED_S,
                       "the restore point is recorded")
        finally:
            world.in_node("db1", f"kill -CONT {archiver}")
            world.in_node("db2", f"kill {holder}")
        command.result()
    shipped.restore("busy")


def test_marks_replaced_archive_command(world):
    shipped = _start(world)
    _sql(world, "ALTER SYSTEM SET archive_command = 'PASSWORD=secret backup %p'")
    text, = wait_until(lambda: shipped.warnings("archive-command-replaced"), 30, "status warns")
    expect("postgresql.auto.conf" in text and "secret" not in text, f"the warning names only the file: {text}")
    _sql(world, "ALTER SYSTEM RESET archive_command")
    wait_until(lambda: not shipped.warnings("archive-command-replaced"), 30, "the warning ends")


def _start_with_pgbackrest(world):
    shipped = Shipped(world, LEFT)
    shipped.mount()
    replicas.prepare(world, shipped)
    top = marks.BY_PGBACKREST.replace("archive: pgbackrest",
                                      "archive: test ! -e /srv/spare/broken && pgbackrest --pg1-path=$PWD")
    world.cluster.apply(replicas.configuration(world, shipped, top=top, ship="commands"))
    replicas.wait_safe(world, "-copy", shipped.instances)
    marks.back_up_with_pgbackrest(world)
    return shipped


def test_marks_gap_after_an_unplanned_promotion(world):
    """The primary's disk is lost with segments that were never archived."""
    shipped = _start_with_pgbackrest(world)
    wait_until((shipped.home / "left/fetched.json").exists, 30, "verification has begun")
    world.cluster.run("db3", "mark", "before")
    world.in_node("db1", "touch /srv/spare/broken")
    lost = [_sql(world, f"INSERT INTO steps VALUES (0, {n})", "SELECT pg_walfile_name(pg_switch_wal())")
            for n in range(3)]
    _sql(world, "INSERT INTO steps VALUES (0, 3)")
    world.lab.destroy(LEFT.disk)
    wait_until(lambda: world.cluster.instance("left-copy", "db3")["copy"]["role"] == "primary", SERVED_S, "a promotion")
    world.in_node("db1", "rm /srv/spare/broken")
    wait_until(lambda: world.cluster.attempt("db3", "mark", "after").rc in (0, NOT_ARCHIVED), SERVED_S,
               "the new primary archives")
    text, = wait_until(lambda: shipped.warnings("backup-damaged"), SERVED_S, "status reports the gap")
    expect(lost[0] in text and lost[-1] in text, f"the warning names {lost}: {text}")
    expect(shipped.listed("after", "left")["restorable"] is False, "a later restore point needs the lost WAL")
    expect(shipped.listed("before", "left")["restorable"], "an earlier restore point does not")


def test_marks_backlog_of_a_former_primary(world):
    """With pgBackRest. The archive command fails on db1, which runs the primary until the switchover."""
    shipped = _start_with_pgbackrest(world)
    with Writers(world.lab, shipped.instances, 1, REST_S) as writers:
        mark(shipped, writers, "before")
        world.in_node("db1", "touch /srv/spare/broken")
        for _ in range(3):
            writers.wait_more()
            _sql(world, "SELECT pg_switch_wal()")
        replicas.swap(world, shipped.instances)
        writers.wait_more()
    wait_until(lambda: shipped.warnings("archive-backlog"), 30, "status warns about the backlog")
    done = world.cluster.attempt("db3", "mark", "early")
    expect(done.rc == NOT_ARCHIVED and shipped.listed("early", "left")["restorable"] is False, done)
    expect(shipped.listed("before", "left")["restorable"], "a restore point from before the gap is not affected")
    _sql(world, "CHECKPOINT")
    restartpoint = f"runuser -u postgres -- {database.BIN}/psql -h /run/holdfast/left -c CHECKPOINT"
    world.in_node("db1", f"cd /; {restartpoint} && rm /srv/spare/broken")
    wait_until(lambda: not shipped.warnings("archive-backlog"), SERVED_S, "the backlog is archived")
    expect(shipped.listed("early", "left")["restorable"], "the restore point has become restorable")
    expect_consistent(shipped, mark(shipped, writers, "after"))


def _mark_on_a_new_timeline(world, shipped, writers, name):
    writers.wait_more()
    owner = world.cluster.owner("left")
    _sql(world, "ALTER SYSTEM SET restore_command = 'false'")
    world.in_node(owner, "runuser -u postgres touch /srv/left/data/recovery.signal")
    wait_no_warning(world, "db1", "disk-in-use")        # A periodic check may have seen the manual mount.
    world.cluster.run("db1", "move", "left", "db3" if owner == "db1" else "db1", timeout=SERVED_S)
    writers.wait_more()
    point = mark(shipped, writers, name)
    expect(point.answer["instances"][0]["file"].startswith("00000002"), f"timeline 2: {point.answer}")
    return point


def test_marks_across_pg_upgrade(world):
    """Both systems write 00000002.history. pg_upgrade behaves the same when the major version does not change."""
    shipped = _start(world)
    _sql(world, "DROP TABLE steps", TABLE)      # pg_upgrade skips the files of a table created in single-user mode

    def bases(count):
        found = sorted((shipped.home / "left/base").glob("2*"))
        return len(found) == count and found
    with Writers(world.lab, shipped.instances, 1, REST_S) as writers:
        old = _mark_on_a_new_timeline(world, shipped, writers, "old")
        wait_until(lambda: bases(2), SERVED_S, "a base backup of the new timeline")
        world.cluster.run("db1", "offline", "left", "--yes")
        world.cluster.wait_phase("left", "offline")
        world.in_node("db1", UPGRADE.replace("DEVICE", world.lab.device(LEFT.disk)), timeout=300)
        world.cluster.run("db1", "online", "left")
        wait_until(lambda: bases(3), SERVED_S, "a base backup of the new system")
        new = _mark_on_a_new_timeline(world, shipped, writers, "new")
    wait_until(lambda: bases(4), SERVED_S, "a base backup of the new timeline")[-1].rename(shipped.shared / "aside")
    writers.expect_none_lost()
    for point in (old, new):
        expect_consistent(shipped, point)
    expect(not shipped.warnings("backup-damaged"), "the files of both systems pass verification")


def test_marks_across_initdb(world):
    """The new database writes segments with the same names as the old one."""
    shipped = _start(world)
    _sql(world, "INSERT INTO steps VALUES (0, 1)")
    world.cluster.run("db1", "mark", "old")
    first = shipped.listed("old", "left")["file"]
    for _ in range(8):
        _sql(world, "SELECT pg_create_restore_point('filler')", "SELECT pg_switch_wal()")
    world.cluster.run("db1", "offline", "left", "--yes")
    world.cluster.wait_phase("left", "offline")
    initdb = "\n".join(line for line in UPGRADE.splitlines() if "pg_upgrade" not in line)
    world.in_node("db1", initdb.replace("DEVICE", world.lab.device(LEFT.disk)), timeout=300)
    world.cluster.run("db1", "online", "left")
    wait_until(lambda: len(list((shipped.home / "left/base").glob("2*"))) == 2, SERVED_S, "a new base backup")
    while _sql(world, "SELECT pg_create_restore_point('filler')", "SELECT pg_walfile_name(pg_switch_wal())") < first:
        pass
    _sql(world, TABLE, "INSERT INTO steps VALUES (1, 1), (1, 2)")
    world.cluster.run("db1", "mark", "new")
    last = shipped.listed("new", "left")["file"]
    files = [path for path in (shipped.home / "left/log").glob(last + ".*") if ".backup" not in path.name]
    expect(len(files) == 2, f"both databases have archived {last}: {files}")
    for name, steps in (("old", {0: (1, 1)}), ("new", {1: (2, 2)})):
        expect(steps_of(shipped.restore(name)) == steps, f"{name} restores its own database")
    expect(not shipped.warnings("backup-damaged") + shipped.warnings("shipping-fails"), "archiving works")
