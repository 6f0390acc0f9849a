/*
 * names.c - keeps the instances' network names where the configuration says: in DNS, by whoever has
 * the instance's address; in a hosts file, on every node.
 *
 * Happy path: once a second what should be there is compared with what was set; a difference starts
 * one program (cli/validate/names_here.c), which has a deadline. Nothing waits for it.
 * Failure modes: a name server that is silent or refuses, a file that cannot be written: said in
 * the log and, at all nodes, by `holdfast status`; tried again, ever more seldom, up to once a
 * minute.
 */
#include <stdio.h>
#include <string.h>

#include "daemon/module/module.h"
#include "daemon/words/reply.h"

#define PROGRAM_MS 15000u
#define AGAIN_MS 2000u
#define AGAIN_MS_MAX 60000u
#define ANEW_MS 3600000u /* somebody may have removed it */

/* One thing to be kept: the name of an instance in DNS, or the hosts file. */
struct kept {
    uint64_t wanted; /* a sum of what it should be; 0 = nothing */
    uint64_t done;   /* the same of what was set */
    uint64_t at_ms;  /* when it is looked at again */
    uint32_t wait_ms;
    char why[200]; /* it could not be set; "" = it could */
};

struct hf_names {
    struct hf_host *host;
    struct hf_task *program;
    struct kept *doing;
    struct kept hosts;
    char hosts_path[HF_PATH_MAX]; /* where our names are; "" = nowhere */
    json_t *told[HF_NODES_MAX];   /* what each node could not set */
    struct kept dns[HF_INSTANCES_MAX];
};

static uint64_t sum_of(uint64_t sum, const char *text)
{
    for (; *text; text++)
        sum = (sum ^ (uint8_t)*text) * UINT64_C(1099511628211);
    return (sum ^ 0xff) * UINT64_C(1099511628211);
}

static bool has_name(const struct hf_instance_spec *instance)
{
    return instance->name[0] && instance->network_name[0] && instance->address[0];
}

/* ---- Telling everybody ---- */

static void add_failure(json_t *list, const char *name, const char *where, const struct kept *kept)
{
    if (kept->why[0])
        (void)json_array_append_new(list,
                                    json_pack("{s:o, s:s, s:o}", "name", hf_control_text(name),
                                              "where", where, "why", hf_control_text(kept->why)));
}

/* An empty list takes back what was told before. */
static void tell(struct hf_names *names)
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
    json_decref(names->told[node]);
    names->told[node] = json_incref(json);
}

static void on_members(struct hf_host *host)
{
    struct hf_names *names = HF_STATE(host, names);
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        if (host->members >> n & 1)
            continue;
        json_decref(names->told[n]);
        names->told[n] = NULL;
    }
    bool failed = names->hosts.why[0];
    for (uint16_t i = 0; i < HF_INSTANCES_MAX && !failed; i++)
        failed = names->dns[i].why[0];
    if (host->members && failed) /* whoever is new has not heard it */
        tell(names);
}

static void on_describe(struct hf_host *host, struct hf_status_input *input)
{
    struct hf_names *names = HF_STATE(host, names);
    input->names = names->told;
}

/* ---- Doing one thing ---- */

static void note(struct hf_names *names, struct kept *kept, const char *why)
{
    uint64_t now_ms = hf_host_now_ms(names->host);
    bool changed = strcmp(kept->why, why) != 0;
    (void)snprintf(kept->why, sizeof(kept->why), "%s", why);
    if (why[0]) {
        kept->wait_ms = kept->wait_ms ? kept->wait_ms * 2 : AGAIN_MS;
        kept->wait_ms = kept->wait_ms < AGAIN_MS_MAX ? kept->wait_ms : AGAIN_MS_MAX;
    } else {
        kept->done = kept->wanted;
        kept->wait_ms = 0;
    }
    kept->at_ms = now_ms + (why[0] ? kept->wait_ms : ANEW_MS);
    if (!changed)
        return;
    if (why[0])
        hf_log("cannot update a network name: %s", why);
    else
        hf_log("network name updates are working again");
    tell(names);
}

static void ended(void *user, int status, const char *output)
{
    struct hf_names *names = user;
    struct kept *kept = names->doing;
    json_t *answer = hf_task_json(status, output);
    const char *said = json_string_value(json_object_get(answer, "why"));
    names->doing = NULL;
    note(names, kept,
         status != 0               ? "the name update process failed or timed out"
         : !json_is_object(answer) ? "the name update process returned no result"
         : said                    ? said
                                   : "");
    json_decref(answer);
}

/* Consumes task. */
static void start(struct hf_names *names, struct kept *kept, json_t *task)
{
    names->doing = kept;
    hf_host_run(
        names->host, &names->program,
        &(struct hf_task_options){.argv = HF_ARGV("holdfast", "inspect", "network-names", "-"),
                                  .input = task,
                                  .timeout_ms = PROGRAM_MS,
                                  .done = ended,
                                  .user = names});
}

/* ---- What should be there ---- */

static bool is_due(const struct hf_names *names, const struct kept *kept)
{
    bool differs = kept->wanted != kept->done;
    return (kept->wanted || differs) &&
           (hf_host_now_ms(names->host) >= kept->at_ms || (differs && !kept->why[0]));
}

static uint64_t wanted_in_dns(struct hf_names *names, uint16_t i)
{
    const struct hf_state *state = hf_core_state(names->host->core);
    const struct hf_cluster_spec *cluster = &state->spec.cluster;
    const struct hf_instance_spec *instance = &state->spec.instances[i];
    struct hf_local_view here;
    if (!cluster->dns_server[0] || !has_name(instance))
        return 0;
    hf_core_local_view(names->host->core, i, &here);
    if (!here.address_up || state->instances[i].owner != hf_core_self(names->host->core))
        return 0;
    uint64_t sum = sum_of(state->instances[i].generation, instance->network_name);
    sum = sum_of(sum_of(sum, instance->address), cluster->dns_server);
    return sum_of(sum_of(sum, cluster->dns_zone), cluster->dns_key_file) | 1;
}

static void set_in_dns(struct hf_names *names, uint16_t i)
{
    const struct hf_spec *spec = &hf_core_state(names->host->core)->spec;
    const struct hf_cluster_spec *cluster = &spec->cluster;
    start(names, &names->dns[i],
          json_pack("{s:{s:s, s:s, s:s}, s:s, s:s}", "dns", "server", cluster->dns_server, "zone",
                    cluster->dns_zone, "key_file", cluster->dns_key_file, "name",
                    spec->instances[i].network_name, "address", spec->instances[i].address));
}

/* So that it is set anew when it is wanted again, and no failure of it is told any longer. */
static void forget(struct hf_names *names, struct kept *kept)
{
    bool failed = kept->why[0];
    *kept = (struct kept){0};
    if (failed)
        tell(names);
}

/* An instance that has left this node, or lost its name, is nobody's failure here. */
static bool follow_dns(struct hf_names *names)
{
    for (uint16_t i = 0; i < hf_core_state(names->host->core)->instance_end; i++) {
        struct kept *kept = &names->dns[i];
        kept->wanted = wanted_in_dns(names, i);
        if (kept->wanted && is_due(names, kept)) {
            set_in_dns(names, i);
            return true;
        }
        if (!kept->wanted)
            forget(names, kept);
    }
    return false;
}

static void set_in_file(struct hf_names *names, const char *path, bool all)
{
    const struct hf_spec *spec = &hf_core_state(names->host->core)->spec;
    json_t *list = json_array();
    for (uint16_t i = 0; all && i < HF_INSTANCES_MAX; i++)
        if (has_name(&spec->instances[i]))
            (void)json_array_append_new(list, json_pack("{s:s, s:s}", "name",
                                                        spec->instances[i].network_name, "address",
                                                        spec->instances[i].address));
    start(
        names, &names->hosts,
        json_pack("{s:s, s:s, s:o}", "hosts", path, "cluster", spec->cluster.name, "names", list));
}

static bool follow_hosts(struct hf_names *names)
{
    const struct hf_spec *spec = &hf_core_state(names->host->core)->spec;
    const char *path = spec->cluster.names_hosts;
    struct kept *kept = &names->hosts;
    if (names->hosts_path[0] && strcmp(names->hosts_path, path) != 0) { /* elsewhere from now on */
        forget(names, kept);
        set_in_file(names, names->hosts_path, false);
        names->hosts_path[0] = '\0';
        return true;
    }
    kept->wanted = path[0] ? sum_of(1, path) | 1 : 0;
    for (uint16_t i = 0; path[0] && i < HF_INSTANCES_MAX; i++)
        if (has_name(&spec->instances[i]))
            kept->wanted = sum_of(sum_of(kept->wanted, spec->instances[i].network_name),
                                  spec->instances[i].address) |
                           1;
    if (!kept->wanted)
        forget(names, kept);
    if (!kept->wanted || !is_due(names, kept))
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
    if (names->program || names->doing || view.condition != HF_CORE_MEMBER)
        return;
    if (!follow_dns(names))
        (void)follow_hosts(names);
}

static void on_close(struct hf_host *host)
{
    struct hf_names *names = HF_STATE(host, names);

    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        json_decref(names->told[n]);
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
