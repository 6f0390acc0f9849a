/*
 * restart.c - `holdfast restart INSTANCE` restarts the servers of a replication group in turn.
 *
 * A replica needs at least the primary's value of limits such as max_connections. Replicas
 * therefore restart before the primary, or after it if a limit is lowered. If one limit is raised
 * and another lowered, they do both. The cluster completes each single restart even if this command
 * is interrupted.
 */
#include <stdio.h>

#include "base/clock.h"
#include "base/json.h"
#include "cli/answer.h"
#include "cli/options.h"
#include "cli/progress.h"
#include "cli/verbs.h"
#include "cli/verbs/status_poll.h"

#define CHECK_MS 10000U /* for the owners to check their settings */
#define COPY_MS 20000U  /* for replicas to copy the primary's configuration files */

struct restart {
    struct hf_options options;
    bool only_pending;
    json_t *group;   /* [{"name","primary","database"}] */
    json_t *servers; /* the latest status */
    json_t *before;  /* the status before the first restart */
    struct hf_progress progress;
};

static const json_t *member(const struct restart *restart, const json_t *servers, size_t k)
{
    return json_object_get(servers, hf_json_text(json_array_get(restart->group, k), "name"));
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

static bool all_checked(const struct restart *restart)
{
    for (size_t k = 0; k < json_array_size(restart->group); k++) {
        const json_t *now = member(restart, restart->servers, k);
        if (is_online(now) && hf_json_bool(json_array_get(restart->group, k), "database") &&
            json_equal(json_object_get(now, "settings_check"),
                       json_object_get(member(restart, restart->before, k), "settings_check")))
            return false;
    }
    return true;
}

/* A server that does not answer can still be restarted. */
static int check_settings(struct restart *restart)
{
    uint64_t until_ms = hf_monotonic_ms() + CHECK_MS;
    json_t *reply = NULL;
    int code = hf_status_servers(&restart->before);
    if (code == HF_EXIT_OK)
        code = hf_answer_get(json_pack("{s:s, s:s, s:b}", "verb", "restart", "instance",
                                       restart->options.arguments[0], "dry_run", true),
                             &reply);
    if (code != HF_EXIT_OK)
        return code;
    json_decref(restart->group);
    restart->group = json_incref(json_object_get(json_object_get(reply, "data"), "servers"));
    json_decref(reply);
    code = hf_status_servers(&restart->servers);
    while (code == HF_EXIT_OK && !all_checked(restart)) {
        hf_progress_say(&restart->progress, "checking the settings");
        code = hf_status_poll(&restart->servers, until_ms);
    }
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

static bool replicas_have_changes(const struct restart *restart)
{
    const json_t *names = json_object_get(primary_of(restart), "pending_restart");
    for (size_t k = 0; k < json_array_size(restart->group); k++) {
        const json_t *server = member(restart, restart->servers, k);
        for (size_t n = 0; is_online(server) && n < json_array_size(names); n++) {
            if (!hf_json_contains(json_object_get(server, "pending_restart"),
                                  json_string_value(json_array_get(names, n))))
                return false;
        }
    }
    return true;
}

/* A single server is always included, so that the daemon can explain why it cannot restart. */
static void add_steps(const struct restart *restart, bool primary, json_t *steps)
{
    for (size_t k = 0; k < json_array_size(restart->group); k++) {
        const json_t *server = member(restart, restart->servers, k);
        bool runs = is_online(server) ||
                    (hf_json_is(server, "phase", "failed") && hf_json_bool(server, "maintenance"));
        if (is_primary(restart, k) == primary &&
            (runs || primary || json_array_size(restart->group) == 1) &&
            (!restart->only_pending || is_pending(server)))
            (void)json_array_append(steps, json_object_get(server, "name"));
    }
}

static json_t *plan(const struct restart *restart)
{
    const json_t *primary = primary_of(restart);
    const json_t *check = json_object_get(primary, "settings_check");
    bool primary_first =
        hf_json_bool(check, "lowers") ||
        (primary &&
         (!is_online(primary) || !hf_json_bool(json_object_get(primary, "health"), "available")));
    json_t *steps = json_array();
    if (!primary_first || (hf_json_bool(check, "raises") && hf_json_bool(check, "lowers")))
        add_steps(restart, false, steps);
    add_steps(restart, true, steps);
    if (primary_first)
        add_steps(restart, false, steps);
    return steps;
}

/* The owner's settings check shows that its report describes the new server. */
static bool has_recovered(const struct restart *restart)
{
    int synchronized = 0;
    for (size_t k = 0; k < json_array_size(restart->group); k++) {
        const json_t *was = member(restart, restart->before, k);
        const json_t *now = member(restart, restart->servers, k);
        const json_t *was_copy = json_object_get(was, "copy");
        const json_t *copy = json_object_get(now, "copy");
        if ((is_online(was) && !is_online(now)) ||
            (hf_json_bool(was_copy, "streams") && !hf_json_bool(copy, "streams")) ||
            (json_is_object(json_object_get(was, "settings_check")) &&
             !json_is_object(json_object_get(now, "settings_check"))))
            return false;
        synchronized += hf_json_bool(copy, "safe") - hf_json_bool(was_copy, "safe");
    }
    return synchronized >= 0 || json_array_size(restart->group) == 1;
}

static int restart_one(struct restart *restart, const char *name)
{
    uint64_t until_ms = hf_monotonic_ms() + (uint64_t)restart->options.timeout_s * 1000;
    int64_t generation = hf_json_int(json_object_get(restart->servers, name), "generation");
    json_t *reply = NULL;
    int code = hf_answer_get(json_pack("{s:s, s:s, s:b}", "verb", "restart", "instance", name,
                                       "force", restart->options.force),
                             &reply);
    if (code != HF_EXIT_OK)
        return code;
    json_decref(reply);
    while (code == HF_EXIT_OK) {
        code = hf_status_poll(&restart->servers, until_ms);
        const json_t *now = json_object_get(restart->servers, name);
        if (hf_json_int(now, "generation") != generation ||
            !(is_online(now) || hf_json_is(now, "phase", "recovering") ||
              hf_json_is(now, "phase", "unknown")))
            code = HF_EXIT_REFUSED;
        else if (code == HF_EXIT_OK && is_online(now) && has_recovered(restart))
            return HF_EXIT_OK;
    }
    (void)fprintf(stderr,
                  "holdfast: the restart of %s %s; no further server was restarted.\n  For "
                  "details, run: holdfast why %s\n",
                  name, code == HF_EXIT_REFUSED ? "failed" : "has not finished", name);
    return code;
}

static int run(struct restart *restart)
{
    const struct hf_options *options = &restart->options;
    uint64_t until_ms = hf_monotonic_ms() + COPY_MS;
    int code = check_settings(restart);
    while (code == HF_EXIT_OK && !replicas_have_changes(restart) && hf_monotonic_ms() < until_ms)
        code = check_settings(restart);
    hf_progress_end(&restart->progress);
    if (code == HF_EXIT_OK && !replicas_have_changes(restart) && !options->json)
        (void)puts("note: a replica does not list the primary's changed settings. Unless it has "
                   "already been restarted, check its configuration.");
    json_auto_t *steps = plan(restart);
    size_t count = json_array_size(steps);
    for (size_t k = 0; code == HF_EXIT_OK && k < count; k++) {
        const char *name = json_string_value(json_array_get(steps, k));
        if (!options->json)
            (void)printf("%s %s (%zu of %zu)\n", options->dry_run ? "would restart" : "restarting",
                         name, k + 1, count);
        (void)fflush(stdout);
        code = options->dry_run ? HF_EXIT_OK : restart_one(restart, name);
    }
    if (code != HF_EXIT_OK)
        return code;
    json_auto_t *reply =
        json_pack("{s:{s:b, s:b, s:O}}", "data", "changed", count && !options->dry_run,
                  "would_change", count > 0, "order", steps);
    if (options->json)
        return hf_answer_print_json(reply);
    if (!count || !options->dry_run)
        (void)printf("%s %s\n", options->arguments[0],
                     count ? "was restarted" : "has no server that needs a restart");
    return HF_EXIT_OK;
}

int verb_restart(int argc, char **argv)
{
    struct restart restart = {.progress = hf_progress_begin()};
    const struct hf_own_option own[] = {{"pending", &restart.only_pending, NULL}, {0}};
    int code = hf_options_parse_own(
        argc, argv, HF_OPTION_DRY_RUN | HF_OPTION_JSON | HF_OPTION_FORCE | HF_OPTION_TIMEOUT, own,
        1, 1, "an instance name", &restart.options);
    if (code == HF_EXIT_OK)
        code = run(&restart);
    json_decref(restart.group);
    json_decref(restart.servers);
    json_decref(restart.before);
    return code;
}
