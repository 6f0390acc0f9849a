#include "driver/engines/server/slips.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysinfo.h>
#include <unistd.h>

#include "base/file.h"

#define MIB 1048576.0

bool hf_slips_begin(struct hf_slips *slips, const struct hf_driver_request *request,
                    struct hf_strbuf *out)
{
    *slips = (struct hf_slips){.engine = &request->engine, .out = out};
    return geteuid() == 0 && hf_server_main_process(request->instance, 0) > 0 &&
           access(request->engine.data, F_OK) == 0 &&
           hf_process_find_user(request->engine.user, &slips->user) == 0;
}

void hf_slips_path(const struct hf_slips *slips, const char *path, char ret[PATH_MAX])
{
    bool whole = path[0] == '/';
    (void)snprintf(ret, PATH_MAX, "%s%s%s", whole ? "" : slips->engine->data,
                   whole || !path[0] ? "" : "/", path);
}

/* A disk that fails, or takes no writes, is of this node: the instance must be free to leave. */
bool hf_slips_need(const struct hf_slips *slips, const char *setting, const char *path, int mode)
{
    char full[PATH_MAX];
    hf_slips_path(slips, path, full);
    int error = path[0] ? hf_process_try_access(&slips->user, full, mode) : 0;
    if (error != ENOENT && error != ENOTDIR && error != EACCES)
        return true;
    hf_strbuf_addf(slips->out, "%s %s: %s%s%s\n", setting, full, strerror(error),
                   error == EACCES ? " for " : "", error == EACCES ? slips->user.name : "");
    return false;
}

bool hf_slips_own(const struct hf_slips *slips, const char *path)
{
    char full[PATH_MAX];
    struct stat found;
    hf_slips_path(slips, path, full);
    if (stat(full, &found) < 0)
        return true;
    int mode = R_OK | W_OK | (S_ISDIR(found.st_mode) ? X_OK : 0);
    if (hf_process_try_access(&slips->user, full, mode) != EACCES)
        return true;
    bool own = found.st_uid == slips->user.uid;
    hf_strbuf_addf(slips->out, "%s may not write %s (%s %s)\n", slips->user.name, full,
                   own ? "chmod" : "chown -R", own ? "u+rwX" : slips->user.name);
    return false;
}

/* By its usual rule the kernel refuses just what exceeds memory and swap. */
void hf_slips_memory(const struct hf_slips *slips, const char *setting, double bytes)
{
    char rule[8] = "";
    struct sysinfo node;
    (void)hf_file_text("/proc/sys/vm/overcommit_memory", rule, sizeof(rule));
    if (rule[0] == '1' || sysinfo(&node) < 0)
        return;
    double has = ((double)node.totalram + (double)node.totalswap) * node.mem_unit;
    if (bytes > has)
        hf_strbuf_addf(slips->out, "%s is %.0f MiB, and the node has %.0f MiB with its swap\n",
                       setting, bytes / MIB, has / MIB);
}

void hf_slips_databases(const struct hf_driver_request *request, const char *folder,
                        const char *mark, struct hf_strbuf *out)
{
    struct hf_slips slips;
    char all[PATH_MAX], path[2 * PATH_MAX];
    if (!hf_slips_begin(&slips, request, out))
        return;
    hf_slips_path(&slips, folder, all);
    DIR *entries = opendir(all);
    const struct dirent *entry;
    while (entries && (entry = readdir(entries)) != NULL) {
        (void)snprintf(path, sizeof(path), "%s/%s/%s", all, entry->d_name, mark);
        if (entry->d_name[0] == '.' || access(path, F_OK) < 0)
            continue;
        *strrchr(path, '/') = '\0';
        (void)hf_slips_own(&slips, path);
    }
    if (entries)
        (void)closedir(entries);
}
