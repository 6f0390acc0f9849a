#!/usr/bin/python3
"""`holdfast setup` and `holdfast upgrade-check` as a person runs them, against a daemon of three nodes.

    test_wizard.py HOLDFAST
"""

import copy
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

import test_config
from test_config import FILE, OK, REFUSED, USAGE, Daemon, Terminal

HERE = Path(__file__).resolve().parent
FACTS = json.loads((HERE.parent / "validate/facts.json").read_text())["facts"][:3]
for one in FACTS:
    one["virtual"] = []         # there is no instance yet
    one["mounts"] = [mount for mount in one["mounts"] if not mount["mount"].startswith("/srv/")]
for disk in (disk for node in FACTS for disk in node["disks"]):
    disk.pop("content", None)       # setup reads it here, where none of them is
NOT_NOW = 14
EMPTY = """cluster: prod
networks: {public: {subnet: 10.77.0.0/24}, private: {subnet: 10.77.1.0/24}}
nodes:
  db1: {public: 10.77.0.11, private: 10.77.1.11}
  db2: {public: 10.77.0.12, private: 10.77.1.12}
  db3: {public: 10.77.0.13, private: 10.77.1.13}
"""
DISKS = [f"/dev/disk/by-id/wwn-0x6001405a11ce000{n}" for n in (1, 2, 9)]


class Cluster(Daemon):
    """Tells the facts of its nodes, one event each; nodes and instances of status can be set."""

    def __init__(self, text=EMPTY, instances=(), **nodes):
        super().__init__(texts=[text])
        self.instances = list(instances)
        self.nodes = [{"name": name, "state": "up", "drained": False, "quarantined": False, "speaks": 1,
                       "instances": [i["name"] for i in self.instances if i["owner"] == name],
                       **nodes.get(name, {})} for name in ("db1", "db2", "db3")]

    def answer(self, request):
        if request["verb"] == "facts":
            return self.facts()
        if request["verb"] != "status":
            return super().answer(request)
        up = sum(node["state"] == "up" for node in self.nodes)
        return {"ok": True, "data": {
            "self": {"name": "db1", "state": "up"}, "nodes": self.nodes, "instances": self.instances,
            "cluster": {"name": "prod", "nodes": 3, "votes": up, "expected": 3, "quorate": up > 1,
                        "current": True, "config_version": 7, "format": 1}}}

    @staticmethod
    def facts():
        now_ms = int(time.time() * 1000)
        lines = [{"event": "facts", "heard": n + 1, "of": 3, "waiting": [], "node": one["node"]["name"],
                  "facts": {**one, "gathered": {"node": one["node"]["name"], "asked_ms": now_ms,
                                                "heard_ms": now_ms, "clock_ms": now_ms}}}
                 for n, one in enumerate(FACTS)]
        return [*lines, {"ok": True, "data": {"heard": 3, "missing": []}}]


class Pair(Cluster):
    """Two nodes, and the last of the disks has 16 MiB."""

    def __init__(self):
        super().__init__(EMPTY[:EMPTY.index("  db3:")])
        self.nodes = self.nodes[:2]

    @staticmethod
    def facts():
        lines = copy.deepcopy(Cluster.facts()[:2])
        for line in lines:
            line["of"] = 2
            line["facts"]["disks"][3]["bytes"] = 16 << 20
        return [*lines, {"ok": True, "data": {"heard": 2, "missing": []}}]


class Diskless(Cluster):
    @staticmethod
    def facts():
        lines = Cluster.facts()
        for line in lines[:-1]:
            line["facts"]["disks"] = []
        return lines


class Setup(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = Path(folder.name)
        self.file = self.folder / "cluster.yaml"

    def setup_verb(self, daemon, *args, answers=None):
        if answers is not None:
            (self.folder / "answers").write_text(answers)
            args = ("--answers", "answers", *args)
        done = subprocess.run([test_config.HOLDFAST, "setup", *args], cwd=self.folder, text=True,
                              capture_output=True, timeout=60, check=False, stdin=subprocess.DEVNULL,
                              env={"HOLDFAST_SOCKET": daemon.path, "PATH": "/usr/bin"})
        return done.returncode, done.stdout, done.stderr

    def test_dry_run_and_json(self):
        for options, changed in ((["--dry-run"], False), ([], True)):
            with Cluster() as daemon:
                code, out, err = self.setup_verb(daemon, "--yes", "--json", *options)
            self.assertEqual((code, json.loads(out)["changed"], self.file.exists()), (OK, changed, changed), err)

    def test_what_it_proposes(self):
        with Cluster() as daemon:
            code, out, err = self.setup_verb(daemon, "--yes")
            self.assertEqual((code, err), (OK, ""), out)
            text = daemon.applied()
        self.assertEqual(text, self.file.read_text())
        self.assertIn("3 free disks are visible on all nodes", out)
        self.assertIn("Fault tolerance", out)
        for n, disk in enumerate(DISKS, 1):
            self.assertIn(disk, text)
            self.assertIn(f"address: 10.77.0.{100 + n}", text)
            self.assertIn(f"data: /srv/pg{n}/data", text)
        self.assertRegex(text, r"db3: \{.*role: passive")
        self.assertIn("preferred: [db1, db3]", text)
        self.assertIn("preferred: [db2, db3]", text)
        self.assertRegex(text, r"(?m)^# A passive node")
        self.assertIn("subnet: 10.77.0.0/24", text)

    def test_two_nodes_get_a_witness(self):
        small = FACTS[0]["disks"][3]["links"][0]
        for answers, wanted in (("", f"witness: {{disk: {small}}}"), ("witness:\n", None)):
            with Pair() as daemon:
                code, out, err = self.setup_verb(daemon, "--yes", "--force", answers=answers)
                self.assertEqual((code, err), (OK, ""), out)
                text = daemon.applied()
            self.assertIn("2 free disks are visible on all nodes", out)
            self.assertNotIn("passive", "".join(line for line in text.splitlines() if line[0:1] != "#"))
            if wanted:
                self.assertIn(wanted, text)
            else:
                self.assertNotIn("witness:", text)

    def test_answers(self):
        answers = ("# mine\ninstances: msgbox\nmsgbox.address: 10.77.0.150\n\npassive: -\n"
                   "file: other.yaml\napply: no\n")
        answers = answers.replace("passive: -\n", "passive:\n")
        with Cluster() as daemon:
            code, out, err = self.setup_verb(daemon, answers=answers)
            self.assertEqual((code, err), (OK, ""), out)
            self.assertIsNone(daemon.applied())
        text = (self.folder / "other.yaml").read_text()
        self.assertIn("address: 10.77.0.150", text)
        self.assertNotIn("passive", "".join(line for line in text.splitlines() if line[0:1] != "#"))
        self.assertIn("To apply it: holdfast apply other.yaml", out)

    def test_answers_as_windows_and_web_pages_have_them(self):
        answers = "\ufeffinstances: pg3\u00a0\r\n\u00a0pg3.address: 10.77.0.150\r\napply: No\r\n"
        with Cluster() as daemon:
            code, out, err = self.setup_verb(daemon, answers=answers)
            self.assertEqual((code, err, daemon.applied()), (OK, "", None), out)
        self.assertRegex(self.file.read_text(), r"(?s)\n  pg3:\n.*address: 10\.77\.0\.150\n")

    def test_address_lists_and_none(self):
        for answers, written in (("a.address: 10.77.0.150, 10.77.0.151\n", r"address: \[10.77.0.150, 10.77.0.151\]"),
                                 ("a.address: none\nb.address: None\n", r"(?s)address: none.*port: 5433.*address: none")):
            self.file.unlink(missing_ok=True)
            with Cluster() as daemon:
                code, out, err = self.setup_verb(daemon, answers=f"instances: a b\n{answers}apply: no\n")
                self.assertEqual((code, err), (OK, ""), out)
            self.assertRegex(self.file.read_text(), written)

    def written(self, answers, cluster=Cluster):
        with cluster() as daemon:
            code, out, err = self.setup_verb(daemon, "--force", answers=f"{answers}apply: no\n")
        self.assertEqual((code, err), (OK, ""), out)
        return self.file.read_text()

    def test_replicated_without_shared_disks(self):
        text = self.written("instances: a b\n", Diskless)
        self.assertEqual((text.count("storage: replicated"), text.count("port: 5433")), (2, 1))
        self.assertNotRegex(text, "disks:|copies:|failure:")

    def test_volumes_and_nfs(self):
        text = self.written("instances: a b\na.disk: /dev/vg/data, /dev/vg/wal\na.mount2: /srv/a/wal\na.type2: XFS\n"
                            "a.key_file: /etc/a.key\nb.disk: filer:/b\n")
        for pattern in ("/dev/vg/data[^}]*key_file: /etc/a.key", "/dev/vg/wal[^}]*/srv/a/wal[^}]*xfs",
                        "filer:/b[^}]*type: nfs", "data: /srv/a/data"):
            self.assertRegex(text, pattern)

    @unittest.skipUnless(os.access("/dev/shm", os.W_OK), "needs an image file below /dev")
    def test_luks(self):
        with tempfile.NamedTemporaryFile(dir="/dev/shm") as disk:
            disk.write(b"LUKS\xba\xbe\0\1".ljust(4 << 20, b"\0"))
            disk.flush()
            text = self.written(f"instances: a\na.disk: {disk.name} /dev/vg/data\na.key_file: /etc/a.key\na.mount: none\n")
            self.assertEqual((text.count("key_file: /etc/a.key"), re.findall(r"mount: ([\w/]+)", text)), (1, ["/srv/a"]))
            with Pair() as daemon:
                self.assertEqual(self.setup_verb(daemon, answers=f"instances: a\na.disk: {disk.name}\n")[0], USAGE)
                self.assertEqual(self.setup_verb(daemon, answers=f"witness: {disk.name}\n")[0], FILE)

    def test_wrong_answers_change_nothing(self):
        for answers, said in (("typing: a\n", "answers:1: 'typing' does not match any question"),
                              ("instances: a\npassive: db9\n", "answers:2: unknown node db9"),
                              ("passive: db1 db2 db3\n", "answers:1: at least one node must be active"),
                              ("what\n", "answers:1: invalid line"),
                              ("instances: a\na.address: nowhere\n", 'answers:2: address "nowhere" is not an IP'),
                              ("instances: a\na.address: 10.9.9.9\n", "answers:2: address 10.9.9.9 is not in the public"),
                              ("instances: a\na.mount: srv/a\n", 'answers:2: disks.mount "srv/a" is not an absolute'),
                              ("instances: a\na.data: /var/lib/a\n", "answers:2: engine.data /var/lib/a is not on a disk of the instance"),
                              ("instances: a\na.version: 15.3\n", "answers:2: the major version must be an integer"),
                              (f"instances: a b\nb.disk: {DISKS[0]}\n", "answers:2: disk wwn-0x6001405a11ce0001 is already"),
                              ("instances: a b\nb.mount: /srv/a/b\n", "answers:2: mount point /srv/a/b and mount point"),
                              ("join: DB4 db5\n", "answers:1: name"),
                              ("file: /no/such/folder/c.yaml\n", "answers:1: /no/such/folder/: No such file")):
            with Cluster() as daemon:
                code, _, err = self.setup_verb(daemon, answers=answers)
                self.assertEqual((code, daemon.applied()), (FILE, None), answers)
            self.assertIn(said, err)
            self.assertFalse(self.file.exists())

    @unittest.skipUnless(os.access("/dev/shm", os.W_OK), "no place for a file that stands for a disk")
    def test_a_disk_without_a_file_system(self):
        with tempfile.NamedTemporaryFile(dir="/dev/shm") as disk:
            disk.truncate(4 << 20)
            answers = f"instances: a\na.disk: {disk.name}\n"
            with Cluster() as daemon:
                code, _, err = self.setup_verb(daemon, answers=answers)
                self.assertEqual((code, daemon.applied()), (FILE, None))
                self.assertRegex(err, "answers:2: the disk has no file system: if the disk is empty, first create")
                disk.write(b"\0" * 510 + b"\x55\xaa")  # of a disk with partitions; nothing leads to mkfs
                disk.seek(446)
                disk.write(bytes([0, 0, 2, 0, 0x83, 0, 9, 0, 1, 0, 0, 0, 0, 16, 0, 0]))
                disk.flush()
                err = self.setup_verb(daemon, answers=answers)[2]
                self.assertRegex(err, "answers:2: the disk contains dos, not ext4 or xfs: choose another disk")
                subprocess.run(["/sbin/mke2fs", "-F", "-q", "-t", "ext4", disk.name], check=True)
                self.assertEqual(self.setup_verb(daemon, answers=answers)[0], OK)
                self.assertIn(disk.name, daemon.applied())

    @unittest.skipUnless(os.geteuid() == 0 and shutil.which("corosync", path="/usr/sbin"),
                         "nothing is asked where no cluster can be made")
    def test_a_new_cluster_wants_addresses_that_are_here(self):
        answers = "cluster: c\nnode: a\npublic: 203.0.113.77\ninit: no\n"
        (self.folder / "answers").write_text(answers)
        code, _, err = test_config.run("setup", "--answers", str(self.folder / "answers"))
        self.assertEqual(code, FILE, err)
        self.assertRegex(err, "answers:3: no network interface of this node has the address 203.0.113.77")

    def test_a_file_is_not_replaced(self):
        self.file.write_text("mine")
        with Cluster() as daemon:
            code, _, err = self.setup_verb(daemon, "--yes")
            self.assertEqual((code, daemon.applied(), self.file.read_text()), (REFUSED, None, "mine"))
            self.assertIn("was not replaced", err)
            self.assertEqual(self.setup_verb(daemon, "--yes", "--force")[0], OK)
        self.assertNotEqual(self.file.read_text(), "mine")

    def test_without_a_terminal(self):
        with Cluster() as daemon:
            code, _, err = self.setup_verb(daemon)
        self.assertEqual(code, USAGE)
        self.assertIn("without a terminal", err)

    def test_on_a_terminal(self):
        """A wrong answer is asked again; `no` to all of it asks all again; the last no applies nothing."""
        with Cluster() as daemon:
            terminal = Terminal(200, test_config.HOLDFAST, "setup", cwd=self.folder,
                                HOLDFAST_SOCKET=daemon.path)

            def say(question, text):
                terminal.wait_for(question)
                terminal.shown = b""
                os.write(terminal.terminal, text.encode() + b"\n")
            say("additional nodes to add now", "")
            say("new database instances (separated by spaces; - for none) [pg1 pg2 pg3]: ", "box")
            for question, answer in (("shared disk [", ""), ("major version of PostgreSQL [15]", "fifteen"),
                                     ("an integer, such as 15", ""), ("mount point [", "srv"),
                                     ("is not an absolute path", ""),
                                     ("data directory [/srv/box/data]", ""),
                                     ("address for clients [10.77.0.101]", "10.77.0.11"),
                                     ("already used by node db1", "")):
                say(question, answer)
            say("Passive nodes, reserved for failover (- for none) [db3]: ", "db7")
            say("unknown node db7", "db2")
            say("Is this configuration correct?", "no")
            say("new database instances", "-")
            say("Passive nodes", "")
            say("Is this configuration correct?", "yes")
            say("Save the configuration as [cluster.yaml]", "")
            say("Apply the configuration now? [yes]", "no")
            self.assertIn("saved but not applied", terminal.rest())
            self.assertIsNone(daemon.applied())
        self.assertNotIn("box", self.file.read_text())


def instance(name, owner, phase="online"):
    return {"name": name, "owner": owner, "phase": phase, "wanted": True, "target": None,
            "recovery_ms": None, "next": "db3"}


class UpgradeCheck(unittest.TestCase):
    RUNNING = (instance("msgbox", "db1"), instance("main", "db2"))

    def check(self, *args, instances=RUNNING, **nodes):
        with Cluster(test_config.cluster_yaml(), instances, **nodes) as daemon:
            code, out, _ = daemon.run("upgrade-check", *args, "--json")
            told = daemon.run("upgrade-check", *args)
        self.assertEqual(told[0], code)
        answer = json.loads(out)
        self.assertEqual(code, OK if answer["safe"] else NOT_NOW)
        self.assertIn("next: " + answer["next"], told[1])
        return answer, {one["id"] for one in answer["checks"] if not one["good"]}

    def test_safe(self):
        answer, bad = self.check("db1")
        self.assertEqual((bad, answer["node"]), (set(), "db1"))
        self.assertEqual([one["instance"] for one in answer["moves"]], ["msgbox"])
        self.assertEqual(answer["next"], "holdfast drain db1, then holdfast upgrade-check db1")
        self.assertEqual(self.check()[0]["node"], "db1", "this node")

    def test_steps(self):
        moved = (instance("msgbox", "db2"), instance("main", "db2"))
        answer, _ = self.check("db1", instances=moved, db1={"drained": True})
        self.assertIn("install the new version on db1", answer["next"])
        answer, _ = self.check("db1", instances=moved, db1={"drained": True, "speaks": 2})
        self.assertEqual(answer["next"], "holdfast resume db1")
        answer, _ = self.check("db1", db1={"speaks": 2})
        self.assertIn("continue with holdfast upgrade-check db2", answer["next"])

    def test_not_now(self):
        self.assertEqual(self.check("db1", db3={"state": "down"})[1],
                         {"quorum", "others", "places"})
        self.assertEqual(self.check("db1", db3={"drained": True})[1], {"others", "places"})
        self.assertEqual(self.check("db1", instances=(instance("msgbox", "db1"),
                                                      instance("main", "db2", "recovering")))[1],
                         {"instances"})

    def test_no_place(self):
        text = test_config.cluster_yaml(memory=40)  # of which a tenth is kept: one instance each
        with Cluster(text, self.RUNNING, db3={"drained": True}) as daemon:
            code, out, _ = daemon.run("upgrade-check", "db1")
        self.assertEqual(code, NOT_NOW)
        self.assertIn("cannot run on any node without db1", out)

    def test_measured_alone(self):
        """What the file does not state takes no place away: a script goes on."""
        text = re.sub(r", capacity: .*?}|\n    demand: .*", "", test_config.cluster_yaml())
        self.assertNotIn("memory", text)
        status = {"capacity": {"counts": {"memory_bytes": 40 << 30}}}
        running = [one | {"demand": {"counts": {"memory_bytes": 38 << 30}}} for one in self.RUNNING]
        with Cluster(text, running, db1=status, db2=status, db3=status) as daemon:
            code, out, _ = daemon.run("upgrade-check", "db1")
        self.assertEqual(code, OK, out)
        self.assertIn("all instances can run without db1, but may be slow", out)

    def test_unknown_node(self):
        with Cluster() as daemon:
            self.assertEqual(daemon.run("upgrade-check", "db9")[0], REFUSED)


class Sample(unittest.TestCase):
    def test_it_is_a_configuration(self):
        code, out, _ = test_config.run("sample")
        self.assertEqual(code, OK)
        self.assertIn("# ", out)
        self.assertEqual(test_config.run("plan", "-", text=out)[::2], (OK, ""))

    def test_all_keys_have_the_names_of_the_manual(self):
        code, out, _ = test_config.run("sample", "--all")
        self.assertEqual(code, OK)
        self.assertIn("#restore_test:", out)
        self.assertNotRegex(out, r"(?i)\b(copies|copy|ship\w*|marks?|patience|folder|bts|msgbox)\b")
        self.assertEqual(test_config.run("plan", "-", text=out)[::2], (OK, ""))


if __name__ == "__main__":
    test_config.HOLDFAST = sys.argv.pop(1)
    unittest.main(verbosity=2)
