"""Everyday commands inside the sandbox of holdfastd.service."""

from support import database
from support.life_cycle import COMMAND_S
from support.marks import FOLDER
from support.world import expect

CLUSTER = "systemd"
ADDRESS = "10.77.0.101"


def test_systemd_restart_backup_and_restore(world):
    def run(*argv):
        return world.cluster.run("db1", *argv, timeout=COMMAND_S)

    world.mixed = True      # the disk of `main` becomes the backup directory of db1
    run("move", "main", "db1", "--yes")     # the last owner keeps the reservation
    run("offline", "main")
    world.on_all(f"mkdir -p {FOLDER}; mount -t tmpfs backup {FOLDER}")
    world.shell("db1", f"mount {world.lab.device(2)} {FOLDER}")
    yaml = world.yaml.partition("  main:")[0]
    world.cluster.apply(f"{yaml}    ship: folder\nshipping: {{folder: {FOLDER}}}\n")
    run("restart", "msgbox")
    run("backup", "msgbox")
    database.sql(world.lab, ADDRESS, "CREATE TABLE invoices AS SELECT 1")
    target = database.sql(world.lab, ADDRESS, "SELECT now()")       # a node's clock differs from the host's
    database.sql(world.lab, ADDRESS, "DROP TABLE invoices")
    run("restore", "msgbox", "--to", target, "--in-place", "--yes")
    expect(database.sql(world.lab, ADDRESS, "TABLE invoices") == "1", "the dropped table is back")
    logs = world.cluster.ask("db1", "logs", "--node", "db2")["logs"]
    expect(logs[0]["source"].startswith("journalctl") and logs[0]["text"], f"another node's journal is read: {logs}")
