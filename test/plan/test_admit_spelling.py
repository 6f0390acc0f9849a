#!/usr/bin/python3
"""What the commands make of host names, prefix lengths and renamed keys in cluster.yaml.

    test_admit_spelling.py HOLDFAST

Runs as root in its own namespaces, as host db1 at 10.77.0.11/24. Names resolve only from its own hosts file.
"""

import json
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import test_admit
import test_admit_disks
import test_api
from test_admit import FILE, NODES, OK

SKIP = 77
INSIDE = "HF_TEST_SPELLING_INSIDE"
NETWORKS = "networks: {public: {subnet: 10.77.0.0/24}}\n"
ORDERS = "instances:\n  orders:\n    storage: replicated\n    engine: {type: postgresql, data: /srv/orders}\n"
HOSTS = "10.77.0.11 db1.test\n10.77.0.12 db2.test\n10.77.0.13 db3.test\n"


def cluster(db1="10.77.0.11", db2="10.77.0.12", db3="10.77.0.13", more=""):
    return f"cluster: prod\nnodes:\n  db1: {db1}\n  db2: {{public: {db2}}}\n  db3: {db3}\n{more}"


NAMED = cluster("db1.test", "db2.test", "db3.test")


class Case(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = folder.name
        Path("/etc/hosts").write_text(HOSTS)

    def holdfast(self, *args, text, running=None):
        """Without `running`, the host has no daemon."""
        self.asked = []
        if not running:
            return test_admit.holdfast("/nonexistent", *args, text=text)
        facts = {name: test_admit_disks.node_facts(name) for name in NODES}
        with tempfile.TemporaryDirectory() as folder, test_admit_disks.Daemon(
                folder, facts, text=running, status={**test_admit.status_of(), "instances": []}) as daemon:
            self.asked = daemon.asked
            return test_admit.holdfast(daemon.path, *args, text=text)

    def sent(self, verb):
        return [one["text"] for one in self.asked if one["verb"] == verb]

    def same(self, text, plain, running=None):
        path = Path(self.folder, "plain.yaml")
        path.write_text(plain)
        code, out, err = self.holdfast("config", "diff", str(path), "-", text=text, running=running)
        self.assertEqual((code, err), (OK, ""), out)

    def refused(self, text, message, running=None):
        code, _, err = self.holdfast("apply", "-", text=text, running=running)
        self.assertEqual((code, self.sent("apply")), (FILE, []), err)
        self.assertIn(message, err)
        self.assertTrue(err.endswith("nothing was changed.\n"), err)


class HostNames(Case):
    def test_names_equal_their_addresses(self):
        self.same(NAMED, cluster())
        self.same(cluster("DB1.test").replace("\n", "\r\n").rstrip(), cluster())
        self.same(json.dumps({"cluster": "prod", "nodes": {name: f"{name}.test" for name in NODES}}), cluster())

    def test_the_daemon_gets_the_addresses_after_the_text(self):
        code, _, err = self.holdfast("apply", "-", text=NAMED, running=cluster())
        self.assertEqual(code, OK, err)
        sent = self.sent("apply")[-1]
        self.assertTrue(sent.startswith(NAMED))
        self.assertIn("\n# holdfast resolved: db2 public db2.test 10.77.0.12\n", sent)

    def test_a_comment_does_not_replace_the_lookup(self):
        self.same(NAMED + "# holdfast resolved: db2 public db2.test 10.77.0.99\n", cluster())

    def test_an_unknown_name(self):
        self.refused(cluster(db2="nobody.test"),
                     "standard input:4:17: node db2: the host name nobody.test does not resolve")
        self.refused(cluster(db2="nobody.test"), "the IP address of this member, 10.77.0.12.", running=cluster())

    def test_another_address_than_the_members(self):
        self.refused(cluster(db2="db3.test"), "resolves to 10.77.0.13, but this member has the address 10.77.0.12",
                     running=cluster())
        self.same(cluster(db2="db3.test", db3="db2.test").replace("prod", "other"),
                  cluster(db2="10.77.0.13", db3="10.77.0.12").replace("prod", "other"), running=cluster())

    def test_several_addresses(self):
        Path("/etc/hosts").write_text("10.77.1.12 db2.test\nfd00::12 db2.test\n" + HOSTS)
        self.refused(NAMED, "db2.test resolves to several addresses: ")
        self.same(NAMED, cluster(), running=cluster())
        self.same(NAMED + NETWORKS, cluster(more=NETWORKS))
        self.refused(cluster("db1.test", more=NETWORKS).replace("10.77.0.", "10.88.0."),
                     "resolves to 10.77.0.11, but the node needs an address in 10.88.0.0/24")

    def test_loopback(self):
        Path("/etc/hosts").write_text("127.0.0.1 localhost\n127.0.1.1 db1.test db1 db2.test\n")
        self.same(cluster("db1.test"), cluster(), running=cluster())
        self.same(cluster("db1", more=NETWORKS), cluster(more=NETWORKS))
        self.refused(cluster("db1.test"), "db1.test resolves to the loopback address 127.0.1.1")
        self.refused(cluster(db2="db2.test"), "db2.test resolves to the loopback address 127.0.1.1", running=cluster())
        self.refused(cluster("localhost"), "localhost resolves to the loopback address 127.0.0.1", running=cluster())

    def test_init_and_join(self):
        Path("/etc/hosts").write_text("127.0.1.1 db1\n10.88.0.11 both.test\n10.77.0.11 both.test\n" + HOSTS)
        for verb in (["init", "--cluster", "prod"], ["join"]):
            def message(*options, verb=verb):
                return self.holdfast(*verb, "--node", "db1", "--dry-run", "--force", "--public", *options, text="")[2]

            for name in ("db1.test", "both.test"):
                self.assertIn("10.77.0.11 and 10.77.0.11 are both in", message(name, "--private", "10.77.0.11"))
            self.assertIn("no network interface of this node has the address 10.77.0.12", message("db2.test"))
            self.assertIn("db1 resolves to the loopback address 127.0.1.1", message("db1"))
            self.assertIn("nobody.test does not resolve", message("db1.test", "--private", "nobody.test"))

    def test_api(self):
        class Daemon(test_api.Daemon):
            refusal = "bad-file"

            def answer(self, request):
                if request["verb"] == "apply" and "# holdfast resolved" not in request["text"]:
                    return {"ok": False, "error": {"code": self.refusal, "text": "unresolved"}}
                return super().answer(request)

        def apply(text, refusal="bad-file"):
            with Daemon(self.folder, text=cluster(), changes=()) as daemon:
                daemon.refusal, self.asked = refusal, daemon.asked
                return test_api.lines_of(daemon.path, json.dumps({"verb": "apply", "text": text}).encode())[-1]

        self.assertEqual(apply(NAMED), {"ok": True, "data": {"changes": []}})
        self.assertIn("db3 public db3.test 10.77.0.13\n", self.sent("apply")[-1])
        self.assertIn("cluster.yaml:5:8: node db3: the host name nobody.test does not resolve",
                      apply(cluster(db3="nobody.test"))["error"]["text"])
        self.assertEqual(apply(NAMED, "not-permitted")["error"]["code"], "not-permitted")
        self.assertEqual(set(self.sent("apply")), {NAMED})


class Others(Case):
    def test_a_prefix_length_must_match_the_interface(self):
        plain = cluster(more=ORDERS + "    address: 10.77.0.100\n")
        self.same(plain.replace("0.100", "0.100/24").replace("0.11", "0.11/24"), plain, running=cluster())
        self.refused(plain.replace("0.100", "0.100/16"), "its network on this node is 10.77.0.0/24", running=cluster())

    def test_other_nodes_get_the_released_spelling(self):
        more = "backup: /mnt/b\ntimings: {failover_delay: 1s}\n" + ORDERS
        more += "    backup: true\n    replicas: {required: 2}\n"
        self.holdfast("apply", "-", "--dry-run", text=NAMED + more, running=cluster())
        (text,) = self.sent("facts")
        for line in ("shipping: {folder: /mnt/b}", "timings: {patience: 1s}", "ship: folder", "copies: {required: 2}",
                     "db1: {public: 10.77.0.11}"):
            self.assertIn(line + "\n", text)

    def test_members_are_not_reported_as_unchecked(self):
        health = "    health: {level: 5, checks: [{name: one, query: SELECT 1}]}\n"
        _, _, err = self.holdfast("apply", "-", "--dry-run", text=cluster(more=ORDERS + health),
                                  running=cluster(more=ORDERS))
        self.assertEqual(err.count("health checks were not run"), 1, err)
        self.assertNotIn("nothing to check", err)

    def test_warnings(self):
        for text, warning in ((cluster("127.0.0.1"), "warning: node db1 has a loopback address"),
                              (cluster(more="backup: /mnt/b\n" + ORDERS), "but no instance is backed up"),
                              (cluster(more=ORDERS.replace("}", ", settings: {hot_standby: off}}")),
                               "Holdfast sets hot_standby itself")):
            self.assertIn(warning, self.holdfast("plan", "-", text=text)[2])
            self.assertIn(warning, self.holdfast("validate", "-", text=text, running=cluster())[2])
            self.assertIn(warning, self.holdfast("apply", "-", "--dry-run", text=text)[2])
            self.assertIn(warning, self.holdfast("apply", "-", text=text, running=cluster())[2])
            self.assertNotIn(warning, self.holdfast("apply", "-", text=text, running=text)[2])
        backed_up = cluster(more="backup: /mnt/b\n" + ORDERS + "    backup: true\n")
        self.assertEqual(self.holdfast("plan", "-", text=backed_up)[2], "")


def main():
    unshare = ["unshare", "--net", "--mount", "--uts"]
    if INSIDE not in os.environ:
        if os.geteuid() != 0 or subprocess.run([*unshare, "true"], check=False).returncode:
            print("root and namespaces are needed")
            return SKIP
        return subprocess.run([*unshare, sys.executable, *sys.argv],
                              env={**os.environ, INSIDE: "1"}, check=False).returncode
    for command in ("hostname db1", "ip link set lo up",
                    "ip address add 10.77.0.11/24 dev lo", "ip address add 10.77.1.11/24 dev lo"):
        subprocess.run(command.split(), check=True)
    test_admit.HOLDFAST = sys.argv.pop(1)
    with tempfile.TemporaryDirectory() as folder:
        for name, text in (("hosts", ""), ("nsswitch.conf", "hosts: files\n"), ("host.conf", "multi on\n")):
            Path(folder, name).write_text(text)
            subprocess.run(["mount", "--bind", f"{folder}/{name}", f"/etc/{name}"], check=True)
        return not unittest.main(exit=False, verbosity=2).result.wasSuccessful()


if __name__ == "__main__":
    sys.exit(main())
