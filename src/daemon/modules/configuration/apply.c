#include "daemon/modules/configuration/apply.h"

#include <stdlib.h>
#include <string.h>

#include "base/hosts_file.h"
#include "base/pages.h"
#include "base/secret.h"
#include "base/strbuf.h"
#include "base/warning_code.h"
#include "config/commit_rule.h"
#include "config/config.h"
#include "daemon/checks/fence_files.h"
#include "daemon/module/module.h"
#include "daemon/poolers/task.h"
#include "daemon/words/reply.h"

struct compare {
    const struct hf_state *state;
    json_t *changes;
    struct hf_strbuf obstacles;
};

static json_t *bad_file(const struct hf_config_errors *errors)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    for (unsigned e = 0; e < errors->count; e++)
        hf_strbuf_addf(&text, "%s\n", errors->items[e].text);
    if (errors->left_out)
        hf_strbuf_addf(&text, "%u more errors are not shown\n", errors->left_out);
    return hf_control_error("bad-file", text.data, NULL);
}

static bool is_obstacle(const struct compare *compare, const struct hf_config_change *change)
{
    uint16_t i = HF_INSTANCE_NONE;
    switch (change->effect) {
    case HF_EFFECT_FIXED:
        return strcmp(change->from, "none") != 0; /* stated for the first time */
    case HF_EFFECT_REJOIN:
    case HF_EFFECT_JOIN:
    case HF_EFFECT_LEAVE:
        return true;
    case HF_EFFECT_OFFLINE:
        i = hf_spec_find_instance(&compare->state->spec, change->name);
        return i != HF_INSTANCE_NONE && compare->state->instances[i].owner != HF_NODE_NONE;
    case HF_EFFECT_NONE:
    case HF_EFFECT_MAY_MOVE:
    case HF_EFFECT_NEXT_START:
    case HF_EFFECT_START:
    case HF_EFFECT_ADD:
        return false;
    }
    return true;
}

static void note(const struct hf_config_change *change, void *user)
{
    struct compare *compare = user;
    struct hf_strbuf HF_STRBUF_CLEANUP line;
    hf_strbuf_init(&line);
    bool obstacle = is_obstacle(compare, change);
    struct hf_config_change shown = *change;
    if (change->effect == HF_EFFECT_FIXED && !obstacle)
        shown.effect = HF_EFFECT_NONE;
    if (change->effect == HF_EFFECT_OFFLINE && !obstacle) /* it is */
        shown.effect = change->verb == HF_CONFIG_REMOVED ? HF_EFFECT_NONE : HF_EFFECT_NEXT_START;
    hf_config_change_text(&shown, &line);
    if (obstacle)
        hf_strbuf_addf(&compare->obstacles, "%s\n", line.data);
    (void)json_array_append_new(compare->changes, hf_control_text(line.data));
}

static json_t *find_obstacles(const struct hf_state *state, struct hf_apply *apply)
{
    struct compare compare = {.state = state, .changes = apply->changes};
    hf_strbuf_init(&compare.obstacles);
    json_t *answer = NULL;
    if (hf_config_diff(&state->spec, apply->spec, note, &compare) < 0)
        answer = hf_control_error("out-of-memory", "this node is out of memory", NULL);
    else if (compare.obstacles.length)
        answer = hf_control_errorf("bad-file", NULL, "these changes cannot be made now:\n%s",
                                   compare.obstacles.data);
    hf_strbuf_release(&compare.obstacles);
    return answer;
}

static json_t *parse(const struct hf_state *state, const struct hf_control_request *request,
                     struct hf_apply *apply)
{
    struct hf_config_errors *errors = malloc(sizeof(*errors));
    apply->spec = hf_pages_calloc(sizeof(*apply->spec));
    apply->changes = json_array();
    json_t *answer = NULL;
    if (!errors || !apply->spec || !apply->changes)
        answer = hf_control_error("out-of-memory", "this node is out of memory", NULL);
    else if (hf_config_parse_for(state->format, request->file_name, request->text,
                                 request->text_length, &state->spec, apply->spec, errors) ||
             hf_config_check_members(request->file_name, request->text, request->text_length,
                                     &state->spec, errors))
        answer = bad_file(errors);
    free(errors);
    return answer;
}

/* A file that was exported by somebody who may not see secrets. */
static json_t *find_hidden(const struct hf_spec *spec)
{
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_addresses_spec *addresses = &spec->instances[i].addresses;
        bool hidden = false;
        for (unsigned k = 0; k < addresses->agent_count; k++)
            hidden |= strstr(addresses->agents[k].settings, "= " HF_SECRET_HIDDEN "\n") != NULL;
        if (hidden || strstr(spec->instances[i].engine.settings, "= " HF_SECRET_HIDDEN "\n") ||
            strstr(spec->instances[i].degraded_settings, "= " HF_SECRET_HIDDEN "\n"))
            return hf_control_errorf(
                "bad-file", NULL,
                "instance %s: a secret in its settings is the placeholder " HF_SECRET_HIDDEN ".\n"
                "  Enter the real value, or run `holdfast export` as an administrator to get a "
                "file that includes secrets.",
                spec->instances[i].name);
    }
    return NULL;
}

/* Of one that is in force already `status` tells; it holds no other change up. */
static json_t *find_unwritten(const struct hf_state *state, const struct hf_spec *spec)
{
    const char *path = spec->cluster.names_hosts;
    struct hf_strbuf HF_STRBUF_CLEANUP why;
    hf_strbuf_init(&why);
    if (!path[0] || strcmp(path, state->spec.cluster.names_hosts) == 0 ||
        hf_hosts_file_check(path, &why))
        return NULL;
    return hf_control_errorf("bad-file", NULL,
                             "names.hosts: %s.\n"
                             "  Specify an existing hosts file or a new file, in a directory that "
                             "only root can write to.",
                             why.data);
}

json_t *hf_apply_prepare(const struct hf_state *state, const struct hf_control_request *request,
                         struct hf_apply *ret)
{
    *ret = (struct hf_apply){0};
    json_t *answer = parse(state, request, ret);
    if (!answer)
        answer = find_hidden(ret->spec);
    if (!answer)
        answer = hf_fence_files_refuse(ret->spec);
    if (!answer)
        answer = find_unwritten(state, ret->spec);
    if (!answer)
        answer = find_obstacles(state, ret);
    if (answer)
        hf_apply_release(ret);
    return answer;
}

static void add_warning(json_t *list, const char *code, json_t *text, const char *hint)
{
    (void)json_array_append_new(
        list, json_pack("{s:s, s:o, s:s}", "code", code, "text", text, "hint", hint));
}

json_t *hf_apply_json(json_t *changes, const struct hf_spec *spec)
{
    struct hf_strbuf HF_STRBUF_CLEANUP doubt;
    json_t *data = json_pack("{s:O}", "changes", changes);
    hf_strbuf_init(&doubt);
    json_auto_t *warnings = json_array();
    if (hf_config_doubts_patience(spec, &doubt))
        add_warning(warnings, hf_warning_name(HF_WARNING_PATIENCE_LONG),
                    hf_control_text(doubt.data), HF_CONFIG_PATIENCE_ADVICE);
    for (unsigned i = 0; spec->cluster.pooler_count && i < HF_INSTANCES_MAX; i++)
        if (hf_pooler_lacks_address(&spec->cluster, &spec->instances[i]))
            add_warning(warnings, hf_warning_name(HF_WARNING_POOLER),
                        json_sprintf("poolers are not paused when %s moves, because the instance "
                                     "has no virtual IP address and no pooler has a route to it",
                                     spec->instances[i].name),
                        "If its clients use PgBouncer, connect PgBouncer through holdfast-guard "
                        "and set `routes` in its entry under `poolers`.");
    if (json_array_size(warnings))
        (void)json_object_set(data, "warnings", warnings);
    return data;
}

void hf_apply_release(struct hf_apply *apply)
{
    free(apply->spec);
    json_decref(apply->changes);
    *apply = (struct hf_apply){0};
}
