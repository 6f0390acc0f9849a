/*
 * rules_clients.c - whether clients can connect, and whether they need a password.
 *
 * The findings are warnings, because the cluster itself works. They still block the verdict.
 */
#include "base/json.h"
#include "validate/rules.h"

#define NOT_TRIED "that needs version 0.4.0 or later, and `holdfast validate` without a file"

/* Holdfast has a client library for the engines whose TLS it manages. */
static bool is_tried(const struct hf_instance_spec *instance)
{
    return hf_engine(instance->engine.type)->is & HF_HAS_TLS;
}

static const json_t *attempts_of(const struct hf_run *run, const struct hf_instance_spec *instance,
                                 unsigned n)
{
    return json_object_get(hf_fact(run->in->facts[n], "connections"), instance->name);
}

/* On shared disks, a list of hosts has all possible owners, and only the owner listens. */
static bool should_listen(const struct hf_run *run, const struct hf_instance_spec *instance,
                          const json_t *attempt)
{
    return !hf_fact(attempt, "node") || hf_spec_is_group(instance) ||
           hf_json_is(attempt, "node", hf_owner_now(run, instance));
}

/* False while a possible owner has not reported, because that node may have the address. */
static bool is_skipped_by_all(const struct hf_run *run, const struct hf_instance_spec *instance,
                              const char *host)
{
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        const json_t *attempts = attempts_of(run, instance, n);
        if (!attempts && hf_owners(run, instance) >> n & 1)
            return false;
        for (size_t k = 0; k < json_array_size(attempts); k++) {
            const json_t *attempt = json_array_get(attempts, k);
            if (hf_json_is(attempt, "host", host) && !hf_json_is(attempt, "result", "skipped"))
                return false;
        }
    }
    return true;
}

static void judge_attempt(struct hf_run *run, const struct hf_instance_spec *instance,
                          const char *node, const json_t *attempt)
{
    const char *host = hf_fact_text(attempt, "host"), *name = instance->name;
    int port = (int)hf_fact_number(attempt, "port", 0);
    if (hf_json_is(attempt, "result", "failed"))
        hf_saw(run, HF_RESULT_WARNING, node, "instance %s: cannot connect to %s, port %d: %s", name,
               host, port, hf_fact_text(attempt, "text"));
    else if (hf_json_is(attempt, "result", "reached") || hf_json_is(attempt, "result", "open"))
        hf_saw(run, HF_RESULT_PASS, node, "instance %s: connected to %s, port %d, %s", name, host,
               port,
               hf_json_bool(attempt, "tls") ? "and verified the certificate"
                                            : "without verifying a certificate");
    else if (!hf_json_is(attempt, "result", "skipped"))
        hf_saw(run, HF_RESULT_NOT_RUN, node, "instance %s: there was no time to connect to %s",
               name, host);
    else if (is_skipped_by_all(run, instance, host))
        hf_saw(run, HF_RESULT_WARNING, "",
               "instance %s: cannot connect to %s: no node has that address", name, host);
}

/* `holdfast databases` omits a replica that no client can reach. */
static void judge_node(struct hf_run *run, const struct hf_instance_spec *instance, unsigned n)
{
    const json_t *attempts = attempts_of(run, instance, n);
    const char *node = hf_node_name(run, n);
    for (size_t k = 0; k < json_array_size(attempts); k++) {
        const json_t *attempt = json_array_get(attempts, k);
        if (!hf_json_bool(attempt, "unlisted") && should_listen(run, instance, attempt))
            judge_attempt(run, instance, node, attempt);
    }
    if (json_array_size(attempts) || !(hf_owners(run, instance) >> n & 1))
        return;
    if (!run->in->facts[n])
        hf_saw(run, HF_RESULT_NOT_RUN, node, "the node was not checked");
    else if (!attempts && !(instance->copies.follows && hf_fact(run->in->facts[n], "connections")))
        hf_saw(run, HF_RESULT_NOT_RUN, node, "instance %s: no connection was tried; " NOT_TRIED,
               instance->name);
    else if (!instance->copies.follows) {
        hf_saw(run, HF_RESULT_WARNING, "", "instance %s has no connection string", instance->name);
        hf_advise(run, "Set `address` or `network_name` on the instance.");
    }
}

void hf_rule_connection(struct hf_run *run)
{
    HF_EACH_INSTANCE(run, i, instance)
    {
        if (!is_tried(instance))
            continue;
        hf_about(run, instance);
        if (run->in->status && !hf_owner_now(run, instance)[0])
            hf_saw(run, HF_RESULT_NOT_RUN, "", "instance %s is not running", instance->name);
        else
            for (unsigned n = 0; n < HF_NODES_MAX; n++)
                judge_node(run, instance, n);
    }
}

/* ---- Access rules ---- */

/* Returns whether the node has examined a running server. */
static bool judge_rules(struct hf_run *run, const struct hf_instance_spec *instance, unsigned n)
{
    const json_t *found =
        hf_fact(json_object_get(hf_fact(run->in->facts[n], "examined"), instance->name), "access");
    for (size_t k = 0; k < json_array_size(found); k++) {
        const char *text = json_string_value(json_array_get(found, k));
        hf_saw(run, HF_RESULT_WARNING, hf_node_name(run, n), "instance %s: %s", instance->name,
               text ? text : "?");
    }
    if (found && !json_array_size(found))
        hf_saw(run, HF_RESULT_PASS, hf_node_name(run, n),
               "instance %s: the server admits clients from the network, and only with a password",
               instance->name);
    return found != NULL;
}

static void judge_logins(struct hf_run *run, const struct hf_instance_spec *instance, unsigned n)
{
    for (size_t k = 0; k < json_array_size(attempts_of(run, instance, n)); k++) {
        const json_t *attempt = json_array_get(attempts_of(run, instance, n), k);
        if (hf_json_is(attempt, "result", "open") && should_listen(run, instance, attempt))
            hf_saw(run, HF_RESULT_WARNING, hf_node_name(run, n),
                   "instance %s: %s logged in at %s without a password", instance->name,
                   hf_fact_text(attempt, "text"), hf_fact_text(attempt, "host"));
    }
}

static void tell_unread(struct hf_run *run, const struct hf_instance_spec *instance,
                        const char *node, bool tried)
{
    hf_saw(run, HF_RESULT_NOT_RUN, node, "instance %s: the access rules were not read; %s",
           instance->name, tried ? "the server is not running or did not answer" : NOT_TRIED);
}

void hf_rule_access(struct hf_run *run)
{
    HF_EACH_INSTANCE(run, i, instance)
    {
        uint64_t examined = 0, tried = 0, owners = hf_owners(run, instance);
        if (!is_tried(instance))
            continue;
        hf_about(run, instance);
        for (unsigned n = 0; n < HF_NODES_MAX; n++) {
            examined |= (uint64_t)judge_rules(run, instance, n) << n;
            tried |= (uint64_t)(!run->in->facts[n] || hf_fact(run->in->facts[n], "connections"))
                     << n;
        }
        for (unsigned n = 0; n < HF_NODES_MAX; n++) {
            judge_logins(run, instance, n);
            if (hf_spec_is_group(instance) && (owners & ~examined) >> n & 1)
                tell_unread(run, instance, hf_node_name(run, n), tried >> n & 1);
        }
        if (!examined && !hf_spec_is_group(instance))
            tell_unread(run, instance, "", !(owners & ~tried));
    }
}
