"""Saved cases of the simulator: a printed case repeats its run, and a wrong case is rejected.

Usage: test_sim_cases.py Cases|Planted PROGRAM...
"""

import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

PROGRAMS = {Path(path).name: path for path in sys.argv[2:]}
VALID = """# A comment.
case generator=replicated seed=1 runs=2
cluster nodes=3 members=3 required=1 preferred=2
event kind=power-off at-us=1000 lasts-us=2000000
end
"""


def run(program, *arguments):
    return subprocess.run([PROGRAMS[program], *map(str, arguments)], capture_output=True, text=True, check=False)


class WithCase(unittest.TestCase):
    def save(self, text):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        path = Path(directory.name) / "one.case"
        path.write_text(text)
        return path


class Cases(WithCase):
    def test_a_case_has_the_same_trace_as_its_seed(self):
        for program, *mode, first in (("sim", "--trace", 64), ("modules", 1), ("copies", 0),
                                      ("copies", "--standby", 0), ("copies", "--operations", 0),
                                      *(("copies", "--replicated", base) for base in (0, 10**12, 2 * 10**12, 10**14))):
            for seed in range(first, first + 5 * 263, 263):
                with self.subTest(program=program, mode=mode, seed=seed):
                    case = run(program, *(mode if program == "copies" else []), "--seed", seed, "--case").stdout
                    drawn = run(program, *mode, "--seed", seed).stdout
                    replayed = run("cases", "--trace", self.save(case)).stdout.splitlines()[:-1]
                    self.assertGreater(len(replayed), 20)
                    self.assertTrue("\n".join(replayed) in drawn, case)

    def test_a_valid_case_passes(self):
        done = run("cases", self.save(VALID))
        self.assertEqual((done.returncode, done.stdout), (0, "ok one\n1 passed, 0 failed\n"))

    def test_a_wrong_case_is_rejected(self):
        story = 'case generator=story runs=1\nstory set=replicated name="no such story"\n'
        for old, new, message in (
                ("replicated", "other", "line 2: unknown generator 'other'"),
                ("power-off", "flood", "line 4: unknown kind 'flood'"),
                ("power-off", "unhealthy variant=tired", "unknown variant 'tired'"),
                ("required", "needed", "line 3: unknown or repeated field 'needed'"),
                ("required=1", "required=1 required=2", "unknown or repeated field 'required'"),
                ("required=1", "required", "expected KEY=VALUE"),
                ("members=3", "members=4", "'members' must be a number from 0 to 3"),
                ("at-us=1000", "at-us=1s", "'at-us' must be a number"),
                ("at-us=1000", "at-us=-1", "'at-us' must be a number"),
                ("runs=2", "runs=0", "'runs' must be a number from 1"),
                ("preferred=2", "sites=ab", "one letter from a to g for each node"),
                ("event", "fault", "line 4: expected a line that begins with 'end'"),
                ("end\n", "", "expected a line that begins with 'end'"),
                ("end\n", "end\nevent kind=freeze\n", "line 6: unknown, misplaced or surplus line 'event'"),
                ("cluster", "planted fault=NO_SUCH violation=I2\ncluster", "unknown planted fault 'NO_SUCH'"),
                ("cluster", "planted fault=NO_FAILSAFE\ncluster", "needs the field 'violation'"),
                (VALID, story, "unknown or ambiguous story 'no such story'"),
                (VALID, "", "empty")):
            with self.subTest(new=new):
                done = run("cases", self.save(VALID.replace(old, new)))
                self.assertEqual(done.returncode, 1)
                self.assertRegex(done.stdout, "^FAILED one: .*\n0 passed, 1 failed\n$")
                self.assertIn(message, done.stdout)


class Planted(WithCase):
    def test_a_violation_prints_a_case_that_detects_the_fault(self):
        for fault in ("KEY_LOSS_IGNORED", "OPERATION_JOB_EARLY", "NO_FAILSAFE", "POOLERS_NOT_PAUSED"):
            with self.subTest(fault=fault):
                _, case, advice, *_ = ("\n" + run("planted", "case", fault).stdout).split("\n\n")
                self.assertIn("sim/cases/NAME.case", advice)
                self.assertIn("ok one\n", run("planted", "cases", self.save(case)).stdout)

    def test_a_case_that_misses_its_fault_fails(self):
        case = VALID.replace("cluster", "planted fault=POOLERS_NOT_PAUSED violation=poolers\ncluster")
        done = run("planted", "cases", self.save(case))
        self.assertEqual(done.returncode, 1)
        self.assertIn("FAILED one: no run detects POOLERS_NOT_PAUSED", done.stdout)
        self.assertIn("FAILED RECOPY_IGNORES_OFFER: no world or saved case detects it", done.stdout)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:2])
