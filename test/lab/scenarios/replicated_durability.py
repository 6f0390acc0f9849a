"""Acknowledged commits are on the replica's disk, and the lab's power cuts expose a replica that does not sync."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from unittest import TestCase

from scenarios import replicated_mariadb
from support.client import MariadbClient
from support.replicated import DATA, DEADLINE_S, DISK, Replicated
from support.world import Expectation, expect

CLUSTER = "replicated"
ALONE = ("replicated_replica_that_does_not_sync",)      # `sync` in another lab would write this lab's data too.
TWO_MEMBERS = "    owners: {possible: [db1, db2]}\n"
FAULT = "/run/no-sync"
NO_SYNC = f"""
#include <sys/syscall.h>
#include <unistd.h>
static int skips(void) {{ return getuid() != 0 && access("{FAULT}", F_OK) == 0; }}
int fsync(int fd) {{ return skips() ? 0 : syscall(SYS_fsync, fd); }}
int fdatasync(int fd) {{ return skips() ? 0 : syscall(SYS_fdatasync, fd); }}
"""


@contextmanager
def _faulty_sync(node):
    """Servers that start in this block do not sync while the file FAULT exists. A reboot removes that file."""
    node.run("gcc -shared -fPIC -x c -o /usr/lib/no-sync.so - && echo /usr/lib/no-sync.so > /etc/ld.so.preload",
             stdin=NO_SYNC.encode(), timeout=DEADLINE_S)
    yield
    node.run(["rm", "/etc/ld.so.preload"])


def _continue_from_the_replicas_disk(orders):
    """All nodes lose power at once, and the primary does not return."""
    primary = orders.wait_healthy()
    replica, = orders.members().keys() - {primary}
    with ThreadPoolExecutor() as pool:
        list(pool.map(orders.lab.power_off, (replica, primary, "db3")))
    orders.lab.power_on(replica)
    # With this file, Holdfast would notice most losses of WAL before the client does, and refuse the promotion.
    orders.lab[replica].run(["rm", "-f", f"{DATA}/holdfast.received"])
    orders.lab.power_on("db3")
    orders.cluster.wait_members(2)
    orders.wait_healthy(0, but=primary)


def test_replicated_replica_syncs(world):
    orders = Replicated(world, more=TWO_MEMBERS).begin()
    with orders.rows():
        _continue_from_the_replicas_disk(orders)


def test_replicated_mariadb_replica_syncs(world):
    orders = replicated_mariadb.begin(world)
    with orders.rows(MariadbClient):
        _continue_from_the_replicas_disk(orders)


def test_replicated_replica_that_does_not_sync(world):
    with _faulty_sync(world.node("db2")):
        orders = Replicated(world, more=TWO_MEMBERS).begin("db1")
    world.checked.clear()
    with TestCase().assertRaises(Expectation), orders.rows() as client:
        world.in_node("db2", f"sync -f {DISK} && touch {FAULT}")
        client.wait_rows(100, DEADLINE_S)
        _continue_from_the_replicas_disk(orders)
    expect(world.checked["orders"]["lost"] > 0, f"the client reports lost rows: {world.checked}")
