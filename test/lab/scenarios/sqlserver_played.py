"""What only the double of SQL Server can be made to do: each health level with each fault, long starts and stops."""

import re
import time
from concurrent.futures import ThreadPoolExecutor

from support.answers import mentions
from support.world import expect, wait_until

from .sqlserver_client import SERVED_S
from .sqlserver_nodes import Instance

CLUSTER = "sqlserver"
ALONE = ("sqlserver_health_levels", "sqlserver_long_starts_and_stops")      # their timeouts are seconds
OWNERS = ("db1, db2", "db2, db3", "db3, db1")
THIS_SERVER = "CAST(SERVERPROPERTY('ProcessID') AS int)"
CHECKS = (f'[{{name: stuck, database: hf, query: "SELECT COUNT(*) FROM stuck WHERE process = {THIS_SERVER}", '
          'expect: "0"}]')
# What no level acts on. A component's error takes the place of its warning.
HARMLESS = {"system": 2, "resource": 2, "query_processing": 2, "io_subsystem": 2, "slow_s": 0.05}
FAULTS = {      # the level from which it counts, and the reason in history
    "killed": (1, "engine-exited"),
    "silent": (2, "engine-silent"),
    "system": (3, "engine-unwell"),
    "resource": (4, "engine-unwell"),
    "query_processing": (5, "engine-unwell"),
    "check": (5, "check-failed"),
}
FAILURES = {code for _, code in FAULTS.values()}


def _cause(instance, node, faults, **play):
    if "check" in faults:
        instance.ask(f"INSERT INTO stuck (process) VALUES ({THIS_SERVER})", database="hf")
    if "killed" in faults:
        instance.lab[node].run(["kill", "-KILL", str(instance.processes(node)[-1])])
    components = {name: 3 for name in faults if name in HARMLESS}
    instance.play(node, **{**play, **components}, silent="silent" in faults)


def _left_alone(instance, faults, **play):
    """For two timeouts."""
    node = instance.wait_online()
    old = instance.processes(node)
    instance.from_now()
    _cause(instance, node, faults, **play)
    end = time.monotonic() + 2 * instance.world.timeout_s
    wait_until(lambda: time.monotonic() > end or not set(instance.processes(node)) <= set(old), SERVED_S, "its end")
    acted = FAILURES & set(instance.reasons())
    expect(not acted and instance.processes(node) == ([] if "killed" in faults else old),
           f"{instance.name} does not act on {faults} or {play}: {acted}")


def _acted_on(instance, fault):
    node = instance.wait_online()
    old = instance.processes(node)
    instance.from_now()
    _cause(instance, node, [fault])
    wait_until(lambda: FAILURES & set(instance.reasons()), SERVED_S, f"{instance.name} acts on {fault}")
    instance.wait_replaced(node, old)
    found = FAILURES & set(instance.reasons())
    expect(found == {FAULTS[fault][1]}, f"{instance.name}, {fault}: history says {FAULTS[fault][1]}, not {found}")


def _one_level(level, instance):
    """All that it must bear, at once, but for what would hide the rest; then one by one what it must not."""
    borne = [fault for fault, (least, _) in FAULTS.items() if level < least]
    hiding = [fault for fault in ("silent", "killed") if fault in borne]
    _left_alone(instance, [fault for fault in borne if fault not in hiding], **HARMLESS)
    for fault in hiding:
        _left_alone(instance, [fault])
    for fault in FAULTS:
        if fault not in borne:
            _acted_on(instance, fault)
    return f"  level {level}: acts on {[f for f in FAULTS if f not in borne]}, bears {borne}, warnings and slowness"


def test_sqlserver_health_levels(world):
    """An instance for each level, side by side."""
    instances = [Instance(world, f"level{level}", level + 1, OWNERS[level % 3], stop_timeout="2s",
                          health=f"{{level: {level}, timeout: {world.timeout_s}s, checks: {CHECKS}}}")
                 for level in range(6)]
    world.online(*instances)
    with ThreadPoolExecutor(len(instances)) as side_by_side:
        print("\n".join(side_by_side.map(_one_level, range(6), instances)), flush=True)


def test_sqlserver_long_starts_and_stops(world):
    """Side by side, each for twice the timeout: what advances is waited for, what stands still is not."""
    timeout_s = world.timeout_s
    quick = {"start_timeout": f"{timeout_s}s", "stop_timeout": f"{timeout_s}s"}
    plays = {"slow": {"recovery_s": 2 * timeout_s}, "upgraded": {"upgrade_s": 2 * timeout_s},
             "lingering": {"stop_s": 3600}, "stuck": {"recovery_s": 0.5, "recovery_stuck_at": 40, "second": 0.02}}
    slow, upgraded, lingering, stuck = instances = [
        Instance(world, name, lun, OWNERS[lun % 3], **quick) for lun, name in enumerate(plays, 1)]
    world.online(*instances)
    with slow.rows(), upgraded.rows(), lingering.rows():
        for instance in instances:
            instance.play(instance.wait_online(), "play.json", **plays[instance.name])
        with ThreadPoolExecutor(len(instances)) as side_by_side:
            heirs = {instance: instance.owners.split(", ")[1] for instance in instances}
            list(side_by_side.map(lambda i: world.cluster.attempt("db1", "move", i.name, heirs[i], "--no-wait"), heirs))
        stuck.wait_reason("engine-stuck")
        for instance in (slow, upgraded, lingering):
            instance.wait_online(heirs[instance])
            log = instance.log(heirs[instance])
            expect(log.count("Server process ID is") == 1 and "Recovery is complete" in log,
                   f"{instance.name} is online after one start, and has recovered: {log[-500:]}")
        lingering.wait_gone(lingering.owners.split(",")[0])
        lingering.play(heirs[lingering], "play.json")


def test_sqlserver_says_why(world):
    """A slip in a check is refused; forced, its words are told before and after the restart. So is a kill."""
    check = '{name: typo, query: "SELECT 1"}'
    orders = world.online(Instance(world, "orders", stop_timeout="4s",
                                   health=f"{{level: 5, timeout: 6s, checks: [{check}]}}"))

    def apply(change, *more):
        script = f"holdfast export | sed '{change}' > /root/slip.yaml; holdfast apply /root/slip.yaml {' '.join(more)}"
        return world.in_node("db2", ["sh", "-c", script], check=False)

    def warned(code):
        return any(w["code"] == code and "SELEKT" in str(w) for w in world.cluster.status("db2")["warnings"])

    done = apply("s/SELECT 1/SELEKT 1/")
    expect(done.rc != 0 and "typo" in done.err and "--force" in done.err, f"it is refused: {done}")
    done = apply("s/SELECT 1/SELEKT 1/; s/level: 5/level: 4/")
    expect(done.rc == 0 and "health.level" in done.err, f"below level 5 it gets a remark: {done}")
    expect(apply("s/level: 4/level: 5/").rc != 0, "it is tried when it begins to count")
    expect(apply("s/level: 4/level: 5/", "--force").rc == 0, "who knows better may")
    for code in ("engine-unwell", "engine-failed"):
        wait_until(lambda code=code: warned(code), SERVED_S, f"status has {code} with the server's words")
    expect(apply("s/SELEKT 1/SELECT 1/").rc == 0, "it is mended")
    node = orders.wait_online()
    for words in (("why", "orders"), ("history",)):
        expect("SELEKT" in world.cluster.run("db2", *words), f"{words} has the cause")
    orders.play(node, stop_s=3600)
    said = world.cluster.run("db2", "offline", "orders")
    forced = world.cluster.ask("db2", "why", "orders").get("forced_stop")
    expect(forced and mentions(said, forced), f"offline reports the forced stop: {forced} {said}")
    cause = re.search(r"\((.*)\)", forced)[1]
    for words in (("why", "orders"), ("history",)):
        expect(mentions(world.cluster.run("db2", *words), cause), f"{words} shows the cause: {cause}")


def test_sqlserver_stop_outlives_the_daemon(world):
    """The next daemon lets the server end in order, and a file that nobody has synced comes along."""
    orders = world.online(Instance(world, "orders"))
    orders.play("db1", stop_s=3600)
    world.in_node("db1", ["sh", "-c", f"echo whole > {orders.data}/orders.bak"])
    before = len(orders.log("db1"))
    world.cluster.run("db2", "move", "orders", "db3", "--no-wait")
    wait_until(lambda: "is terminating" in orders.log("db1")[before:], SERVED_S, "its stop has begun")
    world.in_node("db1", ["systemctl", "restart", "holdfastd"])
    world.cluster.wait_members(3)
    orders.play("db1", stop_s=0)
    orders.wait_online("db3")
    expect("due to server shutdown" in orders.log("db1")[before:], "it has ended in order")
    expect(world.in_node("db3", ["cat", f"{orders.data}/orders.bak"]).out == "whole\n", "the file is whole")
