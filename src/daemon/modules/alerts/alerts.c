/*
 * alerts.c - connects the alert logic (voice.h) to the clock, warnings, network and disk.
 *
 * Warnings are checked every few seconds, or every second while they change. An idle module sends
 * and writes nothing. Without Corosync, messages are looped back. If the queue file cannot be read,
 * the other nodes' queue is used. A write error causes a warning.
 */
#include "daemon/modules/alerts/alerts.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "daemon/modules/alerts/internal.h"
#include "daemon/modules/audit/audit.h"
#include "daemon/modules/health/health.h"
#include "daemon/modules/tolerance/tolerance.h"

#define IDLE_MS 5000u
#define SAVE_MS 5000u

unsigned hf_alerting_destinations(struct hf_host *host)
{
    const struct hf_alerts_spec *spec = &hf_core_state(host->core)->spec.cluster.alerts;
    return (spec->webhook[0] ? 1u << HF_WAY_WEBHOOK : 0) | (spec->mail[0] ? 1u << HF_WAY_MAIL : 0) |
           (spec->command[0] ? 1u << HF_WAY_COMMAND : 0);
}

void hf_alerting_desk(struct hf_host *host, struct hf_desk *ret)
{
    *ret = (struct hf_desk){.state = hf_core_state(host->core),
                            .cluster = host->node.cluster,
                            .node = host->node.name,
                            .wall_ms = hf_host_wall_ms(host)};
}

/* ---- Callbacks of voice.h ---- */

static bool send_message(void *user, const json_t *message)
{
    struct hf_alerting *alerting = user;
    if (alerting->host->members)
        return hf_message_send(alerting->host, &hf_alerts_module, json_incref((json_t *)message));
    return json_array_append(alerting->looped, (json_t *)message) == 0;
}

static void drain_loopback(struct hf_alerting *alerting)
{
    while (json_array_size(alerting->looped)) {
        json_t *message = json_incref(json_array_get(alerting->looped, 0));
        (void)json_array_remove(alerting->looped, 0);
        hf_voice_heard(alerting->voice, alerting->host->node.id - 1, message, hf_boottime_ms());
        json_decref(message);
    }
}

static void finish_save(struct hf_alerting *alerting, int rc)
{
    alerting->save_by_ms = 0;
    hf_voice_kept(alerting->voice, rc ? uv_strerror(-abs(rc)) : NULL, hf_boottime_ms());
    drain_loopback(alerting);
}

/* On a stalled disk, this can be called long after the write was reported as timed out. */
static void written(void *user, int rc)
{
    struct alerts *alerts = user;
    alerts->writing = false;
    if (alerts->active && alerts->active->save_by_ms && !alerts->active->save_error)
        finish_save(alerts->active, rc);
}

static int write_file(struct hf_host *host, const char *path, const json_t *all)
{
    struct alerts *alerts = HF_STATE(host, alerts);
    json_auto_t *json = json_pack("{s:s, s:O}", "cluster", host->node.cluster, "kept", all);
    char *text = json_dumps(json, JSON_COMPACT);
    if (!text)
        return -ENOMEM;
    alerts->writing = true;
    hf_host_persist(host, path, text, 0600, written, alerts);
    free(text);
    return 0;
}

static void save(void *user, const json_t *all)
{
    struct hf_alerting *alerting = user;
    struct hf_host *host = alerting->host;
    struct alerts *alerts = HF_STATE(host, alerts);
    alerting->save_error = alerts->writing ? -ETIMEDOUT : write_file(host, alerting->path, all);
    alerting->save_by_ms = hf_boottime_ms() + (alerting->save_error ? 0 : SAVE_MS);
}

static void delivered(struct hf_alerting *alerting, unsigned way, bool ok, const char *text)
{
    hf_voice_carried(alerting->voice, way, ok ? NULL : text, hf_boottime_ms());
    if (ok || !alerting->failing[way])
        hf_log_at(hf_warning_if(!ok), "alert by %s: %s%s", hf_way_word(way), text,
                  ok ? "" : "; will retry");
    alerting->failing[way] = !ok;
    if (ok)
        hf_alert_tests_delivered(alerting->host, way, text);
    drain_loopback(alerting);
}

static void deliver(void *user, unsigned way, const json_t *letter)
{
    hf_alert_job_start(user, way, letter, delivered);
}

/* ---- Checking for problems ---- */

/* Adds the user who drained a node, which the cluster state does not record. */
static void add_drain_users(struct hf_host *host, const struct hf_state *state, json_t *warnings)
{
    for (size_t at = 0; at < json_array_size(warnings); at++) {
        json_t *warning = json_array_get(warnings, at);
        const char *name = json_string_value(json_object_get(warning, "node"));
        uint8_t n = name ? hf_spec_find_node(&state->spec, name) : HF_NODE_NONE;
        const struct hf_history_record *drain =
            n != HF_NODE_NONE && state->nodes[n].drained ? hf_signs_drain(state, n) : NULL;
        if (!drain)
            continue;
        json_t *history = json_pack("{s:[{s:I, s:I, s:{s:s}}]}", "records", "index",
                                    (json_int_t)drain->index, "time_ms", (json_int_t)drain->wall_ms,
                                    "reason", "code", hf_reason_word(drain->reason.code));
        hf_audit_sign(host, history);
        json_t *by = json_object_get(json_array_get(json_object_get(history, "records"), 0), "by");
        if (by)
            (void)json_object_set(warning, "by", by);
        json_decref(history);
    }
}

static json_t *check_warnings(struct hf_alerting *alerting, const struct hf_status_input *input)
{
    struct hf_sight *sight = &alerting->sight;
    json_t *warnings = hf_health_warnings(alerting->host, input);
    json_t *own = hf_signs_own(warnings);
    hf_alerting_problems(alerting, warnings);
    add_drain_users(alerting->host, input->state, warnings);
    if (hf_status_current(input))
        hf_alert_checks_local(alerting, own);
    hf_outages_warn(&alerting->outages, input, own);
    hf_voice_sees(alerting->voice, json_incref(own));
    hf_sight_begin(sight, input->state, hf_voice_book(alerting->voice, HF_BOOK_CLUSTER),
                   input->wall_ms);
    hf_sight_add(sight, input->state, warnings, HF_NODE_NONE);
    for (uint8_t n = 0; n < input->state->node_end; n++)
        if (hf_voice_word(alerting->voice, n))
            hf_sight_add(sight, input->state, hf_voice_word(alerting->voice, n)->sees, n);
    hf_sight_close(sight, input->state, hf_voice_book(alerting->voice, HF_BOOK_CLUSTER));
    json_decref(warnings);
    bool planning = hf_tolerance_pending(alerting->host);
    sight->scene.busy |= planning;
    alerting->checked_ms = planning ? 0 : input->now_ms;
    alerting->checked_index = input->state->index;
    return own;
}

static void tick(struct hf_alerting *alerting, unsigned ways)
{
    struct hf_status_input input;
    hf_modules_describe(alerting->host, &input);
    struct hf_standing standing = {hf_status_current(&input), ways, input.state->index,
                                   input.wall_ms, NULL};
    json_t *own = NULL;
    bool ended = hf_outages_check(&alerting->outages, &input,
                                  hf_voice_book(alerting->voice, HF_BOOK_CLUSTER),
                                  hf_voice_book(alerting->voice, HF_BOOK_QUORUM));
    if (ended || !standing.fit || hf_voice_watchful(alerting->voice) || !alerting->checked_ms ||
        standing.index != alerting->checked_index ||
        input.now_ms >= alerting->checked_ms + IDLE_MS) {
        own = check_warnings(alerting, &input);
        standing.scene = &alerting->sight.scene;
    }
    for (unsigned b = 0; b < HF_BOOKS; b++)
        hf_alerting_desk(alerting->host, &alerting->desks[b]);
    alerting->desks[HF_BOOK_CLUSTER].items = alerting->sight.items;
    alerting->desks[HF_BOOK_QUORUM].items = own;
    hf_voice_tick(alerting->voice, &standing, input.now_ms);
    if (standing.scene) {
        json_decref(alerting->unreported);
        alerting->unreported =
            hf_letter_untold(&alerting->desks[HF_BOOK_CLUSTER], hf_voice_watch(alerting->voice));
    }
    hf_sight_end(&alerting->sight);
    json_decref(own);
    hf_alert_checks_tick(alerting, ways, input.now_ms);
    hf_alert_resend_tick(alerting, standing.fit, input.now_ms);

    if (alerting->save_by_ms && input.now_ms >= alerting->save_by_ms)
        finish_save(alerting, alerting->save_error ? alerting->save_error : -ETIMEDOUT);
    drain_loopback(alerting);
}

/* ---- Membership and messages ---- */

static void update_members(struct hf_alerting *alerting)
{
    if (!alerting)
        return;
    struct hf_host *host = alerting->host;
    (void)json_array_clear(alerting->looped);
    hf_voice_members(alerting->voice, host->members | UINT64_C(1) << (host->node.id - 1),
                     hf_boottime_ms());
}

/* The core's messages about a new membership go first. */
static void on_members(struct hf_host *host)
{
    struct alerts *alerts = HF_STATE(host, alerts);
    alerts->regrouped = true;
}

static void on_stepped(struct hf_host *host)
{
    struct alerts *alerts = HF_STATE(host, alerts);
    if (alerts->regrouped)
        update_members(alerts->active);
    alerts->regrouped = false;
}

static void on_message(struct hf_host *host, unsigned node, json_t *json)
{
    struct alerts *alerts = HF_STATE(host, alerts);
    if (!alerts->active)
        return;
    hf_voice_heard(alerts->active->voice, node, json, hf_boottime_ms());
    hf_alert_resend_remember(alerts->active);
}

/* ---- Start and stop ---- */

static json_t *read_file(const struct hf_alerting *alerting)
{
    json_t *file = json_load_file(alerting->path, 0, NULL);
    const char *cluster = json_string_value(json_object_get(file, "cluster"));
    bool ours = cluster && strcmp(cluster, alerting->host->node.cluster) == 0;
    json_t *all = ours ? json_incref(json_object_get(file, "kept")) : NULL;
    if (!all && access(alerting->path, F_OK) == 0)
        hf_log_warning(
            "ignoring %s, which is corrupt or belongs to another cluster; using the alert queue "
            "of the other nodes",
            alerting->path);
    json_decref(file);
    return all;
}

static void destroy(struct hf_alerting *alerting)
{
    hf_alert_jobs_cancel(alerting);

    hf_voice_free(alerting->voice);

    json_decref(alerting->looped);
    json_decref(alerting->latest);
    json_decref(alerting->unreported);
    json_decref(alerting->test.results);
    free(alerting);
}

static struct hf_alerting *create(struct hf_host *host)
{
    struct hf_alerting *alerting = calloc(1, sizeof(*alerting));
    if (!alerting)
        return NULL;
    struct hf_hands hands = {.say = send_message, .keep = save, .carry = deliver, .user = alerting};
    hands.pens[HF_BOOK_CLUSTER] = (struct hf_pen){
        .head = hf_letter_head, .body = hf_letter_body, .user = &alerting->desks[HF_BOOK_CLUSTER]};
    hands.pens[HF_BOOK_QUORUM] = (struct hf_pen){.head = hf_letter_quorum_head,
                                                 .body = hf_letter_quorum_body,
                                                 .user = &alerting->desks[HF_BOOK_QUORUM]};
    alerting->host = host;
    alerting->looped = json_array();

    (void)snprintf(alerting->path, sizeof(alerting->path), "%s/" HF_ALERTING_FILE, host->state_dir);
    json_t *all = read_file(alerting);
    alerting->voice = hf_voice_new((uint8_t)(host->node.id - 1), &hands, all, hf_boottime_ms());
    json_decref(all);
    if (!alerting->voice || !alerting->looped) {
        destroy(alerting);
        return NULL;
    }
    update_members(alerting);
    return alerting;
}

bool hf_alerts_leave(struct hf_host *host)
{
    struct alerts *alerts = HF_STATE(host, alerts);
    struct hf_alerting *alerting = alerts->active;
    if (!alerting || hf_voice_leave(alerting->voice))
        return true;
    if (!alerting->leave_by_ms) {
        alerting->leave_by_ms = hf_boottime_ms() + HF_VOICE_CARRY_MS;
        hf_log("waiting for an alert to be delivered before exiting");
    }
    return hf_boottime_ms() >= alerting->leave_by_ms;
}

static int on_open(struct hf_host *host)
{
    hf_alert_tests_load(host);
    return 0;
}

static void on_close(struct hf_host *host)
{
    struct alerts *alerts = HF_STATE(host, alerts);
    json_decref(alerts->tests);
    alerts->tests = NULL;
    if (!alerts->active)
        return;
    json_auto_t *all = hf_voice_unkept(alerts->active->voice);
    if (all)
        (void)write_file(host, alerts->active->path, all);
    destroy(alerts->active);
}

void hf_alerting_begin(struct hf_host *host)
{
    struct alerts *alerts = HF_STATE(host, alerts);
    if (!alerts->active && hf_alerting_destinations(host))
        alerts->active = create(host);
}

static void on_tick(struct hf_host *host)
{
    struct alerts *alerts = HF_STATE(host, alerts);
    unsigned ways = hf_alerting_destinations(host);
    hf_alerting_begin(host);
    if (!alerts->active)
        return;
    if (ways || alerts->active->test.connection) {
        tick(alerts->active, ways);
        return;
    }
    hf_host_persist(host, alerts->active->path, NULL, 0, NULL, NULL);
    destroy(alerts->active);
    alerts->active = NULL;
}

static void on_report(struct hf_host *host, json_t *report)
{
    struct alerts *alerts = HF_STATE(host, alerts);
    (void)json_object_set_new(report, "alerts", json_true()); /* this version supports them */
    (void)json_object_set_new(report, "alert_tests", json_deep_copy(alerts->tests));
}

static void on_status(struct hf_host *host, json_t *status)
{
    struct alerts *alerts = HF_STATE(host, alerts);
    hf_alerting_warn(alerts->active, json_object_get(status, "warnings"));
}

static void on_command(struct hf_host *host, uint64_t connection,
                       const struct hf_control_request *request)
{
    if (request->verb == HF_CONTROL_ALERTS)
        hf_host_answer(host, connection, hf_alerting_answer(host));
    else
        hf_alerting_test(host, connection);
}

const struct hf_module hf_alerts_module = {
    .size = sizeof(struct alerts),
    .tag = "HFSL",
    .always_split = true,
    .disconnected = on_members,
    .commands = HF_COMMAND(ALERTS) | HF_COMMAND(TEST_ALERTS),
    .open = on_open,
    .close = on_close,
    .tick = on_tick,
    .stepped = on_stepped,
    .members = on_members,
    .message = on_message,
    .report = on_report,
    .status = on_status,
    .command = on_command,
};
