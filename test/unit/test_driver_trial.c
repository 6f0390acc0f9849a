/*
 * A trial of a disk's reservations, by several nodes on one simulated disk: what a sound disk and a
 * broken one show, and that the disk is as it was afterwards, whoever dies and whoever takes it in
 * the middle.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>
#include <linux/pr.h>

#include "driver/disk/reservation_device.h"
#include "driver/disk/trial.h"
#include "driver/driver.h"

#define TAG 7
#define NODES 4u
#define TICK_MS 25u
#define GENERATION 5u
#define LATER 9u
#define TICKS_MAX (HF_TRIAL_LONGEST_MS / TICK_MS)

enum bug {
    SOUND,
    NO_REGISTER,     /* does not know the command */
    FORGETS,         /* registrations do not outlive a power cut */
    NO_RESERVE,      /* does not know the command */
    GIVES_TO_TWO,    /* reserves for whoever asks */
    KEEPS_PREEMPTED, /* says that it preempted, and did not */
    LETS_WRITE,      /* of a node that was thrown out */
    NO_WRITE,        /* does not know the harmless write */
    NO_ABORT,        /* has PREEMPT alone */
};

/* One disk; each node reaches it by a path of its own. */
static struct {
    uint64_t keys[NODES];
    unsigned holder; /* node + 1; 0 = nobody */
    uint32_t changes;
    enum bug bug;
    unsigned used_by;    /* node + 1 */
    unsigned last_owner; /* node + 1: the disk was reserved for it; 0 = it never ran */
    unsigned fails_once; /* node + 1: when it takes its key back */
} array;

static struct hf_trial trials[NODES];
static unsigned numbers[NODES] = {0, 1, 2, 3};

static unsigned who(void *user)
{
    return *(unsigned *)user;
}

static int in_use(void *user)
{
    return array.used_by == who(user) + 1;
}

static int read_disk(void *user, struct hf_reservation_state *ret)
{
    (void)user;
    memset(ret, 0, sizeof(*ret));
    ret->changes = array.changes;
    for (unsigned n = 0; n < NODES; n++)
        if (array.keys[n])
            ret->keys[ret->key_count++] = array.keys[n];
    ret->holder = array.holder ? array.keys[array.holder - 1] : 0;
    ret->type = array.holder ? PR_WRITE_EXCLUSIVE_REG_ONLY : 0;
    return 0;
}

static int change(void *user, uint64_t from, uint64_t to)
{
    unsigned n = who(user);
    if (array.bug == NO_REGISTER)
        return -EOPNOTSUPP;
    if (array.keys[n] != from)
        return HF_PR_CONFLICT;
    if (!to && array.fails_once == n + 1) {
        array.fails_once = 0;
        return -EIO;
    }
    array.keys[n] = to;
    array.changes++;
    if (!to && array.holder == n + 1)
        array.holder = 0;
    return 0;
}

static int reserve(void *user, uint64_t key)
{
    unsigned n = who(user);
    if (array.bug == NO_RESERVE)
        return -EOPNOTSUPP;
    if (!array.keys[n] || array.keys[n] != key)
        return HF_PR_CONFLICT;
    if (array.holder && array.holder != n + 1)
        return array.bug == GIVES_TO_TWO ? 0 : HF_PR_CONFLICT;
    array.holder = n + 1;
    return 0;
}

static int release(void *user, uint64_t key)
{
    unsigned n = who(user);
    if (!array.keys[n] || array.keys[n] != key)
        return HF_PR_CONFLICT;
    if (array.holder == n + 1)
        array.holder = 0;
    return 0;
}

static int preempt(void *user, uint64_t ours, uint64_t theirs)
{
    unsigned n = who(user);
    bool found = false;
    if (!array.keys[n] || array.keys[n] != ours)
        return HF_PR_CONFLICT;
    if (array.bug == KEEPS_PREEMPTED)
        return 0;
    for (unsigned k = 0; k < NODES; k++) {
        if (k == n || array.keys[k] != theirs)
            continue;
        found = true;
        array.keys[k] = 0;
        array.holder = array.holder == k + 1 ? n + 1 : array.holder;
    }
    array.changes += found;
    return found ? 0 : HF_PR_CONFLICT;
}

static int preempt_and_abort(void *user, uint64_t ours, uint64_t theirs)
{
    return array.bug == NO_ABORT ? -EOPNOTSUPP : preempt(user, ours, theirs);
}

static int second_path; /* what it answers */

static int two_paths(void *user, uint64_t key, struct hf_pr_paths *ret)
{
    (void)user, (void)key;
    *ret = (struct hf_pr_paths){.paths = {.map = 1, .count = 2, .list[1].name = "sdb"},
                                .results[1] = second_path};
    return 0;
}

static int persists(void *user)
{
    (void)user;
    return array.bug != FORGETS;
}

static int write_nothing(void *user)
{
    if (array.bug == NO_WRITE)
        return -EOPNOTSUPP;
    return array.holder && !array.keys[who(user)] && array.bug != LETS_WRITE ? HF_PR_CONFLICT : 0;
}

static const char *name(unsigned node)
{
    static const char *const names[] = {"nobody", "db1", "db2", "db3", "db4"};
    return node <= NODES ? names[node] : "?";
}

static uint64_t owner_key(unsigned n)
{
    return hf_key_make(TAG, (uint16_t)(n + 1), GENERATION);
}

/* last_owner: node + 1, for whom the disk is reserved; 0 = the instance never ran. */
static void new_disk(enum bug bug, unsigned last_owner)
{
    memset(&array, 0, sizeof(array));
    array.bug = bug;
    array.last_owner = array.holder = last_owner;
    if (last_owner)
        array.keys[last_owner - 1] = owner_key(last_owner - 1);
}

static void new_trials(uint64_t nodes)
{
    memset(trials, 0, sizeof(trials));
    for (unsigned n = 0; n < NODES; n++)
        trials[n] = (struct hf_trial){
            .disk = {in_use, read_disk, change, reserve, release, preempt_and_abort, preempt, NULL,
                     persists, write_nothing, &numbers[n]},
            .name = name,
            .cluster_tag = TAG,
            .generation = array.last_owner ? GENERATION : 0,
            .self = (uint8_t)(n + 1),
            .round = 9,
            .nodes = nodes,
        };
}

/* What happens at a tick besides the trial; may end a node by clearing its bit. */
typedef void meanwhile_fn(unsigned tick, uint64_t *alive);

static uint32_t chance(uint32_t *seed)
{
    *seed = *seed * 1664525u + 1013904223u;
    return *seed >> 16;
}

/* All that live, each at its own pace, until none of them goes on. */
static void run(uint64_t nodes, uint32_t seed, meanwhile_fn *meanwhile)
{
    uint64_t alive = nodes, begun = 0;
    bool goes_on = true;
    for (unsigned tick = 0; goes_on; tick++) {
        assert_true(tick < TICKS_MAX);
        if (meanwhile)
            meanwhile(tick, &alive);
        goes_on = false;
        for (unsigned n = 0; n < NODES; n++) {
            assert_true(!array.last_owner || array.holder); /* it is never open to all */
            if (!(alive >> n & 1))
                continue;
            if (!(begun >> n & 1)) {
                goes_on = true;
                if (chance(&seed) % 4 == 0) {
                    hf_trial_begin(&trials[n], tick * TICK_MS);
                    begun |= 1ull << n;
                }
            } else if (chance(&seed) % 3 == 0) {
                goes_on |= hf_trial_go(&trials[n], tick * TICK_MS);
            } else {
                goes_on |= trials[n].phase != HF_TRIAL_OVER;
            }
        }
    }
}

/* One key, of the instance's generation, holds the disk if one did before. */
static void it_is_kept(void)
{
    unsigned keys = 0;
    for (unsigned n = 0; n < NODES; n++) {
        keys += array.keys[n] != 0;
        assert_true(array.keys[n] == 0 || array.keys[n] == owner_key(n));
    }
    assert_int_equal(keys, array.last_owner ? 1 : 0);
    assert_true(array.last_owner ? array.holder && array.keys[array.holder - 1]
                                 : array.holder == 0);
}

static void it_is_as_it_was(void)
{
    it_is_kept();
    assert_int_equal(array.holder, array.last_owner);
}

/* The worst that any node said of a step; OK only when somebody saw it work. */
static enum hf_trial_result worst(uint64_t nodes, enum hf_trial_step step)
{
    enum hf_trial_result found = HF_TRIAL_SKIPPED;
    for (unsigned n = 0; n < NODES; n++)
        if (nodes >> n & 1 && trials[n].said[step].result > found)
            found = trials[n].said[step].result;
    return found;
}

/* ---- What is seen ---- */

static void a_sound_disk_works(void **state)
{
    (void)state;
    for (uint64_t nodes = 3; nodes < 1u << NODES; nodes++) {
        if ((nodes & (nodes - 1)) == 0)
            continue;
        for (uint32_t seed = 1; seed <= 300; seed++) {
            unsigned last_owner = seed / 2 % (NODES + 1);
            if (last_owner && !(nodes >> (last_owner - 1) & 1))
                continue;
            new_disk(seed % 2 ? SOUND : NO_WRITE, last_owner);
            new_trials(nodes);
            run(nodes, seed, NULL);
            for (enum hf_trial_step step = 0; step < HF_TRIAL_STEPS; step++)
                if (worst(nodes, step) != HF_TRIAL_OK)
                    fail_msg("nodes %x seed %u: %s: %s", (unsigned)nodes, seed,
                             hf_trial_step_word(step), trials[0].said[step].text);
            it_is_as_it_was();
        }
    }
}

static void assumption_12_it_says_which_fencing_the_array_needs(void **state)
{
    static const struct {
        enum bug bug;
        bool stated;
        enum hf_trial_result result;
        const char *says;
    } cases[] = {{NO_ABORT, false, HF_TRIAL_FAILED, "set `fencing: [preempt,"},
                 {NO_ABORT, true, HF_TRIAL_OK, "by PREEMPT; the array lacks"},
                 {SOUND, true, HF_TRIAL_OK, "use `fencing: [reservation]`"}};
    (void)state;
    for (size_t c = 0; c < sizeof(cases) / sizeof(cases[0]); c++) {
        new_disk(cases[c].bug, 1);
        new_trials(3);
        trials[0].no_abort = trials[1].no_abort = cases[c].stated;
        run(3, 1, NULL);
        assert_int_equal(worst(3, HF_TRIAL_PREEMPT), cases[c].result);
        assert_non_null(strstr(trials[1].said[HF_TRIAL_PREEMPT].text, cases[c].says));
        assert_int_equal(worst(3, HF_TRIAL_FENCED), HF_TRIAL_OK);
        it_is_as_it_was();
    }
}

static void each_path_is_told_of(void **state)
{
    static const struct {
        int answers;
        enum hf_trial_result result;
        const char *says;
    } cases[] = {{0, HF_TRIAL_OK, "on each of 2 paths"},
                 {-ETIMEDOUT, HF_TRIAL_OK, "1 of 2 paths; sdb is not responding"},
                 {HF_PR_CONFLICT, HF_TRIAL_FAILED, "path sdb rejected the reservation key"}};
    (void)state;
    for (size_t c = 0; c < sizeof(cases) / sizeof(cases[0]); c++) {
        new_disk(SOUND, 1);
        new_trials(3);
        trials[1].disk.paths = two_paths;
        second_path = cases[c].answers;
        run(3, 1, NULL);
        assert_int_equal(worst(3, HF_TRIAL_REGISTER), cases[c].result);
        assert_non_null(strstr(trials[1].said[HF_TRIAL_REGISTER].text, cases[c].says));
    }
}

static void one_node_tries_what_it_can(void **state)
{
    (void)state;
    for (unsigned last_owner = 0; last_owner <= 3; last_owner += 3) {
        new_disk(SOUND, last_owner);
        new_trials(4);
        run(4, 1, NULL);
        assert_int_equal(trials[2].said[HF_TRIAL_RESERVE].result, HF_TRIAL_OK);
        assert_int_equal(trials[2].said[HF_TRIAL_PREEMPT].result, HF_TRIAL_SKIPPED);
        assert_non_null(strstr(trials[2].said[HF_TRIAL_PREEMPT].text, "only one possible owner"));
        it_is_as_it_was();
    }
}

static void each_fault_of_a_disk_is_seen(void **state)
{
    static const struct {
        enum bug bug;
        enum hf_trial_step step;
    } faults[] = {
        {NO_REGISTER, HF_TRIAL_REGISTER},    {FORGETS, HF_TRIAL_PERSIST},
        {NO_RESERVE, HF_TRIAL_RESERVE},      {GIVES_TO_TWO, HF_TRIAL_CONFLICT},
        {KEEPS_PREEMPTED, HF_TRIAL_PREEMPT}, {LETS_WRITE, HF_TRIAL_FENCED},
    };
    (void)state;
    for (size_t k = 0; k < sizeof(faults) / sizeof(faults[0]); k++)
        for (uint32_t seed = 1; seed <= 50; seed++) {
            new_disk(faults[k].bug, seed % 4);
            new_trials(7);
            run(7, seed, NULL);
            for (enum hf_trial_step step = 0; step < HF_TRIAL_STEPS; step++) {
                bool failed = worst(7, step) == HF_TRIAL_FAILED;
                if (failed != (step == faults[k].step))
                    fail_msg("fault %zu seed %u: %s %s", k, seed, hf_trial_step_word(step),
                             failed ? "fails" : "does not fail");
            }
            it_is_as_it_was();
        }
}

/* ---- Who may not be disturbed ---- */

static void a_disk_in_use_is_left_alone(void **state)
{
    (void)state;
    for (uint32_t seed = 1; seed <= 50; seed++) {
        new_disk(SOUND, seed % 4);
        array.used_by = 1 + seed / 4 % 3;
        new_trials(7);
        run(7, seed, NULL);
        const struct hf_trial *user = &trials[array.used_by - 1];
        assert_int_equal(user->said[HF_TRIAL_FREE].result, HF_TRIAL_FAILED);
        assert_int_equal(worst(7, HF_TRIAL_PREEMPT), HF_TRIAL_SKIPPED);
        if (!array.last_owner) /* else it is reserved anyway */
            assert_int_equal(worst(7, HF_TRIAL_RESERVE), HF_TRIAL_SKIPPED);
        it_is_as_it_was();
    }
}

static void other_keys_are_left_alone(void **state)
{
    static const uint64_t keys[] = {((uint64_t)9 << 48) | (3ull << 32) | 1,
                                    ((uint64_t)TAG << 48) | (4ull << 32) | 17};
    (void)state;
    for (unsigned k = 0; k < 2; k++)
        for (unsigned held = 0; held < 2; held++) {
            new_disk(SOUND, 0);
            array.keys[3] = keys[k];
            array.holder = held ? 4 : 0;
            new_trials(7);
            run(7, 5, NULL);
            assert_int_equal(worst(7, HF_TRIAL_FREE), HF_TRIAL_FAILED);
            assert_int_equal(array.keys[3], keys[k]);
            assert_int_equal(array.holder, held ? 4 : 0);
            assert_int_equal(array.keys[0] | array.keys[1] | array.keys[2], 0);
            assert_int_equal(array.changes, 0);
        }
}

static unsigned when;
static unsigned victim;

/* An acquire of the driver: registers over what is there, throws out everybody else, reserves. */
static void starts(unsigned tick, uint64_t *alive)
{
    (void)alive;
    if (tick != when)
        return;
    memset(array.keys, 0, sizeof(array.keys));
    array.keys[victim] = hf_key_make(TAG, (uint16_t)(victim + 1), LATER);
    array.holder = victim + 1;
    array.changes++;
}

static void a_start_is_given_way(void **state)
{
    (void)state;
    for (victim = 0; victim < 3; victim++)
        for (when = 0; when < 90; when++) {
            new_disk(SOUND, when % 4);
            new_trials(7);
            run(7, when * 7 + victim, starts);
            if (hf_key_generation(array.keys[victim]) != LATER)
                continue; /* the trial had ended before */
            assert_int_equal(array.holder, victim + 1);
            assert_int_equal(array.keys[victim], hf_key_make(TAG, (uint16_t)(victim + 1), LATER));
            for (unsigned n = 0; n < NODES; n++)
                assert_true(n == victim || array.keys[n] == 0);
            for (enum hf_trial_step step = HF_TRIAL_REGISTER; step < HF_TRIAL_STEPS; step++)
                assert_int_not_equal(worst(7, step), HF_TRIAL_FAILED);
        }
}

/* ---- Who dies ---- */

static void dies(unsigned tick, uint64_t *alive)
{
    if (tick == when)
        *alive &= ~(1ull << victim);
}

static void the_others_clean_up(void **state)
{
    (void)state;
    for (victim = 0; victim < 3; victim++)
        for (when = 0; when < 90; when++) {
            new_disk(SOUND, when % 4);
            new_trials(7);
            run(7, when * 3 + victim, dies);
            it_is_kept();
            uint64_t rest = 7 & ~(1ull << victim);
            for (enum hf_trial_step step = HF_TRIAL_FREE; step < HF_TRIAL_STEPS; step++)
                if (worst(rest, step) == HF_TRIAL_FAILED)
                    fail_msg("node %u dies at %u: %s fails", victim, when,
                             hf_trial_step_word(step));
        }
}

/* Who keeps the disk for the dead owner is registered, and cannot take that key away. */
static void a_key_that_did_not_go_is_taken_back_again(void **state)
{
    (void)state;
    victim = 0;
    for (when = 0; when < 90; when++) {
        new_disk(SOUND, 1);
        array.fails_once = 3;
        new_trials(7);
        run(7, when, dies);
        it_is_kept();
    }
}

static void all_die(unsigned tick, uint64_t *alive)
{
    if (tick == when)
        *alive = 0;
}

static void the_next_trial_removes_what_all_left(void **state)
{
    (void)state;
    for (when = 0; when < 60; when++) {
        new_disk(SOUND, when % 4);
        new_trials(7);
        run(7, when, all_die);
        uint64_t next = array.holder == 1 ? 7 : 6; /* whom it is reserved for has to take part */
        new_trials(next);
        trials[0].round = trials[1].round = trials[2].round = 10;
        run(next, when, NULL);
        assert_int_equal(worst(next, HF_TRIAL_FENCED), HF_TRIAL_OK);
        assert_int_equal(worst(next, HF_TRIAL_CONFLICT), HF_TRIAL_OK);
        it_is_kept();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_sound_disk_works),
        cmocka_unit_test(assumption_12_it_says_which_fencing_the_array_needs),
        cmocka_unit_test(each_path_is_told_of),
        cmocka_unit_test(one_node_tries_what_it_can),
        cmocka_unit_test(each_fault_of_a_disk_is_seen),
        cmocka_unit_test(a_disk_in_use_is_left_alone),
        cmocka_unit_test(other_keys_are_left_alone),
        cmocka_unit_test(a_start_is_given_way),
        cmocka_unit_test(the_others_clean_up),
        cmocka_unit_test(a_key_that_did_not_go_is_taken_back_again),
        cmocka_unit_test(the_next_trial_removes_what_all_left),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
