#!/usr/bin/python3
"""That the manual cannot say of the demo what it does not print: how `demo/run --check` compares."""

import re
import sys
import unittest
from pathlib import Path

sys.dont_write_bytecode = True
REPOSITORY = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(REPOSITORY / "lab")]

from support.transcript import first_difference, fits, printed, reprinted, steps_sorted  # noqa: E402

NAME = "demo output"
README = (REPOSITORY / "docs/tutorial/lab.md").read_text(encoding="utf-8")
PAGE = printed(README, NAME)
SHOWN = [line for line in PAGE if line != "..."]
STORY = ["[  0.0 s] Three nodes", "  db1 is up after 2.2 s", "", *SHOWN, "  main on db2 went on", "", "[ 9.1 s] end"]


def differs(got):
    return not fits(steps_sorted(PAGE), steps_sorted(got))


class Readme(unittest.TestCase):
    def test_it_shows_the_middle_of_the_story(self):
        self.assertEqual((PAGE[0], PAGE[-1], len(PAGE)), ("...", "...", len(SHOWN) + 2))
        self.assertTrue(any("Cutting the power to db1" in line for line in SHOWN))
        self.assertTrue(any(line.endswith("lost 0, duplicated 0") for line in SHOWN))
        self.assertFalse(differs(STORY))

    def test_every_line_counts(self):
        for line in filter(None, SHOWN):
            at = STORY.index(line)
            word = re.search(r"[a-z]{3,}", line)[0]
            self.assertTrue(differs([*STORY[:at], line.replace(word, "another", 1), *STORY[at + 1:]]), line)
            self.assertTrue(differs(STORY[:at] + STORY[at + 1:]), line)
            self.assertTrue(differs([*STORY[:at + 1], "  a warning", *STORY[at + 1:]]) or line == SHOWN[-1], line)

    def test_lost_rows_count(self):
        for text, worse in (("lost 0", "lost 1"), ("duplicated 0", "duplicated 2")):
            got = [line.replace(text, worse) for line in STORY]
            self.assertNotEqual(got, STORY)
            self.assertTrue(differs(got))

    def test_times_and_amounts_do_not(self):
        got = [re.sub(r"\b(acknowledged|present) \d+", r"\1 7", line) for line in STORY]
        got = [re.sub(r"\[ *[\d.]+ s\]", "[123.4 s]", re.sub(r"\d+ ms", "77 ms", line)) for line in got]
        self.assertFalse(set(got) & {line for line in SHOWN if re.search(r"\d (ms|s)\b", line)})
        self.assertFalse(differs(got))

    def test_steps_may_end_in_another_order(self):
        up, mounted = (next(at for at, line in enumerate(STORY) if f" ms  {word}" in line)
                       for word in ("address up", "mounted"))
        got = list(STORY)
        got[up], got[mounted] = got[mounted], got[up]
        self.assertFalse(fits(PAGE, got))
        self.assertFalse(differs(got))

    def test_the_first_difference_is_told(self):
        for line in filter(None, SHOWN):
            got = [other for other in STORY if other != line]
            self.assertEqual(first_difference(PAGE, got), line)

    def test_what_is_written_is_read_again(self):
        new = reprinted(README, NAME, ["one", "  two "])
        self.assertEqual(printed(new, NAME), ["one", "  two"])
        self.assertEqual(reprinted(new, NAME, PAGE), README)


if __name__ == "__main__":
    unittest.main(verbosity=1)
