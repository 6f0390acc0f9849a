"""Maintenance mode, restarts and reloaded settings of instances on shared disks."""

import json
import re

from support import rolling
from support.world import expect, wait_until

from . import copies_mariadb as mariadb
from .copies_family import SOON_S, Family
from .maintenance_steps import command, pg_ctl, restart, start_mariadb, starts, wait_pending, wait_stopped

CLUSTER = "native"
DATA = "/srv/orders/data"


def test_shared_disk_maintenance(world):
    family = Family(world).begin()
    family.sql("GRANT EXECUTE ON FUNCTION pg_ls_dir(text), pg_stat_file(text, boolean), pg_read_binary_file(text) "
               "TO copier")
    with family.rows() as client:
        family.sql("ALTER SYSTEM SET max_connections = 150")
        wait_pending(world, "orders", "max_connections")
        restart(world, ["orders-copy", "orders"])
        owner, generation, attempt = starts(world)["orders"]
        command(world, "maintenance", "on", "orders")
        pg_ctl(world, owner, DATA, "stop")
        rolling.restart(world, owner)
        wait_stopped(world, "orders")
        pg_ctl(world, owner, DATA, f"-o '-k {DATA}' start")
        wait_stopped(world)
        expect(starts(world)["orders"] == (owner, generation, attempt), "Holdfast starts nothing in maintenance mode")
        expect(command(world, "why", "orders")["maintenance"], "why shows the mode")
        command(world, "maintenance", "off", "orders")
        expect(starts(world)["orders"] == (owner, generation, attempt + 1), "a server with other options is restarted")
        family.wait_safe("orders-copy")
        records = command(world, "history", "--instance", "orders")["records"]
        modes = [one["reason"]["code"] for one in records if one["kind"] == "maintenance"]
        expect(modes[-2:] == ["maintenance-on", "maintenance-off"], f"history has both commands: {modes}")
        pg_ctl(world, owner, DATA, "-t 5 restart", check=False)
        family.wait("orders", "restarts in place", phase="online", generation=generation, attempt=attempt + 2)
        client.wait_rows(10, SOON_S)


def test_many_settings_and_databases(world):
    family = Family(world, count=1, copies="").begin_alone()
    settings = ", ".join(f"app.setting_{n}: {'x' * 40}{n}" for n in range(100))
    databases = ", ".join(f"{{name: db{n}, written_by: runtime}}" for n in range(30))
    world.cluster.apply(family.yaml().replace("type: postgresql", f"type: postgresql, settings: {{{settings}}}") +
                        f"    databases: [{databases}]\n")
    wait_until(lambda: "x99" in family.sql("SELECT current_setting('app.setting_99', true)"), SOON_S, "a reload")
    restart(world, [], "--pending")
    world.in_node(family.of("orders")["owner"], f"echo 'shared_buffers = lots' >> {DATA}/postgresql.conf")
    expect(family.refusal("restart", instance="orders") == "would-not-start", "a broken configuration is refused")


def test_wait_refuses_impossible_goals(world):
    family = Family(world, count=1, copies="").begin_alone()
    owner = family.of("orders")["owner"]
    world.cluster.apply(re.sub(r"    owners:.*\n", "", family.yaml()) + f"    owners: {{possible: [{owner}]}}\n",
                        "db1", "--yes")
    for goal in (("--for", "synchronized"), ("--on", "db2" if owner == "db1" else "db1")):
        done = world.cluster.attempt("db3", "wait", "orders", *goal, "--json")
        expect(done.rc == 1 and json.loads(done.out)["error"]["code"] == "impossible-goal", f"{goal} fails: {done}")
    command(world, "wait", "orders", "--on", owner)


def test_shared_disk_mariadb_maintenance(world):
    mariadb._prepare(world)
    world.cluster.apply(mariadb._yaml(world))
    mariadb._wait(world, mariadb.COPY, safe=True)
    wait_pending(world, "orders")
    owner, generation, attempt = starts(world)["orders"]
    world.in_node(owner, f"printf '[mysqld]\\nback_log = 55\\n' > {DATA}/my.cnf")
    wait_pending(world, "orders", "back_log")
    command(world, "maintenance", "on", "orders")
    mariadb._sql(world, "orders", "SHUTDOWN")
    wait_stopped(world, "orders")
    start_mariadb(world, owner, "--defaults-file=/run/holdfast/orders/manual.cnf")
    wait_pending(world, "orders")
    mariadb._sql(world, "orders", "CREATE TABLE hf.manual (n INT)")
    command(world, "maintenance", "off", "orders")
    expect(starts(world)["orders"] == (owner, generation, attempt + 1), "the server is restarted in place")
    mariadb._wait(world, mariadb.COPY, safe=True)
    restart(world, ["orders-copy", "orders"])
    expect(mariadb._sql(world, mariadb.COPY, "SHOW TABLES FROM hf LIKE 'manual'"), "the replica has the manual change")
