"""MySQL on a shared disk: creation, backups with the clone plugin, restores and maintenance mode."""

import re

from support import REPOSITORY
from support.cluster import YAML
from support.life_cycle import COMMAND_S, NODE, LifeCycle
from support.logins import OPTIONS, Logins
from support.marks import FOLDER, ORDERS, SERVED_S, TABLE, Shipped, refused
from support.mysqld import bindir
from support.world import expect, wait_until

CLUSTER = "native"
OWNER = "db2"
RUNTIME = "/run/holdfast/orders"
MANUAL = "/srv/spare/manual"


def _admin(life, statement):
    return life.world.in_node(OWNER, ["mariadb", "--no-defaults", "-N", f"-S{RUNTIME}/mysql.sock", "-e", statement]).out


def _create(world):
    instance, shipped = ORDERS._replace(kind="mysql", bindir=bindir("mysql-8.4")), Shipped(world)
    shipped.instances = (instance,)
    shipped.mount()
    world.in_node(OWNER, ["blkdiscard", "-f", world.lab.device(instance.disk)])
    world.lab[OWNER].put(shipped.yaml(f"shipping: {{folder: {FOLDER}}}"), YAML)
    logins = Logins(world, "mysql", instance.address)
    logins.expect_owner(logins.create(OWNER, *OPTIONS)["password"])
    life = LifeCycle(world, shipped, instance)
    _admin(life, f"CREATE DATABASE hf; CREATE USER app; GRANT ALL ON hf.* TO app; USE hf; {TABLE}")
    life.wait_healthy()
    return life


def _back_up(life):
    """The binary log that a restore begins with uses a database that the backup no longer has."""
    life.sql("CREATE TABLE unsafe (n INT) ENGINE = MyISAM")
    refused(life.world, "hf.unsafe", "backup")
    _admin(life, "DROP TABLE hf.unsafe; CREATE DATABASE gone; USE gone; CREATE TABLE t (n INT); DROP DATABASE gone")
    _admin(life, "SET GLOBAL wait_timeout = 2")
    life.edit(f"s|repository: {FOLDER}|&, rate: 150Mbit/s|")
    life.holdfast("backup")
    life.edit("s|, rate: 150Mbit/s||")
    _admin(life, "SET GLOBAL wait_timeout = DEFAULT")
    left = life.world.in_node(OWNER, "ls -d /srv/orders/*clone /var/tmp/holdfast-orders.clone", check=False).out
    expect(not left, f"the temporary copy is deleted: {left}")
    _admin(life, "CREATE USER later; CREATE TABLE hf.selected AS SELECT 1 AS n")      # Both are hard to replay.


def _restore_without_holdfast(life, target):
    """Returns the number of rows."""
    page = (REPOSITORY / "docs/how-to/restore.md").read_text()
    steps = "".join(re.search(rf"## {part}\n.*?```sh\n(.*?)```", page, re.DOTALL)[1] for part in ("Download", "MySQL"))
    script = (f"cd {MANUAL}; export TZ=UTC PATH={life.instance.bindir}:$PATH; REPO={FOLDER}/demo/orders; "
              f"TARGET='{target[:19]}'\n{steps.replace('age -d -i backup.key', 'cat')}"
              "mysql --no-defaults -S socket -u app -NBe 'SELECT count(*) FROM hf.steps'\n"
              "pid=$(cat data/*.pid); kill -KILL $pid")
    life.world.in_node(NODE, f"install -d -m 700 -o mysql {MANUAL}")
    return int(life.world.in_node(NODE, ["runuser", "-u", "mysql", "--", "bash", "-eo", "pipefail", "-c", script],
                                  timeout=COMMAND_S).out.split()[-1])


def _start_manually(life):
    def runs():
        return life.world.in_node(OWNER, f"test -e {RUNTIME}/mysql.pid", check=False).rc == 0
    life.cluster.run(NODE, "maintenance", "on", "orders")
    wait_until(lambda: life.world.in_node(OWNER, f"test -s {RUNTIME}/manual.cnf", check=False).rc == 0, SERVED_S,
               "the options for a manual start are written")
    _admin(life, "SHUTDOWN")
    wait_until(lambda: not runs(), SERVED_S, "the server has stopped")
    life.world.in_node(OWNER, f"runuser -u mysql -- {life.instance.bindir}/mysqld --defaults-file={RUNTIME}/manual.cnf "
                              "--daemonize", timeout=SERVED_S)
    life.commit(life.rows() + 1)
    life.cluster.run(NODE, "maintenance", "off", "orders", timeout=SERVED_S)
    life.wait_healthy()


def test_life_cycle_shared_mysql(world):
    life = _create(world)
    _back_up(life)
    first, second = life.commit(1), life.commit(2)
    _start_manually(life)
    report, = life.shipped.restore("latest")["instances"]
    expect(report["answers"][0]["rows"] == [["0", "3", "3"]], f"the manual server's commit is archived: {report}")
    expect(_restore_without_holdfast(life, second) == 2, "the manual's commands restore to the target")
    life.restore(first)
    expect(life.rows() == 1, "the restore in place ends at the target")
    target = life.commit(2)
    with life.writing() as writers:
        done = world.cluster.attempt(NODE, "restore", "--in-place", "--yes", "--to", "latest", timeout=COMMAND_S)
    expect(done.rc == 0 and "starting again" not in done.err, f"the second pass continues the first: {done}")
    writers.expect_none_lost()
    world.in_node(OWNER, "rm -r /srv/orders/data.before-*")
    life.spoil_restores(OWNER, "/srv/orders/data")
    life.expect_reverted("restore", "orders", "--in-place", "--to", target)
