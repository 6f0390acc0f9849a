#!/usr/bin/python3
"""A restore from an encrypted repository accepts only files that the cluster wrote. Needs root, but no cluster.

    test_authentication.py HOLDFAST HOLDFAST_SHIP [TEST...]
"""

import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "lab"))
from key_changes import KeyChanges  # noqa: E402
from repository_case import COUNT, HOME, KEY, ROOT, SOURCE, STORE, Case, flip, new_key, tagged  # noqa: E402
from support.standalone import MariaDB, Postgres, isolate, wait_until  # noqa: E402
from test_transfers import Bucket  # noqa: E402

MARKS = STORE / "demo/holdfast.marks"
OLDER, IGNORED = "backup-unauthenticated", "files-refused"
REFUSED = "was not written by this cluster"


def record():
    """The record of the files without a tag that belongs to the last key."""
    return HOME / f"unauthenticated.{re.findall('age1(.{8})', KEY.read_text())[-1]}.json"


def edit(path, **fields):
    """Changes a document without the key. None removes a field."""
    document = {**json.loads(path.read_text()), **fields}
    path.write_text(json.dumps({name: value for name, value in document.items()
                                if name not in fields or value is not None}, indent=1))


def strip(path):
    """Makes a file look like one of version 0.3.0."""
    if path.suffix == ".json":
        edit(path, mac=None, sealed=None)
        return path
    return path.rename(path.with_name(re.sub(r"_\w{16}_\w{32}-", "-", path.name)))


def encrypt_again(path):
    """Writes a well-formed file beside the original, with the public key and the original's tag."""
    public = re.search(r"age1\w+", KEY.read_text())[0]
    data = subprocess.run(f"age -d -i {KEY} < {path} | age -r {public}", shell=True, capture_output=True,
                          check=True).stdout
    digest = hashlib.sha256(data).hexdigest()
    name, time, content, _, _, *rest = path.name.split("-")
    forged = path.with_name("-".join([name, f"{time[:14]}{digest[16:32]}{time[30:]}", content, str(len(data)),
                                      digest[:16], *rest]))
    forged.write_bytes(data)
    return forged


class Common:
    def outcome(self, target="latest", *more):
        """The number of restored rows, and the codes of the warnings."""
        done = self.db.restore(target, f"--query={COUNT}", *more)
        self.assertEqual(done.returncode, 0, done)
        report, = json.loads(done.stdout)["instances"]
        shutil.rmtree(report["folder"])
        return int(report["answers"][0]["rows"][0][0]), [warning["code"] for warning in report["warnings"]]

    def planned(self, target="latest", *more):
        """The name of the base backup, and the codes of the warnings."""
        done = self.db.restore(target, "--dry-run", *more)
        self.assertEqual(done.returncode, 0, done)
        report, = json.loads(done.stdout)["instances"]
        return Path(report["base"]).name, [warning["code"] for warning in report["warnings"]]

    def listed(self):
        report, = json.loads(self.db.cli("backup", "--list", "--json").stdout)["instances"]
        return report["unauthenticated"], report["refused"]

    def commit(self):
        """Returns the log file with a new row."""
        self.insert()
        self.job("flush")
        return max((HOME / "log").glob("*-c-*"))

    def back_up(self):
        """Returns the directory of a new base backup."""
        self.db.back_up()
        return self.bases()[-1].parent

    def copy_base(self, base, name, **fields):
        subprocess.run(["cp", "-a", base, base.with_name(name)], check=True)
        edit(base.with_name(name) / "holdfast.json", **fields)
        return base.with_name(name)

    def mark(self, name, base):
        """Records a restore point at the end of a base backup."""
        cut = json.loads((base / "holdfast.json").read_text())
        cut.update(type=self.db.kind, user=self.db.user, way="folder", shipped=True,
                   at=f"{cut['position'] >> 32:X}/{cut['position'] & 0xffffffff:X}")
        self.job("record", name="", home=self.db.order()["cluster_home"],
                 mark={"name": name, "time_ms": cut["time_ms"], "by": "test", "instances": {"a": cut}})
        return MARKS / f"{name}.json"

    def marks(self):
        """Whether each restore point is shown as authenticated."""
        done = self.db.cli("marks", "--json")
        return {mark["name"]: mark["instances"][0]["authenticated"] for mark in json.loads(done.stdout)["marks"]}

    def add_key(self):
        """Returns the contents of the key file before and after a rotation."""
        before = KEY.read_text()
        KEY.write_text(before + new_key())
        self.job("look")
        return before, KEY.read_text()

    def follow_hint(self, target):
        """The outcome of the command that a refused restore suggests."""
        done = self.db.restore(target)
        self.assertEqual(done.returncode, 1, done)
        hint = re.search(r"`holdfast restore a --to latest --base (\S+) --into DIRECTORY`", done.stdout + done.stderr)
        self.assertTrue(hint, done)
        return self.outcome("latest", "a", "--base", hint[1])

    def older_repository(self):
        """A base backup, a row and a restore point as version 0.3.0 writes them."""
        self.db.extra["authenticated"] = False
        base = self.back_up()
        self.commit()
        self.mark("old", base)
        for path in [*HOME.glob("log/*.age"), *HOME.glob("config/*"), base / "holdfast.json", MARKS / "old.json"]:
            strip(path)
        for saved in Path("/run/holdfast/.repository").glob("*/*.catalog*"):
            saved.unlink()
        return base

    def test_stripped_replaced_or_moved_log_is_ignored(self):
        base = self.back_up()
        middle, last = self.commit(), self.commit()
        self.assertEqual(tagged(last), last)
        forged = encrypt_again(last)
        self.assertEqual(self.outcome(), (2, [IGNORED]))
        kept = shutil.move(last, ROOT)
        self.assertEqual(self.outcome(), (1, [IGNORED]))
        for other in (tagged(forged, scope="demo/b"), tagged(forged, scope="other/a")):
            forged = forged.rename(other)
            self.assertEqual(self.planned(), (base.name, [IGNORED]))
        forged = strip(forged)
        self.assertEqual(self.outcome(), (1, [IGNORED]))
        self.assertEqual(self.listed(), ([], 1))
        shutil.move(forged, last)       # other contents under the genuine name
        self.refused("latest", last.name, "checksum")
        shutil.move(kept, last)
        shutil.chown(last, self.db.user)
        middle.unlink()
        renamed = middle.with_name(f"{middle.name.partition('-')[0]}-{last.name.partition('-')[2]}")
        shutil.copy(last, renamed)
        self.refused("latest", renamed.name, REFUSED)
        problems = {Path(one["file"]).name: one["problem"] for one in self.job("tidy")["damaged"]}
        self.assertIn(REFUSED, problems[renamed.name])

    def test_added_or_changed_base_backup_is_ignored(self):
        first = self.back_up()
        self.commit()
        second = self.back_up()
        for fields in ({}, {"number": 9}, {"mac": None, "sealed": None}, {"mac": 1}, {"mac": ":"}):
            forged = self.copy_base(second, "20990101-000000Z", **fields)
            self.assertEqual(self.planned(), (second.name, [IGNORED]), fields)
            shutil.rmtree(forged)
        edit(second / "holdfast.json", bindir="/tmp")
        self.assertEqual(self.planned(), (first.name, [IGNORED]))
        self.assertEqual(self.outcome(), (1, [IGNORED]))
        strip(second / "holdfast.json")
        self.assertEqual(self.planned(), (first.name, [IGNORED]))
        edit(first / "holdfast.json", mac=f"unknown0:{'0' * 32}", key="")
        self.refused("latest", "age1unknown0")

    def test_restore_points_are_authenticated(self):
        path = self.mark("new", self.back_up())
        self.assertEqual(self.marks(), {"new": True})
        self.assertEqual(self.planned("new")[1], [])
        genuine = path.read_text()
        cut = json.loads(genuine)["instances"]["a"]
        for fields in ({"mac": None}, {"by": "other"}, {"mac": None, "instances": {"b": {**cut, "user": "root"}}}):
            edit(path, **fields)
            self.refused("new", "new.json", REFUSED)
            self.assertEqual(self.marks(), {})
            path.write_text(genuine)
        shutil.copy(path, MARKS / "other.json")
        edit(MARKS / "other.json", name="other")
        self.refused("other", REFUSED)
        edit(path, mac=f"unknown0:{'0' * 32}")
        self.refused("new", "age1unknown0")

    def test_older_backups_are_restored_with_a_warning(self):
        old = self.older_repository()
        self.commit()       # A node of each version has archived.
        target = self.now()
        self.commit()
        self.assertEqual(self.job("tidy")["bases"], 1)
        self.assertEqual(self.outcome(), (3, [OLDER]))
        self.db.extra["authenticated"] = True
        result = self.job("tidy")
        self.assertEqual((result["bases"], result["damaged"]), (2, []))
        self.job("flush")
        self.assertEqual(self.outcome(), (3, []))
        self.assertEqual(self.outcome(target), (2, [OLDER]))
        self.assertEqual(self.planned("old"), (old.name, [OLDER]))
        self.assertEqual((self.marks(), self.listed()), ({"old": False}, ([old.name], 0)))
        self.assertIn("unauthenticated", self.db.cli("marks").stdout)
        self.assertIn(old.name, self.db.cli("backup", "--list").stdout)

        # The record survives a rotation of the key.
        with KEY.open("a") as file:
            file.write(key := new_key())
        self.job("look")
        self.back_up()
        self.assertEqual(json.loads(record().read_text())["mac"][:8], re.search("age1(.{8})", key)[1])
        self.assertEqual(self.planned(target), (old.name, [OLDER]))

    def test_files_that_only_look_older_are_refused(self):
        old = self.older_repository()
        self.db.extra["authenticated"] = True
        new = self.back_up()
        self.copy_base(old, "20200101-000000Z", time_ms=1, number=0)
        shutil.copy(MARKS / "old.json", MARKS / "added.json")
        edit(MARKS / "added.json", name="added")
        for _ in range(2):      # A further base backup does not add them to the record.
            self.assertEqual((self.marks(), self.listed()), ({"old": False}, ([old.name], 1)))
            new = self.back_up()
        edit(record(), files={})
        self.refused("old", REFUSED)
        record().unlink()
        self.refused("old", REFUSED)
        self.assertEqual(self.planned()[0], new.name)
        self.back_up()
        self.assertEqual((self.marks(), self.listed()[0], json.loads(record().read_text())["files"]), ({}, [], {}))

    def test_repository_without_any_tag_is_not_restored_silently(self):
        base = self.back_up()
        self.commit()
        for path in [*HOME.glob("log/*.age"), base / "holdfast.json"]:
            strip(path)
        self.refused("latest", REFUSED)
        record().unlink()
        self.assertEqual(self.outcome(), (1, [OLDER]))

    def test_forged_documents_do_not_expire_genuine_backups(self):
        for sealed in (False, True):
            self.db.extra["authenticated"] = sealed
            base = self.back_up()
            self.commit()
            mark = self.mark(f"genuine{sealed:d}", base)
            genuine = [mark, *base.iterdir(), max(HOME.glob("log/*-c-*"))]
            for number, mac in enumerate((None, f"unknown0:{'0' * 32}")):
                self.copy_base(base, f"2099010{number}-00000{sealed:d}Z", mac=mac, number=50 + number, time_ms=1)
                shutil.copy(mark, MARKS / f"forged{number}.json")
                edit(MARKS / f"forged{number}.json", mac=mac, name=f"forged{number}", number=9)
            self.job("tidy", keep_ms=1)
            self.assertEqual([path for path in genuine if not path.exists()], [])
            for forged in HOME.glob("base/2099*"):
                shutil.rmtree(forged)

    def test_forged_manifest_does_not_spoil_the_next_one(self):
        first = self.back_up()
        lineage = json.loads((first / "holdfast.json").read_text())["lineage"]
        self.copy_base(first, "20200101-000000Z", mac=f"unknown0:{'0' * 32}", number=2**63 - 1,
                       lineage=["another database", *lineage])
        self.assertEqual(self.job("tidy")["bases"], 3)
        self.job("flush")
        second = self.bases()[-1].parent
        self.assertEqual(self.planned(), (second.name, []))
        self.assertEqual(json.loads((second / "holdfast.json").read_text())["lineage"], lineage)

    def test_node_without_the_key_keeps_the_newest_backup(self):
        base = self.back_up()
        files = [self.mark("last", base), *base.iterdir(), self.commit()]
        self.db.attempt("tidy", keep_ms=1, key=str(ROOT / "missing"))
        self.assertEqual([path for path in files if not path.exists()], [])

    def test_backups_from_a_time_without_encryption_are_recorded(self):
        self.back_up()
        del self.db.shipping["encryption_key"]
        self.job("look")
        plain = self.back_up()
        opened = record().read_text()
        self.commit()
        target = self.now()
        self.commit()
        self.db.shipping["encryption_key"] = str(KEY)
        shutil.rmtree("/run/holdfast/.repository")      # as after a failover
        self.job("look")
        self.assertEqual(self.outcome(), (2, [OLDER]))
        result = self.job("tidy")
        self.assertEqual((result["bases"], result["damaged"]), (3, []))
        self.job("flush")
        self.assertEqual(self.planned(target), (plain.name, [OLDER]))
        self.assertEqual(self.outcome(), (2, []))

        # Neither the earlier record nor a forged one removes the seal again.
        self.copy_base(plain, "20990101-000000Z", number=9)
        record().write_text(opened)
        self.assertEqual(self.planned()[1], [IGNORED])
        edit(record(), time_ms=2**50)
        self.assertEqual(self.planned()[1], [IGNORED])

    def test_log_from_a_time_without_encryption_is_recorded(self):
        first = self.back_up()
        del self.db.shipping["encryption_key"]
        self.job("tidy")
        self.commit()
        self.db.shipping["encryption_key"] = str(KEY)
        self.job("look")
        self.assertEqual(self.outcome(), (1, [OLDER]))
        result = self.job("tidy")
        self.assertEqual((result["bases"], result["damaged"]), (2, []))
        self.job("flush")
        self.copy_base(first, "20990101-000000Z", number=9, mac=None)
        self.assertEqual(self.planned()[1], [IGNORED])
        self.assertEqual(self.job("tidy")["bases"], 2)

    def test_older_backups_survive_nodes_with_other_keys(self):
        old = self.older_repository()
        self.db.extra["authenticated"] = True
        self.back_up()
        first, both = self.add_key()
        self.back_up()
        third = new_key()
        for keys in (first, both.removeprefix(first), first + third):
            KEY.write_text(keys)
            self.back_up()
            KEY.write_text(both + third)
            self.assertEqual(self.planned("old"), (old.name, [OLDER]))

    def test_forged_record_does_not_prevent_the_seal(self):
        old = self.older_repository()
        for path in (record(), HOME / "unauthenticated.unknown0.json"):
            path.write_text(json.dumps({"mac": f"unknown0:{'0' * 32}", "time_ms": 2**50, "open": True}))
        self.db.extra["authenticated"] = True
        new = self.back_up()
        self.assertEqual(self.planned("old"), (old.name, [OLDER]))
        self.copy_base(old, "20990101-000000Z", number=9)
        self.assertEqual(self.planned(), (new.name, [IGNORED]))

    def test_named_backup_is_restored_without_its_record(self):
        self.older_repository()
        target = self.now()
        self.commit()
        self.db.extra["authenticated"] = True
        new = self.back_up()
        record().unlink()
        self.assertEqual(self.follow_hint(target), (2, [OLDER]))
        strip(self.commit())        # Naming an authenticated backup admits nothing.
        self.assertEqual(self.outcome("latest", "a", "--base", new.name), (2, [IGNORED]))

    def test_named_backup_is_restored_from_another_directory(self):
        base = self.back_up()
        self.commit()
        for path in [*HOME.glob("log/*.age"), *HOME.glob("config/*")]:
            path.rename(tagged(path, scope="other/a"))
        for path in (base / "holdfast.json", record()):
            edit(path, mac=json.loads(path.read_text())["mac"][:9] + "0" * 32)
        self.assertEqual(self.follow_hint("latest"), (1, [OLDER]))

    def test_restore_point_that_needs_an_unknown_key_is_not_restorable(self):
        def restorable():
            return json.loads(self.db.cli("marks", "--json").stdout)["marks"][0]["instances"][0]["restorable"]
        base = self.back_up()
        for path in (self.mark("new", base), base / "holdfast.json"):
            genuine = path.read_text()
            self.assertTrue(restorable())
            edit(path, mac=f"unknown0:{'0' * 32}")
            self.refused("new", "age1unknown0")
            self.assertFalse(restorable())
            self.assertIn("backup key missing", self.db.cli("marks").stdout)
            path.write_text(genuine)

    def test_later_use_of_a_former_key_has_a_warning(self):
        self.back_up()
        first, both = self.add_key()
        self.commit()
        self.assertEqual(self.planned()[1], [])
        self.back_up()
        self.assertEqual(self.planned()[1], [])
        for write in (self.commit, self.back_up):
            KEY.write_text(first)
            self.job("look")
            write()
            KEY.write_text(both)
            self.assertEqual(self.planned()[1], [OLDER])
        self.back_up()
        self.assertEqual(self.planned()[1], [])


class Postgresql(Common, KeyChanges):
    def test_forged_configuration_file_is_not_restored(self):
        self.back_up()
        self.sql("ALTER SYSTEM SET work_mem = '77MB'")
        self.job("look")
        version = max(HOME.glob("config/*"))
        self.commit()
        for codes, restored in (([], True), ([IGNORED], False)):
            done = self.db.restore("latest")
            report, = json.loads(done.stdout)["instances"]
            self.assertEqual([warning["code"] for warning in report["warnings"]], codes)
            self.assertEqual("77MB" in Path(report["folder"], "data/postgresql.auto.conf").read_text(), restored)
            version = strip(version)

    def test_forged_history_does_not_lead_to_another_timeline(self):
        self.back_up()
        self.commit()
        self.promote()
        self.commit()
        self.assertEqual(self.outcome(), (2, []))
        strip(*HOME.glob("log/*.history*"))
        self.assertIn(IGNORED, self.planned()[1])

    def test_new_backup_does_not_need_an_older_history_file(self):
        self.db.extra["authenticated"] = False
        self.back_up()
        self.promote()
        self.older_repository()
        self.db.extra["authenticated"] = True
        self.back_up()
        self.assertEqual(self.outcome(), (1, []))

    def test_archiver_has_only_the_tag_key_of_its_instance(self):
        self.mark("new", self.back_up())
        self.job("tidy")
        settings, = Path("/run/holdfast/.repository").glob("*/*.settings")
        self.assertNotIn("AGE-SECRET", settings.read_text())
        access = json.loads(settings.read_text())["access"]
        self.assertEqual([name.split()[1] for name in access.pop("tag_keys")], ["demo/a"])

        # With the settings of version 0.3.0, the archiver waits for new ones.
        edit(settings, access=access)
        self.insert()
        self.sql("SELECT pg_switch_wal()")
        sleeps = ["pgrep", "--ns", str(os.getpid()), "--nslist=mnt", "--runstates=S", "--exact", "holdfast-ship"]
        wait_until(lambda: subprocess.run(sleeps, capture_output=True, check=False).stdout, "the archiver has begun")
        self.job("look")
        self.job("flush")
        self.assertEqual(self.outcome(), (1, []))


class DirectoryPostgres(Postgresql, Case):
    remote = False

    def test_plain_backup_needs_no_key_after_encryption_is_turned_off(self):
        self.turn_encryption_off(encoded=False)

    def test_added_plain_log_is_neither_restored_nor_compared(self):
        self.back_up()
        self.insert()
        name = self.sql("SELECT pg_walfile_name(pg_current_wal_insert_lsn())")
        shutil.copy(self.db.data / "pg_wal" / name, HOME / "log")
        shutil.chown(HOME / "log" / name, self.db.user)
        self.assertEqual(self.outcome(), (0, [IGNORED]))
        self.commit()
        self.assertEqual(self.outcome(), (2, [IGNORED]))

    def test_new_backup_does_not_need_a_plain_history_file(self):
        del self.db.shipping["encryption_key"]
        self.db.extra.update(encoded=False, authenticated=False)
        self.db.back_up()
        self.promote()
        self.insert()
        self.db.back_up()
        self.db.shipping["encryption_key"] = str(KEY)
        self.db.extra.update(encoded=True, authenticated=True)
        self.job("look")
        self.back_up()
        self.assertEqual(self.outcome(), (1, []))
        self.assertEqual(self.outcome("latest", "a", f"--base={sorted(HOME.glob('base/2*'))[1].name}"), (1, [OLDER]))

    def test_manual_checks_files_without_holdfast(self):
        base = self.back_up()
        log = self.commit()
        self.job("configuration", text="cluster: demo\n")
        page = (SOURCE / "docs/how-to/restore.md").read_text()
        function, downloaded, saved = re.findall(r"```sh\n(.*?)```", page.partition("## Check auth")[2], re.DOTALL)[:3]
        (work := ROOT / "manual").mkdir()
        shutil.copy(KEY, work)
        shutil.copytree(base, work / "base")
        shutil.copytree(HOME / "log", work / "stored")
        shutil.copy(STORE / "demo/cluster.yaml.age.json", work)
        (work / "cluster.yaml").write_text("cluster: demo\n")

        def complaints():
            done = subprocess.run(["bash", "-c", f"REPO={HOME}; BASE={base.name}\n{function}{downloaded}"
                                   + saved.replace("prod", "demo")], cwd=work, capture_output=True, text=True,
                                  check=False)
            self.assertEqual(done.stderr, "")
            return [line.split()[-1] for line in done.stdout.splitlines()]
        self.assertEqual(complaints(), [])
        tags = work / "cluster.yaml.age.json"       # as after an interrupted save
        tags.write_text(json.dumps({"mac": "0" * 32, "previous": [json.loads(tags.read_text())["mac"]]}))
        self.assertEqual(complaints(), [])
        flip(work / "base/base.tar.zst.age")
        forged = encrypt_again(work / "stored" / log.name)
        flip(work / "stored" / log.name)
        (work / "cluster.yaml").write_text("cluster: other\n")
        self.assertCountEqual(complaints(), ["base/base.tar.zst.age", f"stored/{forged.name}", f"stored/{log.name}",
                                             "cluster.yaml"])
        edit(work / "base/holdfast.json", number=7)
        self.assertIn("base/holdfast.json", complaints())


class DirectoryMariaDB(Common, Case):
    engine = MariaDB
    remote = False


class BucketPostgres(Postgresql, Bucket):
    def test_history_file_from_a_batch_gets_the_new_key(self):
        self.back_up()
        self.promote(look=False)
        self.insert()
        self.sql("SELECT pg_switch_wal()")
        self.job("look")
        self.job("flush")
        self.replace_key()
        self.assertEqual(self.outcome(), (1, []))

    def test_backup_fails_if_the_history_file_keeps_a_former_key(self):
        self.back_up()
        self.promote()
        self.commit()
        self.fail_at(r"PUT .*\.history", status=403)
        with self.assertRaisesRegex(AssertionError, "AccessDenied"):
            self.replace_key()
        self.assertEqual(len(self.bases()), 1)

    def test_archiving_beside_older_files_does_not_read_the_record(self):
        self.older_repository()
        self.db.extra["authenticated"] = True
        self.back_up()
        self.job("look")
        del self.store.requests[:]
        name = self.commit().name
        self.job("look")
        self.assertEqual([url for _, url in self.store.requests if "unauthenticated" in url], [])
        self.assertEqual([method for method, url in self.store.requests if name in url], ["PUT"])


class BucketMariaDB(Common, Bucket):
    engine = MariaDB


if __name__ == "__main__":
    if os.geteuid() != 0 or not all(map(shutil.which, ("rclone", "age", "mariadb-backup", Postgres.bindir / "psql"))):
        print("needs root, rclone, age, PostgreSQL and MariaDB")
        sys.exit(77)
    Case.holdfast = Path(sys.argv[1]).resolve()
    isolate(Path(sys.argv[2]))
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
