"""Earlier versions of the configuration: on every node, also one that was away, and the way back."""

import json
import re

from support.answers import has_line, mentions
from support.world import expect, wait_until

CLUSTER = "quick"
ON_KERNELS = ("apply_names_what_is_missing",)
BACK_S = 60
NEW = """
  new:
    engine: {type: postgresql, version: 15, data: /srv/new/data, user: nobody_here}
    address: 10.77.0.109
    disks: [{device: /dev/disk/by-id/wwn-0x6001405a11ce00000000000000000007, mount: /srv/new, type: ext4}]
    online: false
"""


def _versions(world, node):
    return world.cluster.ask(node, "config", "history")


def test_config_history_and_rollback(world):
    """db3 has no power while the configuration changes; later it knows who changed what, and undoes it."""
    before, at = world.cluster.run("db1", "export"), _versions(world, "db1")["version"]
    world.lab.power_off("db3")
    wait_until(lambda: sum(n["state"] == "up" for n in world.cluster.status("db1")["nodes"]) == 2,
               BACK_S, "db3 is down")
    changed = world.yaml.replace("    address: 10.77.0.102\n",
                                 "    address: 10.77.0.102\n    priority: 33\n", 1)
    with world.rows():
        world.cluster.apply(changed, "db2")
        world.lab.power_on("db3")
        world.cluster.wait_members(3)
        world.cluster.wait_settled()
        told = {node: _versions(world, node) for node in ("db1", "db2", "db3")}
        expect(told["db1"] == told["db2"] == told["db3"], f"the same on all nodes: {told}")
        newest = told["db3"]["versions"][-1]
        expect((newest["version"], newest["who"], newest["node"], newest["source"]) ==
               (at + 1, "root", "db2", "cluster.yaml"), f"who, where and from what: {newest}")
        expect(len(newest["changes"]) == 1 and mentions(newest["changes"][0], "main", "priority", "33"),
               f"what: {newest}")
        expect(world.cluster.run("db3", "config", "show", str(at)) == before, "the former one")
        answer = json.loads(world.cluster.run("db3", "config", "rollback", str(at), "--json"))
        expect(len(answer["changes"]) == 1, f"rollback reports one change: {answer}")
        wait_until(lambda: world.cluster.run("db1", "export") == before, BACK_S, "it is as it was")
        expect(_versions(world, "db1")["version"] == at + 2, "as a version of its own")


def test_apply_names_what_is_missing(world):
    """A user that a node does not have, a fence agent that nobody installed: refused before anything changes."""
    before = _versions(world, "db1")["version"]
    agent = "fencing: [reservation, {agent: fence_nowhere, options_file: /etc/holdfast/nowhere.conf}]\n"
    files = {"agent": (world.yaml + agent, "fence_nowhere"),
             "user": (world.yaml + NEW, "nobody_here")}
    for name, (text, what) in files.items():
        world.node("db1").put(text, "/root/missing.yaml")
        refused = world.cluster.attempt("db1", "apply", "/root/missing.yaml", "--yes")
        expect(refused.rc == 1 and all(has_line(refused.err, f"db{n}", what) for n in (1, 2, 3)),
               f"the {name} is named, and where: {refused}")
    expect(_versions(world, "db1")["version"] == before, "nothing was changed")


def test_host_names_are_stored_as_addresses(world):
    """The names exist only in a hosts file that the command sees and the daemon does not."""
    before, at = world.cluster.run("db1", "export"), _versions(world, "db1")["version"]
    node = world.node("db1")
    node.put("".join(f"10.77.0.1{n} db{n}.test\n" for n in (1, 2, 3)), "/root/hosts")
    node.put("hosts: files\n", "/root/nsswitch.conf")

    def holdfast(*argv, stdin):
        script = 'for f in hosts nsswitch.conf; do mount --bind /root/$f /etc/$f || exit; done; exec holdfast "$@"'
        return json.loads(node.run(["unshare", "--mount", "sh", "-c", script, "-", *argv], stdin=stdin.encode()).out)

    named, count = re.subn(r"public: 10\.77\.0\.1(\d)\b", r"public: db\1.test", before)
    expect(count == 3, f"three nodes have names: {named}")
    stored = holdfast("apply", "-", "--json", stdin=named)["changes"]
    expect(len(stored) == 3 and all(mentions(change, f"db{n}.test") for n, change in enumerate(stored, 1)),
           f"only the names are new, for the certificates: {stored}")
    expect(holdfast("apply", "-", "--json", stdin=named)["changes"] == [], "the same names change nothing")
    changed = named.replace("    address: 10.77.0.102\n", "    address: 10.77.0.102\n    priority: 33\n", 1)
    answer = holdfast("api", stdin=json.dumps({"verb": "apply", "text": changed, "yes": True}) + "\n")
    expect(answer["ok"] and len(answer["data"]["changes"]) == 1, f"the API applies one change: {answer}")
    expect(".test" not in world.cluster.run("db1", "export"), "the cluster stores addresses")
    world.cluster.run("db1", "config", "rollback", str(at))
