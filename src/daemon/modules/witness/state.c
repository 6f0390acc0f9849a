/*
 * state.c - passes snapshots of the cluster state between the core and the witness disk process
 * (driver/witness/witness.h).
 *
 * If the process is busy or gone, the request is dropped and the core repeats it. A write error
 * goes to the core and `status`, and is logged once.
 */
#include <stdio.h>
#include <string.h>

#include "daemon/modules/witness/internal.h"

_Static_assert(HF_WITNESS_PLACED == HF_WITNESS_HOLDERS, "who counts with it has a place on it");

static void submit(struct hf_host *host, const struct hf_event_witness *result)
{
    struct hf_event event = {.type = HF_EVENT_WITNESS, .witness = *result};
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

/* Each message is preceded by its length, as written by fill(). */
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
            size = (uint32_t)left; /* the checksum prevents this; the core would reject it */
        submit(host,
               &(struct hf_event_witness){.news = HF_NEWS_FOUND, .bytes = state, .length = size});
        state += size;
        left -= size;
    }
    submit(host, &(struct hf_event_witness){
                     .news = HF_NEWS_READ, .mark = report->mark, .term = report->term});
}

/* Returns the length, or 0 if the state is too large. */
static uint64_t fill(struct hf_host *host, uint8_t *buffer)
{
    uint64_t length = 0;
    uint32_t cursor = 0, size;
    do {
        if (length + sizeof(size) + HF_MESSAGE_MAX > HF_WITNESS_STATE_MAX)
            return 0;
        size = (uint32_t)hf_core_snapshot(host->core, &cursor, buffer + length + sizeof(size),
                                          HF_MESSAGE_MAX);
        memcpy(buffer + length, &size, sizeof(size));
        length += size ? sizeof(size) + size : 0;
    } while (size);
    return length;
}

void hf_witness_state_write(struct hf_host *host, const struct hf_action *action)
{
    struct witness *w = HF_STATE(host, witness);
    struct hf_witness *disk = w->disk;
    const struct hf_state *state = hf_core_state(host->core);
    uint8_t *buffer = disk ? hf_witness_room(disk) : NULL;
    if (!buffer)
        return;
    const struct hf_witness_slot slot = {.use = state->witness,
                                         .epoch = state->epoch,
                                         .index = state->index,
                                         .length = fill(host, buffer)};
    hf_witness_write(disk, action->id, &slot);
}

void hf_witness_state_written(struct hf_host *host, const struct hf_witness_report *report)
{
    struct witness *w = HF_STATE(host, witness);
    char *unwritten = w->status.unwritten;
    if (report->text[0] && strcmp(unwritten, report->text) != 0)
        hf_log_error("witness disk: cannot write the cluster state: %s", report->text);
    (void)snprintf(unwritten, sizeof(w->status.unwritten), "%s", report->text);
    submit(host,
           &(struct hf_event_witness){.news = report->text[0] ? HF_NEWS_FAILED : HF_NEWS_HOLDS,
                                      .mark = report->mark});
}
