"""The procedures of docs/how-to/restore.md, with the page's own commands."""

import json

from differential.pair import Pair
from support import database, manual, transcript
from support.marks import LEFT, ORDERS, REFUSED, SERVED_S, SUMS
from support.world import expect, wait_until

CLUSTER = "native"
NODE, NEW_LUN = "db1", 5
COUNT = "\\c shop\nSELECT count(*) FROM orders"


def _section(pair, heading, names=None):
    return manual.commands("restore.md", heading, {
        "msgbox": pair.name, "/prod/": "/demo/", "/usr/lib/postgresql/15/bin": database.BIN,
        "/dev/disk/by-id/wwn-...0001": pair.lab.device(pair.instance.disk), **(names or {})})


def _type(pair, *commands):
    for command in commands:
        output = pair.world.in_node(pair.instance.owners[:3], command.text, timeout=SERVED_S).out
        expect(transcript.fits(command.output or ["..."], output.splitlines()), f"{command.text} prints: {output}")


def _replace_files(pair, *commands):
    offline, mount, umount, online = _section(pair, "Replace files on the disk")[:4]
    _type(pair, offline)
    find = "pgrep -af 'holdfast-ship (look|tidy|backlog)$'"
    jobs = pair.world.in_node(pair.instance.owners[:3], find, check=False).out
    expect(not jobs, f"no backup job is left to read the disk that the administrator mounts: {jobs}")
    _type(pair, mount)
    pair.must("offline", pair.replica["name"], "--yes")
    _type(pair, *commands, umount, online)


def _expect_rows(pair, count, point):
    """The instance has the data, and both replication and archiving work again."""
    expect(pair.sql(COUNT) == [[count]], f"the table has {count} rows")
    pair.rebuild()
    pair.archive.wait_based()
    pair.must("mark", point)
    report = pair.archive.restore(point, "--query", f"{pair.name}/shop:SELECT count(*) FROM orders")
    expect(report["instances"][0]["answers"][1]["rows"] == [[count]], f"a new restore point has {count} rows")


def test_restore_guide(world):
    pair = Pair(world, LEFT)
    pair.archive.wait_based()
    expect(pair.sql("SELECT failed_count FROM pg_stat_archiver") == [["0"]], "a new archive starts without failures")
    pair.sql("CREATE DATABASE shop;\n\\c shop\nCREATE TABLE orders AS SELECT generate_series(1, 1000) AS id")
    pair.must("mark", "before-cleanup")
    (time,), = pair.sql("\\c shop\nINSERT INTO orders VALUES (1001); DO 'BEGIN PERFORM pg_sleep(0.01); END';"
                        "SELECT now(); DELETE FROM orders WHERE id > 7")
    _type(pair, *_section(pair, "Restore to a scratch directory"))
    world.cluster.run(NODE, "restore", "--to", time, "--into", "/srv/spare/pitr", timeout=SERVED_S)

    rename, copy = _section(pair, "Restore manually on shared disks")[:2]
    _replace_files(pair, rename, manual.Command(copy.text.replace("/try/", "/pitr/"), []))
    _expect_rows(pair, "1001", "restored")
    _replace_files(pair, manual.Command(f"cd /srv/{pair.name}; mv data data.restored; mv data.old data", []))
    _expect_rows(pair, "7", "undone")

    offline, restore = _section(pair, "Restore to a new LUN", {"latest --in-place": "before-cleanup --in-place --yes"})
    _type(pair, offline)
    pair.must("offline", pair.replica["name"], "--yes")
    device = world.lab.device(NEW_LUN)
    world.in_node(NODE, f"mkfs.ext4 -qF {device}")
    world.cluster.apply(pair.yaml.replace(world.lab.device(LEFT.disk), device))
    _type(pair, restore)
    _expect_rows(pair, "1000", "new-lun")
    timelines = sorted(int(path.name[:8]) for path in (pair.archive.home / pair.name).glob("log/*.history.*"))
    expect(timelines == [2, 3], f"each restore has archived a timeline of its own: {timelines}")


def _remove_fingerprint(pair, point, age_ms):
    """Gives a restore point the format of version 0.1.0."""
    path = pair.archive.home / f"holdfast.marks/{point}.json"
    stored = json.loads(path.read_text())
    del stored["instances"][pair.name]["fingerprint"]
    path.write_text(json.dumps({**stored, "time_ms": stored["time_ms"] - age_ms}))


def test_mariadb_archive_survives_restores(world):
    """After a restore and after a reverted snapshot, old and new restore points have their own data."""
    pair = Pair(world, ORDERS)
    points = {}

    def commit_and_mark(step):
        pair.sql(f"INSERT INTO steps VALUES (0, {step})")
        points[f"point{step}"] = pair.sql(SUMS)
        wait_until(lambda: pair.holdfast("mark", f"point{step}").rc == 0, SERVED_S,
                   "a base backup covers the current data")

    commit_and_mark(1)
    commit_and_mark(2)
    world.cluster.run("db2", "restore", "--to", "point1", "--into", "/srv/spare/try")
    rename, copy = _section(pair, "Restore manually on shared disks")[:2]
    _replace_files(pair, rename, copy)
    expect(pair.sql(SUMS) == points["point1"], "the instance has the restored data")
    expect(pair.archive.warnings("data-older"), "status says that the data is older")
    commit_and_mark(3)
    _replace_files(pair, manual.Command("cd /srv/orders; rm -r data.old; cp -a data snapshot", []))
    commit_and_mark(4)
    revert = manual.Command("cd /srv/orders; rm -r data; cp -a snapshot data", [])
    _replace_files(pair, revert)
    commit_and_mark(5)
    for name, rows in points.items():
        found = pair.archive.restore(name)["instances"][0]["answers"][0]["rows"]
        expect(found == rows, f"{name} restores {rows}: {found}")

    # With the archive renamed, nothing shows the server that it reuses the file name of point4.
    pair.must("offline", pair.name)
    (pair.archive.home / pair.name).rename(pair.archive.shared / "renamed")
    expect(pair.archive.listed("point4", pair.name)["missing"], "the files are listed as missing")
    _replace_files(pair, revert)
    pair.archive.wait_based()
    commit_and_mark(6)
    expect(not pair.archive.listed("point4", pair.name)["restorable"], "point4 is not listed as restorable")
    done = pair.holdfast("restore", "--to", "point4", "--into", "/srv/spare/other")
    expect(done.rc == REFUSED, f"point4 is not restored from the other log: {done}")

    _remove_fingerprint(pair, "point4", 3_600_000)
    done = pair.holdfast("restore", "--to", "point4", "--into", "/srv/spare/other")
    expect(done.rc == REFUSED and not pair.archive.listed("point4", pair.name)["missing"],
           f"a base backup from after the restore point reveals the other log: {done}")
    _remove_fingerprint(pair, "point6", 0)
    warning, = pair.archive.restore("point6")["instances"][0]["warnings"]
    expect(warning["code"] == "log-unverified", f"an old restore point is restored with a warning: {warning}")


def test_mariadb_point_in_time_guide(world):
    pair = Pair(world, ORDERS)
    pair.wait_base_backup()
    (time,), = pair.sql("INSERT INTO steps VALUES (0, 1); DO SLEEP(1); SELECT NOW(); DROP TABLE steps")
    found = pair.archive.restore(time)["instances"][0]["answers"][0]["rows"]
    expect(found == [["0", "1", "1"]], f"the table is restored without any restore point: {found}")
