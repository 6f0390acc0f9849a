/* requests.c - tracks requests to the core. A client gets its answer when the request is durable or
 * refused. A client that follows a command gets each step of its instances until the command has
 * finished. */
#include "daemon/modules/requests/requests.h"

#include <string.h>

#include "config/config.h"
#include "daemon/control/copy_verbs.h"
#include "daemon/control/events.h"
#include "daemon/modules/audit/audit.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/status/said.h"
#include "daemon/words/group.h"
#include "daemon/words/reply.h"

#define HELD_MS 20000U /* less than a client waits for an answer */
#define PROGRESS_S 5U

struct requests {
    struct hf_host *host;
    unsigned seconds;
    uint64_t last_request;
    struct hf_command commands[HF_COMMANDS_MAX];
    struct hf_control_events seen;
};

struct hf_command *hf_command_find(struct hf_host *host, uint64_t id)
{
    struct requests *requests = HF_STATE(host, requests);
    for (unsigned c = 0; c < HF_COMMANDS_MAX; c++) {
        if (requests->commands[c].id == id)
            return &requests->commands[c];
    }
    return NULL;
}

/* Sends a progress line. */
static void send_progress(struct hf_host *host, uint64_t connection, const char *event)
{
    struct hf_status_input input;
    hf_modules_describe(host, &input);
    (void)hf_control_reply(
        host->control, connection,
        json_pack("{s:s, s:I}", "event", event, "time_ms", (json_int_t)input.wall_ms), false);
}

struct hf_command *hf_command_new(struct hf_host *host, uint64_t connection)
{
    struct requests *requests = HF_STATE(host, requests);
    struct hf_command *command = hf_command_find(host, 0);
    if (!command) {
        if (connection)
            hf_host_answer(host, connection,
                           hf_control_error("busy",
                                            "too many commands are in progress on this node",
                                            "Wait for some to finish, then try again."));
        return NULL;
    }
    memset(command, 0, sizeof(*command));
    command->id = ++requests->last_request;
    command->connection = connection;
    command->after = hf_core_state(host->core)->index;
    command->begun_ms = hf_host_wall_ms(host);
    command->follow.instance = HF_INSTANCE_NONE;
    return command;
}

static void answer_unknown(struct hf_host *host, uint64_t connection, bool node, const char *name)
{
    struct hf_strbuf HF_STRBUF_CLEANUP hint;
    hf_strbuf_init(&hint);
    hf_config_name_hint(&hf_core_state(host->core)->spec, node, name, &hint);
    hf_host_answer(host, connection,
                   hf_control_errorf(node ? "unknown-node" : "unknown-instance", hint.data,
                                     "%s %s does not exist", node ? "node" : "instance", name));
}

uint16_t hf_command_instance(struct hf_host *host, uint64_t connection, const char *name)
{
    uint16_t i = hf_spec_find_instance(&hf_core_state(host->core)->spec, name);
    if (i == HF_INSTANCE_NONE)
        answer_unknown(host, connection, false, name);
    return i;
}

uint8_t hf_command_node(struct hf_host *host, uint64_t connection, const char *name)
{
    uint8_t n = hf_spec_find_node(&hf_core_state(host->core)->spec, name);
    if (n == HF_NODE_NONE)
        answer_unknown(host, connection, true, name);
    return n;
}

void hf_command_submit(struct hf_host *host, struct hf_command *command,
                       const struct hf_event_request *request)
{
    struct requests *requests = HF_STATE(host, requests);
    struct hf_event event = {.type = HF_EVENT_REQUEST, .request = *request};
    event.request.id = command ? command->id : ++requests->last_request;
    hf_host_submit(host, &event);
}

/* Handles `subscribe`. A quarter of the slots is reserved for other commands. */
static void on_command(struct hf_host *host, uint64_t connection,
                       const struct hf_control_request *request)
{
    (void)request;
    struct requests *requests = HF_STATE(host, requests);
    unsigned count = 0;
    for (unsigned c = 0; c < HF_COMMANDS_MAX; c++)
        count += requests->commands[c].subscribed;
    if (count >= HF_COMMANDS_MAX * 3 / 4) {
        hf_host_answer(host, connection,
                       hf_control_error("busy",
                                        "too many clients are subscribed to this node's events",
                                        "Close some 'holdfast status --watch' sessions."));
        return;
    }
    struct hf_command *command = hf_command_new(host, connection);
    if (!command)
        return;
    command->subscribed = true;
    send_progress(host, connection, "subscribed");
}

static void end_command(struct hf_command *command)
{
    json_decref(command->result);
    memset(command, 0, sizeof(*command));
}

static void on_hangup(struct hf_host *host, uint64_t connection)
{
    struct requests *requests = HF_STATE(host, requests);
    for (unsigned c = 0; c < HF_COMMANDS_MAX; c++) {
        if (requests->commands[c].id && requests->commands[c].connection == connection)
            end_command(&requests->commands[c]);
    }
}

static json_t *refusal(struct hf_host *host, const struct hf_command *command,
                       const struct hf_reason *reason)
{
    const struct hf_state *state = hf_core_state(host->core);
    const struct hf_control_follow *follow = &command->follow;
    json_t *unserved = reason->code == HF_REASON_IS_OFFLINE && follow->instance < HF_INSTANCES_MAX
                           ? hf_status_refuse_unserved(state, follow->instance, follow->node)
                           : NULL;
    json_t *json = unserved ? unserved : hf_control_refusal(reason, &state->spec, follow->instance);
    if (reason->code == HF_REASON_NODE_UNFIT && reason->node < HF_NODES_MAX &&
        follow->instance < HF_INSTANCES_MAX)
        hf_said_add_lacks(hf_report_all(host)[reason->node],
                          state->spec.instances[follow->instance].name,
                          json_object_get(json, "error"));
    return json;
}

/* The answer to `restart` means that the restart has begun, so it comes neither sooner nor later.
 */
static bool answers_at_start(const struct hf_command *command)
{
    return command->follow.verb == HF_CONTROL_RESTART;
}

/* The core's answer to a command. */
static void on_action(struct hf_host *host, const struct hf_action *action)
{
    struct hf_command *command =
        action->type == HF_ACTION_REPLY && action->id ? hf_command_find(host, action->id) : NULL;
    if (!command)
        return;
    if (command->answered) {
        const struct hf_command ended = *command;
        end_command(command);
        ended.answered(host, &ended, action);
        return;
    }
    const char *by = hf_control_user(host->control, command->connection);
    bool replication = hf_is_copy_verb(command->follow.verb); /* the record can name the primary */
    hf_audit_decided(host, &action->reason,
                     replication ? HF_INSTANCE_NONE : command->follow.instance, command->after, by);

    if (action->ok && command->redrain == HF_REDRAIN_RESUMES) {
        command->redrain = HF_REDRAIN_DRAINS;
        return;
    }
    /* All members can be online while their instance has no primary. */
    bool vacant = command->follows && command->follow.verb == HF_CONTROL_ONLINE &&
                  hf_is_group(hf_core_state(host->core), command->follow.instance) &&
                  hf_copy_is_vacant(hf_core_state(host->core), command->follow.instance);
    if (action->ok && command->follows && !answers_at_start(command) &&
        (action->reason.code != HF_REASON_UNCHANGED || vacant)) {
        command->accepted = true; /* hf_requests_poll sends the final answer */
        send_progress(host, command->connection, "accepted");
        return;
    }
    uint64_t connection = command->connection;
    json_t *message = action->ok ? hf_control_ok(json_incref(command->result))
                                 : refusal(host, command, &action->reason);
    if (action->reason.code == HF_REASON_UNCHANGED)
        (void)json_object_set_new(json_object_get(message, "data"), "changed", json_false());
    message = hf_control_follow_of_root(&command->follow, hf_core_state(host->core), message);
    end_command(command);
    hf_host_answer(host, connection, message);
}

static void send_event(void *user, uint16_t instance, uint8_t node, json_t *line)
{
    struct hf_host *host = user;
    struct requests *requests = HF_STATE(host, requests);
    (void)node;
    for (unsigned c = 0; c < HF_COMMANDS_MAX; c++) {
        struct hf_command *command = &requests->commands[c];
        if (!command->id || !command->connection)
            continue;
        bool wanted = command->subscribed ||
                      (command->follows && hf_control_follow_wants(&command->follow, instance));
        if (wanted)
            (void)hf_control_reply(host->control, command->connection, json_incref(line), false);
    }
}

void hf_requests_poll(struct hf_host *host)
{
    struct requests *requests = HF_STATE(host, requests);
    struct hf_status_input input;
    hf_modules_describe(host, &input);
    hf_control_events_step(&requests->seen, &input, send_event, host);
    for (unsigned c = 0; c < HF_COMMANDS_MAX; c++) {
        struct hf_command *command = &requests->commands[c];
        if (!command->id || !command->accepted)
            continue;
        json_t *end = hf_control_follow_end(&command->follow, &input);
        if (!end || (command->finish && !command->finish(host, command, end))) {
            json_decref(end);
            continue;
        }
        uint64_t connection = command->connection;
        json_t *error = json_object_get(end, "error");
        (void)json_object_update_missing(json_object_get(end, "data"), command->result);
        if (error && command->follow.instance < HF_INSTANCES_MAX)
            hf_status_add_newest(&input, command->follow.instance, command->begun_ms, error);
        end_command(command);
        hf_host_answer(host, connection, end);
    }
}

static void on_stepped(struct hf_host *host)
{
    struct requests *requests = HF_STATE(host, requests);
    hf_requests_poll(host);
    for (unsigned c = 0; c < HF_COMMANDS_MAX; c++) {
        struct hf_command *command = &requests->commands[c];
        if (!command->id || command->redrain != HF_REDRAIN_DRAINS)
            continue;
        command->redrain = HF_REDRAIN_NO;
        command->id = ++requests->last_request;
        command->after = hf_core_state(host->core)->index;
        hf_command_submit(
            host, command,
            &(struct hf_event_request){.verb = HF_VERB_DRAIN,
                                       .force = true, /* the resume was already admitted */
                                       .instance = HF_INSTANCE_NONE,
                                       .node = command->follow.node});
    }
}

static bool is_held(struct hf_host *host, const struct hf_command *command)
{
    const struct hf_state *state = hf_core_state(host->core);
    uint16_t i = command->follow.instance;
    return !command->accepted && !command->answered && i < HF_INSTANCES_MAX &&
           hf_host_wall_ms(host) > command->begun_ms + HELD_MS &&
           (hf_core_stop_is_coming(host->core, hf_copy_leader(state, i)) ||
            hf_core_stop_is_coming(host->core, i));
}

static void send_long_steps(struct hf_host *host, const struct hf_command *command)
{
    struct hf_status_input input;
    hf_modules_describe(host, &input);
    for (uint16_t i = 0; i < input.state->instance_end; i++) {
        if (!hf_control_follow_wants(&command->follow, i) || !hf_status_progress(&input, i)[0])
            continue;
        json_t *line = json_pack("{s:s, s:s, s:o, s:I}", "event", "progress", "name",
                                 input.state->spec.instances[i].name, "text",
                                 hf_control_text(hf_status_progress(&input, i)), "time_ms",
                                 (json_int_t)input.wall_ms);
        (void)hf_control_reply(host->control, command->connection, line, false);
    }
}

/* A client that does not follow its command would time out during a long preparation. */
static void on_tick(struct hf_host *host)
{
    struct requests *requests = HF_STATE(host, requests);
    bool due = ++requests->seconds % PROGRESS_S == 0;
    for (unsigned c = 0; c < HF_COMMANDS_MAX; c++) {
        struct hf_command *command = &requests->commands[c];
        uint64_t connection = command->connection;
        if (!command->id || !connection)
            continue;
        if (command->follows && due) {
            send_long_steps(host, command);
        } else if (!command->follows && !answers_at_start(command) && is_held(host, command)) {
            end_command(command);
            hf_host_answer(host, connection,
                           hf_control_ok(json_pack(
                               "{s:s}", "text",
                               "command queued; it takes effect when the server has prepared its "
                               "stop. To follow the progress: holdfast status --watch")));
        }
    }
}

static int on_open(struct hf_host *host)
{
    struct requests *requests = HF_STATE(host, requests);
    struct hf_status_input input;
    hf_modules_describe(host, &input);
    hf_control_events_init(&requests->seen, &input);
    return 0;
}

const struct hf_module hf_requests_module = {
    .size = sizeof(struct requests),
    .commands = HF_COMMAND(SUBSCRIBE),
    .open = on_open,
    .tick = on_tick,
    .action = on_action,
    .stepped = on_stepped,
    .command = on_command,
    .hangup = on_hangup,
};
