"""MariaDB clients that KILL their slow commits while the primary loses its peers. PARTITIONS=50 sets the number."""

import itertools
import os
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress

import pymysql

from holdfast_lab import network
from scenarios.remedy_steps import wait_warning
from scenarios.replicated_mariadb import MEMBERS, _sql, begin
from support import set_aside
from support.faults import filtered, hung, kill, one_way, partitioned, port_blocked, powered_off, together, udp_blocked
from support.replicated import DATA, DEADLINE_S
from support.world import expect, wait_until

CLUSTER = "replicated"
PARTITIONS = int(os.environ.get("PARTITIONS", 3))
QUERY_TIMEOUT_S = 1     # the shortest that JDBC offers
RESERVED_PORT = 25306
PORTS = f"{{ 3306, {RESERVED_PORT} }}"


@contextmanager
def _session(lab, node):
    """Yields a function that runs a statement and returns its rows."""
    with ThreadPoolExecutor(1, initializer=network.enter, initargs=(lab.name,)) as pool:
        connection = pool.submit(pymysql.connect, host=lab[node].address(), user="app", database="hf", autocommit=True,
                                 read_timeout=10).result()

    def sql(statement):
        cursor = connection.cursor()
        cursor.execute(statement)
        return cursor.fetchall()
    with connection:
        yield sql


class Killers:
    """Four writers on each member. A statement that outlasts the timeout gets KILL QUERY from a new connection."""

    def __init__(self, lab):
        self.lab, self.acknowledged, self.timeouts = lab, [], 0
        self._rows, self._stop = itertools.count(1), threading.Event()

    @contextmanager
    def running(self):
        for node in MEMBERS * 4:
            threading.Thread(target=self._write, args=(node,), daemon=True).start()
        try:
            yield self
        finally:
            self._stop.set()

    def _kill(self, node, victim):
        self.timeouts += 1
        with suppress(pymysql.Error), _session(self.lab, node) as sql:
            sql(f"KILL QUERY {victim}")

    def _write(self, node):
        while not self._stop.wait(0.2):
            with suppress(pymysql.Error), _session(self.lab, node) as sql:
                victim = sql("SELECT connection_id()")[0][0]
                while not self._stop.wait(0.05):
                    row, timer = next(self._rows), threading.Timer(QUERY_TIMEOUT_S, self._kill, (node, victim))
                    timer.start()
                    try:
                        sql(f"INSERT INTO written VALUES ({row})")
                    finally:
                        timer.cancel()
                    self.acknowledged.append((node, row))

    def wait_commits(self, node):
        known = len(self.acknowledged)
        wait_until(lambda: sum(one == node for one, _ in self.acknowledged[known:]) >= 10, DEADLINE_S,
                   f"commits on {node}")


def _begin(world):
    orders = begin(world)
    _sql(world, orders.wait_healthy(), "CREATE TABLE hf.written (id int PRIMARY KEY)")
    return orders


def _other(node):
    return next(one for one in MEMBERS if one != node)


def _peers(node):
    return [one for one in ("db1", "db2", "db3") if one != node]


def _unheard(lab, node):
    return one_way(lab, [node], _peers(node))


def _only_pings(lab, node):
    def drop(on, senders):
        addresses = ", ".join(lab[one].address(name) for one in senders for name in ("public", "private"))
        return filtered(lab, on, f"ip saddr {{ {addresses} }} meta l4proto != icmp drop")
    return together(drop(node, _peers(node)), *(drop(peer, [node]) for peer in _peers(node)))


def _is_suspended(world, node):
    return "T" in world.in_node(node, "ps -o stat= -C mariadbd", check=False).out


def _daemon_hung(lab, node):
    return together(hung(lab, node, "holdfastd"), partitioned(lab, node))


@contextmanager
def _daemon_crashes(lab, node):
    with partitioned(lab, node):
        kill(lab, node, "holdfastd")
        yield


def _reset(lab, node):
    """The replica's node resets the replication connection."""
    return filtered(lab, _other(node), f"ip saddr {lab[node].address()} meta l4proto tcp reject with tcp reset")


@contextmanager
def _reset_and_hung(lab, node):
    with hung(lab, node, "holdfastd"), _reset(lab, node), partitioned(lab, node):
        yield


@contextmanager
def _reset_and_crash(lab, node):
    with _reset(lab, node), _daemon_crashes(lab, node):
        yield


def _has_set_aside(world, node):
    return world.in_node(node, f"ls -d {DATA}.before-rebuild-*/data", check=False).rc == 0


def _expect_set_aside(orders, node):
    """The former primary rejoins, and preserves the row that the new primary lacks."""
    aside = set_aside.wait_set_aside(orders.cluster, f"orders@{node}")
    expect(orders.wait_healthy() == _other(node), "the former primary is a synchronized replica")
    expect(set_aside.query_mysqld(orders.world, aside, "SELECT id FROM hf.written") == "1", "the row is preserved")
    return aside


def _expect_no_loss(world, faults):
    orders = _begin(world)
    with Killers(world.lab).running() as clients:
        for fault in faults:
            old = orders.wait_healthy()
            clients.wait_commits(old)
            before = clients.timeouts
            with fault(world.lab, old):
                wait_until(lambda: clients.timeouts > before, DEADLINE_S, "a client tries to kill its commit")
                clients.wait_commits(_other(old))
            world.cluster.wait_members(3)
            expect(orders.wait_healthy() == _other(old), "the former primary rejoins")
            expect(not _has_set_aside(world, old) or fault not in (partitioned, _unheard, _only_pings),
                   "the former primary is rewound")
        primary = orders.wait_healthy()
        acknowledged = {str(row) for _, row in clients.acknowledged[:]}
        lost = acknowledged - set(_sql(world, primary, "SELECT id FROM hf.written").out.split())
    print(f"{len(faults)} partitions, {clients.timeouts} timeouts, {len(acknowledged)} acknowledged rows, "
          f"{len(lost)} lost", flush=True)
    expect(not lost, f"no acknowledged row is lost: {sorted(lost)}")


def test_mariadb_killed_commits_are_not_lost(world):
    _expect_no_loss(world, list(itertools.islice(itertools.cycle((partitioned, _unheard, _only_pings)), PARTITIONS)))


def test_mariadb_killed_commits_without_the_daemon(world):
    _expect_no_loss(world, [_daemon_hung, _daemon_crashes])


def test_mariadb_killed_commits_after_a_reset(world):
    _expect_no_loss(world, [_reset_and_hung, _reset_and_crash])


def test_mariadb_unrecorded_commits_are_set_aside(world):
    """Without its daemon, a node cannot tell whether a commit that the replica lacks was killed."""
    orders = _begin(world)
    old = orders.wait_healthy()
    with _session(world.lab, old) as writer, ThreadPoolExecutor(1) as pool:
        with filtered(world.lab, _other(old), f"ip saddr {world.lab[old].address()} meta l4proto tcp drop"):
            kill(world.lab, old, "holdfastd")
            pool.submit(writer, "INSERT INTO written VALUES (1)")
            with partitioned(world.lab, old):
                orders.wait_healthy(0, but=old)
    world.cluster.wait_members(3)
    _expect_set_aside(orders, old)


def test_mariadb_suspension_outlives_the_daemon(world):
    """A hung daemon alone suspends nothing, and a new daemon resumes the server that is still the primary."""
    orders = _begin(world)
    primary = orders.wait_healthy()
    server = world.in_node(primary, "pgrep -x mariadbd").out

    def log():
        return world.in_node(primary, "cat /var/log/holdfastd.log").out
    before = len(log())
    with Killers(world.lab).running() as clients:
        clients.wait_commits(primary)
        with hung(world.lab, primary, "holdfastd"):
            for _ in range(5):
                clients.wait_commits(primary)
        expect("is suspended" not in log()[before:], "a primary that reaches its replica keeps running")
        with partitioned(world.lab, "db3"):     # so that no failover is possible
            # The replication connection stays cut, so only the new daemon can resume the server.
            with port_blocked(world.lab, primary, 3306):
                with partitioned(world.lab, primary):
                    wait_until(lambda: _is_suspended(world, primary), DEADLINE_S, "the server is suspended")
                    kill(world.lab, primary, "holdfastd")
                    wait_until(lambda: "holdfastd started" in log()[before:], DEADLINE_S, "a new daemon runs")
                    # Corosync's vote without a daemon would let the other node fail over.
                    wait_until(lambda: "holdfast" in world.in_node(primary, "corosync-cpgtool").out, DEADLINE_S,
                               "the new daemon has joined its group")
                    expect(_is_suspended(world, primary), "the isolated server stays suspended")
                wait_until(lambda: f"orders@{primary}: the server is resumed" in log()[before:], DEADLINE_S,
                           "the new daemon resumes the server")
            clients.wait_commits(primary)
    expect(world.in_node(primary, "pgrep -x mariadbd").out == server, "the same server continues")


def _sender(world, primary, column):
    return _sql(world, primary, f"SELECT {column} FROM information_schema.processlist "
                                "WHERE command = 'Binlog Dump'").out.strip()


def _expect_stays_suspended(orders):
    """The replica's acknowledgement of a commit is lost. After the promotion, the network heals in that direction
    first, so a retransmission would make the closed connection look alive."""
    world = orders.world
    lab, old = world.lab, orders.wait_healthy()
    new = _other(old)
    port = _sender(world, old, "SUBSTRING_INDEX(host, ':', -1)")

    def socket(node):
        return world.in_node(node, f"ss -Htn '( sport = {port} or dport = {port} )'").out

    def resumptions():
        return world.in_node(old, "cat /var/log/holdfastd.log").out.count("the server is resumed")
    before = resumptions()
    with _session(lab, old) as writer, ThreadPoolExecutor(1) as pool, udp_blocked(lab, old), ExitStack() as unheard:
        unheard.enter_context(filtered(lab, old, f"ip saddr {lab[new].address()} tcp dport {PORTS} drop"))
        pool.submit(writer, "INSERT INTO written VALUES (1)")
        wait_until(lambda: _is_suspended(world, old), DEADLINE_S, "the server is suspended")
        with filtered(lab, new, f"tcp sport {PORTS} drop"), filtered(lab, old, "tcp flags & fin == fin drop"):
            orders.wait_healthy(0, but=old)
            unheard.close()
            wait_until(lambda: not socket(new) or resumptions() > before, DEADLINE_S,
                       "the replica's node has nothing left to retransmit")
        wait_until(lambda: "ESTAB" not in socket(old), DEADLINE_S, "the former primary loses the connection")
        expect(resumptions() == before, "the deposed server is not resumed")
    world.cluster.wait_members(3)
    expect(orders.wait_healthy() == new, "the former primary rejoins")


def test_mariadb_stays_suspended_beside_its_promoted_replica(world):
    _expect_stays_suspended(_begin(world))


def test_mariadb_stays_suspended_on_the_reserved_port(world):
    """A replica that found the primary full keeps its connection to the reserved port."""
    orders = _begin(world)
    primary = orders.wait_healthy()
    sender = _sender(world, primary, "id")

    def uses_reserved_port():
        status = world.in_node(_other(primary), f"mariadb --no-defaults -e 'SHOW SLAVE STATUS\\G' "
                                                f"--socket=/run/holdfast/orders@{_other(primary)}/mariadb.sock").out
        return f"Master_Port: {RESERVED_PORT}" in status and "Slave_IO_Running: Yes" in status
    with ExitStack() as sessions:
        for _ in range(12):
            sessions.enter_context(_session(world.lab, primary))
        _sql(world, primary, f"SET GLOBAL max_connections = 10; KILL {sender}")
        wait_until(uses_reserved_port, DEADLINE_S, "the replica connects to the reserved port")
    wait_until(lambda: not _sql(world, primary, "SET GLOBAL max_connections = DEFAULT", check=False).rc, DEADLINE_S,
               "the closed sessions have ended")
    expect(orders.wait_healthy() == primary and uses_reserved_port(), "the replica stays on that port")
    _expect_stays_suspended(orders)


def test_mariadb_is_suspended_only_while_isolated(world):
    """The loss of the replica's node suspends nothing, and a short cut of all networks causes no restart."""
    orders = _begin(world)
    primary = orders.wait_healthy()

    def pid():
        return world.in_node(primary, "pgrep -x mariadbd").out.strip()
    server = pid()

    def suspensions():
        return world.in_node(primary, "cat /var/log/holdfastd.log").out.count("the server is suspended")
    before = suspensions()
    with Killers(world.lab).running() as clients:
        clients.wait_commits(primary)
        with powered_off(world.lab, _other(primary)):
            clients.wait_commits(primary)
        expect(suspensions() == before, "a node that reaches a peer keeps its server running")
        world.cluster.wait_members(3)
        orders.wait_healthy()
        with partitioned(world.lab, primary), partitioned(world.lab, "db3"):
            wait_until(lambda: _is_suspended(world, primary), DEADLINE_S, "the server is suspended")
        clients.wait_commits(primary)
    expect(pid() == server, "the same server continues")


def test_mariadb_killed_commit_is_set_aside(world):
    """A KILL that comes before the suspension succeeds. The former primary then sets the commit aside."""
    orders = _begin(world)
    old = orders.wait_healthy()
    with _session(world.lab, old) as writer, _session(world.lab, old) as killer:
        victim = writer("SELECT connection_id()")[0][0]
        with partitioned(world.lab, old):
            insert = threading.Thread(target=writer, args=("INSERT INTO written VALUES (1)",))
            insert.start()
            while insert.is_alive():
                if killer("SELECT 1 FROM information_schema.processlist WHERE state LIKE '%semi-sync%'"):
                    killer(f"KILL QUERY {victim}")
            orders.wait_healthy(0, but=old)
    world.cluster.wait_members(3)
    aside = _expect_set_aside(orders, old)
    for command in (("why", "orders"), ("history",)):
        expect("unless KILL" in " ".join(world.cluster.run(old, *command).split()),
               f"{command} does not promise the killed commit")
    expect("KILL" in wait_warning(world, old, "data-set-aside", "detail")["detail"], "status names the cause")
    expect("KILL" in world.in_node(old, f"cat {aside['path']}/data/holdfast.copy.unmanaged").out, "the record stays")
