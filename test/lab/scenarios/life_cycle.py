"""In-place restores, major upgrades and the loss of the cluster, on shared disks."""

from differential.pair import Pair
from scenarios.marks_copies import COPIES, GRANTS, configuration
from support.arrays import GRANT, LOGIN, RULE
from support.life_cycle import COMMAND_S, NEW_VERSION, NODE, LifeCycle, next_second
from support.marks import FOLDER, LEFT, ORDERS, SERVED_S, TABLE, Shipped, refused
from support.world import expect, wait_until

CLUSTER = "native"
USAGE, NOT_CONFIRMED = 2, 10
# The fixture is made in single-user mode, so its OIDs are in a range that pg_upgrade cannot preserve.
RECREATE = f"DROP TABLE steps; {TABLE}"


def _add_replica(life):
    world, owner = life.world, life.members()[0]["owner"]
    if life.instance.kind == "postgresql":
        world.in_node(owner, f"printf '%s\\n' '{RULE}' '{RULE.replace('replication', 'postgres')}' "
                             f">> /srv/{life.name}/data/pg_hba.conf")
        life.sql(f"CREATE ROLE copier REPLICATION LOGIN PASSWORD 'secret'; {GRANT}; SELECT pg_reload_conf()")
    else:
        world.in_node(owner, ["mariadb", "--no-defaults", "-S", f"/run/holdfast/{life.name}/mariadb.sock", "-e",
                              f"CREATE USER copier IDENTIFIED BY 'secret'; GRANT {GRANTS} ON *.* TO copier"])
    for node in world.lab.nodes:
        node.put("copier\nsecret\n", LOGIN, 0o600)
    world.in_node(NODE, ["mkfs.ext4", "-qF", world.lab.device(COPIES[life.instance][0])])
    world.cluster.apply(configuration(world, life.shipped))


def _live(world, instance):
    shipped = Shipped(world)
    shipped.instances = (instance,)
    shipped.mount()
    world.in_node("db1", ["blkdiscard", "-f", world.lab.device(instance.disk)])
    life = LifeCycle(world, shipped, instance)
    life.adopt(shipped.yaml(f"shipping: {{folder: {FOLDER}}}"))

    def destroy():
        for lun in (instance.disk, COPIES[instance][0]):
            world.in_node(NODE, ["mkfs.ext4", "-qF", world.lab.device(lun)])
    life.live(lambda: _add_replica(life), destroy)


def test_life_cycle_postgresql(world):
    _live(world, LEFT)


def test_life_cycle_mariadb(world):
    _live(world, ORDERS)


def _single(world, instance, engine=""):
    shipped = Shipped(world, instance)
    shipped.mount()
    world.cluster.apply(shipped.yaml(f"shipping: {{folder: {FOLDER}}}").replace("engine: {", "engine: {" + engine))
    life = LifeCycle(world, shipped, instance)
    life.wait_healthy()
    return life


def _interrupt(life, command, path):
    """Kills the command as soon as the path exists on the owner, which is no longer serving."""
    pid = life.world.in_node(NODE, f"setsid holdfast {command} --yes >/run/command.log 2>&1 & echo $!").out.strip()

    def reached():
        log = life.world.in_node(NODE, f"grep -qs '^State:.[^Z]' /proc/{pid}/status || cat /run/command.log").out
        expect(not log, f"the command runs until {path} exists: {log}")
        return (life.members()[0]["phase"] != "online" and
                life.world.in_node(life.instance.owners[:3], f"ls -d {path}", check=False).rc == 0)
    wait_until(reached, COMMAND_S, f"{path} exists")
    life.world.in_node(NODE, f"kill -KILL {pid}")


def _restore_repeatedly(world, instance):
    life = _single(world, instance)
    first, second, third = (life.commit(row) for row in (1, 2, 3))
    command = ("restore", "--in-place", "--to")
    refused(world, "14:03", *command, "14:03", code=USAGE)
    refused(world, "2999", *command, "2999-01-01 00:00Z", code=USAGE)
    refused(world, life.name, *command, "2001-01-01 00:00Z", "--yes")
    refused(world, "--yes", *command, second, code=NOT_CONFIRMED)
    expect(not life.holdfast(*command, second, "--dry-run")["changed"] and life.rows() == 3, "nothing has changed")

    _interrupt(life, f"restore --in-place --to '{second}'", f"/srv/{life.name}/data.*/data")
    for target, rows in ((second, 2), (first, 1), (third, 3), ("latest", 3)):
        report = life.restore(target)
        expect(life.rows() == rows, f"{target} has {rows} rows: {report}")
        world.in_node(report["node"], f"rm -r /srv/{life.name}/data.before-*")
    listed, = life.holdfast("backup", "--list")["instances"]
    expect(len(listed["ranges"]) >= 5, f"each restore begins a range: {listed}")


def test_restore_repeatedly_postgresql(world):
    _restore_repeatedly(world, LEFT)


def test_restore_repeatedly_mariadb(world):
    _restore_repeatedly(world, ORDERS)


def _restore_does_not_start(world, instance):
    life = LifeCycle(world, Pair(world, instance).archive, instance)
    life.wait_healthy()
    target = life.commit(1)
    life.commit(2)
    life.spoil_restores(life.members()[0]["owner"], f"/srv/{life.name}/data")
    life.expect_reverted("restore", life.name, "--in-place", "--to", target)
    life.switch_over()


def test_restore_does_not_start_postgresql(world):
    _restore_does_not_start(world, LEFT)


def test_restore_does_not_start_mariadb(world):
    _restore_does_not_start(world, ORDERS)


def test_restore_of_two_where_one_does_not_start(world):
    shipped = Shipped(world, LEFT, ORDERS)
    shipped.mount()
    world.cluster.apply(shipped.yaml(f"shipping: {{folder: {FOLDER}}}"))
    left, orders = (LifeCycle(world, shipped, instance) for instance in (LEFT, ORDERS))
    left.wait_healthy()
    target = max(life.commit(1) for life in (left, orders))
    for life in (left, orders):
        life.commit(2)
    left.spoil_restores(next(one["owner"] for one in left.members() if one["name"] == "left"), "/srv/left/data")
    refused(world, "core.extra", "restore", "--in-place", "--yes", "--to", target)
    expect(left.holdfast("operation", "list")["operations"][0]["state"] == "failed", "the restore has failed")
    left.wait_healthy()
    expect((left.rows(), orders.rows()) == (2, 1), "only the instance that started has the restored data")


def _restore_commits_but_does_not_start(world, instance, server, commit):
    """While a file exists, the server's first start commits a row on a private socket, and every start fails."""
    home, bindir = f"/srv/{instance.name}", "/tmp/wrapped"
    name = server.rpartition("/")[2]
    programs = f"{server.rpartition('/')[0]}/*" if instance.kind == "postgresql" else "/usr/bin/m[aby]*"
    for node in world.lab.nodes:
        node.run(f"rm -rf {bindir}; mkdir {bindir}; ln -s {programs} {bindir}; rm -f {bindir}/{name}", check=True)
        node.put(f"""#!/bin/sh
            case "$* " in *" -C "*|"-C "*|*--help*) ;; *"{home}/data "*) if [ -e {home}/fails ]; then
                mkdir {home}/fails/once && {{ {commit}; }}; exit 1; fi;; esac
            exec {server} "$@"
            """, f"{bindir}/{name}", 0o755)
    life = _single(world, instance, f"bindir: {bindir}, ")
    target = life.commit(1)
    life.sql("INSERT INTO steps VALUES (1, 1)")
    world.in_node(life.members()[0]["owner"], f"mkdir -m 777 {home}/fails")
    done = world.cluster.attempt(NODE, "restore", "--in-place", "--yes", "--to", target, timeout=COMMAND_S)
    operation = life.holdfast("operation", "list")["operations"][0]
    stopped = [step["name"] for step in operation["steps"] if step["state"] == "stopped"]
    expect((done.rc, operation["state"], stopped) == (1, "failed", ["inspect"]), f"the restore fails: {operation}")
    for node in world.lab.nodes:
        node.run(f"ln -sf {server} {bindir}/{name}", check=True)
    wait_until(lambda: life.members()[0]["phase"] == "online", SERVED_S, "a later start succeeds")
    expect(life.rows() == 2 and life.sql("SELECT count(*) FROM steps") == "2", "the restored data has its commit")


def test_restore_keeps_new_commits_postgresql(world):
    server = "/usr/lib/postgresql/15/bin/postgres"
    _restore_commits_but_does_not_start(
        world, LEFT, server, f"echo 'INSERT INTO steps VALUES (0, 2)' | {server} --single -D /srv/left/data postgres")


def test_restore_keeps_new_commits_mariadb(world):
    server, script = "/usr/sbin/mariadbd", "/srv/orders/fails/once/sql"
    _restore_commits_but_does_not_start(
        world, ORDERS, server, f"printf 'INSERT INTO hf.steps VALUES (0, 2);\\nSHUTDOWN;\\n' > {script}; "
        f'{server} "$@" --skip-networking --socket={script}.sock --init-file={script}')


def test_restore_interrupted_late(world):
    life = LifeCycle(world, Pair(world, LEFT).archive, LEFT)
    life.wait_healthy()
    target = life.commit(1)
    command = ("restore", "--in-place", "--to", target)
    life.interrupt_at("building the new data", *command)
    life.finish(*command)

    life.interrupt_at("replacing the data", *command)
    expect(life.rows() == 1, "after a finished restore, the same command is a second attempt")
    life.wait_healthy()
    life.switch_over()
    rows = life.rows()
    life.holdfast("offline", "left-copy", "--yes")
    expect(life.holdfast(*command, "--yes")["instances"][0]["resumed"] and life.rows() == rows,
           "the new commits are kept on another primary, which was offline")
    life.wait_healthy()


def test_restore_follows_a_promotion(world):
    """PostgreSQL needs no base backup of the new timeline."""
    life = LifeCycle(world, Pair(world, LEFT).archive, LEFT)
    life.wait_healthy()
    (life.shipped.home / "left/base").chmod(0o500)
    before = life.commit(1)
    world.cluster.run(NODE, "promote", "left-copy", timeout=SERVED_S)
    after = life.commit(2)
    life.commit(3)
    for target, rows in ((before, "1"), (after, "2"), ("latest", "3")):
        report, = life.shipped.restore(target)["instances"]
        expect(report["answers"][0]["rows"] == [["0", rows, rows]], f"{target} has {rows} rows: {report}")


def test_major_upgrade_and_back(world):
    life = _single(world, LEFT, "version: 15, ")
    command = ("upgrade", "left", "--to", "17", "--bindir", f"{NEW_VERSION}/bin", "--yes")
    refused(world, "99", "upgrade", "left", "--to", "99")
    refused(world, "before-upgrade", "upgrade", "left", "--rollback")
    life.sql("CREATE TABLE obstacle (p regproc)")
    started = life.sql("SELECT pg_postmaster_start_time()")
    refused(world, "tables_using_reg.txt", *command)
    life.sql("DROP TABLE obstacle")
    refused(world, "_oid_index", *command)       # pg_upgrade --check does not notice the fixture's OIDs.
    expect(life.sql("SELECT pg_postmaster_start_time()") == started, "a failed check causes no restart")
    life.holdfast("offline", "left")
    refused(world, "_oid_index", *command)       # An offline instance cannot be checked beforehand.
    expect(not life.members()[0]["wanted"], "the undo leaves the instance offline")
    life.holdfast("online", "left")
    expect(life.version() == 15, "the old version serves again after a failed conversion")
    life.sql(RECREATE)
    life.sql("ALTER SYSTEM SET work_mem = '7MB'")
    life.commit(1)

    _interrupt(life, " ".join(command), "/srv/left/data.holdfast-new/data/pg_upgrade_output.d")
    expect(life.holdfast(*command)["changed"] and life.version() == 17, "the repeated upgrade succeeds")
    expect(life.sql("SHOW work_mem") == "7MB", "the settings are kept")
    expect(not life.holdfast(*command)["changed"], "a third run changes nothing")
    upgraded = life.commit(2)

    life.follow("upgrade-database.md", "Roll back a PostgreSQL upgrade")
    expect((life.version(), life.rows()) == (15, 1), "the old version serves the old data")
    expect(not life.holdfast("upgrade", "left", "--rollback")["changed"], "a second rollback changes nothing")
    life.wait_healthy()
    rolled_back = next_second()
    for target, expected in ((upgraded, (17, 2)), (rolled_back, (15, 1))):
        life.restore(target)
        expect((life.version(), life.rows()) == expected, f"a restore selects the version of its data: {expected}")
