"""Failovers and switchovers while the S3 bucket with the backups is unavailable."""

import time
from concurrent.futures import ThreadPoolExecutor

from support import database, faults
from support.bucket import Bucket
from support.life_cycle import COMMAND_S, NODE, next_second
from support.marks import SERVED_S, steps_of
from support.replicated import DATA, Replicated
from support.world import expect, wait_until, wall_ms

from .marks_bucket import (
    MARGIN_S,
    NOTICED_S,
    _admin,
    _create,
    _expect_no_secret,
    _expect_rows,
    _listed,
    _primary,
    _yaml,
)

CLUSTER = "replicated"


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


def test_bucket_outage_allows_a_new_instance(world):
    with Bucket(world) as bucket:
        life = _create(world, "postgresql")
        bucket.stop()
        yaml = _yaml(world, life.instance).replace("instances:\n", f"""instances:
  fresh:
    engine: {{type: postgresql, data: {DATA}.fresh, port: 5440}}
    storage: replicated
    owners: {{possible: [db1, db2]}}
    ship: folder
""")
        world.cluster.run("db1", "create", "fresh", "-", "--yes", stdin=yaml, timeout=COMMAND_S)
        bucket.start()
        life.holdfast("backup", "fresh")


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


def _fail_over_during_the_confirmation(world, then_stop):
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
                if then_stop:       # no base backup can close the gap
                    life.holdfast("offline", "orders", "--yes")
                bucket.start()
            finally:
                world.in_node(NODE, "touch /run/answer")
            print(restore.result().out, flush=True)
        if then_stop:
            life.holdfast("online", "orders")
        life.wait_healthy()
        expect(life.rows() == 1, "the commit on the new primary is served, whether or not the restore ran")


def test_bucket_failover_during_the_confirmation(world):
    _fail_over_during_the_confirmation(world, then_stop=False)


def test_bucket_primary_stops_during_the_confirmation(world):
    _fail_over_during_the_confirmation(world, then_stop=True)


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
                    if name.startswith(f"{line}.") and int(name.split("-")[1][:13]) > began_ms]
        expect(supplied, "the second primary has continued the first one's log")
        for name in supplied:
            bucket.rclone("deletefile", bucket.remote(f"orders/log/{name}"))
        life.holdfast("backup")
        _wait_one_range(life)
        _expect_rows(life, target, 2)
