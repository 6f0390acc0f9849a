"""One network on a bond, a virtual IP address on a VLAN, and a private network that is added on another VLAN."""

from support.world import expect

from .layouts import Layouts

CLUSTER = "bonded"


def test_bond_and_vlans(world):
    layouts = Layouts(world, "10.50.0.101")
    with layouts.serving():
        before = layouts.generations()
        world.in_node("db1", "ip link set $(cat /sys/class/net/bond0/bonding/active_slave) down")
        layouts.verify("active port of the bond lost")
        expect(layouts.generations() == before, "the loss of one port causes no failover")
        layouts.power_cut()
        layouts.move()
        layouts.freeze()
        layouts.set_private(True)
        layouts.cold_start()
        layouts.wait_links(True)
