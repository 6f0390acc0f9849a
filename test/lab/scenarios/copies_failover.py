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
    family.wait_safe("orders")
    reasons = [one["reason"]["code"] for one in family.cluster.ask("db3", "history", "--instance", "orders")["records"]
               if one["reason"]]
    expect("copy-rewind" in reasons, f"no acknowledged commit is missing, so the former primary is rewound: {reasons}")
