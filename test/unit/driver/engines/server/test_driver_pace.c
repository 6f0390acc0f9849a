/*
 * test_driver_pace.c - real servers keep their log below a limit, get their own settings back, and
 * are warm after a start.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/fiemap.h>
#include <linux/fs.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#include "unit/skip.h"

#include <libpq-fe.h>

#include "base/clock.h"
#include "driver/engines/postgresql/postgresql.h"
#include "driver/engines/server/pace.h"
#include "driver/engines/server/speed.h"
#include "unit/driver/engines/mariadb/test_driver_mariadb_server.h"

#define MIB (UINT64_C(1) << 20)
#define DEADLINE_MS 60000u
#define UNTIL(condition)                                                                           \
    for (uint64_t until_ms = hf_monotonic_ms() + DEADLINE_MS; !(condition); (void)usleep(20000))   \
    assert_true(hf_monotonic_ms() < until_ms)

static struct hf_driver_request request;

static struct hf_driver_reply pace(uint64_t limit, uint64_t rate, bool insist)
{
    struct hf_driver_reply reply;
    request.pace = (struct hf_driver_pace){.limit = limit, .rate = rate, .insist = insist};
    (request.engine.port == 3306 ? hf_mariadb_pace : hf_postgresql_pace)(&request, &reply);
    if (reply.status != HF_DRV_OK)
        fail_msg("pace: %s", reply.text);
    return reply;
}

static const char *value(const char *statement)
{
    static char text[128];
    if (request.engine.port == 3306)
        mariadb_query(&request, statement, text, sizeof(text), NULL);
    else
        server_query(&request, statement, text, sizeof(text));
    return text;
}

static void wait_value(const char *statement, const char *expected)
{
    UNTIL(strcmp(value(statement), expected) == 0);
}

static bool has_file(void)
{
    char text[HF_PACE_TEXT_MAX];
    return hf_pace_read(&request, text) == 0;
}

/* ---- PostgreSQL ---- */

static void start(const char *own, const char *settings, bool paced)
{
    request = server_request('a');
    request.engine.paced = paced;
    (void)snprintf(request.engine.settings, sizeof(request.engine.settings), "%s", settings);
    server_write(&request, "postgresql.conf", own);
    server_write(&request, "postgresql.auto.conf", "");
    (void)server_must_start(&request);
}

static int end_server(void **state)
{
    (void)state;
    (void)server_stop(&request, HF_STOP_KILL);
    return 0;
}

static void write_log(unsigned segments)
{
    while (segments-- > 0)
        (void)value("SELECT pg_logical_emit_message(true, 'x', 'x'); SELECT pg_switch_wal()");
}

/* One without a slot. */
static PGconn *connect_standby(const char *name)
{
    char conninfo[160];
    snprintf(conninfo, sizeof(conninfo),
             "host=127.0.0.2 user=" SERVER_USER
             " dbname=postgres replication=database application_name=%s",
             name);
    PGconn *standby = PQconnectdb(conninfo);
    assert_int_equal(PQstatus(standby), CONNECTION_OK);
    return standby;
}

/* The server tells the time of a file in whole seconds. */
static void edit(const char *own)
{
    time_t now = time(NULL);
    UNTIL(time(NULL) > now + 1);
    server_write(&request, "postgresql.conf", own);
}

static void a_limit_comes_and_goes(void **state)
{
    (void)state;
    start("max_wal_size = 2GB\n", "", true);
    assert_string_equal(value("SHOW recovery_prefetch"), "off");
    struct hf_driver_reply reply = pace(70 * MIB, 10 * MIB, false);
    assert_int_equal(reply.pace.means, HF_PACE_SETTINGS);
    assert_int_equal(reply.pace.own_limit, 2048 * MIB);
    UNTIL(pace(70 * MIB, 10 * MIB, false).pace.records > 0);
    wait_value("SHOW max_wal_size", "80MB");
    assert_string_equal(value("SHOW checkpoint_completion_target"), "0.45"); /* of 48 MB */
    assert_string_equal(value("SHOW wal_compression"), "lz4");
    (void)value("CHECKPOINT; CREATE TABLE pages(); DROP TABLE pages");
    UNTIL(pace(70 * MIB, 10 * MIB, false).pace.pages > reply.pace.pages);
    PGconn *asks = connect_standby("holdfast"), *backs_up = connect_standby("pg_basebackup");
    (void)pace(70 * MIB, 10 * MIB, false);
    PQfinish(asks);
    PQfinish(backs_up);
    assert_string_equal(value("SELECT count(*) FROM pg_file_settings WHERE name = 'wal_keep_size'"),
                        "0");
    PGconn *standby = connect_standby("walreceiver");
    (void)pace(70 * MIB, 10 * MIB, false);
    PQfinish(standby);
    wait_value("SHOW wal_keep_size", "1GB");
    write_log(6);
    UNTIL(pace(70 * MIB, 10 * MIB, false).log_bytes <= 70 * MIB);
    assert_true(pace(70 * MIB, 10 * MIB, false).pace.position >= reply.pace.position + 80 * MIB);
    assert_int_equal(pace(1, MIB, true).pace.least, 32 * MIB);
    wait_value("SHOW max_wal_size", "32MB");
    assert_string_equal(value("SHOW checkpoint_completion_target"), "0.3");
    assert_string_equal(value("SHOW wal_keep_size"), "1GB");
    assert_int_equal(pace(0, 0, false).pace.means, HF_PACE_OWN);
    wait_value("SHOW max_wal_size", "2GB");
    assert_string_equal(value("SHOW wal_keep_size"), "0");
    assert_string_equal(value("SHOW checkpoint_warning"), "30s");
    assert_string_equal(value("SHOW checkpoint_completion_target"), "0.9");
    assert_string_equal(value("SHOW wal_compression"), "off");

    (void)pace(70 * MIB, 10 * MIB, false);
    wait_value("SHOW max_wal_size", "80MB");
    (void)server_must_start(&request); /* kills that one, as a power cut would */
    assert_string_equal(value("SHOW max_wal_size"), "2GB");
    (void)pace(70 * MIB, 10 * MIB, false);
    server_must_stop(&request);
    assert_false(has_file());
}

/* Nobody reads what the server sends, so it goes on until the connection ends. */
static PGconn *begin_backup(const char *command)
{
    PGconn *backup = connect_standby("pg_basebackup");
    assert_int_equal(PQsendQuery(backup, command), 1);
    wait_value("SELECT count(*) FROM pg_stat_replication WHERE state = 'backup'", "1");
    return backup;
}

static void end_backup(PGconn *backup)
{
    PQfinish(backup);
    wait_value("SELECT count(*) FROM pg_stat_replication", "0");
}

static void a_backup_that_fetches_finds_its_log(void **state)
{
    (void)state;
    start("max_wal_size = 1GB\n", "", true);
    (void)pace(32 * MIB, 10 * MIB, false);
    wait_value("SHOW wal_keep_size", "128MB");
    PGconn *backup = begin_backup("BASE_BACKUP (CHECKPOINT 'fast', WAL, MAX_RATE 1024)");
    (void)pace(32 * MIB, MIB, false);
    wait_value("SHOW wal_keep_size", "992MB");
    end_backup(backup);
    backup = begin_backup("BASE_BACKUP (CHECKPOINT 'fast', MAX_RATE 1024)");
    (void)pace(32 * MIB, MIB, false);
    wait_value("SHOW wal_keep_size", "0");
    end_backup(backup);
}

static void what_people_state_wins(void **state)
{
    (void)state;
    start("max_wal_size = 48\nwal_keep_size = 3GB\nrecovery_prefetch = try\n", "", true);
    assert_string_equal(value("SHOW recovery_prefetch"), "try");
    assert_int_equal(pace(70 * MIB, MIB, true).pace.means, HF_PACE_OWN);
    PGconn *standby = connect_standby("walreceiver");
    assert_int_equal(pace(32 * MIB, MIB, true).pace.means, HF_PACE_SETTINGS);
    PQfinish(standby);
    wait_value("SHOW max_wal_size", "32MB");
    assert_string_equal(value("SHOW wal_keep_size"), "3GB");
    assert_int_equal(pace(70 * MIB, MIB, true).pace.means, HF_PACE_OWN);
    wait_value("SHOW max_wal_size", "48MB");

    (void)value("ALTER SYSTEM SET max_wal_size = '8GB'");
    (void)value("SELECT pg_reload_conf()");
    wait_value("SHOW max_wal_size", "8GB");
    write_log(3);
    struct hf_driver_reply reply = pace(32 * MIB, MIB, false);
    assert_int_equal(reply.pace.means, HF_PACE_FIXED);
    expect_part(reply.text, "ALTER SYSTEM");
    assert_true(pace(32 * MIB, MIB, true).log_bytes > 32 * MIB);
    reply = pace(32 * MIB, MIB, true);
    assert_int_equal(reply.pace.means, HF_PACE_COMMANDS);
    assert_true(reply.log_bytes < MIB);

    start("WAL_compression = off\n", "checkpoint_completion_target = 0.8", true);
    (void)pace(70 * MIB, MIB, false);
    wait_value("SHOW max_wal_size", "64MB");
    assert_string_equal(value("SHOW wal_compression"), "off");

    start("", "max_wal_size = 4GB", true);
    expect_part(pace(32 * MIB, MIB, false).text, "engine.settings");
}

static void an_edit_is_not_put_into_force(void **state)
{
    (void)state;
    start("", "", true);
    (void)pace(70 * MIB, MIB, false);
    wait_value("SHOW max_wal_size", "80MB");
    edit("work_mem = 7MB\n");
    struct hf_driver_reply reply = pace(100 * MIB, MIB, false);
    assert_int_equal(reply.pace.means, HF_PACE_COMMANDS);
    expect_part(reply.text, "postgresql.conf was edited");
    assert_int_equal(pace(0, 0, false).pace.means, HF_PACE_SETTINGS);
    assert_string_equal(value("SHOW work_mem"), "4MB");
    (void)value("SELECT pg_reload_conf()");
    wait_value("SHOW max_wal_size", "1GB");
    assert_int_equal(pace(0, 0, false).pace.means, HF_PACE_OWN);
}

/* The mount is in the namespace of these tests. */
static void no_room_for_the_file(void **state)
{
    char folder[HF_DRIVER_PATH_MAX], filler[HF_DRIVER_PATH_MAX + 8];
    struct hf_driver_reply reply = {0};
    (void)state;
    start("", "", true);
    assert_int_equal(hf_server_directory(request.instance, folder, sizeof(folder)), 0);
    (void)snprintf(filler, sizeof(filler), "%s/filler", folder);
    assert_int_equal(mount("tmpfs", folder, "tmpfs", 0, "size=4k"), 0);
    int fd = open(filler, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    bool noted = posix_fallocate(fd, 0, 4096) != 0 || hf_pace_note(&request, "x", &reply);
    (void)close(fd);
    assert_int_equal(umount(folder), 0);
    assert_true(!noted && reply.pace.at_file);
    assert_int_equal(reply.error, ENOSPC);
}

static void a_burst_that_is_over(void **state)
{
    (void)state;
    start("", "", true);
    write_log(4);
    assert_true(pace(40 * MIB, 0, false).log_bytes > 40 * MIB);
    assert_true(pace(40 * MIB, 0, false).log_bytes < MIB);
}

/* As the released version starts it; a file may be left of an earlier server. */
static void one_that_was_started_without(void **state)
{
    (void)state;
    start("", "", false);
    assert_int_equal(hf_pace_write(&request, ""), 0);
    write_log(3);
    for (int twice = 0; twice < 2; twice++)
        assert_int_equal(pace(32 * MIB, MIB, false).pace.means, HF_PACE_COMMANDS);
    assert_true(pace(32 * MIB, MIB, false).log_bytes < MIB);
    assert_string_equal(value("SHOW max_wal_size"), "1GB");
}

static size_t in_memory(int fd, off_t at, size_t length)
{
    unsigned char there[1024];
    size_t count = 0, page = (size_t)sysconf(_SC_PAGESIZE);
    void *mapped = mmap(NULL, length, PROT_READ, MAP_SHARED, fd, at);
    assert_int_equal(mincore(mapped, length, there), 0);
    assert_int_equal(munmap(mapped, length), 0);
    for (size_t p = 0; p < length / page; p++)
        count += there[p] & 1u;
    return count * page;
}

static void what_was_in_memory_is_read_again(void **state)
{
    static char bytes[4 * MIB];
    char path[256];
    struct hf_driver_reply reply;
    (void)state;
    request = server_request('a');
    server_write(&request, "base/1/99999", "");
    (void)snprintf(path, sizeof(path), "%s/base/1/99999", request.engine.data);
    int fd = open(path, O_RDWR | O_CLOEXEC);
    for (int part = 0; part < 20; part++)
        assert_int_equal(write(fd, bytes, sizeof(bytes)), sizeof(bytes));
    assert_int_equal(fsync(fd), 0);
    assert_int_equal(posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED), 0);
    if (in_memory(fd, 0, 4 * MIB) > 0)
        skip_because("the temporary directory is in memory");
    assert_int_equal(posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM), 0);
    assert_int_equal(pread(fd, bytes, MIB, 65 * MIB + MIB / 4), MIB);
    hf_postgresql_remember(&request, &reply);
    assert_int_equal(reply.status, HF_DRV_OK);
    assert_int_equal(posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED), 0);
    hf_postgresql_warm(&request, &reply);
    UNTIL(in_memory(fd, 65 * MIB + MIB / 4, MIB) == MIB);
    assert_int_equal(in_memory(fd, 64 * MIB, 4 * MIB) + in_memory(fd, 0, 4 * MIB), MIB);

    assert_int_equal(ftruncate(fd, MIB + 1), 0);
    server_write(&request, "holdfast.warm", "\nbase f\ngone ff\nx\nbase/1/99999 0fff?\nbase/1/9");
    hf_postgresql_warm(&request, &reply);
    assert_int_equal(reply.warm.bytes, 1);
    (void)close(fd);
    server_remove(&request, "base/1/99999");
}

/* ---- MariaDB ---- */

static const char three[] = "SELECT CONCAT_WS(' ', @@innodb_io_capacity, @@innodb_io_capacity_max, "
                            "@@innodb_max_dirty_pages_pct_lwm)";

/* A file system that cannot tell is believed. */
static bool is_on_disk(const char *name)
{
    union {
        struct fiemap map;
        char room[sizeof(struct fiemap) + sizeof(struct fiemap_extent)];
    } found = {.map = {.fm_length = FIEMAP_MAX_OFFSET, .fm_extent_count = 1}};
    char path[256];
    (void)snprintf(path, sizeof(path), "%s/%s", request.engine.data, name);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    assert_true(fd >= 0);
    int r = ioctl(fd, FS_IOC_FIEMAP, &found.map);
    (void)close(fd);
    return r < 0 || (found.map.fm_mapped_extents > 0 &&
                     !(found.map.fm_extents[0].fe_flags & FIEMAP_EXTENT_DELALLOC));
}

static bool raises_maximum(const char *settings)
{
    request = mariadb_request();
    mariadb_settings(&request, settings);
    (void)mariadb_must_start(&request);
    (void)pace(2 * MIB, 0, false);
    (void)value("CREATE DATABASE IF NOT EXISTS c");
    (void)pace(0, 0, false);
    (void)value("CREATE OR REPLACE TABLE c.t AS SELECT seq FROM c.seq_1_to_5000");
    (void)pace(2 * MIB, 100000 * MIB, false);
    bool raised = value("SELECT @@innodb_io_capacity > 2000")[0] == '1';
    (void)pace(0, 0, false);
    assert_string_equal(value(three), "200 2000 0.000000");
    return raised;
}

static void innodb_default_maximum_is_raised(void **state)
{
    (void)state;
    assert_true(raises_maximum(""));
}

static void innodb_configured_maximum_is_kept(void **state)
{
    (void)state;
    assert_false(raises_maximum("innodb_io_capacity_max = 2000"));
}

static void innodb_writes_ahead(void **state)
{
    struct hf_driver_reply reply;
    (void)state;
    request = mariadb_request();
    mariadb_settings(&request, "innodb_buffer_pool_size = 128M\ninnodb_log_file_size = 256M\n"
                               "innodb_io_capacity = 100\ninnodb_io_capacity_max = 300");
    (void)mariadb_must_start(&request);
    assert_int_equal(pace(1024 * MIB, MIB, true).pace.means, HF_PACE_OWN);
    (void)value("CREATE DATABASE b");
    (void)value("CREATE TABLE b.t (i INT PRIMARY KEY, v CHAR(200))");
    (void)value("INSERT INTO b.t VALUES (0, '')");
    (void)value("INSERT INTO b.t SELECT seq, 'x' FROM b.seq_1_to_50000");
    reply = pace(2 * MIB, 8 * MIB, false);
    assert_true(reply.log_bytes > 4 * MIB);
    expect_part(reply.text, "limited by innodb_io_capacity_max");
    assert_string_equal(value(three), "300 300 0.001000");
    (void)value("SET GLOBAL innodb_io_capacity_max = 200");
    (void)pace(0, 0, false);
    assert_string_equal(value(three), "100 200 0.000000");
    (void)value("SET GLOBAL innodb_io_capacity_max = 300");
    UNTIL(pace(2 * MIB, 8 * MIB, true).log_bytes < 2 * MIB);
    assert_true(pace(2 * MIB, 0, true).pace.written > reply.pace.written);
    (void)pace(0, 0, false);
    assert_string_equal(value(three), "100 300 0.000000");
    assert_false(has_file());

    (void)pace(2 * MIB, 0, false);
    (void)value("SET GLOBAL innodb_io_capacity = 250");
    (void)pace(2 * MIB, 0, false);
    assert_string_equal(value(three), "250 300 0.001000");
    request.pace = (struct hf_driver_pace){.only_tell = true};
    hf_mariadb_pace(&request, &reply);
    assert_int_equal(reply.pace.means, HF_PACE_SETTINGS);
    assert_string_equal(value(three), "250 300 0.001000");
    (void)pace(0, 0, false);
    assert_string_equal(value(three), "250 300 0.000000");

    server_remove(&request, "ib_buffer_pool");
    hf_mariadb_remember(&request, &reply);
    assert_int_equal(reply.status, HF_DRV_OK);
    assert_true(is_on_disk("ib_buffer_pool"));
    assert_string_equal(value("SELECT VARIABLE_VALUE FROM information_schema.GLOBAL_STATUS WHERE "
                              "VARIABLE_NAME = 'ABORTED_CLIENTS'"),
                        "0");
}

static void storage_is_measured_only_with_space_to_spare(void **state)
{
    struct hf_driver_reply roomy, tight;
    (void)state;
    request = server_request('a');
    char *data = request.engine.data;
    (void)snprintf(data, sizeof(request.engine.data), "%s/speed", servers_folder());
    assert_int_equal(mkdir(data, 0755), 0);
    assert_int_equal(mount("none", data, "tmpfs", 0, "size=1G"), 0);
    hf_server_measure_storage(&request, &roomy);
    int shrunk = mount("none", data, "tmpfs", MS_REMOUNT, "size=4k"); /* fails if data is left */
    hf_server_measure_storage(&request, &tight);
    assert_int_equal(umount(data), 0);
    assert_int_equal(shrunk, 0);
    assert_int_equal(roomy.status, HF_DRV_OK);
    assert_true(roomy.speed.read && roomy.speed.write && roomy.speed.scattered_read &&
                roomy.speed.scattered_write);
    assert_int_equal(tight.error, ENOSPC);
    assert_non_null(strstr(tight.text, "512 MiB"));
}

#define SERVER(test) cmocka_unit_test_teardown(test, end_server)

static int tests(void)
{
    const struct CMUnitTest all[] = {
        SERVER(a_limit_comes_and_goes),
        SERVER(a_backup_that_fetches_finds_its_log),
        SERVER(what_people_state_wins),
        SERVER(an_edit_is_not_put_into_force),
        SERVER(no_room_for_the_file),
        SERVER(a_burst_that_is_over),
        SERVER(one_that_was_started_without),
        cmocka_unit_test(storage_is_measured_only_with_space_to_spare),
        cmocka_unit_test(what_was_in_memory_is_read_again),
        cmocka_unit_test_teardown(innodb_writes_ahead, mariadb_end),
        cmocka_unit_test_teardown(innodb_default_maximum_is_raised, mariadb_end),
        cmocka_unit_test_teardown(innodb_configured_maximum_is_kept, mariadb_end),
    };
    return cmocka_run_group_tests_name("driver_pace", all, NULL, NULL);
}

int main(void)
{
    if (geteuid() != 0) {
        (void)fprintf(stderr, "servers with users and cgroups need root: skipped\n");
        return 77;
    }
    return servers_supervise(tests);
}
