"""The floor: what a perfect operator could do by hand, with corosync's word for who is gone.

See floor.py and floor_node.c. Where the disk has no reservations, the power is known to be cut.
"""

from dataclasses import asdict

from floor import Floor
from support import corosync

from . import Contender

TOKEN_MS = 500


class Nobody(Contender):
    """No manager: floor_node in two nodes."""

    def __init__(self, lab, instance):
        super().__init__(lab, instance)
        self.floor = None

    def set_up(self):
        self.prepare_disk(certificates=True)
        corosync.start(self.lab.nodes, TOKEN_MS)
        instance = {**asdict(self.instance), "device": self.lab.device(self.instance.lun)}
        self.floor = Floor(self.lab, instance, None)
        self.floor.begin()

    def run(self, kind, folder):
        self.floor.folder = folder
        return getattr(self.floor, kind)()
