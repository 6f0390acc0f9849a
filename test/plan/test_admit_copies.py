#!/usr/bin/python3
"""`offline` of a copy that copies.required needs, or that was promoted; maintenance of a member.

    test_admit_copies.py HOLDFAST
"""

import sys
import tempfile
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


class Maintenance(unittest.TestCase):
    def exit_codes(self, more="", lagging=(), drained=(), nodes=test_admit.NODES, quarantined=()):
        """Returns the exit codes of draining the primary, of draining a replica, and of starting a patch run."""
        text = test_admit.cluster_yaml(left_out=test_admit.HOME) + (
            "  orders:\n    storage: replicated\n    engine: {type: postgresql, data: /srv/orders}\n"
            f"    owners: {{possible: [{', '.join(nodes)}]}}\n{more}\n")
        online = {"wanted": True, "phase": "online"}
        safe = [node for node in nodes[1:] if node not in lagging]
        members = [{"name": f"orders@{node}", "owner": node, "role": "primary" if node == "db1" else "replica",
                    "synchronized": node in safe, **online,
                    "copy": {"safe": node in safe, "safe_copies": len(safe), "wanted": len(nodes) - 1}}
                   for node in nodes]
        status = test_admit.status_of(drained=drained)
        for node in status["nodes"]:
            node["quarantined"] = node["name"] in quarantined
        status["cluster"].update(quorate=True, votes=3)
        status["instances"] = [{"name": "orders", "owner": "db1", "members": members, **online}]
        with tempfile.TemporaryDirectory() as folder, test_admit.Daemon(folder, text, status) as daemon:
            return [test_admit.holdfast(daemon.path, *command.split())[0]
                    for command in ("drain db1", "drain db2", "patch start --command true")]

    def test_three_synchronized_members_need_no_confirmation(self):
        self.assertEqual(self.exit_codes(), 3 * [test_admit.OK])

    def test_a_member_on_a_quarantined_node_still_counts(self):
        self.assertEqual(self.exit_codes(quarantined=["db3"])[1], test_admit.OK)

    def test_greater_risks_need_confirmation(self):
        for case in ({"lagging": ["db3"]}, {"nodes": ["db1", "db2"]}):
            self.assertEqual(self.exit_codes(**case), 3 * [test_admit.NOT_CONFIRMED], case)
        for case in ({"drained": ["db3"]}, {"more": "    copies: {required: 2}"}):
            self.assertEqual(self.exit_codes(**case), 2 * [test_admit.NOT_CONFIRMED] + [test_admit.REFUSED], case)

    def test_the_policy_still_applies(self):
        self.assertEqual(self.exit_codes(test_admit.SURVIVE), 3 * [test_admit.RULE])


if __name__ == "__main__":
    test_admit.HOLDFAST = str(Path(sys.argv.pop(1)).resolve())
    unittest.main()
