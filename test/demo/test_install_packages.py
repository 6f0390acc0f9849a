#!/usr/bin/python3
"""tools/install-packages with the real apt and dpkg, on small test packages, in a throwaway overlay of this system."""

import os
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.dont_write_bytecode = True
REPOSITORY = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(REPOSITORY / "lab")]

from holdfast_lab import host, wait_until  # noqa: E402

POLICY = "usr/sbin/policy-rc.d"
INIT = """#!/bin/sh
### BEGIN INIT INFO
# Provides: {0}
# Default-Start: 2 3 4 5
# Default-Stop: 0 1 6
### END INIT INFO
"""
POSTINST = """#!/bin/sh -e
deb-systemd-helper enable {0}.service {0}.socket {0}.timer
update-rc.d {0} defaults
if [ ! -x /usr/sbin/policy-rc.d ] || /usr/sbin/policy-rc.d {0} start; then touch /run/{0}.started; fi
"""
PAUSE = "echo $$ >/run/paused; until [ -e /run/continue ]; do sleep 0.05; done"


def run(*argv):
    done = subprocess.run(argv, check=False, capture_output=True, text=True)
    assert done.returncode == 0, done
    return done.stdout


def write(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(0o755)


class Installer(unittest.TestCase):
    def setUp(self):
        self.work = Path(self.enterContext(tempfile.TemporaryDirectory()))
        run("mount", "-t", "tmpfs", "test", self.work)
        self.addCleanup(run, "umount", "--lazy", self.work)
        self.root = self.work / "root"
        for name in ("root", "upper", "work"):
            (self.work / name).mkdir()
        run("mount", "-t", "overlay", "test",
            "-o", f"lowerdir=/,upperdir={self.work}/upper,workdir={self.work}/work", self.root)
        for name in ("run", "tmp", "etc/apt", "var/lib", "var/cache"):
            run("mount", "-t", "tmpfs", "test", self.root / name)
        run("mount", "--bind", "/dev", self.root / "dev")
        for name in ("lib/dpkg/info", "lib/dpkg/updates", "lib/apt/lists/partial", "cache/apt/archives/partial"):
            (self.root / "var" / name).mkdir(parents=True)
        write(self.root / "var/lib/dpkg/status", "")
        write(self.root / "etc/apt/sources.list", "deb [trusted=yes] file:/tmp ./\n")
        for policy in self.root.glob(POLICY + "*"):
            policy.unlink()
        shutil.copytree(REPOSITORY / "tools", self.root / "tmp/tools")
        self.package("hf-old")
        self.preinstall("hf-old_1")
        self.old = self.active()
        self.assertEqual(len(self.old), 9)  # Three units, four run levels, a cron job, and the start.
        self.package("hf-dependency")

    def package(self, name, depends="", then=""):
        tree = self.work / f"{name}_1"
        write(tree / "DEBIAN/postinst", POSTINST.format(name) + then)
        write(tree / "etc/init.d" / name, INIT.format(name))
        write(tree / "etc/cron.d" / name, "")
        for kind, target in (("service", "multi-user"), ("socket", "sockets"), ("timer", "timers")):
            write(tree / f"usr/lib/systemd/system/{name}.{kind}", f"[Install]\nWantedBy={target}.target\n")
        self.build(name, 1, Depends=depends)

    def build(self, name, version, in_mirror=True, **fields):
        tree, deb = self.work / f"{name}_{version}", self.root / f"tmp/{name}_{version}.deb"
        control = f"Package: {name}\nVersion: {version}\nArchitecture: all\nMaintainer: test\nDescription: test\n"
        control += "".join(f"{field}: {value}\n" for field, value in fields.items() if value)
        write(tree / "DEBIAN/control", control)
        run("dpkg-deb", "-Znone", "-b", tree, deb)
        if in_mirror:
            with (self.root / "tmp/Packages").open("a") as index:
                index.write(f"{control}Filename: {deb.name}\nSize: {deb.stat().st_size}\n"
                            f"SHA256: {run('sha256sum', deb)[:64]}\n\n")

    def preinstall(self, *packages):
        run("chroot", self.root, "dpkg", "-i", *(f"/tmp/{package}.deb" for package in packages))

    def active(self):
        patterns = ("etc/systemd/system/*/hf-*", "etc/rc?.d/S??hf-*", "etc/cron.d/hf-*", "run/hf-*.started")
        return {path for pattern in patterns for path in self.root.glob(pattern) if path.suffix != ".disabled"}

    def start(self, wanted="hf-old\nhf-new", user="0", prefix=()):
        write(self.root / "tmp/list", wanted + "\n")
        return subprocess.Popen([*prefix, "chroot", f"--userspec={user}", self.root,
                                 "/tmp/tools/install-packages", "/tmp/list"],
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, start_new_session=True,
                                env={"PATH": "/usr/sbin:/usr/bin"})

    def finish(self, process, status, installed):
        output = process.communicate(timeout=120)[0]
        self.assertEqual(process.returncode, status, output)
        self.assertEqual(self.active(), self.old)
        states = run("chroot", self.root, "dpkg-query", "-W", "-f", "${Package}=${db:Status-Status} ").split()
        self.assertEqual({state for state in states if not state.endswith("=config-files")},
                         {f"hf-{name}=installed" for name in ("old", *installed)})
        self.assertEqual(list(self.root.glob("etc/postgresql-common/createcluster.d/holdfast*")), [])
        return output

    def paused(self, **options):
        self.package("hf-new", "hf-dependency", PAUSE)
        process = self.start(**options)
        wait_until((self.root / "run/paused").exists, 120, "the package script")
        return process

    def test_new_services_and_their_dependencies_are_disabled(self):
        self.package("hf-new", "hf-dependency")
        self.finish(self.start(), 0, ["new", "dependency"])
        self.assertFalse((self.root / POLICY).exists())

    def test_existing_policy_is_overridden_and_restored(self):
        write(self.root / POLICY, "#!/bin/sh\nexit 0\n")
        self.package("hf-new")
        self.finish(self.start(), 0, ["new"])
        self.assertEqual((self.root / POLICY).read_text(), "#!/bin/sh\nexit 0\n")

    def test_failure(self):
        self.package("hf-new", "hf-dependency", "exit 1")
        self.finish(self.start(), 1, ["dependency"])
        self.assertFalse((self.root / POLICY).exists())

    def test_interruption(self):
        process = self.paused()
        os.killpg(process.pid, signal.SIGTERM)
        (self.root / "run/continue").touch()
        self.finish(process, 130, ["new", "dependency"])

    def test_next_run_cleans_up_after_a_kill(self):
        process = self.paused(prefix=["unshare", "--pid", "--kill-child"])
        process.kill()
        process.communicate()
        self.assertGreater(self.active(), self.old)
        run("chroot", self.root, "/" + POLICY, "hf-old", "start")
        self.finish(self.start("hf-old"), 0, ["dependency"])
        self.assertFalse((self.root / POLICY).exists())

    def test_root_is_needed_only_for_missing_packages(self):
        self.finish(self.start("hf-old", user="nobody"), 0, [])
        self.assertIn("hf-dependency", self.finish(self.start("hf-dependency", user="nobody"), 1, []))

    def test_other_distribution(self):
        (self.root / "etc/os-release").unlink()
        write(self.root / "etc/os-release", "ID=fedora\n")
        write(self.root / "usr/sbin/dpkg-query",
              '#!/bin/sh\n[ -n "$HOLDFAST_TEST_NAMESPACE" ] && exec /usr/bin/dpkg-query "$@"\n')
        present = "hf-shell # command: sh\nhf-libc # header: stdio.h"
        self.finish(self.start(present), 0, [])
        output = self.finish(self.start(present + "\nhf-dependency # library: hf-absent"), 1, [])
        self.assertIn("hf-absent", output)
        self.assertNotIn("hf-shell", output)

    def install(self, wanted, status, *versions):
        """Afterwards exactly these packages are installed, beside hf-old."""
        process = self.start(wanted)
        output = process.communicate(timeout=120)[0]
        self.assertEqual(process.returncode, status, output)
        found = run("chroot", self.root, "dpkg-query", "-W", "-f", "${Package}_${Version} ").split()
        self.assertEqual(set(found), {"hf-old_1", *versions}, output)
        self.assertFalse((self.root / POLICY).exists())
        return output

    def postgresql(self, old_in_mirror):
        """The dependencies are Debian 12's. Version 1 of the server is installed, and the mirror has version 2."""
        for version in (1, 2):
            for name, source, depends in (
                    ("postgresql-common", "", ""),
                    ("postgresql-server-dev-all", "postgresql-common",
                     f"postgresql-common (= {version}), postgresql-server-dev-15"),
                    ("libpq5", "postgresql-15", ""),
                    ("libpq-dev", "postgresql-15", f"libpq5 (= {version})"),
                    ("postgresql-15", "", "postgresql-common, libpq5"),
                    ("postgresql-server-dev-15", "postgresql-15", "postgresql-common, libpq-dev")):
                self.build(name, version, version == 2 or old_in_mirror, Source=source, Depends=depends)
        server = ("postgresql-common_1", "postgresql-15_1")
        self.preinstall(*server, "libpq5_1")
        return server

    def test_headers_match_the_installed_server(self):
        server = self.postgresql(old_in_mirror=True)
        self.install("postgresql-server-dev-all", 0, *server, "libpq5_1", "libpq-dev_1", "postgresql-server-dev-15_1")

    def test_newer_headers_if_the_mirror_lacks_the_installed_version(self):
        server = self.postgresql(old_in_mirror=False)
        self.install("postgresql-server-dev-all", 0, *server, "libpq5_2", "libpq-dev_2", "postgresql-server-dev-15_2")

    def test_required_upgrade_of_a_server_needs_consent(self):
        servers = ("postgresql", "postgresql-17", "postgresql-17-postgis-3", "postgresql-plpython3-17",
                   "timescaledb-2-postgresql-17", "percona-postgresql-17", "mariadb-server", "mariadb-server-core",
                   "mariadb-plugin-rocksdb", "galera-4", "mysql-server-core-8.0", "mysql-community-server",
                   "percona-server-server", "percona-xtradb-cluster-server", "mssql-server", "mssql-server-fts")
        names = (*servers, "libpq5", "postgresql-client-17", "mariadb-client")
        for name in names:
            for version in (1, 2):
                self.build(name, version)
        self.preinstall(*(f"{name}_1" for name in names))
        self.build("hf-new", 1, Depends=", ".join(f"{name} (>= 2)" for name in names))
        output = self.install("hf-new", 1, *(f"{name}_1" for name in names))
        self.assertIn("  postgresql-17 1 would be replaced with 2\n", output)
        consent = output.splitlines()[-1].split()
        self.assertCountEqual(consent, ["apt-get", "install", *(f"{name}=2" for name in servers)])
        run("chroot", self.root, *consent, "--yes")
        self.install("hf-new", 0, "hf-new_1", *(f"{name}_2" for name in names))

    def test_server_is_not_replaced_with_another(self):
        self.build("mysql-community-server", 1)
        self.preinstall("mysql-community-server_1")
        self.build("mariadb-server-core", 1, Conflicts="mysql-community-server")
        output = self.install("mariadb-server-core", 1, "mysql-community-server_1")
        self.assertIn("  mysql-community-server 1 would be removed\n", output)
        self.assertIn("  apt-get install mysql-community-server-\n", output)

    def test_preferences_of_the_administrator_apply_but_do_not_downgrade_a_server(self):
        for version in (1, 2):
            self.build("mariadb-server", version)
            self.build("hf-new", version)
        self.preinstall("mariadb-server_2")
        write(self.root / "etc/apt/preferences", "Package: hf-new mariadb-server\nPin: version 1\nPin-Priority: 1001\n")
        self.install("hf-new", 0, "hf-new_1", "mariadb-server_2")
        self.build("hf-plugin", 1, Depends="mariadb-server (= 1)")
        output = self.install("hf-plugin", 1, "hf-new_1", "mariadb-server_2")
        self.assertIn("  mariadb-server 2 would be replaced with 1\n", output)


if __name__ == "__main__":
    if "HOLDFAST_TEST_NAMESPACE" in os.environ:
        os.umask(0o022)
        unittest.main()
    debian = "ID=debian" in Path("/etc/os-release").read_text().split()
    if reason := host.why_no_namespaces() if debian else "this system is not Debian":
        print(f"skipped: {reason}")
        sys.exit(77)
    os.environ["HOLDFAST_TEST_NAMESPACE"] = "1"
    os.execvp("unshare", ["unshare", "--mount", "--net", "--pid", "--mount-proc", "--kill-child",
                          sys.executable, *sys.argv])
