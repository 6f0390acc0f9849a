/* Backup tools do not read ~/.mylogin.cnf, but the commands from cluster.yaml may. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include "driver/ship/ship.h"

static void only_the_users_commands_keep_the_login_file(void **unused)
{
    json_auto_t *order = json_pack("{s:s}", "restore", "test -z \"$MYSQL_TEST_LOGIN_FILE\"");
    struct hf_ship ship = {.order = order};
    (void)unused;
    assert_int_equal(unsetenv("MYSQL_TEST_LOGIN_FILE"), 0);
    json_t *tool = json_pack("[s, s]", "printenv", "MYSQL_TEST_LOGIN_FILE");
    assert_int_equal(hf_ship_run(&ship, NULL, tool), 0);
    assert_int_equal(hf_ship_shell(&ship, "restore", NULL, (const char *const[]){NULL}), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_users_commands_keep_the_login_file)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
