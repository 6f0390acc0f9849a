/* When a watcher may poll less often. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <fcntl.h>
#include <pwd.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/child.h"
#include "base/clock.h"
#include "driver/engines/server/replication/idle.h"
#include "driver/process/process.h"

#define DEADLINE_MS 60000U
#define POLL_MS 20U

static struct hf_idle idle;
static struct hf_ship_path log_path;
static int log_fd;

static int set_up(void **unused)
{
    (void)unused;
    static char user[64];
    (void)snprintf(user, sizeof(user), "%s", getpwuid(geteuid())->pw_name);
    idle = (struct hf_idle){.user = user, .directory = hf_ship_path("/tmp/holdfast-idle-XXXXXX")};
    assert_non_null(mkdtemp(idle.directory.text));
    log_path = hf_ship_path("%s/log", idle.directory.text);
    log_fd = open(log_path.text, O_WRONLY | O_CREAT, 0600);
    return log_fd < 0;
}

static int tear_down(void **unused)
{
    (void)unused;
    hf_idle_close(&idle);
    return close(log_fd) || unlink(log_path.text) || rmdir(idle.directory.text);
}

static bool poll_once(void)
{
    uint64_t soon_ms = hf_monotonic_ms() + POLL_MS;
    return hf_idle_sleep(&idle, soon_ms, soon_ms + 1);
}

static void wait_idle(void)
{
    for (uint64_t until_ms = hf_monotonic_ms() + DEADLINE_MS; !poll_once();)
        assert_true(hf_left_ms(until_ms));
}

static void a_server_that_writes_is_not_idle(void **unused)
{
    (void)unused;
    wait_idle();
    for (uint64_t until_ms = hf_monotonic_ms() + 3 * (uint64_t)HF_IDLE_MS; hf_left_ms(until_ms);) {
        assert_int_equal(write(log_fd, "x", 1), 1);
        assert_false(poll_once());
    }
    wait_idle();
    assert_false(hf_idle_sleep(&idle, hf_monotonic_ms(), 0));
}

static int keep_writing(void *user, int fd)
{
    (void)user;
    do
        hf_process_sleep(hf_monotonic_ms() + HF_IDLE_MS);
    while (write(fd, "x", 1) == 1);
    return 1;
}

static void a_write_ends_the_sleep(void **unused)
{
    (void)unused;
    const struct hf_child_spec spec = {.run = keep_writing, .fd = log_fd, .flags = HF_CHILD_TIED};
    struct hf_child writer;
    wait_idle();
    uint64_t late_ms = hf_monotonic_ms() + DEADLINE_MS;
    assert_int_equal(hf_child_spawn(&spec, &writer), 0);
    (void)hf_idle_sleep(&idle, 0, late_ms);
    (void)hf_child_stop(&writer);
    assert_true(hf_left_ms(late_ms));
}

static void a_directory_that_cannot_be_watched_is_never_idle(void **unused)
{
    (void)unused;
    struct hf_idle blind = {.user = idle.user, .directory = log_path};
    for (uint64_t until_ms = hf_monotonic_ms() + 3 * (uint64_t)HF_IDLE_MS; hf_left_ms(until_ms);)
        assert_false(hf_idle_sleep(&blind, hf_monotonic_ms() + POLL_MS, until_ms));
    hf_idle_close(&blind);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_server_that_writes_is_not_idle),
        cmocka_unit_test(a_write_ends_the_sleep),
        cmocka_unit_test(a_directory_that_cannot_be_watched_is_never_idle),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
