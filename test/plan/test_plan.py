#!/usr/bin/python3
"""`holdfast plan` as a person runs it: the examples and their stated verdicts, the pages it writes,
a cluster that runs, and what it refuses.

    test_plan.py HOLDFAST

The tables are compared with test/plan/*.txt; HF_UPDATE=1 rewrites those: read the difference.
"""

import json
import os
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent))
import support_cli  # noqa: E402
from support_cli import Daemon, Page  # noqa: E402

EXAMPLES = HERE.parent.parent / "examples"
HOLDFAST = None
STATED = re.compile(r"^# holdfast plan: (.*)$", re.M)
NOT_CARRIED = 8


def plan(*args, text=None, socket_path="/nonexistent"):
    done = subprocess.run([HOLDFAST, "plan", *map(str, args)], input=text, capture_output=True,
                          text=True, timeout=120, cwd=EXAMPLES.parent,
                          env={"HOLDFAST_SOCKET": socket_path, "PATH": "/usr/bin"})
    return done.returncode, done.stdout, done.stderr


def plan_json(*args, **kwargs):
    code, out, err = plan(*args, "--json", **kwargs)
    assert out, err
    indents = [[len(line) - len(line.lstrip()) for line in text.splitlines()]
               for text in (out, json.dumps(json.loads(out), indent=2))]
    assert indents[0] == indents[1], "it is laid out as one document"
    return code, json.loads(out)


def loss(answer, name):
    return next(one for one in answer["losses"] if one["name"] == name)


def zones(labels, instance="", capacity="64GiB"):
    nodes = "".join(f"  db{n}: {{public: 10.0.1.{n}, site: {label}, capacity: {{memory: {capacity}}}}}\n"
                    for n, label in enumerate(labels, 1))
    return (f"cluster: prod\nnodes:\n{nodes}instances:\n  orders:\n    storage: replicated\n"
            f"    engine: {{type: postgresql, data: /var/lib/orders}}\n{instance}")


class Sites(unittest.TestCase):
    FOUR = "    owners: {possible: [db1, db2, db3, db4]}\n"

    def judge(self, *args):
        _, answer = plan_json("-", text=zones(*args))
        return {site["site"]: ([part for part in ("quorum", "data", "capacity") if not site[part]],
                               site["instances"][0]["commits"]) for site in answer["sites"]}

    def test_three_sites_survive_each_loss(self):
        for labels in ("abc", "aabbc", "aAbBc"):
            with self.subTest(labels):
                self.assertEqual(self.judge(labels), dict.fromkeys("abc", ([], "cross-site")))
        code, out, _ = plan("-", text=zones("aabbc"))
        self.assertEqual(code, 0)
        self.assertIn("site a: quorum ok (3 of 5 votes), data ok, capacity ok\n"
                      "  orders: fails over to db3; commits continue and still reach two sites\n", out)

    def test_two_data_sites_and_a_voter(self):
        self.assertEqual(self.judge("aabbc", self.FOUR),
                         {"a": ([], "one-site"), "b": ([], "one-site"), "c": ([], "cross-site")})
        self.assertEqual(self.judge("aabbc", self.FOUR + "    replicas: {cross_site: required}\n"),
                         {"a": (["data"], "blocked"), "b": (["data"], "blocked"), "c": ([], "cross-site")})

    def test_the_pair_of_three_members_is_lost(self):
        self.assertEqual(self.judge("aabcc", "    owners: {possible: [db1, db2, db3]}\n")["a"], ([], "no-replica"))
        self.assertEqual(self.judge("aab")["a"], (["quorum"], "stopped"))

    def test_without_the_key_commits_can_stay_at_one_site(self):
        for rule in ("commit: quorum", "commit: all, preferred: 1"):
            with self.subTest(rule):
                sites = self.judge("aabbc", f"    replicas: {{cross_site: off, {rule}}}\n")
                self.assertEqual(sites, {"a": (["data"], "stopped"), "b": (["data"], "one-site"), "c": ([], "one-site")})

    def test_capacity_includes_other_instances(self):
        app = "".join(f"  app{n}: {{engine: {{type: service, unit: app{n}.service}}, demand: {{memory: 40GiB}}}}\n"
                      for n in range(4))
        self.assertEqual([failed for failed, _ in self.judge("aabbc", app).values()], [["capacity"], ["capacity"], []])


class Examples(unittest.TestCase):
    def test_stated_verdicts(self):
        stated = {path: found[1] for path in sorted(EXAMPLES.glob("*.yaml"))
                  if (found := STATED.search(path.read_text()))}
        self.assertGreaterEqual(len(stated), 4)
        for path, verdict in stated.items():
            with self.subTest(path.name):
                code, answer = plan_json(path)
                self.assertEqual(answer["verdict"]["text"], verdict)
                self.assertEqual(code, 0 if answer["verdict"]["holds"] else NOT_CARRIED)
                self.assertTrue(all(one["proved"] for one in answer["losses"]))

    def test_every_example_is_planned(self):
        for path in sorted(EXAMPLES.glob("*.yaml")):
            with self.subTest(path.name):
                self.assertIn(plan(path)[0], (0, NOT_CARRIED))

    def test_platform_is_whole(self):
        """Each layout has all the platform's databases, and the big one three message boxes."""
        wanted = {"BizTalkMsgBoxDb", "BizTalkMgmtDb", "BizTalkDTADb", "SSODB",
                  "BizTalkRuleEngineDb", "BAMPrimaryImport", "BAMStarSchema", "BAMAnalysis",
                  "BAMArchive"}
        for name in ("active-passive", "active-active", "active-active-passive", "replicated",
                     "active-active-active-passive"):
            found = set(re.findall(r"name: (\w+), written_by",
                                   (EXAMPLES / f"bts-{name}.yaml").read_text()))
            self.assertEqual(wanted - found, set(), name)
        self.assertLessEqual({"BizTalkMsgBoxDb2", "BizTalkMsgBoxDb3"}, found)

    def test_rules_follow_the_primary(self):
        def after_loss_of_db1(rules, more):
            text = ("cluster: c\nnodes: {db1: 10.0.0.1, db2: 10.0.0.2, db3: 10.0.0.3}\ninstances:\n"
                    "  a: {storage: replicated, engine: {type: postgresql, data: /srv/a}, "
                    f"owners: {{preferred: [db1, db2]}}, {rules}: [b]}}\n  b: {{{more}}}\n")
            case = loss(plan_json("-", text=text)[1], "db1")
            return ({move["instance"]: move["to"] for move in case["moves"] if "@" not in move["instance"]},
                    [one["instance"] for one in case["left_out"]])
        service = "engine: {type: service, unit: b.service}, owners: "
        other = "storage: replicated, engine: {type: postgresql, data: /srv/b, port: 5433}, owners: "
        for rules, more, expected in (
                ("together_with", service + "{preferred: [db3]}", ({"a": "db2", "b": "db2"}, [])),
                ("together_with", service + "{possible: [db1, db3]}", ({"a": "db3", "b": "db3"}, [])),
                ("together_with", service + "{possible: [db1]}", ({"a": "db2"}, ["b"])),
                ("apart_from", service + "{possible: [db2]}", ({"a": "db3"}, [])),
                ("apart_from", service + "{preferred: [db2]}", ({"a": "db3"}, [])),
                ("apart_from", other + "{preferred: [db2]}", ({"a": "db3"}, [])),
                ("together_with", other + "{preferred: [db1, db3]}", ({"a": "db2", "b": "db2"}, []))):
            with self.subTest(rules=rules, more=more):
                self.assertEqual(after_loss_of_db1(rules, more), expected)

    def test_proposed_node_heals(self):
        """The passive node that the plan proposes, written into the file, carries everything."""
        path = EXAMPLES / "bts-active-active.yaml"
        _, answer = plan_json(path)
        amount = next(c for c in answer["heal"]["changes"] if c["kind"] == "add-node")["amount"]
        node = (f"  db9: {{public: 10.77.0.19, private: 10.77.1.19, role: passive, capacity: "
                f"{{cpu: {amount['cpu']}m, memory: {amount['memory']}MiB, "
                f"network: {amount['network']}Mbit, iops: {amount['iops']}}}}}\n")
        text = path.read_text().replace("witness:", node + "witness:", 1)
        code, healed = plan_json("-", text=text)
        self.assertEqual((code, healed["verdict"]["node"]["carried"]), (0, 3))


class Golden(unittest.TestCase):
    maxDiff = None

    def check(self, name, *args):
        out = plan(*args)[1]
        path = HERE / f"{name}.txt"
        if os.environ.get("HF_UPDATE"):
            path.write_text(out)
        self.assertEqual(out, path.read_text())

    def test_tables(self):
        self.check("active_active", "examples/bts-active-active.yaml")
        self.check("active_active_active_passive", "--all",
                   "examples/bts-active-active-active-passive.yaml")
        self.check("replicated_platform", "examples/bts-replicated.yaml")
        self.check("unknown", "examples/bts-prod.yaml")
        self.check("no_capacities", "examples/replicated.yaml")

    def test_topologies(self):
        self.check("topologies", "examples/bts-active-active.yaml", "--topology", "all")


def on_terminal(columns, *args, **env):
    """What a terminal of so many columns shows."""
    terminal = support_cli.Terminal(columns, HOLDFAST, "plan", *args, cwd=EXAMPLES.parent, **env)
    return terminal.left()


class Terminal(unittest.TestCase):
    def test_fits(self):
        for columns in (80, 100, 140):
            for name in ("active-active", "active-active-active-passive"):
                shown = on_terminal(columns, EXAMPLES / f"bts-{name}.yaml")
                plain = re.sub(r"\x1b\[[0-9;]*m", "", shown)
                self.assertLessEqual(max(map(len, plain.splitlines())), columns)
                self.assertIn("MOVES", plain)
                self.assertIn("-> db2", plain)

    def test_colours(self):
        path = EXAMPLES / "bts-active-active.yaml"
        self.assertIn("\x1b[48;5;208", on_terminal(100, path))
        self.assertNotIn("\x1b", on_terminal(100, path, NO_COLOR="1"))
        self.assertNotIn("\x1b", plan(path)[1])


class Json(unittest.TestCase):
    def test_structure(self):
        code, answer = plan_json(EXAMPLES / "bts-active-active.yaml", "--topology", "N+1,2+1")
        self.assertEqual(code, NOT_CARRIED)
        self.assertEqual([one["name"] for one in answer["losses"]], ["", "db1", "db2", "db1+db2"])
        self.assertEqual([t["topology"] for t in answer["topologies"]], ["N+1", "2+1"])
        db1 = loss(answer, "db1")
        self.assertEqual(db1["lost"], ["db1"])
        self.assertEqual(set(db1["utilisation"]), {"db2"})
        self.assertIn({"instance": "msgbox", "from": "db1", "to": "db2"}, db1["moves"])
        self.assertEqual({one["code"] for one in db1["left_out"]}, {"no-room"})
        self.assertIsNone(db1["recovery_ms"])
        self.assertFalse(loss(answer, "db1+db2")["quorum"])
        self.assertEqual(answer["heal"]["goal"], "node")

    def test_sums(self):
        """Utilisation is what stands in the file, added up."""
        _, answer = plan_json(EXAMPLES / "bts-active-passive.yaml")
        total = sum(one["demand"]["memory"] for one in answer["instances"])
        capacity = answer["nodes"][1]["capacity"]["memory"]
        self.assertAlmostEqual(loss(answer, "db1")["utilisation"]["db2"]["memory"],
                               100 * total / capacity, delta=0.1)


class Html(unittest.TestCase):
    def test_page(self):
        with tempfile.TemporaryDirectory() as folder:
            path = Path(folder, "plan.html")
            plan(EXAMPLES / "bts-active-active-active-passive.yaml", "--html", path, "--topology",
                 "all")
            text = path.read_text()
        page = Page(text)
        self.assertNotIn("script", page.count)
        self.assertIn("prefers-color-scheme:dark", text)
        self.assertEqual(page.count["svg"], 7)  # bars, five heat maps, pairs
        self.assertGreaterEqual(page.count["rect"], 5 * 5 * 4)
        self.assertIn("any two-node failure leaves no node for bam_archive", page.text)
        self.assertIn(", short by", page.text)

    def test_names_are_escaped(self):
        text = (EXAMPLES / "two-node.yaml").read_text().replace("site: a", "site: 'a<b>&c'")
        text = text.replace("site: b", "site: 'a<b>&c'")
        with tempfile.TemporaryDirectory() as folder:
            path = Path(folder, "plan.html")
            code, _, _ = plan("-", "--html", path, text=text)
            if code != 7:  # the file may refuse such a name; the page never carries it raw
                self.assertNotIn("<b>&c", path.read_text())
                Page(path.read_text())

    def test_no_such_folder(self):
        code, _, err = plan(EXAMPLES / "two-node.yaml", "--html", "/nonexistent/plan.html")
        self.assertEqual(code, 1)
        self.assertIn("cannot write", err)


class Running(unittest.TestCase):
    """From where a cluster has its instances now."""

    def run_with(self, status, *args, example="bts-active-active-passive"):
        with tempfile.TemporaryDirectory() as folder:
            text = (EXAMPLES / f"{example}.yaml").read_text()
            daemon = Daemon(folder, {"export": {"text": text}, "status": status})
            try:
                return plan_json(*args, socket_path=daemon.path)
            finally:
                daemon.close()

    def status(self, owners, down=(), drained=()):
        nodes = [{"name": n, "state": "down" if n in down else "up", "drained": n in drained,
                  "quarantined": False} for n in ("db1", "db2", "db3")]
        names = ["sso", "msgbox", "management", "tracking", "bam", "bam_star", "bam_analysis",
                 "bam_archive"]
        return {"nodes": nodes,
                "instances": [{"name": name, "owner": owners.get(name, "db2"), "target": None,
                               "wanted": True, "recovery_ms": 900 if name == "msgbox" else None}
                              for name in names]}

    def test_from_now(self):
        owners = {"msgbox": "db3", "sso": "db1", "bam_analysis": "db1", "bam_archive": "db1"}
        code, answer = self.run_with(self.status(owners))
        self.assertEqual((code, answer["from"]), (0, "cluster"))
        where = {one["name"]: (one["now"], one["node"]) for one in answer["instances"]}
        self.assertEqual(where["msgbox"], ("db3", "db3"))
        self.assertEqual(loss(answer, "")["moves"], [])
        self.assertEqual(loss(answer, "db3")["moves"][0]["from"], "db3")
        self.assertEqual(loss(answer, "db3")["recovery_ms"], 900)
        self.assertIsNone(loss(answer, "db1")["recovery_ms"])  # one of them is not known

    def test_no_recovery_without_quorum(self):
        _, answer = self.run_with(self.status({"msgbox": "db3"}))
        self.assertEqual(loss(answer, "db3")["recovery_ms"], 900)
        self.assertIsNone(loss(answer, "db1+db3")["recovery_ms"])

    def test_what_was_measured(self):
        """Where the file states nothing, what the cluster says that it counts with. It keeps
        nothing down, unless the policy says that placement goes by it."""
        bare = re.sub(r", capacity: \{[^}]*\}|\n    (demand|degraded): .*", "",
                      (EXAMPLES / "bts-active-active-passive.yaml").read_text())
        self.assertNotIn("memory:", bare)
        gib = 1 << 30
        status = self.status({"msgbox": "db1"})
        for node in status["nodes"]:
            node["capacity"] = {"counts": {"cpu_milli": None, "memory_bytes": 64 * gib}}
        for one in status["instances"]:
            size = 50 if one["name"] in ("msgbox", "tracking", "bam") else None
            one["demand"] = {"counts": {"memory_bytes": size and size * gib}}
        for policy, left_out, verdict in (("", 0, "any single node failure is tolerated, with overload; "),
                                          (", measured: counts", 1, "single node failures: ")):
            text = bare.replace("survive: 1", f"survive: 1{policy}")
            self.assertEqual(text.count("measured: counts"), left_out)
            with tempfile.TemporaryDirectory() as folder:
                daemon = Daemon(folder, {"export": {"text": text}, "status": status})
                try:
                    code, answer = plan_json(socket_path=daemon.path)
                finally:
                    daemon.close()
            self.assertEqual({n["capacity"]["memory"] for n in answer["nodes"]}, {64 * 1024})
            self.assertEqual(code, NOT_CARRIED)  # each of the three fills a node
            db1 = loss(answer, "db1")
            self.assertEqual(len(db1["left_out"]), left_out)
            self.assertEqual((db1["carried"], db1["slowly"]), (not left_out, not left_out))
            self.assertTrue(answer["verdict"]["text"].startswith(verdict), answer["verdict"])
            self.assertIn("add-node", {one["kind"] for one in answer["heal"]["changes"]})

    def test_node_down(self):
        code, answer = self.run_with(self.status({}, down=("db1",)))
        self.assertEqual(code, NOT_CARRIED)  # two of three votes are left: one more is too much
        self.assertEqual({one["name"] for one in answer["losses"]}, {"", "db2", "db3", "db2+db3"})
        self.assertFalse(loss(answer, "db2")["quorum"])

    def test_witness_counts_when_it_votes(self):
        for expected, votes in ((2, 2), (3, 3)):
            status = self.status({}) | {"cluster": {"nodes": 2, "expected": expected}}
            status["nodes"].pop()
            _, answer = self.run_with(status, example="bts-active-active")
            self.assertEqual(answer["votes"], votes)
            self.assertEqual(loss(answer, "db1")["quorum"], votes == 3)

    def test_drained(self):
        _, answer = self.run_with(self.status({}, drained=("db1",)))
        self.assertTrue(loss(answer, "db2")["quorum"])  # it votes, and carries nothing
        self.assertNotIn("db1", loss(answer, "db2")["utilisation"])


class Refused(unittest.TestCase):
    def test_no_daemon(self):
        self.assertEqual(plan()[0], 3)

    def test_bad_file(self):
        code, _, err = plan("-", text="cluster: x\nnodes: 5\n")
        self.assertEqual(code, 7)
        self.assertIn("standard input:2:", err)
        self.assertEqual(plan("/nonexistent.yaml")[0], 7)

    def test_bad_topology(self):
        for word in ("active/sometimes", "N+", "1+1,,2+1"):
            self.assertEqual(plan(EXAMPLES / "two-node.yaml", "--topology", word)[0], 2, word)

    def test_survive_two(self):
        path = EXAMPLES / "bts-active-active-active-passive.yaml"
        text = path.read_text().replace("survive: 1", "survive: 2")
        code, answer = plan_json("-", text=text)
        self.assertEqual((code, answer["verdict"]["required"]), (NOT_CARRIED, 2))


class Replicated(unittest.TestCase):
    @staticmethod
    def cluster(memory, more=""):
        nodes = "".join(f"  db{n}: {{public: 10.0.0.{n}, capacity: {{cpu: 16, memory: {memory}GiB}}}}\n"
                        for n in (1, 2, 3))
        return (f"cluster: c\nnetworks: {{public: {{subnet: 10.0.0.0/24}}}}\nnodes:\n{nodes}instances:\n"
                "  orders:\n    storage: replicated\n    engine: {type: postgresql, data: /var/lib/orders}\n"
                f"    address: 10.0.0.100\n    demand: {{cpu: 1, memory: 16GiB}}\n{more}")

    def test_losing_the_primary_is_a_promotion(self):
        code, answer = plan_json("-", text=self.cluster(32))
        self.assertEqual((code, answer["verdict"]["node"]["carried"]), (0, 3))
        self.assertEqual([(one["instance"], one["promotion"]) for one in loss(answer, "db1")["moves"]],
                         [("orders", True)])
        self.assertEqual(loss(answer, "db2")["moves"], [])

    def test_a_running_cluster_follows_its_assessment(self):
        def loss_of_db1(successor, fenced=True):
            online = {"owner": "db1", "phase": "online", "wanted": True}
            status = {"nodes": [{"name": f"db{n}", "state": "up"} for n in (1, 2, 3)], "instances": [
                {**online, "name": "orders", "next": successor, "can_fail_over": bool(successor)},
                {**online, "name": "app", "next": "db2", "can_fail_over": fenced}]}
            text = self.cluster(32, "  app:\n    engine: {type: service, unit: app.service}\n")
            with tempfile.TemporaryDirectory() as folder:
                daemon = Daemon(folder, {"export": {"text": text}, "status": status})
                try:
                    return loss(plan_json(socket_path=daemon.path)[1], "db1")
                finally:
                    daemon.close()
        for node in ("db2", "db3"):
            self.assertIn(("orders", node), [(one["instance"], one["to"]) for one in loss_of_db1(node)["moves"]])
        self.assertIn("not-synchronized", str(loss_of_db1(None)["left_out"]))
        self.assertIn("not-fenced", str(loss_of_db1("db2", fenced=False)["left_out"]))

    def test_a_replica_that_cannot_replicate_confirms_no_commit(self):
        def loss_of_db3(**of_db2):
            online = {"phase": "online", "wanted": True}
            members = [{**online, "name": f"orders@db{n}", "owner": f"db{n}", "role": "replica" if n > 1 else "primary",
                        **(of_db2 if n == 2 else {})} for n in (1, 2, 3)]
            status = {"nodes": [{"name": f"db{n}", "state": "up"} for n in (1, 2, 3)],
                      "instances": [{**online, "name": "orders", "owner": "db1", "members": members}]}
            with tempfile.TemporaryDirectory() as folder:
                daemon = Daemon(folder, {"export": {"text": self.cluster(32, "")}, "status": status})
                try:
                    return loss(plan_json(socket_path=daemon.path)[1], "db3")["left_out"]
                finally:
                    daemon.close()
        self.assertEqual(loss_of_db3(state="streaming"), [])
        self.assertEqual(loss_of_db3(state="disconnected", synchronized=True), [])      # only for a moment
        self.assertIn("few-replicas", str(loss_of_db3(state="disconnected")))
        self.assertIn("few-replicas", str(loss_of_db3(lag={"apply_fails": True})))

    def test_replicas_use_capacity(self):
        other = "  app:\n    engine: {type: service, unit: app.service}\n    demand: {cpu: 1, memory: 20GiB}\n"
        self.assertEqual(plan("-", text=self.cluster(32, other))[0], NOT_CARRIED)
        self.assertEqual(plan("-", text=self.cluster(64, other))[0], 0)

    def test_blocked_commits_are_not_tolerated(self):
        code, answer = plan_json("-", text=self.cluster(32, "    copies: {required: 2}\n"))
        self.assertEqual((code, answer["verdict"]["node"]["carried"]), (NOT_CARRIED, 0))
        self.assertIn("any single node failure blocks commits on orders",
                      plan("-", text=self.cluster(32, "    copies: {required: 2}\n"))[1])

    def test_roles(self):
        for roles, required, tolerated in (("db2: {promote: false}", 1, 3), ("db2: {synchronous: false}", 1, 1),
                                           ("db2: {delay: 1h}", 0, 3), ("db1: {promote: false}, db2: {delay: 1h}", 0, 2)):
            more = f"    members: {{{roles}}}\n    copies: {{required: {required}}}\n"
            _, answer = plan_json("-", text=self.cluster(32, more))
            self.assertEqual(answer["verdict"]["node"]["carried"], tolerated, more)

    def test_quorum_commit_and_two_failures(self):
        nodes = "".join(f"  db{n}: {{public: 10.0.0.{n}}}\n" for n in (4, 5))
        text = self.cluster(32).replace("instances:", f"{nodes}policy: {{survive: 2}}\ninstances:")
        for rule, code in (("required: 1", NOT_CARRIED), ("commit: all", 0), ("required: 2, preferred: 4", 0)):
            self.assertEqual(plan("-", text=f"{text}    copies: {{{rule}}}\n")[0], code, rule)


if __name__ == "__main__":
    HOLDFAST = str(Path(sys.argv.pop(1)).resolve())
    unittest.main()
