#include "daemon/modules/configuration/versions.h"

#include <stdlib.h>
#include <string.h>

#include "base/pages.h"
#include "base/strbuf.h"
#include "config/commit_rule.h"
#include "config/config.h"
#include "config/translate.h"
#include "core/node_set.h"
#include "daemon/checks/subnets.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"

#define TRANSLATED_MAX (1U << 20) /* four versions of a longer text could overflow an answer */

struct changes {
    json_t *list;
    bool failed;
};

static void note(const struct hf_config_change *change, void *user)
{
    struct changes *changes = user;
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    hf_config_what_text(change, &text);
    changes->failed |= !hf_strbuf_ok(&text) ||
                       json_array_append_new(changes->list, hf_control_text(text.data)) != 0;
}

static const char *what_word(uint8_t type)
{
    return type == HF_CHANGE_CONFIG        ? "applied"
           : type == HF_CHANGE_NODE_ADD    ? "node-added"
           : type == HF_CHANGE_NODE_REMOVE ? "node-removed"
           : type == HF_CHANGE_CLUSTER     ? "created"
                                           : "changed";
}

/* Takes over changes; NULL: what was replaced is not kept. */
static json_t *version_json(const struct hf_state *state, const struct hf_version *version,
                            json_t *changes)
{
    return json_pack("{s:I, s:I, s:s, s:o, s:o, s:o, s:o}", "version", (json_int_t)version->version,
                     "time_ms", (json_int_t)version->wall_ms, "what", what_word(version->type),
                     "node", hf_json_node(&state->spec, version->node), "who",
                     hf_control_text(version->who[0] ? version->who : NULL), "source",
                     hf_control_text(version->source[0] ? version->source : NULL), "changes",
                     changes ? changes : json_null());
}

/* From the newest back: after holds the version itself, before becomes the one that it replaced. */
static bool list_versions(const struct hf_state *state, uint32_t count, struct hf_spec *before,
                          struct hf_spec *after, json_t *list)
{
    const struct hf_versions *versions = &state->versions;
    uint32_t offset = versions->used;
    hf_spec_assign(before, &state->spec);
    for (uint32_t v = versions->count; v > 0 && json_array_size(list) < count; v--) {
        struct changes changes = {.list = json_array()};
        hf_spec_assign(after, before);
        bool kept = hf_versions_undo(versions, v - 1, &offset, before);
        changes.failed |= kept && hf_config_diff(before, after, note, &changes) < 0;
        if (!kept) {
            json_decref(changes.list);
            changes.list = NULL;
        }
        if (changes.failed ||
            json_array_insert_new(list, 0,
                                  version_json(state, &versions->list[v - 1], changes.list)))
            return false;
    }
    return true;
}

json_t *hf_versions_answer(const struct hf_state *state, uint32_t count)
{
    struct hf_spec *before = hf_pages_calloc(sizeof(*before)),
                   *after = hf_pages_calloc(sizeof(*after));
    json_t *list = json_array();
    json_t *answer = NULL;
    if (before && after && list_versions(state, count, before, after, list))
        answer = hf_control_ok(json_pack("{s:I, s:I, s:O}", "version",
                                         (json_int_t)state->config_version, "oldest",
                                         (json_int_t)hf_versions_oldest(state), "versions", list));
    json_decref(list);
    free(before);
    free(after);
    return answer;
}

static json_t *not_kept(const struct hf_state *state, uint32_t version)
{
    return hf_control_errorf(
        "unknown-version", "Run `holdfast config history` to list the available versions.",
        "configuration version %u does not exist; versions %llu to %llu are available", version,
        (unsigned long long)hf_versions_oldest(state), (unsigned long long)state->config_version);
}

/* JSON null for an empty text, and NULL without memory. */
static json_t *with_manual_names(const struct hf_strbuf *text)
{
    if (!text->length)
        return json_null();
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    hf_config_translate(text->data, HF_NAMES_MANUAL, &out);
    return hf_strbuf_ok(&out) ? hf_control_text(out.data) : NULL;
}

static json_t *write_text(const struct hf_state *state, struct hf_spec *spec, uint32_t version,
                          bool hide)
{
    bool hidden = hide && hf_config_hide_secrets(spec);
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    if (hf_config_write_for(state->format, spec, &text) < 0 || !hf_strbuf_ok(&text))
        return NULL;
    struct hf_strbuf HF_STRBUF_CLEANUP masked;
    hf_strbuf_init(&masked);
    if (!hide && hf_config_hide_secrets(spec) &&
        (hf_config_write_for(state->format, spec, &masked) < 0 || !hf_strbuf_ok(&masked)))
        return NULL;
    json_t *manual = text.length > TRANSLATED_MAX
                         ? NULL
                         : json_pack("{s:o, s:o}", "text", with_manual_names(&text), "masked",
                                     with_manual_names(&masked));
    return hf_control_ok(
        json_pack("{s:o, s:o, s:o*, s:b, s:I, s:I}", "text", hf_control_text(text.data), "masked",
                  hf_control_text(masked.length ? masked.data : NULL), "manual", manual, "hidden",
                  hidden, "version", (json_int_t)(version ? version : state->config_version),
                  "present", (json_int_t)state->config_version));
}

static json_t *write_version(const struct hf_state *state, const struct hf_control_request *request,
                             struct hf_spec *spec, bool hide)
{
    if (!hf_versions_spec(state, request->version, spec) || !spec->cluster.name[0])
        return not_kept(state, request->version);
    uint16_t orphan = request->for_now ? hf_versions_for_now(&state->spec, spec) : HF_INSTANCE_NONE;
    if (orphan == HF_INSTANCE_NONE)
        return write_text(state, spec, request->version, hide);
    return hf_control_errorf(
        "owners-gone",
        "Print that version with `holdfast config show`, give the instance other owners, and apply "
        "the edited file.",
        "in version %u, all possible owners of %s are nodes that have left the cluster",
        request->version, spec->instances[orphan].name);
}

/* ---- What a node had that was removed ---- */

/* The configuration before node was removed last. False: it was not, or that is not kept. */
static bool before_removal(const struct hf_state *state, const char *node, struct hf_spec *ret)
{
    const struct hf_versions *versions = &state->versions;
    for (uint32_t v = versions->count; v > 0; v--) {
        const struct hf_version *version = &versions->list[v - 1];
        if (version->type == HF_CHANGE_NODE_REMOVE && version->node < HF_NODES_MAX &&
            hf_versions_spec(state, version->version - 1, ret) &&
            strcmp(ret->nodes[version->node].name, node) == 0)
            return true;
    }
    return false;
}

/* Its place among the preferred owners: behind those that stood before it then. */
static void prefer_again(const struct hf_spec *then, const struct hf_instance_spec *was,
                         uint8_t old, const struct hf_spec *now, struct hf_instance_spec *is,
                         uint8_t node)
{
    uint8_t place = 0;
    unsigned p = 0;
    for (; p < was->preferred_count && was->preferred[p] != old; p++) {
        uint8_t other = hf_spec_find_node(now, then->nodes[was->preferred[p]].name);
        for (uint8_t k = 0; k < is->preferred_count; k++)
            place = is->preferred[k] == other && k >= place ? (uint8_t)(k + 1) : place;
    }
    if (p == was->preferred_count || is->preferred_count == HF_NODES_MAX)
        return;
    memmove(&is->preferred[place + 1], &is->preferred[place], is->preferred_count - place);
    is->preferred[place] = node;
    is->preferred_count++;
}

static bool prefers(const struct hf_instance_spec *instance, uint8_t node)
{
    for (unsigned p = 0; p < instance->preferred_count; p++)
        if (instance->preferred[p] == node)
            return true;
    return false;
}

/* What was changed since stays: only where nothing names the node is it named as it was. */
static void give_back(const struct hf_spec *then, const char *name, struct hf_spec *now)
{
    uint8_t old = hf_spec_find_node(then, name), node = hf_spec_find_node(now, name);
    if (old == HF_NODE_NONE || node == HF_NODE_NONE)
        return;
    memcpy(now->nodes[node].site, then->nodes[old].site, sizeof(now->nodes[node].site));
    memcpy(now->nodes[node].capacity, then->nodes[old].capacity, sizeof(now->nodes[node].capacity));
    now->nodes[node].role = then->nodes[old].role;
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        struct hf_instance_spec *is = &now->instances[i];
        uint16_t j = is->name[0] ? hf_spec_find_instance(then, is->name) : HF_INSTANCE_NONE;
        if (j == HF_INSTANCE_NONE || prefers(is, node))
            continue;
        const struct hf_instance_spec *was = &then->instances[j];
        if (is->possible && was->possible >> old & 1)
            is->possible |= hf_bit(node);
        if (hf_spec_possible(now, is) & hf_bit(node))
            prefer_again(then, was, old, now, is, node);
    }
}

/* In now, which is the present one. */
static void with_node(const struct hf_state *state, const char *node, struct hf_spec *now)
{
    struct hf_spec *then = hf_pages_calloc(sizeof(*then));
    if (then && before_removal(state, node, then))
        give_back(then, node, now);
    free(then);
}

/* Only a cluster that nothing was applied to has no networks yet. */
json_t *hf_export_answer(const struct hf_state *state, const struct hf_control_request *request,
                         uint8_t self, bool hide)
{
    struct hf_spec *spec = hf_pages_calloc(sizeof(*spec));
    json_t *answer = NULL;
    if (spec && request->version) {
        answer = write_version(state, request, spec, hide);
    } else if (spec) {
        hf_spec_assign(spec, &state->spec);
        if (request->node[0])
            with_node(state, request->node, spec);
        if (self < HF_NODES_MAX && !hf_spec_is_configured(&spec->cluster))
            hf_subnets_fill(spec, self);
        answer = write_text(state, spec, 0, hide);
    }
    free(spec);
    return answer;
}
