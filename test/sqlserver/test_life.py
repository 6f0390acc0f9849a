"""The double's life: what other tests rely on when they play it."""

import os
import resource
import signal
import socket
import sys
import unittest
from pathlib import Path

sys.dont_write_bytecode = True
import pytds  # noqa: E402
from by_hand import PASSWORD, READY, RECOVERED, SOON_S, Double  # noqa: E402

STATE = "SELECT state_desc FROM sys.databases WHERE name = 'hf'"
HELD_S = 0.2        # how long an answer that must not come is waited for


class Life(unittest.TestCase):
    def setUp(self):
        self.double = Double(self.addCleanup)

    def refused(self, statement, user="sa"):
        with self.assertRaises(pytds.Error) as raised:
            self.double.ask(statement, user)
        return raised.exception.msg_no

    def restart(self):
        self.double.kill()
        self.double.start()

    def test_two_processes_and_one_server_a_folder(self):
        double = self.double.start()
        self.assertNotEqual(double.second_process, double.process.pid)
        self.assertIn("already running", double.run().stderr)
        os.kill(double.second_process, signal.SIGKILL)
        self.assertEqual(double.process.wait(SOON_S), 1)

    def test_no_start_without_the_licence(self):
        del self.double.environment["ACCEPT_EULA"]
        done = self.double.run()
        self.assertEqual(done.returncode, 1)
        self.assertIn("EULA", done.stderr)

    def test_a_slip_in_the_play_is_refused(self):
        self.double.play(kernel=3)
        self.assertIn("The play has no kernel", self.double.run().stderr)

    def test_the_name_changes_with_a_restart(self):
        double = self.double.start()
        (old,), = double.ask("SELECT @@SERVERNAME")
        self.assertEqual(self.refused("EXEC sp_addserver 'orders', 'local'"), 15090)
        self.assertEqual(self.refused("EXEC sp_dropserver 'orders'"), 15015)
        double.ask(f"EXEC sp_dropserver N'{old}'; EXEC sp_addserver orders, local")
        self.assertEqual(double.ask("SELECT @@SERVERNAME, name FROM sys.servers WHERE server_id = 0"),
                         [(old, "orders")])
        self.restart()
        self.assertEqual(double.ask("SELECT @@SERVERNAME"), [("orders",)])

    def test_rights(self):
        double = self.double.start()
        mine = "SELECT HAS_PERMS_BY_NAME(NULL, NULL, 'VIEW SERVER STATE'), IS_SRVROLEMEMBER('setupadmin')"
        for statement, number in (("EXEC sp_server_diagnostics", 297), ("EXEC sp_dropserver 'x'", 15247),
                                  ("EXEC sp_addserver 'x', 'local'", 15247), ("CHECKPOINT", 3505), ("USE hf", 916)):
            self.assertEqual(self.refused(statement, "nobody"), number, statement)
        double.ask("SHUTDOWN", "nobody")
        self.assertEqual(double.ask(mine, "nobody"), [(0, 0)])
        double.ask("GRANT VIEW SERVER STATE TO nobody; ALTER SERVER ROLE setupadmin ADD MEMBER nobody")
        self.assertEqual(double.ask(mine, "nobody"), [(1, 1)])
        self.assertEqual(len(double.ask("EXEC sp_server_diagnostics", "nobody")), 5)

    def test_a_right_on_one_table(self):
        double = self.double.start()
        double.ask("USE hf; CREATE USER nobody; CREATE TABLE other (id int NOT NULL)")
        double.ask("USE hf; GRANT SELECT ON dbo.things TO nobody")
        self.assertEqual(double.ask("SELECT COUNT(*) FROM hf..things", "nobody"), [(0,)])
        self.assertEqual(self.refused("SELECT COUNT(*) FROM hf..other", "nobody"), 229)
        double.ask("USE hf; REVOKE SELECT ON things FROM nobody")
        self.assertEqual(self.refused("SELECT COUNT(*) FROM hf..things", "nobody"), 229)

    def test_what_is_unknown_is_an_error_and_nothing_of_its_batch_runs(self):
        double = self.double.start()
        for statement in ("DROP TABLE things", "SELECT COUNT(*) >= 0 FROM hf..things", "SELECT 1 LIMIT 1", "SET X ON",
                          "SELECT version()", "SELECT @unknown", "SELECT 'open", "SHOW TABLES"):
            self.assertIn(self.refused(f"INSERT hf..things (id) VALUES (1); {statement}"), (102, 105, 137, 195))
        self.assertEqual(self.refused("EXEC sp_server_diagnostics 4"), 15600)
        self.assertEqual(double.ask("SELECT COUNT(*) FROM hf..things"), [(0,)])

    def test_rows_outlive_a_kill_a_torn_write_and_a_checkpoint(self):
        double = self.double.start()
        double.ask("USE hf; INSERT things VALUES (1, N'a'); CHECKPOINT; INSERT things VALUES (2, N'b')")
        double.ask("BEGIN TRANSACTION; INSERT hf..things VALUES (9, N'never committed')")
        double.kill()
        with open(double.root / "data/hf_log.ldf", "ab") as log:
            log.write(b'0badc0de [9, "rows", "thi')
        double.start().ask("INSERT hf..things VALUES (3, N'c')")
        self.restart()
        self.assertEqual(double.ask("SELECT * FROM hf..things ORDER BY id"), [(1, "a"), (2, "b"), (3, "c")])

    def test_a_row_that_finds_no_room_is_refused(self):
        double = self.double.start()
        resource.prlimit(double.second_process, resource.RLIMIT_FSIZE, (20, resource.RLIM_INFINITY))
        self.assertEqual(self.refused("INSERT hf..things VALUES (1, N'no room')"), 9002)
        self.assertEqual(self.refused("CREATE DATABASE more"), 1105)
        resource.prlimit(double.second_process, resource.RLIMIT_FSIZE, 2 * (resource.RLIM_INFINITY,))
        double.ask("INSERT hf..things (id) VALUES (2)")
        self.restart()
        self.assertEqual(double.ask("SELECT id FROM hf..things"), [(2,)])

    def test_clients_are_let_in_while_a_database_recovers(self):
        self.double.play(recovery_s=0.2, recovery_stuck_at=60)
        double = self.double.start(until=r"Recovery of database 'hf' \(5\) is 60% complete")
        self.assertIn(READY, double.log())
        self.assertEqual((double.ask(STATE), self.refused("USE hf")), ([("RECOVERING",)], 922))
        double.play()
        double.wait_for(RECOVERED)
        self.assertEqual(double.ask(STATE), [("ONLINE",)])

    def test_script_upgrade(self):
        self.double.play(upgrade_s=3600, second=0.1)
        double = self.double.start(until="is upgrading script")
        with socket.create_connection(("127.0.0.1", double.port)) as once, self.assertRaises((pytds.Error, OSError)):
            double.connect(sock=once)
        self.assertIn("Error: 18401", double.log())
        double.play()
        double.wait_for(RECOVERED)
        self.assertEqual(double.ask("SELECT 1"), [(1,)])

    def test_the_statements_of_the_manual(self):
        page = (Path(__file__).parents[2] / "docs/how-to/sql-server.md").read_text()
        block = page.split("```sql\n")[1].split("```")[0]
        double = self.double.start()
        double.ask(block.replace("'...'", f"'{PASSWORD}'"))
        double.ask("CREATE DATABASE later")
        double.ask("USE later; CHECKPOINT; EXEC sp_server_diagnostics", "holdfast")
        with self.assertRaisesRegex(pytds.Error, "not able to access"):
            double.ask("USE hf", "holdfast")

    def test_files_where_they_are_wanted(self):
        double = self.double.start()
        data, log = double.root / "x.mdf", double.root / "x.ldf"
        files = f"ON PRIMARY (NAME = x, FILENAME = '{data}', SIZE = 8MB) LOG ON (NAME = 'l', FILENAME = N'{log}')"
        double.ask(f"CREATE DATABASE x {files}")
        self.assertEqual(double.ask("SELECT physical_name FROM sys.master_files WHERE database_id = DB_ID('x')"),
                         [(str(data),), (str(log),)])
        self.assertEqual(self.refused(f"CREATE DATABASE y {files}"), 5170)
        self.assertEqual(self.refused(f"CREATE DATABASE y ON (NAME = y, FILENAME = '{data}.d/y.mdf')"), 5133)

    def test_another_machine_key(self):
        self.double.play(encrypted=True)
        double = self.double.start()
        self.assertEqual(double.ask(STATE), [("ONLINE",)])
        (double.root / "secrets/machine-key").unlink()
        self.restart()
        self.assertIn("Service Master Key could not be decrypted", double.log())
        self.assertEqual(double.ask(STATE), [("RECOVERY_PENDING",)])

    def test_silence(self):
        double = self.double.start()
        for play, statement in (("silent", "SELECT 1"), ("queries_hang", "SELECT 1"),
                                ("diagnostics_silent", "EXEC sp_server_diagnostics")):
            with self.subTest(play):
                cursor = double.connect(timeout=HELD_S).cursor()
                double.play(**{play: True})
                self.assertRaises((pytds.TimeoutError, socket.timeout), cursor.execute, statement)
                double.play()
                self.assertTrue(double.ask(statement))

    def test_a_fault_that_a_restart_cures(self):
        double = self.double.start()
        double.play("data/play-now.json", system=3)
        self.assertEqual(double.ask("EXEC sp_server_diagnostics")[0][3], 3)
        self.restart()
        self.assertEqual(double.ask("EXEC sp_server_diagnostics")[0][3], 1)

    def test_a_long_stop_ends_with_a_checkpoint(self):
        self.double.play(stop_s=3600)
        double = self.double.start()
        cursor = double.connect().cursor()
        cursor.execute("INSERT hf..things (id) VALUES (1)")
        double.process.terminate()
        double.wait_for("SQL Server is terminating")
        self.assertRaisesRegex(pytds.Error, "SHUTDOWN is in progress", cursor.execute, "SELECT 1")
        self.assertIsNone(double.process.poll())
        double.play()
        self.assertEqual(double.process.wait(SOON_S), 0)
        self.assertNotIn("rolled forward", double.start().log())

    def test_shutdown_without_a_checkpoint(self):
        double = self.double.start()
        double.ask("INSERT hf..things (id) VALUES (1)")
        self.assertRaises((pytds.Error, OSError), double.ask, "SHUTDOWN WITH NOWAIT")
        self.assertEqual(double.process.wait(SOON_S), 0)
        self.assertIn("1 transactions rolled forward in database 'hf'", double.start().log())
        self.assertNotIn(PASSWORD, double.log())


if __name__ == "__main__":
    unittest.main()
