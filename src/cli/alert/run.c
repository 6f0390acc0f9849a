/*
 * run.c - sendmail, and the administrator's command: no shell, and not as root unless so stated.
 *
 * Happy path: it ends with status 0. What it leaves running lives on, as sendmail's delivery does.
 * Failure modes: others than root could change it, and it is not run; another status, told with the
 * last line that it wrote; no end in time: it is killed with all that it started.
 */
#include <ctype.h>
#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/child.h"
#include "base/clock.h"
#include "base/json.h"
#include "base/roots.h"
#include "cli/alert/alert.h"

#define OUTPUT_MAX (1 << 20) /* what it writes beyond fails */
#define LINE_BYTES 160

int hf_alert_wait_ms(const json_t *order)
{
    int64_t ms = hf_json_int(order, "wait_ms");
    return ms > 0 && ms < HF_ALERT_WAIT_MS ? (int)ms : HF_ALERT_WAIT_MS;
}

/* The daemon is the last to be killed for want of memory; this is not. */
static void be_ordinary(void)
{
    int fd = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
    if (fd < 0)
        return;
    (void)!write(fd, "0", 1);
    (void)close(fd);
}

bool hf_alert_become(const char *user, struct hf_error *said)
{
    const char *name = user[0] ? user : "nobody";
    if (geteuid() != 0)
        return true;
    be_ordinary();
    const struct passwd *entry = getpwnam(name);
    if (!entry) {
        hf_error_set(said, "user %s does not exist on this node", name);
        return false;
    }
    uid_t uid = entry->pw_uid;
    gid_t gid = entry->pw_gid;
    if (setenv("HOME", entry->pw_dir, 1) == 0 && setenv("USER", name, 1) == 0 &&
        setenv("LOGNAME", name, 1) == 0 && chdir("/") == 0 && initgroups(name, gid) == 0 &&
        setresgid(gid, gid, gid) == 0 && setresuid(uid, uid, uid) == 0)
        return true;
    hf_error_set(said, "cannot switch to user %s: %s", name, strerror(errno));
    return false;
}

static const char *last_line(int out, char text[LINE_BYTES])
{
    off_t end = lseek(out, 0, SEEK_CUR);
    off_t from = end >= LINE_BYTES ? end - LINE_BYTES + 1 : 0;
    ssize_t length = end > 0 ? pread(out, text, (size_t)(end - from), from) : 0;
    while (length > 0 && (isspace((unsigned char)text[length - 1]) || !text[length - 1]))
        length--;
    text[length > 0 ? length : 0] = '\0';
    return strrchr(text, '\n') ? strrchr(text, '\n') + 1 : text;
}

static void tell(const char *program, int status, const struct hf_child *child,
                 struct hf_error *said)
{
    char text[LINE_BYTES];
    const char *line = last_line(child->fd, text), *name = strrchr(program, '/') + 1;
    const char *user = getenv("USER") ? getenv("USER") : "this user";
    if (status == 0)
        hf_error_set(said, "%s accepted the alert", name);
    else if (status < 0)
        hf_error_set(said, "%s timed out and was killed", name);
    else
        hf_error_set(said, "%s, run as %s, %s %d%s%s", name, user,
                     !child->signal ? "exited with status" : "was killed by signal",
                     child->signal ? child->signal : status, line[0] ? ": " : "", line);
}

static bool may_run(const char *program, struct hf_error *said)
{
    struct hf_error error = {""};
    int rc = program[0] == '/' ? hf_roots_alone(program, &error) : -ENOENT;
    if (rc == -EPERM)
        hf_error_set(said, "refusing to run a program that users other than root can modify: %s",
                     error.text);
    else if (rc < 0)
        hf_error_set(said, "%s: %s", program, strerror(-rc));
    return rc == 0;
}

bool hf_alert_look_program(const json_t *order, const char *program, struct hf_error *said)
{
    struct stat file;
    if (!may_run(program, said) || !hf_alert_become(hf_json_text(order, "user"), said))
        return false;
    if (stat(program, &file) == 0 && S_ISREG(file.st_mode) && access(program, X_OK) == 0)
        return true;
    hf_error_set(said, "%s is not executable for the user %s; check its permissions", program,
                 getenv("USER") ? getenv("USER") : "that sends alerts");
    return false;
}

bool hf_alert_run(const json_t *order, const char *const argv[], const char *input,
                  struct hf_error *said)
{
    if (!may_run(argv[0], said) || !hf_alert_become(hf_json_text(order, "user"), said))
        return false;
    const struct hf_child_spec spec = {.argv = argv,
                                       .input = input,
                                       .out = HF_CHILD_MEMORY,
                                       .err = HF_CHILD_MEMORY,
                                       .output_max = OUTPUT_MAX,
                                       .flags = HF_CHILD_TIED | HF_CHILD_GROUP};
    struct hf_child child;
    int status = hf_child_spawn(&spec, &child);
    if (status < 0) {
        hf_error_set(said, "cannot start %s: %s", argv[0], strerror(-status));
        return false;
    }
    status = hf_child_wait(&child, hf_monotonic_ms() + (uint64_t)hf_alert_wait_ms(order));
    hf_child_kill(&child);
    tell(argv[0], status, &child, said);
    (void)close(child.fd);
    return status == 0;
}

bool hf_alert_command(const json_t *order, const json_t *letter, struct hf_error *said)
{
    static const char *const variables[][2] = {
        {"HOLDFAST_ALERT_ID", "id"},           {"HOLDFAST_ALERT_TROUBLE", "trouble"},
        {"HOLDFAST_ALERT_KIND", "kind"},       {"HOLDFAST_ALERT_SEVERITY", "severity"},
        {"HOLDFAST_ALERT_CLUSTER", "cluster"}, {"HOLDFAST_ALERT_CODE", "code"},
        {"HOLDFAST_ALERT_SUBJECT", "subject"}, {"HOLDFAST_ALERT_TEXT", "text"},
    };
    const char *argv[] = {hf_json_text(order, "program"), NULL};
    char *json = json_dumps(letter, JSON_COMPACT), *input = NULL;
    bool ready = json && asprintf(&input, "%s\n", json) > 0 && setenv("LC_ALL", "C.UTF-8", 1) == 0;
    for (size_t v = 0; ready && v < sizeof(variables) / sizeof(variables[0]); v++)
        ready = setenv(variables[v][0], hf_json_text(letter, variables[v][1]), 1) == 0;
    hf_error_set(said, "out of memory");
    bool taken = ready && hf_alert_run(order, argv, input, said);
    free(input);
    free(json);
    return taken;
}
