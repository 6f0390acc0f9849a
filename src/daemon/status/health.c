/* health.c - warnings from the nodes' health notes (daemon/modules/health). Any field may be
 * missing. */
#include <string.h>

#include "base/json.h"
#include "core/maintenance.h"
#include "daemon/status/copies.h"
#include "daemon/status/remedy.h"
#include "daemon/status/verdict.h"
#include "daemon/status/warning.h"

#define UNANSWERED_MS 3000U /* after the first poll has timed out, which takes 2 s */

static const struct problem {
    enum hf_warning_code code;
    const char *text, *hint;
} problems[] = {
    {HF_WARNING_CONNECTIONS_FAIL, "rejects all new connections",
     "Read the server log in /var/log/holdfast on that node."},
    {HF_WARNING_CONNECTIONS_FULL, "has no capacity for new connections",
     "Close idle sessions, or raise the limit that was reached, such as max_connections."},
    {HF_WARNING_NOT_RESPONDING, "is not responding to health checks",
     "Check the load on that node, and read the server log in /var/log/holdfast."},
    {HF_WARNING_COMMITS_BLOCKED, "cannot commit",
     "Fix what is blocking commits on the database server."},
    {HF_WARNING_HEALTH_UNCHECKED, "rejects the health check, so its health is unknown",
     "Allow the database administrator account to log in through the Unix socket. For MariaDB and "
     "MySQL, a restart of the server also restores Holdfast's account."},
};

static const json_t *note_of(const struct hf_status_input *input, uint8_t node, const char *key)
{
    const json_t *own = node == input->self ? json_object_get(input->own_health, key) : NULL;
    if (own || !hf_status_current(input)) /* no reports arrive then, not even this node's own */
        return own;
    return json_object_get(json_object_get(hf_status_notes_of(input, node), HF_HEALTH_NOTE), key);
}

bool hf_health_is_locked_out(const struct hf_status_input *input, uint16_t i)
{
    const struct hf_instance_state *now = &input->state->instances[i];
    return now->phase == HF_ONLINE && now->copy.role == HF_COPY_FOLLOWS &&
           hf_warning_is(json_object_get(note_of(input, now->owner, "probe"),
                                         input->state->spec.instances[i].name),
                         HF_WARNING_HEALTH_UNCHECKED);
}

/* In maintenance mode, the phase stays online while the server is stopped (modules/maintenance). */
bool hf_health_is_stopped(const struct hf_status_input *input, uint16_t i)
{
    const struct hf_state *state = input->state;
    const json_t *report = hf_status_notes_of(input, state->instances[i].owner);
    const json_t *server =
        json_object_get(json_object_get(report, "maintenance"), state->spec.instances[i].name);
    return hf_in_maintenance(state, i) && json_is_false(json_object_get(server, "running"));
}

bool hf_health_refuses_clients(const struct hf_status_input *input, uint16_t i)
{
    const json_t *note = json_object_get(note_of(input, input->state->instances[i].owner, "probe"),
                                         input->state->spec.instances[i].name);
    return hf_warning_is(note, HF_WARNING_NOT_RESPONDING) ||
           hf_warning_is(note, HF_WARNING_CONNECTIONS_FAIL);
}

/* The replication stream polls a primary far more often than the probe does. A replica that still
 * gets answers shows that the server is merely slow. Returns a new note, or NULL. */
static json_t *unanswered_note(const struct hf_status_input *input, uint16_t i)
{
    uint16_t members[HF_MEMBERS_MAX];
    const json_t *own = hf_copies_now(input, i);
    uint64_t since_ms = hf_json_uint(own, "unanswered_ms");
    if (input->state->instances[i].copy.role != HF_COPY_PRIMARY || !since_ms ||
        hf_json_uint(own, "at_ms") < since_ms + UNANSWERED_MS)
        return NULL;
    for (unsigned k = 0, count = hf_copy_members(input->state, i, members); k < count; k++) {
        if (hf_json_uint(hf_copies_now(input, members[k]), "said") & HF_SAID_PRIMARY_ANSWERS)
            return NULL;
    }
    return json_pack("{s:s, s:s}", "code", hf_warning_name(HF_WARNING_NOT_RESPONDING), "text",
                     "queries for the replication status get no answer");
}

/* Returns a new reference, or NULL. *ret_local: another node would not have this problem. */
static json_t *problem_of(const struct hf_status_input *input, uint16_t i, bool *ret_local)
{
    uint8_t node = input->state->instances[i].owner;
    const char *name = input->state->spec.instances[i].name;
    json_t *note = json_object_get(note_of(input, node, "probe"), name);
    if (hf_health_is_stopped(input, i)) {
        *ret_local = true;
        return json_pack("{s:s, s:s}", "code", hf_warning_name(HF_WARNING_CONNECTIONS_FAIL), "text",
                         "the server is not running");
    }
    json_t *disk = json_object_get(note_of(input, node, "disk"), name);
    if (disk && hf_warning_is(note, HF_WARNING_HEALTH_UNCHECKED))
        note = NULL;
    *ret_local = !note || hf_health_refuses_clients(input, i);
    note = note ? note : disk;
    return note ? json_incref(note) : unanswered_note(input, i);
}

bool hf_health_is_faulty(const struct hf_status_input *input, uint16_t i)
{
    bool local = false;
    json_auto_t *note = problem_of(input, i, &local);
    return local && hf_code_severity(hf_json_text(note, "code")) == HF_SEVERITY_CRITICAL;
}

/* A replica that cannot commit still answers queries. */
bool hf_health_stops_clients(const struct hf_status_input *input, uint16_t i)
{
    bool local = false;
    json_auto_t *note = problem_of(input, i, &local);
    return input->state->instances[i].phase == HF_ONLINE &&
           hf_code_severity(hf_json_text(note, "code")) == HF_SEVERITY_CRITICAL &&
           !(hf_warning_is(note, HF_WARNING_COMMITS_BLOCKED) &&
             input->state->instances[i].copy.role == HF_COPY_FOLLOWS);
}

static void advise(const struct hf_status_input *input, uint16_t i, json_t *warning)
{
    const struct hf_assessment a = hf_status_assess(input, i);
    const struct hf_advice advice = hf_advise(&a);
    bool fails_over = advice.verb == HF_VERB_FAILOVER;
    if (i == a.leader && (fails_over || advice.verb == HF_VERB_MAINTENANCE_OFF) &&
        hf_remedy_set(input, warning, advice))
        (void)json_object_set_new(warning, "hint",
                                  json_sprintf("%s To %s, run: %s", hf_json_text(warning, "hint"),
                                               fails_over ? "continue on a replica"
                                                          : "let Holdfast restart it or fail over",
                                               hf_json_text(warning, "command")));
}

static void warn_clients(const struct hf_status_input *input, json_t *warnings, uint16_t i)
{
    const struct hf_instance_state *now = &input->state->instances[i];
    const char *name = input->state->spec.instances[i].name;
    bool local = false;
    json_auto_t *note = problem_of(input, i, &local);
    const char *text = json_string_value(json_object_get(note, "text"));
    if (now->phase != HF_ONLINE || !text)
        return;
    json_auto_t *more = hf_health_is_locked_out(input, i)
                            ? json_sprintf("%s; a failover to this replica is impossible", text)
                            : NULL;
    text = more ? json_string_value(more) : text;
    if (hf_warning_is(note, HF_WARNING_COMMITS_BLOCKED) &&
        (now->copy.role == HF_COPY_FOLLOWS ||
         hf_warnings_have(warnings, HF_WARNING_COMMITS_WAIT, name)))
        return;
    const char *node = input->state->spec.nodes[now->owner].name;
    for (size_t p = 0; p < sizeof(problems) / sizeof(problems[0]); p++) {
        if (!hf_warning_is(note, problems[p].code))
            continue;
        json_t *warning = hf_warning(warnings, problems[p].code, "%s on %s %s%s%s", name, node,
                                     problems[p].text, text[0] ? ": " : "", text);
        (void)json_object_update_new(warning, json_pack("{s:s, s:s, s:s}", "instance", name, "node",
                                                        node, "hint", problems[p].hint));
        if (local)
            advise(input, i, warning);
    }
}

static void warn_web(json_t *warnings, const char *node)
{
    json_t *warning = hf_warning(
        warnings, HF_WARNING_WEB_DOWN,
        "holdfast-web is not running on %s, so load balancer health checks of that node fail",
        node);
    hf_warning_hint(warning, "On that node, run: systemctl start holdfast-web. If you do not use "
                             "it, run: systemctl disable holdfast-web");
    (void)json_object_set_new(warning, "node", json_string(node));
}

void hf_warn_health(const struct hf_status_input *input, json_t *warnings)
{
    const struct hf_state *state = input->state;
    for (uint16_t i = 0; i < state->instance_end; i++) {
        if (hf_status_current(input) || hf_status_failsafe_here(input, i))
            warn_clients(input, warnings, i);
    }
    for (uint8_t n = 0; n < HF_NODES_MAX && hf_status_current(input); n++)
        if (json_is_true(note_of(input, n, "web_down")) && !state->nodes[n].drained)
            warn_web(warnings, state->spec.nodes[n].name);
}
