#!/usr/bin/python3
"""test_routes.py HOLDFAST-GUARD: routes through a real HAProxy under a real systemd, with mock nodes."""

import base64
import json
import socket
import sys
import tempfile
import time
import unittest
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "databases"))
sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "web"))

import test_guard                                                                                   # noqa: E402
from certificates import issue, pin                                                                 # noqa: E402
from named_servers import HOSTS, PORT, Server, Session, enter_namespace, powered_off, reached       # noqa: E402
from test_guard import GuardHost, is_possible, soon                                                 # noqa: E402

WRITE, READ = PORT, PORT + 1
HAPROXY = "holdfast-guard-haproxy"
OLD_CA, NEW_CA, NEWEST_CA = "Holdfast-CA-old", "Holdfast-CA-new", "Holdfast-CA-newest"


class Node(test_guard.Node):
    def routes(self):
        now = self.now
        route = {"port": PORT, "address": None, "primary": now.get("primary", "db1")}
        return {"cluster": now["name"], "decisions": now["decisions"], "down": now.get("down", []),
                "nodes": now.get("hosts", HOSTS), "identity": now.get("identity", 1),
                "instances": {"orders": {**route, "replicas": now.get("replicas", ["db2", "db3"])},
                              "shared": {**route, "address": HOSTS["db3"]}}}

    def status(self):
        return {**super().status(), **({} if self.now.get("old") else {"routes": self.routes()})}


class NewNode(Node):
    """It presents a provisional certificate to its first connections."""

    def __init__(self, connections):
        self.connections = connections
        super().__init__("provisional")

    def get_request(self):
        if self.connections == 0:
            self.socket.context.load_cert_chain(f"{test_guard.KEYS}/good.pem", f"{test_guard.KEYS}/good.key")
        self.connections -= 1
        return super().get_request()


def chain(name, issuer, *rest, **options):
    """Issues a node's certificate, and appends those that the node sends with it."""
    text = issue(test_guard.KEYS, name, issuer, **options) + "".join(map(pem, rest))
    Path(test_guard.KEYS, f"{name}.pem").write_text(text)
    return name


def pem(name):
    return Path(test_guard.KEYS, f"{name}.pem").read_text()


def token_for(*trusted):
    body = json.dumps(["id", "root", "???>>>", "view", 0, 1, " ".join(pin(test_guard.KEYS, one) for one in trusted)])
    return f"hf1.{base64.urlsafe_b64encode(body.encode()).decode().rstrip('=')}.seal"


class Routes(unittest.TestCase):
    def setUp(self):
        self.host = GuardHost(PROGRAM)
        self.addCleanup(self.host.end)
        self.addCleanup(lambda: print(self.host.read("log"), self.host.read("systemd.log")[-3000:]))
        self.node = Node("good")
        self.addCleanup(self.node.end)
        for name in HOSTS:
            self.addCleanup(Server(name).end)

    def setup(self, *words, token="hf1.good"):
        return self.host.guard("setup", *words, stdin=token + "\n")

    def begin(self):
        done = self.setup("orders", "--nodes", self.node.name, "--trust-nodes")
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        self.host.said("route orders.write: 127.0.0.1:5432 -> db1")
        return self.session("db1")

    def session(self, node, port=WRITE):
        session = Session(port)
        self.addCleanup(session.close)
        self.assertEqual(session.node(), node)
        return session

    def leads_to(self, *nodes, name="orders.write"):
        soon(lambda: any((route["name"], route["open"]) == (name, list(nodes))
                         for route in self.host.status()["routes"]), f"{name} leads to {nodes}")

    def workers(self):
        return set(self.host.run("pgrep", "-P", self.host.show(HAPROXY, "MainPID")).stdout.split())

    def test_a_failover(self):
        writer = self.begin()
        self.assertEqual((self.host.guard("check").returncode, self.host.guard("status").returncode), (0, 0))
        self.assertEqual({reached(READ) for _ in range(6)}, {"db2", "db3"})
        with powered_off("db1"):
            early = Session(WRITE)      # connects while HAProxy still tries the dead node
            self.addCleanup(early.close)
            self.node.set(primary=None, down=["db1"])
            self.assertEqual(writer.node(), "")
            self.leads_to()
            waiting = Session(WRITE)
            self.addCleanup(waiting.close)
            self.node.set(primary="db2", replicas=["db3"])
            self.assertEqual(waiting.node(), "db2")
            self.assertIn(early.node(), ("db2", ""))
        reader = self.session("db3", READ)
        self.node.set(replicas=[], down=[])
        self.leads_to("db2", name="orders.read")
        self.assertEqual((reached(READ), reader.node()), ("db2", "db3"))
        self.node.set(down=["db2", "db3"])      # in failsafe mode, the primary outlives its node's membership
        soon(lambda: not reader.node(), "the session on a lost node ends")
        self.assertEqual(waiting.node(), "db2")

    def test_reloads_and_restarts(self):
        writer, host = self.begin(), self.host
        before = self.workers()
        host.systemctl("reload", HAPROXY)
        soon(lambda: self.workers() > before, "an old and a new process run")
        host.systemctl("restart", "holdfast-guard")
        host.said("route orders.write", 2)
        self.assertEqual((writer.node(), reached(WRITE)), ("db1", "db1"))
        self.node.set(primary="db2")
        soon(lambda: not writer.node(), "the session in the old process ends")
        soon(lambda: reached(WRITE) == "db2", "the new process follows")

        host.systemctl("stop", "holdfast-guard")
        host.systemctl("restart", HAPROXY)
        writer = self.session("db2")
        self.node.set(primary="db3")
        host.systemctl("start", "holdfast-guard")
        soon(lambda: not writer.node(), "the guard makes up for the failover that it missed")
        self.assertEqual(reached(WRITE), "db3")

        host.systemctl("stop", HAPROXY)
        self.node.set(primary="db1")
        self.leads_to("db1")
        self.assertIn("HAProxy is not responding", host.guard("status").stdout)
        self.assertFalse(any(route["applied"] for route in host.status()["routes"]))
        host.systemctl("start", HAPROXY)
        soon(lambda: all(route["applied"] for route in host.status()["routes"]), "HAProxy confirms the routes")
        self.assertEqual(reached(WRITE), "db1")

    def test_a_hung_old_process(self):
        writer, host = self.begin(), self.host
        (old,) = self.workers()
        host.systemctl("reload", HAPROXY)
        soon(lambda: self.workers() > {old}, "an old and a new process run")
        host.run("kill", "-STOP", old)
        self.addCleanup(host.run, "kill", "-CONT", old)
        began = time.monotonic()
        for primary in ("db2", "db3") * 6:      # more switches than the master has connections
            self.node.set(primary=primary)
            soon(lambda node=primary: reached(WRITE) == node, "the new process follows")
        self.assertLess(time.monotonic() - began, 12, "no switch waits for the 2 s timeout")
        host.said(f"the old HAProxy process {old} is not responding")
        host.run("kill", "-CONT", old)
        soon(lambda: not writer.node(), "the session ends once the old process answers")
        soon(lambda: host.guard("status").returncode == 0, "the problem is resolved")

    def test_ports_in_use(self):
        host = self.host
        with socket.create_server(("127.0.0.1", READ)):
            done = self.setup("orders", "--nodes", self.node.name, "--trust-nodes")
        self.assertEqual(done.returncode, 9)
        self.assertIn(f"another program is using 127.0.0.1:{READ}", done.stderr)
        self.begin()
        host.put("guard.yaml", host.read("guard.yaml").replace(f":{READ}", ":6000"))
        self.assertEqual(host.guard("check").returncode, 0)
        with socket.create_server(("127.0.0.1", 6000)):
            done = host.guard("check")
        self.assertEqual(done.returncode, 9)
        self.assertIn("guard.yaml:6: another program is using 127.0.0.1:6000", done.stdout)

    def test_changed_nodes_and_ports(self):
        self.node.set(hosts={"db1": HOSTS["db1"], "db2\n    bind :1": HOSTS["db2"], "db3": "127.0.0.13 backup"})
        writer, host = self.begin(), self.host
        self.assertNotRegex(host.run("cat", "/var/lib/holdfast-guard/haproxy.cfg").stdout, "db2|db3")
        self.node.set(hosts=HOSTS)
        host.put("guard.yaml", host.read("guard.yaml") + "  shared: {write: 6000}\n")
        host.systemctl("restart", "holdfast-guard")
        soon(lambda: reached(6000) == "db3", "HAProxy has the new port")
        self.assertEqual(writer.node(), "db1")
        self.node.set(primary="db3")
        soon(lambda: reached(WRITE) == "db3" and not writer.node(), "the new node takes over")

    def test_without_a_trusted_node_nothing_changes(self):
        writer, host = self.begin(), self.host
        self.node.set(quorate=False, primary="db2")
        host.said("lacks quorum")
        host.systemctl("restart", "holdfast-guard")
        host.said("lacks quorum", 2)
        self.node.set(quorate=True, decisions=5)
        host.said("is older")
        self.assertEqual((writer.node(), reached(WRITE)), ("db1", "db1"))
        host.systemctl("restart", HAPROXY)
        self.assertEqual(reached(WRITE), "db1")

    def test_a_rebuilt_cluster(self):
        rebuilt = Node("good")
        self.addCleanup(rebuilt.end)
        done = self.setup("orders", "--nodes", f"{self.node.name},{rebuilt.name}", "--trust-nodes")
        self.assertEqual(done.returncode, 0, done)
        self.leads_to("db1")
        rebuilt.set(identity=2, decisions=5, primary="db2")
        self.host.said("belongs to a rebuilt cluster")
        self.host.systemctl("restart", "holdfast-guard")
        self.host.said("belongs to a rebuilt cluster", 2)
        rebuilt.set(decisions=900)
        self.node.set(primary="db3")
        self.leads_to("db3")
        rebuilt.set(decisions=5)
        self.node.set(name="lost")
        self.leads_to("db2")
        self.assertEqual(reached(WRITE), "db2")

    def test_a_key_renewal(self):
        writer, host = self.begin(), self.host
        self.node.token = "hf1.new"
        self.node.set()
        host.said("rejected the API token")
        self.node.set(primary="db2", decisions=5)
        asked = self.node.asked.count("/routes")
        soon(lambda: self.node.asked.count("/routes") > asked + 2, "the guard has seen the old state")
        self.assertEqual(writer.node(), "db1")
        self.node.set(primary="db3", decisions=200)
        soon(lambda: reached(WRITE) == "db3" and not writer.node(), "the route follows without a token")
        self.assertEqual(host.guard("status").returncode, 1)
        writer = self.session("db3")
        self.assertEqual(self.setup(token="hf1.new").returncode, 0)
        soon(lambda: host.guard("status").returncode == 0, "the new token works")
        self.assertEqual(writer.node(), "db3")

    def test_setup_waits_for_the_issued_certificate(self):
        self.node = NewNode(connections=3)
        self.addCleanup(self.node.end)
        self.begin()
        self.assertEqual(self.host.read("nodes.pem"), Path(test_guard.KEYS, "good.pem").read_text())

    def test_setup_refuses_a_provisional_certificate(self):
        node = NewNode(connections=sys.maxsize)
        self.addCleanup(node.end)
        done = self.setup("orders", "--nodes", node.name, "--trust-nodes")
        self.assertEqual((done.returncode, self.host.read("nodes.pem"), node.asked), (3, "", []))
        self.assertIn("provisional certificate", done.stderr)

    def nodes_with(self, token, *keys):
        nodes = [Node(key) for key in keys]
        for node in nodes:
            self.addCleanup(node.end)
            node.token = token
        return nodes, ("--nodes", ",".join(node.name for node in nodes))

    def renew(self, node, key):
        node.socket.context.load_cert_chain(f"{test_guard.KEYS}/{key}.pem", f"{test_guard.KEYS}/{key}.key")

    def test_the_token_names_the_certificates(self):
        token = token_for(OLD_CA, "good", "company")
        own = chain("own", "company", "company")
        nodes, option = self.nodes_with(token, chain("a", OLD_CA, OLD_CA), chain("b", OLD_CA, OLD_CA), "good", own)
        done = self.setup("orders", *option, token=f"\ufeff {token}\r")
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        self.assertEqual(self.host.read("nodes.pem").split("\n", 1)[1], pem(OLD_CA) + pem("good") + pem("company"))

        self.renew(nodes[0], chain("renewed", OLD_CA, OLD_CA))
        self.renew(nodes[1], chain("crossed", NEWEST_CA, "second-cross", "cross", OLD_CA))
        self.renew(nodes[3], chain("own-renewed", "company", "company"))
        done = self.host.guard("check")
        self.assertEqual(done.returncode, 0, done.stdout)

        self.renew(nodes[0], "crossed")
        token = token_for(NEWEST_CA, "good", "company")
        for node in nodes:
            node.token = token
        done = self.setup(token=token)
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        self.assertEqual(self.host.read("nodes.pem").split("\n", 1)[1],
                         pem("second-cross") + pem("good") + pem("company"))
        for key, status in (("renewed", 9), (chain("plain", NEWEST_CA, NEWEST_CA), 0)):     # the retired CA; no chain
            self.renew(nodes[0], key)
            self.assertEqual(self.host.guard("check").returncode, status, key)

        self.host.put("nodes.pem", edited := pem(NEWEST_CA) + pem("good") + pem("company"))
        self.assertEqual((self.setup(token=token).returncode, self.host.read("nodes.pem")), (0, edited))

    def test_the_token_goes_to_no_other_server(self):
        token = token_for(OLD_CA)
        for key in ("bad", chain("borrowed", "company", OLD_CA), chain("other", NEW_CA, NEW_CA),
                    chain("misnamed", OLD_CA, OLD_CA, names="IP:127.0.0.9"),
                    chain("expired", OLD_CA, OLD_CA, seconds=(-7200, -3600)),
                    chain("by-a-node", chain("node", OLD_CA), "node", OLD_CA)):
            (node,), option = self.nodes_with(token, key)
            for more in ((), ("--trust-nodes",)) if key != "other" else (("--trust-nodes",),):
                done = self.setup("orders", *option, *more, token=token)
                self.assertEqual((done.returncode, node.asked, self.host.read("nodes.pem")), (9, [], ""), done.stderr)

    def test_setup_with_fingerprints_waits_for_the_issued_certificate(self):
        node = NewNode(connections=3)
        self.addCleanup(node.end)
        node.token = token_for("good")
        self.assertEqual(self.setup("orders", "--nodes", node.name, token=node.token).returncode, 0)

    def test_what_setup_refuses(self):
        host, nodes = self.host, ("--nodes", self.node.name)
        host.put("other.pem", Path(test_guard.KEYS, "bad.pem").read_text())
        before = sorted(host.files.iterdir())
        self.assertEqual(self.setup("orders", *nodes).returncode, 2)
        self.assertEqual(self.setup("orders", "--nodes", 'a"]\nx: ["', "--trust-nodes").returncode, 2)
        self.assertEqual(self.setup("orders", *nodes, "--certificates", "/mnt/other.pem").returncode, 9)
        self.assertEqual(self.node.asked, [], "the token went to no unverified node")
        self.assertIn("rejected", self.setup("orders", *nodes, "--trust-nodes", token="hf1.bad").stderr)
        self.assertIn("no route to odrers", self.setup("odrers", *nodes, "--trust-nodes").stderr)
        self.node.set(old=True)
        self.assertIn("upgrade", self.setup("orders", *nodes, "--trust-nodes").stderr)
        self.assertEqual(sorted(host.files.iterdir()), before)

        self.node.set(old=False)
        host.put("own.pem", Path(test_guard.KEYS, "good.pem").read_text())
        self.assertEqual(self.setup("shared", *nodes, "--certificates", "/mnt/own.pem", "--port", "7000").returncode, 0)
        self.assertEqual((reached(7000), reached(7001)), ("db3", ""))
        self.assertEqual(self.setup("orders", *nodes, "--trust-nodes").returncode, 1)
        host.put("guard.yaml", host.read("guard.yaml") + "    read: 7001\n")
        findings = json.loads(host.guard("check", "--json").stdout)["findings"]
        self.assertRegex(findings[0]["text"], "guard.yaml:6: a read port needs")


if __name__ == "__main__":
    enter_namespace()
    PROGRAM = sys.argv.pop(1)
    if not is_possible():
        print("skipped: needs root, systemd and cgroup v2")
        sys.exit(77)
    with tempfile.TemporaryDirectory() as test_guard.KEYS:
        test_guard.certificate("good")
        test_guard.certificate("bad")
        test_guard.certificate("provisional", "/O=Holdfast (provisional)")
        for authority in (OLD_CA, NEW_CA, NEWEST_CA, "company-root"):
            issue(test_guard.KEYS, authority, names=None)
        issue(test_guard.KEYS, "company", "company-root", names=None)
        issue(test_guard.KEYS, "cross", OLD_CA, names=None, key=NEW_CA)
        issue(test_guard.KEYS, "second-cross", NEW_CA, names=None, key=NEWEST_CA)
        unittest.main(verbosity=2, buffer=True)
