#!/usr/bin/python3
"""The soak test's rules for certificates and for what replicas verify. No lab is needed."""

import sys
import unittest
from dataclasses import replace

sys.dont_write_bytecode = True

from test_soak_judge import END, FAULT, Case, played, saying  # noqa: E402 (sets the path)
from holdfast_soak.connections import can_connect, of_conninfo, of_replica_status  # noqa: E402
from holdfast_soak.history import Link, Rejection, Spoiled  # noqa: E402

FILE = "/etc/company/server.crt"
WARNING = f"TLS of orders is incomplete on db2: certificate.file {FILE} has expired"
SPOILED, FIXED = FAULT - 30, 200


def with_bad_files(history, since=SPOILED + 3, until=FIXED + 3, text=WARNING, **more):
    spoiled = Spoiled(("db2",), (FILE,), SPOILED, fixed=FIXED, warning_due=[SPOILED, FIXED - 25], **more)
    return saying(replace(history, spoiled=spoiled), since, until, tls=(text,))


class Replication(Case):
    def test_one_weak_sample_fails_any_round(self):
        good = [Link(at, "db3", "db1", "verify-full") for at in range(FAULT, END)]
        for history in (played("none/db1"), played("power-cut/db1", 2, "db2"), with_bad_files(played("none/db1"))):
            self.accepts(replace(history, links=good))
            for mode in ("verify-ca", "require", "prefer", "disable"):
                links = [*good[:9], Link(FAULT + 8.5, "db3", "db1", mode), *good[9:]]
                self.rejects(replace(history, links=links), "unverified-replication")

    def test_postgresql_settings(self):
        for text, mode in (("host=10.0.0.1 sslmode=verify-full sslrootcert=/ca", "verify-full"),
                           ("host='10.0.0.1' sslmode='verify-ca'", "verify-ca"), ("host=10.0.0.1", "prefer"),
                           ("sslmode=verify-full host=10.0.0.1 sslmode=require", "require")):
            self.assertEqual(of_conninfo(text), ("10.0.0.1", mode))

    def test_mariadb_and_mysql_settings(self):
        good = {"Host": "10.0.0.1", "SSL_Allowed": "Yes", "SSL_CA_File": "/ca", "SSL_Verify_Server_Cert": "Yes"}
        for word in ("Master", "Source"):
            for change, mode in (({}, "verify-full"), ({"SSL_Allowed": "No"}, "disable"),
                                 ({"SSL_Allowed": "Ignored"}, "disable"), ({"SSL_CA_File": ""}, "prefer"),
                                 ({"SSL_Verify_Server_Cert": "No"}, "verify-ca")):
                row = {f"{word}_{name}": value for name, value in (good | change).items()}
                self.assertEqual(of_replica_status(row), ("10.0.0.1", mode))

    def test_only_a_replica_without_a_login_or_a_receiver_is_ignored(self):
        for user, receiver in (("Master_User", "Slave_IO_Running"), ("Source_User", "Replica_IO_Running")):
            self.assertFalse(can_connect({user: "", receiver: "No"}))
            self.assertTrue(can_connect({user: "holdfast_replication", receiver: "No"}))
            self.assertTrue(can_connect({user: "", receiver: "Connecting"}))


class Files(Case):
    def test_bad_files_excuse_no_rejection(self):
        for history in (played("none/db1"), with_bad_files(played("none/db1"))):
            self.rejects(replace(history, rejections=[Rejection(FAULT, "db2", "expired")]), "rejected-certificate")

    def test_only_the_node_without_a_valid_certificate_may_be_rejected(self):
        history = with_bad_files(played("none/db1"), lapsed=FAULT)
        self.accepts(replace(history, rejections=[Rejection(at, "db2", "") for at in (FAULT + 1, FIXED + 19)]))
        for at, server in ((FAULT - 1, "db2"), (FIXED + 21, "db2"), (FAULT + 1, "db1"), (FAULT + 1, "10.77.0.100")):
            self.rejects(replace(history, rejections=[Rejection(at, server, "")]), "rejected-certificate")

    def test_the_warning_names_the_node_and_the_file_while_it_is_bad(self):
        history = played("none/db1")
        self.accepts(with_bad_files(history, since=SPOILED + 19, until=FIXED + 19))
        self.rejects(with_bad_files(history, since=SPOILED + 21), "no-warning")
        self.rejects(with_bad_files(history, until=FAULT), "no-warning")
        self.rejects(with_bad_files(history, text=WARNING.replace("db2", "db3")), "no-warning")
        self.rejects(with_bad_files(history, text=WARNING.replace(FILE, "")), "no-warning")
        self.rejects(with_bad_files(history, until=FIXED + 22), "wrong-status")

    def test_bad_files_cause_no_outage_before_the_fault(self):
        self.accepts(with_bad_files(played("power-cut/db1", 2, "db2")))
        self.accepts(played("power-cut/db1", 2, "db2", at=FAULT - 10))
        self.rejects(with_bad_files(played("power-cut/db1", 2, "db2", at=FAULT - 10)), "own-outage")


if __name__ == "__main__":
    unittest.main()
