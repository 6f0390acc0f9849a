/*
 * create.c - `holdfast create` and `holdfast adopt`: prepare an instance's data, then apply it.
 *
 * The command checks everything and stores what it was given in a file that only root can write.
 * The jobs of its operation read that file, and run the same code.
 */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/durable_file.h"
#include "base/match.h"
#include "base/pages.h"
#include "cli/answer.h"
#include "cli/host_name.h"
#include "cli/operation/operation.h"
#include "cli/plan/admit.h"
#include "cli/read_file.h"
#include "cli/result.h"
#include "cli/spec_text.h"
#include "cli/validate/settings.h"
#include "cli/validate/source.h"
#include "cli/verbs.h"
#include "cli/verbs/create_check.h"
#include "cli/verbs/create_login.h"
#include "config/config.h"
#include "core/operation/operation.h"
#include "daemon/words/disks.h"
#include "daemon/words/orders.h"
#include "driver/engines/kind.h"

#define LOCK_FILE HF_SERVER_RUN "/provision.lock"
#define PROGRESS_MS 1000U
#define TASK_MS 60000U

struct command {
    struct hf_options options;
    const char *from, *config, *waldir;
    bool adopts, no_format;
    struct hf_apply_text file;
    struct hf_spec *spec, *current;
    uint16_t slot;
    json_t *steps, *changes;
    struct hf_progress progress;
    struct hf_ship_path config_path, wal_path;
    struct hf_provision job;
    struct hf_create_login login;
};

static volatile sig_atomic_t interrupted;

static void on_signal(int number)
{
    interrupted = number;
}

static void handle_signals(void (*handler)(int))
{
    static const int numbers[] = {SIGINT, SIGTERM, SIGHUP, SIGPIPE};
    for (size_t n = 0; n < sizeof(numbers) / sizeof(numbers[0]); n++)
        if (signal(numbers[n], handler) == SIG_IGN) /* as under nohup */
            (void)signal(numbers[n], SIG_IGN);
}

static int on_progress(void *user, const struct hf_driver_reply *reply)
{
    struct command *command = user;
    if (!hf_operation_is_job()) {
        hf_progress_say(&command->progress, reply->text);
    } else if (hf_monotonic_ms() >= command->progress.begin_ms + PROGRESS_MS) {
        command->progress = hf_progress_begin();
        hf_operation_say(json_pack("{s:o}", "progress", hf_ship_string(reply->text)));
    }
    return interrupted ? -EINTR : 0;
}

static void on_step(void *user, const char *code, const char *text)
{
    struct command *command = user;
    hf_progress_end(&command->progress);
    command->progress = hf_progress_begin();
    (void)json_array_append_new(
        command->steps, json_pack("{s:s, s:o}", "step", code, "text", hf_ship_string(text)));
    if (hf_operation_is_job())
        hf_operation_say(
            json_incref(json_array_get(command->steps, json_array_size(command->steps) - 1)));
    else if (!command->options.json)
        (void)printf("  %s\n", text);
    (void)fflush(stdout);
}

static int refuse(struct command *command)
{
    hf_progress_end(&command->progress);
    (void)fprintf(stderr, "holdfast %s: %s\n", command->file.verb, command->job.error.text);
    return HF_EXIT_REFUSED;
}

/* A path that does not exist only loses its trailing slashes. */
static struct hf_ship_path resolve(const char *path)
{
    struct hf_ship_path ret = {""};
    if (path && !realpath(path, ret.text))
        ret = hf_ship_path("%s", path);
    for (size_t n = strlen(ret.text); n > 1 && ret.text[n - 1] == '/'; n--)
        ret.text[n - 1] = '\0';
    return ret;
}

static bool describe_job(struct command *command)
{
    const struct hf_instance_spec *instance = &command->spec->instances[command->slot];
    struct hf_provision *job = &command->job;
    struct hf_driver_request *target = &job->target;
    struct hf_ship_path from = resolve(command->from);
    hf_engine_request(instance, target);
    for (unsigned d = 0; d < instance->disk_count; d++)
        hf_step_disk(command->spec, command->slot, &instance->disks[d], &target->disks[d]);
    target->reserve = hf_spec_keyed(command->spec, command->slot);
    target->deadline_ms = TASK_MS;
    if (command->adopts && instance->ship != HF_SHIP_NO) /* only its presence matters */
        hf_cut(target->engine.ship, sizeof(target->engine.ship), "false");
    job->original = *target;
    job->engine = hf_engine_driver_find(target->engine.type)->provisioner;
    if (!job->engine)
        return hf_provision_fail(job,
                                 "only PostgreSQL, MariaDB and MySQL are supported\n"
                                 "  Add %s with `holdfast apply`.",
                                 instance->name);
    if (instance->copies.follows || instance->copies.site_copy)
        job->mode = HF_PROVISION_REPLICA;
    else if (command->from && strcmp(from.text, resolve(instance->engine.data).text) != 0)
        job->mode = HF_PROVISION_COPY;
    else
        job->mode = command->adopts ? HF_PROVISION_IN_PLACE : HF_PROVISION_CREATE;
    if (job->mode == HF_PROVISION_REPLICA && command->adopts)
        return hf_provision_fail(job, "%s is a replica; add it with `holdfast create`",
                                 instance->name);
    if (job->mode == HF_PROVISION_REPLICA && command->login.database)
        return hf_provision_fail(job, "%s is a replica; use --database on its primary",
                                 instance->name);
    if (command->from && (!from.text[0] || strlen(from.text) >= HF_DRIVER_PATH_MAX))
        return hf_provision_fail(job, "--from needs a path of 1 to %u bytes",
                                 HF_DRIVER_PATH_MAX - 1);
    if (job->mode == HF_PROVISION_COPY)
        hf_cut(job->original.engine.data, HF_DRIVER_PATH_MAX, "%s", from.text);
    command->config_path = resolve(command->config);
    command->wal_path = resolve(command->waldir);
    job->config = command->config_path.text;
    job->waldir = command->wal_path.text;
    job->format = !command->no_format && job->mode != HF_PROVISION_IN_PLACE;
    job->dry_run = command->options.dry_run;
    job->step = on_step;
    job->progress = on_progress;
    job->user = command;
    return true;
}

static bool check_waldir(struct command *command)
{
    const struct hf_instance_spec *instance = &command->spec->instances[command->slot];
    struct hf_provision *job = &command->job;
    if (!command->waldir)
        return true;
    if (instance->engine.type != HF_ENGINE_POSTGRESQL || job->mode == HF_PROVISION_IN_PLACE ||
        job->mode == HF_PROVISION_REPLICA)
        return hf_provision_fail(job,
                                 "--waldir applies only to a new or copied PostgreSQL primary");
    bool good = job->waldir[0] == '/' && !strstr(job->waldir, "/..") &&
                !hf_path_within(job->waldir, instance->engine.data) &&
                !hf_path_within(instance->engine.data, job->waldir);
    for (unsigned d = 0; d < instance->disk_count; d++)
        good &= strcmp(job->waldir, instance->disks[d].mount) != 0;
    return good || hf_provision_fail(job, "--waldir must be an absolute path that is separate from "
                                          "engine.data and is not a mount point");
}

/* The version is read first, so that a change between the two requests is noticed. */
static int read_cluster(struct command *command)
{
    json_auto_t *status = NULL;
    json_auto_t *exported = NULL;
    int code = hf_answer_get(json_pack("{s:s}", "verb", "status"), &status);
    if (code == HF_EXIT_OK)
        code = hf_answer_get(json_pack("{s:s}", "verb", "export"), &exported);
    if (code != HF_EXIT_OK)
        return code;
    const json_t *data = json_object_get(status, "data");
    const char *text = hf_json_text(json_object_get(exported, "data"), "text");
    uint8_t node =
        hf_spec_find_node(command->spec, hf_json_text(json_object_get(data, "self"), "name"));
    command->job.target.node = node == HF_NODE_NONE ? 0 : (uint16_t)(node + 1);
    command->file.edits = hf_json_int(json_object_get(data, "cluster"), "config_version");
    if (json_array_size(json_object_get(data, "instances")))
        return hf_spec_in_force(command->file.verb, text, &command->current);
    command->current = hf_pages_calloc(sizeof(*command->current));
    return command->current ? HF_EXIT_OK : HF_EXIT_REFUSED;
}

/* Everything that `apply` could refuse is checked before the original server stops. */
static int admit(struct command *command)
{
    const struct hf_apply_text *file = &command->file;
    json_auto_t *reply = NULL;
    json_auto_t *admission = NULL;
    int code = hf_answer_get(json_pack("{s:s, s:o, s:s%, s:b}", "verb", "apply", "file_name",
                                       hf_ship_string(file->name), "text", file->text, file->length,
                                       "dry_run", true),
                             &reply);
    command->changes = json_incref(json_object_get(json_object_get(reply, "data"), "changes"));
    if (code == HF_EXIT_OK)
        code = hf_settings_try(file->verb, file->text, file->length);
    if (code == HF_EXIT_OK)
        code = hf_admit_file(file->verb, file->name, file->options, file->text, file->length,
                             &admission);
    return code;
}

static bool check_backups(struct command *command)
{
    struct hf_provision *job = &command->job;
    if (job->mode != HF_PROVISION_CREATE ||
        command->spec->instances[command->slot].ship == HF_SHIP_NO)
        return true;
    json_auto_t *cluster = hf_order_cluster(command->spec);
    json_auto_t *order = hf_order_marked(cluster, job->target.instance, NULL);
    char *text = json_dumps(order, JSON_COMPACT);
    int r = hf_ship_check_unused(text ? text : "", &job->error);
    free(text);
    if (r == -EEXIST)
        return hf_provision_fail(job,
                                 "%s\n  Before a restore, apply the instance with `online: false`.",
                                 job->error.text);
    return r == 0;
}

static bool check_provision(struct command *command)
{
    struct hf_provision *job = &command->job;
    uint64_t owners = hf_spec_possible(command->spec, &command->spec->instances[command->slot]);
    if (!job->target.node || !(owners >> (job->target.node - 1) & 1))
        return hf_provision_fail(job,
                                 "this node is not a possible owner of %s\n"
                                 "  Run the command on a node in owners.possible.",
                                 job->target.instance);
    return check_backups(command) && hf_create_check_unmanaged(job, command->current) &&
           hf_create_check_nodes(job, &command->file, command->spec, command->slot);
}

static bool provision(struct command *command)
{
    struct hf_provision *job = &command->job;
    if (chdir("/") < 0)
        return hf_provision_fail(job, "cannot change to directory /: %s", strerror(errno));
    handle_signals(on_signal);
    bool done = hf_provision_run(job);
    handle_signals(SIG_DFL);
    hf_progress_end(&command->progress);
    return done;
}

/* With --json, this command's object replaces the output of `apply`. */
static int apply(struct command *command)
{
    bool applied = false;
    int saved = command->options.json ? fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0) : -1;
    int null = saved < 0 ? -1 : open("/dev/null", O_WRONLY | O_CLOEXEC);
    if (null >= 0) {
        (void)dup2(null, STDOUT_FILENO);
        (void)close(null);
    }
    command->options.yes = true; /* admit() has asked */
    int code = hf_apply_text(&command->file, &applied);
    (void)fflush(stdout);
    if (saved >= 0) {
        (void)dup2(saved, STDOUT_FILENO);
        (void)close(saved);
    }
    if (applied)
        hf_provision_forget(command->job.target.instance);
    else if (code != HF_EXIT_OK)
        (void)fputs("The data is prepared, but no server is running. Run this command again to add "
                    "the instance.\n",
                    stderr);
    /* The operation has succeeded although the start is slow. The command then waits for that. */
    return applied && code == HF_EXIT_TIMED_OUT && hf_operation_is_job() ? HF_EXIT_OK : code;
}

static int finish(struct command *command, bool existed)
{
    const char *name = command->job.target.instance;
    bool dry_run = command->options.dry_run;
    struct hf_create_login *login = &command->login;
    int code = dry_run || command->options.no_wait
                   ? HF_EXIT_OK
                   : hf_create_wait_online(&command->job, command->options.timeout_s);
    if (code != HF_EXIT_OK) {
        (void)refuse(command);
        return code;
    }
    code = hf_create_login_run(login, &command->options, &command->job, existed || !dry_run);
    if (code != HF_EXIT_OK)
        return code;
    bool changes = !existed || login->changes;
    hf_progress_end(&command->progress);
    if (dry_run)
        hf_result_would_change(changes);
    if (command->options.json) {
        json_auto_t *reply =
            json_pack("{s:{s:b, s:b, s:s, s:O, s:o}}", "data", "changed", changes && !dry_run,
                      "dry_run", dry_run, "instance", name, "steps", command->steps, "changes",
                      command->changes ? json_incref(command->changes) : json_array());
        (void)json_object_update(json_object_get(reply, "data"), login->result);
        return hf_answer_print_json(reply);
    }
    for (size_t n = 0; dry_run && n < json_array_size(command->changes); n++)
        (void)printf("  %s\n", json_string_value(json_array_get(command->changes, n)));
    if (existed)
        (void)printf("%sinstance %s already exists%s.\n",
                     changes ? "" : "nothing to change: ", name,
                     changes && dry_run ? "; nothing was changed" : "");
    else
        (void)printf("%s %s %s%s.\n", name, dry_run ? "would be" : "was",
                     command->adopts ? "adopted" : "created",
                     dry_run ? "; nothing was changed" : "");
    if (hf_json_text(login->result, "connection")[0])
        (void)printf("Connection string: %s\n", hf_json_text(login->result, "connection"));
    return HF_EXIT_OK;
}

static json_t *resolved(const char *path)
{
    return path ? json_string(resolve(path).text) : NULL;
}

static bool store_command(struct command *command)
{
    const struct hf_apply_text *file = &command->file;
    json_auto_t *stored =
        json_pack("{s:s, s:o, s:s%, s:I, s:o*, s:o*, s:o*, s:b, s:b, s:i}", "instance",
                  command->job.target.instance, "name", hf_ship_string(file->name), "text",
                  file->text, file->length, "edits", (json_int_t)file->edits, "from",
                  resolved(command->from), "config", resolved(command->config), "waldir",
                  resolved(command->waldir), "no_format", command->no_format, "override",
                  command->options.override, "timeout_s", command->options.timeout_s);
    struct hf_ship_path path = hf_ship_path(HF_PROVISION_COMMAND, command->job.target.instance);
    bool whole = json_object_size(stored) == 7U + (command->from != NULL) +
                                                 (command->config != NULL) +
                                                 (command->waldir != NULL);
    char *text = whole ? json_dumps(stored, 0) : NULL;
    int r = text ? hf_durable_file_write(path.text, text, strlen(text), 0600) : -EILSEQ;
    free(text);
    return r >= 0 ||
           hf_provision_fail(&command->job, "cannot write %s: %s", path.text, strerror(-r));
}

static int follow(struct command *command, struct hf_following *following)
{
    following->verb = command->file.verb;
    following->quiet = command->options.json;
    following->plain = following->interrupted = true;
    int code = hf_operation_follow(following);
    (void)json_array_extend(command->steps, json_object_get(following->operation, "messages"));
    if (code == HF_EXIT_OK)
        hf_result_changed();
    json_decref(following->operation);
    return code;
}

static int provision_and_apply(struct command *command)
{
    struct hf_following following = {0};
    int code = HF_OPERATIONS_UNSUPPORTED;
    if (!check_provision(command) || (!command->options.dry_run && !store_command(command)))
        return refuse(command);
    json_auto_t *arguments = json_sprintf("{\"instance\": \"%s\"}", command->job.target.instance);
    if (!command->options.dry_run)
        code = hf_operation_start(
            &following, json_pack("{s:s, s:O}", "kind", command->file.verb, "text", arguments));
    if (code != HF_OPERATIONS_UNSUPPORTED)
        return code == HF_EXIT_OK ? follow(command, &following) : code;
    if (!provision(command))
        return refuse(command);
    return command->options.dry_run ? HF_EXIT_OK : apply(command);
}

static int add_instance(struct command *command, struct hf_strbuf *selected)
{
    if (!hf_create_select(&command->job, command->current, command->spec, command->slot,
                          command->file.text, command->file.length, selected))
        return refuse(command);
    if (!command->options.yes &&
        !hf_create_check_rest(&command->job, command->current, &command->file)) {
        (void)refuse(command);
        return HF_EXIT_NOT_CONFIRMED;
    }
    if (selected->length) {
        command->file.name = "the configuration without its other new instances";
        command->file.text = selected->data;
        command->file.length = selected->length;
    }
    int code = admit(command);
    if (code == HF_EXIT_OK)
        code = provision_and_apply(command);
    return code == HF_EXIT_OK ? finish(command, false) : code;
}

static int run(struct command *command, struct hf_strbuf *selected)
{
    const char *name = command->options.arguments[0];
    struct hf_provision *job = &command->job;
    command->slot = name[0] ? hf_spec_find_instance(command->spec, name) : HF_INSTANCE_NONE;
    if (command->slot == HF_INSTANCE_NONE ||
        hf_spec_is_member(&command->spec->instances[command->slot])) {
        (void)hf_provision_fail(job,
                                "%s has no instance '%s'\n  Describe it under `instances` first.",
                                command->file.name, name);
        return refuse(command);
    }
    if (!describe_job(command) || !check_waldir(command))
        return refuse(command);
    struct hf_following following = {0};
    bool repeats =
        !job->dry_run && hf_operation_repeats(&following, command->file.verb, name, false);
    int code = repeats ? follow(command, &following) : read_cluster(command);
    if (code != HF_EXIT_OK || repeats)
        return code == HF_EXIT_OK ? finish(command, false) : code;
    uint16_t existing = hf_spec_find_instance(command->current, name);
    if (existing == HF_INSTANCE_NONE)
        return add_instance(command, selected);
    if (!hf_create_check_existing(job, &command->current->instances[existing],
                                  &command->spec->instances[command->slot]))
        return refuse(command);
    if (!job->dry_run)
        hf_provision_forget(name);
    return finish(command, true);
}

/* The lock file's directory is missing only if no daemon runs, which read_cluster reports. */
static int run_locked(struct command *command)
{
    struct hf_strbuf HF_STRBUF_CLEANUP selected;
    hf_strbuf_init(&selected);
    if (geteuid() != 0) {
        (void)fprintf(stderr, "holdfast %s: this command must run as root\n", command->file.verb);
        return HF_EXIT_NOT_PERMITTED;
    }
    int lock = open(LOCK_FILE, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    bool busy = lock < 0 ? errno != ENOENT : flock(lock, LOCK_EX | LOCK_NB) < 0;
    if (busy)
        (void)hf_provision_fail(&command->job, "cannot lock " LOCK_FILE ": %s",
                                lock < 0 ? strerror(errno) : "another create or adopt is running");
    int code = busy ? refuse(command) : run(command, &selected);
    if (lock >= 0)
        (void)close(lock);
    return code;
}

static int parse_and_run(int argc, char **argv, bool adopts)
{
    struct command command = {.adopts = adopts, .progress = hf_progress_begin()};
    struct hf_create_login *login = &command.login;
    const struct hf_own_option own[] = {
        {"no-format", &command.no_format, NULL},
        {"waldir", NULL, &command.waldir},
        {adopts ? "from" : "database", NULL, adopts ? &command.from : &login->database},
        {adopts ? "config" : "user", NULL, adopts ? &command.config : &login->user},
        {adopts ? NULL : "password-file", NULL, &login->password_file},
        {0}};
    struct hf_apply_text *file = &command.file;
    int code = hf_options_parse_own(argc, argv,
                                    HF_OPTION_DRY_RUN | HF_OPTION_NO_WAIT | HF_OPTION_TIMEOUT |
                                        HF_OPTION_JSON | HF_OPTION_ADMITTED,
                                    own, 2, 2,
                                    "an instance name and the configuration file that describes it",
                                    &command.options);
    if (code != 0)
        return code;
    command.options.from = command.from; /* for hints that repeat the command */
    const char *path = command.options.arguments[1];
    *file = (struct hf_apply_text){
        .verb = argv[0], .options = &command.options, .name = hf_read_file_name(path)};
    char *text = hf_read_cluster_file(file->verb, path, &file->length, "nothing was changed.\n");
    if (!text)
        return HF_EXIT_FILE;
    file->text = text;
    command.steps = json_array();
    code = hf_create_login_prepare(login, &command.options);
    if (code == HF_EXIT_OK)
        code = hf_spec_of_text(file->verb, file->name, text, file->length, &command.spec);
    if (code == HF_EXIT_OK)
        code = run_locked(&command);
    hf_create_login_release(login);
    json_decref(command.steps);
    json_decref(command.changes);
    free(command.spec);
    free(command.current);
    free(text);
    return code;
}

/* The configuration must still be the one that the command has checked. */
static int run_job(struct command *command, const json_t *order, json_int_t edits)
{
    struct hf_provision *job = &command->job;
    command->slot = hf_spec_find_instance(command->spec, command->options.arguments[0]);
    if (command->slot == HF_INSTANCE_NONE || !describe_job(command))
        return refuse(command);
    int code = read_cluster(command);
    command->file.edits = edits;
    if (code != HF_EXIT_OK)
        return code;
    if (hf_spec_find_instance(command->current, job->target.instance) != HF_INSTANCE_NONE) {
        hf_provision_forget(job->target.instance);
        return HF_EXIT_OK;
    }
    if (hf_json_is(order, "job", "provision"))
        return provision(command) ? HF_EXIT_OK : refuse(command);
    if (hf_json_is(order, "job", "configure"))
        return apply(command);
    if (!hf_json_is(order, "reason",
                    "operation-job-failed")) /* which has cleaned up after itself */
        hf_provision_undo(job);
    return HF_EXIT_OK;
}

int hf_create_job(const json_t *order, json_t *output)
{
    const char *name = hf_json_text(json_object_get(order, "request"), "instance");
    struct hf_ship_path path = hf_ship_path(HF_PROVISION_COMMAND, strchr(name, '/') ? "" : name);
    json_auto_t *stored = hf_ship_read(NULL, path.text);
    json_auto_t *steps = json_array();
    const json_t *text = json_object_get(stored, "text");
    int timeout_s = (int)hf_json_int(stored, "timeout_s");
    static struct command command;
    (void)output;
    command = (struct command){
        .options = {.yes = true,
                    .override = hf_json_bool(stored, "override"),
                    .timeout_s = timeout_s ? timeout_s : (int)(TASK_MS / 1000),
                    .arguments = {name}},
        .from = json_string_value(json_object_get(stored, "from")),
        .config = json_string_value(json_object_get(stored, "config")),
        .waldir = json_string_value(json_object_get(stored, "waldir")),
        .adopts = hf_json_is(order, "kind", "adopt"),
        .no_format = hf_json_bool(stored, "no_format"),
        .file = {hf_json_text(order, "kind"), &command.options, hf_json_text(stored, "name"),
                 json_string_value(text), json_string_length(text), 0},
        .steps = steps};
    if (!text && hf_json_is(order, "job", "configure")) /* only its success removes the file */
        return HF_EXIT_OK;
    if (!text) {
        (void)hf_provision_fail(&command.job, "cannot read %s; run the command again", path.text);
        return refuse(&command);
    }
    /* A job that was killed can still be in the kernel, and use the disks. */
    int lock = open(LOCK_FILE ".job", O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    (void)flock(lock, LOCK_EX);
    int code = hf_spec_of_text(command.file.verb, command.file.name, command.file.text,
                               command.file.length, &command.spec);
    if (code == HF_EXIT_OK)
        code = run_job(&command, order, hf_json_int(stored, "edits"));
    if (hf_json_is(order, "job", HF_JOB_UNDO))
        (void)unlink(path.text);
    (void)close(lock);
    free(command.spec);
    free(command.current);
    return code;
}

int verb_create(int argc, char **argv)
{
    return parse_and_run(argc, argv, false);
}

int verb_adopt(int argc, char **argv)
{
    return parse_and_run(argc, argv, true);
}
