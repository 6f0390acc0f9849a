"""With shared disks, a possible owner checks its certificate before a failover needs it."""

import subprocess

from support import database
from support.answers import wait_no_warning, wait_warning
from support.tls import Authority
from support.world import INSTANCES, expect, wait_until

CLUSTER = "quick"
ADDRESS = INSTANCES["msgbox"]["address"]
OWN = "    certificate: {file: /etc/company/server.crt, key: /etc/company/server.key, ca: /etc/company/company.crt}\n"
KEPT = "/var/lib/holdfast/certificate-msgbox.pem"
DEADLINE_S = 120


def _verifies(world, company):
    return not world.lab.client_run(
        [f"{database.BIN}/psql", "-Xc", "SELECT 1",
         f"host={ADDRESS} user=postgres connect_timeout=5 sslmode=verify-full sslrootcert={company.file}"],
        stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, timeout=DEADLINE_S).returncode


def _keeps(world, node):
    return not world.in_node(node, f"test -e {KEPT}", check=False).rc


def test_tls_possible_owner_with_bad_files(world):
    company = Authority(world.folder)
    company.install(world, "good", [ADDRESS])
    world.cluster.apply(world.yaml.replace("  msgbox:\n", "  msgbox:\n" + OWN), "db2", "--yes")
    wait_until(lambda: _verifies(world, company), DEADLINE_S, "clients verify the server")
    wait_until(lambda: _keeps(world, "db2") and _keeps(world, "db3"), DEADLINE_S, "the other nodes keep their files")

    company.install(world, "misnamed", ["192.0.2.1"], nodes=("db2",))
    world.in_node("db3", f"rm {KEPT} /etc/company/server.key")
    wait_warning(world, "db2", "file-missing", "server.key", node="db3")
    wait_until(lambda: world.cluster.instance("msgbox", "db2")["next"] == "db2", DEADLINE_S, "db3 is passed over")
    world.lab.power_off("db1")
    wait_until(lambda: _verifies(world, company), DEADLINE_S, "clients verify the last good certificate of db2")
    expect(world.cluster.instance("msgbox", "db2")["owner"] == "db2", "the node without a good certificate is avoided")
    wait_warning(world, "db2", "tls-incomplete", "db2", f"not valid for {ADDRESS}")

    world.lab.power_on("db1")
    world.cluster.wait_members(3)
    world.cluster.apply(world.yaml, "db2", "--yes")
    wait_no_warning(world, "db2", "file-missing", "server.key", node="db3")
    wait_until(lambda: not _keeps(world, "db2"), DEADLINE_S, "the copy of the key is removed with the setting")
