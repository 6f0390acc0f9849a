"""Log shipping, marks and restores, on native nodes: PostgreSQL on two nodes, and MariaDB."""

import json
import re
from concurrent.futures import ThreadPoolExecutor

from support import database
from support.marks import (CHECK_FAILED, FOLDER, LEFT, ORDERS, REFUSED, RIGHT, SERVED_S, Shipped, Writers,
                           expect_consistent, mark, refused)
from support.world import expect, wait_until

CLUSTER = "native"
SHIPPING = f"shipping: {{folder: {FOLDER}}}"
REST_S = 0.02
LOG_FILE = re.compile(r"\b([0-9A-F]{24}|\d+\.\d{6})\b")        # a WAL segment or a binary log
STARTED = "SELECT pg_postmaster_start_time()"


def _not_mounted(world, shipped):
    wait_until(lambda: sum(FOLDER in text for text in shipped.warnings("shipping-fails")) == 3, SERVED_S,
               "status says that the folder is not mounted")
    refused(world, FOLDER, "validate", "--only", "storage.shipping", code=CHECK_FAILED)
    expect(not world.in_node("db2", f"ls -A {FOLDER}").out, "nothing was written below the mount point")


def _refusals(world, shipped, last):
    restore = ("restore", "--to", last.name, "--into")
    refused(world, "Before.Upgrade-1", "mark", "Before.Upgrade-1")
    refused(world, "lefft", "mark", "x", "--only", "lefft")
    refused(world, "nowhere", "restore", "--to", "nowhere", "--into", "/srv/spare/x")
    refused(world, "/etc", *restore, "/etc")
    world.in_node("db3", "mkdir -p /srv/left")
    refused(world, "/srv/left/x", *restore, "/srv/left/x")
    world.in_node("db3", "mkdir /srv/spare/small && mount -t tmpfs -o size=8m none /srv/spare/small")
    refused(world, "/srv/spare/small", *restore, "/srv/spare/small")
    written = world.in_node("db3", "ls -d /etc/left /srv/left/x /srv/spare/x /srv/spare/small/*", check=False).out
    expect(not written, f"a refused restore writes nothing: {written}")
    world.in_node("db3", "umount /srv/spare/small")
    for one in last.answer["instances"]:
        file = shipped.log_file(one["name"], one["file"])
        file.rename(shipped.shared / "aside")
        refused(world, one["file"], *restore, "/srv/spare/x")
        expect(shipped.listed(last.name, one["name"])["shipped"] is False, "marks reports the missing file")
        expect(f"{one['name']}: " in world.cluster.run("db3", "marks"), "the table names the instance")
        (shipped.shared / "aside").rename(file)


def _power_cut_amid_a_mark(world, shipped, writers):
    """A server of db2 is stopped first, so that the mark is sure to wait for it."""
    world.in_node("db2", "kill -STOP $(cat /run/holdfast/orders/mariadb.pid)")
    with ThreadPoolExecutor() as beside:
        asked = beside.submit(world.cluster.attempt, "db3", "mark", "amid", timeout=SERVED_S)
        wait_until(lambda: world.in_node("db1", ["pgrep", "-f", "holdfast-ship part"], check=False).rc == 0, SERVED_S,
                   "the mark has begun")
        world.lab.power_off("db2")
        expect(asked.result().rc == REFUSED, f"no mark: {asked.result()}")
    for one in (RIGHT, ORDERS):
        world.cluster.wait_online(one.name, "db3", SERVED_S)
    writers.wait_more()
    expect([m["name"] for m in world.cluster.ask("db1", "marks")["marks"]] == ["Before.Upgrade-1"], "none is listed")


def _without_a_cluster(world, shipped, made):
    """From the file, without a daemon; the server stays, on the port that was asked for."""
    world.node("db3").put(shipped.yaml(SHIPPING), "/root/cluster.yaml")
    alone = "HOLDFAST_SOCKET=/run/nobody holdfast"
    listed = world.in_node("db3", f"{alone} marks {made.name} --file /root/cluster.yaml").out
    print(listed, flush=True)
    expect("recovery_target_lsn" in listed and "mariadb-binlog" in listed and "in-doubt" in listed, "lines by hand")
    restore = f"{alone} restore --to {made.name} --file /root/cluster.yaml --only left --query 'SHOW archive_mode'"
    text = world.in_node("db3", f"{restore} --into /srv/spare/text", timeout=SERVED_S).out
    expect({"off", "in-doubt"} <= set(text.split()), f"the text has the result and the prepared transaction: {text}")
    report = world.in_node("db3", f"{restore} --into /srv/spare/kept --port 6500 --json", timeout=SERVED_S).out
    left, = json.loads(report)["instances"]
    expect((left["answers"][0]["rows"], left["prepared"], left["port"]) == ([["off"]], ["in-doubt"], 6500), left)
    world.in_node("db3", [f"{database.BIN}/pg_isready", "-h", "127.0.0.1", "-p", "6500"])
    world.in_node("db3", ["kill", str(left["pid"])])


def test_marks_folder(world):
    shipped = Shipped(world, LEFT, RIGHT, ORDERS)
    shipped.start(SHIPPING)
    _not_mounted(world, shipped)
    started = database.sql(world.lab, LEFT.address, STARTED)
    world.in_node("db1", "install -d -o postgres -g postgres /srv/left/space")
    for statement in ("CREATE TABLESPACE apart LOCATION '/srv/left/space'", "ALTER TABLE steps SET TABLESPACE apart"):
        database.sql(world.lab, LEFT.address, statement)
    shipped.mount()
    world.cluster.run("db3", "validate", "--only", "storage.shipping")
    shipped.wait_based()
    with Writers(world.lab, shipped.instances, 3, REST_S) as writers:
        writers.wait_more()
        database.sql(world.lab, LEFT.address, "BEGIN; CREATE TABLE t (); PREPARE TRANSACTION 'in-doubt'")
        first = mark(shipped, writers, "Before.Upgrade-1")
        _power_cut_amid_a_mark(world, shipped, writers)
        second = mark(shipped, writers, "after", node="db1")
    idle = mark(shipped, writers, "idle", "--only", "left,right,orders")
    wait_until(lambda: (shipped.shipping().get("mark") or {}).get("name") == "idle", SERVED_S,
               "status has the newest mark")
    expect("idle" in world.cluster.run("db1", "status"), "the text of status names the newest mark")
    for made in (first, second, idle):
        expect_consistent(shipped, made)
    expect(database.sql(world.lab, LEFT.address, STARTED) == started, "no freeze was taken for a failure")
    _refusals(world, shipped, second)
    _without_a_cluster(world, shipped, first)


def test_marks_schedule(world):
    """By plain commands. Marks and drills come by themselves, old ones go; a store that loses files is found out."""
    shipped = Shipped(world, LEFT, ORDERS)
    shipped.mount()
    store = shipped.shared / "store"
    store.mkdir()
    store.chmod(0o1777)
    top = (f"shipping:\n  folder: {FOLDER}\n  keep: 10s\n  base_every: 10s\n"
           f"  archive: test ! -e {FOLDER}/store/%i-%f && cp %p {FOLDER}/store/%i-%f\n"
           f"  fetch: cp {FOLDER}/store/%i-%f %p\n"
           "marks: {every: 5s, drill: 10s, scratch: /srv/spare}")
    shipped.start(top, "commands")
    shipped.wait_based()
    oldest = min((shipped.home / "left/base").glob("2*"))

    def passed(node):
        drill = (world.cluster.status(node) or {}).get("shipping", {}).get("drill") or {}
        return drill.get("time_ms") and not drill["fault"] and drill["mark"]
    first = wait_until(lambda: passed("db1"), SERVED_S, "a drill passes")
    wait_until(lambda: (name := passed("db2")) and name in world.cluster.run("db2", "status"), SERVED_S,
               "every node's status has it")
    wait_until(lambda: all(one["tested_ms"] for one in shipped.shipping()["instances"]), SERVED_S,
               "each instance's backups count as tested")
    world.cluster.apply(shipped.yaml(top.replace("fetch: cp ", "fetch: cp /lost"), "commands"))
    wait_until(lambda: any(LOG_FILE.search(text) for text in shipped.warnings("drill-failed")), SERVED_S,
               "a drill fails, and names the file that it could not fetch")
    wait_until(lambda: not oldest.exists() and not (shipped.home / f"holdfast.marks/{first}.json").exists(), SERVED_S,
               "what is too old is removed")
    store.chmod(0o755)
    wait_until(lambda: sum("Permission denied" in text for text in shipped.warnings("shipping-fails")) == 2, SERVED_S,
               "status has the words of a command that fails")


PGBACKREST = f"""[global]
repo1-path={FOLDER}/repo
log-level-file=off
compress-type=none
start-fast=y
[left]
pg1-path=/srv/left/data
pg1-socket-path=/run/holdfast/left
"""
BY_PGBACKREST = f"""shipping:
  folder: {FOLDER}
  archive: pgbackrest --stanza=%i archive-push %p
  fetch: pgbackrest --stanza=%i --pg1-path=$PWD archive-get %f %p
  unpack: pgbackrest --stanza=%i --pg1-path=%d --type=lsn --target=%l restore"""


def back_up_with_pgbackrest(world):
    for node in world.lab.nodes:
        node.put(PGBACKREST, "/etc/pgbackrest.conf", 0o644)
    world.in_node("db1", f"install -d -o postgres -g postgres {FOLDER}/repo")
    for verb in ("stanza-create", "backup"):
        world.in_node("db1", f"cd /; runuser -u postgres -- pgbackrest --stanza=left {verb}", timeout=SERVED_S)


def test_marks_pgbackrest(world):
    shipped = Shipped(world, LEFT)
    shipped.mount()
    shipped.start(BY_PGBACKREST, "commands")
    back_up_with_pgbackrest(world)
    with Writers(world.lab, shipped.instances, 1, REST_S) as writers:
        writers.wait_more()
        made = mark(shipped, writers, "stored")
        writers.wait_more()
    expect_consistent(shipped, made)
    expect(not (shipped.home / "left/base").exists(), "Holdfast has taken no base backup of its own")


BARMAN = f"""[barman]
barman_user = postgres
barman_home = {FOLDER}/barman
log_file = {FOLDER}/barman/log
[left]
description = left
conninfo = host=/run/holdfast/left user=postgres
backup_method = postgres
archiver = on
"""
# The nodes have no ssh: what Barman's commands would run on its host runs on the node.
SSH = '#!/bin/sh\nwhile [ "${1#*@}" = "$1" ]; do shift; done; shift; exec sh -c "$*"\n'
BY_BARMAN = f"""shipping:
  folder: {FOLDER}
  archive: PATH={FOLDER}:$PATH barman-wal-archive backup1 %i %p
  fetch: PATH={FOLDER}:$PATH barman-wal-restore backup1 %i %f %p"""


def test_marks_barman(world):
    shipped = Shipped(world, LEFT)
    shipped.mount()
    for node in world.lab.nodes:
        node.put(BARMAN, "/etc/barman.conf", 0o644)
    (shipped.shared / "ssh").write_text(SSH)
    (shipped.shared / "ssh").chmod(0o755)
    world.in_node("db1", f"install -d -o postgres -g postgres {FOLDER}/barman")
    shipped.start(BY_BARMAN, "commands")
    shipped.wait_based()
    with Writers(world.lab, shipped.instances, 1, REST_S) as writers:
        writers.wait_more()
        made = mark(shipped, writers, "stored")
        writers.wait_more()
    expect_consistent(shipped, made)


def test_marks_timelines(world):
    """A move, at which the server begins a new timeline as a promoted copy does. An older base backup serves it,
    until retention takes that."""
    shipped = Shipped(world, LEFT)
    shipped.mount()
    shipped.start(SHIPPING)
    shipped.wait_based()
    bases = shipped.home / "left/base"
    oldest = min(bases.glob("2*"))
    with Writers(world.lab, shipped.instances, 1, REST_S) as writers:
        writers.wait_more()
        before = mark(shipped, writers, "before")
        database.sql(world.lab, LEFT.address, "ALTER SYSTEM SET restore_command = 'false'")
        world.in_node("db1", "runuser -u postgres touch /srv/left/data/recovery.signal")
        world.cluster.run("db1", "move", "left", "db3", timeout=SERVED_S)
        writers.wait_more()
        after = mark(shipped, writers, "after")
        writers.wait_more()
    expect(after.answer["instances"][0]["file"].startswith("00000002"), f"a new timeline: {after.answer}")
    wait_until(lambda: max(bases.glob("2*")) != oldest, SERVED_S, "it gets a base backup of its own")
    max(bases.glob("2*")).rename(shipped.shared / "aside")
    for made in (before, after):
        expect(expect_consistent(shipped, made)["instances"][0]["base"].endswith(oldest.name), "from the old one")

    world.cluster.apply(shipped.yaml(f"shipping: {{folder: {FOLDER}, keep: 10s, base_every: 10s}}"))
    wait_until(lambda: [m["name"] for m in world.cluster.ask("db1", "marks")["marks"]] == ["after"], SERVED_S,
               "the newest mark alone is left")
    wait_until(lambda: max(bases.glob("2*")) != oldest, SERVED_S, "a base backup that the next mark can begin with")
    newest = mark(shipped, writers, "newest")
    wait_until(lambda: not oldest.exists() and not shipped.log_file("left", before.answer["instances"][0]["file"]),
               SERVED_S, "base backup and log that no mark needs are removed")
    expect_consistent(shipped, newest)
