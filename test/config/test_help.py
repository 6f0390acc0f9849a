#!/usr/bin/python3
"""Help wherever it is asked for, and what was meant by a verb that is not there.

    test_help.py HOLDFAST
"""

import sys
import unittest

import test_config
from test_config import OK, USAGE, Daemon, run


class Help(unittest.TestCase):
    def test_wherever_it_stands(self):
        for args in (["move", "--help"], ["move", "msgbox", "--help"], ["move", "msgbox", "-h"],
                     ["move", "--no-such", "--help"], ["move", "msgbox", "db1", "--yes", "--help"]):
            self.assertEqual(run(*args), run("help", "move"), args)
        code, out, err = run("node", "add", "--help")
        self.assertEqual((code, err), (OK, ""))
        self.assertIn("usage: holdfast node add NAME", out)

    def test_not_of_others(self):
        """What follows -- is for another program."""
        code, out, _ = run("status", "--", "--help")
        self.assertEqual((code, out), (USAGE, ""))

    def test_verbs_that_are_meant(self):
        for wrong, meant in (("stauts", "status"), ("STATUS", "status"), ("exoprt", "export"),
                             ("confirm_fenced", "confirm-fenced"), ("recoyp", "rebuild"), ("markss", "restore-points")):
            for args in ([wrong], ["help", wrong]):
                code, out, err = run(*args)
                self.assertEqual((code, out), (USAGE, ""), args)
                self.assertIn(f"unknown command '{wrong}'; did you mean {meant}?", err)
        code, _, err = run("zzzzzz")
        self.assertEqual(code, USAGE)
        self.assertEqual(err, "holdfast: unknown command 'zzzzzz'; run holdfast help --all to list the commands\n")

    def test_patronictl_commands_name_their_equivalent(self):
        for typed, equivalent in (("pause", "maintenance"), ("list", "status"), ("failover", "promote")):
            code, _, err = run(typed, "orders")
            self.assertEqual(code, USAGE)
            self.assertIn(f"holdfast {equivalent}", err)

    def test_seconds_may_have_a_unit(self):
        with Daemon() as daemon:
            for value in ("3000", "3000s", "50min"):
                daemon.run("token", "--ttl", value)
            self.assertEqual([one["ttl_s"] for one in daemon.asked if one["verb"] == "token"], 3 * [3000])
            self.assertEqual(daemon.run("move", "main", "db3", "--force", "--timeout", "30s")[0], OK)
            for value in ("0s", "1500ms", "25h"):
                self.assertEqual(daemon.run("move", "main", "--timeout", value)[0], USAGE)


class Replicated(Daemon):
    """msgbox has two replicas, of which only the second is synchronized."""

    def answer(self, request):
        reply = super().answer(request)
        if request["verb"] == "status":
            reply["data"]["instances"] += [{"name": name, "copy": {"role": "copy", "leader": "msgbox", "safe": safe}}
                                           for name, safe in (("lagging", False), ("standby", True))]
        return reply


class Aliases(unittest.TestCase):
    def test_an_alias_sends_the_requests_of_its_command(self):
        for alias, command, args, extra in (("switchover", "move", ["main", "db3", "--force"], [{"verb": "status"}]),
                                            ("reinit", "recopy", ["standby", "--yes"], []),
                                            ("rebuild", "recopy", ["standby", "--yes"], []),
                                            ("rebuild", "recopy", ["standby", "--yes", "--json"], [])):
            with Replicated() as first, Replicated() as second:
                result = first.run(alias, *args)
                self.assertEqual((result[0], result), (OK, second.run(command, *args)))
                self.assertEqual(first.asked, extra + second.asked)
                self.assertEqual(first.asked[-1]["verb"], command)

    def test_restore_point_sends_the_request_of_mark(self):
        for command in ("restore-point", "mark"):
            with Replicated() as daemon:
                daemon.run(command, "before-upgrade", "--only", "main")
                self.assertEqual(daemon.asked, [{"verb": "mark", "mark": "before-upgrade", "only": "main"}])

    def test_restore_points_sends_the_request_of_marks(self):
        for command in ("restore-points", "marks"):
            with Replicated() as daemon:
                daemon.run(command, "before-upgrade", "-n", "3")
                self.assertEqual(daemon.asked, [{"verb": "marks", "mark": "before-upgrade", "count": 3}])

    def test_switchover_suggests_promote_if_there_is_a_replica(self):
        with Replicated() as daemon:
            for instance, replica in (("msgbox", "standby"), ("lagging", "lagging")):
                self.assertIn(f"holdfast promote {replica}\n", daemon.run("switchover", instance)[2])
                self.assertEqual(daemon.asked[-1]["verb"], "move")
            self.assertNotIn("promote", daemon.run("switchover", "main")[2])
            self.assertNotIn("promote", daemon.run("move", "msgbox")[2])


if __name__ == "__main__":
    test_config.HOLDFAST = sys.argv.pop(1)
    unittest.main(verbosity=2)
