#!/usr/bin/python3
"""The metrics, the alert rules and the dashboard, as Prometheus's own promtool reads them.

    test_metrics.py METRICS_WORLD HOLDFAST

The texts come from the daemon's own status and history (world.c), the plan from `holdfast api`.
"""

import json
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(SOURCE / "test/plan"), str(SOURCE / "lab")]
import test_admit  # noqa: E402
import test_api  # noqa: E402
from support.metrics import Metrics  # noqa: E402

WORLD = None
RULES = SOURCE / "monitoring/alerts.yml"
DASHBOARD = json.loads((SOURCE / "monitoring/grafana.json").read_text())
QUERIES = [target["expr"] for panel in DASHBOARD["panels"] for target in panel["targets"]]
EVERYTHING = "plan measured failover failover restart"


def plan_of(**status):
    with tempfile.TemporaryDirectory() as folder, test_api.Daemon(folder, test_api.status_of(**status)) as daemon:
        return test_api.lines_of(daemon.path, b'{"verb":"plan","singles":true,"brief":true}')[0]["data"]


def scrapes(steps, plan=None):
    """Each has passed `promtool check metrics`."""
    plan = plan or (plan_of() if "plan" in steps else None)
    done = subprocess.run([WORLD, *steps.split()], input=json.dumps(plan), capture_output=True, text=True, check=True)
    return [Metrics(text) for text in done.stdout.split("\f")[:-1]]


def scrape(steps, plan=None):
    return scrapes(steps + " scrape", plan)[0]


class Texts(unittest.TestCase):
    def test_the_cluster(self):
        m = scrape("measured")
        self.assertEqual([m.value(name) for name in ("up", "quorate", "votes", "votes_expected", "witness_answers")],
                         [1, 1, 3, 4, 1])
        self.assertEqual(m.by("node_up", "node"), {"db1": 0, "db2": 1, "db3": 1})
        self.assertEqual(m.by("link_up", "node", network="private", observer="db3"), {"db1": 0, "db2": 1})
        self.assertEqual(m.by("instance_phase", "name", phase="online"), {"msgbox": 1, "main": 0, "sso": 0})
        self.assertEqual(m.value("instance_phase", name="main", phase="stranded"), 1)
        self.assertEqual(m.by("instance_owner", "node"), {"db3": 1})
        self.assertEqual(m.by("instance_wanted", "name"), {"msgbox": 1, "main": 1, "sso": 0})
        self.assertEqual(m.by("instance_recovery_expected_seconds", "name"), {"msgbox": 1.25})
        self.assertEqual(m.value("warnings", code="node-down"), 1)

    def test_every_phase_of_the_core(self):
        source = (SOURCE / "src/core/lifecycle.h").read_text()
        phases = re.findall(r"HF_(\w+),", source.split("enum hf_phase {")[1].split("}")[0])
        self.assertEqual(list(scrape("").by("instance_phase", "phase", name="main")), [p.lower() for p in phases])

    def test_use_against_capacity(self):
        now, later = scrapes("measured scrape hour scrape")
        self.assertEqual(now.by("node_capacity_cpu_cores", "node"), {"db3": 8})
        self.assertEqual(now.by("node_used_cpu_cores", "node"), {"db3": 1.5})
        self.assertEqual(now.by("instance_demand_memory_bytes", "name"), {"msgbox": 2000 << 20})
        self.assertEqual(now.by("instance_used_memory_bytes", "name"), {"msgbox": 1500})
        self.assertEqual(now.by("instance_filesystem_free_bytes", "mount"), {"/srv/msgbox": 900})
        self.assertEqual([name for name in later.names if "_used_" in name], [])

    def test_a_failover(self):
        m = scrape("failover")
        self.assertEqual(m.value("instance_last_failover_timestamp_seconds", name="msgbox", reason="node-lost",
                                 to="db2", **{"from": "db3"}), 1700000000.02)
        self.assertEqual(m.value("instance_last_outage_seconds", planned="false"), 1.92)
        self.assertEqual(m.by("instance_last_outage_phase_seconds", "phase"),
                         {"detection": 1.1, "decision": 0.02, "reservation": 0.008, "mount": 0.068, "address": 0.004,
                          "recovery": 0.7})

    def test_an_outage_that_is_not_known_has_no_series(self):
        self.assertEqual([name for name, _, _ in scrape("failover quorum-back").samples if "last_outage" in name], [])

    def test_a_stop_is_no_part_of_the_decision(self):
        phases = scrape("move").by("instance_last_outage_phase_seconds", "phase")
        self.assertEqual((phases["stop"], phases["decision"]), (0.015, 0.005))

    def test_what_is_no_failover(self):
        m = scrape("no-failovers restart")
        self.assertEqual({value for name, _, value in m.samples if "failover" in name}, {0})
        self.assertEqual(m.value("instance_last_outage_seconds", planned="true"), 0.82)
        self.assertEqual([m.value("instance_restarts_total", name=name) for name in ("msgbox", "main")], [1, 0])

    def test_counters_never_fall(self):
        every = scrapes("failover scrape scrape failover scrape-no-history scrape forget scrape failover scrape "
                        "no-quorum scrape")
        self.assertEqual([m.value("instance_failovers_total", name="msgbox", reason="node-lost", observer="db3")
                          for m in every], [1, 1, 1, 2, 2, 3, 3])

    def test_counters_begin_at_nothing(self):
        """Prometheus would take what a new process finds in history for failovers since its last scrape."""
        before, after = scrapes("failover failover web-starts scrape failover scrape")
        self.assertEqual([m.value("instance_failovers_total", name="msgbox", reason="node-lost")
                          for m in (before, after)], [0, 1])

    def test_the_same_on_all_nodes_or_says_whose(self):
        one, other = scrapes(EVERYTHING + " scrape on-db2 web-starts scrape")
        self.assertEqual(*([sample for sample in m.samples if "observer" not in sample[1]] for m in (one, other)))

    def test_survives_one_failure(self):
        self.assertEqual(scrape("plan").value("survives_one_failure"), 1)
        m = scrape("plan", plan_of(drained=("db3",)))
        self.assertEqual(m.value("survives_one_failure"), 0)
        self.assertEqual(m.by("node_loss_carried", "node"), {"db1": 0, "db2": 0})
        for m in (scrape(""), scrape("plan", plan_of(current=False))):
            self.assertEqual(m.names & {"holdfast_survives_one_failure", "holdfast_node_loss_carried"}, set())

    def test_without_quorum_only_what_it_sees_itself(self):
        m = scrape(EVERYTHING + " no-quorum")
        self.assertEqual((m.value("quorate"), m.value("state_current")), (0, 0))
        self.assertEqual([name for name, labels, _ in m.samples if "observer" not in labels], ["holdfast_up"])

    def test_without_a_daemon(self):
        self.assertEqual(scrapes(EVERYTHING + " scrape scrape-no-daemon")[1].samples, [("holdfast_up", {}, 0)])

    def test_names_stay_text(self):
        m = scrape("odd-names failover")
        self.assertEqual(m.by("instance_owner", "name", cluster="c\\"), {'a"} 1\nb\\ <é>': 1})

    def test_copies(self):
        m = scrape("copies")
        self.assertEqual(m.by("instance_role", "role"), {"primary": 1, "copy": 1})
        self.assertEqual(m.by("copy_safe", "name"), {"standby": 1})
        self.assertEqual(m.by("copies_safe", "name"), {"msgbox": 1})
        self.assertEqual(m.by("prepared_oldest_seconds", "name"), {})
        self.assertEqual(scrape("copies lag").by("prepared_oldest_seconds", "name"), {"msgbox": 4})
        self.assertFalse([name for name in scrape("").names if "cop" in name])

    def test_other_site(self):
        m = scrape("copies lag site")
        for name, value in (("standby", 0), ("streams", 1), ("lag_bytes", 700), ("lag_seconds", 3)):
            self.assertEqual(m.by(f"site_{name}", "name"), {"msgbox": value})
        self.assertEqual(scrape("copies lag").by("site_standby", "name"), {})

    def test_largest(self):
        m = scrape("plan measured largest")
        self.assertEqual((len(m.by("node_up", "node")), len(m.by("instance_wanted", "name"))), (64, 1000))
        self.assertLess(len(m.text), 2 << 20)


class Shipped(unittest.TestCase):
    """Series are those of real texts, from three targets."""

    def promtool(self, tests):
        with tempfile.NamedTemporaryFile("w", suffix=".yml") as file:
            json.dump({"rule_files": [str(RULES)], "evaluation_interval": "1m", "tests": tests}, file)
            file.flush()
            done = subprocess.run(["promtool", "test", "rules", file.name], capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def series(self, m, changed=None, minutes=20):
        """changed: {a part of a series' text: its values}"""
        found = []
        for line in m.text.splitlines():
            name, value = line.rsplit(" ", 1)
            values = next((values for part, values in (changed or {}).items() if part in name), f"{value}+0x{minutes}")
            for target in ("db1", "db2", "db3") if name.startswith("holdfast_") and "{" in name else ():
                found.append({"series": f'{name[:-1]},instance="{target}:5411"}}'.replace(
                    'observer="db3"', f'observer="{target}"'), "values": values})
        return found

    def check(self, m, changed, expected):
        """expected: [(minute, alert, its further labels or None when it is silent)]"""
        def query(minute, alert, labels):
            firing = f'ALERTS{{alertname="{alert}",alertstate="firing"}}'
            expr = f"count without (severity, alertstate, alertname) ({firing})"
            return {"expr": expr, "eval_time": f"{minute}m", "exp_samples": [] if labels is None else [
                {"labels": f'{{cluster="bts-prod",{labels}}}', "value": 1}]}
        self.promtool([{"interval": "1m", "input_series": self.series(m, changed),
                        "promql_expr_test": [query(*one) for one in expected]}])

    def test_each_rule_fires_once_and_ends(self):
        def between(before, during):
            return f"{before}+0x1 {during}+0x15 {before}+0x2"
        changed = {'code="last-vote"': between(0, 1), 'node_up{cluster="bts-prod",node="db1"': between(1, 0),
                   'observer="db3",name="main"': between(0, 2), 'code="link-down"': between(0, 1),
                   "last_failover": "_ _ 110+0x18"}
        firing = {"HoldfastInstanceDown": (3, 'name="main"'), "HoldfastNextFailureNotCarried": (7, ""),
                  "HoldfastNodeDown": (4, 'node="db1"'), "HoldfastNeedsAttention": (17, 'code="link-down"'),
                  "HoldfastFailover": (2, 'name="msgbox",reason="node-lost",from="db2",to="db3"')}
        self.assertEqual({*firing, "HoldfastNoQuorum"}, set(re.findall(r"alert: (\w+)", RULES.read_text())))
        self.check(scrape("plan measured failover failover"), changed, [(17, "HoldfastNoQuorum", None)] + [
            one for alert, (minute, labels) in firing.items()
            for one in ((minute - 1, alert, None), (minute, alert, labels), (19, alert, None))])

    def test_no_quorum(self):
        m = scrape("")
        self.check(m, {"quorate": "1 1 0 0 1"}, [(2, "HoldfastNoQuorum", None), (3, "HoldfastNoQuorum", ""),
                                                 (4, "HoldfastNoQuorum", None)])
        self.check(m, {"quorate": "1 1 stale"}, [(1, "HoldfastNoQuorum", None), (15, "HoldfastNoQuorum", "")])

    def test_one_node_without_quorum_is_not_the_cluster(self):
        quorate = [{"series": f'holdfast_quorate{{cluster="c",observer="{node}"}}', "values": f"{value}+0x9"}
                   for node, value in (("db1", 0), ("db2", 1))]
        self.promtool([{"interval": "1m", "input_series": quorate,
                        "alert_rule_test": [{"eval_time": "5m", "alertname": "HoldfastNoQuorum"}]}])

    def test_a_copy_that_is_down_is_no_outage(self):
        m = scrape("copies")
        self.assertEqual(m.value("instance_health", name="standby"), 1)
        self.check(m, {}, [(5, "HoldfastInstanceDown", None)])

    def test_blocked_commits_are_critical(self):
        m = scrape("copies commits-wait")
        self.assertEqual((m.value("health"), m.value("warnings", code="commits-wait", severity="critical")), (2, 1))
        self.check(m, {}, [(1, "HoldfastInstanceDown", 'name="msgbox"')])

    def test_a_promotion_is_a_failover_and_a_switchover_is_not(self):
        m = scrape("copies promotion")
        self.assertEqual(m.by("instance_last_outage_seconds", "planned", name="standby"), {"false": 1})
        self.assertEqual(m.value("instance_failovers_total", name="standby", reason="promoted"), 1)
        self.check(m, {'name="standby",reason="promoted",from': "0+0x20"},
                   [(1, "HoldfastFailover", 'name="standby",reason="promoted",from="db3",to="db2"')])
        m = scrape("copies switchover")
        self.assertEqual(m.by("instance_last_outage_seconds", "planned", name="standby"), {"true": 1})
        self.assertEqual(m.value("instance_failovers_total", name="standby", reason="promoted"), 0)

    def test_every_warning_code_has_a_severity(self):
        """tools/docs-checks compares the page with the sources."""
        table = re.findall(r'HF_WARNING\(\w+, "([a-z-]+)"', (SOURCE / "src/base/warnings.def").read_text())
        page = (SOURCE / "docs/reference/codes.md").read_text()
        page = page.split("\n## Warning codes\n")[1].split("\n### Codes used only in alerts\n")[0]
        self.assertCountEqual(table, re.findall(r"`([a-z-]+)`", "".join(re.findall(r"^\|[^|]*", page, re.M))))

    def test_a_drained_node_may_be_down(self):
        self.check(scrape(""), {'node_drained{cluster="bts-prod",node="db1"': "1+0x5 0+0x5"},
                   [(5, "HoldfastNodeDown", None), (9, "HoldfastNodeDown", 'node="db1"')])

    def test_a_node_that_is_up_and_says_nothing(self):
        series = [{"series": f'holdfast_{name}{{cluster="c",{label}="{node}"}}', "values": values}
                  for name, label, node, values in (("quorate", "observer", "db1", "1 1 stale _ _ _ 1"),
                                                    ("quorate", "observer", "db2", "1+0x6"),
                                                    ("node_up", "node", "db1", "1+0x6"),
                                                    ("node_up", "node", "db2", "1+0x6"))]
        self.promtool([{"interval": "1m", "input_series": series, "promql_expr_test": [
            {"expr": 'count by (node) (ALERTS{alertname="HoldfastNodeDown",alertstate="firing"})',
             "eval_time": f"{minute}m", "exp_samples": [{"labels": '{node="db1"}', "value": 1}] * (minute == 5)}
            for minute in (3, 5, 6)]}])

    def test_every_name_is_put_out(self):
        every = {*scrape(EVERYTHING).names, *scrape("copies lag backups").names}
        for file in (RULES, SOURCE / "monitoring/grafana.json"):
            self.assertEqual(set(re.findall(r"holdfast_\w+", file.read_text())) - every, set(), file)

    def test_every_query_of_the_dashboard_has_an_answer(self):
        series = self.series(scrape(f"copies backups {EVERYTHING} move move lag"), minutes=1)
        self.promtool([{"interval": "1m", "input_series": series, "promql_expr_test": [
            {"expr": f"count({query.replace('$cluster', 'bts-prod')}) > bool 0", "eval_time": "1m",
             "exp_samples": [{"labels": "{}", "value": 1}]} for query in QUERIES]}])


if __name__ == "__main__":
    WORLD = str(Path(sys.argv.pop(1)).resolve())
    test_admit.HOLDFAST = str(Path(sys.argv.pop(1)).resolve())
    unittest.main()
