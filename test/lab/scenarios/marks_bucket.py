"""Compressed and encrypted backups in an S3 bucket, on replicated storage without any shared directory."""

import json
import re
import time
from concurrent.futures import ThreadPoolExecutor

from support import database, faults
from support.bucket import CREDENTIALS, KEY, RCLONE_CONFIG, Bucket
from support.cluster import YAML
from support.life_cycle import COMMAND_S, NODE, NODE_STATE, LifeCycle, next_second
from support.marks import SERVED_S, SETTINGS, TABLE, Instance, Shipped, expect_consistent, mark, steps_of
from support.mysqld import bindir
from support.replicated import DATA, TRUST, Replicated
from support.world import expect, wait_until, wall_ms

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
    world.in_node(NODE, f"rclone --config {RCLONE_CONFIG} cat {bucket.remote('cluster.yaml.age')} | "
                        f"age -d -i {KEY} > {YAML}")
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


def _until_commit(writers, action):
    """Seconds from the start of the action to the first commit that began after it."""
    began = time.monotonic()
    action()
    before = writers.acknowledged[0]
    wait_until(lambda: writers.acknowledged[0] > before + 1, SERVED_S, "commits continue")
    return time.monotonic() - began


def _change_primary(life, writers):
    """Returns the seconds that a switchover and a failover take."""
    world, orders = life.world, Replicated(life.world)
    replica = life.replicas()[0]["name"]
    switchover = _until_commit(writers, lambda: world.cluster.run(NODE, "promote", replica, timeout=COMMAND_S))
    primary = orders.wait_healthy()
    _finish_log_file(life)
    writers.wait_more()
    failover = _until_commit(writers, lambda: world.lab.power_off(primary))
    world.lab.power_on(primary)
    world.cluster.wait_members(3)
    orders.wait_healthy()
    return switchover, failover


def _finish_log_file(life):
    if life.instance.kind == "postgresql":
        life.sql("SELECT pg_switch_wal()")
    else:
        _admin(life, "FLUSH BINARY LOGS")


def _wait_archived(life, writers):
    ended_ms = wall_ms()
    writers.wait_more()
    _finish_log_file(life)
    wait_until(lambda: any(one["to_ms"] > ended_ms for one in _listed(life)["ranges"]), SERVED_S,
               "archiving catches up")


def _wait_one_range(life):
    try:
        wait_until(lambda: len(_listed(life)["ranges"]) == 1, SERVED_S, "the archive has no gap")
    finally:
        print(f"  {_listed(life)}", flush=True)


def _wait_caught_up(life, writers):
    _wait_archived(life, writers)
    _wait_one_range(life)
    wait_until(lambda: not any(map(life.shipped.warnings, ("shipping-fails", "archive-backlog", "backup-damaged"))),
               SERVED_S, "the warnings end")


def _survive_outage(life, writers, usual, begin, end):
    begin()
    began = time.monotonic()
    _finish_log_file(life)
    text, *_ = wait_until(lambda: life.shipped.warnings("shipping-fails"), NOTICED_S, "status warns")
    print(f"  {begin.__name__}: warning after {time.monotonic() - began:.0f} s: {text}", flush=True)
    writers.wait_more()
    times = _change_primary(life, writers)
    print(f"  {begin.__name__}: switchover {times[0]:.1f} s, failover {times[1]:.1f} s", flush=True)
    expect(all(now < then + MARGIN_S for now, then in zip(times, usual)), f"{times} is about {usual}")
    end()
    _wait_caught_up(life, writers)


def _outage(world, kind):
    with Bucket(world) as bucket:
        life = _create(world, kind)
        with life.writing() as writers:
            usual = _change_primary(life, writers)
            print(f"  usual: switchover {usual[0]:.1f} s, failover {usual[1]:.1f} s", flush=True)
        for begin, end in ((bucket.stop, bucket.start), (bucket.freeze, bucket.thaw)):
            life.wait_healthy()
            with life.writing() as writers:
                _survive_outage(life, writers, usual, begin, end)
            writers.expect_none_lost()
            _expect_rows(life, "latest", life.rows())
        _expect_no_secret(life, bucket)


def test_bucket_outage_postgresql(world):
    _outage(world, "postgresql")


def test_bucket_outage_mariadb(world):
    _outage(world, "mariadb")


def _lose_primary_during_outage(world, kind):
    """The primary fails while the store is down. The replica has received the log that was not archived."""
    with Bucket(world) as bucket:
        life = _create(world, kind)
        primary = _primary(life)
        with life.writing() as writers:
            _wait_archived(life, writers)
            bucket.stop()
            for _ in range(3):
                _finish_log_file(life)
                writers.wait_more()
            least = writers.acknowledged[0]
            target = next_second()
            most = writers.acknowledged[0] + 1
            writers.wait_more()
            if kind == "postgresql":
                _recycle_wal(life)
            world.lab[primary].sync()       # PostgreSQL does not sync its notes of which segments to archive.
            with faults.powered_off(world.lab, primary):
                Replicated(world).wait_healthy(0, but=primary)
                bucket.start()
                _wait_archived(life, writers)
                _wait_one_range(life)
        count, last = steps_of(life.shipped.restore(target))[0]
        expect(least <= count == last <= most,
               f"a time during the outage is restored: {least}, {count}, {last}, {most}")
        life.wait_healthy()
        life.switch_over()
        with life.writing() as writers:
            _wait_caught_up(life, writers)
        _expect_rows(life, "latest", life.rows())


def _recycle_wal(life):
    """A restartpoint removes the replica's WAL that no slot keeps."""
    node = life.replicas()[0]["owner"]
    psql = ["runuser", "-u", "postgres", "--", f"{database.BIN}/psql", "-qAt",
            "-h", f"/run/holdfast/orders@{node}", "-c"]
    redo = life.sql("CHECKPOINT; SELECT redo_lsn FROM pg_control_checkpoint()").split()[-1]

    def restarts_there():
        life.world.in_node(node, [*psql, "CHECKPOINT"])
        query = f"SELECT redo_lsn >= '{redo}' FROM pg_control_checkpoint()"
        return life.world.in_node(node, [*psql, query]).out == "t\n"
    wait_until(restarts_there, SERVED_S, "the replica has made a restartpoint")


def test_bucket_outage_leaves_one_range(world):
    _lose_primary_during_outage(world, "postgresql")


def test_bucket_outage_leaves_one_range_mariadb(world):
    _lose_primary_during_outage(world, "mariadb")


def test_bucket_outage_leaves_one_range_mysql(world):
    _lose_primary_during_outage(world, "mysql")


def test_bucket_latest_waits_for_the_new_primary(world):
    """The new primary's log is useless until it has a base backup, which the outage has prevented."""
    with Bucket(world) as bucket:
        life = _create(world, "mariadb", "db1, db2, db3")
        life.commit(1)
        life.holdfast("backup")
        bucket.stop()
        life.commit(2)
        life.holdfast("promote", life.replicas()[0]["name"])
        life.commit(3)
        bucket.start()
        life.restore("latest")
        expect(life.rows() == 3, "`latest` has every commit of the running primary")


def test_bucket_failover_during_the_confirmation(world):
    with Bucket(world) as bucket:
        life = _create(world, "mariadb", "db1, db2, db3")
        life.holdfast("backup")
        script = ("rm -f /run/asked /run/answer; (until [ -e /run/answer ]; do sleep 0.1; done; echo y) | "
                  "script -qefc 'holdfast restore orders --to latest --in-place' /run/asked")
        with ThreadPoolExecutor() as pool:
            restore = pool.submit(world.in_node, NODE, script, check=False, timeout=COMMAND_S)
            try:
                wait_until(lambda: world.in_node(NODE, "grep -q Continue /run/asked", check=False).rc == 0, SERVED_S,
                           "the command asks")
                bucket.stop()
                life.holdfast("promote", life.replicas()[0]["name"])
                life.commit(1)
                bucket.start()
            finally:
                world.in_node(NODE, "touch /run/answer")
            print(restore.result().out, flush=True)
        life.wait_healthy()
        expect(life.rows() == 1, "the commit on the new primary is served, whether or not the restore ran")


def test_bucket_third_primary_closes_the_first_gap(world):
    """As if the store had failed just before the second primary supplied the log of the first."""
    with Bucket(world) as bucket:
        life = _create(world, "mariadb", "db1, db2, db3")
        first, second = (one["name"] for one in life.replicas())
        life.commit(1)
        life.holdfast("backup")
        line, = {name.split(".")[0] for name in bucket.names("orders/log")}
        target = life.commit(2)
        life.commit(3)
        began_ms = wall_ms()
        for member in (first, second):
            life.holdfast("promote", member)
            life.wait_healthy()
            life.holdfast("backup")
        _wait_one_range(life)
        supplied = [name for name in bucket.names("orders/log")
                    if name.startswith(f"{line}.") and int(name.split("-")[1]) > began_ms]
        expect(supplied, "the second primary has continued the first one's log")
        for name in supplied:
            bucket.rclone("deletefile", bucket.remote(f"orders/log/{name}"))
        life.holdfast("backup")
        _wait_one_range(life)
        _expect_rows(life, target, 2)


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
