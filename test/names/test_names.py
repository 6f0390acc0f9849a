#!/usr/bin/python3
"""Network names: set in a real name server by signed dynamic updates, and in hosts files.

    test_names.py HOLDFAST

The name server (bind9's named) runs in a network namespace of the test: it needs root.
"""

import json
import os
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

HOLDFAST = None
SKIP = 77
INSIDE = "HF_TEST_NAMES_INSIDE"
DEADLINE_S = 30
NAMED, NSUPDATE, KEYGEN = "/usr/sbin/named", "/usr/bin/nsupdate", "/usr/sbin/tsig-keygen"

CONF = """
include "{at}/dns.key";
options {{ directory "{at}"; listen-on {{ 127.0.0.1; }}; listen-on-v6 {{ none; }}; recursion no;
          pid-file "{at}/pid"; session-keyfile "{at}/session.key"; dnssec-validation no; }};
controls {{ }};
zone "example.test" {{ type primary; file "{at}/zone"; update-policy {{ grant holdfast zonesub ANY; }}; }};
zone "own.example.test" {{ type primary; file "{at}/own"; }};
"""
ZONE = """$TTL 60
@ IN SOA ns.example.test. root.example.test. 1 3600 600 86400 60
@ IN NS ns.example.test.
ns IN A 127.0.0.1
old IN A 10.0.0.1
alias IN CNAME old
away IN NS ns
moved IN DNAME example.test.
noted IN TXT "stays"
"""
OWN = ZONE.split("ns IN A")[0] + "db IN A 10.0.0.1\n"


def keep(task):
    done = subprocess.run([HOLDFAST, "inspect", "network-names", "-"], input=json.dumps(task),
                          capture_output=True, text=True, timeout=60)
    return done.returncode, json.loads(done.stdout) if done.stdout else None, done.stderr


class Dns(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = tempfile.TemporaryDirectory(prefix="holdfast-names-")
        cls.at = Path(cls.folder.name)
        cls.at.chmod(0o755)
        for name in ("dns.key", "other.key"):
            key = subprocess.run([KEYGEN, "-a", "hmac-sha256", "holdfast"], capture_output=True, check=True)
            (cls.at / name).write_bytes(key.stdout)
        (cls.at / "named.conf").write_text(CONF.format(at=cls.at))
        (cls.at / "zone").write_text(ZONE)
        (cls.at / "own").write_text(OWN)
        cls.log = open(cls.at / "log", "w", encoding="utf-8")
        cls.server = subprocess.Popen([NAMED, "-g", "-c", cls.at / "named.conf"], stderr=cls.log)
        until = time.monotonic() + DEADLINE_S
        while cls.look("ns") != "127.0.0.1":
            if time.monotonic() > until or cls.server.poll() is not None:
                raise AssertionError((cls.at / "log").read_text())

    @classmethod
    def tearDownClass(cls):
        cls.server.terminate()
        cls.server.wait()
        cls.log.close()
        cls.folder.cleanup()

    @staticmethod
    def look(name, kind="A"):
        done = subprocess.run(["dig", "+short", "+time=1", "+tries=1", "@127.0.0.1", f"{name}.example.test",
                               kind], capture_output=True, text=True, check=False)
        return done.stdout.strip()

    def task(self, name, address, key="dns.key", server="127.0.0.1", zone="example.test"):
        return {"dns": {"server": server, "zone": zone, "key_file": str(self.at / key) if key else ""},
                "name": f"{name}.example.test", "address": address}

    def test_a_name_is_set_and_changed(self):
        self.assertEqual(keep(self.task("msgbox", "10.77.0.101")), (0, {}, ""))
        self.assertEqual(self.look("msgbox"), "10.77.0.101")
        self.assertEqual(keep(self.task("msgbox", "10.77.0.101")), (0, {}, ""))
        self.assertEqual(keep(self.task("old", "fd00:77::1")), (0, {}, ""))
        self.assertEqual((self.look("old"), self.look("old", "AAAA")), ("", "fd00:77::1"))

    def test_a_name_gets_every_address(self):
        addresses = ["10.77.0.101", "10.88.0.101", "fd00:77::101"]
        self.assertEqual(keep({**self.task("several", addresses[0]), "addresses": addresses}), (0, {}, ""))
        self.assertCountEqual([*self.look("several").split(), self.look("several", "AAAA")], addresses)

    def test_what_goes_wrong_is_said(self):
        for more, said in (({"key": "other.key"}, "BADSIG"), ({"key": None}, "REFUSED"),
                           ({"key": "none.key"}, "none.key: No such file"), ({"zone": "other.test"}, "NOT"),
                           ({"server": "127.0.0.9"}, "127.0.0.9")):
            code, answer, _ = keep(self.task("wrong", "10.0.0.9", **more))
            self.assertEqual(code, 0)
            self.assertIn(said, answer.get("why", "nothing"), more)
            self.assertNotIn("\n", answer["why"])
        self.assertEqual(self.look("wrong"), "")

    def test_assumption_21_name_beside_a_cname(self):
        why = keep(self.task("alias", "10.77.0.101"))[1].get("why", "nothing")
        self.assertIn("alias.example.test is an alias", why)
        self.assertIn("remove its CNAME record", why)
        self.assertEqual(self.look("alias", "CNAME"), "old.example.test.")
        subprocess.run([NSUPDATE, "-k", self.at / "dns.key"], text=True, check=True,
                       input="server 127.0.0.1\nzone example.test\nupdate delete alias.example.test CNAME\nsend\n")
        self.assertEqual(keep(self.task("alias", "10.77.0.101")), (0, {}, ""))
        self.assertEqual(self.look("alias"), "10.77.0.101")

    def test_assumption_21_name_that_others_answer_for(self):
        for name, said in (("away", "away.example.test is delegated"), ("a.b.away", "away.example.test is delegated"),
                           ("db.moved", "moved.example.test redirects"), ("db.own", "zone own.example.test")):
            with self.subTest(name):
                why = keep(self.task(name, "10.77.0.101"))[1].get("why", "nothing")
                self.assertIn(said, why)
                self.assertNotEqual(self.look(name), "10.77.0.101")

    def test_other_records_are_no_obstacle(self):
        for name in ("noted", "moved", "a.b.noted"):
            self.assertEqual(keep(self.task(name, "10.77.0.101", zone="Example.test.")), (0, {}, ""))
            self.assertEqual(self.look(name), "10.77.0.101")
        self.assertEqual(self.look("noted", "TXT"), '"stays"')
        self.assertEqual(keep({**self.task("", "10.77.0.101"), "name": "example.test"}), (0, {}, ""))

    def test_a_key_file_of_another_form_is_not_quoted(self):
        for text in ("c2VzYW1lc2VzYW1l\n", 'key "holdfast" { secret c2VzYW1lc2VzYW1l c2VzYW1l };\n',
                     'c2VzYW1l key "a" { algorithm hmac-sha256; secret "AAAA"; };\n'):
            (self.at / "odd.key").write_text(text)
            dns = {"server": "127.0.0.1", "zone": "example.test", "key_file": str(self.at / "odd.key")}
            why = keep({"dns": dns, "name": "odd.example.test", "address": "10.0.0.9"})[1]["why"]
            self.assertNotIn("c2VzYW1l", why)
            self.assertIn("tsig-keygen", why)


class Hosts(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.TemporaryDirectory()
        self.addCleanup(self.folder.cleanup)
        self.path = Path(self.folder.name) / "hosts"

    def keep(self, *names, cluster="demo", path=None):
        names = [{"name": name, "address": address} for name, address in names]
        return keep({"hosts": str(path or self.path), "cluster": cluster, "names": names})

    def test_the_rest_of_the_file_stays(self):
        before = "127.0.0.1 localhost\n# mine\n10.0.0.5 printer"
        self.path.write_text(before)
        self.path.chmod(0o640)
        self.assertEqual(self.keep(("a.test", "10.0.0.1"), ("b.test", "fd00::2")), (0, {}, ""))
        text = self.path.read_text()
        self.assertTrue(text.startswith(before + "\n# holdfast demo: begin"), text)
        self.assertIn("\n10.0.0.1 a.test\nfd00::2 b.test\n# holdfast demo: end\n", text)
        self.assertEqual(self.path.stat().st_mode & 0o777, 0o640)
        self.path.write_text(text + "10.0.0.6 scanner\n")
        self.assertEqual(self.keep(("a.test", "10.0.0.7"), cluster="other"), (0, {}, ""))
        self.assertEqual(self.keep(("a.test", "10.0.0.3")), (0, {}, ""))
        text = self.path.read_text()
        self.assertNotIn("10.0.0.1", text)
        self.assertLess(text.index("10.0.0.3 a.test"), text.index("10.0.0.6 scanner"))
        self.assertIn("10.0.0.7 a.test", text)
        self.assertEqual((self.keep(), self.keep(cluster="other")), ((0, {}, ""), (0, {}, "")))
        self.assertEqual(self.path.read_text(), before + "\n10.0.0.6 scanner\n")

    def test_assumption_21_name_on_another_line(self):
        before = "10.0.0.1 a.test\n10.0.0.8 a.test.org # a.test\n10.0.0.9 old B.test\n"
        self.path.write_text(before)
        self.assertEqual(self.keep(("a.test", "10.0.0.1")), (0, {}, ""))
        why = self.keep(("a.test", "10.0.0.1"), ("b.test", "10.0.0.2"))[1].get("why", "nothing")
        self.assertIn("maps B.test to 10.0.0.9", why)
        self.assertTrue(self.path.read_text().startswith(before))

    def test_a_file_that_is_as_it_should_be_is_not_written(self):
        self.keep(("a.test", "10.0.0.1"))
        inode = self.path.stat().st_ino
        self.keep(("a.test", "10.0.0.1"))
        self.assertEqual(self.path.stat().st_ino, inode)

    def test_what_goes_wrong_is_said(self):
        self.assertIn("No such file", self.keep(("a.test", "1.1.1.1"), path="/no/such/folder")[1]["why"])
        self.path.write_text("# holdfast demo: begin\n10.0.0.5 printer\n")
        self.assertIn("end` is missing", self.keep(("a.test", "1.1.1.1"))[1]["why"])
        self.assertEqual(self.path.read_text(), "# holdfast demo: begin\n10.0.0.5 printer\n")

    def test_link_owner_and_group_stay(self):
        real = self.path.with_name("real")
        real.write_text("127.0.0.1 localhost\n")
        os.chown(real, 4001, 4002)
        self.path.symlink_to(real)
        self.assertEqual(self.keep(("a.test", "10.0.0.1")), (0, {}, ""))
        self.assertTrue(self.path.is_symlink())
        self.assertIn("10.0.0.1 a.test", real.read_text())
        self.assertEqual((real.stat().st_uid, real.stat().st_gid), (4001, 4002))

    def test_no_other_file_is_written(self):
        for text in ("root:x:0:0::/root:/bin/sh\n", "#!/bin/sh\n", "\x7fELF\0\0\n10.0.0.9 a\n"):
            self.path.write_text(text)
            self.assertIn("is not a hosts file", self.keep(("a.test", "10.0.0.1"))[1].get("why", ""))
            self.assertEqual(self.path.read_text(), text)
        self.path.write_text("")
        os.chown(self.folder.name, 4001, 0)
        self.assertIn("is not owned by root", self.keep(("a.test", "10.0.0.1"))[1].get("why", ""))

    def test_no_task(self):
        for task in ({}, [], {"hosts": ""}):
            self.assertEqual(keep(task)[0], 7)


def main():
    global HOLDFAST
    if os.geteuid() != 0 or not all(map(os.path.exists, (NAMED, NSUPDATE, KEYGEN))):
        print("root, bind9 and bind9-dnsutils are needed")
        return SKIP
    if INSIDE not in os.environ:
        return subprocess.run(["unshare", "--net", sys.executable, *sys.argv],
                              env={**os.environ, INSIDE: "1"}, check=False).returncode
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    HOLDFAST = sys.argv.pop(1)
    unittest.main()
    return 0


if __name__ == "__main__":
    sys.exit(main())
