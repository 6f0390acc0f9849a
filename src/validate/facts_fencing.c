/* Fence agents: are they here, who reads their options, and does the power switch know each node?
 */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/roots.h"
#include "config/fence_file.h"
#include "validate/facts_impl.h"

/* "fence_ipmilan" is in /usr/sbin. */
static bool is_here(const struct hf_facts_source *source, const char *program)
{
    char path[512], full[1024];
    struct stat found;
    (void)snprintf(path, sizeof(path), "%s%s", program[0] == '/' ? "" : "/usr/sbin/", program);
    hf_facts_path(source, path, full, sizeof(full));
    return stat(full, &found) == 0 && S_ISREG(found.st_mode) && found.st_mode & 0111;
}

/* Why root would not run it. */
static void put_not_roots(json_t *json, const struct hf_facts_source *source, const char *program)
{
    char path[512];
    struct hf_error error;
    (void)snprintf(path, sizeof(path), "%s%s", program[0] == '/' ? "" : "/usr/sbin/", program);
    if (!source->root[0] && hf_roots_alone(path, &error) == -EPERM)
        (void)json_object_set_new(json, "not_roots", json_string(error.text));
}

struct agents {
    const struct hf_facts_source *source;
    json_t *names;
};

static void one_program(void *user, const char *name)
{
    const struct agents *agents = user;
    if (strncmp(name, "fence_", 6) == 0 && is_here(agents->source, name))
        (void)json_array_append_new(agents->names, json_string(name));
}

json_t *hf_facts_fence_agents(const struct hf_facts_source *source)
{
    struct agents agents = {source, json_array()};
    hf_facts_folder(source, "/usr/sbin", one_program, &agents);
    return agents.names;
}

static void put_file(json_t *json, const struct hf_facts_source *source, const char *path)
{
    char full[1024];
    struct stat found;
    hf_facts_path(source, path, full, sizeof(full));
    if (stat(full, &found) < 0)
        return;
    (void)json_object_set_new(json, "mode", json_integer(found.st_mode & 07777));
    (void)json_object_set_new(json, "uid", json_integer(found.st_uid));
}

/* Of the text alone; what is secret in it stays there. */
static void put_faults(json_t *json, const struct hf_facts_source *source,
                       const struct hf_spec *spec, const char *path)
{
    struct hf_strbuf HF_STRBUF_CLEANUP faults;
    char *text = hf_facts_text(source, path);
    json_t *list = json_array();
    char line[HF_FACTS_LINE];
    hf_strbuf_init(&faults);
    if (text) {
        hf_config_fence_file(path, text, spec, &faults);
        explicit_bzero(text, strlen(text));
        free(text);
    }
    for (const char *at = faults.data; hf_facts_next(&at, line, sizeof(line));)
        (void)json_array_append_new(list, json_string(line));
    (void)json_object_set_new(json, "faults", list);
}

static void put_answers(json_t *json, const struct hf_facts_source *source,
                        const struct hf_spec *spec, const struct hf_agent_spec *agent)
{
    json_t *list = json_array();
    for (unsigned n = 0; n < HF_NODES_MAX && source->power; n++) {
        char said[256] = "";
        const char *name = spec->nodes[n].name;
        if (!name[0])
            continue;
        const char *power =
            source->power(source->user, agent, name, source->until_ms, said, sizeof(said));
        (void)json_array_append_new(
            list, json_pack("{s:s, s:s, s:s}", "node", name, "power", power, "said", said));
    }
    (void)json_object_set_new(json, "nodes", list);
}

json_t *hf_facts_fencing(const struct hf_facts_source *source, const struct hf_spec *spec)
{
    json_t *list = json_array();
    for (unsigned level = 0; level < spec->cluster.fencing_count; level++) {
        const struct hf_agent_spec *agent = hf_spec_agent(&spec->cluster, level);
        if (!agent)
            continue;
        json_t *json = json_pack("{s:s, s:b, s:s}", "agent", agent->program, "here",
                                 is_here(source, agent->program), "options", agent->options_file);
        put_not_roots(json, source, agent->program);
        put_file(json, source, agent->options_file);
        put_faults(json, source, spec, agent->options_file);
        if (source->agent)
            (void)json_object_update_new(json,
                                         source->agent(source->user, agent, source->until_ms));
        bool mute =
            json_is_false(json_object_get(json, "status")) || json_object_get(json, "refusal");
        if (!mute)
            put_answers(json, source, spec, agent);
        (void)json_array_append_new(list, json);
    }
    return list;
}

/* ---- What the switch calls its outlets ---- */

/* The longest name of a node that stands there as a word: "db1" in "db1-psu", not in "db10". */
static const char *name_at(const struct hf_spec *spec, const char *at)
{
    const char *found = "";
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        const char *name = spec->nodes[n].name;
        size_t length = strlen(name);
        if (length > strlen(found) && strncasecmp(at, name, length) == 0 &&
            !isalnum((unsigned char)at[length]))
            found = name;
    }
    return found;
}

/* "" = after none, or several. */
static const char *called_after(const struct hf_spec *spec, const char *label)
{
    const char *found = "";
    for (const char *at = label; *at;) {
        const char *name = at > label && isalnum((unsigned char)at[-1]) ? "" : name_at(spec, at);
        if (name[0] && found[0] && name != found)
            return "";
        found = name[0] ? name : found;
        at += name[0] ? strlen(name) : 1;
    }
    return found;
}

static void put_called(const struct hf_facts_source *source, const struct hf_spec *spec,
                       const struct hf_agent_spec *agent, json_t *answers)
{
    size_t k = 0;
    json_t *answer = NULL;
    json_array_foreach(answers, k, answer)
    {
        char label[256];
        const char *node = json_string_value(json_object_get(answer, "node"));
        if (!source->outlet(source->user, agent, node, source->until_ms, label, sizeof(label)))
            return;
        (void)json_object_set_new(answer, "called", json_string(called_after(spec, label)));
    }
}

void hf_facts_outlets(const struct hf_facts_source *source, const struct hf_spec *spec,
                      json_t *fencing)
{
    size_t at = 0;
    for (unsigned level = 0; source->outlet && level < spec->cluster.fencing_count; level++) {
        const struct hf_agent_spec *agent = hf_spec_agent(&spec->cluster, level);
        if (agent)
            put_called(source, spec, agent,
                       json_object_get(json_array_get(fencing, at++), "nodes"));
    }
}
