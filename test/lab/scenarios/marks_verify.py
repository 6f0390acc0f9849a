"""Damaged backups are detected and replaced, and retention keeps what is still needed."""

import itertools
import json
import os
import shutil
from concurrent.futures import ThreadPoolExecutor

from support.marks import FOLDER, LEFT, ORDERS, SERVED_S, Shipped, Writers, expect_consistent, mark, refused
from support.world import expect, wait_until

CLUSTER = "native"
REST_S = 0.05
YEAR_MS = 365 * 86400 * 1000
SHORT = "keep: 10s, base_every: 10s"
HOURS = itertools.count(100)


def _start(world, *instances, compression="zstd"):
    shipped = Shipped(world, *instances)
    shipped.mount()
    shipped.compression = compression
    shipped.start(f"shipping: {{folder: {FOLDER}, compression: {compression}}}")
    shipped.wait_based()
    return shipped


def _configure(shipped, settings):
    shipping = f"shipping: {{folder: {FOLDER}, compression: {shipped.compression}, {settings}}}"
    shipped.cluster.apply(shipped.yaml(shipping))


def _status(shipped, name):
    return next((one for one in shipped.shipping().get("instances", []) if one["name"] == name), {})


def _maintain_until(shipped, condition, what):
    """Maintenance runs every 5 minutes, and after each change of the configuration."""
    def maintained():
        _configure(shipped, f"keep: {next(HOURS)}h")
        wait_until(lambda: all(_status(shipped, one.name).get("bases") for one in shipped.instances), SERVED_S,
                   "maintenance has run")
        return condition()
    wait_until(maintained, SERVED_S, what)


def _mark(shipped, writers, name):
    writers.wait_more()
    return mark(shipped, writers, name)


def _bases(shipped, name="left"):
    return sorted((shipped.home / name / "base").glob("2*"))


def _log(shipped, point, name):
    return shipped.log_file(name, shipped.listed(point.name, name)["file"])


def _in_node(shipped, path):
    return f"{FOLDER}/{path.relative_to(shipped.shared)}"


def _flip(path, offset):
    with path.open("r+b") as file:
        os.pwrite(file.fileno(), bytes([os.pread(file.fileno(), 1, offset)[0] ^ 1]), offset)


def _expect_restore_refused(shipped, point, name, path):
    refused(shipped.world, _in_node(shipped, path), "restore", "--to", point.name, "--only", name, "--into",
            "/srv/spare/refused")


def _expect_reported(shipped, name, *paths):
    def reported():
        files = {one["file"] for one in _status(shipped, name).get("damaged") or ()}
        return (files >= {_in_node(shipped, path) for path in paths} and
                any(file in text for file in files for text in shipped.warnings("backup-damaged")))
    _maintain_until(shipped, reported, f"status names {paths}")


def _expect_listed(shipped, point, name, path):
    listed = shipped.listed(point.name, name)
    expect((listed["restorable"], listed["damaged"]) == (False, _in_node(shipped, path)), listed)


def _wait_bases(shipped, count):
    wait_until(lambda: all(len(_bases(shipped, one.name)) == count for one in shipped.instances), SERVED_S,
               f"each instance has {count} base backups")


def _damage_logs(shipped, point):
    logs = {one.name: _log(shipped, point, one.name) for one in shipped.instances}
    for name, path in logs.items():
        intact = path.read_bytes()
        for size in (200, 0):
            os.truncate(path, size)
            refused(shipped.world, _in_node(shipped, path), "mark", "refused", "--only", name)
            _expect_listed(shipped, point, name, path)
        path.write_bytes(intact)
        _flip(path, 300)
        _expect_restore_refused(shipped, point, name, path)
    for name, path in logs.items():
        _expect_reported(shipped, name, path)
        _expect_listed(shipped, point, name, path)
    return logs.values()


def _damage_bases(shipped, point):
    left, orders = ("base.tar", "hf/steps.ibd") if shipped.compression == "none" else ("base.tar.zst", "base.xb.zst")
    files = {"left": _bases(shipped)[-1] / left, "orders": _bases(shipped, "orders")[-1] / orders}
    files["left"].unlink()
    _flip(files["orders"], 20000)
    for name, path in files.items():
        _expect_reported(shipped, name, path)
        expect(shipped.listed(point.name, name)["restorable"] is False, "the older base backup has a damaged log")


def _detect_damage(world, compression):
    shipped = _start(world, LEFT, ORDERS, compression=compression)
    with Writers(world.lab, shipped.instances, 1, REST_S) as writers:
        early = _mark(shipped, writers, "early")
        logs = _damage_logs(shipped, _mark(shipped, writers, "first"))
        expect(all(shipped.listed(early.name, one.name)["restorable"] for one in shipped.instances),
               "a restore point from before the damage stays restorable")
        _wait_bases(shipped, 2)
        second = _mark(shipped, writers, "second")
        _damage_bases(shipped, second)
        _wait_bases(shipped, 3)
        third = _mark(shipped, writers, "third")
    expect_consistent(shipped, third)
    for path in logs:
        _flip(path, 300)
    _maintain_until(shipped, lambda: all(shipped.listed("second", one.name)["restorable"] for one in shipped.instances),
                    "repaired files count again")
    expect_consistent(shipped, second)      # from the oldest base backup


def test_marks_damage_is_detected(world):
    _detect_damage(world, "zstd")


def test_marks_damage_is_detected_in_plain_files(world):
    _detect_damage(world, "none")


def test_marks_without_checksums_are_verified(world):
    """Version 0.1 stored no checksums, so only the engine's tools can find the damage."""
    shipped = _start(world, LEFT, compression="none")
    with Writers(world.lab, shipped.instances, 1, REST_S) as writers:
        _mark(shipped, writers, "early")
        point = _mark(shipped, writers, "old")
    log, base = _log(shipped, point, "left"), _bases(shipped)[0] / "base.tar"
    world.cluster.run("db1", "offline", "left", "--yes")
    world.cluster.wait_phase("left", "offline")
    shutil.rmtree(log.parent / ".checksums", ignore_errors=True)
    for path in (base.parent / ".checksums.json", shipped.home / "left/verified.json"):
        path.unlink(missing_ok=True)
    _flip(base, base.read_bytes().index(b"# PostgreSQL Client Authentication") + 2)
    _expect_restore_refused(shipped, point, "left", base)
    os.truncate(base, base.stat().st_size // 2)
    _flip(log, int(point.answer["instances"][0]["at"].split("/")[1], 16) % log.stat().st_size + 20)    # a record's CRC
    world.cluster.run("db1", "online", "left")
    _expect_reported(shipped, "left", log, base)
    _expect_listed(shipped, point, "left", log)
    _wait_bases(shipped, 2)


def _shift_dates(shipped, by_ms):
    """Equivalent to setting the clock the other way; native nodes share the clock of the host."""
    for path in shipped.home.rglob("*.json"):
        stored = json.loads(path.read_text())
        if "time_ms" in stored:
            path.write_text(json.dumps({**stored, "time_ms": stored["time_ms"] + by_ms}))


def test_marks_survive_a_wrong_clock(world):
    shipped = _start(world, LEFT)
    with Writers(world.lab, shipped.instances, 1, REST_S) as writers:
        points = [_mark(shipped, writers, name) for name in ("first", "second")]
    _shift_dates(shipped, -YEAR_MS)
    _maintain_until(shipped, lambda: _status(shipped, "left").get("bases") == 2, "a base backup is due")
    expect(world.cluster.ask("db1", "marks")["total"] == 2, "no restore point has expired")
    wait_until(lambda: any("retention.json" in text for text in shipped.warnings("backup-fails")), SERVED_S,
               "status warns about the clock")
    _shift_dates(shipped, YEAR_MS)
    _maintain_until(shipped, lambda: _status(shipped, "left").get("bases") == 3,
                    "a base backup that is dated in the future does not prevent new ones")
    expect_consistent(shipped, points[0])


def _wait_two_more_bases(shipped):
    for _ in range(2):
        newest = _bases(shipped)[-1]
        wait_until(lambda: _bases(shipped)[-1] > newest, SERVED_S, "another base backup")


def test_marks_retention_keeps_needed_backups(world):
    """First as the last restorable point, then because a restore is using it."""
    shipped = _start(world, LEFT)
    oldest = _bases(shipped)[0]
    with Writers(world.lab, shipped.instances, 1, REST_S) as writers:
        _mark(shipped, writers, "good")
        os.truncate(_log(shipped, _mark(shipped, writers, "damaged"), "left"), 0)
    _configure(shipped, SHORT)
    _wait_two_more_bases(shipped)
    expect(world.cluster.ask("db1", "marks")["total"] == 2, "the last restorable point is kept")
    hold = shipped.shared / "hold"
    hold.touch()
    wait = f"DO $$BEGIN WHILE (pg_stat_file('{FOLDER}/hold', true)).size = 0 LOOP PERFORM pg_sleep(1); END LOOP; END$$"
    with ThreadPoolExecutor() as pool:
        try:
            restore = pool.submit(shipped.restore, "good", "--query", wait)
            wait_until(lambda: world.in_node("db3", "ls /srv/spare").out, SERVED_S, "the restore has started")
            mark(shipped, writers, "new")
            wait_until(lambda: world.cluster.ask("db1", "marks")["total"] == 1, SERVED_S, "the old points expire")
            _wait_two_more_bases(shipped)
            expect(not restore.done(), "the restore is still running")
            expect(oldest.exists(), "its base backup is kept")
        finally:
            hold.unlink()
        restore.result()
    wait_until(lambda: not oldest.exists() and not shipped.warnings("backup-damaged"), SERVED_S,
               "retention resumes, and the warning ends with the damaged file")
