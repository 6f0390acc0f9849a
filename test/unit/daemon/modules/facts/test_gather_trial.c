/* Having all nodes try the disks of an instance: asked and answered as facts are. */
#include "test_gather_world.h"

static void a_trial_is_answered_by_all(void **state)
{
    size_t i = 0;
    unsigned tried = 0;
    json_int_t round = 0;
    json_t *event = NULL;
    (void)state;
    hf_gather_ask(nodes[1].gather, CONNECTION + 1, ALL, NULL); /* facts are read at the same time */
    hf_gather_try(nodes[0].gather, CONNECTION, ALL, "msgbox");
    run_until(both_ended);
    assert_int_equal(heard(), 2);
    json_array_foreach(events, i, event)
    {
        const json_t *facts = json_object_get(event, "facts");
        if (!json_object_get(facts, "instance"))
            continue;
        assert_string_equal(text(facts, "instance"), "msgbox");
        assert_int_equal(number(facts, "with"), ALL);
        assert_true(number(facts, "round") >= 1 && number(facts, "round") <= 63);
        assert_true(round == 0 || round == number(facts, "round"));
        round = number(facts, "round");
        tried++;
    }
    assert_int_equal(tried, 2);
    const json_t *missing =
        json_array_get(json_object_get(json_object_get(end, "data"), "missing"), 0);
    assert_string_equal(text(missing, "node"), "db3");
    assert_string_equal(text(missing, "why"), "the instance is not offline");
}

/* All nodes begin the same one: the second is not heard anywhere, and refused where it is known. */
static void one_trial_at_a_time(void **state)
{
    (void)state;
    for (unsigned n = 0; n < NODES; n++)
        remake(n, hangs, (struct times){DEADLINE_MS, 200, DEADLINE_MS});
    hf_gather_try(nodes[0].gather, CONNECTION + 1, ALL, "msgbox");
    run_until(all_quiet);
    hf_gather_try(nodes[0].gather, CONNECTION, ALL, "main");
    assert_string_equal(text(json_object_get(end, "error"), "code"), "busy");
    json_decref(end);
    end = NULL;
    hf_gather_try(nodes[2].gather, CONNECTION, 3, "main");
    run_until(has_ended);
    assert_int_equal(heard(), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_trial_is_answered_by_all, make_world, end_world),
        cmocka_unit_test_setup_teardown(one_trial_at_a_time, make_world, end_world),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
