"""Who is next in line, and what would keep a database from starting there: said before it matters."""

from support.answers import expect_refusal, wait_no_warning, wait_warning
from support.world import INSTANCES, expect, wait_until, wall_ms

from .failures import last_failure
from .fencing import AGENT, OPTIONS, _options

CLUSTER = "quick"
# These need SCSI devices or a storage path.
ON_KERNELS = ("next_in_line_lost_its_disk", "array_away_for_a_moment")
TAKEOVER_S = 60
AWAY_S = 12                     # as long as a switch of the storage network takes to start anew
BACK_S = 45                     # less than the minute after which anything is tried again


FENCING = f"fencing: [reservation, {{agent: {AGENT}, options_file: {OPTIONS}}}, watchdog]\n"
SETTINGS = f"{INSTANCES['msgbox']['data']}/postgresql.conf"
# What status warns of, and where it is typed; how; what is to be told; how it is mended.
SLIPS = (
    ("would-not-start", "db1", f"cp -p {SETTINGS} {SETTINGS}.before && echo 'shared_bufers = 1GB' >> {SETTINGS}",
     ("shared_bufers",), f"mv {SETTINGS}.before {SETTINGS}"),
    ("fence-options", "db3", f"sed -i 's/^port = db1$/port = db2/' {OPTIONS}",
     (OPTIONS, "db1", "db2"), f"sed -i '/^.db1.$/,+1s/^port = db2$/port = db1/' {OPTIONS}"),
)


def _slips_are_told(world):
    """Nobody reads those files before the next failure, which would find no start, or the wrong node off."""
    _options(world)
    world.cluster.apply(world.yaml + FENCING, "db2")
    for _, node, slip, _, _ in SLIPS:
        world.in_node(node, slip)
    for code, node, _, data, mend in SLIPS:
        wait_warning(world, "db2", code, *data, node=node)
        world.in_node(node, mend)
    for code, node, _, data, _ in SLIPS:
        wait_no_warning(world, "db2", code, *data, node=node)
    world.cluster.apply(world.yaml, "db2")


def _unfit_is_passed_over(world, device):
    """Something is mounted in its place on db3, and has a key on its disk. A new daemon looks at once."""
    place = INSTANCES["msgbox"]["mount"]
    register = f"sg_turs --number=9 {device}; sg_persist -n --out --register-ignore {device} --param-sark="

    world.in_node("db3", f"mkdir -p {place} && mount -t tmpfs none {place}")
    world.in_node("db3", ["systemctl", "restart", "holdfastd"])
    wait_warning(world, "db2", "file-missing", f"umount {place}", node="db3")
    world.in_node("db3", register + "0x1")
    wait_warning(world, "db2", "file-missing", "0x0000000000000001", node="db3")
    world.in_node("db3", register + "0")
    wait_until(lambda: world.cluster.instance("msgbox", "db1")["next"] == "db2", TAKEOVER_S, "db2 is next")
    expect_refusal(world, "db1", "move msgbox db3 --yes", "node-unfit", "db3")
    node = next(n for n in world.cluster.ask("db1", "why", "msgbox")["nodes"] if n["node"] == "db3")
    expect(node["reason"]["code"] == "node-unfit", f"why gives the same reason: {node}")
    world.in_node("db3", ["umount", place])


def test_next_in_line_lost_its_disk(world):
    """db3 no longer sees msgbox's disk, as after a boot without the array: it is said, and passed over."""
    device = world.lab.device(INSTANCES["msgbox"]["lun"])

    with world.rows("msgbox"):
        failed = last_failure(world, "db2")
        _slips_are_told(world)
        _unfit_is_passed_over(world, device)
        wait_until(lambda: world.cluster.instance("msgbox", "db2")["next"] == "db3", TAKEOVER_S, "db3 is next")
        world.in_node("db3", f"echo 1 > /sys/block/$(basename $(readlink -f {device}))/device/delete")
        wait_warning(world, "db2", "no-disk", "msgbox", node="db3")
        wait_until(lambda: world.cluster.instance("msgbox", "db2")["next"] == "db2", TAKEOVER_S, "db2 is next")
        world.lab.power_off("db1")
        world.cluster.wait_online("msgbox", "db2", TAKEOVER_S)
        expect(last_failure(world, "db2") <= failed, "nobody tried db3 first")
        world.in_node("db3", ["iscsiadm", "-m", "session", "--rescan"])
        wait_no_warning(world, "db2", "no-disk")
        world.lab.power_on("db1")
        world.cluster.wait_members(3)


def test_array_away_for_a_moment(world):
    """No node reaches the array for some seconds: both databases are back without anybody's help."""
    nodes = ("db1", "db2", "db3")
    with world.rows():
        for node in nodes:
            world.lab.cut(node, "storage")
        since = wall_ms()
        wait_until(lambda: wall_ms() - since > AWAY_S * 1000, 2 * AWAY_S, "the switch has started")
        for node in nodes:
            world.lab.heal(node, "storage")
        for name in INSTANCES:
            world.cluster.wait_online(name, None, BACK_S)


def test_disk_looked_into_on_the_heir(world):
    """Somebody has the disk mounted where it is to go, and then lets go of it: it starts there at once."""
    device = world.lab.device(INSTANCES["msgbox"]["lun"])
    only = world.yaml.replace("{preferred: [db1, db3]}", "{preferred: [db1, db3], possible: [db1, db3]}", 1)
    expect(only != world.yaml, "the file names msgbox's owners")
    world.cluster.apply(only)
    world.in_node("db3", f"mkdir -p /mnt/look && mount -o ro,noload {device} /mnt/look")
    with world.rows("msgbox"):
        world.lab.power_off("db1")
        world.cluster.wait_phase("msgbox", "stranded", None, TAKEOVER_S, "db2")
        world.in_node("db3", ["umount", "/mnt/look"])
        world.cluster.wait_online("msgbox", "db3", BACK_S)
        world.lab.power_on("db1")
        world.cluster.wait_members(3)
