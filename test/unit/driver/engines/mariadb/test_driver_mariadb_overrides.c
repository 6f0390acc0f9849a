/* `apply` warns about every option that follows engine.settings on the command line, and wins. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "base/engine.h"
#include "base/match.h"
#include "driver/engines/mariadb/mariadb.h"

static void check_command(enum hf_engine_kind kind, uint8_t role)
{
    /* The first adds to a list, and a promotion applies the configured value of the second. */
    static const char *const harmless[] = {"plugin-load-add", "event-scheduler", NULL};
    static struct hf_driver_request request;
    static struct hf_server_command command;
    request = (struct hf_driver_request){
        .instance = "orders",
        .engine = {.data = "/nonexistent", .user = "root", .settings = "a = 1", .copied = true},
        .copy = {.role = role, .count = 2, .members = {"a", "b"}}};
    (void)snprintf(request.engine.type, sizeof(request.engine.type), "%s", hf_engine(kind)->word);
    assert_int_equal(hf_mariadb_command(&request, "server", &command, NULL), 0);
    size_t a = command.count - 1;
    for (; strcmp(command.argv[a], "--a=1") != 0; a--) {
        char *value = command.argv[a] + 2;
        const char *name = strsep(&value, "=");
        if (!hf_engine_owned(kind, name) && !hf_engine_override(kind, name, "other") &&
            !hf_word_in(strcmp, name, harmless))
            fail_msg("%s: add %s to `overrides` in engines.def", request.engine.type, name);
    }
    assert_true(command.count - a > 10);
}

static void every_overriding_option_is_listed(void **state)
{
    (void)state;
    check_command(HF_ENGINE_MARIADB, HF_COPY_PRIMARY);
    check_command(HF_ENGINE_MARIADB, HF_COPY_FOLLOWS);
    check_command(HF_ENGINE_MYSQL, HF_COPY_PRIMARY);
    check_command(HF_ENGINE_MYSQL, HF_COPY_FOLLOWS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_overriding_option_is_listed)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
