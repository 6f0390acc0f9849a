/* Pages that forked children do not inherit. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <errno.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/pages.h"

#define SIZE 300000u

static void are_zero_and_ones_own(void **unused)
{
    (void)unused;
    static const unsigned char zero[SIZE];
    unsigned char *pages = hf_pages_new(SIZE);
    assert_non_null(pages);
    assert_memory_equal(pages, zero, SIZE);
    memset(pages, 1, SIZE);
    hf_pages_free(pages, SIZE);
    hf_pages_free(NULL, SIZE);
}

static size_t count_there(unsigned char *pages)
{
    size_t page = (size_t)sysconf(_SC_PAGESIZE), count = 0;
    unsigned char there[SIZE / 4096 + 1];
    assert_int_equal(mincore(pages, SIZE, there), 0);
    for (size_t i = 0; i < (SIZE + page - 1) / page; i++)
        count += there[i] & 1;
    return count;
}

static void take_memory_only_for_what_they_hold(void **unused)
{
    (void)unused;
    static unsigned char same[SIZE];
    size_t page = (size_t)sysconf(_SC_PAGESIZE);
    for (int locked = 0; locked < 2; locked++) {
        unsigned char *pages = hf_pages_new(SIZE);
        assert_non_null(pages);
        if (locked)
            (void)mlock2(pages, SIZE, MLOCK_ONFAULT);
        assert_int_equal(count_there(pages), 0);
        same[0] = same[3 * page - 1] = same[SIZE - 1] = 7;
        memcpy(pages, same, SIZE);
        hf_pages_trim(pages, SIZE);
        assert_int_equal(count_there(pages), 3);
        assert_memory_equal(pages, same, SIZE);
        hf_pages_free(pages, SIZE);
    }
}

static void trimming_the_process_keeps_its_data(void **unused)
{
    (void)unused;
    static const unsigned char expected[100000] = {[0] = 1, [50000] = 2, [99999] = 3};
    unsigned char stack[sizeof(expected)];
    unsigned char *heap = malloc(sizeof(expected));
    assert_non_null(heap);
    memcpy(stack, expected, sizeof(expected));
    memcpy(heap, expected, sizeof(expected));
    assert_memory_equal(stack, heap, sizeof(expected));
    hf_pages_trim_process();
    assert_memory_equal(stack, expected, sizeof(expected));
    assert_memory_equal(heap, expected, sizeof(expected));
    free(heap);
}

static void are_not_there_in_a_child(void **unused)
{
    (void)unused;
    int ends[2], status = 0;
    char *pages = hf_pages_new(SIZE);
    assert_non_null(pages);
    assert_int_equal(pipe(ends), 0);
    memset(pages, 1, SIZE);
    pid_t child = fork();
    if (child == 0)
        _exit(write(ends[1], pages, 1) == -1 && errno == EFAULT ? 0 : 1);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    assert_int_equal(write(ends[1], pages, 1), 1);
    (void)close(ends[0]);
    (void)close(ends[1]);
    hf_pages_free(pages, SIZE);
}

static void of_the_heap_are_zero_each_time(void **unused)
{
    (void)unused;
    for (unsigned round = 0; round < 3; round++) {
        volatile char *bytes = hf_pages_calloc(SIZE + 1);
        assert_non_null(bytes);
        assert_false(bytes[0] || bytes[SIZE / 2] || bytes[SIZE]);
        bytes[0] = bytes[SIZE / 2] = bytes[SIZE] = 1;
        free((void *)bytes);
    }
    assert_null(hf_pages_calloc(SIZE_MAX / 2));
}

static void too_many_are_refused(void **unused)
{
    (void)unused;
    assert_null(hf_pages_new(SIZE_MAX / 2));
}

/* A driver's helper runs in a constructor. Zeroed variables must not get their initial values back.
 */
static volatile uint8_t variables[3 << 16] = {[0] = 1, [3 << 15] = 1};

__attribute__((constructor)) static void trim_before_main(void)
{
    variables[3 << 15] = 0;
    hf_pages_trim_process();
}

static void trimming_before_main_keeps_variables(void **state)
{
    (void)state;
    assert_int_equal(variables[3 << 15], 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(are_zero_and_ones_own),
        cmocka_unit_test(take_memory_only_for_what_they_hold),
        cmocka_unit_test(trimming_the_process_keeps_its_data),
        cmocka_unit_test(trimming_before_main_keeps_variables),
        cmocka_unit_test(are_not_there_in_a_child),
        cmocka_unit_test(of_the_heap_are_zero_each_time),
        cmocka_unit_test(too_many_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
