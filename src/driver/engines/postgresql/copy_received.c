/*
 * copy_received.c - the WAL that a standby has received, across its restarts.
 *
 * A restarted server takes the first unreadable record for the end of its WAL. The flushed position
 * is therefore saved once a second, as a lower bound that a promotion has to reach.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/size.h"
#include "driver/engines/postgresql/copy.h"
#include "driver/engines/postgresql/shipper.h"
#include "driver/engines/postgresql/wal.h"
#include "driver/engines/server/copy.h"

#define QUICK_BYTES (UINT64_C(64) << 20)
#define TELL_MS 1000U
#define DAMAGED " damaged"

struct received {
    uint64_t timeline, position;
    bool damaged; /* more was received, but could not be read */
};

static struct received load(const struct hf_driver_engine *engine)
{
    char text[64], *rest;
    if (hf_server_read_file(engine->user, engine->data, HF_RECEIVED_FILE, text, sizeof(text)) < 0)
        text[0] = '\0';
    uint64_t timeline = strtoull(text, &rest, 10);
    return (struct received){timeline, strtoull(rest, NULL, 10), strstr(rest, DAMAGED) != NULL};
}

static int store(const struct hf_driver_request *request, struct received received)
{
    return hf_copy_data_write(request, HF_RECEIVED_FILE,
                              hf_ship_path("%" PRIu64 " %" PRIu64 "%s\n", received.timeline,
                                           received.position, received.damaged ? DAMAGED : "")
                                  .text);
}

uint64_t hf_postgresql_received(const struct hf_driver_request *request)
{
    return load(&request->engine).position;
}

bool hf_postgresql_lost_received(const struct hf_driver_request *request)
{
    return load(&request->engine).damaged;
}

/* Streaming restarts at the beginning of a segment, but only a new timeline discards WAL. */
void hf_postgresql_note_received(const struct hf_driver_request *request, uint64_t timeline,
                                 uint64_t position)
{
    struct received before = load(&request->engine);
    if (before.position < position || before.timeline != timeline)
        (void)store(request, (struct received){timeline, position, before.damaged});
}

void hf_postgresql_forget_received(const struct hf_driver_request *request)
{
    (void)hf_postgresql_remove_file(&request->engine, HF_RECEIVED_FILE);
}

/* From now on the marker alone prevents a promotion, so deleting it accepts the loss. */
void hf_postgresql_note_damage(const struct hf_driver_request *request)
{
    if (hf_copy_data_touch(request, HF_WAL_DAMAGED_FILE) == 0)
        (void)store(request, (struct received){.damaged = true});
}

static bool inspect_segment(void *argument, const char *name)
{
    struct hf_wal *wal = argument;
    struct hf_segment_header header;
    if (!hf_postgresql_is_segment(name))
        return true;
    uint32_t timeline = (uint32_t)strtoul(hf_ship_path("%.8s", name).text, NULL, 16);
    if (timeline > wal->timeline) {
        wal->earlier += timeline - wal->timeline;
        wal->timeline = timeline;
    }
    if (!wal->file_bytes &&
        hf_postgresql_read_segment(wal->user, hf_ship_path("%s/pg_wal/%s", wal->data, name).text,
                                   &header)) {
        wal->file_bytes = header.segment_bytes;
        wal->page_bytes = header.page_bytes;
    }
    return true;
}

int hf_postgresql_read_from(const struct hf_driver_engine *engine, uint64_t position,
                            struct hf_wal *ret)
{
    *ret = (struct hf_wal){
        .user = engine->user, .data = engine->data, .timeline = 1, .next = position};
    (void)hf_postgresql_each_entry(engine->user, hf_ship_path("%s/pg_wal", engine->data).text,
                                   inspect_segment, ret);
    return hf_wal_advance(ret);
}

struct reading {
    json_t *locations;
    uint64_t first, tell_ms;
};

static _Thread_local struct {
    hf_driver_reply_fn send;
    void *user;
} listener;

void hf_postgresql_report_reading(hf_driver_reply_fn send, void *user)
{
    listener.send = send;
    listener.user = user;
}

static void add_location(void *context, const char *location)
{
    const struct reading *reading = context;
    (void)json_array_append_new(reading->locations, json_string_nocheck(location));
}

/* A backlog can take longer to read than the deadline of a start or a promotion. */
static void tell_progress(void *context, uint64_t position)
{
    struct reading *reading = context;
    if (position < reading->first + QUICK_BYTES || hf_monotonic_ms() < reading->tell_ms)
        return;
    reading->tell_ms = hf_monotonic_ms() + TELL_MS;
    struct hf_ship_path text = hf_ship_path("reading the WAL: %s so far",
                                            hf_size((double)(position - reading->first)).text);
    if (listener.send)
        (void)hf_copy_tell(listener.send, listener.user, "%s", text.text);
    else
        (void)hf_driver_advanced(text.text, 0);
}

int hf_postgresql_read_ahead(const struct hf_driver_request *request, struct hf_wal *ret,
                             struct hf_error *error)
{
    const struct hf_driver_engine *engine = &request->engine;
    struct hf_postgresql_control control;
    json_auto_t *locations = json_array();
    int redirected = 0;
    *ret = (struct hf_wal){.user = engine->user, .data = engine->data};
    if (hf_postgresql_ask_control(engine, &control) < 0)
        return 0;
    ret->timeline = control.timeline;
    ret->next = control.redo;
    ret->on_tablespace = add_location;
    ret->on_segment = tell_progress;
    struct reading reading = {.locations = locations, .first = control.redo};
    ret->context = &reading;
    (void)hf_postgresql_each_entry(engine->user, hf_ship_path("%s/pg_wal", engine->data).text,
                                   inspect_segment, ret);
    if (hf_wal_advance(ret) < 0 || ret->next == control.redo)
        ret->next = 0;
    ret->on_tablespace = NULL;
    ret->on_segment = NULL;
    ret->context = NULL;
    for (size_t n = 0; n < json_array_size(locations); n++) {
        int r = hf_postgresql_redirect_tablespace(
            request, json_string_value(json_array_get(locations, n)), error);
        if (r < 0)
            return r;
        redirected += r;
    }
    return redirected;
}
