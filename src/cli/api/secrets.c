/*
 * secrets.c - replaces the placeholders in a masked configuration with the active secrets.
 *
 * A placeholder without an unambiguous counterpart stays in the text, and the daemon refuses it.
 */
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "base/pages.h"
#include "cli/api/api.h"
#include "config/commit_rule.h"
#include "config/config.h"
#include "daemon/words/reply.h"

static size_t line_length(const char *line)
{
    size_t length = strcspn(line, "\n");
    return length + (line[length] == '\n');
}

/* Finds the "name = value" line that has the same name as `setting`. */
static const char *find_setting(const char *lines, const char *setting)
{
    for (; *lines; lines += line_length(lines)) {
        if (strncmp(lines, setting, strcspn(setting, " ") + 1) == 0)
            return lines;
    }
    return NULL;
}

static bool restore_unchanged(char *edited, const char *masked, const char *active, size_t size)
{
    bool unchanged = strcmp(edited, masked) == 0;
    if (unchanged)
        memcpy(edited, active, size);
    return unchanged;
}

/* Returns false if the result does not fit. */
static bool restore_settings(char *edited, const char *masked, const char *active, size_t size)
{
    if (restore_unchanged(edited, masked, active, size))
        return true;
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    for (const char *line = edited; *line; line += line_length(line)) {
        const char *shown = find_setting(masked, line), *real = find_setting(active, line);
        const char *kept = shown && real && !strncmp(line, shown, line_length(line)) ? real : line;
        hf_strbuf_add_bytes(&out, kept, line_length(kept));
    }
    /* Masking omits a setting if its placeholder does not fit. */
    for (const char *line = active; *line; line += line_length(line)) {
        if (!find_setting(masked, line) && !find_setting(edited, line))
            hf_strbuf_add_bytes(&out, line, line_length(line));
    }
    if (!hf_strbuf_ok(&out) || out.length >= size)
        return false;
    memcpy(edited, out.data, out.length + 1);
    return true;
}

/* The arguments of the two functions above, for one field of `edited`, `masked` and `active`. */
#define FIELD(name) edited->name, masked->name, active->name, sizeof(edited->name)

static bool restore_agent(struct hf_address_agent_spec *edited,
                          const struct hf_address_agent_spec *masked,
                          const struct hf_address_agent_spec *active)
{
    return strcmp(edited->ip, active->ip) != 0 || strcmp(edited->agent, active->agent) != 0 ||
           restore_settings(FIELD(settings));
}

static bool restore_instance(struct hf_instance_spec *edited, const struct hf_instance_spec *masked,
                             const struct hf_instance_spec *active)
{
    bool fits =
        restore_settings(FIELD(engine.settings)) && restore_settings(FIELD(degraded_settings));
    for (unsigned e = 0; e < edited->addresses.agent_count; e++) {
        for (unsigned a = 0; a < active->addresses.agent_count; a++)
            fits &= restore_agent(&edited->addresses.agents[e], &masked->addresses.agents[a],
                                  &active->addresses.agents[a]);
    }
    return fits;
}

static json_t *restore_spec(struct hf_spec *edited, const struct hf_spec *masked,
                            const struct hf_spec *active)
{
    (void)restore_unchanged(FIELD(cluster.alerts.webhook));
    (void)restore_unchanged(FIELD(cluster.alerts.header));
    (void)restore_unchanged(FIELD(cluster.alerts.routing_key));
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        struct hf_instance_spec *one = &edited->instances[i];
        uint16_t k = one->name[0] ? hf_spec_find_instance(active, one->name) : HF_INSTANCE_NONE;
        if (k != HF_INSTANCE_NONE &&
            !restore_instance(one, &masked->instances[k], &active->instances[k]))
            return hf_control_errorf("bad-file", "Remove or shorten a setting.",
                                     "instance %s: the settings, including secrets, are too long",
                                     one->name);
    }
    return NULL;
}

struct workspace {
    struct hf_spec edited, masked;
    struct hf_config_errors errors;
};

static json_t *rewrite(json_t *request, const struct hf_spec *active, struct workspace *work)
{
    const json_t *text = json_object_get(request, "text");
    hf_spec_assign(&work->masked, active);
    /* The daemon reports the errors of an invalid text, with the user's line numbers. */
    if (!json_is_string(text) || !hf_config_hide_secrets(&work->masked) ||
        hf_config_parse("", json_string_value(text), json_string_length(text), active,
                        &work->edited, &work->errors) != 0)
        return NULL;
    json_t *refusal = restore_spec(&work->edited, &work->masked, active);
    if (refusal)
        return refusal;
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    if (hf_config_rewrite(&work->edited, json_string_value(text), json_string_length(text), &out) <
            0 ||
        !hf_strbuf_ok(&out) || json_object_set_new(request, "text", json_string(out.data)) < 0)
        return hf_api_no_memory();
    return NULL;
}

json_t *hf_api_keep_secrets(json_t *request)
{
    json_t *reply = hf_api_ask(json_pack("{s:s}", "verb", "export"));
    if (!hf_json_bool(reply, "ok"))
        return reply ? reply : hf_api_no_memory();
    const char *text = hf_json_text(json_object_get(reply, "data"), "text");
    struct hf_spec *active = hf_config_try_parse(text, strlen(text));
    struct workspace *work = hf_pages_calloc(sizeof(*work));
    json_t *refusal = work ? NULL : hf_api_no_memory();
    if (work && active)
        refusal = rewrite(request, active, work);
    free(work);
    free(active);
    json_decref(reply);
    return refusal;
}
