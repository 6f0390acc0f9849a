#!/usr/bin/python3
"""A rolling upgrade waits briefly for a replica that reconnects, and refuses one that stays disconnected.

    test_upgrade_health.py HOLDFAST
"""

import json
import math
import os
import socketserver
import subprocess
import sys
import tempfile
import threading
import unittest

HOLDFAST = None
CONFIGURATION = """
cluster: shop
nodes:
  db1: {public: 10.0.0.1}
  db2: {public: 10.0.0.2}
  db3: {public: 10.0.0.3}
instances:
  orders:
    engine: {type: mysql, data: /var/lib/mysql}
    storage: replicated
"""
NODES = ("db1", "db2", "db3")


def status(connected):
    members = [{"name": f"orders@{node}", "owner": node, "phase": "online",
                "copy": {"leader": "orders@db1", "role": "primary" if node == "db1" else "copy", "safe": True,
                         "streams": connected or node != "db3"}} for node in NODES]
    return {"nodes": [{"name": node, "state": "up"} for node in NODES],
            "instances": [{"name": "orders", "engine": "mysql", "members": members}]}


class Daemon(socketserver.StreamRequestHandler):
    """db3 is disconnected in the first `server.outage` status replies. Requests to the nodes are refused."""

    def handle(self):
        verb = json.loads(self.rfile.readline())["verb"]
        self.server.verbs.append(verb)
        data = {"status": status(self.server.verbs.count("status") > self.server.outage),
                "export": {"text": CONFIGURATION}}.get(verb)
        reply = {"ok": True, "data": data} if data else {"ok": False, "error": {"code": "refused", "text": "refused"}}
        self.wfile.write(json.dumps(reply).encode() + b"\n")


def upgrade(outage):
    """Returns the finished command, and the verbs of its requests."""
    with tempfile.TemporaryDirectory() as directory, \
            socketserver.UnixStreamServer(f"{directory}/control.sock", Daemon) as daemon:
        daemon.verbs, daemon.outage = [], outage
        threading.Thread(target=daemon.serve_forever, args=(0.05,), daemon=True).start()
        try:
            done = subprocess.run([HOLDFAST, "upgrade", "orders", "--to", "8.4", "--yes"], capture_output=True,
                                  text=True, timeout=60, check=False, env={"HOLDFAST_SOCKET": daemon.server_address})
        finally:
            daemon.shutdown()
    return done, daemon.verbs


class Health(unittest.TestCase):
    def test_a_replica_that_reconnects_does_not_prevent_the_upgrade(self):
        done, verbs = upgrade(outage=4)
        self.assertIn("backup-job", verbs, done.stderr)
        self.assertGreater(verbs[:verbs.index("backup-job")].count("status"), 4)

    def test_a_replica_that_stays_disconnected_prevents_the_upgrade(self):
        done, verbs = upgrade(outage=math.inf)
        self.assertEqual(done.returncode, 1)
        self.assertIn("orders@db3 is not replicating", done.stderr)
        self.assertNotIn("backup-job", verbs)


if __name__ == "__main__":
    HOLDFAST = os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=1)
