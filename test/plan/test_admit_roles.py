#!/usr/bin/python3
"""test_admit_roles.py HOLDFAST: who may not do a thing is not asked whether to do it all the same."""

import sys
import unittest
from pathlib import Path

import test_admit

NOT_PERMITTED = 4


class Roles(test_admit.Case):
    def attempt(self, role, *command):
        status = {**test_admit.status_of(), "you": {"name": "vera", "role": role}}
        with self.daemon(status=status, errors={command[0]: "not-permitted"}) as daemon:
            code, _, err = test_admit.holdfast(daemon.path, *command)
        Path(daemon.path).unlink()
        return code, "--yes" in err

    def test_who_may_not_is_asked_nothing(self):
        for less, enough, command in (("view", "operate", ("drain", "db1")),
                                      ("operate", "administer", ("node", "remove", "db3"))):
            with self.subTest(command):
                self.assertEqual(self.attempt(less, *command), (NOT_PERMITTED, False))
                self.assertEqual(self.attempt(enough, *command), (test_admit.NOT_CONFIRMED, True))


if __name__ == "__main__":
    test_admit.HOLDFAST = str(Path(sys.argv.pop(1)).resolve())
    unittest.main()
