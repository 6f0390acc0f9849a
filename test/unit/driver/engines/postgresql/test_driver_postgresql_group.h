/* Starts, watches and promotes three real servers as the members of a replicated instance. */
#ifndef HF_TEST_DRIVER_POSTGRESQL_GROUP_H
#define HF_TEST_DRIVER_POSTGRESQL_GROUP_H

#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/clock.h"
#include "base/durable_file.h"
#include "driver/disk/stamp.h"
#include "driver/engines/kind.h"
#include "driver/engines/postgresql/copy_member.h"
#include "driver/engines/server/replacing.h"
#include "test_driver_postgresql_server.h"

#define WAIT_MS 60000U
#define UNTIL(condition)                                                                           \
    for (uint64_t until_ms = hf_monotonic_ms() + WAIT_MS; !(condition); (void)usleep(20000))       \
        if (hf_monotonic_ms() > until_ms)                                                          \
    fail_msg("timed out: %s (%s)", #condition, last.text)
#define SHELL(...) run((const char *const[]){"sh", "-ec", hf_ship_path(__VA_ARGS__).text, NULL})
#define SETTINGS "fsync = off\nshared_buffers = 4MB\nautovacuum = off\n"
#define LOCAL "SET synchronous_commit = local; "

/* The high numbers exercise the members beyond the fourth. On shared disks, 4 is the other site. */
enum { A = 1, B = 5, C = 7 };
static const unsigned all[] = {A, B, C};
static struct hf_driver_request members[HF_MEMBERS_MAX];
static struct server_probe streams[HF_MEMBERS_MAX];
static struct hf_driver_reply last;

static const char *data(unsigned m)
{
    return members[m].engine.data;
}

static uint64_t sql(unsigned m, const char *statement)
{
    char value[64];
    server_query(&members[m], statement, value, sizeof(value));
    return strtoull(value, NULL, 10);
}

static int forward(void *fd, const struct hf_driver_reply *reply)
{
    (void)!write(*(const int *)fd, reply, sizeof(*reply)); /* a full pipe drops it */
    return 0;
}

static void unwatch(unsigned m)
{
    if (streams[m].pid)
        server_probe_end(&streams[m]);
    streams[m].pid = 0;
}

static void watch(unsigned m)
{
    int ends[2];
    unwatch(m);
    assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
    streams[m] = (struct server_probe){.pid = fork(), .fd = ends[0]};
    assert_true(streams[m].pid >= 0);
    if (streams[m].pid == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        (void)fcntl(ends[1], F_SETFL, O_NONBLOCK);
        hf_postgresql_driver.copies(&members[m], forward, &ends[1]);
        _exit(0);
    }
    (void)close(ends[1]);
}

static void expect_said(unsigned m, uint64_t said)
{
    UNTIL((last = server_probe_next(&streams[m]), (last.copies.said & said) == said));
}

static int keep_last(void *unused, const struct hf_driver_reply *reply)
{
    (void)unused;
    last = *reply;
    return 0;
}

static int cancel(void *unused, const struct hf_driver_reply *reply)
{
    return reply->more ? keep_last(unused, reply) - 1 : 0;
}

static inline uint64_t survey(unsigned m)
{
    members[m].copy.data = HF_DATA_SURVEY;
    hf_postgresql_start(&members[m], cancel, NULL);
    return last.copies.said;
}

static bool try_start(unsigned m, enum hf_copy_data how)
{
    struct hf_driver_copy *copy = &members[m].copy;
    copy->data = (uint8_t)how;
    if (how != HF_DATA_SPARE) {
        copy->edition++;
        copy->made = how == HF_DATA_ADOPT;
    }
    hf_postgresql_start(&members[m], keep_last, NULL);
    return last.status == HF_DRV_OK;
}

static void start(unsigned m, enum hf_copy_data how)
{
    if (!try_start(m, how))
        fail_msg("start of member %u: %s", m, last.text);
    members[m].copy.made = true;
    watch(m);
}

static void crash(unsigned m)
{
    unwatch(m);
    (void)server_stop(&members[m], HF_STOP_KILL);
}

/* primary 0: an election. */
static void assign(unsigned primary, unsigned awaited)
{
    for (size_t n = 0; n < 3; n++) {
        struct hf_driver_copy *copy = &members[all[n]].copy;
        copy->leads = all[n] == primary;
        copy->role = copy->leads ? HF_COPY_PRIMARY : HF_COPY_FOLLOWS;
        copy->detach = !primary;
        copy->awaited = copy->leads && awaited ? (uint8_t)(1U << awaited) : 0;
        memcpy(copy->source, copy->nodes[primary], sizeof(copy->source));
    }
}

static uint64_t detach(unsigned m)
{
    assign(0, 0);
    watch(m);
    expect_said(m, HF_SAID_DETACHED);
    return last.copies.position;
}

static void promote(unsigned m, unsigned awaited)
{
    unwatch(m);
    assign(m, awaited);
    hf_postgresql_promote(&members[m], &last);
    assert_string_equal(last.text, "");
}

static void expect_sum(unsigned m, uint64_t sum)
{
    UNTIL(sql(m, "SELECT count(*) FROM pg_stat_wal_receiver WHERE status = 'streaming'") &&
          sql(m, "SELECT sum(n) FROM t") == sum);
}

/* Starts a commit, and returns when it waits for a replica. */
static inline PGconn *blocked_commit(unsigned m, const char *statement)
{
    PGconn *client = PQconnectdb(hf_ship_path("host=%s user=postgres", members[m].address).text);
    assert_true(PQsendQuery(client, statement));
    UNTIL(sql(m, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND "
                 "client_addr IS NOT NULL"));
    return client;
}

static inline void commit_by_hand(unsigned m, const char *table)
{
    struct hf_program pg_ctl =
        hf_postgresql_program(&members[m].engine, members[m].engine.version, "pg_ctl");
    SHELL("cd %s; rm -f postmaster.pid; as='runuser -u postgres --'; "
          "$as %s -s -D . -l /dev/null -o \"-h '' -k $PWD --wal_log_hints=on\" start; "
          "trap '$as %s -s -D . stop' EXIT; $as psql -qh $PWD -c 'INSERT INTO %s VALUES (100)'",
          data(m), pg_ctl.path, pg_ctl.path, table);
}

/* A second link to a file shows whether it was kept or replaced by a full copy. */
static void link_file(unsigned m)
{
    SHELL("ln -f %s/global/1262 %s.link", data(m), data(m));
}

static inline bool was_copied(unsigned m)
{
    struct stat file;
    assert_int_equal(stat(hf_ship_path("%s.link", data(m)).text, &file), 0);
    return file.st_nlink == 1;
}

static void set_key(const char *key)
{
    assert_int_equal(hf_durable_file_write(hf_cluster_key_path, key, strlen(key), 0600), 0);
}

/* A holds a database. Connections on loopback come from 127.0.0.1, the absent members' address. */
static int set_up(void **unused)
{
    (void)unused;
    struct hf_driver_copy copy = {.replicated = true, .count = HF_MEMBERS_MAX, .group = "orders"};
    for (unsigned k = 1; k < HF_MEMBERS_MAX; k++) {
        (void)snprintf(copy.members[k], sizeof(copy.members[k]), "holdfast_%u_orders", k);
        (void)snprintf(copy.nodes[k], sizeof(copy.nodes[k]), "127.0.0.%u",
                       k == A || k == B || k == C ? k / 3 + 2 : 1);
    }
    for (size_t n = 0; n < 3; n++) {
        struct hf_driver_request *member = &members[all[n]];
        if (n)
            SHELL("mkdir %s/%c", servers_folder(), (char)('a' + n));
        *member = server_request((char)('a' + n));
        member->copy = copy;
        member->node = member->copy.self = (uint8_t)all[n];
        member->engine.copied = true;
        member->engine.version = hf_postgresql_data_version(&members[A]);
        memcpy(member->copy.listens[1], member->address, sizeof(member->address));
        (void)rmdir(member->engine.data);
    }
    hf_cluster_key_path = "/run/authkey";
    set_key("first");
    server_write(&members[A], "postgresql.conf", SETTINGS);
    server_write(&members[A], "pg_hba.conf",
                 "local all all peer\nhost all postgres samehost trust\n");
    assign(A, 0);
    return 0;
}

static int tear_down(void **unused)
{
    (void)unused;
    for (size_t n = 0; n < 3; n++)
        crash(all[n]);
    SHELL("rm -rf %s/[abc] %s/[abc].*", servers_folder(), servers_folder());
    return 0;
}

static void start_members(size_t count)
{
    start(A, HF_DATA_SPARE);
    sql(A, "CREATE TABLE t AS SELECT 1 AS n");
    for (size_t n = 1; n < count && n < sizeof(all) / sizeof(all[0]); n++) {
        start(all[n], HF_DATA_SPARE);
        expect_sum(all[n], 1);
    }
    assign(A, B);
    watch(A);
    expect_said(A, HF_SAID_PROVED(B));
    link_file(A);
}

/* B takes over, and lacks the row 100. */
static inline void diverge(void)
{
    detach(B);
    sql(A, LOCAL "INSERT INTO t VALUES (100)");
    crash(A);
    promote(B, 0);
    sql(B, "INSERT INTO t VALUES (2)");
}

#endif
