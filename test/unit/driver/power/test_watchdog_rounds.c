/*
 * Watchdogs that do only some times. The driver's ioctl is the test's: no device is armed.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <errno.h>
#include <linux/watchdog.h>
#include <sys/ioctl.h>

#include "driver/power/watchdog.h"

static int (*rounds)(int seconds); /* 0 = it refuses */
static int has_s;

int ioctl(int fd, unsigned long request, ...)
{
    va_list args;
    va_start(args, request);
    int *seconds = va_arg(args, int *);
    va_end(args);
    (void)fd;
    if (request == WDIOC_SETTIMEOUT && (!rounds || !rounds(*seconds))) {
        errno = rounds ? EINVAL : EOPNOTSUPP;
        return -1;
    }
    if (request == WDIOC_SETTIMEOUT)
        has_s = rounds(*seconds);
    if (request == WDIOC_SETTIMEOUT || request == WDIOC_GETTIMEOUT)
        *seconds = has_s;
    return 0;
}

static int exact(int s)
{
    return s;
}

static int up_to_even(int s)
{
    return s + s % 2;
}

static int down_to_fours(int s)
{
    return s < 4 ? 1 : s - s % 4;
}

static int minutes(int s)
{
    return (s + 59) / 60 * 60;
}

static int from_30(int s)
{
    return s >= 30 ? s : 0;
}

static int up_to_10(int s)
{
    return s <= 10 ? s : 0;
}

static void assumption_15_watchdog_that_rounds(void **unused)
{
    static const struct {
        int (*rounds)(int);
        unsigned of_15, of_90, least;
    } kinds[] = {
        {exact, 15, 90, 0},    {up_to_even, 14, 90, 4}, {down_to_fours, 12, 88, 4},
        {minutes, 60, 60, 60}, {from_30, 30, 90, 30},   {up_to_10, 10, 10, 0},
        {NULL, 32, 32, 32}, /* its time is wired */
    };
    (void)unused;
    for (size_t k = 0; k < sizeof(kinds) / sizeof(kinds[0]); k++) {
        struct hf_watchdog dog;
        rounds = kinds[k].rounds;
        has_s = 32;
        assert_int_equal(hf_watchdog_open(&dog, "/dev/null", 15), 0);
        assert_int_equal(dog.timeout_s, kinds[k].of_15);
        assert_int_equal(has_s, kinds[k].of_15);
        assert_int_equal(dog.least_s, kinds[k].least);
        assert_int_equal(hf_watchdog_set(&dog, 90), 0);
        assert_int_equal(has_s, kinds[k].of_90);
        for (unsigned s = HF_WATCHDOG_QUICK_S; s < 130; s++) { /* what the others wait for */
            assert_int_equal(hf_watchdog_set(&dog, s), 0);
            assert_int_equal(dog.timeout_s, has_s);
            assert_in_range(has_s, HF_WATCHDOG_QUICK_S, s > dog.least_s ? s : dog.least_s);
        }
        assert_int_equal(hf_watchdog_disarm(&dog), 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(assumption_15_watchdog_that_rounds)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
