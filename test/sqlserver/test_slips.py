#!/usr/bin/python3
"""Slips in the file of a database server, and what apply and validate advise: test_slips.py HOLDFAST

No server runs, and none is installed; the node's folder is one in a namespace, which needs root.
"""

import json
import os
import re
import subprocess
import sys
import unittest
from pathlib import Path

HOLDFAST = None
SKIP, INSIDE = 77, "HF_TEST_SQLSERVER_SLIPS_INSIDE"
FILE, FACTS, CONF = Path("/run/cluster.yaml"), Path("/run/facts.json"), Path("/var/opt/mssql/mssql.conf")
FOREIGN = r"(?i)postgres|mariadb|pg_|innodb|synchronous_commit|shared_buffers|max_connections"
LIMIT = "memory.memorylimitmb"


def holdfast(*arguments):
    return subprocess.run([HOLDFAST, *arguments], text=True, capture_output=True, timeout=120,
                          env={**os.environ, "HOLDFAST_SOCKET": "/run/none"})


def instance(name="a", settings="", kind="sqlserver", engine="", more=""):
    return (f"  {name}:\n    address: 10.77.0.{ord(name)}\n    {more}\n"
            f"    engine: {{type: {kind}, data: /srv/{name}/data, user: nobody, {engine}settings: {{{settings}}}}}\n"
            f"    disks: [{{device: /dev/disk/by-id/{name}, mount: /srv/{name}}}]\n")


def write(*instances):
    FILE.write_text("cluster: c\nnetworks: {public: {subnet: 10.77.0.0/24}}\nnodes: {db1: {public: 10.77.0.11}}\n"
                    "instances:\n" + "".join(instances))
    return FILE


def apply(*instances):
    """Whether it is refused, or would be in a cluster; and what is said besides that none runs."""
    done = holdfast("apply", "--dry-run", write(*instances))
    return done.returncode or "will refuse" in done.stderr, done.stderr.partition("(additional nodes).\n")[2]


def facts(*instances):
    found = json.loads(holdfast("inspect", "facts", write(*instances)).stdout)
    found["node"]["name"] = "db1"
    found["system"]["memory_mib"] = 24000
    return found


def validate(found, *instances):
    FACTS.write_text(json.dumps(found))
    checks = json.loads(holdfast("validate", "--json", write(*instances), "--facts", FACTS).stdout)["checks"]
    return {check["id"]: {**check, "seen": "\n".join(seen["text"] for seen in check["seen"])} for check in checks}


def checked(*instances):
    return validate(facts(*instances), *instances)


def setUpModule():
    subprocess.run([Path(__file__).with_name("empty-directories"), "/run", "/var/opt", "/opt", "/srv"], check=True)
    CONF.parent.mkdir()


class Slips(unittest.TestCase):
    def node_has(self, text):
        CONF.write_text(text)
        self.addCleanup(CONF.unlink)

    def test_what_is_refused(self):
        for slip, words in (({"settings": f"{LIMIT}: 24"}, "at least 2048"),
                            ({"settings": f"{LIMIT}: 2047"}, "at least 2048"),
                            ({"settings": f"{LIMIT}: 24GB"}, "without a unit"),
                            ({"settings": "network.forcestrict: 1"}, "network.forceencryption"),
                            ({"engine": "port: 1434, "}, "reserves port 1434"),
                            ({"settings": "filelocation.defaultdatadir: /data"},
                             "/data is outside the instance.*under /srv/a"),
                            ({"settings": "FileLocation.DefaultLogDir: /srv/ab"}, "/srv/ab is outside the instance"),
                            ({"settings": "filelocation.defaultlogdir: /var/opt/mssql/log"}, "outside the instance"),
                            ({"settings": "memoryy.memorylimitmb: 4096"}, f"did you mean {LIMIT}"),
                            ({"settings": "max server memory (MB): 4096"},
                             f"memory, set {LIMIT}.*moves with the instance\\."),
                            ({"settings": "max degree of parallelism: 4"}, "\n  Use a section.key.*in master")):
            with self.subTest(slip):
                code, said = apply(instance(**slip), instance("b", kind="mariadb"))
                self.assertRegex(said, words)
                self.assertNotRegex(said, FOREIGN)
                self.assertNotEqual(code, 0)

    def test_a_single_ipv6_address_is_refused(self):
        for address, code in (("'fd00::5'", 7), ("[10.77.0.97, 'fd00::5']", 0)):
            self.assertEqual(apply(instance().replace("10.77.0.97", address))[0], code)

    def test_newer_sections_are_accepted(self):
        self.assertEqual(apply(instance(settings="bulkadmin.allowedpathslist: /srv/a")), (0, ""))
        self.assertEqual(apply(instance(settings="sqlconnector.any: 1, future.key: 1"))[0], 0)

    def test_what_is_sound(self):
        Path("/run/link").symlink_to("/srv/a/logs")
        for settings in (f"{LIMIT}: 2048, SqlAgent.Enabled: true, traceflag.traceflag0: 1222, servername: X",
                         "filelocation.defaultdatadir: /srv/a, filelocation.defaultlogdir: /run/link/",
                         "filelocation.defaultdatadir: /var/opt/mssql/data/new, filelocation.defaultbackupdir: /b"):
            self.assertEqual(apply(instance(settings=settings)), (0, ""))
        self.assertEqual(apply(instance(kind="postgresql", engine="port: 1434, "))[0], 0)

    def test_a_key_that_is_not_documented_is_doubted(self):
        one = instance(settings="memory.memorylimit: 4096")
        code, said = apply(one)
        self.assertRegex(said, f"^warning: instance a: setting memory.memorylimit: .*did you mean {LIMIT}\\?\n$")
        self.assertEqual((code, checked(one)["engine.settings"]["result"]), (0, "warning"))

    @unittest.skipUnless(Path("/usr/sbin/mariadbd").exists(), "needs MariaDB")
    def test_mariadb_is_told_its_own(self):
        code, said = apply(instance(kind="mariadb", settings="innodb-undo-directory: /data"))
        self.assertIn("warning: instance a: setting innodb_undo_directory: /data is outside the instance", said)
        self.assertFalse(code)
        self.assertIn("loose_", apply(instance(kind="mariadb", settings="no_such: 1"))[1])

    def test_more_memory_than_the_node_has(self):
        needs = checked(instance(settings=f"{LIMIT}: 99999999"))["engine.needs"]
        self.assertIn(f"{LIMIT} is 99999999 MiB, and the node has", needs["seen"])
        self.assertIn("smallest node", needs["advice"])

    def test_the_nodes_own_file_counts(self):
        self.node_has("[memory]\nmemorylimitmb = 4096\n[filelocation]\ndefaultlogdir = /logs\n")
        found = checked(instance().replace("/srv/a/data", "/var/opt/mssql/data").replace("/srv/a", "/var/opt/mssql"),
                        instance("b"))
        self.assertEqual(found["engine.memory"]["result"], "pass")
        self.assertRegex(found["engine.settings"]["seen"],
                         "a: .*/logs is outside the instance.*\n.*b: the server accepts all settings")

    def test_memory_together(self):
        found, big = facts(instance()), f"{LIMIT}: 20000"
        for wanted, one, two in (
                ("need 40000 MiB: a 20000, b 20000", {"settings": big}, {"settings": big}),
                ("need 38400 MiB: a 19200, b 19200", {}, {}),
                ("need 27392 MiB", {}, {"kind": "postgresql", "settings": "shared_buffers: 8GB"}),
                ("need 28672 MiB", {"kind": "mariadb", "settings": "innodb-buffer-pool-size: 20G"},
                 {"kind": "postgresql", "settings": "shared_buffers: 1048576"}),
                ("need 40000 MiB", *2 * [{"settings": big, "more": "demand: {memory: 4GiB}"}]),
                ("has no unit, so the server reads it as 24 bytes", {},
                 {"kind": "mariadb", "settings": "innodb_buffer_pool_size: 24"}),
                (None, *2 * [{"settings": f"{LIMIT}: 12000"}]),
                (None, *2 * [{"settings": big, "more": "demand: {memory: 20GiB}"}]),
                (None, {"settings": big}, {"settings": big, "more": "apart_from: [a]"}),
                (None, {}, {"kind": "postgresql", "settings": "shared_buffers: 8GB",
                            "more": "degraded: {memory: 4GiB, settings: {shared_buffers: 2GB}}"})):
            with self.subTest(one=one, two=two):
                memory = validate(found, instance(**one), instance("b", **two))["engine.memory"]
                self.assertEqual(memory["result"], "warning" if wanted else "pass", memory)
                self.assertIn(wanted or "fit into", memory["seen"])

    def test_no_advice_is_of_another_kind(self):
        one = instance(settings=f"{LIMIT}: 24GB")
        found = facts(one)
        found["units"] = ["mssql-server.service"]
        found["examined"]["a"].update(durable=["commits are acknowledged before"], lacks=[
            "FreeTDS is not installed on this node", "port 1433 on 10.77.0.97 is already in use on this node",
            f"{CONF}: the licence has not been accepted on this node"])
        checks = validate(found, one)
        for check in checks.values():
            self.assertNotRegex(check["why"] + check["advice"], FOREIGN, check["id"])
        for check, words in (("engine.installed", "package mssql-server,"), ("engine.durable", "Run the statement"),
                             ("system.engine-unit", "systemctl disable mssql-server.service"),
                             ("engine.needs", "^Fix the reported problem[^.]*.possible`.$"),
                             ("engine.settings", "^Correct")):
            self.assertEqual(checks[check]["result"], "fail", check)
            self.assertRegex(checks[check]["advice"], words)
        shown = holdfast("validate", FILE, "--facts", FACTS).stdout
        self.assertRegex(shown, "fix: .*systemctl disable mssql-server.service")
        found["examined"]["a"]["lacks"] = ["network.tlskey /etc/k: No such file or directory"]
        self.assertIn("Copy the file", validate(found, one)["engine.needs"]["advice"])

    def test_databases_shows_the_strings_of_all_three(self):
        shown = holdfast("databases", "--file", write(instance(), instance("b", kind="mariadb"))).stdout
        self.assertEqual(re.findall(r"(?m)^  (\S+(?:  \w+)?)", re.sub("[=:].*", "", shown)),
                         [".NET  Server", "ODBC  Driver", "JDBC  jdbc", "jdbc"])


if __name__ == "__main__":
    if not os.environ.get(INSIDE):
        if os.getuid() != 0 or subprocess.run(["unshare", "-mn", "true"], capture_output=True).returncode:
            sys.exit(SKIP)
        os.execvpe("unshare", ["unshare", "-mn", sys.executable, "-B", *sys.argv], {**os.environ, INSIDE: "1"})
    HOLDFAST = os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
