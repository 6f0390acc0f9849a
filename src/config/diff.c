/* What differs between two specifications, key by key, and what applying it does. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/secret.h"
#include "config/kind.h"
#include "config/replicated.h"

/* The two versions of one entity, and where its changes go. */
struct pair {
    const struct hf_spec *from_spec;
    const struct hf_spec *to_spec;
    const void *from;
    const void *to;
    unsigned from_engine;
    unsigned to_engine;
    struct hf_config_change change; /* entity, verb and name are set */
    hf_config_change_fn *fn;
    void *userdata;
    bool failed;
};

/* The value as text; a word for a value that is not stated or not one for this engine. */
static void value_text(const struct hf_spec *spec, const struct hf_key *key, const void *entity,
                       unsigned engine_is, struct hf_strbuf *out)
{
    hf_strbuf_init(out);
    if (hf_key_applies(key, engine_is))
        hf_kind_format(spec, key, entity, out);
    if (out->length == 0)
        hf_strbuf_add(out, key->unset ? key->unset : "none");
}

static bool hide_secrets(struct hf_instance_spec *instance)
{
    bool any =
        hf_secrets_in(instance->engine.settings) || hf_secrets_in(instance->degraded_settings);
    hf_secrets_hide(instance->engine.settings, sizeof(instance->engine.settings));
    hf_secrets_hide(instance->degraded_settings, sizeof(instance->degraded_settings));
    for (unsigned k = 0; k < instance->addresses.agent_count; k++) {
        struct hf_address_agent_spec *agent = &instance->addresses.agents[k];
        any |= hf_secrets_in(agent->settings);
        hf_secrets_hide(agent->settings, sizeof(agent->settings));
    }
    return any;
}

bool hf_config_hide_secrets(struct hf_spec *spec)
{
    bool any = hf_config_hide_alerts(&spec->cluster.alerts);
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++)
        any |= spec->instances[i].name[0] && hide_secrets(&spec->instances[i]);
    return any;
}

/* In the place of what value_text made of settings, which only instances have. */
static void hidden_text(const struct hf_spec *spec, const struct hf_key *key, const void *entity,
                        unsigned engine_is, struct hf_strbuf *out)
{
    struct hf_instance_spec hidden = *(const struct hf_instance_spec *)entity;
    (void)hide_secrets(&hidden);
    hf_strbuf_release(out);
    value_text(spec, key, &hidden, engine_is, out);
}

/* The same of a webhook. Returns whether something was hidden. */
static bool hidden_way(const struct hf_spec *spec, const struct hf_key *key, struct hf_strbuf *out)
{
    struct hf_cluster_spec hidden = spec->cluster;
    (void)hf_config_hide_alerts(&hidden.alerts);
    hf_strbuf_release(out);
    value_text(spec, key, &hidden, 0, out);
    return strstr(out->data, HF_SECRET_HIDDEN) != NULL;
}

#define LONG_VALUE 2048u

/* Replaces the entries within the first `head` and the last `tail` bytes by an ellipsis each. */
static void elide(char *text, size_t head, size_t tail)
{
    char *end = text + strlen(text);
    const char *separator = text[0] == '[' ? ", {" : ", ";
    char *after = strstr(end - tail, separator), *before = NULL;
    for (char *at = text; (at = strstr(at + 1, separator)) != NULL && at + 2 <= text + head;)
        before = at;
    if (after && end - after >= 6)
        memcpy(after, text[0] == '[' ? ", ...]" : ", ...}", 7);
    if (before && before - text >= 4) {
        memset(text + 1, '.', 3);
        memmove(text + 4, before, strlen(before) + 1);
    }
}

/* One change among hundreds of settings or databases would otherwise be hard to find. */
static void elide_unchanged(char *from, char *to)
{
    size_t from_length = strlen(from), to_length = strlen(to), head = 0, tail = 0;
    size_t shorter = from_length < to_length ? from_length : to_length;
    if (shorter < LONG_VALUE)
        return;
    while (head < shorter && from[head] == to[head])
        head++;
    while (head + tail < shorter && from[from_length - 1 - tail] == to[to_length - 1 - tail])
        tail++;
    elide(from, head, tail);
    elide(to, head, tail);
}

/* The members of a replicated instance reload their replication settings after each apply. */
static bool applies_live(const struct pair *pair, const struct hf_key *key)
{
    return (key == hf_key_find(hf_copies_keys, "site") ||
            key == hf_key_find(hf_copies_keys, "site_port") ||
            key == hf_key_find(hf_copies_keys, "credentials")) &&
           hf_spec_is_group(pair->to);
}

/* A subnet can always be omitted. A cluster that began with one network can add or remove the
 * other. */
static enum hf_config_effect effect_of(const struct pair *pair, const struct hf_key *key)
{
    if (key->kind == HF_KIND_SUBNET && !*(const char *)hf_kind_const_field(key, pair->to))
        return HF_EFFECT_NONE;
    if (key == hf_key_find(hf_node_keys, "private") && hf_spec_public_first(pair->from_spec) &&
        hf_spec_has_private(pair->from_spec) != hf_spec_has_private(pair->to_spec))
        return HF_EFFECT_NONE;
    return applies_live(pair, key) ? HF_EFFECT_NONE : key->effect;
}

static void diff_value(struct pair *pair, const struct hf_key *key, const char *path)
{
    struct hf_strbuf HF_STRBUF_CLEANUP from;
    struct hf_strbuf HF_STRBUF_CLEANUP to;
    value_text(pair->from_spec, key, pair->from, pair->from_engine, &from);
    value_text(pair->to_spec, key, pair->to, pair->to_engine, &to);
    if (!hf_strbuf_ok(&from) || !hf_strbuf_ok(&to)) {
        pair->failed = true;
        return;
    }
    if (strcmp(from.data, to.data) == 0)
        return;
    struct hf_config_change change = pair->change;
    if (key->kind == HF_KIND_SETTINGS || key->kind == HF_KIND_ADDRESSES) {
        hidden_text(pair->from_spec, key, pair->from, pair->from_engine, &from);
        hidden_text(pair->to_spec, key, pair->to, pair->to_engine, &to);
        pair->failed |= !hf_strbuf_ok(&from) || !hf_strbuf_ok(&to);
        change.secret = strcmp(from.data, to.data) == 0 ||
                        hf_secrets_changed(hf_kind_const_field(key, pair->from),
                                           hf_kind_const_field(key, pair->to));
    } else if (key->kind == HF_KIND_URL || key->kind == HF_KIND_HEADER ||
               key->kind == HF_KIND_API_KEY) {
        bool had = hidden_way(pair->from_spec, key, &from);
        bool has = hidden_way(pair->to_spec, key, &to);
        pair->failed |= !hf_strbuf_ok(&from) || !hf_strbuf_ok(&to);
        change.secret = had && has && strcmp(from.data, to.data) == 0;
    }
    if (!change.secret)
        elide_unchanged(from.data, to.data);
    change.key = path;
    change.from = from.data;
    change.to = to.data;
    change.effect = effect_of(pair, key);
    pair->fn(&change, pair->userdata);
}

/* Depth is that of the tables: two or three levels. */
static void diff_keys(struct pair *pair, const struct hf_key *keys, const char *prefix)
{
    for (const struct hf_key *key = keys; key->name; key++) {
        if (!hf_key_is_in(key, HF_NAMES_RELEASED))
            continue;
        char path[HF_READER_PATH_MAX];
        int length = snprintf(path, sizeof(path), "%s%s%s", prefix, prefix[0] ? "." : "",
                              hf_key_released(key));
        HF_ASSERT(length > 0 && (size_t)length < sizeof(path));
        if (key->kind == HF_KIND_MAP)
            diff_keys(pair, key->keys, path);
        else if (key->kind != HF_KIND_NODES && key->kind != HF_KIND_INSTANCES &&
                 key->kind != HF_KIND_MEMBERS &&
                 hf_key_applies(key, pair->from_engine | pair->to_engine))
            diff_value(pair, key, path);
    }
}

static void report_whole(const struct pair *pair, enum hf_config_verb verb, const char *name,
                         enum hf_config_effect effect)
{
    struct hf_config_change change = pair->change;
    change.verb = verb;
    change.name = name;
    change.effect = effect;
    pair->fn(&change, pair->userdata);
}

static void diff_cluster(struct pair *pair)
{
    pair->change.entity = HF_CONFIG_CLUSTER;
    pair->change.name = pair->to_spec->cluster.name;
    if (!pair->from_spec->cluster.name[0]) {
        report_whole(pair, HF_CONFIG_ADDED, pair->change.name, HF_EFFECT_NONE);
        return;
    }
    pair->from = &pair->from_spec->cluster;
    pair->to = &pair->to_spec->cluster;
    diff_keys(pair, hf_cluster_keys, "");
}

/* A new host name for the same address changes only the node's certificates. */
static void diff_public_name(struct pair *pair)
{
    const struct hf_node_spec *from = pair->from, *to = pair->to;
    struct hf_config_change change = pair->change;
    change.verb = HF_CONFIG_CHANGED;
    change.effect = HF_EFFECT_NONE;
    change.key = "public";
    change.from = from->public_name[0] ? from->public_name : from->public_address;
    change.to = to->public_name[0] ? to->public_name : to->public_address;
    if (strcmp(from->public_address, to->public_address) == 0 &&
        strcmp(change.from, change.to) != 0)
        pair->fn(&change, pair->userdata);
}

static void diff_nodes(struct pair *pair)
{
    pair->change.entity = HF_CONFIG_NODE;
    for (unsigned i = 0; i < HF_NODES_MAX; i++) {
        const char *name = pair->from_spec->nodes[i].name;
        if (name[0] && hf_spec_find_node(pair->to_spec, name) == HF_NODE_NONE)
            report_whole(pair, HF_CONFIG_REMOVED, name, HF_EFFECT_LEAVE);
    }
    for (unsigned i = 0; i < HF_NODES_MAX; i++) {
        const struct hf_node_spec *to = &pair->to_spec->nodes[i];
        uint8_t slot = hf_spec_find_node(pair->from_spec, to->name);
        pair->change.name = to->name;
        pair->to = to;
        if (to->name[0] && slot == HF_NODE_NONE)
            report_whole(pair, HF_CONFIG_ADDED, to->name, HF_EFFECT_JOIN);
        else if (to->name[0]) {
            pair->from = &pair->from_spec->nodes[slot];
            diff_public_name(pair);
            diff_keys(pair, hf_node_keys, "");
        }
    }
}

static void diff_instance(struct pair *pair, const struct hf_instance_spec *from,
                          const struct hf_instance_spec *to)
{
    pair->change.name = to->name;
    pair->from = from;
    pair->to = to;
    pair->from_engine = hf_engine(from->engine.type)->is;
    pair->to_engine = hf_engine(to->engine.type)->is;
    diff_keys(pair, hf_instance_keys, "");
}

/* The other keys of a member are its instance's. */
static void diff_member(struct pair *pair, const struct hf_instance_spec *from,
                        const struct hf_instance_spec *to)
{
    struct hf_instance_spec *stated = malloc(2 * sizeof(*stated));
    struct pair own = *pair;
    if (stated) {
        hf_member_stated(pair->from_spec, from, &stated[0]);
        hf_member_stated(pair->to_spec, to, &stated[1]);
        stated[0].copies.asynchronous = from->copies.asynchronous;
        stated[1].copies.asynchronous = to->copies.asynchronous;
        own.change.name = to->name;
        own.from = &stated[0];
        own.to = &stated[1];
        own.from_engine = own.to_engine = HF_ENGINE_ANY;
        diff_keys(&own, hf_member_keys, "");
    }
    pair->failed |= !stated || own.failed;
    free(stated);
}

static void report_added(const struct pair *pair, const struct hf_instance_spec *to)
{
    struct pair own = *pair;
    if (to->copies.follows && !hf_spec_is_member(to))
        own.change.to = pair->to_spec->instances[to->copies.follows - 1].name;
    else if (to->copies.site_copy)
        own.change.to = to->copies.site_more[0] ? "the other site" : to->copies.site;
    report_whole(&own, HF_CONFIG_ADDED, to->name, to->online ? HF_EFFECT_START : HF_EFFECT_ADD);
}

static void diff_instances(struct pair *pair)
{
    pair->change.entity = HF_CONFIG_INSTANCE;
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        const char *name = pair->from_spec->instances[i].name;
        if (name[0] && hf_spec_find_instance(pair->to_spec, name) == HF_INSTANCE_NONE)
            report_whole(pair, HF_CONFIG_REMOVED, name, HF_EFFECT_OFFLINE);
    }
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *to = &pair->to_spec->instances[i];
        uint16_t slot = hf_spec_find_instance(pair->from_spec, to->name);
        if (to->name[0] && slot == HF_INSTANCE_NONE)
            report_added(pair, to);
        else if (to->name[0] && !hf_spec_is_member(to))
            diff_instance(pair, &pair->from_spec->instances[slot], to);
        else if (to->name[0])
            diff_member(pair, &pair->from_spec->instances[slot], to);
    }
}

int hf_config_diff(const struct hf_spec *from, const struct hf_spec *to, hf_config_change_fn *fn,
                   void *userdata)
{
    struct pair pair = {.from_spec = from,
                        .to_spec = to,
                        .change = {.verb = HF_CONFIG_CHANGED, .key = "", .from = "", .to = ""},
                        .fn = fn,
                        .userdata = userdata};
    diff_cluster(&pair);
    diff_nodes(&pair);
    diff_instances(&pair);
    return pair.failed ? -ENOMEM : 0;
}
