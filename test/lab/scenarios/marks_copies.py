"""Shipping and marks go on under the source's name when its copy is promoted: PostgreSQL and MariaDB."""

from support import database
from support.arrays import LOGIN, RULE
from support.marks import (BAD_FILE, FOLDER, LEFT, ORDERS, SERVED_S, SETTINGS, Shipped, Writers, expect_consistent,
                           mark, refused)
from support.world import expect, wait_until

CLUSTER = "native"
REST_S = 0.05
SAVED_CONFIGURATION = ("cluster.yaml", "holdfast.config")
COPIES = {LEFT: (2, "db2"), ORDERS: (4, "db1")}     # disk and node
GRANTS = "SELECT, SHOW VIEW, TRIGGER, EVENT, BINLOG MONITOR, REPLICATION SLAVE"


def place_of_copy(instance):
    """By name, so that `orders` can also be MySQL. None if the instance has no replica."""
    return next((place for one, place in COPIES.items() if one.name == instance.name), None)


def configuration(world, shipped, more="", top=f"shipping: {{folder: {FOLDER}}}", ship="folder"):
    text = shipped.yaml(top, ship)
    # One that is only preferred is not safe once it is half a second late, and is not promoted then.
    text = text.replace("    ship:", f"    copies: {{credentials: {LOGIN}, required: 1, patience: 2s}}\n    ship:")
    return text + "".join(f"""  {one.name}-copy:
    engine: {{type: {one.kind}, data: /srv/{one.name}-copy/data, follows: {one.name},
             settings: {{{SETTINGS[one.kind]}}}}}
    disks: [{{device: {world.lab.device(disk)}, mount: /srv/{one.name}-copy}}]
    address: 10.77.0.{120 + disk}
    owners: {{preferred: [{node}]}}
{more}""" for one in filter(place_of_copy, shipped.instances) for disk, node in [place_of_copy(one)])


def prepare(world, shipped):
    """The login of copies, in data that no server has yet."""
    for node in world.lab.nodes:
        node.put("copier\nsecret\n", LOGIN, 0o600)
    for disk, node in COPIES.values():
        world.node(node).run(["mkfs.ext4", "-q", "-F", world.lab.device(disk)], check=True)
    if LEFT in shipped.instances:
        world.node("db1").run(f"""set -e; cd /; mount {world.lab.device(LEFT.disk)} /srv/left
echo '{RULE}' >> /srv/left/data/pg_hba.conf
echo "CREATE ROLE copier REPLICATION LOGIN PASSWORD 'secret'" |
  runuser -u postgres -- {database.BIN}/postgres --single -D /srv/left/data postgres
umount /srv/left""", timeout=SERVED_S, check=True)
    if ORDERS not in shipped.instances:
        return
    world.node("db2").run(f"""set -e; mount {world.lab.device(ORDERS.disk)} /srv/orders
printf '%s\\n' 'FLUSH PRIVILEGES;' "CREATE USER copier IDENTIFIED BY 'secret';" 'GRANT {GRANTS} ON *.* TO copier;' |
  runuser -u mysql -- mariadbd --no-defaults --datadir=/srv/orders/data --innodb-log-file-size=8M --bootstrap
umount /srv/orders""", timeout=SERVED_S, check=True)


def _copy(world, name):
    """As the node has it that gets the commands."""
    return (world.cluster.instance(name, "db3") or {}).get("copy") or {}


def wait_safe(world, suffix, instances=COPIES):
    for one in instances:
        wait_until(lambda: _copy(world, one.name + suffix).get("safe"), SERVED_S, f"{one.name}{suffix} is a safe copy")
        world.cluster.wait_phase(one.name + suffix, "online", deadline_s=SERVED_S, node="db3")


def swap(world, instances=COPIES):
    for one in instances:
        world.cluster.run("db3", "promote", f"{one.name}-copy", timeout=SERVED_S)
    wait_safe(world, "", instances)


def _lose_their_disks(world):
    for disk, _ in COPIES.values():
        world.lab.destroy(disk)
    for one in COPIES:
        wait_until(lambda: _copy(world, one.name).get("role") == "primary", SERVED_S, f"{one.name} is promoted")


def promote(world, shipped, how):
    before = {one["name"]: one["base_ms"] for one in shipped.shipping()["instances"]}
    how(world)

    def based():
        found = {one["name"]: one["base_ms"] for one in shipped.shipping().get("instances", []) if not one["fault"]}
        return all((found.get(name) or 0) > then for name, then in before.items())
    wait_until(based, SERVED_S, "each ships, and has a base backup from after the promotion")


def start(world, shipped):
    world.cluster.apply(configuration(world, shipped))
    wait_safe(world, "-copy")
    shipped.wait_based()


def test_marks_across_promotions(world):
    shipped = Shipped(world, *COPIES)
    shipped.mount()
    prepare(world, shipped)
    refused(world, "ship", "apply", "-", "--yes", code=BAD_FILE,
            stdin=configuration(world, shipped, "    ship: folder\n"))
    start(world, shipped)
    refused(world, "left-copy", "mark", "x", "--only", "left-copy")
    made = []
    with Writers(world.lab, shipped.instances, 2, REST_S) as writers:
        for name, how in (("before", None), ("swapped", swap), ("lost", _lose_their_disks)):
            if how:
                promote(world, shipped, how)
            writers.wait_more()
            made.append(mark(shipped, writers, name))
            expect(not made[-1].answer["left_out"], f"no copy is missed: {made[-1].answer}")
    folders = sorted(path.name for path in shipped.home.iterdir() if path.name not in SAVED_CONFIGURATION)
    expect(folders == ["holdfast.marks", "left", "orders"], f"all is under the sources' names: {folders}")
    shipped.log_file("left", "00000003.history").unlink()       # as if `ship` had come after that promotion
    for one in made:
        expect_consistent(shipped, one)
