"""Restores, rebuilds and drifted replicas: the situations in which Holdfast decides about a member's data."""

import threading
import time
from contextlib import ExitStack, suppress

from .cluster import Finding, SoakCluster
from .conditions import STRAY, remove_stray_files, waits_for_stray_file
from .sequences import replication_blocked
from .sessions import MYSQL, POSTGRESQL, SqlError
from support import faults
from support.replicated import DEADLINE_S
from holdfast_lab import wait_until

RESTORE_S = 300     # The command also waits for the replicas and for a base backup.
ANNOUNCEMENT = "COMMITS THAT ARE NOT ARCHIVED LEAVE THE SERVED DATA"
THROTTLED_S = 12
# Returns when the file $1 has been moved, deleted or replaced.
UNTIL_REPLACED = 'while [ "$(stat -c %i "$1")" = "$2" ]; do sleep 0.05; done'


def restore(cluster: SoakCluster, node: str) -> None:
    """If the primary is running, `latest` must include every commit."""
    done = cluster.world.cluster.attempt(node, "restore", "orders", "--to", "latest", "--in-place", "--yes",
                                         timeout=RESTORE_S)
    cluster.announced = ANNOUNCEMENT in done.err
    if done.rc:
        raise Finding(f"failed-restore: it exits with {done.rc}: {' '.join((done.err or done.out).split())}")


def restore_behind(cluster: SoakCluster, node: str) -> None:
    """The primary's directory is emptied. Only the victim has the last commits, and it is off during the restore."""
    def has_no_primary() -> bool:
        status = cluster.status(primary)
        return bool(status and any(warning["code"] == "no-primary" for warning in status["warnings"]))
    assert cluster.repository
    primary, server = cluster.primary(), f"$(pgrep -x {cluster.engine.program})"
    cluster.repository.catch_up(primary)
    with ExitStack() as absence:
        with faults.together(*(replication_blocked(cluster, other)
                               for other in set(cluster.layout.members) - {primary, node})):
            since = time.time()
            wait_until(lambda: cluster.clients.serving(since), DEADLINE_S, "commits that the archive lacks")
            cluster.lab[primary].run(f"kill -STOP {server}", check=False)
            absence.enter_context(faults.powered_off(cluster.lab, node))
            cluster.lab[primary].run(f"find {cluster.data} -mindepth 1 -delete; kill -KILL {server}", check=False)
        wait_until(has_no_primary, DEADLINE_S, "status says that there is no primary")
        restore(cluster, primary)


def rebuild(cluster: SoakCluster, node: str) -> None:
    """Returns as soon as the rebuild has touched the member's files, so that a second fault can interrupt it."""
    file = f"{cluster.data}/{'global/pg_control' if cluster.engine is POSTGRESQL else 'ibdata1'}"
    inode = cluster.lab[node].run(["stat", "-c", "%i", file]).out.strip()
    cluster.world.cluster.run(node, "recopy", f"orders@{node}", "--yes", "--no-wait")
    if cluster.engine is POSTGRESQL and STRAY in cluster.lab[cluster.primary()].run(["ls", cluster.data]).out:
        wait_until(lambda: waits_for_stray_file(cluster.status(node)), DEADLINE_S, "status names the unreadable file")
        remove_stray_files(cluster)
    cluster.lab[node].run(["sh", "-c", UNTIL_REPLACED, "sh", file, inode], timeout=DEADLINE_S)


def slow_rebuild(cluster: SoakCluster, node: str) -> None:
    """The copy is throttled at first, so that status has time to give advice about it."""
    with ExitStack() as stack:
        stack.enter_context(faults.throttled(cluster.lab, node, cluster.engine.port))
        rebuild(cluster, node)
        threading.Timer(THROTTLED_S, stack.pop_all().close).start()


def _unlogged(cluster: SoakCluster, node: str, statement: str) -> None:
    statements = ["SET sql_log_bin = 0", statement]
    if cluster.engine is MYSQL:
        statements = ["SET GLOBAL super_read_only = 0", *statements, "SET GLOBAL super_read_only = 1"]
    cluster.sql(*statements, node=node)


def drift(cluster: SoakCluster, node: str) -> None:
    """The replica loses a row. A client then changes that row's key, which counts as the commit of a new row."""
    row = cluster.clients.next_row()
    cluster.sql(f"INSERT INTO written VALUES ({-row}, '')")
    wait_until(lambda: cluster.sql(f"SELECT id FROM written WHERE id = {-row}", node=node), DEADLINE_S,
               "the replica has the row")
    _unlogged(cluster, node, f"DELETE FROM written WHERE id = {-row}")
    with cluster.session(user="app") as session:
        cluster.clients.commit(session, row, f"UPDATE written SET id = {row} WHERE id = {-row}")
    cluster.drifted[node] = row


def repair_drift(cluster: SoakCluster, node: str) -> None:
    """Puts the row back, as the manual advises for an apply error."""
    row = cluster.drifted[node]
    with suppress(SqlError):
        if not cluster.sql(f"SELECT id FROM written WHERE id IN ({row}, {-row})", node=node):
            _unlogged(cluster, node, f"INSERT INTO written VALUES ({-row}, '')")
