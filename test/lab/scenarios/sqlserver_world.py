"""The world of the scenarios with SQL Server: native nodes that have the server."""

from support.native_world import YAML, NativeWorld

from . import sqlserver_nodes as nodes

__all__ = ["YAML", "SqlserverWorld"]


class SqlserverWorld(NativeWorld):
    real, edition = False, "Developer"      # test/sqlserver/real sets them

    @property
    def timeout_s(self):
        """A short health.timeout that the server can keep."""
        return 15 if self.real else 3

    @property
    def disk_size(self):
        return "1G" if self.real else "256M"

    def equip(self):
        nodes.install(self.lab, self.lab.device(1), self.real, self.edition)

    def state(self, *instances):
        nodes.state(self, self.yaml + "instances:\n", *instances)

    def online(self, *instances):
        """States them, and waits until each serves on its first owner."""
        self.state(*instances)
        for instance in instances:
            instance.wait_online(instance.owners.split(",")[0])
            instance.from_now()
        return instances[0]
