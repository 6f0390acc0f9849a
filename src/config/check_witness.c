#include <string.h>

#include "config/check.h"

/* A host that fails with a node would take two votes away at once. */
static void check_apart(struct hf_reader *r, const struct hf_yaml *at)
{
    const char *host = r->spec->cluster.witness_host;
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        const struct hf_node_spec *node = &r->spec->nodes[n];
        if (!node->name[0] ||
            (strcmp(host, node->name) != 0 && strcmp(host, node->public_address) != 0 &&
             strcmp(host, node->private_address) != 0))
            continue;
        hf_fault(r, at,
                 "witness.host %s is the cluster node %s.\n"
                 "  A failure of that node would lose two votes. Use a host outside the cluster.",
                 host, node->name);
        return;
    }
}

/* Two nodes that had its vote one after the other know nothing of each other's decisions; only the
 * generation in a reservation tells the second one what the first one did. */
static void check_reserves(struct hf_reader *r, const struct hf_yaml *at)
{
    const struct hf_cluster_spec *cluster = &r->spec->cluster;
    bool replicated = false, others = false;
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        if (r->instances[i])
            *(hf_spec_is_group(&r->spec->instances[i]) ? &replicated : &others) = true;
    }
    if (replicated && !others)
        return; /* core/tiebreak.h */
    for (unsigned f = 0; f < cluster->fencing_count; f++) {
        if (cluster->fencing[f] == HF_FENCING_RESERVATION)
            return;
    }
    hf_fault(r, at,
             "witness.host requires `reservation` in fencing.\n"
             "  A witness host stores no cluster state, so a returning node needs disk "
             "reservations to detect instances started elsewhere. Without reservations, use a "
             "third node.");
}

void hf_check_witness(struct hf_reader *r)
{
    const struct hf_cluster_spec *cluster = &r->spec->cluster;
    const struct hf_yaml *witness = hf_yaml_get(r->root, "witness");
    bool disk = hf_yaml_get(witness, "disk"), host = hf_yaml_get(witness, "host");
    hf_reader_enter(r, "", "");
    if (!witness)
        return;
    if (disk && host)
        hf_fault(r, hf_check_at(witness, "host"),
                 "witness has both a disk and a host.\n"
                 "  A cluster can have only one witness. Remove either `disk` or `host`.");
    else if (!disk && !host)
        hf_fault(r, witness,
                 "witness has neither a disk nor a host.\n"
                 "  Use `witness: {disk: /dev/disk/by-id/...}` or `witness: {host: NAME}`.");
    else if (disk && (hf_yaml_get(witness, "port") || hf_yaml_get(witness, "tls")))
        hf_fault(r, witness,
                 "witness.port and witness.tls apply only to a witness host.\n"
                 "  Remove them when you use a witness disk.");
    if (!cluster->witness_host[0])
        return;
    check_apart(r, hf_check_at(witness, "host"));
    check_reserves(r, hf_check_at(witness, "host"));
}
