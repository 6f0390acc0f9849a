/* progress.c - measures how replicas advance, and how much they delay commits. */
#include "driver/engines/server/replication/progress.h"

#include "base/family.h"

#define SLOW_MS HF_STALL_MS
#define POLL_MAX_MS HF_SILENT_MS

void hf_copy_progress_note(struct hf_copy_progress *p, uint64_t target, uint64_t reached,
                           uint64_t activity, uint64_t now_ms)
{
    bool level = reached >= target, arrived = level || reached >= p->due;
    if (arrived || activity != p->activity)
        p->moved_ms = now_ms;
    if (arrived) {
        p->measured = level || p->polled_ms;
        p->took_ms = level ? 0 : p->polled_ms - p->due_ms;
        p->due = target;
        p->due_ms = now_ms;
    }
    p->lag_ms = now_ms - p->due_ms > p->took_ms ? now_ms - p->due_ms : p->took_ms;
    p->activity = activity;
    p->polled_ms = now_ms;
}

bool hf_copy_slowness_note(struct hf_copy_slowness *s, bool delays, uint64_t now_ms)
{
    uint64_t passed_ms = now_ms - s->polled_ms < POLL_MAX_MS ? now_ms - s->polled_ms : POLL_MAX_MS;
    s->polled_ms = now_ms;
    if (delays)
        s->excess_ms = s->excess_ms + passed_ms < SLOW_MS ? s->excess_ms + passed_ms : SLOW_MS;
    else
        s->excess_ms -= passed_ms < s->excess_ms ? passed_ms : s->excess_ms;
    s->slow = s->excess_ms == SLOW_MS || (s->slow && s->excess_ms);
    return s->slow;
}
