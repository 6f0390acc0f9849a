"""`holdfast create` with persistent reservations. The tutorial covers a successful run."""

from support.world import expect

KEY = "0x1234567800000001"


def test_create_refuses_reserved_disk(world):
    """The unused witness LUN is blank, but another host has registered a key on it."""
    device = world.lab.device(0)
    yaml = world.yaml.replace("instances:\n", (
        "instances:\n  orders:\n    engine: {type: postgresql, data: /srv/orders/data}\n"
        f"    disks: [{{device: {device}, mount: /srv/orders}}]\n    address: 10.77.0.100\n"))

    def register(key):
        command = f"sg_persist -n -o -I -S {key} {device}"
        world.in_node("db3", f"{command} || {command}")     # the first command can get a unit attention

    def refusal():
        done = world.cluster.attempt("db1", "create", "orders", "-", "--yes", stdin=yaml)
        expect(done.rc == 1, f"the command is refused: {done}")
        expect("mkfs" not in done.err, f"nothing suggests formatting the disk by hand: {done.err}")
        return done.err

    register(KEY)
    try:
        expect(KEY in refusal(), "the message names the key")
    finally:
        register(0)
    world.in_node("db3", f"printf x | dd of={device} bs=1 seek=9000 conv=fsync")
    expect("--no-format" in refusal(), "the scan finds the byte")
    # This write fails if the refused command has left its reservation.
    world.in_node("db3", f"dd if=/dev/zero of={device} bs=1 count=1 seek=9000 conv=fsync")
