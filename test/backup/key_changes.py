"""PostgreSQL's history files never expire, so they outlive a key. test_authentication.py runs these tests."""

import json
import re
from pathlib import Path

from repository_case import HOME, KEY, new_key
from support.standalone import wait_until


class KeyChanges:
    def replace_key(self):
        with KEY.open("a") as file:
            file.write(key := new_key())
        self.job("look")
        self.back_up()
        KEY.write_text(key)

    def test_new_backup_does_not_need_a_former_key(self):
        self.back_up()
        self.promote()
        self.commit()
        self.replace_key()
        self.assertEqual(self.outcome(), (1, []))

    def turn_encryption_off(self, encoded):
        self.back_up()
        self.promote()
        self.commit()
        del self.db.shipping["encryption_key"]
        self.db.extra["encoded"] = encoded
        self.job("look")
        self.db.back_up()
        self.assertEqual(self.outcome(), (1, []))
        with self.other_cluster(cluster_id="2"):
            self.job("take-over")

    def test_new_backup_needs_no_key_after_encryption_is_turned_off(self):
        self.turn_encryption_off(encoded=True)

    def test_restore_does_not_need_the_key_of_an_abandoned_timeline(self):
        self.back_up()
        with self.other_cluster():
            self.job("look")
            wait_until(lambda: list(HOME.glob("log/00000002.history*")), "the history is archived")
        self.replace_key()
        done = self.db.restore("latest")
        self.assertEqual(done.returncode, 0, done)
        report, = json.loads(done.stdout)["instances"]
        self.assertEqual([path.name for path in Path(report["folder"]).glob("data/pg_wal/*.history")],
                         ["00000003.history"])

    def test_history_file_with_an_unknown_key_cannot_claim_a_promotion(self):
        self.back_up()
        self.commit()
        with self.other_cluster():
            self.job("look")
            self.commit()
            fork = (self.db.data / "pg_wal/00000002.history").read_text().split()[1].split("/")[1]
        history, = HOME.glob("log/00000002.history*")
        history.rename(history.with_name(re.sub(r"-n-\w{8}\.zst", f"-p1_{fork}-unknown0.zst", history.name)))
        self.refused("latest", "00000002.history", "that key is not in")
