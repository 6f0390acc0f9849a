"""An instance with a copy on another disk: it is made, waited for, lost, promoted, and made anew."""

from support import set_aside
from support.arrays import allow_rewind, was_rewound
from support.world import expect, wait_until, wall_ms

from .copies_family import LOGIN, NOT_CONFIRMED, PASSWORD, REFUSED, SOON_S, Family

CLUSTER = "native"
ALONE = ("copy_whose_node_is_silent",)       # it has the default token
FILL = "CREATE TABLE IF NOT EXISTS ballast (t text); INSERT INTO ballast VALUES ('x'); SELECT pg_switch_wal()"


def _history(family, name):
    return family.cluster.ask(family.cluster.any_member(), "history", "--instance", name, "-n", "200")["records"]


def _since(family, name):
    """A function: the reasons of what happened to it from now on."""
    last = max(record["index"] for record in _history(family, name))
    return lambda: [r["reason"]["code"] for r in _history(family, name) if r["index"] > last and r["reason"]]


def test_copy_takes_the_place_of_a_lost_disk(world):
    family = Family(world).begin()
    expect(family.sql("SELECT pg_is_in_recovery()", "orders-copy") == "t", "it answers readers at its own address")
    allow_rewind(world, family.sql, "orders", "orders-copy")
    with family.rows() as client:
        happened = _since(family, "orders-copy")
        world.lab.power_off("db1")
        world.cluster.wait_online("orders", "db3")
        client.wait_rows(30, SOON_S)
        world.lab.power_on("db1")
        world.cluster.wait_members(3)
        family.wait_safe("orders-copy")
        expect(happened() == [], f"it follows through a takeover of its source as it is: {happened()}")
        world.lab.destroy(family.lun("orders"))
        family.wait_leads("orders-copy")
        client.wait_rows(30, SOON_S)
        family.wait("orders", "is kept", role="kept", owner=None)
        refused = family.attempt("online", "orders")
        expect(refused.rc == REFUSED and family.refusal("online", instance="orders") == "is-kept" and
               "holdfast rebuild" in refused.err, f"the former primary does not start: {refused}")
        world.lab.renew(family.lun("orders"))
        family.wait_safe("orders")      # it rejoins by itself
        world.cluster.apply(family.yaml())
        expect(family.of("orders-copy")["role"] == "primary", "the original file does not undo the promotion")
        refused = family.attempt("apply", "-", "--yes", stdin=family.yaml(["orders"]))
        expect(refused.rc != 0, f"nor is it left without who serves for it: {refused}")
        world.in_node("db2", ["systemctl", "restart", "holdfastd"], timeout=60)
        wait_until(lambda: (now := world.cluster.status("db2")) and now["cluster"]["current"], SOON_S, "db2 is back")
        world.lab.renew(family.lun("orders"))
        family.wait_safe("orders")
        expect(was_rewound(world, "orders"), "the former primary rejoins automatically with pg_rewind")
        happened = _since(family, "orders-copy")
        family.run("promote", "orders")
        family.wait_leads("orders")
        family.wait_safe("orders-copy")
        expect("copy-anew" not in happened(), f"after a planned swap it follows with what it has: {happened()}")


def test_switchover_is_verified(world):
    """Commits that did not wait for the replica survive a switchover that is rolled back, refused, then completed."""
    family = Family(world).begin()
    family.sql("SELECT pg_create_physical_replication_slot('consumer', true)")
    family.sql("CREATE TABLE t (n int); CREATE ROLE batch; ALTER ROLE batch SET synchronous_commit = local")
    family.wait_warning("copy-unprotected", "orders", "synchronous_commit")
    happened = _since(family, "orders")
    family.sql("SELECT pg_wal_replay_pause()", "orders-copy")
    expect(family.attempt("promote", "orders-copy").rc == REFUSED, "a replica that does not replay is not promoted")
    family.wait_leads("orders")
    expect("switchover-rolled-back" in happened(), f"the switchover was rolled back: {happened()}")
    family.sql("SELECT pg_wal_replay_resume()", "orders-copy")
    family.sql("ALTER ROLE copier PASSWORD 'wrong'")

    def refused():
        family.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
        return family.refusal("promote", instance="orders-copy", dry_run=True) == "copy-cut-off"
    wait_until(refused, SOON_S, "a disconnected replica is refused")
    family.sql("SET synchronous_commit = local; INSERT INTO t SELECT generate_series(1, 500); "
               f"ALTER ROLE copier PASSWORD $${PASSWORD}$$")
    family.wait("orders-copy", "is connected", streams=True)
    done = family.attempt("promote", "orders-copy")
    expect(done.rc == 0 and "consumer" in done.err, f"the switchover names the slot that stays behind: {done}")
    expect(family.sql("SELECT count(*) FROM t") == "500", "no row is lost")
    family.wait_safe("orders")

    def created():
        slot = ["stat", "-c", "%w", "/srv/orders/data/pg_replslot/consumer"]
        return world.in_node(family.of("orders")["owner"], slot, check=False).out
    original = created()

    def released():     # The replica soon copies the primary's slot again, at a newer position.
        family.sql(FILL)
        return not original or created() != original
    wait_until(released, SOON_S, "that slot is dropped before it fills the former primary's disk")


def test_copy_that_is_lost(world):
    """required: commits wait, and it stays safe. preferred: they go on, and it is not promoted by itself."""
    family = Family(world).begin()
    with family.rows() as client:
        family.signal_copy("orders-copy", "STOP")
        family.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
        wait_until(lambda: family.sql("SELECT count(*) FROM pg_stat_replication") == "0", SOON_S, "it is disconnected")
        wait_until(family.waits_for_copy, SOON_S, "commits wait for the replica")
        rows = client.rows()
        expect(family.of("orders-copy")["safe"], "the replica stays synchronized")
        family.copies = "preferred: 1"
        expect(client.rows() == rows, "none is acknowledged")
        world.cluster.apply(family.yaml())
        client.wait_rows(30, SOON_S)
        expect(not family.of("orders-copy")["safe"], "it was out of the safe set before that")
        family.signal_copy("orders-copy", "CONT")
        family.wait_safe("orders-copy")
    family.signal_copy("orders-copy", "STOP")
    family.sql("CREATE TABLE late AS SELECT 1")
    world.lab.destroy(family.lun("orders"))
    world.cluster.wait_phase("orders", "stranded", deadline_s=SOON_S)
    world.in_node("db2", ["kill", "-KILL", family.stopped])
    refused = family.attempt("promote", "orders-copy")
    expect(refused.rc == NOT_CONFIRMED and family.of("orders-copy")["role"] == "copy",
           f"a person must accept the loss: {refused}")
    family.promote_with_loss("orders-copy")
    family.sql("CREATE TABLE after AS SELECT 1")
    family.wait("orders", "is stopped while its disk is gone", role="kept", owner=None)
    world.lab.renew(family.lun("orders"))
    aside = set_aside.wait_set_aside(world.cluster, "orders")
    family.wait_safe("orders")
    expect(set_aside.query_postgresql(world, aside, "TABLE late") == "1", "the former primary preserves its commit")


def _consensus_ms(world):
    return int(world.in_node("db1", ["corosync-cmapctl", "-g", "runtime.config.totem.consensus"]).out.split()[-1])


def _ignore_echoes(world, *nodes):
    for node in ("db2", "db3"):
        world.in_node(node, f"echo {int(node in nodes)} > /proc/sys/net/ipv4/icmp_echo_ignore_all")


def _seen_while_held(family):
    """Commits wait for the copy until it is let off: the values that corosync's consensus has meanwhile."""
    family.wait_safe("orders-copy")
    seen = set()

    def let_off():
        seen.add(_consensus_ms(family.world))
        return not family.of("orders-copy")["safe"]
    family.signal_copy("orders-copy", "STOP")
    try:
        wait_until(let_off, SOON_S, "the copy is let off")
        return seen | {_consensus_ms(family.world)}
    finally:
        family.signal_copy("orders-copy", "CONT")


def test_copy_whose_node_is_silent(world):
    """corosync's wait is cut short when that node alone answers no echo, and given back."""
    family = Family(world, copies="preferred: 1").begin()
    with family.rows() as client:
        try:
            _ignore_echoes(world, "db2")
            expect(_seen_while_held(family) == {2400}, "not where a long token is stated")
            world.cluster.apply(family.yaml().replace("token: 2s, ", ""))
            wait_until(lambda: _consensus_ms(world) == 600, SOON_S, "corosync has the default timings")
            _ignore_echoes(world)
            expect(_seen_while_held(family) == {600}, "not for a node that answers")
            _ignore_echoes(world, "db2", "db3")
            expect(_seen_while_held(family) == {600}, "nor when nobody does: this node may be the one")
            _ignore_echoes(world, "db2")
            wait_until(lambda: 250 in _seen_while_held(family), SOON_S, "it is cut short")
        finally:
            _ignore_echoes(world)
        wait_until(lambda: _consensus_ms(world) == 600, SOON_S, "it is given back")
        world.in_node("db1", f"corosync-cmapctl -s holdfast.consensus u64 {600 << 32 | 250} && "
                             "corosync-cmapctl -s totem.consensus u32 250 && "
                             f"pkill -KILL -x -P {world.pid('db1', 'holdfastd')} holdfast-links")
        wait_until(lambda: _consensus_ms(world) == 600, SOON_S, "also when the process that cut it has died")
        family.wait_safe("orders-copy")
        world.lab.power_off("db2")
        world.cluster.wait_online("orders-copy", "db3")
        client.wait_rows(30, SOON_S)
        expect(family.of("orders")["owner"] == "db1", "its source has stayed")


def test_copy_makes_its_node_patient_only_when_required(world):
    """A power switch takes the whole node: its other instances would wait for the copy's patience."""
    family = Family(world).begin()

    def cost_ms():
        return (family.of("orders-copy")["patience"] or {"takeover_ms": 0})["takeover_ms"]
    family.sql("CREATE TABLE much AS SELECT generate_series(1, 200000)")
    wait_until(cost_ms, SOON_S, "the replay of a required copy counts")
    family.copies = "preferred: 1"
    world.cluster.apply(family.yaml())
    wait_until(lambda: cost_ms() is None, SOON_S, "that of a preferred one does not")


def test_copy_on_a_new_disk_is_not_taken_for_made(world):
    """Until it is copied again nobody can promote it, though it was safe."""
    family = Family(world).begin()
    family.run("offline", "orders-copy", "--yes")
    world.cluster.wait_phase("orders-copy", "offline")
    world.in_node("db2", ["mkfs.ext4", "-q", "-F", world.lab.device(family.lun("orders-copy"))])
    family.put_login("wrong")
    family.run("online", "orders-copy", "--no-wait")
    family.wait("orders-copy", "is not made any more", made=False)
    refused = family.attempt("promote", "orders-copy")
    expect(refused.rc == REFUSED and family.refusal("promote", instance="orders-copy") == "copy-not-made",
           f"it is not promoted: {refused}")
    family.put_login()
    family.wait_safe("orders-copy")


def test_copy_never_fills_its_source(world):
    family = Family(world, copies="preferred: 1").begin()
    family.run("offline", "orders-copy", "--yes")
    world.cluster.wait_phase("orders-copy", "offline")

    def dropped():
        family.sql(FILL)
        return family.sql("SELECT count(*) FROM pg_replication_slots") == "0"
    wait_until(dropped, SOON_S, "the slot of a copy that is away is dropped")
    family.sql("CHECKPOINT")
    happened = _since(family, "orders-copy")
    family.run("online", "orders-copy")
    wait_until(lambda: "copy-anew" in happened(), SOON_S, "it is made anew")
    family.wait_safe("orders-copy")
    expect(family.sql("SELECT count(*) > 0 FROM ballast", "orders-copy") == "t", "it has what it missed")
    family.run("offline", "orders-copy", "--yes")
    family.wait("orders-copy", "is out", stand="out", owner=None)
    family.copies = ""
    world.cluster.apply(family.yaml(["orders"]), "db1", "--yes")
    wait_until(lambda: world.cluster.instance("orders")["copy"] is None, SOON_S, "it is an instance like any other")
    left = "SELECT count(*) || current_setting('synchronous_standby_names') FROM pg_replication_slots"
    wait_until(lambda: family.sql(left) == "0", SOON_S, "the primary has no slot or setting for the replica")


def test_copy_that_is_ahead(world):
    """The source's disk forgets log that it has acknowledged."""
    family = Family(world, copies="preferred: 1").begin()
    family.sql("CREATE TABLE kept (n int); CHECKPOINT")
    segment = family.sql("SELECT pg_walfile_name(pg_current_wal_lsn())")
    wal = f"/srv/orders/data/pg_wal/{segment}"
    world.in_node("db1", f"cp {wal} /tmp/before")
    family.sql("INSERT INTO kept SELECT generate_series(1, 5000)")
    wait_until(lambda: family.sql("SELECT to_regclass('kept')", "orders-copy"), SOON_S, "the copy has the table")
    wait_until(lambda: family.sql("SELECT count(*) FROM kept", "orders-copy") == "5000", SOON_S, "the copy has them")
    family.wait("orders-copy", "streams", streams=True)
    looked = "SELECT count(*) FROM pg_stat_activity WHERE query = 'EXECUTE look' AND state = 'idle' AND " \
             f"query_start > '{family.sql('SELECT now()', 'orders-copy')}'"
    wait_until(lambda: family.sql(looked, "orders-copy") == "1", SOON_S, "its node has seen that")
    group = "/sys/fs/cgroup/holdfast.slice/orders"
    world.in_node("db1", f"echo 1 > {group}/cgroup.freeze; dd if=/tmp/before of={wal} conv=notrunc,fsync bs=1M; "
                         f"rm /tmp/before; echo 1 > {group}/cgroup.kill; echo 0 > {group}/cgroup.freeze")
    kept = family.wait("orders-copy", "is kept", role="kept")
    expect(kept["reason"]["code"] == "copy-ahead", f"it is said to be ahead: {kept['reason']}")
    family.wait_warning("copy-ahead", "orders-copy", node="db3")
    family.wait_leads("orders")
    expect(family.sql("SELECT count(*) FROM kept") == "0", "its source has lost them, and serves")


def test_copy_set_up_with_slips(world):
    """A wrong password, data in the way, a delay."""
    family = Family(world, 3, "preferred: 2", ("", "", "    copies: {delay: 1h}\n")).begin_alone()
    family.put_login("wrong")
    late = f"mount {world.lab.device(3)} /mnt && mkdir /mnt/data && touch /mnt/data/precious && " \
           "chown -R postgres /mnt/data && umount /mnt"
    world.in_node("db3", late)
    world.cluster.apply(family.yaml(), "db1", "--force", "--yes")
    wait_until(lambda: "replicas.credentials" in family.run("status"), SOON_S, "status names the key to check")
    kept = family.wait("orders-late", "is kept", role="kept", owner=None)
    expect(kept["reason"]["code"] == "copy-foreign", f"data that is no copy is not removed: {kept['reason']}")
    mended = wall_ms()
    family.put_login()
    family.wait_safe("orders-copy")
    start = {entry["kind"]: entry for entry in world.cluster.why("orders-copy")["timeline"]}
    expect(start["recovered"]["took_ms"] <= start["online"]["time_ms"] - mended,
           f"that it waited does not count as the start of its server: {start}")
    family.run("recopy", "orders-late", "--yes")
    family.wait("orders-late", "is made", made=True, phase="online")
    family.wait_warning("no-next", "orders")
    family.sql("CREATE TABLE wrong AS SELECT 1")
    flushed = "SELECT count(*) FROM pg_stat_replication WHERE flush_lsn >= '{}'".format(
        family.sql("SELECT pg_current_wal_flush_lsn()"))
    wait_until(lambda: family.sql(flushed) == "2", SOON_S, "both have the log")
    expect(family.sql("SELECT to_regclass('wrong') IS NULL", "orders-late") == "t" and
           not family.of("orders-late")["safe"], "the one with a delay has not applied it, and is never waited for")
    secret = world.in_node("db2", f"tail -1 {LOGIN} > /tmp/secret; grep -lsFf /tmp/secret /var/log/holdfastd.log "
                                  "/var/log/holdfast/* /proc/[0-9]*/cmdline /run/holdfast/*/*.conf", check=False).out
    expect(not secret, f"the password stands in no log or command line: {secret}")
    family.wait_safe("orders-copy")
    happened = _since(family, "orders-copy")
    family.sql("ALTER SYSTEM SET synchronous_commit = local")
    family.sql("SELECT pg_reload_conf()")
    family.wait("orders-copy", "is not safe when commits do not wait", safe=False)
    wait_until(lambda: (now := family.of("orders-copy"))["stand"] == "out" and now["not_safe"], SOON_S,
               "status gives a reason")
    expect("copy-defied" in happened(), f"the reason is a setting of the primary: {happened()}")
    family.wait_warning("copy-amiss", "orders", "synchronous_commit")
    family.sql("ALTER DATABASE postgres SET synchronous_commit = local")
    family.sql("SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity WHERE query LIKE 'EXECUTE look%'")
    wait_until(lambda: family.sql("SELECT 'back' FROM pg_stat_activity WHERE query LIKE 'EXECUTE look%'"), SOON_S,
               "the monitoring session starts with the database's setting")
    family.sql("ALTER SYSTEM RESET synchronous_commit")
    family.sql("ALTER DATABASE postgres RESET synchronous_commit; SELECT pg_reload_conf()")
    family.wait_safe("orders-copy")
