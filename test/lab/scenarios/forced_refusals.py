"""Two of four nodes survive: what `force-quorum` refuses; a command that is cut off; lost nodes that no disk tells."""

import json

from support.forced import wait_fenced, warnings
from support.world import expect, wait_until

CLUSTER = "forced-native"
LOST = ("db1", "db2")
BOTH = ("--lost", "db1", "--lost", "db2")
FOURTH = "  db4: {public: 10.77.0.14, private: 10.77.1.14}\nfencing:"
WAIT_S = 90
# With a systemctl that cannot stop corosync.
CUT_OFF = ("mkdir -p /tmp/half && printf '#!/bin/sh\\n[ $1 = stop -a $2 = corosync ] && exit 1\\nexec %s \"$@\"\\n' "
           "$(command -v systemctl) > /tmp/half/systemctl && chmod +x /tmp/half/systemctl && "
           "PATH=/tmp/half:$PATH holdfast force-quorum --lost db1 --lost db2")


def _refused(world, node, code, *argv, rc=1):
    done = world.cluster.attempt(node, "force-quorum", "--json", *argv)
    expect(done.rc == rc and json.loads(done.out)["error"]["code"] == code, f"refused with {code}: {done}")


def _typed(world, node, names, options=""):
    return world.node(node).run(["script", "-qec", f"holdfast force-quorum {options}", "/dev/null"], check=False,
                                stdin=names.encode(), timeout=WAIT_S)


def _files(world):
    return world.in_node("db3", "cat /etc/corosync/* /var/lib/holdfast/forced 2>&1 | cksum").out


def _wait_survivors(world):
    def alone(node):
        minority = (world.cluster.status(node) or {}).get("minority", {})
        return minority.get("ring") == minority.get("heard") == 0b1100
    wait_until(lambda: alone("db3") and alone("db4"), WAIT_S, "db3 and db4 hear each other alone")


def _lose(world):
    """db4 is away first, and misses a decision. At the end db1 is off, and db2 only without its services."""
    world.lab.power_off("db4")
    wait_until(lambda: world.cluster.attempt("db3", "drain", "db4", "--yes").rc == 0, WAIT_S, "db4 is drained")
    world.lab.power_off("db1")
    world.in_node("db2", "systemctl stop corosync")
    world.lab.power_on("db4")
    _wait_survivors(world)


def _refusals(world):
    expect("force-quorum" in world.cluster.attempt("db3", "status").out, "status names the command")
    before = _files(world)
    _refused(world, "db3", "node-answers", *BOTH)
    world.lab.power_off("db2")
    _refused(world, "db3", "node-answers", *BOTH, "--lost", "db4")
    _refused(world, "db3", "node-answers", "--lost", "db3")
    _refused(world, "db3", "unknown-node", "--lost", "DB1")
    _refused(world, "db3", "node-unheard", "--lost", "db1")
    _refused(world, "db4", "newer-state", *BOTH)
    _refused(world, "db3", "not-confirmed", rc=2)
    typed = _typed(world, "db3", "db1\ny\n", "--json >/run/answer.json")
    error = json.loads(world.in_node("db3", "cat /run/answer.json").out)["error"]
    expect(typed.rc == 1 and error["code"] == "not-confirmed" and "db2" in error["text"], f"{typed} {error}")
    dry_run = json.loads(world.cluster.run("db3", "force-quorum", "--dry-run", "--json"))
    expect(dry_run["power_switch"], f"the dry run reports the fence device: {dry_run}")
    expect(_files(world) == before, "nothing was changed")


def test_force_quorum_refusals(world):
    world.cluster.apply(world.yaml.replace("fencing:", FOURTH).replace("token: 2s", "token: 1s"))
    _refused(world, "db3", "has-quorum", *BOTH)
    _lose(world)
    _refusals(world)

    half = world.in_node("db3", CUT_OFF, check=False, timeout=WAIT_S)
    expect(half.rc == 1 and "corosync" in half.err, f"it is cut off: {half}")
    world.lab.power_off("db3")
    world.lab.power_on("db3")
    wait_until(lambda: warnings(world, "db3") == ["force-unfinished"], WAIT_S, "db3 says that it is not finished")
    _refused(world, "db3", "other-nodes", "--lost", "db1")
    for _ in range(2):
        answer = json.loads(world.cluster.run("db3", "force-quorum", "--json", *BOTH))
        expect(answer["forced"] and answer["survivors"] == ["db3", "db4"], f"db4 is next: {answer}")
    wait_until(lambda: warnings(world, "db4") == ["force-unfinished"], WAIT_S, "db4 has heard of it")
    typed = _typed(world, "db4", "db1\ndb2\n")
    expect(typed.rc == 0 and world.cluster.status("db4")["self"]["state"] == "up", f"{typed}")
    nodes = {n["name"]: n["drained"] for n in world.cluster.status("db4")["nodes"]}
    expect(nodes == {"db3": False, "db4": True}, f"both have what db3 knew: {nodes}")

    for node in LOST:
        world.lab.power_on(node, wait=False)
    for node in LOST:
        wait_fenced(world, node)
    _refused(world, "db1", "fenced-for-good", "--lost", "db3", "--lost", "db4")
