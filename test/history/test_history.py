#!/usr/bin/python3
"""`holdfast history --html`: which records make an interruption, and a page that stands alone.

    test_history.py HOLDFAST
"""

import json
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent))
from support_cli import Daemon, Page  # noqa: E402

HOLDFAST = None
OK, REFUSED = 0, 1
NOON_MS = 1700000000000
PHASES = [{"name": "noticed", "at_ms": 0, "took_ms": None},
          {"name": "decided", "at_ms": 40, "took_ms": None},
          {"name": "mounted", "at_ms": 120, "took_ms": 70},
          {"name": "recovered", "at_ms": 700, "took_ms": 580},
          {"name": "online", "at_ms": 810, "took_ms": None}]


def record(kind, text, instance="msgbox", generation=2, why=None, **more):
    return {"kind": kind, "time_ms": NOON_MS, "instance": instance, "generation": generation, "text": text,
            "reason": {"code": "x", "text": why} if why else None, "choice": None, "node": None,
            "from": None, **more}


def online(generation=2, outage_ms=810, instance="msgbox"):
    return record("phase", "online", instance, generation, outage_ms=outage_ms, phases=PHASES)


FAILOVER = [record("assign", "db3 takes over from db1", why="db1 <lost>", node="db3", planned=False,
                   **{"from": "db1"}), online()]
MOVE = [record("assign", "db1 takes over from db3", generation=3, why="an administrator asked", node="db1",
               planned=True, **{"from": "db3"}), online(3, 240)]
RESTART = [record("restart", "engine restarted on db1", generation=3, why="the engine ended",
                  planned=False, **{"from": "db1"}), online(3, 90)]
FIRST = [record("assign", "started on db1", generation=1, why="it was configured", node="db1", planned=True),
         online(1)]


class Pages(unittest.TestCase):
    def page(self, records, *args, code=OK):
        with tempfile.TemporaryDirectory(prefix="hf-test-history-") as folder:
            daemon = Daemon(folder, {"history": {"cluster": "bts-prod", "records": records}})
            name = Path(folder) / "history.html"
            done = subprocess.run([HOLDFAST, "history", "--html", name, *args], capture_output=True,
                                  text=True, timeout=60,
                                  env={"HOLDFAST_SOCKET": daemon.path, "PATH": "/usr/bin", "TZ": "UTC"})
            daemon.close()
            self.assertEqual((done.returncode, done.stderr), (code, ""))
            return Page(name.read_text(encoding="utf-8")), done.stdout

    def test_an_interruption_of_unknown_length_counts(self):
        page, _ = self.page(MOVE + [FAILOVER[0], {**online(outage_ms=0), "phases": []}])
        self.assertIn("1 failure survived, 1 planned change; the longest interruption of known length was", page.text)
        self.assertIn("unknown", page.text)

    def test_every_interruption_has_its_picture(self):
        page, out = self.page(FIRST + FAILOVER + MOVE + RESTART)
        self.assertEqual(page.count["svg"], 3)
        self.assertEqual(page.count["rect"], 3 * 3)                  # two steps and the clients' waiting
        self.assertIn("History of bts-prod", page.text)
        self.assertIn("2 failures survived, 1 planned change; the longest interruption was 810 ms.", page.text)
        for text in ("msgbox failed over db1 → db3", "msgbox moved db3 → db1", "msgbox restarted on db1",
                     "db1 <lost>", "recovered", "580 ms"):
            self.assertIn(text, page.text)
        self.assertIn("8 records, oldest first", page.text)
        self.assertIn("HTML report: ", out)

    def test_a_promotion_is_a_failover(self):
        promoted = record("copy", "promoted", promotion={"planned": False, "from": "db3", "node": "db1"})
        page, _ = self.page([*FIRST, promoted, online(1)])
        self.assertIn("msgbox failed over db3 → db1", page.text)
        self.assertIn("last sign of life", page.text)

    def test_two_instances_at_once_are_kept_apart(self):
        other = [dict(r, instance="main") for r in FAILOVER]
        page, _ = self.page([FAILOVER[0], other[0], other[1], FAILOVER[1]])
        self.assertEqual(page.count["svg"], 2)
        self.assertIn("main failed over db1 → db3", page.text)

    def test_a_beginning_that_is_forgotten_draws_nothing(self):
        page, _ = self.page([online(), *MOVE])
        self.assertEqual(page.count["svg"], 1)
        page, _ = self.page([MOVE[0], online(2)])
        self.assertNotIn("svg", page.count)

    def test_nothing_happened(self):
        page, _ = self.page([])
        self.assertIn("No events have been recorded yet.", page.text)

    def test_json_stays_json(self):
        _, out = self.page(FAILOVER, "--json")
        self.assertEqual(json.loads(out)["cluster"], "bts-prod")

    def test_a_page_that_cannot_be_written(self):
        with tempfile.TemporaryDirectory(prefix="hf-test-history-") as folder:
            daemon = Daemon(folder, {"history": {"records": []}})
            done = subprocess.run([HOLDFAST, "history", "--html", f"{folder}/none/x"], capture_output=True,
                                  text=True, timeout=60, env={"HOLDFAST_SOCKET": daemon.path})
            daemon.close()
            self.assertEqual(done.returncode, REFUSED)
            self.assertIn("cannot write", done.stderr)


if __name__ == "__main__":
    HOLDFAST = os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=1)
