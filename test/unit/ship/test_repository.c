/* The parts of the backup repository that need no server: ownership, credentials, names, streams.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/clock.h"
#include "driver/process/process.h"
#include "driver/ship/archive.h"
#include "driver/ship/catalog.h"
#include "driver/ship/progress.h"
#include "driver/ship/rclone.h"
#include "driver/ship/stream.h"
#include "ship/jobs.h"
#include "unit/skip.h"

#define STALL_MS 5000U
#define WORK_MS 9000U
#define STEP_MS 100U

/* JSON with single quotes, or NULL. */
static json_t *parse(const char *text)
{
    struct hf_ship_path copy = hf_ship_path("%s", text ? text : "");
    for (char *quote = strchr(copy.text, '\''); quote; quote = strchr(quote, '\''))
        *quote = '"';
    json_t *json = json_loads(copy.text, 0, NULL);
    assert_true(json || !text);
    return json;
}

static void only_the_own_clusters_write(void **state)
{
    static const char east[] = "{'cluster_id': '1', 'site': 'w1,w2', 'addresses': ['e1', 'e2']}";
    static const char west[] = "{'cluster_id': '2', 'site': 'e1,e2', 'addresses': ['w2']}";
    static const char west_alone[] = "{'cluster_id': '2', 'addresses': ['w2']}";
    static const char test[] = "{'cluster_id': '3', 'addresses': ['t1']}";
    static const char test_with_site[] = "{'cluster_id': '3', 'site': 'w1,w2', 'addresses': ['w']}";
    static const char owner[] = "{'cluster_id': '1', 'node': 'e1'}";
    static const char sites[] = "{'cluster_id': 'sites', 'node': 'w2'}";
    static const char writers[] = "{'cluster_id': '1', 'site': 'w1,w2', 'restores': ['known']}";
    static const struct {
        const char *order, *owner, *writers, *restore;
        bool has_backups, admitted;
    } cases[] = {
        {test, NULL, NULL, "new", false, true}, /* a directory of its own */
        {east, owner, writers, "new", true, true},
        {west, owner, writers, "", true, true},
        {west, owner, writers, "known", true, true},
        {west_alone, owner, writers, "", true, true},
        {west, owner, writers, "new", true, false}, /* a test network with the same addresses */
        {test, owner, writers, "new", true, false},
        {test, owner, writers, "", true, false}, /* from a snapshot */
        {test_with_site, owner, writers, "known", true, false},
        {test, NULL, writers, "new", true, true}, /* owner.json was deleted */
        /* The other site still runs version 0.3.0. */
        {east, sites, writers, "new", true, true},
        {west, sites, writers, "", true, true},
        {test_with_site, sites, writers, "", true, false},
        /* Only version 0.3.0 has written. */
        {east, owner, NULL, "new", true, true},
        {test_with_site, owner, NULL, "", true, false},
        {east, sites, NULL, "", true, true},
        {west_alone, sites, NULL, "", true, true},
        {test, sites, NULL, "", true, false},
        {test_with_site, sites, NULL, "new", true, false},
        /* Only version 0.2.0 has written. */
        {east, NULL, NULL, "", true, true},
        {test, NULL, NULL, "new", true, false},
    };
    (void)state;
    for (size_t n = 0; n < sizeof(cases) / sizeof(cases[0]); n++) {
        json_auto_t *order = parse(cases[n].order);
        json_auto_t *stored = parse(cases[n].owner);
        json_auto_t *listed = parse(cases[n].writers);
        const struct hf_ownership found = {stored, listed, cases[n].restore, cases[n].has_backups};
        if (hf_owner_admits(order, &found) != cases[n].admitted)
            fail_msg("case %zu", n);
    }
}

struct backup {
    const char *line, *cluster_id; /* the first letter of a line names its database */
    int time_ms, ended_ms;
};

/* One letter for each backup: foreign, ambiguous, or a dot. */
static void expect_verdicts(const struct backup *backups, const char *expected)
{
    char verdicts[8] = "";
    json_auto_t *histories = json_array();
    for (const struct backup *one = backups; one < backups + strlen(expected); one++)
        (void)json_array_append_new(histories,
                                    json_pack("{s:s#, s:s, s:s, s:s, s:i, s:i}", "database",
                                              one->line, 1, "line", one->line, "history", one->line,
                                              "cluster_id", one->cluster_id, "time_ms",
                                              one->time_ms, "ended_ms", one->ended_ms));
    hf_histories_judge(histories);
    for (size_t n = 0; expected[n]; n++) {
        const json_t *one = json_array_get(histories, n);
        verdicts[n] = hf_json_bool(one, "ambiguous") ? 'a' : '.';
        if (hf_json_bool(one, "foreign"))
            verdicts[n] = 'f';
    }
    assert_string_equal(verdicts, expected);
}

static void consecutive_histories_are_the_instances_own(void **state)
{
    (void)state;
    /* A restore, and one on a rebuilt cluster. */
    expect_verdicts((struct backup[]){{"a1", "", 1, 4}, {"a2", "1", 5, 8}, {"a3", "2", 9, 12}},
                    "...");
    /* An upgrade and its rollback. */
    expect_verdicts((struct backup[]){{"a1", "", 1, 12}, {"b1", "", 5, 8}, {"a1", "", 9, 12}},
                    "...");
    /* The previous data serves again after a restore. */
    expect_verdicts((struct backup[]){{"a1", "1", 1, 12}, {"a2", "1", 5, 8}}, "..");
}

static void concurrent_histories_need_evidence(void **state)
{
    (void)state;
    expect_verdicts((struct backup[]){{"a1", "", 1, 9}, {"a2", "", 5, 8}}, ".a");
    expect_verdicts((struct backup[]){{"a1", "", 1, 9}, {"a2", "", 5, 8}, {"a3", "", 10, 12}},
                    ".aa");
    expect_verdicts(
        (struct backup[]){
            {"a1", "", 1, 20}, {"a2", "", 5, 30}, {"a1", "1", 10, 20}, {"a2", "", 25, 30}},
        ".f.f");
    /* The other cluster begins another history after production has stopped. */
    expect_verdicts((struct backup[]){{"a1", "1", 1, 9}, {"a2", "", 5, 10}, {"b1", "", 11, 12}},
                    ".fa");
    /* Both sites had a primary. */
    expect_verdicts((struct backup[]){{"a1", "1", 1, 9}, {"a2", "2", 5, 12}, {"a2", "2", 10, 12}},
                    ".a.");
}

static void a_foreign_promotion_is_not_followed(void **state)
{
    (void)state;
    json_auto_t *histories =
        parse("[{'line': '1', 'history': '1', 'promoted_to': '2', 'outlives': true, 'time_ms': 1, "
              "'ended_ms': 9, 'cluster_id': '1'}, {'line': '2', 'history': '2', 'time_ms': 5}]");
    json_auto_t *without_backup = json_pack("[o]", json_copy(json_array_get(histories, 0)));
    hf_histories_judge(histories);
    assert_true(hf_json_bool(json_array_get(histories, 0), "stays"));
    assert_false(hf_json_bool(json_array_get(histories, 0), "ambiguous"));
    hf_histories_judge(without_backup);
    assert_true(hf_json_bool(json_array_get(without_backup, 0), "ambiguous"));
}

static void credentials_are_read_as_people_write_them(void **state)
{
    static const char *const same[] = {
        "[default]\naws_access_key_id = id # ours\naws_secret_access_key = a/b+c=\nregion = r\n",
        "# comment\r\n[backup]\r\nAWS_Access_Key_Id=id "
        "\r\naws_secret_access_key:\ta/b+c=\r\nregion=r",
        "export AWS_ACCESS_KEY_ID=\"id\"\nexport "
        "AWS_SECRET_ACCESS_KEY='a/b+c='\nAWS_DEFAULT_REGION=r",
        "[x]\naccess_key_id=no\n[default]\naccess_key_id=id\nsecret_access_key=a/b+c=\nregion=r"};
    static const char *const refused[][2] = {
        {"id:hunter2", "must set aws_access_key_id"},
        {"[a]\naccess_key_id=hunter2\n[b]\naccess_key_id=hunter2", "several profiles"}};
    struct hf_strbuf HF_STRBUF_CLEANUP config;
    struct hf_error error;
    (void)state;
    hf_strbuf_init(&config);
    for (size_t n = 0; n < sizeof(same) / sizeof(same[0]); n++) {
        hf_strbuf_clear(&config);
        assert_int_equal(hf_access_s3_config("http://s3", same[n], &config, &error), 0);
        assert_non_null(strstr(config.data,
                               "env_auth = false\naccess_key_id = id\n"
                               "secret_access_key = a/b+c=\nsession_token = \nregion = r\n"));
    }
    for (size_t n = 0; n < sizeof(refused) / sizeof(refused[0]); n++) {
        assert_int_equal(hf_access_s3_config("", refused[n][0], &config, &error), -EINVAL);
        assert_non_null(strstr(error.text, refused[n][1]));
        assert_null(strstr(error.text, "hunter2"));
    }
}

static void only_complete_names_are_encoded_files(void **state)
{
    static const char *const plain[] = {"1.000003",
                                        "1.000003.zst",
                                        "a-b.zst.age",
                                        "-----.zst",
                                        "1.3-5-0123456789abcdef-7-0123456789abcdef-c.zst.age",
                                        "1.3-5-0123456789abcdef-7-0123456789abcdef-c.zst.bak"};
    struct hf_stored stored;
    (void)state;
    for (size_t n = 0; n < sizeof(plain) / sizeof(plain[0]); n++)
        assert_false(hf_archive_parse(plain[n], &stored));
    const char *file = "1.3-5-0123456789abcdef-7-fedcba9876543210-c-qqqqqqqq.zst.age";
    assert_true(hf_archive_parse(file, &stored));
    assert_string_equal(hf_archive_name_of(file).text, "1.3");
    assert_int_equal(stored.bytes, 7);
    assert_string_equal(stored.key, "qqqqqqqq");
}

static int append(void *user, const void *data, size_t size)
{
    hf_strbuf_add_bytes(user, data, size);
    return 0;
}

static int decode(const struct hf_strbuf *encoded, size_t length, struct hf_strbuf *out)
{
    int fd = hf_access_descriptor(encoded->data, length);
    hf_strbuf_clear(out);
    int r = hf_stream_decode(&(struct hf_stream){hf_stream_read_fd, &fd, append, out, true, false},
                             NULL);
    hf_ship_close(&fd);
    return r;
}

static void a_truncated_or_changed_stream_is_damaged(void **state)
{
    static char original[1 << 19];
    struct hf_strbuf HF_STRBUF_CLEANUP encoded;
    struct hf_strbuf HF_STRBUF_CLEANUP decoded;
    (void)state;
    hf_strbuf_init(&encoded);
    hf_strbuf_init(&decoded);
    for (size_t n = 0; n < sizeof(original) / 2; n++)
        original[n] = (char)(n * n >> 7);
    int fd = hf_access_descriptor(original, sizeof(original));
    assert_int_equal(
        hf_stream_encode(&(struct hf_stream){hf_stream_read_fd, &fd, append, &encoded, true, false},
                         2, NULL),
        0);
    hf_ship_close(&fd);
    assert_int_equal(decode(&encoded, encoded.length, &decoded), 0);
    assert_int_equal(decoded.length, sizeof(original));
    assert_memory_equal(decoded.data, original, sizeof(original));
    assert_int_equal(decode(&encoded, encoded.length - 1, &decoded), -EBADMSG);
    assert_int_equal(decode(&encoded, 0, &decoded), -EBADMSG);
    encoded.data[encoded.length / 2] ^= 1;
    assert_int_equal(decode(&encoded, encoded.length, &decoded), -EBADMSG);
}

static void errors_keep_their_cause_in_each_rclone_version(void **state)
{
    static const struct {
        const char *output, *text;
        bool permanent;
    } cases[] = {
        {"Failed to copy: Forbidden: no\n\tstatus code: 403, request id: 1, host id: 2\n",
         "rclone: copy: Forbidden: no", true},
        {"NOTICE: Failed to copy: StatusCode: 400, RequestID: 1, HostID: 2, api error "
         "ExpiredToken\n",
         "rclone: copy: StatusCode: 400, api error ExpiredToken", true},
        {"NOTICE: Failed to cat: StatusCode: 503, RequestID: 403, HostID: , api error SlowDown\n",
         "rclone: cat: StatusCode: 503, api error SlowDown", false},
        {"Failed to rcat with 2 errors: last error was: connection refused\n",
         "rclone: connection refused", false}};
    (void)state;
    for (size_t n = 0; n < sizeof(cases) / sizeof(cases[0]); n++) {
        struct hf_ship_path output = hf_ship_path("%s", cases[n].output);
        struct hf_error error;
        assert_int_equal(hf_rclone_explain(output.text, &error), cases[n].permanent);
        assert_string_equal(error.text, cases[n].text);
    }
}

static size_t count_saved(const char *root, uint64_t stamp, unsigned from, unsigned to)
{
    struct hf_catalog part = {0};
    size_t count = hf_catalog_load(root, stamp, hf_ship_path("%s/%04u", root, from).text,
                                   hf_ship_path("%s/%04u", root, to).text, &part)
                       ? part.count
                       : SIZE_MAX;
    hf_catalog_release(&part);
    return count;
}

static void every_range_of_a_saved_listing_is_found(void **state)
{
    struct hf_ship_path root = hf_ship_path("/test/%d", (int)getpid());
    struct hf_catalog all = {0};
    (void)state;
    if (geteuid() != 0)
        skip_because("needs root");
    for (unsigned n = 0; n < 3000; n++)
        assert_int_equal(hf_catalog_add(&all, hf_ship_path("%s/%04u", root.text, n).text, n, 1), 0);
    hf_catalog_save(&all, root.text, 5);
    hf_catalog_release(&all);
    for (unsigned n = 0; n <= 3000; n++)
        assert_int_equal(count_saved(root.text, 5, n, n + 1), n < 3000);
    hf_catalog_save_change(root.text, hf_ship_path("%s/0001", root.text).text, -1, 5, 6);
    assert_int_equal(count_saved(root.text, 6, 0, 9999), 2999);
    /* Another node has changed the directory from 6 to 7. */
    hf_catalog_save_change(root.text, hf_ship_path("%s/5000", root.text).text, 1, 7, 8);
    assert_int_equal(count_saved(root.text, 8, 0, 9999), SIZE_MAX);
    assert_int_equal(count_saved(root.text, 0, 2999, 9999), 2);
    assert_int_equal(unlink(hf_scratch_path(root.text, "catalog").text), 0);
}

static struct hf_ship_path add_log(const char *home, unsigned number)
{
    json_auto_t *empty = json_object();
    struct hf_ship_path log = hf_ship_path("%s/log", home);
    struct hf_ship_path name = hf_ship_path("1.%06u-1-%016d-3-%016d-c.zst", number, 0, 0);
    (void)mkdir(log.text, 0700);
    assert_int_equal(hf_ship_write(empty, log.text, name.text, true, NULL), 0);
    return log;
}

static bool can_fetch(struct hf_ship *ship, const char *name)
{
    hf_repo_refresh();
    assert_int_equal(hf_archive_expect(ship, name), 0);
    return hf_archive_has(ship, name);
}

static void a_fetch_lists_only_for_an_unknown_log(void **state)
{
    char home[] = "/tmp/holdfast-test-XXXXXX";
    (void)state;
    if (geteuid() != 0)
        skip_because("needs root");
    struct hf_ship ship = {.home = mkdtemp(home)};
    (void)add_log(home, 1);
    assert_false(can_fetch(&ship, "1.000002"));
    struct hf_ship_path log = add_log(home, 2);
    assert_true(can_fetch(&ship, "1.000002"));
    assert_int_equal(hf_ship_remove(home), 0); /* a listing would be empty now */
    assert_true(can_fetch(&ship, "1.000001"));
    assert_int_equal(unlink(hf_scratch_path(log.text, "catalog").text), 0);
}

static void wrong_credentials_allow_no_empty_database(void **state)
{
    static const char order[] =
        "{\"folder\": \"s3://store\", \"home\": \"s3://store/demo/a\", \"endpoint\": "
        "\"http://127.0.0.1:1\", \"credentials\": \"/nonexistent\"}";
    struct hf_error error = {""};
    (void)state;
    assert_int_equal(hf_ship_check_unused(order, &error), -EREMOTEIO);
    assert_non_null(strstr(error.text, "backup.credentials"));
}

static void ignore_report(void *user, const char *text)
{
    (void)user, (void)text;
}

/* The kernel does not count these reads, like those from FUSE. */
static int verify_from_memory(void *user, int fd)
{
    struct hf_ship_monitor monitor = {.report = ignore_report, .stall_ms = STALL_MS};
    struct hf_ship_path path = hf_ship_path("/proc/self/fd/%d", fd);
    (void)user;
    if (ftruncate(fd, 1 << 20) < 0)
        return 1;
    hf_ship_monitor_start(&monitor);
    for (uint64_t until_ms = hf_monotonic_ms() + WORK_MS; hf_left_ms(until_ms);) {
        json_decref(hf_ship_checksum(path.text));
        hf_process_sleep(hf_monotonic_ms() + STEP_MS);
    }
    hf_ship_monitor_stop(&monitor);
    return 0;
}

/* In a restore test, PostgreSQL replays and runs backup.fetch outside the job's process group. */
static int replay_in_a_restore(void *user, int fd)
{
    struct hf_ship_monitor job = {.report = ignore_report, .stall_ms = STALL_MS};
    struct hf_ship_monitor restore = {.report = ignore_report};
    (void)user, (void)fd;
    hf_ship_monitor_start(&job);
    hf_ship_monitor_start(&restore);
    for (uint64_t until_ms = hf_monotonic_ms() + WORK_MS; hf_left_ms(until_ms);) {
        hf_ship_stage_add(1);
        hf_process_sleep(hf_monotonic_ms() + STEP_MS);
    }
    hf_ship_monitor_stop(&restore);
    hf_ship_monitor_stop(&job);
    return 0;
}

static void work_without_disk_io_is_no_stall(void **state)
{
    struct hf_child verification = {0};
    struct hf_child replay = {0};
    struct hf_child_spec spec = {
        .run = verify_from_memory, .fd = HF_CHILD_MEMORY, .flags = HF_CHILD_SESSION};
    (void)state;
    assert_int_equal(hf_child_spawn(&spec, &verification), 0);
    spec.run = replay_in_a_restore;
    assert_int_equal(hf_child_spawn(&spec, &replay), 0);
    int statuses[] = {hf_child_finish(&verification, HF_CHILD_FOREVER, NULL),
                      hf_child_finish(&replay, HF_CHILD_FOREVER, NULL)};
    assert_memory_equal(statuses, ((int[]){0, 0}), sizeof(statuses));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_own_clusters_write),
        cmocka_unit_test(consecutive_histories_are_the_instances_own),
        cmocka_unit_test(concurrent_histories_need_evidence),
        cmocka_unit_test(a_foreign_promotion_is_not_followed),
        cmocka_unit_test(credentials_are_read_as_people_write_them),
        cmocka_unit_test(only_complete_names_are_encoded_files),
        cmocka_unit_test(a_truncated_or_changed_stream_is_damaged),
        cmocka_unit_test(errors_keep_their_cause_in_each_rclone_version),
        cmocka_unit_test(every_range_of_a_saved_listing_is_found),
        cmocka_unit_test(a_fetch_lists_only_for_an_unknown_log),
        cmocka_unit_test(wrong_credentials_allow_no_empty_database),
        cmocka_unit_test(work_without_disk_io_is_no_stall),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
