/* Changes in words. */
#include <string.h>

#include "config/kind.h"

void hf_config_effect_text(const struct hf_config_change *change, struct hf_strbuf *out)
{
    const char *name = change->name;
    switch (change->effect) {
    case HF_EFFECT_NONE:
        hf_strbuf_add(out, "nothing restarts");
        if (change->key && strcmp(change->key, "tls") == 0 && strcmp(change->from, "off") == 0)
            hf_strbuf_add(out,
                          "; a MariaDB or MySQL server gets its certificate at its next start");
        if (change->key && strcmp(change->key, "copies.commit") == 0)
            hf_strbuf_add(
                out,
                strcmp(change->to, "quorum") == 0
                    ? "; commits wait only for the fastest replicas, so losing the primary and a "
                      "replica together can lose commits and prevent an automatic failover"
                    : "; every synchronized replica has every commit, so the slowest replica "
                      "delays all commits");
        break;
    case HF_EFFECT_MAY_MOVE:
        hf_strbuf_addf(out,
                       "nothing restarts, unless %s is no longer allowed on its node and must move",
                       name);
        break;
    case HF_EFFECT_NEXT_START:
        /* Only replicas log in with the credentials, so the primary needs no restart. */
        hf_strbuf_addf(
            out, "applies at the next start of %s%s",
            change->key && strcmp(change->key, "copies.credentials") == 0 ? "each replica of " : "",
            change->entity == HF_CONFIG_INSTANCE ? name : "each affected instance");
        if (change->key && strcmp(change->key, "engine.settings") == 0)
            hf_strbuf_add(out, ", or now if reloadable");
        break;
    case HF_EFFECT_OFFLINE:
        hf_strbuf_addf(out, "%s must be taken offline first", name);
        break;
    case HF_EFFECT_START:
        hf_strbuf_addf(out, "%s will be started", name);
        break;
    case HF_EFFECT_ADD:
        hf_strbuf_addf(out, "%s stays offline", name);
        break;
    case HF_EFFECT_JOIN:
        hf_strbuf_addf(out, "run `holdfast join` on %s first", name);
        break;
    case HF_EFFECT_LEAVE:
        hf_strbuf_addf(out, "run `holdfast node remove %s` first", name);
        break;
    case HF_EFFECT_REJOIN:
        hf_strbuf_addf(out, "%s must be removed from the cluster and rejoined", name);
        break;
    case HF_EFFECT_FIXED:
        hf_strbuf_add(out, "cannot be changed after the cluster is created");
        break;
    }
}

const char *hf_config_effect_word(enum hf_config_effect effect)
{
    switch (effect) {
    case HF_EFFECT_NONE:
        return "none";
    case HF_EFFECT_MAY_MOVE:
        return "may-move";
    case HF_EFFECT_NEXT_START:
        return "next-start";
    case HF_EFFECT_OFFLINE:
        return "offline-first";
    case HF_EFFECT_START:
        return "start";
    case HF_EFFECT_ADD:
        return "stays-offline";
    case HF_EFFECT_JOIN:
        return "join-first";
    case HF_EFFECT_LEAVE:
        return "remove-first";
    case HF_EFFECT_REJOIN:
        return "join-again";
    case HF_EFFECT_FIXED:
        return "fixed";
    }
    return "";
}

const char *hf_config_entity_word(enum hf_config_entity entity)
{
    switch (entity) {
    case HF_CONFIG_CLUSTER:
        return "cluster";
    case HF_CONFIG_NODE:
        return "node";
    case HF_CONFIG_INSTANCE:
        return "instance";
    }
    return "";
}

static const char *manual_value(const struct hf_key *key, const char *value)
{
    int choice = key && key->former_choices ? hf_kind_choice(key, value) : -1;
    return choice >= 0 ? key->choices[choice] : value;
}

/* The change has the released names, for programs. People get the manual's. */
static void add_changed(const struct hf_config_change *change, struct hf_strbuf *out)
{
    char path[HF_PATH_MAX];
    const struct hf_key *key =
        hf_key_manual_path(change->entity == HF_CONFIG_CLUSTER ? hf_cluster_keys : hf_instance_keys,
                           change->key, path, sizeof(path));
    hf_strbuf_addf(out, "%s: ", path);
    if (!change->secret || strcmp(change->from, change->to) != 0)
        hf_strbuf_addf(out, "%s -> %s%s", manual_value(key, change->from),
                       manual_value(key, change->to), change->secret ? "; " : "");
    if (change->secret)
        hf_strbuf_add(out, "a secret was changed");
}

void hf_config_what_text(const struct hf_config_change *change, struct hf_strbuf *out)
{
    hf_strbuf_addf(out, "%s %s: ", hf_config_entity_word(change->entity), change->name);
    switch (change->verb) {
    case HF_CONFIG_ADDED:
        hf_strbuf_addf(out, "added%s%s", change->to[0] ? ", as a replica of " : "", change->to);
        break;
    case HF_CONFIG_REMOVED:
        hf_strbuf_add(out, "removed");
        break;
    case HF_CONFIG_CHANGED:
        add_changed(change, out);
        break;
    }
}

void hf_config_change_text(const struct hf_config_change *change, struct hf_strbuf *out)
{
    hf_config_what_text(change, out);
    hf_strbuf_add(out, " (");
    hf_config_effect_text(change, out);
    hf_strbuf_add(out, ")");
}
