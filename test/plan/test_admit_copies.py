#!/usr/bin/python3
"""`offline` of a copy that copies.required needs.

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
            self.assertIn("commits then go on without it", err)
            self.assertEqual(test_admit.holdfast(daemon.path, "offline", "archive", "--yes")[0], test_admit.OK)


if __name__ == "__main__":
    test_admit.HOLDFAST = str(Path(sys.argv.pop(1)).resolve())
    unittest.main()
