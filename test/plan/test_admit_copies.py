#!/usr/bin/python3
"""`offline` of a copy that copies.required needs, or that was promoted.

    test_admit_copies.py HOLDFAST
"""

import sys
import unittest
from pathlib import Path

import test_admit


class Required(test_admit.Case):
    def test_it_is_stopped_only_with_yes(self):
        status = test_admit.status_of()
        next(one for one in status["instances"] if one["name"] == "archive")["copy"] = {"needed": True}
        with self.daemon(status=status) as daemon:
            code, _, err = test_admit.holdfast(daemon.path, "offline", "archive")
            self.assertEqual((code, daemon.acted()), (10, []), err)
            self.assertIn("the primary would not wait for it", err)
            self.assertEqual(test_admit.holdfast(daemon.path, "offline", "archive", "--yes")[0], test_admit.OK)

    def offline_of_the_primary(self, source):
        status = test_admit.status_of()
        archive = next(one for one in status["instances"] if one["name"] == "archive")
        archive["copy"] = {"role": "primary", "source": source}
        with self.daemon(status=status) as daemon:
            code, _, err = test_admit.holdfast(daemon.path, "offline", "archive")
        return code, "is now the primary" in err

    def test_so_is_a_promoted_one(self):
        self.assertEqual(self.offline_of_the_primary("msgbox"), (10, True))

    def test_but_not_the_source_itself(self):
        self.assertEqual(self.offline_of_the_primary("archive"), (test_admit.OK, False))


if __name__ == "__main__":
    test_admit.HOLDFAST = str(Path(sys.argv.pop(1)).resolve())
    unittest.main()
