#!/usr/bin/python3
"""What `make check` counts and ends: a runner that dies is a failure, never fewer tests, and nothing outlives it."""

import os
import re
import signal
import subprocess
import sys
import tempfile
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest import mock

sys.dont_write_bytecode = True
SOURCE = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(SOURCE / "tools"), str(SOURCE / "lab")]

from holdfast_lab.processors import Seat, choose  # noqa: E402
from runners import Run, Stopped, Tests  # noqa: E402

DEADLINE_S = 60
SCENARIOS = [sys.executable, SOURCE / "test/lab/run", "--list"]
GOOD = "echo 'first ...'; echo '  passed in 0.1 s'; echo 'ok   second (0.1 s)'; echo 'third: ok (7 s)  of 3'"
BAD = "echo 'fourth ...'; echo '  FAILED after 1.0 s: why'; echo 'FAIL fifth (0.1 s)'; echo 'sixth: FAILED (1 s)'"


def wait_until(look, what):
    end = time.monotonic() + DEADLINE_S
    while not look():
        if time.monotonic() > end:
            raise AssertionError(f"not within {DEADLINE_S} s: {what}")
        time.sleep(0.02)


def runs(pid):
    """Nobody may have waited for it yet."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] not in "ZX"
    except (FileNotFoundError, ProcessLookupError):
        return False


class Counted(unittest.TestCase):
    def ran(self, script, *known):
        kind = Run().kind("some")
        kind.known.update(known)
        kind.counted("sh", "-c", script)
        kind.close()
        return kind

    def counts(self, script, *known):
        kind = self.ran(script, *known)
        return kind.passed, kind.failed, kind.skipped

    def test_what_a_runner_closes_with(self):
        self.assertEqual(self.counts("echo 7 passed, 0 failed"), (7, 0, 0))
        self.assertEqual(self.counts("echo 7 passed, 2 failed, 1 skipped; exit 1"), (7, 2, 1))
        self.assertEqual(self.counts("echo 7 passed, 0 failed; exit 3"), (7, 1, 0))

    def test_one_that_ends_early(self):
        self.assertEqual(self.counts(f"{GOOD}; kill -9 $$"), (3, 1, 0))
        self.assertEqual(self.counts(f"{GOOD}; {BAD}; exit 0"), (3, 4, 0))
        self.assertEqual(self.counts("exit 0"), (0, 1, 0))
        self.assertEqual(self.counts("exec /nowhere"), (0, 1, 0))

    def test_names(self):
        kind = self.ran(f"{GOOD}; {BAD}; echo 3 passed, 3 failed")
        self.assertEqual(list(kind.took), ["first", "second", "third", "fourth", "fifth", "sixth"])
        self.assertEqual(kind.bad, ["fourth", "fifth", "sixth"])

    def test_why_a_test_failed_is_kept(self):
        """For who sees only the end of the output."""
        more = "echo '  FAILED after 1.0 s: it is:'; echo '| yes |'"
        kind = self.ran(f"echo 'zero ...'; {more}; {GOOD}; echo 'last ...'; {more}; echo 3 passed, 2 failed")
        self.assertEqual(kind.why, dict.fromkeys(("zero", "last"), "FAILED after 1.0 s: it is: | yes |"))

    def test_times(self):
        """As the runner says, else since the test before."""
        kind = Run().kind("some")
        with mock.patch("runners.time.monotonic", return_value=100.0) as now:
            tests = Tests(kind)
            now.return_value = 103.0
            for line in ("first ...", "  passed in 0.1 s", "ok   second (0.5 s)"):
                tests.look(line)
            now.return_value = 105.0
            for line in ("third: ok (7 s)  of 3", "fourth ...", "  FAILED after 1.0 s: why"):
                tests.look(line)
        self.assertEqual(kind.took, {"first": 3.0, "second": 0.5, "third": 7.0, "fourth": 0.0})

    def test_a_known_test_that_did_not_run(self):
        self.assertEqual(self.counts(f"{GOOD}; echo 3 passed, 0 failed", "first", "second"), (3, 0, 0))
        kind = self.ran(f"{GOOD}; echo 3 passed, 0 failed", "first", "other")
        self.assertEqual((kind.passed, kind.failed, kind.bad), (3, 1, ["other did not run"]))

    def test_programs_that_meson_runs(self):
        """Each by the name that it is known by, whatever suite it is in."""
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "meson.build").write_text("""project('some')
test('plain', find_program('true'))
test('of_no_suite', find_program('true'), suite: [])
test('of_the_host', find_program('false'), suite: 'host')
""")
            build = Path(folder, "build")
            subprocess.run(["meson", "setup", build, folder], check=True, stdout=subprocess.DEVNULL)
            kind = Run().kind("unit")
            kind.of_meson(build, "--no-suite", "host")
            self.assertEqual((kind.passed, kind.failed, kind.bad), (2, 0, []))
            kind.of_meson(build, "--suite", "host")
            kind.close()
            self.assertEqual((kind.passed, kind.failed, kind.bad), (2, 1, ["of_the_host"]))


class Ended(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.pids = Path(folder.name, "pids")
        self.script = f"sleep 600 & echo $$ $! >{self.pids}.new; mv {self.pids}.new {self.pids}; wait"

    def begun(self):
        wait_until(self.pids.exists, "it runs")
        return self.pids.read_text().split()

    def test_stop_ends_a_runner_and_its_children(self):
        run = Run()
        with ThreadPoolExecutor(1) as beside:
            result = beside.submit(run.kind("some").counted, "sh", "-c", self.script)
            try:
                pids = self.begun()
            finally:
                run.stop()
            self.assertIsInstance(result.exception(DEADLINE_S), Stopped)
        wait_until(lambda: not any(map(runs, pids)), "both have ended")
        self.assertRaises(Stopped, run.kind("some").counted, "true")

    def test_runners_end_when_this_program_is_killed(self):
        code = f"from runners import Run; Run().kind('some').counted('sh', '-c', {self.script!r})"
        program = subprocess.Popen([sys.executable, "-B", "-c", code], stdout=subprocess.DEVNULL,
                                   env={**os.environ, "PYTHONPATH": str(SOURCE / "tools")})
        try:
            runner, child = self.begun()
        finally:
            program.send_signal(signal.SIGKILL)
            program.wait()
        try:
            wait_until(lambda: not runs(runner), "the runner has ended")
        finally:
            os.kill(int(child), signal.SIGKILL)


class Scenarios(unittest.TestCase):
    def names(self, *options):
        done = subprocess.run([*SCENARIOS, *options], capture_output=True, text=True, check=True)
        return done.stdout.split()

    def test_each_runs_once(self):
        every = self.names()
        with tempfile.TemporaryDirectory() as folder:
            shared, alone = self.names("--share", folder), self.names("--alone")
            self.assertEqual(self.names("--share", folder, "--backwards"), shared[::-1])
        self.assertEqual(len(set(every)), len(every))
        self.assertEqual(sorted(shared + alone), sorted(every))

    def test_each_has_one_kind_of_nodes(self):
        kernels, native = self.names("--part", "kernels"), self.names("--part", "native")
        self.assertEqual(sorted(kernels + native), sorted(self.names()))
        self.assertIn("config_diff", native)
        self.assertIn("config_diff", self.names("--kernels", "--part", "kernels"))
        texts = "".join(path.read_text(encoding="utf-8") for path in (SOURCE / "test/lab/scenarios").glob("*.py"))
        named = set(re.findall(r'"(\w+)"', " ".join(re.findall(r"^ON_KERNELS = \([^)]*\)", texts, re.M))))
        self.assertIn("planned_move", named)
        self.assertEqual(named - set(kernels), set())

    def test_whoever_is_named_runs_alone(self):
        """What a file writes into ALONE counts: it is a scenario, and the line stands where it is read."""
        texts = [path.read_text(encoding="utf-8") for path in (SOURCE / "test/lab/scenarios").glob("*.py")]
        lines = [line for text in texts for line in text.splitlines() if line.startswith("ALONE = ")]
        named = [name for line in lines for name in re.findall(r'"(\w+)"', line)]
        self.assertEqual(sorted(self.names("--alone")), sorted(named))


class Processors(unittest.TestCase):
    def test_of_two_busy_kernels_one_goes_where_time_is_left(self):
        seats = [Seat(1, 0, use=0.1), Seat(2, 0, use=0.45), Seat(3, 0, use=0.4), Seat(4, 1, use=0.2)]
        self.assertEqual(choose(seats, {0: 1.0, 1: 0.2, 2: 0.6}), (seats[1], 1))

    def test_nothing_moves_for_nothing(self):
        self.assertIsNone(choose([Seat(1, 0, use=0.95)], {0: 1.0, 1: 0.0}), "it has its processor for itself")
        self.assertIsNone(choose([Seat(1, 0, use=0.1)], {0: 0.5, 1: 0.0}), "nobody waits")
        self.assertIsNone(choose([Seat(1, 0, use=0.3)], {0: 1.0, 1: 0.9}), "it is no better there")
        self.assertIsNone(choose([Seat(1, 0, use=0.3)], {0: 1.0}), "there is no other")


class Build(unittest.TestCase):
    def said(self, steps):
        """What `make build` says where so many are left; ninja and the packages are stood in for."""
        with tempfile.TemporaryDirectory() as folder:
            (Path(folder) / "build.ninja").touch()
            ninja = Path(folder) / "ninja"
            ninja.write_text(f"#!/bin/sh\ncase \"$*\" in *-n*) seq -f '[%g/{steps}] x' {steps};; esac\n")
            ninja.chmod(0o755)
            done = subprocess.run(["make", "-s", "-o", "deps", "build", f"BUILD={folder}"], cwd=SOURCE, text=True,
                                  env={**os.environ, "PATH": f"{folder}:{os.environ['PATH']}"},
                                  capture_output=True, timeout=DEADLINE_S, check=True)
            return done.stdout

    def test_a_long_build_is_announced(self):
        self.assertIn("building Holdfast: 700 steps, some minutes", self.said(700))
        self.assertEqual(self.said(3), "")


if __name__ == "__main__":
    unittest.main()
