/* The witness: a disk that every node sees, or a host that every node reaches. Rows of the table of
 * quorum. */
#include <string.h>

#include "validate/rules.h"

static void one_disk(struct hf_run *run, unsigned n, const json_t *facts)
{
    const char *device = run->spec->cluster.witness_disk;
    bool there = hf_fact_disk(facts, device);
    hf_saw(run, there ? HF_RESULT_PASS : HF_RESULT_FAIL, hf_node_name(run, n),
           "the witness disk %s %s", device, there ? "is present" : "is missing");
}

/* A node looks for the host that its cluster has: of another one it knows nothing yet. */
static void one_host(struct hf_run *run, unsigned n, const json_t *facts)
{
    const struct hf_cluster_spec *cluster = &run->spec->cluster;
    const char *host = cluster->witness_host;
    json_int_t port = cluster->witness_port ? cluster->witness_port : (json_int_t)HF_WITNESS_PORT;
    if (strcmp(hf_fact_text(facts, "witness.host"), host) != 0 ||
        hf_fact_number(facts, "witness.port", 0) != port) {
        hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n),
               "witness host %s can be checked only after the configuration is applied", host);
        return;
    }
    bool answers = json_is_true(hf_fact(facts, "witness.answers"));
    hf_saw(run, answers ? HF_RESULT_PASS : HF_RESULT_FAIL, hf_node_name(run, n),
           "witness host %s %s on port %lld", host, answers ? "responds" : "does not respond",
           (long long)port);
}

void hf_rule_witness(struct hf_run *run)
{
    if (run->spec->cluster.witness_disk[0])
        hf_each_with(run, hf_all_nodes(run), "disks", one_disk);
    else if (run->spec->cluster.witness_host[0])
        hf_each_with(run, hf_all_nodes(run), "witness", one_host);
    else
        hf_no_need(run, "no witness is configured");
}

static void one_service(struct hf_run *run, unsigned n, const json_t *facts)
{
    bool here = json_is_true(hf_fact(facts, "witness.installed"));
    hf_saw(run, here ? HF_RESULT_PASS : HF_RESULT_FAIL, hf_node_name(run, n),
           "corosync-qdevice is %s", here ? "installed" : "not installed");
}

void hf_rule_witness_service(struct hf_run *run)
{
    if (run->spec->cluster.witness_host[0])
        hf_each_with(run, hf_all_nodes(run), "witness", one_service);
    else
        hf_saw(run, HF_RESULT_PASS, "", "corosync-qdevice is not needed without a witness host");
}

static void one_certificate(struct hf_run *run, unsigned n, const json_t *facts)
{
    const json_t *certificate = json_object_get(hf_fact(facts, "witness"), "certificate");
    if (!json_is_boolean(certificate)) {
        hf_saw(run, HF_RESULT_NOT_RUN, hf_node_name(run, n), "certutil did not answer in time");
        return;
    }
    bool here = json_is_true(certificate);
    hf_saw(run, here ? HF_RESULT_PASS : HF_RESULT_FAIL, hf_node_name(run, n),
           "this node has %s for the witness host", here ? "a certificate" : "no certificate");
}

void hf_rule_witness_certificate(struct hf_run *run)
{
    const struct hf_cluster_spec *cluster = &run->spec->cluster;
    if (!cluster->witness_host[0])
        hf_saw(run, HF_RESULT_PASS, "", "no certificate is needed without a witness host");
    else if (cluster->witness_tls == HF_WITNESS_TLS_OFF)
        hf_saw(run, HF_RESULT_WARNING, "",
               "witness.tls is off, so anyone on the network can interfere with the witness vote");
    else
        hf_each_with(run, hf_all_nodes(run), "witness", one_certificate);
}
