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
from checking.servers import SERVERS, builds_of, preparation_of, servers_of  # noqa: E402


class Preparation(unittest.TestCase):
    def test_each_pattern_matches_a_scenario(self):
        names = [one["name"] for one in json.loads(subprocess.check_output([SOURCE / "test/lab/run", "--json"]))]
        self.assertEqual([one for one in " ".join(SERVERS.values()).split() if not matching(names, one)], [])

    def test_servers(self):
        self.assertEqual(servers_of("replicated_upgrade_rolling", "upgrade_mysql_rolling"), ["mysql-8.0", "mysql-8.4"])
        self.assertEqual(servers_of("engine_versions_replicated", "replicated_version_mysql_8_0"), ["mysql-8.0"])
        self.assertEqual(preparation_of([("life_cycle", "life_cycle_mariadb")]), [])

    def test_builds(self):
        self.assertEqual(builds_of("released_0_3"), [("tools/released", str(BUILD), "b1d1cc3e")])
        self.assertEqual(builds_of("systemd_upgrade"),
                         [("lab/prepare-systemd", str(BUILD)), ("tools/released", str(BUILD), "759ceb88")])

    def test_shared_preparation_runs_once(self):
        both = preparation_of([("systemd_upgrade", "one"), ("systemd_upgrade", "systemd_tutorial")])
        self.assertEqual(both, sorted([*builds_of("systemd_upgrade"), ("tools/install-engine", "minio")]))


if __name__ == "__main__":
    unittest.main()
