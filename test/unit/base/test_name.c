/* Names, and the nearest one to what is none (base/name.h). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/name.h"

static void what_is_a_name(void **unused)
{
    (void)unused;
    static const char *const good[] = {"a", "db1", "bts-prod", "a_b-9"};
    static const char *const bad[] = {"",   "DB2",       "dB",  "2db", "-a",
                                      "_a", "d\xc3\x9f", "a b", "a.b"};
    for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++)
        assert_true(hf_name_is(good[i]));
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
        assert_false(hf_name_is(bad[i]));
}

static void the_nearest_name(void **unused)
{
    (void)unused;
    static const char *const pairs[][2] = {{"DB2", "db2"},
                                           {"a b", "a-b"},
                                           {"db1.example.com", "db1-example-com"},
                                           {"d\xc3\x9f", "d"},
                                           {"2", "n2"},
                                           {"--_x", "x"},
                                           {"\xc3\x9f", ""},
                                           {"", ""},
                                           {"Long_And_Longer", "long_an"},
                                           {"a  \xc3\x9f b", "a-b"},
                                           {"1234567890", "n123456"}};
    for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++) {
        char near[64];
        hf_name_near(pairs[i][0], near, i == 8 || i == 10 ? 8 : sizeof(near));
        assert_string_equal(near, pairs[i][1]);
        assert_true(!near[0] || hf_name_is(near));
    }
}

static void what_is_said(void **unused)
{
    (void)unused;
    struct hf_error error = {""};
    assert_int_equal(hf_name_check("--node", "db1", 4, &error), 0);
    assert_int_equal(hf_name_check("--node", "db10", 4, &error), -EINVAL);
    assert_int_equal(hf_name_check("--node", "DB2", 64, &error), -EINVAL);
    assert_string_equal(error.text, "--node: \"DB2\" is not a valid name: use " HF_NAME_RULE
                                    ", at most 63 characters; for example \"db2\"");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_a_name),
        cmocka_unit_test(the_nearest_name),
        cmocka_unit_test(what_is_said),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
