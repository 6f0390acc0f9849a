"""Three members of MariaDB or MySQL on replicated storage, where a power cut loses unsynced writes."""

from support.marks import FOLDER, SERVED_S, TABLE, Shipped
from support.mysqld import Mysqld
from support.world import wait_until, wall_ms

from .operations import lose_disk, lose_node, move, switchover
from .pair import Pair


class Group(Pair):
    """`replica` is the member on the next node after the primary, so that all members take turns."""

    substitutes = {lose_disk: lose_node, move: switchover}

    def __init__(self, world, instance, settings=()):
        self.world, self.lab, self.cluster, self.instance = world, world.lab, world.cluster, instance
        self.kind, self.name, self.changed_ms = instance.kind, instance.name, 0
        self.archive = Shipped(world)
        self.archive.instances = (instance,)
        self.archive.mount()
        self.servers = Mysqld(world, "mysql-8.4" if self.kind == "mysql" else self.kind,
                              f"    ship: folder\nshipping: {{folder: {FOLDER}}}\n", instance.address)
        self.servers.engine = self.servers.engine.replace("{", "{" + "".join(f"{one}, " for one in settings))
        self.servers.begin()
        self.sql(TABLE)

    def members(self):
        def in_turn():
            found = [{**one, **one["copy"]} for _, one in sorted(self.servers.members().items())]
            first = next((n for n, one in enumerate(found) if one["role"] == "primary"), None)
            return first is not None and found[first:] + found[:first]
        return wait_until(in_turn, SERVED_S, "a node reports the primary")

    def power_cycle(self, member):
        node = member["owner"]
        if member["role"] == "primary":
            self.changed_ms = wall_ms()
        self.lab.power_off(node)
        wait_until(lambda: all(one["owner"] != node for one in self.members()), SERVED_S, f"{node} is declared lost")
        self.servers.wait_healthy(0, but=node)
        self.lab.power_on(node)
        self.archive.mount(node)
        self.cluster.wait_members(3)

    def repair(self):
        super().repair()
        self.servers.wait_healthy()
