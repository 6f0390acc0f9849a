"""The production verdict of `holdfast validate` on native nodes."""

import json
from typing import Any

from .world import World, expect, wait_until

KEY = "/etc/holdfast/backup.key"
DEADLINE_S = 120
WANTS = "/etc/systemd/system/multi-user.target.wants"
UNITS = "corosync.service holdfastd.service"


def validate(world: World) -> Any:
    return json.loads(world.cluster.attempt("db2", "validate", "--json", timeout=DEADLINE_S).out)


def distribute_key(world: World) -> None:
    key = world.in_node("db1", "age-keygen").out
    for node in world.lab.nodes:
        node.put(key, KEY, 0o600)


def wait_ready(world: World, lacking: tuple[str, ...] = ()) -> None:
    """Enables the services and waits for the verdict. `lacking` has the checks that these nodes cannot pass."""
    shown: list[Any] = []

    def reached() -> bool:
        missing = [(item["code"], item["text"]) for item in validate(world)["readiness"]["missing"]]
        if missing != shown:
            print(f"  missing: {missing}", flush=True)
        shown[:] = missing
        return all(code in lacking for code, _ in missing)
    for node in world.lab.nodes:        # The lab's systemctl does not create the link that enables a unit.
        node.run(f"mkdir -p {WANTS} && cd {WANTS} && touch {UNITS}", check=True)
    try:
        wait_until(reached, DEADLINE_S, "validate finds nothing missing")
        output = world.cluster.attempt("db2", "validate", timeout=DEADLINE_S).out
    finally:
        for node in world.lab.nodes:
            node.run(f"cd {WANTS} && rm {UNITS}")
    verdict = output.splitlines()[-1]
    print(f"  {verdict}", flush=True)
    expect((verdict == "Ready for production.") == (not shown), f"the last line agrees: {output}")
