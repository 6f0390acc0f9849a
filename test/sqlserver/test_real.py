"""test/sqlserver/real refuses where it must; against the double it goes all its way, and says what it was."""

import os
import runpy
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

REAL = Path(__file__).resolve().with_name("real")
# Whatever this machine has there is hidden. A server that is started all the same leaves a trace.
OWN_OPT = f'{Path(__file__).resolve().with_name("empty-directories")} /opt && eval "$0" && exec "$@"'
A_SERVER = "mkdir -p /opt/mssql/bin && echo 'touch $PWD/started' > /opt/mssql/bin/sqlservr && chmod +x /opt/mssql/bin/*"


class Real(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def refused(self, prepare, words, *arguments, **environment):
        done = subprocess.run(["unshare", "--mount", "sh", "-c", OWN_OPT, prepare, REAL, *arguments], cwd=self.folder,
                              env={**os.environ, "ACCEPT_EULA": "", **environment}, capture_output=True, text=True)
        self.assertEqual((done.returncode, done.stdout, list(self.folder.iterdir())), (2, "", []))
        self.assertIn(words, done.stderr)

    def test_refusals(self):
        self.refused("true", "there is no SQL Server on this machine", ACCEPT_EULA="Y")
        self.refused(A_SERVER, "the licence of SQL Server is yours to accept")
        self.refused(A_SERVER, "is on another one", ACCEPT_EULA="Y")
        self.refused("true", "run `make stage` first", "--double", HOLDFAST_INSTALL="/opt")
        self.refused("true", "the report cannot be written", "--double", "--report", "/opt/no/report")

    def test_against_the_double(self):
        """With the one scenario that test/lab/run does not have on native nodes."""
        done = subprocess.run([REAL, "--double", "--only", "node_lost"], cwd=self.folder, capture_output=True,
                              text=True)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        report = (self.folder / "sqlserver-report.txt").read_text()
        for words in ("THIS WAS THE PROTOCOL DOUBLE", "same    @@SERVERNAME after it: 'renamed'", "passed  node_lost",
                      ", 0 lost, 0 doubled", "not run killed", "Cannot be provoked",
                      "What ran was as assumed. 6 of 7 scenarios were not run: first_start, killed,",
                      "db_backupoperator: 'done without an error'", "wrong password: 'refused with error 18456'",
                      "can be cancelled: yes", "same: as Holdfast assumes"):
            self.assertIn(words, report)
        for words in ("This was SQL Server", "\nDIFFERS", "Only-in-the-lab", "All was", ": None", ": True", "send"):
            self.assertNotIn(words, report + done.stdout)

    def test_the_last_words(self):
        real = runpy.run_path(str(REAL))
        self.assertEqual(real["verdict"](True, real["SCENARIOS"], False), "All was as assumed.")
        self.assertRegex(real["verdict"](True, real["SCENARIOS"], True), "the double, not SQL Server")
        self.assertRegex(real["verdict"](False, ["hung"], False), "^Not all was as assumed. 6 of 7")


if __name__ == "__main__":
    if os.geteuid() != 0:
        sys.exit(77)
    unittest.main()
