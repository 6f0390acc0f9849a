"""The certificates of a node are valid for its host name in `nodes`."""

from support.replicated import DEADLINE_S
from support.tls import Secured
from support.web import start_web, stop_web
from support.world import expect, wait_until

CLUSTER = "replicated"
CONSOLE = 5412
NAME = "first.example.com"


def test_tls_host_name(world):
    orders, node = Secured(world, "postgresql").create(), world.lab["db1"]

    def names(port):
        return orders.presented("db1", "-ext subjectAltName", port)

    def named(name):
        return orders.configure().replace(f"public: {node.address()}", f"public: {name}")

    def changes(text):
        node.put(text, "/tmp/named.yaml")
        return world.cluster.ask("db1", "apply", "/tmp/named.yaml", "--dry-run")["changes"]
    hosts = node.run("cat /etc/hosts").out
    node.run("cat >> /etc/hosts", stdin=f"{node.address()} {NAME}\n")
    start_web(world.lab, ["db1"])
    try:
        expect(len(changes(named(NAME))) == 1, "the new host name is one change")
        with orders.load():
            world.cluster.apply(named(NAME), "db1", "--yes")
            wait_until(lambda: f"DNS:{NAME}" in names(0), DEADLINE_S, "the server's certificate has the name")
            wait_until(lambda: f"DNS:{NAME}" in names(CONSOLE), DEADLINE_S, "the console's certificate has the name")
        exported = world.cluster.run("db1", "export")
        expect(NAME not in exported and not changes(exported), "an export has the address, and keeps the name")
        expect(not changes(named(NAME.upper())), "the same name is no change")
    finally:
        node.run("cat > /etc/hosts", stdin=hosts)
        stop_web(world.lab)
