"""test_patch.py BUILD: the update step of `holdfast patch` with real dnf and zypper and a local repository."""

import itertools
import json
import sys
import unittest
from pathlib import Path

from sandbox import enter, sh, write

STATE = Path("/var/lib/holdfast/patch")
UPDATING = 4                                # enum hf_patch_step
SUCCEEDED, NEEDS_REBOOT, FAILED = 1, 2, 3   # enum hf_patch_outcome
RUNS = itertools.count(1)


def publish(name, version, extra=""):
    write("/run/toy.spec", f"Name: {name}\nVersion: {version}\nRelease: 1\nSummary: test\nLicense: MIT\n"
                           f"BuildArch: noarch\n{extra}\n%description\ntest\n%files\n")
    sh("rpmbuild -bb --define '_rpmdir /run/repository' /run/toy.spec && createrepo_c /run/repository")
    return f"/run/repository/noarch/{name}-{version}-1.noarch.rpm"


class Patch(unittest.TestCase):
    def update(self, outcome, *changes):
        write(STATE / "order", json.dumps({"run": next(RUNS), "order": 1, "step": UPDATING, "node": "db1"}))
        sh(f"{PREFIX}/bin/holdfast patch work")
        note, packages = (json.loads((STATE / name).read_text()) for name in ("note", "packages"))
        self.assertEqual((note["outcome"], packages["changes"]), (outcome, list(changes)),
                         Path("/var/log/holdfast/patch.log").read_text()[-3000:])

    def pending(self):
        return json.loads(sh(PENDING))

    def exercise(self, release, directory, refresh, kernel):
        sh("rm -rf /run/repository /var/lib/rpm/* /run/reboot-needed")
        write("/etc/os-release", release)
        write("/run/home/.rpmmacros", "%_dbpath /var/lib/rpm\n")
        write("/etc/dnf/vars/releasever", "9\n")
        write(f"{directory}/local.repo", "[local]\nname=Local packages\nbaseurl=file:///run/repository\ngpgcheck=0\n")
        sh(f"rpm -i {publish('toy', 1)} {publish(kernel, 1)}")
        publish("toy", 2)
        sh(refresh)
        self.assertEqual(self.pending(), [["toy", "1-1", "2-1"]])
        self.update(SUCCEEDED, ["toy", "1-1", "2-1"])
        self.assertEqual(self.pending(), [])
        publish(kernel, 2)
        self.update(NEEDS_REBOOT, [kernel, "1-1", "2-1"])
        write(f"{directory}/gone.repo", "[gone]\nname=gone\nbaseurl=file:///run/gone\nskip_if_unavailable=True\n")
        self.update(FAILED)
        sh(f"rm {directory}/gone.repo")

    def test_dnf(self):
        self.exercise('ID="rocky"\nID_LIKE="rhel centos fedora"\n', "/etc/yum.repos.d", "dnf makecache", "kernel-core")

    def test_zypper(self):
        self.exercise('ID="sles"\nID_LIKE="suse"\n', "/etc/zypp/repos.d", "zypper -n refresh", "kernel-default")
        publish("toy", 3, "Provides: installhint(reboot-needed)")
        self.update(NEEDS_REBOOT, ["toy", "2-1", "3-1"])


if __name__ == "__main__":
    enter()
    BUILD = sys.argv.pop(1)
    PREFIX, PENDING = f"{BUILD}/stage/usr/local", f"{BUILD}/test/pending_updates"
    unittest.main()
