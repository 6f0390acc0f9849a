/* Small files, read whole (base/file.h). */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/file.h"

static void as_much_as_there_is_room_for(void **unused)
{
    (void)unused;
    char text[16], path[] = "/tmp/holdfast-file-XXXXXX";
    int fd = mkostemp(path, O_CLOEXEC);
    assert_true(fd >= 0);
    assert_int_equal(hf_file_text(path, text, sizeof(text)), 0);
    assert_string_equal(text, "");
    assert_int_equal(write(fd, "one\ntwo\n", 8), 8);
    assert_int_equal(hf_file_text(path, text, sizeof(text)), 8);
    assert_string_equal(text, "one\ntwo\n");
    assert_int_equal(hf_file_text(path, text, 6), 5);
    assert_string_equal(text, "one\nt");
    (void)close(fd);
    assert_int_equal(unlink(path), 0);
}

static void an_error_leaves_no_text(void **unused)
{
    (void)unused;
    char text[16] = "old";
    assert_int_equal(hf_file_text("/proc/none", text, sizeof(text)), -ENOENT);
    assert_string_equal(text, "");
    strcpy(text, "old");
    assert_int_equal(hf_file_text("/proc", text, sizeof(text)), -EISDIR);
    assert_string_equal(text, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(as_much_as_there_is_room_for),
        cmocka_unit_test(an_error_leaves_no_text),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
