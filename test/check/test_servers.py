#!/usr/bin/python3
"""A job prepares the servers, releases and systemd nodes that its scenarios need, and no others."""

import json
import subprocess
import sys
import unittest
from fnmatch import filter as matching
from pathlib import Path

sys.dont_write_bytecode = True
SOURCE = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(SOURCE / "tools"), str(SOURCE / "lab")]

from checking.builds import BUILD  # noqa: E402
from checking.servers import SERVERS, builds_of, combine, preparation_of, servers_of  # noqa: E402


class Preparation(unittest.TestCase):
    def test_each_pattern_matches_a_scenario(self):
        names = [one["name"] for one in json.loads(subprocess.check_output([SOURCE / "test/lab/run", "--json"]))]
        self.assertEqual([one for one in " ".join(SERVERS.values()).split() if not matching(names, one)], [])

    def test_servers(self):
        self.assertEqual(servers_of("replicated_upgrade_rolling", "upgrade_mysql_rolling"), ["mysql-8.0", "mysql-8.4"])
        self.assertEqual(servers_of("engine_versions_replicated", "replicated_version_mysql_8_0"), ["mysql-8.0"])
        self.assertEqual(preparation_of([("life_cycle", "life_cycle_mariadb")]), ())

    def test_builds(self):
        self.assertEqual(builds_of("released_0_3"), [("tools/released", str(BUILD), "b1d1cc3e")])
        self.assertEqual(builds_of("systemd_upgrade"),
                         [("lab/prepare-systemd", str(BUILD)), ("tools/released", str(BUILD), "759ceb88")])

    def test_skip_continues_and_failure_stops(self):
        for status, expected in ((77, (0, "a b\n")), (3, (3, ""))):
            later = ("sh", "-ec", "echo 'a b'")
            done = subprocess.run(combine([("sh", "-c", f"exit {status}"), later, later]), capture_output=True,
                                  text=True, check=False)
            self.assertEqual((done.returncode, done.stdout), expected)


if __name__ == "__main__":
    unittest.main()
