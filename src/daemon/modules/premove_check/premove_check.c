/*
 * premove_check.c - delays move, restart, drain and resume until the owners have checked that the
 * affected databases would start again. A configuration error does not affect a running server, but
 * prevents a start on any node.
 *
 * A switchover also waits briefly for its target to get the primary's failover slots. Before a
 * switchover between sites, the owner also checks that each site can open a new connection.
 *
 * Older versions are not asked. If an owner does not answer in time, its last report is used.
 * Without quorum the command continues, and the core refuses it.
 */
#include "daemon/modules/premove_check/premove_check.h"

#include <string.h>

#include "base/finding_wire.h"
#include "base/warning_code.h"
#include "daemon/control/copy_verbs.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/modules/restart_check/restart_check.h"
#include "daemon/status/status.h"
#include "daemon/words/reply.h"

#define WAITING_MAX 8u
#define ANSWER_S 8u
#define SLOTS_S 10u
#define FRESH_S 4u /* until the replicas have reported on slots that changed just before */

struct waiting {
    json_t *command; /* NULL = free */
    uint64_t connection;
    json_t *stopped; /* hf_stopped_by when the check began */
    json_t *left;    /* those without an answer */
    unsigned seconds;
};

struct premove {
    struct hf_host *host;
    uint64_t last_id;
    struct waiting waiting[WAITING_MAX];
};

static const struct hf_state *state_of(const struct premove *premove)
{
    return hf_core_state(premove->host->core);
}

/* ---- Sending requests ---- */

static void forget(struct waiting *waiting)
{
    json_decref(waiting->command);
    json_decref(waiting->stopped);
    json_decref(waiting->left);
    memset(waiting, 0, sizeof(*waiting));
}

/* Drops instances whose owner has left or does not support the check. */
static void drop_unavailable(const struct premove *premove, json_t *left)
{
    const char *name = NULL;
    json_t *node = NULL;
    void *next = NULL;
    json_object_foreach_safe(left, next, name, node)
    {
        uint8_t n = (uint8_t)json_integer_value(node);
        if (!hf_report_may_have(premove->host, n, "examined"))
            (void)json_object_del(left, name);
    }
}

/* Whether this is a switchover between sites that nothing else prevents. */
static bool switches_sites(struct hf_host *host, const struct hf_control_request *request)
{
    struct hf_status_input input;
    struct hf_event_request event = {
        .instance = hf_spec_find_instance(&hf_core_state(host->core)->spec, request->instance)};
    if (request->verb != HF_CONTROL_DEMOTE || !request->switchover ||
        event.instance == HF_INSTANCE_NONE)
        return false;
    hf_modules_describe(host, &input);
    json_auto_t *answer = hf_copy_verb_judge(&input, request, &event);
    return !answer;
}

static bool on_intercept(struct hf_host *host, uint64_t connection, const json_t *json,
                         const struct hf_control_request *request)
{
    struct premove *premove = HF_STATE(host, premove_check);
    bool sites = switches_sites(host, request);
    bool stops = sites || request->verb == HF_CONTROL_MOVE || request->verb == HF_CONTROL_DRAIN ||
                 request->verb == HF_CONTROL_RESUME ||
                 (request->verb == HF_CONTROL_RESTART && !request->dry_run);
    unsigned w = 0;
    while (w < WAITING_MAX && premove->waiting[w].command)
        w++;
    if (!stops || request->force || w == WAITING_MAX ||
        hf_core_condition(host->core) != HF_CORE_MEMBER)
        return false;
    struct waiting *waiting = &premove->waiting[w];
    waiting->command = json_deep_copy(json);
    waiting->connection = connection;
    waiting->stopped = hf_stopped_by(state_of(premove), request);
    waiting->left = json_copy(waiting->stopped);
    drop_unavailable(premove, waiting->left);
    if (json_object_size(waiting->left) > 0 &&
        hf_message_send(host, &hf_premove_check_module,
                        json_pack("{s:O, s:b}", "ask", waiting->left, "sites", sites)))
        return true;
    forget(waiting);
    return false;
}

/* ---- Handling answers ---- */

static void refuse(struct premove *premove, struct waiting *waiting, json_t *refusal)
{
    uint64_t connection = waiting->connection;
    forget(waiting);
    hf_host_answer(premove->host, connection, refusal);
}

/* A delayed move must not stop an instance that has just failed over. */
static bool is_unchanged(const struct premove *premove, const struct waiting *waiting,
                         const struct hf_control_request *request)
{
    json_t *now = hf_stopped_by(state_of(premove), request);
    bool same = json_equal(now, waiting->stopped);
    json_decref(now);
    return same || request->verb != HF_CONTROL_MOVE;
}

static bool has_slots(const struct hf_status_input *input, json_t *instances)
{
    for (void *at = json_object_iter(instances); at; at = json_object_iter_next(instances, at))
        if (hf_json_bool(json_object_get(input->figures, json_object_iter_key(at)), "slots_ready"))
            return true;
    return false;
}

static bool waits_for_slots(const struct premove *premove, const struct waiting *waiting,
                            const struct hf_control_request *request)
{
    const struct hf_spec *spec = &state_of(premove)->spec;
    uint16_t i = hf_spec_find_instance(spec, request->instance);
    uint8_t node = hf_spec_find_node(spec, request->node);
    struct hf_status_input input;
    json_auto_t *refusal = NULL;
    hf_modules_describe(premove->host, &input);
    if ((request->verb == HF_CONTROL_MOVE || request->verb == HF_CONTROL_DRAIN) &&
        !request->dry_run && waiting->seconds < FRESH_S && has_slots(&input, waiting->stopped))
        return true;
    if (request->verb == HF_CONTROL_MOVE && i != HF_INSTANCE_NONE)
        refusal = hf_status_refuse_move(&input, i, node);
    else if (request->verb == HF_CONTROL_DRAIN && node != HF_NODE_NONE)
        refusal = hf_status_refuse_drain(&input, node);
    return hf_json_is(json_object_get(refusal, "error"), "code", HF_CONTROL_SLOTS_MISSING);
}

/* Each tick calls this again if the command still waits. */
static void resume_command(struct premove *premove, struct waiting *waiting)
{
    struct hf_control_request request;
    struct hf_error error;
    bool parsed = hf_control_parse(waiting->command, &request, &error) == 0;
    if (parsed && waiting->seconds < SLOTS_S && waits_for_slots(premove, waiting, &request))
        return;
    if (parsed && !is_unchanged(premove, waiting, &request)) {
        refuse(premove, waiting, hf_control_moved_meanwhile(request.instance));
        return;
    }
    json_t *command = json_incref(waiting->command);
    uint64_t connection = waiting->connection;
    forget(waiting);
    hf_modules_command(premove->host, &hf_premove_check_module, connection, command);
    json_decref(command);
}

static bool is_demotion(const struct waiting *waiting)
{
    return hf_json_is(waiting->command, "verb", "demote");
}

static json_t *refusal_for(const struct waiting *waiting, const char *name, struct hf_finding found)
{
    const char *verb = hf_json_is(waiting->command, "verb", "restart") ? "restart"
                       : is_demotion(waiting)                          ? "switch over"
                                                                       : "move";
    if (hf_finding_severity(found.code) == HF_FINDING_IS_DATA_LOSS)
        return hf_control_errorf("data-elsewhere",
                                 "Move the data to a shared disk first. With --force, the instance "
                                 "moves without that data and might not start on any node.",
                                 "cannot %s %s: %s", verb, name, found.text);
    return hf_control_errorf("would-not-start",
                             "Fix the problem first. With --force, the instance stops and cannot "
                             "start on any node until the problem is fixed.",
                             "cannot %s %s because it would not start again: %s", verb, name,
                             found.text);
}

/* Falls back on the owners' last reports. */
static void end_unanswered(struct premove *premove, struct waiting *waiting)
{
    json_t *const *reports = hf_report_all(premove->host);
    const char *name = NULL;
    json_t *node = NULL;
    json_object_foreach(waiting->left, name, node)
    {
        struct hf_finding found =
            hf_restart_check_reported(reports[json_integer_value(node)], name);
        if (found.text[0]) {
            refuse(premove, waiting, refusal_for(waiting, name, found));
            return;
        }
    }
    resume_command(premove, waiting);
}

static void take_answer(struct premove *premove, unsigned node, const char *name,
                        struct hf_finding found)
{
    for (unsigned w = 0; w < WAITING_MAX; w++) {
        struct waiting *waiting = &premove->waiting[w];
        const json_t *owner = json_object_get(waiting->left, name);
        if (!owner || json_integer_value(owner) != node)
            continue;
        (void)json_object_del(waiting->left, name);
        if (found.text[0])
            refuse(premove, waiting, refusal_for(waiting, name, found));
        else if (!json_object_size(waiting->left))
            resume_command(premove, waiting);
    }
}

static void take_login_failure(struct premove *premove, const char *name, const char *cause)
{
    for (unsigned w = 0; w < WAITING_MAX; w++) {
        struct waiting *waiting = &premove->waiting[w];
        if (json_object_get(waiting->left, name) && is_demotion(waiting))
            refuse(
                premove, waiting,
                hf_control_errorf(hf_warning_name(HF_WARNING_SITE_UNREACHABLE),
                                  "The primary was not stopped. Check replicas.site, the firewall, "
                                  "replicas.credentials and certificate.ca at both sites.",
                                  "cannot switch over %s: %s",
                                  hf_json_text(waiting->command, "instance"), cause));
    }
}

static void on_tick(struct hf_host *host)
{
    struct premove *premove = HF_STATE(host, premove_check);
    for (unsigned w = 0; w < WAITING_MAX; w++) {
        struct waiting *waiting = &premove->waiting[w];
        if (!waiting->command)
            continue;
        drop_unavailable(premove, waiting->left);
        if (++waiting->seconds >= ANSWER_S || !json_object_size(waiting->left))
            end_unanswered(premove, waiting);
    }
}

/* The command still runs if the client disconnects. */
static void on_hangup(struct hf_host *host, uint64_t connection)
{
    struct premove *premove = HF_STATE(host, premove_check);
    for (unsigned w = 0; w < WAITING_MAX; w++)
        if (premove->waiting[w].command && premove->waiting[w].connection == connection)
            (void)json_object_del(premove->waiting[w].command, "follow");
}

/* ---- Answering requests ---- */

static void answer(struct hf_host *host, const char *name, struct hf_finding found)
{
    json_t *json = json_pack("{s:s, s:o}", "looked", name, "text", hf_control_text(found.text));
    (void)hf_message_send(host, &hf_premove_check_module,
                          hf_finding_attach(json, "text", found.code));
}

static void check_restart(struct hf_host *host, uint16_t i, const char *name)
{
    if (!hf_restart_check_now(host, i, answer))
        answer(host, name, (struct hf_finding){.text = ""});
}

static void check_logins(struct premove *premove, uint16_t i)
{
    struct hf_driver_request request;
    const struct hf_action action = {.step = HF_STEP_SITE,
                                     .id = hf_module_id(premove->host, &hf_premove_check_module) |
                                           ++premove->last_id << 16 | i,
                                     .instance = i,
                                     .node = HF_NODE_NONE,
                                     .copy.role = HF_COPY_PRIMARY};
    hf_host_request(premove->host, &action, &request);
    hf_host_driver_start(premove->host, &request);
}

static void on_reply(struct hf_host *host, uint16_t i, const struct hf_driver_reply *reply)
{
    const struct hf_state *state = hf_core_state(host->core);
    const struct hf_site own = hf_copy_site(state, i);
    const char *name = state->spec.instances[i].name;
    struct hf_error cause = {"the other site cannot open a new connection to this one"};
    if (hf_site_works_both_ways(&own, &reply->copies.other_site)) {
        check_restart(host, i, name);
        return;
    }
    if (!(reply->copies.other_site.facts & HF_SITE_REACHED))
        hf_error_set(&cause, "this site cannot open a new connection to the other one: %s",
                     reply->text[0] ? reply->text : "its leader does not answer");
    (void)hf_message_send(
        host, &hf_premove_check_module,
        json_pack("{s:s, s:o}", "unreachable", name, "text", hf_control_text(cause.text)));
}

static void handle_request(struct premove *premove, json_t *ask, bool sites)
{
    const char *name = NULL;
    json_t *node = NULL;
    json_object_foreach(ask, name, node)
    {
        if (json_integer_value(node) != hf_core_self(premove->host->core))
            continue;
        uint16_t i = hf_spec_find_instance(&state_of(premove)->spec, name);
        if (sites && i != HF_INSTANCE_NONE)
            check_logins(premove, i);
        else
            check_restart(premove->host, i, name);
    }
}

static void on_message(struct hf_host *host, unsigned node, json_t *json)
{
    struct premove *premove = HF_STATE(host, premove_check);
    const char *checked = json_string_value(json_object_get(json, "looked"));
    const char *text = json_string_value(json_object_get(json, "text"));
    if (checked && text)
        take_answer(premove, node, checked, hf_finding_get(json, "text", 0));
    else if (text)
        take_login_failure(premove, hf_json_text(json, "unreachable"), text);
    else
        handle_request(premove, json_object_get(json, "ask"), hf_json_bool(json, "sites"));
}

static void on_close(struct hf_host *host)
{
    struct premove *premove = HF_STATE(host, premove_check);
    for (unsigned w = 0; w < WAITING_MAX; w++)
        forget(&premove->waiting[w]);
}

const struct hf_module hf_premove_check_module = {
    .size = sizeof(struct premove),
    .tag = "HFSR",
    .close = on_close,
    .tick = on_tick,
    .message = on_message,
    .reply = on_reply,
    .intercept = on_intercept,
    .hangup = on_hangup,
};
