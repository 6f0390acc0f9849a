/* doubt.c - what a file may state, and hardly means. */
#include "config/doubt.h"

#include "config/address.h"
#include "config/unit.h"

bool hf_config_doubts_patience(const struct hf_spec *spec, struct hf_strbuf *out)
{
    const struct hf_instance_spec *tightest = NULL;
    uint32_t least_ms = HF_WITHIN_UNLIMITED, patience_ms = spec->cluster.patience_ms;
    if (!spec->cluster.patience_stated)
        return false;
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *one = &spec->instances[i];
        if (!one->name[0] || !(hf_engine(one->engine.type)->is & HF_IS_DATABASE))
            continue;
        uint32_t ms = one->recovery.within_ms ? one->recovery.within_ms : HF_CONFIG_WITHIN_MS;
        tightest = ms < least_ms ? one : tightest;
        least_ms = ms < least_ms ? ms : least_ms;
    }
    if (patience_ms <= (tightest ? least_ms / 2 : HF_CONFIG_WITHIN_MS))
        return false;
    hf_strbuf_add(out, "the failover delay (timings.failover_delay) is ");
    hf_unit_format(HF_KIND_DURATION, patience_ms, out);
    hf_strbuf_add(out, ": when a node fails, clients wait that long before the failover begins");
    if (!tightest)
        return true;
    hf_strbuf_addf(out, "; that uses %s the recovery time target, recovery.within, of %s (",
                   patience_ms < least_ms ? "most of" : "all of", tightest->name);
    hf_unit_format(HF_KIND_DURATION, least_ms, out);
    hf_strbuf_add(out, tightest->recovery.within_ms ? ")" : ", the default)");
    return true;
}

static const struct hf_node_spec *find_loopback(const struct hf_spec *spec)
{
    for (const struct hf_node_spec *node = spec->nodes; node < spec->nodes + HF_NODES_MAX; node++)
        if (node->name[0] && (hf_config_address_is_loopback(node->public_address) ||
                              hf_config_address_is_loopback(node->private_address)))
            return node;
    return NULL;
}

static bool backs_up_nothing(const struct hf_spec *spec)
{
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++)
        if (spec->instances[i].name[0] && spec->instances[i].ship != HF_SHIP_NO)
            return false;
    return spec->cluster.shipping.folder[0] || spec->cluster.shipping.archive[0];
}

void hf_config_doubts(const char *verb, const struct hf_spec *before, const struct hf_spec *spec,
                      struct hf_strbuf *out)
{
    const struct hf_node_spec *node = find_loopback(spec);
    if (node && !(before && find_loopback(before)))
        hf_strbuf_addf(out,
                       "holdfast %s: warning: node %s has a loopback address, which other hosts "
                       "cannot reach\n"
                       "  Use the address of one of its network interfaces.\n",
                       verb, node->name);
    if (backs_up_nothing(spec) && !(before && backs_up_nothing(before)))
        hf_strbuf_addf(out,
                       "holdfast %s: warning: a backup destination is configured, but no instance "
                       "is backed up\n"
                       "  Add `backup: %s` to each instance that you want to back up.\n",
                       verb, spec->cluster.shipping.archive[0] ? "commands" : "true");
}
