/* What `holdfast force-quorum` prints about a replicated instance. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "cli/force/force.h"

static void expect_preview(const char *primary, const char *survivor, const char *complete,
                           const char *expected)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    json_auto_t *plan = json_pack("{s:[{s:s}], s:[{s:s, s:s?, s:[s*], s:[s*]}]}", "instances",
                                  "name", "orders@db3", "replicated", "name", "orders", "primary",
                                  primary, "survivors", survivor, "complete", complete);
    hf_strbuf_init(&out);
    hf_force_show(plan, &out);
    assert_non_null(strstr(out.data, expected));
    assert_null(strstr(out.data, "reservation"));
}

static void the_preview_states_the_loss_and_the_next_command(void **unused)
{
    (void)unused;
    expect_preview(NULL, NULL, NULL, "ALL COMMITS ARE LOST");
    expect_preview(NULL, "db3", NULL, "even if they are older than the cluster state");
    expect_preview(NULL, "db3", "db3", "are on db3. Later commits may be only on the lost nodes");
    expect_preview(NULL, "db3", "db3", "holdfast promote orders NODE");
    expect_preview("orders@db3", "db3", "db3", "holdfast online orders@db3");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_preview_states_the_loss_and_the_next_command),
    };
    return cmocka_run_group_tests_name("force preview", tests, NULL, NULL);
}
