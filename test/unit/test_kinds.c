/* apply takes no kind of engine that a node's version lacks. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "base/engine.h"
#include "daemon/modules/engine_kinds/engine_kinds.h"
#include "fake_host.h"
#include "group/group.h"

static struct hf_spec from, to;
static struct hf_host *host;

static bool receive_own_kinds_from(unsigned node)
{
    return fake_receive(host, node, json_array_get(fake.sent, 0));
}

/* Three nodes are up; the second one is of this version. */
static int begin(void **state)
{
    (void)state;
    fake_begin(NULL);
    host = FAKE_HOST(0, &hf_engine_kinds_module);
    memset(&from, 0, sizeof(from));
    for (unsigned n = 0; n < 3; n++)
        snprintf(from.nodes[n].name, sizeof(from.nodes[n].name), "db%u", n + 1);
    to = from;
    to.instances[5] = (struct hf_instance_spec){.name = "new", .engine.type = HF_ENGINE_KINDS - 1};
    fake_members(host, 7);
    return !receive_own_kinds_from(1);
}

static void expect_refusal(bool force, const char *words)
{
    char text[1024] = "";
    json_t *answer = hf_kinds_refuse(host, &from, &to, 0, force);
    if (answer)
        (void)json_dumpb(answer, text, sizeof(text) - 1, 0);
    json_decref(answer);
    if (words ? !strstr(text, words) : text[0] != '\0')
        fail_msg("wanted: %s; said: %s", words ? words : "nothing", text);
}

static void test_until_all_have_said_it(void **state)
{
    (void)state;
    expect_refusal(true, "instance new: db3 runs an older version");
    assert_false(hf_message_dispatch(host, 2, "HFSO\1{}", 7));
    assert_true(hf_message_dispatch(host, 2, "HFSE\1{\"kinds\":4}", 16));
    expect_refusal(false, "db3 runs an older version");
    assert_true(receive_own_kinds_from(2));
    expect_refusal(false, NULL);
}

static void test_who_comes_again_may_be_another(void **state)
{
    (void)state;
    assert_true(receive_own_kinds_from(2));
    json_array_clear(fake.sent);
    fake_members(host, 3);
    assert_int_equal(json_array_size(fake.sent), 0); /* a takeover has more urgent messages */
    expect_refusal(false, NULL);
    fake_members(host, 7);
    assert_int_not_equal(json_array_size(fake.sent), 0);
    expect_refusal(false, "db3 runs an older version");
    fake_members(host, 3);
    expect_refusal(false, "db3 is down");
    expect_refusal(true, NULL);
}

static void test_what_all_have_or_is_in_force(void **state)
{
    (void)state;
    from.instances[0] = to.instances[5];
    expect_refusal(false, NULL);
    memset(&from.instances[0], 0, sizeof(from.instances[0]));
    to.instances[5].engine.type = HF_ENGINE_SERVICE;
    expect_refusal(false, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_until_all_have_said_it, begin),
        cmocka_unit_test_setup(test_who_comes_again_may_be_another, begin),
        cmocka_unit_test_setup(test_what_all_have_or_is_in_force, begin),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
