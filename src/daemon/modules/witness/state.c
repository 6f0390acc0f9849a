/*
 * state.c - the replicated state on the witness disk, between the core and the process at
 * the disk (driver/witness/witness.h).
 *
 * Happy path: the core wants its state to stand there: it is copied as it is now, written, and the
 * core is told; or it wants to know what stands there, and gets it message by message. Failure
 * modes: the process is busy or gone -> nothing happens, and the core asks again; the state cannot
 * be written -> the core is told, it is logged once, and `status` says it.
 */
#include <stdio.h>
#include <string.h>

#include "daemon/modules/witness/internal.h"

_Static_assert(HF_WITNESS_PLACED == HF_WITNESS_HOLDERS, "who counts with it has a place on it");

static void tell(struct hf_host *host, const struct hf_event_witness *news)
{
    struct hf_event event = {.type = HF_EVENT_WITNESS, .witness = *news};
    hf_host_submit(host, &event);
}

void hf_witness_state_read(struct hf_host *host, const struct hf_action *action)
{
    struct witness *w = HF_STATE(host, witness);
    const struct hf_state *state = hf_core_state(host->core);
    const struct hf_witness_slot own = {
        .use = state->witness, .epoch = state->epoch, .index = state->index};
    if (w->disk)
        hf_witness_read(w->disk, action->id, &own, action->place);
}

/* On the disk each message of the state stands after its length, as fill() put it there. */
void hf_witness_state_received(struct hf_host *host, const struct hf_witness_report *report,
                               const uint8_t *state)
{
    uint64_t left = state ? report->length : 0;
    uint32_t size;
    while (left > sizeof(size)) {
        memcpy(&size, state, sizeof(size));
        state += sizeof(size);
        left -= sizeof(size);
        if (size > left)
            size = (uint32_t)left; /* cannot be: there is a sum over it. The core refuses it */
        tell(host,
             &(struct hf_event_witness){.news = HF_NEWS_FOUND, .bytes = state, .length = size});
        state += size;
        left -= size;
    }
    tell(host, &(struct hf_event_witness){
                   .news = HF_NEWS_READ, .mark = report->mark, .term = report->term});
}

/* The length, or 0: it is too large. */
static uint64_t fill(struct hf_host *host, uint8_t *room)
{
    uint64_t length = 0;
    uint32_t cursor = 0, size;
    do {
        if (length + sizeof(size) + HF_MESSAGE_MAX > HF_WITNESS_STATE_MAX)
            return 0;
        size = (uint32_t)hf_core_snapshot(host->core, &cursor, room + length + sizeof(size),
                                          HF_MESSAGE_MAX);
        memcpy(room + length, &size, sizeof(size));
        length += size ? sizeof(size) + size : 0;
    } while (size);
    return length;
}

void hf_witness_state_write(struct hf_host *host, const struct hf_action *action)
{
    struct witness *w = HF_STATE(host, witness);
    struct hf_witness *disk = w->disk;
    const struct hf_state *state = hf_core_state(host->core);
    uint8_t *room = disk ? hf_witness_room(disk) : NULL;
    if (!room)
        return;
    const struct hf_witness_slot slot = {.use = state->witness,
                                         .epoch = state->epoch,
                                         .index = state->index,
                                         .length = fill(host, room)};
    hf_witness_write(disk, action->id, &slot);
}

void hf_witness_state_written(struct hf_host *host, const struct hf_witness_report *report)
{
    struct witness *w = HF_STATE(host, witness);
    char *unwritten = w->status.unwritten;
    if (report->text[0] && strcmp(unwritten, report->text) != 0)
        hf_log("witness disk: cannot write the cluster state: %s", report->text);
    (void)snprintf(unwritten, sizeof(w->status.unwritten), "%s", report->text);
    tell(host, &(struct hf_event_witness){.news = report->text[0] ? HF_NEWS_FAILED : HF_NEWS_HOLDS,
                                          .mark = report->mark});
}
