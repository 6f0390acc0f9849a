"""What the scenarios for manual promotions share."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from support.replicated import DEADLINE_S
from support.world import expect, wait_until


def wait_warning(world, node, code, field="code"):
    """Returns the warning once it has that field."""
    def found():
        warnings = (world.cluster.status(node) or {}).get("warnings", [])
        return next((one for one in warnings if one["code"] == code and field in one), None)
    return wait_until(found, DEADLINE_S, f"the warning {code} with the field {field}")


def follow_advice(world, node, code):
    """Runs the command that status recommends, and returns it."""
    warning = wait_warning(world, node, code, "command")
    expect(warning["hint"].endswith(warning["command"]), f"the hint has the same command: {warning}")
    world.in_node(node, warning["command"], timeout=DEADLINE_S)
    return warning["command"]


def power_off_together(world, *nodes):
    with ThreadPoolExecutor(len(nodes)) as pool:
        list(pool.map(world.lab.power_off, nodes))


@contextmanager
def port_blocked(world, node, port):
    """Only the node itself can reach that port."""
    world.in_node(node, ["nft", "add table inet blocked; add chain inet blocked in "
                         "{ type filter hook input priority 0; }; "
                         f"add rule inet blocked in iifname != lo tcp dport {port} drop"])
    try:
        yield
    finally:
        world.in_node(node, "nft delete table inet blocked")
