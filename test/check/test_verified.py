"""tools/verified rejects wrong and outdated results of the simulator, and records only finished runs."""

import subprocess
import tempfile
import unittest
from pathlib import Path

TOOL = Path(__file__).resolve().parents[2] / "tools/verified"
SHARED = "| shared | 1,000,000 | 0 | COMMIT | 2026-12-28 | `make swarm SEEDS=1000000 FIRST=1` |\n"
REPLICATED = ("| replicated | 1,000,000 | 0 | COMMIT | 2026-12-30 "
              "| `make swarm-copies STORAGE=replicated SEEDS=1000000 FIRST=7` |\n")
PAGE = ("Before.\n<!-- swarm results -->\n| Storage | Seeds | Violations | Commit | Date | Command |\n|-|-|-|-|-|-|\n"
        f"{SHARED}{REPLICATED}<!-- end of swarm results -->\nAfter.\n")
PORTIONS = ("copies: 600000 seeds, 0 violations\ncopies: 46656 orders, 0 violations\n"
            "copies: 400000 seeds, 0 violations\n")


class Verified(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.root = Path(directory.name)
        self.page = self.root / "docs/verification.md"
        self.core = self.root / "src/core/core.c"
        for path in (self.page, self.core, self.root / "src/core/README.md"):
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text("")
        self.git("init")
        self.git("add", ".")
        self.git("-c", "user.name=Test", "-c", "user.email=test@example.org", "commit", "-m", "Begin")
        self.publish(PAGE)

    def git(self, *arguments):
        return subprocess.run(["git", "-C", self.root, *arguments], check=True, capture_output=True, text=True).stdout

    def publish(self, text):
        self.page.write_text(text.replace("COMMIT", self.git("rev-parse", "--short=8", "HEAD").strip()))

    def run_tool(self, *arguments, output=""):
        return subprocess.run([TOOL, *arguments, self.page], input=output, capture_output=True, text=True, check=False)

    def assert_passes(self, command):
        done = self.run_tool(command)
        self.assertEqual((done.returncode, done.stdout), (0, "ok shared\nok replicated\n2 passed, 0 failed\n"))

    def assert_fails(self, command, storage, reason):
        done = self.run_tool(command)
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stdout, f"FAILED {storage}: .*{reason}")

    def test_a_clean_and_current_result_passes(self):
        self.assert_passes("check")
        self.assert_passes("current")

    def test_a_wrong_row_fails(self):
        for storage, row in (("shared", SHARED), ("replicated", REPLICATED)):
            for wrong, reason in (
                    (row.replace("| 0 |", "| 1 |"), "had violations"),
                    (row.replace("1,000,000", "999,999").replace("1000000", "999999"), "too few seeds"),
                    (row.replace("SEEDS=1000000", "SEEDS=1000"), "malformed"),
                    (row.replace("| 0 |", "| none |"), "malformed"),
                    (row.replace("COMMIT", "COMMIT and changes"), "malformed"),
                    (row.replace("2026-", ""), "malformed"),
                    ("", "one row for each"),
                    (row + row, "one row for each"),
                    (row + "| other | 5 | 3 |\n", "one row for each")):
                with self.subTest(row=wrong):
                    self.publish(PAGE.replace(row, wrong))
                    self.assert_fails("check", storage, reason)

    def test_a_page_without_exactly_one_table_fails(self):
        for wrong in ("", PAGE + PAGE, PAGE.replace("end of swarm", "end"), PAGE.replace("Violations", "Notes")):
            with self.subTest(page=wrong):
                self.publish(wrong)
                self.assert_fails("check", "shared", "exactly one table")

    def test_only_current_depends_on_changes_to_the_core(self):
        (self.root / "src/core/README.md").write_text("text\n" * 500)
        self.core.write_text("code\n" * 200)
        self.assert_passes("current")
        self.core.write_text("code\n" * 201)
        self.assert_passes("check")
        for storage in ("shared", "replicated"):
            self.assert_fails("current", storage, "out of date: 201 lines")

    def test_an_unknown_commit_is_not_current(self):
        self.publish(PAGE.replace("COMMIT", "0123456789"))
        self.assert_fails("current", "shared", "git diff failed")

    def test_a_finished_run_replaces_its_row(self):
        self.publish(PAGE.replace("| 0 |", "| 3 |"))
        self.assertEqual(self.run_tool("write", "replicated", "1000000", "5", output=PORTIONS).returncode, 0)
        self.assert_fails("check", "shared", "had violations")
        summary = "sim: 2000000 seeds, 0 violations, 900 seeds/s\n"
        self.assertEqual(self.run_tool("write", "shared", "2000000", "5", output=summary).returncode, 0)
        self.assert_passes("check")
        self.assertRegex(self.page.read_text(), r"(?s)^Before\.\n.*SEEDS=2000000 FIRST=5`.*After\.\n$")

    def test_violations_are_recorded(self):
        output = PORTIONS.replace("orders, 0", "orders, 2")
        self.assertEqual(self.run_tool("write", "replicated", "1000000", "5", output=output).returncode, 1)
        self.assert_fails("check", "replicated", "had violations: 2")

    def test_a_run_with_uncommitted_changes_does_not_count(self):
        self.core.write_text("code\n")
        self.run_tool("write", "replicated", "1000000", "5", output=PORTIONS)
        self.assert_fails("check", "replicated", "uncommitted changes")

    def test_an_unfinished_run_is_not_recorded(self):
        before = self.page.read_text()
        for missing in PORTIONS.splitlines(keepends=True):
            done = self.run_tool("write", "replicated", "1000000", "5", output=PORTIONS.replace(missing, ""))
            self.assertEqual((done.returncode, self.page.read_text()), (1, before))


if __name__ == "__main__":
    unittest.main()
