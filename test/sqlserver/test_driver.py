#!/usr/bin/python3
"""SQL Server's driver against the double: start, name, homes, settings, stop, probe. Needs root."""

import hashlib
import os
import signal
import socket
import subprocess
import unittest
from pathlib import Path

import driven
from driven import HOME, PASSWORD, Instance, run, until

STARTED = "Server process ID is"
made = None


def setUpModule():
    global made
    made = driven.install()


class Case(unittest.TestCase):
    def instance(self, named=True, **how):
        """named: it is to keep the name that it has."""
        one = Instance(made, **how)
        self.addCleanup(one.remove)
        if named:
            one.options["settings"] = self.name = f"servername = {socket.gethostname().split('.')[0][:15].upper()}\n"
        return one

    def started(self, one, **options):
        reply = one.do("engine-start", **options)
        self.assertEqual(reply.status, "OK", reply.text + one.said()[-2000:])
        return reply

    def serving(self):
        one = self.instance()
        self.assertEqual(self.started(one).text, "")
        return one

    def refused(self, one, status, text, **options):
        reply = one.do("engine-start", **options)
        self.assertEqual(reply.status, status, reply.text)
        self.assertIn(text, reply.text)
        self.assertEqual(one.pids(), [])


class Start(Case):
    def test_name_is_set_with_one_restart_and_never_again(self):
        one = self.instance(named=False)
        reply = self.started(one)
        self.assertIn(f"is now {one.name}; restarting once", reply.text)
        self.assertIn("holdfast: the server name was", one.said())
        self.assertEqual((one.sql("SELECT @@SERVERNAME"), one.said().count(STARTED)), (one.name, 2))
        self.assertEqual(len(one.pids()), 2)
        self.assertIn(reply.pid, one.pids())
        self.assertEqual({Path(f"/proc/{pid}").owner() for pid in one.pids()}, {driven.USER})

        one.sql(f"EXEC sp_dropserver '{one.name}'")     # and the power is cut
        odd = "o'brien]; --"
        self.assertIn("was not set", self.started(one, settings=f"servername = {odd}").text)
        self.assertEqual(one.sql("SELECT @@SERVERNAME"), odd)
        self.assertEqual(self.started(one, settings=f"servername = {odd.upper()}").text, "")
        self.assertEqual(one.said().count(STARTED), 5)

    def test_without_the_right_to_name_it_serves_and_warns(self):
        one = self.instance(named=False)
        one.log_in_as(f"weak\n{PASSWORD}\n")
        self.assertIn("cannot rename the server", self.started(one).text)
        self.assertEqual(one.said().count(STARTED), 1)
        one.probe().says("AILING", f"instead of {one.name}")
        had = one.sql("SELECT @@SERVERNAME")
        one.sql("GRANT ALTER ANY LINKED SERVER TO weak")        # enough to drop a name, and not to add one
        self.assertIn("cannot rename the server", self.started(one).text)
        self.assertEqual(one.sql("SELECT name FROM sys.servers"), had)

    def test_recovery_and_upgrade_outlast_the_deadline(self):
        one = self.instance()
        one.play(recovery_s=1, upgrade_s=1)
        self.started(one, deadline=2000)
        self.assertIn("script upgrade mode", one.said())
        self.assertEqual(one.sql("SELECT COUNT(*) FROM sys.databases WHERE state_desc <> 'ONLINE'"), "0")

    def test_databases_in_recovery_are_waited_for_until_it_stands_still(self):
        one = self.instance()
        one.play(recovery_s=1, recovery_stuck_at=40)
        self.refused(one, "ENGINE_STUCK", "is 40% complete", deadline=1500)

    def test_logins_that_it_turns_away_are_no_progress(self):
        one = self.instance()
        one.play(recovery_s=1, recovery_stuck_at=40, upgrade_s=1)
        self.refused(one, "ENGINE_STUCK", "is 40% complete", deadline=1500)
        self.assertIn("script upgrade mode", one.said())

    def test_no_new_server_is_made(self):
        one = self.instance()
        key = HOME / "secrets/machine-key"
        key.rename(f"{key}.away")
        try:
            self.refused(one, "NO_ENGINE", "machine-key: No such file")
        finally:
            os.rename(f"{key}.away", key)
        (one.data / "master.mdf").write_bytes(b"")
        self.refused(one, "NO_ENGINE", "is not a SQL Server data directory")
        self.refused(one, "NO_ENGINE", "master.mdf: No such file", data=one.mount)
        run("umount", one.mount)
        self.refused(one, "FAILED", "no disk is mounted")
        self.assertEqual(one.said(), "")

    def test_another_version_does_not_touch_the_data(self):
        one = self.instance()
        self.refused(one, "NO_ENGINE", "no mssql-server package was found", version=16)
        Path("/srv/query").write_text("#!/bin/sh\nprintf 16.0.4165.4-7\n")
        os.chmod("/srv/query", 0o755)
        run("mount", "--bind", "/srv/query", "/usr/bin/dpkg-query")
        self.addCleanup(run, "umount", "/usr/bin/dpkg-query")
        self.refused(one, "NO_ENGINE", "SQL Server 16 is installed on this node, and engine.version requires 15",
                     version=15)
        self.assertEqual(one.said(), "")
        self.started(one, version=16)

        def install(major):
            one.do("engine-stop")
            Path("/srv/query").write_text(f"#!/bin/sh\nprintf {major}.0.1-1\n")
        install(17)
        self.refused(one, "NO_ENGINE", "would irreversibly upgrade the data from version 16")
        self.started(one, version=17)
        install(16)
        self.refused(one, "NO_ENGINE", "last used by version 17")
        self.refused(one, "NO_ENGINE", "remove holdfast-version", version=16)
        (one.data / "holdfast-version").unlink()
        self.started(one)

    def test_without_a_package_the_server_tells_its_version(self):
        one = self.serving()
        self.assertEqual((one.data / "holdfast-version").read_text(), "16\n")
        one.do("engine-stop")
        self.started(one)
        one.do("engine-stop")
        query = Path("/srv/told")
        query.write_text("#!/bin/sh\nprintf 17.0.1-1\n")
        query.chmod(0o755)
        run("mount", "--bind", query, "/usr/bin/dpkg-query")
        self.addCleanup(run, "umount", "/usr/bin/dpkg-query")
        self.refused(one, "NO_ENGINE",
                     "would irreversibly upgrade the data from version 16. Use a node with version 16")
        query.write_text("#!/bin/sh\nprintf 16.0.1-1\n")
        self.started(one)
        one.do("engine-stop")
        query.write_text("#!/bin/sh\nexit 1\n")
        self.refused(one, "NO_ENGINE", "no mssql-server package was found")

    def test_only_a_key_that_decrypts_is_recorded_as_fitting(self):
        one, key = self.instance(), HOME / "secrets/machine-key"
        right, record = key.read_bytes(), one.data / "holdfast-key"
        fits, fails = (hashlib.sha256(text).hexdigest()[:16] for text in (right, b"wrong"))
        self.addCleanup(key.write_bytes, right)
        for text, wanted in ((b"wrong", f"fits= fails={fails}\n"), (right, f"fits={fits} fails=\n"),
                             (b"wrong", f"fits={fits} fails={fails}\n")):
            key.write_bytes(text)
            self.started(one)
            self.assertEqual(record.read_text(), wanted)

    def test_the_probe_records_what_the_start_could_not(self):
        one, key = self.instance(), HOME / "secrets/machine-key"
        right = key.read_bytes()
        (one.data / "holdfast-key.new").mkdir()
        self.started(one)
        self.assertIn("cannot record the server's version", one.said())
        (one.data / "holdfast-key.new").rmdir()
        self.addCleanup(key.write_bytes, right)
        key.write_bytes(b"changed under it")
        one.probe().says("AILING", f"restore the correct key (sha256sum: {hashlib.sha256(right).hexdigest()[:16]}")

    def test_its_last_words_are_told(self):
        one = self.instance()
        (one.data / "master.mdf").write_text("no database\n")
        self.refused(one, "ENGINE_EXIT", "occurred while opening file")

    def test_another_server_at_its_port_is_not_taken_for_it(self):
        other, one = self.serving(), self.instance(named=False)
        self.refused(one, "ENGINE_EXIT", "is already in use on this node", port=other.port)
        self.assertNotEqual(other.sql("SELECT name FROM sys.servers"), one.name)


class Readiness(Case):
    def test_the_start_waits_for_databases_that_only_appear_online(self):
        one = self.instance()
        one.play(databases_s=1000)
        start = one.begin("engine-start")
        probe = one.probe(level=5, check="rows,hf,0,SELECT COUNT(*) FROM t")
        probe.says("AILING", "904")
        start.says("RECOVERS")
        self.assertIsNone(start.process.poll())
        one.play()
        start.says("OK")
        self.assertEqual(one.sql("USE hf; SELECT COUNT(*) FROM t"), "0")
        self.assertEqual({reply.status for reply in probe.seen if "904" in reply.text}, {"AILING"})

    def test_an_early_login_failure_does_not_skip_the_rename(self):
        one = self.instance(named=False)
        one.play(databases_s=1000, logins_s=1)
        start = one.begin("engine-start")
        until("a login is refused", lambda: "18456" in one.said())
        one.play(logins_s=1)
        start.says("OK", one.name)
        self.assertEqual(one.sql("SELECT @@SERVERNAME"), one.name)

    def test_a_crash_is_reported_during_its_dump(self):
        one = self.instance()
        one.play(dump_s=1000)
        first = self.started(one).pid
        probe = one.probe(interval=1000 * driven.DEADLINE_S * 2)
        os.kill(next(pid for pid in one.pids() if pid != first), signal.SIGABRT)
        probe.says("ENGINE_EXIT")
        self.assertIn(first, one.pids())
        self.started(one)
        for pid in one.pids():
            os.kill(pid, signal.SIGSTOP)
        probe = one.probe()
        probe.says("NO_ANSWER")
        self.assertNotIn("ENGINE_EXIT", [reply.status for reply in probe.seen])


class Network(Case):
    def configure_node(self, text):
        conf = HOME / "mssql.conf"
        self.addCleanup(conf.write_text, conf.read_text())
        conf.write_text(conf.read_text() + text)

    def test_agent_can_connect_unless_the_port_is_shared(self):
        one = self.instance()
        self.configure_node("[sqlagent]\nenabled = True\n")
        for options in ({}, {"port-shared": True}):
            self.started(one, **options)
            self.assertEqual("SQLAgent" in one.sql("SELECT program_name FROM sys.dm_exec_sessions"), not options)
            done = subprocess.run(one.argv("engine-recheck", options), capture_output=True, text=True, check=False)
            self.assertEqual("engine.port" in done.stdout, bool(options), done.stdout)

    def test_unreachable_configurations_are_refused(self):
        one = self.instance()
        self.refused(one, "FAILED", "IPv6", address="::1")
        self.refused(one, "FAILED", "network.forcestrict", settings="Network.ForceStrict = TRUE")
        self.configure_node("[network]\nforcestrict = 1\n")
        self.refused(one, "FAILED", "network.forcestrict")
        one.play(version="17.0.1000.7")
        self.started(one, settings=self.name + "network.forcestrict = 0\nsqlconnector.any = 1\nfuture.key = 1\n")


class Homes(Case):
    def test_one_by_the_guide_and_one_beside_it(self):
        run("mount", "--make-private", "/var/opt")      # no unmount reaches the other's namespace
        self.addCleanup(run, "mount", "--make-shared", "/var/opt")
        (HOME / ".system/edition").write_text("paid for")
        guide, other = self.instance(at_home=True), self.instance()
        before = Path("/proc/self/mounts").read_text()
        self.assertEqual(os.readlink(f"/proc/{self.started(guide).pid}/ns/mnt"), os.readlink("/proc/self/ns/mnt"))
        pid = self.started(other).pid
        self.assertEqual(Path("/proc/self/mounts").read_text(), before)
        self.assertNotIn(f"{guide.name} ", Path(f"/proc/{pid}/mounts").read_text())
        self.assertEqual(Path(f"/proc/{pid}/cwd/.system/edition").read_text(), "paid for")
        other.sql("USE hf; INSERT INTO t VALUES (7)")
        self.assertEqual([one.sql("USE hf; SELECT COUNT(*) FROM t") for one in (guide, other)], ["0", "1"])
        self.assertTrue(Path(f"/var/opt/holdfast/{other.name}/log/errorlog").exists())

    def test_settings_lie_over_the_nodes(self):
        conf, was = HOME / "mssql.conf", (HOME / "mssql.conf").read_text()
        self.addCleanup(conf.write_text, was)
        nodes = was + ("[memory]\r\nmemorylimitmb = 9000\r\n[network]\ntcpport=1\nforceencryption = 1\n"
                       "[filelocation]\nmasterdatafile = /srv/other/master.mdf\n")
        conf.write_text(nodes)
        for one in self.instance(at_home=True), self.instance():
            pid = self.started(one, settings=self.name + "Memory.MemoryLimitMB = 4096\nsqlagent.enabled = true\n").pid
            self.assertEqual(" ".join(Path(f"/proc/{pid}/cwd/mssql.conf").read_text().split()),
                             "[EULA] accepteula = Y [memory] memorylimitmb = 4096 [network] forceencryption = 1 "
                             "[filelocation] [sqlagent] enabled = true")
        self.assertEqual(conf.read_bytes().decode(), nodes)

    def test_settings_that_would_be_passed_over_or_lose_data_are_refused(self):
        one = self.instance()
        self.refused(one, "FAILED", "expected a section.key", settings="max_server_memory = 4096")
        self.refused(one, "FAILED", "without a unit", settings="memory.memorylimitmb = 4GB")
        self.refused(one, "FAILED", "outside the instance", settings=f"filelocation.defaultdatadir = {HOME}/new")

    def test_a_key_that_its_tool_does_not_list_is_told(self):
        one, tool = self.instance(), driven.PROGRAM.with_name("mssql-conf")
        self.addCleanup(tool.unlink)
        tool.write_text("#!/bin/sh\nprintf '%s    what it is\\n' memory.memorylimitmb network.tcpport\n")
        tool.chmod(0o755)
        said = one.do("engine-recheck", settings=self.name + "memory.memorylimitmb = 2048\nmemory.memorylimit = 1\n"
                                                             "traceflag.traceflag0 = 1222\n").text
        self.assertEqual(said, "setting memory.memorylimit: not recognized by this SQL Server version "
                               "(see mssql-conf list); "
                               "did you mean memory.memorylimitmb?")


class Stop(Case):
    def test_checkpoints_come_before_the_signal(self):
        one = self.serving()
        number = one.sql("SELECT database_id FROM sys.databases WHERE name = 'it''s [a]]b'")
        one.sql("CREATE DATABASE closed")
        one.play(stop_s=0.3)
        self.assertEqual(one.do("engine-stop").text, "stopped after a checkpoint of some databases")
        serving, _, ending = one.said().partition("is terminating")
        self.assertIn(f"Ckpt dbid {number} complete", serving)
        self.assertIn("holdfast: cannot checkpoint database closed before shutdown", serving)
        self.assertIn("stopped due to server shutdown", ending)
        self.assertEqual((one.pids(), one.do("engine-stop").text), ([], "the server was not running"))

    def test_what_does_not_end_is_killed(self):
        one = self.serving()
        one.play(silent=True, stop_s=1000)
        self.assertIn("killed: the server did not shut down in time", one.do("engine-stop", deadline=1000).text)
        until("it is gone", lambda: not one.pids())


class Probe(Case):
    def test_a_login_that_is_spoiled_in_the_server_is_a_warning_until_it_is_mended(self):
        one = self.serving()
        probe = one.probe(interval=30)
        probe.says("OK")
        right = PASSWORD.replace("'", "''")
        for spoil, said, mend in (("WITH PASSWORD = 'Another-1'", "Login failed", f"WITH PASSWORD = '{right}'"),
                                  ("DISABLE", "account is disabled", "ENABLE")):
            one.sql(f"ALTER LOGIN holdfast {spoil}")
            probe.says("AILING", said)
            one.probe().says("AILING", said)
            one.streams[-1].close()
            one.sql(f"ALTER LOGIN holdfast {mend}")
            probe.says("OK")

    def test_each_level_acts_on_what_it_names_and_on_nothing_else(self):
        one = self.serving()
        probes = {level: one.probe(level=level) for level in range(1, 6)}
        acts = {"system": 3, "resource": 4, "query_processing": 5}
        for component, least in acts.items():
            one.play(**{component: 3})
            for level, probe in probes.items():
                probe.says("UNWELL" if level >= least else "AILING", f"an error in component {component}")
        for component in *acts, "io_subsystem":
            one.play(**{component: 2})
            for probe in probes.values():
                probe.says("AILING", f"a warning in component {component}")
        one.play(system=0, done_late=True)
        for level, probe in probes.items():
            probe.says("OK")
            self.assertEqual({reply.text.split()[-1] for reply in probe.seen if reply.status == "UNWELL"},
                             {component for component, least in acts.items() if level >= least})

    def test_a_recovery_is_told_by_the_start_and_by_a_probe_that_finds_it(self):
        one = self.instance(named=False)
        one.play(recovery_s=1, recovery_stuck_at=40)
        start = one.begin("engine-start")
        start.says("RECOVERS", "is 40% complete")
        start.close()       # as with its daemon
        probe = one.probe(level=5, check="rows,hf,0,SELECT COUNT(*) FROM t")
        for _ in range(3):
            self.assertRegex(probe.says("RECOVERS").text, "the database .* being recovered: .*40% complete")
        one.play()
        probe.says("AILING", f"instead of {one.name}; restart the instance")
        self.assertFalse({"OK", "CHECK_FAILED"} & {reply.status for reply in probe.seen})

    def test_silence_and_a_lost_connection(self):
        one = self.serving()
        probe = one.probe()
        probe.says("OK")
        for pid in one.pids():
            os.kill(pid, signal.SIGSTOP)
        probe.says("NO_ANSWER", "no response for")
        for pid in one.pids():
            os.kill(pid, signal.SIGCONT)
        probe.says("OK")
        one.do("engine-stop", kill=True)
        probe.says("NO_ANSWER", "Connection refused")
        one.play(upgrade_s=1000)
        one.begin("engine-start")
        probe.says("RECOVERS", "18401")
        one.play(resource=2)
        probe.says("AILING", "resource")

    def test_an_address_of_another_computer_is_not_asked(self):
        self.instance().probe(address="192.0.2.1").says("NO_ANSWER", "IP address is not on this node")

    def test_silent_at_work_is_slow(self):
        one = self.serving()
        probe = one.probe()
        probe.says("OK")
        one.play(silent=True)
        probe.says("NO_ANSWER")
        with driven.writing(one.cgroup):
            probe.says("SLOW")

    def test_short_timeout_is_bridged_until_a_result_is_overdue(self):
        one = self.serving()
        one.play(diagnostics_silent=True)
        probe = one.probe()
        for _ in range(4):
            probe.says("OK")
        until("four times no answer", lambda: probe.next() and
              [reply.status for reply in probe.seen[-4:]] == 4 * ["NO_ANSWER"])

    def test_checks_count_at_level_five_and_change_nothing(self):
        one = self.serving()
        check = "rows,hf,0,SELECT COUNT(*) FROM t"
        five, four = one.probe(level=5, check=check), one.probe(level=4, check=check)
        one.probe(level=5, check="writes,hf,x,INSERT INTO t VALUES (1)").says("CHECK_FAILED", "the query returned ''")
        one.streams.pop().close()
        self.assertEqual(one.sql("USE hf; SELECT COUNT(*) FROM t"), "0")
        five.says("OK")
        one.sql("USE hf; INSERT INTO t VALUES (7)")
        five.says("CHECK_FAILED", "check rows: the query returned '1', expected '0'")
        one.probe(level=5, check="gone,nowhere,,SELECT 1").says("CHECK_FAILED", "check gone: ")
        one.probe(level=5, check="closed,model,,SELECT 1").says("AILING", "check closed cannot be run")
        one.play(io_subsystem=2)
        four.says("AILING")
        self.assertNotIn("CHECK_FAILED", [reply.status for reply in four.seen])

    def test_what_is_wrong_with_the_login_is_a_warning(self):
        one = self.instance()
        one.log_in_as(f"{PASSWORD}\nholdfast\n")
        start = self.started(one)
        self.assertIn("check the login name and password in /srv/", start.text)
        probe = one.probe(level=5, check="one,,1,SELECT 1")
        probe.says("AILING", "Login failed")
        for text, said in ((f"weak\n{PASSWORD}", "GRANT VIEW SERVER STATE"), ("holdfast\n", "exactly two lines"),
                           (f"holdfast\n{PASSWORD}\nof a key\n", "exactly two lines")):
            one.log_in_as(text)
            probe.says("AILING", said)
        os.unlink(one.options["unit"])
        probe.says("AILING", "No such file")
        os.symlink(HOME / "secrets/passwd", one.options["unit"])
        probe.says("AILING", "not a regular file")
        os.unlink(one.options["unit"])
        one.log_in_as(f"\ufeffholdfast\r\n{PASSWORD}\r\n\r\n")
        probe.says("OK")
        self.assertNotIn(PASSWORD, repr([start, *probe.seen]))
        self.assertNotIn("libsybdb", Path(f"/proc/{probe.process.pid}/maps").read_text())


if __name__ == "__main__":
    driven.enter()
    unittest.main()
