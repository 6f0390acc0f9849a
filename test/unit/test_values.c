/* JSON fields, sizes and paths. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/json.h"
#include "base/match.h"
#include "base/size.h"

static void json_fields_default_to_empty(void **unused)
{
    (void)unused;
    json_auto_t *object = json_pack("{s:s, s:i, s:[i, s]}", "name", "a", "n", -1, "list", 1, "x");
    assert_true(hf_json_is(object, "name", "a"));
    assert_string_equal(hf_json_text(object, "n"), "");
    assert_int_equal(hf_json_int(NULL, "n"), 0);
    assert_int_equal(hf_json_uint(object, "n"), UINT64_MAX);
    assert_int_equal(hf_json_count(object, "n"), 0);
    assert_false(hf_json_bool(object, "n"));
    assert_true(hf_json_contains(json_object_get(object, "list"), "x"));
    assert_false(hf_json_contains(json_object_get(object, "list"), ""));
}

static void sizes_use_the_largest_unit(void **unused)
{
    (void)unused;
    assert_string_equal(hf_size(0).text, "0 B");
    assert_string_equal(hf_size(1025).text, "1 KiB");
    assert_string_equal(hf_size_up(1025).text, "1.1 KiB");
    assert_string_equal(hf_size_up(1024).text, "1 KiB");
    assert_string_equal(hf_size((double)UINT64_MAX).text, "16 EiB");
    assert_string_equal(hf_size(hf_size_parse("'1536 MB'", 1)).text, "1.5 GiB");
    assert_string_equal(hf_size(hf_size_parse("128", 8192)).text, "1 MiB");
}

static void paths_match_whole_components(void **unused)
{
    (void)unused;
    assert_true(hf_path_within("/srv/a", "/srv/a"));
    assert_true(hf_path_within("/srv/a/b", "/srv/a"));
    assert_false(hf_path_within("/srv/ab", "/srv/a"));
    assert_false(hf_path_within("/srv", ""));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(json_fields_default_to_empty),
        cmocka_unit_test(sizes_use_the_largest_unit),
        cmocka_unit_test(paths_match_whole_components),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
