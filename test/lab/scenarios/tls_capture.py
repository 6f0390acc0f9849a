"""Nothing secret crosses the network in clear text, from the first command to a failover."""

import base64

from support.capture import Capture
from support.tls import PASSWORD, Secured
from support.world import expect

CLUSTER = "released-replicated"         # its nodes have no cluster yet
ROW, CONTROL = "a-secret-row-of-the-application", "a-row-from-a-client-without-tls"


def _secrets(orders):
    def read(node, path):
        return base64.b64decode(orders.lab[node].run(["base64", path]).out)

    found = {"a row": ROW.encode(), "the application's password": PASSWORD.encode(), "a PEM key": b"PRIVATE KEY",
             "the cluster key": read("db3", "/etc/corosync/authkey")[:48]}
    for node in orders.members():
        key = read(node, f"/run/holdfast/orders@{node}/tls.pem").splitlines()[2]
        found[f"the private key of {node}"] = key
    expect(len(set(found.values())) == len(found), "each server has a key of its own")
    replica = next(node for node in orders.members() if node != orders.primary())
    found["the replication password"] = (
        read(replica, f"/run/holdfast/orders@{replica}/copies.pass").strip().rpartition(b":")[2]
        if orders.is_postgresql else read(replica, "/var/lib/postgresql/orders/master.info").splitlines()[5])
    expect(len(found["the replication password"]) == 32, "the replication password was found")
    return found


def _capture(world, engine):
    with Capture(world.lab) as capture:
        world.form_cluster()
        orders = Secured(world, engine).create("tls: required")
        expect(not orders.ask(f"INSERT INTO t VALUES ('{ROW}')").returncode, "a client verifies the server")
        orders.wait_served("plain", served=False)
        expect(orders.verification() == {"full"}, "the replicas verify the primary")
        secrets, primary = _secrets(orders), orders.primary()
        replica = next(node for node in orders.members() if node != primary)
        orders.run("recopy", f"orders@{replica}", "--yes", "--force")
        orders.wait_healthy()
        world.lab.power_off(primary)
        orders.wait_healthy(0, but=primary)
        orders.wait_served()
        expect(not orders.ask(f"INSERT INTO t VALUES ('{ROW}')").returncode, "the client verifies the new primary")
        expect(orders.ask("SELECT 1", "plain").returncode, "the new primary requires TLS too")
        world.lab.power_on(primary)
        world.cluster.wait_members(3)
        orders.wait_verification("full")
        world.cluster.apply(orders.configure("tls: on"))
        orders.wait_served("plain")
        orders.ask(f"INSERT INTO t VALUES ('{CONTROL}')", "plain")
    expect(capture.contains(CONTROL.encode()) and not capture.dropped, f"the capture works ({capture.dropped} lost)")
    seen = [name for name, secret in secrets.items() if capture.contains(secret)]
    expect(not seen, f"{len(capture.packets)} packets contain no secret, but they have {seen}")


def test_tls_capture_postgresql(world):
    _capture(world, "postgresql")


def test_tls_capture_mariadb(world):
    _capture(world, "mariadb")
