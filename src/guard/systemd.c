/*
 * systemd.c - the children that speak to systemd.
 *
 * Happy path: one ends with 0.
 * Failure modes: it ends otherwise, and its words are passed on; it is too late and is killed,
 * while a job that it has given to systemd goes on.
 */
#include "guard/systemd.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/encoding.h"
#include "base/strbuf.h"
#include "guard/trust.h"

#define LOOK_MS 15000
#define ENDING_MS 5000 /* for a command that is too late, after SIGTERM */

/* What it says goes into a file in memory, which never makes it wait. out: -1 = there as well. */
static int spawn(struct hf_guard_job *job, const char *const *argv, int out, int64_t within_ms)
{
    const struct hf_child_spec spec = {.argv = argv,
                                       .in = HF_CHILD_NULL,
                                       .out = out < 0 ? HF_CHILD_MEMORY : out,
                                       .err = HF_CHILD_MEMORY,
                                       .flags =
                                           HF_CHILD_GROUP | HF_CHILD_NO_SIGPIPE | HF_CHILD_CONFIRM};
    int r = hf_child_spawn(&spec, &job->child);
    job->until_ms = (int64_t)hf_monotonic_ms() + within_ms;
    return r;
}

static void finish(struct hf_guard_job *job, int status, struct hf_error *error)
{
    char said[400] = "";
    bool runs = status == -ETIMEDOUT;
    (void)hf_child_stop(&job->child);
    if (pread(job->child.fd, said, sizeof(said) - 1, 0) > 0)
        said[strcspn(said, "\n")] = '\0';
    hf_encoding_clean(said);
    hf_error_set(error, "%s",
                 runs          ? "the command timed out"
                 : status == 0 ? ""
                 : said[0]     ? said
                               : "the command failed with no output");
    (void)close(job->child.fd);
}

bool hf_guard_job_over(struct hf_guard_job *job, int64_t now_ms, struct hf_error *error)
{
    int status = hf_child_wait(&job->child, 0);
    if (status == -ETIMEDOUT && now_ms < job->until_ms)
        return false;
    finish(job, status, error);
    return true;
}

static bool read_facts(int fd, unsigned count, struct hf_guard_shown *ret)
{
    off_t size = lseek(fd, 0, SEEK_END);
    char *text = size > 0 ? calloc(1, (size_t)size + 1) : NULL;
    bool good =
        text && pread(fd, text, (size_t)size, 0) == size && hf_guard_facts_parse(text, count, ret);
    free(text);
    return good;
}

bool hf_guard_look(const struct hf_guard_settings *settings, struct hf_guard_shown *ret,
                   struct hf_error *error)
{
    const char *argv[HF_GUARD_UNITS_MAX + 5] = {"systemctl", "show",
                                                "--property=" HF_GUARD_PROPERTIES, "--"};
    struct hf_guard_job job;
    for (unsigned u = 0; u < settings->count; u++)
        argv[4 + u] = settings->rules[u].unit;
    int out = memfd_create("shown", MFD_CLOEXEC);
    int r = out < 0 ? -errno : spawn(&job, argv, out, LOOK_MS);
    if (r < 0)
        hf_error_set(error, "systemctl: %s", strerror(-r));
    else
        finish(&job, hf_child_wait(&job.child, (uint64_t)job.until_ms), error);
    if (!error->text[0] && !read_facts(out, settings->count, ret))
        hf_error_set(error, "cannot parse the output of `systemctl show`");
    if (out >= 0)
        (void)close(out);
    return !error->text[0];
}

int hf_guard_systemctl(struct hf_guard_job *job, const char *verb, const struct hf_guard_rule *rule,
                       bool waits)
{
    const char *argv[] = {
        "systemctl", waits ? "--no-ask-password" : "--no-block", verb, "--", rule->unit, NULL};
    return spawn(job, argv, -1, rule->timeout_ms);
}

bool hf_guard_systemctl_wait(const char *verb, const char *unit, struct hf_error *error)
{
    const char *argv[] = {"systemctl", "--no-ask-password", "--quiet", verb, "--", unit, NULL};
    struct hf_guard_job job;
    int r = spawn(&job, argv, -1, HF_GUARD_TIMEOUT_MS);
    if (r < 0)
        hf_error_set(error, "systemctl: %s", strerror(-r));
    else
        finish(&job, hf_child_wait(&job.child, (uint64_t)job.until_ms), error);
    return !error->text[0];
}

/* systemd would take $NAME for a variable. */
static void add_word(struct hf_strbuf *all, const char *word, bool program)
{
    for (; *word; word++) {
        hf_strbuf_add_bytes(all, word, 1);
        hf_strbuf_add_bytes(all, word, *word == '$' && !program);
    }
    hf_strbuf_add_bytes(all, "", 1);
}

int hf_guard_command(struct hf_guard_job *job, const json_t *words, const char *user,
                     const struct hf_guard_rule *rule)
{
    struct hf_strbuf HF_STRBUF_CLEANUP all;
    size_t count = 0;
    hf_strbuf_init(&all);
    hf_strbuf_addf(&all,
                   "systemd-run\n--collect\n--no-ask-password\n--service-type=oneshot\n"
                   "--unit=holdfast-guard-command-%llx\n--description=Command of holdfast-guard "
                   "for %s\n--property=User=%s\n--property=DefaultDependencies=no\n"
                   "--property=TimeoutStartSec=%lldms\n--property=TimeoutStopSec=%dms\n--\n",
                   (unsigned long long)hf_guard_stamp(0, rule->unit), rule->unit, user,
                   (long long)rule->timeout_ms, ENDING_MS);
    for (size_t at = 0; at < all.length; at++)
        all.data[at] = all.data[at] == '\n' ? '\0' : all.data[at];
    for (size_t w = 0; w < json_array_size(words); w++)
        add_word(&all, json_string_value(json_array_get(words, w)), w == 0);
    const char **argv = hf_strbuf_ok(&all) ? calloc(all.length + 1, sizeof(*argv)) : NULL;
    if (!argv)
        return -ENOMEM;
    for (size_t at = 0; at < all.length; at += strlen(all.data + at) + 1)
        argv[count++] = all.data + at;
    int r = spawn(job, argv, -1, rule->timeout_ms + 2 * ENDING_MS);
    free(argv);
    return r;
}
