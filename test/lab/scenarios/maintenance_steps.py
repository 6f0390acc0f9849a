"""What the scenarios for maintenance mode and restarts share."""

import json

from support.replicated import DEADLINE_S
from support.world import expect, wait_until


def command(world, *argv):
    return json.loads(world.cluster.run("db3", *argv, "--json", timeout=4 * DEADLINE_S))


def servers(world):
    status = wait_until(lambda: world.cluster.status("db3"), DEADLINE_S, "a status")
    return {one["name"]: one for instance in status["instances"] for one in instance.get("members") or [instance]}


def starts(world):
    """Changes whenever Holdfast starts a server."""
    return {name: (one["owner"], one["generation"], one["attempt"]) for name, one in servers(world).items()}


def wait_pending(world, name, *settings):
    def listed():
        server = servers(world)[name]
        return server["settings_check"] and sorted(server["pending_restart"]) == sorted(settings)
    wait_until(listed, DEADLINE_S, f"{name} needs a restart for {settings}")


def wait_stopped(world, *names):
    def listed():
        warnings = (world.cluster.status("db3") or {}).get("warnings", [])
        return [one["stopped"] for one in warnings if one["code"] == "maintenance"] == [list(names)]
    wait_until(listed, DEADLINE_S, f"the maintenance warning lists {names} as stopped")


def restart(world, order, *options):
    """No server may restart more often than planned, as a replica with too low a limit would."""
    expected = {name: (owner, generation, attempt + order.count(name))
                for name, (owner, generation, attempt) in starts(world).items()}
    answer = command(world, "restart", "orders", *options)
    expect(answer["order"] == order and answer["changed"] == bool(order), f"the order is {order}: {answer}")
    expect(starts(world) == expected, f"the servers restart in place: {starts(world)}, not {expected}")


def pg_ctl(world, node, data, action, check=True):
    world.in_node(node, f"cd / && runuser -u postgres -- $(dirname $(cut -d' ' -f1 {data}/postmaster.opts))/pg_ctl "
                        f"-D {data} -l {data}/manual.log {action} </dev/null >/dev/null",
                  check=check, timeout=DEADLINE_S)


def start_mariadb(world, node, options):
    world.in_node(node, f"setsid -f runuser -u mysql -- mariadbd {options} </dev/null >/dev/null 2>&1")
