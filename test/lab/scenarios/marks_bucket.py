"""Compressed and encrypted backups in an S3 bucket, on replicated storage without any shared directory."""

import json
import re
import time
from concurrent.futures import ThreadPoolExecutor

from support import database
from support.bucket import CREDENTIALS, EXPORT_OPTIONS, KEY, Bucket
from support.cluster import YAML
from support.life_cycle import COMMAND_S, NODE, NODE_STATE, LifeCycle
from support.marks import SERVED_S, SETTINGS, TABLE, Instance, Shipped, expect_consistent, mark, refused, steps_of
from support.mysqld import bindir
from support.replicated import DATA, TRUST, Replicated
from support.world import expect, wait_until

CLUSTER = "replicated"
CANARY = "a-row-that-only-the-key-may-reveal"
# A request to a hung server takes at least 60 s, so a step that waits for one exceeds these margins.
MARGIN_S, BLOCKED_S = 10, 5
NOTICED_S = 400


def _erase(world, kind):
    for node in world.lab.nodes:
        node.run(f"rm -rf {DATA} {DATA}.*", check=True)
        if kind != "postgresql":    # The parent directory belongs to postgres.
            node.run(f"install -d -o mysql -g mysql {DATA}; chmod a+w {DATA}/..", check=True)
        node.run(f"sync -f $(dirname {DATA})")


def _yaml(world, instance, shipping="", more=""):
    more = (f"    owners: {{possible: [{instance.owners}]}}\n    ship: folder\n{Bucket.shipping(shipping)}"
            f"quarantine: {{failures: 0}}\n{more}")
    yaml = Replicated(world, instance.address, more).yaml()
    return yaml.replace("type: postgresql", f"{instance.engine}, settings: {{{SETTINGS[instance.kind]}}}")


def _primary(life):
    return Replicated(life.world).primary()


def _admin(life, statement):
    node = _primary(life)
    socket = f"/run/holdfast/orders@{node}/{life.instance.kind}.sock"
    life.world.in_node(node, ["mariadb", "--no-defaults", f"--socket={socket}", "-e", statement])


def _create(world, kind, owners="db1, db2"):
    instance = Instance("orders", kind, 1, owners, bindir("mysql-8.4") if kind == "mysql" else "")
    life = LifeCycle(world, Shipped(world), instance)
    life.shipped.instances = (instance,)
    _erase(world, kind)
    world.cluster.run("db1", "create", "orders", "-", "--yes", stdin=_yaml(world, instance), timeout=COMMAND_S)
    life.wait_healthy()
    if kind == "postgresql":
        for node in ("db1", "db2"):
            world.in_node(node, f"cd /; sed -i '1i {TRUST}' {DATA}/pg_hba.conf; sync -f {DATA}; runuser -u postgres -- "
                                f"{database.BIN}/psql -h /run/holdfast/orders@{node} -c 'SELECT pg_reload_conf()'")
    else:
        _admin(life, "CREATE DATABASE hf; CREATE USER app; GRANT ALL ON hf.* TO app")
    life.sql(f"{TABLE}; CREATE TABLE kept AS SELECT '{CANARY}' AS n")
    return life


def _listed(life):
    return life.holdfast("backup", "--list")["instances"][0]


def _expect_rows(life, target, rows):
    report = life.shipped.restore(target)
    expect(steps_of(report) == {0: (rows, rows)}, f"{target} has {rows} rows: {report}")


def _uploads(world, node):
    """The base backups that rclone is writing on this node."""
    return re.findall(r"rcat .*/base/(\w+-\w+)/base\.", world.in_node(node, "pgrep -a rclone", check=False).out)


def _back_up_on_the_replica(life):
    replica, = life.replicas()
    with life.writing() as writers, ThreadPoolExecutor() as pool:
        backup = pool.submit(life.holdfast, "backup")
        wait_until(lambda: _uploads(life.world, replica["owner"]) or backup.done(), SERVED_S, "the upload begins")
        expect(not backup.done(), f"the replica's node uploads the backup: {backup.done() and backup.result()}")
        backup.result()
        point = mark(life.shipped, writers, "point")
        writers.wait_more()
    expect(_listed(life).get("replica") == replica["name"], f"the listing names the replica: {_listed(life)}")
    return point


def _expect_no_secret(life, bucket):
    life.world.in_node(NODE, "rm -rf /srv/spare/report*; mkdir /srv/spare/report; cd /srv/spare/report && "
                             "holdfast report ../report.tar.gz && tar xf ../report.tar.gz", timeout=SERVED_S)
    for node in life.world.lab.nodes:
        bucket.expect_no_secret_in(node.name, f"/var/log /var/lib/holdfast /srv/spare {DATA}*")
    bucket.expect_encrypted(CANARY)


def _lose_and_rebuild(life, bucket):
    world = life.world
    with life.writing() as writers:
        archived = writers.acknowledged[0]
        life.holdfast("restore", "--to", "latest", "--into", "/srv/spare/x", "--dry-run")       # Archives the log.
        for node in world.lab.nodes:
            node.run(f"rm -rf {NODE_STATE} {CREDENTIALS} {KEY} {YAML} && sync -f /var/lib/holdfast", check=True)
        for node in world.lab.nodes:
            world.lab.power_off(node.name)
    for node in world.lab.nodes:
        world.lab.power_on(node.name)
    _erase(world, life.instance.kind)
    bucket.distribute()
    world.in_node(NODE, f"holdfast export {EXPORT_OPTIONS} > {YAML}")
    listed, = life.holdfast("backup", "--list", "--file", YAML)["instances"]
    expect(listed["from_ms"] < listed["to_ms"], f"no cluster is needed: {listed}")
    world.form_cluster()
    world.cluster.run(NODE, "apply", YAML, "--yes")
    life.restore_and_take_over()
    expect(life.rows() >= archived and life.sql("SELECT n FROM kept") == CANARY, "every archived row is restored")
    with life.writing() as writers:
        point = mark(life.shipped, writers, "rebuilt")
    writers.expect_none_lost()
    expect_consistent(life.shipped, point)


def _live(world, kind):
    with Bucket(world) as bucket:
        life = _create(world, kind)
        world.cluster.apply(_yaml(world, life.instance, "rate: 100Mbit/s"))
        point = _back_up_on_the_replica(life)
        report, = expect_consistent(life.shipped, point)["instances"]
        expect(report["base"].endswith(bucket.names("orders/base")[-1]), f"the replica's backup is used: {report}")
        rows = life.rows()
        first, second, _ = (life.commit(rows + more) for more in (1, 2, 3))
        life.sql("DROP TABLE kept")
        _expect_rows(life, first, rows + 1)
        life.restore(second)
        expect(life.rows() == rows + 2 and life.sql("SELECT n FROM kept") == CANARY, "the rows end at the target")
        life.switch_over()
        life.holdfast("backup")
        _expect_no_secret(life, bucket)
        _lose_and_rebuild(life, bucket)


def test_bucket_life_cycle_postgresql(world):
    _live(world, "postgresql")


def test_bucket_life_cycle_mariadb(world):
    _live(world, "mariadb")


def test_bucket_backup_has_unlogged_changes(world):
    with Bucket(world):
        life = _create(world, "mariadb")

        def backup():
            return life.holdfast("backup")["instances"][0]
        expect(backup()["replica"], "the replica takes the backup")
        _admin(life, "SET sql_log_bin = 0; INSERT INTO hf.steps VALUES (0, 1)")
        expect("hf.steps" in (backup()["replica_fault"] or ""), "the primary takes it after an unlogged write")
        _expect_rows(life, "latest", 1)
        _admin(life, "SET sql_log_bin = 0; CREATE INDEX unlogged ON hf.steps (s)")
        expect("definitions" in (backup()["replica_fault"] or ""), "and after an unlogged change of a table")


def _add_noise(life, engine="InnoDB"):
    """About 30 MB that do not compress, so that an upload has several parts."""
    if life.instance.kind == "postgresql":
        life.sql("CREATE TABLE noise AS SELECT gen_random_uuid() AS a, gen_random_uuid() AS b, gen_random_uuid() AS c "
                 "FROM generate_series(1, 600000)")
    else:
        life.sql(f"CREATE TABLE noise (n INT PRIMARY KEY, a BLOB) ENGINE={engine} "
                 "SELECT seq AS n, random_bytes(1000) AS a FROM seq_1_to_30000")


def _cut_the_upload(life, bucket):
    """Returns the name of the interrupted backup."""
    world, node = life.world, life.replicas()[0]["owner"]
    with ThreadPoolExecutor() as pool:
        backup = pool.submit(world.cluster.attempt, NODE, "backup", "--json", timeout=COMMAND_S)
        name, = wait_until(lambda: bucket.has_partial_upload() and _uploads(world, node), SERVED_S,
                           "the replica's node has uploaded a part")
        world.lab.power_off(node)
        expect(not bucket.names(f"orders/base/{name}"), "the interrupted upload is no object")
        done = backup.result()
    expect(done.rc == 0 and json.loads(done.out)["instances"][0].get("replica_fault"),
           f"the primary takes the backup instead: {done}")
    world.lab.power_on(node)
    life.wait_healthy()
    return name


def _maintain(world, kind):
    with Bucket(world) as bucket:
        life = _create(world, kind)
        _add_noise(life)
        world.cluster.apply(_yaml(world, life.instance, "rate: 40Mbit/s"))
        life.wait_healthy()
        with life.writing() as writers:
            interrupted = _cut_the_upload(life, bucket)
            # A power cut leaves this if it comes after a complete file and before the manifest.
            unfinished = "orders/base/20200101-000000Z"
            bucket.write(f"{unfinished}/base.tar.zst.age", b"unfinished")
            world.cluster.apply(_yaml(world, life.instance))
            expect(life.holdfast("backup")["instances"][0].get("replica"), "the replica takes the next backup")
            point = mark(life.shipped, writers, "early")
        writers.expect_none_lost()
        expect_consistent(life.shipped, point)
        life.holdfast("backup")
        expect(not bucket.names(unfinished), "the unfinished backup is removed")
        expect(all("holdfast.json" in bucket.names(f"orders/base/{name}") for name in bucket.names("orders/base")),
               f"nothing unfinished remains of {interrupted}")

        life.sql("DROP TABLE noise")
        bases, log = set(bucket.names("orders/base")), bucket.names("orders/log")[0]
        world.cluster.apply(_yaml(world, life.instance, "keep: 20s, base_every: 20s",
                                  "marks: {every: 10s, drill: 20s, scratch: /srv/spare}\n"))
        drill = wait_until(lambda: (one := life.shipped.shipping().get("drill") or {}).get("time_ms") and one,
                           SERVED_S, "a restore test runs")
        expect(not drill["fault"], f"the restore test passes: {drill}")
        wait_until(lambda: not bases & set(bucket.names("orders/base")) and log not in bucket.names("orders/log") and
                   "early.json" not in bucket.names("holdfast.marks"), NOTICED_S, "the old files expire")
        _expect_rows(life, "latest", life.rows())
        expect(not life.shipped.warnings("backup-damaged") + life.shipped.warnings("drill-failed"), "nothing is missed")


def test_bucket_power_cut_and_retention_postgresql(world):
    _maintain(world, "postgresql")


def test_bucket_power_cut_and_retention_mariadb(world):
    _maintain(world, "mariadb")


def test_bucket_restarts_during_a_backup(world):
    with Bucket(world) as bucket:
        life = _create(world, "postgresql")
        _add_noise(life)
        life.sql("CREATE TABLE more_noise AS TABLE noise UNION ALL TABLE noise")
        life.wait_healthy()
        node = life.replicas()[0]["owner"]
        world.cluster.apply(_yaml(world, life.instance, "rate: 160Mbit/s"))

        def uploaders():
            return set(world.in_node(node, ["pgrep", "-f", "^rclone.*rcat.*age.001"], check=False).out.split())
        with ThreadPoolExecutor() as pool:
            backup = pool.submit(life.holdfast, "backup")
            first = wait_until(uploaders, SERVED_S, "the second part is being uploaded")
            bucket.stop()
            try:
                wait_until(lambda: uploaders() - first, SERVED_S, "the upload is repeated")
            finally:
                bucket.start()
            expect(backup.result()["instances"][0].get("replica"), f"the replica completes it: {backup.result()}")
        report = life.shipped.restore("latest", "--query", "SELECT count(*) FROM more_noise")
        expect(report["instances"][0]["answers"][1]["rows"] == [["1200000"]], f"the backup is complete: {report}")


def test_bucket_access_is_checked_on_every_node(world):
    with Bucket(world) as bucket:
        life = _create(world, "mariadb")
        replica, = life.replicas()
        world.in_node(replica["owner"], f"sed -i '/secret/s/$/x/' {CREDENTIALS}")
        world.cluster.apply(_yaml(world, life.instance, "keep: 2d"))
        wait_until(lambda: any(replica["name"] in text for text in life.shipped.warnings("backup-fails")), SERVED_S,
                   "status names the replica")
        bucket.distribute()
        wait_until(lambda: not life.shipped.warnings("backup-fails"), SERVED_S, "the warning ends")

        yaml = _yaml(world, life.instance).replace(Bucket.shipping(), "shipping: {folder: /run/readable}\n")
        world.in_node("db2", "mkdir -p /run/readable; mount -t tmpfs -o ro tmpfs /run/readable")
        try:
            refused(world, "db2: user root cannot write", "apply", "-", "--yes", stdin=yaml)
            world.cluster.run(NODE, "apply", "-", "--dry-run", "--force", stdin=yaml)
        finally:
            world.in_node("db2", "umount /run/readable")


def test_bucket_hangs_during_a_mariadb_backup(world):
    """mariadb-backup holds its lock while it copies a MyISAM table, and the server hangs just then."""
    with Bucket(world) as bucket:
        life = _create(world, "mariadb")
        _add_noise(life, "MyISAM")
        life.holdfast("offline", life.replicas()[0]["name"], "--yes")
        world.cluster.apply(_yaml(world, life.instance, "rate: 80Mbit/s"))
        with ThreadPoolExecutor() as pool:
            backup = pool.submit(life.holdfast, "backup")
            wait_until(bucket.has_partial_upload, SERVED_S, "the upload has reached the table")
            bucket.freeze()
            try:
                began = time.monotonic()
                life.sql("INSERT INTO noise VALUES (0, ''); INSERT INTO steps VALUES (0, 1)")
                waited = time.monotonic() - began
                print(f"  the writes took {waited:.2f} s", flush=True)
                expect(waited < BLOCKED_S and not backup.done(), f"the commit does not wait for the upload: {waited}")
            finally:
                bucket.thaw()
            expect(not backup.result()["instances"][0].get("replica"), "the primary completes the backup")
        report = life.shipped.restore("latest", "--query", "orders/hf:SELECT count(*) FROM noise")
        expect(steps_of(report) == {0: (1, 1)} and report["instances"][0]["answers"][1]["rows"] == [["30001"]],
               f"the backup is complete: {report}")
