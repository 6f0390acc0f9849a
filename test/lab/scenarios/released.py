"""A cluster that release 05d1683 made goes on with today's build, node by node, while it serves.

tools/released builds that version out of the history. Nodes take both ways of docs/how-to/upgrade-holdfast.md, drained
and in place, one of them also back again; and a node that still has the released version loses its power.
"""

from scenarios import mariadb
from scenarios.validate import _disks_of_all
from support import rolling
from support.world import INSTANCES, expect, wait_until

CLUSTER = "released"
# A restarted daemon stops its instances unless it learns of its quorum within half of quorum_loss_stop.
ALONE = ("released_version_is_upgraded",)
RELEASE = "05d1683"
BAD_FILE = 7
SOON_S = 60
NODES = ("db1", "db2", "db3")
ENGINES = ("msgbox", mariadb.INSTANCE)
ADDRESS = f"    address: {INSTANCES['msgbox']['address']}\n"
# A busy machine may need long to restart a daemon, and to let it hear of its quorum.
PATIENT = "timings: {daemon_grace: 12s, quorum_loss_stop: 12s}\n"
ASKED_FOR = {*rolling.PLANNED, "requested-move", "node-lost", "heartbeat-stopped"}       # moves and power cuts
LONG_ALERTS = f"alerts: {{webhook: 'http://127.0.0.1:9/{'a' * 200}'}}\n"
TOLD = ("index", "time_ms", "kind", "instance", "node", "from", "generation")


def _stated(world, priority=""):
    """cluster.yaml: PostgreSQL on db1, MariaDB on db2, without a binary log: the released version loses its rows."""
    stated = mariadb.stated(world, world.lab.device(2)).replace(", log_bin: binlog", "")
    return PATIENT + stated.replace(ADDRESS, ADDRESS + priority)


def _make_cluster(world, released):
    """The released version makes a cluster of bare nodes."""
    mariadb.prepare(world, world.lab.device(2))
    for node in world.lab.nodes:
        node.install(released)
    world.cluster.init()
    world.cluster.apply(_stated(world))
    for name, node in zip(ENGINES, NODES):
        world.cluster.wait_online(name, node)


# -- what is asked at each step

def _works(world, told, leads):
    """All nodes say the same, and have then what one of them is told. Who gets another version leads last."""
    for node in NODES:
        wait_until(lambda n=node: world.cluster.ask(n, "status")["cluster"]["coordinator"] == leads, SOON_S,
                   f"{leads} leads, says {node}")
        status = world.cluster.ask(node, "status")
        expect(status["cluster"]["current"] and all(n["state"] == "up" for n in status["nodes"]) and
               all(i["phase"] == "online" for i in status["instances"]), f"{node} sees a whole cluster: {status}")
    priority = f"    priority: {status['cluster']['config_version']}\n"
    world.cluster.apply(_stated(world, priority), told)
    for node in NODES:
        wait_until(lambda n=node: priority in world.cluster.run(n, "export"), SOON_S,
                   f"{node} has what {told} was told")


def _kept(world, node):
    """What the node has on record: history, and the versions of the configuration."""
    records = world.cluster.ask(node, "history", "-n", "500")["records"]
    versions = world.cluster.ask(node, "config", "history", "--all")["versions"]
    return ([[r[key] for key in TOLD] + [r["reason"] and r["reason"]["code"]] for r in records],
            [[v[key] for key in ("version", "who", "node", "source")] for v in versions])


def _expect_kept(world, node, before):
    for kind, had, has in zip(("history", "configuration"), before, _kept(world, node)):
        missing = [record for record in had if record not in has]
        expect(had and not missing, f"{node} has all of the {kind} but {missing}")


# -- the steps

def _read_alone(world, node, today):
    """Without its group, today's daemon can know only what it reads in the released one's journal."""
    before = _kept(world, node)
    world.in_node(node, ["systemctl", "stop", "holdfastd", "corosync"], timeout=60)
    world.node(node).install(today)
    world.in_node(node, ["systemctl", "start", "holdfastd"])
    wait_until(lambda: world.cluster.status(node), SOON_S, f"holdfastd answers on {node}")
    _expect_kept(world, node, before)
    world.in_node(node, ["systemctl", "start", "corosync"])
    world.cluster.wait_members(3)


def _processes(world):
    return world.cluster.postmaster("msgbox"), mariadb.engine(world, world.cluster.owner(mariadb.INSTANCE))


def _in_place(world, node, product):
    """The engines go on."""
    engines = _processes(world)
    world.node(node).install(product)
    wait_until(lambda: world.cluster.attempt(node, "upgrade-check", node).rc == 0, SOON_S,
               f"{node} may go, say the new command line and the daemon of before")
    rolling.restart(world, node)
    rolling.expect_runs(world, node, product)
    expect(all(engines) and _processes(world) == engines, f"{node} has a new daemon, and the engines go on")


def _power_cut(world, node, name, product):
    """The instance's owner is lost, and comes back with the version that it had."""
    world.lab.power_off(node)
    world.cluster.wait_online(name, "db3")
    world.lab.power_on(node)
    world.cluster.wait_members(3)
    rolling.expect_runs(world, node, product)


def _move(world, name, node):
    world.cluster.run(node, "move", name, node)
    world.cluster.wait_online(name, node)


def _refused_for_old_nodes(world, text, key, *options):
    """The error names the key and a node that is not upgraded, which an error in the file itself would not."""
    done = world.cluster.attempt("db1", "apply", "-", "--yes", *options, stdin=text)
    expect(done.rc == BAD_FILE and key in done.err and ("db2" in done.err or "db3" in done.err), done)


def _alerts(world):
    """db1 has them. The others keep a short text without knowing it, and are spared a long one."""
    world.cluster.apply("alerts: {command: /usr/bin/true}\n" + _stated(world))
    ways = world.cluster.ask("db1", "alerts", "test")["ways"]
    expect([(way["way"], way["ok"]) for way in ways] == [("command", True)], f"alerts work beside old nodes: {ways}")
    _refused_for_old_nodes(world, LONG_ALERTS + _stated(world), "alerts")
    _works(world, "db2", leads="db2")
    expect("/usr/bin/true" in world.cluster.run("db1", "export"), "what db2 applies leaves them as they are")
    world.cluster.apply(_stated(world))


def _new_kind(world):
    """db1 knows it. The daemons of the others would end."""
    more = ("  new:\n    engine: {type: sqlserver, data: /srv/new/data}\n    address: 10.77.0.199\n    online: false\n"
            "    disks: [{device: /dev/disk/by-id/wwn-0x6001405a11ce0999, mount: /srv/new}]\n")
    _refused_for_old_nodes(world, _stated(world) + more, "sqlserver", "--force")


def _upgrade(world, released, today):
    """Each version leads the other, adopts the other's engines, and takes over from it."""
    rolling.turn(world, "db1", lambda node: _read_alone(world, node, today))
    rolling.expect_runs(world, "db1", today)
    _alerts(world)
    _new_kind(world)
    _disks_of_all(world, "db1")     # they answer a question for storage alone
    _move(world, "msgbox", "db1")
    _in_place(world, "db1", released)
    _in_place(world, "db3", today)
    _works(world, "db3", leads="db2")
    _power_cut(world, "db2", mariadb.INSTANCE, released)
    _move(world, mariadb.INSTANCE, "db2")
    _in_place(world, "db1", today)
    void = "grep -iw watchdog /var/log/holdfastd.log | grep -ciw version"      # this log entry has no code
    expect(world.in_node("db1", void, check=False).out == "1\n", "what it promised before it went back is void")
    rolling.restart(world, "db1")
    expect(world.in_node("db1", void).out == "1\n", "what it promises to its own next start holds")
    _works(world, "db2", leads="db3")
    _in_place(world, "db2", today)


def test_released_version_is_upgraded(world):
    released, today = rolling.release(RELEASE), world.lab.config()["install"]
    with world.other_version():
        _make_cluster(world, released)
        first, begun, kept = world.cluster.run("db1", "export"), rolling.newest(world), _kept(world, "db1")
        with world.rows("msgbox"), mariadb.rows(world):
            _upgrade(world, released, today)
            for node in NODES:
                rolling.expect_runs(world, node, today)
                _expect_kept(world, node, kept)
            wait_until(lambda: rolling.uses_newest_format(world), SOON_S, "the newest format that all speak is in use")
            world.cluster.run("db2", "config", "rollback", str(kept[1][-1][0]), "--yes")
            same = world.cluster.attempt("db1", "config", "diff", "-", stdin=first)
            expect(same.rc == 0, f"back to what the released version was told: {same}")
            _power_cut(world, "db1", "msgbox", today)
        rolling.only_planned(world, begun, ASKED_FOR)
    world.cluster.run("db1", "offline", mariadb.INSTANCE)
    world.cluster.wait_phase(mariadb.INSTANCE, "offline")
