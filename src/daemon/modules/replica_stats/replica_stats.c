/*
 * replica_stats.c - shares replication statistics between nodes (read by status/copies.c).
 *
 * Changes are sent within a second, and unchanged values every few seconds. New members get
 * everything. What does not fit in a message waits for the next tick. The statistics of a primary
 * that is down are lost if all daemons restart.
 */
#include "daemon/modules/replica_stats/replica_stats.h"

#include <string.h>

#include "base/clock.h"
#include "base/cut.h"
#include "config/member_settings.h"
#include "core/preparation.h"
#include "core/replication/rule.h"
#include "daemon/status/copies.h"
#include "daemon/status/other_site.h"
#include "daemon/words/reply.h"

#define SETTLE_S 3u
#define BATCH 32u /* instances per message, each under 1800 bytes */

/* Measured on the primary's node, across restarts of the driver's stream. */
struct site_timer {
    uint64_t began_ms; /* identifies the primary's run */
    uint64_t lost_ms;  /* since then the other site has not streamed; 0 = it streams */
    struct hf_apply_timer lag;
};

/* How long a replica needs to receive the log. Measured on the primary's node. */
struct receive_timer {
    struct hf_apply_timer timer;
    uint64_t lag_ms;
};

/* Both objects are keyed by instance. They outlive the node that sent them, because a promotion
 * needs them when that node is down. */
struct stats {
    struct hf_host *host;
    json_t *received; /* from all nodes */
    json_t *pending;  /* waiting to be sent */
    unsigned repeat_in_s;
    struct site_timer sites[HF_INSTANCES_MAX];
    struct receive_timer receivers[HF_INSTANCES_MAX];
};

static void put(json_t *json, const char *key, uint64_t number)
{
    (void)json_object_set_new(json, key, json_integer((json_int_t)(number & INT64_MAX)));
}

static void set(json_t **all, const char *name, json_t *one)
{
    if (!*all)
        *all = json_object();
    (void)json_object_set(*all, name, one);
}

static uint64_t most(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static json_t *followers_json(const struct hf_driver_copies *sample)
{
    json_t *list = json_array();
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++)
        (void)json_array_append_new(list,
                                    json_pack("{s:b, s:I, s:I}", "streams", sample->of[k].streams,
                                              "behind", (json_int_t)sample->of[k].behind, "kept",
                                              (json_int_t)sample->of[k].kept));
    return list;
}

/*
 * The user must confirm a data loss by typing it. Its inputs are therefore frozen while the replica
 * is not streaming, even if it replays more or restarts.
 */
static void put_progress(json_t *json, const struct hf_driver_copies *sample, const json_t *before,
                         bool follows)
{
    uint64_t counted = hf_json_uint(before, "transactions"),
             applied = hf_json_uint(before, "applied_ms");
    bool frozen = follows && !sample->streams && counted;
    put(json, "transactions", frozen ? counted : most(counted, sample->transactions));
    put(json, "applied_ms", frozen ? applied : most(applied, sample->applied_ms));
    put(json, "heard_ms", most(hf_json_uint(before, "heard_ms"), sample->heard_ms));
    put(json, "position", sample->position);
    if (sample->received && !sample->streams)
        put(json, "received", sample->received);
    put(json, "source_position", sample->source_position);
}

static void put_readiness(json_t *json, const struct hf_driver_copies *sample)
{
    put(json, "rules_sum", sample->rules_sum);
    put(json, "settings_sum", sample->settings_sum);
    if (sample->applied) {
        put(json, "unapplied", sample->unapplied);
        put(json, "apply_lag_ms", sample->apply_lag_ms);
        put(json, "backlog_ms", sample->backlog_ms);
        (void)json_object_set_new(json, "readers_block", json_boolean(sample->readers_block));
    }
    if (sample->unreached)
        put(json, "unreached", sample->unreached);
    if (sample->login_error[0])
        (void)json_object_set_new(json, "login_error", hf_control_text(sample->login_error));
    if (sample->prepared_ms)
        put(json, "prepared_ms", sample->prepared_ms);
    if (sample->lacks_log)
        (void)json_object_set_new(json, "lacks_log", json_true());
    if (sample->apply_fails)
        (void)json_object_set_new(json, "apply_fails", json_true());
    if (sample->apply_stuck)
        (void)json_object_set_new(json, "apply_stuck", json_true());
    if (sample->replay_paused)
        (void)json_object_set_new(json, "replay_paused", json_true());
    if (sample->unprotected[0])
        (void)json_object_set_new(json, "unprotected", hf_control_text(sample->unprotected));
    if (sample->local_slots[0])
        (void)json_object_set_new(json, "local_slots", hf_control_text(sample->local_slots));
    if (sample->failover_slots[0])
        (void)json_object_set_new(json, "failover_slots", hf_control_text(sample->failover_slots));
    if (sample->slots_ready)
        (void)json_object_set_new(json, "slots_ready", json_true());
    if (sample->sync_error[0])
        (void)json_object_set_new(json, "sync_error", hf_control_text(sample->sync_error));
    if (sample->differences[0])
        (void)json_object_set_new(json, "differences", hf_control_text(sample->differences));
    if (sample->not_replicated[0])
        (void)json_object_set_new(json, "not_replicated", hf_control_text(sample->not_replicated));
}

/* The driver reports the condition, and `status` needs its duration. */
static void put_unanswered(json_t *json, const json_t *before)
{
    bool same = hf_json_uint(before, "generation") == hf_json_uint(json, "generation") &&
                hf_json_uint(before, "role") == hf_json_uint(json, "role");
    uint64_t since_ms = same ? hf_json_uint(before, "unanswered_ms") : 0;
    put(json, "unanswered_ms", since_ms ? since_ms : hf_json_uint(json, "at_ms"));
}

static void put_site_lag(json_t *json, struct site_timer *timer, const struct hf_state *state,
                         uint16_t i, const struct hf_driver_copies *sample, uint64_t wall_ms)
{
    unsigned k = HF_SITE_INDEX(hf_copy_is_replicated(state, i));
    if (timer->began_ms != state->instances[i].since_ms)
        *timer = (struct site_timer){.began_ms = state->instances[i].since_ms};
    if (!sample->position)
        return;
    if (sample->of[k].streams || !timer->lost_ms)
        timer->lost_ms = sample->of[k].streams ? 0 : wall_ms;
    put(json, "site_lost_ms", timer->lost_ms);
    put(json, "site_lag_ms",
        hf_apply_lag_ms(&timer->lag, sample->position, sample->position - sample->of[k].behind,
                        most(wall_ms, timer->lag.since_ms)));
    (void)json_object_set_new(json, "site_ready", json_boolean(sample->site_ready));
}

static void time_receivers(struct stats *stats, const struct hf_state *state, uint16_t i,
                           const struct hf_driver_copies *sample, uint64_t wall_ms)
{
    uint16_t members[HF_MEMBERS_MAX];
    for (unsigned k = 0, count = hf_copy_members(state, i, members); k < count; k++) {
        struct receive_timer *one = &stats->receivers[members[k]];
        uint64_t behind = sample->of[k].streams ? sample->of[k].behind : 0;
        one->lag_ms = hf_apply_lag_ms(&one->timer, sample->position, sample->position - behind,
                                      most(wall_ms, one->timer.since_ms));
    }
}

static void copy_pair(json_t *json, const json_t *from, const char *time, const char *position)
{
    if (hf_json_uint(from, time) <= hf_json_uint(json, time))
        return;
    put(json, time, hf_json_uint(from, time));
    put(json, position, hf_json_uint(from, position));
}

/*
 * What a member of a standby has of the other site: every commit until site_heard_ms, which is the
 * log up to site_heard_position. Only a leader observes that, and the other members inherit it when
 * they reach that position. It therefore survives a change of leader. site_position is the end of
 * the other site's log at site_seen_ms.
 */
static void put_site_contact(json_t *json, const struct stats *stats, const struct hf_state *state,
                             uint16_t i, const struct hf_driver_copies *sample,
                             const json_t *before)
{
    uint16_t leader = hf_copy_leader(state, i);
    const json_t *lead = json_object_get(stats->received, state->spec.instances[leader].name);
    copy_pair(json, before, "site_heard_ms", "site_heard_position");
    copy_pair(json, before, "site_seen_ms", "site_position");
    if (leader != i && sample->streams &&
        hf_json_uint(lead, "edition") == state->instances[leader].copy.edition &&
        sample->position >= hf_json_uint(lead, "site_heard_position"))
        copy_pair(json, lead, "site_heard_ms", "site_heard_position");
    /* A late sample from before a change of leader has neither of these two. */
    if (leader != i || !(sample->source_serves || sample->rested_ms) || !sample->source_position)
        return;
    bool complete = sample->position >= sample->source_position;
    uint64_t heard_ms = most(sample->heard_ms, complete ? sample->rested_ms : 0);
    put(json, "site_seen_ms", hf_json_uint(json, "at_ms"));
    put(json, "site_position", sample->source_position);
    if (heard_ms > hf_json_uint(json, "site_heard_ms")) {
        put(json, "site_heard_ms", heard_ms);
        put(json, "site_heard_position", sample->position);
    }
}

static bool is_clock(const char *key)
{
    return strcmp(key, "at_ms") == 0 || strcmp(key, "heard_ms") == 0 ||
           strcmp(key, "site_heard_ms") == 0 || strcmp(key, "site_seen_ms") == 0;
}

static bool should_send(const json_t *now, const json_t *received)
{
    const char *key = NULL;
    json_t *value = NULL;
    size_t added = json_object_get(received, "arrived_ms") != NULL; /* by on_message */
    if (json_object_size(now) + added != json_object_size(received) ||
        json_object_get(now, "unanswered_ms"))
        return true;
    json_object_foreach((json_t *)now, key, value)
    {
        if (!is_clock(key) && !json_equal(value, json_object_get(received, key)))
            return true;
    }
    return hf_json_uint(now, "at_ms") - hf_json_uint(received, "at_ms") >= HF_FIGURES_AGAIN_MS;
}

/* Returns whether the text has changed. */
static bool record(struct stats *stats, const struct hf_state *state, uint16_t i,
                   const struct hf_driver_reply *reply, uint64_t wall_ms)
{
    static const struct hf_driver_copies nothing;
    const struct hf_instance_state *now = &state->instances[i];
    const char *name = state->spec.instances[i].name;
    const struct hf_driver_copies *sample = reply->status == HF_DRV_OK ? &reply->copies : &nothing;
    const json_t *received = json_object_get(stats->received, name);
    const json_t *before = json_object_get(stats->pending, name);
    enum hf_copy_role role = hf_copy_acts_as(state, i);
    before = before ? before : received;
    json_t *json =
        json_pack("{s:b, s:b, s:b, s:o, s:o}", "streams", sample->streams, "source_serves",
                  sample->source_serves, "source_rests", sample->source_rests, "of",
                  followers_json(sample), "text", hf_control_text(reply->text));
    const json_t *text = json_object_get(json, "text"), *was = json_object_get(before, "text");
    bool other = was ? !json_equal(text, was) : reply->text[0] != '\0';
    bool same = hf_json_uint(before, "edition") == now->copy.edition &&
                hf_json_uint(before, "role") == role;
    put_progress(json, sample, same ? before : NULL, role == HF_COPY_FOLLOWS);
    put_readiness(json, sample);
    put(json, "at_ms", wall_ms);
    put(json, "rested_ms", sample->rested_ms);
    put(json, "role", role);
    put(json, "edition", now->copy.edition);
    put(json, "generation", now->generation);
    put(json, "said", sample->said);
    if (sample->source_stopped)
        (void)json_object_set_new(json, "source_stopped", json_true());
    if (role == HF_COPY_PRIMARY && state->spec.instances[hf_copy_root(state, i)].copies.site[0])
        put_site_lag(json, &stats->sites[i], state, i, sample, wall_ms);
    if (role == HF_COPY_PRIMARY)
        time_receivers(stats, state, i, sample, wall_ms);
    if (hf_copy_is_standby(state, i))
        put_site_contact(json, stats, state, i, sample, same ? before : NULL);
    if (sample->unanswered)
        put_unanswered(json, before);
    if (json && role != HF_COPY_NONE && (before != received || should_send(json, received)))
        set(&stats->pending, name, json);
    json_decref(json);
    return other;
}

/* "failed_ms" and "untold_ms" are when a direction stopped working. Returns whether the text has
 * changed. */
static bool record_contact(struct stats *stats, const struct hf_state *state, uint16_t i,
                           const struct hf_driver_reply *reply, uint64_t wall_ms)
{
    const struct hf_site_view *view = &reply->copies.other_site;
    struct hf_contact_key key = hf_other_site_contact_key(state, i);
    const json_t *received = json_object_get(stats->received, key.text);
    const json_t *before = json_object_get(stats->pending, key.text);
    before = before ? before : received;
    bool same = hf_json_uint(before, "generation") == state->instances[i].generation &&
                wall_ms < hf_json_uint(before, "at_ms") + 2 * HF_FIGURES_AGAIN_MS;
    uint64_t failed_ms = same ? hf_json_uint(before, "failed_ms") : 0;
    uint64_t untold_ms = same ? hf_json_uint(before, "untold_ms") : 0;
    /* A restarted stream has no result yet. */
    bool pending = failed_ms && !reply->text[0] && !(view->facts & HF_SITE_ASKED);
    const char *text = pending ? hf_json_text(before, "text") : reply->text;
    json_auto_t *json = json_pack("{s:o}", "text", hf_control_text(text));
    bool other = strcmp(hf_json_text(json, "text"), hf_json_text(before, "text")) != 0;
    put(json, "id", view->site.id);
    put(json, "term", view->site.term);
    put(json, "role", view->site.role);
    put(json, "facts", view->facts);
    put(json, "own_term", hf_copy_site(state, i).term);
    put(json, "config", state->config_version);
    struct hf_local_view here;
    hf_core_local_view(stats->host->core, i, &here);
    (void)json_object_set_new(json, "started", json_boolean(here.engine_up));
    put(json, "failed_ms", !text[0] ? 0 : failed_ms ? failed_ms : wall_ms);
    bool untold = state->instances[i].phase == HF_ONLINE && view->facts & HF_SITE_REACHED &&
                  !(view->facts & HF_SITE_TOLD);
    put(json, "untold_ms", !untold ? 0 : untold_ms ? untold_ms : wall_ms);
    put(json, "generation", state->instances[i].generation);
    put(json, "at_ms", wall_ms);
    if (json && (before != received || should_send(json, received)))
        set(&stats->pending, key.text, json);
    return other;
}

static void forget_others(json_t *all, const struct hf_state *state)
{
    const char *name = NULL;
    json_t *one = NULL;
    void *next = NULL;
    json_object_foreach_safe(all, next, name, one)
    {
        char instance[HF_NAME_MAX];
        hf_cut(instance, sizeof(instance), "%.*s", (int)strcspn(name, "/"), name);
        uint16_t i = hf_spec_find_instance(&state->spec, instance);
        if (i == HF_INSTANCE_NONE || state->instances[i].copy.role == HF_COPY_NONE)
            (void)json_object_del(all, name);
    }
}

/* Resends all entries, marked "hearsay" so that they do not replace newer ones. */
static void repeat(struct stats *stats, const struct hf_state *state)
{
    const char *name = NULL;
    json_t *one = NULL;
    forget_others(stats->received, state);
    json_object_foreach(stats->received, name, one)
    {
        json_t *again = json_object_get(stats->pending, name) ? NULL : json_copy(one);
        if (json_object_set_new(again, "hearsay", json_true()) == 0)
            set(&stats->pending, name, again);
        json_decref(again);
    }
}

static void on_tick(struct hf_host *host)
{
    struct stats *stats = HF_STATE(host, replica_stats);
    const char *name = NULL;
    json_t *one = NULL;
    void *next = NULL;
    if (stats->repeat_in_s && --stats->repeat_in_s == 0)
        repeat(stats, hf_core_state(host->core));
    if (!json_object_size(stats->pending))
        return;
    json_t *part = json_object();
    json_object_foreach_safe(stats->pending, next, name, one)
    {
        if (json_object_size(part) < BATCH && json_object_set(part, name, one) == 0)
            (void)json_object_del(stats->pending, name);
    }
    (void)hf_message_send(host, &hf_replica_stats_module, part);
}

static void on_members(struct hf_host *host)
{
    struct stats *stats = HF_STATE(host, replica_stats);
    if (json_object_size(stats->received))
        stats->repeat_in_s = SETTLE_S;
}

static void on_message(struct hf_host *host, unsigned node, json_t *json)
{
    (void)node;
    struct stats *stats = HF_STATE(host, replica_stats);
    const char *name = NULL;
    json_t *one = NULL;
    json_object_foreach(json, name, one)
    {
        const json_t *known = json_object_get(stats->received, name);
        bool relayed = json_object_del(one, "hearsay") == 0;
        (void)json_object_del(one, "arrived_ms");
        if (!relayed)
            put(one, "arrived_ms", hf_host_wall_ms(host));
        if (json_is_object(one) &&
            (!relayed || hf_json_uint(one, "at_ms") > hf_json_uint(known, "at_ms")))
            set(&stats->received, name, one);
    }
}

static void on_close(struct hf_host *host)
{
    struct stats *stats = HF_STATE(host, replica_stats);
    json_decref(stats->received);
    json_decref(stats->pending);
}

/* Removes the names of the settings that cluster.yaml sets differently on purpose. */
static void drop_intended(const struct hf_state *state, uint16_t i, char *names)
{
    const struct hf_spec *spec = &state->spec;
    char *end = names;
    for (char *name = names; *name;) {
        char *after = name + strcspn(name, ","), *next = after + strspn(after, ", ");
        if (hf_settings_differ(spec, &spec->instances[i],
                               &spec->instances[hf_copy_leader(state, i)], name)) {
            memmove(name, next, strlen(next) + 1);
        } else {
            end = after;
            name = next;
        }
    }
    *end = '\0';
}

static void on_observe(struct hf_host *host, uint16_t instance, const struct hf_driver_reply *reply)
{
    struct stats *stats = HF_STATE(host, replica_stats);
    const struct hf_state *state = hf_core_state(host->core);
    if (reply->op == HF_OP_ENGINE_SITE && reply->status == HF_DRV_OK &&
        record_contact(stats, state, instance, reply, hf_wall_ms()))
        hf_log_at(hf_warning_if(reply->text[0]), "%s: other site: %s",
                  state->spec.instances[instance].name,
                  reply->text[0] ? reply->text : "every address answers");
    if (reply->op != HF_OP_ENGINE_COPIES)
        return;
    struct hf_driver_reply shown = *reply;
    drop_intended(state, instance, shown.copies.differences);
    if (record(stats, state, instance, &shown, hf_wall_ms()))
        hf_log_at(hf_warning_if(shown.text[0]), "%s: replication: %s",
                  state->spec.instances[instance].name, shown.text[0] ? shown.text : "no problems");
}

static uint64_t apply_lag_ms(const struct stats *stats, const struct hf_state *state,
                             uint16_t primary)
{
    uint16_t members[HF_MEMBERS_MAX];
    uint64_t lag_ms = 0;
    for (unsigned k = 0, count = hf_copy_members(state, primary, members); k < count; k++) {
        uint16_t i = members[k];
        const json_t *one = json_object_get(stats->received, state->spec.instances[i].name);
        const char *key = json_object_get(one, "backlog_ms") ? "backlog_ms" : "apply_lag_ms";
        if (i != primary && hf_stand_votes(state->instances[i].copy.stand))
            lag_ms = most(lag_ms, hf_json_uint(one, key));
    }
    return lag_ms;
}

/* A replica without a byte position measures its own lag. */
static uint64_t receive_lag_ms(const struct stats *stats, const struct hf_state *state, uint16_t i)
{
    const json_t *own = json_object_get(stats->received, state->spec.instances[i].name);
    uint64_t heard_ms = hf_json_uint(own, "heard_ms");
    if (hf_json_bool(own, "lacks_log") && heard_ms)
        return most(hf_json_uint(own, "at_ms"), heard_ms) - heard_ms;
    return stats->receivers[i].lag_ms;
}

/* The fastest replica is promoted, and its first commit waits for the next `required` ones. */
static uint64_t required_lag_ms(const struct stats *stats, const struct hf_state *state,
                                uint16_t primary)
{
    uint16_t members[HF_MEMBERS_MAX];
    uint64_t sorted_ms[HF_MEMBERS_MAX];
    unsigned found = 0;
    unsigned count = hf_copy_members(state, primary, members);
    for (unsigned k = 1; k < count; k++) {
        uint16_t i = members[k];
        const struct hf_copies_spec *spec = &state->spec.instances[i].copies;
        if (i == primary || state->instances[i].phase != HF_ONLINE || spec->asynchronous ||
            spec->delay_ms)
            continue;
        uint64_t lag_ms = receive_lag_ms(stats, state, i);
        unsigned at = found++;
        for (; at > 0 && sorted_ms[at - 1] > lag_ms; at--)
            sorted_ms[at] = sorted_ms[at - 1];
        sorted_ms[at] = lag_ms;
    }
    unsigned required = state->spec.instances[members[0]].copies.required;
    return required < found && sorted_ms[required] >= HF_BACKLOG_LONG_MS ? sorted_ms[required] : 0;
}

uint64_t hf_replica_stats_backlog_ms(struct hf_host *host, uint16_t primary)
{
    const struct stats *stats = HF_STATE(host, replica_stats);
    const struct hf_state *state = hf_core_state(host->core);
    return apply_lag_ms(stats, state, primary) + required_lag_ms(stats, state, primary);
}

static void on_describe(struct hf_host *host, struct hf_status_input *input)
{
    struct stats *stats = HF_STATE(host, replica_stats);
    input->figures = stats->received;
}

const struct hf_module hf_replica_stats_module = {
    .size = sizeof(struct stats),
    .tag = "HFCF",
    .close = on_close,
    .tick = on_tick,
    .observe = on_observe,
    .members = on_members,
    .message = on_message,
    .describe = on_describe,
};
