"""The checklist: what administrators of such clusters break before they go live, and some more."""

from .scenario import scenario
from .trial import STOPPED_S, expect


# -- Power

@scenario("power-active", "Power failure on the active server",
          "the instance fails over to its failover target, and does not fail back when the node returns")
def power_active(trial):
    trial.fault(f"{trial.active} lost power", lambda: trial.lab.power_off(trial.active))
    owner = trial.moves()
    trial.lab.power_on(trial.active)
    trial.whole()
    expect(trial.cluster.owner(trial.scenario.instance) == owner, "the instance does not fail back")


@scenario("power-passive", "Power failure on the passive server",
          "no instance on the active node moves, and clients are not interrupted")
def power_passive(trial):
    node = trial.passive
    trial.fault(f"{node} lost power", lambda: trial.lab.power_off(node))
    trial.cluster.wait_members(len(trial.lab.nodes) - 1)
    trial.goes_on(*trial.untouched(node))
    _rest_is_served(trial, node)


def _rest_is_served(trial, node):
    """Of two nodes the other one is active as well: what it ran goes on here."""
    for name in set(trial.home) - set(trial.untouched(node)):
        trial.served_again(name)


@scenario("power-all", "Power failure of every server",
          "when power is back, the cluster forms and starts all instances automatically")
def power_all(trial):
    names = [n.name for n in trial.lab.nodes]

    def cut():
        for name in names:
            trial.lab.power_off(name)
        for name in names:
            trial.lab.power_on(name, wait=False)
    trial.fault("all nodes lost power", cut)
    trial.whole()
    for name in trial.clients:
        trial.served_again(name)


# -- Disk

@scenario("disk-active", "Loss of the disk connection on the active server",
          "the instance fails over; the old node cleans up automatically when its storage path returns")
def disk_active(trial):
    trial.fault(f"{trial.active} lost its path to the array",
                lambda: trial.lab.cut(trial.active, "disks"))
    trial.moves()
    trial.lab.heal(trial.active, "disks")
    trial.gone(trial.active, trial.scenario.instance, 120)
    trial.whole()


# -- Networks

@scenario("public-active", "Broken public network connection on the active server",
          "the instance fails over to a node that clients can reach")
def public_active(trial):
    _give_gateways(trial)
    trial.fault(f"the public network of {trial.active} was cut",
                lambda: trial.lab.cut(trial.active, "public"))
    trial.moves()
    trial.lab.heal(trial.active, "public")
    trial.whole()


def _give_gateways(trial):
    """Two nodes that do not hear each other tell by their gateway who is cut off
    (docs/concepts/failover.md)."""
    for node in trial.lab.nodes:
        trial.in_node(node.name, "ip route replace default via 10.77.0.1 dev public0")


@scenario("private-active", "Broken private network connection on the active server",
          "the cluster uses the public network and shows a warning; no instance moves")
def private_active(trial):
    _cut_unnoticed(trial, trial.active, "private")


@scenario("public-passive", "Broken public network connection on the passive server",
          "no instance on the active node moves, and status shows a warning")
def public_passive(trial):
    _give_gateways(trial)
    _cut_unnoticed(trial, trial.passive, "public")


@scenario("private-passive", "Broken private network connection on the passive server",
          "no instance moves, and status shows a warning")
def private_passive(trial):
    _cut_unnoticed(trial, trial.passive, "private")


def _cut_unnoticed(trial, node, network):
    trial.fault(f"the {network} network of {node} was cut", lambda: trial.lab.cut(node, network))
    trial.says(node, f"the {network} network")
    if network == "public":
        trial.goes_on(*trial.untouched(node))
        _rest_is_served(trial, node)
    else:
        trial.goes_on(*trial.home)
    trial.lab.heal(node, network)
    trial.whole()


@scenario("isolated-active", "The active server loses all networks but keeps its storage path",
          "the instance fails over, and the isolated node stops its database server")
def isolated_active(trial):
    node = trial.active

    def cut():
        trial.lab.cut(node, "public")
        trial.lab.cut(node, "private")
    trial.fault(f"{node} was cut off from both networks", cut)
    trial.moves()
    trial.gone(node, trial.scenario.instance)
    trial.lab.heal(node, "public")
    trial.lab.heal(node, "private")
    trial.whole()


# -- The database service

@scenario("engine-killed", "Failed database service", "the instance restarts on the same node")
def engine_killed(trial):
    pid = str(trial.cluster.postmaster(trial.scenario.instance))
    trial.fault("the server's main process was killed",
                lambda: trial.in_node(trial.active, ["kill", "-9", pid]))
    trial.restarts_in_place()


@scenario("engine-hung", "Unresponsive database service",
          "after health.timeout the instance is restarted or moved")
def engine_hung(trial):
    pid = str(trial.cluster.postmaster(trial.scenario.instance))
    trial.fault("the server's main process was stopped (SIGSTOP)",
                lambda: trial.in_node(trial.active, ["kill", "-STOP", pid]))
    trial.has_a_new_engine()


# -- The node

@scenario("frozen-active", "The active server freezes, and resumes after the failover",
          "the instance fails over, and the array rejects writes from the old node")
def frozen_active(trial):
    node = trial.active
    trial.fault(f"{node} was frozen", lambda: trial.lab.freeze(node))
    trial.moves()
    trial.lab.thaw(node)
    trial.gone(node, trial.scenario.instance, 60)
    trial.whole()


@scenario("corosync-killed", "Corosync killed on the active server",
          "the instance keeps running or fails over, and the node rejoins automatically")
def corosync_killed(trial):
    node = trial.active
    pid = str(trial.world.pid(node, "corosync"))
    trial.fault(f"corosync on {node} was killed", lambda: trial.in_node(node, ["kill", "-9", pid]))
    trial.whole()
    trial.served_again(trial.scenario.instance)


@scenario("holdfastd-killed", "holdfastd killed on the active server",
          "holdfastd restarts and adopts the running instances; clients are not interrupted")
def holdfastd_killed(trial):
    node = trial.active
    before = trial.world.pid(node, "holdfastd")
    trial.fault(f"holdfastd on {node} was killed",
                lambda: trial.in_node(node, ["kill", "-9", str(before)]))
    trial.wait(lambda: trial.world.pid(node, "holdfastd") not in (0, before), "holdfastd is back")
    trial.whole()
    trial.goes_on("msgbox", "main")


@scenario("majority-lost", "Two of three servers lost",
          "the last node stops its instances and reports why; they start again when quorum returns",
          nodes=(3,))
def majority_lost(trial):
    gone = trial.others(trial.active)

    def cut():
        for node in gone:
            trial.lab.power_off(node)
    trial.fault(f"{' and '.join(gone)} lost power", cut)
    trial.gone(trial.active, trial.scenario.instance, STOPPED_S)
    trial.says(trial.active, "quorum")
    for node in gone:
        trial.lab.power_on(node, wait=False)
    for node in gone:
        trial.lab[node].wait_ready(60)
    trial.whole()
    for name in trial.clients:
        trial.served_again(name)


# -- What administrators do

@scenario("move", "Planned move to another node and back", "each move interrupts clients briefly")
def move(trial):
    name, home = trial.scenario.instance, trial.active
    trial.fault(f"holdfast move {name} {trial.passive}",
                lambda: trial.cluster.run(trial.passive, "move", name, trial.passive, "--yes"))
    trial.moves()
    trial.cluster.run(trial.passive, "move", name, home, "--yes")
    trial.cluster.wait_online(name, home)


@scenario("drain", "Maintenance: the active server is drained and resumed",
          "all instances move off the node, and none moves back automatically")
def drain(trial):
    node = trial.active
    trial.fault(f"holdfast drain {node}", lambda: trial.cluster.run(node, "drain", node, "--yes"))
    trial.moves()
    trial.gone(node, trial.scenario.instance)
    trial.cluster.run(node, "resume", node)
