/* Engines that are installed, and the libraries and tools that must be alike beside them. */
#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/program.h"
#include "base/theirs.h"
#include "config/config.h"
#include "config/member_settings.h"
#include "validate/facts_impl.h"
#include "validate/family.h"

struct walk {
    const struct hf_facts_source *source;
    json_t *list;
    const struct hf_engine *engine;
    char version[32];
};

/* As hf_facts_program_version: null where the program is there, and no package tells. */
static json_t *package_version(const struct walk *walk, const char *program)
{
    const char *const questions[][5] = {
        {"dpkg-query", "--show", "--showformat=${Version}", walk->engine->package, NULL},
        {"rpm", "--query", "--queryformat=%{VERSION}", walk->engine->package, NULL}};
    char version[32] = "";
    if (!hf_facts_exists(walk->source, program))
        return NULL;
    for (size_t k = 0; k < sizeof(questions) / sizeof(questions[0]) && !version[0]; k++) {
        struct hf_strbuf HF_STRBUF_CLEANUP out;
        hf_strbuf_init(&out);
        if (hf_facts_run(walk->source, questions[k], &out) == 0)
            hf_facts_version(out.data, version, sizeof(version));
    }
    return version[0] ? json_string(version) : json_null();
}

/* Takes ownership of version. A major of 0 is read from the version. */
static void add_server(json_t *list, json_t *version, unsigned major)
{
    if (!major && json_is_string(version))
        major = (unsigned)strtoul(json_string_value(version), NULL, 10);
    if (version)
        (void)json_array_append_new(
            list, json_pack("{s:i, s:o}", "major", (int)major, "version", version));
}

/* Adds the server that printed this for --version. MariaDB installs a link with the name of MySQL's
 * server, so the name of a program does not identify its engine. */
static void add_answer(json_t *list, const struct hf_engine *engine, const char *output,
                       unsigned major)
{
    char version[32];
    hf_facts_version(output + strcspn(output, " "), version, sizeof(version));
    bool is_mariadb = strstr(output, "-MariaDB") != NULL;
    if (!version[0] || is_mariadb == (engine == hf_engine(HF_ENGINE_MARIADB)))
        add_server(list, version[0] ? json_string(version) : json_null(), major);
}

static void one_program(const struct walk *walk, const char *program, unsigned major)
{
    if (walk->engine->package) {
        add_server(walk->list, package_version(walk, program), major);
        return;
    }
    const char *const argv[] = {program, "--version", NULL};
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    int status = hf_facts_run(walk->source, argv, &out);
    if (status != -ENOENT)
        add_answer(walk->list, walk->engine, status < 0 ? "" : out.data, major);
}

static bool one_packaged(void *user, const struct hf_program *server)
{
    const struct walk *walk = user;
    one_program(walk, server->path, server->major);
    return walk->engine->versions;
}

/* engine.user may own these programs, so root must not run them. A server that this user cannot
 * run counts as not installed. */
static json_t *in_bindir(const struct hf_facts_source *source, const struct hf_engine_spec *engine)
{
    struct hf_program server = hf_program_find(engine->type, engine->bindir, 0, NULL);
    const struct passwd *user = getpwnam(hf_config_engine_user(engine));
    char uid[32], gid[32];
    json_t *list = json_array();
    if (!server.installed)
        return list;
    if (!user) {
        add_server(list, json_null(), 0);
        return list;
    }
    (void)snprintf(uid, sizeof(uid), "--reuid=%u", user->pw_uid);
    (void)snprintf(gid, sizeof(gid), "--regid=%u", user->pw_gid);
    const char *const argv[] = {"setpriv",   uid,         gid, "--init-groups",
                                server.path, "--version", NULL};
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    int status = hf_facts_run(source, geteuid() == 0 ? argv : argv + 4, &out);
    if (status <= 0)
        add_answer(list, hf_engine(engine->type), status == 0 ? out.data : "", 0);
    return list;
}

/* The servers in each engine.bindir of this kind, under the key "WORD BINDIR". */
static void add_bindirs(const struct hf_facts_source *source, const struct hf_spec *spec,
                        unsigned kind, json_t *engines)
{
    for (unsigned i = 0; spec && i < HF_INSTANCES_MAX; i++) {
        const struct hf_engine_spec *engine = &spec->instances[i].engine;
        char key[HF_NAME_MAX + HF_PATH_MAX];
        if (!spec->instances[i].name[0] || engine->type != kind || !engine->bindir[0])
            continue;
        (void)snprintf(key, sizeof(key), "%s %s", hf_engine(kind)->word, engine->bindir);
        if (!json_object_get(engines, key))
            (void)json_object_set_new(engines, key, in_bindir(source, engine));
    }
}

static bool is_of_interest(const struct hf_spec *spec, unsigned kind)
{
    bool any = false;
    for (unsigned i = 0; spec && i < HF_INSTANCES_MAX; i++) {
        if (spec->instances[i].name[0] && spec->instances[i].engine.type == kind)
            return true;
        any |= spec->instances[i].name[0] != '\0';
    }
    return !any;
}

json_t *hf_facts_engines(const struct hf_facts_source *source, const struct hf_spec *spec)
{
    json_t *engines = json_object();
    for (unsigned kind = 0; kind < HF_ENGINE_KINDS; kind++) {
        const struct hf_engine *engine = hf_engine(kind);
        if (!(engine->is & HF_IS_DATABASE) || !is_of_interest(spec, kind))
            continue;
        struct walk walk = {source, json_array(), engine, ""};
        if (engine->layouts[0])
            hf_program_each(kind, source->root, one_packaged, &walk);
        else
            one_program(&walk, engine->program, 0);
        add_bindirs(source, spec, kind, engines);
        (void)json_object_set_new(engines, engine->word, walk.list);
    }
    return engines;
}

/* Where it says which version used it last. */
static bool data_version(const struct hf_facts_source *source, const struct hf_engine_spec *engine,
                         char *line, size_t size)
{
    const char *const *files = hf_engine(engine->type)->data_version;
    char path[1024];
    for (unsigned f = 0; f < HF_ENGINE_FILES_MAX && files[f]; f++) {
        (void)snprintf(path, sizeof(path), "%s%s/%s", source->root, engine->data, files[f]);
        /* Below another root nobody of this machine has anything. */
        const char *user = source->root[0] ? "root" : hf_config_engine_user(engine);
        if (hf_theirs_text(user, path, line, size) <= 0)
            continue;
        line[strcspn(line, " \t\r\n")] = '\0';
        if (line[0])
            return true;
    }
    return false;
}

/* Who owns the top of each instance's file system that is mounted here. */
json_t *hf_facts_tops(const struct hf_facts_source *source, const struct hf_spec *spec)
{
    json_t *tops = json_object();
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        for (unsigned d = 0; spec->instances[i].name[0] && d < spec->instances[i].disk_count; d++) {
            const char *mount = spec->instances[i].disks[d].mount;
            char path[1024];
            struct statx found;
            hf_facts_path(source, mount, path, sizeof(path));
            if (mount[0] && statx(AT_FDCWD, path, 0, STATX_UID | STATX_MODE, &found) == 0 &&
                found.stx_attributes & STATX_ATTR_MOUNT_ROOT)
                (void)json_object_set_new(tops, mount,
                                          json_pack("{s:I, s:i}", "uid", (json_int_t)found.stx_uid,
                                                    "mode", found.stx_mode & 07777));
        }
    }
    return tops;
}

/* Version of a data directory that is to be seen on this node now. */
json_t *hf_facts_data(const struct hf_facts_source *source, const struct hf_spec *spec)
{
    char line[64];
    json_t *data = json_object();
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *instance = &spec->instances[i];
        if (instance->name[0] && data_version(source, &instance->engine, line, sizeof(line)))
            (void)json_object_set_new(data, instance->name, json_string(line));
    }
    return data;
}

/* Whether this node may own it; a node that has no name there may own all. */
static bool may_own(const struct hf_facts_source *source, const struct hf_spec *spec,
                    const struct hf_instance_spec *instance)
{
    char name[256];
    hf_facts_self(source, spec, name, sizeof(name));
    uint16_t self = hf_spec_find_node(spec, name);
    return self == HF_NODE_NONE || hf_spec_possible(spec, instance) >> self & 1;
}

json_t *hf_facts_mount_options(const struct hf_facts_source *source, const struct hf_spec *spec)
{
    json_t *all = source->mounts ? json_object() : NULL;
    for (unsigned i = 0; all && i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *instance = &spec->instances[i];
        json_t *list = NULL;
        for (unsigned d = 0; instance->name[0] && d < instance->disk_count; d++) {
            const struct hf_disk_spec *disk = &instance->disks[d];
            char why[128] = "";
            int r = disk->options[0] && disk->type != HF_FS_NFS && may_own(source, spec, instance)
                        ? source->mounts(source->user, disk->type == HF_FS_XFS ? "xfs" : "ext4",
                                         disk->options, why, sizeof(why))
                        : -ENOENT;
            list = list || r < 0 ? list : json_array();
            if (r > 0)
                (void)json_array_append_new(list, json_sprintf("%s: %s", disk->device, why));
        }
        if (list)
            (void)json_object_set_new(all, instance->name, list);
    }
    return all;
}

/* MySQL has no version file, so the file with its server UUID shows the data. */
static bool has_data(const struct hf_facts_source *source, const struct hf_engine_spec *engine)
{
    char text[1024];
    if (engine->type != HF_ENGINE_MYSQL)
        return data_version(source, engine, text, sizeof(text));
    (void)snprintf(text, sizeof(text), "%s%s/auto.cnf", source->root, engine->data);
    return hf_theirs_access(source->root[0] ? "root" : hf_config_engine_user(engine), text, F_OK) ==
           0;
}

/* As it would be started. Its family listens at one address, which one that is here would give up.
 */
static json_t *examine(const struct hf_facts_source *source, const struct hf_spec *spec,
                       const struct hf_instance_spec *instance)
{
    struct hf_instance_spec own = *instance;
    if (!own.engine.bindir[0])
        memcpy(own.engine.bindir, hf_source_of(spec, instance)->engine.bindir,
               sizeof(own.engine.bindir));
    (void)hf_settings_merge(spec, instance, own.engine.settings);
    for (unsigned k = 0; k < HF_INSTANCES_MAX; k++)
        if (hf_are_kin(spec, instance, &spec->instances[k]) &&
            has_data(source, &spec->instances[k].engine))
            own.address[0] = '\0';
    for (unsigned k = 0; hf_spec_is_group(instance) && k < HF_INSTANCES_MAX; k++)
        if (hf_are_kin(spec, instance, &spec->instances[k]) &&
            may_own(source, spec, &spec->instances[k])) {
            memcpy(own.name, spec->instances[k].name, sizeof(own.name)); /* the local server */
            (void)hf_settings_merge(spec, &spec->instances[k], own.engine.settings);
        }
    return source->engine(source->user, &own, source->until_ms);
}

json_t *hf_facts_examined(const struct hf_facts_source *source, const struct hf_spec *spec,
                          unsigned first, unsigned every)
{
    unsigned count = 0;
    if (!source->engine)
        return NULL;
    json_t *examined = json_object();
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *instance = &spec->instances[i];
        if (!instance->name[0] || hf_spec_is_member(instance) ||
            !(hf_engine(instance->engine.type)->is & (HF_IS_DATABASE | HF_IS_AGENT)) ||
            !may_own(source, spec, instance) || count++ % every != first)
            continue;
        (void)json_object_set_new(examined, instance->name, examine(source, spec, instance));
    }
    return examined;
}

static void one_library(void *user, const char *name)
{
    static const char begin[] = "libicuuc.so.";
    struct walk *walk = user;
    if (strncmp(name, begin, sizeof(begin) - 1) == 0 &&
        strlen(name + sizeof(begin) - 1) > strlen(walk->version))
        (void)snprintf(walk->version, sizeof(walk->version), "%s", name + sizeof(begin) - 1);
}

static void one_architecture(void *user, const char *name)
{
    struct walk *walk = user;
    char path[512];
    if (!strstr(name, "-linux-gnu"))
        return;
    (void)snprintf(path, sizeof(path), "/usr/lib/%s", name);
    hf_facts_folder(walk->source, path, one_library, walk);
}

static json_t *locales(const struct hf_facts_source *source)
{
    static const char *const argv[] = {"locale", "-a", NULL};
    char line[128];
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    if (hf_facts_run(source, argv, &out) != 0)
        return NULL;
    json_t *list = json_array();
    const char *at = out.data;
    while (hf_facts_next(&at, line, sizeof(line)))
        if (line[0])
            (void)json_array_append_new(list, json_string(line));
    return list;
}

json_t *hf_facts_locale(const struct hf_facts_source *source)
{
    static const char *const argv[] = {"getconf", "GNU_LIBC_VERSION", NULL};
    struct walk walk = {source, NULL, NULL, ""};
    char libc[32];
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    json_t *locale = json_object();
    if (hf_facts_run(source, argv, &out) == 0) {
        hf_facts_version(out.data, libc, sizeof(libc));
        if (libc[0])
            (void)json_object_set_new(locale, "libc", json_string(libc));
    }
    hf_facts_folder(source, "/usr/lib", one_architecture, &walk);
    hf_facts_folder(source, "/usr/lib64", one_library, &walk);
    (void)json_object_set_new(locale, "icu", json_string(walk.version));
    json_t *all = locales(source);
    if (all)
        (void)json_object_set_new(locale, "locales", all);
    return locale;
}

/* A program that is not there has no member, one that did not answer is null. */
json_t *hf_facts_tools(const struct hf_facts_source *source)
{
    static const char *const programs[][2] = {{"mkfs.ext4", "-V"},
                                              {"e2fsck", "-V"},
                                              {"mkfs.xfs", "-V"},
                                              {"xfs_repair", "-V"},
                                              {"corosync", "-v"}};
    json_t *tools = json_object();
    for (size_t k = 0; k < sizeof(programs) / sizeof(programs[0]); k++) {
        json_t *version = hf_facts_program_version(source, programs[k][0], programs[k][1]);
        if (version)
            (void)json_object_set_new(tools, programs[k][0], version);
    }
    return tools;
}
