"""`holdfast create` and `holdfast adopt` with shared disks."""

import json

from contextlib import contextmanager

from support import database
from support.adoption import CONFIG, HOME, Original, add_mariadb_user
from support.cluster import YAML
from support.logins import OPTIONS, Logins
from support.replicated import ADDRESS, DEADLINE_S
from support.world import expect, wait_until

CLUSTER = "native"
MOUNT = "/srv/orders"
DATA = f"{MOUNT}/data"
SMALL_MARIADB = "mariadb, settings: {innodb_buffer_pool_size: 16M, innodb_log_file_size: 8M}"


def _describe(world, engine="postgresql", data=DATA, wal=False, more=""):
    """Blanks the disks, and writes the file."""
    for lun in (1, 2):
        world.in_node("db1", ["blkdiscard", "-f", world.lab.device(lun)])
    second = f", {{device: {world.lab.device(2)}, mount: {MOUNT}-wal}}" if wal else ""
    yaml = (f"{world.yaml}instances:\n  orders:\n    engine: {{type: {engine}, data: {data}}}\n"
            f"    disks: [{{device: {world.lab.device(1)}, mount: {MOUNT}}}{second}]\n"
            f"    address: {ADDRESS}\n    owners: {{preferred: [db1]}}\n{more}")
    world.lab["db1"].put(yaml, YAML)
    return yaml


def _create(world, *options, name="orders"):
    return json.loads(world.cluster.run("db1", "create", name, YAML, "--json", *options, timeout=2 * DEADLINE_S))


def _refused(world, *argv, code=1):
    done = world.cluster.attempt("db1", *argv, timeout=DEADLINE_S)
    expect(done.rc == code, f"{argv} is refused: {done}")
    return done.err


def _steps(result):
    return [step["step"] for step in result["steps"] if step["step"] != "warning"]


def _signature(world, lun=1):
    return world.in_node("db1", ["blkid", "-p", world.lab.device(lun)], check=False).out


def _mariadb(world, node, statement):
    return world.in_node(node, ["mariadb", "--no-defaults", "-N", "-S", "/run/holdfast/orders/mariadb.sock",
                                "-e", statement]).out.split()


@contextmanager
def _original(world, engine, home=HOME):
    original = Original(world, engine, home=home)
    try:
        yield original.start(tablespace=True)
    finally:
        original.remove()


def test_create_refuses_used_disks(world):
    _describe(world, wal=True)
    second = world.lab.device(2)
    world.in_node("db2", f"printf x | dd of={second} bs=1 seek=300000001 conv=fsync")
    expect(second in _refused(world, "create", "orders", YAML), "one byte protects a disk")
    world.in_node("db2", f"mkfs.ext4 -q {second}")
    before = _signature(world, 2)
    expect(second in _refused(world, "create", "orders", YAML), "a file system protects a disk")
    world.in_node("db2", f"mount --mkdir {second} {MOUNT}-wal")
    try:
        expect("db2" in _refused(world, "create", "orders", YAML, "--no-format"), "another node's mount is found")
    finally:
        world.in_node("db2", f"umount {MOUNT}-wal")
    expect(not _signature(world) and _signature(world, 2) == before, "neither disk was formatted")
    expect(not world.cluster.status()["instances"], "no instance was added")


def test_create_postgresql(world):
    _describe(world, wal=True)
    options = ("--waldir", f"{MOUNT}-wal/wal/", *OPTIONS)
    for wrong in (("--user", "app"), ("--database", "pg_x"),
                  ("--database", "x" * 64), ("--database", "a\nb"), ("--database", "holdfast_local"),
                  ("--database", "shop", "--no-wait")):
        _refused(world, "create", "orders", YAML, *wrong, code=2)
    for file in (YAML, "/dev/null", "/nonexistent"):
        _refused(world, "create", "orders", YAML, "--database", "shop", "--password-file", file, code=7)
    _refused(world, "create", "orders", YAML, "--waldir", "/var/tmp/wal")
    expect("--from" in _refused(world, "adopt", "orders", YAML, "--dry-run"), "a blank disk has nothing to adopt")
    planned = _create(world, *options, "--dry-run")
    expect(not planned["changed"] and not _signature(world), "a dry run changes nothing")
    done = _create(world, *options)
    expect(done["changed"] and done["steps"] == planned["steps"], f"the dry run listed the same steps: {done}")
    expect(not _create(world, *options)["changed"], "a second run changes nothing")
    world.cluster.run("db1", "move", "orders", "db2")
    world.in_node("db2", f"test $(readlink {DATA}/pg_wal) = {MOUNT}-wal/wal")
    expect(planned["password"] is None and ADDRESS in done["connection"], f"the result has a connection string: {done}")
    Logins(world, "postgresql").expect_owner(done["password"])
    world.cluster.run("db1", "offline", "orders", "--yes")
    world.cluster.run("db1", "apply", "-", stdin=world.yaml)
    _refused(world, "create", "orders", YAML, *options)
    expect(DATA in _refused(world, "create", "orders", YAML, "--no-format"), "a removed instance keeps its data")


def test_create_two_instances_from_one_file(world):
    """MariaDB's data directory is the mount point."""
    add_mariadb_user(world)
    yaml = _describe(world, SMALL_MARIADB, MOUNT, more=(
        "    apart_from: [other]\n  other:\n    engine: {type: postgresql, data: /srv/other/data}\n"
        f"    disks: [{{device: {world.lab.device(2)}, mount: /srv/other}}]\n    address: 10.77.0.102\n"))
    Logins(world, "mariadb").expect_owner(_create(world, *OPTIONS)["password"])
    expect([one["name"] for one in world.cluster.status()["instances"]] == ["orders"], "only one instance is added")
    expect(_mariadb(world, "db1", "SELECT @@datadir") == [f"{MOUNT}/"], "the server runs")
    world.in_node("db1", f"mkfs.ext4 -q {world.lab.device(2)}")
    world.lab["db1"].put(yaml.replace("16M", "24M"), f"{YAML}.old")
    _refused(world, "create", "other", f"{YAML}.old", "--no-format", code=10)
    expect(_steps(_create(world, "--no-format", name="other")) == ["create"], "the file system is used as it is")
    world.cluster.run("db1", "config", "diff", YAML)


def test_adopt_postgresql(world):
    yaml = _describe(world)
    with _original(world, "postgresql") as original:
        planned = original.adopt(yaml, "--dry-run")
        expect(original.serves() and not _signature(world), "a dry run changes nothing")
        done = original.adopt(yaml)
        expect(done["changed"] and _steps(done) == _steps(planned), f"the dry run listed the same steps: {done}")
        for result in (planned, done):
            first = result["steps"][0]
            expect(first["step"] == "warning" and "port" in first["text"], f"replaced settings come first: {result}")
        expect(not original.adopt(yaml)["changed"], "a second run changes nothing")
        expect(not original.try_start(), "the original server cannot start")
        database.sql(world.lab, ADDRESS, "UPDATE kept SET n = 2")
        world.cluster.run("db1", "move", "orders", "db2")
        found = database.sql(world.lab, ADDRESS, "SELECT n, current_setting('work_mem') FROM kept")
        expect(found == "2|77kB", f"the tablespace and the settings move with the disk: {found}")
        world.in_node("db1", f"grep -qx manual {CONFIG}/start.conf && cd {original.data}/global && "
                             "mv pg_control.adopted pg_control")
        expect(original.try_start() and original.sql("TABLE kept") == "1", "the original data is unchanged")
        _refused(world, "adopt", "orders", YAML, "--from", original.data)


def test_adopt_stopped_server_and_create_replica(world):
    """The configuration is inside the data directory, and names files there by their absolute paths."""
    yaml, original = _describe(world), Original(world, "postgresql")
    try:
        world.in_node("db1", f"install -d -o postgres {HOME}")
        database.unpack(world.lab["db1"], original.data)
        world.in_node("db1", f"""cd {original.data} && echo "hba_file = '$PWD/pg_hba.conf'" >> postgresql.conf &&
                                 echo 'host replication all samenet trust' >> pg_hba.conf && touch standby.signal""")
        _refused(world, "adopt", "orders", YAML, "--from", original.data)
        world.in_node("db1", f"rm {original.data}/standby.signal")
        original.adopt(yaml, "--waldir", f"{MOUNT}/wal")
    finally:
        original.remove()
    world.in_node("db1", f"test $(readlink {DATA}/pg_wal) = {MOUNT}/wal")
    expect(database.sql(world.lab, ADDRESS, "SHOW hba_file") == f"{DATA}/pg_hba.conf", "the copy has its own rules")
    _refused(world, "adopt", "orders", YAML, "--from", "x" * 5000)
    world.lab["db1"].put(
        f"{yaml}  other:\n    engine: {{type: postgresql, data: /srv/other/data, follows: orders}}\n"
        f"    disks: [{{device: {world.lab.device(2)}, mount: /srv/other}}]\n    address: 10.77.0.102\n", YAML)
    _refused(world, "create", "other", YAML, "--database", "shop")
    expect(_steps(_create(world, name="other")) == ["scan", "format"], "a replica needs only a file system")
    expect(database.sql(world.lab, "10.77.0.102", "SELECT pg_is_in_recovery()") == "t", "the replica runs")


def _interrupt_copy(world, original, signal):
    """The paused server, and then the frozen file system, hold the command until it has got the signal."""
    def wait_for(command):
        wait_until(lambda: world.in_node("db1", command, check=False).rc == 0, DEADLINE_S, command)

    server = int(world.in_node("db1", f"head -1 {original.data}/postmaster.pid").out)
    pid = int(world.in_node("db1", f"kill -STOP {server}; holdfast adopt orders {YAML} --from {original.data} "
                                   f"</dev/null >{HOME}/output 2>&1 & echo $!").out)
    try:
        wait_for(f"grep -qw 'pid {server}' {HOME}/output")
        world.in_node("db1", f"fsfreeze --freeze {MOUNT} && kill -CONT {server}")
        wait_for(f"test -L {original.data}/global/pg_control")
        world.in_node("db1", f"kill -{signal} {pid}")
        if signal == "TERM":
            wait_for("holdfast operation list | grep -q undone")
    finally:
        world.in_node("db1", f"kill -CONT {server}; fsfreeze --unfreeze {MOUNT}", check=False)
    wait_for("flock -n /run/holdfast/provision.lock true")


def test_adopt_after_interruptions(world):
    yaml = _describe(world)
    with _original(world, "postgresql") as original:
        _interrupt_copy(world, original, "TERM")
        expect(world.in_node("db1", ["mountpoint", MOUNT], check=False).rc, "the undo has unmounted the disk")
        expect(original.try_start(), "the undo has unlocked the original")
        _interrupt_copy(world, original, "KILL")
        world.cluster.run("db2", "operation", "follow", timeout=DEADLINE_S)
        expect(not original.adopt(yaml)["changed"] and not original.try_start(), "the cluster has finished the command")
        expect(database.sql(world.lab, ADDRESS, "TABLE kept") == "1", "the copy is complete")


def test_adopt_in_place(world):
    """The data is on the shared disk already, but its configuration is in /etc."""
    _describe(world)
    mount = f"mount --mkdir {world.lab.device(1)} {MOUNT}"
    world.in_node("db1", f"mkfs.ext4 -q {world.lab.device(1)} && {mount}")
    with _original(world, "postgresql", MOUNT) as original:
        expect("holdfast adopt orders" in _refused(world, "apply", YAML, code=7), "apply reads a mounted disk")
        world.in_node("db1", f"pg_ctlcluster --skip-systemctl-redirect {database.VERSION} original stop && "
                             f"umount {MOUNT}", timeout=DEADLINE_S)
        expect("holdfast adopt orders" in _refused(world, "apply", YAML, code=7), "apply reads an unmounted disk")
        world.in_node("db1", mount)
        expect(original.try_start(), "the original server runs again")
        world.cluster.run("db1", "adopt", "orders", YAML, timeout=2 * DEADLINE_S)
        expect(not original.try_start(), "no second server starts")
        world.cluster.run("db1", "move", "orders", "db3")
        found = database.sql(world.lab, ADDRESS, "SELECT n, current_setting('work_mem') FROM kept")
        expect(found == "1|77kB", f"the settings move with the disk: {found}")


def test_adopt_mariadb(world):
    yaml = _describe(world, "mariadb")
    with _original(world, "mariadb") as original:
        original.sql(f"CREATE TABLE hf.far (n int) DATA DIRECTORY '{HOME}/far'")
        expect("hf.far" in _refused(world, "adopt", "orders", YAML, "--from", original.data), "the table is named")
        original.sql("DROP TABLE hf.far")
        expect(original.adopt(yaml)["changed"] and not original.adopt(yaml)["changed"], "only one run changes")
        expect(not original.try_start(), "the original server cannot start")
        _mariadb(world, "db1", "UPDATE hf.kept SET n = 2")
        world.cluster.run("db1", "move", "orders", "db2")
        found = _mariadb(world, "db2", "SELECT n, @@max_connections, @@log_bin, @@skip_name_resolve FROM hf.kept")
        expect(found == ["2", "77", "1", "1"], f"the rows and the settings move with the disk: {found}")
        world.in_node("db1", f"cd {original.data} && mv aria_log_control.adopted aria_log_control")
        expect(original.try_start() and original.sql("SELECT n FROM hf.kept") == "1", "the original is unchanged")
