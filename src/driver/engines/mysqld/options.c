/* options.c - reads and writes the option files of a server. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/theirs.h"
#include "driver/engines/mysqld/option_list.h"
#include "driver/engines/server/reserve.h"
#include "driver/ship/ship.h"

json_t *hf_mariadb_parse_settings(const char *settings)
{
    char text[HF_DRIVER_SETTINGS_MAX], *rest = text;
    struct hf_server_setting setting;
    struct hf_error error;
    json_auto_t *list = json_array();
    (void)snprintf(text, sizeof(text), "%s", settings);
    while (hf_server_next_setting(&rest, &setting, &error) > 0)
        hf_mysqld_add(list, setting.key, setting.value);
    return hf_mysqld_by_name(list);
}

json_t *hf_mariadb_passed_options(const struct hf_server_command *command)
{
    json_auto_t *list = json_array();
    for (size_t a = 1; a < command->count; a++) {
        const char *text = command->argv[a], *value = strchr(text, '=');
        if (strncmp(text, "--", 2) == 0)
            hf_mysqld_add(list, hf_ship_path("%.*s", (int)strcspn(text + 2, "="), text + 2).text,
                          value ? value + 1 : NULL);
    }
    return hf_mysqld_by_name(list);
}

json_t *hf_mariadb_options(const struct hf_mysqld_reader *reader, const char *data,
                           const char *settings)
{
    json_auto_t *list = hf_mysqld_read_data(reader, data);
    json_t *options = list ? hf_mysqld_by_name(list) : NULL;
    (void)json_object_update_new(options, hf_mariadb_parse_settings(settings));
    return options;
}

json_t *hf_mariadb_configured(const struct hf_driver_engine *engine)
{
    struct hf_mysqld_reader reader = hf_mysqld_reader(engine);
    return hf_mariadb_options(&reader, engine->data, engine->settings);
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
