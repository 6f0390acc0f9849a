#!/usr/bin/python3
"""`holdfast import pacemaker`: what becomes of CIBs as pcs and crmsh make them, and of files that are none.

    test_import.py HOLDFAST        HF_UPDATE=1 writes the expected files anew: read the difference

Each NAME.xml stands beside NAME.yaml, which is what is made of it, and NAME.left, what is left to do.
"""

import json
import os
import re
import resource
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

HERE = Path(__file__).resolve().parent
HOLDFAST = None
BAD_FILE = 7
SECRET = "do-not-copy-me"


def run(*args, text=None):
    done = subprocess.run([HOLDFAST, *map(str, args)], input=text, capture_output=True, timeout=60,
                          env={"HOLDFAST_SOCKET": "/nonexistent", "PATH": "/usr/bin"})
    return done.returncode, done.stdout.decode(), done.stderr.decode()


def cib(resources="", constraints="", nodes='<node id="1" uname="a"/>', before=""):
    return (f"{before}<cib><configuration><crm_config/><nodes>{nodes}</nodes><resources>{resources}"
            f"</resources><constraints>{constraints}</constraints></configuration></cib>").encode()


def nvpairs(**values):
    pairs = "".join(f'<nvpair id="i" name="{k}" value="{v}"/>' for k, v in values.items())
    return f"<instance_attributes>{pairs}</instance_attributes>"


def pgsql(name, **values):
    return (f'<primitive id="{name}" class="ocf" provider="heartbeat" type="pgsql">{nvpairs(**values)}'
            "</primitive>")


def fci(name="SQL", disk=None, agent="fci", **values):
    """A group of a disk and a SQL Server."""
    disk = {"device": "/dev/disk/by-id/wwn-0x1", "directory": "/var/opt/mssql/data", "fstype": "xfs", **(disk or {})}
    return (f'<group id="g"><primitive id="f" class="ocf" provider="heartbeat" type="Filesystem">{nvpairs(**disk)}'
            f'</primitive><primitive id="{name}" class="ocf" provider="mssql" type="{agent}">{nvpairs(**values)}'
            "</primitive></group>")


class SqlServer(unittest.TestCase):
    def imported(self, resources):
        """The file without its remarks; what it lacks; what else is said; what apply has against it."""
        text = cib(resources, nodes='<node id="1" uname="sqlfcivm1"/><node id="2" uname="sqlfcivm2"/>')
        out = run("import", "pacemaker", "-", HERE / "fci.corosync.conf", "--json", text=text)[1]
        self.assertNotIn(SECRET, out)
        answer = json.loads(out)
        told = [[one["what"] for one in answer["left"] if one["lost"] == lost and one["where"] not in ("", "public")]
                for lost in (True, False)]
        return answer["text"].split("# Remaining")[0], *told, [one for one in answer["errors"] if "subnet" not in one]

    def test_the_samples_pass_the_check_of_the_configuration(self):
        for name in ("fci", "fci_crmsh"):
            out = run("import", "pacemaker", HERE / f"{name}.xml", HERE / f"{name}.corosync.conf")[1]
            code, text, err = run("databases", "--json", "--file", "-", text=out.encode())
            self.assertEqual((code, err), (0, ""))
            self.assertEqual([(row["engine"], row["host"]) for row in json.loads(text)["databases"]],
                             [("sqlserver", "10.0.0.99")])

    def test_defaults_are_the_agents_whether_stated_or_not(self):
        stated = fci(binary="/opt/mssql/bin/sqlservr", working_dir="/var/opt/mssql", mssql_args="",
                     monitor_policy="3", monitor_timeout="20", stop_timeout="19")
        text, lost, _, errors = self.imported(stated)
        self.assertEqual((text, lost, errors), (self.imported(fci())[0], [], []))
        self.assertIn("    health: {level: 3, timeout: 20s}\n    stop_timeout: 19s\n", text)

    def test_the_server_keeps_its_name(self):
        for name in ("SQLProd01", "sql_prod", "Prod.SQL-1", "NO", "null", "x" * 40):
            text, _, _, errors = self.imported(fci(name))
            self.assertRegex(text, f'settings: {{servername: "?{name}"?}}')
            self.assertEqual(errors, [], name)

    def test_what_cannot_be_taken_is_told(self):
        self.assertIn("monitor_timeout is soon, which is not a valid",
                      self.imported(fci(monitor_timeout="soon"))[1][0])
        self.assertIn("stop_timeout is 0, which is not a valid", self.imported(fci(stop_timeout="0"))[1][0])
        self.assertIn("health.level", self.imported(fci(monitor_policy="9"))[3][0])
        self.assertIn("monitor_policy is 1, and health.level was set to the same value",
                      self.imported(fci(monitor_policy="1"))[2])
        self.assertEqual(self.imported(fci(mssql_args=f"--password {SECRET}"))[1],
                         ["cannot import mssql_args: (hidden)"])
        self.assertIn("engine.data", self.imported(fci(disk={"directory": "/srv/sql"}))[3][0])

    def test_smb_cannot_be_imported(self):
        disk = {"device": "//files/sql", "fstype": "cifs", "options": f"vers=3.0,username=a,password={SECRET}"}
        text, lost, _, errors = self.imported(fci(disk=disk))
        self.assertIn("- {device: FILL-IN, mount: /var/opt/mssql/data}", text)
        self.assertEqual([disk["device"] in one for one in lost], [True])
        self.assertEqual(["FILL-IN" in one for one in errors], [True])

    def test_an_availability_group_is_something_else(self):
        text, lost, _, _ = self.imported(fci(agent="ag", ag_name="ag1"))
        self.assertNotIn("engine:", text)
        self.assertIn("ocf:mssql:ag is an availability group", "\n".join(lost))

    def test_another_providers_agent_stays_an_agent(self):
        self.assertIn("{type: ocf, agent: own/fci}", self.imported(fci().replace('"mssql"', '"own"'))[0])


def agent(kind, name=None, **values):
    return f'<primitive id="{name or kind}" class="ocf" provider="heartbeat" type="{kind}">{nvpairs(**values)}</primitive>'


def filesystem(device, directory="/srv/db", fstype="xfs", **more):
    return agent("Filesystem", Path(directory).name, device=device, directory=directory, fstype=fstype, **more)


class Layouts(unittest.TestCase):
    LUN = "/dev/disk/by-id/wwn-0x6001405a11ce0001"
    ROUTED = ("10.0.1.11", "10.0.2.11", "10.0.3.11")

    def convert(self, resources, constraints="", ring=("10.0.1.11", "10.0.1.12", "10.0.1.13")):
        """Returns the file without comments, and the resources and errors that make it incomplete."""
        nodes = "".join(f'<node id="{n}" uname="n{n}"/>' for n in range(3))
        with tempfile.NamedTemporaryFile("w") as conf:
            conf.write("".join(f"node {{\nname: n{n}\nring0_addr: {ip}\n}}\n" for n, ip in enumerate(ring)))
            conf.flush()
            code, out, _ = run("import", "pacemaker", "-", conf.name, "--json", text=cib(resources, constraints, nodes))
        self.assertNotIn(SECRET, out)
        answer = json.loads(out)
        problems = [one["where"] for one in answer["left"] if one["lost"]] + answer["errors"]
        self.assertEqual(code, BAD_FILE if problems else 0)
        return re.sub(r" *#.*", "", answer["text"]), problems

    def group(self, *members, start_opt="", **options):
        engine = pgsql("pg", pgdata="/srv/db/data", start_opt=start_opt)
        return self.convert(f'<group id="g">{"".join(members)}{engine}</group>', **options)

    def complete(self, *members, **options):
        text, problems = self.group(*members, **options)
        self.assertEqual(problems, [], text)
        return text

    def test_lvm_with_nested_mounts(self):
        for layer in (agent("LVM-activate", vgname="v-g", vg_access_mode="system_id"),
                      agent("LVM", volgrpname="v-g", exclusive="true"), ""):
            text = self.complete(layer, filesystem("/dev/v-g/data"), filesystem("/dev/mapper/v--g-wal", "/srv/db/wal"))
            self.assertEqual(re.findall(r"device: (\S+),", text), ["/dev/v-g/data", "/dev/mapper/v--g-wal"])

    def test_luks(self):
        lvm = agent("LVM-activate", vgname="vg")
        for below, mounted, more in ((f"{self.LUN}-part1", "/dev/mapper/clear", ""),
                                     ("/dev/vg/data", "/dev/mapper/clear", lvm), (self.LUN, "/dev/vg/data", lvm)):
            crypt = agent("crypt", encrypted_dev=below, crypt_dev="clear", key_file="/etc/k", crypt_type="luks2")
            rest = "}" if below == self.LUN else ", mount: /srv/db,"
            self.assertIn(f"{{device: {below}, key_file: /etc/k{rest}", self.complete(crypt, more, filesystem(mounted)))

    def test_nfs(self):
        for fstype in ("nfs", "nfs4", ""):
            text = self.complete(filesystem("filer:/db", fstype=fstype, options="_netdev,nfsvers=4.2"))
            self.assertIn('{device: "filer:/db", mount: /srv/db, type: nfs, options: "nfsvers=4.2"}', text)
        for option in ("soft", "nolock", "vers=3"):
            problems = self.group(filesystem("filer:/db", fstype="nfs", options=option))[1]
            self.assertEqual([option in one for one in problems], [True])

    def test_unsupported_storage(self):
        shared = agent("LVM-activate", "x", vgname="vg", vg_access_mode="lvmlockd")
        for layer, device, where in ((shared, "/dev/vg/data", "x"), (agent("LVM", "x", volgrpname="vg"), "LABEL=db", "x"),
                                     (agent("Raid1", "x"), "/dev/vg/data", "x"), ("", "/dev/drbd0", "db")):
            self.assertEqual(self.group(layer, filesystem(device))[1], [where])

    def test_address_list(self):
        text = self.complete(filesystem(self.LUN), agent("IPv6addr", ipv6addr="2001:DB8::0100"),
                             agent("IPaddr2", "a", ip="192.168.5.9"),
                             agent("IPaddr2", "b", ip="10.0.1.100", cidr_netmask="255.255.254.0"))
        self.assertIn('address:\n      - "2001:db8::100"\n      - 192.168.5.9\n      - 10.0.1.100\n', text)
        self.assertIn("subnet: 10.0.0.0/23", text)

    def test_routed_nodes_without_an_address(self):
        text = self.complete(filesystem(self.LUN), ring=self.ROUTED)
        self.assertIn("address: none", text)
        self.assertNotIn("networks:", text)
        self.assertEqual(tuple(re.findall(r"{public: (.*)}", text)), self.ROUTED)

    def test_address_agents(self):
        """The import only converts text; it runs no agent."""
        for kind, values in (("aws-vpc-move-ip", {"ip": "10.9.0.1"}), ("awsvip", {"secondary_private_ip": "10.9.0.1"}),
                             ("gcp-vpc-move-vip", {"alias_ip": "10.9.0.1/32"})):
            text = self.complete(filesystem(self.LUN), agent("IPaddr2", ip="10.9.0.1"), agent(kind, **values),
                                 ring=self.ROUTED)
            self.assertIn(f"address: {{ip: 10.9.0.1, agent: heartbeat/{kind}, settings: {{{next(iter(values))}: ", text)
        secret = agent("openstack-virtual-ip", "x", ip="10.9.0.1", password=SECRET)
        self.assertEqual(self.group(filesystem(self.LUN), secret)[1], ["x"])

    def test_limits(self):
        volumes = [filesystem(f"/dev/vg/v{n}", f"/srv/db/v{n}") for n in range(15)]
        text = self.complete(filesystem("/dev/vg/data"), *volumes,
                             start_opt=" ".join(f"-c app.s{n}={'x' * 1000}" for n in range(15)))
        self.assertEqual((text.count("device:"), text.count("x" * 1000)), (16, 15))

    def test_promotable(self):
        meta = nvpairs(**{"master-max": 1, "notify": "true"}).replace("instance_", "meta_")
        engine = pgsql("pg", pgdata="/srv/db", rep_mode="sync", node_list="n0 N2", master_ip="10.0.1.100")
        text, problems = self.convert(
            f'<master id="m">{meta}{engine}</master>' + agent("IPaddr2", "ip", ip="10.0.1.100"),
            '<rsc_colocation id="c" rsc="ip" with-rsc="m" with-rsc-role="Master" score="INFINITY"/>'
            '<rsc_order id="o" first="m" first-action="promote" then="ip" then-action="start"/>')
        self.assertEqual(problems, [])
        for line in ("storage: replicated", "address: 10.0.1.100", "possible: [n0, n2]"):
            self.assertIn(line, text)

    def test_pgsqlms_with_a_separate_configuration_directory(self):
        text, problems = self.convert(f'<master id="m">{agent("pgsqlms", pgdata="/etc/pg", datadir="/srv/db")}</master>')
        self.assertEqual(("data: /srv/db" in text, problems), (True, ["pgsqlms"]))


def within(resources, inner, where="</primitive></group>"):
    """With more in its last resource, or before its first."""
    return resources.replace(where, inner + where, 1)


class NothingIsLostInSilence(unittest.TestCase):
    FIRST = '<primitive id="f"'

    def imported(self, resources, after=""):
        """The file; what it lacks, and what else is said, with the advice."""
        text = cib(resources).replace(b"</configuration>", f"{after}</configuration>".encode())
        answer = json.loads(run("import", "pacemaker", "-", os.devnull, "--json", text=text)[1])
        told = ["\n".join(f"{one['where']}: {one['what']} / {one['do']}" for one in answer["left"]
                          if one["lost"] == lost and one["where"] not in ("", "public")) for lost in (True, False)]
        return answer["text"].split("# Remaining")[0], *told

    def with_ops(self, ops, after=""):
        """Of each kind of engine: what it lacks, what else is said."""
        for kind in ('class="ocf" provider="mssql" type="fci"', 'class="ocf" provider="heartbeat" type="pgsql"',
                     'class="ocf" provider="own" type="x"', 'class="systemd" type="x"'):
            yield self.imported(f'<primitive id="r" {kind}><operations>{ops}</operations></primitive>', after)[1:]

    def test_members_inherit_parameters(self):
        text, lost, _ = self.imported(within(fci(), nvpairs(port=1500), self.FIRST))
        self.assertEqual(("port: 1500" in text, lost), (True, ""))
        text, lost, _ = self.imported(within(fci(port=1600), nvpairs(port=1500), self.FIRST))
        self.assertEqual(("port: 1600" in text, lost), (True, ""))
        self.assertIn("port: 5440", self.imported(f'<group id="g">{nvpairs(pgport=5440)}{pgsql("p")}</group>')[0])
        text, lost, _ = self.imported(within(fci(agent="own"), nvpairs(colour="red"), self.FIRST))
        self.assertEqual(("settings: {colour: red}" in text, lost), (True, ""))

    def test_a_parameter_that_no_member_takes(self):
        lost = self.imported(within(fci(), nvpairs(port=1500, prot=1), self.FIRST))[1]
        self.assertRegex(lost, "^g: cannot import parameters: prot /[^\n]*$")

    def test_a_clone_is_told_as_a_whole(self):
        for inner in (fci(), '<primitive id="SQL" class="systemd" type="mssql-server"/>'):
            lost = self.imported(f'<clone id="c">{nvpairs(port=1500)}{inner}</clone>')[1]
            self.assertRegex(lost, "SQL: .* runs on several nodes at once .* / Put the data on a shared disk")

    def test_members_inherit_meta_attributes(self):
        meta = nvpairs(**{"migration-threshold": 2, "target-role": "Stopped"}).replace("instance_", "meta_")
        for text in (self.imported(within(fci(), meta, self.FIRST))[0],
                     self.imported(fci(), f"<rsc_defaults>{meta}</rsc_defaults>")[0]):
            self.assertRegex(text, "failure: {restarts: 1}.*\n *online: false")

    def test_on_fail(self):
        for word, advice in (("ignore", "level: 0"), ("block", "no equivalent"), ("stop", "no equivalent"),
                             ("fence", "restarts: 0"), ("standby", "restarts: 0")):
            meta = nvpairs(**{"on-fail": word}).replace("instance_", "meta_")
            for ops, after in ((f'<op name="monitor" interval="9s" on-fail="{word}"/>', ""),
                               (f'<op name="monitor" interval="9s">{meta}</op>', ""),
                               ('<op name="monitor" interval="9s"/>', f"<op_defaults>{meta}</op_defaults>")):
                for lost, _ in self.with_ops(ops, after):
                    self.assertRegex(lost, f"r: on-fail={word} of the monitor operation was not imported / .*{advice}")
        disk = within(fci(), '<operations><op name="start" on-fail="block"/></operations>', "</primitive>")
        self.assertIn("f: on-fail=block of the start operation was not imported", self.imported(disk)[1])

    def test_the_usual_on_fail_lacks_nothing(self):
        for lost, said in self.with_ops('<op name="monitor" interval="9s" on-fail="restart"/>'
                                        '<op name="monitor" interval="60s" on-fail="ignore" enabled="false"/>'
                                        '<op name="stop" on-fail="block"/>'):
            self.assertEqual((lost, said.count("on-fail"), "no monitor" in said), ("", 1, False))

    def test_what_was_not_watched(self):
        for word in ("false", "No", "0"):
            for lost, _ in self.with_ops(f'<op name="monitor" interval="9s" enabled="{word}"/>'):
                self.assertRegex(lost, "enabled=false .*level: 0")
        for ops in ("", '<op name="monitor" interval="0s"/>'):
            for lost, said in self.with_ops(ops):
                self.assertEqual(lost, "")
                self.assertRegex(said, "r: the resource had no monitor.*level: 0")

    def test_the_unit_of_a_database(self):
        for unit, kind in (("mssql-server", "sqlserver"), ("mssql-server.service", "sqlserver"), ("mariadb", "mariadb"),
                           ("mariadb@b", "mariadb"), ("mysql", "mysql"), ("mysqld.service", "mysql"),
                           ("mysqld_exporter", None), ("postgresql@15-main", "postgresql"),
                           ("postgresql-15", "postgresql"), ("mariadb-exporter", None), ("ocf", None)):
            text, _, said = self.imported(f'<primitive id="r" class="systemd" type="{unit}"/>')
            self.assertIn("type: service", text)
            self.assertEqual(re.findall(r"engine: {type: (\w+)", said), [kind] if kind else [], unit)

    def test_mariadb_or_mysql(self):
        gtids = {"additional_parameters": "--port=3307 --gtid_mode=ON"}
        for kind, values, engine, note in (
                ("mysql", {}, "mariadb, data: /var/lib/mysql}", "MariaDB was assumed"),
                ("mysql", {"binary": "/usr/sbin/mysqld"}, "mariadb, data: /var/lib/mysql}", "MariaDB was assumed"),
                ("mysql", {"log": "/var/log/mariadb/a.log", **gtids}, "mariadb,", "MariaDB was assumed"),
                ("mysql", {"log": "/var/log/mariadb/a.log"}, "mariadb,", None),
                ("mysql", {"binary": "/usr/sbin/mariadbd", **gtids}, "mariadb,", None),
                ("mariadb", {}, "mariadb,", None),
                ("mysql", gtids, "mysql, data: /var/lib/mysql, port: 3307, settings: {gtid_mode: ", "8.0.30 or later was"),
                ("mysql", {"config": "/etc/mysql/mysql.conf.d/mysqld.cnf"}, "mysql,", "8.0.30 or later was"),
                ("mysql", {"binary": "/opt/mysql-8.4/bin/mysqld"},
                 "mysql, data: /var/lib/mysql, bindir: /opt/mysql-8.4/bin}", "8.0.30 or later was"),
                ("mysql", {"binary": "/opt/db/bin/mysqld"}, "ocf,", "the resource agent was kept"),
                ("mysql", {"replication_user": "repl", **gtids}, "ocf,", None)):
            with self.subTest(kind=kind, values=values):
                text, _, said = self.imported(agent(kind, **values))
                self.assertIn("engine: {type: " + engine, text)
                self.assertEqual(re.findall("MariaDB was assumed|8.0.30 or later was|the resource agent was kept", said),
                                 [note] if note else [])

    def test_a_short_stop(self):
        self.assertIn("stop_timeout is 19s, as in Pacemaker; Holdfast's default is 60s", self.imported(fci())[2])
        self.assertNotIn("stop_timeout", self.imported(fci(stop_timeout=60))[2])
        self.assertEqual(["stop_timeout is 20s" in said for _, said in self.with_ops('<op name="stop" timeout="20"/>')],
                         [True, True, False, False])

    def test_a_folder_however_it_is_spelt(self):
        for folder in ("/var/opt/mssql/", "/var//opt/./mssql/."):
            self.assertEqual(self.imported(fci(working_dir=folder))[1], "")
        for folder in ("/var/opt/mssql2", "/var/opt/mssql/b", "/var/opt", "var/opt/mssql"):
            self.assertIn("cannot import working_dir", self.imported(fci(working_dir=folder))[1])

    def test_data_in_another_folder(self):
        for mount in ("/srv/b/data", "/srv/b/", "/srv"):
            text, lost, _ = self.imported(fci(working_dir="/srv/b/", disk={"directory": mount}))
            self.assertIn("data: /srv/b/data,", text)
            self.assertIn("(engine.data) was guessed", lost)

    def test_several_servers(self):
        self.assertNotIn("Several on a node", self.imported(fci())[2])
        said = self.imported(fci("A") + fci("B").replace('id="g"', 'id="h"').replace('id="f"', 'id="e"'))[2]
        self.assertRegex(said, "B: this is another SQL Server in addition to A / "
                               ".*engine.port.*memorylimitmb.*Several on a node")
        self.assertIn("## Several on a node", (HERE.parents[1] / "docs/how-to/sql-server.md").read_text())


class Import(unittest.TestCase):
    maxDiff = None

    def expected(self, path, text):
        if os.environ.get("HF_UPDATE"):
            path.write_text(text)
        self.assertEqual(text, path.read_text(), path.name)

    def test_an_installation_that_is_not_whole(self):
        with tempfile.TemporaryDirectory() as folder:
            alone = shutil.copy(HOLDFAST, folder)
            done = subprocess.run([alone, "import", "pacemaker", os.devnull], capture_output=True, text=True)
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, "import command cannot execute .*holdfast-all: No such file")

    def test_samples(self):
        found = sorted(HERE.glob("*.xml"))
        self.assertGreaterEqual(len(found), 4)
        for path in found:
            with self.subTest(path.name):
                corosync = path.with_suffix(".corosync.conf")
                more = [corosync] if corosync.exists() else [os.devnull]
                code, out, err = run("import", "pacemaker", path, *more)
                self.expected(path.with_suffix(".yaml"), out)
                self.expected(path.with_suffix(".left"), err)
                self.assertNotIn(SECRET, out + err)
                self.assertEqual(code, 0 if "file is complete" in err else BAD_FILE)

    def test_a_complete_file_passes_the_checks_of_apply(self):
        _, out, _ = run("import", "pacemaker", HERE / "pcs.xml", HERE / "pcs.corosync.conf")
        with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file:
            file.write(out)
            file.flush()
            code, text, err = run("plan", file.name)
            self.assertIn("billing-db", text)
            self.assertEqual((code, err), (0, ""))

    def test_what_is_to_be_filled_in_is_all_that_is_wrong(self):
        _, out, err = run("import", "pacemaker", HERE / "crmsh.xml", os.devnull)
        places = [line for line in err.splitlines() if line.startswith("cluster.yaml:")]
        self.assertEqual(len(places), out.count("FILL-IN") - out.split("# Remaining")[1].count("FILL-IN"))
        self.assertTrue(all("FILL-IN" in place for place in places), places)

    def test_json(self):
        code, out, _ = run("import", "pacemaker", HERE / "crmsh.xml", os.devnull, "--json")
        answer = json.loads(out)
        self.assertEqual((code, answer["instances"]), (BAD_FILE, 4))
        self.assertTrue(answer["text"].startswith("# Generated by"))
        group = next(one for one in answer["left"] if one["where"] == "p_ip_lonely")
        self.assertIn("IPaddr2", group["what"])
        self.assertEqual((HERE / "crmsh.xml").read_text().splitlines()[group["line"] - 1].strip()[:24],
                         '<primitive id="p_ip_lone')

    def test_files_that_are_none(self):
        bomb = ('<!DOCTYPE cib [<!ENTITY a "aaaaaaaaaa">'
                + "".join(f'<!ENTITY {chr(98 + n)} "{f"&{chr(97 + n)};" * 10}">' for n in range(9)) + "]>")
        outside = '<!DOCTYPE cib [<!ENTITY x SYSTEM "file:///etc/passwd">]>'
        for data, said in ((b"", "invalid XML"), (b"no XML", "line 1"), (b"<cib><configuration>", "line 1"),
                           (b"<html/>", "not a Pacemaker CIB"), (b"<cib/>", "not a Pacemaker CIB"),
                           (b"\x00\xff\xfe<", "XML"), (b"<a>" * 5000, "XML"),
                           (cib(pgsql("p", pgdata="&j;"), before=bomb), ""),
                           (cib(pgsql("p", pgdata="&x;"), before=outside), ""),
                           (cib(before="<!DOCTYPE cib>"), "document type")):
            code, out, err = run("import", "pacemaker", "-", os.devnull, text=data)
            self.assertEqual((code, out), (BAD_FILE, ""), data[:40])
            self.assertIn(said, err)
            self.assertNotIn("root:", err)

    @staticmethod
    def groups(count):
        """So many, each with a disk, a server and a place."""
        resources = "".join(
            f'<group id="g{n}"><primitive id="f{n}" class="ocf" provider="heartbeat" type="Filesystem">'
            + nvpairs(device=f"/dev/disk/by-id/wwn-0x6001405a{n:024x}", directory=f"/srv/g{n}", fstype="xfs")
            + f"</primitive>{pgsql(f'p{n}', pgdata=f'/srv/g{n}/data')}</group>" for n in range(count))
        return resources, "".join(f'<rsc_location id="l{n}" rsc="g{n}" node="a" score="9"/>' for n in range(count))

    def test_time_grows_with_the_file(self):
        """Four times the groups take four times as long, or a little more; they took 60 times as long."""
        def used(count):
            before = resource.getrusage(resource.RUSAGE_CHILDREN).ru_utime
            out = run("import", "pacemaker", "-", os.devnull, text=cib(*self.groups(count)))[1]
            self.assertEqual(out.count("engine: {type: postgresql"), count)
            return resource.getrusage(resource.RUSAGE_CHILDREN).ru_utime - before
        small = min(used(200) for _ in range(3))
        self.assertLess(min(used(800) for _ in range(3)), 12 * max(small, 0.01))

    def test_large_files(self):
        def with_status(mib):
            return cib(*self.groups(2)).replace(b"</cib>", b"<status>" + b"<x/>" * (mib << 18) + b"</status></cib>")
        code, out, err = run("import", "pacemaker", "-", os.devnull, text=with_status(2))
        self.assertIn("  g1:", out)
        code, out, err = run("import", "pacemaker", "-", os.devnull, text=with_status(33))
        self.assertEqual((code, out), (BAD_FILE, ""))
        self.assertIn("the file is larger than 32 MiB", err)

    def test_what_does_not_fit_is_told(self):
        nodes = "".join(f'<node id="{n}" uname="n{n}"/>' for n in range(70))
        for text, left_out in ((cib(*self.groups(1), nodes=nodes), [f"n{n}" for n in range(64, 70)]),
                               (cib(*self.groups(1026)), ["p1024", "p1025"])):
            code, out, _ = run("import", "pacemaker", "-", os.devnull, "--json", text=text)
            told = [one["where"] for one in json.loads(out)["left"] if "not imported: a cluster" in one["what"]]
            self.assertEqual((code, told), (BAD_FILE, left_out))

    def test_no_value_becomes_a_key(self):
        """Whatever stands in the CIB stays a value, or a comment on one line."""
        evil = "x&#10;evil: true&#10;#&quot;}"
        resources = (f'<group id="{evil}">' + pgsql(evil, pgdata=evil, pgport=evil, pgdba=evil)
                     + f'<primitive id="{evil}f" class="ocf" provider="heartbeat" type="Filesystem">'
                     + nvpairs(device=evil, directory=evil, options=evil) + "</primitive></group>")
        _, out, err = run("import", "pacemaker", "-", os.devnull, text=cib(resources))
        self.assertFalse([line for line in out.splitlines() if line.startswith("evil")], out)
        self.assertNotIn("could not be read as YAML", err)

    def test_names_are_made_to_fit(self):
        resources = (pgsql("PG.Main", pgdata="/a/b") + pgsql("pg main", pgdata="/c/d") + pgsql("9", pgdata="/e")
                     + pgsql("x" * 300, pgdata="/g"))
        _, out, err = run("import", "pacemaker", "-", os.devnull, text=cib(resources))
        for name in ("pg_main:", "pg_main_2:", "instance:", "x" * 32 + ":"):
            self.assertIn(f"\n  {name} ", out)
        self.assertNotIn("name", [line.split(": ")[1][:4] for line in err.splitlines() if ": " in line])

    def test_usage(self):
        self.assertEqual(run("import", "pacemaker")[0], 2)
        self.assertEqual(run("import", "heartbeat", "x")[0], 2)
        self.assertEqual(run("import", "pacemaker", "/no/such/file")[0], BAD_FILE)


if __name__ == "__main__":
    HOLDFAST = sys.argv.pop(1)
    unittest.main()
