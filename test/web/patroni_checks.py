"""The health checks that load balancers use with Patroni. test_web.py runs these tests."""

import csv
import json
import shutil
import subprocess
import time
import unittest
import urllib.request
from contextlib import closing
from http.client import HTTPConnection

from double import DEADLINE_S, Daemon, WebTest, wait_until

HAPROXY = shutil.which("haproxy", path="/usr/sbin:/usr/bin")
PRIMARY = {"/", "/primary", "/master", "/leader", "/read-write"}
READ = {"/read-only", "/read-only-sync", "/read-only-quorum"}
ALL = PRIMARY | READ | {"/replica", "/replica?lag=1024", "/replica?lag=16%20MB", "/sync", "/async", "/quorum"}


def boot_ms():
    return int(time.clock_gettime(time.CLOCK_BOOTTIME) * 1000)


class PatroniChecks(WebTest):
    def serve(self, role, state="up", started_ms=1, grace_ms=3_600_000):
        """Makes db1 the "primary", or a "sync", "quorum" or "async" replica, of the only replicated instance."""
        replica = {"name": "orders@db1", "synchronized": role != "async", "quorum": role == "quorum",
                   "lag": {"bytes": 0 if role == "sync" else 4096, "apply_bytes": 0}}
        owner = "db1" if role == "primary" else "db2"
        orders = {"phase": "online", "owner": owner, "wanted": True, "here": role == "primary", "replicated": True,
                  "member_runs": True, "leader": f"orders@{owner}", "replicas": [] if role == "primary" else [replica]}
        data = {"self": {"name": "db1", "state": state}, "nodes": {}, "started_ms": started_ms,
                "valid_until_ms": boot_ms() + grace_ms,
                "instances": {"orders": orders, "shared": {"phase": "online", "owner": "db1", "here": True}}}
        self.daemon.answers["serving"] = [{"ok": True, "data": data}]
        return data

    def wait_passing(self, paths):
        expected = {path: 200 if path in paths else 503 for path in ALL}
        wait_until(lambda: {path: self.health(path) for path in ALL} == expected, expected)

    def test_roles(self):
        self.start()
        replica = {"/replica", "/replica?lag=16%20MB", "/read-only"}
        for role, paths in (("primary", PRIMARY | READ),
                            ("sync", replica | READ | {"/sync", "/quorum", "/replica?lag=1024"}),
                            ("quorum", replica | {"/quorum", "/read-only-quorum"}),
                            ("async", replica | {"/async"})):
            self.serve(role)
            self.wait_passing(paths)
        self.serve("primary", "no quorum")
        self.wait_passing(())

    def test_routes_need_no_token(self):
        routes = {"cluster": "demo", "decisions": 7, "down": [], "instances": {}}
        self.serve("primary")["routes"] = routes
        self.start()
        self.assertEqual(self.ask("/routes", session=None).json["routes"], routes)
        self.serve("primary", "no quorum")["routes"] = None
        wait_until(lambda: self.health("/routes") == 503, "a node without quorum has no routes")

    def test_daemon_restart(self):
        self.serve("primary")
        self.start()
        self.wait_passing(PRIMARY | READ)
        self.daemon.end()
        wait_until(lambda: self.health("/liveness") == 503, "the exit is noticed")
        self.assertEqual((self.health("/primary"), self.health("/instances/shared/primary")), (200, 503))
        self.daemon = Daemon(self.at / "control.sock")
        self.serve("primary", "joining", started_ms=2)
        wait_until(lambda: self.health("/liveness") == 200, "the new daemon answers")
        self.assertEqual(self.health("/primary"), 200)
        self.serve("sync", started_ms=2)
        wait_until(lambda: self.health("/sync") == 200, "the new role is reported")
        self.assertEqual(self.health("/primary"), 503)

    def test_quorum_loss_after_a_restart(self):
        (self.at / "control.sock.serving").write_text(json.dumps(self.serve("primary")))
        self.serve("primary", "joining", started_ms=2)
        self.start()
        self.assertEqual(self.health("/primary"), 200)
        self.serve("primary", "no quorum", started_ms=2)["lost_quorum"] = True
        self.wait_passing(set())

    def test_the_last_answer_expires(self):
        self.daemon.end()
        for grace_ms, status in ((3_600_000, 200), (0, 503)):
            (self.at / "control.sock.serving").write_text(json.dumps(self.serve("primary", grace_ms=grace_ms)))
            self.start()
            self.assertEqual(self.health("/primary"), status)

    def test_readiness_on_an_instance_port(self):
        self.serve("sync")
        self.start("instance_ports: {orders: 8008, shared: 8009}\n")

        def readiness(port):
            with closing(HTTPConnection("127.0.0.1", port, timeout=DEADLINE_S)) as connection:
                connection.request("GET", "/readiness?lag=16MB&mode=apply")
                return connection.getresponse().status
        wait_until(lambda: readiness(8008) == 200, "the replica is ready")
        self.serve("sync")["instances"]["orders"].update(member_runs=False, replicas=[])
        wait_until(lambda: readiness(8008) == 503, "a stopped member is not ready")
        self.assertEqual(readiness(5411), 200)

    def test_invalid_instance_ports(self):
        for value in ("8008", "{a: 0}", "{a: x}", "{a: [1]}", "{a: 5411}", "{a: 8008, b: 8008}"):
            self.assertIn("instance_ports", self.refuses(f"instance_ports: {value}\n"))

    @unittest.skipUnless(HAPROXY, "haproxy is not installed")
    def test_haproxy(self):
        checks = {"default": ("", 5411), "master": ("OPTIONS /master", 8008), "other": ("GET /primary", 8009),
                  "replica": ("HEAD /replica?lag=1MB", 5411), "health": ("GET /health", 8008)}
        (self.at / "haproxy.cfg").write_text(
            "global\n maxconn 20\ndefaults\n mode tcp\n timeout connect 30s\n timeout client 30s\n timeout server 30s\n"
            "listen stats\n mode http\n bind 127.0.0.1:7000\n stats uri /\n" + "".join(
                f"backend {name}\n option httpchk {check}\n http-check expect status 200\n timeout check 30s\n"
                f" server db1 127.0.0.1:5432 check port {port} inter 200ms\n"
                for name, (check, port) in checks.items()))
        self.start("instance_ports: {orders: 8008, shared: 8009}\n")
        haproxy = subprocess.Popen([HAPROXY, "-q", "-db", "-f", self.at / "haproxy.cfg"])
        self.addCleanup(haproxy.wait)
        self.addCleanup(haproxy.kill)
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))

        def passing():
            try:
                with direct.open("http://127.0.0.1:7000/;csv", timeout=DEADLINE_S) as page:
                    rows = csv.DictReader(page.read().decode().splitlines())
            except OSError:
                return None
            return {row["# pxname"] for row in rows if row["check_code"] == "200"}
        self.serve("primary")
        wait_until(lambda: passing() == {"default", "master", "other", "health"}, "HAProxy finds the primary")
        self.serve("sync")
        wait_until(lambda: passing() == {"replica", "other", "health"}, "HAProxy finds the replica")
