"""A forced failover to a replica on shared disks."""

from support.world import expect

from .copies_family import Family
from .maintenance_steps import command
from .remedy_steps import port_blocked

CLUSTER = "native"


def test_shared_disk_failover_by_command(world):
    family = Family(world).begin()
    with family.rows(), port_blocked(world, family.of("orders")["owner"], 5432):
        answer = command(world, "promote", "orders", "--failover")
        expect(answer["instance"] == "orders-copy", f"the synchronized replica is promoted: {answer}")
    expect(family.of("orders")["copy"]["role"] == "kept", "the former primary retains its data")
