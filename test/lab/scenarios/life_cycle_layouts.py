"""In-place restores and upgrades of databases on three disks, with the data directory at a mount point."""

from support.database import BIN
from support.life_cycle import COMMAND_S, NEW_VERSION, LifeCycle
from support.marks import FOLDER, SETTINGS, Instance, Shipped, refused
from support.world import expect, wait_until

CLUSTER = "native"
OWNER = "db1"
DATA, LOG, SPACE = MOUNTS = ("/srv/orders", "/srv/orders-log", "/srv/orders-space")
UPGRADE = ("upgrade", "orders", "--to", "17", "--bindir", f"{NEW_VERSION}/bin", "--copy")
ROLLBACK = ("upgrade", "orders", "--rollback")


def _begin(world, kind, *options):
    life = LifeCycle(world, Shipped(world), Instance("orders", kind, 1, OWNER))
    life.shipped.mount()
    disks = []
    for lun, mount in enumerate(MOUNTS, 1):
        world.in_node(OWNER, ["blkdiscard", "-f", world.lab.device(lun)])
        disks.append(f"{{device: {world.lab.device(lun)}, mount: {mount}}}")
    life.adopt(f"""{world.yaml}shipping: {{folder: {FOLDER}}}
instances:
  orders:
    engine: {{type: {kind}, data: {DATA}, settings: {{{SETTINGS[kind]}}}}}
    disks: [{', '.join(disks)}]
    address: {life.instance.address}
    owners: {{possible: [{OWNER}]}}
    ship: folder
""", *options)
    return life


def _run(life, script):
    return life.world.in_node(OWNER, f"set -e; {script}", timeout=COMMAND_S).out.strip()


def _offline(life, script):
    """Takes the instance offline, and runs the script with its disks mounted."""
    life.holdfast("offline", "orders")
    mount = "".join(f"mount {life.world.lab.device(lun)} {path}; " for lun, path in enumerate(MOUNTS, 1))
    _run(life, f"trap 'cd /; umount {' '.join(MOUNTS)}' EXIT; {mount}{script}")


def _restore_to_new_disks(life, prepare="true"):
    rows = life.rows()
    life.holdfast("backup")
    life.holdfast("offline", "orders")
    for lun in range(1, len(MOUNTS) + 1):
        _run(life, f"mkfs.ext4 -qF {life.world.lab.device(lun)}")
    _offline(life, prepare)
    life.restore("latest")
    expect(life.rows() == rows and life.sql("SELECT n FROM kept") == "1", "the backup alone has all rows")


def _begin_postgresql(world):
    life = _begin(world, "postgresql", "--waldir", f"{LOG}/wal")
    _run(life, f"chown postgres {SPACE}")
    life.sql(f"CREATE TABLESPACE apart LOCATION '{SPACE}'")
    life.sql("ALTER TABLE steps SET TABLESPACE apart")
    life.holdfast("backup")
    return life


def _expect_postgresql(life, version, rows):
    found = (life.version(), life.rows(), life.sql("SELECT n FROM kept"), _run(life, f"readlink {DATA}/pg_wal"),
             life.sql("SELECT pg_tablespace_location(oid) FROM pg_tablespace WHERE spcname = 'apart'"),
             _run(life, f"ls -d {SPACE}/PG_* | cut -d_ -f2"))
    expect(found == (version, rows, "1", f"{LOG}/wal", SPACE, str(version)), f"the data is in its places: {found}")


def test_layout_restore_postgresql(world):
    life = _begin_postgresql(world)
    life.commit(1)
    life.holdfast("mark", "one")
    life.commit(2)
    life.sql("DROP TABLE kept")
    life.sql("DROP TABLESPACE space")
    report = life.restore("one")
    _expect_postgresql(life, 15, 1)
    expect(len(report["previous_elsewhere"]) == 2, f"each disk keeps its previous data: {report}")
    found = _run(life, f"cd /; echo 'SELECT max(s) FROM steps' | runuser -u postgres -- {BIN}/postgres --single "
                       f"-D {report['previous']} postgres")
    expect('max = "2"' in found, f"the previous data is a complete database: {found}")
    names = _run(life, f"for tar in {FOLDER}/demo/orders/base/*/*.tar.zst; do zstd -dc $tar | tar -t; done")
    expect("before-restore" not in names, "base backups omit the previous data")

    # Replaying CREATE TABLESPACE would write to a directory that production may be using again.
    _run(life, f"install -d -o postgres {LOG}/brief; chmod 500 {FOLDER}/demo/orders/base")
    life.sql(f"CREATE TABLESPACE brief LOCATION '{LOG}/brief'")
    life.sql("DROP TABLESPACE brief")
    life.holdfast("mark", "unsafe")
    refused(world, "tablespace", "restore", "--in-place", "--to", "unsafe", "--yes")
    _run(life, f"chmod 700 {FOLDER}/demo/orders/base")
    _restore_to_new_disks(life, f"install -d -o postgres -m 700 {DATA}; ln -s {LOG}/wal {DATA}/pg_wal")
    _expect_postgresql(life, 15, 1)


def test_layout_upgrade_postgresql(world):
    life = _begin_postgresql(world)
    life.commit(1)
    _run(life, f"mkdir {SPACE}/PG_17_1")
    refused(world, "PG_17_1", *UPGRADE, "--yes")
    _run(life, f"rmdir {SPACE}/PG_17_1")
    _run(life, f"""setsid holdfast {' '.join(UPGRADE)} --yes >/run/command.log 2>&1 &
        until ls -d {SPACE}/PG_17_* 2>/dev/null; do
            grep -qs '^State:.[^Z]' /proc/$!/status || {{ cat /run/command.log >&2; false; }}
            sleep 0.05
        done
        kill -STOP $(pidof pg_upgrade)""")
    expect(life.holdfast("operation", "abort")["operation"]["state"] == "undone", "the conversion is undone")
    _expect_postgresql(life, 15, 1)

    life.interrupt_at("converting the data", *UPGRADE)
    life.finish(*UPGRADE)
    _expect_postgresql(life, 17, 2)
    expect(not life.holdfast(*UPGRADE)["changed"], "a finished upgrade is not repeated")

    life.commit(3)
    life.interrupt_at("replacing the data", *ROLLBACK)
    previous = life.finish(*ROLLBACK)["previous"]
    _expect_postgresql(life, 15, 2)
    expect("before-rollback" in previous and _run(life, f"cat {previous}/PG_VERSION") == "17", "version 17 is kept")
    expect(not _run(life, f"find {' '.join(MOUNTS)} -name '*before-upgrade*'"), "no directory has a misleading name")


def test_binary_log_reset_to_the_same_number(world):
    """The reset drops row 1 from the binary log and leaves no gap in the file numbers."""
    life = _begin(world, "mariadb")
    client = "mariadb --no-defaults -NB -S /run/holdfast/orders/mariadb.sock -e"

    def base_ms():
        return life.shipped.shipping()["instances"][0]["base_ms"] or 0
    before = base_ms()
    life.commit(1)
    number = int(_run(life, f"{client} 'SHOW MASTER STATUS'").split()[0].rpartition(".")[2])
    _run(life, f"{client} 'RESET MASTER TO {number}'")
    wait_until(lambda: base_ms() > before, COMMAND_S, "a new base backup is taken without a command")
    life.wait_healthy()
    target = life.commit(2)
    life.commit(3)
    life.restore(target)
    expect(life.rows() == 2, "the restore has the rows from before and after the reset")


def test_layout_restore_mariadb(world):
    life = _begin(world, "mariadb")
    _offline(life, f"""cd {DATA}; install -d -o mysql {LOG}/redo {LOG}/bin; chown mysql {SPACE}
        mv ib_logfile0 {LOG}/redo; mv ibdata1 {SPACE}
        printf '%s\\n' '[mysqld]' innodb_log_group_home_dir={LOG}/redo innodb_data_home_dir={SPACE} \\
            innodb_undo_directory={LOG}/redo innodb_undo_tablespaces=2 log_bin={LOG}/bin/log >> my.cnf""")
    life.holdfast("online", "orders", "--yes")
    life.holdfast("backup")
    command = ("restore", "--in-place", "--to", life.commit(1))
    life.commit(2)

    # An immutable file stops the replacement after the data directory has been emptied.
    _run(life, f"touch {LOG}/redo/undo099; chattr +i {LOG}/redo/undo099")
    refused(world, "undo099", *command, "--yes")
    life.holdfast("offline", "orders")
    refused(world, "repeat the command", "online", "orders", "--yes")
    _offline(life, f"test ! -e {DATA}/mysql; test ! -e {SPACE}/ibdata1; chattr -i {LOG}/redo/undo099")
    life.interrupt_at("building the new data", *command)
    expect(life.rows() == 1, "the repeated command completes the replacement")
    life.finish(*command)
    _run(life, f"ls {LOG}/redo.before-restore-*/*/undo001 {LOG}/bin.before-restore-*/*/log.000001")
    databases = _run(life, "mariadb --no-defaults -S /run/holdfast/orders/mariadb.sock -e 'SHOW DATABASES'")
    expect("holdfast" not in databases, f"the previous data is not listed as a database: {databases}")
    _restore_to_new_disks(life)
    _run(life, f"ls {LOG}/redo/ib_logfile0 {LOG}/redo/undo001 {SPACE}/ibdata1; test ! -e {DATA}/ibdata1")
