/* The framing, splitting and dispatch of module messages. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "fake_host.h"

#define PART_BYTES 16384U
#define TOTAL_MAX (4U << 20)
#define RECEIVE(node, bytes) hf_message_dispatch(host, node, bytes, sizeof(bytes) - 1)

static struct hf_host *host;
static json_t *received; /* [node, message] pairs */

static void on_message(struct hf_host *to, unsigned node, json_t *json)
{
    assert_ptr_equal(to, host);
    json_array_append_new(received, json_pack("[i, O]", node, json));
}

static void on_binary(struct hf_host *to, unsigned node, const void *data, size_t length)
{
    json_auto_t *bytes = json_stringn(data, length);
    on_message(to, node, bytes);
}

static const struct hf_module untagged = {0};
static const struct hf_module plain = {.tag = "HFSO", .message = on_message};
static const struct hf_module alerts = {.tag = "HFSL", .always_split = true, .message = on_message};
static const struct hf_module binary = {.tag = "HFSF", .binary = on_binary};

static int set_up(void **unused)
{
    (void)unused;
    fake_begin(NULL);
    host = FAKE_HOST(0, &untagged, &plain, &alerts, &binary);
    received = json_array();
    return 0;
}

static int tear_down(void **unused)
{
    (void)unused;
    fake_end();
    json_decref(received);
    return 0;
}

/* ["abc..."], with an encoding of exactly this length. */
static json_t *message_of(size_t bytes)
{
    static char text[TOTAL_MAX];
    for (size_t at = 0; at < bytes - 4; at++)
        text[at] = (char)('a' + at % 23);
    return json_pack("[s%]", text, bytes - 4);
}

static void expect_frame(size_t index, const char *start, size_t start_length, size_t length)
{
    const json_t *frame = json_array_get(fake.sent, index);
    assert_int_equal(json_string_length(frame), length);
    assert_memory_equal(json_string_value(frame), start, start_length);
}

static void expect_received(const char *expected)
{
    char *text = json_dumps(received, JSON_COMPACT);
    assert_string_equal(text, expected);
    free(text);
}

static void expect_delivery(size_t bytes, unsigned frames)
{
    json_auto_t *expected = json_pack("[[i, o]]", 1, message_of(bytes));
    assert_int_equal(fake_deliver(1), frames);
    assert_true(json_equal(received, expected));
    json_array_clear(received);
}

static void short_messages_have_the_released_framing(void **unused)
{
    (void)unused;
    assert_true(hf_message_send(host, &plain, json_pack("{s:i}", "a", 1)));
    assert_true(hf_message_send(host, &alerts, json_pack("{s:i}", "b", 2)));
    expect_frame(0, "HFSO\1{\"a\":1}", 12, 12);
    expect_frame(1, "HFSL\1\3{\"b\":2}", 13, 13);
    assert_int_equal(fake_deliver(2), 2);
    expect_received("[[2,{\"a\":1}],[2,{\"b\":2}]]");
}

static void alert_parts_have_the_released_framing(void **unused)
{
    (void)unused;
    assert_true(hf_message_send(host, &alerts, message_of(2 * PART_BYTES + 2)));
    expect_frame(0, "HFSL\1\1[\"abc", 11, 6 + PART_BYTES);
    expect_frame(1, "HFSL\1\0", 6, 6 + PART_BYTES);
    expect_frame(2, "HFSL\1\2\"]", 8, 8);
    expect_delivery(2 * PART_BYTES + 2, 3);
}

static void a_message_is_split_only_above_the_released_limit(void **unused)
{
    (void)unused;
    json_t *longest = message_of(59995);
    assert_true(hf_message_fits(longest));
    assert_true(hf_message_send(host, &plain, longest));
    expect_frame(0, "HFSO\1[", 6, 60000);
    expect_delivery(59995, 1);

    json_t *longer = message_of(59996);
    assert_false(hf_message_fits(longer));
    assert_true(hf_message_send(host, &plain, longer));
    expect_frame(0, "HFSO\2\1[", 7, 6 + PART_BYTES);
    expect_frame(1, "HFSO\2\0", 6, 6 + PART_BYTES);
    expect_frame(3, "HFSO\2\2", 6, 6 + 59996 - 3 * PART_BYTES);
    expect_delivery(59996, 4);
}

static void parts_of_different_senders_can_interleave(void **unused)
{
    (void)unused;
    assert_true(RECEIVE(1, "HFSO\2\1[10"));
    assert_true(RECEIVE(2, "HFSO\2\1[20"));
    assert_true(RECEIVE(1, "HFSO\2\0,11"));
    assert_true(RECEIVE(3, "HFSL\1\3[30]"));
    assert_true(RECEIVE(2, "HFSO\2\2,21]"));
    assert_true(RECEIVE(1, "HFSO\2\2,12]"));
    expect_received("[[3,[30]],[2,[20,21]],[1,[10,11,12]]]");
}

static void a_message_without_its_first_part_is_dropped(void **unused)
{
    (void)unused;
    assert_true(RECEIVE(1, "HFSO\2\0[1"));
    assert_true(RECEIVE(1, "HFSO\2\2]"));
    assert_true(RECEIVE(1, "HFSO\2\3[2]"));
    expect_received("[[1,[2]]]");
}

static void a_first_part_replaces_an_unfinished_message(void **unused)
{
    (void)unused;
    assert_true(RECEIVE(1, "HFSO\2\1[1,"));
    assert_true(RECEIVE(1, "HFSL\1\1[2"));
    assert_true(RECEIVE(1, "HFSL\1\2]"));
    expect_received("[[1,[2]]]");
}

static void unknown_tags_are_left_to_the_core(void **unused)
{
    (void)unused;
    assert_false(RECEIVE(1, "HFXX\1{}"));
    assert_false(hf_message_dispatch(host, 1, "HFSO", 3));
    assert_false(RECEIVE(1, ""));
    expect_received("[]");
}

static void unknown_versions_and_invalid_frames_are_dropped(void **unused)
{
    (void)unused;
    assert_true(RECEIVE(1, "HFSO\3{}"));
    assert_true(RECEIVE(1, "HFSO\3\3{}"));
    assert_true(RECEIVE(1, "HFSL\2\3{}"));
    assert_true(RECEIVE(1, "HFSO"));
    assert_true(RECEIVE(1, "HFSO\2"));
    assert_true(RECEIVE(1, "HFSO\2\3"));
    assert_true(RECEIVE(1, "HFSO\1{"));
    assert_true(RECEIVE(HF_NODES_MAX, "HFSO\1{}"));
    expect_received("[]");
}

static void binary_messages_are_not_framed(void **unused)
{
    (void)unused;
    assert_int_equal(hf_message_send_binary(host, "HFSFraw", 7), 0);
    assert_int_equal(fake_deliver(1), 1);
    expect_received("[[1,\"HFSFraw\"]]");
}

static void a_send_error_is_logged_once_unless_disconnected(void **unused)
{
    (void)unused;
    fake.send_error = -ENOTCONN;
    assert_false(hf_message_send(host, &plain, json_object()));
    assert_int_equal(fake.log_count, 0);
    fake.send_error = -ENOBUFS;
    assert_false(hf_message_send(host, &plain, message_of(100000)));
    assert_int_equal(fake.log_count, 1);
    assert_non_null(strstr(fake.log, "HFSO"));
    assert_non_null(strstr(fake.log, strerror(ENOBUFS)));
}

static void oversized_and_invalid_messages_are_not_sent(void **unused)
{
    (void)unused;
    assert_false(hf_message_send(host, &plain, message_of(TOTAL_MAX + 1)));
    assert_false(hf_message_send(host, &plain, NULL));
    assert_int_equal(fake.log_count, 2);
    assert_int_equal(json_array_size(fake.sent), 0);
    assert_true(hf_message_send(host, &plain, message_of(TOTAL_MAX)));
    expect_delivery(TOTAL_MAX, TOTAL_MAX / PART_BYTES);
}

static void an_oversized_message_is_not_received(void **unused)
{
    (void)unused;
    assert_true(hf_message_send(host, &plain, message_of(TOTAL_MAX)));
    json_array_insert_new(fake.sent, 1, json_stringn("HFSO\2\0x", 7));
    fake_deliver(1);
    assert_true(RECEIVE(1, "HFSO\2\3[2]"));
    expect_received("[[1,[2]]]");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(short_messages_have_the_released_framing),
        TEST(alert_parts_have_the_released_framing),
        TEST(a_message_is_split_only_above_the_released_limit),
        TEST(parts_of_different_senders_can_interleave),
        TEST(a_message_without_its_first_part_is_dropped),
        TEST(a_first_part_replaces_an_unfinished_message),
        TEST(unknown_tags_are_left_to_the_core),
        TEST(unknown_versions_and_invalid_frames_are_dropped),
        TEST(binary_messages_are_not_framed),
        TEST(a_send_error_is_logged_once_unless_disconnected),
        TEST(oversized_and_invalid_messages_are_not_sent),
        TEST(an_oversized_message_is_not_received),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
