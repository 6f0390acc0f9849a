"""A standby cluster in another region, with the commands of docs/how-to/disaster-recovery.md."""

import json
import re
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from support import database, set_aside
from support.client import wall_ms
from support.life_cycle import NEW_VERSION, next_second
from support.regions import CLIENTS, PASSWORD
from support.replicated import DATA, DEADLINE_S
from support.world import expect, wait_until

CLUSTER = "regions"
SENDERS = "SELECT string_agg(host(client_addr), ' ') FROM pg_stat_replication WHERE state = 'streaming'"
OLD = "/var/lib/postgresql/15/main"


def _mark(writer, primary, reader, table):
    writer.sql(primary, f"CREATE TABLE {table} AS SELECT 1 AS n")
    reader.wait_value(f"SELECT n FROM {table}", "1")


def _file_numbers(world, region):
    """A rebuild replaces this file, and a rewind does not."""
    return [world.in_node(node, f"stat -c %i:%W {DATA}/base/1/1259").out for node in region.nodes]


def _wait_quiet(*regions):
    for region in regions:
        region.wait(lambda: not set(region.warnings()) - {"copy-unprotected"}, "no warnings")  # noqa: B023


def _complete_until_ms(region):
    """According to `promote`, the standby has every commit until this time. 0 if it is unknown."""
    answer = json.loads(region.attempt(region.nodes[0], "promote", "orders", "--dry-run", "--json").out)
    return answer.get("data", answer).get("after_ms") or 0


def test_regions_switch_over_and_back(world):
    east, west = world.east, world.west
    world.begin()
    leader = west.wait_standby()
    senders = east.sql(east.wait_primary(), SENDERS).split()
    expect([one for one in senders if one in west.addresses()] == [west.address(leader)],
           f"WAL crosses the link once: {senders}")
    expect("sslmode=verify-full" in west.sql(leader, "SHOW primary_conninfo"), "the leader verifies the primary")
    _wait_quiet(east, west)
    before = _file_numbers(world, east) + _file_numbers(world, west)
    with world.rows() as client:
        for old, new in ((east, west), (west, east)):
            began = wall_ms()
            old.holdfast("demote", "orders", "--switchover")
            print(f"  {old.name} to {new.name}: {client.wait_outage(began)['ms']} ms", flush=True)
            _mark(new, new.wait_primary(), old, f"at_{new.name}")
            old.wait_standby()
            _wait_quiet(east, west)
        east.holdfast("demote", "orders")
        west.holdfast("promote", "orders")
        _mark(west, west.wait_primary(), east, "two_commands")
    expect(before == _file_numbers(world, east) + _file_numbers(world, west), "no member was copied again")


def test_regions_switch_over_with_blocked_replicas(world):
    """One replica of the standby has paused replay, and a query blocks replay on the other."""
    east, west = world.east, world.west
    world.begin()
    primary, leader = east.wait_primary(), west.wait_standby()
    _mark(east, primary, west, "report")
    paused, reading = (node for node in west.nodes if node != leader)
    west.sql(paused, "SELECT pg_wal_replay_pause()")
    west.sql(reading, "ALTER SYSTEM SET max_standby_streaming_delay = -1")
    west.sql(reading, "SELECT pg_reload_conf()")
    with ThreadPoolExecutor() as pool:
        query = pool.submit(west.sql, reading, "SELECT pg_sleep(600) FROM report")
        west.wait(lambda: west.sql(reading, "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'"),
                  "the query runs")
        east.sql(primary, "TRUNCATE report")
        east.holdfast("demote", "orders", "--switchover")
        expect("terminating connection" in str(query.exception()), f"the query is ended: {query.exception()}")
    _mark(west, west.wait_primary(), east, "switched")
    west.wait_value("SELECT n FROM switched", "1")


def test_regions_stay_connected_after_a_key_renewal(world):
    """Each region keeps the other's previous CA certificate."""
    east, west = world.east, world.west
    world.begin()
    for region in (east, west):
        region.holdfast("key", "renew")
    for old, new in ((east, west), (west, east)):
        old.holdfast("demote", "orders", "--switchover")
        _mark(new, new.wait_primary(), old, f"at_{new.name}")
        expect("sslmode=verify-full" in old.sql(old.wait_standby(), "SHOW primary_conninfo"), "the link is verified")
    _wait_quiet(east, west)


def test_regions_follow_failovers(world):
    east, west, lab = world.east, world.west, world.lab
    world.begin()
    primary, leader = east.wait_primary(), west.wait_standby()
    before = _file_numbers(world, west)
    # Only the standby receives this commit, which is never acknowledged.
    for node in set(east.nodes) - {primary}:
        world.in_node(primary, f"ip rule add to {east.address(node)} ipproto tcp blackhole")
    east.sql(primary, "SET synchronous_commit = local; CREATE TABLE unconfirmed AS SELECT 1 AS n")
    west.wait_value("SELECT n FROM unconfirmed", "1")
    lab.power_off(primary)
    _mark(east, east.wait_primary(1), west, "after_failover")
    west.wait_value("SELECT to_regclass('unconfirmed') IS NULL", "t")
    expect(before == _file_numbers(world, west), "the standby was rewound, not copied")
    lab.power_on(primary)
    leader = west.wait_standby()
    lab.power_off(leader)
    _mark(east, east.wait_primary(), west, "after_new_leader")
    lab.power_on(leader)
    east.holdfast("move", "orders")
    west.wait_standby()
    west.holdfast("move", "orders", leader)
    _mark(east, east.wait_primary(), west, "after_moves")
    expect(west.wait_standby() == leader, "move chooses the leader")


def test_regions_emergency_promotion(world):
    east, west, lab = world.east, world.west, world.lab
    world.begin()
    primary = east.wait_primary()
    shared_ms = wall_ms()
    _mark(east, primary, west, "at_both")
    before = _file_numbers(world, east)
    expect(west.attempt("db4", "promote", "orders").rc != 0, "no promotion while the other region serves")
    with world.cut_link():
        cut_ms = wall_ms()
        east.sql(primary, "CREATE TABLE only_east AS SELECT 1 AS n")
        for region in (east, west):
            region.wait(lambda: "copy-cut-off" in region.warnings(), "the broken link is reported")  # noqa: B023
        lab.power_off_site("east")
    lab.power_off_site("west")
    lab.power_on_site("west")
    west.wait(lambda: shared_ms <= _complete_until_ms(west) <= cut_ms, "the loss is known after a restart")
    expect(west.attempt("db4", "promote", "orders").rc != 0, "the promotion needs the loss to be accepted")
    west.wait(lambda: (loss := west.loss()) and west.attempt("db4", "promote", "orders", "--lose", loss).rc == 0,
              "the stated loss is accepted")
    with world.rows(*west.addresses(), *east.addresses()):
        with world.cut_link():
            lab.power_on_site("east")
            east.wait(lambda: "site-unheard" in east.warnings(), "the former primary waits for the other region")
            expect(all(one["phase"] != "online" or one["copy"]["role"] != "primary" for one in east.states().values()),
                   "the former primary does not serve")
        east.wait_retained()
        expect("holdfast rebuild orders" in "".join(east.warnings().values()), f"status names it: {east.warnings()}")
        expect(world.in_node(primary, f"grep -rqa only_east {DATA}/pg_wal", check=False).rc == 0,
               "the commits that the other region lacks are retained")
        start, end = east.wait(lambda: re.findall(r"\b0/[0-9A-F]+", east.warnings().get("superseded", "")),
                               "status shows their WAL range")
        records = world.in_node(primary, f"/usr/lib/postgresql/{database.VERSION}/bin/pg_waldump -p {DATA}/pg_wal "
                                         f"-s {start} -e {end} -r Transaction").out
        expect("COMMIT" in records, f"the range has the lost commit: {records}")
        east.holdfast("recopy", "orders", "--yes")
        east.wait_standby()
        east.wait_value("SELECT to_regclass('only_east') IS NULL", "t")
        expect(before == _file_numbers(world, east), "the former primary region was rewound, not copied")
        west.wait_primary()
        west.holdfast("demote", "orders", "--switchover")
        _mark(east, east.wait_primary(), west, "failed_back")


def test_regions_state_the_loss_after_a_restore(world):
    """A standby that reconnects to another history has received nothing new."""
    east, west = world.east, world.west
    world.begin(backups=True)
    east.holdfast("backup", "orders")
    _mark(east, east.wait_primary(), west, "before_mistake")
    target = next_second()
    east.sql(east.wait_primary(), "CREATE TABLE mistake AS SELECT generate_series(1, 500000)")
    _mark(east, east.wait_primary(), west, "after_mistake")
    with set_aside.no_space_for_a_copy(world, *west.nodes):
        with world.cut_link():
            cut = time.time()
            east.holdfast("restore", "orders", "--in-place", "--yes", "--to", target)
        west.wait(lambda: "kept" in [one["copy"]["role"] for one in west.states().values()], "a member is retained")
        world.lab.power_off_site("east")
    for node in west.nodes:
        def stated():
            answer = json.loads(west.attempt(node, "promote", "orders", node, "--dry-run", "--json").out)  # noqa: B023
            return answer.get("data", answer) if "error" not in answer else None
        loss = west.wait(stated, "promote states the loss")
        expect((loss["after_ms"] or 0) <= cut * 1000 + 1000, f"the loss includes the whole gap: {loss}")


def test_regions_diverge_within_one_wal_file(world):
    """The restored primary sends the start of that file, so the standby seems to replicate."""
    east, west = world.east, world.west
    world.begin(backups=True)
    east.holdfast("backup", "orders")
    _mark(east, east.wait_primary(), west, "before_mistake")
    target = next_second()
    _mark(east, east.wait_primary(), west, "mistake")
    with world.cut_link():
        east.holdfast("restore", "orders", "--in-place", "--yes", "--to", target)
    west.wait_value("SELECT to_regclass('mistake') IS NULL", "t")
    _mark(east, east.wait_primary(), west, "restored")
    for node in west.nodes:
        aside = set_aside.wait_set_aside(west, f"orders@{node}")
        expect(set_aside.query_postgresql(world, aside, "TABLE mistake") == "1", f"{node} preserves the commit")


def test_regions_add_the_standby_again(world):
    """The data of a removed standby does not become a second primary."""
    east, west = world.east, world.west
    world.begin()
    west.holdfast("offline", "orders")
    west.remove()
    west.configure(f", site: [{', '.join(east.addresses())}]")
    west.wait(lambda: "follows_site" in west.attempt("db4", "status").out, "status names the key")
    refusal = west.attempt("db4", "promote", "orders", "db4")
    expect(refusal.rc != 0 and "split brain" in refusal.err, f"the promotion needs consent: {refusal}")
    west.holdfast("offline", "orders")
    west.remove()
    world.configure(west)
    _mark(east, east.wait_primary(), west, "added_again")


def test_regions_isolated_primary_steps_down(world):
    east, west = world.east, world.west
    world.begin()
    with world.cut_link():
        east.sql(east.wait_primary(), "CREATE TABLE only_east ()")
        west.wait(lambda: (loss := west.loss()) and west.attempt("db4", "promote", "orders", "--lose", loss).rc == 0,
                  "the stated loss is accepted")
    east.wait_retained()
    west.wait_primary()


def test_regions_rebuild_at_a_switch_point(world):
    """A member that stopped exactly at a promotion needs WAL of the next timeline, which is gone."""
    east, west = world.east, world.west
    world.begin()
    east.holdfast("demote", "orders")
    leader = east.wait_standby()
    member = next(node for node in east.nodes if node != leader)
    east.wait_value("SELECT pg_last_wal_replay_lsn()", east.sql(leader, "SELECT pg_last_wal_replay_lsn()"))
    east.holdfast("offline", f"orders@{member}", "--yes")
    west.holdfast("promote", "orders")
    primary = west.wait_primary()
    for _ in range(3):
        west.sql(primary, "CREATE TABLE IF NOT EXISTS filler (n int); INSERT INTO filler VALUES (1)")
        west.sql(primary, "SELECT pg_switch_wal()")
    east.holdfast("recopy", f"orders@{leader}", "--yes")
    east.attempt(leader, "online", f"orders@{member}", "--no-wait")
    _mark(west, primary, east, "rebuilt")


def test_regions_catch_up_from_backups(world):
    east, west = world.east, world.west
    world.begin(backups=True)
    before = _file_numbers(world, west)
    with world.cut_link():
        for step in range(2):
            primary = east.wait_primary()
            for _ in range(6):
                east.sql(primary, "CREATE TABLE IF NOT EXISTS gap (n int); INSERT INTO gap VALUES (1)")
                last = east.sql(primary, "SELECT pg_walfile_name(pg_switch_wal())")
            east.wait(lambda: list(world.repository.glob(f"east/orders/log/{last}*")), "WAL is archived")  # noqa: B023
            if step == 0:
                east.holdfast("move", "orders")
        first = west.sql(west.nodes[0], "SELECT pg_last_wal_receive_lsn()")

        def recycled():
            east.sql(primary, "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots "
                              "WHERE slot_name = 'holdfast_site' AND NOT active")
            east.sql(primary, "SELECT pg_switch_wal(); CHECKPOINT")
            return east.sql(primary, "SELECT min(substr(name, 9)) > substr(pg_walfile_name("
                                     f"'{first}'::pg_lsn + 50000000), 9) FROM pg_ls_waldir() "
                                     "WHERE length(name) = 24") == "t"
        east.wait(recycled, "the primary no longer has the standby's WAL")
    west.wait_value("SELECT count(*) FROM gap", "12")
    _mark(east, primary, west, "streams_again")
    expect(before == _file_numbers(world, west), "the standby was not copied again")


def test_regions_share_a_backup_directory(world):
    """As two clusters of the same name do."""
    east, west = world.east, world.west
    (world.repository / "east").mkdir(0o755)
    (world.repository / "west").symlink_to("east")
    world.begin(backups=True)
    east.holdfast("backup", "orders")
    east.holdfast("demote", "orders", "--switchover")
    _mark(west, west.wait_primary(), east, "switched")
    west.holdfast("backup", "orders")
    listed, = json.loads(west.holdfast("backup", "--list", "--json"))["instances"]
    expect(len(listed["ranges"]) == 1, f"the other site continues the archive: {listed}")


def test_regions_switchover_ends_a_backup(world):
    east, west = world.east, world.west
    world.begin(backups=True)
    east.holdfast("backup", "orders")
    # The next backup waits for this lock.
    world.in_node(east.wait_primary(), "exec 9</run/holdfast/orders.backup; flock 9; setsid sleep 600 >&- 2>&- &")
    with ThreadPoolExecutor() as pool:
        backup = pool.submit(east.attempt, "db1", "backup", "orders", timeout=2 * DEADLINE_S)
        east.wait(lambda: '"running"' in east.holdfast("operation", "list", "--json"), "the backup runs")
        east.holdfast("demote", "orders", "--switchover")
        operations = east.holdfast("operation", "list", "--json")
        expect('"is-standby"' in operations, f"the backup has ended with the switchover: {operations}")
        expect(backup.result().rc != 0, "its command fails")
    west.wait_primary()


def test_regions_restore_and_upgrade(world):
    east, west = world.east, world.west
    world.begin(backups=True)
    east.holdfast("backup", "orders")
    _mark(east, east.wait_primary(), west, "before_mistake")
    target = next_second()
    _mark(east, east.wait_primary(), west, "mistake")
    refusal = west.attempt("db4", "upgrade", "orders", "--to", "17", "--yes")
    expect(refusal.rc != 0 and "standby" in refusal.err, f"a standby's data is not replaced: {refusal}")
    with set_aside.no_space_for_a_copy(world, *west.nodes):
        expect("holdfast rebuild orders" in east.holdfast("restore", "orders", "--in-place", "--yes", "--to", target),
               "the report names the step at the other site")
        # The command also covers the members that are not retained yet.
        west.wait(lambda: "kept" in [one["copy"]["role"] for one in west.states().values()], "a member is retained")
        west.holdfast("recopy", "orders", "--yes")
        _mark(east, east.wait_primary(), west, "restored")
    west.wait_value("SELECT to_regclass('mistake') IS NULL", "t")
    if not NEW_VERSION.exists():
        raise unittest.SkipTest(f"{NEW_VERSION} is not installed")
    east.holdfast("upgrade", "orders", "--to", "17", "--bindir", f"{NEW_VERSION}/bin", "--yes")
    west.wait_retained()
    west.wait(lambda: "other-site-serves" in west.attempt("db4", "promote", "orders@db4", "--dry-run", "--json").out,
              "the old data is not promoted beside the upgraded primary")
    world.configure(west, backups=True, engine=f", version: 17, bindir: {NEW_VERSION}/bin")
    west.holdfast("recopy", "orders", "--yes")
    _mark(east, east.wait_primary(), west, "upgraded")
    west.wait_value("SELECT current_setting('server_version_num')::int / 10000", "17")
    east.holdfast("demote", "orders", "--switchover")
    _mark(west, west.wait_primary(), east, "switched")
    west.holdfast("backup", "orders")
    _wait_quiet(west)


def test_regions_migrate_from_unmanaged_server(world):
    """The old server is a cluster of Debian's, with its configuration in /etc and on another port."""
    west, old = world.west, world.east.address("db1")
    version, config = database.VERSION, f"/etc/postgresql/{database.VERSION}/old"
    world.in_node("db1", f"""set -e; cd /; pg_createcluster -p 5433 -d {OLD}-old -o 'listen_addresses=*' \
        -o work_mem=7MB -o ssl=off {version} old -- -A trust
        echo 'host all postgres {CLIENTS} trust' >> {config}/pg_hba.conf
        echo 'host replication,postgres replicator {CLIENTS} scram-sha-256' >> {config}/pg_hba.conf
        cp -a {config} {OLD}-old/holdfast.config
        pg_ctlcluster --skip-systemctl-redirect {version} old start
        runuser -u postgres -- psql -p 5433 -c "CREATE ROLE replicator LOGIN REPLICATION PASSWORD '{PASSWORD}'" \
            -c "GRANT EXECUTE ON FUNCTION pg_ls_dir(text), pg_stat_file(text, boolean), pg_read_binary_file(text)
                TO replicator" """, timeout=DEADLINE_S)
    with world.rows(f"{old}:5433", *west.addresses()) as client:
        west.configure(f", site: {old}, site_port: 5433, follows_site: true")
        west.wait_standby()
        expect(west.attempt("db4", "promote", "orders", "--yes").rc != 0, "no promotion while the old server runs")
        began = wall_ms()
        world.in_node("db1", f"pg_ctlcluster --skip-systemctl-redirect {version} old stop", timeout=DEADLINE_S)
        west.holdfast("promote", "orders", "--yes")
        print(f"  pause: {client.wait_outage(began)['ms']} ms", flush=True)
        primary = west.wait_primary()
    expect(west.sql(primary, "SHOW work_mem") == "7MB", "the settings have moved too")
    world.in_node("db1", f"pg_ctlcluster --skip-systemctl-redirect {version} old start", timeout=DEADLINE_S)
    wait_until(lambda: old in west.warnings().get("two-primaries", ""), DEADLINE_S, "a second writer is reported")
    west.configure("")
    west.holdfast("move", "orders")
    expect(west.wait_primary() != primary, "the instance works without the old server")
