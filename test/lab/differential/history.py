"""One database's history: drawn settings, then rounds of writes, a hazard, an operation and a comparison."""

import random
import time

from support.world import expect

from .hazards import HAZARDS
from .pair import Pair
from .workload import Workload

SETTINGS = {
    "postgresql": ("wal_compression: on", "max_standby_streaming_delay: -1", "hot_standby_feedback: on",
                   "commit_delay: 100", "wal_log_hints: on", "max_connections: 150"),
    "mariadb": ("default_week_format: 3", "div_precision_increment: 9", "innodb_strict_mode: off",
                "character_set_server: utf8mb4"),
    "mysql": ("default_week_format: 3", "div_precision_increment: 9", "innodb_strict_mode: off",
              "character_set_server: latin1", "binlog_transaction_compression: on", "binlog_row_image: minimal"),
}


class History:
    def __init__(self, world, instance, seed, layout=Pair):
        self.seed, self.draw = seed, random.Random(seed)
        settings = [one for one in SETTINGS[instance.kind] if self.draw.random() < 0.6]
        print(f"  seed {seed}: {', '.join(settings)}", flush=True)
        self.pair = layout(world, instance, settings)
        self.pair.archive.wait_based()
        self.workload = Workload(self.pair, self.draw)
        self.points = []        # restore points: name, checksum query, its result
        self.round = 0

    def play_round(self):
        self.round += 1
        self.draw.seed(f"{self.seed}/{self.round}")     # A refusal in one round does not change the later ones.
        hazard, operation = choose(self.draw, self.pair.kind)
        operation = self.pair.substitutes.get(operation, operation)
        print(f"  seed {self.seed}, round {self.round}: {hazard.name}, {operation.__name__}", flush=True)
        began = time.monotonic()
        self.workload.write()
        with hazard.block(self):
            completed = operation(self)
            self.workload.verify()
        expect(completed or hazard.may_refuse, f"Holdfast completes the {operation.__name__}")
        self.pair.repair()
        self.workload.verify()
        print(f"    {'completed' if completed else 'refused'}, same data ({time.monotonic() - began:.1f} s)",
              flush=True)


def choose(draw, engine):
    hazards = [one for one in HAZARDS if one.engine in (None, engine)]
    hazard, = draw.choices(hazards, [one.weight for one in hazards])
    return hazard, draw.choice(hazard.operations)
