"""Long operations on replicated storage: exact results, refusals before the stop, and lost terminals and nodes.

SEED in the environment selects other moments.
"""

import json
import os
import random

from support import database
from support.adoption import Original
from support.cluster import YAML
from support.life_cycle import COMMAND_S, NEW_VERSION, NODE, LifeCycle, next_second
from support.marks import FOLDER, SETTINGS, Instance, Shipped, refused
from support.pooler import Load, Pooler, put_password, stated
from support.replicated import DATA, TRUST, Replicated
from support.world import expect, wait_until

CLUSTER = "replicated"
NODES = ("db1", "db2", "db3")
NOT_CONFIRMED = 10
UPGRADE = ("upgrade", "orders", "--to", "17", "--bindir", f"{NEW_VERSION}/bin")
CHECKSUM = "SELECT concat(count(*), ':', sum(crc32(concat(n, pad)))) FROM bulk"


def _yaml(world, instance, more=""):
    more = (f"    owners: {{possible: [{instance.owners}]}}\n    ship: folder\n{more}"
            f"shipping: {{folder: {FOLDER}}}\nquarantine: {{failures: 0}}\n")
    yaml = Replicated(world, instance.address, more).yaml()
    return yaml.replace("type: postgresql", f"type: {instance.kind}, settings: {{{SETTINGS[instance.kind]}}}")


def _life(world, kind, owners):
    life = LifeCycle(world, Shipped(world), Instance("orders", kind, 1, owners))
    life.shipped.mount()
    for node in world.lab.nodes:
        node.run(f"rm -rf {DATA} {DATA}.*", check=True)
        if kind == "mariadb":       # The parent directory belongs to postgres.
            node.run(f"install -d -o mysql -g mysql {DATA}; chmod a+w {DATA}/..", check=True)
        node.run(f"sync -f $(dirname {DATA})")
    return life


def _begin(world, kind="postgresql", owners="db1, db2, db3", more="    copies: {required: 1}\n"):
    life = _life(world, kind, owners)
    life.adopt(_yaml(world, life.instance, more))
    if kind == "postgresql":
        life.sql("CREATE FUNCTION crc32(text) RETURNS int RETURN hashtext($1)")
        life.sql("CREATE TABLE bulk AS SELECT n, md5(n::text) AS pad FROM generate_series(1, 50000) n")
        life.sql("CREATE INDEX ON bulk (n); CREATE UNLOGGED TABLE scratch AS SELECT 1 AS n")
    else:
        life.sql("CREATE TABLE bulk (n INT PRIMARY KEY, pad TEXT) SELECT seq AS n, md5(seq) AS pad FROM seq_1_to_50000")
    return life


def _on_member(life, node, statement):
    address = life.world.lab[node].address("public")
    if life.instance.kind == "postgresql":
        return database.sql(life.world.lab, address, statement)
    argv = ["mariadb", "--no-defaults", "-NB", "-h", address, "-u", "app", "hf", "-e", statement]
    return life.world.lab.client_run(argv, capture_output=True, text=True, timeout=COMMAND_S).stdout.strip()


def _expect_everywhere(life, checksum):
    life.wait_healthy()
    wait_until(lambda: {_on_member(life, one["owner"], CHECKSUM) for one in life.members()} == {checksum}, 30,
               f"every member has the checksum {checksum}")
    codes = {warning["code"] for warning in life.cluster.status(NODE)["warnings"]}
    expect(not codes & {"data-older", "copy-kept", "copy-unmanaged"}, f"nothing needs an administrator: {codes}")


def _latest(world):
    """The newest operation, as the first node that answers has it."""
    for node in NODES:
        done = world.cluster.attempt(node, "operation", "list", "--json")
        if done.rc == 0:
            return next(iter(json.loads(done.out)["operations"]), {"id": 0})
    return {"id": 0}


def _launch(world, node, *argv):
    """Starts a command in the background. Returns its pid and the ID of its operation."""
    before = _latest(world)["id"]
    script = 'setsid holdfast "$@" </dev/null >/tmp/launched 2>&1 & echo $!'
    pid = world.in_node(node, ["sh", "-c", script, "sh", *argv]).out.strip()
    wait_until(lambda: _latest(world)["id"] > before or world.in_node(node, f"kill -0 {pid}", check=False).rc,
               COMMAND_S, "the operation starts")
    expect(_latest(world)["id"] > before, f"{argv} starts an operation: {world.in_node(node, 'cat /tmp/launched').out}")
    return pid, before + 1


def _await_step(world, name):
    """Returns when that step runs or is over."""
    def reached():
        operation = _latest(world)
        return operation["state"] != "running" or any(step["name"] == name and step["state"] != "pending"
                                                      for step in operation["steps"])
    wait_until(reached, COMMAND_S, f"the step {name} begins")


def _await_end(world):
    return wait_until(lambda: (one := _latest(world)).get("state") in ("done", "undone", "failed") and one,
                      COMMAND_S, "the operation ends")


def _chance():
    seed = int(os.environ.get("SEED", 1))
    print(f"  SEED={seed}", flush=True)
    return random.Random(seed)


def _strike(life, rng, cut, *argv, node=NODE, victims=NODES):
    """Kills the command, or cuts a node's power, at a random step. Returns the operation's result."""
    world = life.world
    pid, _ = _launch(world, node, *argv)
    step, victim = rng.choice(_latest(world)["steps"])["name"], rng.choice(victims)
    _await_step(world, step)
    if cut:
        world.lab.power_off(victim)
        world.lab.power_on(victim)
        life.shipped.mount(victim)
    else:
        world.in_node(node, f"kill -KILL {pid}", check=False)
    result = _await_end(world)
    print(f"  {argv[0]}: {f'power cut of {victim}' if cut else 'killed'} at {step}: {result['text']}", flush=True)
    expect(cut or result["state"] == "done", f"the operation finishes without its command: {result}")
    world.cluster.wait_members(len(NODES))
    world.cluster.attempt(NODE, "operation", "follow")      # From now on, the same command is a new attempt.
    return result


def _restore_struck(life, rounds):
    rng = _chance()
    for number in range(rounds):
        wanted = life.sql(CHECKSUM)
        target = next_second()
        life.sql(f"UPDATE bulk SET pad = 'wrong {number}' WHERE n % 7 = 0")
        unwanted = life.sql(CHECKSUM)
        result = _strike(life, rng, number > 0, "restore", "orders", "--in-place", "--yes", "--to", target)
        expect(result["state"] != "failed", f"the restore finishes or is undone: {result}")
        _expect_everywhere(life, wanted if result["state"] == "done" else unwanted)
        for node in life.world.lab.nodes:
            node.run(f"rm -rf {DATA}.before-*", check=True)
        life.holdfast("backup")


def test_operations_struck_restore_postgresql(world):
    _restore_struck(_begin(world), int(os.environ.get("ROUNDS", 4)))


def test_operations_struck_restore_mariadb(world):
    _restore_struck(_begin(world, "mariadb", "db1, db2", ""), int(os.environ.get("ROUNDS", 3)))


def test_operations_struck_upgrade(world):
    life = _begin(world)
    checksum = life.sql(CHECKSUM)
    rng = _chance()
    for number in range(int(os.environ.get("ROUNDS", 4))):
        before = life.version()
        with life.writing() as writers:
            argv = UPGRADE if before == 15 else ("upgrade", "orders", "--rollback")
            result = _strike(life, rng, number > 0, *argv, "--yes")
            writers.wait_more()
        expect(result["state"] != "failed", f"the operation finishes or is undone: {result}")
        _expect_everywhere(life, checksum)
        expect((life.version() != before) == (result["state"] == "done"), f"the version agrees with {result}")
        if before == 15 or result["state"] != "done":
            writers.expect_none_lost()
        life.sql("DELETE FROM steps")


def test_operations_struck_backup_and_restart(world):
    life = _begin(world)
    checksum = life.sql(CHECKSUM)
    rng = _chance()
    with life.writing() as writers:
        for kind in ("backup", "restart"):
            for cut in (False, True):
                _strike(life, rng, cut, kind, "orders")
                _expect_everywhere(life, checksum)
        writers.wait_more()
    writers.expect_none_lost()
    report, = life.shipped.restore("latest", "--query", CHECKSUM)["instances"]
    expect(report["answers"][-1]["rows"] == [[checksum]], f"the backup has the same rows: {report}")


def test_operations_struck_create_and_adopt(world):
    rng = _chance()
    for kind, cut in (("create", False), ("create", True), ("adopt", False), ("adopt", True)):
        life = _life(world, "postgresql", "db1, db2")
        original = Original(world, "postgresql")
        try:
            options = ("--from", original.start().data) if kind == "adopt" else ()
            world.lab["db1"].put(_yaml(world, life.instance), YAML)
            world.lab["db1"].sync()
            result = _strike(life, rng, cut, kind, "orders", YAML, "--yes", *options, node="db1", victims=("db1",))
            if result["state"] != "done":       # The power cut has also crashed the original server.
                expect(kind == "adopt" and original.try_start(), f"the original is intact: {result}")
                original.adopt(_yaml(world, life.instance), "--yes")
            life.wait_healthy()
            if kind == "adopt":
                expect(life.sql("SELECT n FROM kept") == "1" and not original.try_start(), "only the copy serves")
        finally:
            original.remove()
        world.restore()


def test_operations_restore_is_exact(world):
    life = _begin(world)
    life.sql("CREATE DATABASE shop")
    checksum, target = life.sql(CHECKSUM), next_second()
    life.sql("DROP DATABASE shop")
    life.sql("DELETE FROM bulk")
    command = ("restore", "orders", "--in-place", "--yes", "--to", target)

    pid, number = _launch(world, "db2", *command)
    world.in_node("db2", f"kill -STOP {pid}")
    for argv in (("offline", "orders", "--yes"), ("move", "orders", "db2"), ("restart", "orders"), ("backup",)):
        refused(world, "operation", *argv)
    expect(f"operation {number}: restore of orders" in world.cluster.run("db1", "status"), "status shows the restore")
    expect(life.holdfast("operation", "abort", "orders")["operation"]["state"] == "undone", "any node can abort it")
    world.in_node("db2", f"kill -KILL {pid}")
    expect(life.sql("SELECT count(*) FROM bulk") == "0", "the aborted restore has changed nothing")

    done = world.cluster.attempt(NODE, *command, timeout=COMMAND_S)
    expect(done.rc == 0 and "full copy" not in done.err, f"the replicas receive the restored data: {done}")
    _expect_everywhere(life, checksum)
    expect(life.sql("SELECT datconnlimit FROM pg_database WHERE datname = 'shop'") == "-1", "the database is usable")
    done = world.cluster.attempt(NODE, *command[:-1], "latest", timeout=COMMAND_S)
    expect(done.rc == 0 and "full copy" not in done.err, f"they also do if the instance stops first: {done}")
    _expect_everywhere(life, checksum)
    expect(not world.in_node("db2", f"ls -d {DATA}.holdfast-*", check=False).out, "no work directory is left")
    expect(not world.in_node("db2", f"ls -d {DATA}.before-*", check=False).out, "a replica's contained data is deleted")


def _restore_latest(life):
    """The backup is unpacked and sent while clients commit. After the stop, only changed files are written.

    A newer base backup does not make the restore start again."""
    world = life.world
    yaml = _yaml(world, life.instance, "    copies: {required: 1}\n")
    world.cluster.apply(yaml.replace("shipping: {", "shipping: {base_every: 10s, "))
    life.sql("CREATE TABLE still AS SELECT * FROM bulk")
    file = life.sql("SELECT pg_relation_filepath('still')") if life.instance.kind == "postgresql" else "hf/still.frm"
    life.holdfast("backup")
    life.sql("UPDATE bulk SET pad = concat(pad, 'early') WHERE n % 5 = 0")
    world.in_node("db3", "ip rule add dport 5413 prohibit")        # Holds the first pass for up to 15 s.
    try:
        _launch(world, NODE, "restore", "orders", "--in-place", "--yes", "--to", "latest")
        _await_step(world, "pre-send")
        bases = set(life.shipped.home.glob("orders/base/2*"))
        life.sql("UPDATE bulk SET pad = concat(pad, 'late') WHERE n % 7 = 0")
        checksum = life.sql(CHECKSUM)
        wait_until(lambda: not world.in_node("db2", f"ln {DATA}.holdfast-new/data/{file} {DATA}.still", check=False).rc,
                   COMMAND_S, "a replica has received the file")
        wait_until(lambda: set(life.shipped.home.glob("orders/base/2*")) - bases, COMMAND_S, "a base backup finishes")
    finally:
        world.in_node("db3", "ip rule del dport 5413 prohibit")
    result = _await_end(world)
    expect(result["state"] == "done", f"the restore finishes: {result}")
    _expect_everywhere(life, checksum)
    world.in_node("db2", f"test {DATA}/{file} -ef {DATA}.still")
    life.holdfast("restore", "--to", "latest", "--into", "/srv/spare/tested")
    wait_until(lambda: life.shipped.shipping()["instances"][0]["tested_ms"], COMMAND_S, "status has the restore test")


def test_operations_restore_latest_postgresql(world):
    _restore_latest(_begin(world))


def test_operations_restore_latest_mariadb(world):
    _restore_latest(_begin(world, "mariadb"))


def test_operations_pause_the_pooler(world):
    life = _begin(world)
    put_password(world.lab)
    with Pooler(world.lab, 6432, {"orders": f"host={life.instance.address} dbname=postgres"}) as pooler:
        world.cluster.apply(world.cluster.run(NODE, "export") + stated([pooler]))
        with Load(pooler, "orders", clients=4, rate=10) as load:
            load.wait_work()
            life.holdfast("restore", "orders", "--in-place", "--yes", "--to", next_second())
            load.wait_work()
            life.holdfast(*UPGRADE, "--yes")
            load.wait_work()
        expect(not load.errors, f"no transaction failed: {load.errors}")


def test_operations_restore_on_the_last_member(world):
    """The only replica is behind, so the instance has no primary once db1 is lost."""
    life = _begin(world, owners="db1, db2", more="")
    checksum, target = life.sql(CHECKSUM), next_second()
    life.sql("DELETE FROM bulk")
    life.holdfast("backup")
    life.holdfast("offline", "orders@db2", "--yes")
    life.commit(1)
    world.lab.power_off("db1")
    world.cluster.wait_members(2)
    life.holdfast("confirm-fenced", "db1", "--yes")
    life.holdfast("restore", "orders", "--in-place", "--yes", "--to", target)
    expect(life.sql(CHECKSUM) == checksum, "the surviving member serves the restored data")
    world.lab.power_on("db1")
    life.shipped.mount("db1")
    _expect_everywhere(life, checksum)
    world.in_node("db1", f"test -f {DATA}.before-rebuild-*/data/PG_VERSION")


def test_operations_restore_lifts_required(world):
    """The required replica's node is down, so commits would wait for it after the restore."""
    life = _begin(world, owners="db1, db2")
    checksum, target = life.sql(CHECKSUM), next_second()
    life.sql("DELETE FROM bulk")
    life.holdfast("backup")
    world.lab.power_off("db2")
    world.cluster.wait_members(2)
    life.holdfast("restore", "orders", "--in-place", "--yes", "--lift-required", "--to", target)
    life.commit(1)
    world.lab.power_on("db2")
    life.shipped.mount("db2")
    _expect_everywhere(life, checksum)
    expect(life.sql("SHOW synchronous_standby_names"), "commits wait for the rebuilt replica again")


def _rows_in(world, node, data):
    """Starts a server on data that was set aside."""
    script = f"""cd {data}; rm -f standby.signal postgresql.auto.conf
        echo 'SELECT count(*) FROM steps' | runuser -u postgres -- /usr/lib/postgresql/15/bin/postgres --single -D . \\
            -c archive_mode=off -c shared_preload_libraries= postgres | sed -n 's/.*count = "\\([0-9]*\\)".*/\\1/p'"""
    return int(world.in_node(node, script, timeout=COMMAND_S).out)


def test_operations_restore_keeps_unarchived_commits(world):
    """Only db2 has the last commits. It is down during the restore, and returns without space for two copies."""
    life = _begin(world)
    checksum = life.sql(CHECKSUM)
    life.holdfast("backup")
    life.holdfast("offline", "orders@db3", "--yes")
    life.sql("INSERT INTO steps SELECT 0, n FROM generate_series(1, 100) n")
    world.in_node("db2", f"fallocate -l $(($(df -B1 --output=avail {DATA} | tail -1) - 100000000)) {DATA}.filler; sync")
    world.lab.power_off("db2")
    world.in_node("db1", f"p=$(head -1 {DATA}/postmaster.pid); kill -STOP $p $(pgrep -P $p); "
                         f"find {DATA} -mindepth 1 -delete; kill -KILL $p $(pgrep -P $p)")
    wait_until(lambda: "online" not in [one["phase"] for one in life.members()], 60, "no member runs")
    command = ("restore", "orders", "--in-place", "--to", "latest")
    asked = world.cluster.attempt(NODE, *command, timeout=COMMAND_S)
    print(asked.err, flush=True)
    expect(asked.rc == NOT_CONFIRMED and "orders@db2 (" in asked.err, f"the question names the member: {asked}")
    report, = life.holdfast(*command, "--yes")["instances"]
    expect(report["archived_ms"] and "orders@db2" in [one["member"] for one in report["unproved"]], f"{report}")
    expect(life.rows() == 0, "the archive lacks the last commits")

    world.lab.power_on("db2")
    life.shipped.mount("db2")
    warning, = wait_until(lambda: life.shipped.warnings("copy-kept"), COMMAND_S, "status says why db2 waits")
    print(f"  {warning}", flush=True)
    world.in_node("db2", f"test -f {DATA}/PG_VERSION && rm {DATA}.filler")
    _expect_everywhere(life, checksum)
    wait_until(lambda: any("orders@db2" in text for text in life.shipped.warnings("data-set-aside")), COMMAND_S,
               "status warns about the data that db2 has set aside")
    expect(_rows_in(world, "db2", f"{DATA}.before-rebuild-*/data") == 100, "db2 has kept the commits")


def _expect_only_data(world):
    left = [world.in_node(node, f"ls -d {DATA}.before-* {DATA}.holdfast-old", check=False).out for node in NODES]
    expect(not any(left), f"no second copy is left: {left}")


def _restore_does_not_start(life):
    target = life.commit(1)
    life.commit(2)
    for member in life.members():
        life.spoil_restores(member["owner"], DATA)
    life.expect_reverted("restore", "orders", "--in-place", "--to", target)
    _expect_everywhere(life, life.sql(CHECKSUM))
    _expect_only_data(life.world)
    expect(life.sql("SELECT n FROM kept") == "1", "the adopted table, in PostgreSQL's tablespace, has its row")
    rows = str(life.rows())
    report, = life.shipped.restore("latest", "--query", life.instance.sums)["instances"]
    expect(report["answers"][0]["rows"] == [["0", rows, rows]], f"the archive continues the previous data: {report}")


def test_operations_restore_does_not_start_postgresql(world):
    _restore_does_not_start(_begin(world))


def test_operations_restore_does_not_start_mariadb(world):
    _restore_does_not_start(_begin(world, "mariadb", "db1, db2", ""))


def test_operations_upgrade_does_not_start(world):
    """The new version's server works for the conversion, but not in the data directory."""
    life = _begin(world)
    checksum = life.sql(CHECKSUM)
    bindir = f"{DATA}.bin"
    for node in world.lab.nodes:
        node.run(f"mkdir {bindir}; ln -s {NEW_VERSION}/bin/* {bindir}; rm {bindir}/postgres", check=True)
        node.put(f'#!/bin/sh\ncase "$* " in *" -C "*|"-C "*) ;; *"{DATA} "*) echo "FATAL:  broken" >&2; exit 1;; esac\n'
                 f'exec {NEW_VERSION}/bin/postgres "$@"\n', f"{bindir}/postgres", 0o755)
    life.expect_reverted(*UPGRADE[:-1], bindir)
    _expect_everywhere(life, checksum)
    expect(life.version() == 15 and life.sql("SELECT n FROM scratch") == "1", "the old version serves all its data")


def test_operations_upgrade_checks_first(world):
    life = _begin(world)
    started = life.sql("SELECT pg_postmaster_start_time()")
    life.sql("CREATE VIEW checkpoints AS SELECT checkpoints_timed FROM pg_stat_bgwriter")
    refused(world, "checkpoints_timed", *UPGRADE, "--yes")
    life.sql("DROP VIEW checkpoints")
    life.sql("CREATE SUBSCRIPTION feed CONNECTION 'dbname=none' PUBLICATION p WITH (connect = false, slot_name = NONE)")
    refused(world, "subscription feed", *UPGRADE, "--yes")
    life.sql("DROP SUBSCRIPTION feed")
    life.sql("CREATE EXTENSION pg_trgm; CREATE EXTENSION pg_stat_statements")
    library = f"{NEW_VERSION}/lib/pg_trgm.so"
    world.in_node("db2", f"touch /tmp/empty && mount --bind /tmp/empty {library}")
    refused(world, "pg_trgm.so", *UPGRADE, "--yes")
    world.in_node("db2", f"umount {library}")
    expect(life.sql("SELECT pg_postmaster_start_time()") == started, "no refusal has stopped the server")

    life.sql("CREATE DATABASE reports")
    life.sql("ALTER DATABASE reports SET default_transaction_read_only = on")
    life.edit("s/settings: {/&max_replication_slots: 20, /")
    life.holdfast("restart", "orders", "--pending")
    life.sql("SELECT pg_create_physical_replication_slot('other' || n) FROM generate_series(1, 12) n")
    checksum = life.sql(CHECKSUM)
    for replica in life.replicas():
        _on_member(life, replica["owner"], "SELECT pg_wal_replay_pause()")
    with life.writing() as writers:
        report, = life.holdfast(*UPGRADE, "--yes")["instances"]
        writers.wait_more()
    writers.expect_none_lost()
    _expect_everywhere(life, checksum)
    expect((report["mode"], report["way_back"]) == ("link", "replica"), f"a replica is the way back: {report}")
    expect(sorted(one["code"] for one in report["warnings"]) == ["extension-outdated", "module-missing"],
           f"it lists the extension, and the module that the lab has only for the old version: {report}")
    expect(life.sql("SELECT count(*) FROM pg_replication_slots WHERE slot_name ~ '^other'") == "12", "slots carry over")
    expect(life.sql("SELECT n FROM scratch") == "1", "the unlogged table has its row")
    life.switch_over()
    expect(life.sql(CHECKSUM) == checksum, "the replica that was brought along can take over")
    life.holdfast("upgrade", "orders", "--rollback", "--yes")
    _expect_everywhere(life, checksum)
    expect(life.version() == 15, "the rollback uses the data that the other replica has kept")


def _launch_with_partial_record(world, life):
    """The WAL writer flushes only full pages. The background writer would soon cause a flush of the rest."""
    life.sql("ALTER SYSTEM SET autovacuum = off")
    life.sql("SELECT pg_reload_conf()")
    writer = life.sql("SELECT pid FROM pg_stat_activity WHERE backend_type = 'background writer'")
    world.in_node("db1", f"kill -STOP {writer}")
    _launch(world, NODE, *UPGRADE, "--yes")

    def is_checked():
        steps = {step["name"]: step["state"] for step in _latest(world)["steps"]}
        if steps["connect"] == "pending":
            life.sql("BEGIN; SELECT pg_logical_emit_message(false, 'test', repeat('x', 20000)); ROLLBACK")
        return steps["connect"] not in ("pending", "running")
    try:
        wait_until(is_checked, COMMAND_S, "the replicas are checked")
    finally:
        world.in_node("db1", f"kill -CONT {writer}", check=False)


def test_operations_upgrade_finishes_on_a_replica(world):
    """The primary cannot move its files, so a replica starts as the primary without a recovery."""
    life = _begin(world)
    life.sql("ALTER TABLE scratch ADD PRIMARY KEY (n)")
    checksum = life.sql(CHECKSUM)
    world.in_node("db1", f"touch {DATA}.holdfast-old")
    _launch_with_partial_record(world, life)
    _await_step(world, "analyze")
    world.in_node("db1", f"rm {DATA}.holdfast-old")
    expect(_await_end(world)["state"] == "done" and life.version() == 17, "the upgrade finishes")
    expect("orders@db1" in [one["name"] for one in life.replicas()], "db1 is no longer the primary")
    life.sql("INSERT INTO scratch VALUES (2)")
    expect(life.sql("SELECT n FROM scratch") == "2", "the unlogged table is empty and usable")
    _expect_everywhere(life, checksum)


def test_operations_upgrade_of_a_subscriber(world):
    """From version 17 on, a subscription keeps its position. The first superuser is not postgres."""
    old, new = (NEW_VERSION.with_name(f"postgresql-{version}") / "bin" for version in (17, 18))
    life = _life(world, "postgresql", "db1, db2")
    publisher = f"{DATA}.publisher"
    for node, data, port in (("db1", DATA, 5432), ("db3", publisher, 5440)):
        world.in_node(node, f"""set -e; cd /; as='runuser -u postgres --'
            $as {old}/initdb -D {data} -U admin --no-sync -A trust; echo '{TRUST}' >> {data}/pg_hba.conf
            printf "listen_addresses = '*'\\\\nwal_level = logical\\\\n" >> {data}/postgresql.conf
            $as {old}/pg_ctl -D {data} -o '-p {port} -k /tmp' -l {data}/log start
            $as {old}/psql -h /tmp -p {port} -U admin postgres -c 'CREATE ROLE postgres SUPERUSER LOGIN' \\
                -c 'CREATE TABLE feed (n int PRIMARY KEY)' -c 'CREATE PUBLICATION p FOR TABLE feed'""",
                      timeout=COMMAND_S)
    world.in_node("db1", f"cd /; runuser -u postgres -- {old}/pg_ctl -D {DATA} stop")

    def publish(row):
        world.in_node("db3", [f"{old}/psql", "-h", "/tmp", "-p", "5440", "-U", "postgres", "-c",
                              f"INSERT INTO feed VALUES ({row})"])
        wait_until(lambda: life.sql("SELECT count(*) FROM feed") == str(row), 60, f"row {row} arrives")
    try:
        world.cluster.apply(_yaml(world, life.instance).replace("engine: {", f"engine: {{bindir: {old}, "))
        life.wait_healthy()
        address = world.lab["db3"].address("public")
        life.sql(f"CREATE SUBSCRIPTION s CONNECTION 'host={address} port=5440 user=postgres' PUBLICATION p")
        publish(1)
        wait_until(lambda: life.sql("SELECT srsubstate FROM pg_subscription_rel") == "r", 60, "the table is ready")
        life.sql("ANALYZE feed")
        life.sql("CREATE DATABASE hasty")
        life.sql("ALTER DATABASE hasty SET statement_timeout = 1")
        life.holdfast("upgrade", "orders", "--to", "18", "--bindir", str(new), "--yes")
        expect(life.sql("SELECT analyze_count FROM pg_stat_user_tables WHERE relname = 'feed'") == "1",
               "no early stage of vacuumdb has replaced the statistics that version 18 keeps")
        publish(2)
        life.wait_healthy()
    finally:
        world.in_node("db3", f"cd /; runuser -u postgres -- {old}/pg_ctl -D {publisher} -m immediate stop")
