/*
 * apparmor.c - asks the kernel what a server's AppArmor profile allows (apparmor.h).
 *
 * Normal sequence: the server's program runs once, and /proc shows its profile. The kernel then
 * evaluates that profile for each path, which need not exist.
 * Failure modes: AppArmor is disabled, the program hangs or the kernel rejects the query -> nothing
 * is reported.
 */
#include "driver/engines/server/apparmor.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/cut.h"
#include "base/file.h"
#include "base/program.h"
#include "base/theirs.h"
#include "driver/engines/server/replacing.h"
#include "driver/engines/server/server.h"
#include "driver/process/command.h"

#define KERNEL "/sys/kernel/security/apparmor"
#define CLASS_FILE 2
enum { MAY_WRITE = 0x2, MAY_READ = 0x4, MAY_APPEND = 0x8, MAY_LOCK = 0x8000 };

/* ---- The profile ---- */

/* Saves a process on most hosts. Only root can list the profiles. */
static bool may_be_confined(const char *program)
{
    char line[PATH_MAX];
    const char *name = strrchr(program, '/');
    FILE *profiles = fopen(KERNEL "/profiles", "re");
    bool found = !profiles && errno == EACCES;
    while (profiles && !found && fgets(line, sizeof(line), profiles))
        found = strstr(line, name ? name + 1 : program) != NULL;
    if (profiles)
        (void)fclose(profiles);
    return found;
}

/* The label, such as "mariadbd (enforce)", stays readable until the process is reaped. */
static void read_label(pid_t pid, uint64_t until_ms, char *ret, size_t size)
{
    char path[64];
    int pidfd = (int)syscall(SYS_pidfd_open, pid, 0);
    if (pidfd < 0)
        return;
    (void)hf_file_wait(pidfd, POLLIN, until_ms);
    (void)close(pidfd);
    hf_cut(path, sizeof(path), "/proc/%d/attr/apparmor/current", (int)pid);
    (void)hf_file_text(path, ret, size);
}

struct hf_apparmor hf_apparmor_find(const char *program, const char *user, uint64_t until_ms)
{
    struct hf_apparmor found = {.user = user};
    struct hf_process_user owner;
    struct hf_child child;
    char uid[32], gid[32];
    if (!may_be_confined(program) || hf_process_find_user(user, &owner) < 0)
        return found;
    hf_cut(uid, sizeof(uid), "--reuid=%u", owner.uid);
    hf_cut(gid, sizeof(gid), "--regid=%u", owner.gid);
    const struct hf_command command = {.argv = geteuid() == 0 ? HF_ARGV("/usr/bin/setpriv", uid,
                                                                        gid, "--init-groups", "--",
                                                                        program, "--version")
                                                              : HF_ARGV(program, "--version"),
                                       .output = -1};
    if (hf_command_begin(&command, &child) < 0)
        return found;
    read_label(child.pid, until_ms, found.profile, sizeof(found.profile));
    (void)hf_child_stop(&child);
    char *mode = strstr(found.profile, " (enforce)");
    *(mode ? mode : found.profile) = '\0';
    return found;
}

struct hf_apparmor hf_apparmor_of(const struct hf_driver_request *request, uint64_t until_ms)
{
    const struct hf_driver_engine *engine = &request->engine;
    if (access(KERNEL, F_OK) < 0)
        return (struct hf_apparmor){0};
    struct hf_program server =
        hf_program_find(hf_engine_find(engine->type), engine->bindir, engine->version, NULL);
    return hf_apparmor_find(server.path, engine->user, until_ms);
}

/* ---- Queries ---- */

static bool denies_file(const struct hf_apparmor *apparmor, const char *path, unsigned long wanted)
{
    char query[sizeof(apparmor->profile) + PATH_MAX + 64], answer[128] = "";
    int length = snprintf(query, sizeof(query), "label%c%s%c%c%s", 0, apparmor->profile, 0,
                          CLASS_FILE, path);
    int fd = open(KERNEL "/.access", O_RDWR | O_CLOEXEC);
    if (fd < 0)
        return false;
    bool answered = length < (int)sizeof(query) && write(fd, query, (size_t)length) == length &&
                    read(fd, answer, sizeof(answer) - 1) > 0 && strncmp(answer, "allow ", 6) == 0;
    (void)close(fd);
    return answered && (strtoul(answer + 6, NULL, 16) & wanted) != wanted;
}

static bool denies_below(const struct hf_apparmor *apparmor, const char *directory,
                         const char *file, unsigned long wanted)
{
    char path[PATH_MAX];
    hf_cut(path, sizeof(path), "%s/%s", directory, file);
    return denies_file(apparmor, path, wanted);
}

static bool denies_data(const struct hf_apparmor *apparmor, const char *directory)
{
    return denies_below(apparmor, directory, "database/table", MAY_READ | MAY_WRITE | MAY_LOCK);
}

/* AppArmor matches paths after following symbolic links. The directory may not exist yet. */
static void resolve(const char *user, const char *directory, char ret[PATH_MAX])
{
    char part[PATH_MAX], real[PATH_MAX];
    hf_cut(part, sizeof(part), "%s", directory);
    hf_cut(ret, PATH_MAX, "%s", directory);
    for (char *slash; (slash = strrchr(part, '/')) != NULL; *slash = '\0')
        if (hf_theirs_realpath(user, part, real)) {
            hf_cut(ret, PATH_MAX, "%s%s", real, directory + strlen(part));
            return;
        }
}

/* ---- Findings ---- */

/* Hexadecimal escapes keep a path literal both in a rule and in the shell's single quotes. */
static void add_rule(const char *directory, const char *pattern, struct hf_strbuf *rules)
{
    hf_strbuf_add(rules, " '");
    for (const unsigned char *at = (const unsigned char *)directory; *at; at++)
        hf_strbuf_addf(rules, *at < 128 && (isalnum(*at) || strchr("/._-", *at)) ? "%c" : "\\x%02x",
                       *at);
    hf_strbuf_addf(rules, "%s rwk,'", pattern);
}

/* By convention, the profile /usr/sbin/mariadbd is in the file usr.sbin.mariadbd. */
static void add_finding(const struct hf_apparmor *apparmor, const char *what, const char *rules,
                        struct hf_strbuf *out)
{
    char file[sizeof(apparmor->profile)];
    hf_cut(file, sizeof(file), "%s", apparmor->profile + (apparmor->profile[0] == '/'));
    for (char *at = file; *at; at++)
        *at = isalnum((unsigned char)*at) || strchr("_-", *at) ? *at : '.';
    hf_strbuf_addf(out, "the AppArmor profile %s denies access to %s. ", apparmor->profile, what);
    if (rules)
        hf_strbuf_addf(out,
                       "Run: printf '%%s\\n'%s >> /etc/apparmor.d/local/%s && apparmor_parser -r "
                       "/etc/apparmor.d/%s\n",
                       rules, file, file);
    else
        hf_strbuf_add(out, "`holdfast validate --only engine.needs` prints the rules\n");
}

static bool denies_own_files(const struct hf_apparmor *apparmor,
                             const struct hf_driver_request *request)
{
    char directory[PATH_MAX], log[PATH_MAX];
    return hf_server_directory(request->instance, directory, sizeof(directory)) == 0 &&
           hf_server_log(request->instance, request->engine.type, log, sizeof(log)) == 0 &&
           (denies_below(apparmor, directory, "socket", MAY_READ | MAY_WRITE) ||
            denies_file(apparmor, log, MAY_APPEND));
}

static void check_other_disks(const struct hf_apparmor *apparmor,
                              const struct hf_driver_request *request, struct hf_strbuf *out)
{
    for (uint32_t d = 0; d < request->disk_count && d < HF_DRIVER_DISKS_MAX; d++) {
        const char *mount = request->disks[d].mount;
        size_t length = strlen(mount);
        if (length && (strncmp(request->engine.data, mount, length) != 0 ||
                       !strchr("/", request->engine.data[length])))
            hf_apparmor_check_directory(apparmor, "a further disk", mount, out);
    }
}

void hf_apparmor_check_server(const struct hf_apparmor *apparmor,
                              const struct hf_driver_request *request, bool for_people,
                              struct hf_strbuf *out)
{
    struct hf_strbuf HF_STRBUF_CLEANUP rules;
    char data[PATH_MAX];
    hf_strbuf_init(&rules);
    if (!apparmor->profile[0])
        return;
    resolve(apparmor->user, request->engine.data, data);
    bool own = denies_own_files(apparmor, request), stored = denies_data(apparmor, data);
    if (own) /* The same rule suits every member, such as orders@db1. */
        hf_strbuf_addf(&rules, " '/{run,var/log}/holdfast/%.*s{,@*}{/,/**,-%s.log} rwk,'",
                       (int)strcspn(request->instance, "@"), request->instance,
                       request->engine.type);
    if (stored)
        add_rule(data, "{,.*}/{,**}", &rules);
    if (own || stored)
        add_finding(apparmor,
                    !stored ? "the socket or the log"
                    : own   ? "the data, socket or log"
                            : "the data directory",
                    for_people ? rules.data : NULL, out);
    if (for_people)
        check_other_disks(apparmor, request, out);
}

void hf_apparmor_check_directory(const struct hf_apparmor *apparmor, const char *what,
                                 const char *directory, struct hf_strbuf *out)
{
    struct hf_strbuf HF_STRBUF_CLEANUP rules;
    char real[PATH_MAX];
    hf_strbuf_init(&rules);
    if (!apparmor->profile[0])
        return;
    resolve(apparmor->user, directory, real);
    if (!denies_data(apparmor, real))
        return;
    add_rule(real, "/{,**}", &rules);
    add_finding(apparmor, what, rules.data, hf_strbuf_tag(out, HF_FINDING_MINOR));
}

/* An in-place restore works beside the data directory, unless that is a mount point. */
void hf_apparmor_check_restores(const struct hf_driver_request *request, const char *scratch,
                                uint64_t until_ms, struct hf_strbuf *out)
{
    char data[PATH_MAX], beside[PATH_MAX];
    struct hf_apparmor apparmor = hf_apparmor_of(request, until_ms);
    if (!apparmor.profile[0])
        return;
    resolve(apparmor.user, request->engine.data, data);
    bool inside = false;
    for (uint32_t d = 0; d < request->disk_count && d < HF_DRIVER_DISKS_MAX; d++)
        inside |= strcmp(request->disks[d].mount, request->engine.data) == 0;
    hf_cut(beside, sizeof(beside), "%s." HF_REPLACE_NEW, data);
    if (!inside && !denies_data(&apparmor, data)) /* or else the rule for the data covers it */
        hf_apparmor_check_directory(&apparmor, "the work directory of an in-place restore", beside,
                                    out);
    if (scratch[0])
        hf_apparmor_check_directory(
            &apparmor, "backup.restore_test.directory, so the restore test fails", scratch, out);
}
