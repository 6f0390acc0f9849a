"""Finds the data that members have set aside, and searches it and the repository for rows that the primary lacks."""

import re
import time
from collections.abc import Callable, Iterator, Sequence, Set
from contextlib import suppress

from .cluster import MYSQL_PREFIX, SoakCluster
from .history import SetAside
from .repository import SCRATCH
from .sessions import MYSQL, POSTGRESQL
from support import database
from support.replicated import DEADLINE_S
from holdfast_lab import DeadlineMissed, wait_until

LISTED_S = 20       # for status to notice that a directory was created or removed
ARCHIVED_S = 90     # for the members to archive the log that a former primary has left behind
IDS = "SELECT id FROM written"

# These follow docs/how-to/retained-data.md, and print the rows of the data directory $1.
COPY = f"""set -e; mkdir -p {SCRATCH}; cp -aL "$1" {SCRATCH}/inspect; cd {SCRATCH}/inspect
trap 'tail -n 3 inspect.log >&2; cd /; rm -rf {SCRATCH}/inspect' EXIT
"""
INSPECT_POSTGRESQL = f"""{COPY}
rm -f postmaster.pid standby.signal postgresql.auto.conf
printf '%s\\n' "listen_addresses = ''" "unix_socket_directories = '$PWD'" 'max_logical_replication_workers = 0' \\
    'max_replication_slots = 100' 'max_prepared_transactions = 1000' 'wal_level = logical' > postgresql.conf
runuser -u postgres -- {database.BIN}/pg_ctl -s -D . -l inspect.log start
runuser -u postgres -- {database.BIN}/psql -h $PWD -Atc '{IDS}' postgres || true
runuser -u postgres -- {database.BIN}/pg_ctl -s -D . -m immediate stop
"""
# --skip-grant-tables stands in for the password that `root-password` has set.
INSPECT_MYSQLD = COPY + f"""
{{binlog}} --no-defaults -v holdfast-relay.0* || true
{{server}} --no-defaults --user=mysql --datadir=$PWD --socket=$PWD/inspect.sock --log-bin=binlog --skip-networking \\
    --skip-grant-tables {{options}} > inspect.log 2>&1 &
until mariadb-admin --no-defaults --socket=$PWD/inspect.sock ping > /dev/null 2>&1; do kill -0 $!; sleep 0.2; done
mariadb --no-defaults --socket=$PWD/inspect.sock -Ne '{IDS}' hf || true
kill -KILL $!; wait
"""
INSPECT_MARIADB = INSPECT_MYSQLD.format(binlog="mariadb-binlog", server="mariadbd", options="--skip-slave-start")
INSPECT_MYSQL = INSPECT_MYSQLD.format(
    binlog=f"{MYSQL_PREFIX}/bin/mysqlbinlog", server=f"{MYSQL_PREFIX}/bin/mysqld",
    options="--mysqlx=OFF --skip-replica-start --gtid-mode=ON --enforce-gtid-consistency")
# A row of the table, or an insertion that a replica has received but not applied.
ROW = re.compile(r"^(?:### INSERT INTO `hf`.`written`\n### SET\n###   @1=)?(\d+)$", re.M)


def _on_disk(cluster: SoakCluster) -> set[tuple[str, str]]:
    """The nodes and paths of the directories with previous data. That of an emptied member has none."""
    find = f"find {cluster.data}.before-*/data -maxdepth 0 ! -empty -printf '%h\\n'"
    return {(node, path) for node in cluster.servers() for path in cluster.lab[node].run(find, check=False).out.split()}


def _reported(cluster: SoakCluster) -> tuple[dict[tuple[str, str], str], set[str]]:
    """The command that removes each listed directory, and the nodes that have the warning."""
    answers = [cluster.world.cluster.ask(node, "status") for node in cluster.one_per_cluster()]
    return ({(one["node"], one["path"]): one["remove"] for status in answers for one in status.get("set_aside", ())},
            {one.get("member", one["instance"]).partition("@")[2] for status in answers
             for one in status["warnings"] if one["code"] == "data-set-aside"})


def set_aside(cluster: SoakCluster) -> list[SetAside]:
    """What is on the disks once all members have been rebuilt, and what status says about it."""
    with suppress(DeadlineMissed):
        wait_until(lambda: _on_disk(cluster) == set(_reported(cluster)[0]), LISTED_S, "status lists the directories")
    commands, warned = _reported(cluster)
    return [SetAside(node, path, time.time(), commands.get((node, path)), node in warned)
            for node, path in sorted(_on_disk(cluster))]


def remove(cluster: SoakCluster, directories: Sequence[SetAside]) -> list[SetAside]:
    """Runs the commands that status has printed. Returns the directories, with the outcome."""
    def remaining() -> set[tuple[str, str]]:
        commands, warned = _reported(cluster)
        return _on_disk(cluster) | set(commands) | {(one.node, one.path) for one in directories if one.node in warned}
    for one in directories:
        command = one.command or f"rm -r {one.path}"
        cluster.lab[one.node].run(f"{command} && sync -f {cluster.data}", check=False)
    with suppress(DeadlineMissed):
        wait_until(lambda: not remaining(), LISTED_S, "status no longer reports the directories")
    left = remaining()
    return [one._replace(remains=(one.node, one.path) in left) for one in directories]


def rows_in(cluster: SoakCluster, node: str, directory: str, note: Callable[[str], None]) -> frozenset[int]:
    """Starts a server on a copy of the directory. Data that does not start has no rows."""
    script = {POSTGRESQL: INSPECT_POSTGRESQL, MYSQL: INSPECT_MYSQL}.get(cluster.engine, INSPECT_MARIADB)
    done = cluster.lab[node].run(["sh", "-c", script, "sh", directory], check=False, timeout=DEADLINE_S)
    if done.rc:
        note(f"no server starts on a copy of {directory} on {node}: {' '.join(done.err.split())}")
    return frozenset(map(int, ROW.findall(done.out)))


def restored_rows(cluster: SoakCluster, at: float, note: Callable[[str], None]) -> frozenset[int]:
    """The rows that the repository has for that time."""
    assert cluster.repository
    query = f"orders{'' if cluster.engine is POSTGRESQL else '/hf'}:{cluster.engine.ids}"
    answer = cluster.repository.query(cluster.primary(), at, query)
    if isinstance(answer, str):
        note(f"the restore failed: {answer}")
        return frozenset()
    return frozenset(map(int, answer[0][0].split(",")))


def rows_after_outage(cluster: SoakCluster, at: float, note: Callable[[str], None]) -> frozenset[int]:
    """The same for a time at which the repository was unavailable."""
    repository = cluster.repository
    assert repository
    repository.catch_up(cluster.primary())
    with suppress(DeadlineMissed):
        wait_until(lambda: any(start <= at <= end for start, end in repository.ranges(cluster.primary())), ARCHIVED_S,
                   "the time is recoverable")
    return restored_rows(cluster, at, note)


def places(cluster: SoakCluster, directories: Sequence[SetAside], since: float,
           note: Callable[[str], None]) -> Iterator[tuple[str, Set[int]]]:
    """Each place that can have rows from `since` or later, with its rows. The cheapest comes first."""
    for node in cluster.servers():
        yield f"the member on {node}", cluster.rows(node)
    for one in directories:
        yield f"{one.path} on {one.node}", rows_in(cluster, one.node, f"{one.path}/data", note)
    for _, end in cluster.repository.ranges(cluster.primary()) if cluster.repository else ():
        if end >= since:
            yield f"the repository as of {end:.3f}", restored_rows(cluster, end, note)
