/* Texts as editors save them (base/encoding.h). */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/encoding.h"

/* text has size bytes; NULL = damaged. */
static void expect(const char *bytes, size_t size, const char *text)
{
    char *copy = malloc(size + 1);
    size_t length = size;
    assert_non_null(copy);
    memcpy(copy, bytes, size);
    int r = hf_encoding_to_utf8(&copy, &length);
    assert_int_equal(r, text ? 0 : -EILSEQ);
    assert_int_equal(length, text ? strlen(text) : size);
    if (text)
        assert_string_equal(copy, text);
    else
        assert_memory_equal(copy, bytes, size);
    free(copy);
}

#define EXPECT(bytes, text) expect(bytes, sizeof(bytes) - 1, text)

static void utf8_loses_its_mark(void **unused)
{
    (void)unused;
    EXPECT("", "");
    EXPECT("\xef\xbb", "\xef\xbb");
    EXPECT("\xef\xbb\xbf", "");
    EXPECT("\xef\xbb\xbf"
           "a: 1\n",
           "a: 1\n");
    EXPECT("a: \xef\xbb\xbf", "a: \xef\xbb\xbf");
}

static void utf16_becomes_utf8(void **unused)
{
    (void)unused;
    EXPECT("\xff\xfe", "");
    EXPECT("\xff\xfe"
           "a\0\n\0",
           "a\n");
    EXPECT("\xfe\xff\0a\0\n", "a\n");
    EXPECT("\xff\xfe\xdf\0\xac\x20\x3d\xd8\x00\xde", "\xc3\x9f\xe2\x82\xac\xf0\x9f\x98\x80");
    EXPECT("\xfe\xff\0\xdf\x20\xac\xd8\x3d\xde\x00", "\xc3\x9f\xe2\x82\xac\xf0\x9f\x98\x80");
}

static void damaged_utf16_is_left(void **unused)
{
    (void)unused;
    EXPECT("\xff\xfe"
           "a",
           NULL);
    EXPECT("\xff\xfe\x3d\xd8", NULL);
    EXPECT("\xff\xfe\x3d\xd8"
           "a\0",
           NULL);
    EXPECT("\xff\xfe\x00\xde\x3d\xd8", NULL);
}

static void what_nobody_sees_is_marked(void **unused)
{
    static const char *const rows[][2] = {
        {"", ""},
        {"a b~", "a b~"},
        {"\xc3\xbc \xe2\x82\xac \xf0\x9f\x98\x80", "\xc3\xbc \xe2\x82\xac \xf0\x9f\x98\x80"},
        {"\x1b[31m\ta\x7f\n", "?[31m a??"},
        {"\xc2\x9b"
         "2J", /* as good as ESC [ */
         "??2J"},
        {"verf\xfc"
         "gbar",
         "verf?gbar"},
        {"\xe2\x82", "??"},
        {"\xc0\xaf\xed\xa0\x80", "?????"},
        {"\xf4\x90\x80\x80\xff", "?????"}};
    (void)unused;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        char text[32];
        strcpy(text, rows[i][0]);
        hf_encoding_clean(text);
        assert_string_equal(text, rows[i][1]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(utf8_loses_its_mark),
        cmocka_unit_test(utf16_becomes_utf8),
        cmocka_unit_test(damaged_utf16_is_left),
        cmocka_unit_test(what_nobody_sees_is_marked),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
