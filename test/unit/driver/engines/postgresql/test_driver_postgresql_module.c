/* How the driver loads the module holdfast_commit, and what it reports without it. */
#pragma GCC diagnostic ignored "-Wunused-function"

#include <sys/stat.h>

#include "driver/engines/postgresql/preload.h"
#include "driver/engines/postgresql/shipper.h"
#include "test_driver_postgresql_pair.h"

#define LIBRARIES "shared_preload_libraries"

static struct hf_ship_path installed;

/* The primary runs without the module, and gets it at its next start. */
static int begin_without(void **unused)
{
    hf_postgresql_module_directory = "/nonexistent";
    (void)begin(unused);
    hf_postgresql_module_directory = installed.text;
    primary.engine.reloads = true;
    primary.copy.awaited = 2;
    return 0;
}

static void restart(void)
{
    unwatch();
    (void)server_stop(&primary, HF_STOP_KILL);
    start(&primary);
}

static bool has_loaded(const struct hf_driver_request *server, const char *library)
{
    return number(server,
                  hf_ship_path("strpos(pg_read_file('/proc/self/maps'), '/%s.so')", library).text);
}

static const char *examine(enum hf_examination what)
{
    static char text[4096];
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    assert_int_equal(hf_postgresql_examine(&primary, what, hf_monotonic_ms() + WAIT_MS, &out), 0);
    (void)snprintf(text, sizeof(text), "%s", out.length ? out.data : "");
    return text;
}

static bool needs_restart(void)
{
    struct hf_driver_reply reply = {0};
    hf_postgresql_reload(&primary, &reply);
    assert_int_equal(reply.status, HF_DRV_OK);
    return strstr(reply.text, LIBRARIES) != NULL;
}

static void expect_module_beside(const char *library)
{
    restart();
    assert_true(has_loaded(&primary, library));
    assert_true(has_loaded(&primary, HF_MODULE));
    assert_false(needs_restart());
}

static void the_users_libraries_are_kept(void **unused)
{
    (void)unused;
    static const char errors[] = "count(error) FROM pg_file_settings WHERE name = '" LIBRARIES "'";
    expect_module_beside(HF_MODULE);

    server_write(&primary, "postgresql.conf", LIBRARIES " = ' citext, \"hstore\" '\n");
    assert_true(needs_restart());
    expect_module_beside("hstore");
    assert_int_equal(number(&primary, errors), 0);

    (void)snprintf(primary.engine.settings, sizeof(primary.engine.settings), LIBRARIES " = ltree");
    assert_true(needs_restart());
    expect_module_beside("ltree");
    assert_int_equal(number(&primary, errors), 0);

    sql(&primary, "ALTER SYSTEM SET " LIBRARIES " = cube");
    expect_module_beside("ltree");
    primary.engine.settings[0] = '\0';
    assert_true(needs_restart());
    expect_module_beside("cube");
    assert_false(has_loaded(&primary, "hstore"));
}

static void nothing_else_depends_on_the_module(void **unused)
{
    (void)unused;
    sql(&primary, "ALTER SYSTEM SET " LIBRARIES " = citext");
    primary.copy.awaited = 0;
    expect_module_beside("citext");
    primary.disk_count = 1;
    (void)snprintf(primary.disks[0].mount, sizeof(primary.disks[0].mount), "/run");
    assert_non_null(strstr(examine(HF_EXAMINE_NEEDS), "citext"));
    assert_null(strstr(examine(HF_EXAMINE_NEEDS), HF_MODULE));
    primary.disk_count = 0;

    json_auto_t *backup = json_object();
    struct hf_ship ship = {.user = SERVER_USER, .data = primary.engine.data};
    ship.connection = client = PQconnectdb("host=127.0.0.2 user=postgres");
    assert_int_equal(hf_postgresql_shipper.describe(&ship, backup), 0);
    assert_string_equal(hf_json_text(json_object_get(backup, "settings"), LIBRARIES), "citext");

    hf_postgresql_module_directory = "/nonexistent";
    start(&replica);
    watch(&replica);
    UNTIL(strstr(next()->not_replicated, HF_MODULE));
    assert_null(strstr(last.text, HF_MODULE));
    restart();
    assert_false(has_loaded(&primary, HF_MODULE));
    insert_rows();
    assert_int_equal(fail_over(), HF_DRV_OK);
    expect_promoted();
}

static void a_damaged_module_does_not_prevent_a_start(void **unused)
{
    (void)unused;
    struct hf_ship_path directory =
        hf_ship_path("/run/damaged/postgresql-%u", hf_postgresql_data_version(&primary));
    run((const char *const[]){"install", "-D", "/etc/passwd",
                              hf_ship_path("%s/" HF_MODULE ".so", directory.text).text, NULL});
    hf_postgresql_module_directory = "/run/damaged";
    (void)server_stop(&primary, HF_STOP_KILL);
    struct server_start started = server_start(&primary);
    assert_int_equal(started.last.status, HF_DRV_OK);
    assert_non_null(strstr(started.last.text, HF_MODULE));
    assert_non_null(strstr(examine(HF_EXAMINE_DURABLE), HF_MODULE));
}

static void a_missing_module_is_reported(void **unused)
{
    (void)unused;
    sql(&primary, "CREATE SUBSCRIPTION feed CONNECTION 'host=/nonexistent' PUBLICATION feed WITH "
                  "(connect = false)");
    sql(&primary, "ALTER SUBSCRIPTION feed ENABLE");
    sql(&primary, "ALTER ROLE postgres SET synchronous_commit = local");
    watch(&primary);
    UNTIL(strstr(next()->unprotected, "subscription feed"));
    assert_non_null(strstr(last.copies.unprotected, HF_MODULE));
    assert_non_null(strstr(examine(HF_EXAMINE_DURABLE), HF_MODULE));
    restart();
    watch(&primary);
    UNTIL(next()->unprotected[0]);
    assert_string_equal(last.copies.unprotected, "role postgres (synchronous_commit=local)");
    assert_null(strstr(examine(HF_EXAMINE_DURABLE), HF_MODULE));
}

static int tests(void)
{
    const struct CMUnitTest all[] = {
        cmocka_unit_test_setup_teardown(the_users_libraries_are_kept, begin_without, end),
        cmocka_unit_test_setup_teardown(nothing_else_depends_on_the_module, begin_without, end),
        cmocka_unit_test_setup_teardown(a_damaged_module_does_not_prevent_a_start, begin_without,
                                        end),
        cmocka_unit_test_setup_teardown(a_missing_module_is_reported, begin_without, end),
    };
    return cmocka_run_group_tests(all, NULL, NULL);
}

/* The build may download headers, so it runs before the tests leave the host's network. */
int main(void)
{
    char prefix[] = "/var/tmp/hf-module-XXXXXX";
    if (geteuid() != 0)
        return 77;
    if (!mkdtemp(prefix) || chmod(prefix, 0755) < 0)
        return 1;
    installed = hf_ship_path("%s/lib/holdfast", prefix);
    run((const char *const[]){"tools/build-module", prefix, servers_bindir(), NULL});
    int failed = servers_supervise(tests);
    run((const char *const[]){"rm", "-rf", prefix, NULL});
    return failed;
}
