"""A primary that runs but cannot serve commits is replaced. One that is merely held up is not.

PostgreSQL has three members. MariaDB has two, and does not require its replica.
"""

import time

from contextlib import contextmanager

from scenarios import replicated_mariadb
from support import faults
from support.client import MariadbClient, RowClient, wall_ms
from support.replicated import ADDRESS, DATA, DEADLINE_S, Replicated
from support.world import expect, wait_until

CLUSTER = "replicated"
UNLIMITED = "    failure: {failovers: unlimited, restarts: unlimited}\n"
OUTLAST_S = 10      # longer than the detection of a stall
RELEASE_S = 20      # shorter than an attempt to shut down a hung server


def _stalls(orders, asked):
    """The index of the latest decision with that reason, or 0."""
    records = orders.cluster.ask(asked, "history", "-n", "200")["records"]
    return max((one["index"] for one in records if "'primary-stalled'" in str(one)), default=0)


def _fails_over(orders, fault, kind=RowClient):
    primary = orders.wait_healthy()
    before = _stalls(orders, "db3")
    with orders.rows(kind) as client:
        began_ms = wall_ms()
        with fault(primary):
            orders.wait_healthy(0, but=primary)
            client.wait_rows(30, DEADLINE_S)
            wait_until(lambda: ADDRESS not in orders.lab[primary].run("ip -br address").out, RELEASE_S,
                       "the former primary gives up the virtual IP address")
            print(f"    longest outage: {max((gap['ms'] for gap in client.outages(began_ms)), default=0)} ms")
            expect(_stalls(orders, "db3") > before, "the reason is primary-stalled")
    orders.wait_healthy()


def _postgresql(world, fault, more=""):
    _fails_over(Replicated(world, more=UNLIMITED + more).begin(), fault)


def _mariadb(world, fault):
    _fails_over(replicated_mariadb.begin(world), fault, MariadbClient)


def _hung_with_daemon(world, program):
    return lambda node: faults.together(*(faults.hung(world.lab, node, name) for name in ("holdfastd", program)))


def _signalled(world, signal, pids):
    @contextmanager
    def fault(node):
        world.in_node(node, f"kill -{signal} $({pids})")
        yield
    return fault


def test_replicated_stall_port(world):
    _postgresql(world, lambda node: faults.port_blocked(world.lab, node, 5432))


def test_replicated_stall_port_of_pair(world):
    """The primary must not drop its only replica."""
    _postgresql(world, lambda node: faults.port_blocked(world.lab, node, 5432), "    owners: {possible: [db1, db2]}\n")


def test_replicated_stall_disk(world):
    _postgresql(world, lambda node: faults.disk_hung(world.lab, node))


def _without_observers(world, fault):
    """The replicas stream, but cannot open the session in which they would see the stall."""
    orders = Replicated(world, more=UNLIMITED + "    health: {timeout: 10min}\n").begin()
    primary = orders.wait_healthy()
    orders.sql("ALTER DATABASE postgres CONNECTION LIMIT 0")
    orders.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity "
               "WHERE usename = 'holdfast_replication' AND backend_type = 'client backend'")
    with orders.rows() as client, fault(primary):
        orders.wait_healthy(0, but=primary)
        client.wait_rows(30, DEADLINE_S)
        print(f"    longest outage: {max(gap['ms'] for gap in client.outages(0))} ms")
    orders.wait_healthy()


def test_replicated_stall_disk_without_observers(world):
    _without_observers(world, lambda node: faults.disk_hung(world.lab, node))


def test_replicated_stall_full_disk_without_observers(world):
    _without_observers(world, lambda node: faults.disk_full(world.lab, node))


def test_replicated_stall_stutter(world):
    _postgresql(world, lambda node: faults.disk_stuttering(world.lab, node, 3))


def test_replicated_stall_server(world):
    _postgresql(world, _hung_with_daemon(world, "postgres"))


def test_replicated_stall_postmaster(world):
    """Existing sessions still commit."""
    _postgresql(world, _signalled(world, "STOP", f"head -1 {DATA}/postmaster.pid"))


def test_replicated_stall_full_disk(world):
    """The server has preallocated WAL, so it keeps running and rejects the writes that need a new page."""
    _postgresql(world, lambda node: faults.disk_full(world.lab, node))


def test_replicated_stall_crash_recovery(world):
    """A server process crashes, and the recovery waits forever to open a named pipe."""
    @contextmanager
    def endless_recovery(node):
        child = f"-P $(head -1 {DATA}/postmaster.pid) -f"
        world.in_node(node, f"mkfifo -m 666 {DATA}/backup_label && pkill -KILL {child} '[w]alwriter'")
        wait_until(lambda: "wait_for_partner" in world.in_node(node, f"cat /proc/$(pgrep {child} '[s]tartup')/wchan",
                                                               check=False).out, DEADLINE_S, "recovery hangs")
        world.in_node(node, f"rm {DATA}/backup_label")
        yield
    _postgresql(world, endless_recovery)


def test_replicated_stall_senders(world):
    _postgresql(world, _signalled(world, "STOP", "pgrep -f '[w]alsender.*streaming'"))


def test_replicated_stall_smart_shutdown(world):
    """The connected client still commits, but the server admits no other."""
    _postgresql(world, _signalled(world, "TERM", f"head -1 {DATA}/postmaster.pid"))


def test_replicated_stall_deleted_files(world):
    @contextmanager
    def emptied(node):
        world.in_node(node, f"rm -rf {DATA}/* || rm -rf {DATA}/*")
        yield
    _postgresql(world, emptied)


def test_replicated_stall_unreadable_files(world):
    _postgresql(world, lambda node: faults.files_unreadable(world.lab, node, DATA))


def test_replicated_stall_cannot_fork(world):
    """As at systemd's TasksMax. Existing sessions would still commit, so they are ended."""
    @contextmanager
    def fault(node):
        postmaster = f"$(head -1 {DATA}/postmaster.pid)"
        world.in_node(node, f"setpriv --reuid postgres --regid postgres --clear-groups prlimit --pid {postmaster} "
                            f"--nproc=1: && pkill -TERM -P {postmaster} -f 'postgres: .*(idle|INSERT|COMMIT)'")
        yield
    _postgresql(world, fault)


def test_replicated_stall_mariadb_unreadable_files(world):
    _mariadb(world, lambda node: faults.files_unreadable(world.lab, node, DATA))


def test_replicated_stall_mariadb_port(world):
    _mariadb(world, lambda node: faults.port_blocked(world.lab, node, 3306))


def test_replicated_stall_mariadb_disk(world):
    _mariadb(world, lambda node: faults.disk_hung(world.lab, node))


def test_replicated_stall_mariadb_full_disk(world):
    """No commit waits for the log, as when every statement fails because its table cannot grow."""
    orders = replicated_mariadb.begin(world)
    primary, before = orders.wait_healthy(), _stalls(orders, "db3")
    with faults.disk_full(world.lab, primary, "mysql", DATA):
        orders.wait_healthy(0, but=primary)
        expect(_stalls(orders, "db3") > before, "the reason is primary-stalled")
    orders.wait_healthy()


def test_replicated_stall_mariadb_server(world):
    """The restarted daemon resumes a stopped server, which would end the fault at about the time of the failover."""
    _mariadb(world, lambda node: faults.together(faults.hung(world.lab, node, "holdfastd"),
                                                 faults.server_frozen(world.lab, node, f"orders@{node}")))


@contextmanager
def _keeps_primary(orders, what):
    primary, before = orders.wait_healthy(), _stalls(orders, "db3")
    yield
    expect(orders.wait_healthy() == primary and _stalls(orders, "db3") <= before, f"{what} causes no failover")


def _outlast_shared_faults(orders, program):
    lab, primary, members = orders.lab, orders.primary(), list(orders.members())
    with _keeps_primary(orders, "a freeze of all disks"), faults.together(*(faults.disk_hung(lab, n) for n in members)):
        time.sleep(OUTLAST_S)
    with _keeps_primary(orders, "a wait for replicas"), \
            faults.together(*(faults.hung(lab, n, program) for n in members if n != primary)):
        time.sleep(OUTLAST_S)
    with _keeps_primary(orders, "a short pause"), faults.hung(lab, primary, program):
        time.sleep(2)


def test_replicated_no_stall(world):
    orders = Replicated(world, more=UNLIMITED).begin()
    with _keeps_primary(orders, "an idle transaction with unflushed WAL"):
        orders.sql(f"CREATE TABLE t (); SELECT pg_sleep({OUTLAST_S})")
    with _keeps_primary(orders, "a lock that blocks logins"):
        orders.sql(f"BEGIN; LOCK pg_db_role_setting; SELECT pg_sleep({OUTLAST_S}); COMMIT")
    with _keeps_primary(orders, "a client that claims a full disk"):
        orders.sql("CREATE USER claimant")
        world.in_node("db1", ["psql", "-h", ADDRESS, "-U", "claimant", "-d", "postgres", "-c",
                              f"SET application_name = 'holdfast-disk-full'; SELECT pg_sleep({OUTLAST_S})"])
    with _keeps_primary(orders, "a refused login"):
        orders.sql("ALTER DATABASE postgres CONNECTION LIMIT 0")
        orders.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'holdfast_replication' "
                   f"AND backend_type = 'client backend'; SELECT pg_sleep({OUTLAST_S})")
        orders.sql("ALTER DATABASE postgres CONNECTION LIMIT -1")
    with orders.rows():
        _outlast_shared_faults(orders, "postgres")


def test_replicated_no_stall_mariadb(world):
    orders = replicated_mariadb.begin(world)
    primary = orders.wait_healthy()

    def sql(statement):
        return world.in_node(primary, ["mariadb", "--no-defaults", "-N", "-e", statement,
                                       f"--socket=/run/holdfast/orders@{primary}/mariadb.sock"], timeout=DEADLINE_S).out
    aborted = "SHOW GLOBAL STATUS LIKE 'Aborted_connects'"
    with _keeps_primary(orders, "an idle database"):
        before, _, after = sql(f"{aborted}; SELECT SLEEP({OUTLAST_S}); {aborted}").splitlines()
        expect(before == after, "the port checks do not count as connection errors")
    with orders.rows(MariadbClient):
        with _keeps_primary(orders, "a backup lock"):
            sql(f"FLUSH TABLES WITH READ LOCK; DO SLEEP({OUTLAST_S})")
        _outlast_shared_faults(orders, "mariadbd")
