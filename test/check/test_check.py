#!/usr/bin/python3
"""What `make check` counts and ends: a runner that dies is a failure, never fewer tests, and nothing outlives it."""

import io
import os
import re
import runpy
import signal
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from contextlib import redirect_stdout
from pathlib import Path
from unittest import mock

sys.dont_write_bytecode = True
SOURCE = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(SOURCE / "tools"), str(SOURCE / "lab")]

from checking.areas import AREAS  # noqa: E402
from checking.catalog import engine_versions, scenarios  # noqa: E402
from checking.job import SLOTS, Job  # noqa: E402
from checking.output import results_of  # noqa: E402
from checking.schedule import execute, fits  # noqa: E402
from holdfast_lab.processors import Seat, choose  # noqa: E402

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


class InDirectory(unittest.TestCase):
    def setUp(self):
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def ran(self, script, **more):
        return execute(Job("j", ["sh", "-c", script], **more), self.directory / "log", "none", threading.Event())


class Results(InDirectory):
    def counts(self, script, counted=True, **more):
        results = [r.result for r in self.ran(script, counted=counted, **more)]
        return tuple(map(results.count, ("passed", "failed", "skipped")))

    def test_exit_status(self):
        self.assertEqual([self.counts(script, False) for script in ("true", "false", "exit 77", "kill -9 $$")],
                         [(1, 0, 0), (0, 1, 0), (0, 0, 1), (0, 1, 0)])

    def test_each_test_is_named(self):
        results = self.ran(f"{GOOD}; {BAD}; echo 3 passed, 3 failed", counted=True)
        self.assertEqual([(r.test, r.result) for r in results],
                         [(f"j:{name}", "passed") for name in ("first", "second", "third")]
                         + [(f"j:{name}", "failed") for name in ("fourth", "fifth", "sixth")])
        self.assertEqual(results[3].reason, "after 1.0 s: why")

    def test_no_failure_is_lost(self):
        self.assertEqual(self.counts(f"{GOOD}; echo 3 passed, 0 failed"), (3, 0, 0))
        for ending in ("kill -9 $$", "exit 0", "echo 3 passed, 1 failed", "echo 3 passed, 0 failed; exit 3"):
            self.assertEqual(self.counts(f"{GOOD}; {ending}"), (3, 1, 0), ending)
        self.assertEqual(self.counts("echo 0 passed, 0 failed"), (0, 1, 0))
        self.assertEqual(self.counts(f"{GOOD}; echo 3 passed, 0 failed", tests=["first", "other"]), (3, 1, 0))
        self.assertEqual(self.counts("echo '==1==ERROR: AddressSanitizer: in a child'", False), (0, 1, 0))

    def test_output_of_a_scenario_begins_no_test(self):
        job = Job("lab", [], counted=True, tests=["tutorial"])
        lines = ("tutorial ...", "Setting up holdfast (0.3.0) ...", "  passed in 1.0 s", "1 passed, 0 failed")
        found = results_of(job, 0, [(0, line) for line in lines], 1)
        self.assertEqual([(one.test, one.result) for one in found], [("lab:tutorial", "passed")])

    def test_times(self):
        lines = [(1, "a ..."), (3, "  passed"), (7, "b: ok"), (7, "2 passed, 0 failed")]
        self.assertEqual([r.seconds for r in results_of(Job("j", [], counted=True), 0, lines, 7)], [3, 4])

    def test_skips_have_reasons(self):
        (self.directory / "t.py").write_text("import unittest\nclass T(unittest.TestCase):\n"
                                             " def test_a(self):\n  'Text.'\n  self.skipTest('no disk')\n"
                                             " def test_b(self): pass\nunittest.main(verbosity=2)\n")
        for script, counted, name in (
                ("echo no disk; exit 77", False, "j"),
                (f"{sys.executable} {self.directory}/t.py", False, "j:test_a"),
                (r"printf '[ RUN      ] a\nno disk\n[  SKIPPED ] a\n[  SKIPPED ] a\n'", False, "j:a"),
                (r"printf 'a ...\n  skipped: no disk\n0 passed, 0 failed, 1 skipped'", True, "j:a")):
            skipped = [(r.test, r.reason) for r in self.ran(script, counted=counted) if r.result != "passed"]
            self.assertEqual(skipped, [(name, "no disk")])


class Ending(InDirectory):
    def test_timeout(self):
        result, = self.ran("sleep 600", timeout_s=0)
        self.assertEqual((result.result, result.reason), ("failed", "timed out after 0 s"))

    def test_children_end_with_their_job(self):
        self.ran("sleep 600 & echo $!")
        wait_until(lambda: not runs(int((self.directory / "log").read_text())), "the child has ended")

    def test_jobs_end_with_the_runner(self):
        for number in (signal.SIGINT, signal.SIGKILL):
            log = self.directory / f"{number}.log"
            code = ("from checking.schedule import *; signal.signal(signal.SIGINT, signal.default_int_handler); "
                    f"run_all([Job('{number}', ['sh', '-c', 'echo $$; exec sleep 600'])], Path('{log.parent}'), print)")
            with subprocess.Popen([sys.executable, "-B", "-c", code], cwd=SOURCE / "tools", stdout=subprocess.PIPE,
                                  stderr=subprocess.DEVNULL) as runner:
                try:
                    wait_until(lambda: log.exists() and log.read_text(), "the job runs")
                finally:
                    runner.send_signal(number)
                self.assertEqual(runner.stdout.read(), b"", "an interrupted job has no result")
            wait_until(lambda: not runs(int(log.read_text())), "the job has ended")


class Runs(InDirectory):
    def check(self, scripts, resume=False, source="one", ci="", needs="", slots=1, **more):
        """Returns the exit status, the last line, and the jobs that ran."""
        ran = self.directory / "ran"
        ran.write_text("")
        version = self.directory / "source"
        version.write_text(source)
        jobs = [Job(name, ["sh", "-c", f"echo {name} >>{ran}; {script}"], needs=needs, slots=slots)
                for name, script in scripts.items()]
        run = runpy.run_path(str(SOURCE / "tools/check"))["run"]
        with (mock.patch.dict(run.__globals__, source_version=version.read_text, why_not=lambda _: "no root"),
              mock.patch.dict(os.environ, CI=ci), redirect_stdout(io.StringIO()) as output):
            status = run(jobs, self.directory, resume, **more)
        self.full_pass = "Full pass" in output.getvalue()
        return status, output.getvalue().splitlines()[-1], sorted(ran.read_text().split())

    def test_resume(self):
        self.assertEqual(self.check({"a": "true", "b": "false"}), (1, "1 passed, 1 failed", ["a", "b"]))
        with (self.directory / "results.jsonl").open("a") as record:
            record.write('{"job": "c", "sou')
        good = dict.fromkeys("abc", "true")
        self.assertEqual(self.check(good, True), (1, "2 passed, 1 failed", ["c"]), "a failure is not retried")
        self.assertEqual(self.check(good), (0, "3 passed, 0 failed", ["a", "b", "c"]))
        self.assertEqual(self.check({"a": "true"}), (0, "1 passed, 0 failed", ["a"]))
        self.assertEqual(self.check(good, True), (0, "3 passed, 0 failed", []), "one area leaves the others recorded")

    def test_parts_pass_only_on_one_source(self):
        def part(source):
            status, _, ran = self.check(dict.fromkeys("abc", "true"), True, source, slots=SLOTS, everything=True,
                                        part_s=0)
            return status, *ran, self.full_pass
        self.assertEqual([part(source) for source in ("one", "one", "two", "two", "two", "two")],
                         [(3, "a", False), (3, "b", False), (3, "a", False), (3, "b", False), (0, "c", True),
                          (0, True)])

    def test_sources_change_during_a_run(self):
        self.assertEqual(self.check({"a": f"printf two >{self.directory}/source"}, everything=True)[0], 3)
        self.assertFalse(self.full_pass)
        self.assertEqual(self.check({"a": "true"}, True)[2], ["a"], "undoing the change does not revive the result")

    def test_no_full_pass_with_a_failure_a_skip_or_a_selection(self):
        for script, everything in (("false", True), ("exit 77", True), ("true", False)):
            self.check({"a": "true", "b": script}, everything=everything)
            self.assertFalse(self.full_pass, script)

    def test_only_expected_skips_pass_in_ci(self):
        skips = {"a": "exit 77", "unit/test_driver_watchdog:real": "exit 77"}
        self.assertEqual(self.check(skips)[:2], (0, "0 passed, 0 failed, 2 skipped"))
        self.assertEqual(self.check(skips, ci="true")[:2], (1, "0 passed, 1 failed, 1 skipped"))

    def test_host_without_a_feature(self):
        self.assertEqual(self.check({"a": "false"}, needs="host"), (0, "0 passed, 0 failed, 1 skipped", []))

    def test_capacity(self):
        plain, alone, host = Job("a", []), Job("b", [], slots=SLOTS), Job("c", [], needs="host")
        self.assertTrue(fits(alone, []) and fits(host, [plain]))
        self.assertFalse(fits(alone, [plain]) or fits(plain, [alone]) or fits(host, [host]))


class Scenarios(unittest.TestCase):
    full, gate = list(scenarios(True)), list(scenarios(False))

    def named(self, variable):
        texts = "".join(path.read_text(encoding="utf-8") for path in (SOURCE / "test/lab/scenarios").glob("*.py"))
        return set(re.findall(r'"(\w+)"', " ".join(re.findall(rf"^{variable} = \([^)]*\)", texts, re.M))))

    def test_full_run_has_each_once(self):
        every = subprocess.check_output(SCENARIOS, text=True).split()
        jobs = [*self.full, *engine_versions()]
        self.assertEqual(sorted(test for job in jobs for test in job.tests), sorted(set(every)))

    def test_gate_covers_each_area(self):
        self.assertEqual(len({job.name for job in self.gate}), len(self.gate))
        for area, (_, names) in AREAS.items():
            self.assertTrue(names or area == "systemd")      # its nodes need a download of Debian 13
            self.assertCountEqual([test for job in self.gate if job.matches(f"cluster/{area}") for test in job.tests],
                                  names.split())

    def test_declarations_take_effect(self):
        self.assertIn("planned_move", self.named("ON_KERNELS"))
        self.assertLess(self.named("ON_KERNELS"), {t for job in self.full if job.needs == "kernels" for t in job.tests})
        self.assertLessEqual(self.named("ALONE"), {t for job in self.full if job.slots == SLOTS for t in job.tests})


class Processors(unittest.TestCase):
    def test_of_two_busy_kernels_one_goes_where_time_is_left(self):
        seats = [Seat(1, 0, use=0.1), Seat(2, 0, use=0.45), Seat(3, 0, use=0.4), Seat(4, 1, use=0.2)]
        self.assertEqual(choose(seats, {0: 1.0, 1: 0.2, 2: 0.6}), (seats[1], 1))

    def test_nothing_moves_for_nothing(self):
        self.assertIsNone(choose([Seat(1, 0, use=0.95)], {0: 1.0, 1: 0.0}), "it has its processor for itself")
        self.assertIsNone(choose([Seat(1, 0, use=0.1)], {0: 0.5, 1: 0.0}), "nobody waits")
        self.assertIsNone(choose([Seat(1, 0, use=0.3)], {0: 1.0, 1: 0.9}), "it is no better there")
        self.assertIsNone(choose([Seat(1, 0, use=0.3)], {0: 1.0}), "there is no other")


if __name__ == "__main__":
    unittest.main()
