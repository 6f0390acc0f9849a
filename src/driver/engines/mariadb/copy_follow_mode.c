/* copy_follow_mode.c - switches a replica between acknowledging and the catch-up mode. */
#include "base/clock.h"
#include "driver/engines/mariadb/copy_catchup.h"
#include "driver/engines/mariadb/copy_follow.h"

#define BLIND_MS 5000U    /* without a session on the primary, the catch-up mode ends after that */
#define SETTLE_MS 5000U   /* for the small backlog that arises until commits wait */
#define RESPITE_MS 30000U /* limits the reconnections of an overloaded asynchronous replica */

void hf_follow_acknowledge(struct follow *f, const struct hf_replica *replica)
{
    if (!f->catches_up && f->source)
        hf_mariadb_acknowledge(&f->receipt, f->request, replica, f->source);
}

static bool set_catch_up(struct follow *f, bool on)
{
    hf_follow_confirm_proof(f, 0);
    bool done = hf_mariadb_set_catch_up(&f->own, f->request, f->source, on);
    f->logins_left = 0;
    f->caught_up_ms = hf_monotonic_ms();
    f->catches_up = on || !done;
    if (!done)
        (void)say(f, 0, f->own.text);
    return done;
}

/* The server does not acknowledge what it received in that mode, so the driver does that next. */
void hf_follow_end_catch_up(struct follow *f, const struct hf_replica *replica)
{
    if (!f->barred && set_catch_up(f, false))
        f->receipt = (struct hf_mariadb_receipt){.offset = replica->offset, .waited = true};
}

static bool has_backlog(struct follow *f, const struct hf_replica *replica, uint64_t now_ms)
{
    if (!f->source || !f->sampled_ms || now_ms < f->asked_ms + BEHIND_MS ||
        now_ms < f->caught_up_ms + SETTLE_MS)
        return false;
    enum hf_backlog backlog = hf_mariadb_find_backlog(f->source, &replica->received, &f->sample);
    return backlog == HF_BACKLOG_BLOCKING ||
           (backlog == HF_BACKLOG_FOUND && now_ms >= f->caught_up_ms + RESPITE_MS);
}

void hf_follow_choose_mode(struct follow *f, const struct hf_replica *replica, bool level,
                           uint64_t now_ms)
{
    if (f->catches_up && (level || now_ms >= f->informed_ms + BLIND_MS))
        hf_follow_end_catch_up(f, replica);
    else if (!f->catches_up && has_backlog(f, replica, now_ms))
        (void)set_catch_up(f, true);
}
