#!/usr/bin/python3
"""What corosync, needrestart, unattended-upgrades and PgBouncer mean for a node, by their own files.

    test_neighbours.py HOLDFAST

It runs in namespaces of its own, with a copy of /etc and no network: it needs root.
"""

import json
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

HOLDFAST = None
SKIP = 77
INSIDE = "HF_TEST_NEIGHBOURS_INSIDE"
DROP_IN = Path(__file__).resolve().parents[2] / "debian/needrestart/holdfast.conf"
BAD_FILE, FAILED = 7, 9

# As needrestart's own file ends: it reads conf.d itself.
NEEDRESTART = """$nrconf{override_rc} = { qr(^dbus) => 0 };
for my $name (sort glob('/etc/needrestart/conf.d/*.conf')) {
    open(my $part, '<', $name) or die; eval join('', <$part>); die $@ if $@;
}
"""


def write(path, text):
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    Path(path).write_text(text)


def configuration(timings="", nodes=3):
    listed = "".join(f"  db{n}: {{public: 10.77.0.1{n}, private: 10.77.1.1{n}}}\n" for n in range(1, nodes + 1))
    return ("cluster: c\nnetworks: {public: {subnet: 10.77.0.0/24}, private: {subnet: 10.77.1.0/24}}\n"
            f"nodes:\n{listed}" + (f"timings: {{{timings}}}\n" if timings else "") +
            "instances:\n  keys:\n    engine: {type: service, unit: keys@a.service}\n"
            "    address: 10.77.0.101\n    network_name: keys.example.test\n")


def holdfast(*args, text):
    write("/run/cluster.yaml", text)
    return subprocess.run([HOLDFAST, *args, "/run/cluster.yaml"], capture_output=True, text=True, timeout=120,
                          env={"HOLDFAST_SOCKET": "/nonexistent", "PATH": "/usr/bin"}, check=False)


class Neighbours(unittest.TestCase):
    def seen(self, check, result, text=None):
        """What the check saw with that result, on this node or of the file."""
        done = holdfast("validate", "--json", "--only", check, text=text or configuration())
        self.assertIn(done.returncode, (0, FAILED), done.stderr)
        seen = [s for s in json.loads(done.stdout)["checks"][0]["seen"] if s.get("node") not in ("db2", "db3")]
        self.assertEqual({s["result"] for s in seen}, {result}, seen)
        return [s["text"] for s in seen]

    def install(self, program):
        write(f"/usr/local/sbin/{program}", "")

    def test_assumption_13_timings_that_corosync_refuses(self):
        for token in (100, 125):
            done = holdfast("apply", "--dry-run", text=configuration(f"token: {token}ms"))
            self.assertEqual(done.returncode, BAD_FILE, done)
            self.assertIn(f"corosync refuses timings.token of {token}ms", done.stderr)
            self.assertIn("Corosync reports: Not appropriate token", done.stderr)
        for timings in ("token: 126ms", "token: 30s, consensus: 100ms", "consensus: 30s"):
            done = holdfast("apply", "--dry-run", text=configuration(timings))
            self.assertEqual(done.returncode, 0, done)
        self.assertEqual(holdfast("apply", "--dry-run", text=configuration("consensus: 49ms")).returncode, BAD_FILE)
        short = configuration("token: 110ms, consensus: 200ms")
        self.assertIn("timings.token of 110ms", self.seen("quorum.timings", "fail", short)[0])
        self.seen("quorum.timings", "pass")
        self.assertEqual([os.listdir(path) for path in ("/etc/corosync", "/dev/shm")], [[], []])

    def test_a_corosync_that_refuses_everything_does_not_blame_the_timings(self):
        write("/usr/local/sbin/corosync", "#!/bin/sh\nexit 8\n")
        self.addCleanup(os.unlink, "/usr/local/sbin/corosync")
        os.chmod("/usr/local/sbin/corosync", 0o755)
        self.assertEqual(holdfast("apply", "--dry-run", text=configuration("token: 1s")).returncode, 0)
        self.seen("quorum.timings", "not-run")

    def test_assumption_14_consensus_under_the_token(self):
        self.assertIn("200 ms", self.seen("quorum.consensus", "warning", configuration("consensus: 200ms"))[0])
        self.seen("quorum.consensus", "pass", configuration("consensus: 200ms", nodes=2))
        self.seen("quorum.consensus", "pass", configuration("consensus: 501ms"))

    def test_assumption_24_needrestart_restarts_corosync(self):
        self.install("needrestart")
        write("/etc/needrestart/needrestart.conf", NEEDRESTART)
        said = self.seen("system.needrestart", "warning")
        self.assertEqual([s.split(";")[0] for s in said], [
            f"needrestart offers to restart {unit}.service" for unit in ("corosync", "holdfastd", "keys@a")])
        write("/etc/needrestart/conf.d/holdfast.conf", DROP_IN.read_text())
        write("/etc/needrestart/conf.d/mode.conf", "$nrconf{restart} = 'a';\n")
        (left,) = self.seen("system.needrestart", "warning")
        self.assertIn("needrestart restarts keys@a.service", left)
        write("/etc/needrestart/conf.d/holdfast-local.conf", left.split("add: ")[1])
        self.seen("system.needrestart", "pass")
        write("/etc/needrestart/conf.d/mode.conf", "{{{")
        self.seen("system.needrestart", "not-run")

    def test_assumption_24_unattended_upgrades_restart_corosync(self):
        self.install("unattended-upgrade")
        write("/etc/apt/apt.conf.d/20auto", 'APT::Periodic::Unattended-Upgrade "0";\n')
        self.seen("system.unattended-upgrades", "pass")
        write("/etc/apt/apt.conf.d/20auto", 'APT::Periodic::Unattended-Upgrade "1";\n'
              'Unattended-Upgrade::Package-Blacklist { "sync"; };\n')
        said = self.seen("system.unattended-upgrades", "warning")
        self.assertIn("upgrade corosync, which restarts corosync.service", said[0])
        write("/etc/apt/apt.conf.d/51holdfast", "".join(s.split("add: ")[1] + "\n" for s in said))
        self.seen("system.unattended-upgrades", "pass")

    def test_what_is_installed_spares_corosync_and_the_engines(self):
        text = configuration().split("instances:")[0] + "instances:\n" + "".join(
            f"  {name}:\n    engine: {{{engine}, data: /srv/{name}/data}}\n    address: 10.77.0.10{k}\n"
            f"    disks: [{{device: /dev/disk/by-id/wwn-{k}, mount: /srv/{name}, type: ext4}}]\n"
            for k, (name, engine) in enumerate({"a": "type: postgresql, version: 15", "b": "type: mariadb",
                                                "c": "type: mysql"}.items()))
        files = {"/etc/apt/apt.conf.d/20auto": 'APT::Periodic::Unattended-Upgrade "1";\n',
                 "/etc/needrestart/needrestart.conf": NEEDRESTART}
        for folder in ("/etc/apt/apt.conf.d", "/etc/needrestart/conf.d"):
            shutil.rmtree(folder, ignore_errors=True)
        for path, content in files.items():
            write(path, content)
        self.install("unattended-upgrade")
        self.install("needrestart")
        said = " ".join(self.seen("system.unattended-upgrades", "warning", text))
        self.assertIn("upgrade postgresql-15, which is used by instance a", said)
        self.assertIn("upgrade mariadb-server, which is used by instance b", said)
        self.assertIn("upgrade mysql-server, which is used by instance c", said)
        said = " ".join(self.seen("system.needrestart", "warning", text))
        for unit in ("mariadb", "mysql", "mysqld"):
            self.assertIn(f"restart {unit}.service", said)
        write("/etc/apt/apt.conf.d/51holdfast-cluster", (DROP_IN.parents[1] / "apt/51holdfast-cluster").read_text())
        write("/etc/needrestart/conf.d/holdfast.conf", DROP_IN.read_text())
        self.seen("system.unattended-upgrades", "pass", text)
        self.seen("system.needrestart", "pass", text)

    def test_assumption_25_pgbouncer_waits_before_it_tries_again(self):
        def pooler(host, more=""):
            write("/etc/pgbouncer/databases.ini", f"[databases]\napp = host={host} password=sesame\n")
            write("/etc/pgbouncer/pgbouncer.ini",
                  f"%include /etc/pgbouncer/databases.ini\n[pgbouncer]\n;server_login_retry = 1\n{more}")
        for host in ("10.77.0.101", "KEYS.example.test", "keys"):
            pooler(host)
            self.assertEqual(self.seen("system.pooler", "warning"), [
                "PgBouncer waits 15 s before reconnecting to instance keys (/etc/pgbouncer/pgbouncer.ini)"])
        self.assertNotIn("sesame", holdfast("inspect", "facts", text=configuration()).stdout)
        pooler("10.77.0.101", "server_login_retry = 1\n")
        self.assertIn("waits 1 s", self.seen("system.pooler", "pass")[0])
        pooler("110.77.0.101,keys.example.test.org")
        self.assertIn("no PgBouncer", self.seen("system.pooler", "not-run")[0])
        self.seen("system.pooler-pause", "not-run")


def isolate(folder):
    etc = Path(folder, "etc")
    subprocess.run(["cp", "-a", "/etc", etc], check=True)
    for name in ("corosync", "holdfast", "needrestart", "pgbouncer", "apt/apt.conf.d"):
        shutil.rmtree(etc / name, ignore_errors=True)
        (etc / name).mkdir()
    write(etc / "holdfast/node", "name: db1\n")
    subprocess.run(["mount", "--bind", etc, "/etc"], check=True)
    for path in ("/run", "/dev/shm", "/usr/local/sbin"):
        subprocess.run(["mount", "-t", "tmpfs", "test", path], check=True)
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)


def main():
    global HOLDFAST
    if os.geteuid() != 0 or not os.path.exists("/usr/sbin/corosync"):
        print("root and corosync are needed")
        return SKIP
    if INSIDE not in os.environ:
        with tempfile.TemporaryDirectory(prefix="holdfast-neighbours-") as folder:
            return subprocess.run(["unshare", "--net", "--mount", sys.executable, *sys.argv],
                                  env={**os.environ, INSIDE: folder}, check=False).returncode
    isolate(os.environ[INSIDE])
    HOLDFAST = sys.argv.pop(1)
    unittest.main()
    return 0


if __name__ == "__main__":
    sys.exit(main())
