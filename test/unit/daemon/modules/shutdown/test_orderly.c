/* Which end of the daemon systemd means, and what a stop leaves to be undone. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "daemon/modules/shutdown/systemd_jobs.h"
#include "daemon/modules/shutdown/undo.h"

/* As systemd 252 printed them. */
static void test_jobs(void **state)
{
    static const struct {
        const char *jobs;
        enum hf_shutdown_kind end;
        const char *what; /* NULL = it does not matter */
    } cases[] = {
        {"", HF_SHUTDOWN_SIGNAL, NULL},
        {"13 holdfastd.service restart running\n", HF_SHUTDOWN_RESTART, NULL},
        {"33 holdfastd.service stop running\n", HF_SHUTDOWN_STOP, HF_SHUTDOWN_DAEMON_ONLY},
        {"33 holdfastd.service stop running", HF_SHUTDOWN_STOP, HF_SHUTDOWN_DAEMON_ONLY},
        {"34 holdfastd.service start waiting\n", HF_SHUTDOWN_SIGNAL, NULL}, /* started again */
        {"51 holdfastd.service     stop  running\n48 shutdown.target       start waiting\n"
         "46 reboot.target         start waiting\n50 foo.service           stop  waiting\n",
         HF_SHUTDOWN_STOP, "the reboot of"},
        {"46 poweroff.target start waiting\n51 holdfastd.service stop running\n", HF_SHUTDOWN_STOP,
         "the power-off of"},
        {"46 reboot.target start waiting\n", HF_SHUTDOWN_SIGNAL, NULL},
        {"33 foo.service stop running\n13 holdfastd.service restart running\n", HF_SHUTDOWN_RESTART,
         NULL},
        {"33 my-holdfastd.service stop running\n", HF_SHUTDOWN_SIGNAL, NULL},
        {"No jobs running.\n", HF_SHUTDOWN_SIGNAL, NULL},
        {"\n\nstop holdfastd.service\n", HF_SHUTDOWN_SIGNAL, NULL},
    };
    (void)state;
    for (size_t c = 0; c < sizeof(cases) / sizeof(cases[0]); c++) {
        const char *what = NULL;
        assert_int_equal(hf_shutdown_kind(cases[c].jobs, &what), cases[c].end);
        if (cases[c].what)
            assert_string_equal(what, cases[c].what);
    }
}

static char folder[] = "/tmp/holdfast-orderly-XXXXXX", path[64];

static int set_up(void **state)
{
    *state = calloc(1, sizeof(struct hf_shutdown_undo));
    bool made = *state && mkdtemp(folder);
    (void)snprintf(path, sizeof(path), "%s/stopped", folder);
    return made ? 0 : -1;
}

static int tear_down(void **state)
{
    free(*state);
    return rmdir(folder);
}

static void save(const struct hf_shutdown_undo *undo)
{
    char *text = hf_shutdown_undo_text(undo);
    FILE *file = fopen(path, "w");
    assert_true(text && file && fputs(text, file) >= 0 && fclose(file) == 0);
    free(text);
}

static void test_note(void **state)
{
    struct hf_shutdown_undo *undo = *state;
    assert_int_equal(hf_shutdown_undo_read(path, undo), -ENOENT);
    undo->drained = true;
    undo->after = 77;
    (void)snprintf(undo->what, sizeof(undo->what), "the reboot of");
    hf_shutdown_undo_add(undo, "msgbox");
    hf_shutdown_undo_add(undo, "main");
    hf_shutdown_undo_add(undo, "msgbox");
    save(undo);
    assert_int_equal(hf_shutdown_undo_read(path, undo), 0);
    assert_true(undo->drained && undo->after == 77 && undo->stopped_count == 2);
    assert_string_equal(undo->what, "the reboot of");
    hf_shutdown_undo_drop(undo, "msgbox");
    assert_true(!hf_shutdown_undo_has(undo, "msgbox") && hf_shutdown_undo_has(undo, "main"));
    hf_shutdown_undo_drop(undo, "main");
    save(undo);
    assert_int_equal(hf_shutdown_undo_read(path, undo), 0);
    undo->drained = false;
    assert_null(hf_shutdown_undo_text(undo));
}

static void test_damaged_note(void **state)
{
    static const char *const texts[] = {"", "[1]", "{\"drained\": tr"};
    for (size_t t = 0; t < sizeof(texts) / sizeof(texts[0]); t++) {
        FILE *file = fopen(path, "w");
        assert_non_null(file);
        (void)fputs(texts[t], file);
        (void)fclose(file);
        assert_int_equal(hf_shutdown_undo_read(path, *state), -EINVAL);
    }
    assert_int_equal(unlink(path), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_jobs),
        cmocka_unit_test(test_note),
        cmocka_unit_test(test_damaged_note),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
