"""Finds and reads the data that a member has set aside before a rebuild.

    aside = wait_set_aside(world.cluster, "orders@db1")
    expect(query_postgresql(world, aside, "SELECT count(*) FROM invoices") == "100", "the rows are preserved")

The queries run on a copy of the files, with a server that has no network port.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from . import database
from .cluster import Cluster
from .mysqld import bindir
from .replicated import DEADLINE_S, DISK
from .world import World, expect
from holdfast_lab import wait_until

Entry = dict[str, Any]      # of the list `set_aside` in `holdfast status --json`
COPY = """set -e
copy=$(mktemp -d -p "$(dirname {path})"); trap 'rm -rf $copy' EXIT
cp -aL {path}/data/. $copy; cd $copy
"""
POSTGRESQL = """rm -f postmaster.pid standby.signal postgresql.auto.conf
printf '%s\\n' "listen_addresses = ''" "unix_socket_directories = '$PWD'" 'max_replication_slots = 100' \
    'wal_level = logical' 'allow_in_place_tablespaces = on' 'shared_buffers = 16MB' > postgresql.conf
runuser -u postgres -- {bin}/pg_ctl -s -D . -l query.log start || {{ cat query.log >&2; exit 1; }}
runuser -u postgres -- {bin}/psql -XAt -h $PWD -c "$1" || failed=1
runuser -u postgres -- {bin}/pg_ctl -s -D . -m immediate stop
exit ${{failed:-0}}"""
MYSQLD = """{server} --user=mysql --datadir=$PWD --socket=$PWD/s --log-bin=binlog --skip-networking \
    --skip-slave-start --skip-grant-tables --innodb-buffer-pool-size=16M >query.log 2>&1 &
mariadb-admin --no-defaults --socket=$PWD/s --wait=20 ping >/dev/null 2>&1 || {{ cat query.log >&2; exit 1; }}
mariadb --no-defaults --socket=$PWD/s -Ne "$1" || failed=1
kill -KILL $!; wait
exit ${{failed:-0}}"""


def listed(cluster: Cluster, name: str) -> list[Entry]:
    status = wait_until(cluster.status, DEADLINE_S, "a status")
    return [one for one in status.get("set_aside", []) if one["instance"] == name and one["before"] == "rebuild"]


def wait_set_aside(cluster: Cluster, name: str) -> Entry:
    """Waits until the member or replica replicates again and has set data aside. Returns its newest entry."""
    def streams() -> bool:
        instances = (cluster.status() or {"instances": []})["instances"]
        return any(one["name"] == name and one["phase"] == "online" and one["copy"]["streams"]
                   for instance in instances for one in instance.get("members") or [instance])
    wait_until(lambda: listed(cluster, name), DEADLINE_S, f"{name} sets its data aside")
    wait_until(streams, DEADLINE_S, f"{name} rejoins")
    return max(wait_until(lambda: listed(cluster, name), DEADLINE_S, "the data is still listed"),
               key=lambda one: str(one["path"]))


def remove(world: World, entry: Entry) -> None:
    """Runs the command that status shows, and waits until status no longer lists the data."""
    world.in_node(entry["node"], entry["remove"])
    wait_until(lambda: all(one["path"] != entry["path"] for one in listed(world.cluster, entry["instance"])),
               DEADLINE_S, "status notices the removal")


def _query(world: World, entry: Entry, script: str, query: str) -> str:
    done = world.in_node(entry["node"], ["sh", "-c", COPY.format(path=entry["path"]) + script, "sh", query],
                         check=False, timeout=DEADLINE_S)
    expect(done.rc == 0, f"{query} succeeds on {entry['path']}: {done.err[-1000:]}")
    return str(done.out.strip())


def query_postgresql(world: World, entry: Entry, query: str) -> str:
    return _query(world, entry, POSTGRESQL.format(bin=database.BIN), query)


def query_mysqld(world: World, entry: Entry, query: str, server: str = "mariadb") -> str:
    """`server` is `mariadb` or a MySQL release such as `mysql-8.4`."""
    program = "mariadbd --no-defaults --innodb-log-file-size=8M" if server == "mariadb" else \
        f"{bindir(server)}/mysqld --no-defaults --gtid-mode=ON --enforce-gtid-consistency"
    return _query(world, entry, MYSQLD.format(server=program), query)


@contextmanager
def no_space_for_a_copy(world: World, *nodes: str) -> Iterator[None]:
    """Leaves 600 MiB free on these nodes of a ReplicatedWorld: enough to run, but less than a rebuild's reserve."""
    for node in nodes:
        world.in_node(node, f"fallocate -l $(($(df --output=avail -m {DISK} | tail -1) - 600))M {DISK}/filler && "
                            f"sync -f {DISK}")
    yield
    for node in nodes:
        world.in_node(node, f"rm {DISK}/filler && sync -f {DISK}")
