"""The two clusters of support/regions.py, with a client on every member and one receiver for their alerts."""

import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace

from ..cluster import NO_LIMITS, NO_QUARANTINE, POSTGRESQL_ACCOUNTS, POSTGRESQL_SETTINGS, SoakCluster
from ..sessions import POSTGRESQL
from ..timings import Timings
from support.evidence import kept
from support.regions import REGIONS, RegionsWorld
from support.replicated import YAML

REGION_OF = {node: region for region, nodes in REGIONS.items() for node in nodes}
OTHER = dict(zip(REGIONS, reversed(REGIONS)))
# Each of these says that the regions are not a primary and its standby with working connections.
SITE_WARNINGS = {"site-unreachable", "copy-cut-off", "site-unheard", "two-primaries", "no-primary", "superseded"}


class Regions(SoakCluster):
    world: RegionsWorld

    def __init__(self, name: str, folder: str, install: str | None, timings: Timings) -> None:
        super().__init__(name, folder, install, POSTGRESQL, False, False, False, False, timings)
        self.layout = replace(self.layout, members=tuple(REGION_OF), sites=tuple(REGIONS.values()))
        self.world = RegionsWorld(name, folder, install, len(REGION_OF), YAML)
        self.world.yaml += timings.yaml
        self.lab = self.world.lab
        self.clients.served = self.clients.commits      # There are only direct clients.

    @contextmanager
    def running(self, pause_s: float) -> Iterator[None]:
        world = self.world
        world.bring_up()
        with self.lab, kept(self.lab, "soak"):
            world.cluster_keys = f'{NO_QUARANTINE}alerts: {{webhook: "http://{self._start_receiver()}/"}}\n'
            world.instance_keys = NO_LIMITS
            world.begin(settings=POSTGRESQL_SETTINGS)
            primary = world.east.wait_primary()
            world.east.sql(primary, POSTGRESQL_ACCOUNTS)
            self.sql(*self.engine.schema, node=primary)
            with self.clients.writing(list(REGION_OF), pause_s):
                self.wait_whole()
                yield

    def one_per_cluster(self) -> list[str]:
        return [nodes[0] for nodes in REGIONS.values()]

    def roles(self) -> dict[str, tuple[str, ...]]:
        """The nodes that have each role of a draw."""
        primary = self.primary()
        active, standby = REGIONS[REGION_OF[primary]], REGIONS[OTHER[REGION_OF[primary]]]
        leader = (self.world.west if primary in self.world.east.nodes else self.world.east).wait_standby()
        return {"active": active, "primary": (primary,), "replica": (active[active.index(primary) - 1],),
                "standby": standby, "leader": (leader,), "follower": (standby[standby.index(leader) - 1],)}

    def is_silent(self, region: str, seconds: float) -> bool:
        latest = next((one for one in reversed(self.clients.commits) if REGION_OF[one.node] == region), None)
        return not latest or latest.acknowledged < time.time() - seconds

    def _status_defect(self, node: str) -> str | None:
        status, primary = self.status(node), self.primary()
        if not status or any(one["state"] != "up" for one in status["nodes"]):
            return f"no-redundancy: {node} does not see all nodes as members"
        instance, active = status["instances"][0], REGION_OF[node] == REGION_OF[primary]
        for member in instance["members"]:
            if member["name"] != f"orders@{primary}" and not (
                    member["phase"] == "online" and member["copy"]["streams"] and member["synchronized"] == active):
                return f"no-redundancy: {member['name']} does not follow {primary} ({member['state']})"
        if active and not instance["copy"]["other_site"]["ready"]:
            return f"no-redundancy: {node} does not show the standby as ready for a switchover"
        if active and (instance["owner"] != primary or not instance["health"]["available"]):
            return f"wrong-status: {primary} commits, but {node} shows {instance['owner']}, {instance['health']}"
        if stale := SITE_WARNINGS & {warning["code"] for warning in status["warnings"]}:
            return f"wrong-status: {node} still warns with {sorted(stale)}"
        return None
