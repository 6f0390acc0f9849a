#!/usr/bin/python3
"""`holdfast drill`: a report as text and as a page, what it refuses, and that it asks before it acts.

    test_drill.py HOLDFAST

What it does to a cluster is shown in the lab (test/lab/scenarios/drill.py).
"""

import json
import math
import os
import socketserver
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent))
from support_cli import Daemon, Page, Terminal  # noqa: E402

HOLDFAST = None
OK, REFUSED, USAGE, UNREACHABLE, FILE, NOT_CONFIRMED, DRILL_FAILED = 0, 1, 2, 3, 7, 10, 12


def scenario(name, verdict="passed", **more):
    return {"name": name, "title": f"Title of {name}", "expected": "all is well", "nodes": 3,
            "topology": "active/active/passive", "instance": "msgbox", "verdict": verdict,
            "seen": "msgbox db1 -> db3", "outage_ms": 1842, "served_ms": 1851,
            "phases": [{"name": "detected", "at_ms": 1127, "took_ms": None},
                       {"name": "mounted", "at_ms": 1160, "took_ms": 22}],
            "acknowledged": 100, "present": 100, "lost": 0, "doubled": 0, **more}


def drill(*args, text=None, socket_path="/nonexistent"):
    done = subprocess.run([HOLDFAST, "drill", *map(str, args)], input=text, capture_output=True,
                          text=True, timeout=60,
                          env={"HOLDFAST_SOCKET": socket_path, "PATH": "/usr/bin"})
    return done.returncode, done.stdout, done.stderr


class Reports(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="hf-test-drill-")
        self.addCleanup(folder.cleanup)
        self.folder = Path(folder.name)

    def report(self, *scenarios, **drill):
        path = self.folder / "drill.json"
        path.write_text(json.dumps({"drill": {"began_ms": 1700000000000, **drill},
                                    "scenarios": list(scenarios)}), encoding="utf-8")
        return path

    def test_all_passed(self):
        code, out, err = drill("--report", self.report(scenario("power"), scenario("disk")))
        self.assertEqual((code, err), (OK, ""))
        self.assertRegex(out, r"(?m)^power +3 +passed +1\.84 s +100 of 100 +msgbox db1 -> db3$")
        self.assertIn("2 of 2 scenarios passed; 200 rows acknowledged, none lost, none duplicated.", out)

    def test_what_failed_is_explained(self):
        bad = scenario("disk", "failed", why="msgbox did not come back", lost=3, present=97)
        code, out, _ = drill("--report", self.report(scenario("power"), bad))
        self.assertEqual(code, DRILL_FAILED)
        self.assertIn("disk: Title of disk\n  expected: all is well\n  failure: msgbox did not come back",
                      out)
        self.assertIn("1 of 2 scenarios passed; 200 rows acknowledged, 3 LOST, 0 DUPLICATED.", out)

    def test_not_run_fails_nothing(self):
        skipped = scenario("kill", "not run", why="run it as root on db1", acknowledged=0)
        code, out, _ = drill("--report", self.report(scenario("power"), skipped))
        self.assertEqual(code, OK)
        self.assertIn("1 of 1 scenarios passed, 1 not run", out)
        self.assertIn("not run: run it as root on db1", out)

    def test_report_without_a_client_claims_no_rows(self):
        code, out, _ = drill("--report", self.report({**scenario("move"), "counted": False}))
        self.assertEqual(code, 0)
        self.assertIn("no rows were counted", out)
        self.assertNotIn("none lost", out)

    def test_step_without_its_own_count_shows_no_rows(self):
        step = {key: value for key, value in scenario("move").items() if key not in ("acknowledged", "present")}
        page = self.folder / "drill.html"
        _, out, _ = drill("--report", self.report(step, scenario("back")), "--html", page)
        self.assertNotIn(" 0 of 0", out)
        self.assertIn("100 of 100", out)
        self.assertNotIn("<td>0</td><td>0</td>", page.read_text())

    def test_nothing_tried_is_no_success(self):
        for scenarios in ([], [scenario("kill", "not run", why="no root")]):
            self.assertEqual(drill("--report", self.report(*scenarios))[0], DRILL_FAILED)

    def test_verdicts_of_another_version_count_as_failed(self):
        self.assertEqual(drill("--report", self.report(scenario("power", "perhaps")))[0],
                         DRILL_FAILED)

    def test_page(self):
        page = self.folder / "drill.html"
        bad = scenario("<b>&disk", "failed", why="<script>", lost=1)
        code, out, err = drill("--report", self.report(scenario("power"), bad), "--html", page)
        self.assertEqual((code, err), (DRILL_FAILED, ""))
        self.assertIn(f"HTML report: {page}", out)
        read = Page(page.read_text(encoding="utf-8"))
        self.assertEqual(read.count["svg"], 2)
        self.assertEqual(read.count.get("script"), None)
        for text in ("1 of 2 scenarios passed", "Title of <b>&disk", "took 22 ms", "client downtime"):
            self.assertIn(text, read.text)

    def test_page_names_the_cluster(self):
        page = self.folder / "drill.html"
        for drill_of, said in ({"cluster": "bts-prod"}, "drill for bts-prod"), ({}, "drill for a lab cluster"):
            drill("--report", self.report(scenario("power"), **drill_of), "--html", page)
            self.assertIn(said, Page(page.read_text(encoding="utf-8")).text)

    def test_json_is_the_report(self):
        path = self.report(scenario("power"))
        code, out, _ = drill("--report", path, "--json")
        self.assertEqual((code, json.loads(out)), (OK, {**json.loads(path.read_text()), "changed": False}))

    def test_what_is_no_report(self):
        path = self.folder / "other.json"
        for text, said in (("", "is not a drill report"), ("{}", "list of scenarios is missing"), ("[1", "is not a drill report")):
            path.write_text(text)
            code, out, err = drill("--report", path)
            self.assertEqual((code, out), (FILE, ""))
            self.assertIn(said, err)
        self.assertEqual(drill("--report", self.folder / "none")[0], FILE)


class Asking(unittest.TestCase):
    def test_usage(self):
        for args in ((), ("--live",), ("--live", "a", "b"), ("--live", "a", "--report", "x"),
                     ("--report",), ("--what",), ("--report", "x", "y")):
            with self.subTest(args):
                code, out, err = drill(*args)
                self.assertEqual((code, out), (USAGE, ""))
                self.assertIn("holdfast drill:", err)

    def test_without_a_daemon(self):
        self.assertEqual(drill("--live", "msgbox", "--confirm", "msgbox")[0], UNREACHABLE)

    def test_without_a_lab(self):
        code, _, err = drill("--lab", "/nonexistent")
        self.assertEqual(code, FILE)
        self.assertIn("Holdfast source directory", err)

    def _status(self, folder, engine="postgresql"):
        return Daemon(folder, {"status": {"instances": [
            {"name": "msgbox", "phase": "online", "owner": "db1", "address": "10.77.0.101", "engine": engine}]}})

    def test_another_engine(self):
        with tempfile.TemporaryDirectory() as folder:
            daemon = self._status(folder, "sqlserver")
            code, _, err = drill("--live", "--confirm", "msgbox", "--connect", "x", "msgbox", socket_path=daemon.path)
            self.assertEqual((code, "only PostgreSQL" in err), (REFUSED, True), err)
            daemon.close()
        with tempfile.TemporaryDirectory() as folder:
            daemon = self._status(folder, "sqlserver")
            code, _, err = drill("--live", "msgbox", socket_path=daemon.path, text="")
            self.assertEqual((code, "will not check for lost rows" in err, "a table" in err), (NOT_CONFIRMED, True, False), err)
            daemon.close()

    def test_what_is_no_database(self):
        with tempfile.TemporaryDirectory() as folder:
            daemon = self._status(folder, "service")
            code, _, err = drill("--live", "--confirm", "msgbox", "msgbox", socket_path=daemon.path)
            daemon.close()
        self.assertEqual((code, "holdfast move msgbox" in err), (REFUSED, True), err)

    def test_it_wants_the_name(self):
        for confirm in ([], ["--confirm", "main"]):
            with tempfile.TemporaryDirectory() as folder:
                daemon = self._status(folder)
                code, out, err = drill("--live", *confirm, "msgbox", socket_path=daemon.path, text="")
                daemon.close()
                self.assertEqual((code, out), (NOT_CONFIRMED, ""))
                self.assertIn("the drill was not started", err)

    def test_another_name_typed(self):
        with tempfile.TemporaryDirectory() as folder:
            daemon = self._status(folder)
            terminal = Terminal(100, HOLDFAST, "drill", "--live", "msgbox",
                                HOLDFAST_SOCKET=daemon.path)
            terminal.wait_for("Type the instance name")
            os.write(terminal.terminal, b"yes\n")
            self.assertIn("the drill was not started", terminal.rest())
            daemon.close()

    def test_no_such_instance(self):
        with tempfile.TemporaryDirectory() as folder:
            daemon = self._status(folder)
            code, _, err = drill("--live", "other", "--confirm", "other", socket_path=daemon.path)
            daemon.close()
            self.assertEqual(code, REFUSED)
            self.assertIn("unknown instance 'other'", err)


class SlowReplica(socketserver.StreamRequestHandler):
    """A daemon that refuses the first four moves, and notes when it got each request."""

    def handle(self):
        verb = json.loads(self.rfile.readline())["verb"]
        times = self.server.times.setdefault(verb, [])
        times.append(time.time())
        instance = {"name": "msgbox", "phase": "online", "owner": "db1", "engine": "sqlserver"}
        reply = {"ok": True, "data": {"instances": [instance]}}
        if verb == "move" and len(times) <= 4:
            reply = {"ok": False, "error": {"code": "no-replica-ready", "text": "no replica is ready"}}
        self.wfile.write(json.dumps(reply).encode() + b"\n")


class DisconnectedReplica(socketserver.StreamRequestHandler):
    """A daemon whose replica is disconnected in the first `server.outage` status replies."""

    def handle(self):
        verb = json.loads(self.rfile.readline())["verb"]
        self.server.times.setdefault(verb, []).append(time.time())
        state = "streaming" if len(self.server.times["status"]) > self.server.outage else "disconnected"
        instance = {"name": "msgbox", "phase": "online", "owner": "db1", "engine": "sqlserver",
                    "copy": {"safe_copies": 1, "wanted": 1},
                    "members": [{"wanted": True, "state": "running"}, {"wanted": True, "state": state}]}
        self.wfile.write(json.dumps({"ok": True, "data": {"instances": [instance]}}).encode() + b"\n")


def drill_against(handler, outage=0):
    """Returns the result of a drill, and the times of its requests by verb."""
    with tempfile.TemporaryDirectory() as folder, \
            socketserver.UnixStreamServer(f"{folder}/control.sock", handler) as daemon:
        daemon.times, daemon.outage = {}, outage
        threading.Thread(target=daemon.serve_forever, args=(0.05,), daemon=True).start()
        try:
            result = drill("--live", "msgbox", "--confirm", "msgbox", "--json", socket_path=daemon.server_address)
        finally:
            daemon.shutdown()
    return *result, daemon.times


class Refusals(unittest.TestCase):
    def test_a_replica_that_reconnects_does_not_prevent_the_drill(self):
        code, _, err, times = drill_against(DisconnectedReplica, outage=4)
        self.assertEqual(code, OK, err)
        self.assertGreater(times["move"][0], times["status"][4])

    def test_a_replica_that_stays_disconnected_prevents_the_drill(self):
        code, _, err, times = drill_against(DisconnectedReplica, outage=math.inf)
        self.assertEqual((code, list(times)), (REFUSED, ["status"]), err)
        self.assertIn("not all replicas of msgbox are ready", err)

    def test_a_repeated_step_is_announced_and_timed_from_its_last_attempt(self):
        _, out, err, times = drill_against(SlowReplica)
        move, = (step for step in json.loads(out)["scenarios"] if step["name"] == "move")
        self.assertEqual((move["verdict"], err.count("no-replica-ready")), ("passed", 1))
        last_refusal, step_end = times["move"][3], times["why"][0]
        self.assertLessEqual(move["served_ms"], 1000 * (step_end - last_refusal))


if __name__ == "__main__":
    HOLDFAST = os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=1)
