/*
 * copy_catch_up.c - fetches WAL in the background for a replica that is not streaming.
 *
 * PostgreSQL starts a WAL receiver only after it has replayed all local WAL. After a copy, or with
 * a delay, that can take longer than the source keeps WAL. Every fetched segment postpones
 * the receiver, and with it the replica's acknowledgements, so WAL that is safe stays on the
 * source.
 *
 * Normal sequence: a child process checks that the source has all local WAL, and then fetches the
 * complete segments that the source has removed or may soon remove (copy_fetch.c). It frees the
 * slot in between, so that streaming can resume.
 * Failure modes: a segment is gone everywhere -> the caller rebuilds the replica; the archive
 * cannot be read -> the same after 5 minutes, unless the copy would come from another site.
 */
#include "driver/engines/postgresql/copy_catch_up.h"

#include <errno.h>
#include <sys/mman.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/size.h"
#include "base/theirs.h"
#include "driver/engines/server/helper.h"

#define NAME "hf:catch-up"
#define POLL_MS 1000U
#define ASK_MS 3000U
#define RETRY_MS 5000U
#define SPARE_SEGMENTS 3U
#define IDLE 1 /* a status: there is nothing to fetch now */

static int find_start(struct hf_fetch *fetch, struct hf_source *source)
{
    struct hf_postgresql_control control;
    struct hf_error error;
    fetch->timeline = 0;
    if (hf_postgresql_ask_control(&fetch->request->engine, &control) < 0 ||
        control.system != source->system)
        return -EAGAIN;
    /* A server without sessions is promoted by a signal, and would not look for a new timeline. */
    if (!fetch->state->replayed &&
        source->timeline > hf_postgresql_timelines(&fetch->request->engine).written)
        return -EAGAIN;
    int r = hf_postgresql_compare(source, &error);
    if (r < 0)
        return r == -EAGAIN ? r : -ENOENT;
    uint64_t end = hf_postgresql_wal_end(fetch->request, &fetch->segment_bytes);
    if (!end)
        return -ENOENT;
    fetch->state->first = fetch->state->next = end - end % fetch->segment_bytes;
    return hf_fetch_prepare(fetch, source);
}

/* Whether the slot, which trails by up to two segments, has reached half of a limit. The local disk
 * stands for the source's. */
static bool slot_is_at_risk(const struct hf_fetch *fetch, struct hf_source *source, const char *wal)
{
    struct hf_connection *connection = &source->connection;
    uint64_t kept = fetch->state->goal - fetch->state->next + 2 * fetch->segment_bytes;
    if (hf_copy_keeps_too_much(fetch->request, wal, 2 * kept) ||
        !hf_postgresql_own_ask(connection, "SHOW max_slot_wal_keep_size",
                               hf_monotonic_ms() + ASK_MS))
        return true;
    return connection->value[0] != '-' &&
           (double)kept >= hf_size_parse(connection->value, 1 << 20) / 2;
}

/* The last segments that the source was found to have, and to lack. */
struct probe {
    uint64_t present, missing;
};

/* If the source removes the segment later, hf_catch_up_has_failed begins a new catch-up. */
static int probe_source(const struct hf_fetch *fetch, struct hf_source *source, struct probe *probe)
{
    uint64_t next = fetch->state->next;
    int r = probe->present == next ? 0 : hf_fetch_probe(fetch, source);
    if (r == -EAGAIN)
        return r;
    *(r == 0 ? &probe->present : &probe->missing) = next;
    return r == 0 ? IDLE : 0;
}

/* WAL is safe in the archive, so at most two batches of it wait in pg_wal. */
static int fetch_batch(struct hf_fetch *fetch, struct hf_source *source, struct probe *probe)
{
    const struct hf_driver_engine *engine = &fetch->request->engine;
    struct hf_fetch_state *state = fetch->state;
    struct hf_file_room room = {0};
    uint64_t size = fetch->segment_bytes;
    uint64_t batch = size > HF_FETCH_BATCH_BYTES ? size : HF_FETCH_BATCH_BYTES;
    struct hf_ship_path wal = hf_ship_path("%s/pg_wal", engine->data);
    (void)hf_theirs_room(engine->user, wal.text, &room);
    bool tight = room.free < room.size / 10 + batch;
    batch = tight ? size : batch;
    state->goal = source->position - source->position % size;
    if (state->next >= state->goal || room.free < SPARE_SEGMENTS * size ||
        (state->next > state->replayed + batch && (tight || state->origin == HF_FETCH_ARCHIVE)))
        return IDLE;
    if (state->origin == HF_FETCH_SOURCE && probe->missing != state->next &&
        !slot_is_at_risk(fetch, source, wal.text))
        return probe_source(fetch, source, probe);
    if (state->status == IDLE)
        state->status = 0;
    uint64_t most = state->next + batch;
    return hf_fetch_some(fetch, source, most < state->goal ? most : state->goal);
}

static bool has_receiver(const struct hf_driver_request *request)
{
    char title[HF_POSTGRESQL_TITLE_MAX];
    return hf_postgresql_find_title(request->instance, ": walreceiver streaming", title) != 0;
}

static int run(const struct hf_driver_request *request, unsigned option)
{
    struct hf_fetch fetch = {
        .request = request, .state = hf_fetch_state_new(HF_CHILD_FD), .advances_slot = true};
    struct hf_source source;
    struct probe probe = {0};
    uint64_t began = 0;
    (void)option;
    hf_strbuf_init(&fetch.history);
    hf_process_sleep(hf_monotonic_ms() + POLL_MS); /* most replicas stream by then */
    while (fetch.state && !has_receiver(request)) {
        hf_source_init(&source, request, request->copy.source);
        int r = hf_source_look(&source, UINT64_MAX) == HF_ANSWER_YES ? 0 : -EAGAIN;
        if (r == 0 && (source.timeline != fetch.timeline || source.system != fetch.system ||
                       source.began != began)) {
            began = source.began;
            r = find_start(&fetch, &source);
        }
        if (r < 0)
            fetch.state->awaits_file = false;
        fetch.state->status = r = r < 0 ? r : fetch_batch(&fetch, &source, &probe);
        hf_source_close(&source);
        if (r != 0)
            hf_process_sleep(hf_monotonic_ms() + (r == IDLE || r == -EAGAIN ? POLL_MS : RETRY_MS));
    }
    hf_strbuf_release(&fetch.history);
    return 0;
}

HF_HELPER(NAME, run)

void hf_catch_up_begin(struct hf_catch_up *catch_up, const struct hf_driver_request *request)
{
    if (catch_up->state)
        return;
    struct hf_child_spec spec = {.name = NAME,
                                 .fd = memfd_create(NAME, MFD_CLOEXEC),
                                 .flags = HF_CHILD_TIED | HF_CHILD_NO_SIGPIPE};
    catch_up->request = request;
    catch_up->state = spec.fd < 0 ? NULL : hf_fetch_state_new(spec.fd);
    if (catch_up->state && hf_helper_spawn(spec, request, 0, &catch_up->child) < 0)
        hf_catch_up_end(catch_up);
    hf_ship_close(&spec.fd);
}

bool hf_catch_up_poll(struct hf_catch_up *catch_up, uint64_t replayed)
{
    char amount[96];
    if (catch_up->state && hf_child_wait(&catch_up->child, 0) != -ETIMEDOUT)
        hf_catch_up_end(catch_up);
    struct hf_fetch_state *state = catch_up->state;
    if (!state)
        return false;
    state->replayed = replayed;
    uint64_t first = state->first, goal = state->goal;
    hf_advance_note(&catch_up->advance, state->next - first, goal > first ? goal - first : 0,
                    hf_monotonic_ms());
    hf_advance_text(&catch_up->advance, amount, sizeof(amount));
    const char *origin = state->origin == HF_FETCH_ARCHIVE ? "the backups" : "another member";
    if (state->awaits_file && state->status == -EAGAIN)
        hf_cut(catch_up->text, sizeof(catch_up->text), "%.*s", (int)sizeof(catch_up->text),
               state->error.text);
    else if (state->origin == HF_FETCH_SOURCE || state->status == -ENOENT)
        catch_up->text[0] = '\0';
    else if (state->status == -EIO)
        hf_cut(catch_up->text, sizeof(catch_up->text), "cannot catch up from %s: %.*s", origin,
               (int)sizeof(catch_up->text), state->error.text);
    else
        hf_cut(catch_up->text, sizeof(catch_up->text),
               "catching up from %s, because the %s no longer has the WAL: %s", origin,
               catch_up->request->copy.leads ? "other site" : "primary", amount);
    return state->holds_slot;
}

bool hf_catch_up_has_failed(struct hf_catch_up *catch_up, uint64_t waits_ms)
{
    const struct hf_fetch_state *state = catch_up->state;
    if (!state)
        return false;
    int status = state->status;
    /* The server cannot use a segment that counts as fetched. */
    if (status == IDLE && catch_up->repeated_at != state->replayed) {
        catch_up->repeated_at = state->replayed;
        hf_catch_up_end(catch_up);
        return false;
    }
    if (status == -ENOENT)
        return true;
    if (status != IDLE && catch_up->request->copy.leads)
        return false;
    uint64_t since_ms =
        catch_up->advance.moved_ms > waits_ms ? catch_up->advance.moved_ms : waits_ms;
    return catch_up->advance.started &&
           hf_monotonic_ms() >= since_ms + (status == IDLE ? RETRY_MS : HF_FETCH_GIVE_UP_MS);
}

void hf_catch_up_end(struct hf_catch_up *catch_up)
{
    if (catch_up->child.pid) {
        (void)hf_child_stop(&catch_up->child);
        (void)hf_postgresql_remove_file(&catch_up->request->engine, HF_FETCH_DRAFT);
    }
    hf_fetch_state_free(catch_up->state);
    *catch_up = (struct hf_catch_up){.repeated_at = catch_up->repeated_at};
}
