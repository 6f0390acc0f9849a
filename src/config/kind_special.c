/* Values with a shape of their own: engine settings, fencing levels, failback. */
#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "config/kind.h"
#include "config/member_settings.h"
#include "config/text.h"
#include "config/unit.h"

/* A name of a setting: letters, digits, _ . -; so that " = " ends it. */
static bool is_setting_name(const char *text)
{
    for (const char *c = text; *c; c++)
        if (!hf_text_alnum(*c) && !strchr("_.-", *c))
            return false;
    return text[0] != '\0';
}

/* Parameters of an agent are told apart by their capitals; settings of a server are not. */
static bool setting_repeats(struct hf_reader *r, const struct hf_yaml *map,
                            const struct hf_yaml *entry)
{
    const struct hf_yaml *first = map->first;
    const char *name = entry->key->text;
    bool server = r->engine_is != HF_ENGINE_ANY && r->engine_is & HF_IS_DATABASE;
    while (strcmp(first->key->text, name) != 0 &&
           !(server && hf_engine_same_setting(first->key->text, name)))
        first = first->next;
    if (first == entry)
        return false;
    bool same = strcmp(first->key->text, name) == 0;
    hf_fault(r, entry->key,
             "%s: \"%.60s\" appears twice; the first is %s%.60s%son line %u.\n"
             "  Remove the duplicate.",
             r->path, name, same ? "" : "\"", same ? "" : first->key->text, same ? "" : "\" ",
             first->key->line);
    return true;
}

static void refuse_name(struct hf_reader *r, const struct hf_yaml *key)
{
    const struct hf_engine_memory *memory = &r->engine->memory;
    const char *advice = r->engine->advice.names;
    bool is_memory =
        memory->known_as && strncasecmp(key->text, memory->known_as, strlen(memory->known_as)) == 0;
    hf_fault(r, key,
             "%s: \"%.60s\" is not a valid setting name.\n"
             "  %s%s%s%s",
             r->path, key->text, is_memory ? "To limit the server's memory, set " : "",
             is_memory ? memory->setting : "", is_memory ? ". " : "",
             advice ? advice : "Use letters, digits, _ . and -.");
}

static bool read_setting(struct hf_reader *r, const struct hf_yaml *map,
                         const struct hf_yaml *entry, struct hf_strbuf *lines)
{
    const char *name = entry->key->text;
    if (!is_setting_name(name)) {
        refuse_name(r, entry->key);
        return false;
    }
    if (setting_repeats(r, map, entry))
        return false;
    hf_strbuf_addf(lines, "%s = ", name);
    if (entry->type == HF_YAML_LIST ? !hf_read_setting_list(r, entry, lines)
                                    : !hf_read_scalar(r, entry))
        return false;
    hf_strbuf_addf(lines, "%s\n", entry->text); /* the text of a list is empty */
    return true;
}

static void read_settings(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *yaml,
                          void *entity)
{
    struct hf_strbuf HF_STRBUF_CLEANUP lines;
    hf_strbuf_init(&lines);
    if (yaml->type != HF_YAML_MAP) {
        hf_fault(r, yaml,
                 "%s must be a map of settings.\n"
                 "  Example: `%s: %s`.",
                 r->path, key->name,
                 r->engine->advice.example ? r->engine->advice.example : key->example);
        return;
    }
    if (yaml->count > HF_SETTINGS_COUNT_MAX) {
        hf_fault(r, yaml,
                 "%s has %u entries; the maximum is %u.\n"
                 "  Move some settings to the server's own configuration file.",
                 r->path, yaml->count, HF_SETTINGS_COUNT_MAX);
        return;
    }
    /* In my.cnf a name alone enables an option, so only an explicit null omits a setting. */
    for (const struct hf_yaml *entry = yaml->nulls; entry; entry = entry->next)
        if (!entry->text[0])
            (void)hf_read_scalar(r, entry);
    for (const struct hf_yaml *entry = yaml->first; entry; entry = entry->next)
        if (!read_setting(r, yaml, entry, &lines))
            return;
    if (lines.length >= key->size) {
        hf_fault(r, yaml,
                 "%s is longer than %zu bytes.\n"
                 "  Move some settings to the server's own configuration file.",
                 r->path, (size_t)key->size - 1);
        return;
    }
    (void)hf_kind_copy(r, yaml, lines.data, hf_kind_field(key, entity), key->size);
}

/* Appends one "key = value" line as "key: value"; returns where the next line begins. */
static const char *format_setting(const char *line, struct hf_strbuf *out)
{
    char part[HF_SETTINGS_MAX];
    size_t length = strcspn(line, "\n");
    size_t name = strcspn(line, " ");
    size_t value = name + 3 < length ? name + 3 : length;
    hf_strbuf_add_bytes(out, line, name);
    hf_strbuf_add(out, ": ");
    memcpy(part, line + value, length - value);
    part[length - value] = '\0';
    hf_text_quote(out, part);
    return line[length] ? line + length + 1 : line + length;
}

static void format_settings(const struct hf_spec *spec, const struct hf_key *key,
                            const void *entity, struct hf_strbuf *out)
{
    const char *lines = hf_kind_const_field(key, entity);
    (void)spec;
    if (!lines[0])
        return;
    const char *separator = "{";
    for (const char *line = lines; *line; separator = ", ") {
        hf_strbuf_add(out, separator);
        line = format_setting(line, out);
    }
    hf_strbuf_add(out, "}");
}

#define AGENT(field) HF_FIELD(hf_agent_spec, field)

static const char *const after_off[] = {"on", "leave", NULL};

static const struct hf_key agent_keys[] = {
    {.name = "agent",
     .kind = HF_KIND_TEXT,
     .required = true,
     AGENT(program),
     .example = "fence_ipmilan",
     .doc = "name or path of the fence agent"},
    {.name = "options_file",
     .kind = HF_KIND_PATH,
     .required = true,
     AGENT(options_file),
     .example = "/etc/holdfast/ipmi.conf",
     .doc = "file with the fence agent's options, readable only by root"},
    {.name = "timeout",
     .kind = HF_KIND_DURATION,
     AGENT(timeout_ms),
     .min = 2000,
     .max = 600000,
     .doc = "timeout for one fencing attempt"},
    {.name = "delay",
     .kind = HF_KIND_DURATION,
     AGENT(delay_ms),
     .max = 60000,
     .doc = "delay before a node fences a node listed earlier in `nodes`, so that two nodes do not "
            "fence each other at once"},
    {.name = "after",
     .kind = HF_KIND_CHOICE,
     AGENT(leave_off),
     .choices = after_off,
     .doc = "whether a fenced node is powered on again or left off"},
    {0},
};

static void read_agent(struct hf_reader *r, const struct hf_yaml *item,
                       struct hf_cluster_spec *cluster)
{
    if (cluster->agent_count == HF_AGENTS_MAX) {
        hf_fault(r, item,
                 "%s lists more than %u fence agents.\n"
                 "  Remove the extra agents.",
                 r->path, HF_AGENTS_MAX);
        return;
    }
    struct hf_agent_spec *agent = &cluster->agents[cluster->agent_count++];
    hf_agent_spec_init(agent);
    hf_read_map(r, agent_keys, item, agent);
    if (agent->program[0] != '/' && strchr(agent->program, '/'))
        hf_fault(r, item,
                 "%s.agent \"%s\" cannot be a relative path.\n"
                 "  Use the name of a program in /usr/sbin, or an absolute path.",
                 r->path, agent->program);
}

#define PREEMPT (HF_FENCING_WATCHDOG + 1) /* stands in the list, and is no level */

/* The level that an item names; negative (and an error) when it is none. */
static int read_level(struct hf_reader *r, const struct hf_yaml *item,
                      struct hf_cluster_spec *cluster)
{
    if (item->type == HF_YAML_MAP) {
        read_agent(r, item, cluster);
        return HF_FENCING_AGENT;
    }
    if (strcasecmp(item->text, "reservation") == 0)
        return HF_FENCING_RESERVATION;
    if (strcasecmp(item->text, "preempt") == 0)
        return PREEMPT;
    if (strcasecmp(item->text, "watchdog") == 0)
        return HF_FENCING_WATCHDOG;
    hf_fault(r, item,
             "%s: \"%.60s\" is not a fencing method.\n"
             "  Valid values: reservation, watchdog, {agent: NAME, options_file: PATH}, preempt.",
             r->path, item->text);
    return -1;
}

/* seen: set of what the list names. */
static void check_preempt(struct hf_reader *r, const struct hf_yaml *yaml, unsigned seen)
{
    if (seen & 1u << HF_FENCING_RESERVATION)
        hf_fault(r, yaml,
                 "%s lists both reservation and preempt.\n"
                 "  Remove one. Use preempt only if the array does not support PREEMPT AND ABORT.",
                 r->path);
    else if (seen == 1u << PREEMPT)
        hf_fault(r, yaml,
                 "%s lists only preempt, which does not abort a failed node's pending writes.\n"
                 "  Add watchdog or a fence agent, for example `fencing: [preempt, {agent: NAME, "
                 "options_file: PATH}]`.",
                 r->path);
}

static void read_fencing(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *yaml,
                         void *entity)
{
    struct hf_yaml_one one;
    struct hf_cluster_spec *cluster = entity;
    unsigned seen = 0;
    (void)key;
    yaml = hf_read_list(r, yaml, HF_FENCING_MAX, &one);
    if (!yaml)
        return;
    if (yaml->count == 0)
        hf_fault(r, yaml,
                 "%s is empty, so nothing would stop a failed node from writing.\n"
                 "  List at least one fencing method, such as `fencing: [reservation]`.",
                 r->path);
    cluster->fencing_count = cluster->agent_count = 0;
    memset(cluster->agents, 0, sizeof(cluster->agents));
    memset(cluster->fencing, 0, sizeof(cluster->fencing));
    for (const struct hf_yaml *item = yaml->first; item; item = item->next) {
        int level = read_level(r, item, cluster);
        if (level >= 0 && level != HF_FENCING_AGENT && (seen >> level & 1)) {
            hf_fault(r, item,
                     "%s lists the same fencing method twice.\n"
                     "  Remove the duplicate.",
                     r->path);
        } else if (level >= 0) {
            seen |= 1u << level;
            if (level != PREEMPT)
                cluster->fencing[cluster->fencing_count++] = (uint8_t)level;
        }
    }
    cluster->preempt = seen & 1u << PREEMPT;
    if (cluster->preempt)
        check_preempt(r, yaml, seen);
}

static void format_fencing(const struct hf_spec *spec, const struct hf_key *key, const void *entity,
                           struct hf_strbuf *out)
{
    const struct hf_cluster_spec *cluster = entity;
    struct hf_agent_spec defaults;
    hf_agent_spec_init(&defaults);
    (void)key;
    /* An earlier version keeps it unseen when a file with reservation is applied there. */
    bool preempt = cluster->preempt &&
                   !memchr(cluster->fencing, HF_FENCING_RESERVATION, cluster->fencing_count);
    for (unsigned i = 0; i < cluster->fencing_count; i++) {
        const struct hf_agent_spec *agent = hf_spec_agent(cluster, i);
        hf_strbuf_add(out, i ? ", " : preempt ? "[preempt, " : "[");
        if (agent)
            hf_format_map(spec, agent_keys, agent, &defaults, 0, out);
        else
            hf_strbuf_add(out, cluster->fencing[i] == HF_FENCING_RESERVATION ? "reservation"
                                                                             : "watchdog");
    }
    hf_strbuf_add(out, "]");
}

static bool read_window(const struct hf_yaml *yaml, struct hf_instance_spec *instance)
{
    const struct hf_yaml *window = hf_yaml_get(yaml, "window");
    if (!window || yaml->count != 1 || window->type != HF_YAML_SCALAR)
        return false;
    instance->failback = HF_FAILBACK_WINDOW;
    return hf_window_parse(window->text, &instance->failback_from_min, &instance->failback_to_min);
}

static void read_failback(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *yaml,
                          void *entity)
{
    struct hf_instance_spec *instance = entity;
    (void)key;
    if (strcasecmp(yaml->text, "never") == 0)
        instance->failback = HF_FAILBACK_NEVER;
    else if (strcasecmp(yaml->text, "immediate") == 0)
        instance->failback = HF_FAILBACK_IMMEDIATE;
    else if (!read_window(yaml, instance))
        hf_fault(r, yaml,
                 "%s must be never, immediate or {window: \"HH:MM-HH:MM\"}.\n"
                 "  Example: `failback: {window: \"02:00-04:00\"}`.",
                 r->path);
}

static void format_failback(const struct hf_spec *spec, const struct hf_key *key,
                            const void *entity, struct hf_strbuf *out)
{
    const struct hf_instance_spec *instance = entity;
    unsigned from = instance->failback_from_min;
    unsigned to = instance->failback_to_min;
    (void)spec;
    (void)key;
    if (instance->failback == HF_FAILBACK_WINDOW)
        hf_strbuf_addf(out, "{window: \"%02u:%02u-%02u:%02u\"}", from / 60, from % 60, to / 60,
                       to % 60);
    else
        hf_strbuf_add(out, instance->failback == HF_FAILBACK_NEVER ? "never" : "immediate");
}

const struct hf_kind_row hf_kind_specials[] = {
    {HF_KIND_SETTINGS, read_settings, format_settings, "map of settings"},
    {HF_KIND_FENCING, read_fencing, format_fencing, "list of fencing methods"},
    {HF_KIND_FAILBACK, read_failback, format_failback, "never, immediate or {window: ...}"},
    {0},
};
