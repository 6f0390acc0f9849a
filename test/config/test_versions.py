#!/usr/bin/python3
"""`holdfast config history`, `show` and `rollback` as a person runs them.

    test_versions.py HOLDFAST

The daemon of test_config.py answers, and has two earlier versions.
"""

import json
import re
import subprocess
import sys
import unittest

import test_config
from test_config import (NOT_CONFIRMED, OK, REFUSED, UNREACHABLE, USAGE, Daemon, cluster_yaml,
                         run)

WHEN_MS = 1767225600000


def version(number, what="applied", changes=("instance main: priority: 10 -> 20",), **more):
    return {"version": number, "time_ms": WHEN_MS, "what": what, "node": "db1", "who": "anna as root",
            "source": "cluster.yaml", "changes": changes if changes is None else list(changes), **more}


VERSIONS = [version(4, "node-added", ["node db3: added"], node="db3", who=None, source=None),
            version(5, changes=[f"instance pg{n}: added" for n in range(14)]),
            version(6, changes=None), version(7)]


class Versioned(Daemon):
    """Version N has the N-th database with msgbox."""

    memory = 64

    def answer(self, request):
        number = request.get("version")
        if request["verb"] == "versions":
            return {"ok": True, "data": {"version": 7, "oldest": 5, "versions":
                                         VERSIONS[-request.get("count", 50):]}}
        if request["verb"] == "export" and number == 9:
            return {"ok": False, "error": {"code": "unknown-version", "text": "there is no version 9",
                                           "hint": None}}
        if request["verb"] == "export" and number:
            return {"ok": True, "data": {"text": cluster_yaml(msgbox=(f"box{number}",),
                                                              memory=self.memory),
                                         "version": number, "present": 7}}
        return super().answer(request)


class History(unittest.TestCase):
    def test_listing(self):
        with Versioned() as daemon:
            code, out, err = daemon.run("config", "history")
        self.assertEqual((code, err), (OK, ""))
        self.assertRegex(out, r"(?m)^4        20\d\d-\d\d-\d\d \d\d:\d\d:\d\d  a node joined\n"
                              r"         node db3: added\n5 ")
        self.assertIn("  anna as root applied cluster.yaml on db1\n", out)
        self.assertIn("instance pg9: added\n         and 4 more; --all shows them\n6 ", out)
        self.assertIn("the list of changes was too long to store", out)
        self.assertTrue(out.endswith("the current version is 7; to return to an earlier version (5 or later): "
                                     "holdfast config rollback N\n"), out)

    def test_all_some_json(self):
        with Versioned() as daemon:
            self.assertIn("instance pg13: added", daemon.run("config", "history", "--all")[1])
            _, out, _ = daemon.run("config", "history", "-n", "1", "--json")
        self.assertEqual([one["version"] for one in json.loads(out)["versions"]], [7])

    def test_show(self):
        with Versioned() as daemon:
            self.assertEqual(daemon.run("config", "show", "5"),
                             (OK, cluster_yaml(msgbox=("box5",)), ""))
            self.assertFalse(daemon.asked[0]["for_now"])
            code, out, err = daemon.run("config", "show", "9")
        self.assertEqual((code, out), (REFUSED, ""))
        self.assertIn("there is no version 9", err)


class KeyNames(unittest.TestCase):
    RELEASED = "    ship: folder\nshipping: {folder: /mnt/b}\nmarks: {every: 1h}\n"

    class Older(Daemon):
        """Refuses the newer key names as 0.3.0 does."""

        def answer(self, request):
            if request["verb"] == "export":
                return {"ok": True, "data": {"text": self.texts[0], "version": 7}}
            if request["verb"] == "apply" and re.search("repository|wrong", request["text"]):
                self.asked.pop()
                line = len(request["text"].splitlines())
                return {"ok": False, "error": {"code": "bad-file", "text": f"{request['file_name']}:{line}:1: refused"}}
            return super().answer(request)

    def test_export(self):
        text = cluster_yaml(extra=self.RELEASED)
        with Daemon([text]) as daemon:
            self.assertEqual(daemon.run("export"), (OK, text, ""))
            code, out, _ = daemon.run("export", "--manual-names")
            self.assertEqual(code, OK)
            self.assertIn("backup: {repository: /mnt/b, restore_point_interval: 1h}\n", out)
            self.assertNotRegex(out, "ship|folder|marks")
            self.assertEqual(daemon.run("config", "diff", "-", text=out)[0], OK)

    def test_edit_with_an_older_daemon(self):
        with self.Older([cluster_yaml(extra=self.RELEASED)]) as daemon:
            done = subprocess.run(
                [test_config.HOLDFAST, "config", "edit"], capture_output=True, text=True, timeout=60, check=False,
                env={"HOLDFAST_SOCKET": daemon.path, "PATH": "/usr/bin", "TMPDIR": daemon.folder.name,
                     "EDITOR": "sed -i 's/restore_point_interval: 1h/restore_point_interval: 2h/'"})
            self.assertEqual(done.returncode, OK, done.stderr)
            self.assertIn("shipping: {folder: /mnt/b}\nmarks: {every: 2h}\n", daemon.applied())

    def test_errors_keep_the_lines_of_the_file(self):
        text = "\n" * 50 + cluster_yaml(main=("wrong",))
        with self.Older() as daemon:
            code, _, err = daemon.run("apply", "-", text=text)
        self.assertEqual((code, daemon.applied()), (test_config.FILE, None))
        self.assertIn(f":{len(text.splitlines())}:1: refused", err)


class Rollback(unittest.TestCase):
    def test_goes_the_way_of_apply(self):
        with Versioned() as daemon:
            code, out, err = daemon.run("config", "rollback", "5")
            self.assertEqual((code, err), (OK, ""))
            self.assertIn("1 change made.", out)
            self.assertEqual(daemon.applied(), cluster_yaml(msgbox=("box5",)))
            self.assertTrue(daemon.asked[0]["for_now"])
            self.assertEqual({one["file_name"] for one in daemon.asked if one["verb"] == "apply"},
                             {"version 5"})

    def test_dry_run(self):
        with Versioned() as daemon:
            code, out, _ = daemon.run("config", "rollback", "5", "--dry-run")
            self.assertEqual((code, daemon.applied()), (OK, None))
            self.assertIn("would be made; nothing was changed", out)

    def test_somebody_else_was_quicker(self):
        with Versioned(versions=[7, 8]) as daemon:
            code, _, err = daemon.run("config", "rollback", "5")
            self.assertEqual((code, daemon.applied()), (REFUSED, None))
            self.assertIn("someone else changed", err)

    def test_asked_when_a_failure_becomes_worse(self):
        with Versioned(texts=[cluster_yaml(memory=128)]) as daemon:
            daemon.memory = 32
            code, _, err = daemon.run("config", "rollback", "5")
            self.assertEqual((code, daemon.applied()), (NOT_CONFIRMED, None))
            self.assertIn("holdfast config rollback 5 --yes\n", err)
            self.assertEqual(daemon.run("config", "rollback", "5", "--yes")[0], OK)

    def test_what_is_wrong(self):
        for args in (["rollback"], ["rollback", "x"], ["rollback", "0"], ["show"],
                     ["history", "5"], ["rollback", "5", "--all"]):
            code, out, err = run("config", *args)
            self.assertEqual((code, out), (USAGE, ""), args)
            self.assertIn("usage: holdfast config", err)
        self.assertEqual(run("config", "history")[0], UNREACHABLE)


if __name__ == "__main__":
    test_config.HOLDFAST = sys.argv.pop(1)
    unittest.main(verbosity=2)
