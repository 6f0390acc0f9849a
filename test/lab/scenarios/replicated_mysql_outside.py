"""What a MySQL or MariaDB database has outside its data directory: keys, tables and replication channels."""

import json

from support.life_cycle import COMMAND_S, next_second
from support.marks import FOLDER, Shipped, refused
from support.mysqld import Mysqld, bindir
from support.replicated import DATA, DEADLINE_S
from support.world import expect, wait_until

CLUSTER = "replicated"
SERVER = "mysql-8.4"
BASE, KEYS, FAR = f"{DATA}.mysql", f"{DATA}.keys", f"{DATA}.far"
BACKUP_KEY = "/etc/holdfast/backup.key"
MANIFEST = json.dumps({"components": "file://component_keyring_file"})
CONFIG = json.dumps({"path": f"{KEYS}/keyring", "read_only": False})
SECRETS = "SELECT (SELECT SUM(n) FROM hf.secret) + (SELECT SUM(n) FROM hf.later)"


def _begin(world, manifest, config):
    """The manifest is beside the server's program, so each node gets an installation of links."""
    shipped, real = Shipped(world), bindir(SERVER)
    orders = Mysqld(world, SERVER, f"    backup: folder\nbackup:\n  folder: {FOLDER}\n")
    orders.engine = orders.engine.replace(real, f"{BASE}/bin").replace("{", f"{{innodb_directories: {FAR}, ")
    shipped.mount()
    key = world.in_node("db1", "age-keygen").out
    for node in world.lab.nodes:
        node.run(f"mkdir -p {BASE}/lib && cp -rs {real} {BASE}/bin && cp -rs {real}/../lib/plugin {BASE}/lib && "
                 f"ln -s {real}/../share {BASE} && install -d -o mysql -g mysql {KEYS} {FAR}", check=True)
        node.put(manifest, f"{BASE}/bin/mysqld.my", 0o644)
        node.put(config, f"{BASE}/lib/plugin/component_keyring_file.cnf", 0o644)
        node.put(key, BACKUP_KEY, 0o600)
    orders.begin()
    shipped.wait_based()
    return orders


def _backups_need_encryption(orders):
    orders.admin(orders.primary(), "CREATE TABLE hf.secret (n INT PRIMARY KEY) ENCRYPTION = 'Y';"
                                   "INSERT INTO hf.secret VALUES (1)")
    orders.cluster.run("db1", "backup", timeout=COMMAND_S)

    def warns():
        return any("has no keys" in one["text"] for one in orders.cluster.status()["warnings"])
    wait_until(warns, COMMAND_S, "status says that the backup has no keys")
    listed = orders.cluster.run("db1", "backup", "--list")
    expect("backup.encryption_key" in listed and "recoverable" not in listed, f"the list says so too: {listed}")
    orders.cluster.apply(f"{orders.yaml()}  encryption_key: {BACKUP_KEY}\n", "db1", "--yes")
    orders.cluster.run("db1", "backup", timeout=COMMAND_S)
    wait_until(lambda: not warns(), COMMAND_S, "the warning ends")
    listed = orders.cluster.run("db1", "backup", "--list")
    expect("needs keys" in listed, f"the earlier backup still needs the keyring: {listed}")


def _any_member_restores(orders):
    """The binary log has a new master key, and a table that must stay out of the primary's directory."""
    world, primary = orders.world, orders.primary()
    orders.admin(primary, "ALTER INSTANCE ROTATE INNODB MASTER KEY;"
                          "CREATE TABLE hf.later (n INT PRIMARY KEY) ENCRYPTION = 'Y';"
                          "INSERT INTO hf.later VALUES (20);"
                          f"CREATE TABLE hf.far (n INT PRIMARY KEY) DATA DIRECTORY = '{FAR}'")
    refused(world, "without DATA DIRECTORY", "backup")
    target = next_second()
    orders.admin(primary, "DROP TABLE hf.far; INSERT INTO hf.secret VALUES (300)")
    keys = world.in_node(primary, f"cat {KEYS}/keyring").out
    done = orders.cluster.run(primary, "restore", "--to", target, "--into", "/srv/spare/keys", "--json",
                              "--query", f"orders:{SECRETS}", timeout=COMMAND_S)
    expect(json.loads(done)["instances"][0]["answers"][0]["rows"] == [["21"]], f"the tables are readable: {done}")
    expect(world.in_node(primary, f"cat {KEYS}/keyring").out == keys, "the restore leaves the primary's keyring alone")
    expect(not world.in_node(primary, f"find {FAR} -type f").out, "the restore creates no external table")
    orders.cluster.run("db1", "restore", "orders", "--to", target, "--in-place", "--yes", timeout=COMMAND_S)
    orders.wait_healthy()
    for node in orders.members():
        expect(orders.admin(node, SECRETS) == "21", f"{node} reads the restored tables")
        expect(not world.in_node(node, f"find {DATA} -name holdfast.keyring").out, f"{node} has moved the keys")


def _channel_is_announced(orders, start, running):
    """Its source is a closed port, so it keeps connecting. The query `running` counts the running channels."""
    def missed():
        return any(w["code"] == "copy-amiss" and "feed" in w["text"] for w in orders.cluster.status()["warnings"])
    primary, target = orders.primary(), orders.replicas()[0]
    orders.admin(primary, start)
    wait_until(lambda: any(caveat["code"] == "not-replicated" and "feed" in caveat["text"]
                           for caveat in orders.members()[target]["copy"]["caveats"]),
               DEADLINE_S, "status says that the channel does not move")
    orders.run("move", "orders", target)
    orders.wait_healthy()
    wait_until(missed, DEADLINE_S, "status misses the channel")
    expect(orders.admin(primary, running) == "1", "the former primary applies only its primary's log")
    orders.admin(target, "DROP VIEW mysql.holdfast_channel_feed")
    wait_until(lambda: not missed(), DEADLINE_S, "the warning ends")
    orders.run("move", "orders", primary)
    expect(orders.wait_healthy() == primary and orders.admin(primary, running) == "0", "the channel stays stopped")


def test_mariadb_with_an_incoming_channel(world):
    _channel_is_announced(
        Mysqld(world, "mariadb").begin(),
        "CHANGE MASTER 'feed' TO MASTER_HOST = '127.0.0.1', MASTER_PORT = 1, MASTER_USER = 'u'; START SLAVE 'feed'",
        "SELECT COUNT(*) FROM information_schema.processlist WHERE command = 'Slave_SQL'")


def test_mysql_with_a_global_keyring(world):
    orders = _begin(world, MANIFEST, CONFIG)
    _backups_need_encryption(orders)
    _any_member_restores(orders)
    _channel_is_announced(
        orders,
        "CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = 1, SOURCE_USER = 'u' "
        "FOR CHANNEL 'feed'; START REPLICA FOR CHANNEL 'feed'",
        "SELECT COUNT(*) FROM performance_schema.replication_applier_status WHERE service_state = 'ON'")


def test_mysql_with_a_local_keyring(world):
    orders = _begin(world, '{"read_local_manifest": true}', '{"read_local_config": true}')
    for node in world.lab.nodes:
        node.put(MANIFEST, f"{DATA}/mysqld.my", 0o644)
        node.put(CONFIG, f"{DATA}/component_keyring_file.cnf", 0o644)
        node.run(f"chown mysql {DATA}/mysqld.my {DATA}/component_keyring_file.cnf", check=True)
    orders.cluster.run("db1", "restart", "orders", timeout=COMMAND_S)
    orders.wait_healthy()
    _backups_need_encryption(orders)
    _any_member_restores(orders)
