/* How status and why present the companions and placement rules of a replicated instance. */
#include "test_members_world.h"

#define APP 4

static void run_app(uint8_t node, bool together)
{
    struct hf_instance_spec *app = &state->spec.instances[APP];
    hf_instance_spec_init(app);
    strcpy(app->name, "app");
    app->together_count = together;
    app->apart_count = !together;
    hf_state_used(state, APP);
    state->instances[APP].wanted = true;
    state->instances[APP].owner = node;
    state->instances[APP].goal = HF_GOAL_RUN;
    state->instances[APP].phase = HF_ONLINE;
}

static void a_broken_rule_is_a_warning(void **unused)
{
    (void)unused;
    become_healthy();
    for (unsigned together = 0; together < 2; together++) {
        run_app(together ? DB1 : DB2, together);
        assert_false(warns("placement-violated"));
        run_app(together ? DB2 : DB1, together);
        assert_true(warns("placement-violated"));
    }
}

static void only_the_primary_is_an_obstacle(void **unused)
{
    (void)unused;
    become_healthy();
    run_app(DB2, false);
    struct hf_reason reason = hf_status_obstacle(state, APP, DB1);
    assert_int_equal(reason.code, HF_REASON_KEPT_APART);
    assert_int_equal(reason.instance, ORDERS);
    assert_int_equal(hf_status_obstacle(state, APP, DB3).code, HF_REASON_NONE);
    assert_int_equal(hf_status_obstacle(state, slot(DB2), DB2).code, HF_REASON_NONE);
    run_app(DB2, true);
    assert_int_equal(hf_status_obstacle(state, APP, DB3).code, HF_REASON_KEPT_TOGETHER);
}

static const json_t *companion_is_up(const json_t *instance)
{
    return json_object_get(json_array_get(json_object_get(instance, "companions"), 0), "up");
}

static void companions_are_those_of_the_primary(void **unused)
{
    (void)unused;
    state->spec.instances[ORDERS].companion_count = 1;
    strcpy(state->spec.instances[ORDERS].companions[0].unit, "jobs.service");
    become_healthy();
    assert_true(json_is_true(companion_is_up(orders())));
    assert_null(companion_is_up(member("db2")));
    state->instances[slot(DB2)].goal = HF_GOAL_STOP;
    assert_true(json_is_null(companion_is_up(orders())));
    enter(DB2, HF_ONLINE);
    state->instances[slot(DB1)].companions_down = 1;
    assert_true(json_is_false(companion_is_up(orders())));
    assert_true(warns("companion-down"));
    state->instances[ORDERS].copy.standby = true;
    state->instances[slot(DB1)].copy.role = HF_COPY_FOLLOWS;
    assert_null(companion_is_up(orders()));
    assert_false(warns("companion-down"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_broken_rule_is_a_warning),
        TEST(only_the_primary_is_an_obstacle),
        TEST(companions_are_those_of_the_primary),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
