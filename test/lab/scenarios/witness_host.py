"""Two nodes, one array and a witness host (corosync-qnetd): exactly one side goes on."""

from scenarios.validate import _of_all, _verdict
from scenarios.witness import wait_alone
from support import pair
from support.answers import wait_no_warning, wait_warning
from support.world import INSTANCES, expect, wait_until

CLUSTER = "hosted"         # of these scenarios; see test/lab/run


def test_hosted_power_cut_of_db1(world):
    pair.power_cut(world, "db1")


def test_hosted_power_cut_of_db2(world):
    pair.power_cut(world, "db2")


def test_hosted_all_networks_cut(world):
    pair.all_networks_cut(world)


def test_hosted_parted_in_silence(world):
    pair.parted_in_silence(world)


def test_hosted_host_lost(world):
    """Alone it costs nothing but a warning; with a node as well nobody acts until it is back."""
    pair.wait_votes(world)
    with world.rows() as clients:
        before = {n: world.cluster.postmaster(n) for n in INSTANCES}
        world.host.stop()
        for node in ("db1", "db2"):
            wait_until(lambda n=node: "witness-lost" in pair.codes(world, n), 30, f"{node} warns")
        for client in clients.values():
            client.wait_rows(100)
        expect({n: world.cluster.postmaster(n) for n in INSTANCES} == before, "nothing moved")
        world.lab.power_off("db1")
        pair.nothing_on(world, "db2")
        world.host.start()
        pair.all_on(world, "db2")
        world.lab.power_on("db1")
        world.cluster.wait_members(2)
        pair.wait_votes(world)
        wait_no_warning(world, "db1", "witness-lost")


def _validated(world):
    """What validate says of the witness; its exit status speaks of all checks."""
    answer = _of_all(world, "db1")
    return {check.split(".")[1]: _verdict(world, "db1", answer, check)["result"]
            for check in answer["by"] if "quorum.witness" in check}


def test_hosted_validate(world):
    """The service, the certificate and the way to the host, on every node."""
    pair.wait_votes(world)
    said = _validated(world)
    expect(set(said.values()) == {"pass"} and len(said) == 4, f"all is there: {said}")
    world.host.stop()
    said = _validated(world)
    expect(said["witness"] == "fail", f"the host does not answer: {said}")
    world.host.start()


def test_hosted_change_made_alone(world):
    """The host holds no state: with one of two nodes down a change is refused."""
    pair.wait_votes(world)
    world.lab.power_off("db1")
    pair.all_on(world, "db2")
    wait_alone(world, "db2")
    world.node("db2").put(world.yaml.replace("restarts: unlimited", "restarts: 7"), "/root/other.yaml")
    done = world.cluster.attempt("db2", "apply", "/root/other.yaml")
    expect(done.rc != 0 and "restarts: 7" not in world.cluster.run("db2", "export"),
           f"the change is refused: {done}")
    world.lab.power_on("db1")
    world.cluster.wait_members(2)


def test_hosted_instance_named_well(world):
    """Its folder for sockets has the name of the file by which older nodes asked for the host's vote."""
    pair.wait_votes(world)
    world.cluster.run("db1", "offline", "main", "--yes")
    world.cluster.apply(world.yaml.replace("  main:", "  well:"), "db1")
    world.cluster.wait_online("well")
    pair.wait_votes(world)
    world.cluster.run("db1", "offline", "well", "--yes")
    world.cluster.apply(world.yaml, "db1")


def test_hosted_disk_instead(world):
    """A disk takes the place of a host that is dead, as status advises, and gives it back to one that is well."""
    pair.wait_votes(world)
    before = {n: world.cluster.postmaster(n) for n in INSTANCES}
    disk = world.lab.device(0)
    world.host.stop()
    wait_warning(world, "db1", "witness-lost", "corosync-qdevice", "cluster.yaml", "holdfast apply")
    world.cluster.apply(world.yaml.replace("host: 10.77.9.1", f"disk: {disk}"), "db1")
    for node in ("db1", "db2"):
        wait_until(lambda n=node: (world.cluster.ask(n, "status")["cluster"]["witness_disk"] or
                                   {"votes": False})["votes"], 30, f"{node} has the disk's vote")
        gone = world.in_node(node, ["systemctl", "is-active", "corosync-qdevice"], check=False)
        expect(gone.rc != 0, f"corosync-qdevice was stopped on {node}")
    world.host.start()
    world.cluster.apply(world.yaml, "db1")
    pair.wait_votes(world)
    expect({n: world.cluster.postmaster(n) for n in INSTANCES} == before, "no database was stopped")
