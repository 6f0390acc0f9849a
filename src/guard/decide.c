/*
 * decide.c - pauses what must not run without its instances, and makes up for their absence.
 *
 * Each unit has an aim: DOWN (pause it), a stamp (all serve: resume it, recycle it), or UNKNOWN
 * (the cluster is lost, or the guard ends: resume it and do no more). What a unit wants follows
 * from aim, debt and facts; whether it may now, from the order and the spread.
 */
#include "guard/decide.h"

#define AGAIN_MS 1000
#define RETRY_MS 2000
#define RETRY_MOST_MS 30000

static bool serves(uint64_t stamp)
{
    return stamp >= HF_GUARD_FIRST_STAMP;
}

static bool is_lost(const struct hf_guard_world *w)
{
    return w->ending || (!w->trusted && w->now_ms - w->heard_ms >= w->lost_after_ms);
}

static void aim_at(struct hf_guard_unit *u, uint64_t aim, int64_t now_ms)
{
    if (aim == u->aim)
        return;
    u->aim = aim;
    u->aimed_ms = now_ms;
    u->back_ms = u->need.since_ms;
    u->watch_ms = now_ms + HF_GUARD_WATCH_MS;
    u->retry_ms = 0;
    u->tries = 0;
    u->left = u->acted = false;
}

static bool owes(const struct hf_guard_unit *u)
{
    return serves(u->aim) && u->debt.stamp != u->aim;
}

bool hf_guard_aim(struct hf_guard_world *w)
{
    bool business = false;
    for (unsigned i = 0; i < w->count; i++) {
        struct hf_guard_unit *u = &w->units[i];
        if (is_lost(w)) {
            aim_at(u, HF_GUARD_UNKNOWN, w->now_ms);
        } else if (w->trusted) {
            aim_at(u, u->need.stamp, w->now_ms);
            if (u->aim == HF_GUARD_DOWN || (serves(u->aim) && u->debt.stamp == HF_GUARD_UNSEEN))
                u->debt.stamp = u->aim;
            if (u->debt.restarted != u->aim)
                u->debt.restarted = HF_GUARD_UNSEEN;
            if (serves(u->aim) && !owes(u))
                u->good_ms = w->now_ms;
        }
        business |= u->debt.hold != HF_HOLD_NONE ||
                    (w->trusted && (owes(u) || (u->aim == HF_GUARD_DOWN && u->pauses)));
    }
    return business;
}

/* ---- What a unit wants ---- */

static enum hf_guard_deed leave(struct hf_guard_unit *u, enum hf_guard_note why)
{
    u->note = u->left ? HF_NOTE_NONE : why;
    u->left = true;
    return HF_DEED_NONE;
}

static enum hf_guard_deed settle(struct hf_guard_unit *u, enum hf_guard_note why)
{
    u->debt.stamp = u->aim;
    u->debt.reviving = false;
    u->note = why;
    return HF_DEED_NONE;
}

/* What is not frozen any more is not ours any more: a later freezing is somebody else's. */
static void review_hold(struct hf_guard_unit *u)
{
    const struct hf_guard_facts *f = &u->facts;
    if (u->debt.hold == HF_HOLD_NONE ||
        (u->debt.by_command ? f->state != HF_UNIT_MISSING : f->frozen))
        return;
    if (u->debt.hold == HF_HOLD_DONE && f->state == HF_UNIT_RUNNING &&
        f->invocation == u->debt.invocation)
        (void)leave(u, HF_NOTE_THAWED);
    u->debt.hold = HF_HOLD_NONE;
}

static enum hf_guard_deed want_paused(struct hf_guard_unit *u)
{
    const struct hf_guard_facts *f = &u->facts;
    bool again = u->debt.by_command && u->has_commands &&
                 (u->debt.hold == HF_HOLD_BEGUN || f->invocation != u->debt.invocation);
    if (!u->pauses || u->left || (u->debt.hold != HF_HOLD_NONE && !again))
        return HF_DEED_NONE;
    if (f->state == HF_UNIT_MISSING)
        return leave(u, HF_NOTE_MISSING);
    if (f->frozen)
        return leave(u, HF_NOTE_FROZEN);
    if (f->state != HF_UNIT_RUNNING)
        return HF_DEED_NONE;
    if (f->watchdog && !u->has_commands)
        return leave(u, HF_NOTE_WATCHDOG);
    return u->tries < HF_GUARD_TRIES ? HF_DEED_PAUSE : leave(u, HF_NOTE_GIVEN_UP);
}

static bool holds_frozen(const struct hf_guard_unit *u)
{
    return u->debt.hold != HF_HOLD_NONE && !u->debt.by_command;
}

/* An application's own command needs the application: it is owed until that runs. */
static bool can_resume(const struct hf_guard_unit *u)
{
    return holds_frozen(u) ||
           (u->debt.hold != HF_HOLD_NONE && u->facts.state == HF_UNIT_RUNNING && !u->facts.frozen);
}

static bool is_tied_to_frozen(const struct hf_guard_world *w, const struct hf_guard_unit *u)
{
    for (unsigned i = 0; i < w->count; i++)
        if (u->facts.tied & hf_guard_bit(i) && w->units[i].facts.frozen &&
            !holds_frozen(&w->units[i]))
            return true;
    return false;
}

static enum hf_guard_deed want_recycled(const struct hf_guard_world *w, struct hf_guard_unit *u)
{
    const struct hf_guard_facts *f = &u->facts;
    bool fit = u->pauses || f->started_ms >= u->back_ms || u->debt.restarted == u->aim;
    if (f->frozen)
        return settle(u, HF_NOTE_FROZEN);
    switch (f->state) {
    case HF_UNIT_MISSING:
        return settle(u, HF_NOTE_MISSING);
    case HF_UNIT_STOPPED:
        if (!u->debt.reviving)
            return settle(u, HF_NOTE_STOPPED);
        break;
    case HF_UNIT_RUNNING:
        if (fit && w->now_ms >= u->watch_ms)
            return settle(u, u->acted || u->pauses ? HF_NOTE_NONE : HF_NOTE_FRESH);
        /* fall through */
    case HF_UNIT_STARTING:
        u->debt.reviving = false;
        if (fit)
            return HF_DEED_NONE;
        break;
    case HF_UNIT_CHANGING:
        return HF_DEED_NONE;
    case HF_UNIT_FAILED:
        if (u->good_ms && !u->acted && f->ended_ms < u->good_ms - HF_GUARD_BEFORE_MS)
            return settle(u, HF_NOTE_FAILED_BEFORE);
        break;
    case HF_UNIT_LOOPING:
        break;
    }
    if (is_tied_to_frozen(w, u))
        return settle(u, HF_NOTE_TIED_FROZEN);
    return u->tries < HF_GUARD_TRIES ? HF_DEED_RECYCLE : settle(u, HF_NOTE_GIVEN_UP);
}

static enum hf_guard_deed want(const struct hf_guard_world *w, struct hf_guard_unit *u)
{
    if (!w->trusted && !is_lost(w))
        return HF_DEED_NONE;
    if (u->aim == HF_GUARD_DOWN)
        return want_paused(u);
    if (can_resume(u))
        return HF_DEED_RESUME;
    return owes(u) ? want_recycled(w, u) : HF_DEED_NONE;
}

/* ---- When it may ---- */

struct turn {
    uint64_t order[HF_GUARD_UNITS_MAX];
    enum hf_guard_deed wants[HF_GUARD_UNITS_MAX];
    uint64_t pausing, returning; /* those that others wait for: on their first try */
    uint64_t frozen;             /* by us */
};

/* Where the two contradict each other, what is stated wins. */
static void make_order(const struct hf_guard_world *w, struct turn *t)
{
    for (unsigned i = 0; i < w->count; i++)
        (void)hf_guard_order_add(t->order, w->count, i, w->units[i].after);
    for (unsigned i = 0; i < w->count; i++)
        (void)hf_guard_order_add(t->order, w->count, i, w->units[i].facts.after);
}

/* Each unit has a share of the spread, and each computer its own moment in that. */
static int64_t due_ms(const struct hf_guard_world *w, const struct turn *t, unsigned i)
{
    const struct hf_guard_unit *u = &w->units[i];
    int64_t place = hf_guard_order_place(t->order, w->count, i);
    int64_t due = u->aimed_ms;
    if (serves(u->aim))
        due += (place * 1000 + w->host_permille) * w->spread_ms / ((int64_t)w->count * 1000);
    return due > u->retry_ms ? due : u->retry_ms;
}

static bool waits_for_others(const struct hf_guard_world *w, const struct turn *t, unsigned i)
{
    if (t->wants[i] != HF_DEED_PAUSE) /* at the end no command that hangs keeps anything frozen */
        return t->order[i] & t->returning && !(w->ending && holds_frozen(&w->units[i]));
    for (unsigned later = 0; later < w->count; later++)
        if (t->pausing & hf_guard_bit(later) && t->order[later] & hf_guard_bit(i))
            return true;
    return false;
}

static void begin(struct hf_guard_unit *u, enum hf_guard_deed deed)
{
    u->deed = u->busy = deed;
    u->busy_aim = u->aim;
    u->acted = true;
    if (deed == HF_DEED_PAUSE) {
        u->debt.hold = HF_HOLD_BEGUN;
        u->debt.by_command = u->has_commands;
        u->debt.invocation = u->facts.invocation;
    }
    if (deed == HF_DEED_RECYCLE && u->facts.state == HF_UNIT_FAILED)
        u->debt.reviving = true;
}

/* systemd restarts those with it, which it cannot while they are frozen. */
static void thaw_tied(struct hf_guard_world *w, const struct turn *t, uint64_t tied)
{
    for (unsigned i = 0; i < w->count; i++)
        if (tied & hf_guard_bit(i) && t->wants[i] == HF_DEED_RESUME && !w->units[i].busy &&
            w->now_ms >= w->units[i].retry_ms)
            begin(&w->units[i], HF_DEED_RESUME);
}

static void find_wants(struct hf_guard_world *w, struct turn *t)
{
    uint64_t stay = 0;
    for (unsigned i = 0; i < w->count; i++) {
        struct hf_guard_unit *u = &w->units[i];
        u->deed = HF_DEED_NONE;
        u->note = HF_NOTE_NONE;
        if (!u->busy)
            review_hold(u);
        t->frozen |= holds_frozen(u) ? hf_guard_bit(i) : 0;
        stay |= holds_frozen(u) && u->aim == HF_GUARD_DOWN ? hf_guard_bit(i) : 0;
    }
    for (unsigned i = 0; i < w->count; i++) {
        struct hf_guard_unit *u = &w->units[i];
        t->wants[i] = u->busy ? HF_DEED_NONE : want(w, u);
        if (t->wants[i] == HF_DEED_RECYCLE && u->facts.tied & stay)
            t->wants[i] = HF_DEED_NONE;
        enum hf_guard_deed deed = u->busy ? u->busy : t->wants[i];
        if (u->tries == 0 && deed == HF_DEED_PAUSE)
            t->pausing |= hf_guard_bit(i);
        else if (u->tries == 0 && (deed == HF_DEED_RESUME || (deed && !is_lost(w))))
            t->returning |= hf_guard_bit(i);
    }
}

int64_t hf_guard_decide(struct hf_guard_world *w)
{
    struct turn t = {0};
    int64_t wake_ms = w->trusted || is_lost(w) ? HF_GUARD_NEVER : w->heard_ms + w->lost_after_ms;
    make_order(w, &t);
    find_wants(w, &t);
    for (unsigned i = 0; i < w->count; i++) {
        struct hf_guard_unit *u = &w->units[i];
        int64_t at_ms = HF_GUARD_NEVER;
        if (u->busy)
            continue;
        if (!t.wants[i]) /* systemd does not tell when a unit changes */
            at_ms = w->trusted && owes(u) ? w->now_ms + AGAIN_MS : at_ms;
        else if (due_ms(w, &t, i) > w->now_ms)
            at_ms = due_ms(w, &t, i);
        else if (waits_for_others(w, &t, i))
            continue;
        else if (t.wants[i] == HF_DEED_RECYCLE && u->facts.tied & t.frozen)
            thaw_tied(w, &t, u->facts.tied & t.frozen);
        else
            begin(u, t.wants[i]);
        wake_ms = at_ms < wake_ms ? at_ms : wake_ms;
    }
    return wake_ms;
}

void hf_guard_done(struct hf_guard_unit *u, bool well, int64_t now_ms)
{
    enum hf_guard_deed deed = u->busy;
    u->busy = HF_DEED_NONE;
    u->watch_ms = now_ms + HF_GUARD_WATCH_MS;
    if (deed == HF_DEED_PAUSE && well)
        u->debt.hold = HF_HOLD_DONE;
    else if (deed == HF_DEED_RESUME && well)
        u->debt.hold = HF_HOLD_NONE;
    else if (deed == HF_DEED_RESUME) /* in part, perhaps: it is paused anew if need be */
        u->debt.hold = HF_HOLD_BEGUN;
    else if (deed == HF_DEED_RECYCLE && well)
        u->debt.reviving = false;
    if (deed == HF_DEED_RECYCLE && well && u->busy_aim == u->aim)
        u->debt.restarted = u->aim;
    /* Whether a restart has helped, the facts will show. */
    if (u->busy_aim != u->aim || (well && deed != HF_DEED_RECYCLE))
        return;
    int64_t rest_ms = (int64_t)++u->tries * RETRY_MS;
    u->retry_ms = now_ms + (rest_ms < RETRY_MOST_MS ? rest_ms : RETRY_MOST_MS);
}
