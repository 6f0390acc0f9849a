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
from repository_case import KEY, ROOT, STORE, Case, flip, new_key  # noqa: E402
from support.standalone import Postgres, isolate  # noqa: E402

SAVED = STORE / "demo/authority.age"
LOST, NEW = ROOT / "lost/authkey", ROOT / "new/authkey"
CHAIN = ROOT / "new/holdfast-chain.pem"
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

    def trust(self, **more):
        return self.job("trust", **{"cluster_id": "2", "cluster_key": str(NEW), **more})

    def saved(self):
        return json.loads(subprocess.run(["age", "-d", "-i", KEY, SAVED], capture_output=True, check=True).stdout)

    def export(self, below="", key=KEY):
        folder, credentials = self.db.shipping["folder"], self.db.shipping.get("credentials")
        return subprocess.run([self.holdfast, "export", "--from", folder + below, *["--key", key] * bool(key),
                               *["--credentials", credentials] * self.remote], capture_output=True, text=True,
                              check=False)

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
        recipient = subprocess.run(["age-keygen", "-y", KEY], capture_output=True, text=True, check=True).stdout.strip()
        files = {SAVED: json.dumps({**self.saved(), "revoked": []}), STORE / "demo/cluster.yaml.age": "other"}
        for path, text in files.items():
            subprocess.run(["age", "-r", recipient, "-o", path], input=text, text=True, check=True)
        self.expect_refusal(self.export(), "not written by this cluster")
        self.assertIn("untrusted", self.trust())
        for path in files:
            Path(f"{path}.json").unlink()
        done = self.export()
        self.assertEqual(done.stdout, "other")
        self.assertIn("unauthenticated", done.stderr)
        self.assertIn("untrusted", self.trust())
        self.assertFalse(CHAIN.exists())

    def test_only_the_last_writer_saves_without_a_primary(self):
        self.save(no_primary=True)
        self.expect_refusal(self.export(), "has no saved")
        self.save()
        self.save(no_primary=True, text="offline")
        self.save(no_primary=True, text="empty", cluster_id="2")
        self.assertEqual(self.export().stdout, "offline")

    def test_another_cluster_inherits_the_authority(self):
        self.assertIn("has not saved", self.trust()["untrusted"])
        self.save(revoked=REVOKED)
        self.assertNotIn(LOST.read_text(), json.dumps(self.saved()))
        if not self.remote:
            self.assertNotEqual(self.db.run("cat", SAVED, check=False).returncode, 0)
        self.assertEqual(self.job("trust", cluster_key=str(NEW)), {})
        self.assertFalse(CHAIN.exists())
        self.assertEqual(self.trust(), {"rebuilt": True, "revoked": REVOKED})
        certificate = self.saved()["authority"].partition("PRIVATE KEY-----\n-----BEGIN CERTIFICATE-----")[2]
        self.assertTrue(certificate and CHAIN.read_text().endswith(certificate))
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
