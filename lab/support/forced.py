"""Nodes around a forced quorum: without one, fenced for good, and back as new."""

from holdfast_lab import wait_until

from .world import World

WAIT_S = 120


def warnings(world: World, node: str) -> list[str]:
    """Their codes, as that node has them; none while it does not answer."""
    status = world.cluster.status(node)
    return [warning["code"] for warning in status["warnings"]] if status else []


def wait_no_quorum(world: World, node: str) -> None:
    """And nothing runs there any more."""
    def idle() -> bool:
        minority = (world.cluster.status(node) or {}).get("minority")
        return bool(minority and not minority["holds"] and minority["ring"].bit_count() == 1)
    wait_until(idle, WAIT_S, f"{node} is alone, and has stopped all")


def wait_fenced(world: World, node: str) -> None:
    world.node(node).wait_ready(WAIT_S)
    wait_until(lambda: warnings(world, node) == ["fenced-for-good"], WAIT_S, f"{node} says that it is fenced")


def join_as_new(world: World, node: str, member: str) -> None:
    token = world.cluster.run(member, "node", "add", node)
    address = world.node(node).address
    world.cluster.run(node, "join", "--force", "--node", node, "--public", address("public"),
                      "--private", address("private"), stdin=token)
