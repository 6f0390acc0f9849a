"""Release 0.3.0 creates a replicated instance and its backups, and is upgraded node by node while clients commit.

No acknowledged row may be lost, and only a drain or a power cut may restart a server.
"""

from pathlib import Path

from support import database, rolling
from support.bucket import Bucket
from support.marks import FOLDER, TABLE, Instance, Shipped, Writers, causes_missing, expect_consistent, mark
from support.mysqld import Mysqld
from support.replicated import ADDRESS, DATA, DEADLINE_S
from support.tls import Authority, Secured
from support.world import expect, wait_until

CLUSTER = "released-replicated"
RELEASE = "b1d1cc3e"
NODES = ("db1", "db2", "db3")
CANARY = "a-row-that-only-the-key-may-reveal"
REST_S = 0.05


class Orders(Instance):
    address = ADDRESS


def _begin(world, kind):
    upgrade = rolling.Upgrade(world, RELEASE)
    world.form_cluster()
    shipped = Shipped(world)
    shipped.instances = (Orders("orders", kind, 1, ", ".join(NODES)),)
    return upgrade, shipped


def _restore(shipped, point):
    """Returns the base backup that the restore used, and all restored rows."""
    name = shipped.instances[0].sums.partition(":")[0]
    report, = expect_consistent(shipped, point, "--query", f"{name}:SELECT w, s FROM steps ORDER BY w, s")["instances"]
    return report["base"], report["answers"][1]["rows"]


def _back_up(shipped, writers):
    """The base backup has some of the rows, and the archived log has the others."""
    shipped.wait_based()
    writers.wait_more()
    shipped.cluster.run("db3", "backup", "orders", timeout=DEADLINE_S)
    writers.wait_more()
    point = mark(shipped, writers, "before")
    return point, _restore(shipped, point)


def _expect_restorable(shipped, before, restored, after):
    wait_until(lambda: rolling.uses_newest_format(shipped.world), DEADLINE_S, "the cluster uses the newest format")
    expect(restored[1] and _restore(shipped, before) == restored, "both versions restore the same backup and rows")
    expect_consistent(shipped, after)
    expect(not shipped.warnings("backup-damaged"), "the backups of the release pass verification")


def _expect_protected(orders):
    """Clients and replicas verify the primary, and every server has loaded the module."""
    expect(orders.verification() == {"full"}, f"the replicas verify the primary: {orders.verification()}")
    done = orders.ask("SELECT 1")
    expect(done.returncode == 0, f"a new client verifies the primary: {done.stderr}")
    expect(orders.ask("SELECT 1", "plain").returncode != 0, "a client without TLS is rejected")
    for node in NODES:
        loaded = orders.world.in_node(node, f"cat /proc/$(head -1 {DATA}/postmaster.pid)/maps").out
        expect("holdfast_commit.so" in loaded, f"the server on {node} has loaded holdfast_commit")


def _expect_release_restores(shipped, writers, new, old):
    """A node of the release restores the files of an upgraded primary."""
    shipped.cluster.run(new, "backup", "orders", timeout=DEADLINE_S)
    writers.wait_more()
    point = mark(shipped, writers, "mixed", node=new)
    shipped.world.in_node(old, "mkdir -p /srv/spare")
    report = shipped.restore(point.name, node=old)
    expect(causes_missing(report) == 0 and point.outside(report) == 0, f"the release restores the rows: {report}")


def _expect_authenticated(shipped, bucket):
    def codes(target):
        return [warning["code"] for warning in shipped.restore(target)["instances"][0]["warnings"]]
    wait_until(lambda: any(name.startswith("unauthenticated.") for name in bucket.names("orders")), DEADLINE_S,
               "the directory is sealed")
    shipped.cluster.run("db3", "backup", "orders", timeout=DEADLINE_S)
    expect(codes("before") == ["backup-unauthenticated"], "a backup of the release has a warning")
    expect(codes("latest") == [], "a new backup has none")
    expect(not shipped.warnings("backup-damaged"), "no file of the mixed cluster is refused")


def _upgrade_postgresql(world, upgrade, orders, writers, shipped):
    """Each version is the primary of the other. The node of a primary is upgraded with a drain, and without one."""
    def verify(*restarted):
        orders.wait_healthy()
        writers.wait_more()
        _expect_protected(orders)
        upgrade.verify(*restarted)

    first = orders.wait_healthy()
    verify()
    rolling.turn(world, first, upgrade.install)
    verify(first)
    old = orders.wait_healthy()
    orders.run("move", "orders", first)
    expect(orders.wait_healthy() == first, "the upgraded node has the primary")
    verify(old)
    _expect_release_restores(shipped, writers, first, old)

    world.lab.power_off(first)
    second = orders.wait_healthy(1, but=first)
    writers.wait_more()
    world.lab.power_on(first)
    world.cluster.wait_members(len(NODES))
    verify(first)

    with orders.load():
        upgrade.install(second)
        rolling.restart(world, second)
        expect(orders.wait_healthy() == second, "a restart of the daemon does not move the primary")
    verify()
    last, = set(NODES) - {first, second}
    rolling.turn(world, last, upgrade.install)
    verify(last)


def test_release_0_3_with_tls_and_encrypted_backups_is_upgraded(world):
    upgrade, shipped = _begin(world, "postgresql")
    with Bucket(world) as bucket:
        database.unpack(world.node("db1"), DATA)
        orders = Secured(world, "postgresql").create("tls: required\nship: folder", bucket.shipping())
        orders.sql(f"{TABLE}; CREATE TABLE kept AS SELECT '{CANARY}' AS v")
        verifying = f"sslmode=verify-full sslrootcert={orders.ca}"      # the CA certificate that the release has issued
        with Writers(world.lab, shipped.instances, 2, REST_S, verifying) as writers:
            before, restored = _back_up(shipped, writers)
            stored = bucket.names("orders/log") + bucket.names(f"orders/base/{restored[0].rpartition('/')[2]}")
            data = [name for name in stored if not name.endswith(".json")]
            expect(data and all(name.endswith(".zst.age") for name in data), f"the release compresses: {stored}")
            _upgrade_postgresql(world, upgrade, orders, writers, shipped)
            after = mark(shipped, writers, "after")
        writers.expect_none_lost()
        _expect_restorable(shipped, before, restored, after)
        _expect_authenticated(shipped, bucket)
        bucket.expect_encrypted(CANARY)
    upgrade.verify()


def test_release_0_3_with_mysql_is_upgraded(world):
    orders = Mysqld(world, "mysql-8.4", f"    ship: folder\nshipping: {{folder: {FOLDER}}}\n")
    upgrade, shipped = _begin(world, "mysql")
    shipped.mount()
    orders.admin(orders.begin().primary(), f"USE hf; {TABLE}")
    with Writers(world.lab, shipped.instances, 2, REST_S) as writers:
        upgrade.verify()
        before, restored = _back_up(shipped, writers)
        # The primary's node is first, so that an upgraded replica follows a primary of the release.
        for node in (orders.primary(), *orders.replicas()):
            rolling.turn(world, node, upgrade.install)
            orders.wait_healthy()
            writers.wait_more()
            upgrade.verify(node)
        after = mark(shipped, writers, "after")
    writers.expect_none_lost()
    orders.wait_equal("hf.steps")
    _expect_restorable(shipped, before, restored, after)
    upgrade.verify()


def test_release_0_3_without_verification_is_upgraded(world):
    """With another authority on one node, the release's replicas do not verify. They keep replicating, and then do."""
    upgrade, _ = _begin(world, "postgresql")
    names = [ADDRESS, *(world.lab[node].address() for node in NODES)]
    company, elsewhere = Authority(world.folder), Path(world.folder, "stranger")
    elsewhere.mkdir(exist_ok=True)
    company.install(world, "good", names)
    Authority(str(elsewhere)).install(world, "foreign", names, nodes=("db3",))
    database.unpack(world.node("db1"), DATA)
    orders = Secured(world, "postgresql").create(
        "certificate: {file: /etc/company/server.crt, key: /etc/company/server.key, ca: /etc/company/company.crt}")
    orders.ca = str(company.file)
    orders.wait_verification("nothing")
    for node in reversed(NODES):
        with orders.load("encrypted"):
            upgrade.install(node)
            rolling.restart(world, node)
            orders.wait_healthy()
    orders.wait_verification("full")
    orders.wait_served()
    expect("db3" in orders.warnings().get("tls-incomplete", ""), f"status names the node: {orders.warnings()}")
    company.install(world, "good", names)
    wait_until(lambda: "tls-incomplete" not in orders.warnings(), DEADLINE_S, "that node accepts the right files")
