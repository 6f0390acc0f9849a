#!/usr/bin/python3
"""test_module.py BUILD: adds toy/ and one row of modules.def to a copy of the sources, and runs that holdfastd.

Meson configures the copy and supplies every command. To save time, unchanged objects come from BUILD.
"""

import json
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

HERE = Path(__file__).resolve().parent
SOURCE = HERE.parents[1]
BUILD = Path(sys.argv.pop(1)).resolve()
DAEMON = "src/daemon/holdfastd"
DEADLINE_S = 60

# The daemon sees neither the network nor any Corosync, systemd or Holdfast of this computer.
ISOLATED = ["unshare", "--mount", "--net", "sh", "-ec", """
for path in /run /dev/shm /etc/holdfast /etc/corosync /var/lib/holdfast; do
    [ ! -d $path ] || mount -n -t tmpfs none $path
done
exec "$@"
""", "sh"]


def run(directory, *argv):
    done = subprocess.run(argv, cwd=directory, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout[-4000:] + done.stderr[-4000:]
    return done.stdout


def add_toy(source):
    shutil.copytree(SOURCE / "src", source / "src")
    for entry in SOURCE.iterdir():
        if not entry.name.startswith(("src", "build", ".")):
            (source / entry.name).symlink_to(entry)
    shutil.copytree(HERE / "toy", source / "src/daemon/modules/toy")
    with (source / "src/daemon/modules.def").open("a") as table:
        table.write("HF_MODULE(toy)\n")


def build_daemon(source):
    build = source / "build"
    options = json.loads((BUILD / "meson-info/intro-buildoptions.json").read_text())
    run(source, "meson", "setup", build, "--buildtype=plain", "-Dtests=false", "-Dwerror=true",
        *(f"-D{o['name']}={o['value']}" for o in options if o["name"] in ("b_sanitize", "b_coverage", "b_lundef")))
    for command in run(build, "ninja", "-t", "commands", DAEMON).splitlines():
        if compiled := re.search(r" -o (\S+) -c (\S+)$", command):
            output, file = compiled.groups()
            (build / output).parent.mkdir(parents=True, exist_ok=True)
            if (BUILD / output).exists() and "modules.def" not in (build / file).read_text():
                (build / output).symlink_to(BUILD / output)
                continue
        run(build, "sh", "-c", command)
    return build / DAEMON


def status(path):
    with socket.socket(socket.AF_UNIX) as control, control.makefile() as replies:
        control.settimeout(DEADLINE_S)
        control.connect(str(path))
        control.sendall(b'{"verb":"status"}\n')
        return next(reply for reply in map(json.loads, replies) if "ok" in reply)["data"]


class Toy(unittest.TestCase):
    def test_one_directory_and_one_row_add_a_module(self):
        temporary = tempfile.TemporaryDirectory()
        self.addCleanup(temporary.cleanup)
        root = Path(temporary.name)
        add_toy(root / "source")
        program = build_daemon(root / "source")

        (root / "state").mkdir()
        (root / "node").write_text("id: 1\nname: db1\ncluster: toys\n")
        log = root / "log"
        with log.open("w") as output:
            daemon = subprocess.Popen([*ISOLATED, program, "--state", root / "state", "--node", root / "node",
                                       "--socket", root / "control", "--watchdog", ""], stderr=output)
        self.addCleanup(daemon.wait)
        self.addCleanup(daemon.kill)
        deadline = time.monotonic() + DEADLINE_S
        while "toy: saved" not in log.read_text():
            self.assertTrue(daemon.poll() is None and time.monotonic() < deadline, log.read_text())
            time.sleep(0.02)

        self.assertEqual((root / "state/toy").read_text(), "toys")
        self.assertGreater(status(root / "control")["toy_ticks"], 0)
        daemon.terminate()
        self.assertEqual(daemon.wait(DEADLINE_S), 0, log.read_text())
        self.assertEqual(re.findall("toy: (.*)", log.read_text()), ["open on db1", "saved 0", "close on db1"])


if __name__ == "__main__":
    if subprocess.run([*ISOLATED, "true"], check=False).returncode:
        print("skipped: cannot create mount and network namespaces")
        sys.exit(77)
    unittest.main()
