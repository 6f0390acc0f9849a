#!/usr/bin/python3
"""The production verdict of `holdfast validate`, and the checks that its text omits.

    test_readiness.py HOLDFAST
"""

import json
import sys
import tempfile
import unittest

import test_validate
from support_cli import Page
from test_validate import FAILED, HERE, YAML, check

ALERTS = "alerts: {webhook: 'https://example.org/hook'}\n"
KEY = ", encryption_key: /etc/holdfast/backup.key"
NODES = "".join(f"  db{n}: {{public: 10.77.0.1{n}}}\n" for n in (1, 2, 3))
READY = (f"cluster: sound\nnodes:\n{NODES}{ALERTS}backup: {{folder: 's3://backups/sound'{KEY}}}\n"
         "instances:\n  msgbox:\n    engine: {type: postgresql, version: 15, data: /srv/msgbox/data}\n"
         "    storage: replicated\n    tls: required\n    backup: folder\n")


class Readiness(unittest.TestCase):
    path, files = test_validate.Validate.path, test_validate.Validate.files
    gathered, in_cluster = test_validate.Validate.gathered, test_validate.Validate.in_cluster

    def setUp(self):
        test_validate.Validate.setUp(self)
        self.status = json.loads((HERE / "facts.json").read_text())["status"]
        self.backups = {"name": "msgbox", "bases": 1, "base_ms": 1700000000000, "fault": None}
        self.status["shipping"] = {"instances": [self.backups]}
        self.all_facts, self.facts = self.facts, self.facts[:3]
        self.file = self.path("cluster.yaml")
        self.tests = {f"db{n}": {"ok": True, "text": "HTTP 200"} for n in (1, 2, 3, 4)}
        self.alerts = {"ways": [{"way": "webhook", "waiting": 0, "failure": None, "tests": self.tests}]}
        for one in self.facts:
            one["repository"] = {"keys": ["abc"], "write_fault": "", "read_back_fault": ""}
            one["examined"]["msgbox"]["access"] = []
            one["connections"]["msgbox"] = [{"host": f"10.77.0.1{n}", "node": f"db{n}", "port": 5432, "tls": True,
                                             "result": "reached"} for n in (1, 2, 3)]

    def run_on(self, text, *args):
        """The nodes' Corosync configuration is made to match the nodes of the text."""
        facts = json.loads(json.dumps([one for one in self.facts if f"  {one['node']['name']}:" in text]))
        for one in facts:
            conf = one["corosync"]["conf"]
            conf["nodes"] = [{**node, "ring0_addr": f"10.77.0.1{node['nodeid']}", "ring1_addr": ""}
                             for node in conf["nodes"] if f"  {node['name']}:" in text]
            one.update(poolers=[], local_data={"msgbox": {"type": "ext4", "mount": "/"}})
        self.addCleanup((folder := tempfile.TemporaryDirectory()).cleanup)
        self.folder = folder
        in_force = self.file not in args
        return self.in_cluster(*args, status=self.status, facts=self.gathered(facts),
                               export={"text": text} if in_force else None,
                               alerts=self.alerts if in_force and "alerts:" in text and "--only" not in args else None)

    def missing(self, text=READY, *args):
        self.code, out, err = self.run_on(text, *args, "--json")
        self.assertIn(self.code, (0, FAILED), err)
        self.readiness = json.loads(out)["readiness"]
        self.assertEqual(self.readiness["ready"], not self.readiness["missing"])
        return {item["code"]: f"{item['text']} {item['fix']}" for item in self.readiness["missing"]}

    def test_ready(self):
        self.assertEqual(self.missing(), {})
        code, out, _ = self.run_on(READY)
        self.assertEqual((code, out.splitlines()[-1]), (0, "Ready for production."))

    def test_each_requirement_alone(self):
        for old, new, code, words in (
                ("tls: required", "tls: off", "tls", "has `tls: off`"),
                ("tls: required", "tls: on", "tls", "set `tls: required`"),
                ("    backup: folder\n", "", "backups", "holdfast restart msgbox"),
                (KEY, "", "backup-encryption", "age-keygen"),
                (ALERTS, "", "alerts", "holdfast alerts test"),
                ("  db3: {public: 10.77.0.13}\n", "", "nodes", "only 2 votes"),
                ("    backup:", "    replicas: {required: 0, preferred: 0}\n    backup:", "failover", "no replica")):
            with self.subTest(code=code, new=new):
                missing = self.missing(READY.replace(old, new))
                self.assertEqual([one for one in missing if "." not in one], [code])
                self.assertIn(words, missing[code])

    def test_missing_requirements_do_not_change_the_exit_code(self):
        page = self.path("report.html")
        code, out, _ = self.run_on(READY.replace(ALERTS, "").replace(KEY, ""), "--html", page)
        verdict = "Not ready for production: 2 requirements are not met."
        self.assertEqual((code, out.splitlines()[-1]), (0, verdict))
        self.assertIn("  missing  alerts: no alerts are configured\n           fix: ", out)
        self.assertIn(verdict, Page(page.read_text()).text)
        self.assertIn("no alerts are configured", Page(page.read_text()).text)

    def test_state_of_the_backups(self):
        self.backups.update(bases=0, base_ms=0)
        self.assertIn("holdfast backup msgbox", self.missing()["base-backup"])
        self.backups.update(fault="the bucket does not exist")
        self.assertIn("the bucket does not exist", self.missing()["archiving"])
        self.status["instances"] = [{"name": "msgbox", "pending_restart": ["archive_mode"]}]
        self.assertIn("holdfast restart msgbox", self.missing()["archiving"])

    def test_warnings_of_the_running_cluster(self):
        for warning, code in (("tls-incomplete", "tls"), ("certificate-expires", "tls"), ("alerts-way", "alerts")):
            self.status["warnings"] = [{"code": warning, "instance": "msgbox", "text": "cause", "hint": "fix"}]
            self.assertEqual(self.missing(), {code: "cause fix"})

    def test_warnings_without_an_instance(self):
        for warning in ("tls-incomplete", "certificate-expires"):
            self.status["warnings"] = [{"code": warning, "node": "db2", "text": "the console", "hint": "fix"}]
            self.assertEqual(self.missing(), {"tls": "the console fix"})
            self.assertIsNone(self.readiness["missing"][0]["instance"])

    def test_other_warnings_block_under_their_own_code(self):
        codes = ["backup-damaged", "backup-key-exposed", "backup-fails", "drill-failed", "shipping-fails", "copies-few",
                 "maintenance", "no-next", "two-primaries", "would-not-start", "last-vote", "of-a-newer-version"]
        self.status["warnings"] = [{"code": code, "instance": "msgbox", "text": "cause"} for code in codes]
        missing = self.missing()
        self.assertEqual((list(missing), self.code), (codes, 0))
        self.assertIn("holdfast status", missing["no-next"])
        self.assertEqual({item["instance"] for item in self.readiness["missing"]}, {"msgbox"})

    def test_a_warning_does_not_repeat_a_requirement(self):
        self.backups.update(fault="the bucket does not exist")
        self.alerts["ways"][0]["waiting"] = 1
        self.status["warnings"] = [{"code": code, "text": "cause"} for code in ("shipping-fails", "alerts-wait")]
        self.assertEqual(list(self.missing()), ["archiving", "alerts"])

    def test_past_events_and_advice_are_notes(self):
        codes = ["engine-ended", "operation-failed", "backup-other-database"]
        self.status["warnings"] = [{"code": code, "text": "cause", "hint": "fix"} for code in codes]
        self.assertEqual(self.missing(), {})
        self.assertEqual([note["code"] for note in self.readiness["notes"]], codes)

    def expect_only(self, code, words):
        """The finding blocks the verdict, and leaves the exit code alone."""
        missing = self.missing()
        self.assertEqual((list(missing), self.code), ([code], 0), missing)
        self.assertRegex(missing[code], words)

    def test_connection(self):
        attempt = self.facts[1]["connections"]["msgbox"][2]
        attempt.update(result="failed", text="certificate has expired")
        self.expect_only("engine.connection", "db2: .*10.77.0.13, port 5432: certificate has expired")
        attempt.update(result="skipped")
        self.assertEqual(self.missing(), {})
        for one in self.facts:
            one["connections"]["msgbox"][2]["result"] = "skipped"
        self.expect_only("engine.connection", "10.77.0.13: no node has that address")

    def test_only_the_owner_of_a_shared_disk_listens(self):
        self.facts[2]["connections"]["msgbox"][2].update(result="failed", text="refused")
        self.assertNotIn("engine.connection", self.missing(YAML.read_text()))
        self.facts[0]["connections"]["msgbox"][0].update(result="failed", text="refused")
        self.assertIn("10.77.0.11", self.missing(YAML.read_text())["engine.connection"])

    def test_access_rules_of_a_replica(self):
        self.facts[2]["examined"]["msgbox"]["access"] = ["line 9 admits everyone"]
        self.expect_only("engine.access", "db3: instance msgbox: line 9 admits everyone")
        self.facts[2]["examined"]["msgbox"]["access"] = []
        self.facts[2]["connections"]["msgbox"].append(
            {"host": "10.77.0.13", "unlisted": True, "result": "open", "text": "postgres"})
        self.expect_only("engine.access", "postgres logged in at 10.77.0.13 without a password")

    def test_repository_that_cannot_be_read_back(self):
        self.facts[1]["repository"]["read_back_fault"] = "cannot delete the test file"
        self.expect_only("storage.backup-write", "db2: cannot delete the test file")

    def test_what_an_older_node_does_not_try(self):
        node = self.facts[1]
        for facts, key, words in ((node, "connections", "engine.connection was not run: db2"),
                                  (node["examined"]["msgbox"], "access", "engine.access was not run: db2"),
                                  (node["repository"], "write_fault", "storage.backup-write was not run: db2"),
                                  (self.tests, "db2", "db2 has not reported its last test alert")):
            with self.subTest(key):
                value = facts.pop(key)
                self.expect_only("not-checked", words)
                facts[key] = value
        self.alerts = [{"ok": False, "error": {"code": "not-permitted"}}]
        self.expect_only("not-checked", "has not reported its last test alert")

    def test_a_file_is_not_tried(self):
        self.file.write_text(READY)
        self.assertIn("without a file", self.missing(READY, self.file)["not-checked"])

    def test_alerts(self):
        self.tests["db3"] = {"ok": False, "text": "HTTP 404"}
        self.expect_only("alerts", "from db3 failed: HTTP 404.*`holdfast alerts test` on db3")
        self.tests.update(db2=None, db3=None)
        self.assertEqual(self.missing(), {})
        self.assertIn("on db2, db3", self.readiness["notes"][0]["text"])
        self.tests["db1"] = None
        self.expect_only("alerts", "not tested with the current settings on db1, db2, db3")
        self.tests["db1"] = {"ok": True}
        self.alerts["ways"][0]["waiting"] = 1
        self.expect_only("alerts", "has not been delivered")
        self.alerts["ways"][0]["failure"] = {"node": "db2", "text": "HTTP 500"}
        self.expect_only("alerts", "delivery by webhook from db2 failed: HTTP 500")

    def test_plain_http_is_a_warning(self):
        def found(text):
            answer = json.loads(self.run_on(text, "--json")[1])
            self.assertTrue(answer["readiness"]["ready"])
            return [seen["text"] for seen in check(answer, "network.plain-http")["seen"] if seen["result"] == "warning"]
        for url, host in (("HTTP://localhost:s3cret@example.org:80/s3cret", "example.org"),
                          ("http://127.0.0.1.example.org", "127.0.0.1.example.org"),
                          ("http://[2001:db8::1]:80", "2001:db8::1"), ("http://[::1]:80/a", None),
                          ("http://127.0.0.2/a", None), ("http://LocalHost:9093?a", None)):
            self.assertEqual(found(READY.replace("https://example.org/hook", url)),
                             [f"alerts.webhook uses plain HTTP to {host}"] if host else [])
        self.assertEqual(found(READY.replace(KEY, f"{KEY}, endpoint: 'http://10.77.9.1:9000'")),
                         ["backup.endpoint uses plain HTTP to 10.77.9.1"])

    def test_own_backup_tool_is_a_note(self):
        self.backups.update(bases=0, base_ms=0)
        commands = "folder: /mnt/backup, archive: put %p, fetch: get %f %p, unpack: restore %d"
        text = READY.replace(f"folder: 's3://backups/sound'{KEY}", commands)
        text = text.replace("backup: folder", "backup: commands")
        self.assertEqual(self.missing(text), {})
        self.assertEqual([note["code"] for note in self.readiness["notes"]], ["own-backups"])

    def test_module_and_unchecked_server(self):
        examined = self.facts[0]["examined"]["msgbox"]
        examined["durable"] = ["warning: the module holdfast_commit is not loaded"]
        self.assertRegex(self.missing()["engine.durable"], "holdfast_commit.*holdfast restart msgbox")
        del examined["durable"]
        self.assertEqual(list(self.missing()), ["not-checked"])

    def test_failed_check_and_unchecked_node(self):
        self.facts[1]["interfaces"][0]["mtu"] = 1400
        self.assertEqual(list(self.missing()), ["network.mtu"])
        del self.facts[1]
        self.assertIn("node db2 was not checked", self.missing()["not-checked"])

    def test_shared_disks(self):
        self.facts = self.all_facts
        site = "    replicas: {site: 10.88.0.131, credentials: /etc/holdfast/copies.login}\n    tls: required\n"
        text = YAML.read_text().replace("    network_name:", site + "    network_name:")
        self.assertIn("certificate.ca", self.missing(text)["site-tls"])
        self.assertNotIn("failover", self.missing(text))
        text = text.replace("    tls: required\n", "    tls: required\n    certificate: {ca: /etc/other.crt}\n")
        missing = self.missing(text.replace("{preferred: [db1, db3]}", "{possible: [db1]}", 1))
        self.assertNotIn("site-tls", missing)
        self.assertIn("instance msgbox has no second node", missing["failover"])

    def test_without_a_cluster_nothing_is_ready(self):
        _, out, _ = test_validate.holdfast("validate", YAML, *self.files(), "--json")
        self.assertEqual(json.loads(out)["readiness"]["missing"][0]["code"], "no-cluster")

    def test_text_omits_only_checks_that_do_not_apply(self):
        del self.facts[0]["dependents"]
        page = self.path("report.html")
        answer = json.loads(self.run_on(READY, "--json")[1])
        out = self.run_on(READY, "--html", page)[1]
        self.assertEqual([check(answer, "storage.size")[key] for key in ("result", "applies")], ["not-run", False])
        self.assertEqual(sum(answer["summary"].values()), len(answer["checks"]))
        for shown in (out, Page(page.read_text()).text):
            self.assertIn("system.start-limit", shown)
            for omitted in ("storage.size", "no shared disks", "system.pooler:", "quorum.witness:"):
                self.assertNotIn(omitted, shown)
            self.assertIn(f"{sum(not one['applies'] for one in answer['checks'])} omitted as not applicable", shown)

    def test_selected_checks_are_all_shown_without_a_verdict(self):
        out = self.run_on(READY, "--only", "storage.size")[1]
        self.assertIn("no shared disks are configured", out)
        self.assertNotIn("production", out)
        self.assertIsNone(json.loads(self.run_on(READY, "--only", "storage.size", "--json")[1])["readiness"])


if __name__ == "__main__":
    test_validate.HOLDFAST = sys.argv.pop(1)
    unittest.main()
