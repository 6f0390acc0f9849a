#!/usr/bin/python3
"""How a page of commands and outputs is read (support/transcript.py), and that the tutorial is one."""

import sys
import unittest
from pathlib import Path

sys.dont_write_bytecode = True
REPOSITORY = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(REPOSITORY / "lab")]

from support import production  # noqa: E402
from support.transcript import Command, fits, rewritten, steps  # noqa: E402

PAGE = """text
```console
db1# cat > a <<'END'
db1# is text here
END
db2# holdfast status
cluster prod   quorate (3 nodes, 3 of 3 votes)
...
```
<!-- lab: power off db1 -->
```
db3# not a block of commands
```
"""


class Pages(unittest.TestCase):
    def test_commands_and_hands_in_their_order(self):
        cat, status, hands = steps(PAGE)
        self.assertEqual((cat.node, cat.text, cat.output), ("db1", "cat > a <<'END'\ndb1# is text here\nEND", []))
        self.assertEqual((status.node, status.text, len(status.output)), ("db2", "holdfast status", 2))
        self.assertEqual(hands, "power off db1")

    def test_output_is_rewritten_in_its_place(self):
        status = steps(PAGE)[1]
        new = rewritten(PAGE, [(status, ["one", "two ", "three"])])
        self.assertEqual(new, PAGE.replace(status.output[0] + "\n...", "one\ntwo\nthree"))

    def test_what_changes_from_run_to_run_fits(self):
        for wanted, got in [("up           12 s   msgbox", "up      1 min 3 s  msgbox"),
                            ("clients waited 1.24 s", "clients waited 702 ms"),
                            ("14:03:07.912  db1 lost", "2026-01-02 09:00:00.001  db1 lost"),
                            ("hf1-aaa-bbb:5410-6e35", "hf1-ccc-ddd:5410-1234"),
                            ("last: 4 s ago  x", "last: just now  x"),
                            ("NEXT  db3  ...", "NEXT  db3  about 3.7 s")]:
            self.assertTrue(fits([wanted], [got]), (wanted, got))

    def test_what_is_wrong_does_not(self):
        for wanted, got in [(["msgbox online db1"], ["msgbox online db3"]), (["a", "b"], ["a"]),
                            (["11 changes made."], ["10 changes made."]), (["10.77.0.11"], ["10.77.0.12"]),
                            ([], ["a warning"]), (["a", "...", "c"], ["a", "b"])]:
            self.assertFalse(fits(wanted, got), (wanted, got))
        self.assertTrue(fits(["a", "...", "c"], ["a", "c"]))

    def test_the_guide_can_be_typed(self):
        guide = steps((REPOSITORY / "docs/tutorial/first-cluster.md").read_text(encoding="utf-8"))
        commands = [s for s in guide if isinstance(s, Command)]
        self.assertGreater(len(commands), 20)
        self.assertTrue(all(c.node in ("db1", "db2", "db3", "every") for c in commands))

    def test_the_replicated_tutorial_stays_short(self):
        text = production.PAGE.read_text(encoding="utf-8")
        short = production.short_version(text)
        self.assertEqual(15, production.count_commands(text))
        self.assertEqual(8, production.count_commands(short))
        self.assertEqual(text.count("\n"), short.count("\n"))
        for step in steps(short):
            self.assertNotRegex(getattr(step, "text", ""), "backup|alerts")


if __name__ == "__main__":
    unittest.main(verbosity=1)
