/* facts.c - connects fact collection (gather.h) to messages, commands and the configuration. */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "config/config.h"
#include "daemon/checks/subnets.h"
#include "daemon/module/system.h"
#include "daemon/modules/audit/audit.h"
#include "daemon/modules/facts/gather.h"
#include "daemon/modules/facts/internal.h"
#include "daemon/modules/failover_check/failover_check.h"
#include "daemon/modules/requests/requests.h"
#include "driver/engines/examine.h"

struct facts {
    struct hf_host *host;
    struct hf_gather *gather;
    char program[PATH_MAX];
};

static int send_to_all(void *user, const void *data, size_t length)
{
    struct hf_host *host = user;
    return hf_message_send_binary(host, data, length);
}

/* Appends the local files that running servers read, as comments that older versions ignore. */
static void add_needs(struct hf_host *host, struct hf_strbuf *text)
{
    const struct hf_state *state = hf_core_state(host->core);
    for (uint16_t i = 0; i < state->instance_end; i++) {
        const char *name = state->spec.instances[i].name;
        char needs[HF_DRIVER_NEEDS_MAX] = "";
        char *rest = needs;
        const char *line;
        if (name[0])
            hf_failover_check_needs(host, i, needs, sizeof(needs));
        while ((line = strsep(&rest, "\n")) != NULL)
            if (line[0])
                hf_strbuf_addf(text, HF_EXAMINE_READS "%s", name, line);
    }
    hf_strbuf_add(text, "\n");
}

/* Guessed subnets might not contain all nodes. Overwrites scratch. */
static bool is_valid(const struct hf_strbuf *text, struct hf_spec *scratch)
{
    struct hf_config_errors *errors = calloc(1, sizeof(*errors));
    bool valid =
        errors && hf_config_parse("", text->data, text->length, NULL, scratch, errors) == 0;
    free(errors);
    return valid;
}

/* A new cluster has no configured networks, so use those that `export` shows. */
static char *first_configuration(const struct hf_spec *spec, uint8_t self)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    struct hf_spec *filled = calloc(1, sizeof(*filled));
    if (!filled)
        return NULL;
    hf_spec_assign(filled, spec);
    hf_subnets_fill(filled, self);
    bool whole = hf_config_write(filled, &text) == 0 && is_valid(&text, filled);
    free(filled);
    return strdup(whole ? text.data : "");
}

static char *whole_configuration(struct hf_host *host, const char *proposed)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    const struct hf_spec *spec = &hf_core_state(host->core)->spec;
    bool known = spec->nodes[host->node.id - 1].name[0]; /* false until the state arrives */
    hf_strbuf_init(&text);
    hf_strbuf_add(&text, proposed);
    if (!proposed[0] && known && !hf_spec_is_configured(&spec->cluster))
        return first_configuration(spec, (uint8_t)(host->node.id - 1));
    if (!known || (!proposed[0] && hf_config_write(spec, &text) < 0))
        return NULL;
    hf_strbuf_add(&text, proposed[0] ? "" : HF_EXAMINE_IN_FORCE);
    add_needs(host, &text);
    return hf_strbuf_ok(&text) ? strdup(text.data) : NULL;
}

static char *configuration(void *user, const char *requested)
{
    bool logs = strncmp(requested, HF_EXAMINE_LOGS, strlen(HF_EXAMINE_LOGS)) == 0;
    if (!logs && strcmp(requested, HF_EXAMINE_STORAGE) != 0)
        return whole_configuration(user, requested);
    char *whole = whole_configuration(user, ""), *marked = NULL;
    if (!whole || !whole[0] || asprintf(&marked, "%s%s", requested, whole) < 0)
        return whole;
    free(whole);
    return marked;
}

static void answer(void *user, uint64_t connection, json_t *message, bool last)
{
    struct hf_host *host = user;
    (void)hf_control_reply(host->control, connection, message, last);
}

static const char *name_of(void *user, unsigned node)
{
    struct hf_host *host = user;
    const char *name = hf_core_state(host->core)->spec.nodes[node].name;
    return name[0] ? name : "an unnamed node";
}

static int on_open(struct hf_host *host)
{
    struct facts *facts = HF_STATE(host, facts);
    static const char *argv[] = {NULL, "inspect", "facts", "-", NULL};
    static const char *try_argv[] = {NULL, "inspect", "trial", "-", NULL};
    (void)snprintf(facts->program, sizeof(facts->program), "%s", hf_host_program("holdfast"));
    argv[0] = try_argv[0] = facts->program;
    struct hf_gather_options options = {
        .argv = argv,
        .self = host->node.id - 1,
        .send = send_to_all,
        .configuration = configuration,
        .try_argv = try_argv,
        .trial = hf_facts_trial_task,
        .answer = answer,
        .name = name_of,
        .user = host,
    };
    return hf_gather_new(hf_host_loop(host), &options, &facts->gather);
}

static void command_trial(struct hf_host *host, uint64_t connection, const char *instance)
{
    struct facts *facts = HF_STATE(host, facts);
    if (hf_command_instance(host, connection, instance) == HF_INSTANCE_NONE)
        return;
    hf_audit_deed(host, HF_DEED_TRIAL, instance, hf_control_user(host->control, connection));
    hf_gather_try(facts->gather, connection, host->members, instance);
}

static void on_command(struct hf_host *host, uint64_t connection,
                       const struct hf_control_request *request)
{
    struct facts *facts = HF_STATE(host, facts);
    if (request->verb == HF_CONTROL_TRIAL)
        command_trial(host, connection, request->instance);
    else
        hf_gather_ask(facts->gather, connection, host->members,
                      request->storage_only && !request->text ? HF_EXAMINE_STORAGE : request->text);
}

static void on_binary(struct hf_host *host, unsigned node, const void *data, size_t length)
{
    struct facts *facts = HF_STATE(host, facts);
    (void)hf_gather_message(facts->gather, node, data, length);
}

static void on_members(struct hf_host *host)
{
    struct facts *facts = HF_STATE(host, facts);
    hf_gather_members(facts->gather, host->members);
}

static void on_hangup(struct hf_host *host, uint64_t connection)
{
    struct facts *facts = HF_STATE(host, facts);
    hf_gather_closed(facts->gather, connection);
}

static void on_close(struct hf_host *host)
{
    struct facts *facts = HF_STATE(host, facts);
    hf_gather_free(facts->gather);
}

const struct hf_module hf_facts_module = {
    .size = sizeof(struct facts),
    .tag = "HFSF",
    .commands = HF_COMMAND(FACTS) | HF_COMMAND(TRIAL),
    .disconnected = on_members,
    .open = on_open,
    .close = on_close,
    .members = on_members,
    .binary = on_binary,
    .command = on_command,
    .hangup = on_hangup,
};
