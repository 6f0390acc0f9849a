/* A forced quorum: what it makes of the state; its note, and who believes
 * it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/durable_file.h"
#include "base/mark.h"
#include "core/inside.h"
#include "daemon/forced/notice.h"

/* Five nodes and a witness, as db2 has it. Only db1 may run the second instance. */
static struct hf_core *five(void)
{
    struct hf_core *core = calloc(1, hf_core_size());
    hf_core_init(core, &(struct hf_core_config){.node = 1}, 1000, 1000000);
    struct hf_state *state = &core->state;
    memcpy(state->spec.cluster.name, "demo", 5);
    memcpy(state->spec.cluster.witness_host, "qnetd", 6);
    for (uint8_t n = 0; n < 5; n++) {
        (void)snprintf(state->spec.nodes[n].name, HF_NAME_MAX, "db%u", n + 1u);
        state->nodes[n].joined_epoch = 1;
        hf_state_node_used(state, n);
    }
    for (uint16_t i = 0; i < 2; i++) {
        hf_instance_spec_init(&state->spec.instances[i]);
        (void)snprintf(state->spec.instances[i].name, HF_NAME_MAX, "pg%u", i);
        state->spec.instances[i].possible = i ? 1 : 3;
        state->instances[i].wanted = true;
        state->instances[i].owner = 0;
        state->instances[i].heir = 2;
        hf_state_used(state, i);
    }
    state->config_version = 7;
    state->hash = hf_state_hash(state);
    return core;
}

static void what_needs_a_lost_node_blocks_nothing(void **unused)
{
    (void)unused;
    static uint8_t bytes[HF_MESSAGE_MAX];
    struct hf_core *core = five(), *next = five();
    const struct hf_state *state = &next->state;
    uint16_t tag = hf_state_tag(&core->state), mark = hf_force_mark(&core->state, 0xa);
    hf_core_force(core, 0xa, mark, "anna", 2000000);
    hf_core_force(core, 0xa, mark, "bert", 3000000); /* given again */
    uint32_t cursor = 0;
    for (size_t length; (length = hf_core_snapshot(core, &cursor, bytes, sizeof(bytes)));)
        assert_true(hf_core_restore_snapshot(next, bytes, length));
    assert_int_equal(state->index, 1);
    assert_int_equal(state->format, HF_FORMAT_SECOND);
    assert_int_equal(hf_state_voters(state), 0xa);
    assert_false(hf_state_has_witness(state));
    assert_int_not_equal(hf_state_tag(state), tag);
    assert_true(state->instances[0].wanted);
    assert_int_equal(state->spec.instances[0].possible, 2);
    assert_int_equal(state->instances[0].generation, 2000000);
    assert_int_equal(state->instances[0].heir, HF_NODE_NONE);
    assert_false(state->instances[1].wanted);
    assert_int_equal(state->instances[1].reason.code, HF_REASON_OWNERS_LOST);
    assert_string_equal(state->versions.list[state->versions.count - 1].who, "anna");
    struct hf_spec *before = calloc(1, sizeof(*before));
    assert_true(hf_versions_spec(state, 7, before));
    assert_string_equal(before->cluster.witness_host, "qnetd");
    assert_int_equal(before->instances[1].possible, 1);
    assert_int_equal(hf_mark_count(hf_force_mark(state, 2)), 2);
    free(before);
    free(core);
    free(next);
}

static void survivors_that_cannot_follow_are_named(void **unused)
{
    (void)unused;
    struct hf_core *core = five();
    struct hf_force_view view = {.ring = 0xa, .heard = 0xa, .older = 8};
    uint8_t node;
    assert_int_equal(hf_force_hindered(&core->state, &view, 0xa, false, &node), HF_FORCE_TOO_OLD);
    assert_int_equal(node, 3);
    view = (struct hf_force_view){.ring = 0xa, .heard = 0xa, .holds = true};
    assert_int_equal(hf_force_hindered(&core->state, &view, 0xa, false, &node), HF_FORCE_HOLDS);
    assert_int_equal(hf_force_hindered(&core->state, &view, 2, false, &node), HF_FORCE_ANSWERS);
    core->state.nodes[3].joined_epoch = 0;
    assert_int_equal(hf_force_hindered(&core->state, &view, 0xa, false, &node), HF_FORCE_NO_VOTE);
    free(core);
}

struct node {
    char dir[32], key[48];
};

static struct node node_with(const char *key)
{
    struct node node = {.dir = "/tmp/hf-force-XXXXXX"};
    assert_non_null(mkdtemp(node.dir));
    (void)snprintf(node.key, sizeof(node.key), "%s/authkey", node.dir);
    assert_int_equal(hf_durable_file_write(node.key, key, strlen(key), 0400), 0);
    return node;
}

static void remove_node(const struct node *node)
{
    assert_int_equal(unlink(node->key) | rmdir(node->dir), 0);
}

static void survivors_come_to_one_key_once(void **unused)
{
    (void)unused;
    struct node one = node_with("old"), two = node_with("old");
    struct hf_forced_note first = {.mark = 1, .survivors = 3, .wall_ms = 5}, second = first;
    second.wall_ms++;
    assert_int_equal(hf_forced_prove(&first, one.key) | hf_forced_prove(&second, two.key), 0);
    assert_int_equal(hf_forced_change_key(&first, one.key) | hf_forced_change_key(&second, two.key),
                     0);
    assert_int_equal(hf_forced_change_key(&first, one.key), 0);
    assert_false(hf_forced_is_proved(&first, one.key));
    assert_int_equal(hf_forced_prove(&first, one.key), 0);
    assert_true(hf_forced_is_proved(&first, two.key));
    remove_node(&one);
    remove_node(&two);
}

static bool believes(const struct node *node, const uint8_t *bytes, size_t length)
{
    struct hf_forced_note own = {0}, heard;
    int ends[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_DGRAM, 0, ends), 0);
    assert_int_equal(send(ends[0], bytes, length, 0), length);
    bool taken = hf_notice_take(ends[1], &own, node->key, &heard);
    assert_int_equal(close(ends[0]) | close(ends[1]), 0);
    return taken;
}

static void only_a_whole_answer_under_the_own_key_counts(void **unused)
{
    (void)unused;
    struct node lost = node_with("old"), stranger = node_with("other");
    struct hf_forced_note note = {.stage = HF_FORCE_DONE, .mark = 3, .survivors = 4, .wall_ms = 5};
    uint8_t bytes[HF_FORCED_BYTES + 1] = {0};
    assert_int_equal(hf_forced_prove(&note, lost.key), 0);
    hf_forced_encode(&note, bytes);
    assert_true(believes(&lost, bytes, HF_FORCED_BYTES));
    assert_false(believes(&stranger, bytes, HF_FORCED_BYTES));
    assert_false(believes(&lost, bytes, HF_FORCED_BYTES - 1));
    assert_false(believes(&lost, bytes, HF_FORCED_BYTES + 1));
    for (unsigned bit = 0; bit < 8 * HF_FORCED_BYTES; bit++) {
        bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
        assert_false(believes(&lost, bytes, HF_FORCED_BYTES));
        bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
    remove_node(&lost);
    remove_node(&stranger);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_needs_a_lost_node_blocks_nothing),
        cmocka_unit_test(survivors_that_cannot_follow_are_named),
        cmocka_unit_test(survivors_come_to_one_key_once),
        cmocka_unit_test(only_a_whole_answer_under_the_own_key_counts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
