/*
 * replica_stats.c - the figures of families, told and kept.
 *
 * Happy path: what has changed is told within a second, the same again after some. Whoever comes
 * into the group is told all that is known. Failure modes: all daemons begin anew while a primary
 * is down - its figures are not known; more than a message holds - the rest is told a second later.
 */
#include <string.h>

#include "base/clock.h"
#include "daemon/module/module.h"
#include "daemon/status/copies.h"
#include "daemon/words/reply.h"

#define SETTLE_S 3u
#define AT_ONCE 32u /* members in a message: each takes less than 1800 bytes */

/* Both objects are keyed by instance. They outlive the node that sent them, because a promotion
 * needs them when that node is down. */
struct hf_figures {
    struct hf_host *host;
    json_t *told; /* by any node */
    json_t *news; /* of this one, to be told */
    unsigned repeat_in_s;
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

static json_t *followers_json(const struct hf_driver_copies *said)
{
    json_t *list = json_array();
    for (unsigned k = 0; k <= HF_MEMBERS_MAX; k++)
        (void)json_array_append_new(
            list, json_pack("{s:b, s:I, s:I}", "streams", said->of[k].streams, "behind",
                            (json_int_t)said->of[k].behind, "kept", (json_int_t)said->of[k].kept));
    return list;
}

/* A loss is typed back: what it is worked out from stands still while no log comes, though the copy
 * goes on applying what it has, or is started again. */
static void put_progress(json_t *json, const struct hf_driver_copies *said, const json_t *before,
                         bool follows)
{
    uint64_t counted = hf_json_uint(before, "transactions"),
             applied = hf_json_uint(before, "applied_ms");
    bool stands = follows && !said->streams && counted;
    put(json, "transactions", stands ? counted : most(counted, said->transactions));
    put(json, "applied_ms", stands ? applied : most(applied, said->applied_ms));
    put(json, "heard_ms", most(hf_json_uint(before, "heard_ms"), said->heard_ms));
    put(json, "position", said->position);
    put(json, "source_position", said->source_position);
}

static void put_readiness(json_t *json, const struct hf_driver_copies *said)
{
    put(json, "rules_sum", said->rules_sum);
    put(json, "settings_sum", said->settings_sum);
    if (said->applied) {
        put(json, "unapplied", said->unapplied);
        put(json, "apply_lag_ms", said->apply_lag_ms);
        (void)json_object_set_new(json, "readers_block", json_boolean(said->readers_block));
    }
    if (said->unprotected[0])
        (void)json_object_set_new(json, "unprotected", hf_control_text(said->unprotected));
    if (said->sync_error[0])
        (void)json_object_set_new(json, "sync_error", hf_control_text(said->sync_error));
    if (said->not_replicated[0])
        (void)json_object_set_new(json, "not_replicated", hf_control_text(said->not_replicated));
}

static bool is_news(const json_t *now, const json_t *told)
{
    const char *key = NULL;
    json_t *value = NULL;
    if (json_object_size(now) != json_object_size(told))
        return true;
    json_object_foreach((json_t *)(uintptr_t)now, key, value)
    {
        if (strcmp(key, "at_ms") != 0 && strcmp(key, "heard_ms") != 0 &&
            !json_equal(value, json_object_get(told, key)))
            return true;
    }
    return hf_json_uint(now, "at_ms") - hf_json_uint(told, "at_ms") >= HF_FIGURES_AGAIN_MS;
}

/* Returns whether the text has changed. */
static bool record(struct hf_figures *figures, const struct hf_state *state, uint16_t i,
                   const struct hf_driver_reply *reply, uint64_t wall_ms)
{
    static const struct hf_driver_copies nothing;
    const struct hf_instance_state *now = &state->instances[i];
    const char *name = state->spec.instances[i].name;
    const struct hf_driver_copies *said = reply->status == HF_DRV_OK ? &reply->copies : &nothing;
    const json_t *told = json_object_get(figures->told, name);
    const json_t *before = json_object_get(figures->news, name);
    enum hf_copy_role role = hf_copy_acts_as(state, i);
    before = before ? before : told;
    json_t *json = json_pack("{s:b, s:b, s:b, s:o, s:o}", "streams", said->streams, "source_serves",
                             said->source_serves, "source_rests", said->source_rests, "of",
                             followers_json(said), "text", hf_control_text(reply->text));
    const json_t *text = json_object_get(json, "text"), *was = json_object_get(before, "text");
    bool other = was ? !json_equal(text, was) : reply->text[0] != '\0';
    bool same = hf_json_uint(before, "edition") == now->copy.edition &&
                hf_json_uint(before, "role") == role;
    put_progress(json, said, same ? before : NULL, role == HF_COPY_FOLLOWS);
    put_readiness(json, said);
    put(json, "at_ms", wall_ms);
    put(json, "rested_ms", said->rested_ms);
    put(json, "role", role);
    put(json, "edition", now->copy.edition);
    put(json, "generation", now->generation);
    put(json, "said", said->said);
    if (json && role != HF_COPY_NONE && (before != told || is_news(json, told)))
        set(&figures->news, name, json);
    json_decref(json);
    return other;
}

static void forget_others(json_t *all, const struct hf_state *state)
{
    const char *name = NULL;
    json_t *one = NULL;
    void *next = NULL;
    json_object_foreach_safe(all, next, name, one)
    {
        uint16_t i = hf_spec_find_instance(&state->spec, name);
        if (i == HF_INSTANCE_NONE || state->instances[i].copy.role == HF_COPY_NONE)
            (void)json_object_del(all, name);
    }
}

/* What others told is passed on as hearsay, which gives way to anything newer. */
static void repeat(struct hf_figures *figures, const struct hf_state *state)
{
    const char *name = NULL;
    json_t *one = NULL;
    forget_others(figures->told, state);
    json_object_foreach(figures->told, name, one)
    {
        json_t *again = json_object_get(figures->news, name) ? NULL : json_copy(one);
        if (json_object_set_new(again, "hearsay", json_true()) == 0)
            set(&figures->news, name, again);
        json_decref(again);
    }
}

static void on_tick(struct hf_host *host)
{
    struct hf_figures *figures = HF_STATE(host, replica_stats);

    const char *name = NULL;
    json_t *one = NULL;
    void *next = NULL;
    if (figures->repeat_in_s && --figures->repeat_in_s == 0)
        repeat(figures, hf_core_state(host->core));
    if (!json_object_size(figures->news))
        return;
    json_t *part = json_object();
    json_object_foreach_safe(figures->news, next, name, one)
    {
        if (json_object_size(part) < AT_ONCE && json_object_set(part, name, one) == 0)
            (void)json_object_del(figures->news, name);
    }
    (void)hf_message_send(host, &hf_replica_stats_module, part);
}

static void on_members(struct hf_host *host)
{
    struct hf_figures *figures = HF_STATE(host, replica_stats);
    if (json_object_size(figures->told))
        figures->repeat_in_s = SETTLE_S;
}

static void on_message(struct hf_host *host, unsigned node, json_t *json)
{
    (void)node;
    struct hf_figures *figures = HF_STATE(host, replica_stats);
    const char *name = NULL;
    json_t *one = NULL;
    json_object_foreach(json, name, one)
    {
        const json_t *known = json_object_get(figures->told, name);
        bool hearsay = json_object_del(one, "hearsay") == 0;
        if (json_is_object(one) &&
            (!hearsay || hf_json_uint(one, "at_ms") > hf_json_uint(known, "at_ms")))
            set(&figures->told, name, one);
    }
}

static void on_close(struct hf_host *host)
{
    struct hf_figures *figures = HF_STATE(host, replica_stats);
    json_decref(figures->told);
    json_decref(figures->news);
}

static void on_observe(struct hf_host *host, uint16_t instance, const struct hf_driver_reply *reply)
{
    struct hf_figures *figures = HF_STATE(host, replica_stats);
    const struct hf_state *state = hf_core_state(host->core);
    if (reply->op == HF_OP_ENGINE_COPIES && record(figures, state, instance, reply, hf_wall_ms()))
        hf_log("%s: replication: %s", state->spec.instances[instance].name,
               reply->text[0] ? reply->text : "no problems");
}

static void on_describe(struct hf_host *host, struct hf_status_input *input)
{
    struct hf_figures *figures = HF_STATE(host, replica_stats);
    input->figures = figures->told;
}

const struct hf_module hf_replica_stats_module = {
    .size = sizeof(struct hf_figures),
    .tag = "HFCF",
    .close = on_close,
    .tick = on_tick,
    .observe = on_observe,
    .members = on_members,
    .message = on_message,
    .describe = on_describe,
};
