"""The packaged Ansible role builds a cluster from the manual's playbook, and a second run changes nothing."""

import os
import re
import secrets
import shutil
import subprocess
import tempfile
import textwrap
from pathlib import Path

from support import REPOSITORY, database
from support.cluster import TOLERANT
from support.production import production
from support.systemd_world import package
from support.world import expect

CLUSTER = "released-systemd"
# `create` gives the nodes 15 s to try the bucket with rclone, which is too short beside a second lab.
ALONE = ("systemd_ansible_production",)
PLAY_S = 1200
TOKEN = re.compile(r"hf1-\w+-\w+-")


def _write_project(directory, files=("inventory", "site.yml")):
    page = (REPOSITORY / "docs/how-to/automate.md").read_text(encoding="utf-8")
    for name, block in zip(files, re.findall(r"```(?:ini|jinja)\n(.*?) *```", page, re.DOTALL)):
        (directory / name).parent.mkdir(exist_ok=True)
        (directory / name).write_text(textwrap.dedent(block))
    shutil.copy(package(), directory / "holdfast.deb")
    shutil.copy(next(package().parent.glob("holdfast-postgresql-17_*.deb")), directory / "holdfast-postgresql-17.deb")
    subprocess.run(["dpkg-deb", "--extract", package(), directory / "package"], check=True)
    (directory / "roles").symlink_to("package/usr/share/holdfast/ansible/roles")


def _play(world, directory, *options, succeeds=True):
    """Returns the hosts that changed."""
    env = {**os.environ, "LAB": world.lab.name, "PYTHONPATH": str(REPOSITORY / "lab"), "LC_ALL": "C.UTF-8",
           "ANSIBLE_HOME": str(directory / "home"), "ANSIBLE_PIPELINING": "1",
           "ANSIBLE_PYTHON_INTERPRETER": "/usr/bin/python3",
           "ANSIBLE_CONNECTION_PLUGINS": str(REPOSITORY / "test/automation/connection_plugins")}
    done = subprocess.run(["ansible-playbook", "-i", "inventory", "site.yml", "-vvv", "-c", "lab_node", "-u", "root",
                           *options], cwd=directory, env=env, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, timeout=PLAY_S, check=False)
    with (directory / "log").open("a") as log:
        log.write(done.stdout)
    recap = re.findall(r"^(db\d) +: ok=\d+ +changed=(\d+)", done.stdout, re.MULTILINE)
    expect(recap and (done.returncode == 0) == succeeds, f"the play {options} ends as expected: {done.stdout[-6000:]}")
    return [host for host, changed in recap if int(changed)]


def _state(world):
    return (world.cluster.status()["cluster"]["config_version"], world.cluster.postmaster("msgbox"),
            [world.pid(node, "holdfastd") for node in world.cluster.members()])


def _reinstalled_first_node_joins(world, directory):
    world.cluster.run("db2", "move", "msgbox", "db3")
    world.shell("db1", "systemctl stop holdfastd; systemctl stop corosync; "
                       "rm -r /etc/holdfast/node /etc/corosync/authkey /etc/corosync/corosync.conf /var/lib/holdfast/*")
    expect(_play(world, directory, "--limit", "db1") == ["db1"], "db1 is set up again")
    world.cluster.wait_members(3)
    expect(len(world.cluster.status("db1")["nodes"]) == 3, "db1 did not create a second cluster")


def test_systemd_ansible(world):
    config = world.yaml.replace(TOLERANT, "").replace("version: 15", f"version: {database.version_in(world.lab)}")
    config = TOLERANT + config
    with tempfile.TemporaryDirectory() as name:
        directory = Path(name)
        _write_project(directory)
        (directory / "cluster.yaml").write_text(config)
        expect(_play(world, directory) == ["db1", "db2", "db3"], "the first run changes every node")
        world.on_all("test -f /usr/lib/postgresql/17/lib/holdfast_commit.so")
        world.wait_home()
        before = _state(world)
        expect(_play(world, directory) == [], "the second run changes nothing")

        changed = config.replace("{failures: 0}", "{failures: 8}")
        (directory / "mapping.yml").write_text("holdfast_config:\n" + textwrap.indent(changed, "  "))
        expect(_play(world, directory, "--limit", "db2", "--check", "-e", "@mapping.yml") == ["db2"],
               "check mode predicts the change")
        (directory / "cluster.yaml").write_text(config + "misspelled_key: 1\n")
        _play(world, directory, "--limit", "db2", succeeds=False)
        expect("misspelled_key" in (directory / "log").read_text(), "the error is shown despite no_log")
        expect(_state(world) == before, "the configuration and the processes are the same")

        (directory / "cluster.yaml").write_text(config)
        _reinstalled_first_node_joins(world, directory)
        expect(TOKEN.match(world.cluster.ask("db2", "token")["token"]), "the pattern matches a join token")
        journals = world.on_all("journalctl --output=export | tr -cd '[:print:]\\n'")
        for log in ((directory / "log").read_text(), *journals):
            expect(not TOKEN.search(log), "no join token is logged")


def test_systemd_ansible_production(world):
    """The role builds the cluster of the replicated tutorial."""
    world.undo_preparation()
    with production(world) as site, tempfile.TemporaryDirectory() as name:
        directory, password = Path(name), f"it's \"$HOME\" \\ {secrets.token_hex(8)}"
        _write_project(directory, ("inventory", "site.yml", "group_vars/holdfast.yml"))
        for file, text in (("cluster.yaml", site.document("cluster.yaml")), ("backup.key", site.bucket.key),
                           ("backup.credentials", site.document("backup.credentials")), ("app.password", password)):
            (directory / file).write_text(text)
        expect(_play(world, directory, "--diff") == ["db1", "db2", "db3"], "the first run changes every node")
        expect(_play(world, directory) == [], "the second run changes nothing")
        expect(_play(world, directory, "--check", "--limit", "db2") == [], "check mode predicts no change")
        key = site.bucket.key.split()[-1]
        site.expect_ready(password, key)
        journals = world.on_all("journalctl --output=export | tr -cd '[:print:]\\n'")
        for log in ((directory / "log").read_text(), *journals):
            expect(not any(word in log for word in (password[-16:], key, site.bucket.secret)), "no secret is logged")
        primary = site.orders.primary()
        world.lab.power_off(primary)
        site.expect_failover(primary)
