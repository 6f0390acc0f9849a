"""Nodes leave the cluster for good, and are let in again; whoever is served notices nothing."""

from concurrent.futures import ThreadPoolExecutor

from support.answers import expect_refusal
from support.cluster import _who
from support.world import expect, wait_until

from . import phrases

GONE_S = 60
FILES = "/etc/corosync/corosync.conf /etc/corosync/authkey /etc/holdfast/node /var/lib/holdfast/journal.db"
NO_ADMISSION = 10


def _votes(world, node):
    """What corosync itself counts there: (votes, expected)."""
    lines = world.in_node(node, "corosync-quorumtool -s", check=False).out.splitlines()
    found = {key: line.split(":")[1].split()[0] for line in lines
             for key in ("Total votes", "Expected votes") if line.startswith(key)}
    return int(found.get("Total votes", 0)), int(found.get("Expected votes", 0))


def _listed(world, node):
    text = world.in_node(node, "cat /etc/corosync/corosync.conf").out
    return [name for name in ("db1", "db2", "db3") if f"name: {name}\n" in text]


def _two_are_left(world):
    for node in ("db1", "db2"):
        wait_until(lambda n=node: _votes(world, n) == (2, 2), GONE_S, f"{node} counts two votes")
        wait_until(lambda n=node: _listed(world, n) == ["db1", "db2"], GONE_S, f"{node} has two in corosync.conf")
    status = world.cluster.status("db1")
    expect([n["name"] for n in status["nodes"]] == ["db1", "db2"], f"status has two: {status['nodes']}")


def _reloads(world, node):
    """How often its corosync has read its file."""
    return world.in_node(node, "grep -c 'Config reload requested' /var/log/corosync.log", check=False).out.strip()


def _removals(world):
    return world.in_node("db3", ["grep", "-acF", phrases.EXIT_AFTER_REMOVAL, "/var/log/holdfastd.log"], check=False).out


def _remove_db3(world):
    """One does not hear of it at once. Until it does, it and db3 could form a ring without the others, so these
    leave their corosync.conf as it was. The coordinator, who must decide the removal, is not the late one."""
    decides = world.cluster.status("db1")["cluster"]["coordinator"]
    first, last = ("db2", "db1") if decides == "db2" else ("db1", "db2")
    late = str(world.pid(last, "holdfastd"))
    before, earlier = _reloads(world, first), _removals(world)
    with ThreadPoolExecutor(1) as beside:
        world.in_node(last, ["kill", "-STOP", late])
        try:
            removal = beside.submit(world.cluster.run, first, "node", "remove", "db3", "--yes")
            wait_until(lambda: _removals(world) != earlier, GONE_S, "db3 knows that it was removed")
            expect(_listed(world, first) == ["db1", "db2", "db3"] and _reloads(world, first) == before,
                   f"{first} waits for {last}")
        finally:
            world.in_node(last, ["kill", "-CONT", late])
        removal.result()


def _join(world, *options):
    token = world.cluster.run("db1", "node", "add", "db3").strip()
    world.cluster.run("db3", "join", *_who(world.node("db3")), *options, stdin=token + "\n")
    world.cluster.wait_members(3)
    wait_until(lambda: _votes(world, "db1") == (3, 3), GONE_S, "three votes again")


def test_node_remove_and_back(world):
    """One that is up cleans up by itself; its name can join again."""
    world.allow_slow_restarts()     # a daemon is held up, and feeds no watchdog meanwhile
    expect_refusal(world, "db2", "node remove db1 --yes", "remove-runs", "holdfast drain db1")
    expect_refusal(world, "db3", "node remove db3 --yes", "remove-elsewhere", "db3")
    asked = world.cluster.attempt("db1", "node", "remove", "db3")
    expect(asked.rc == NO_ADMISSION and "quorum" in asked.err, f"two cannot lose one: {asked}")
    with world.rows() as clients:
        pids = {n: world.cluster.postmaster(n) for n in ("msgbox", "main")}
        _remove_db3(world)
        _two_are_left(world)
        wait_until(lambda: not world.pid("db3", "holdfastd") and not world.pid("db3", "corosync"),
                   GONE_S, "db3 has stopped its services")
        left = world.in_node("db3", f"ls {FILES} 2>/dev/null", check=False).out
        expect(not left, f"nothing of the cluster is left on db3: {left}")
        world.lab.power_off("db3")
        world.lab.power_on("db3")
        expect(not world.pid("db3", "corosync"), "a new start does not bring it back")
        _join(world)
        expect({n: world.cluster.postmaster(n) for n in ("msgbox", "main")} == pids,
               "no engine was restarted")
        roles = {n["name"]: n["role"] for n in world.cluster.status("db1")["nodes"]}
        expect(roles["db3"] == "passive", f"db3 is passive again: {roles}")
        expect("preferred: [db1, db3]" in world.cluster.run("db1", "export"), "and preferred again")
        for client in clients.values():
            client.wait_rows(50)
    newest = world.cluster.ask("db3", "config", "history", "-n", "3")["versions"][:2]
    expect([(v["what"], v["node"], v["who"]) for v in newest] ==
           [("node-removed", "db3", "root"), ("node-added", "db3", None)], f"history: {newest}")


def test_dead_node_removed(world):
    """One that is dead is removed; when it comes back all the same it is alone and disturbs nobody."""
    world.lab.power_off("db3")
    wait_until(lambda: _votes(world, "db1")[0] == 2, GONE_S, "db3 is gone")
    wait_until(lambda: world.cluster.status("db2")["nodes"][2]["state"] == "down", GONE_S, "db3 is declared down")
    with world.rows():
        said = world.cluster.run("db2", "node", "remove", "db3", "--yes")
        expect("systemctl disable --now holdfastd corosync" in said, f"what to do there: {said}")
        _two_are_left(world)
        ring = world.in_node("db1", "corosync-quorumtool -s | grep 'Ring ID'").out
        world.lab.power_on("db3")
        wait_until(lambda: _votes(world, "db3") == (1, 3), GONE_S, "db3 is back, and alone")
        wait_until(lambda: world.cluster.status("db3"), GONE_S, "its daemon answers")
        expect(not world.cluster.status("db3")["cluster"]["quorate"], "it has no quorum")
        for client in world.clients.values():
            client.wait_rows(200)
        now = world.in_node("db1", "corosync-quorumtool -s | grep 'Ring ID'").out
        expect(now == ring, f"the others' ring is the same: {ring} {now}")
        _join(world, "--force")
