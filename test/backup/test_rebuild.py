#!/usr/bin/python3
"""test_rebuild.py HOLDFAST HOLDFAST-SHIP: what a repository keeps for rebuilding a lost cluster."""

import json
import os
import shutil
import subprocess
import sys
import unittest
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "lab"))
from repository_case import KEY, ROOT, STORE, Case, flip, new_key, tag  # noqa: E402
from support.standalone import Postgres, isolate  # noqa: E402

SAVED = STORE / "demo/authority.age"
LOST, NEW = ROOT / "lost/authkey", ROOT / "new/authkey"
CHAIN = ROOT / "new/holdfast-chain.pem"
CONFIGURATION = STORE / "demo/cluster.yaml.age"
EAST = {"addresses": ["192.0.2.1"], "site": "198.51.100.1"}
WEST = {"addresses": ["198.51.100.1"], "site": "192.0.2.1"}
REVOKED = [{"name": "anna", "id": "", "round": 1, "until_ms": 0}]


class Directory(Case):
    remote = False

    def setUp(self):
        super().setUp()
        for path in (LOST, NEW):
            path.parent.mkdir()
            path.write_text(f"the cluster key in {path}")
        self.db.back_up()

    def save(self, **more):
        return self.job("configuration", **{"text": "cluster: demo\n", "cluster_key": str(LOST), **more})

    def forge(self, path, text):
        """Encrypts without a tag, like version 0.3.0."""
        recipient = subprocess.run(["age-keygen", "-y", KEY], capture_output=True, text=True, check=True).stdout.strip()
        subprocess.run(["age", "-r", recipient, "-o", path], input=text, text=True, check=True)

    def save_until(self, path, **more):
        """Saves while one file cannot be replaced, which leaves what a power cut at that step does."""
        subprocess.run(["mount", "-o", "bind,ro", path, path], check=True)
        try:
            self.assertIn("fault", self.db.attempt("configuration", **{"cluster_key": str(LOST), **more}))
        finally:
            subprocess.run(["umount", path], check=True)

    def inherited(self, record):
        certificate = record["authority"].partition("PRIVATE KEY-----\n-----BEGIN CERTIFICATE-----")[2]
        return bool(certificate) and CHAIN.exists() and CHAIN.read_text().endswith(certificate)

    def trust(self, **more):
        return self.job("trust", **{"cluster_id": "2", "cluster_key": str(NEW), **more})

    def saved(self):
        return json.loads(subprocess.run(["age", "-d", "-i", KEY, SAVED], capture_output=True, check=True).stdout)

    def export(self, below="", key=KEY, folder=None, cwd=None):
        folder, credentials = folder or self.db.shipping["folder"], self.db.shipping.get("credentials")
        return subprocess.run([self.holdfast, "export", "--from", folder + below, *["--key", key] * bool(key),
                               *["--credentials", credentials] * self.remote], capture_output=True, text=True,
                              check=False, cwd=cwd)

    def expect_refusal(self, done, words):
        self.assertEqual((done.returncode, done.stdout), (1, ""))
        self.assertIn(words, done.stderr)

    def test_export_finds_the_configuration(self):
        self.expect_refusal(self.export(), "has no saved cluster.yaml")
        self.save()
        for below in ("", "/", "/demo"):
            self.assertEqual(self.export(below).stdout, "cluster: demo\n")
        self.expect_refusal(self.export("/absent"), "cannot read")
        self.expect_refusal(self.export(key=None), "--key FILE")
        (ROOT / "other.key").write_text(new_key())
        self.expect_refusal(self.export(key=ROOT / "other.key"), "another key")
        (STORE / "prefix").mkdir()
        (STORE / "demo").rename(STORE / "prefix/demo")
        self.assertEqual(self.export().stdout, "cluster: demo\n")
        (STORE / "prefix/test").mkdir()
        (STORE / "prefix/test/cluster.yaml").write_text("cluster: test\n")
        self.expect_refusal(self.export(), f"--from {self.db.shipping['folder']}/prefix/test")
        self.expect_refusal(self.export("/prefix/test"), "not encrypted")
        self.assertEqual(self.export("/prefix/test", None).stdout, "cluster: test\n")

    def test_files_of_another_writer_are_not_trusted(self):
        self.save()
        files = {SAVED: json.dumps({**self.saved(), "revoked": []}), STORE / "demo/cluster.yaml.age": "other"}
        for path, text in files.items():
            self.forge(path, text)
        self.expect_refusal(self.export(), "not written by this cluster")
        self.assertIn("untrusted", self.trust())
        for path in files:
            Path(f"{path}.json").unlink()
        done = self.export()
        self.assertEqual(done.stdout, "other")
        self.assertIn("unauthenticated", done.stderr)
        self.assertIn("untrusted", self.trust())
        self.assertFalse(CHAIN.exists())

    def test_interrupted_save_leaves_authentic_files(self):
        self.save()
        for n, name in enumerate(("cluster.yaml.age", "cluster.yaml.age", "cluster.yaml.age.json", "authority.age",
                                  "authority.age", "authority.age.json")):
            with self.subTest(name):
                self.save_until(STORE / "demo" / name, text=f"cluster: demo # {n}", revoked=REVOKED * (n + 1))
                done = self.export()
                self.assertEqual((done.returncode, done.stderr), (0, ""))
                self.assertNotIn("untrusted", self.trust())
        self.save(text="cluster: demo # last")
        self.forge(CONFIGURATION, "cluster: demo\n")
        self.expect_refusal(self.export(), "not written by this cluster")

    def test_older_node_saves_during_an_upgrade(self):
        def expect_older_file():
            done = self.export()
            self.assertEqual(done.stdout, "cluster: demo # older")
            self.assertIn("unauthenticated", done.stderr)
        self.save(authenticated=False)
        self.assertEqual(self.export().stderr, "")
        self.forge(CONFIGURATION, "cluster: demo # older")
        expect_older_file()
        Path(f"{CONFIGURATION}.json").unlink()
        self.save_until(CONFIGURATION, text="cluster: demo\n")
        expect_older_file()
        self.save()
        self.forge(CONFIGURATION, "cluster: demo # older")
        self.expect_refusal(self.export(), "not written by this cluster")

    def test_refusal_names_the_newest_authentic_version(self):
        history = STORE / "demo/holdfast.config"
        for n in range(3):
            for path in history.glob("*.age"):
                os.utime(path, (path.stat().st_mtime - 60,) * 2)
            self.save(text=f"cluster: demo # {n}")
        self.forge(history / "000000000000.yaml.age", "cluster: demo # forged")
        for spoil in (flip, lambda path: self.forge(path, "cluster: demo # forged")):
            spoil(CONFIGURATION)
            refused = self.export()
            self.expect_refusal(refused, "--from ")
            done = self.export(folder=refused.stderr.split("--from ")[1].strip())
            self.assertEqual((done.stdout, done.stderr), ("cluster: demo # 2", ""))
        shutil.rmtree(history)
        self.expect_refusal(self.export(), "cluster.yaml.age.json")

    def test_export_does_not_depend_on_the_directory_name(self):
        self.save(text='# saved\ncluster: "demo"\n')
        shutil.copytree(STORE / "demo", ROOT / "download", ignore=shutil.ignore_patterns("a"))
        (ROOT / "link").symlink_to(STORE / "demo")
        for folder in (".", "./", "a/..", "..//demo//", "../demo/.", f"{ROOT}/download", f"{ROOT}/link",
                       "cluster.yaml.age", *["far:download"] * self.remote):
            with self.subTest(folder):
                done = self.export(folder=folder, cwd=STORE / "demo")
                self.assertEqual((done.returncode, done.stderr), (0, ""))

    def test_key_of_an_instance_cannot_authenticate_the_configuration(self):
        text = "cluster: demo/a\n"
        self.save()
        self.forge(CONFIGURATION, text)
        tags = Path(f"{CONFIGURATION}.json")
        key = json.loads(tags.read_text())["mac"].partition(":")[0]
        tags.write_text(json.dumps({"mac": f"{key}:{tag(STORE / 'demo/a/cluster.yaml.age', text)}"}))
        self.expect_refusal(self.export(), "not written by this cluster")

    def test_each_site_inherits_its_own_authority(self):
        other = ROOT / "lost/west"
        other.write_text("the cluster key of the second site")
        self.job("take-over", **EAST)
        self.save(**EAST)
        east = self.saved()
        self.assertIn("other site", self.trust(cluster_id="3", **{**WEST, "addresses": ["203.0.113.1"]})["untrusted"])
        self.assertFalse(CHAIN.exists())
        for exposed in (True, False, False, True):
            self.save(cluster_id="2", cluster_key=str(other), exposed=exposed, **WEST)
        west = self.saved()
        self.assertNotEqual(west["authority"], east["authority"])
        # Until its restore, a rebuilt site with its former addresses counts as the owner's other site.
        (self.db.data / "holdfast.restored").write_text(json.dumps({"id": "1", "from": "demo/a", "time_ms": 1}))
        for order, record in ((EAST, east), ({"addresses": EAST["addresses"]}, east), (WEST, west),
                              ({**EAST, "addresses": ["203.0.113.1"]}, east), ({}, west)):
            with self.subTest(order):
                CHAIN.unlink(missing_ok=True)
                found = self.trust(cluster_id="3", **order)
                self.assertTrue(self.inherited(record))
                self.assertEqual("untrusted" in found, record is east)      # A standby does not save its renewals.

    def test_only_the_last_writer_saves_without_a_primary(self):
        self.save(no_primary=True)
        self.expect_refusal(self.export(), "has no saved")
        self.save()
        self.save(no_primary=True, text="cluster: demo # offline")
        self.save(no_primary=True, text="empty", cluster_id="2")
        self.assertEqual(self.export().stdout, "cluster: demo # offline")

    def test_another_cluster_inherits_the_authority(self):
        self.assertIn("has not saved", self.trust()["untrusted"])
        self.save(revoked=REVOKED)
        self.assertNotIn(LOST.read_text(), json.dumps(self.saved()))
        if not self.remote:
            self.assertNotEqual(self.db.run("cat", SAVED, check=False).returncode, 0)
        self.assertEqual(self.job("trust", cluster_key=str(NEW)), {})
        self.assertFalse(CHAIN.exists())
        self.assertEqual(self.trust(), {"rebuilt": True, "revoked": REVOKED})
        self.assertTrue(self.inherited(self.saved()))
        flip(SAVED)
        self.assertIn("damaged", self.trust()["untrusted"])
        self.save(key="")
        self.assertFalse(SAVED.exists())
        self.assertIn("not encrypted", self.trust(key="")["untrusted"])

    def test_takeover_after_a_manual_restore_inherits_too(self):
        self.save()
        with self.other_cluster(cluster_id="2"):
            for word in ("look", "tidy"):
                self.assertTrue(self.db.attempt(word)["awaits_take_over"])
            self.job("take-over", request={"confirmed": True}, cluster_key=str(NEW))
            self.assertTrue(CHAIN.exists())
        self.assertNotIn("awaits_take_over", self.db.attempt("look"))

    def test_takeover_of_data_without_a_record_inherits(self):
        self.save()
        with self.other_cluster(cluster_id="2"):
            (self.db.data / "holdfast.restored").unlink()
            self.job("take-over", request={"dry_run": True}, cluster_key=str(NEW))
            self.assertFalse(CHAIN.exists())
            self.assertTrue(self.job("take-over", request={"confirmed": True}, cluster_key=str(NEW))["rebuilt"])
            self.assertTrue(self.inherited(self.saved()))

    def test_former_owner_does_not_inherit_from_a_test_cluster(self):
        self.job("take-over", request={"confirmed": True}, cluster_id="2")
        self.save(cluster_id="2", cluster_key=str(NEW))
        self.assertNotIn("rebuilt", self.job("take-over", request={"confirmed": True}, cluster_key=str(LOST)))
        self.assertFalse(LOST.with_name(CHAIN.name).exists())

    def test_exposed_key_gets_no_new_authority(self):
        self.save()
        before = self.saved()["authority"]
        self.save(exposed=True)
        self.assertFalse(self.saved()["outdated"])
        LOST.write_text("a renewed cluster key")
        self.save(exposed=True)
        self.assertEqual(self.saved()["authority"], before)
        self.assertIn("key renew", self.trust()["untrusted"])
        KEY.write_text(new_key())
        self.save()
        self.assertNotIn("untrusted", self.trust())
        self.assertNotEqual(self.saved()["authority"], before)


class Remote(Directory):
    remote = True


if __name__ == "__main__":
    if os.geteuid() != 0 or not all(map(shutil.which, ("rclone", "age", Postgres.bindir / "psql"))):
        print("needs root, rclone, age and PostgreSQL")
        sys.exit(77)
    Case.holdfast = Path(sys.argv[1]).resolve()
    isolate(Path(sys.argv[2]))
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
