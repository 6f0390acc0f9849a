/*
 * restart.c - `holdfast restart INSTANCE` restarts the servers of a replication group in turn.
 *
 * A replica needs at least the primary's value of limits such as max_connections. Replicas
 * therefore restart before the primary, or after it if a limit is lowered. If one limit is raised
 * and another lowered, they do both. The restart of several servers is an operation, whose jobs run
 * this code.
 */
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/engine.h"
#include "base/json.h"
#include "base/warning_code.h"
#include "cli/answer.h"
#include "cli/backup/backup.h"
#include "cli/control_client.h"
#include "cli/operation/operation.h"
#include "cli/options.h"
#include "cli/status_poll.h"
#include "cli/verbs.h"
#include "core/operation/operation.h"

#define CHECK_MS 10000U /* for the owners to check their settings */
#define COPY_MS 20000U  /* for replicas to copy the primary's configuration files */
#define TIMEOUT_S 120

struct restart {
    uint64_t until_ms, least_lag; /* of the current server */
    struct hf_error told;
    struct hf_options options;
    bool only_pending, aligns;
    json_t *group;      /* [{"name","primary","database"}] */
    json_t *servers;    /* the latest status */
    json_t *before;     /* the status before the first restart */
    const char *name;   /* of the server that is restarting */
    uint64_t asked_ms;  /* identifies the latest check of the settings */
    int64_t generation; /* of that server, before its restart */
};

static const json_t *member(const struct restart *restart, const json_t *servers, size_t k)
{
    return hf_status_server(servers, hf_json_text(json_array_get(restart->group, k), "name"));
}

static bool is_primary(const struct restart *restart, size_t k)
{
    return hf_json_bool(json_array_get(restart->group, k), "primary");
}

static bool is_online(const json_t *server)
{
    return hf_json_is(server, "phase", "online");
}

static bool is_pending(const json_t *server)
{
    return json_array_size(json_object_get(server, "pending_restart")) > 0;
}

static void keep_status(json_t **kept, const json_t *status)
{
    json_decref(*kept);
    *kept = json_incref((json_t *)status);
}

/* A result that changes now may still come from a check that began before the request. */
static bool is_fresh(const struct restart *restart, size_t k)
{
    const json_t *check = json_object_get(member(restart, restart->servers, k), "settings_check");
    const json_t *old = json_object_get(member(restart, restart->before, k), "settings_check");
    return !json_equal(check, old) && (!json_object_get(check, "asked_ms") ||
                                       hf_json_uint(check, "asked_ms") >= restart->asked_ms);
}

static int all_checked(void *user, const json_t *status, struct hf_error *progress)
{
    struct restart *restart = user;
    keep_status(&restart->servers, status);
    hf_error_set(progress, "checking the settings");
    for (size_t k = 0; k < json_array_size(restart->group); k++) {
        const json_t *now = member(restart, restart->servers, k);
        if (is_online(now) && hf_json_bool(json_array_get(restart->group, k), "database") &&
            !is_fresh(restart, k))
            return HF_NOT_YET;
    }
    return HF_EXIT_OK;
}

/* A server that does not answer can still be restarted. */
static int check_settings(struct restart *restart)
{
    uint64_t until_ms = hf_monotonic_ms() + CHECK_MS;
    json_t *reply = NULL;
    json_auto_t *status = NULL;
    struct hf_error now;
    int code = hf_answer_get(json_pack("{s:s}", "verb", "status"), &status);
    if (code == HF_EXIT_OK)
        code = hf_answer_get(json_pack("{s:s, s:s, s:b}", "verb", "restart", "instance",
                                       restart->options.arguments[0], "dry_run", true),
                             &reply);
    if (code != HF_EXIT_OK)
        return code;
    json_decref(restart->group);
    restart->group = json_incref(json_object_get(json_object_get(reply, "data"), "servers"));
    restart->asked_ms = hf_json_uint(json_object_get(reply, "data"), "asked_ms");
    json_decref(reply);
    keep_status(&restart->before, json_object_get(status, "data"));
    keep_status(&restart->servers, restart->before);
    code = hf_status_poll(all_checked, restart, until_ms, &now);
    return code == HF_EXIT_TIMED_OUT ? HF_EXIT_OK : code;
}

static const json_t *primary_of(const struct restart *restart)
{
    for (size_t k = 0; k < json_array_size(restart->group); k++) {
        if (is_primary(restart, k))
            return member(restart, restart->servers, k);
    }
    return NULL;
}

static bool overrides(const json_t *server, const char *setting)
{
    const json_t *names = json_object_get(json_object_get(server, "copy"), "own_settings");
    for (size_t n = 0; n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n));
        if (name && setting && hf_engine_same_setting(name, setting))
            return true;
    }
    return false;
}

static bool replicas_have_changes(const struct restart *restart)
{
    const json_t *names = json_object_get(primary_of(restart), "pending_restart");
    for (size_t k = 0; k < json_array_size(restart->group); k++) {
        const json_t *server = member(restart, restart->servers, k);
        for (size_t n = 0; is_online(server) && n < json_array_size(names); n++) {
            const char *name = json_string_value(json_array_get(names, n));
            if (!hf_json_contains(json_object_get(server, "pending_restart"), name) &&
                !overrides(server, name) && !overrides(primary_of(restart), name))
                return false;
        }
    }
    return true;
}

/* Returns the options of the operation: the order, and the set of the servers. A single server is
 * always included, so that the daemon can explain why it cannot restart. */
static uint32_t plan(const struct restart *restart)
{
    const json_t *primary = primary_of(restart);
    const json_t *check = json_object_get(primary, "settings_check");
    const json_t *health = json_object_get(primary, "health");
    /* Replicas can rejoin a full primary, and need a higher max_connections before it. */
    bool serves =
        hf_json_bool(health, "available") || hf_warning_is(health, HF_WARNING_CONNECTIONS_FULL);
    bool primary_first =
        hf_json_bool(check, "lowers") || (primary && (!is_online(primary) || !serves));
    uint32_t options = primary_first ? HF_WITH_REPLICAS_LAST : 0;
    if (!primary_first || (hf_json_bool(check, "raises") && hf_json_bool(check, "lowers")))
        options |= HF_WITH_REPLICAS_FIRST;
    for (size_t k = 0; k < json_array_size(restart->group); k++) {
        const json_t *server = member(restart, restart->servers, k);
        bool runs = is_online(server) ||
                    (hf_json_is(server, "phase", "failed") && hf_json_bool(server, "maintenance"));
        if ((runs || is_primary(restart, k) || json_array_size(restart->group) == 1) &&
            (!restart->only_pending || is_pending(server) ||
             (restart->aligns && restart->options.dry_run && !is_primary(restart, k))))
            options |= 1U << (HF_WITH_SERVERS_SHIFT + k);
    }
    return options;
}

enum turn { REPLICAS_FIRST, PRIMARY, REPLICAS_LAST, TURNS };

/* The names of the servers in the turns before `end`. */
static json_t *order_of(const struct restart *restart, uint32_t options, unsigned end)
{
    const bool taken[TURNS] = {options & HF_WITH_REPLICAS_FIRST, true,
                               options & HF_WITH_REPLICAS_LAST};
    json_t *names = json_array();
    for (unsigned turn = 0; turn < end; turn++)
        for (size_t k = 0; taken[turn] && k < json_array_size(restart->group); k++)
            if (is_primary(restart, k) == (turn == PRIMARY) &&
                options >> (HF_WITH_SERVERS_SHIFT + k) & 1)
                (void)json_array_append(names,
                                        json_object_get(json_array_get(restart->group, k), "name"));
    return names;
}

/* The owner's settings check shows that its report describes the new server. A delayed replica
 * reconnects only after its delay. */
static bool has_recovered(const struct restart *restart)
{
    int synchronized = 0;
    for (size_t k = 0; k < json_array_size(restart->group); k++) {
        const json_t *was = member(restart, restart->before, k);
        const json_t *now = member(restart, restart->servers, k);
        const json_t *was_copy = json_object_get(was, "copy");
        const json_t *copy = json_object_get(now, "copy");
        if ((is_online(was) && !is_online(now)) ||
            (hf_status_replicates(was) && !hf_status_replicates(now) &&
             !hf_json_int(copy, "delay_ms")) ||
            (json_is_object(json_object_get(was, "settings_check")) &&
             !json_is_object(json_object_get(now, "settings_check"))))
            return false;
        synchronized += hf_json_bool(copy, "safe") - hf_json_bool(was_copy, "safe");
    }
    return synchronized >= 0 || json_array_size(restart->group) == 1;
}

static void extend_wait(struct restart *restart)
{
    restart->until_ms = hf_monotonic_ms() + (uint64_t)restart->options.timeout_s * 1000;
}

static void note_progress(struct restart *restart, const json_t *server)
{
    const char *text = hf_json_text(server, "condition");
    if (hf_status_advances(server, &restart->least_lag))
        extend_wait(restart);
    if (hf_operation_is_job() && strcmp(text, restart->told.text) != 0)
        hf_operation_say(json_pack("{s:s}", "progress", text));
    hf_error_set(&restart->told, "%s", text);
}

static int check_restarted(void *user, const json_t *status, struct hf_error *progress)
{
    struct restart *restart = user;
    const json_t *now = hf_status_server(status, restart->name);
    keep_status(&restart->servers, status);
    hf_error_set(progress, "waiting for %s",
                 is_online(now) ? "the servers to report" : restart->name);
    note_progress(restart, now);
    if (hf_json_is(now, "phase", "unknown"))
        return HF_NOT_YET;
    if (hf_json_int(now, "generation") != restart->generation ||
        !(is_online(now) || hf_json_is(now, "phase", "recovering")))
        return HF_EXIT_REFUSED;
    return is_online(now) && has_recovered(restart) ? HF_EXIT_OK : HF_NOT_YET;
}

static bool show_preparation(void *user, const json_t *line)
{
    const struct restart *restart = user;
    const char *text = hf_json_text(line, "text");
    if (!hf_json_is(line, "event", "progress") || !text[0])
        return true;
    if (hf_operation_is_job())
        hf_operation_say(json_pack("{s:s}", "progress", text));
    else if (!restart->options.json)
        (void)printf("  %s\n", text);
    (void)fflush(stdout);
    return true;
}

/* The daemon of an earlier release rejects `follow`. */
static bool drop_follow(json_t *request, json_t **reply)
{
    if (!hf_json_is(json_object_get(*reply, "error"), "code", "bad-request") ||
        json_object_del(request, "follow") != 0)
        return false;
    json_decref(*reply);
    *reply = NULL;
    return true;
}

/* The answer comes after a checkpoint, which the daemon ends if it makes no progress. */
static int request_restart(struct restart *restart)
{
    json_auto_t *reply = NULL;
    json_auto_t *request = json_pack("{s:s, s:s, s:b, s:b, s:b}", "verb", "restart", "instance",
                                     restart->name, "force", restart->options.force, "anyway",
                                     restart->options.anyway, "follow", true);
    struct hf_error error = {0};
    unsigned tries = 0;
    int r = 0;
    do
        r = hf_control_stream(request, -1, show_preparation, restart, &reply, &error);
    while (r == 0 && (hf_answer_again(&reply, &tries) || drop_follow(request, &reply)));
    if (r != 0)
        return hf_answer_failed(r, &error);
    return hf_json_bool(reply, "ok") ? HF_EXIT_OK : hf_answer_refused(reply);
}

static int restart_one(struct restart *restart, const char *name)
{
    struct hf_error now;
    restart->name = name;
    restart->generation = hf_json_int(hf_status_server(restart->servers, name), "generation");
    int code = request_restart(restart);
    if (code != HF_EXIT_OK)
        return code;
    extend_wait(restart);
    do
        code = hf_status_poll(check_restarted, restart, restart->until_ms, &now);
    while (code == HF_EXIT_TIMED_OUT && hf_left_ms(restart->until_ms));
    if (code == HF_EXIT_OK)
        return code;
    (void)fprintf(stderr,
                  "holdfast: the restart of %s %s; no further server was restarted.\n  For "
                  "details, run: holdfast why %s\n",
                  name, code == HF_EXIT_REFUSED ? "failed" : "has not finished", name);
    return code;
}

static void say(const struct restart *restart, json_t *text)
{
    if (hf_operation_is_job())
        hf_operation_say(json_pack("{s:O}", "text", text));
    else if (!restart->options.json)
        (void)puts(json_string_value(text));
    (void)fflush(stdout);
    json_decref(text);
}

/* Continues from a first check of the settings. */
static int await_changes(struct restart *restart)
{
    uint64_t until_ms = hf_monotonic_ms() + COPY_MS;
    int code = HF_EXIT_OK;
    while (code == HF_EXIT_OK && !replicas_have_changes(restart) && hf_monotonic_ms() < until_ms)
        code = check_settings(restart);
    if (code == HF_EXIT_OK && !replicas_have_changes(restart))
        say(restart,
            json_string(
                "note: a replica does not list the primary's changed settings. Unless it has "
                "already been restarted, check its configuration."));
    return code;
}

static int restart_turns(struct restart *restart, uint32_t options, unsigned first, unsigned end)
{
    json_auto_t *before = order_of(restart, options, first);
    json_auto_t *names = order_of(restart, options, end);
    json_auto_t *all = order_of(restart, options, TURNS);
    bool dry_run = restart->options.dry_run;
    int code = HF_EXIT_OK;
    for (size_t k = json_array_size(before); code == HF_EXIT_OK && k < json_array_size(names);
         k++) {
        const char *name = json_string_value(json_array_get(names, k));
        const json_t *refusal = json_object_get(hf_json_named(restart->group, name), "refusal");
        if (dry_run && refusal && !restart->options.force)
            return hf_answer_refused(refusal);
        say(restart, json_sprintf("%s %s (%zu of %zu)", dry_run ? "would restart" : "restarting",
                                  name, k + 1, json_array_size(all)));
        code = dry_run ? HF_EXIT_OK : restart_one(restart, name);
    }
    return code;
}

static void release(struct restart *restart)
{
    json_decref(restart->group);
    json_decref(restart->servers);
    json_decref(restart->before);
}

int hf_restart_job(const json_t *order, json_t *output)
{
    const json_t *request = json_object_get(order, "request");
    int timeout_s = (int)hf_json_int(request, "timeout_s");
    struct restart restart = {.only_pending = hf_json_bool(request, "pending"),
                              .options = {.force = hf_json_bool(request, "force"),
                                          .anyway = hf_json_bool(request, "anyway"),
                                          .timeout_s = timeout_s ? timeout_s : TIMEOUT_S,
                                          .arguments = {hf_json_text(order, "instance")}}};
    uint32_t options = (uint32_t)hf_json_int(order, "options");
    unsigned turn = hf_json_is(order, "job", "restart-primary")    ? PRIMARY
                    : hf_json_is(order, "job", "restart-replicas") ? REPLICAS_FIRST
                                                                   : REPLICAS_LAST;
    int code = check_settings(&restart);
    if (code == HF_EXIT_OK && !hf_json_is(order, "job", "plan")) {
        code = restart_turns(&restart, options, turn, turn + 1);
    } else if (code == HF_EXIT_OK && (code = await_changes(&restart)) == HF_EXIT_OK) {
        options = plan(&restart);
        (void)json_object_update_new(output,
                                     json_pack("{s:I, s:o}", "options", (json_int_t)options,
                                               "order", order_of(&restart, options, TURNS)));
    }
    release(&restart);
    return code;
}

static int run_in_cluster(struct restart *restart, json_t **ret_order)
{
    const struct hf_options *options = &restart->options;
    struct hf_following following = {.verb = "restart", .quiet = options->json, .plain = true};
    int code =
        hf_operation_repeats(&following, "restart", options->arguments[0], false)
            ? HF_EXIT_OK
            : hf_operation_start(&following,
                                 json_pack("{s:s, s:s, s:b, s:b, s:b, s:i}", "kind", "restart",
                                           "instance", options->arguments[0], "pending",
                                           restart->only_pending, "force", options->force, "anyway",
                                           options->anyway, "timeout_s", options->timeout_s));
    if (code == HF_EXIT_OK)
        code = hf_operation_follow(&following);
    json_t *order = json_object_get(
        json_object_get(json_object_get(following.operation, "outputs"), ""), "order");
    *ret_order = order ? json_incref(order) : order_of(restart, plan(restart), TURNS);
    json_decref(following.operation);
    return code;
}

static int align_one(const struct restart *restart, struct hf_backup_cluster *cluster,
                     const json_t *server)
{
    const char *name = hf_json_text(server, "name");
    json_auto_t *nodes = json_pack("[s]", hf_json_text(server, "owner"));
    json_auto_t *request = json_pack("{s:b}", "force", restart->options.force);
    json_auto_t *output = json_object();
    const struct hf_backup_step step = {
        .word = "align", .instance = name, .member = name, .nodes = nodes, .request = request};
    if (!is_online(server)) {
        (void)fprintf(stderr, "warning: %s is not running; align it when it is back\n", name);
        return HF_EXIT_OK;
    }
    say(restart, json_sprintf("%s the primary's configuration to %s",
                              restart->options.dry_run ? "would copy" : "copying", name));
    int code = restart->options.dry_run ? HF_EXIT_OK : hf_backup_run(cluster, &step, output);
    if (code == HF_EXIT_OK && hf_json_text(output, "note")[0])
        (void)fprintf(stderr, "warning: %s: %s\n", name, hf_json_text(output, "note"));
    return code;
}

/* The first check has made the primary publish its options. The second finds the aligned replicas
 * in need of a restart. */
static int align(struct restart *restart)
{
    struct hf_backup_cluster HF_BACKUP_CLEANUP cluster = {.verb = "restart",
                                                          .options = &restart->options};
    int code = hf_backup_open(&cluster);
    for (size_t k = 0; code == HF_EXIT_OK && k < json_array_size(restart->group); k++) {
        if (!is_primary(restart, k))
            code = align_one(restart, &cluster, member(restart, restart->servers, k));
    }
    return code == HF_EXIT_OK ? check_settings(restart) : code;
}

/* The cluster completes the restart of a single server without the CLI. */
static int run(struct restart *restart)
{
    const struct hf_options *options = &restart->options;
    json_auto_t *names = NULL;
    int code = check_settings(restart);
    if (code == HF_EXIT_OK && restart->aligns)
        code = align(restart);
    bool needed = !restart->only_pending || plan(restart) >> HF_WITH_SERVERS_SHIFT;
    bool here = options->dry_run || !needed || json_array_size(restart->group) < 2;
    if (code == HF_EXIT_OK && !here)
        code = run_in_cluster(restart, &names);
    if (code == HF_OPERATIONS_UNSUPPORTED || (code == HF_EXIT_OK && here)) {
        code = await_changes(restart);
        uint32_t planned = plan(restart);
        json_decref(names);
        names = order_of(restart, planned, TURNS);
        code = code == HF_EXIT_OK ? restart_turns(restart, planned, 0, TURNS) : code;
    }
    size_t count = json_array_size(names);
    if (code != HF_EXIT_OK)
        return code;
    json_auto_t *reply =
        json_pack("{s:{s:b, s:b, s:O}}", "data", "changed", count && !options->dry_run,
                  "would_change", count > 0, "order", names);
    if (options->json)
        return hf_answer_print_json(reply);
    if (!count || !options->dry_run)
        (void)printf("%s %s\n", options->arguments[0],
                     count ? "was restarted" : "has no server that needs a restart");
    return HF_EXIT_OK;
}

int verb_restart(int argc, char **argv)
{
    struct restart restart = {0};
    const struct hf_own_option own[] = {
        {"pending", &restart.only_pending, NULL}, {"align", &restart.aligns, NULL}, {0}};
    int code = hf_options_parse_own(argc, argv,
                                    HF_OPTION_DRY_RUN | HF_OPTION_JSON | HF_OPTION_FORCE |
                                        HF_OPTION_TIMEOUT | HF_OPTION_ANYWAY,
                                    own, 1, 1, "an instance name", &restart.options);
    restart.only_pending |= restart.aligns;
    if (code == HF_EXIT_OK)
        code = run(&restart);
    release(&restart);
    return code;
}
