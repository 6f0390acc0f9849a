/*
 * work.c - one step of a patch run on this node, as root, in a unit of its own.
 *
 * Happy path: the lock -> the daemon's order is taken -> the note says that it is begun -> it is
 * done -> the note says how it ended. All that is printed goes to the log.
 * Failure modes: other work runs, or there is no order -> nothing is done. The note cannot be
 * written -> nothing is begun. Killed, or the power goes -> the note stays as begun.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/json.h"
#include "cli/control_client.h"
#include "cli/exits.h"
#include "cli/output/time_text.h"
#include "cli/patch/patch.h"
#include "daemon/patch/files.h"
#include "daemon/words/reply.h"

#define SLOTS_S 20U

#define TOLD_BYTES 48000u /* of the changes: they go to the others in one message */

enum { UPDATE, BEFORE, AFTER, COMMANDS };

struct work {
    const char *dir;
    const json_t *order;
    json_int_t run;
    char lines[HF_PATCH_WORDS_MAX];
    const char *commands[COMMANDS]; /* "" = none */
    struct hf_strbuf text;          /* what went wrong */
};

static void log_line(const char *what, const char *text)
{
    (void)fprintf(stderr, "== %s %s%s%s\n", hf_time_stamp((int64_t)hf_wall_ms()).text, what,
                  text[0] ? ": " : "", text);
}

/* What was kept in this run; NULL = nothing. */
static json_t *kept(const struct work *work, const char *name)
{
    json_t *file = hf_patch_file_read(work->dir, name);
    json_t *what = hf_json_int(file, "run") == work->run ? json_object_get(file, "of") : NULL;
    json_incref(what);
    json_decref(file);
    return what;
}

static bool keep(struct work *work, const char *name, json_t *what)
{
    int rc = hf_patch_file_write(work->dir, name,
                                 json_pack("{s:I, s:O}", "run", work->run, "of", what), true);
    if (rc < 0)
        hf_strbuf_addf(&work->text, "cannot write %s/patch/%s: %s", work->dir, name, strerror(-rc));
    return rc == 0;
}

static bool run_command(struct work *work, const char *what, const char *command)
{
    struct hf_strbuf HF_STRBUF_CLEANUP said;
    hf_strbuf_init(&said);
    if (!command[0])
        return true;
    log_line(what, command);
    int status = hf_patch_shell(command, &said);
    if (status < 0)
        hf_strbuf_addf(&work->text, "cannot start %s: %s", what, strerror(-status));
    else if (status)
        hf_strbuf_addf(&work->text, "%s exited with status %d%s%s", what, status,
                       said.length ? ": " : "", said.data);
    return status == 0;
}

/* ---- validate ---- */

/* "check on node" -> what it saw, of all that fail; NULL = validate does not work. */
static json_t *failing(struct work *work)
{
    char own[1024] = "", key[256];
    const char *const argv[] = {own, "validate", "--json", NULL};
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    int status = readlink("/proc/self/exe", own, sizeof(own) - 1) > 0 ? hf_patch_capture(argv, &out)
                                                                      : -errno;
    json_t *report = json_loads(out.data, 0, NULL), *all = NULL;
    const json_t *checks = json_object_get(report, "checks");
    const json_t *self =
        hf_json_named(json_object_get(report, "nodes"), hf_json_text(work->order, "node"));
    if (hf_json_bool(self, "looked_at") && (status == HF_EXIT_OK || status == HF_EXIT_CHECK_FAILED))
        all = json_object();
    else
        hf_strbuf_addf(&work->text,
                       "holdfast validate could not check this node (exit status %d) %s", status,
                       hf_json_text(self, "why_not"));
    for (size_t c = 0; all && c < json_array_size(checks); c++) {
        const json_t *check = json_array_get(checks, c), *seen = json_object_get(check, "seen");
        for (size_t s = 0; s < json_array_size(seen); s++) {
            const json_t *one = json_array_get(seen, s);
            const char *node = hf_json_text(one, "node");
            (void)snprintf(key, sizeof(key), "%.100s%s%.100s", hf_json_text(check, "id"),
                           node[0] ? " on " : "", node);
            if (hf_json_is(one, "result", "fail"))
                (void)json_object_set_new(all, key, json_string(hf_json_text(one, "text")));
        }
    }
    json_decref(report);
    return all;
}

/* What failed before this run is not held against the update. */
static enum hf_patch_outcome check(struct work *work)
{
    json_t *done = kept(work, "after");
    json_t *order = json_object_get(work->order, "order");
    bool good = json_equal(done, order) ||
                (run_command(work, "--after", work->commands[AFTER]) && keep(work, "after", order));
    json_decref(done);
    json_t *before = kept(work, "failing"), *now = good ? failing(work) : NULL, *saw = NULL;
    const char *key = NULL;
    json_object_foreach(now, key, saw)
    {
        if (json_object_get(before, key))
            continue;
        log_line(key, json_string_value(saw));
        if (!work->text.length)
            hf_strbuf_addf(&work->text, "validate: %s: %s", key, json_string_value(saw));
    }
    json_decref(before);
    json_decref(now);
    return work->text.length ? HF_PATCH_WENT_WRONG : HF_PATCH_WENT_WELL;
}

static json_t *refuse_slots(const char *node)
{
    struct hf_error error;
    json_auto_t *request = json_pack("{s:s}", "verb", "status");
    json_auto_t *status = NULL;
    if (hf_control_call(request, &status, &error) != 0)
        return NULL;
    const json_t *instances = json_object_get(json_object_get(status, "data"), "instances");
    json_t *refusal = NULL;
    for (size_t i = 0; i < json_array_size(instances) && !refusal; i++) {
        const json_t *instance = json_array_get(instances, i);
        if (hf_json_is(instance, "owner", node))
            refusal = hf_control_refuse_slots(instance, hf_json_text(instance, "next"));
    }
    return refusal;
}

/* A replica that was patched just before may still be synchronizing a failover slot. */
static void await_slots(struct work *work)
{
    for (unsigned seconds = 0; !work->text.length; seconds++) {
        json_auto_t *refusal = refuse_slots(hf_json_text(work->order, "node"));
        if (!refusal)
            return;
        if (seconds < SLOTS_S)
            (void)poll(NULL, 0, 1000);
        else
            hf_strbuf_addf(&work->text, "%s; start their consumers, or run holdfast move --force",
                           hf_json_text(json_object_get(refusal, "error"), "text"));
    }
}

/* What was found before an update of this run stays: a second turn must not excuse what the first
 * one broke. */
static enum hf_patch_outcome judge(struct work *work)
{
    struct hf_patch_terms terms = {.despite = (uint8_t)hf_json_int(work->order, "despite"),
                                   .reboot = (uint8_t)hf_json_int(work->order, "reboot")};
    int code = HF_EXIT_OK;
    json_t *verdicts = hf_patch_verdicts(hf_json_text(work->order, "node"), &terms, &code);
    const json_t *verdict = json_array_get(verdicts, 0);
    const char *text = verdict ? hf_json_text(verdict, "text")
                               : "cannot determine whether the node can be drained safely";
    log_line("verdict", text);
    if (!verdict || hf_json_int(verdict, "code") != HF_EXIT_OK)
        hf_strbuf_add(&work->text, text);
    json_decref(verdicts);
    await_slots(work);
    json_t *updated = kept(work, "before");
    json_t *now = work->text.length || updated ? NULL : failing(work);
    if (now)
        (void)keep(work, "failing", now);
    json_decref(now);
    json_decref(updated);
    return work->text.length ? HF_PATCH_WENT_WRONG : HF_PATCH_WENT_WELL;
}

/* ---- The update ---- */

static void note_changes(const struct work *work, const json_t *changes, bool known)
{
    json_t *told = json_array();
    size_t bytes = 0;
    for (size_t k = 0; k < json_array_size(changes); k++) {
        json_t *one = json_array_get(changes, k);
        char *text = json_dumps(one, JSON_COMPACT);
        log_line("changed", text ? text : "");
        bytes += text ? strlen(text) + 1 : 0;
        if (bytes <= TOLD_BYTES)
            (void)json_array_append(told, one);
        free(text);
    }
    json_int_t more = (json_int_t)(json_array_size(changes) - json_array_size(told));
    (void)hf_patch_file_write(work->dir, "packages",
                              json_pack("{s:I, s:o, s:I, s:b}", "run", work->run, "changes", told,
                                        "more", more, "unknown", !known),
                              true);
}

static enum hf_patch_outcome update(struct work *work)
{
    json_t *before = kept(work, "before");
    if (!before && !(before = hf_patch_installed()))
        before = json_object();
    const struct hf_patch_manager *manager = hf_patch_manager();
    const char *own = work->commands[UPDATE];
    bool good =
        keep(work, "before", before) && run_command(work, "--before", work->commands[BEFORE]) &&
        run_command(work, own[0] ? "--command" : manager->name, own[0] ? own : manager->update);
    json_t *after = hf_patch_installed();
    json_t *changes = after ? hf_patch_changes(before, after) : json_array();
    bool reboots = hf_patch_wants_reboot(changes);
    note_changes(work, changes, after != NULL);
    json_decref(changes);
    json_decref(before);
    json_decref(after);
    /* The note must not outlast what it tells of. Only the node's own: another mount may hang. */
    for (const char *const *path =
             (const char *const[]){"/", "/usr", "/var", "/boot", "/opt", NULL};
         *path; path++) {
        int fd = open(*path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (fd >= 0) {
            (void)syncfs(fd);
            (void)close(fd);
        }
    }
    return !good ? HF_PATCH_WENT_WRONG : reboots ? HF_PATCH_WANTS_REBOOT : HF_PATCH_WENT_WELL;
}

/* ---- One order ---- */

static int write_note(const struct work *work, enum hf_patch_outcome outcome)
{
    return hf_patch_file_write(work->dir, "note",
                               json_pack("{s:I, s:I, s:I, s:I, s:i, s:o}", "run", work->run,
                                         "order", (json_int_t)hf_json_int(work->order, "order"),
                                         "epoch", (json_int_t)hf_json_int(work->order, "epoch"),
                                         "step", (json_int_t)hf_json_int(work->order, "step"),
                                         "outcome", (int)outcome, "text",
                                         hf_control_text(work->text.data)),
                               true);
}

static bool was_begun(const struct work *work)
{
    json_t *note = hf_patch_file_read(work->dir, "note");
    bool same = hf_json_int(note, "run") == work->run &&
                hf_json_int(note, "order") == hf_json_int(work->order, "order");
    json_decref(note);
    return same;
}

static void settle_in(struct work *work)
{
    char *rest = work->lines;
    (void)snprintf(work->lines, sizeof(work->lines), "%.762s",
                   hf_json_text(work->order, "commands"));
    for (unsigned k = 0; k < COMMANDS; k++)
        work->commands[k] = rest ? strsep(&rest, "\n") : "";
    (void)setenv("PATH", "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", 1);
    (void)setenv("DEBIAN_FRONTEND", "noninteractive", 1);
    (void)setenv("NEEDRESTART_MODE", "l", 1);
    (void)setenv("APT_LISTCHANGES_FRONTEND", "none", 1);
    (void)setenv("UCF_FORCE_CONFFOLD", "1", 1);
    (void)setenv("HOLDFAST_NODE", hf_json_text(work->order, "node"), 1);
    (void)mkdir("/var/log/holdfast", 0755);
    int fd = open(HF_PATCH_LOG, O_RDWR | O_APPEND | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd >= 0) {
        (void)dup2(fd, STDERR_FILENO);
        (void)close(fd);
    }
}

static bool mark_boot(struct work *work)
{
    int fd = open(HF_PATCH_BOOT_MARK, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        hf_strbuf_addf(&work->text, HF_PATCH_BOOT_MARK " cannot be created: %s", strerror(errno));
    return fd >= 0 && close(fd) == 0;
}

/* systemctl may be ended by the very reboot that it asked for. */
static enum hf_patch_outcome reboot_node(struct work *work)
{
    struct hf_strbuf HF_STRBUF_CLEANUP said;
    hf_strbuf_init(&said);
    int status = hf_patch_shell("exec systemctl reboot", &said);
    if (status == 0 || status > 128)
        return HF_PATCH_WENT_WELL;
    hf_strbuf_addf(&work->text, "systemctl reboot exited with status %d: %s", status, said.data);
    return HF_PATCH_WENT_WRONG;
}

static int carry_out(struct work *work)
{
    int64_t step = hf_json_int(work->order, "step");
    bool once = step == HF_PATCH_UPDATING || step == HF_PATCH_REBOOTING;
    if (once ? was_begun(work) : step != HF_PATCH_JUDGING && step != HF_PATCH_CHECKING)
        return 0;
    settle_in(work);
    if (step == HF_PATCH_REBOOTING && !mark_boot(work))
        return write_note(work, HF_PATCH_WENT_WRONG);
    int rc = write_note(work, HF_PATCH_UNDER_WAY);
    if (rc < 0)
        return rc;
    log_line(hf_patch_step_word((uint8_t)step), "");
    enum hf_patch_outcome outcome = step == HF_PATCH_JUDGING     ? judge(work)
                                    : step == HF_PATCH_UPDATING  ? update(work)
                                    : step == HF_PATCH_REBOOTING ? reboot_node(work)
                                                                 : check(work);
    log_line(outcome == HF_PATCH_WENT_WRONG ? "failed" : "done", work->text.data);
    return write_note(work, outcome);
}

int hf_patch_work(const char *state_dir)
{
    int lock = hf_patch_lock(state_dir), rc = lock < 0 ? lock : 0;
    json_t *order = lock >= 0 ? hf_patch_file_read(state_dir, "order") : NULL;
    struct work work = {.dir = state_dir, .order = order, .run = hf_json_int(order, "run")};
    hf_strbuf_init(&work.text);
    if (order) {
        hf_patch_file_remove(state_dir, "order");
        rc = carry_out(&work);
    }
    if (rc == -EAGAIN)
        (void)fputs("holdfast patch: another patch step is already running on this node\n", stderr);
    else if (rc < 0)
        (void)fprintf(stderr, "holdfast patch: cannot write %s/patch: %s\n", state_dir,
                      strerror(-rc));
    else if (!order)
        (void)fputs("holdfast patch: no patch step is pending on this node\n", stderr);
    hf_strbuf_release(&work.text);
    json_decref(order);
    if (lock >= 0)
        (void)close(lock);
    return rc < 0 ? HF_EXIT_REFUSED : HF_EXIT_OK;
}
