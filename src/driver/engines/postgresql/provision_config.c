/*
 * provision_config.c - follows the configuration of an original server, as that server reads it.
 *
 * Replicas and backups copy only the .conf files near the top of the data directory
 * (copy_config.c). Any other included file is therefore inserted in place of its directive, and
 * command line options go to postgresql.auto.conf, which also overrides postgresql.conf.
 * One pass only reports, before the server stops. A second pass writes.
 */
#include "driver/engines/postgresql/provision_config.h"

#include <ctype.h>
#include <fnmatch.h>
#include <unistd.h>

#include "base/cut.h"
#include "base/match.h"
#include "base/theirs.h"
#include "driver/engines/postgresql/copy_member.h"

#define AUTO_FILE "postgresql.auto.conf"
#define DEPTH_MAX 10U /* the server's limit */
#define BLANKS " \t\r"
#define SERVERS_OWN "@(pg_+([a-z_])|base|global|log|holdfast.*)/*"

struct pass {
    struct hf_provision *job;
    bool writes;
    json_t *values;
    unsigned depth;
};

struct setting {
    char name[128], value[PATH_MAX];
};

static bool follow_file(struct pass *pass, const char *path, const char *name,
                        struct hf_strbuf *out);

static struct setting parse(const char *line)
{
    struct setting ret = {"", ""};
    line += strspn(line, BLANKS);
    for (size_t n = 0; *line && !strchr(BLANKS "='#", *line); line++)
        if (n + 1 < sizeof(ret.name))
            ret.name[n++] = (char)(*line == '-' ? '_' : tolower((unsigned char)*line));
    line += strspn(line, BLANKS "=");
    bool quoted = *line == '\'';
    line += quoted;
    for (size_t n = 0; *line && n + 1 < sizeof(ret.value); line++) {
        if (quoted && ((*line == '\\' && line[1]) || strncmp(line, "''", 2) == 0))
            line++;
        else if (strchr(quoted ? "'" : BLANKS "#", *line))
            break;
        ret.value[n++] = *line;
    }
    return ret;
}

static bool is_copied(const char *name)
{
    return (fnmatch("?*.conf", name, FNM_PATHNAME | FNM_PERIOD) == 0 ||
            fnmatch("?*/?*.conf", name, FNM_PATHNAME | FNM_PERIOD) == 0) &&
           fnmatch(SERVERS_OWN, name, FNM_EXTMATCH) != 0;
}

/* The path that `value` means in the file `path`. */
static struct hf_ship_path beside(const char *path, const char *value)
{
    const char *slash = value[0] == '/' ? NULL : strrchr(path, '/');
    return hf_ship_path("%.*s%s", slash ? (int)(slash + 1 - path) : 0, path, value);
}

static void add_setting(struct hf_strbuf *out, const char *name, const char *value)
{
    hf_strbuf_addf(out, "%s = '", name);
    for (; *value; value++)
        hf_strbuf_addf(out, "%.*s%c", *value == '\'' || *value == '\\', value, *value);
    hf_strbuf_add(out, "'\n");
}

/* A file that needs no change keeps its owner, and stays a link if it is one. */
static bool store(struct pass *pass, const char *name, const struct hf_strbuf *text)
{
    struct hf_strbuf HF_STRBUF_CLEANUP present;
    hf_strbuf_init(&present);
    int r = hf_strbuf_ok(text) ? 0 : -ENOMEM;
    if (r == 0 && pass->writes &&
        (hf_copy_data_read(&pass->job->target, name, &present) < 0 ||
         strcmp(present.data, text->data) != 0))
        r = hf_copy_data_write(&pass->job->target, name, text->data);
    return r == 0 || hf_provision_fail(pass->job, "cannot write %s/%s: %s",
                                       pass->job->target.engine.data, name, strerror(-r));
}

/* NOLINTBEGIN(misc-no-recursion): DEPTH_MAX limits it */

/* name: that of the copy in the data directory, or NULL to insert the file into `out`. */
static bool include_file(struct pass *pass, const char *path, const char *name,
                         struct hf_strbuf *out)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    if (name)
        return follow_file(pass, path, name, &text) && store(pass, name, &text);
    if (!pass->writes)
        (void)hf_provision_step(pass->job, "warning",
                                "warning: the settings of %s are copied into the file that "
                                "includes it, so later changes to it have no effect",
                                path);
    return follow_file(pass, path, NULL, out);
}

static bool include(struct pass *pass, const char *path, const char *name, const char *line,
                    const struct setting *directive, struct hf_strbuf *out)
{
    const char *user = pass->job->original.engine.user;
    bool is_directory = strcmp(directive->name, "include_dir") == 0;
    struct hf_ship_path from = beside(path, directive->value);
    struct hf_ship_path to = beside(name ? name : "/", directive->value);
    size_t length = strlen(to.text);
    if (is_directory && length > 1 && to.text[length - 1] == '/')
        to.text[length - 1] = '\0';
    bool missing = hf_theirs_access(user, from.text, R_OK) < 0;
    bool stays = is_copied(is_directory ? hf_ship_path("%s/a.conf", to.text).text : to.text);
    hf_strbuf_addf(out, "%s%s\n", stays || missing ? "" : HF_DISABLED_PREFIX, line);
    if (stays && !missing && pass->writes) { /* the import skips a link to a directory */
        struct hf_ship_path copy = hf_ship_path("%s/%s", pass->job->target.engine.data, to.text);
        (void)hf_theirs_mkdir(user, is_directory ? copy.text : beside(copy.text, "").text, 0700);
    }
    if (!is_directory)
        return missing || include_file(pass, from.text, stays ? to.text : NULL, out);
    json_auto_t *entries = hf_ship_names(user, from.text);
    for (size_t n = 0; n < json_array_size(entries); n++) {
        const char *entry = json_string_value(json_array_get(entries, n));
        struct hf_ship_path file = hf_ship_path("%s/%s", from.text, entry);
        struct stat found;
        if (is_copied(entry) && hf_theirs_stat(user, file.text, &found) == 0 &&
            !S_ISDIR(found.st_mode) &&
            !include_file(pass, file.text,
                          stays ? hf_ship_path("%s/%s", to.text, entry).text : NULL, out))
            return false;
    }
    return true;
}

/* A path in the original's data directory must lead to the copy. The server resolves most relative
 * paths there, which also suits a replica with another data directory. */
static void take_setting(struct pass *pass, const char *line, const struct setting *setting,
                         struct hf_strbuf *out)
{
    const struct hf_provision *job = pass->job;
    const char *original = job->original.engine.data;
    bool local = hf_postgresql_is_local_setting(&job->target, job->settings.data, line);
    bool moves = !local && job->mode == HF_PROVISION_COPY &&
                 hf_path_within(setting->value, original) && setting->value[strlen(original)];
    if (setting->name[0])
        hf_ship_set_text(pass->values, setting->name, setting->value);
    hf_strbuf_addf(out, "%s%s\n", local || moves ? HF_DISABLED_PREFIX : "", line);
    if (!moves)
        return;
    const char *rest = setting->value + strlen(original) + 1;
    bool relative =
        fnmatch("@(ssl_*_file|ssl_crl_dir|log_directory)", setting->name, FNM_EXTMATCH) == 0;
    add_setting(out, setting->name,
                relative ? rest : hf_ship_path("%s/%s", job->target.engine.data, rest).text);
}

static bool follow_file(struct pass *pass, const char *path, const char *name,
                        struct hf_strbuf *out)
{
    static const char *const directives[] = {"include", "include_if_exists", "include_dir", NULL};
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    int r = pass->depth > DEPTH_MAX ? -ELOOP : hf_copy_data_read(&pass->job->original, path, &text);
    bool done = r == 0 || hf_provision_fail(pass->job, "cannot read %s: %s", path, strerror(-r));
    pass->depth++;
    for (char *rest = text.data; done && rest && *rest;) {
        const char *line = strsep(&rest, "\n");
        struct setting setting = parse(line);
        if (hf_word_in(strcmp, setting.name, directives))
            done = include(pass, path, name, line, &setting, out);
        else
            take_setting(pass, line, &setting, out);
    }
    pass->depth--;
    return done;
}

/* NOLINTEND(misc-no-recursion) */

/* postmaster.opts has each argument in double quotes, without escapes. */
static const char *next_argument(char **rest)
{
    char *begin = *rest ? strstr(*rest, " \"") : NULL;
    char *end = begin ? strstr(begin + 2, "\" \"") : NULL;
    end = begin && !end ? strrchr(begin + 2, '"') : end;
    *rest = end ? end + 1 : NULL;
    if (!end)
        return NULL;
    *end = '\0';
    return begin + 2;
}

/* Returns NAME=VALUE, or "" if the option is not known. */
static struct hf_ship_path spell_out(const char *option, char **rest)
{
    static const char *const letters[] = {"c",
                                          "-",
                                          "Bshared_buffers=",
                                          "Nmax_connections=",
                                          "Swork_mem=",
                                          "hlisten_addresses=",
                                          "pport=",
                                          "kunix_socket_directories=",
                                          "Ddata_directory=",
                                          "ilisten_addresses=*",
                                          "lssl=on",
                                          "Ffsync=off",
                                          "edatestyle=euro",
                                          NULL};
    for (const char *const *row = letters; option[0] == '-' && *row; row++) {
        const char *text = *row + 1;
        if (**row != option[1])
            continue;
        bool takes_value = !text[0] || text[strlen(text) - 1] == '=';
        const char *value = takes_value && !option[2] ? next_argument(rest) : option + 2;
        if (value && (takes_value || !value[0]))
            return hf_ship_path("%s%s", text, value);
    }
    return hf_ship_path("%s", "");
}

static void take_option(struct pass *pass, const char *option, struct hf_strbuf *out)
{
    struct hf_strbuf HF_STRBUF_CLEANUP line;
    struct setting setting = parse(option);
    hf_strbuf_init(&line);
    hf_cut(setting.value, sizeof(setting.value), "%s", strchr(option, '=') + 1);
    if (hf_json_is(pass->values, setting.name, setting.value))
        return;
    /* The original's standbys do not follow the instance, and commits would wait for them. */
    if (hf_postgresql_is_replaced(setting.name) ||
        strcmp(setting.name, "synchronous_standby_names") == 0) {
        hf_ship_set_text(pass->values, setting.name, setting.value);
        return;
    }
    if (!pass->writes)
        (void)hf_provision_step(pass->job, "warning",
                                "warning: the command line option %s moves to " AUTO_FILE,
                                setting.name);
    add_setting(&line, setting.name, setting.value);
    take_setting(pass, hf_ship_path("%.*s", (int)line.length - 1, line.data).text, &setting, out);
}

/* The options of Holdfast and of pg_upgrade (-b) are not the administrator's. */
static void follow_options(struct pass *pass, struct hf_strbuf *out)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    if (hf_copy_data_read(&pass->job->original, "postmaster.opts", &text) < 0 ||
        strstr(text.data, "=" HF_SERVER_RUN "/") || strstr(text.data, " \"-b\""))
        return;
    char *rest = text.data;
    for (const char *argument = next_argument(&rest); argument; argument = next_argument(&rest)) {
        struct hf_ship_path option = spell_out(argument, &rest);
        if (strchr(option.text, '=') && !strchr(option.text, '\n'))
            take_option(pass, option.text, out);
        else if (!pass->writes && argument[0] == '-')
            (void)hf_provision_step(pass->job, "warning",
                                    "warning: the command line option %.2s is dropped", argument);
    }
}

/* The server does not start without a file that its access rules name. */
static bool take_reference(struct pass *pass, const char *rules, const char *name)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    struct hf_ship_path path = beside(rules, name);
    hf_strbuf_init(&text);
    if (is_copied(name))
        return true;
    if (!pass->writes)
        (void)hf_provision_step(pass->job, "warning",
                                "warning: %s refers to %s, which replicas do not keep up to date; "
                                "use a .conf file in the data directory",
                                rules, path.text);
    return strchr(name, '/') || hf_copy_data_read(&pass->job->original, path.text, &text) < 0 ||
           store(pass, name, &text);
}

static bool follow_rules(struct pass *pass, const char *name)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    struct hf_ship_path path = hf_ship_path("%s/%s", pass->job->settings.data, name);
    bool done = true;
    hf_strbuf_init(&text);
    (void)hf_copy_data_read(&pass->job->original, path.text, &text);
    for (char *rest = text.data; done && rest && *rest;) {
        char *line = strsep(&rest, "\n");
        char *words = NULL;
        line[strcspn(line, "#")] = '\0';
        const char *first = strtok_r(line, BLANKS ",\"", &words);
        for (const char *word = first; done && word; word = strtok_r(NULL, BLANKS ",\"", &words)) {
            if (word[0] == '@')
                done = take_reference(pass, path.text, word + 1);
            else if (word != first && strcmp(first, "include_dir") == 0)
                done = take_reference(pass, path.text, hf_ship_path("%s/*.conf", word).text);
            else if (word != first && strncmp(first, "include", strlen("include")) == 0)
                done = take_reference(pass, path.text, word);
        }
    }
    return done;
}

static bool run(struct hf_provision *job, bool writes)
{
    struct hf_strbuf HF_STRBUF_CLEANUP altered;
    json_auto_t *values = json_object();
    struct pass pass = {.job = job, .writes = writes, .values = values};
    hf_strbuf_init(&altered);
    if (!include_file(&pass, hf_ship_path("%s/postgresql.conf", job->settings.data).text,
                      "postgresql.conf", NULL) ||
        (hf_postgresql_has_file(&job->original.engine, AUTO_FILE) &&
         !follow_file(&pass, AUTO_FILE, NULL, &altered)))
        return false;
    follow_options(&pass, &altered);
    if (!writes)
        hf_postgresql_announce(job, values);
    return store(&pass, AUTO_FILE, &altered) && follow_rules(&pass, "pg_hba.conf") &&
           follow_rules(&pass, "pg_ident.conf");
}

bool hf_postgresql_review_config(struct hf_provision *job)
{
    return run(job, false);
}

bool hf_postgresql_gather_config(struct hf_provision *job)
{
    return run(job, true);
}
