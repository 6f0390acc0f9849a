"""The workloads and database histories that a round can draw.

A workload lasts until service has returned after the faults. A history lasts for the whole round and is then undone,
so that a round can be replayed alone. After a failed round the cluster is discarded instead.
"""

import threading
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager, suppress
from dataclasses import replace
from functools import partial
from typing import NamedTuple

from .cluster import SoakCluster, Status
from .sessions import MARIADB, MYSQL, POSTGRESQL, SqlError
from holdfast_lab import wait_until
from support import faults
from support.replicated import ADDRESS, DEADLINE_S

STRAY = "settings.bak"
ARCHIVE_OUTAGE = "archive-outage"
UNARCHIVED_S = 3        # of commits between the start of that outage and the first fault
BACKLOG_FILES = 20


class Condition(NamedTuple):
    begin: Callable[[SoakCluster], AbstractContextManager[None]]
    needs: str = ""


def storm(cluster: SoakCluster) -> AbstractContextManager[None]:
    """Clients give up after half a second and reconnect. Their waiting commits fill max_connections in about 3 s."""
    return cluster.clients.writing([ADDRESS] * 15, 0.5, 0.5)


@contextmanager
def bulk(cluster: SoakCluster) -> Iterator[None]:
    """The first fault follows as soon as the statement returns."""
    cluster.sql(f"UPDATE bulk SET n = n + 1, pad = repeat('{time.time_ns():020}', 10)")
    yield


@contextmanager
def report(cluster: SoakCluster) -> Iterator[None]:
    """An open transaction on each replica holds a lock that replay needs."""
    with ExitStack() as stack:
        for node in set(cluster.servers()) - {cluster.primary()}:
            session = stack.enter_context(cluster.session(node, "app"))
            session.sql("BEGIN")
            session.sql("SELECT * FROM report")
        cluster.sql("TRUNCATE report")
        yield


@contextmanager
def lock(cluster: SoakCluster) -> Iterator[None]:
    """Three writers wait for a table lock on the primary."""
    def wait() -> None:
        with suppress(SqlError), cluster.session(user="app") as waiter:
            waiter.sql("DELETE FROM busy", None)
    with cluster.session(user="app") as session:
        session.sql(cluster.engine.lock)
        for _ in range(3):
            threading.Thread(target=wait, daemon=True).start()
        yield


@contextmanager
def archive_outage(cluster: SoakCluster) -> Iterator[None]:
    """No node has the repository."""
    assert cluster.repository
    cluster.repository.catch_up(cluster.primary())
    with cluster.repository.unavailable():
        time.sleep(UNARCHIVED_S)
        yield


@contextmanager
def slow_replay(cluster: SoakCluster) -> Iterator[None]:
    """The replica that the faults call `replica` needs about 5 s for the WAL that it has just received."""
    replica = cluster.layout.others(cluster.primary())[0]
    with faults.slowed(cluster.lab, replica, "postgres: .*startup", "pread64", 4):
        end = cluster.sql("SELECT pg_logical_emit_message(true, '', repeat('x', 10000000))")[0][0]
        # The other replica may have confirmed the commit. PostgreSQL reads an incomplete record several times.
        wait_until(lambda: cluster.sql(f"SELECT 1 WHERE pg_last_wal_receive_lsn() >= '{end}'", node=replica),
                   DEADLINE_S, f"{replica} has received the record")
        yield


@contextmanager
def slow_checkpoint(cluster: SoakCluster) -> Iterator[None]:
    """The primary's next checkpoint takes about 5 s."""
    with faults.slowed(cluster.lab, cluster.primary(), "postgres: .*checkpointer", "pwrite64", 4), bulk(cluster):
        yield


@contextmanager
def slow_link(cluster: SoakCluster) -> Iterator[None]:
    """One replica receives 1 MB a second, and needs a few seconds for the log that was just written."""
    with faults.throttled(cluster.lab, cluster.layout.others(cluster.primary())[0], cluster.engine.port):
        cluster.sql(f"UPDATE bulk SET n = n + 1, pad = repeat('{time.time_ns():020}', 10) WHERE id % 3 = 0")
        yield


@contextmanager
def archive_backlog(cluster: SoakCluster) -> Iterator[None]:
    """Log files wait to be archived. PostgreSQL's archiver also needs a second for each."""
    assert cluster.repository
    with ExitStack() as stack:
        if cluster.engine is POSTGRESQL:
            stack.enter_context(faults.slowed(cluster.lab, cluster.primary(), "postgres: .*archiver", "wait4", 1000))
        with cluster.repository.unavailable():
            switch = "SELECT pg_switch_wal()" if cluster.engine is POSTGRESQL else "FLUSH BINARY LOGS"
            cluster.sql(*["UPDATE bulk SET n = n + 1 WHERE id = 1", switch] * BACKLOG_FILES)
        yield


@contextmanager
def _altered(cluster: SoakCluster, accounts: list[str], change: str, undo: str) -> Iterator[None]:
    cluster.sql(*(f"ALTER USER {account} {change}" for account in accounts))
    yield
    cluster.sql(*(f"ALTER USER {account} {undo}" for account in accounts))


def root_password(cluster: SoakCluster) -> AbstractContextManager[None]:
    if cluster.engine is POSTGRESQL:
        return _altered(cluster, ["postgres"], "PASSWORD 'secret'", "PASSWORD NULL")
    if cluster.engine is MYSQL:
        return _altered(cluster, ["root@localhost"], "IDENTIFIED WITH caching_sha2_password BY 'secret'",
                        "IDENTIFIED WITH auth_socket")
    return _altered(cluster, ["root@localhost"], "IDENTIFIED BY 'secret'", "IDENTIFIED VIA unix_socket")


def expired_login(cluster: SoakCluster) -> AbstractContextManager[None]:
    if cluster.engine is POSTGRESQL:
        return _altered(cluster, ["holdfast_replication"], "VALID UNTIL '2001-01-01'", "VALID UNTIL 'infinity'")
    logins = cluster.sql("SELECT user, host FROM mysql.user WHERE user = 'holdfast_replication'")
    return _altered(cluster, [f"IF EXISTS {user}@'{host}'" for user, host in logins], "ACCOUNT LOCK", "ACCOUNT UNLOCK")


def role_settings(cluster: SoakCluster) -> AbstractContextManager[None]:
    return _altered(cluster, ["postgres"], "SET synchronous_commit = local", "RESET ALL")


@contextmanager
def float_column(cluster: SoakCluster) -> Iterator[None]:
    """A dump would round these values."""
    cluster.sql("CREATE TABLE measured (id int PRIMARY KEY, x float(24))",
                "INSERT INTO measured VALUES (1, 1.2345678), (2, 16777215)")
    cluster.tables["measured"] = "id, x * 1e0"
    yield
    del cluster.tables["measured"]
    cluster.sql("DROP TABLE measured")


@contextmanager
def stray_files(cluster: SoakCluster) -> Iterator[None]:
    """Each data directory has a file that only root can read."""
    path = f"{cluster.data}/{STRAY}"
    for node in cluster.servers():
        cluster.lab[node].run(f"install -m 600 /etc/hosts {path} && sync {path} {cluster.data}")
    yield
    remove_stray_files(cluster)


def waits_for_stray_file(status: Status | None) -> bool:
    """A member may wait with its data intact while status names the file that prevents its repair."""
    return any(STRAY in warning["text"] for warning in (status or {}).get("warnings", ())
               if warning["code"] == "engine-starts")


def remove_stray_files(cluster: SoakCluster) -> None:
    for node in cluster.servers():
        cluster.lab[node].run(f"rm -f {cluster.data}/{STRAY} && sync {cluster.data}")


@contextmanager
def commit_rule(required: int, cluster: SoakCluster) -> Iterator[None]:
    """Commits wait for all synchronized replicas, and for at least `required`. MariaDB can wait for only one."""
    usual = cluster.layout
    waits_for_all = usual.quorum_commit and cluster.engine is not MARIADB
    cluster.apply(f"    copies: {{required: {required}{', commit: all' * waits_for_all}}}\n")
    cluster.layout = replace(usual, required=required, quorum_commit=usual.quorum_commit and not waits_for_all)
    yield
    cluster.apply("    copies: {commit: quorum}\n" * usual.quorum_commit)
    cluster.layout = usual


WORKLOADS = {"storm": Condition(storm), "bulk": Condition(bulk), "report": Condition(report, "replicated"),
             "lock": Condition(lock), ARCHIVE_OUTAGE: Condition(archive_outage, "backups"),
             "archive-backlog": Condition(archive_backlog, "backups"), "slow-link": Condition(slow_link, "replicated"),
             "slow-replay": Condition(slow_replay, "postgresql replicated"),
             "slow-checkpoint": Condition(slow_checkpoint, "postgresql replicated")}
HISTORIES = {
    "root-password": Condition(root_password), "float": Condition(float_column), "stray-files": Condition(stray_files),
    "expired-login": Condition(expired_login, "replicated"), "role-settings": Condition(role_settings, "postgresql"),
    "required-0": Condition(partial(commit_rule, 0), "replicated one-site"),
    "required-1": Condition(partial(commit_rule, 1), "replicated one-site"),
}
