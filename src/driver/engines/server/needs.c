#include "driver/engines/server/needs.h"

#include <ctype.h>
#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysinfo.h>
#include <unistd.h>

#include "base/cut.h"
#include "base/engine.h"
#include "base/file.h"
#include "base/match.h"
#include "base/secret.h"
#include "base/size.h"
#include "base/theirs.h"
#include "driver/disk/mark.h"
#include "driver/engines/examine.h"
#include "driver/engines/server/server.h"

bool hf_server_is_open_key(const char *what, const char *path, const struct hf_process_user *user)
{
    struct stat found;
    if (!hf_engine_same_setting(what, "ssl_key_file") ||
        hf_theirs_stat(user->name, path, &found) < 0)
        return false;
    return found.st_uid == 0 ? found.st_mode & (S_IWGRP | S_IXGRP | S_IRWXO)
                             : found.st_uid != user->uid || found.st_mode & (S_IRWXG | S_IRWXO);
}

bool hf_server_comes_along(const struct hf_driver_request *request, const char *path)
{
    for (uint32_t d = 0; d < request->disk_count && d < HF_DRIVER_DISKS_MAX; d++) {
        const char *mount = request->disks[d].mount;
        size_t length = strlen(mount);
        if (length && strncmp(path, mount, length) == 0 && path[length] == '/')
            return true;
    }
    return false;
}

static bool leads_through_link(const char *user, const char *path)
{
    char at[PATH_MAX];
    struct stat found;
    (void)snprintf(at, sizeof(at), "%s/", path);
    for (char *slash; (slash = strrchr(at, '/')) != NULL && slash != at;) {
        *slash = '\0';
        if (hf_theirs_lstat(user, at, &found) == 0 && S_ISLNK(found.st_mode))
            return true;
    }
    return false;
}

void hf_server_named_place(const struct hf_driver_request *request, enum hf_finding_code code,
                           const char *setting, const char *path, struct hf_strbuf *out)
{
    char folder[PATH_MAX];
    const char *first = NULL, *user = request->engine.user;
    (void)snprintf(folder, sizeof(folder), "%s/", path);
    if (path[0] != '/' || hf_server_comes_along(request, folder) || leads_through_link(user, path))
        return;
    for (uint32_t d = 0; d < request->disk_count && d < HF_DRIVER_DISKS_MAX; d++) {
        const char *mount = request->disks[d].mount;
        if (mount[0] && leads_through_link(user, mount))
            return;
        first = first || !mount[0] ? first : mount;
    }
    if (first)
        hf_strbuf_addf(hf_strbuf_tag(out, code),
                       "setting %s: %s is outside the instance's disks and would be unavailable "
                       "after a failover; use a path under %s\n",
                       setting, path, first);
}

void hf_server_doubt_places(const struct hf_driver_request *request, const char *const *names,
                            size_t count, struct hf_strbuf *out)
{
    char text[HF_DRIVER_SETTINGS_MAX];
    char *rest = text;
    struct hf_server_setting setting;
    (void)snprintf(text, sizeof(text), "%s", request->engine.settings);
    while (hf_server_next_setting(&rest, &setting, NULL) > 0)
        for (size_t k = 0; k < count; k++)
            if (hf_engine_same_setting(setting.key, names[k]))
                hf_server_named_place(request, HF_FINDING_DOUBTFUL, names[k], setting.value, out);
}

static void need_one(const struct hf_driver_request *request, const char *what, const char *path,
                     struct hf_strbuf *out)
{
    struct hf_process_user user;
    if (path[0] != '/' || hf_server_comes_along(request, path) ||
        hf_process_find_user(request->engine.user, &user) < 0)
        return;
    int error = hf_theirs_access(user.name, path, R_OK) < 0 ? errno : 0;
    if (error)
        hf_strbuf_addf(hf_strbuf_tag(out, HF_FINDING_FILE_MISSING), "%s %s: %s%s%s\n", what, path,
                       strerror(error), error == EACCES ? " for " : "",
                       error == EACCES ? user.name : "");
    else if (hf_server_is_open_key(what, path, &user))
        hf_strbuf_addf(hf_strbuf_tag(out, HF_FINDING_FILE_MISSING),
                       "%s %s: the file must be owned by %s or root and not be accessible to other "
                       "users (chmod 600)\n",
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

static bool is_on_disk(const struct hf_driver_request *request, const char *path)
{
    bool within = false;
    for (uint32_t d = 0; d < request->disk_count && d < HF_DRIVER_DISKS_MAX; d++)
        within |= hf_path_within(path, request->disks[d].mount);
    return within;
}

static bool ends_with(const char *text, const char *end)
{
    return strlen(text) >= strlen(end) && strcasecmp(text + strlen(text) - strlen(end), end) == 0;
}

/* Any other absolute path might be optional, or name a file that the server creates. */
static void doubt_path(const struct hf_driver_request *request, const char *name, const char *value,
                       struct hf_strbuf *out)
{
    const char *user = request->engine.user;
    bool is_command = ends_with(name, "command");
    char path[PATH_MAX];
    char parent[PATH_MAX];
    hf_cut(path, sizeof(path), "%.*s", (int)strcspn(value, is_command ? " ;" : ":;,"), value);
    if (path[0] != '/' || !hf_examined_for_people(request) ||
        (!is_command && hf_is_secret(name, value)) || hf_path_within(path, request->engine.data) ||
        is_on_disk(request, path) || hf_theirs_access(user, path, F_OK) == 0 ||
        (errno != ENOENT && errno != ENOTDIR))
        return;
    memcpy(parent, path, sizeof(parent));
    if (is_command || ends_with(name, "dir") || ends_with(name, "path") ||
        hf_theirs_access(user, dirname(parent), W_OK) < 0)
        hf_strbuf_addf(hf_strbuf_tag(out, HF_FINDING_DOUBTFUL), "%s %s: %s\n", name, path,
                       strerror(ENOENT));
}

static void of_settings(const struct hf_driver_request *request, const char *settings,
                        const char *const *names, struct hf_strbuf *out)
{
    char text[HF_DRIVER_SETTINGS_MAX];
    char *rest = text;
    struct hf_server_setting setting;
    (void)snprintf(text, sizeof(text), "%s", settings);
    while (hf_server_next_setting(&rest, &setting, NULL) > 0) {
        const char *const *name = names;
        while (*name && !hf_engine_same_setting(setting.key, *name))
            name++;
        if (*name)
            hf_server_need(request, *name, setting.value, out);
        else if (names[0])
            doubt_path(request, setting.key, setting.value, out);
    }
}

void hf_server_needs(const struct hf_driver_request *request, const char *const *names,
                     struct hf_strbuf *out)
{
    hf_mark_compare(request, out);
    told(request, out);
    of_settings(request, request->engine.settings, names, out);
    of_settings(request, request->engine.degraded, names, out);
}

const char *hf_server_told(const struct hf_driver_request *request, const char *begin)
{
    for (const char *at = request->needs; *at; at += strcspn(at, "\n"), at += *at == '\n')
        if (strncmp(at, begin, strlen(begin)) == 0)
            return at + strlen(begin);
    return NULL;
}

/* ---- Memory ---- */

/* By its usual rule the kernel refuses just what exceeds memory and swap. */
void hf_server_need_memory(const char *what, double bytes, struct hf_strbuf *out)
{
    char rule[8] = "";
    struct sysinfo node;
    (void)hf_file_text("/proc/sys/vm/overcommit_memory", rule, sizeof(rule));
    if (rule[0] == '1' || sysinfo(&node) < 0)
        return;
    double has = ((double)node.totalram + (double)node.totalswap) * node.mem_unit;
    if (bytes > has)
        hf_strbuf_addf(hf_strbuf_tag(out, HF_FINDING_LOW_MEMORY),
                       "%s is %s, and the node has only %s of memory and swap\n", what,
                       hf_size(bytes).text, hf_size(has).text);
}

/* Leaves ret as it is where they do not have it. */
static void find_amount(const char *settings, const char *name, char *ret, size_t size)
{
    char text[HF_DRIVER_SETTINGS_MAX];
    char *rest = text;
    struct hf_server_setting setting;
    (void)snprintf(text, sizeof(text), "%s", settings);
    while (hf_server_next_setting(&rest, &setting, NULL) > 0)
        if (hf_engine_same_setting(setting.key, name))
            (void)snprintf(ret, size, "%s", setting.value);
}

void hf_server_least(const struct hf_driver_request *request, const char *setting, char *ret,
                     size_t size)
{
    char begin[64];
    int length = snprintf(begin, sizeof(begin), "%s ", setting);
    const char *line = strstr(request->needs, begin);
    ret[0] = '\0';
    if (line && (line == request->needs || line[-1] == '\n'))
        (void)snprintf(ret, size, "%.*s", (int)strcspn(line + length, "\n"), line + length);
    find_amount(request->engine.settings, setting, ret, size);
    find_amount(request->engine.degraded, setting, ret, size);
}
