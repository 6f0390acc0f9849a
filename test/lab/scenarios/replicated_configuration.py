"""An adopted MariaDB or MySQL server behaves the same after a failover, and after a restore on another node (I21)."""

import re
import unittest
from contextlib import contextmanager
from pathlib import Path

from support import configurations
from support.adoption import Original
from support.configurations import FILES, KEYS, PASSWORD, PLUGINS
from support.marks import FOLDER, Shipped, refused
from support.mysqld import SETTINGS, Mysqld, bindir
from support.replicated import DATA, DEADLINE_S
from support.world import expect, wait_until

from .replicated_members import MYSQL

CLUSTER = "replicated"
RESTORED = "/srv/spare/restored"

# What the manual says may differ. These lists are independent of the product's.
HOST = """hostname server_id server_uu?id report_.* port socket pid_file datadir bind_address skip_networking log_error
    tmpdir .*_load_tmpdir log_bin_(basename|index) relay_log.* (general|slow_query|log_slow_query)_(log_)?file init_file
    (admin|extra)_(address|port|max_connections) mysqlx.* open_files_limit have_(open)?ssl ssl_(ca|cert|key)
    wsrep_(node_name|data_home_dir) aria_log_dir_path innodb_log_file_buffering"""
CONTROLLED = """gtid_(?!domain).* enforce_gtid_consistency rpl_.* clone_.* (skip_|log_)?(slave|replica)_.* replicate_.*
    sync_relay_log binlog_format binlog_row_event_max_size max_binlog_size sync_binlog innodb_flush_log_at_trx_commit
    innodb_io_capacity_max innodb_max_dirty_pages_pct.*"""
RESTORE = """log_bin version innodb_checksum_algorithm max_allowed_packet event_scheduler innodb_buffer_pool_.*
    innodb_undo_directory innodb_log_write_ahead_size persisted_globals_load server_audit_file_path have_symlink"""
OWN_PLUGINS = "clone auth_socket rpl_semi_sync_.* mysqlx.*"

SCRIPT = f"""
    CREATE TABLE hf.Stored (id SERIAL PRIMARY KEY, at TIMESTAMP NULL, word VARCHAR(40) CHARSET utf8mb4, other TEXT,
        share DOUBLE, FULLTEXT (word));
    SET timestamp = 1700000000;
    INSERT INTO hf.Stored (at, word, share) VALUES (NOW(), CONCAT('ab ', DAYNAME(NOW())), 1 / 3),
        (FROM_UNIXTIME(86400), 'the end', WEEK('2021-01-01'));
    SELECT id, at, HEX(word), share, COLLATION(other), SYSDATE() = NOW() FROM hf.Stored;
    SELECT COUNT(*) FROM hf.Stored WHERE MATCH (word) AGAINST ('ab the');
    SELECT GROUP_CONCAT(word ORDER BY id), HEX(AES_ENCRYPT('a', 'b')), 'a' = 'A ', 1 || 0 FROM hf.Stored;
    SELECT table_name, row_format FROM information_schema.tables WHERE table_schema = 'hf' ORDER BY 1;
    SELECT @@character_set_client, @@collation_connection, LOAD_FILE('{FILES}/words') IS NULL,
        LOAD_FILE('/etc/passwd') IS NULL;
    SELECT DISTINCT enabled FROM performance_schema.setup_instruments WHERE name LIKE 'stage/%' ORDER BY 1;
    SELECT DISTINCT enabled FROM performance_schema.setup_instruments WHERE name LIKE 'wait/io/file/%' ORDER BY 1;
    SELECT n FROM hf.kept;
    DROP TABLE hf.Stored"""


def _matches(patterns, name):
    return any(re.fullmatch(pattern, name) for pattern in patterns.split())


def _observe(world, node, socket, logins):
    """Everything that a client can find out, by name."""
    def ask(statement, *login):
        return world.in_node(node, ["mariadb", "--no-defaults", "-N", f"--socket={socket}", *login, "-e", statement],
                             check=False, timeout=DEADLINE_S)
    script = ask(SCRIPT)
    expect(script.rc == 0, f"the script runs on {node}: {script.err}")
    seen = dict(line.partition("\t")[::2] for line in ask("SHOW GLOBAL VARIABLES").out.splitlines())
    active = "SELECT LOWER(plugin_name) FROM information_schema.plugins WHERE plugin_status = 'ACTIVE'"
    plugins = ask(active).out.split()
    weak = ask("CREATE USER weak IDENTIFIED BY 'Short-42!'; DROP USER weak")
    return {**seen, "script": script.out, "components": ask("SELECT component_urn FROM mysql.component").out,
            "a weak password is accepted": weak.rc == 0,
            **{f"plugin {name}": "active" for name in plugins if not _matches(OWN_PLUGINS, name)},
            **{f"login {user}": ask("SELECT 1", f"--user={user}", f"--password={PASSWORD}").out for user in logins}}


def _expect_alike(before, after, excused, when):
    differences = {name: (before.get(name), after.get(name)) for name in before.keys() | after.keys()
                   if before.get(name) != after.get(name) and not _matches(excused, name)}
    expect(not differences, f"the server behaves the same {when}: {differences}")


def _provide_files(world):
    if not Path(PLUGINS).exists():
        raise unittest.SkipTest("run tools/install-engine mariadb-plugins first")
    for node in world.lab.nodes:
        node.run(f"rm -rf {FILES}; install -d -o mysql {FILES} && cd {FILES} && echo '{KEYS}' > keys && "
                 "echo end > words && echo 'DO 1;' > init.sql && chown mysql *", check=True)


def _differences(orders):
    return [warning for warning in orders.cluster.status()["warnings"] if warning["code"] == "copy-amiss"]


def _fail_over(orders):
    primary = orders.primary()
    orders.world.in_node(primary, f"kill -KILL $(cat /run/holdfast/orders@{primary}/{orders.kind}.pid)")
    wait_until(lambda: orders.primary() != primary, DEADLINE_S, "a replica is promoted")
    return orders.wait_healthy()


@contextmanager
def _without_backup_tool(world, nodes):
    """These nodes build their replicas from a dump."""
    for node in nodes:
        world.in_node(node, "mount --bind /bin/false /usr/bin/mariadb-backup")
    try:
        yield
    finally:
        for node in nodes:
            world.in_node(node, "umount /usr/bin/mariadb-backup")


def _behaves_alike(world, server, configuration):
    shipped = Shipped(world)
    orders = Mysqld(world, server, f"    ship: folder\nshipping: {{folder: {FOLDER}}}\n")
    orders.engine = orders.engine.replace(f", settings: {{{SETTINGS[orders.kind]}}}", "")
    _provide_files(world)
    shipped.mount()
    orders.make_directories()
    original = Original(world, orders.kind, bindir=bindir(server) if server == MYSQL else "")
    try:
        original.start(more="".join(line.strip() + "\n" for line in configuration.options.splitlines()))
        original.sql(configuration.sql or "DO 0")
        before = _observe(world, "db1", f"{original.home}/socket", configuration.logins)
        expect(all(before[f"login {user}"] for user in configuration.logins), "the logins work on the original")
        with _without_backup_tool(world, ("db2", "db3") if configuration.dumped else ()):
            steps = original.adopt(orders.yaml(), "--yes")["steps"]
            orders.wait_healthy(deadline_s=2 * DEADLINE_S)
        warnings = " ".join(step["text"] for step in steps if step["step"] == "warning")
        expect(all(name in warnings for name in configuration.announced), f"adopt names what differs: {warnings}")
        shipped.wait_based()

        successor = _fail_over(orders)
        after = _observe(world, successor, f"/run/holdfast/orders@{successor}/{orders.kind}.sock", configuration.logins)
        _expect_alike(before, after, f"{HOST} {CONTROLLED}", "after a failover")
        expect(not _differences(orders), f"status shows no difference: {_differences(orders)}")

        other = next(node for node in orders.replicas() if node != "db1")
        world.cluster.run(other, "restore", "orders", "--to", "latest", "--into", RESTORED, "--port", "4400",
                          timeout=2 * DEADLINE_S)
        restored = _observe(world, other, f"{RESTORED}/orders/{orders.kind}.sock", configuration.logins)
        world.in_node(other, f"kill -KILL $(cat {RESTORED}/orders/{orders.kind}.pid)")
        _expect_alike(before, restored, f"{HOST} {CONTROLLED} {RESTORE}", "after a restore")
    finally:
        original.remove()


def _add_tests(server, cases):
    for name, configuration in cases.items():
        def test(world, configuration=configuration):
            _behaves_alike(world, server, configuration)
        test.__name__ = f"test_adopted_{server.partition('-')[0]}_{name}"
        globals()[test.__name__] = test


_add_tests("mariadb", configurations.MARIADB)
_add_tests(MYSQL, configurations.MYSQL)


def _is_aligned_by_the_hint(orders, options, statements, names):
    """The primary gets new options and plugins. One replica has a setting of its own."""
    primary, world = orders.wait_healthy(), orders.world
    world.in_node(primary, f"printf '[mysqld]\\n{options}\\n' >> {DATA}/my.cnf && chown mysql {DATA}/my.cnf")
    orders.run("restart", f"orders@{primary}")
    orders.admin(primary, statements)

    def warned():
        found = _differences(orders)
        return len(found) == 2 and all(name in one["text"] for one in found for name in names) and found[0]["hint"]
    command = wait_until(warned, DEADLINE_S, "status names the differences").partition("run: holdfast ")[2].split()
    started = orders.admin(primary, "SHOW STATUS LIKE 'Uptime'").split()[1]
    with orders.writing():
        orders.run(*command)
    expect(int(orders.admin(primary, "SHOW STATUS LIKE 'Uptime'").split()[1]) > int(started), "the primary stays up")
    wait_until(lambda: not _differences(orders), DEADLINE_S, "the warnings end")
    socket = "/run/holdfast/orders@%s/" + f"{orders.kind}.sock"
    orders.admin(primary, "CREATE TABLE hf.kept AS SELECT 1 AS n")
    before = _observe(world, primary, socket % primary, ())
    orders.run("move", "orders", "db3")
    after = _observe(world, "db3", socket % "db3", ())
    expect(after["max_connections"] == "99", "the member's own setting wins")
    _expect_alike(before, after, f"{HOST} {CONTROLLED} max_connections back_log (host|thread)_cache_size",
                  "after the alignment")


OWN = "    owners: {preferred: [db1]}\n    members: {db3: {engine: {settings: {max_connections: 99}}}}\n"


def test_mariadb_replicas_are_aligned(world):
    orders = Mysqld(world, "mariadb", OWN)
    _provide_files(world)
    _is_aligned_by_the_hint(
        orders.begin(),
        f"plugin_dir = {PLUGINS}\\nplugin_load_add = server_audit\\nsysdate_is_now\\nmax_connections = 55",
        "SET GLOBAL time_zone = '+05:30'", ("plugin server_audit", "default_time_zone"))


def test_mysql_replicas_are_aligned(world):
    _is_aligned_by_the_hint(
        Mysqld(world, MYSQL, OWN).begin(), "mysql_native_password = ON\\nmax_connections = 55",
        "INSTALL COMPONENT 'file://component_validate_password'; SET PERSIST validate_password.length = 15, "
        "PERSIST transaction_isolation = 'SERIALIZABLE', PERSIST sql_select_limit = 5000",
        ("component_validate_password", "transaction_isolation"))


def test_mariadb_alignment_is_undone(world):
    """The time zone tables are not loaded, so no server starts with this option."""
    orders = Mysqld(world, "mariadb").begin()
    primary = orders.wait_healthy()
    world.in_node(primary, f"printf '[mysqld]\\ndefault_time_zone = Europe/Berlin\\n' >> {DATA}/my.cnf && "
                           f"chown mysql {DATA}/my.cnf")
    refused(world, "no further server was restarted", "restart", "orders", "--align")
    expect(orders.wait_healthy() == primary, "every replica is synchronized again")
