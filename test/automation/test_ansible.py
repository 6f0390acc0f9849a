#!/usr/bin/python3
"""The Ansible role can be installed, and names the variable that is wrong. These tests contact no host."""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROLES = Path(__file__).resolve().parents[2] / "ansible/roles"
CONFIG = {"cluster": "prod", "nodes": {"db1": {"public": "10.77.0.11"}}}
PLAY = [{"hosts": "all", "gather_facts": False, "connection": "local",
         "tasks": [{"import_role": {"name": "holdfast", "tasks_from": "variables"}}]}]


def check(cases, group="holdfast"):
    """Runs each set of variables as one host. Returns the error of each, or None if it passed."""
    hosts = {f"db1.case{n}": case for n, case in enumerate(cases)}
    with tempfile.TemporaryDirectory() as directory:
        Path(directory, "inventory.json").write_text(json.dumps({group: {"hosts": hosts}}))
        Path(directory, "site.yml").write_text(json.dumps(PLAY))
        env = {**os.environ, "LC_ALL": "C.UTF-8", "ANSIBLE_HOME": directory, "ANSIBLE_ROLES_PATH": str(ROLES)}
        done = subprocess.run(["ansible-playbook", "-i", "inventory.json", "site.yml"], cwd=directory, env=env,
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    assert len(re.findall(r"^db1\S+ +: ok=", done.stdout, re.MULTILINE)) == len(hosts), done.stdout + done.stderr
    failed = dict(re.findall(r"^fatal: \[(\S+)\]: FAILED! => (.*)", done.stdout, re.MULTILINE))
    return [json.loads(failed[host])["msg"] if host in failed else None for host in hosts]


class Variables(unittest.TestCase):
    def test_valid_variables_pass(self):
        self.assertEqual([None] * 3, check([
            {"holdfast_config": "cluster: prod\nnodes: {db1: db1.example.com}\n"},
            {"holdfast_config": "cluster: prod\nnodes:\n  db1: {public: 10.77.0.11}\n"},
            {"holdfast_config": CONFIG, "holdfast_package_file": "files/holdfast.rpm", "holdfast_timeout": "300",
             "holdfast_apply_options": ["--yes"]}]))

    def test_both_names_of_the_backup_section(self):
        secrets = {"holdfast_backup_key": "AGE-SECRET-KEY-1", "holdfast_backup_credentials": "[default]\na = b"}
        section = {"encryption_key": "/etc/key", "credentials": "/etc/credentials"}
        self.assertEqual([None, None], check([{"holdfast_config": {**CONFIG, name: section}, **secrets}
                                              for name in ("backup", "shipping")]))

    def test_missing_or_incomplete_configuration(self):
        for error in check([{}, {"holdfast_config": "cluster.yaml"}, {"holdfast_config": {"cluster": "prod"}}]):
            self.assertRegex(error, "^Set holdfast_config")

    def test_only_the_wrong_variable_is_named(self):
        mistakes = {"holdfast_hosts": "db1.case0,db2", "holdfast_node_name": "pg1", "holdfast_timeout": "5min",
                    "holdfast_package_file": "holdfast.tar.gz", "holdfast_apply_options": "--yes",
                    "holdfast_module_packages": "holdfast-postgresql-17", "holdfast_extra_packages": "postgresql",
                    "holdfast_disabled_services": "postgresql", "holdfast_backup_key": "AGE-SECRET-KEY-1",
                    "holdfast_backup_credentials": "[default]", "holdfast_test_alerts": True,
                    "holdfast_instances": [{"name": "orders", "database": "shop"}]}
        errors = check([{"holdfast_config": CONFIG, name: value} for name, value in mistakes.items()])
        self.assertEqual([[name] for name in mistakes], [re.findall(r"holdfast_\w+", error) for error in errors])

    def test_missing_inventory_group(self):
        self.assertRegex(check([{"holdfast_config": CONFIG}], group="databases")[0], "^Add .* inventory group")


class Galaxy(unittest.TestCase):
    def test_a_tar_file_of_the_role_can_be_installed(self):
        with tempfile.TemporaryDirectory() as directory:
            subprocess.run(["tar", "-czf", "holdfast.tar.gz", "-C", ROLES, "holdfast"], cwd=directory, check=True)
            subprocess.run(["ansible-galaxy", "role", "install", "-p", "roles", "holdfast.tar.gz,,holdfast"],
                           cwd=directory, env={**os.environ, "LC_ALL": "C.UTF-8", "ANSIBLE_HOME": directory},
                           stdin=subprocess.DEVNULL, capture_output=True, check=True)
            for file in ROLES.rglob("*.yml"):
                self.assertEqual(file.read_text(), Path(directory, "roles", file.relative_to(ROLES)).read_text())


if __name__ == "__main__":
    if not shutil.which("ansible-playbook"):
        print("ansible-core is not installed")
        sys.exit(77)
    unittest.main()
