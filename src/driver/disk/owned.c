#include "driver/disk/owned.h"

#include <errno.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "driver/disk/disk.h"
#include "driver/disk/kin.h"
#include "driver/disk/reservation_device.h"
#include "driver/disk/storage.h"

#define TRIES_MAX 1000000u /* the daemon writes some hundred bytes */

/* Written by the daemon alone. turn is odd while it writes; a copy is good when it was even, and
 * the same, before and after. */
struct entry {
    atomic_uint turn;
    struct hf_owned owned;
};

struct table {
    atomic_uint count; /* slots that were ever used: the others have no memory */
    struct entry entries[HF_OWNED_MAX];
};

static struct table *table; /* NULL = nobody tells */

int hf_owned_open(void)
{
    if (table)
        return 0;
    void *shared = mmap(NULL, sizeof(*table), PROT_READ | PROT_WRITE,
                        MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (shared == MAP_FAILED)
        return -errno;
    table = shared;
    return 0;
}

void hf_owned_tell(unsigned slot, const struct hf_owned *owned)
{
    HF_ASSERT(table && slot < HF_OWNED_MAX);
    struct entry *entry = &table->entries[slot];
    unsigned count = atomic_load(&table->count);
    if (slot >= count ? !owned->instance[0] : memcmp(&entry->owned, owned, sizeof(*owned)) == 0)
        return;
    atomic_fetch_add(&entry->turn, 1);
    atomic_thread_fence(memory_order_seq_cst);
    memcpy(&entry->owned, owned, sizeof(*owned));
    atomic_thread_fence(memory_order_seq_cst);
    atomic_fetch_add(&entry->turn, 1);
    if (slot >= count)
        atomic_store(&table->count, slot + 1);
}

static void read_entry(struct entry *entry, struct hf_owned *ret)
{
    for (unsigned tries = 0; tries < TRIES_MAX; tries++) {
        unsigned turn = atomic_load(&entry->turn);
        atomic_thread_fence(memory_order_seq_cst);
        memcpy(ret, &entry->owned, sizeof(*ret));
        atomic_thread_fence(memory_order_seq_cst);
        if (!(turn & 1) && atomic_load(&entry->turn) == turn)
            return;
    }
    *ret = (struct hf_owned){0}; /* it died while it wrote, and so do its workers */
}

/* The next slot from *slot on whose instance some node has, and is not the request's. */
static bool next_other(const struct hf_driver_request *request, unsigned *slot,
                       struct hf_owned *ret)
{
    while (table && *slot < atomic_load(&table->count)) {
        read_entry(&table->entries[(*slot)++], ret);
        if (ret->node && strcmp(ret->instance, request->instance) != 0)
            return true;
    }
    return false;
}

bool hf_owned_elsewhere(const struct hf_driver_request *request)
{
    struct hf_owned owned;
    if (!table || request->slot >= atomic_load(&table->count))
        return false;
    read_entry(&table->entries[request->slot], &owned);
    return owned.node && owned.node != request->node &&
           strcmp(owned.instance, request->instance) == 0;
}

bool hf_owned_is_known(const char *instance)
{
    struct hf_owned owned;
    for (unsigned slot = 0; table && slot < atomic_load(&table->count); slot++) {
        read_entry(&table->entries[slot], &owned);
        if (strcmp(owned.instance, instance) == 0)
            return true;
    }
    return false;
}

/* An inactive logical volume has no device to compare, but its volume group does. */
static bool has_member(const char *volume, const struct hf_kin_line *line, enum hf_kin least)
{
    struct hf_driver_disk disk = {0};
    struct hf_members members;
    struct hf_kin_line theirs;
    memcpy(disk.device, volume, sizeof(disk.device));
    bool known = hf_storage_members(&disk, 1, HF_LOOKUP_CACHED, &members, NULL);
    for (uint32_t m = 0; known && m < members.count; m++) {
        hf_kin_read(members.list[m].device, &theirs);
        /* The cache can name a closed LUKS mapping, whose number has been reused since. */
        if (theirs.count && strncmp(theirs.devices[0].identity, "CRYPT-", 6) != 0 &&
            !hf_kin_uses_lvm(&theirs) && hf_kin_compare(line, &theirs) >= least)
            return true;
    }
    return false;
}

/* One of its disks is that device, which is read when it is needed for the first time. */
static bool has_disk(const struct hf_owned *owned, const char *device, struct hf_kin_line *line,
                     enum hf_kin least)
{
    struct hf_kin_line theirs;
    if (!line->count)
        hf_kin_read(device, line);
    for (unsigned d = 0; d < HF_DRIVER_DISKS_MAX && owned->devices[d][0]; d++) {
        hf_kin_read(owned->devices[d], &theirs);
        if (theirs.count ? hf_kin_compare(line, &theirs) >= least
                         : has_member(owned->devices[d], line, least))
            return true;
    }
    return false;
}

bool hf_owned_key(const struct hf_driver_request *request, const char *device, uint64_t key,
                  struct hf_owned *ret)
{
    struct hf_kin_line line = {.count = 0};
    unsigned slot = 0;
    while (next_other(request, &slot, ret))
        if (hf_key_make(request->cluster_tag, ret->node, ret->generation) == key &&
            has_disk(ret, device, &line, HF_KIN_PARTS))
            return true;
    return false;
}

static bool has_key(const char *device, uint64_t key)
{
    struct hf_reservation_state state = {0};
    int fd = -1;
    bool found = hf_disk_open(device, &fd) == 0 && hf_pr_read_keys(fd, &state) == 0 &&
                 hf_reservation_registered(&state, key);
    if (fd >= 0)
        (void)close(fd);
    return found;
}

bool hf_owned_alike(const struct hf_driver_request *request, const char *device, uint64_t key,
                    struct hf_owned *ret)
{
    struct hf_kin_line line, theirs;
    unsigned slot = 0;
    uint64_t ours = hf_key_make(request->cluster_tag, request->node, request->generation);
    hf_kin_read(device, &line);
    while (key != ours && next_other(request, &slot, ret)) {
        bool same = hf_key_make(request->cluster_tag, ret->node, ret->generation) == key;
        for (unsigned d = 0; same && d < HF_DRIVER_DISKS_MAX && ret->devices[d][0]; d++) {
            hf_kin_read(ret->devices[d], &theirs);
            if (hf_kin_compare(&line, &theirs) == HF_KIN_ALIKE && has_key(ret->devices[d], ours))
                return true;
        }
    }
    return false;
}

/* Its slot and since when; one that has its disks comes first, one of which nothing was told last.
 */
static uint64_t own_since(const struct hf_driver_request *request, unsigned *ret_slot)
{
    struct hf_owned owned;
    for (*ret_slot = 0; *ret_slot < atomic_load(&table->count); (*ret_slot)++) {
        read_entry(&table->entries[*ret_slot], &owned);
        if (owned.node == request->node && strcmp(owned.instance, request->instance) == 0)
            return owned.begun ? 0 : owned.since_ms;
    }
    return UINT64_MAX;
}

bool hf_owned_first(const struct hf_driver_request *request, const char *device,
                    struct hf_owned *ret)
{
    struct hf_kin_line line = {.count = 0};
    unsigned slot = 0, own_slot = 0;
    uint64_t since_ms = table ? own_since(request, &own_slot) : 0;
    while (next_other(request, &slot, ret)) {
        bool same_key = ret->node == request->node && ret->generation == request->generation;
        bool first = ret->begun || ret->since_ms < since_ms ||
                     (ret->since_ms == since_ms && slot <= own_slot);
        if (first && (same_key || !request->reserve || !ret->begun) &&
            has_disk(ret, device, &line, request->reserve ? HF_KIN_PARTS : HF_KIN_SAME))
            return true;
    }
    return false;
}

bool hf_owned_here(const struct hf_driver_request *request, const char *device,
                   struct hf_owned *ret)
{
    struct hf_kin_line line = {.count = 0};
    unsigned slot = 0;
    while (next_other(request, &slot, ret))
        if (ret->node == request->node && has_disk(ret, device, &line, HF_KIN_SAME))
            return true;
    return false;
}

static bool is_mounted(const struct hf_driver_disk *disk)
{
    struct stat place;
    dev_t number;
    return disk->mount[0] && stat(disk->mount, &place) == 0 &&
           hf_disk_number(disk->device, &number) == 0 && place.st_dev == number;
}

static bool is_left(const struct hf_driver_request *request, const struct hf_driver_disk *disk)
{
    struct hf_kin_line line = {.count = 0};
    struct hf_owned other;
    unsigned slot = 0;
    while (next_other(request, &slot, &other))
        if (other.node == request->node && other.begun &&
            has_disk(&other, disk->device, &line, HF_KIN_SAME))
            return !is_mounted(disk);
    return false;
}

const struct hf_driver_request *hf_owned_leave(const struct hf_driver_request *request,
                                               struct hf_driver_request *room)
{
    bool any = false;
    for (uint32_t d = 0; d < request->disk_count && d < HF_DRIVER_DISKS_MAX; d++)
        any |= is_left(request, &request->disks[d]);
    if (!any)
        return request; /* a copy would keep its pages resident */
    *room = *request;
    room->disk_count = 0;
    for (uint32_t d = 0; d < request->disk_count && d < HF_DRIVER_DISKS_MAX; d++)
        if (!is_left(request, &request->disks[d]))
            room->disks[room->disk_count++] = request->disks[d];
    return room;
}
