/* test_driver_postgresql_prepared.c - what a polling session sends for its statements. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "driver/engines/postgresql/replication/prepared.h"

static void expect_sent(struct hf_prepared *prepared, const char *statement, const char *sent)
{
    struct hf_strbuf buffer HF_STRBUF_CLEANUP;
    hf_strbuf_init(&buffer);
    assert_string_equal(hf_prepared_text(prepared, statement, &buffer), sent);
}

static void expect_plain(struct hf_prepared *prepared, const char *statement, unsigned times)
{
    while (times--)
        expect_sent(prepared, statement, statement);
}

static void a_repeated_query_is_prepared_once(void **unused)
{
    struct hf_prepared prepared = {0};
    (void)unused;
    expect_plain(&prepared, "SELECT 1", 2);
    expect_sent(&prepared, "SELECT 1", "PREPARE holdfast_0 AS SELECT 1; EXECUTE holdfast_0");
    expect_sent(&prepared, "SELECT 1", "EXECUTE holdfast_0");
    prepared.failed = true;
    expect_plain(&prepared, "SELECT 1", 4);
}

static void only_single_queries_are_prepared(void **unused)
{
    struct hf_prepared prepared = {0};
    (void)unused;
    expect_plain(&prepared, "CHECKPOINT", 4);
    expect_plain(&prepared, "SELECT 1; SELECT 2", 4);
}

static void a_reused_slot_never_runs_its_old_query(void **unused)
{
    struct hf_prepared prepared = {0};
    char statement[32];
    (void)unused;
    expect_plain(&prepared, "SELECT 0", 2);
    expect_sent(&prepared, "SELECT 0", "PREPARE holdfast_0 AS SELECT 0; EXECUTE holdfast_0");
    for (unsigned n = 1; n < HF_PREPARED_MAX; n++) {
        (void)snprintf(statement, sizeof(statement), "SELECT %u", n);
        expect_plain(&prepared, statement, 1);
    }
    expect_plain(&prepared, "SELECT true", 2);
    expect_sent(&prepared, "SELECT true",
                "DEALLOCATE holdfast_0; PREPARE holdfast_0 AS SELECT true; EXECUTE holdfast_0");
    expect_plain(&prepared, "SELECT 0", 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_repeated_query_is_prepared_once),
        cmocka_unit_test(only_single_queries_are_prepared),
        cmocka_unit_test(a_reused_slot_never_runs_its_old_query),
    };
    return cmocka_run_group_tests_name("driver_postgresql_prepared", tests, NULL, NULL);
}
