/* The end of the WAL in a recycled segment, whose last page still has old records, and the list of
 * segments that a restore needs. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cmocka.h>

#include "driver/engines/postgresql/shipper.h"
#include "driver/engines/postgresql/wal.h"

#define SEGMENT UINT64_C(0x1000000)
#define START (0x2b * SEGMENT)
#define OLD (0x28 * SEGMENT) /* the segment's position before it was recycled */
#define RECORD 24U

static uint8_t page[8192];

static void put_record(size_t offset, uint64_t previous, uint8_t info)
{
    uint8_t *record = page + offset;
    uint32_t sum = UINT32_MAX;
    record[0] = RECORD;
    memcpy(record + 8, &previous, sizeof(previous));
    record[16] = info;
    for (unsigned n = 0; n < 20; n++) {
        sum ^= record[n];
        for (int bit = 0; bit < 8; bit++)
            sum = sum >> 1 ^ (sum & 1 ? 0x82f63b78U : 0);
    }
    sum = ~sum;
    memcpy(record + 20, &sum, sizeof(sum));
}

static int open_segment(void *context, uint64_t position)
{
    (void)context;
    (void)position;
    int fd = memfd_create("segment", MFD_CLOEXEC);
    assert_int_equal(write(fd, page, sizeof(page)), sizeof(page));
    return fd;
}

/* Two records are followed by a switch record with the given link. */
static uint64_t end_from(uint64_t offset, uint64_t link)
{
    const uint64_t address = START;
    struct hf_wal wal = {.timeline = 1,
                         .file_bytes = SEGMENT,
                         .page_bytes = sizeof(page),
                         .next = START + offset,
                         .open_segment = open_segment};
    memcpy(page + 8, &address, sizeof(address));
    put_record(40, START - SEGMENT + 4096, 0x20);
    put_record(64, START + 40, 0x20);
    put_record(88, link, 0x40);
    assert_int_equal(hf_wal_advance(&wal), 0);
    return hf_wal_end(&wal);
}

static void linked_records_are_read(void **state)
{
    (void)state;
    for (uint64_t offset = 40; offset <= 88; offset += RECORD)
        assert_int_equal(end_from(offset, START + 64), START + SEGMENT);
}

static void old_records_are_not_read(void **state)
{
    (void)state;
    for (uint64_t offset = 40; offset <= 88; offset += RECORD)
        assert_int_equal(end_from(offset, OLD + 64), START + 88);
}

static void a_list_beyond_the_limit_cannot_be_complete(void **state)
{
    (void)state;
    json_auto_t *cut = json_pack("{s:i, s:I, s:s}", "line", 1, "file_bytes", (json_int_t)SEGMENT,
                                 "file", "000000010000000000000009");
    json_auto_t *fitting = json_array(), *longer = json_array();
    hf_archive_chain_max = 4;
    hf_postgresql_needs(cut, "000000010000000000000006", fitting);
    assert_int_equal(json_array_size(fitting), 4);
    assert_string_equal(json_string_value(json_array_get(fitting, 3)), hf_json_text(cut, "file"));
    hf_postgresql_needs(cut, "000000010000000000000001", longer);
    assert_int_equal(json_array_size(longer), 5);
    assert_false(hf_postgresql_is_segment(json_string_value(json_array_get(longer, 4))));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(linked_records_are_read),
        cmocka_unit_test(old_records_are_not_read),
        cmocka_unit_test(a_list_beyond_the_limit_cannot_be_complete),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
