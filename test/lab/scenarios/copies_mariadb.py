"""MariaDB with a copy: no acknowledged row is lost, though the copy had only received it when it lost its power."""

import json
import re
import shlex
from concurrent.futures import ThreadPoolExecutor

from support import faults
from support.client import MariadbClient
from support.marks import ID
from support.world import expect, wait_until, wall_ms

from .copies_family import REFUSED, refusal

CLUSTER = "native"
SOON_S = 90
WRITERS = 5
EXIT_FILE = 7
LOGIN = "/etc/holdfast/copies.login"
SOURCE, COPY = "orders", "orders-copy"
ADDRESS = "10.77.0.121"
MEMBER = """  {name}:
    engine: {{type: mariadb, data: /srv/{name}/data, {engine}}}
    disks: [{{device: {device}, mount: /srv/{name}}}]
    address: 10.77.0.12{n}
    owners: {{preferred: [db{n}]}}
    failure: {{failovers: unlimited, restarts: unlimited}}
"""
SETTINGS = "settings: {innodb_buffer_pool_size: 16M, innodb_log_file_size: 8M, skip_name_resolve: on}"
PASSWORD = "it's #a \\ \"secret\""
ACCOUNTS = r"""CREATE DATABASE hf;
FLUSH PRIVILEGES;
CREATE USER app;
CREATE TABLE hf.old (f FLOAT) WITH SYSTEM VERSIONING;
INSERT INTO hf.old VALUES (1.2345678);
GRANT ALL ON hf.* TO app;
CREATE USER copier IDENTIFIED BY 'it''s #a \\ "secret"';
GRANT SELECT, SHOW VIEW, TRIGGER, EVENT, BINLOG MONITOR, REPLICATION SLAVE ON *.* TO copier;
"""
SHOP = """CREATE DATABASE shop; USE shop;
CREATE ROLE reporting; GRANT SELECT ON shop.* TO reporting;
CREATE TABLE item (id INT AUTO_INCREMENT PRIMARY KEY, name VARCHAR(20), weight FLOAT, made DATETIME DEFAULT NOW());
CREATE TABLE audit (at DATETIME, what TEXT);
CREATE TABLE words (id INT AUTO_INCREMENT PRIMARY KEY, w TEXT) ENGINE=MyISAM;
CREATE TABLE cache (id INT AUTO_INCREMENT PRIMARY KEY, w TEXT) ENGINE=Aria;
CREATE SEQUENCE invoice;
CREATE TRIGGER item_ai AFTER INSERT ON item FOR EACH ROW INSERT INTO audit (at, what) VALUES (NOW(), NEW.name);
CREATE VIEW heavy AS SELECT * FROM item WHERE weight > 1;
CREATE PROCEDURE add_item(n TEXT) INSERT INTO item (name) VALUES (n);
CREATE EVENT purge_audit ON SCHEDULE EVERY 1 DAY DO DELETE FROM audit;
INSERT INTO item (name, weight) VALUES ('bolt', 1.2345678);
INSERT INTO words (w) VALUES ('a'); INSERT INTO cache (w) VALUES ('b');
"""
INSTALL = """set -e; mkdir -p /srv/orders; mount DEVICE /srv/orders
install -d -o mysql -g mysql -m 700 /srv/orders/data
how="--no-defaults --datadir=/srv/orders/data --innodb-log-file-size=8M"
mariadb-install-db $how --user=mysql --skip-test-db
runuser -u mysql -- mariadbd $how --bootstrap < /etc/holdfast/accounts.sql
umount /srv/orders"""


def _yaml(world, names=(SOURCE, COPY), copies=""):
    text = world.yaml + "instances:\n"
    for n, name in enumerate(names, 1):
        text += MEMBER.format(name=name, n=n, device=world.lab.device(n),
                              engine=SETTINGS if n == 1 else f"follows: {SOURCE}")
        text += f"    copies: {{credentials: {LOGIN}, required: 1{copies}}}\n" if n == 1 else ""
    return text


def _prepare(world):
    world.prepared_ms = wall_ms()
    for node in world.lab.nodes:
        node.run(f"getent passwd mysql || {{ groupadd -g {ID} mysql && useradd -u {ID} -g mysql -M mysql; }}")
        node.put(f"copier\n{PASSWORD}\n", LOGIN, 0o600)
    first = world.lab.nodes[0]
    for lun in (1, 2):
        first.run(["mkfs.ext4", "-q", "-F", world.lab.device(lun)])
    first.put(ACCOUNTS, "/etc/holdfast/accounts.sql", 0o600)
    first.run(INSTALL.replace("DEVICE", world.lab.device(1)), timeout=180, check=True)


def _wait(world, name, **fields):
    def look():
        found = world.cluster.instance(name) or {}
        found = {**found, **(found.get("copy") or {})}
        return found if all(found.get(key) == value for key, value in fields.items()) else None
    return wait_until(look, SOON_S, f"{name} has {fields}")


def _warnings(world, code, name):
    """The warnings with that code about one instance, as JSON texts in which to look for identifiers."""
    warnings = (world.cluster.status() or {}).get("warnings", [])
    return [json.dumps(one) for one in warnings if one["code"] == code and one.get("instance") == name]


def _reasons(world, name):
    """Without those of an earlier scenario, whose instances had the same names."""
    records = world.cluster.ask(world.cluster.any_member(), "history", "--instance", name)["records"]
    return [(record["reason"]["code"], record["time_ms"]) for record in records
            if record["reason"] and record["time_ms"] >= world.prepared_ms]


def _client(name, statement):
    return ["mariadb", "--no-defaults", "-N", f"--socket=/run/holdfast/{name}/mariadb.sock", "-e", statement]


def _sql(world, name, statement):
    return world.in_node(_wait(world, name, phase="online")["owner"], _client(name, statement)).out.strip()


def _swap(world, client, to, other):
    _sql(world, other, "CREATE OR REPLACE TABLE hf.before_swap (n INT)")
    made = _sql(world, other, "SELECT CREATE_TIME FROM information_schema.tables WHERE table_name = 'before_swap'")
    world.cluster.run(world.cluster.any_member(), "promote", to)
    _wait(world, to, role="primary", phase="online")
    _wait(world, other, role="copy", safe=True, phase="online")
    client.wait_rows(30, SOON_S)
    expect(_sql(world, other, "SELECT CREATE_TIME FROM information_schema.tables WHERE table_name = 'before_swap'")
           == made, "it follows with what it has")


def _lock(world, copy, table):
    owner = _wait(world, copy, safe=True, phase="online")["owner"]
    world.in_node(owner, ["setsid", "-f", "sh", "-c", '"$@" >/dev/null 2>&1', "-",
                          *_client(copy, f"LOCK TABLES {table} READ; SELECT SLEEP(600)")])
    wait_until(lambda: "SLEEP(600)" in _sql(world, copy, "SHOW PROCESSLIST"), SOON_S, "its table is locked")
    return owner


def _hold_back(world, client, source=SOURCE, copy=COPY):
    """The copy acknowledges rows, and applies none of them."""
    owner = _lock(world, copy, "hf.hf_rows")
    count = "SELECT COUNT(*) FROM hf.hf_rows"
    wait_until(lambda: int(_sql(world, source, count)) >= int(_sql(world, copy, count)) + 50, SOON_S,
               "it has rows to apply")
    client.wait_rows(50, SOON_S)
    return owner


def _do_without(world, client):
    """Commits go on without a copy that is only preferred, and silent; it is not safe then."""
    world.cluster.apply(_yaml(world).replace("required: 1", "preferred: 1"))
    owner = _wait(world, COPY, safe=True, phase="online")["owner"]
    pid = world.in_node(owner, ["cat", f"/run/holdfast/{COPY}/mariadb.pid"]).out.strip()
    world.in_node(owner, ["kill", "-STOP", pid])
    client.wait_rows(30, SOON_S)
    expect(not _wait(world, COPY)["safe"], "it was out of the safe set before commits went on")
    world.in_node(owner, ["kill", "-CONT", pid], check=False)
    _wait(world, COPY, safe=True, phase="online")


def test_copy_of_mariadb(world):
    cluster, lab = world.cluster, world.lab
    _prepare(world)
    for text, key in ((_yaml(world, (SOURCE, COPY, "third")), SOURCE),
                      (_yaml(world, copies=", site: 10.88.0.1"), "site")):
        refused = cluster.attempt("db1", "apply", "-", "--yes", stdin=text)
        expect(refused.rc == EXIT_FILE and key in refused.err, f"what cannot keep the promise is refused: {refused}")
    cluster.apply(_yaml(world))
    _sql(world, SOURCE, "UPDATE hf.old SET f = 2")
    _wait(world, COPY, safe=True, phase="online")
    history = "SELECT CAST(f AS DOUBLE) FROM hf.old FOR SYSTEM_TIME ALL ORDER BY f"
    wait_until(lambda: _sql(world, COPY, "SELECT f FROM hf.old") == "2", SOON_S, "it has applied the update")
    expect(_sql(world, COPY, history) == _sql(world, SOURCE, history) != "2", "it has all digits, and the history")
    expect(_sql(world, COPY, "SELECT @@read_only") in ("1", "ON"), "a copy takes no writes")
    client = MariadbClient(lab, ADDRESS, world.folder)
    try:
        client.wait_rows(30, SOON_S)
        _swap(world, client, COPY, SOURCE)
        _swap(world, client, SOURCE, COPY)

        lab.power_off("db1")
        cluster.wait_online(SOURCE, "db3", SOON_S)
        client.wait_rows(30, SOON_S)
        lab.power_on("db1")
        cluster.wait_members(3)

        owner = _hold_back(world, client)
        lab.power_off(owner)
        lab.destroy(1)
        lab.power_on(owner)
        _wait(world, COPY, role="primary", phase="online")
        client.wait_rows(30, SOON_S)

        _wait(world, SOURCE, role="kept", owner=None)
        lab.renew(1)
        _wait(world, SOURCE, safe=True, phase="online")
        expect("copy-rewind" in dict(_reasons(world, SOURCE)), "the former primary rejoins automatically")
        _hold_back(world, client, COPY, SOURCE)     # a reader does not keep it from being promoted
        _swap(world, client, SOURCE, COPY)  # the rows are counted in what was made under load
        _do_without(world, client)
    except BaseException:
        client.process.kill()
        raise
    found = client.finish()
    print(f"  {found['acknowledged']} rows acknowledged", flush=True)
    expect(found["lost"] == 0 and found["doubled"] == 0, f"no row is lost or doubled: {found}")
    before = set(_reasons(world, COPY))
    _sql(world, SOURCE, "SET GLOBAL rpl_semi_sync_master_timeout = 1000")
    # Holdfast resets the timeout and resynchronizes the replica, so polling its status could miss the change.
    wait_until(lambda: "copy-defied" in dict(set(_reasons(world, COPY)) - before), SOON_S,
               "a server that would give up waiting has no safe copy")


def _discard_relay_log(world, owner):
    """Fails if Holdfast restarts replication between two of the statements."""
    blocked = _sql(world, COPY, "SELECT id FROM information_schema.processlist WHERE state LIKE 'Waiting for table%'")
    statements = "".join(f"KILL {one};" for one in blocked.split()) + "STOP SLAVE; RESET SLAVE"
    return world.in_node(owner, _client(COPY, statements), check=False).rc == 0


def test_mariadb_replica_without_relay_log_is_not_promoted(world):
    """The replica has acknowledged a row, and its relay log is discarded while it cannot fetch the row again."""
    _prepare(world)
    world.cluster.apply(_yaml(world))
    _sql(world, SOURCE, "CREATE TABLE hf.t (n INT)")
    _wait(world, COPY, safe=True, phase="online")
    wait_until(lambda: "t" in _sql(world, COPY, "SHOW TABLES FROM hf").split(), SOON_S, "the replica has the table")
    owner = _lock(world, COPY, "hf.t")
    _sql(world, SOURCE, "INSERT INTO hf.t VALUES (1)")
    with faults.filtered(world.lab, owner, "tcp sport {3306, 25306} drop"):
        wait_until(lambda: _discard_relay_log(world, owner), SOON_S, "the relay log is discarded")
        world.lab.destroy(1)
        _wait(world, COPY, safe=False)
        wait_until(lambda: _warnings(world, "no-promotion", SOURCE), SOON_S, "status says that nothing is promoted")
    expect("promoted" not in dict(_reasons(world, COPY)), "the replica is not promoted automatically")
    command = json.loads(_warnings(world, "no-promotion", SOURCE)[0])["command"]
    expect("--lose" in command, f"the advice states the loss: {command}")
    world.cluster.run(world.cluster.any_member(), *shlex.split(command)[1:], "--no-wait")
    _wait(world, COPY, role="primary", phase="online")


def _write(world):
    """One after the other, so that their commits hold each lock of the binary log."""
    with ThreadPoolExecutor(WRITERS) as side_by_side:
        list(side_by_side.map(lambda n: world.in_node("db1", _client(
            SOURCE, f"DO SLEEP({n} / 10); INSERT INTO hf.more VALUES ({n})"), timeout=SOON_S), range(WRITERS)))


def _lose_with_its_answer(world, node):
    """The copy has a commit, and its node is lost before the source hears that."""
    world.in_node(node, f"sysctl -qw net.ipv4.conf.all.rp_filter=0 net.ipv4.conf.public0.rp_filter=0 && "
                        f"ip route add blackhole {ADDRESS}/32")
    with ThreadPoolExecutor(1) as beside:
        commit = beside.submit(world.in_node, "db1", _client(SOURCE, "CREATE DATABASE unheard"), timeout=SOON_S)
        wait_until(lambda: re.search("unheard|Slave_running.OFF", world.in_node(node, _client(
            COPY, "SHOW DATABASES; SHOW STATUS LIKE 'Slave_running'")).out), SOON_S, "it has it, or gets no more")
        world.lab.power_off(node)
        commit.result()


def test_copy_of_mariadb_comes_back(world):
    """On another node, while its source has the old connection still: with commits that wait, and with none."""
    _prepare(world)
    world.cluster.apply(_yaml(world))
    _sql(world, SOURCE, "DROP TABLE hf.old; CREATE TABLE hf.more (n INT)")
    _wait(world, COPY, safe=True, phase="online")
    engine = world.in_node("db1", ["cat", f"/run/holdfast/{SOURCE}/mariadb.pid"]).out
    world.lab.power_off("db2")
    _write(world)
    world.lab.power_on("db2")
    world.cluster.wait_members(3)
    world.lab.power_off("db3")
    _wait(world, COPY, owner="db2", streams=True)
    _write(world)
    world.lab.power_on("db3")
    world.cluster.wait_members(3)
    _lose_with_its_answer(world, "db2")
    expect(world.in_node("db1", ["cat", f"/run/holdfast/{SOURCE}/mariadb.pid"]).out == engine, "its source runs on")
    wait_until(lambda: _sql(world, COPY, "SELECT COUNT(*) FROM hf.more") == str(2 * WRITERS), SOON_S, "it has them")
    _wait(world, COPY, streams=True, text=None)
    _sql(world, SOURCE, "ALTER USER copier IDENTIFIED BY 'other'")
    wait_until(lambda: any("copier" in one for one in _warnings(world, "copy-amiss", COPY)), SOON_S,
               "a password that was changed is told of before it is needed")


def _wait_equal(world):
    checksums = "CHECKSUM TABLE shop.item, shop.audit, shop.words, shop.cache EXTENDED"
    wait_until(lambda: _sql(world, COPY, checksums) == _sql(world, SOURCE, checksums), SOON_S, "the tables are equal")


def _rebuild(world):
    """A required replica goes offline first, because waiting commits would block the backup."""
    world.cluster.run("db1", "offline", COPY, "--yes")
    _sql(world, SOURCE, "CALL shop.add_item('nut')")
    world.cluster.run("db1", "recopy", COPY, "--yes")
    _wait(world, COPY, safe=True, phase="online")
    _wait_equal(world)


def _crash_with_myisam(world):
    """A replica that may have lost MyISAM rows is not synchronized, and copies.required still holds."""
    wait_until(lambda: any("shop.words" in one for one in _warnings(world, "copy-unprotected", SOURCE)), SOON_S,
               "the table is reported")
    expect(refusal(world, "db1", "recopy", instance=COPY, dry_run=True) == "config-running",
           "a rebuild that could never finish is refused")
    world.in_node(_wait(world, COPY, safe=True)["owner"], f"kill -9 $(cat /run/holdfast/{COPY}/mariadb.pid)")
    _wait(world, COPY, safe=False)
    expect("copy-crash-unsafe" in dict(_reasons(world, COPY)), "the history gives the reason")
    with ThreadPoolExecutor(1) as pool:
        commit = pool.submit(world.in_node, "db1", _client(SOURCE, "CALL shop.add_item('pin')"), timeout=SOON_S)
        wait_until(lambda: re.search(r"shop\.(words|cache)", _wait(world, COPY).get("detail") or ""), SOON_S,
                   "the failed start names a table")
        wait_until(lambda: _warnings(world, "commits-wait", SOURCE), SOON_S, "the waiting commit is reported")
        expect(not commit.done(), "the commit waits for the required replica")
        _rebuild(world)
        commit.result()


def _switch_to_broken_replica(world):
    """A reader hides a statement that the replica cannot apply. The primary must keep its role."""
    _sql(world, COPY, "SET sql_log_bin = 0; CREATE INDEX by_name ON shop.item (name)")
    _lock(world, COPY, "shop.audit")
    _sql(world, SOURCE, "ALTER TABLE shop.audit ADD n INT; CREATE INDEX by_name ON shop.item (name)")
    result = world.cluster.attempt("db1", "promote", COPY)
    expect(result.rc == REFUSED, f"the switchover fails: {result}")
    _wait(world, SOURCE, role="primary", phase="online")
    expect("switchover-rolled-back" in dict(_reasons(world, SOURCE)), f"it was rolled back: {result}")
    _wait(world, COPY, safe=False)
    expect("copy-cannot-replay" in dict(_reasons(world, COPY)), "the history says why it is not synchronized")
    expect(refusal(world, "db1", "promote", instance=COPY, dry_run=True) == "source-serves",
           "another attempt is refused before the primary stops")
    _rebuild(world)


def test_mariadb_replica_with_ordinary_schema(world):
    """FLOAT columns, MyISAM and Aria tables survive a build, a crash and a failed switchover."""
    _prepare(world)
    alone = re.sub(r" *copies:.*\n", "", _yaml(world, (SOURCE,)))
    world.cluster.apply(alone.replace("skip_name_resolve", "log_bin: binlog, skip_name_resolve"))
    _sql(world, SOURCE, SHOP + "CREATE TABLE heap (n INT) ENGINE=MEMORY")
    said = world.cluster.apply(_yaml(world))
    expect(all(f"shop.{name}" in said for name in ("heap", "words", "item.weight")), f"apply lists obstacles: {said}")
    _sql(world, SOURCE, "DROP TABLE shop.heap")
    _wait(world, COPY, safe=True, phase="online")
    _sql(world, COPY, "FLUSH PRIVILEGES")
    _sql(world, SOURCE, "CALL shop.add_item('washer')")
    _wait_equal(world)
    _crash_with_myisam(world)
    _switch_to_broken_replica(world)
    wait_until(lambda: _warnings(world, "copy-unprotected", SOURCE), SOON_S, "the tables are reported")
    for name in (SOURCE, COPY):
        world.cluster.run("db1", "offline", name, "--yes")
    expect(refusal(world, "db1", "promote", instance=COPY) == "not-accepted",
           "a stopped replica with MyISAM tables is promoted only with --lose")
