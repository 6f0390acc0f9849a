#!/usr/bin/python3
"""The ageing run's verdict on series that leak, and on the nearest ones that do not. No lab is needed."""

import sys
import unittest
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "drill"))

from holdfast_soak import ageing  # noqa: E402


def findings(quantity, value_at, count=200):
    return list(ageing.findings([{f"db1: {quantity}": value_at(n)} for n in range(count)]))


class Verdict(unittest.TestCase):
    def test_one_descriptor_in_five_rounds_is_a_leak(self):
        self.assertEqual(findings("descriptors", lambda n: 100 + n // 5),
                         ["db1: descriptors does not level off: its minimum rose from 110 to 130"])

    def test_a_leak_shows_below_large_peaks(self):
        self.assertTrue(findings("holdfastd memory (KiB)", lambda n: 4000 + 8 * n + 30000 * (n % 3 == 0)))

    def test_peaks_and_a_cache_that_fills_are_no_leak(self):
        self.assertEqual(findings("holdfastd memory (KiB)", lambda n: 4000 + 80 * min(n, 45) + 30000 * (n > 180)), [])

    def test_a_log_may_grow_at_a_steady_rate(self):
        self.assertEqual(findings("daemon log (KiB)", lambda n: 20 * n), [])
        self.assertTrue(findings("daemon log (KiB)", lambda n: n * n))

    def test_event_logs_may_grow_only_to_their_limit(self):
        self.assertEqual(findings("event logs (KiB)", lambda n: min(200 * n, 32 * 1024)), [])
        self.assertTrue(findings("event logs (KiB)", lambda n: 200 * n))

    def test_a_short_run_has_no_verdict(self):
        self.assertEqual(findings("processes", lambda _: 9, 11), ["11 samples are too few for a verdict"])


if __name__ == "__main__":
    unittest.main()
