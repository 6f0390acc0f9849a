"""The daemon's environment and the accounts' home directories do not affect Holdfast's connections."""

from collections.abc import Iterator
from contextlib import contextmanager

from support.tls import Secured
from support.world import expect

CLUSTER = "replicated"
SERVICE = "/etc/lab/services/holdfastd"
VARIABLES = ("PGHOSTADDR=127.0.0.9 PGSSLMODE=disable PGSERVICE=none PGPASSWORD=wrong PGTARGETSESSIONATTRS=standby "
             "MYSQL_PWD=wrong")
HOMES = """for user in root postgres; do
    home=$(getent passwd $user | cut -d: -f6)
    mkdir -p $home/.postgresql
    for file in root.crt root.crl postgresql.crt postgresql.key; do echo damaged >$home/.postgresql/$file; done
done"""


@contextmanager
def _disturbed(world) -> Iterator[None]:
    def restart(command):
        for node in world.lab.nodes:
            node.run(f"{command} && systemctl stop holdfastd && systemctl start holdfastd")
            world.cluster.wait_members(3)
    restart(f"{HOMES} && sed -i.plain 's|^exec |exec /usr/bin/env {VARIABLES} |' {SERVICE}")
    try:
        yield
    finally:
        restart(f"mv {SERVICE}.plain {SERVICE} && rm -r ~root/.postgresql ~postgres/.postgresql")


def test_environment_of_postgresql(world):
    with _disturbed(world):
        expect("PGSERVICE" in world.in_node("db1", "cat /proc/$(pgrep -ox holdfastd)/environ").out,
               "the daemon was started with the variables")
        orders = Secured(world, "postgresql").create("tls: required")
        orders.wait_verification("full")
        primary = orders.primary()
        plain, disturbed = (world.in_node(primary, f"env {variables} holdfast validate --only engine", check=False)
                            for variables in ("", VARIABLES))
        expect((plain.rc, plain.out) == (disturbed.rc, disturbed.out), f"validate says the same: {disturbed}")
        orders.run("move", "orders", next(node for node in orders.members() if node != primary), "--yes")
        orders.wait_verification("full")
        orders.wait_served()
