#!/usr/bin/python3
"""What `apply` says when the nodes tried what a file changes, and it would not work.

    test_admit_tried.py HOLDFAST

Three nodes tell what they are like with the file, and as things are. What counts is whether the
daemon was told to change anything, and whether who reads the answer knows where and why.
"""

import copy
import sys
import tempfile
import unittest
from pathlib import Path

import test_admit
import test_admit_disks
from test_admit import NODES, OK, REFUSED

KEY = "ssl_key_file /etc/ssl/private/msgbox.key"
GONE = f"{KEY}: No such file or directory"
BEFORE = test_admit_disks.cluster(test_admit_disks.BY_ID + "1").replace(
    "engine: {type: service, unit: msgbox.service}",
    "engine: {type: postgresql, data: /srv/msgbox0/data}")


def engine(more, text=BEFORE):
    return text.replace("/data}", f"/data, {more}}}")


def facts_of(name, **examined):
    fine = {"settings": [], "lacks": []}
    return test_admit_disks.node_facts(
        name, data={"msgbox": "15"} if name == "db1" else {}, mount_options={},
        engines={"postgresql": [{"major": 15, "version": "15.6"}, {"major": 16, "version": "16.2"}]},
        users=[{"name": "root", "uid": 0, "gid": 0, "from": "files"},
               {"name": "postgres", "uid": 26, "gid": 26, "from": "files"}],
        tools={"mkfs.ext4": "1.47", "e2fsck": "1.47"}, virtual=[], locale={}, services={}, agents={},
        examined={"msgbox": {**fine, **examined}})


class Daemon(test_admit_disks.Daemon):
    """tried: by node, with the file that is proposed; None: a version that knows no such question."""

    def __init__(self, folder, facts, tried, **options):
        self.tried = tried
        super().__init__(folder, facts, **options)

    def lines(self, request):
        if request["verb"] != "facts" or "text" not in request:
            return super().lines(request)
        if self.tried is None:
            return [{"ok": False, "error": {"code": "bad-request", "text": "'facts' has no field 'text'"}}]
        now, self.facts = self.facts, self.tried
        try:
            return super().lines(request)
        finally:
            self.facts = now


class Tried(unittest.TestCase):
    def setUp(self):
        self.facts = {name: facts_of(name) for name in NODES}
        self.tried = copy.deepcopy(self.facts)

    def apply(self, after, *args, before=BEFORE):
        status = {**test_admit.status_of(), "instances": []}
        with tempfile.TemporaryDirectory() as folder, \
                Daemon(folder, self.facts, self.tried, text=before, status=status) as daemon:
            code, _, err = test_admit.holdfast(daemon.path, "apply", "-", "--yes", *args, text=after)
            self.questions = [one for one in daemon.asked if one["verb"] == "facts"]
            return code, err, bool(daemon.acted())

    def test_archiving_to_a_directory_warns_about_archive_command(self):
        archived = "shipping: {folder: /mnt/backup}\n" + BEFORE.replace("    engine:", "    ship: folder\n    engine:")
        code, err, acted = self.apply(archived)
        self.assertEqual((code, acted), (OK, True), err)
        self.assertIn("archive_command", err)
        self.assertNotIn("archive_command", self.apply(engine("version: 15", archived), before=archived)[1])

    def check_refused(self, after, said, **options):
        """With the line, the node and the reason; --force does it all the same."""
        code, err, changed = self.apply(after, **options)
        self.assertEqual((code, changed), (REFUSED, False), err)
        self.assertIn(said, err)
        self.assertIn("--force", err)
        code, err, changed = self.apply(after, "--force", **options)
        self.assertEqual((code, changed), (OK, True), err)
        self.assertIn(said, err)

    def check_taken(self, after, **options):
        code, err, changed = self.apply(after, **options)
        self.assertEqual((code, changed), (OK, True), err)
        return err

    def line_of(self, part, text):
        return next(n for n, line in enumerate(text.splitlines(), 1) if part in line)

    def test_what_works(self):
        self.check_taken(engine("settings: {work_mem: 8MB}"))
        self.assertEqual(["settings: {work_mem: 8MB}" in one["text"] for one in self.questions], [True])

    def test_data_of_another_version(self):
        after = engine("version: 16")
        line = self.line_of("version: 16", after)
        self.check_refused(after, f"standard input:{line}: db1: the data of instance msgbox has version 15, "
                           "and the server has version 16")

    def test_a_file_that_one_node_has(self):
        after = BEFORE.replace("/data}", "/data,\n             settings: {work_mem: 8MB,\n"
                               "             ssl_key_file: /etc/ssl/private/msgbox.key}}")
        line = self.line_of("ssl_key_file", after)
        self.tried["db3"]["examined"]["msgbox"]["lacks"] = [GONE]
        self.check_refused(after, f"standard input:{line}: db3: instance msgbox: {GONE}")

    def test_a_doubtful_path_is_a_warning(self):
        self.tried["db3"]["examined"]["msgbox"]["lacks"] = ["doubtful: log_directory /gone: No such file"]
        err = self.check_taken(engine("settings: {log_directory: /gone}"))
        self.assertRegex(err, "warning: db3: instance msgbox: .*log_directory /gone")

    def test_settings_on_another_node(self):
        """The engine of the node where the command runs takes them."""
        after = engine("settings: {work_mem: 8MB}")
        self.tried["db2"]["examined"]["msgbox"]["settings"] = ['unrecognized parameter "work_mem"']
        self.check_refused(after, 'db2: instance msgbox: unrecognized parameter "work_mem"')

    def test_units_agents_and_users(self):
        was = "engine: {type: postgresql, data: /srv/msgbox0/data}"
        for becomes, said in (
                ("engine: {type: service, unit: gone.service}", "instance msgbox: service gone.service is not"),
                ("engine: {type: ocf, agent: heartbeat/gone}", "instance msgbox: agent heartbeat/gone is not"),
                (was + "\n    companions: [{unit: gone.service}]", "instance msgbox: companion gone.service is not"),
                (was.replace("}", ", user: gone}"), "the user gone of instance msgbox does not exist")):
            after = BEFORE.replace(was, becomes)
            code, err, changed = self.apply(after)
            self.assertEqual((code, changed), (REFUSED, False), err)
            self.assertIn(f"standard input:{self.line_of('gone', after)}: db2: {said}", err)

    def test_mount_options(self):
        after = BEFORE.replace("mount: /srv/msgbox0}", "mount: /srv/msgbox0, options: noatme}")
        for facts in self.tried.values():
            facts["mount_options"] = {"msgbox": ["/dev/sdb: ext4: Unknown parameter 'noatme'"]}
        self.check_refused(after, "db1: instance msgbox: /dev/sdb: ext4: Unknown parameter 'noatme'")

    def test_an_address_that_somebody_has(self):
        after = BEFORE.replace("    disks:", "    address: 10.77.0.101\n    disks:")
        for facts in self.tried.values():
            facts["virtual"] = [{"address": "10.77.0.101", "here": False, "answers": True}]
        self.check_refused(after,
                           "db1: another host is already using virtual IP address 10.77.0.101 of instance msgbox")

    def test_an_address_that_changes_hands(self):
        """Who answers for it is an instance of the cluster."""
        before = BEFORE.replace("    disks:", "    address: 10.77.0.101\n    disks:")
        for facts in self.tried.values():
            facts["virtual"] = [{"address": "10.77.0.101", "here": False, "answers": True}]
        self.check_taken(before.replace("  msgbox:", "  post:"), before=before)

    def test_a_new_owner(self):
        """It has never run there: all is tried."""
        before = BEFORE + "    owners: {possible: [db1, db2]}\n"
        self.tried["db3"]["examined"]["msgbox"]["lacks"] = [GONE]
        self.check_refused(BEFORE, f"db3: instance msgbox: {GONE}", before=before)

    def test_what_fails_already_holds_nothing_up(self):
        for facts in (self.facts, self.tried):
            facts["db3"]["examined"]["msgbox"]["lacks"] = [GONE]
        self.check_taken(engine("settings: {work_mem: 8MB}"))
        self.assertEqual(["text" in one for one in self.questions], [True, False])
        self.tried["db3"]["examined"]["msgbox"]["lacks"].append("hba_file /h: Permission denied")
        self.check_refused(engine("settings: {work_mem: 8MB}"), "db3: instance msgbox: hba_file /h:")

    def test_what_is_not_touched(self):
        """Only an instance that changes is looked at."""
        self.tried["db3"]["examined"]["msgbox"]["lacks"] = [GONE]
        second = test_admit_disks.cluster(test_admit_disks.BY_ID + "1", test_admit_disks.BY_ID + "3")
        after = BEFORE + second[second.index("  b:"):]
        for facts in self.tried.values():
            facts["services"] = {"b.service": "0 0"}
        self.check_taken(after)

    def test_an_older_daemon(self):
        """It is asked as things are, which is told."""
        self.tried = None
        err = self.check_taken(engine("settings: {work_mem: 8MB}"))
        self.assertIn("cannot test the changes on the nodes", err)
        self.check_refused(engine("version: 16"), "and the server has version 16")


if __name__ == "__main__":
    test_admit.HOLDFAST = str(Path(sys.argv.pop(1)).resolve())
    unittest.main()
