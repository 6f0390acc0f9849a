/* apply_members.c - polls status while a database is adopted and its replicas are built. */
#include "cli/verbs/apply_members.h"

#include <poll.h>
#include <stdio.h>

#include "base/clock.h"
#include "base/json.h"
#include "base/members_json.h"
#include "base/warning_code.h"
#include "cli/control_client.h"
#include "cli/exits.h"

#define POLL_MS 250
#define PROGRESS_MS 2000U /* between two lines about the same step */
#define BLOCKED_MS 5000U  /* a shorter obstacle is part of a normal start */

enum setup { READY, BLOCKED, WORKING };

struct follower {
    const json_t *before;
    bool quiet;
    json_t *shown; /* by member: the last printed entry, with "at_ms" */
    json_t *obstacles;
};

json_t *hf_apply_status(void)
{
    json_auto_t *request = json_pack("{s:s}", "verb", "status");
    json_auto_t *reply = NULL;
    struct hf_error error;
    if (hf_control_call(request, &reply, &error) != 0)
        return NULL;
    return json_incref(json_object_get(reply, "data"));
}

static bool has_new_member(const json_t *before, const json_t *instance)
{
    const json_t *old =
        hf_json_named(json_object_get(before, "instances"), hf_json_text(instance, "name"));
    const json_t *members = json_object_get(instance, "members");
    for (size_t k = 0; k < json_array_size(members); k++) {
        if (!hf_json_named(json_object_get(old, "members"),
                           hf_json_text(json_array_get(members, k), "name")))
            return true;
    }
    return false;
}

static const char *step_of(const json_t *member)
{
    if (hf_json_is(member, "state", "surveying"))
        return "inspecting the data directory";
    if (hf_json_is(member, "state", "running"))
        return "running as the primary";
    if (hf_json_is(member, "state", "starting") && hf_json_is(member, "role", "primary"))
        return "starting as the primary";
    if (hf_json_is(member, "state", "stopping") || hf_json_is(member, "state", "waiting"))
        return "waiting";
    if (hf_json_is(member, "state", "disconnected"))
        return hf_json_bool(member, "standby_leader") ? "connecting to the other site"
                                                      : "connecting to the primary";
    return hf_json_bool(member, "synchronized") ? "synchronized" : hf_json_text(member, "state");
}

static void print_progress(struct follower *follower, const json_t *member)
{
    const char *name = hf_json_text(member, "name"), *step = step_of(member);
    const char *progress = hf_json_text(member, "progress");
    const json_t *last = json_object_get(follower->shown, name);
    uint64_t now_ms = hf_monotonic_ms();
    bool advanced = progress[0] && !hf_json_is(last, "progress", progress) &&
                    now_ms >= hf_json_uint(last, "at_ms") + PROGRESS_MS;
    if (follower->quiet || (hf_json_is(last, "step", step) && !advanced))
        return;
    (void)printf("  %s: %s\n", name, progress[0] ? progress : step);
    (void)fflush(stdout);
    (void)json_object_set_new(follower->shown, name,
                              json_pack("{s:s, s:s, s:I}", "step", step, "progress", progress,
                                        "at_ms", (json_int_t)now_ms));
}

static enum setup setup_of(const json_t *instance, const json_t *member)
{
    const json_t *copy = json_object_get(member, "copy");
    if (hf_json_is(member, "state", "running"))
        return READY;
    if (hf_json_is(member, "state", "disconnected") && hf_json_int(member, "delay_ms"))
        return READY; /* it connects when it has applied the WAL of its initial copy */
    if (hf_json_is(member, "state", "streaming"))
        return hf_json_bool(member, "synchronized") || !hf_json_is_candidate(member) ||
                       hf_json_int(copy, "safe_copies") >= hf_json_int(copy, "wanted")
                   ? READY
                   : WORKING;
    if (hf_json_is(member, "role", "replica") && !hf_json_is(instance, "phase", "online") &&
        !hf_json_bool(member, "standby_leader"))
        return BLOCKED;
    return !hf_json_bool(member, "wanted") || hf_json_is(member, "state", "down") ||
                   hf_json_is(member, "state", "drained") ||
                   hf_json_is(member, "state", "failed") || hf_json_is(copy, "start", "blocked")
               ? BLOCKED
               : WORKING;
}

static enum setup follow_instance(struct follower *follower, const json_t *status,
                                  const json_t *instance)
{
    const json_t *members = json_object_get(instance, "members");
    const json_t *warnings = json_object_get(status, "warnings");
    enum setup setup = READY;
    bool choosing = !hf_json_text(instance, "primary")[0] && !hf_json_text(instance, "leader")[0];
    for (size_t k = 0; k < json_array_size(members); k++) {
        enum setup own = setup_of(instance, json_array_get(members, k));
        print_progress(follower, json_array_get(members, k));
        setup = own > setup ? own : setup;
    }
    for (size_t w = 0; setup != READY && w < json_array_size(warnings); w++) {
        json_t *warning = json_array_get(warnings, w);
        if (!hf_json_is(warning, "instance", hf_json_text(instance, "name")))
            continue;
        (void)json_array_append(follower->obstacles, warning);
        choosing &= !hf_warning_is(warning, HF_WARNING_NO_PRIMARY) &&
                    !hf_json_bool(json_object_get(instance, "copy"), "standby");
    }
    return choosing ? WORKING : setup;
}

static enum setup poll_status(struct follower *follower)
{
    json_auto_t *status = hf_apply_status();
    const json_t *instances = json_object_get(status, "instances");
    enum setup setup = status ? READY : WORKING;
    (void)json_array_clear(follower->obstacles);
    for (size_t i = 0; i < json_array_size(instances); i++) {
        const json_t *instance = json_array_get(instances, i);
        if (!hf_json_bool(instance, "wanted") || !has_new_member(follower->before, instance))
            continue;
        enum setup own = follow_instance(follower, status, instance);
        setup = own > setup ? own : setup;
    }
    return setup;
}

int hf_apply_follow_members(const json_t *before, const struct hf_options *options,
                            json_t *warnings)
{
    json_auto_t *shown = json_object();
    json_auto_t *obstacles = json_array();
    struct follower follower = {
        .before = before, .quiet = options->json, .shown = shown, .obstacles = obstacles};
    uint64_t worked_ms = hf_monotonic_ms();
    uint64_t until_ms = worked_ms + (uint64_t)options->timeout_s * 1000;
    enum setup setup = poll_status(&follower);
    for (; setup != READY && hf_left_ms(until_ms); setup = poll_status(&follower)) {
        if (setup == WORKING)
            worked_ms = hf_monotonic_ms();
        else if (!hf_left_ms(worked_ms + BLOCKED_MS))
            break;
        (void)poll(NULL, 0, POLL_MS);
    }
    if (setup != WORKING) {
        (void)json_array_extend(warnings, obstacles);
        return HF_EXIT_OK;
    }
    (void)fprintf(
        stderr,
        "holdfast: the configuration was applied, but the new members were not ready within %d s.\n"
        "  The setup continues. To follow it: holdfast status --watch\n",
        options->timeout_s);
    return HF_EXIT_TIMED_OUT;
}
