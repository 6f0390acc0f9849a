/* storage_follow.c - the thread that rereads and repairs the members of a running instance. */
#include "driver/disk/storage_follow.h"

#include <stdlib.h>

#include "base/clock.h"
#include "driver/process/turns.h"

#define INTERVAL_MS 500U
#define UNCHANGED_MS 10000U /* between lookups while the revision stays the same */
#define DEGRADED_MS 5000U
#define REPAIR_PAUSE_MAX_MS 600000U

struct hf_follower {
    const struct hf_driver_request *request;
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t changed;
    bool stopping, urgent, fresh;
    uint64_t repaired_ms, pause_ms; /* only the thread uses these */
    struct hf_members members;
};

/* Returns false at the deadline. */
static bool wait_until(struct hf_follower *follower, uint64_t until_ms)
{
    struct timespec until = {(time_t)(until_ms / 1000), (long)(until_ms % 1000) * 1000000};
    return pthread_cond_clockwait(&follower->changed, &follower->lock, CLOCK_MONOTONIC, &until) ==
           0;
}

/* Each failure of a leg pauses the database, so one that keeps failing is retried less often. */
static void repair(struct hf_follower *follower)
{
    uint64_t since_ms = hf_monotonic_ms() - follower->repaired_ms;
    if (since_ms < follower->pause_ms || !hf_storage_repair(follower->request))
        return;
    follower->repaired_ms = hf_monotonic_ms();
    if (!follower->pause_ms || since_ms > follower->pause_ms + REPAIR_PAUSE_MAX_MS)
        follower->pause_ms = DEGRADED_MS;
    else if (follower->pause_ms < REPAIR_PAUSE_MAX_MS)
        follower->pause_ms *= 2;
}

static void *follow(void *argument)
{
    struct hf_follower *follower = argument;
    const struct hf_driver_request *request = follower->request;
    struct hf_members members;
    uint64_t known = 0;
    uint64_t due_ms = 0;
    pthread_mutex_lock(&follower->lock);
    while (!follower->stopping) {
        if (!follower->urgent &&
            wait_until(follower, hf_turns_next(hf_monotonic_ms(), INTERVAL_MS)))
            continue;
        uint64_t revision = hf_storage_revision();
        if (!follower->urgent && revision == known && hf_monotonic_ms() < due_ms)
            continue;
        known = revision;
        follower->urgent = false;
        pthread_mutex_unlock(&follower->lock);
        bool complete = hf_storage_members(request->disks, request->disk_count, HF_LOOKUP_CURRENT,
                                           &members, NULL);
        complete &= !members.uncertain;
        pthread_mutex_lock(&follower->lock);
        follower->members = members;
        follower->fresh = complete;
        due_ms = hf_monotonic_ms() + (complete ? UNCHANGED_MS : 2 * INTERVAL_MS);
        pthread_cond_broadcast(&follower->changed);
        if (!complete || members.redundancy == HF_REDUNDANCY_INTACT || follower->stopping)
            continue;
        pthread_mutex_unlock(&follower->lock);
        repair(follower);
        due_ms = hf_monotonic_ms() + DEGRADED_MS;
        pthread_mutex_lock(&follower->lock);
    }
    pthread_mutex_unlock(&follower->lock);
    return NULL;
}

struct hf_follower *hf_follower_start(const struct hf_driver_request *request)
{
    bool pooled = false;
    for (uint32_t d = 0; d < request->disk_count && d < HF_DRIVER_DISKS_MAX; d++)
        pooled |= hf_storage_is_pooled(&request->disks[d]);
    struct hf_follower *follower = pooled ? calloc(1, sizeof(*follower)) : NULL;
    if (!follower)
        return NULL;
    follower->request = request;
    pthread_mutex_init(&follower->lock, NULL);
    pthread_cond_init(&follower->changed, NULL);
    if (hf_turns_thread(follow, follower, &follower->thread) == 0)
        return follower;
    free(follower);
    return NULL;
}

void hf_follower_stop(struct hf_follower *follower)
{
    if (!follower)
        return;
    pthread_mutex_lock(&follower->lock);
    follower->stopping = true;
    pthread_cond_broadcast(&follower->changed);
    pthread_mutex_unlock(&follower->lock);
    (void)pthread_join(follower->thread, NULL);
    free(follower);
}

bool hf_follower_take(struct hf_follower *follower, uint32_t wait_ms, struct hf_members *ret)
{
    if (!follower)
        return false;
    pthread_mutex_lock(&follower->lock);
    if (wait_ms) {
        follower->urgent = true;
        pthread_cond_broadcast(&follower->changed);
        (void)wait_until(follower, hf_monotonic_ms() + wait_ms);
    }
    bool fresh = follower->fresh;
    if (fresh)
        *ret = follower->members;
    follower->fresh = false;
    pthread_mutex_unlock(&follower->lock);
    return fresh;
}
