#include "driver/network/guard.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>

#include "base/assert.h"
#include "driver/addresses.h"

/* turn is odd while it is allowed; only the daemon changes it, which waits for no worker. */
struct entry {
    atomic_uint turn;
    unsigned seen_turn; /* in which seen was written */
    pthread_mutex_t held;
};

static struct entry *entries; /* NULL = nobody opened it */
/* Separate from the locks, so that unused slots take no memory. */
static struct hf_address_link (*seen)[HF_DRIVER_ADDRESSES_MAX + 1];

static int make_locks(void)
{
    pthread_mutexattr_t kind;
    int r = pthread_mutexattr_init(&kind);
    if (r == 0)
        r = pthread_mutexattr_setpshared(&kind, PTHREAD_PROCESS_SHARED);
    if (r == 0)
        r = pthread_mutexattr_setrobust(&kind, PTHREAD_MUTEX_ROBUST);
    for (unsigned e = 0; r == 0 && e < HF_GUARD_MAX; e++)
        r = pthread_mutex_init(&entries[e].held, &kind);
    (void)pthread_mutexattr_destroy(&kind);
    return -r;
}

int hf_guard_open(void)
{
    if (entries)
        return 0;
    void *shared = mmap(NULL, HF_GUARD_MAX * (sizeof(*entries) + sizeof(*seen)),
                        PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (shared == MAP_FAILED)
        return -errno;
    entries = shared;
    seen = (void *)(entries + HF_GUARD_MAX);
    return make_locks();
}

void hf_guard_allow(unsigned slot, bool allowed)
{
    HF_ASSERT(entries && slot < HF_GUARD_MAX);
    if ((atomic_load(&entries[slot].turn) & 1) != allowed)
        atomic_fetch_add(&entries[slot].turn, 1);
}

void hf_guard_hold(unsigned slot)
{
    HF_ASSERT(slot < HF_GUARD_MAX);
    if (entries && pthread_mutex_lock(&entries[slot].held) == EOWNERDEAD)
        (void)pthread_mutex_consistent(&entries[slot].held);
}

void hf_guard_leave(unsigned slot)
{
    if (entries)
        (void)pthread_mutex_unlock(&entries[slot].held);
}

struct hf_address_link *hf_guard_enter(unsigned slot)
{
    static struct hf_address_link anybody[HF_DRIVER_ADDRESSES_MAX + 1];
    hf_guard_hold(slot);
    if (!entries)
        return anybody;
    struct entry *entry = &entries[slot];
    unsigned turn = atomic_load(&entry->turn);
    if (!(turn & 1)) {
        hf_guard_leave(slot);
        return NULL;
    }
    if (entry->seen_turn != turn)
        memset(seen[slot], 0, sizeof(seen[slot]));
    entry->seen_turn = turn;
    return seen[slot];
}
