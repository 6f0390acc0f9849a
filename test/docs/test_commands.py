#!/usr/bin/python3
"""Every command in a code block of the manual is run by a test, or is listed here as not run.

    test_commands.py HOLDFAST

Commands that need no cluster are run here, on the test's own disks and servers. For all pages,
tools/docs-checks verifies that the commands, options and keys exist.
"""

import json
import os
import re
import shutil
import socketserver
import subprocess
import sys
import tempfile
import threading
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
HOLDFAST = None
HERE, LAB = "test/docs/test_commands.py", "test/lab/scenarios/"
PROMPT = re.compile(r"[a-z0-9]*[#$] (.*)")
BARE = re.compile(r"(?:holdfast|make|git|cd|sudo|systemctl|apt\S*|corosync-\S+|sg_\w+|(?:lab|drill)/\w+)(?: |$)")

# The tests that read a page, or a section by its title, and run its commands.
READ = {
    "first-cluster.md": "test/guide/run",
    "replicated-cluster.md": "test/guide/run",
    "migrate.md": LAB + "replicated_patroni.py",
    "Cause a failover yourself": "test/guide/run",
    "A disk has a foreign reservation": LAB + "words.py",
    "A file system needs repair": LAB + "words.py",
    "Connect on the owner": LAB + "words.py",
    "Replace files on the disk": LAB + "words.py",
    "Apply a change": LAB + "words.py",
    "Collect the event logs": LAB + "words.py",
    "Replace a node": "lab/support/replacing.py",
    "restore.md": LAB + "marks_manual.py",
    "Adopt a primary with its replicas": LAB + "replicated_mysql.py",
    "Back up now": "lab/support/life_cycle.py",
    "Roll back a PostgreSQL upgrade": LAB + "life_cycle.py",
    "upgrade-holdfast.md": "lab/support/rolling.py",
    "Force quorum": LAB + "forced.py",
    "retained-data.md": LAB + "replicated_retained.py",
    "Validation checks": HERE,
    "Ready for production": HERE,
    "Which nodes are checked": HERE,
}
# Pages with procedures that no test runs as written. Try them in the lab after a change.
NOT_RUN = {f"{name}.md" for name in """
    backup capacity connect failover install monitor mysql postgresql storage-layouts switchover tls upgrade-database
    witness""".split()}
# Typed with the test's own names and options, in these words.
ALIKE = {
    "holdfast offline msgbox": (LAB + "storage.py", '"offline", name'),
    "holdfast validate --storage --instance msgbox": (LAB + "storage.py", '"validate", "--storage"'),
    "holdfast online msgbox": (LAB + "storage.py", '"online", "msgbox"'),
    "holdfast restart orders": (LAB + "maintenance_steps.py", '"restart", "orders"'),
    "holdfast maintenance on orders": (LAB + "copies_maintenance.py", '"maintenance", "on", "orders"'),
    "holdfast maintenance off orders": (LAB + "copies_maintenance.py", '"maintenance", "off", "orders"'),
    "holdfast patch --dry-run": (LAB + "patch.py", '"patch", "--dry-run"'),
    "holdfast patch start --window 01:00-04:00": (LAB + "patch.py", '"patch", "start", "--window"'),
    "holdfast patch report": (LAB + "patch.py", '"patch", "report"'),
    "systemctl enable --now holdfast-web": ("lab/support/web.py", "systemctl enable --now holdfast-web"),
    "holdfast web token --role view > token": (LAB + "web.py", '"--role", "view"'),
    "ssh db1 holdfast web token --role view | holdfast-guard setup orders --nodes 10.77.0.11,10.77.0.12,10.77.0.13":
        ("lab/support/routed.py", '"setup", "orders", "--nodes", nodes'),
    "holdfast status": ("lab/support/cluster.py", '"status"'),
    "holdfast why orders": (LAB + "engines.py", '"why"'),
    "holdfast history": (LAB + "roles.py", '"history"'),
    "holdfast report /root/report.tar.gz": (LAB + "diagnostics.py", "report /root/report.tar.gz"),
    "holdfast demote orders": (LAB + "sites.py", '"demote", "orders"'),
    "holdfast demote orders --switchover": (LAB + "regions.py", '"demote", "orders", "--switchover"'),
    "cp -a /etc/postgresql/15/main /var/lib/postgresql/15/main/holdfast.config": (LAB + "regions.py", "cp -a {config}"),
    "pg_ctlcluster 15 main stop": (LAB + "regions.py", "{version} old stop"),
    "holdfast promote orders": (LAB + "sites.py", '"promote", "orders"'),
    "holdfast operation list": (LAB + "life_cycle_operations.py", '"operation", "list"'),
    "holdfast operation follow orders": (LAB + "life_cycle_operations.py", '"operation", "follow"'),
    "holdfast operation abort orders": (LAB + "life_cycle_operations.py", '"operation", "abort", "orders"'),
    "holdfast restore-points": (LAB + "marks.py", '"marks"'),
    "holdfast rebuild orders@db2 --yes": (LAB + "replicated_retained.py", "Discard the retained data"),
    "holdfast drain db3": ("test/plan/test_admit.py", '"drain"'),
    "holdfast drill --report drill.json": ("test/drill/test_drill.py", '"--report"'),
    "install -m 600 /dev/null /var/opt/mssql/secrets/passwd": (LAB + "sqlserver_nodes.py", "install -m 600 /dev/null"),
    "mount /dev/disk/by-id/wwn-0x6001405a11ce0201 /mnt": (LAB + "sqlserver.py", "ByTheManual("),
    "cp -a /var/opt/mssql/data/. /mnt && umount /mnt": (LAB + "sqlserver.py", "ByTheManual("),
    "cd /var/opt/mssql && mv data data.old && mkdir data": (LAB + "sqlserver.py", "ByTheManual("),
}
# By how they begin.
NOT_TYPED = {
    "vi ": "an editor",
    "editor ": "an editor",
    "printf '%s\\n' '/{run": "an example; mariadb_apparmor.py runs the command that Holdfast prints",
    "ssh sql1 tar": "the lab's nodes have no ssh; sqlserver_nodes.py copies the key",
    "make check": "it is what runs the tests",
    "make build": "installs packages",
    "make install": "installs into the host",
    "make demo": "installs packages; make check runs what follows, demo/run",
    "make guide": "installs packages; make check runs what follows, test/guide/run",
    "make drill": "takes longer than make check may",
    "curl --cacert": "an example; lab/support/production.py calls the API with the same CA",
    "systemctl disable --now": "the lab's nodes have no systemd",
    "apt-get purge": "the lab's corosync is this computer's; test/deb/run purges holdfast by dpkg",
    "corosync-qdevice-net-certutil -Q": "needs ssh between the nodes; lab/support/witness_host.py does its steps",
}


def commands(text):
    """(title of the section, command), of fenced and of indented blocks."""
    title, fence = "", None
    for line in text.splitlines():
        if line.lstrip().startswith("```"):
            fence = line.strip("` ") if fence is None else None
        elif fence is None and line.startswith("#"):
            title = line.lstrip("# ")
        elif fence not in ("yaml", "json") and (fence is not None or line.startswith("    ")):
            prompted = PROMPT.match(line.strip())
            if prompted or (fence != "console" and BARE.match(line.strip())):
                yield title, (prompted[1] if prompted else line.strip()).split("  ")[0]


def not_covered(page, text):
    return [command for title, command in commands(text)
            if page not in {*READ, *NOT_RUN} and not title.endswith(tuple(READ)) and command not in ALIKE
            and not command.startswith(tuple(NOT_TYPED))]


MANUAL = [page for page in ROOT.glob("docs/*/*.md")
          if page.parent.name != "internals" and "<!-- Generated by" not in page.read_text()]
PAGES = {str(page.relative_to(ROOT)): page.read_text() for page in (ROOT / "README.md", *MANUAL)}


class Covered(unittest.TestCase):
    def test_every_command(self):
        self.assertEqual([(page, one) for page, text in PAGES.items()
                          for one in not_covered(Path(page).name, text)], [])

    def test_a_new_one_is_found(self):
        page = "## New\n```\ndb1# fstrim /srv  # weekly\ndone\n```\n\n    holdfast plan\n"
        self.assertEqual(not_covered("new.md", page), ["fstrim /srv", "holdfast plan"])

    def test_the_tables_are_true(self):
        self.assertLessEqual(NOT_RUN, {page.name for page in MANUAL})
        every = [command for text in PAGES.values() for _, command in commands(text)]
        for begin in (*ALIKE, *NOT_TYPED):
            self.assertTrue(any(command.startswith(begin) for command in every), f"no page has {begin}")
        for test, words in (*ALIKE.values(), *((test, title) for title, test in READ.items())):
            self.assertTrue(words in (ROOT / test).read_text(), f"{test} does not have {words}")


@unittest.skipUnless(os.access("/dev/loop-control", os.W_OK), "needs root")
class Typed(unittest.TestCase):
    def setUp(self):
        self.here = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def shell(self, script, codes=(0,)):
        """Without a network; its mounts and processes end with it."""
        path = f"{Path(HOLDFAST).resolve().parent}:/usr/lib/postgresql/15/bin:/usr/sbin:/usr/bin"
        done = subprocess.run(["unshare", "--net", "--pid", "--mount-proc", "--kill-child", "sh", "-ec", script],
                              cwd=self.here, capture_output=True, text=True, timeout=240,
                              env={"PATH": path, "HOLDFAST_SOCKET": f"{self.here}/socket"})
        self.assertIn(done.returncode, codes, done)
        return done.stdout

    def told(self, words):
        self.assertTrue(any(words in text for text in PAGES.values()), words)
        return words

    def test_xfs_is_enlarged_and_repaired(self):
        self.told("mount, unmount, xfs_repair")
        out = self.shell(f"""truncate -s 300M disk; mkfs.xfs -q disk; mkdir MOUNT; mount disk MOUNT
            truncate -s 400M disk; losetup -c $(findmnt -no SOURCE MOUNT); {self.told("xfs_growfs MOUNT")}
            echo kept > MOUNT/row; sync MOUNT/row; xfs_io -x -c 'shutdown -f' MOUNT; umount MOUNT
            xfs_repair disk && exit 1
            mount disk MOUNT; umount MOUNT; xfs_repair disk; mount disk MOUNT; cat MOUNT/row""")
        self.assertRegex(out, r"(?s)data blocks changed.*kept")

    def test_postgresql_is_upgraded(self):
        shutil.chown(self.here, "postgres")
        out = self.shell(f"""setpriv --reuid postgres --regid postgres --clear-groups sh -ec '
            initdb -N old; cp -a old new
            pg_ctl start -D old -l log -o "-F -k $PWD --listen_addresses="
            psql -h $PWD -c "CREATE TABLE t AS SELECT 4711 n"; pg_ctl stop -D old
            {self.told("pg_upgrade")} -N -b /usr/lib/postgresql/15/bin -d old -D new
            echo "TABLE t" | postgres --single -F -D new postgres'""")
        self.assertIn('n = "4711"', out)

    def test_mariadb_is_upgraded(self):
        """Its socket is not where the program looks by itself."""
        upgrade = self.told("mariadb-upgrade -S SOCKET").replace("SOCKET", f"{self.here}/mariadb.sock")
        options = f"--no-defaults --datadir={self.here}/data --user=root --innodb-log-file-size=4M"
        out = self.shell(f"""mkdir data; mount -t tmpfs none data; mariadb-install-db {options}
            printf 10.5.0-MariaDB > data/mysql_upgrade_info; mkfifo log; exec 3<> log
            mariadbd {options} --skip-networking --socket={self.here}/mariadb.sock >&3 2>&3 &
            grep -q 'ready for connections' log; {upgrade}""")
        self.assertRegex(out, r"(?s)Phase 1/.*\nOK\n$")

    def test_validate(self):
        """The daemon is the test's, and knows sound nodes."""
        known = json.loads((ROOT / "test/validate/facts.json").read_text())
        text = Path(shutil.copy(ROOT / "test/validate/cluster.yaml", self.here)).read_text()

        def answer(connection, *_):
            asked = json.loads(connection.makefile().readline())["verb"] == "facts"
            lines = [{"event": "facts", "node": one["node"]["name"], "facts": one} for one in known["facts"] if asked]
            lines.append({"ok": True, "data": {**known["status"], "text": text}})
            connection.sendall("".join(json.dumps(line) + "\n" for line in lines).encode())
        server = self.enterContext(socketserver.UnixStreamServer(f"{self.here}/socket", answer))
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        self.addCleanup(server.shutdown)
        for title, command in commands(PAGES["docs/reference/validation.md"]):
            for one in known["facts"]:
                (self.here / f"{one['node']['name']}.json").write_text(json.dumps(one))
            if READ.get(title) == HERE:
                expected = "^false$" if "| jq" in command else r"\d+ passed" if "validate" in command else "^$"
                self.assertRegex(self.shell(command, (0, 1) if "| jq" in command else (0, 9)), expected)
        self.assertTrue((self.here / "report.html").exists())


if __name__ == "__main__":
    HOLDFAST = sys.argv.pop(1)
    unittest.main(verbosity=2)
