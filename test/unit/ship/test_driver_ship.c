/* Shipped files are never replaced; retention spares what a mark needs; a freeze ends by itself. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "unit/skip.h"
#include <fcntl.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "config/config.h"
#include "driver/engines/mariadb/shipper.h"
#include "driver/engines/postgresql/shipper.h"
#include "driver/process/cgroup.h"
#include "driver/process/process.h"
#include "driver/ship/freeze.h"
#include "ship/jobs.h"

#define PATIENT_MS 60000u

static json_t *json_of(const char *text)
{
    char *copy = strdup(text);
    for (char *c = copy; (c = strchr(c, '\'')) != NULL;)
        *c = '"';
    json_t *json = json_loads(copy, 0, NULL);
    free(copy);
    assert_non_null(json);
    return json;
}

static void a_file_is_never_replaced(void **state)
{
    char folder[] = "/tmp/holdfast-ship-XXXXXX", text[8];
    struct hf_error error;
    (void)state;
    assert_non_null(mkdtemp(folder));
    struct hf_ship_path from = hf_ship_path("%s/from", folder);
    int fd = open(from.text, O_WRONLY | O_CREAT, 0600);
    assert_int_equal(write(fd, "one", 3) + ftruncate(fd, 1 << 20), 3);
    assert_int_equal(hf_ship_put(from.text, folder, "to", &error), 0);
    assert_int_equal(hf_ship_put(from.text, folder, "to", &error), 0);
    assert_int_equal(pwrite(fd, "x", 1, 900000), 1);
    assert_int_equal(hf_ship_put(from.text, folder, "to", &error), -EEXIST);
    assert_non_null(strstr(error.text, "different contents"));
    (void)close(fd);
    fd = open(hf_ship_path("%s/to", folder).text, O_RDONLY);
    assert_int_equal(lseek(fd, 0, SEEK_END), 1 << 20);
    assert_true(pread(fd, text, 1, 900000) == 1 && text[0] == 0);
    (void)close(fd);
    assert_int_equal(hf_ship_remove(folder), 0);
    assert_int_equal(hf_ship_mounted(folder, &error), -ENOENT);
    assert_int_equal(hf_ship_mounted("/etc", &error), -ENODEV);
}

static void an_unarchived_rest_is_an_error(void **state)
{
    char home[] = "/tmp/holdfast-ship-XXXXXX";
    (void)state;
    assert_non_null(mkdtemp(home));
    struct hf_ship ship = {
        .user = getpwuid(geteuid())->pw_name, .data = home, .folder = "", .home = home};
    assert_int_equal(hf_postgresql_shipper.archive_rest(&ship), 0); /* the data is lost */
    assert_int_equal(hf_mariadb_shipper.archive_rest(&ship), 0);

    json_auto_t *record = json_pack("{s:s, s:o, s:i, s:i}", "to", home, "stem",
                                    json_sprintf("%s/binlog", home), "line", 1, "next", 1);
    assert_int_equal(hf_ship_write(record, home, HF_MARIADB_RECORD, true, NULL), 0);
    const char *files = "mkdir -p pg_wal/archive_status && touch pg_wal/archive_status/1.ready && "
                        "echo > binlog.000001";
    assert_int_equal(hf_ship_run(&ship, home, json_pack("[s, s, s]", "sh", "-c", files)), 0);
    assert_true(hf_postgresql_shipper.archive_rest(&ship) < 0);
    assert_non_null(strstr(ship.error.text, home));
    assert_true(hf_mariadb_shipper.archive_rest(&ship) < 0);
    assert_non_null(strstr(ship.error.text, "log/1.000001"));
    assert_int_equal(mkdir(hf_ship_path("%s/log", home).text, 0700), 0);
    assert_int_equal(hf_mariadb_shipper.archive_rest(&ship), 0);
    assert_int_equal(access(hf_ship_path("%s/log/1.000001", home).text, F_OK), 0);
    assert_int_equal(hf_ship_remove(home), 0);
}

/* A job that began before a promotion must not release the WAL of the timeline that has ended. */
static void each_timeline_holds_wal_until_it_is_checked(void **state)
{
    char data[] = "/tmp/holdfast-ship-XXXXXX";
    struct hf_driver_engine engine;
    (void)state;
    assert_non_null(mkdtemp(data));
    struct hf_ship ship = {.user = getpwuid(geteuid())->pw_name,
                           .data = data,
                           .folder = "",
                           .home = data,
                           .by_commands = true};
    hf_postgresql_ship_engine(&ship, &engine);
    assert_false(hf_postgresql_has_unarchived_history(&engine));
    for (unsigned timeline = 2; timeline <= 3; timeline++) {
        struct hf_ship_path begin =
            hf_ship_path("mkdir -p pg_wal && touch pg_wal/%08X0000000000000001", timeline);
        struct hf_ship_path promote = hf_ship_path("touch pg_wal/%08X.history", timeline);
        assert_int_equal(hf_ship_run(&ship, data, json_pack("[s, s, s]", "sh", "-c", begin.text)),
                         0);
        assert_int_equal(hf_postgresql_shipper.archive_received(&ship), 0);
        assert_int_equal(hf_ship_run(&ship, data, json_pack("[s, s, s]", "sh", "-c", promote.text)),
                         0);
        assert_true(hf_postgresql_has_unarchived_history(&engine));
        assert_int_equal(hf_postgresql_shipper.archive_received(&ship), 0);
        assert_false(hf_postgresql_has_unarchived_history(&engine));
    }
    assert_int_equal(hf_ship_remove(data), 0);
}

static void retention_spares_what_a_mark_needs(void **state)
{
    json_auto_t *bases =
        json_of("[{'line': 1, 'position': 10, 'first': '1.000001', 'time_ms': 1},"
                " {'line': 1, 'position': 30, 'first': '1.000003', 'time_ms': 3},"
                " {'line': 1, 'position': 70, 'first': '1.000007', 'time_ms': 7},"
                " {'line': 1, 'position': 90, 'first': '1.000009', 'time_ms': 9}]");
    json_auto_t *cuts = json_of("[{'line': 1, 'position': 45, 'file': '1.000004'}]");
    json_auto_t *spans = hf_retention(bases, cuts, 8), *none = json_array();
    (void)state;
    for (size_t b = 0; b < 4; b++)
        assert_int_equal(json_object_get(json_array_get(bases, b), "kept") != NULL, b > 0);
    for (unsigned n = 1; n <= 10; n++)
        assert_int_equal(
            hf_retention_keeps(&hf_mariadb_shipper, spans, hf_ship_path("1.%06u", n).text),
            n == 3 || n == 4 || n >= 7);
    assert_true(hf_retention_keeps(&hf_mariadb_shipper, none, "1.000001"));
    assert_true(hf_retention_keeps(&hf_postgresql_shipper, spans, "00000002.history"));
}

static void expect_kept(const char *bases_text, const char *cuts_text, const char *kept)
{
    json_auto_t *bases = json_of(bases_text), *cuts = json_of(cuts_text);
    hf_retention_correct_dates(bases, 100);
    json_decref(hf_retention(bases, cuts, 50));
    for (size_t b = 0; kept[b]; b++)
        assert_int_equal(json_object_get(json_array_get(bases, b), "kept") != NULL, kept[b] == 'y');
}

static void a_damaged_backup_replaces_none(void **state)
{
    (void)state;
    expect_kept("[{'time_ms': 1}, {'time_ms': 2}, {'time_ms': 3, 'damaged': 'f'}]", "[]", "nyy");
    expect_kept(
        "[{'position': 1}, {'position': 2}, {'position': 3, 'damaged': 'f'}, {'position': 5}]",
        "[{'position': 4}]", "nyyy");
}

static void wrong_dates_do_not_mislead_retention(void **state)
{
    (void)state;
    expect_kept("[{'time_ms': 40}, {'time_ms': 60}, {'time_ms': 1}]", "[]", "yyy");
    expect_kept("[{'time_ms': 9000}, {'time_ms': 40}, {'time_ms': 60}]", "[]", "nyy");
}

static void expect_others(const char *bases_text, const char *expected)
{
    json_auto_t *bases = json_of(bases_text);
    json_auto_t *others = hf_lineage_others(&hf_postgresql_shipper, bases);
    assert_int_equal(json_array_size(others), strlen(expected));
    for (size_t n = 0; expected[n]; n++)
        assert_ptr_equal(json_array_get(others, n),
                         json_array_get(bases, (size_t)(expected[n] - '0')));
}

#define BASE(system, major, position)                                                              \
    "{'layout': '/" #system "', 'major': " #major ", 'position': " #position "}"

static void backups_of_other_databases_are_found(void **state)
{
    (void)state;
    expect_others("[" BASE(1, 15, 5) "," BASE(1, 15, 6) "," BASE(2, 15, 9) "]", "1");
    expect_others("[" BASE(1, 15, 5) "," BASE(2, 17, 1) "," BASE(3, 15, 9) "]", "10");
    expect_others("[" BASE(1, 15, 5) ", {'layout': '/1', 'damaged': 'f'}," BASE(2, 15, 0) "]",
                  "10");
    /* An upgrade and its rollback, also after the backups of the old version have expired. */
    expect_others("[" BASE(1, 15, 5) "," BASE(2, 17, 9) "," BASE(1, 15, 6) "]", "");
    expect_others("[{'lineage': ['1', '2'], 'major': 17}," BASE(1, 15, 6) "]", "");
    expect_kept("[{'time_ms': 1}, {'time_ms': 2, 'pinned': 'f'}, {'time_ms': 3}]", "[]", "nyy");
}

static void the_retention_clock_does_not_jump(void **state)
{
    json_auto_t *clock = json_of("{'time_ms': 1000}");
    (void)state;
    assert_int_equal(hf_retention_advance(clock, "a", 10, 1000), 1000);
    assert_int_equal(hf_retention_advance(clock, "a", 20, 1010), 1010);
    assert_int_equal(hf_retention_advance(clock, "a", 30, 900000), 1030);
    assert_int_equal(hf_retention_advance(clock, "b", 5000, 900000), 1030); /* after a failover */
    assert_int_equal(hf_retention_advance(clock, "b", 5010, 7), 7);
    assert_int_equal(hf_retention_advance(clock, "b", 5020, 1040), 1040);
}

/* Bit rot changes no timestamp. Here, the last pass is dated after the change instead. */
static void a_full_pass_finds_silent_corruption(void **state)
{
    char home[] = "/tmp/holdfast-ship-XXXXXX";
    struct hf_ship ship;
    (void)state;
    assert_non_null(mkdtemp(home));
    json_auto_t *order =
        json_pack("{s:s, s:s, s:s}", "home", home, "user", "root", "type", "mariadb");
    json_auto_t *point = json_of("{'line': 1, 'file': '1.000001'}"),
                *other = json_of("{'line': 2, 'file': '1.000001'}");
    struct hf_ship_path log = hf_ship_path("%s/log", home);
    struct hf_verifier HF_VERIFIER_CLEANUP verifier;
    hf_ship_init(&ship, order);
    hf_verifier_init(&verifier, &ship, HF_VERIFY_QUICK);
    assert_int_equal(hf_store_make(&ship, log.text, 0700), 0);
    assert_int_equal(
        hf_store_make(&ship, hf_ship_path("%s/" HF_SHIP_CHECKSUMS, log.text).text, 0700), 0);
    assert_int_equal(hf_verify_log(&verifier, NULL, point), HF_LOG_PENDING);
    assert_int_equal(hf_ship_write(point, log.text, "1.000001", false, NULL), 0);
    assert_int_equal(hf_verify_pass(&verifier, HF_VERIFY_ALL), 0);
    assert_int_equal(hf_ship_write(other, log.text, "1.000001", true, NULL), 0);
    static const enum hf_verify_mode modes[] = {HF_VERIFY_CHANGED, HF_VERIFY_ALL,
                                                HF_VERIFY_CHANGED};
    for (size_t m = 0; m < 3; m++) {
        hf_ship_set_number(verifier.last, "began_s", INT64_MAX);
        assert_int_equal(hf_verify_pass(&verifier, modes[m]), 0);
        assert_int_equal(hf_verify_log(&verifier, NULL, point),
                         m ? HF_LOG_DAMAGED : HF_LOG_COMPLETE);
    }
    assert_int_equal(hf_ship_remove(home), 0);
}

/* Timeline 2 left 1 within its third file of 1 MiB; the old server wrote on. */
static void a_restore_follows_timelines(void **state)
{
    json_auto_t *cut = json_of("{'line': 2, 'position': 4200000, 'file_bytes': 1048576,"
                               " 'file': '000000020000000000000004', 'forks': {'1': 3200000}}");
    json_auto_t *bases =
        json_of("[{'line': 1, 'position': 2200000}, {'line': 1, 'position': 3300000},"
                " {'line': 2, 'position': 4000000, 'layout': '16385'},"
                " {'line': 2, 'position': 4200001}]");
    json_auto_t *files = json_array();
    json_auto_t *wanted = json_of("['000000010000000000000002', '000000020000000000000003',"
                                  " '000000020000000000000004']");
    (void)state;
    assert_ptr_equal(hf_base_for(bases, cut), json_array_get(bases, 0));
    hf_postgresql_needs(cut, "000000010000000000000002", files);
    assert_true(json_equal(files, wanted));
}

static void expect_fault(const char *top, const char *engine, const char *words)
{
    static struct hf_spec spec;
    static struct hf_config_errors errors;
    struct hf_ship_path text = hf_ship_path(
        "cluster: demo\nnetworks: {public: {subnet: 10.0.0.0/24}, private: {subnet: 10.0.1.0/24}}\n"
        "nodes: {a: {public: 10.0.0.1, private: 10.0.1.1}}\n%s\ninstances:\n  one:\n"
        "    disks: [{device: /dev/disk/by-id/x, mount: /srv/one}]\n    address: 10.0.0.9\n"
        "    ship: folder\n    engine: {data: /srv/one/data, type: %s}\n",
        top, engine);
    (void)hf_config_parse("f", text.text, strlen(text.text), NULL, &spec, &errors);
    if (errors.count != (words != NULL) || (words && !strstr(errors.items[0].text, words)))
        fail_msg("%s: %u errors: %s", top, errors.count, errors.items[0].text);
}

static void slips_in_the_file_are_told(void **state)
{
    (void)state;
    expect_fault("shipping: {folder: /mnt/b}", "mariadb", NULL);
    expect_fault("shipping: {folder: /mnt/b}", "sqlserver", "ship");
    expect_fault("", "postgresql", "no destination");
    expect_fault("shipping: {folder: /srv/one/b}", "postgresql", "on a disk of instance one");
    expect_fault("shipping: {folder: /b}", "postgresql, settings: {Archive_Mode: on}",
                 "is managed by Holdfast");
    expect_fault("shipping: {folder: /b, archive: 'cp %P x'}", "postgresql", "unknown %");
    expect_fault("shipping: {folder: /b, fetch: 'cp x %p'}", "postgresql", "placeholder %f");
    expect_fault("shipping: {folder: /b}\nmarks: {drill: 1h}", "postgresql",
                 "backup.restore_test.directory");
    expect_fault("shipping: {folder: 'S3://b/p/', endpoint: 'http://h:9'}", "mariadb", NULL);
    expect_fault("shipping: {folder: 'far:b/p', credentials: /c, rate: 1Gbps}", "mariadb", NULL);
    expect_fault("shipping: {folder: 'gs://b/p'}", "mariadb", "not a backup location");
    expect_fault("shipping: {folder: ':s3,secret_access_key=x:b'}", "mariadb", "not a backup");
    expect_fault("shipping: {folder: 's3://b', endpoint: 'https://a:b@h'}", "mariadb",
                 "not the URL");
    expect_fault("shipping: {folder: /b, endpoint: 'https://h'}", "mariadb", "requires an s3://");
    expect_fault("shipping: {folder: 's3://b', compression: none}", "mariadb",
                 "require compression");
}

static char group[32];

static bool is_frozen(void)
{
    char text[128] = "";
    assert_true(hf_cgroup_read(group, "cgroup.events", text, sizeof(text)) > 0);
    return strstr(text, "frozen 1") != NULL;
}

static void wait_thawed(void)
{
    for (uint64_t until_ms = hf_monotonic_ms() + PATIENT_MS; is_frozen();) {
        assert_true(hf_monotonic_ms() < until_ms);
        hf_process_sleep(hf_monotonic_ms() + 5);
    }
}

static void a_freeze_ends_by_itself(void **state)
{
    (void)state;
    (void)snprintf(group, sizeof(group), "test-freeze-%d", getpid());
    if (hf_cgroup_make(group) < 0)
        skip_because("cannot create a control group");
    int guard = hf_freeze_guard(group, 10 * PATIENT_MS);
    assert_true(hf_freeze(guard) == 0 && is_frozen());
    assert_true(hf_thaw(guard) >= 0 && !is_frozen());

    guard = hf_freeze_guard(group, 50); /* nobody says thaw */
    assert_int_equal(hf_freeze(guard), 0);
    wait_thawed();
    assert_int_equal(hf_thaw(guard), -ETIMEDOUT);

    guard = hf_freeze_guard(group, 10 * PATIENT_MS); /* somebody else does */
    assert_int_equal(hf_freeze(guard), 0);
    hf_thaw_anyway(group);
    assert_int_equal(hf_thaw(guard), -ETIMEDOUT);

    pid_t starter = fork();
    if (starter == 0)
        _exit(hf_freeze(hf_freeze_guard(group, 10 * PATIENT_MS)) < 0 || raise(SIGKILL));
    assert_int_equal(hf_ship_wait(starter), 128 + SIGKILL);
    wait_thawed();
}

static int remove_group(void **state)
{
    (void)state;
    (void)hf_cgroup_remove(group);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_file_is_never_replaced),
        cmocka_unit_test(an_unarchived_rest_is_an_error),
        cmocka_unit_test(each_timeline_holds_wal_until_it_is_checked),
        cmocka_unit_test(retention_spares_what_a_mark_needs),
        cmocka_unit_test(a_damaged_backup_replaces_none),
        cmocka_unit_test(backups_of_other_databases_are_found),
        cmocka_unit_test(wrong_dates_do_not_mislead_retention),
        cmocka_unit_test(the_retention_clock_does_not_jump),
        cmocka_unit_test(a_full_pass_finds_silent_corruption),
        cmocka_unit_test(a_restore_follows_timelines),
        cmocka_unit_test(slips_in_the_file_are_told),
        cmocka_unit_test_teardown(a_freeze_ends_by_itself, remove_group),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
