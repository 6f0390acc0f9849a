"""Two nodes, one array and the witness disk: exactly one side goes on, and never none for long."""

from support import pair
from support.answers import plan
from support.world import INSTANCES, expect, wait_until

# These depend on timeouts of a few seconds, or measure processor time.
ALONE = ("pair_witness_pauses", "pair_vote_comes_late")
CLUSTER = "pair"           # of these scenarios; see test/lab/run
WITNESS = "readlink -f /dev/disk/by-id/wwn-0x6001405a11ce00000000000000000000 | xargs basename"


def _set_witness(world, node, state):
    """The disk alone, as this node sees it: offline or running."""
    world.in_node(node, f"echo {state} > /sys/block/$({WITNESS})/device/state")


def wait_alone(world, node):
    """An heir may serve before the other node counts as gone, and before the witness has voted."""
    def look():
        status = world.cluster.status(node)
        return (status and status["cluster"]["quorate"] and status["cluster"]["current"] and
                [n["name"] for n in status["nodes"] if n["state"] == "up"] == [node])
    wait_until(look, pair.TAKEOVER_S, f"{node} and the witness go on")


def test_pair_power_cut_of_db1(world):
    pair.power_cut(world, "db1")


def test_pair_power_cut_of_db2(world):
    pair.power_cut(world, "db2")


def test_pair_private_network_cut(world):
    """The other network carries on: nothing moves."""
    with world.rows() as clients:
        before = {n: world.cluster.instance(n)["generation"] for n in INSTANCES}
        world.lab.cut("db1", "private")
        for client in clients.values():
            client.wait_rows(300)
        after = {n: world.cluster.instance(n)["generation"] for n in INSTANCES}
        expect(before == after, f"nothing moved: {before} {after}")


def test_pair_all_networks_cut(world):
    pair.all_networks_cut(world, "db2")


def test_pair_parted_in_silence(world):
    pair.parted_in_silence(world)


def test_pair_witness_lost(world):
    """Alone it costs nothing but a warning; with a node as well nobody acts, and says why."""
    with world.rows() as clients:
        before = {n: world.cluster.postmaster(n) for n in INSTANCES}
        for node in ("db1", "db2"):
            _set_witness(world, node, "offline")
        for node in ("db1", "db2"):
            wait_until(lambda n=node: "witness-lost" in pair.codes(world, n), 30, f"{node} warns")
        for client in clients.values():
            client.wait_rows(100)
        wait_until(lambda: plan(world, "db2")["verdict"]["node"]["no_quorum"], 30,
                   "plan does not count the witness's vote")
        expect({n: world.cluster.postmaster(n) for n in INSTANCES} == before, "nothing moved")
        world.lab.power_off("db1")
        pair.nothing_on(world, "db2")
        wait_until(lambda: {"no-quorum", "witness-lost"} <= pair.codes(world, "db2").keys(), 30,
                   "status says what is missing")
        why = world.cluster.attempt("db2", "why", "msgbox")
        expect("quorum" in why.out + why.err, f"so does why: {why}")
        _set_witness(world, "db2", "running")
        pair.all_on(world, "db2")
        world.lab.power_on("db1")
        world.cluster.wait_members(2)


def test_pair_witness_pauses(world):
    """One node is left, and the witness answers nothing but errors for five seconds: all goes on."""
    world.lab.power_off("db1")
    pair.all_on(world, "db2")
    wait_until(lambda: pair.witness(world, "db2")["votes"], 30, "db2 has the vote of the witness")
    before = {n: world.cluster.postmaster(n) for n in INSTANCES}
    state = f"/sys/block/$({WITNESS})/device/state"
    world.in_node("db2", f"s={state}; echo offline > $s; sleep 5; echo running > $s")
    wait_until(lambda: pair.witness(world, "db2")["answers"], 30, "db2 sees the witness again")
    expect({n: world.cluster.postmaster(n) for n in INSTANCES} == before, "no database was stopped")
    world.lab.power_on("db1")
    world.cluster.wait_members(2)


def test_pair_vote_comes_late(world):
    """While corosync waits for the vote it leaves the node's only processor to those who bring it."""
    vote = "$(pgrep -x holdfast-vote)"

    def gave_up():
        log = "grep -c 'lost contact with quorum device' /var/log/corosync.log"
        return int(world.in_node("db2", log, check=False).out)

    def used_ticks():
        stat = world.in_node("db2", f"cat /proc/{world.pid('db2', 'corosync')}/stat").out
        return sum(int(n) for n in stat.rpartition(")")[2].split()[11:13])
    pair.wait_votes(world)
    before, ticks = gave_up(), used_ticks()
    world.in_node("db2", f"kill -STOP {vote}")
    try:
        world.lab.power_off("db1")
        wait_until(lambda: gave_up() > before, 30, "corosync waited its 3 s in vain")
        ticks = used_ticks() - ticks
    finally:
        world.in_node("db2", f"kill -CONT {vote}")
    expect(ticks < 150, f"corosync used less than half of the processor: {ticks} of some 300 ticks")
    pair.all_on(world, "db2")
    world.lab.power_on("db1")
    world.cluster.wait_members(2)


def test_pair_full_power_cut(world):
    """Both go; one comes back and serves everything with the witness."""
    with world.rows():
        for node in ("db1", "db2"):
            world.lab.power_off(node)
        world.lab.power_on("db2")
        pair.all_on(world, "db2", 90)
        world.lab.power_on("db1")
        world.cluster.wait_members(2)
        expect(len(pair.serving(world, "db1")) == 0, "db1 takes nothing by itself")


def test_pair_change_made_alone(world):
    """db1 changes the configuration while db2 is down, and dies: db2 finds it on the witness."""
    world.lab.power_off("db2")
    pair.all_on(world, "db1")
    wait_alone(world, "db1")
    changed = world.yaml.replace("restarts: unlimited", "restarts: 7")
    expect(changed != world.yaml, "there is something to change")
    world.cluster.apply(changed, "db1")
    world.lab.power_off("db1")
    world.lab.power_on("db2")
    pair.all_on(world, "db2", 90)
    said = world.cluster.run("db2", "export")
    expect("restarts: 7" in said, f"db2 has the change that it never heard of:\n{said}")
    world.lab.power_on("db1")
    world.cluster.wait_members(2)
