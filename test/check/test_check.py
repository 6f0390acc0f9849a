#!/usr/bin/python3
"""What `make check` counts and ends: a runner that dies is a failure, never fewer tests, and nothing outlives it."""

import io
import math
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

from checking import expected, scenarios  # noqa: E402
from checking.areas import AREAS  # noqa: E402
from checking.catalog import engine_versions, fresh, jobs, linters  # noqa: E402
from checking.inputs import Checkout  # noqa: E402
from checking.job import CORES, SLOTS, Job  # noqa: E402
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

    def test_a_test_program_needs_its_summary(self):
        def result(text):
            return results_of(Job("j", ["build/test_a"]), 0, [(0, line) for line in text.split("\n")], 1)[0].result
        begun, ended = "[==========] Running 2 test(s).\n", "[==========] 2 test(s) run.\n"
        for text in (begun + ended, "..\nRan 2 tests in 0.1s\n\nOK", "Ran 0 tests in 0.1s\n\nOK (skipped=1)",
                     "3 passed, 0 failed"):
            self.assertEqual(result(text), "passed", text)
        for text in ("", "F....", begun, begun + ended + begun, begun + "[  FAILED  ] a\n" + ended,
                     (begun + ended).replace("2", "0"), "Ran 0 tests in 0.1s\n\nOK", "0 passed, 0 failed",
                     "Ran 2 tests in 0.1s\n\nFAILED (failures=1)", "3 passed, 1 failed"):
            self.assertEqual(result(text), "failed", text)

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
        for ending, failed in (("3 failed; exit 1", 3), ("4 failed; exit 1", 4), ("3 failed; kill -SEGV $$", 4)):
            self.assertEqual(self.counts(f"{BAD}; echo 0 passed, {ending}"), (0, failed, 0), ending)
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
    def setUp(self):
        super().setUp()
        self.tree = self.directory / "tree"
        subprocess.run(["git", "init", "-q", self.tree], check=True)
        self.listed = self.directory / "listed"
        self.listed.touch()
        self.program = runpy.run_path(str(SOURCE / "tools/check"))

    def call(self, function, *arguments, ci="", **more):
        with (mock.patch.dict(self.program["run"].__globals__, Checkout=lambda: Checkout(self.tree),
                              why_not=lambda _: "no root"),
              mock.patch.object(expected.read, "__defaults__", (self.listed,)),
              mock.patch.dict(os.environ, CI=ci), redirect_stdout(io.StringIO()) as output):
            status = self.program[function](*arguments, **more)
        self.output = output.getvalue()
        self.full_pass = "Full pass" in self.output
        return status, self.output.splitlines()[-1]

    def check(self, scripts, resume=False, source="one", needs="", slots=1, **more):
        """Returns the exit status, the last line, and the jobs that ran. Only a job's name and `source` are inputs."""
        ran = self.directory / "ran"
        ran.write_text("")
        (self.tree / "source").write_text(source)
        for name, script in scripts.items():
            (self.directory / Path(name).name).write_text(f"echo {name} >>{ran}; {script}")
        found = [Job(name, ["sh", str(self.directory / Path(name).name)], needs=needs, slots=slots,
                     reads=["source", name]) for name in scripts]
        return *self.call("run", found, self.directory, resume, **more), sorted(ran.read_text().split())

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
        self.assertEqual(self.check({"a": f"printf two >{self.tree}/source"}, everything=True)[0], 3)
        self.assertFalse(self.full_pass)
        self.assertEqual(self.check({"a": "true"}, True)[2], ["a"], "undoing the change does not revive the result")

    def test_only_its_own_inputs_invalidate_a_result(self):
        both = dict.fromkeys("ab", "true")
        self.check(both)
        (self.tree / "page.md").write_text("new")
        self.assertEqual(self.check(both, True, everything=True), (0, "2 passed, 0 failed", []))
        self.assertTrue(self.full_pass)
        (self.tree / "b").write_text("new")
        self.assertEqual(self.check(both, True)[2], ["b"])

    def test_a_later_job_changes_the_input_of_an_earlier_one(self):
        self.assertEqual(self.check({"a": "true", "b": f"echo >{self.tree}/a"}, slots=SLOTS, everything=True)[0], 3)

    def test_expected_failures(self):
        self.listed.write_text("\ufeff# comment\r\n\r\n  b |lost a row| A row is lost. \r\n")
        for script, outcome, words in (
                ("echo it lost a row; false", (0, "1 passed, 0 failed"), "Expected failures, not counted below: 1"),
                ("echo no lab; false", (1, "1 passed, 1 failed"), 'only a failure with "lost a row" is expected'),
                ("true", (1, "1 passed, 1 failed"), "passed unexpectedly")):
            self.assertEqual(self.check({"a": "true", "b": script}, everything=True)[:2], outcome)
            self.assertIn(words, self.output)
            self.assertFalse(self.full_pass)
        self.listed.write_text("")
        self.assertEqual(self.check({"a": "true", "b": "true"}, True), (0, "2 passed, 0 failed", []))

    def test_an_expected_failure_needs_a_test(self):
        self.listed.write_text("gone | why | A row is lost.")
        self.assertEqual(self.check({"a": "true"})[0], 0)
        self.assertEqual(self.check({"a": "true"}, everything=True)[:2], (1, "1 passed, 1 failed"))

    def test_malformed_list(self):
        for text in ("a | why", "a || A fault.", "a | why | A fault.\na | why | Another."):
            self.listed.write_text(text)
            self.assertRaisesRegex(SystemExit, r"listed:\d", self.check, {"a": "true"})

    def test_search_continues_with_new_seeds(self):
        seeds = []

        def draw(seed):
            seeds.append(seed)
            return [Job("a", ["true"]), Job("b", ["test", str(seed), "!=", "7"])]
        clock = mock.Mock(monotonic=lambda: 0 if len(set(seeds)) < 3 else math.inf)
        with mock.patch.dict(self.program["run"].__globals__, time=clock):
            self.assertEqual(self.call("search", draw, self.directory, 7, 1e18), (1, "5 passed, 1 failed"))
        self.assertRegex(self.output, r"FAILED .* b/7 ")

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
        native, kernels = Job("d", [], needs="native"), Job("e", [], needs="kernels")
        self.assertTrue(fits(kernels, [native] * (CORES - 1)))
        self.assertFalse(fits(kernels, [native] * CORES))


class Inputs(InDirectory):
    FILES = {"test/a/run.py": 'import sys\n"""See docs/other.md."""\nsys.path.append(ROOT / "lab")\n'
                              'from support import one\nopen(ROOT / "docs" / "read.md")\nrun(f"{ROOT}/demo/tool x")',
             "lab/support/one.py": 'from .two import x\nload("examples/*.yaml")', "lab/support/two.py": "",
             "lab/support/unused.py": "", "docs/read.md": "docs/other.md", "docs/other.md": "", "examples/a.yaml": "",
             "demo/tool": "#!/bin/sh\n# docs/other.md\ncat $here/data/", "demo/data/x": "", "src/main.c": ""}

    def setUp(self):
        super().setUp()
        subprocess.run(["git", "init", "-q", self.directory], check=True)
        for name, text in {**self.FILES, ".gitignore": "/build"}.items():
            self.write(name, text)
        self.job = Job("j", ["test/a/run.py"], cwd=self.directory, targets={self.directory / "build": ["--stage", "t"]})

    def write(self, name, text):
        (self.directory / name).parent.mkdir(parents=True, exist_ok=True)
        (self.directory / name).write_text(text)

    def changes_with(self, name):
        before = Checkout(self.directory).fingerprint(self.job)
        self.write(name, self.FILES.get(name, "") + "\n")
        return Checkout(self.directory).fingerprint(self.job) != before

    def test_files(self):
        self.assertEqual([name for name in self.FILES if not self.changes_with(name)],
                         ["lab/support/unused.py", "docs/other.md", "src/main.c"])
        self.assertTrue(self.changes_with("examples/new.yaml") and self.changes_with("test/a/expected.txt"))

    def test_settings(self):
        before = Checkout(self.directory).fingerprint(self.job)
        with mock.patch.dict(os.environ, HF_UPDATE="1"):
            self.assertNotEqual(Checkout(self.directory).fingerprint(self.job), before)

    def test_built_programs(self):
        self.assertTrue(self.changes_with("build/t") and self.changes_with("build/stage/usr/local/sbin/holdfastd"))
        self.assertFalse(self.changes_with("build/other"))

    def test_a_scenario_depends_on_no_page_or_other_scenario(self):
        job = next(job for job in scenarios.jobs(True) if "replicated_power_cut" in job.tests)
        used = Checkout().used_by(job)
        self.assertLess({"test/lab/scenarios/replicated.py", "lab/support/replicated.py", "test/lab/replicated.yaml",
                         "lab/holdfast_lab/native.py", "lab/node/main.c"}, used)
        self.assertFalse([name for name in used if name.endswith((".md", "/zones_mariadb.py"))])


class Catalog(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.enterClassContext(mock.patch("checking.catalog.unit", lambda full: []))     # It needs both builds.

    def test_the_verdict_is_fixed_and_the_search_is_not(self):
        self.assertEqual(jobs(True, []), jobs(True, []))
        self.assertEqual(fresh(1, []), fresh(1, []))
        for one, other in zip(fresh(1, []), fresh(2, []), strict=True):
            self.assertNotEqual(one.argv, other.argv)

    def test_linters_run_apart_and_before_a_release(self):
        for job in linters([]):
            self.assertNotIn(job, jobs(False, []))
            self.assertIn(job, jobs(True, []))

    def test_names_are_unique(self):
        for found in (jobs(False, []), jobs(True, []), fresh(1, [])):
            self.assertEqual(len({job.name for job in found}), len(found))

    def test_each_expected_failure_names_a_test(self):
        known = {name for job in jobs(True, []) for test in job.tests or [""]
                 for name in (job.name, test, f"{job.name}:{test}")}
        unnamed = tuple(f"{job.name}:" for job in jobs(True, []) if job.counted and not job.tests)
        self.assertEqual([one.test for one in expected.read()
                          if one.test not in known and not one.test.startswith((*unnamed, "unit/", "programs/"))], [])


class Scenarios(unittest.TestCase):
    full, gate = list(scenarios.jobs(True)), list(scenarios.jobs(False))

    def named(self, variable):
        texts = "".join(path.read_text(encoding="utf-8") for path in (SOURCE / "test/lab/scenarios").glob("*.py"))
        return set(re.findall(r'"(\w+)"', " ".join(re.findall(rf"^{variable} = \([^)]*\)", texts, re.M))))

    def test_full_run_has_each_once(self):
        every = subprocess.check_output(SCENARIOS, text=True).split()
        found = [*self.full, *engine_versions()]
        self.assertEqual(sorted(test for job in found for test in job.tests), sorted(set(every)))

    def test_gate_covers_each_area(self):
        self.assertEqual(len({job.name for job in self.gate}), len(self.gate))
        for area, (_, names) in AREAS.items():
            self.assertTrue(names or area == "systemd")      # its nodes need a download of Debian 13
            self.assertCountEqual([test for job in self.gate if job.matches(f"cluster/{area}") for test in job.tests],
                                  names.split())

    def test_declarations_take_effect(self):
        self.assertIn("change_survives_power_cut", self.named("ON_KERNELS"))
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
