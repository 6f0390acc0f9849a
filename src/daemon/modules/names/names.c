/*
 * names.c - publishes the instances' network names. The owner updates DNS, and every node updates
 * its hosts file.
 *
 * Each second, a difference from what was last set starts one background process
 * (cli/validate/names_here.c). A failure is logged, shown by `status` on all nodes, and retried
 * with a delay that grows to one minute.
 */
#include <stdio.h>
#include <string.h>

#include "daemon/module/module.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"

#define PROGRAM_MS 15000u
#define RETRY_MS 2000u
#define RETRY_MS_MAX 60000u
#define REFRESH_MS 3600000u /* in case someone removed the name */

/* A DNS name or the hosts file. */
struct entry {
    uint64_t wanted; /* hash of the desired content; 0 = none */
    uint64_t done;   /* hash of what was last set */
    uint64_t at_ms;  /* next retry or refresh */
    uint32_t wait_ms;
    char why[200]; /* the last error, or "" */
};

struct hf_names {
    struct hf_host *host;
    struct hf_task *program;
    struct entry *updating;
    struct entry hosts;
    char hosts_path[HF_PATH_MAX]; /* the file last written, or "" */
    json_t *errors[HF_NODES_MAX]; /* errors by node: [{"name","where","why"}] */
    struct entry dns[HF_INSTANCES_MAX];
};

static uint64_t sum_of(uint64_t sum, const char *text)
{
    for (; *text; text++)
        sum = (sum ^ (uint8_t)*text) * UINT64_C(1099511628211);
    return (sum ^ 0xff) * UINT64_C(1099511628211);
}

static uint64_t sum_of_addresses(uint64_t sum, const struct hf_instance_spec *instance)
{
    for (unsigned k = 0; hf_spec_address(instance, k); k++)
        sum = sum_of(sum, hf_spec_address(instance, k));
    return sum;
}

static bool has_name(const struct hf_instance_spec *instance)
{
    return instance->name[0] && instance->network_name[0] && instance->address[0];
}

/* ---- Reporting errors ---- */

static void add_failure(json_t *list, const char *name, const char *where,
                        const struct entry *entry)
{
    if (entry->why[0])
        (void)json_array_append_new(list,
                                    json_pack("{s:o, s:s, s:o}", "name", hf_control_text(name),
                                              "where", where, "why", hf_control_text(entry->why)));
}

/* An empty list clears the previous report. */
static void send_errors(struct hf_names *names)
{
    const struct hf_spec *spec = &hf_core_state(names->host->core)->spec;

    json_t *list = json_array();
    for (uint16_t i = 0; i < HF_INSTANCES_MAX && json_array_size(list) < 64; i++)
        add_failure(list, spec->instances[i].network_name, "DNS", &names->dns[i]);
    add_failure(list, "", names->hosts_path, &names->hosts);
    (void)hf_message_send(names->host, &hf_names_module, list);
}

static void on_message(struct hf_host *host, unsigned node, json_t *json)
{
    struct hf_names *names = HF_STATE(host, names);
    if (!json_is_array(json))
        return;
    json_decref(names->errors[node]);
    names->errors[node] = json_incref(json);
}

static void on_members(struct hf_host *host)
{
    struct hf_names *names = HF_STATE(host, names);
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        if (host->members >> n & 1)
            continue;
        json_decref(names->errors[n]);
        names->errors[n] = NULL;
    }
    bool failed = names->hosts.why[0];
    for (uint16_t i = 0; i < HF_INSTANCES_MAX && !failed; i++)
        failed = names->dns[i].why[0];
    if (host->members && failed) /* for new members */
        send_errors(names);
}

static void on_describe(struct hf_host *host, struct hf_status_input *input)
{
    struct hf_names *names = HF_STATE(host, names);
    input->names = names->errors;
}

/* ---- Running an update ---- */

static void record_result(struct hf_names *names, struct entry *entry, const char *why)
{
    uint64_t now_ms = hf_host_now_ms(names->host);
    bool changed = strcmp(entry->why, why) != 0;
    (void)snprintf(entry->why, sizeof(entry->why), "%s", why);
    if (why[0]) {
        entry->wait_ms = entry->wait_ms ? entry->wait_ms * 2 : RETRY_MS;
        entry->wait_ms = entry->wait_ms < RETRY_MS_MAX ? entry->wait_ms : RETRY_MS_MAX;
    } else {
        entry->done = entry->wanted;
        entry->wait_ms = 0;
    }
    entry->at_ms = now_ms + (why[0] ? entry->wait_ms : REFRESH_MS);
    if (!changed)
        return;
    if (why[0])
        hf_log_warning("cannot update a network name: %s", why);
    else
        hf_log("network name updates are working again");
    send_errors(names);
}

static void ended(void *user, int status, const char *output)
{
    struct hf_names *names = user;
    struct entry *entry = names->updating;
    json_t *answer = hf_task_json(status, output);
    const char *error = json_string_value(json_object_get(answer, "why"));
    names->updating = NULL;
    record_result(names, entry,
                  status != 0               ? "the name update process failed or timed out"
                  : !json_is_object(answer) ? "the name update process returned no result"
                  : error                   ? error
                                            : "");
    json_decref(answer);
}

/* Consumes task. */
static void start(struct hf_names *names, struct entry *entry, json_t *task)
{
    names->updating = entry;
    hf_host_run(
        names->host, &names->program,
        &(struct hf_task_options){.argv = HF_ARGV("holdfast", "inspect", "network-names", "-"),
                                  .input = task,
                                  .timeout_ms = PROGRAM_MS,
                                  .done = ended,
                                  .user = names});
}

/* ---- Desired names ---- */

static bool is_due(const struct hf_names *names, const struct entry *entry)
{
    bool differs = entry->wanted != entry->done;
    return (entry->wanted || differs) &&
           (hf_host_now_ms(names->host) >= entry->at_ms || (differs && !entry->why[0]));
}

static uint64_t wanted_in_dns(struct hf_names *names, uint16_t i)
{
    const struct hf_state *state = hf_core_state(names->host->core);
    const struct hf_cluster_spec *cluster = &state->spec.cluster;
    const struct hf_instance_spec *instance = &state->spec.instances[i];
    struct hf_local_view here;
    if (!cluster->dns_server[0] || !has_name(instance) || hf_copy_is_standby(state, i))
        return 0;
    /* The addresses of a configured primary follow the primary role. */
    uint16_t holder = hf_copy_meant(state, i);
    hf_core_local_view(names->host->core, holder, &here);
    if (!here.address_up || state->instances[holder].owner != hf_core_self(names->host->core))
        return 0;
    uint64_t sum = sum_of(state->instances[holder].generation, instance->network_name);
    sum = sum_of(sum_of_addresses(sum, instance), cluster->dns_server);
    return sum_of(sum_of(sum, cluster->dns_zone), cluster->dns_key_file) | 1;
}

static void set_in_dns(struct hf_names *names, uint16_t i)
{
    const struct hf_spec *spec = &hf_core_state(names->host->core)->spec;
    const struct hf_cluster_spec *cluster = &spec->cluster;
    start(names, &names->dns[i],
          json_pack("{s:{s:s, s:s, s:s}, s:s, s:s, s:o}", "dns", "server", cluster->dns_server,
                    "zone", cluster->dns_zone, "key_file", cluster->dns_key_file, "name",
                    spec->instances[i].network_name, "address", spec->instances[i].address,
                    "addresses", hf_json_addresses(&spec->instances[i])));
}

/* Clears the error, and forces an update when the name is next needed. */
static void forget(struct hf_names *names, struct entry *entry)
{
    bool failed = entry->why[0];
    *entry = (struct entry){0};
    if (failed)
        send_errors(names);
}

/* Returns whether an update started. Forgets names that this node no longer owns. */
static bool update_dns(struct hf_names *names)
{
    for (uint16_t i = 0; i < hf_core_state(names->host->core)->instance_end; i++) {
        struct entry *entry = &names->dns[i];
        entry->wanted = wanted_in_dns(names, i);
        if (entry->wanted && is_due(names, entry)) {
            set_in_dns(names, i);
            return true;
        }
        if (!entry->wanted)
            forget(names, entry);
    }
    return false;
}

static void set_in_file(struct hf_names *names, const char *path, bool all)
{
    const struct hf_spec *spec = &hf_core_state(names->host->core)->spec;
    json_t *list = json_array();
    for (uint16_t i = 0; all && i < HF_INSTANCES_MAX; i++)
        for (unsigned k = 0;
             has_name(&spec->instances[i]) && hf_spec_address(&spec->instances[i], k); k++)
            (void)json_array_append_new(list, json_pack("{s:s, s:s}", "name",
                                                        spec->instances[i].network_name, "address",
                                                        hf_spec_address(&spec->instances[i], k)));
    start(
        names, &names->hosts,
        json_pack("{s:s, s:s, s:o}", "hosts", path, "cluster", spec->cluster.name, "names", list));
}

static bool update_hosts(struct hf_names *names)
{
    const struct hf_spec *spec = &hf_core_state(names->host->core)->spec;
    const char *path = spec->cluster.names_hosts;
    struct entry *entry = &names->hosts;
    if (names->hosts_path[0] && strcmp(names->hosts_path, path) != 0) { /* the path changed */
        forget(names, entry);
        set_in_file(names, names->hosts_path, false);
        names->hosts_path[0] = '\0';
        return true;
    }
    entry->wanted = path[0] ? sum_of(1, path) | 1 : 0;
    for (uint16_t i = 0; path[0] && i < HF_INSTANCES_MAX; i++)
        if (has_name(&spec->instances[i]))
            entry->wanted = sum_of_addresses(sum_of(entry->wanted, spec->instances[i].network_name),
                                             &spec->instances[i]) |
                            1;
    if (!entry->wanted)
        forget(names, entry);
    if (!entry->wanted || !is_due(names, entry))
        return false;
    (void)snprintf(names->hosts_path, sizeof(names->hosts_path), "%s", path);
    set_in_file(names, path, true);
    return true;
}

static void on_tick(struct hf_host *host)
{
    struct hf_names *names = HF_STATE(host, names);
    struct hf_core_view view;
    hf_core_view(host->core, &view);
    if (names->program || names->updating || view.condition != HF_CORE_MEMBER)
        return;
    if (!update_dns(names))
        (void)update_hosts(names);
}

static void on_close(struct hf_host *host)
{
    struct hf_names *names = HF_STATE(host, names);
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        json_decref(names->errors[n]);
}

const struct hf_module hf_names_module = {
    .size = sizeof(struct hf_names),
    .tag = "HFSN",
    .close = on_close,
    .tick = on_tick,
    .members = on_members,
    .message = on_message,
    .describe = on_describe,
};
