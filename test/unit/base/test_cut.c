/* Texts for people that do not fit. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/cut.h"

static void a_cut_is_marked_and_splits_no_word(void **unused)
{
    char text[12], path[40];
    (void)unused;
    hf_cut(text, sizeof(text), "%s", "just enough");
    assert_string_equal(text, "just enough");
    hf_cut(text, sizeof(text), "%s", "not quite enough");
    assert_string_equal(text, "not...");
    hf_cut(text, sizeof(text), "%s", "aäääääääää");
    assert_string_equal(text, "aäää...");
    hf_cut(path, sizeof(path), "in %s", "/a/path/that/is/much/longer/than/any/word");
    assert_string_equal(path, "in /a/path/that/is/much/longer/than/...");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_cut_is_marked_and_splits_no_word)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
