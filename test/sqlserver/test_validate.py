#!/usr/bin/python3
"""`holdfast validate` of an instance of SQL Server: the double runs on db1, and other nodes have only its files.

    test_validate.py HOLDFAST DRIVER_TOOL

Each node's facts are read by `holdfast inspect facts`, in namespaces of its own: it needs root. What a finding says to
do is done, to the letter.
"""

import hashlib
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import unittest
from pathlib import Path

sys.dont_write_bytecode = True
import pytds  # noqa: E402
from by_hand import HERE, PASSWORD, RECOVERED, SOON_S, wait_until  # noqa: E402

HOLDFAST = TOOL = None
SKIP, INSIDE = 77, "HF_TEST_SQLSERVER_VALIDATE_INSIDE"
NAME, ADDRESS, USER = f"validated{os.getpid()}", "10.77.0.101", "nobody"
HOME, NODES = Path("/var/opt/mssql"), Path("/run/nodes")
KEY, LOGIN, LOG = "secrets/machine-key", "secrets/passwd", "log/errorlog"
SETUP = f"CREATE DATABASE [a]]b]; CREATE DATABASE lost; CREATE LOGIN [hold fast] WITH PASSWORD = '{PASSWORD}'"
CHECKS = "engine.installed engine.version engine.alike engine.limits engine.login engine.needs engine.settings " \
    "engine.places engine.files engine.durable identity.engine-uid identity.engine-gid system.engine-unit".split()


def sh(command, **options):
    return subprocess.run(["sh", "-ec", command], check=True, text=True, timeout=SOON_S, **options)


def write(path, content, mode=0o644, owner=USER):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content if isinstance(content, bytes) else content.encode())
    path.chmod(mode)
    shutil.chown(path, owner)


def print_of(home):
    return hashlib.sha256((home / KEY).read_bytes()).hexdigest()[:16]


def install(home, version):
    write(home / "dpkg/status", "Package: mssql-server\nStatus: install ok installed\nArchitecture: all\n"
          f"Maintainer: none\nDescription: none\nVersion: {version}\n" if version else "")


def configuration(nodes=2, settings="servername: DB1"):
    listed = ", ".join(f"db{n}: {{public: 10.77.0.1{n}}}" for n in range(1, nodes + 1))
    path = Path("/run/cluster.yaml")
    path.write_text(f"cluster: c\nnetworks: {{public: {{subnet: 10.77.0.0/24}}}}\nnodes: {{{listed}}}\ninstances:\n"
                    f"  {NAME}:\n    address: {ADDRESS}\n"
                    f"    engine: {{type: sqlserver, data: {HOME}/data, user: {USER}, settings: {{{settings}}}}}\n"
                    f"    disks: [{{device: /dev/disk/by-id/none, mount: {HOME}/data}}]\n")
    return path


def facts(node, before="", **file):
    """Another node has its own folder in the place of db1's, and neither its disk nor its address."""
    command = f"mount --bind {HOME}/dpkg /var/lib/dpkg; mount --bind {HOME}/units /etc/systemd/system; " \
        f"exec {HOLDFAST} inspect facts {configuration(**file)}"
    other = f"mount --bind {NODES / node} {HOME}; hostname {node}.a-rather-long.example; " if node != "db1" else ""
    out = subprocess.run(["unshare", "-mnu" if other else "-m", "sh", "-ec", other + before + command], check=True,
                         text=True, stdout=subprocess.PIPE, timeout=SOON_S).stdout
    key = (HOME / KEY).read_bytes()
    for secret in (PASSWORD, key.hex()[-16:], hashlib.sha256(PASSWORD.encode()).hexdigest()[:8]):
        assert secret not in out
    return json.loads(out)


def judge(*nodes, **file):
    """Of each check that does not pass, what it saw that does not: "RESULT NODE: TEXT"."""
    arguments = ["--only", ",".join(CHECKS), configuration(len(nodes), **file)]
    for n, one in enumerate(nodes, 1):
        (NODES / f"{n}.json").write_text(json.dumps({**one, "node": {**one["node"], "name": f"db{n}"}}))
        arguments += ["--facts", NODES / f"{n}.json"]
    done = subprocess.run([HOLDFAST, "validate", "--json", *arguments], stdout=subprocess.PIPE, timeout=SOON_S)
    checks = json.loads(done.stdout)["checks"]
    assert len(checks) == len(CHECKS)
    return {check["id"]: "\n".join(f"{seen['result']} {seen.get('node') or '-'}: " + seen["text"].replace(NAME, "I")
                                   for seen in check["seen"] if seen["result"] != "pass")
            for check in checks if check["result"] != "pass"}


def ask(statement):
    with pytds.connect(ADDRESS, user="sa", password=PASSWORD, autocommit=True, login_timeout=SOON_S) as connection:
        connection.cursor().execute(statement)


def start_server():
    mounts = [line.split() for line in Path("/proc/mounts").read_text().splitlines()]
    group = Path(next(mount[1] for mount in mounts if mount[2] == "cgroup2"), "holdfast.slice", NAME)
    group.mkdir(parents=True)
    unittest.addModuleCleanup(group.rmdir)
    unittest.addModuleCleanup(wait_until, lambda: "populated 0" in (group / "cgroup.events").read_text(), SOON_S,
                              "the server ends")
    program = f"setpriv --reuid {USER} --clear-groups --regid nogroup /opt/mssql/bin/sqlservr"
    environment = {"PATH": "/usr/bin", "MSSQL_SA_PASSWORD": PASSWORD, "MSSQL_IP_ADDRESS": ADDRESS}
    sh(f"{program} --double-setup", input=SETUP, env=environment, stdout=subprocess.DEVNULL)
    (HOME / LOG).unlink()
    (HOME / "data/lost.mdf").unlink()
    server = subprocess.Popen(["sh", "-ec", f"echo $$ >{group}/cgroup.procs; exec {program}"], env=environment,
                              stdout=subprocess.DEVNULL, start_new_session=True)
    unittest.addModuleCleanup(server.wait)
    unittest.addModuleCleanup(os.killpg, server.pid, signal.SIGKILL)
    wait_until(lambda: (HOME / LOG).exists() and RECOVERED in (HOME / LOG).read_text(), SOON_S, "the server starts")


def setUpModule():
    sh(f"""{HERE}/empty-directories /run /var/opt /var/log /opt
        cp -r {HERE} /run/double; chmod -R a+rX /run/double
        mkdir -p /opt/mssql/bin {HOME}/data {HOME}/units {NODES}; ln -s /run/double/sqlservr /opt/mssql/bin/
        mount -t tmpfs none {HOME}/data; chown {USER} {HOME} {HOME}/data
        hostname db1; ip link set lo up; ip address add {ADDRESS} dev lo""")
    write(HOME / "mssql.conf", "[EULA]\naccepteula = Y\n")
    write(HOME / "play.json", '{"edition": "Standard", "second": 0.01}')
    install(HOME, "16.0.4165.4-7")
    start_server()
    write(HOME / LOGIN, f"hold fast\n{PASSWORD}\n", 0o600, "root")
    sh(f"cp -ax {HOME} {NODES}/sound")


class Validate(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        ask("GRANT VIEW SERVER STATE, VIEW ANY DEFINITION TO [hold fast]; "
            "USE [a]]b]; CREATE USER [hold fast]; ALTER ROLE db_backupoperator ADD MEMBER [hold fast]")
        cls.other()
        cls.db1, cls.db2 = facts("db1"), facts("db2")

    @staticmethod
    def other():
        """db2 as it should be, to be spoiled."""
        sh(f"rm -rf {NODES}/db2; cp -a {NODES}/sound {NODES}/db2")
        return NODES / "db2"

    def found(self, seen, **wanted):
        """Just these checks do not pass, each with a text like that."""
        self.assertEqual(sorted(re.sub(r".*[.-]", "", check) for check in seen), sorted(wanted), seen)
        for check, text in seen.items():
            self.assertRegex(text, wanted[re.sub(r".*[.-]", "", check)])

    def test_a_sound_cluster_passes(self):
        self.found(judge(self.db1, self.db2))

    def test_a_node_that_was_set_up_by_itself(self):
        home = self.other()
        write(home / KEY, os.urandom(44), 0o600)
        write(home / LOG, (home / LOG).read_text().replace("Standard", "Developer").encode("utf-16"))
        write(home / LOGIN, f"hold fast\n{PASSWORD}\n", 0o644)
        write(home / "units/multi-user.target.wants/mssql-server.service", "")
        install(home, "16.0.4200.1-2")
        db2 = facts("db2")
        for user in db2["users"]:
            user.update({"uid": 4711, "gid": 4712} if user["name"] == USER else {})
        self.found(judge(self.db1, db2),
                   alike=r"^fail -: instance I: the machine key is sha256:\w{16}\.\.\. on db1, but sha256:\S+ on db2\n"
                         r"fail -: instance I: the correct key is not known yet.*Back up.*\n"
                         r"fail db2: instance I: the edition is Developer Edition, but db1 has Standard Edition\n"
                         r"fail -: .*set-edition",
                   login=f"^fail db2: .*chown root:root {HOME / LOGIN}\nfail db2: .*mode 0644; run chmod 600 .*\n"
                         "not-run db2: .*cannot compare",
                   version=r"^warning db2: .*16\.0\.4200\.1, but 16\.0\.4165\.4 on other nodes$",
                   unit="^fail db2: mssql-server.service starts at boot",
                   uid="^fail db2: .*4711", gid="^fail db2: .*4712")

    def test_a_node_that_has_only_the_program(self):
        home = self.other()
        for name in (KEY, LOG, LOGIN, "mssql.conf"):
            (home / name).unlink()
        install(home, None)
        db2 = facts("db2")
        self.found(judge(self.db1, db2),
                   alike="^fail db2: .*the machine key is missing: .*No such file.*\nfail -: .*Back up.*\n"
                         "not-run db2: .*cannot determine the edition: no SQL Server error log",
                   limits="^not-run db2: .*cannot determine the edition",
                   login="^fail db2: .*No such file or directory; create it",
                   needs="^fail db2: .*machine-key: No such file.*\nfail db2: .*mssql-conf setup",
                   installed="^not-run db2: .*neither dpkg nor rpm", version="^not-run db2: ")
        db2["engines"]["sqlserver"] = []
        self.assertIn("the package mssql-server is not installed", judge(self.db1, db2)["engine.installed"])

    def test_a_node_whose_files_were_copied_badly(self):
        home = self.other()
        shutil.chown(home / KEY, "root")
        write(home / LOGIN, f"{PASSWORD}\n", 0o600, "root")
        write(home / "mssql.conf", "[EULA]\r\naccepteula = Y\r\n[network]\r\ntlskey = /run/sql.key\r\n")
        install(home, "17.0.1000.7-1")
        self.found(judge(self.db1, facts("db2")), alike=f"^fail db2: .*{USER} cannot read .*chown {USER}",
                   login="^fail db2: .*exactly two lines", needs="network.tlskey /run/sql.key: No such file",
                   version="fail -: .*would upgrade the data")

    def lacks(self, told):
        """With what the daemon has heard of the owner."""
        text = configuration().read_text() + f"# {NAME} reads {told}\n"
        command = f"unshare -m sh -ec 'mount --bind {HOME}/dpkg /var/lib/dpkg; exec {HOLDFAST} inspect facts -'"
        return "\n".join(json.loads(sh(command, input=text, stdout=subprocess.PIPE).stdout)["examined"][NAME]["lacks"])

    def test_what_the_owner_tells_of_key_and_version(self):
        own, other = print_of(HOME), "0" * 16
        for told, wanted in ((f"machine-key {own}", "^$"), (f"wrong-machine-key {other}", "^$"),
                             (f"machine-key {other}", f"not the key that .*back it up.*{other}"),
                             (f"wrong-machine-key {own}", "could not decrypt its data with this key; back it up"),
                             ("major-version 16", "^$"),
                             ("major-version 17", "16 is installed .* last used by version 17"),
                             ("major-version 15", "upgrade the data from version 15.* engine.version: 16$")):
            self.assertRegex(self.lacks(told), wanted)

    def test_the_owner_is_blamed_when_its_key_is_the_wrong_one(self):
        write(self.other() / KEY, os.urandom(44), 0o600)
        db2, record = facts("db2"), HOME / "data/holdfast-key"
        self.addCleanup(record.unlink)
        for fits, wanted in (("", "does not match the data\nfail -: .*key is not known yet"),
                             (print_of(NODES / "db2"), "the data was last opened with .*\nfail -: .*back up")):
            write(record, f"fits={fits} fails={print_of(HOME)}\n")
            seen = judge(facts("db1"), db2)
            self.assertRegex(seen["engine.alike"], f"^fail db1: .*{wanted}.*$")
            self.assertRegex(seen["engine.needs"], "^fail db1: .*back it up.*$")

    def test_the_login_of_a_standby(self):
        write(self.other() / LOGIN, f"hold fast\n{PASSWORD} \n", 0o600, "root")
        db2 = facts("db2")
        self.found(judge(self.db1, db2), login="^fail db2: .*differs from the working password on db1.*$")
        self.assertRegex(judge(self.db2, db2)["engine.login"], "^fail -: .*db1 and db2 have different passwords")
        write(self.other() / LOGIN, f"sa\n{PASSWORD}\n", 0o600, "root")
        self.found(judge(self.db1, facts("db2")), login="^warning db2: .*name differs from the one on db1.*$")

    def test_a_database_that_gets_no_checkpoint(self):
        ask("CREATE DATABASE [it's new]; USE [a]]b]; ALTER ROLE db_backupoperator DROP MEMBER [hold fast]")
        seen = judge(facts("db1"), self.db2)
        for statement in re.findall(r": (USE .*)", seen.get("engine.login", "")):
            ask(statement)
        self.found(seen, login=r"^warning db1: .*run CHECKPOINT.*USE \[a]]b].*\nwarning db1: .*USE \[it's new].*$")
        self.found(judge(facts("db1"), self.db2))

    def test_production_needs_forced_encryption(self):
        for settings, expected in (("servername: DB1", True), ("servername: DB1, network.forceencryption: 1", False)):
            write(NODES / "1.json", json.dumps(facts("db1", settings=settings)))
            done = subprocess.run([HOLDFAST, "validate", "--json", configuration(settings=settings), "--facts",
                                   NODES / "1.json"], stdout=subprocess.PIPE, timeout=SOON_S)
            readiness = json.loads(done.stdout)["readiness"]
            fixes = {item["code"]: item["fix"] for item in readiness["missing"]}
            self.assertEqual("network.forceencryption: 1" in fixes.get("tls", ""), expected, fixes)
            self.assertNotIn("backups", fixes)
            self.assertEqual([note["code"] for note in readiness["notes"]], ["own-access", "own-backups"])

    def test_a_year_is_no_version(self):
        for year, said in ((2022, "Use 16."), (2019, "Use 15."), (2021, "as 16 for 2022")):
            path = configuration()
            path.write_text(path.read_text().replace("type: sqlserver,", f"type: sqlserver, version: {year},"))
            done = subprocess.run([HOLDFAST, "plan", path], capture_output=True, text=True, timeout=SOON_S)
            self.assertIn(said, done.stderr)

    def test_what_stays_on_the_node(self):
        write(HOME / "away.mdf", "")
        file = {"settings": f"servername: db1, network.tlscert: {HOME}/mssql.conf"}
        db1 = facts("db1", f"mount --bind {HOME}/away.mdf '{HOME}/data/a]b.mdf'; mount --bind {HOME}/away.mdf "
                           f"{HOME}/data/tempdb.mdf; ", **file)
        self.found(judge(db1, self.db2, **file), files=f"^warning db1: .*network.tlscert {HOME}/mssql.conf$",
                   places=f"^fail db1: .*database a]b: file {HOME}/data/a]b.mdf is outside the instance[^\\n]*$")

    def test_the_daemons_look_finds_a_database_that_does_not_serve(self):
        out = sh(f"{TOOL} engine-recheck --engine sqlserver --instance {NAME} --user {USER} --data {HOME}/data "
                 f"--address {ADDRESS} --port 1433 --deadline 60000", stdout=subprocess.PIPE).stdout
        self.assertIn("database lost is RECOVERY_PENDING", out)

    def test_nothing_passes_that_was_not_looked_at(self):
        blind = {**self.db2, "examined": {NAME: {"settings": []}}}
        self.found(judge(self.db1, blind), alike="^not-run db2: .*requires root", limits="^not-run db2",
                   login="^not-run db2", needs="^not-run db2")
        self.found(judge(self.db2, self.db2), login="^not-run -: .*not tested", durable="^not-run", places="^not-run",
                   files="^not-run")

    def test_editions_and_their_owners(self):
        self.found(judge(self.db1, self.db2, self.db2),
                   limits=r"^fail db1: .* 3 possible owners, but the edition \(Standard Edition\) allows only 2")
        home = self.other()
        write(home / LOG, (home / LOG).read_text() + "The new edition is [Express Edition].\r\n")
        express = facts("db2")
        self.assertRegex(judge(express, express)["engine.limits"], r"Express Edition\) does not support failover")
        self.assertNotIn("engine.limits", judge(express))
        for edition, most in (("Web", 1), ("Standard Developer", 2), ("Developer", 4), ("Enterprise", 4)):
            one = json.loads(json.dumps(express).replace("Express", edition))
            self.assertNotIn("engine.limits", judge(*[one] * most), edition)
            self.assertEqual("engine.limits" in judge(*[one] * (most + 1)), most < 4, edition)

    def test_host_names(self):
        def named(name):
            return judge(self.db1, {**self.db2, "node": {**self.db2["node"], "hostname": name}})
        self.found(named("fifteen-letters.example.com"))
        self.found(named("sixteen--letters"),
                   limits="^fail db2: .*sixteen--letters has 16 characters; SQL Server allows up to 15")

    def test_the_login_as_people_save_it(self):
        self.addCleanup(shutil.copy, NODES / "sound" / LOGIN, HOME / LOGIN)
        for encoding in ("utf-8-sig", "utf-16"):
            write(HOME / LOGIN, f"hold fast\r\n{PASSWORD}".encode(encoding), 0o400, "root")
            self.found(judge(facts("db1"), self.db2))
        write(HOME / LOGIN, f"{PASSWORD}\nhold fast\n", 0o600, "root")
        self.found(judge(facts("db1"), self.db2), login=f"^fail db1: .*refuses the login of {HOME / LOGIN} .*correct",
                   durable="^not-run db1: .*cannot be determined", places="^not-run db1: .*cannot be determined")

    def test_what_the_findings_say_mends_the_server(self):
        self.addCleanup(ask, "GRANT VIEW SERVER STATE TO [hold fast]; "
                             "ALTER SERVER ROLE setupadmin DROP MEMBER [hold fast]")
        ask("REVOKE VIEW SERVER STATE, VIEW ANY DEFINITION FROM [hold fast]; "
            "ALTER DATABASE [a]]b] SET DELAYED_DURABILITY = FORCED; "
            "ALTER DATABASE msdb SET DELAYED_DURABILITY = ALLOWED")
        renamed = {"settings": "servername: Sales"}
        seen = judge(facts("db1", **renamed), self.db2, **renamed)
        self.found(seen, places=r"^not-run db1: .*GRANT VIEW ANY DEFINITION TO \[hold fast]$",
                   durable=r"^fail db1: .*ALTER DATABASE \[a]]b] SET DELAYED_DURABILITY = DISABLED$",
                   login=r"^fail db1: .*GRANT VIEW SERVER PERFORMANCE STATE TO \[hold fast]\n"
                         r"fail db1: .*rename the server from db1 to Sales. Run: GRANT .*setupadmin "
                         r"ADD MEMBER \[hold fast]$")
        for statement in re.findall(r": ((?:GRANT|ALTER) .*)", "\n".join(seen.values())):
            ask(statement)
        self.found(judge(facts("db1", **renamed), self.db2, **renamed))


if __name__ == "__main__":
    if not os.environ.get(INSIDE):
        if os.getuid() != 0 or subprocess.run(["unshare", "-mnu", "true"], capture_output=True).returncode:
            sys.exit(SKIP)
        os.execvpe("unshare", ["unshare", "-mnu", sys.executable, *sys.argv], {**os.environ, INSIDE: "1"})
    HOLDFAST, TOOL = (os.path.abspath(sys.argv.pop(1)) for _ in range(2))
    unittest.main()
