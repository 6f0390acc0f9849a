#!/usr/bin/python3
"""test_bindir.py HOLDFAST: package layouts, engine.bindir and versions in validate and import. Needs root."""

import json
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

HOLDFAST = os.path.abspath(sys.argv[1])
POSTGRES, MARIADB = "postgres (PostgreSQL) {}", "$0  Ver {}-MariaDB for Linux"
MYSQL = "$0  Ver {}-0ubuntu0.24.04.1 for Linux on x86_64 ((Ubuntu))"


def holdfast(*arguments, text=None):
    return subprocess.run([HOLDFAST, *arguments], input=text, text=True, capture_output=True, timeout=120,
                          env={**os.environ, "HOLDFAST_SOCKET": "/nonexistent"}).stdout


class Bindir(unittest.TestCase):
    def setUp(self):
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.directory.chmod(0o755)
        self.bindir = self.directory / "v-1.2/bin"
        self.bindir.mkdir(parents=True)

    def install(self, name, banner):
        """The program reports no version if root runs it."""
        path = self.bindir.parent / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(f'#!/bin/sh\n[ "$(id -u)" != 0 ] && echo "{banner}"\n')
        path.chmod(0o755)

    def validate(self, engine, data=None):
        config, saved = self.directory / "cluster.yaml", self.directory / "facts.json"
        config.write_text(f"""cluster: c
nodes: {{db1: {{public: 10.77.0.11}}}}
instances:
  a:
    engine: {{type: {engine}, bindir: {self.bindir}, data: /srv/a/data, user: nobody}}
    disks: [{{device: /dev/disk/by-id/a, mount: /srv/a}}]
""")
        facts = json.loads(holdfast("inspect", "facts", config))
        facts["node"]["name"], facts["data"] = "db1", {"a": data} if data else {}
        saved.write_text(json.dumps(facts))
        checks = json.loads(holdfast("validate", "--json", config, "--facts", saved))["checks"]
        return {check["id"].removeprefix("engine."): check["result"] for check in checks}

    def test_an_empty_bindir_does_not_fall_back_to_a_package(self):
        self.assertEqual(self.validate("postgresql")["installed"], "fail")

    def test_bindir_must_have_the_required_version(self):
        self.install("bin/postgres", POSTGRES.format("18.1"))
        results = self.validate("postgresql", data="18")
        self.assertEqual((results["installed"], results["version"]), ("pass", "pass"))
        self.assertEqual(self.validate("postgresql, version: 15")["installed"], "fail")

    def test_an_unknown_version_is_a_warning(self):
        self.install("bin/postgres", POSTGRES.format("99.1"))
        self.assertEqual(self.validate("postgresql")["version"], "warning")

    def test_mariadb_series_are_compared(self):
        self.install("sbin/mariadbd", MARIADB.format("11.4.5"))
        for data, result in (("11.4.2", "pass"), ("11.8.2", "fail"), ("11.2.2", "warning")):
            self.assertEqual(self.validate("mariadb", data=f"{data}-MariaDB")["data-version"], result)

    def test_mariadb_and_mysql_do_not_count_as_each_other(self):
        for banner, installed in ((MARIADB.format("10.11.6"), "mariadb"), (MYSQL.format("8.0.41"), "mysql")):
            self.install("bin/mysqld", banner)
            self.install("bin/mariadbd", banner)
            for engine in ("mariadb", "mysql"):
                self.assertEqual(self.validate(engine)["installed"], "pass" if engine == installed else "fail")

    def test_import_keeps_only_an_unpackaged_directory(self):
        for agent, name, value, wanted in (
                ("pgsql", "pgctl", "/opt/pg/bin/pg_ctl", "postgresql, bindir: /opt/pg/bin, data"),
                ("pgsql", "pgctl", "/usr/bin/pg_ctl", "postgresql, data"),
                ("pgsql", "pgctl", "/usr/pgsql-14/bin/pg_ctl", "postgresql, version: 14, data"),
                ("pgsql", "bindir", "/usr/lib/postgresql16/bin/", "postgresql, version: 16, data"),
                ("mysql", "binary", "/opt/maria/bin/mariadbd-safe", "bindir: /opt/maria/bin"),
                ("mysql", "binary", "/opt/mysql/bin/mysqld", "type: ocf")):
            cib = f"""<cib><configuration><nodes><node id="1" uname="a"/></nodes><resources>
<primitive id="db" class="ocf" provider="heartbeat" type="{agent}"><instance_attributes>
<nvpair id="i" name="{name}" value="{value}"/></instance_attributes></primitive></resources></configuration></cib>"""
            self.assertIn(wanted, holdfast("import", "pacemaker", "-", text=cib))


if __name__ == "__main__":
    if os.geteuid() != 0:
        print("needs root")
        sys.exit(77)
    if not os.environ.get("HF_ISOLATED"):       # validate pings the configured nodes
        os.execvpe("unshare", ["unshare", "--net", sys.executable, "-B", *sys.argv], {**os.environ, "HF_ISOLATED": "1"})
    os.umask(0o022)
    unittest.main(argv=sys.argv[:1])
