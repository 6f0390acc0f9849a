/* Users and groups with their numbers: a shared disk carries numbers, not names. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "config/config.h"
#include "validate/facts_impl.h"
#include "validate/facts_logind.h"

/* Splits "a:b:c" in place; empty fields count. */
static unsigned fields(char *line, char *parts[], unsigned max)
{
    unsigned count = 0;
    for (char *at = line; at && count < max; count++) {
        parts[count] = at;
        at = strchr(at, ':');
        if (at)
            *at++ = '\0';
    }
    return count;
}

static void add_user(json_t *users, char *line, const char *from)
{
    char *parts[7];
    if (line[0] == '#' || line[0] == '+' || fields(line, parts, 7) < 4)
        return;
    (void)json_array_append_new(users,
                                json_pack("{s:s, s:I, s:I, s:s}", "name", parts[0], "uid",
                                          (json_int_t)strtoll(parts[2], NULL, 10), "gid",
                                          (json_int_t)strtoll(parts[3], NULL, 10), "from", from));
}

static void ask_directory(const struct hf_facts_source *source, const char *name, json_t *users)
{
    const char *const argv[] = {"getent", "passwd", name, NULL};
    char line[HF_FACTS_LINE];
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    if (hf_json_named(users, name) || hf_facts_run(source, argv, &out) != 0)
        return;
    const char *at = out.data;
    if (hf_facts_next(&at, line, sizeof(line)))
        add_user(users, line, "directory");
}

struct pins {
    const struct hf_facts_source *source;
    json_t *users;
    const char *folder;
};

/* "u postgres 26 ..." gives the user its number on every node alike. */
static void one_sysusers(void *user, const char *name)
{
    struct pins *pins = user;
    char path[512];
    char line[HF_FACTS_LINE];
    char *words[4];
    (void)snprintf(path, sizeof(path), "%s/%s", pins->folder, name);
    char *text = hf_facts_text(pins->source, path);
    const char *at = text ? text : "";
    while (hf_facts_next(&at, line, sizeof(line))) {
        if (hf_facts_words(line, words, 4) < 3 || words[0][0] != 'u')
            continue;
        json_t *known = hf_json_named(pins->users, words[1]);
        char *end = NULL;
        long long number = strtoll(words[2], &end, 10);
        if (known && end != words[2] && (*end == '\0' || *end == ':'))
            (void)json_object_set_new(known, "pinned", json_integer(number));
    }
    free(text);
}

json_t *hf_facts_asked_users(const struct hf_spec *spec)
{
    json_t *names = json_array();
    (void)json_array_append_new(names, json_string("postgres"));
    for (unsigned i = 0; spec && i < HF_INSTANCES_MAX; i++) {
        const struct hf_engine_spec *engine = &spec->instances[i].engine;
        const char *user = hf_config_engine_user(engine);
        if (spec->instances[i].name[0] && (hf_engine(engine->type)->is & HF_IS_DATABASE) &&
            !hf_json_contains(names, user))
            (void)json_array_append_new(names, json_string(user));
    }
    return names;
}

json_t *hf_facts_users(const struct hf_facts_source *source, const struct hf_spec *spec)
{
    static const char *const folders[] = {"/usr/lib/sysusers.d", "/etc/sysusers.d"};
    char line[HF_FACTS_LINE];
    char *text = hf_facts_text(source, "/etc/passwd");
    if (!text)
        return NULL;
    json_t *users = json_array();
    const char *at = text;
    while (hf_facts_next(&at, line, sizeof(line)))
        add_user(users, line, "files");
    free(text);
    size_t i = 0;
    json_t *name = NULL;
    json_t *names = hf_facts_asked_users(spec);
    json_array_foreach(names, i, name) ask_directory(source, json_string_value(name), users);
    json_decref(names);
    for (size_t k = 0; k < 2; k++) {
        struct pins pins = {source, users, folders[k]};
        hf_facts_folder(source, folders[k], one_sysusers, &pins);
    }
    hf_facts_logind(source, users);
    return users;
}

json_t *hf_facts_groups(const struct hf_facts_source *source)
{
    char line[HF_FACTS_LINE];
    char *parts[4];
    char *text = hf_facts_text(source, "/etc/group");
    if (!text)
        return NULL;
    json_t *groups = json_array();
    const char *at = text;
    while (hf_facts_next(&at, line, sizeof(line)))
        if (fields(line, parts, 4) >= 3)
            (void)json_array_append_new(groups, json_pack("{s:s, s:I}", "name", parts[0], "gid",
                                                          (json_int_t)strtoll(parts[2], NULL, 10)));
    free(text);
    return groups;
}

json_t *hf_facts_nsswitch(const struct hf_facts_source *source)
{
    char line[HF_FACTS_LINE];
    char *text = hf_facts_text(source, "/etc/nsswitch.conf");
    if (!text)
        return NULL;
    json_t *all = json_object();
    const char *at = text;
    while (hf_facts_next(&at, line, sizeof(line))) {
        char *colon = strchr(line, ':');
        if (line[0] == '#' || !colon)
            continue;
        *colon = '\0';
        (void)json_object_set_new(all, line, json_string(colon + 1 + strspn(colon + 1, " \t")));
    }
    free(text);
    return all;
}
