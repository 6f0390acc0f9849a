/* options.c - reads and writes the option files of a server. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/mariadb.h"
#include "driver/engines/server/reserve.h"

#define READ_MS 10000u

static bool strip(char **text, const char *prefix)
{
    bool found = strncmp(*text, prefix, strlen(prefix)) == 0;
    *text += found ? strlen(prefix) : 0;
    return found;
}

/* value is NULL for an option such as --skip-innodb-strict-mode. */
static void put(json_t *options, char *name, const char *value)
{
    hf_mariadb_name(name);
    (void)strip(&name, "loose_");
    (void)strip(&name, "enable_");
    if (!value)
        value = strip(&name, "skip_") || strip(&name, "disable_") ? "OFF" : "ON";
    (void)json_object_set_new(options, name, json_string(value));
}

static bool read_file(const struct hf_mariadb_dialect *dialect, const char *program,
                      const char *user, const char *path, json_t *options)
{
    struct hf_server_command command = {0};
    char text[32768] = "", *rest = text, *line;
    bool fits = hf_server_add(&command, "/usr/bin/env") && hf_server_add(&command, "%s", program) &&
                hf_server_add(&command, "--defaults-file=%s", path);
    for (const char *const *group = dialect->groups; fits && *group; group++)
        fits = hf_server_add(&command, "%s", *group);
    if (!fits ||
        hf_server_ask_program(&command, user, hf_monotonic_ms() + READ_MS, text, sizeof(text)) != 0)
        return false;
    while ((line = strsep(&rest, "\n")) != NULL) {
        char *name = strsep(&line, "=");
        if (strip(&name, "--"))
            put(options, name, line);
    }
    return true;
}

json_t *hf_mariadb_parse_settings(const char *settings)
{
    char text[HF_DRIVER_SETTINGS_MAX], *rest = text;
    struct hf_server_setting setting;
    struct hf_error error;
    json_t *options = json_object();
    (void)snprintf(text, sizeof(text), "%s", settings);
    while (hf_server_next_setting(&rest, &setting, &error) > 0)
        put(options, setting.key, setting.value);
    return options;
}

json_t *hf_mariadb_options(const struct hf_mariadb_dialect *dialect, const char *print_defaults,
                           const char *user, const char *data, const char *settings)
{
    char path[PATH_MAX];
    json_auto_t *options = json_object();
    (void)snprintf(path, sizeof(path), "%s/my.cnf", data);
    if (hf_theirs_access(user, path, F_OK) == 0 &&
        !read_file(dialect, print_defaults, user, path, options))
        return NULL;
    (void)json_object_update_new(options, hf_mariadb_parse_settings(settings));
    return json_incref(options);
}

json_t *hf_mariadb_configured(const struct hf_driver_engine *engine)
{
    return hf_mariadb_options(hf_dialect_named(engine->type),
                              hf_mariadb_tool(engine, "my_print_defaults").path, engine->user,
                              engine->data, engine->settings);
}

void hf_mariadb_option_line(const char *name, const char *value, struct hf_strbuf *out)
{
    hf_strbuf_addf(out, "loose_%s = \"", name);
    for (; *value; value++) {
        if (*value == '\n')
            hf_strbuf_add(out, "\\n");
        else
            hf_strbuf_addf(out, "%s%c", strchr("\\\"", *value) ? "\\" : "", *value);
    }
    hf_strbuf_add(out, "\"\n");
}

struct file {
    const char *user, *path, *text;
};

static int write_file(void *argument)
{
    const struct file *file = argument;
    int fd = hf_theirs_open(file->user, file->path, O_WRONLY | O_CREAT | O_TRUNC, 0600);
    if (fd < 0)
        return -errno;
    int r = dprintf(fd, "%s", file->text) < 0 || fsync(fd) < 0 ? -errno : 0;
    (void)close(fd);
    return r;
}

int hf_mariadb_write_file(const char *user, const char *data, const char *name, const char *text)
{
    char path[PATH_MAX];
    struct file file = {user, path, text};
    (void)snprintf(path, sizeof(path), "%s/%s", data, name);
    bool runtime = strncmp(path, HF_SERVER_RUN "/", strlen(HF_SERVER_RUN "/")) == 0;
    return runtime ? hf_reserve_write(write_file, &file) : write_file(&file);
}
