"""An instance of MariaDB: what is acknowledged survives its engine, its node and a planned move."""

from contextlib import contextmanager

from support.client import MariadbClient
from support.marks import FOLDER, Instance, Shipped
from support.readiness import KEY, distribute_key, wait_ready
from support.world import expect, wait_until

CLUSTER = "quick"
INSTANCE = "orders"
MOUNT = "/srv/orders"
DATA = f"{MOUNT}/mariadb"
ADDRESS = "10.77.0.103"
SOCKET = f"/run/holdfast/{INSTANCE}/mariadb.sock"
ID = 987                     # of user and group, the same on every node
SERVED_S = 90
MAIN = "  main:\n"           # its disk is borrowed: the last instance of the file

YAML = f"""  {INSTANCE}:
    engine:
      type: mariadb
      version: 10
      data: {DATA}
      settings: {{innodb_buffer_pool_size: 32M, skip_name_resolve: on, log_bin: binlog}}
    disks: [{{device: DEVICE, mount: {MOUNT}, type: ext4}}]
    address: {ADDRESS}
    owners: {{preferred: [db2, db3]}}
    health: {{level: 5, checks: [{{name: rows, database: hf, query: "SELECT COUNT(*) >= 0 FROM hf_rows", expect: "1"}}]}}
    failure: {{failovers: unlimited, restarts: unlimited}}
"""
# The table that the check asks for is made with the data.
INSTALL = f"""
set -e
mkdir -p {MOUNT}
mount DEVICE {MOUNT}
rm -rf {DATA}
install -d -o mysql -g mysql -m 700 {DATA}
mariadb-install-db --no-defaults --user=mysql --datadir={DATA} --skip-test-db >/dev/null
printf '%s\\n' 'CREATE DATABASE hf;' 'CREATE TABLE hf.hf_rows (id BIGINT NOT NULL) ENGINE=InnoDB;' \\
  'FLUSH PRIVILEGES;' "CREATE USER app@'%';" "GRANT ALL ON hf.* TO app@'%';" |
  setpriv --reuid=mysql --regid=mysql --init-groups mariadbd --no-defaults --datadir={DATA} --bootstrap 2>/dev/null
sync -f {MOUNT}
umount {MOUNT}
"""


def prepare(world, device):
    """As a person would: a user with the same ids everywhere, an empty database on the disk."""
    for node in world.lab.nodes:
        node.run(f"getent passwd mysql || {{ groupadd -g {ID} mysql && "
                 f"useradd -u {ID} -g mysql -M -d /nonexistent -s /usr/sbin/nologin mysql; }}")
    world.in_node("db2", ["sh", "-c", INSTALL.replace("DEVICE", device)], timeout=180)


def stated(world, device):
    """The configuration of the lab's tests, with this instance in the place of main."""
    return world.yaml[:world.yaml.index(MAIN)] + YAML.replace("DEVICE", device)


@contextmanager
def rows(world):
    """A client of the instance while the scenario runs; no row may be lost or doubled."""
    client = MariadbClient(world.lab, ADDRESS, world.folder)
    try:
        client.wait_rows(50, SERVED_S)
        yield client
        client.wait_rows(50, SERVED_S)
    except BaseException:
        client.process.kill()
        raise
    found = client.finish()
    print(f"  {found['acknowledged']} rows acknowledged, outages "
          f"{[o['ms'] for o in client.outages()]} ms", flush=True)
    expect(found["lost"] == 0 and found["doubled"] == 0, f"no row lost or doubled: {found}")


def engine(world, node):
    """Process id of the server, 0 = none. Holdfast also runs its program, without data, for version and settings."""
    lines = world.in_node(node, ["pgrep", "-a", "-x", "mariadbd"], check=False).out.splitlines()
    return next((int(words[0]) for words in map(str.split, lines) if f"--datadir={DATA}" in words), 0)


def _codes(world):
    records = world.cluster.ask(world.cluster.any_member(), "history", "--instance", INSTANCE)["records"]
    return [r["reason"]["code"] for r in records if r["reason"]]


def _faults(world, client):
    """Each is met while rows are written."""
    first = engine(world, "db2")
    expect(first, "it runs on db2")
    world.in_node("db2", ["kill", "-9", str(first)])
    wait_until(lambda: engine(world, "db2") not in (0, first), SERVED_S, "it is started again in place")
    world.cluster.wait_online(INSTANCE, "db2", SERVED_S)
    client.wait_rows(50, SERVED_S)
    wait_until(lambda: "engine-exited" in _codes(world), SERVED_S, "history says why")

    world.lab.power_off("db2")
    world.cluster.wait_online(INSTANCE, "db3", SERVED_S)
    client.wait_rows(50, SERVED_S)

    world.lab.power_on("db2")
    world.cluster.wait_members(3)
    wait_until(lambda: world.cluster.attempt("db1", "move", INSTANCE, "db2").rc == 0, SERVED_S,
               "it may move back")
    world.cluster.wait_online(INSTANCE, "db2", SERVED_S)
    client.wait_rows(50, SERVED_S)
    expect(engine(world, "db3") == 0, "nothing of it is left on db3")

    silent = engine(world, "db2")
    expect(silent, "it runs on db2 again")
    world.in_node("db2", ["kill", "-STOP", str(silent)])   # the process is there and answers nobody
    wait_until(lambda: engine(world, "db2") not in (0, silent), SERVED_S, "a silent one is replaced")
    client.wait_rows(50, SERVED_S)


def test_mariadb(world):
    device = world.lab.device(2)
    world.cluster.run("db1", "offline", "main")
    world.cluster.wait_phase("main", "offline")
    prepare(world, device)
    world.cluster.apply(stated(world, device).replace("{level: 5,", "{level: 5, timeout: 12s,"))
    try:
        world.cluster.wait_online(INSTANCE, "db2", SERVED_S)
        with rows(world) as client:
            _faults(world, client)
    finally:
        world.cluster.run("db1", "offline", INSTANCE)
        world.cluster.wait_phase(INSTANCE, "offline")


def test_mariadb_production(world):
    """The server has skip_name_resolve, and the only account for clients is for another subnet."""
    for name in ("msgbox", "main"):
        world.cluster.run("db1", "offline", name)
        world.cluster.wait_phase(name, "offline")
    shipped = Shipped(world, Instance(INSTANCE, "mariadb", 2, "db2, db3"))
    shipped.mount()
    distribute_key(world)
    top = f"alerts: {{command: /bin/true}}\nbackup: {{folder: {FOLDER}, encryption_key: {KEY}}}"
    text = shipped.yaml(top).replace(world.yaml, world.yaml.partition("instances:")[0])
    world.cluster.apply(f"{text}    tls: required\n", "db1", "--yes")
    try:
        world.cluster.wait_online(INSTANCE, "db2", SERVED_S)
        world.in_node("db2", ["mariadb", "--no-defaults", f"--socket={SOCKET}", "-e",
                              "DROP USER app; CREATE USER app@'10.0.0.%' IDENTIFIED BY 'secret'"])
        world.cluster.run("db1", "alerts", "test")
        wait_ready(world, lacking=("system.watchdog",))
    finally:
        world.cluster.run("db1", "offline", INSTANCE)
        world.cluster.wait_phase(INSTANCE, "offline")
