#!/usr/bin/python3
"""Tests --json for every command, and --dry-run and --if-needed against a scripted daemon.

    test_automation.py HOLDFAST
"""

import json
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "test/plan"))
import test_admit  # noqa: E402
import test_api  # noqa: E402

COMMANDS = re.findall(r'^VERB\("([a-z-]+)"', (ROOT / "src/cli/verbs.def").read_text(), re.MULTILINE)
CHANGES = ("move msgbox db3", "switchover msgbox db3", "offline main", "drain db3", "node add db4", "node remove db3",
           "token", "key renew", "web token", "web logout", "mark before")


class Automation(unittest.TestCase):
    def setUp(self):
        self.directory = tempfile.mkdtemp()
        self.addCleanup(shutil.rmtree, self.directory)
        self.socket = f"{self.directory}/control.sock"

    def daemon(self, **options):
        return test_api.Daemon(self.directory, text=test_api.ROOMY, **options)

    def holdfast(self, line, text=""):
        return test_admit.holdfast(self.socket, *line.split(), text=text)

    def result(self, line, code=0, changed=False, text=""):
        def unique(pairs):
            self.assertEqual(len(pairs), len(dict(pairs)))
            return dict(pairs)
        actual, out, err = self.holdfast(f"{line} --json", text)
        result = json.loads(out, object_pairs_hook=unique)
        self.assertEqual((actual, result["changed"], "error" in result), (code, changed, code != 0), (line, err))
        return result

    def test_every_command_accepts_json_and_reports_usage_errors(self):
        self.assertIn("init", COMMANDS)
        for command in COMMANDS:
            with self.subTest(command):
                self.assertRegex(self.result(f"help {command}")["text"], r"\n +--json ")
                error = self.result(f"{command} --json --no-such-option", 2)["error"]
                self.assertEqual(error["code"], "usage")
                self.assertIn("--no-such-option", error["text"])
        self.assertEqual(self.result("no-such-command", 2)["error"]["code"], "usage")

    def test_text_output_is_wrapped(self):
        with self.daemon():
            for line in ("sample", "export", "help", "inspect lifecycle"):
                self.assertEqual(self.result(line)["text"], self.holdfast(line)[1])
        self.assertEqual(self.result("version")["version"], self.holdfast("version")[1].split()[1])

    def test_existing_fields_are_kept(self):
        for status in ({"a": {"changed": 1}, "b": "changed", 'c\\"}': '{"changed":\\'}, {"changed": False}):
            with self.daemon(status=status):
                self.assertEqual(self.result("status"), {**status, "changed": False})
        self.assertIsInstance(json.loads(self.holdfast("validate --list --json")[1]), list)

    def test_a_value_is_not_the_option(self):
        for line in ("why -- --json", "history --instance --json"):
            self.assertEqual(self.holdfast(line)[:2], (3, ""))

    def test_local_errors(self):
        for line in ("status", "status --watch", "online main", "mark before", "drain db1 --dry-run"):
            self.assertEqual(self.result(line, 3)["error"]["code"], "no-daemon")
        error = self.result("apply - --dry-run", 7, text="clustr: x\n")["error"]
        self.assertEqual(error["code"], "bad-file")
        self.assertIn("clustr", error["text"])

    def test_long_and_invalid_messages_give_valid_json(self):
        done = subprocess.run([test_admit.HOLDFAST, "version", b"\xff" * 100000, "--json"],
                              capture_output=True, check=False)
        self.assertEqual(json.loads(done.stdout)["error"]["code"], "usage")

    def test_a_write_error_is_a_failure(self):
        with Path("/dev/full").open("w") as full:
            done = subprocess.run([test_admit.HOLDFAST, "version", "--json"],
                                  stdout=full, stderr=subprocess.PIPE, check=False)
        self.assertEqual(done.returncode, 1)

    def test_daemon_errors(self):
        with self.daemon(errors={"resume": "not-enough-nodes"}):
            self.assertEqual(self.result("resume db1 --no-wait", 5)["error"],
                             {"code": "not-enough-nodes", "text": "wrong"})
            self.result("resume db1", 5, changed=True)  # fails after the daemon accepted it
        with self.daemon(silent=["resume"]):
            self.assertEqual(self.result("resume db1 --timeout 1", 6, changed=True)["error"]["code"], "timed-out")

    def test_dry_runs_send_nothing(self):
        for line in CHANGES:
            with self.subTest(line), self.daemon() as daemon:
                self.assertIs(self.result(f"{line} --dry-run")["would_change"], True)
                self.assertEqual(self.holdfast(f"{line} --dry-run")[0], 0)
                self.assertEqual(daemon.acted(), [])
                self.result(line + " --yes" * ("db3" in line), changed=True)
                self.assertEqual(len(daemon.acted()), 1)

    def test_apply(self):
        for changes in ([], ["one"]):
            with self.daemon(changes=changes):
                self.assertIs(self.result("apply - --dry-run", text=test_api.ROOMY)["would_change"], bool(changes))
                self.result("apply -", changed=bool(changes), text=test_api.ROOMY)

    def test_if_needed(self):
        with self.daemon() as daemon:
            for line in ("move msgbox db1", "move MSGBOX DB1", "node add db2", "node remove db9"):
                self.result(f"{line} --if-needed")
            self.result("move msgbox --if-needed", 2)
            self.assertEqual(daemon.acted(), [])
        with self.daemon(status=test_api.status_of(current=False), errors={"remove": "no-quorum"}):
            self.result("node remove db9 --if-needed", 5)
        with self.daemon(status=test_api.status_of(role="view")):
            self.result("node remove db9 --if-needed", 4)

    def test_mariadb_accepts_yaml_booleans(self):
        text = test_api.ROOMY.replace("type: postgresql, version: 15",
                                      "type: mariadb, user: nobody, settings: {event_scheduler: VALUE}", 1)
        with self.daemon():
            for value in ("true", "false"):
                self.result("apply - --dry-run", text=text.replace("VALUE", value))
            self.assertIn("maybe", self.result("apply -", 7, text=text.replace("VALUE", "maybe"))["error"]["text"])


if __name__ == "__main__":
    test_admit.HOLDFAST = sys.argv.pop(1)
    unittest.main()
