"""What `holdfast databases` prints, as it prints it, in the hands of each real driver (test/databases/clients)."""

import ctypes
import os
import select
import socket
import struct
import subprocess
import sys
from contextlib import ExitStack, contextmanager
from pathlib import Path

from support import REPOSITORY, database
from support.cluster import CA_FILE
from support.tls import Authority
from support.world import expect, wait_until

from . import mariadb

CLUSTER = "native"
SOON_S = 90                 # a client that hangs does so for a quarter of an hour, or two hours
CLIENTS = REPOSITORY / "test/databases/clients"
JARS = "/usr/share/java/postgresql.jar:/usr/share/java/mariadb-java-client.jar"
PIDFD_GETFD = 438
ADDRESS = "10.77.0.101"
HERE = "10.77.0.1"          # the lab's client
YAML = f"""instances:
  msgbox:
    engine: {{type: postgresql, version: 15, data: /srv/msgbox/data}}
    disks: [{{device: ONE, mount: /srv/msgbox, type: ext4}}]
    address: {ADDRESS}
    databases: [{{name: hf}}]
    owners: {{preferred: [db2, db3]}}
  orders:
    engine: {{type: mariadb, data: {mariadb.DATA}, settings: {{innodb_buffer_pool_size: 32M, skip_name_resolve: on}}}}
    disks: [{{device: TWO, mount: {mariadb.MOUNT}, type: ext4}}]
    address: {mariadb.ADDRESS}
    databases: [{{name: hf}}]
    owners: {{preferred: [db2, db3]}}
"""
ENGINES = {
    "msgbox": {"user": "postgres", "port": 5432, "name": "SELECT current_database()", "long": "SELECT pg_sleep(3000)",
               "sleepers": "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'"},
    "orders": {"user": "app", "port": 3306, "name": "SELECT DATABASE()", "long": "SELECT SLEEP(3000)",
               "sleepers": "SELECT COUNT(*) FROM information_schema.processlist WHERE state = 'User sleep'"}}
# What the kernel must have on each one's socket: keepalive, idle, interval, count, time for unacknowledged data.
# Where a string cannot say more, only the first.
DRIVERS = {("msgbox", "libpq"): [1, 5, 2, 3, 10000], ("msgbox", "odbc"): [1, 5, 2, 3, 10000], ("msgbox", "jdbc"): [1],
           ("msgbox", "javascript"): [1, 5],
           ("orders", "libmariadb"): [1], ("orders", "odbc"): [1], ("orders", "jdbc"): [1]}
OF_CONNECTOR_J_3 = "sslMode=verify-full tcpKeepCount=3 tcpKeepIdle=5 tcpKeepInterval=2"     # Debian 12 has 2.7
SILENT = """
import socket, sys
held = [socket.create_server((sys.argv[1], port)) for port in (5432, 3306)]
print("listens", flush=True)
sys.stdin.read()
"""


class Client:
    def __init__(self, world, instance, driver):
        self.instance, self.driver, self.engine = instance, driver, ENGINES[instance]
        self.name = f"{driver} of {instance}"
        self.ca = world.cluster.fetch_ca(world.folder)
        self.string = self.printed(world)
        argv = {"jdbc": ["java", "-XX:TieredStopAtLevel=1", "-cp", f"{world.folder}:{JARS}", "Client"],
                "javascript": ["node", CLIENTS / "client.js"]}
        argv = argv.get(driver, [sys.executable, CLIENTS / "client.py", driver])
        self.process = world.lab.client_popen([*argv, self.engine["user"]], stdin=subprocess.PIPE,
                                              stdout=subprocess.PIPE, text=True,
                                              env={**os.environ, "CA_FILE": self.ca})

    def printed(self, world, *more, stdin=""):
        return world.cluster.run("db1", "databases", "--instance", self.instance, f"--{self.driver}", *more,
                                 stdin=stdin).removesuffix("\n").replace(CA_FILE, self.ca)

    def end(self):
        self.process.kill()
        self.process.communicate()

    def send(self, line):
        print(line, file=self.process.stdin, flush=True)

    def answer(self):
        expect(select.select([self.process.stdout], [], [], SOON_S)[0], f"{self.name} does not hang")
        return self.process.stdout.readline().strip()

    def ask(self, line):
        self.send(line)
        return self.answer()

    def is_served(self):
        got = self.ask(f"connect {self.string}"), self.ask(f"query {self.engine['name']}")
        expect(got == ("ok", "ok hf"), f"{self.name} is served: {got}")

    def socket(self):
        """(its port, its options), from a copy of the descriptor of this child of ours."""
        found, process = [], os.pidfd_open(self.process.pid)
        for link in Path(f"/proc/{self.process.pid}/fd").iterdir():
            if not str(link.resolve().name).startswith("socket:"):
                continue
            with socket.socket(fileno=ctypes.CDLL(None).syscall(PIDFD_GETFD, process, int(link.name), 0)) as one:
                if one.family != socket.AF_UNIX and one.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1) == b"\1":
                    times = (socket.TCP_KEEPIDLE, socket.TCP_KEEPINTVL, socket.TCP_KEEPCNT, socket.TCP_USER_TIMEOUT)
                    found.append((one.getsockname()[1], [one.getsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE),
                                                         *(one.getsockopt(socket.IPPROTO_TCP, o) for o in times)]))
        os.close(process)
        expect(len(found) == 1, f"{self.name} has one connection: {found}")
        return found[0]


@contextmanager
def _clients(world):
    with ExitStack() as ends:
        clients = []
        for instance, driver in DRIVERS:
            clients.append(Client(world, instance, driver))
            ends.callback(clients[-1].end)
        yield clients


def _prepare(world):
    subprocess.run([REPOSITORY / "tools/install-javascript"], check=True)
    subprocess.run(["javac", "-J-XX:TieredStopAtLevel=1", "-d", world.folder, CLIENTS / "Client.java"], check=True)
    one, two = world.lab.device(1), world.lab.device(2)
    database.prepare(world.node("db2"), one, "/srv/msgbox")
    world.in_node("db2", ["mkfs.ext4", "-q", "-F", two])
    mariadb.prepare(world, two)
    text = world.yaml + YAML.replace("ONE", one).replace("TWO", two)
    world.cluster.apply(text)
    for name in ENGINES:
        world.cluster.wait_online(name, "db2", SOON_S)
    database.sql(world.lab, ADDRESS, "CREATE DATABASE hf")
    return text


def _options_are_understood(clients):
    for client in clients:
        client.is_served()
        wanted, got = DRIVERS[client.instance, client.driver], client.socket()[1]
        print(f"  {client.name}: its socket has {got}", flush=True)
        expect(got[:len(wanted)] == wanted, f"{client.name} has set {wanted}")
        if client.driver == "jdbc":
            unknown = client.ask(f"unknown {client.string}")
            expect(unknown in ("ok", f"ok {OF_CONNECTOR_J_3}"), f"{client.name} knows its options, but: {unknown}")


def _servers_are_verified(world, clients):
    other = str(Authority(world.folder).file)
    for client in clients:
        if client.driver == "javascript":       # it reads its authorities at the start
            expect('"ssl"' in client.string, f"{client.name} uses TLS, and then verifies by default")
            continue
        said = client.ask(f"connect {client.string.replace(client.ca, other)}")
        expect(said.startswith("error"), f"{client.name} rejects a server of another authority: {said}")


def _silence_is_given_up(world, text, clients):
    """Its time-out: the server takes the connection, and says nothing."""
    # Connector/J 2.7 waits for a greeting for ever; only what would also end long queries changes that.
    clients = [client for client in clients if (client.instance, client.driver) != ("orders", "jdbc")]
    files = {"msgbox": text.replace(ADDRESS, HERE), "orders": text.replace(mariadb.ADDRESS, HERE)}
    silent = world.lab.client_popen([sys.executable, "-c", SILENT, HERE], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    try:
        expect(silent.stdout.readline(), "a silent server listens")
        for client in clients:
            client.send("connect " + client.printed(world, "--file", "-", stdin=files[client.instance]))
        for client in clients:
            said = client.answer()
            print(f"  {client.name}: {said[:150]}", flush=True)
            expect(said.startswith("error") and "refused" not in said, f"{client.name} gives it up: {said}")
    finally:
        silent.communicate()


def _known_elsewhere(world, client):
    """The next owner has it on the list of those whom it tells (driver/network/clients.h)."""
    listed = world.in_node("db2", f"od -An -v -tx1 /run/holdfast/.clients/{client.instance}", check=False).out
    entry = socket.inet_aton(HERE) + bytes(12) + struct.pack("H", client.socket()[0])
    return entry in bytes.fromhex(listed)


def _power_cut(world, idle, busy):
    for client in busy:
        client.is_served()
        client.send(f"query {client.engine['long']}")
    for client in idle:
        sleepers = sum(other.instance == client.instance for other in busy)
        wait_until(lambda: client.ask(f"query {client.engine['sleepers']}") == f"ok {sleepers}", SOON_S, "queries run")
    for client in busy:
        wait_until(lambda: _known_elsewhere(world, client), SOON_S, f"the next in line knows of {client.name}")
    world.lab.power_off("db3")
    for client in busy:
        expect(client.answer().startswith("error"), f"{client.name} is told amid its query")
    for name in ENGINES:
        world.cluster.wait_online(name, "db2", SOON_S)
    for client in idle:
        expect(client.ask("query SELECT 1").startswith("error"), f"{client.name} is told at its next query")
    for client in idle + busy:
        client.is_served()


def test_strings_survive_in_each_driver(world):
    text = _prepare(world)
    with _clients(world) as idle, _clients(world) as busy:
        _options_are_understood(idle)
        _servers_are_verified(world, busy)
        _silence_is_given_up(world, text, busy)
        for name in ENGINES:
            world.cluster.run("db1", "move", name, "db3", "--yes")
        for client in idle:
            expect(client.ask("query SELECT 1").startswith("error"), f"{client.name} is told of the move")
            client.is_served()
        _power_cut(world, idle, busy)
        database.sql(world.lab, ADDRESS, "ALTER DATABASE hf SET default_transaction_read_only = on")
        for client in idle:
            if client.instance == "msgbox" and client.driver != "javascript":
                said = client.ask(f"connect {client.string}")
                expect("read-only" in said or "targetServerType" in said, f"{client.name} wants to write: {said}")


def test_strings_with_several_hosts(world):
    """With `address: none`, each driver skips db1, which is the first host and never the owner."""
    text = _prepare(world)
    for name in ENGINES:
        world.cluster.run("db1", "offline", name, "--yes")
    world.cluster.apply(text.replace(ADDRESS, "none").replace(mariadb.ADDRESS, "none"))
    for name in ENGINES:
        world.cluster.run("db1", "online", name)
    for instance, driver in sorted(DRIVERS.keys() - {("msgbox", "javascript"), ("orders", "odbc")}):
        client = Client(world, instance, driver)
        try:
            client.is_served()
        finally:
            client.end()
