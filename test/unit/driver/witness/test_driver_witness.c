/*
 * The witness disk: who gets its vote, over every interleaving of two nodes that each want it; and
 * the block before its state, over damaged bytes.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "driver/witness/places.h"

/* ---- two nodes, one disk ---- */

struct node {
    uint32_t ring;
    uint64_t members;
    uint32_t waits; /* looks that it lets the other one go first */
    bool looked, ended, votes;
    struct hf_witness_move move;
};

struct world {
    uint64_t registered;
    uint32_t seq[2];
    struct node node[2];
};

static unsigned ends;

static void look(struct world *w, unsigned n)
{
    struct node *node = &w->node[n];
    struct hf_witness_view view = {.self = (uint8_t)n,
                                   .members = node->members,
                                   .ring = node->ring,
                                   .able = true,
                                   .registered = w->registered,
                                   .seq = {w->seq[0], w->seq[1]},
                                   .delay_ms = node->waits ? 1 : 0};
    node->move = hf_witness_next(&view);
    node->waits -= node->waits ? 1 : 0;
    node->looked = node->move.step != HF_WITNESS_WAIT;
    node->votes = node->move.step == HF_WITNESS_VOTE;
    node->ended = node->votes || node->move.step == HF_WITNESS_LOST;
}

/* One command, as the array does it. */
static void command(struct world *w, unsigned n)
{
    const struct hf_witness_move *move = &w->node[n].move;
    bool ours = w->registered >> n & 1;
    w->node[n].looked = false;
    if (move->step == HF_WITNESS_REGISTER) {
        w->registered |= 1u << n;
        w->seq[n] = move->seq;
    } else if (move->step == HF_WITNESS_RENEW && ours) {
        w->seq[n] = move->seq;
    } else if (move->step == HF_WITNESS_PREEMPT && ours && w->seq[move->node] == move->seq) {
        w->registered &= ~(UINT64_C(1) << move->node);
    }
}

/* Every order in which the two can take their steps. */
static void explore(const struct world *w, unsigned depth)
{
    assert_true(depth < 40);
    assert_false(w->node[0].votes && w->node[1].votes);
    assert_true(w->registered != 0);
    if (w->node[0].ended && w->node[1].ended) {
        assert_true(w->node[0].votes || w->node[1].votes);
        ends++;
        return;
    }
    for (unsigned n = 0; n < 2; n++) {
        struct world next = *w;
        if (next.node[n].ended)
            continue;
        if (next.node[n].looked)
            command(&next, n);
        else
            look(&next, n);
        explore(&next, depth + 1);
    }
}

/* Both were in ring 4 and are parted now. */
static void test_one_side_wins(void **state)
{
    (void)state;
    for (uint32_t ring = 8; ring <= 12; ring += 4) {
        for (uint32_t waits = 0; waits < 4; waits++) {
            const struct world w = {
                .registered = 3,
                .seq = {4, 4},
                .node = {{.ring = 8, .members = 1}, {.ring = ring, .members = 2, .waits = waits}}};
            explore(&w, 0);
        }
    }
    assert_true(ends > 100);
}

/*
 * db1 has gone on to ring 12 alone and votes; db2, which had no key, still believes in ring 8 with
 * db1, registers, and then finds itself alone too.
 */
static void test_latecomer(void **state)
{
    (void)state;
    struct world w = {.registered = 1, .seq = {12, 0}, .node = {[1] = {.ring = 8, .members = 3}}};
    for (unsigned i = 0; i < 10 && !w.node[1].ended; i++) {
        look(&w, 1);
        command(&w, 1);
    }
    assert_true(w.node[1].votes); /* in a ring that is no more: corosync ignores it */
    w.node[1] = (struct node){.ring = 12, .members = 2};
    look(&w, 1);
    assert_int_equal(w.node[1].move.step, HF_WITNESS_LOST);
    assert_int_equal(w.node[1].move.node, 0);
}

/* Without a key, and the one who has it silent: only when it cannot be voting any more. */
static void test_abandoned(void **state)
{
    (void)state;
    struct hf_witness_view view = {
        .self = 1, .members = 2, .ring = 4, .able = true, .registered = 1, .seq = {20}};
    assert_int_equal(hf_witness_next(&view).step, HF_WITNESS_LOST);
    view.silent_ms[0] = HF_WITNESS_ABANDONED_MS - 1;
    assert_int_equal(hf_witness_next(&view).step, HF_WITNESS_LOST);
    view.silent_ms[0] = HF_WITNESS_ABANDONED_MS;
    assert_int_equal(hf_witness_next(&view).step, HF_WITNESS_REGISTER);
    view.registered = 3;
    assert_int_equal(hf_witness_next(&view).step, HF_WITNESS_RENEW);
    view.seq[1] = 4;
    struct hf_witness_move move = hf_witness_next(&view);
    assert_int_equal(move.step, HF_WITNESS_PREEMPT);
    assert_int_equal(move.seq, 20);
    assert_true(HF_WITNESS_ABANDONED_MS > HF_WITNESS_HELD_MS + HF_WITNESS_TIMEOUT_MS);
}

/* Courtesy is for the living. */
static void test_waits(void **state)
{
    (void)state;
    struct hf_witness_view view = {
        .self = 1, .members = 2, .ring = 8, .able = true, .registered = 3, .seq = {4, 4}};
    view.delay_ms = 500;
    assert_int_equal(hf_witness_next(&view).step, HF_WITNESS_WAIT);
    view.silent_ms[0] = HF_WITNESS_DEAD_MS;
    assert_int_equal(hf_witness_next(&view).step, HF_WITNESS_RENEW);
    view.silent_ms[0] = 0;
    view.waited_ms = 500;
    assert_int_equal(hf_witness_next(&view).step, HF_WITNESS_RENEW);
    view.able = false;
    assert_int_equal(hf_witness_next(&view).step, HF_WITNESS_LOST);
}

/* ---- the block before the state ---- */

static void test_slot(void **state)
{
    (void)state;
    const struct hf_witness_slot slot = {
        .use = 7, .epoch = 3, .index = 4, .length = 5000, .sum = 0x1234567890abcdefull};
    struct hf_witness_slot back;
    uint8_t bytes[HF_WITNESS_SLOT_BYTES];
    hf_witness_slot_encode(&slot, bytes);
    assert_true(hf_witness_slot_decode(bytes, 5000, &back));
    assert_memory_equal(&back, &slot, sizeof(slot));
    assert_false(hf_witness_slot_decode(bytes, 4999, &back));
    for (unsigned bit = 0; bit < 8 * sizeof(bytes); bit++) {
        bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
        assert_false(hf_witness_slot_decode(bytes, 1u << 20, &back));
        bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
    memset(bytes, 0, sizeof(bytes));
    assert_false(hf_witness_slot_decode(bytes, 1u << 20, &back));
}

/* ---- the places: a file stands for the disk ---- */

struct paper {
    struct hf_witness_disk disk;
    uint8_t *room;
};

static void open_paper(struct paper *paper, uint8_t self)
{
    char path[] = "/tmp/hf-witness-XXXXXX";
    static int first = -1;
    if (self == 0)
        first = mkstemp(path);
    assert_true(first >= 0);
    if (self == 0)
        assert_int_equal(unlink(path) | ftruncate(first, 4 << 20), 0);
    paper->disk = (struct hf_witness_disk){.fd = self ? dup(first) : first,
                                           .self = self,
                                           .size = 4 << 20,
                                           .room = aligned_alloc(4096, 64 * 4096)};
    paper->room = aligned_alloc(4096, HF_WITNESS_STATE_MAX);
    assert_non_null(paper->disk.room);
    assert_non_null(paper->room);
}

static void close_paper(struct paper *paper)
{
    hf_witness_disk_close(&paper->disk);
    free(paper->room);
}

static int put(struct paper *paper, uint64_t use, uint64_t epoch, uint64_t index, uint8_t fill)
{
    const struct hf_witness_slot slot = {
        .use = use, .epoch = epoch, .index = index, .length = 5000 + fill};
    memset(paper->room, fill, slot.length);
    return hf_witness_places_write(&paper->disk, paper->room, &slot);
}

/* What is read must be whole, and be what was written with it. */
static uint64_t get_index(struct paper *paper, uint64_t use, uint64_t *ret_term)
{
    const struct hf_witness_slot own = {.use = use, .epoch = UINT64_MAX};
    struct hf_witness_slot slot;
    assert_int_equal(hf_witness_places_read(&paper->disk, &own, 10, paper->room, &slot, ret_term),
                     0);
    for (uint64_t i = 0; i < slot.length; i++)
        assert_int_equal(paper->room[i], slot.length - 5000);
    return slot.index;
}

static void damage(struct paper *paper, uint64_t from, uint64_t to)
{
    uint8_t block[4096];
    memset(block, 0x5a, sizeof(block));
    for (; from < to; from += sizeof(block))
        assert_int_equal(pwrite(paper->disk.fd, block, sizeof(block), (off_t)from), sizeof(block));
}

static void test_places(void **state)
{
    struct paper db1, db2;
    uint64_t term, place = (3u << 20) / 16;
    (void)state;
    open_paper(&db1, 0);
    open_paper(&db2, 1);
    assert_int_equal(get_index(&db1, 7, &term), 0);
    assert_int_equal(term, 11);
    assert_int_equal(put(&db1, 7, 1, 100, 1), 0);
    assert_int_equal(put(&db1, 7, 1, 101, 2), 0);
    assert_int_equal(get_index(&db2, 7, &term), 101);
    assert_int_equal(term, 12);
    assert_int_equal(put(&db2, 7, 2, 50, 3), 0); /* a later epoch counts more than the index */
    assert_int_equal(get_index(&db1, 7, &term), 50);
    assert_int_equal(term, 13);
    assert_int_equal(get_index(&db1, 8, &term), 0); /* another use of the disk */
    /* db2's next write is cut off: in its content, then in the block that names it. */
    damage(&db1, (1u << 20) + 2 * place, (1u << 20) + 2 * place + 4096);
    assert_int_equal(get_index(&db1, 7, &term), 101);
    assert_int_equal(put(&db2, 7, 3, 60, 4), 0);
    assert_int_equal(put(&db2, 7, 3, 61, 5), 0);
    assert_int_equal(get_index(&db1, 7, &term), 61);
    damage(&db1, (512u << 10) + 4096 * 5, (512u << 10) + 4096 * 6);
    uint64_t left = get_index(&db1, 7, &term);
    assert_true(left == 60 || left == 61);
    assert_int_equal(put(&db1, 7, 4, 70, 6), 0);
    assert_int_equal(get_index(&db2, 7, &term), 70);
    close_paper(&db1);
    close_paper(&db2);
}

/* It goes to the older place, whatever a use before it left there; too much is refused. */
static void test_places_turn(void **state)
{
    struct paper db1;
    uint64_t term;
    (void)state;
    open_paper(&db1, 0);
    assert_int_equal(put(&db1, 1, 900, 1, 1), 0);
    assert_int_equal(put(&db1, 1, 900, 2, 2), 0);
    for (uint64_t i = 1; i < 6; i++) {
        assert_int_equal(put(&db1, 2, 5, i, 3), 0);
        assert_int_equal(get_index(&db1, 2, &term), i);
    }
    const struct hf_witness_slot large = {.use = 2, .epoch = 6, .index = 1, .length = 300000};
    assert_int_equal(hf_witness_places_write(&db1.disk, db1.room, &large), -EFBIG);
    assert_int_equal(get_index(&db1, 2, &term), 5);
    close_paper(&db1);
}

/* A newer state of another use: who reads was away. Who writes has quorum, and wipes it. */
static void test_places_other_use(void **state)
{
    struct paper db1, db2;
    struct hf_witness_slot slot, own = {.use = 2, .epoch = 5, .index = 7};
    uint64_t term;
    (void)state;
    open_paper(&db1, 0);
    open_paper(&db2, 1);
    assert_int_equal(put(&db1, 1, 5, 6, 1), 0);
    assert_int_equal(hf_witness_places_read(&db2.disk, &own, 10, db2.room, &slot, &term), 0);
    assert_int_equal(slot.length, 0);
    assert_int_equal(put(&db1, 1, 5, 8, 1), 0);
    assert_int_equal(hf_witness_places_read(&db2.disk, &own, 10, db2.room, &slot, &term), -ESTALE);
    assert_int_equal(put(&db2, 2, 5, 7, 1), 0);
    assert_int_equal(hf_witness_places_read(&db1.disk, &own, 10, db1.room, &slot, &term), 0);
    assert_int_equal(slot.index, 7);
    close_paper(&db1);
    close_paper(&db2);
}

/* A state may be written before any key is: then the disk must not look like somebody else's. */
static void test_places_are_claimed(void **state)
{
    struct paper db1;
    char first[8];
    (void)state;
    open_paper(&db1, 0);
    assert_int_equal(put(&db1, 1, 1, 1, 1), 0);
    assert_int_equal(pread(db1.disk.fd, first, sizeof(first), 0), sizeof(first));
    assert_memory_equal(first, "Holdfast", sizeof(first));
    close_paper(&db1);
}

static void test_sum(void **state)
{
    (void)state;
    uint8_t bytes[1003];
    for (unsigned i = 0; i < sizeof(bytes); i++)
        bytes[i] = (uint8_t)(i * 37);
    uint64_t sum = hf_witness_sum(bytes, sizeof(bytes));
    assert_int_not_equal(sum, hf_witness_sum(bytes, sizeof(bytes) - 1));
    for (unsigned i = 0; i < sizeof(bytes); i++) {
        bytes[i] ^= 0x10;
        assert_int_not_equal(sum, hf_witness_sum(bytes, sizeof(bytes)));
        bytes[i] ^= 0x10;
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_one_side_wins),
        cmocka_unit_test(test_latecomer),
        cmocka_unit_test(test_abandoned),
        cmocka_unit_test(test_waits),
        cmocka_unit_test(test_slot),
        cmocka_unit_test(test_sum),
        cmocka_unit_test(test_places),
        cmocka_unit_test(test_places_turn),
        cmocka_unit_test(test_places_are_claimed),
        cmocka_unit_test(test_places_other_use),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
