/*
 * lag.c - measures on a primary whether each replica keeps up.
 *
 * An awaited replica that is behind and does not advance is HF_SAID_SILENT. One that advances too
 * slowly is HF_SAID_LAGS.
 */
#include "driver/engines/postgresql/replication/primary.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/cut.h"
#include "base/theirs.h"
#include "driver/engines/postgresql/replication/observer.h"
#include "driver/engines/server/pace.h"

#define STEADY_MS 300U    /* it has kept up for so long before it is called near */
#define PROMOTED_MS 3000U /* for replicas to attach to a new primary */
#define STALL_MS 30000U   /* a connected replica keeps its slot through a stall of this length */

/* The flushed WAL can end within a record, which no replica can replay yet. */
static uint64_t replayable(struct primary *primary)
{
    uint64_t furthest = 0, position = primary->facts[POSITION];
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++) {
        if (facts_of(primary, k)[REPLAYED] > furthest)
            furthest = facts_of(primary, k)[REPLAYED];
    }
    return furthest && furthest < position && !hf_pg_primary_commit_waits(primary) ? furthest
                                                                                   : position;
}

/* A new WAL receiver begins at the start of a segment, so it can advance below the flushed
 * position. That is progress unless the receiver keeps failing and beginning again. */
static uint64_t written_by(struct replica *replica, const uint64_t *facts, uint64_t flushed,
                           uint64_t now_ms)
{
    if (replica->sender != facts[SENDER])
        replica->sender_ms = now_ms;
    replica->sender = facts[SENDER];
    bool lasts = replica->sender && now_ms >= replica->sender_ms + STEADY_MS;
    return facts[WRITTEN] > flushed || (lasts && facts[WRITTEN]) ? facts[WRITTEN] : flushed;
}

static void track(struct primary *primary, unsigned k, uint64_t now_ms)
{
    const uint64_t *facts = facts_of(primary, k);
    struct replica *replica = &primary->replicas[k];
    uint64_t position = primary->facts[POSITION];
    uint64_t flushed = facts[FLUSHED] ? facts[FLUSHED] : facts[SLOT];
    primary->reply.copies.of[k].streams = facts[STREAMS];
    primary->reply.copies.of[k].behind = flushed && flushed < position ? position - flushed : 0;
    /* A copy or a fetch advances the slot too, but releases no commit. */
    if (facts[SENDER] || !replica->flushed || flushed >= position)
        replica->flushed = flushed;
    hf_copy_progress_note(&replica->received, position, replica->flushed,
                          written_by(replica, facts, replica->flushed, now_ms) + replica->flushed,
                          now_ms);
    if (primary->facts[WAITS] == FOR_REPLAY && facts[SENDER])
        hf_copy_progress_note(&replica->confirmed,
                              primary->request->copy.awaited >> k & 1 ? replayable(primary)
                                                                      : position,
                              facts[REPLAYED], facts[REPLAYED], now_ms);
    else
        replica->confirmed = replica->received;
    if (!facts[STREAMS] || !facts[FLUSHED] || replica->received.lag_ms >= HF_SILENT_MS)
        replica->steady_ms = 0;
    else if (!replica->steady_ms)
        replica->steady_ms = now_ms;
}

static void note_port(struct primary *primary, unsigned k)
{
    char query[96];
    uint64_t port;
    (void)snprintf(query, sizeof(query),
                   "SELECT client_port FROM pg_stat_get_activity(%" PRIu64 ")",
                   facts_of(primary, k)[SENDER]);
    if (hf_pg_primary_query(primary, query) && hf_pace_numbers(primary->main.value, &port, 1))
        hf_observer_note_port(k, (uint16_t)port);
}

uint64_t hf_pg_primary_measure_replica(struct primary *primary, unsigned k, uint64_t now_ms)
{
    const struct hf_driver_copy *copy = &primary->request->copy;
    const struct replica *replica = &primary->replicas[k];
    const uint64_t *facts = facts_of(primary, k);
    track(primary, k, now_ms);
    if (k >= copy->count || k == HF_SITE_INDEX(copy->replicated))
        return 0;
    if (facts[FLUSHED] && hf_observer_needs_port(k))
        note_port(primary, k);
    bool awaited = copy->awaited >> k & 1;
    /* After a start, the replicas have to find the primary first. */
    bool found = primary->facts[RUNS_MS] > (copy->replicated ? PROMOTED_MS : 3 * HF_SILENT_MS);
    bool silent = awaited && found && now_ms >= replica->confirmed.moved_ms + HF_SILENT_MS;
    bool lags = facts[SENDER] && replica->confirmed.lag_ms >= HF_SILENT_MS;
    bool near = replica->steady_ms && now_ms >= replica->steady_ms + STEADY_MS &&
                replica->received.measured && (replica->confirmed.measured || lags);
    if (awaited && primary->proof.position && facts[FLUSHED] >= primary->proof.position)
        primary->proof.members |= (uint8_t)(1U << k);
    uint64_t said = primary->proof.members >> k & 1 ? HF_SAID_PROVED(k) : 0;
    if (silent)
        return said | HF_SAID_SILENT(k);
    return said | (near ? HF_SAID_NEAR(k) : 0) | (lags ? HF_SAID_LAGS(k) : 0);
}

uint8_t hf_pg_primary_find_held(struct primary *primary, uint64_t now_ms)
{
    const struct hf_driver_copy *copy = &primary->request->copy;
    unsigned stopped = 0, held = 0;
    for (unsigned k = 0; k < copy->count; k++) {
        uint64_t moved_ms = primary->replicas[k].confirmed.moved_ms;
        if (!(copy->awaited >> k & 1))
            continue;
        stopped += now_ms >= moved_ms + HF_COPY_HELD_MS;
        held |= (unsigned)hf_copy_is_held(moved_ms, now_ms) << k;
    }
    return held && stopped > copy->slack && hf_pg_primary_commit_waits(primary) ? (uint8_t)held : 0;
}

void hf_pg_primary_warn_of_slowness(struct primary *primary, uint64_t said, uint64_t now_ms)
{
    const struct hf_driver_copy *copy = &primary->request->copy;
    unsigned late = 0;
    for (unsigned k = 0; k < copy->count; k++)
        late |= (unsigned)(primary->replicas[k].confirmed.lag_ms >= HF_COPY_HELD_MS) << k &
                copy->awaited;
    if (__builtin_popcount(late) <= copy->slack || !hf_pg_primary_commit_waits(primary))
        late = 0;
    for (unsigned k = 0; k < copy->count; k++) {
        bool delays = late >> k & 1 && !(said & HF_SAID_SILENT(k));
        if (hf_copy_slowness_note(&primary->replicas[k].slowness, delays, now_ms) &&
            !primary->reply.text[0])
            hf_cut(primary->reply.text, sizeof(primary->reply.text), HF_COPY_SLOW_TEXT,
                   copy->members[k]);
    }
}

uint8_t hf_pg_primary_slots_to_keep(const struct primary *primary, uint64_t now_ms)
{
    const struct hf_driver_request *request = primary->request;
    struct hf_file_room room;
    unsigned steady = 0, advancing = 0, awaited = request->copy.awaited;
    if (hf_theirs_room(request->engine.user, hf_ship_path("%s/pg_wal", request->engine.data).text,
                       &room) < 0)
        return UINT8_MAX;
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++) {
        const struct replica *replica = &primary->replicas[k];
        steady |= (unsigned)(replica->steady_ms != 0) << k;
        if (facts_of(primary, k)[SENDER] && now_ms < replica->received.moved_ms + STALL_MS &&
            (primary->reply.copies.of[k].behind / 2 < room.free || room.free > room.size / 10))
            advancing |= 1U << k;
    }
    bool needed = __builtin_popcount(awaited & ~steady) > request->copy.slack;
    return (uint8_t)(steady | advancing | (needed ? awaited : 0));
}
