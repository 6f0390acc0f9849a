"""Records in the background what status says and which nodes have the virtual IP address."""

import itertools
import re
import time
from collections.abc import Callable, Iterator

from .cluster import SoakCluster, Status
from .expectation import Harm, harmed
from .history import History, Holders, Reached, Sample
from support import faults

SAMPLE_S = 0.5
ADDRESS_S = 0.2
GIVEN_UP = ("too-many-failovers", "no-owner-left")


def _command(status: Status, key: str, subject: str) -> str | None:
    """The command that ends a quarantine or a failed state. Only an outage has the field `command`."""
    for warning in status["warnings"]:
        if subject in (warning.get(key), warning.get("member")) and warning["code"] in (
                "node-quarantined", "failed", "stranded"):
            hinted = re.search(r"holdfast (resume|online) [\w@-]+", warning.get("hint") or "")
            if command := warning.get("command") or (hinted and hinted[0]):
                return str(command)
    return None


def _reached(status: Status) -> Iterator[Reached]:
    for node in status["nodes"]:
        if node["quarantined"] and node["state"] == "up":
            yield Reached("quarantine", node["name"], _command(status, "node", node["name"]))
    instance = status["instances"][0]
    for one in instance.get("members") or [instance]:
        if one["phase"] == "failed" and (one["reason"] or {}).get("code") in GIVEN_UP:
            yield Reached("failed state", one["name"], _command(status, "instance", one["name"]))


def sample_of(node: str, status: Status) -> Sample:
    health, warnings = status["instances"][0]["health"], status["warnings"]
    return Sample(status["time_ms"] / 1000, node, None if health.get("unknown") else health["available"],
                  health["code"],
                  tuple(warning["command"] for warning in warnings if "command" in warning), tuple(_reached(status)),
                  any(warning["code"] == "node-awaited" for warning in warnings),
                  tuple(warning["text"] for warning in warnings if warning["code"] == "tls-incomplete"))


class Observer:
    def __init__(self, cluster: SoakCluster, history: History, note: Callable[[str], None]) -> None:
        self.cluster, self.history, self.note = cluster, history, note
        self.status: Status | None = None       # the latest answer, or None if the node was not a member
        self._turn = itertools.count()

    def running(self) -> faults.Fault:
        return faults.together(faults.repeated(self._ask), faults.repeated(self._find_address))

    def _ask(self) -> None:
        history = self.history
        absent = harmed(history.harms, Harm.CLUSTER) if history.lasting and time.time() < history.repaired else set()
        nodes = sorted(set(history.layout.nodes) - absent)
        node = nodes[next(self._turn) % len(nodes)] if nodes else ""
        self.status = status = self.cluster.status(node) if node else None
        if status:
            history.samples.append(sample_of(node, status))
            instance = status["instances"][0]
            self.note(f"status on {node}: {instance['phase']} on {instance['owner']}, available "
                      f"{instance['health']['available']}, {[warning['code'] for warning in status['warnings']]}")
        time.sleep(SAMPLE_S)

    def _find_address(self) -> None:
        holders = self.history.holders
        holders.append(Holders(time.time(), tuple(filter(self.cluster.has_address, self.history.layout.nodes))))
        if len(holders) > 1 and holders[-1].nodes != holders[-2].nodes:
            self.note(f"the virtual IP address is on {list(holders[-1].nodes)}")
        time.sleep(ADDRESS_S)
