"""Runs the Patroni commands of migrate.md against a real Patroni cluster while clients write."""

import re
import time
import unittest

from support import REPOSITORY, database, patroni, transcript
from support.replicated import DATA, DEADLINE_S, Replicated
from support.world import expect, wait_until
from support.writers import TABLE, Writers

CLUSTER = "replicated"
PAGE = REPOSITORY / "docs/how-to/migrate.md"
OLD_SLOTS = "SELECT count(*) FROM pg_replication_slots WHERE slot_name IN ('db1', 'db2', 'db3')"


def _commands(world):
    section = PAGE.read_text(encoding="utf-8").split("\n## Migrate from Patroni\n")[1].split("\n## ")[0]
    text = re.sub(r"(?m)^    ", "", section)
    timings = "".join(re.findall(r"(?m)^timings:.*\n", world.yaml))
    text = text.replace("cluster: prod", f"{timings}cluster: {world.cluster.name}")
    return transcript.steps(text.replace("postgresql/15", f"postgresql/{database.VERSION}"))


def _run(node, command):
    def output():
        done = node.run(command.text, cwd="/root", timeout=DEADLINE_S, check=command.text != "holdfast status")
        return (done.out + done.err).splitlines()
    if command.text == "holdfast status":
        wait_until(lambda: transcript.fits(command.output, output()), DEADLINE_S, f"status shows {command.output}")
    else:
        got = output()
        expect(transcript.fits(command.output, got), f"{command.text} prints {command.output}: {got}")


def _migrate(world, debian_layout):
    if not patroni.is_installed():
        raise unittest.SkipTest("needs the packages in tools/packages/patroni")
    orders, nodes = Replicated(world, address=None), world.lab.nodes
    patroni.Patroni(world.lab, debian_layout).start()
    orders.sql(f"{TABLE}; SET synchronous_commit = remote_apply; "
               "CREATE TABLE old AS SELECT generate_series(1, 10000) AS n", "db1")
    table = f"{DATA}/" + orders.sql("SELECT pg_relation_filepath('old')", "db1")
    expect(orders.sql(OLD_SLOTS, "db1") == "2", "Patroni has a slot for each replica")

    def files():
        """The second link prevents a new copy from reusing the inode number."""
        return [node.run(["stat", "-c", "%i %h %y", table]).out for node in nodes]
    orders.sql("VACUUM FREEZE old", "db1")
    orders.sql("CHECKPOINT", "db1")
    orders.sql("SET synchronous_commit = remote_apply; INSERT INTO written VALUES (0)", "db1")
    for node in nodes:
        orders.sql("CHECKPOINT", node.name)
        node.run(["ln", table, f"{DATA}.link"])
    before = files()
    with Writers(world.lab, pause_s=0.05) as writers:
        writers.wait_commits()
        since = time.monotonic()
        for command in _commands(world):
            if "CHECKPOINT" in command.text:
                wait_until(lambda: [member["holds"] for member in orders.members().values()] == ["other"] * 3,
                           DEADLINE_S, "Holdfast waits for Patroni's servers")
                expect(writers.wait_commits() == "db1", "Patroni's primary serves until it is stopped")
            for node in nodes if command.node == "every" else [world.lab[command.node]]:
                _run(node, command)
        expect(writers.wait_commits() == orders.wait_healthy() == "db2", "the switchover reaches db2")
        print(f"  longest wait for a commit: {writers.outage_ms(since)} ms", flush=True)
        writers.verify()
    expect(files() == before, f"no member replaced or rewrote the table's file: {before}, {files()}")
    for node in nodes:
        found = orders.sql(f"SELECT count(*), ({OLD_SLOTS}), current_setting('max_connections') FROM old", node.name)
        expect(found == "10000|0|40", f"{node.name} has Patroni's rows and settings, but not its slots: {found}")
        node.run("systemctl disable --now etcd && rm -r /srv/etcd")


def test_replicated_migrates_from_patroni(world):
    _migrate(world, debian_layout=False)


def test_replicated_migrates_from_patroni_in_debian_layout(world):
    _migrate(world, debian_layout=True)
