/* test_watchdog_note.c - why a watchdog is about to fire is written down, and taken back. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/file.h"
#include "daemon/modules/watchdog/note.h"

/* "" = there is no such file. */
static void wait_for(int changes, const char *wanted)
{
    char text[4096];
    while (strcmp(hf_file_text("./unfed", text, sizeof(text)) > 0 ? text : "", wanted) != 0)
        assert_true(read(changes, text, sizeof(text)) > 0);
}

static void hangs_goes_on_and_is_killed(void **unused)
{
    char folder[] = "/tmp/hf-note-XXXXXX";
    int changes = inotify_init();
    (void)unused;
    assert_true(mkdtemp(folder) && chdir(folder) == 0);
    assert_true(inotify_add_watch(changes, ".", IN_MOVED_TO | IN_DELETE) >= 0);
    int fd = hf_watchdog_note_start("./unfed", "boot");
    hf_watchdog_note_fed(fd, 1);
    wait_for(changes, "boot\nholdfastd stalled\n");
    hf_watchdog_note_fed(fd, 3600000);
    wait_for(changes, "");
    close(fd);
    assert_true(wait(NULL) > 0);
    wait_for(changes, "boot\nholdfastd did not restart\n");
    fd = hf_watchdog_note_start("./unfed", "boot"); /* it does, and ends in order */
    hf_watchdog_note_fed(fd, 0);
    close(fd);
    assert_true(wait(NULL) > 0);
    assert_int_equal(rmdir(folder), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(hangs_goes_on_and_is_killed)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
