/* Atomic file replacement. */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/durable_file.h"
#include "base/file.h"

static char path[] = "/tmp/holdfast-durable-XXXXXX";
static int directory;

static int set_up(void **unused)
{
    (void)unused;
    directory = mkdtemp(path) ? open(path, O_RDONLY | O_DIRECTORY) : -1;
    return directory < 0 ? -1 : fchdir(directory);
}

static int tear_down(void **unused)
{
    (void)unused;
    (void)close(directory);
    return rmdir(path);
}

static void expect_and_remove(const char *name, const char *expected)
{
    char text[16];
    (void)hf_file_text(name, text, sizeof(text));
    assert_string_equal(text, expected);
    assert_int_equal(hf_durable_file_remove(name), 0);
}

static int disk_full(int fd, void *user)
{
    (void)user;
    assert_int_equal(write(fd, "n", 1), 1);
    return -ENOSPC;
}

static void symbolic_links_are_replaced(void **unused)
{
    (void)unused;
    const struct hf_durable_file file = {.data = "new", .length = 3};
    struct stat found;
    assert_int_equal(hf_durable_file_write("other", "old", 3, 0644), 0);
    assert_int_equal(symlink("other", "file"), 0);
    assert_int_equal(symlink("other", "file.new"), 0);
    assert_int_equal(hf_durable_file_write_at(directory, "file", &file), 0);
    assert_int_equal(lstat("file", &found), 0);
    assert_int_equal(found.st_mode, S_IFREG | 0600);
    expect_and_remove("file", "new");
    expect_and_remove("other", "old");
}

static void a_failure_keeps_the_old_file(void **unused)
{
    (void)unused;
    const struct hf_durable_file full = {.fill = disk_full}, exclusive = {.keep_existing = true};
    assert_int_equal(hf_durable_file_write("file", "old", 3, 0644), 0);
    assert_int_equal(hf_durable_file_write_at(directory, "file", &full), -ENOSPC);
    assert_int_equal(hf_durable_file_write_at(directory, "file", &exclusive), -EEXIST);
    assert_int_equal(access("file.new", F_OK), -1);
    expect_and_remove("file", "old");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(symbolic_links_are_replaced),
        cmocka_unit_test(a_failure_keeps_the_old_file),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
