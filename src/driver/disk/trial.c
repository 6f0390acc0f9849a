#include "driver/disk/trial.h"

#include <errno.h>
#include <linux/pr.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "driver/disk/reservation_device.h"
#include "driver/disk/trial_array.h"
#include "driver/disk/trial_keys.h"
#include "driver/driver.h"

/* Nothing changes for so long: who has a key there is dead. Longer than anybody waits. */
#define DEAD_MS (HF_TRIAL_STEP_MS * 2u + 1000u)
#define WATCH_MS (DEAD_MS * 2u)

const char *hf_trial_step_word(enum hf_trial_step step)
{
    static const char *const words[HF_TRIAL_STEPS] = {
        [HF_TRIAL_FREE] = "free",         [HF_TRIAL_REGISTER] = "register",
        [HF_TRIAL_PERSIST] = "persist",   [HF_TRIAL_RESERVE] = "reserve",
        [HF_TRIAL_CONFLICT] = "conflict", [HF_TRIAL_PREEMPT] = "preempt",
        [HF_TRIAL_FENCED] = "fenced",     [HF_TRIAL_LEFT] = "left"};
    HF_ASSERT(step < HF_TRIAL_STEPS);
    return words[step];
}

const char *hf_trial_result_word(enum hf_trial_result result)
{
    return result == HF_TRIAL_OK ? "ok" : result == HF_TRIAL_FAILED ? "failed" : "skipped";
}

/* ---- Who does what ---- */

static unsigned nth(uint64_t nodes, unsigned n)
{
    while (n-- && nodes)
        nodes &= nodes - 1;
    return nodes ? (unsigned)__builtin_ctzll(nodes) + 1 : 0;
}

static unsigned first(const struct hf_trial *trial)
{
    return trial->first;
}

/* 0: nobody else takes part. */
static unsigned second(const struct hf_trial *trial)
{
    return nth(trial->nodes & ~(1ull << (trial->first - 1)), 0);
}

/* What a node is registered with when it keeps the disk for nobody to write. */
static uint64_t keeping(const struct hf_trial *trial)
{
    return trial->home ? trial->home
                       : hf_key_make(trial->cluster_tag, trial->self, trial->generation);
}

/* ---- Saying ---- */

__attribute__((format(printf, 4, 5))) static void say(struct hf_trial *trial,
                                                      enum hf_trial_step step,
                                                      enum hf_trial_result result,
                                                      const char *format, ...)
{
    va_list args;
    trial->said[step].result = result;
    va_start(args, format);
    (void)vsnprintf(trial->said[step].text, sizeof(trial->said[step].text), format, args);
    va_end(args);
}

/* Steps of which nothing was said yet were not tried, for that reason. */
static void skip_rest(struct hf_trial *trial, const char *why)
{
    for (enum hf_trial_step step = HF_TRIAL_REGISTER; step < HF_TRIAL_LEFT; step++)
        if (!trial->said[step].text[0])
            say(trial, step, HF_TRIAL_SKIPPED, "%s", why);
}

static void skip_for(struct hf_trial *trial, uint64_t nodes, const char *what)
{
    char why[sizeof(trial->said[0].text)];
    (void)snprintf(why, sizeof(why), "%s %s%s", trial->name(nth(nodes, 0)), what,
                   nodes & (nodes - 1) ? " (other nodes are also affected)" : "");
    skip_rest(trial, why);
}

static void go_to(struct hf_trial *trial, enum hf_trial_phase phase, uint64_t now_ms)
{
    trial->phase = phase;
    trial->since_ms = trial->changed_ms = now_ms;
}

static bool late(const struct hf_trial *trial, uint64_t now_ms, uint64_t wait_ms)
{
    return now_ms - trial->since_ms >= wait_ms;
}

/* With what the array has. */
static int preempt(struct hf_trial *trial, uint64_t ours, uint64_t theirs)
{
    const struct hf_trial_disk *disk = &trial->disk;
    int r = disk->preempt(disk->user, ours, theirs);
    trial->abortless |= r == -EOPNOTSUPP;
    return r == -EOPNOTSUPP ? disk->preempt_only(disk->user, ours, theirs) : r;
}

/* ---- Who else has the disk ---- */

static void tell_taken(struct hf_trial *trial, uint64_t key)
{
    if (hf_key_cluster(key) == trial->cluster_tag)
        say(trial, HF_TRIAL_FREE, HF_TRIAL_FAILED,
            "%s has reserved the disk for an instance (generation %u)",
            trial->name(hf_key_node(key)), hf_key_generation(key));
    else
        say(trial, HF_TRIAL_FREE, HF_TRIAL_FAILED,
            "reservation key 0x%016llx does not belong to this cluster", (unsigned long long)key);
}

/* ---- What somebody left ---- */

/* Takes back a key of this node; one that holds the disk goes on to hold it where that is kept. */
static void give_back(struct hf_trial *trial, uint64_t key, bool holds)
{
    const struct hf_trial_disk *disk = &trial->disk;
    if (trial->kept && holds) {
        (void)disk->change(disk->user, key, keeping(trial));
        return;
    }
    if (holds)
        (void)disk->release(disk->user, key);
    (void)disk->change(disk->user, key, 0);
}

/* Who has left its key there is dead: it is taken away by who comes first. */
static void sweep(struct hf_trial *trial, uint64_t left, uint64_t now_ms)
{
    const struct hf_trial_disk *disk = &trial->disk;
    uint64_t key = hf_trial_key(trial, trial->self, FAR_SWEEPS);
    struct hf_reservation_state state = {0};
    if (disk->change(disk->user, 0, key) != 0)
        return;
    if (left)
        (void)preempt(trial, key, left);
    (void)disk->read(disk->user, &state);
    give_back(trial, key, state.type != 0 && state.holder == key);
    trial->swept = true;
    trial->changed_ms = now_ms;
}

/* A node has one key at a time, so it sweeps only without one: its own goes first. That may be
 * left from this very trial, where a command failed. */
static void drop_own(struct hf_trial *trial, const struct hf_reservation_state *state)
{
    for (uint32_t i = 0; i < state->key_count; i++) {
        uint64_t key = state->keys[i];
        bool kept = trial->kept && key == state->holder;
        if (!kept && hf_trial_owns(trial, key) && hf_trial_node(key) == trial->self)
            (void)trial->disk.change(trial->disk.user, key, 0);
    }
}

/* Of trials that were cut off; nobody waits for those. The holder's is the first's business. */
static void clean_up(struct hf_trial *trial, const struct hf_reservation_state *state,
                     uint64_t now_ms)
{
    drop_own(trial, state);
    for (uint32_t i = 0; i < state->key_count; i++) {
        uint64_t key = state->keys[i];
        bool kept = trial->kept && key == state->holder;
        if (!kept && hf_trial_owns(trial, key) && hf_trial_node(key) != trial->self &&
            !hf_trial_is_now(trial, key))
            sweep(trial, key, now_ms);
    }
}

/* ---- Coming ---- */

/* The last owner, when the disk is reserved for it. */
static bool find_first(struct hf_trial *trial, const struct hf_reservation_state *state)
{
    trial->kept = trial->generation != 0 && state->type != 0;
    trial->first = (uint8_t)(trial->kept ? hf_trial_node(state->holder) : nth(trial->nodes, 0));
    return trial->first >= 1 && trial->first <= 64 && trial->nodes >> (trial->first - 1) & 1;
}

/* The last owner has a key already, maybe by a path that it no longer has. */
static int come(struct hf_trial *trial, const struct hf_reservation_state *state, uint64_t key)
{
    const struct hf_trial_disk *disk = &trial->disk;
    if (!trial->kept || trial->self != trial->first)
        return disk->change(disk->user, 0, key);
    trial->home = hf_trial_owns(trial, state->holder) ? keeping(trial) : state->holder;
    int r = disk->change(disk->user, state->holder, key);
    if (r == HF_PR_CONFLICT)
        r = disk->change(disk->user, 0, key);
    else
        return r;
    return r == 0 ? preempt(trial, key, state->holder) : r;
}

static bool is_free(struct hf_trial *trial, struct hf_reservation_state *state)
{
    uint64_t key = 0;
    int used = trial->disk.in_use(trial->disk.user);
    int r = used < 0 ? used : trial->disk.read(trial->disk.user, state);
    if (used > 0)
        say(trial, HF_TRIAL_FREE, HF_TRIAL_FAILED,
            "the disk is mounted or otherwise in use on this node");
    else if (r != 0)
        say(trial, HF_TRIAL_FREE, HF_TRIAL_FAILED, "cannot read the reservations: %s",
            strerror(r < 0 ? -r : EIO));
    else if (hf_trial_taken(trial, state, &key))
        tell_taken(trial, key);
    else if (!find_first(trial, state))
        say(trial, HF_TRIAL_FREE, HF_TRIAL_SKIPPED,
            "the disk is reserved for %s, which is not a possible owner",
            trial->name(trial->first));
    else
        say(trial, HF_TRIAL_FREE, HF_TRIAL_OK, "the disk is not in use");
    return trial->said[HF_TRIAL_FREE].result == HF_TRIAL_OK;
}

static void ask_persists(struct hf_trial *trial)
{
    int persists = trial->disk.persists(trial->disk.user);
    if (persists < 0)
        say(trial, HF_TRIAL_PERSIST, HF_TRIAL_SKIPPED,
            "the disk does not report whether reservations survive a power loss");
    else if (persists)
        say(trial, HF_TRIAL_PERSIST, HF_TRIAL_OK,
            "the array reports that reservations survive a power loss");
    else
        say(trial, HF_TRIAL_PERSIST, HF_TRIAL_FAILED,
            "the array reports that reservations do not survive a power loss");
}

void hf_trial_refuse(struct hf_trial *trial, int error)
{
    say(trial, HF_TRIAL_FREE, HF_TRIAL_FAILED, "cannot open the disk: %s", strerror(-error));
    skip_rest(trial, "the disk is not available for the test");
    trial->phase = HF_TRIAL_OVER;
}

static int reserve(struct hf_trial *trial)
{
    int r = trial->disk.reserve(trial->disk.user, trial->key);
    say(trial, HF_TRIAL_RESERVE, r == 0 ? HF_TRIAL_OK : HF_TRIAL_FAILED, "%s%s",
        r == 0 ? "reserved" : "cannot reserve the disk: ",
        r == 0  ? ""
        : r < 0 ? strerror(-r)
                : "another host holds the reservation");
    return r;
}

void hf_trial_begin(struct hf_trial *trial, uint64_t now_ms)
{
    struct hf_reservation_state state = {0};
    HF_ASSERT(trial->self >= 1 && trial->self <= 64 && trial->nodes >> (trial->self - 1) & 1);
    HF_ASSERT(trial->round >= 1 && trial->round <= HF_TRIAL_ROUNDS);
    go_to(trial, HF_TRIAL_OVER, now_ms);
    if (!is_free(trial, &state)) {
        skip_rest(trial, "the disk is not available for the test");
        return;
    }
    clean_up(trial, &state, now_ms);
    uint64_t key = hf_trial_key(trial, trial->self, FAR_HERE);
    int r = come(trial, &state, key);
    if (r != 0) {
        say(trial, HF_TRIAL_REGISTER, HF_TRIAL_FAILED, "the disk rejected the command: %s",
            r < 0 ? strerror(-r) : "this node is already registered with another reservation key");
        skip_rest(trial, "this node cannot register a reservation key");
        return;
    }
    trial->key = key;
    hf_trial_tell_paths(trial);
    ask_persists(trial);
    go_to(trial, trial->home && reserve(trial) != 0 ? HF_TRIAL_LEAVES : HF_TRIAL_GATHERS, now_ms);
}

/* ---- The steps ---- */

static void gather(struct hf_trial *trial, const struct hf_reservation_state *state,
                   uint64_t now_ms)
{
    uint64_t missing = hf_trial_behind(trial, state, trial->nodes, FAR_HERE);
    if (trial->home && !hf_reservation_registered(state, trial->key))
        missing = 0; /* the others were here, and went on: it is reserved already */
    if (missing && late(trial, now_ms, HF_TRIAL_JOIN_MS)) {
        skip_for(trial, missing, "did not register its reservation key in time");
        go_to(trial, HF_TRIAL_LEAVES, now_ms);
    }
    if (missing)
        return;
    if (trial->self != first(trial)) {
        go_to(trial, HF_TRIAL_LOOKS, now_ms);
        return;
    }
    int r = trial->kept ? 0 : reserve(trial);
    bool alone = second(trial) == 0;
    if (alone)
        skip_rest(trial, "the instance has only one possible owner");
    go_to(trial, r != 0 || alone ? HF_TRIAL_LEAVES : HF_TRIAL_HOLDS, now_ms);
}

/* Somebody who waited in vain leaves: what is seen after that says nothing about the disk. */
static bool still_there(const struct hf_trial *trial, uint64_t key)
{
    struct hf_reservation_state state = {0};
    return trial->disk.read(trial->disk.user, &state) == 0 &&
           hf_reservation_registered(&state, key);
}

/* The first holds the disk: nobody else may get it. */
static void look(struct hf_trial *trial, const struct hf_reservation_state *state, uint64_t now_ms)
{
    uint64_t leader = 1ull << (first(trial) - 1);
    bool gone = hf_trial_behind(trial, state, leader, FAR_HERE) != 0;
    if (gone || late(trial, now_ms, HF_TRIAL_JOIN_MS)) {
        skip_for(trial, leader,
                 gone ? "left the disk reservation test early"
                      : "did not reserve the disk in time");
        go_to(trial, HF_TRIAL_LEAVES, now_ms);
        return;
    }
    if (state->type == 0 || state->holder != hf_trial_key(trial, first(trial), FAR_HERE))
        return;
    int r = trial->disk.reserve(trial->disk.user, trial->key);
    if (r == HF_PR_CONFLICT)
        say(trial, HF_TRIAL_CONFLICT, HF_TRIAL_OK,
            "the disk correctly refused a second reservation while %s held the first",
            trial->name(first(trial)));
    else if (r < 0)
        say(trial, HF_TRIAL_CONFLICT, HF_TRIAL_SKIPPED, "the disk does not support the command: %s",
            strerror(-r));
    else if (!still_there(trial, hf_trial_key(trial, first(trial), FAR_HERE)))
        say(trial, HF_TRIAL_CONFLICT, HF_TRIAL_SKIPPED, "%s left the disk reservation test early",
            trial->name(first(trial)));
    else
        say(trial, HF_TRIAL_CONFLICT, HF_TRIAL_FAILED,
            "this node could reserve the disk while %s held the reservation",
            trial->name(first(trial)));
    uint64_t next = hf_trial_key(trial, trial->self, FAR_LOOKED);
    if (trial->disk.change(trial->disk.user, trial->key, next) == 0)
        trial->key = next;
    go_to(trial, trial->self == second(trial) ? HF_TRIAL_TAKES : HF_TRIAL_STANDS, now_ms);
}

/* The first may have come back already when this is read. */
static void tell_preempted(struct hf_trial *trial)
{
    struct hf_reservation_state state = {0};
    int r = trial->disk.read(trial->disk.user, &state);
    bool out = !hf_reservation_registered(&state, hf_trial_key(trial, first(trial), FAR_HERE));
    bool holds = state.holder == trial->key || !hf_reservation_registered(&state, trial->key);
    if (r == 0 && out && holds)
        hf_trial_tell_preempt(trial, trial->name(first(trial)));
    else
        say(trial, HF_TRIAL_PREEMPT, HF_TRIAL_FAILED, "the disk reported success, but %s",
            out ? "this node does not hold the reservation"
                : "the other node is still registered with the disk");
}

static void take(struct hf_trial *trial, const struct hf_reservation_state *state, uint64_t now_ms)
{
    uint64_t leader = 1ull << (first(trial) - 1);
    if (hf_trial_behind(trial, state, leader, FAR_HERE)) {
        skip_for(trial, leader, "left the disk reservation test early");
        go_to(trial, HF_TRIAL_LEAVES, now_ms);
        return;
    }
    if (hf_trial_behind(trial, state, trial->nodes & ~leader, FAR_LOOKED) &&
        !late(trial, now_ms, HF_TRIAL_STEP_MS))
        return;
    int r = preempt(trial, trial->key, hf_trial_key(trial, first(trial), FAR_HERE));
    if (r == 0) {
        tell_preempted(trial);
        go_to(trial, HF_TRIAL_SEES, now_ms);
        return;
    }
    say(trial, HF_TRIAL_PREEMPT, HF_TRIAL_FAILED, "the disk rejected the command: %s",
        r < 0 ? strerror(-r) : "reservation conflict");
    go_to(trial, HF_TRIAL_LEAVES, now_ms);
}

/* Until the first has tried to write. Where the disk is kept for it, it takes it back then. */
static void see(struct hf_trial *trial, const struct hf_reservation_state *state, uint64_t now_ms)
{
    bool over = trial->kept ? !hf_reservation_registered(state, trial->key)
                            : hf_trial_far(trial, state, first(trial)) == FAR_BACK;
    if (over || late(trial, now_ms, HF_TRIAL_STEP_MS))
        go_to(trial, HF_TRIAL_LEAVES, now_ms);
}

/* Where the disk does not know the harmless write, it is asked whether it would reserve for this
 * node: for that one must be registered as well. */
static int ask_to_write(const struct hf_trial *trial, const char **ret_what)
{
    int r = trial->disk.write(trial->disk.user);
    *ret_what = "its write was refused";
    if (r != -EOPNOTSUPP)
        return r;
    *ret_what = "its commands were refused (the disk supports no harmless test write)";
    return trial->disk.reserve(trial->disk.user, trial->key);
}

/* This node was thrown out by the second, whose key is taker. */
static void try_to_write(struct hf_trial *trial, uint64_t taker)
{
    const char *what = "";
    int r = ask_to_write(trial, &what);
    if (r == HF_PR_CONFLICT)
        say(trial, HF_TRIAL_FENCED, HF_TRIAL_OK, "this node was fenced, and %s", what);
    else if (r < 0)
        say(trial, HF_TRIAL_FENCED, HF_TRIAL_SKIPPED, "the test write failed: %s", strerror(-r));
    else if (!still_there(trial, taker))
        say(trial, HF_TRIAL_FENCED, HF_TRIAL_SKIPPED, "%s left the disk reservation test early",
            trial->name(second(trial)));
    else
        say(trial, HF_TRIAL_FENCED, HF_TRIAL_FAILED,
            "this node can still write to the disk after being fenced");
}

static void hold(struct hf_trial *trial, const struct hf_reservation_state *state, uint64_t now_ms)
{
    if (hf_reservation_registered(state, trial->key)) {
        if (!late(trial, now_ms, 2 * HF_TRIAL_STEP_MS))
            return;
        skip_for(trial, 1ull << (second(trial) - 1), "did not take over the reservation in time");
        go_to(trial, HF_TRIAL_LEAVES, now_ms);
        return;
    }
    uint64_t taker = hf_trial_key(trial, second(trial), FAR_LOOKED);
    if (state->type != 0 && state->holder == taker)
        try_to_write(trial, taker);
    else
        skip_for(trial, 1ull << (second(trial) - 1), "left the disk reservation test early");
    uint64_t next = hf_trial_key(trial, trial->self, FAR_BACK);
    trial->key = trial->disk.change(trial->disk.user, 0, next) == 0 ? next : 0;
    go_to(trial, trial->kept ? HF_TRIAL_LEAVES : HF_TRIAL_STANDS, now_ms);
}

static void stand(struct hf_trial *trial, const struct hf_reservation_state *state, uint64_t now_ms)
{
    bool leads = trial->self == first(trial);
    bool passed =
        leads ? state->type == 0 : state->holder != hf_trial_key(trial, first(trial), FAR_HERE);
    if (passed || late(trial, now_ms, 2 * HF_TRIAL_STEP_MS))
        go_to(trial, HF_TRIAL_LEAVES, now_ms);
}

/* ---- Going ---- */

static void leave(struct hf_trial *trial, const struct hf_reservation_state *state, uint64_t now_ms)
{
    bool registered = trial->key && hf_reservation_registered(state, trial->key);
    if (!registered && trial->home && hf_trial_owns(trial, state->holder)) { /* thrown out: back */
        trial->key = hf_trial_key(trial, trial->self, FAR_BACK);
        registered = trial->disk.change(trial->disk.user, 0, trial->key) == 0;
    }
    bool holds = registered && state->type != 0 && state->holder == trial->key;
    if (registered && !holds && trial->home && hf_trial_owns(trial, state->holder))
        holds = preempt(trial, trial->key, state->holder) == 0;
    if (registered)
        give_back(trial, trial->key, holds);
    trial->key = 0;
    go_to(trial, HF_TRIAL_WATCHES, now_ms);
}

static void watch(struct hf_trial *trial, const struct hf_reservation_state *state, uint64_t now_ms)
{
    uint64_t left = hf_trial_remains(trial, state);
    if (!left && (state->type != 0) == trial->kept) {
        say(trial, HF_TRIAL_LEFT, HF_TRIAL_OK, "the original reservation state is restored%s",
            trial->swept ? "; the reservation keys of a node that left the test were removed" : "");
        go_to(trial, HF_TRIAL_OVER, now_ms);
    } else if (late(trial, now_ms, WATCH_MS)) {
        say(trial, HF_TRIAL_LEFT, HF_TRIAL_FAILED,
            "%s0x%016llx; the next start of the instance corrects this",
            left ? "a test reservation key remains: " : "the reservation has changed: ",
            (unsigned long long)(left ? left : state->holder));
        go_to(trial, HF_TRIAL_OVER, now_ms);
    } else if (now_ms - trial->changed_ms >= DEAD_MS + 50u * trial->self) {
        drop_own(trial, state);
        sweep(trial, left, now_ms);
    }
}

static void give_way(struct hf_trial *trial, uint64_t key, uint64_t now_ms)
{
    if (trial->key)
        (void)trial->disk.change(trial->disk.user, trial->key, 0);
    trial->key = 0;
    tell_taken(trial, key);
    skip_rest(trial, "the test stopped because another host reserved the disk");
    say(trial, HF_TRIAL_LEFT, HF_TRIAL_SKIPPED, "the disk was reserved during the test");
    go_to(trial, HF_TRIAL_OVER, now_ms);
}

static void note_changes(struct hf_trial *trial, const struct hf_reservation_state *state,
                         uint64_t now_ms)
{
    uint64_t sum = state->changes + state->holder * 3 + state->type;
    for (uint32_t i = 0; i < state->key_count; i++)
        sum = sum * 31 + state->keys[i];
    if (sum != trial->seen)
        trial->changed_ms = now_ms;
    trial->seen = sum;
}

static void fail(struct hf_trial *trial, int error, uint64_t now_ms)
{
    skip_rest(trial, "the disk stopped responding");
    say(trial, HF_TRIAL_LEFT, HF_TRIAL_FAILED, "cannot read the disk any longer: %s",
        strerror(error < 0 ? -error : EIO));
    if (trial->key)
        (void)trial->disk.change(trial->disk.user, trial->key, 0);
    go_to(trial, HF_TRIAL_OVER, now_ms);
}

bool hf_trial_go(struct hf_trial *trial, uint64_t now_ms)
{
    struct hf_reservation_state state = {0};
    uint64_t key = 0;
    if (trial->phase == HF_TRIAL_OVER)
        return false;
    int r = trial->disk.read(trial->disk.user, &state);
    if (r != 0) {
        fail(trial, r, now_ms);
        return false;
    }
    if (hf_trial_taken(trial, &state, &key)) {
        give_way(trial, key, now_ms);
        return false;
    }
    note_changes(trial, &state, now_ms);
    switch (trial->phase) {
    case HF_TRIAL_GATHERS:
        gather(trial, &state, now_ms);
        break;
    case HF_TRIAL_HOLDS:
        hold(trial, &state, now_ms);
        break;
    case HF_TRIAL_LOOKS:
        look(trial, &state, now_ms);
        break;
    case HF_TRIAL_TAKES:
        take(trial, &state, now_ms);
        break;
    case HF_TRIAL_SEES:
        see(trial, &state, now_ms);
        break;
    case HF_TRIAL_STANDS:
        stand(trial, &state, now_ms);
        break;
    case HF_TRIAL_LEAVES:
        leave(trial, &state, now_ms);
        break;
    case HF_TRIAL_WATCHES:
        watch(trial, &state, now_ms);
        break;
    case HF_TRIAL_OVER:
        break;
    }
    return trial->phase != HF_TRIAL_OVER;
}
