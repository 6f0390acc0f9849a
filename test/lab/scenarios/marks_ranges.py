"""The listed recoverable time ranges agree with what `restore --to` can restore."""

import shutil
from datetime import datetime, timedelta, timezone

from support.life_cycle import NEW_VERSION, NODE, LifeCycle, next_second
from support.marks import FOLDER, LEFT, ORDERS, SERVED_S, TABLE, Shipped, refused, steps_of
from support.world import expect, wait_until

CLUSTER = "native"
DRY_RUN = ("restore", "--into", "/srv/spare/x", "--dry-run", "--to")


def _start(world, instance, compression="zstd"):
    shipped = Shipped(world, instance)
    shipped.mount()
    shipped.start(f"shipping: {{folder: {FOLDER}, compression: {compression}}}")
    shipped.wait_based()
    return LifeCycle(world, shipped, instance)


def _time(time_ms):
    return (datetime.fromtimestamp(0, timezone.utc) + timedelta(milliseconds=time_ms)).isoformat(" ", "milliseconds")


def _ranges(life):
    return life.holdfast("backup", "--list")["instances"][0]["ranges"]


def _status_ranges(life):
    return life.shipped.shipping()["instances"][0]["ranges"] or []


def _expect_exact(life, count):
    """Both ends of each range are accepted, and both ends of each gap are refused."""
    ranges = _ranges(life)
    expect(len(ranges) == count, f"there are {count} ranges: {ranges}")
    for one in ranges:
        for time_ms in one.values():
            life.holdfast(*DRY_RUN, _time(time_ms))
        refused(life.world, "--list", *DRY_RUN, _time(one["from_ms"] - 1))
    for one in ranges[:-1]:
        refused(life.world, "--list", *DRY_RUN, _time(one["to_ms"] + 1))
    return ranges


def _expect_rows(life, target, rows):
    report = life.shipped.restore(target)
    expect(steps_of(report) == {0: (rows, rows)} and not report["instances"][0]["warnings"],
           f"{target} has {rows} rows: {report}")


def _copy(world, instance, compression="zstd"):
    life = _start(world, instance, compression)
    wait_until(lambda: _status_ranges(life), SERVED_S, "status shows the first range")
    life.sql("INSERT INTO steps VALUES (0, 1)")
    target = next_second()
    life.holdfast("backup")
    life.sql("INSERT INTO steps VALUES (0, 2)")
    life.restore(target)
    life.holdfast("offline", life.name)
    ranges = _expect_exact(life, 2)

    home = f"{FOLDER}/demo/{life.name}"
    fix = f"chown -R {'postgres' if instance is LEFT else 'mysql'}: {home}"
    world.in_node(NODE, f"mv {home} {FOLDER}/original && cp -r {FOLDER}/original {home}", timeout=SERVED_S)
    refused(world, fix, "backup", "--list")
    refused(world, fix, *DRY_RUN, "latest")
    world.in_node(NODE, fix)
    expect(_ranges(life) == ranges, "the copy has the same ranges")

    copy = life.shipped.home / life.name        # Version 0.1 has only the logs and base backups.
    shutil.rmtree(copy / "log/.checksums")
    for name in ("scanned.json", "verified.json"):
        (copy / name).unlink(missing_ok=True)
    older = _expect_exact(life, 2)
    expect(all(one["to_ms"] <= known["to_ms"] for one, known in zip(older, ranges)), f"{older} is within {ranges}")
    _expect_rows(life, _time(older[0]["to_ms"]), 2)
    _expect_rows(life, "latest", 1)

    if instance is ORDERS:
        shutil.rmtree(max((copy / "base").iterdir()))
        report, = life.holdfast(*DRY_RUN, "latest")["instances"]
        expect([one["code"] for one in report["warnings"]] == ["newer-log"], f"the newest log is unusable: {report}")


def test_ranges_of_a_copy_postgresql(world):
    _copy(world, LEFT)


def test_ranges_of_a_copy_mariadb(world):
    _copy(world, ORDERS)


def test_ranges_of_a_plain_copy_postgresql(world):
    _copy(world, LEFT, "none")


def test_ranges_of_a_plain_copy_mariadb(world):
    _copy(world, ORDERS, "none")


def test_ranges_around_a_tablespace(world):
    life = _start(world, LEFT)
    owner = world.cluster.owner("left")
    create = "CREATE TABLESPACE space LOCATION '/srv/left/space'"
    world.in_node(owner, "install -d -o postgres /srv/left/space")
    for statement in ("INSERT INTO steps VALUES (0, 1)", create, "INSERT INTO steps VALUES (0, 2)"):
        life.sql(statement)
    life.holdfast("backup")
    life.sql("DROP TABLESPACE space")
    life.holdfast("backup")
    first, _ = _expect_exact(life, 2)
    _expect_rows(life, _time(first["to_ms"]), 1)

    for statement in (create, "DROP TABLESPACE space", "SELECT pg_switch_wal()"):
        life.sql(statement)
    life.holdfast("restart", "left")        # Runs the periodic check now.
    wait_until(lambda: len(_status_ranges(life)) == 3, SERVED_S, "a short-lived tablespace causes a base backup")
    expect(_status_ranges(life)[0] == first, "status has the listed ranges")
    _expect_rows(life, "latest", 2)


def test_ranges_across_an_upgrade(world):
    life = _start(world, LEFT)
    life.sql(f"DROP TABLE steps; {TABLE}")      # pg_upgrade cannot keep the OIDs of single-user mode.
    life.holdfast("upgrade", "left", "--to", "17", "--bindir", f"{NEW_VERSION}/bin", "--yes")
    first, _ = _expect_exact(life, 2)
    life.holdfast("upgrade", "left", "--rollback", "--yes")
    expect(_expect_exact(life, 3)[0] == first, "the rollback does not extend the first range")
