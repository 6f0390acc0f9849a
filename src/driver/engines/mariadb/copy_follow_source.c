/* copy_follow_source.c - a replica's session on the primary, for its lag, settings and signals. */
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/json.h"
#include "driver/engines/mariadb/copy_drift.h"
#include "driver/engines/mariadb/copy_follow.h"
#include "driver/engines/mariadb/copy_gate.h"
#include "driver/engines/mariadb/copy_loss.h"
#include "driver/engines/mysqld/configuration.h"
#include "driver/engines/server/copy.h"
#include "driver/ship/ship.h"

void hf_follow_set_source(struct follow *f, MYSQL *source)
{
    mysql_close(f->source);
    f->source = source;
    f->confirmed = f->token = 0;
    f->donates = false;
}

uint64_t hf_follow_check_source(struct follow *f, uint64_t now_ms)
{
    struct hf_error error;
    struct hf_strbuf HF_STRBUF_CLEANUP names;
    MYSQL *source;
    hf_strbuf_init(&names);
    f->login_ms = now_ms + HF_COPY_LOGIN_MS;
    f->reply.text[0] = '\0';
    enum hf_source_said said =
        hf_mariadb_source_open(f->request, BRIEF_S, BRIEF_S, &source, &error);
    if (said == HF_SOURCE_ADMITS && hf_drift_differs(&f->own, f->request, source)) {
        mysql_close(source);
        (void)hf_mariadb_replica_stop(&f->own, f->request, "");
        return say(f, HF_SAID_UNMANAGED, HF_DRIFT_PRIMARY_SKIPPED);
    }
    if (said == HF_SOURCE_ADMITS) {
        hf_mariadb_events_sync(&f->own, f->request, source);
        if (hf_mysqld_must_align(f->request))
            hf_mysqld_align(&f->own, f->request, source);
        hf_mysqld_compare(&f->own, f->request, source, &names);
        /* This ends the session if the replica's node fails. */
        (void)mysql_query(source, "SET wait_timeout = 60");
        hf_follow_set_source(f, source);
    } else {
        mysql_close(source);
        f->login_ms = said == HF_SOURCE_SILENT ? now_ms + AGAIN_MS : f->login_ms;
    }
    if (said == HF_SOURCE_REFUSES)
        hf_cut(f->reply.text, sizeof(f->reply.text), HF_COPY_LOCKED_OUT "%s", error.text);
    else if (f->skipped)
        (void)say(f, 0, f->skipped);
    hf_cut(f->reply.copies.differences, sizeof(f->reply.copies.differences), "%s",
           names.length ? names.data : "");
    return 0;
}

uint64_t hf_follow_read_signals(struct follow *f)
{
    const struct hf_driver_copy *copy = &f->request->copy;
    if (!hf_gate_applies(copy))
        return 0;
    json_auto_t *locks = hf_mariadb_source_pairs(
        f->source, hf_ship_path("SELECT 'admit', IS_USED_LOCK('%s') UNION ALL "
                                "SELECT 'token', IS_USED_LOCK(" HF_GATE_PROVED ")",
                                hf_gate_name(copy, copy->self, "admit").text)
                       .text);
    f->admitted = json_object_get(locks, "admit") != NULL;
    return strtoull(hf_json_text(locks, "token"), NULL, 10);
}

void hf_follow_confirm_proof(struct follow *f, uint64_t token)
{
    struct hf_gate_name name = hf_gate_name(&f->request->copy, f->request->copy.self, "has");
    if (!f->source || token == f->confirmed)
        return;
    struct hf_ship_path sql = hf_ship_path(
        "DO RELEASE_LOCK('%s_%llu'), %d AND GET_LOCK('%s_%llu', 0)", name.text,
        (unsigned long long)f->confirmed, token != 0, name.text, (unsigned long long)token);
    f->confirmed = mysql_query(f->source, sql.text) == 0 ? token : 0;
}

static void sample_source(struct follow *f, uint64_t now_ms)
{
    uint64_t wall_ms = hf_wall_ms();
    f->token = hf_follow_read_signals(f); /* first, so that the position includes the proof */
    json_auto_t *answer = hf_mariadb_source_pairs(f->source, "SELECT 'at'," HF_SQL_POSITION);
    const char *position = json_string_value(json_object_get(answer, "at"));
    f->asked_ms = hf_monotonic_ms();
    f->misses = 0;
    f->sample.count = 0;
    if (position && hf_gtids_add(&f->sample, position)) {
        f->sampled_ms = wall_ms;
        return;
    }
    hf_follow_set_source(f, NULL);
    f->login_ms = now_ms + AGAIN_MS;
}

/* heard_ms bounds the loss of a forced promotion. Seconds_Behind_Master cannot supply it, because
 * it is 0 whenever the relay log is applied, however much the replica has yet to receive.
 * Returns true when the replica has received a sample promptly. */
bool hf_follow_measure_lag(struct follow *f, const struct hf_replica *replica, uint64_t now_ms)
{
    if (!f->reply.copies.streams)
        f->sampled_ms = 0;
    else if (f->source && !f->sampled_ms && (f->catches_up || now_ms >= f->asked_ms + TELL_MS))
        sample_source(f, now_ms);
    if (!f->sampled_ms || !hf_gtids_cover(&replica->received, &f->sample)) {
        f->misses++;
        return false;
    }
    f->reply.copies.heard_ms = f->sampled_ms;
    hf_follow_confirm_proof(f, f->catches_up ? 0 : f->token);
    f->sampled_ms = 0;
    if (f->lost_ms && hf_copy_data_remove(f->request, HF_MARIADB_LOST) == 0)
        f->lost_ms = f->login_ms = 0; /* the next check of the primary renews the text */
    return f->misses <= 1 || now_ms < f->asked_ms + BEHIND_MS;
}

bool hf_follow_needs_check(struct follow *f, uint64_t now_ms)
{
    static const char checksum[] = "SELECT SUM(CRC32(CONCAT(" HF_SQL(
        "db, name, status, modified))) FROM mysql.event",
        "event_schema, event_name, status, last_altered))) FROM information_schema.events");
    if (now_ms < f->events_ms)
        return false;
    f->events_ms = now_ms + TELL_MS;
    if (hf_mysqld_must_align(f->request))
        return true;
    if (!hf_mariadb_do(&f->own, f->request, checksum, now_ms + AGAIN_MS) ||
        !strcmp(f->events, f->own.value))
        return false;
    hf_cut(f->events, sizeof(f->events), "%s", f->own.value);
    return true;
}
