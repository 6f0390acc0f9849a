#!/usr/bin/python3
"""What `plan`, `drain` and `upgrade-check` say when a possible owner could not run an instance now.

    test_admit_lacks.py HOLDFAST
"""

import sys
import unittest
from pathlib import Path

import test_admit


class CouldNot(test_admit.Case):
    """db3 has lost msgbox's disk: no failure is carried by it, and people are told before one comes."""

    def test_a_move_to_where_it_failed_asks_nothing(self):
        status = test_admit.status_of()
        status["instances"][0]["could_not"] = [{"node": "db3", "reason": {"code": "node-unfit"}}]
        with self.daemon(status=status) as daemon:
            code, out, err = test_admit.holdfast(daemon.path, "move", "msgbox", "db3")
            self.assertEqual(code, test_admit.OK, out + err)

    def test_a_move_to_where_it_failed_promises_nothing(self):
        status = test_admit.status_of()
        status["instances"][0]["could_not"] = [{"node": "db3", "reason": {"code": "node-unfit"}}]
        only = test_admit.cluster_yaml().replace("    priority: 99\n", "    priority: 99\n"
                                                 "    owners: {possible: [db1, db3]}\n")
        with self.daemon(text=only, status=status) as daemon:
            self.assertIn("db1 leaves no node for msgbox", test_admit.holdfast(daemon.path, "plan")[1])
            self.assertEqual(test_admit.holdfast(daemon.path, "move", "msgbox", "db3")[2], "")

    def test_online_says_when_it_risks_only_itself(self):
        text = test_admit.cluster_yaml(demand={"main": 60, "archive": 60})
        for name, alone in (("archive", True), ("main", False)):
            with self.daemon(text=text, status=test_admit.status_of(stopped=(name,))) as daemon:
                code, _, err = test_admit.holdfast(daemon.path, "online", name)
                self.assertEqual((code, f"affects only {name}," in err), (test_admit.NOT_CONFIRMED, alone), err)
            Path(daemon.path).unlink()

    def test_plan_and_drain(self):
        status = test_admit.status_of()
        status["instances"][0]["could_not"] = [{"node": "db3", "reason": {"code": "node-no-disk"}}]
        only = test_admit.cluster_yaml().replace("    priority: 99\n", "    priority: 99\n"
                                                 "    owners: {possible: [db1, db3]}\n")
        with self.daemon(text=only, status=status) as daemon:
            code, out, err = test_admit.holdfast(daemon.path, "plan")
            self.assertIn("db1 leaves no node for msgbox", out, err)
            self.assertIn("db3 cannot run msgbox at present", out)
            self.assertIn("no remaining possible owner can currently run the instance", out)
            self.assertNotIn("db3 as a possible owner", out)
            code, out, err = test_admit.holdfast(daemon.path, "drain", "db1")
            self.assertEqual(code, test_admit.NOT_CONFIRMED, out + err)
            self.assertIn("msgbox: no remaining possible owner can currently run the instance", out + err)
            code, out, err = test_admit.holdfast(daemon.path, "upgrade-check", "db1")
            self.assertNotEqual(code, test_admit.OK)
            self.assertIn("msgbox cannot run on any node without db1", out, err)
            self.assertEqual(daemon.acted(), [])

    def test_what_would_start_nowhere_else(self):
        with self.daemon() as daemon:
            for code, ties in (("would-not-start", True), ("data-elsewhere", True), ("not-durable", False)):
                daemon.status["warnings"] = [{"code": code, "instance": "msgbox", "node": "db1", "text": "a slip"}]
                for command, words, told in ((["plan"], "db1 leaves no node for msgbox", ties),
                                             (["upgrade-check", "db1"], "! a slip", ties),
                                             (["upgrade-check", "db2"], "a slip", False)):
                    _, out, err = test_admit.holdfast(daemon.path, *command)
                    self.assertEqual(words in out, told, out + err)


if __name__ == "__main__":
    test_admit.HOLDFAST = str(Path(sys.argv.pop(1)).resolve())
    unittest.main()
