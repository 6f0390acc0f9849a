/* Variables that configure database clients do not reach Holdfast's connections. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/child.h"
#include "base/environment.h"

static void only_the_variables_of_clients_are_removed(void **unused)
{
    const char *const *removed =
        HF_ARGV("PGSSLMODE", "PGHOSTADDR", "PGSERVICE", "MYSQL_PWD", "MARIADB_PLUGIN_DIR",
                "LIBMYSQL_PLUGINS", "KRB5CCNAME", "SSL_CERT_FILE", "OPENSSL_CONF", "SSLKEYLOGFILE");
    const char *const *kept = HF_ARGV("NOTIFY_SOCKET", "HOLDFAST_SOCKET", "TZ", "EDITOR", "A_PG");
    (void)unused;
    for (size_t n = 0; removed[n]; n++)
        assert_true(setenv(removed[n], "x", 1) == 0 && setenv(kept[n / 2], "PG", 1) == 0);
    hf_environment_clean();
    for (size_t n = 0; removed[n]; n++) {
        assert_null(getenv(removed[n]));
        assert_string_equal(getenv(kept[n / 2]), "PG");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_the_variables_of_clients_are_removed)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
