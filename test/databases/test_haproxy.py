#!/usr/bin/python3
"""test_haproxy.py HOLDFAST: the output of `holdfast databases --haproxy` in a real HAProxy, with mock nodes."""

import http.server
import subprocess
import sys
import tempfile
import threading
import unittest
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "lab"))

from holdfast_lab import wait_until                                                                 # noqa: E402
from named_servers import DEADLINE_S, HOSTS, Server, Session, enter_namespace, powered_off, reached  # noqa: E402

WRITE, READ = 15432, 15433
CLUSTER = """cluster: test
networks: {public: {subnet: 127.0.0.0/24}}
nodes: {db1: {public: 127.0.0.11}, db2: {public: 127.0.0.12}, db3: {public: 127.0.0.13}}
instances:
  orders: {engine: {type: postgresql, data: /srv/orders}, storage: replicated}
"""


class Check(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def do_GET(self):
        test = self.server.test
        test.answering.wait(DEADLINE_S)
        self.send_response(200 if (self.server.name == test.primary) == self.path.endswith("/primary") else 503)
        self.end_headers()


class Printed(unittest.TestCase):
    def setUp(self):
        self.primary, self.answering, self.web = "db2", threading.Event(), {}
        self.answering.set()
        for node in HOSTS:
            self.addCleanup(Server(node).end)
            self.start_web(node)
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.file = Path(directory.name, "haproxy.cfg")
        text = subprocess.run([HOLDFAST, "databases", "--file", "-", "--haproxy"], input=CLUSTER, text=True,
                              capture_output=True, check=True).stdout
        self.file.write_text(text.replace("bind *:", "bind 127.0.0.1:1"))

    def start_web(self, node):
        self.web[node] = Server(node, 5411, Check)
        self.web[node].test = self
        self.addCleanup(self.web[node].end)

    def start(self, *options):
        haproxy = subprocess.Popen(["/usr/sbin/haproxy", "-db", "-q", "-f", self.file, *options])
        self.addCleanup(haproxy.wait)
        self.addCleanup(haproxy.kill)
        return haproxy

    def session(self, port=WRITE):
        wait_until(lambda: reached(port), DEADLINE_S, "HAProxy accepts connections")
        session = Session(port)
        self.addCleanup(session.close)
        return session

    def test_no_connection_reaches_an_unchecked_server(self):
        self.answering.clear()
        self.start()

        def connected():
            try:
                return Session(WRITE)
            except ConnectionError:
                return None
        first = wait_until(connected, DEADLINE_S, "HAProxy listens")
        self.addCleanup(first.close)
        self.assertEqual(first.node(), "")
        self.answering.set()
        self.assertEqual(wait_until(lambda: reached(WRITE), DEADLINE_S, "the checks pass"), "db2")
        wait_until(lambda: {reached(READ) for _ in range(4)} == {"db1", "db3"}, DEADLINE_S, "readers reach replicas")

    def test_sessions_end_only_when_another_node_takes_over(self):
        self.start()
        session = self.session()
        self.assertEqual(session.node(), "db2")
        self.web["db2"].end()
        wait_until(lambda: not reached(WRITE), DEADLINE_S, "the check fails")
        self.assertEqual(session.node(), "db2")
        self.start_web("db2")
        wait_until(lambda: reached(WRITE) == "db2", DEADLINE_S, "the check passes")
        self.assertEqual(session.node(), "db2")
        self.primary = "db3"
        wait_until(lambda: reached(WRITE) == "db3", DEADLINE_S, "HAProxy follows")
        self.assertEqual(session.node(), "")

    def test_a_power_cut_ends_the_sessions_of_an_old_process(self):
        old = self.start()
        busy, idle = self.session(), self.session()
        self.assertEqual((busy.node(), idle.node()), ("db2", "db2"))
        self.start("-sf", str(old.pid))

        def handed_over():
            listeners = subprocess.run(["ss", "-Hltnp"], capture_output=True, text=True, check=True).stdout
            return f"pid={old.pid}," not in listeners
        wait_until(handed_over, DEADLINE_S, "the old process stops listening")
        with powered_off("db2"):
            self.assertEqual(busy.node(), "")
            old.wait(DEADLINE_S)        # it exits with its last session, the idle one


if __name__ == "__main__":
    enter_namespace()
    HOLDFAST = sys.argv.pop(1)
    unittest.main(verbosity=2)
