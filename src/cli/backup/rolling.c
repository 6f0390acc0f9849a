/*
 * rolling.c - the checks and the jobs of a rolling upgrade (core/operation/rolling.h).
 *
 * Once the configuration names the new server, every start of a member upgrades it. The jobs
 * restart the replicas in turn, and then request a switchover, which restarts the former primary.
 * Each action follows from the status and from the versions of the running servers, so a job can be
 * repeated on any node and continues after a failover.
 *
 * While the primary has the old version, every action waits until all members are healthy. If a
 * failover has promoted an upgraded member, the other replicas are restarted without that wait,
 * because replication to an older version can fail.
 */
#include <stdio.h>

#include "base/clock.h"
#include "base/cut.h"
#include "cli/backup/backup.h"
#include "cli/control_client.h"
#include "cli/operation/operation.h"
#include "cli/status_poll.h"

#define WAIT_MS 600000U   /* for a member that is not starting; long enough for a reboot */
#define REFUSED_MS 30000U /* for which a refused restart or switchover is requested again */

static const json_t *members_of(const struct hf_backup_cluster *cluster, const char *name)
{
    return json_object_get(hf_backup_status(cluster, name), "members");
}

static const char *name_of(const json_t *member)
{
    return hf_json_text(member, "name");
}

static bool is_online(const json_t *member)
{
    return hf_json_is(member, "phase", "online");
}

/* A delayed replica reconnects only after its delay. */
static bool takes_part(const json_t *member)
{
    const json_t *copy = json_object_get(member, "copy");
    return is_online(member) && (hf_json_is(copy, "role", "primary") ||
                                 hf_status_replicates(member) || hf_json_int(copy, "delay_ms"));
}

/* The settings check shows that the owner's report describes the current server. */
static bool is_healthy(const json_t *member)
{
    return takes_part(member) && json_is_object(json_object_get(member, "settings_check"));
}

static int count_synchronized(const json_t *members)
{
    int count = 0;
    for (size_t k = 0; k < json_array_size(members); k++) {
        const json_t *copy = json_object_get(json_array_get(members, k), "copy");
        count += hf_json_bool(copy, "safe") && !hf_json_is(copy, "role", "primary");
    }
    return count;
}

/* Runs ship/series.h on the member's node. Without a request, a failure is not reported. */
static int ask_member(struct hf_backup_cluster *cluster, const char *name, const json_t *member,
                      json_t *request, json_t *ret)
{
    json_auto_t *nodes = json_pack("[s]", hf_json_text(member, "owner"));
    json_auto_t *asked = request ? json_incref(request) : json_object();
    const struct hf_backup_step step = {"series", name, name_of(member), nodes, asked, !request};
    return hf_backup_run(cluster, &step, ret);
}

/* ---- Checks ---- */

static const json_t *first_absent(const json_t *members)
{
    for (size_t k = 0; k < json_array_size(members); k++) {
        if (!takes_part(json_array_get(members, k)))
            return json_array_get(members, k);
    }
    return NULL;
}

struct health {
    struct hf_backup_cluster *cluster;
    const char *name;
};

/* Waits only for a member that is online, because it may be reconnecting. */
static int check_reconnected(void *user, const json_t *status, struct hf_error *progress)
{
    const struct health *health = user;
    (void)progress;
    json_decref(health->cluster->status);
    health->cluster->status = json_incref((json_t *)status);
    return is_online(first_absent(members_of(health->cluster, health->name))) ? HF_NOT_YET
                                                                              : HF_EXIT_OK;
}

/* Replaces the cluster's status with a current one. */
static int check_health(struct hf_backup_cluster *cluster, const char *name)
{
    struct health health = {cluster, name};
    struct hf_error unused;
    int code =
        hf_status_poll(check_reconnected, &health, hf_monotonic_ms() + HF_RECONNECT_MS, &unused);
    if (code != HF_EXIT_OK && code != HF_EXIT_TIMED_OUT)
        return code;
    const json_t *member = first_absent(members_of(cluster, name));
    if (!member)
        return HF_EXIT_OK;
    return hf_backup_fail(
        cluster->verb, "all members must be healthy, but %s is not %s; see `holdfast why %s`",
        name_of(member), is_online(member) ? "replicating" : "online", name_of(member));
}

int hf_rolling_check(struct hf_backup_cluster *cluster, json_t *plan)
{
    const char *name = hf_json_text(plan, "name");
    json_t *request = json_object_get(plan, "request");
    const char *series = hf_json_text(request, "series");
    json_t *outdated = json_array();
    (void)json_object_update_new(plan,
                                 json_pack("{s:b, s:o}", "checked", true, "outdated", outdated));
    int code = check_health(cluster, name);
    const json_t *members = members_of(cluster, name);
    for (size_t k = 0; code == HF_EXIT_OK && k < json_array_size(members); k++) {
        const json_t *member = json_array_get(members, k);
        json_auto_t *output = json_object();
        code = ask_member(cluster, name, member, request, output);
        if (!hf_json_is(output, "running", series))
            hf_ship_add(outdated, "%s", name_of(member));
    }
    if (code != HF_EXIT_OK)
        return code;
    if (!json_array_size(outdated))
        (void)json_object_update_new(plan,
                                     json_pack("{s:b, s:o}", "current", true, "summary",
                                               json_sprintf("already at version %s", series)));
    if (hf_json_contains(outdated, hf_json_text(plan, "primary")) && !count_synchronized(members))
        return hf_backup_fail(cluster->verb,
                              "%s has no synchronized replica for the switchover; see `holdfast "
                              "why %s`",
                              name, name);
    (void)json_object_set_new(request, "synchronized", json_integer(count_synchronized(members)));
    return HF_EXIT_OK;
}

void hf_rolling_show(const json_t *plan, struct hf_strbuf *out)
{
    const json_t *outdated = json_object_get(plan, "outdated");
    const char *primary = hf_json_text(plan, "primary");
    for (size_t n = 0; n < json_array_size(outdated); n++) {
        const char *member = json_string_value(json_array_get(outdated, n));
        if (strcmp(member, primary) != 0)
            hf_strbuf_addf(out, "  restart %s with the new version\n", member);
    }
    if (hf_json_contains(outdated, primary))
        hf_strbuf_addf(out, "  switch over, and restart %s with the new version\n", primary);
    hf_strbuf_add(out, "  only a restore from a backup can undo this\n");
}

/* ---- Jobs ---- */

struct rolling {
    struct hf_backup_cluster cluster;
    const json_t *order, *request;
    const char *name;
    json_t *upgraded;              /* the members that were seen with the new version */
    json_t *stopped;               /* the members that this job has restarted */
    char old_primary[HF_NAME_MAX]; /* was seen with the old version, and has run since */
    uint64_t until_ms, refused_ms, least_lag;
    struct hf_error told;
};

enum version { UNKNOWN, OLD, NEW };

static enum version version_of(struct rolling *rolling, const json_t *member)
{
    json_auto_t *output = json_object();
    if (hf_json_contains(rolling->upgraded, name_of(member)))
        return NEW;
    if (!is_online(member) ||
        ask_member(&rolling->cluster, rolling->name, member, NULL, output) != HF_EXIT_OK)
        return UNKNOWN;
    if (!hf_json_is(output, "running", hf_json_text(rolling->request, "series")))
        return OLD;
    hf_ship_add(rolling->upgraded, "%s", name_of(member));
    return NEW;
}

static int stop(const struct rolling *rolling, const char *member, const char *problem)
{
    (void)fprintf(stderr,
                  "holdfast upgrade: the upgrade of %s has stopped, because %s %s. Any member that "
                  "starts now gets the new version.\n  For details, run: holdfast why %s\n  When "
                  "all members are healthy, repeat the command.\n",
                  rolling->name, member, problem, member);
    return HF_EXIT_REFUSED;
}

static int wait_for(struct rolling *rolling, const json_t *member, const char *problem)
{
    const json_t *copy = json_object_get(member, "copy");
    const char *name = member ? name_of(member) : rolling->name;
    const char *detail = hf_json_text(copy, "text");
    struct hf_error now;
    if (hf_status_advances(member, &rolling->least_lag))
        rolling->until_ms = hf_monotonic_ms() + WAIT_MS;
    if (hf_json_is(member, "phase", "failed"))
        return stop(rolling, name, "has failed");
    if (!hf_left_ms(rolling->until_ms))
        return stop(rolling, name, problem);
    hf_error_set(&now, "waiting for %s%s%s", name, detail[0] ? ": " : "", detail);
    if (strcmp(now.text, rolling->told.text) != 0)
        hf_operation_say(json_pack("{s:o}", "progress", hf_ship_string(now.text)));
    rolling->told = now;
    return HF_NOT_YET;
}

/* Requests the restart of a replica, or a switchover from the primary. A failover can be the cause
 * of a refusal, so the next attempt starts from a new status. */
static int restart(struct rolling *rolling, const json_t *member, bool leads)
{
    json_auto_t *reply = NULL;
    json_auto_t *request =
        leads ? json_pack("{s:s, s:s, s:b}", "verb", "move", "instance", rolling->name, "follow", 1)
              : json_pack("{s:s, s:s}", "verb", "restart", "instance", name_of(member));
    struct hf_error error = {0};
    if (hf_json_contains(rolling->stopped, name_of(member)))
        return stop(rolling, name_of(member), "has restarted with the old version");
    if (!rolling->refused_ms)
        hf_operation_say(
            json_pack("{s:o}", "text",
                      json_sprintf("  %s %s", leads ? "switching over from" : "restarting",
                                   name_of(member))));
    int r = hf_control_stream(request, -1, NULL, NULL, &reply, &error);
    if (r != 0)
        return hf_answer_failed(r, &error);
    rolling->until_ms = hf_monotonic_ms() + WAIT_MS;
    rolling->old_primary[0] = '\0';
    if (hf_json_bool(reply, "ok")) {
        hf_ship_add(rolling->stopped, "%s", name_of(member));
        rolling->refused_ms = 0;
    } else if (!rolling->refused_ms) {
        rolling->refused_ms = hf_monotonic_ms();
    } else if (hf_monotonic_ms() > rolling->refused_ms + REFUSED_MS) {
        (void)hf_answer_refused(reply);
        return stop(rolling, name_of(member), leads ? "cannot switch over" : "cannot restart");
    }
    return HF_NOT_YET;
}

/* The first replica that runs, and is not known to have the new version. */
static const json_t *next_replica(struct rolling *rolling, const json_t *primary, enum version *ret)
{
    const json_t *members = members_of(&rolling->cluster, rolling->name);
    for (size_t k = 0; k < json_array_size(members); k++) {
        const json_t *member = json_array_get(members, k);
        if (member != primary && is_online(member) && (*ret = version_of(rolling, member)) != NEW)
            return member;
    }
    return NULL;
}

static int under_old_primary(struct rolling *rolling, const json_t *primary)
{
    const json_t *members = members_of(&rolling->cluster, rolling->name);
    enum version version = UNKNOWN;
    for (size_t k = 0; k < json_array_size(members); k++)
        if (!is_healthy(json_array_get(members, k)))
            return wait_for(rolling, json_array_get(members, k), "is not healthy");
    if (count_synchronized(members) < hf_json_int(rolling->request, "synchronized"))
        return wait_for(rolling, NULL, "has fewer synchronized replicas than before");
    const json_t *replica = next_replica(rolling, primary, &version);
    if (replica)
        return version == OLD ? restart(rolling, replica, false)
                              : wait_for(rolling, replica, "does not answer");
    if (hf_json_is(rolling->order, "job", "upgrade-replicas"))
        return HF_EXIT_OK;
    version = version_of(rolling, primary);
    return version == OLD ? restart(rolling, primary, true)
                          : wait_for(rolling, primary, "does not answer");
}

/* Such a member is upgraded whenever it starts. */
static bool is_away(const struct rolling *rolling, const json_t *member)
{
    const char *at = strchr(name_of(member), '@');
    const json_t *node =
        hf_json_named(json_object_get(rolling->cluster.status, "nodes"), at ? at + 1 : "");
    return !is_online(member) &&
           (!hf_json_is(node, "state", "up") || hf_json_bool(node, "drained"));
}

static int under_new_primary(struct rolling *rolling, const json_t *primary)
{
    const json_t *members = members_of(&rolling->cluster, rolling->name);
    enum version version = UNKNOWN;
    bool ends = hf_json_is(rolling->order, "job", "upgrade-primary");
    const json_t *replica = next_replica(rolling, primary, &version);
    bool all = true;
    for (size_t k = 0; k < json_array_size(members); k++) {
        const json_t *member = json_array_get(members, k);
        bool awaited = replica ? hf_json_contains(rolling->stopped, name_of(member)) : ends;
        all &= !is_away(rolling, member);
        if (awaited && !is_away(rolling, member) && !is_healthy(member))
            return wait_for(rolling, member, "is not healthy");
    }
    if (replica)
        return version == OLD ? restart(rolling, replica, false)
                              : wait_for(rolling, replica, "does not answer");
    /* The new primary's commit rule can have fewer replicas than the old one's. */
    return ends && all && !count_synchronized(members) && hf_left_ms(rolling->until_ms)
               ? wait_for(rolling, NULL, "has no synchronized replica")
               : HF_EXIT_OK;
}

static int advance(void *user, const json_t *status, struct hf_error *progress)
{
    struct rolling *rolling = user;
    (void)progress;
    json_decref(rolling->cluster.status);
    rolling->cluster.status = json_incref((json_t *)status);
    const json_t *primary = hf_backup_primary(&rolling->cluster, rolling->name);
    bool known = is_online(primary) && hf_json_is(primary, "name", rolling->old_primary) &&
                 !hf_json_contains(rolling->upgraded, name_of(primary));
    enum version version = known                ? OLD
                           : is_online(primary) ? version_of(rolling, primary)
                                                : UNKNOWN;
    hf_cut(rolling->old_primary, sizeof(rolling->old_primary), "%s",
           version == OLD ? name_of(primary) : "");
    if (version == UNKNOWN)
        return wait_for(rolling, hf_json_is(primary, "phase", "recovering") ? primary : NULL,
                        "does not serve");
    return version == OLD ? under_old_primary(rolling, primary)
                          : under_new_primary(rolling, primary);
}

/* The daemon writes the output of `select` into the configuration. */
int hf_rolling_job(const json_t *order, json_t *output)
{
    struct rolling rolling = {.cluster = {.verb = "upgrade"},
                              .order = order,
                              .request = json_object_get(order, "request"),
                              .name = hf_json_text(order, "instance"),
                              .until_ms = hf_monotonic_ms() + WAIT_MS};
    struct hf_error unused;
    if (hf_json_is(order, "job", "select")) {
        (void)json_object_set(output, "version", json_object_get(rolling.request, "version"));
        (void)json_object_set(output, "bindir", json_object_get(rolling.request, "bindir"));
        return HF_EXIT_OK;
    }
    json_auto_t *upgraded = rolling.upgraded = json_array();
    json_auto_t *stopped = rolling.stopped = json_array();
    int code = hf_status_poll(advance, &rolling, UINT64_MAX, &unused);
    hf_backup_close(&rolling.cluster);
    return code;
}
