#include "driver/witness/places.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"

#define BLOCK HF_WITNESS_BLOCK
#define TABLE_AT (512u << 10)
#define TABLE_BLOCKS 4u /* of a node */
#define PLACES_AT (1u << 20)
#define PLACES (2 * HF_WITNESS_PLACED)

_Static_assert(HF_WITNESS_PLACED *TABLE_BLOCKS <= HF_WITNESS_NODES, "the table fits disk->room");

static uint64_t place_size(const struct hf_witness_disk *disk)
{
    HF_ASSERT(disk->size > PLACES_AT); /* an open disk is larger */
    uint64_t part = (disk->size - PLACES_AT) / PLACES & ~(uint64_t)(BLOCK - 1);
    return part > HF_WITNESS_STATE_MAX ? HF_WITNESS_STATE_MAX : part;
}

static uint64_t place_at(const struct hf_witness_disk *disk, unsigned place)
{
    return PLACES_AT + place * place_size(disk);
}

static uint64_t table_at(unsigned node, unsigned block)
{
    return TABLE_AT + (uint64_t)(node * TABLE_BLOCKS + block) * BLOCK;
}

static uint64_t whole_blocks(uint64_t length)
{
    return (length + BLOCK - 1) & ~(uint64_t)(BLOCK - 1);
}

static int synced(const struct hf_witness_disk *disk, int r)
{
    return r < 0 ? r : fdatasync(disk->fd) < 0 ? -errno : 0;
}

/* What the table says: of a place with nothing of this use, or nothing whole, length is 0.
 * ret_later: the places with something newer of another use. */
static int read_table(struct hf_witness_disk *disk, const struct hf_witness_slot *own,
                      struct hf_witness_slot *slots, uint64_t *ret_term, uint32_t *ret_later)
{
    size_t length = (size_t)HF_WITNESS_PLACED * TABLE_BLOCKS * BLOCK;
    int r = hf_witness_disk_pread(disk, disk->room, length, TABLE_AT);
    *ret_term = 0;
    *ret_later = 0;
    for (unsigned p = 0; r == 0 && p < PLACES; p++) {
        const uint8_t *of_node = disk->room + (size_t)(p / 2) * TABLE_BLOCKS * BLOCK;
        uint64_t term = hf_witness_term_decode(of_node);
        if (term > *ret_term)
            *ret_term = term;
        bool whole = hf_witness_slot_decode(of_node + (size_t)(1 + p % 2) * BLOCK, place_size(disk),
                                            &slots[p]);
        if (whole && slots[p].use != own->use && hf_witness_slot_newer(&slots[p], own))
            *ret_later |= 1u << p;
        if (!whole || slots[p].use != own->use)
            slots[p] = (struct hf_witness_slot){0};
    }
    return r;
}

/* It stands there before anything is read: whoever takes the disk after that finds it. */
static int take_term(struct hf_witness_disk *disk, uint64_t term)
{
    memset(disk->room, 0, BLOCK);
    hf_witness_term_encode(term, disk->room);
    return synced(disk, hf_witness_disk_pwrite(disk, disk->room, BLOCK, table_at(disk->self, 0)));
}

static unsigned newest(const struct hf_witness_slot *slots)
{
    unsigned best = 0;
    for (unsigned p = 1; p < PLACES; p++) {
        if (slots[p].length &&
            (!slots[best].length || hf_witness_slot_newer(&slots[p], &slots[best])))
            best = p;
    }
    return best;
}

int hf_witness_places_read(struct hf_witness_disk *disk, const struct hf_witness_slot *own,
                           uint64_t above, uint8_t *room, struct hf_witness_slot *ret,
                           uint64_t *ret_term)
{
    struct hf_witness_slot slots[PLACES];
    uint64_t highest;
    uint32_t later;
    *ret = (struct hf_witness_slot){0};
    if (disk->self >= HF_WITNESS_PLACED)
        return -EFBIG;
    int r = read_table(disk, own, slots, &highest, &later);
    *ret_term = (highest > above ? highest : above) + 1;
    if (r == 0 && later)
        return -ESTALE;
    if (r == 0)
        r = take_term(disk, *ret_term);
    for (unsigned tried = 0; r == 0 && tried < PLACES; tried++) {
        struct hf_witness_slot *slot = &slots[newest(slots)];
        if (!slot->length)
            return 0;
        r = hf_witness_disk_pread(disk, room, whole_blocks(slot->length),
                                  place_at(disk, (unsigned)(slot - slots)));
        *ret = *slot;
        if (r == 0 && hf_witness_sum(room, slot->length) == slot->sum)
            return 0;
        slot->length = 0; /* it was written in part: the next one counts */
        *ret = *slot;
    }
    return r;
}

/* Held until the disk is closed, which a process that hangs in the kernel does last. */
static int lock_out_earlier(const struct hf_witness_disk *disk)
{
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    if (fcntl(disk->fd, F_SETLK, &lock) == 0)
        return 0;
    return errno == EACCES || errno == EAGAIN ? -EBUSY : -errno;
}

static int forget(struct hf_witness_disk *disk, uint32_t places)
{
    int r = 0;
    memset(disk->room, 0, BLOCK);
    for (; places && r == 0; places &= places - 1) {
        unsigned p = (unsigned)__builtin_ctz(places);
        r = synced(disk,
                   hf_witness_disk_pwrite(disk, disk->room, BLOCK, table_at(p / 2, 1u + p % 2)));
    }
    return r;
}

int hf_witness_places_write(struct hf_witness_disk *disk, uint8_t *room,
                            const struct hf_witness_slot *slot)
{
    struct hf_witness_slot slots[PLACES], whole = *slot;
    uint64_t term, length = whole_blocks(slot->length);
    uint32_t later;
    if (disk->self >= HF_WITNESS_PLACED || slot->length == 0 || length > place_size(disk))
        return -EFBIG;
    int r = lock_out_earlier(disk);
    if (r == 0)
        r = hf_witness_disk_claim(disk);
    if (r == 0)
        r = read_table(disk, slot, slots, &term, &later);
    if (r < 0)
        return r;
    const struct hf_witness_slot *own = &slots[2 * disk->self];
    bool second = own[0].length && (!own[1].length || hf_witness_slot_newer(&own[0], &own[1]));
    memset(room + slot->length, 0, length - slot->length);
    whole.sum = hf_witness_sum(room, slot->length);
    r = synced(
        disk, hf_witness_disk_pwrite(disk, room, length, place_at(disk, 2u * disk->self + second)));
    if (r < 0)
        return r;
    memset(disk->room, 0, BLOCK);
    hf_witness_slot_encode(&whole, disk->room);
    r = synced(disk,
               hf_witness_disk_pwrite(disk, disk->room, BLOCK, table_at(disk->self, 1u + second)));
    return r < 0 ? r : forget(disk, later & ~(1u << (2u * disk->self + second)));
}
