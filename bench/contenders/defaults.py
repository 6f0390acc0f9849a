"""Holdfast with default settings on nodes that appear to be virtual machines, with a shared disk or replication."""

import re
from pathlib import Path

from support import database
from support.machines import pretend
from holdfast_lab import Lab, wait_until
from holdfast_lab.native import group_root

from . import Instance
from .holdfast import Holdfast

COPY_S = 1800
FORGET = "import sqlite3, sys; sqlite3.connect(sys.argv[1], isolation_level=None).execute('DELETE FROM recovery')"


class Defaults(Holdfast):
    def __init__(self, lab: Lab, instance: Instance, timings: str = "", recovery: str = "") -> None:
        super().__init__(lab, instance, timings, recovery)

    def _yaml(self) -> str:
        return re.sub(r"(?m)^timings: .*", f"timings: {{{self.timings}}}", super()._yaml())

    def repair(self) -> None:
        """Also deletes the measured recoveries, so that each prediction is that of a first failover."""
        super().repair()
        for node in self.lab.nodes:
            self.wait_whole()
            node.run(["/usr/bin/python3", "-c", FORGET, "/var/lib/holdfast/journal.db"])
            pretend(node, virtual=True)
        self.wait_whole()
        self.cluster.run(self.owner(), "restart", self.instance.name)     # A new cluster has seen one start.

    def server_group(self) -> Path:
        node = f"holdfast-lab-{self.lab.config()['name']}.{self.owner()}"
        return Path(next(group_root().glob(f"{node}/**/holdfast.slice/{self.instance.name}")))


class ReplicatedDefaults(Defaults):
    """A primary and one synchronous replica. The third node only votes."""

    def prepare_disk(self, certificates: bool = False) -> None:
        if self.instance.engine == "mariadb":
            self.install_mariadb()
        else:
            database.unpack(self.lab["db1"], self.instance.data, settings=self.instance.settings)

    def _yaml(self) -> str:
        text = re.sub(r"(?m)^(fencing|    recovery): .*\n", "", super()._yaml())
        return re.sub(r"disks: .*", "storage: replicated\n    owners: {possible: [db1, db2]}", text)

    def wait_whole(self) -> None:
        def synchronized() -> bool:
            return any(member["copy"]["role"] != "primary" and member["copy"]["safe"] and member["copy"]["streams"]
                       for member in self.cluster.instance(self.instance.name)["members"])
        super().wait_whole()
        wait_until(synchronized, COPY_S, "a synchronized replica")
