"""Administrator actions and faults that precede an operation. Each is undone when its block ends."""

import os
import re
from collections import namedtuple
from contextlib import contextmanager

from support.marks import SERVED_S
from support.world import wait_until, wall_ms

from .operations import lose_disk, lose_node, move, restore, switchover

Hazard = namedtuple("Hazard", "name block engine operations may_refuse weight")
HAZARDS = []
LOG_FILE = re.compile(r"([0-9A-F]{24}\.\d+|\d+\.\d{6})-")      # an archived WAL segment or binary log


def hazard(*operations, engine=None, may_refuse=False, weight=1):
    """may_refuse: Holdfast may refuse the operation. In every other case it has to complete it."""
    def register(function):
        HAZARDS.append(Hazard(function.__name__, contextmanager(function), engine, operations, may_refuse, weight))
    return register


def _wait_applied(run):
    pair, token = run.pair, run.workload.name("applied")
    pair.sql(f"CREATE TABLE {token} (n INT)")
    wait_until(lambda: token in pair.admin(pair.replica, "SELECT table_name FROM information_schema.tables"),
               SERVED_S, "the replica has applied everything")


@hazard(switchover, lose_disk, lose_node, move, restore, restore, weight=6)
def nothing(run):
    yield


@hazard(switchover, lose_disk)
def replica_power_cut(run):
    run.pair.power_cycle(run.pair.replica)
    run.pair.repair()
    run.workload.write()
    yield


@hazard(switchover, lose_disk)
def reader_blocks_replay(run):
    pair, replica, table = run.pair, run.pair.replica, next(iter(run.workload.tables))
    option, sleep, sessions = (("-c", "pg_sleep(600)", "SELECT query FROM pg_stat_activity")
                               if pair.kind == "postgresql" else ("-e", "SLEEP(600)", "SHOW PROCESSLIST"))
    _wait_applied(run)
    pair.world.in_node(replica["owner"], ["setsid", "-f", "sh", "-c", '"$@" >/dev/null 2>&1', "-",
                                          *pair.admin_client(replica), option,
                                          f"BEGIN; SELECT count(*) FROM {table}; SELECT {sleep}"])
    wait_until(lambda: sleep in pair.admin(replica, sessions), SERVED_S, "the reader holds its lock")
    run.workload.commit(run.workload.add_column(table))
    run.workload.write()
    yield
    if pair.primary["name"] != replica["name"] and pair.kind != "postgresql":       # Another replica was elected.
        for session in pair.admin(replica, sessions).splitlines():
            if sleep in session:
                pair.admin(replica, f"KILL {session.split()[0]}")


@hazard(restore, may_refuse=True)
def truncated_archive(run):
    """The newest archived log file loses its end. Restore points that need it must not be listed as archived."""
    pair = run.pair
    pair.wait_base_backup()
    pair.must("mark", f"before{run.round}")
    files = [file for file in (pair.archive.home / pair.name).glob("log/*.zst") if LOG_FILE.match(file.name)]
    newest = max(files, key=lambda file: file.stat().st_mtime)
    content = newest.read_bytes()
    os.truncate(newest, run.draw.choice((0, 200)))
    run.points.clear()
    run.workload.write()
    yield
    run.points.clear()
    newest.write_bytes(content)


@hazard(switchover, lose_disk, engine="postgresql")
def old_recovery_target(run):
    """What a point-in-time recovery leaves behind is copied into a new replica."""
    pair = run.pair
    pair.sql("ALTER SYSTEM SET recovery_target_time = '2020-01-01 00:00:00+00'")
    pair.rebuild()
    run.workload.write()
    yield


@hazard(switchover, lose_disk, engine="postgresql", may_refuse=True)
def paused_replay(run):
    pair, paused = run.pair, run.pair.replica
    pair.admin(paused, "SELECT pg_wal_replay_pause()")
    run.workload.write()
    yield
    if pair.replica["name"] == paused["name"]:
        pair.admin(pair.replica, "SELECT pg_wal_replay_resume()")


@hazard(switchover, lose_disk, restore, engine="postgresql")
def new_tablespace(run):
    """The replica has no such directory. The tablespace stays for the rest of the history."""
    pair, primary, name = run.pair, run.pair.primary, f"space{run.round}"
    directory = f"/srv/{primary['name']}/{name}"
    pair.world.in_node(primary["owner"], ["install", "-d", "-o", "postgres", directory])
    pair.wait_base_backup()
    pair.changed_ms = wall_ms()
    run.workload.commit(f"CREATE TABLESPACE {name} LOCATION '{directory}'", run.workload.create(f"TABLESPACE {name}"))
    pair.repair()
    yield


@hazard(switchover, engine="postgresql", may_refuse=True)
def local_commits_without_replica(run):
    pair = run.pair
    pair.sql("ALTER DATABASE postgres SET synchronous_commit = local")
    pair.sql("ALTER ROLE copier PASSWORD 'wrong'; SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_replication "
             "WHERE usename = 'copier'")
    run.workload.write()
    yield
    pair.sql("ALTER ROLE copier PASSWORD 'secret'; ALTER DATABASE postgres RESET synchronous_commit")
    run.workload.write()        # This commit waits for the replica.


@hazard(switchover, engine="mariadb", may_refuse=True)
def myisam_and_replica_power_cut(run):
    run.workload.commit(run.workload.create("ENGINE = MyISAM"))
    table = list(run.workload.tables)[-1]
    _wait_applied(run)
    run.pair.power_cycle(run.pair.replica)
    run.pair.wait_replica()
    yield
    run.pair.repair()
    run.workload.commit(f"ALTER TABLE {table} ENGINE = InnoDB")
    _wait_applied(run)


@hazard(switchover, lose_disk, engine="mariadb")
def statement_logged_on_replica(run):
    """ANALYZE TABLE takes the GTID sequence number that the primary's next commit has."""
    _wait_applied(run)
    run.pair.admin(run.pair.replica, "ANALYZE TABLE steps")
    run.pair.power_cycle(run.pair.replica)
    run.pair.repair()
    run.workload.write()
    yield


@hazard(switchover, lose_disk, engine="mysql")
def errant_transaction_on_replica(run):
    """FLUSH STATUS gets a GTID in spite of super_read_only."""
    run.pair.admin(run.pair.replica, "FLUSH STATUS")
    run.pair.power_cycle(run.pair.replica)
    run.pair.repair()
    run.workload.write()
    yield
