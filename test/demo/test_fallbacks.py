#!/usr/bin/python3
"""demo/run on hosts that cannot boot a lab kernel. Needs a staged build: HOLDFAST_BUILD and HOLDFAST_INSTALL."""

import json
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.dont_write_bytecode = True
REPOSITORY = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(REPOSITORY / "lab")]

from holdfast_lab import host, kernel, places  # noqa: E402


class Fallbacks(unittest.TestCase):
    def demo(self, mode, *prefix):
        """Runs the demo with a cache whose kernels exit instead of booting."""
        cache = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="test-", dir=places.cache())))
        for suite in kernel.SUITES.values():
            (cache / f"kernel-{suite}/modules/0").mkdir(parents=True)
            (cache / f"kernel-{suite}/linux").symlink_to("/bin/false")
        for compiled in (kernel.initramfs(), kernel.node_program()):
            (cache / compiled.name).symlink_to(compiled)
        env = {**os.environ, "HOLDFAST_LAB_CACHE": str(cache), "LAB": os.environ.get("LAB", "demo-fallback"), "KEEP": ""}
        done = subprocess.run([*prefix, REPOSITORY / "demo/run"], env=env, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        result = json.loads(done.stdout.splitlines()[-1])
        self.assertEqual((result["demo"], result["mode"]), ("ok", mode))
        self.assertEqual("SIMULATED" in done.stdout, mode == "simulated")
        return result, done.stdout

    def test_native_nodes_when_no_kernel_boots(self):
        result, _ = self.demo("native")
        self.assertGreater(result["acknowledged"], 0)
        self.assertEqual(result["present"], result["acknowledged"])

    def test_simulator_without_loop_devices(self):
        _, output = self.demo("simulated", "unshare", "--mount", "sh", "-ec", 'mount --bind /dev/null /dev/loop-control; "$0"')
        self.assertIn("loop devices", output)

    def test_simulator_in_a_container(self):
        result, output = self.demo("simulated", "setpriv", "--bounding-set=-sys_admin", "--inh-caps=-sys_admin")
        self.assertIn("namespaces", output)
        self.assertIn("assign msgbox db3", output)
        self.assertNotIn("outage_ms", result)


if __name__ == "__main__":
    if reason := host.why_no_native():
        print(f"skipped: {reason}")
        sys.exit(77)
    unittest.main()
