#include "driver/engines/server/needs.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/engine.h"
#include "driver/disk/mark.h"
#include "driver/engines/server/server.h"

bool hf_server_is_open_key(const char *what, const char *path, const struct hf_process_user *user)
{
    struct stat found;
    if (!hf_engine_same_setting(what, "ssl_key_file") || stat(path, &found) < 0)
        return false;
    return found.st_uid == 0 ? found.st_mode & (S_IWGRP | S_IXGRP | S_IRWXO)
                             : found.st_uid != user->uid || found.st_mode & (S_IRWXG | S_IRWXO);
}

static bool comes_along(const struct hf_driver_request *request, const char *path)
{
    for (uint32_t d = 0; d < request->disk_count && d < HF_DRIVER_DISKS_MAX; d++) {
        const char *mount = request->disks[d].mount;
        size_t length = strlen(mount);
        if (length && strncmp(path, mount, length) == 0 && path[length] == '/')
            return true;
    }
    return false;
}

static void need_one(const struct hf_driver_request *request, const char *what, const char *path,
                     struct hf_strbuf *out)
{
    struct hf_process_user user;
    if (path[0] != '/' || comes_along(request, path) ||
        hf_process_find_user(request->engine.user, &user) < 0)
        return;
    int error = hf_process_try_to_read(&user, path);
    if (error)
        hf_strbuf_addf(out, "%s %s: %s%s%s\n", what, path, strerror(error),
                       error == EACCES ? " for " : "", error == EACCES ? user.name : "");
    else if (hf_server_is_open_key(what, path, &user))
        hf_strbuf_addf(out, "%s %s: it must be of %s or root, and closed to others (chmod 600)\n",
                       what, path, user.name);
}

void hf_server_need(const struct hf_driver_request *request, const char *what, const char *path,
                    struct hf_strbuf *out)
{
    char paths[HF_DRIVER_SETTINGS_MAX];
    char *rest = paths;
    const char *one;
    (void)snprintf(paths, sizeof(paths), "%s", path);
    const char *between = strcmp(what, "tmpdir") == 0 ? ":" : ""; /* MariaDB takes turns */
    while ((one = strsep(&rest, between)) != NULL)
        need_one(request, what, one, out);
}

static void told(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    char lines[HF_DRIVER_NEEDS_MAX];
    char *rest = lines;
    const char *line;
    (void)snprintf(lines, sizeof(lines), "%s", request->needs);
    while ((line = strsep(&rest, "\n")) != NULL) {
        char what[64];
        size_t length = strcspn(line, " ");
        (void)snprintf(what, sizeof(what), "%.*s", (int)length, line);
        if (line[length])
            hf_server_need(request, what, line + length + 1, out);
    }
}

static void of_settings(const struct hf_driver_request *request, const char *settings,
                        const char *const *names, struct hf_strbuf *out)
{
    char text[HF_DRIVER_SETTINGS_MAX];
    char *rest = text;
    struct hf_server_setting setting;
    (void)snprintf(text, sizeof(text), "%s", settings);
    while (hf_server_next_setting(&rest, &setting, NULL) > 0)
        for (size_t k = 0; names[k]; k++)
            if (hf_engine_same_setting(setting.key, names[k]))
                hf_server_need(request, names[k], setting.value, out);
}

void hf_server_needs(const struct hf_driver_request *request, const char *const *names,
                     struct hf_strbuf *out)
{
    hf_mark_compare(request, out);
    told(request, out);
    of_settings(request, request->engine.settings, names, out);
    of_settings(request, request->engine.degraded, names, out);
}
