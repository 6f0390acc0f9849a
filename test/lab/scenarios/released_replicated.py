"""Release 0.2.0 is upgraded node by node while a replicated instance of each engine serves and archives its log.

No acknowledged row may be lost, including in a failover afterwards. The release's restore point must stay restorable.
Backups are compressed only after the last node is upgraded, and a restore reads files of both layouts.
"""

import json
import re
from pathlib import Path

from support import database, rolling
from support.marks import FOLDER, SETTINGS, TABLE, Instance, Shipped, Writers, attach, expect_consistent, mark
from support.replicated import DEADLINE_S, Replicated
from support.world import expect, wait_until

CLUSTER = "released-replicated"
RELEASE = "b3e842d8"
PREFIX = "/usr/local"
NODES = ("db1", "db2", "db3")
INSTANCES = (Instance("left", "postgresql", 1, "db1, db2, db3"), Instance("orders", "mariadb", 2, "db1, db2"))
DATA = {"postgresql": "/var/lib/postgresql/left", "mariadb": "/var/lib/mysql/orders"}
ALL_ROWS = "SELECT w, s FROM steps ORDER BY w, s"
QUERIES = ("--query", f"left:{ALL_ROWS}", "--query", f"orders/hf:{ALL_ROWS}")
REST_S = 0.05
HISTORY = re.compile(r"\d+\.|.{8}")     # of a log file's name: the server ID or the timeline


def _primaries(world, replicas=None, but=None):
    return {one.name: Replicated(world, name=one.name).wait_healthy(replicas, but) for one in INSTANCES}


def _create_instances(world):
    shipped = Shipped(world)
    shipped.instances = INSTANCES
    shipped.mount()
    database.unpack(world.node("db1"), DATA["postgresql"])
    for node in NODES:
        world.in_node(node, f"install -d -o mysql -g mysql /var/lib/mysql {DATA['mariadb']}")
    world.cluster.apply(f"{world.yaml}shipping: {{folder: {FOLDER}}}\ninstances:\n" + "".join(f"""  {one.name}:
    engine: {{type: {one.kind}, data: {DATA[one.kind]}, settings: {{{SETTINGS[one.kind]}}}}}
    storage: replicated
    address: {one.address}
    owners: {{possible: [{one.owners}]}}
    ship: folder
""" for one in INSTANCES), "db1", "--no-wait")
    node = _primaries(world)["orders"]
    database.sql(world.lab, INSTANCES[0].address, TABLE)
    world.in_node(node, ["mariadb", "--no-defaults", f"--socket=/run/holdfast/orders@{node}/mariadb.sock", "-e",
                         f"CREATE DATABASE hf; USE hf; {TABLE}; CREATE USER app; GRANT ALL ON hf.* TO app"])
    shipped.wait_based()
    return shipped


def _restored_rows(shipped, point):
    report = expect_consistent(shipped, point, *QUERIES)
    return {one["name"]: one["answers"][1]["rows"] for one in report["instances"]}


def _install(world, shipped, node, current):
    """The node is drained and still runs the release."""
    def based(one):
        manifests = sorted((shipped.home / one["name"]).glob("base/2*/holdfast.json"))
        return HISTORY.match(json.loads(manifests[-1].read_text())["file"])[0] == HISTORY.match(one["file"])[0]
    if node == NODES[-1]:
        point = wait_until(lambda: (done := world.cluster.attempt("db1", "mark", "during", "--json")).rc == 0 and done,
                           DEADLINE_S, "a cluster with both versions creates a restore point")
        wait_until(lambda: all(map(based, json.loads(point.out)["instances"])), DEADLINE_S,
                   "each primary has taken a base backup")
    compressed = list(shipped.home.rglob("*.zst*"))
    expect(not compressed, f"nothing is compressed while {node} runs the release: {compressed}")
    attach(world, node, current, PREFIX)


def _restore_both_layouts(shipped, writers):
    writers.wait_more()
    point = mark(shipped, writers, "mixed")
    for one in point.answer["instances"]:
        expect(shipped.log_file(one["name"], one["file"]).suffix == ".zst", f"{one['file']} is compressed")
    for one in expect_consistent(shipped, point)["instances"]:
        base = shipped.shared / Path(one["base"]).relative_to(FOLDER)
        expect(not list(base.glob("*.zst")), f"the restore begins with an uncompressed base backup: {base}")


def _fail_over(world, shipped, writers, node):
    world.lab.power_off(node)
    _primaries(world, 0, but=node)
    writers.wait_more()
    world.lab.power_on(node)
    shipped.mount(node)
    world.cluster.wait_members(len(NODES))
    _primaries(world)


def test_release_with_replicated_storage_is_upgraded(world):
    released, current = rolling.release(RELEASE), world.lab.config()["install"]
    for node in NODES:
        attach(world, node, released, PREFIX)
    world.form_cluster()
    shipped = _create_instances(world)
    with Writers(world.lab, INSTANCES, 2, REST_S) as writers:
        writers.wait_more()
        before = mark(shipped, writers, "before")
        rows = _restored_rows(shipped, before)
        for node in NODES:
            rolling.expect_runs(world, node, released)
            rolling.turn(world, node, lambda name: _install(world, shipped, name, current))
            rolling.expect_runs(world, node, current)
            _primaries(world)
            writers.wait_more()
        wait_until(lambda: rolling.uses_newest_format(world), DEADLINE_S, "the cluster uses the newest state format")
        _restore_both_layouts(shipped, writers)
        for node in sorted(set(_primaries(world).values())):
            _fail_over(world, shipped, writers, node)
        shipped.wait_based()
        after = mark(shipped, writers, "after")
    writers.expect_none_lost()
    expect(not shipped.warnings("backup-damaged"), "the backups of the release pass verification")
    expect(all(rows.values()) and _restored_rows(shipped, before) == rows, "both versions restore the same rows")
    expect_consistent(shipped, after)
