"""Switchover, failover, replica promotion and restore on each database version: `make check-versions`."""

import unittest
from pathlib import Path

from support import database
from support.arrays import LOGIN, RULE
from support.marks import CREATE_MYSQL, LEFT, ORDERS, SERVED_S, TABLE, Shipped, Writers, expect_consistent, mark
from support.world import expect, wait_until

from .marks_copies import GRANTS, configuration, place_of_copy, promote, swap, wait_safe

CLUSTER = "native"
CACHE = Path("/var/cache/holdfast-engines")
REST_S = 0.2
# Commands that imitate a package layout in a node. The other versions are selected with engine.bindir.
LAYOUTS = {
    "postgresql-14": "ln -sfn $prefix /usr/pgsql-14",                       # PGDG
    "postgresql-16": "ln -sfn $prefix /usr/lib/postgresql16",               # SUSE
    "postgresql-17": "ln -sf $prefix/bin/postgres $prefix/bin/pg_* /usr/bin",   # RHEL
    "mariadb-10.11": "true",                                                # Debian
}
CREATE = {
    "postgresql": f"""install -d -o postgres -g postgres -m 700 $data
runuser -u postgres -- $prefix/bin/initdb -D $data -A trust --no-sync --no-locale -E UTF8 --wal-segsize=1
printf '%s\\n' 'host all all 10.77.0.0/24 trust' '{RULE}' >> $data/pg_hba.conf
printf '%s\\n' '{TABLE}' "CREATE ROLE copier REPLICATION LOGIN PASSWORD 'secret'" |
  runuser -u postgres -- $prefix/bin/postgres --single -D $data postgres""",
    "mariadb": f"""install -d -o mysql -g mysql -m 700 $data
PATH=$prefix/bin:$prefix/sbin:$PATH options="--no-defaults --datadir=$data --innodb-log-file-size=8M"
runuser -u mysql -- mariadb-install-db $options --basedir=$prefix --skip-test-db --skip-name-resolve
printf '%s\\n' 'CREATE DATABASE hf;' 'USE hf;' '{TABLE};' 'FLUSH PRIVILEGES;' 'CREATE USER app;' \\
  'GRANT ALL ON hf.* TO app;' "CREATE USER copier IDENTIFIED BY 'secret';" 'GRANT {GRANTS} ON *.* TO copier;' |
  runuser -u mysql -- mariadbd $options --bootstrap""",
    "mysql": CREATE_MYSQL.replace("BINDIR", "$prefix/bin").replace("MOUNT/data", "$data"),
}


def _start(world, instance, name):
    shipped = Shipped(world)
    shipped.instances = (instance,)
    shipped.mount()
    begin = f"set -e; cd /; prefix={CACHE / name} data=/srv/{instance.name}/data\n"
    for node in world.lab.nodes:
        node.put("copier\nsecret\n", LOGIN, 0o600)
        node.run(begin + LAYOUTS.get(name, ""), check=True)
    disk, replica_disk = world.lab.device(instance.disk), world.lab.device(place_of_copy(instance)[0])
    world.node(instance.owners[:3]).run(
        f"{begin}mkfs.ext4 -qF {disk}; mkfs.ext4 -qF {replica_disk}; mount --mkdir {disk} /srv/{instance.name}\n"
        f"{CREATE[instance.kind]}\numount /srv/{instance.name}", timeout=SERVED_S, check=True)
    bindir = "" if name in LAYOUTS else f"bindir: {CACHE / name}/bin, "
    world.cluster.apply(configuration(world, shipped).replace("engine: {", "engine: {" + bindir, 1))
    wait_safe(world, "-copy", shipped.instances)
    shipped.wait_based()
    return shipped


def _running_version(world, instance):
    if instance.kind == "postgresql":
        return database.sql(world.lab, instance.address, "SHOW server_version")
    argv = ["mariadb", "--no-defaults", "-NB", "-h", instance.address, "-u", "app", "-e", "SELECT @@version"]
    return world.lab.client_run(argv, capture_output=True, text=True, timeout=SERVED_S).stdout.strip()


def _run(world, instance, version):
    name = f"{instance.kind}-{version}"
    if not (CACHE / name / "installed").exists():
        raise unittest.SkipTest(f"run tools/install-engine {name} first")
    shipped, cluster = _start(world, instance, name), world.cluster
    replica_disk, replica_node = place_of_copy(instance)
    cluster.run("db3", "validate", "--only", "engine.installed", timeout=SERVED_S)

    def lose_disk(_):
        world.lab.destroy(replica_disk)
        wait_until(lambda: (cluster.instance(instance.name, "db3") or {}).get("copy", {}).get("role") == "primary",
                   SERVED_S, "the replica is promoted")

    with Writers(world.lab, shipped.instances, 1, REST_S) as writers:
        writers.wait_more()
        first = mark(shipped, writers, "first")
        promote(world, shipped, lambda _: swap(world, shipped.instances))
        running = _running_version(world, instance)
        expect(running.startswith(f"{version}."), f"the former replica runs version {version}: {running}")
        writers.wait_more()
        world.lab.power_off(replica_node)
        cluster.wait_online(f"{instance.name}-copy", "db3", SERVED_S)
        writers.wait_more()
        wait_safe(world, "", shipped.instances)
        promote(world, shipped, lose_disk)
        writers.wait_more()
        last = mark(shipped, writers, "last")
        writers.wait_more()
    writers.expect_none_lost()
    for point in (first, last):
        expect_consistent(shipped, point)
    print(f"  {instance.kind} {running}: {writers.acknowledged[0]} rows acknowledged, none lost", flush=True)


def test_version_postgresql_14(world):
    _run(world, LEFT, "14")


def test_version_postgresql_15(world):
    _run(world, LEFT, "15")


def test_version_postgresql_16(world):
    _run(world, LEFT, "16")


def test_version_postgresql_17(world):
    _run(world, LEFT, "17")


def test_version_postgresql_18(world):
    _run(world, LEFT, "18")


def test_version_mariadb_10_11(world):
    _run(world, ORDERS, "10.11")


def test_version_mariadb_11_8(world):
    _run(world, ORDERS, "11.8")


def test_version_mysql_8_0(world):
    _run(world, ORDERS._replace(kind="mysql"), "8.0")


def test_version_mysql_8_4(world):
    _run(world, ORDERS._replace(kind="mysql"), "8.4")
