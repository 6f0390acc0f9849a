#!/usr/bin/python3
"""Whose is an outlet? By the switch's list, and by `validate --power`. Switch and daemon are the test's.

    test_power.py HOLDFAST
"""

import json
import socketserver
import subprocess
import sys
import tempfile
import threading
import unittest
from pathlib import Path

HOLDFAST = None
NODES = ("db1", "db2", "db3")
AGENT = """#!/bin/sh
cd "${0%/*}" && eval "$(cat)"
case $action in
metadata) cat metadata;;
status) test ! -e off.$plug || exit 2;;
list) cat list;;
off) echo off $plug >> done; touch off.$plug; test ! -e breaks;;
on) echo on $plug >> done; rm off.$plug;;
esac
"""
YAML = """cluster: test
networks: {public: {subnet: 10.9.0.0/24}, private: {subnet: 10.9.1.0/24}}
fencing: [reservation, {agent: HERE/agent, options_file: HERE/options}]
nodes:
  db1: {public: 10.9.0.1, private: 10.9.1.1}
  db2: {public: 10.9.0.2, private: 10.9.1.2}
  db3: {public: 10.9.0.3, private: 10.9.1.3}
instances:
  a:
    engine: {type: service, unit: a.service}
    disks: [{device: /dev/disk/by-id/none, mount: /srv/a}]
"""


class Power(unittest.TestCase):
    def setUp(self):
        self.here = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.here / "agent").write_text(AGENT)
        (self.here / "agent").chmod(0o700)
        (self.here / "options").write_text("".join(f"[{n}]\nplug = {n[-1]}\n" for n in NODES))
        (self.here / "done").touch()
        self.yaml = YAML.replace("HERE", str(self.here))
        self.cables = {"db1": 1, "db2": 2, "db3": 3}
        self.instance = {"name": "a", "wanted": True, "owner": "db1", "next": "db2"}
        server = self.enterContext(socketserver.UnixStreamServer(f"{self.here}/socket", self.answer))
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        self.addCleanup(server.shutdown)

    def answer(self, connection, *_):
        connection.makefile().readline()
        nodes = [{"name": n, "drained": n == "db3", "state": "down" if (self.here / f"off.{c}").exists() else "up"}
                 for n, c in self.cables.items()]
        data = {"text": self.yaml, "self": {"name": "db1"}, "nodes": nodes, "instances": [self.instance],
                "cluster": {"current": True, "votes": 3, "expected": 3}}
        connection.sendall(json.dumps({"ok": True, "data": data}).encode() + b"\n")

    def holdfast(self, *args):
        return subprocess.run([HOLDFAST, *args], input=self.yaml, capture_output=True, text=True, timeout=120,
                              env={"HOLDFAST_SOCKET": f"{self.here}/socket", "PATH": "/usr/bin"})

    def tried(self, args, code, words, switched=""):
        done = self.holdfast("validate", "--power", *args.split())
        self.assertIn(words, done.stdout + done.stderr)
        self.assertEqual((done.returncode, (self.here / "done").read_text()), (code, switched))

    def test_its_own(self):
        self.tried("db3 --yes", 0, "outlet powers db3", "off 3\non 3\n")

    def test_crossed_cables(self):
        self.cables.update(db2=3, db3=2)
        self.tried("db3 --yes", 9, "powered off db2", "off 3\non 3\n")

    def test_on_again_after_an_error(self):
        (self.here / "breaks").touch()
        self.tried("db3 --yes", 1, "failed to turn the outlet off", "off 3\non 3\n")

    def test_nothing_is_risked(self):
        self.tried("db3 --yes --dry-run --json", 0, '"would_change": true')
        self.tried("db3", 2, "--yes")
        self.tried("db9 --yes", 1, "db9 does not exist")
        self.tried("db1 --yes", 1, "on another node")
        self.tried("db2 --yes", 1, "holdfast drain db2")
        self.instance["next"] = None
        self.tried("db3 --yes", 1, "no failover target")
        self.yaml = self.yaml.replace("reservation, ", "")
        self.tried("db3 --yes", 1, "the instance is not protected by a disk reservation; run `holdfast offline a`")
        self.instance.update(wanted=False, owner=None)
        (self.here / "off.2").touch()
        self.tried("db3 --yes", 1, "all nodes must be up")

    def kind(self, automatic, *tags):
        (self.here / "metadata").write_text(
            f'<resource-agent name="x"><action name="on" automatic="{automatic}"/><action name="off"/>'
            f'{"".join(tags)}</resource-agent>')

    def seen(self, check, *nodes):
        """By the facts of this computer, as those of each of these nodes."""
        facts = json.loads(self.holdfast("inspect", "facts", "-").stdout)
        for node in nodes:
            facts["node"]["name"] = node
            (self.here / node).write_text(json.dumps(facts))
        done = self.holdfast("validate", "-", *(f"--facts={self.here}/{n}" for n in nodes), "--json",
                             f"--only=quorum.{check}")
        return [f"{s['result']}: {s['text']}" for s in json.loads(done.stdout)["checks"][0]["seen"]]

    def test_assumption_01_reservation_agent(self):
        self.kind(1, '<action name="status"/><parameter name="key"/>')
        self.assertRegex("\n".join(self.seen("fence-agents", "db1")), "fail: .*reservations are built in")
        self.tried("db3 --yes", 1, "reservations are built in")
        done = self.holdfast("inspect", "settings", "-")    # what apply asks
        self.assertEqual(done.returncode, 1)
        self.assertIn("reservations are built in", done.stderr)

    def test_assumption_01_off_of_a_node_that_runs(self):
        (self.here / "off.2").touch()
        (self.here / "off.3").touch()
        seen = "\n".join(self.seen("fence-switch", "db1", "db2"))
        self.assertRegex(seen, "fail: .*db2 is off, but the node is running")
        self.assertRegex(seen, "pass: .*db3 is off")

    def test_assumption_02_fabric_agent(self):
        self.kind(1, '<action name="status"/>')
        self.tried("db3 --yes", 1, "controls storage ports")
        self.yaml += "  b:\n    engine: {type: service, unit: b.service}\n"
        self.assertRegex("\n".join(self.seen("fencing", "db1")), "warning: instance b has no disk")

    def test_assumption_22_without_status(self):
        self.kind(0)
        (self.here / "off.1").touch()
        self.assertRegex("\n".join(self.seen("fence-switch", "db1")), "not-run: .*has no `status`")
        (self.here / "off.1").unlink()
        self.tried("db3 --yes", 0, "outlet powers db3", "off 3\non 3\n")

    def test_by_the_list(self):
        """This computer is none of the nodes, and so sends them nothing."""
        for listed, result, words in (("11,db2\n1,DB1-psu\n2,db2\n3,db3\n", "pass", "outlet label matches"),
                                      ("1,db2\n2,db1\n", "fail", "outlet configured for db1 is labelled db2"),
                                      ("1,db10\n2,Outlet 2\n", "not-run", "holdfast validate --power db1")):
            (self.here / "list").write_text(listed)
            facts = json.loads(self.holdfast("inspect", "facts", "-").stdout)
            facts["node"]["name"] = "db1"
            (self.here / "facts").write_text(json.dumps(facts))
            done = self.holdfast("validate", "-", f"--facts={self.here}/facts", "--json", "--only=quorum.fence-switch")
            seen = json.loads(done.stdout)["checks"][0]["seen"]
            self.assertEqual({s["result"] for s in seen if words in s["text"]}, {result}, seen)
        self.assertEqual((self.here / "done").read_text(), "")


if __name__ == "__main__":
    HOLDFAST = sys.argv.pop(1)
    unittest.main()
