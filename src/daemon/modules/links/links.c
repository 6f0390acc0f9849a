/* links.c - keeps the state of Corosync's network links for `status`, and logs changes. */
#include "daemon/module/module.h"

struct networks {
    struct hf_host *host;
    struct hf_group_links numbered; /* by Corosync link number */
    struct hf_status_links links;
    uint64_t links_down[HF_STATUS_NETWORKS]; /* as last logged, by network; bit = node */
    bool links_lost;                         /* a read error was logged */
};

static void log_node(struct hf_host *host, uint8_t n)
{
    struct networks *networks = HF_STATE(host, links);
    const struct hf_status_links *now = &networks->links;
    const char *name = hf_core_state(host->core)->spec.nodes[n].name;
    uint64_t bit = UINT64_C(1) << n, both = bit;
    bool differs = false;
    for (unsigned network = 0; network < HF_STATUS_NETWORKS; network++) {
        both &= now->known[network];
        differs |= ((~now->up[network] ^ networks->links_down[network]) & bit) != 0;
    }
    if (!both || !differs)
        return;
    for (unsigned network = 0; network < HF_STATUS_NETWORKS; network++)
        networks->links_down[network] =
            (networks->links_down[network] & ~bit) | (~now->up[network] & bit);
    hf_log_at(hf_warning_if(bit & ~(now->up[HF_STATUS_PRIVATE] & now->up[HF_STATUS_PUBLIC])),
              "network links to %s (node %u): private %s, public %s", name[0] ? name : "a node",
              n + 1u, now->up[HF_STATUS_PRIVATE] & bit ? "up" : "down",
              now->up[HF_STATUS_PUBLIC] & bit ? "up" : "down");
}

/* A joining node can hear of its links before it has the state that says which is which. */
static void name_links(struct hf_host *host)
{
    struct networks *networks = HF_STATE(host, links);
    unsigned swap = hf_spec_public_first(&hf_core_state(host->core)->spec);
    for (unsigned network = 0; network < HF_STATUS_NETWORKS; network++) {
        networks->links.known[network] = networks->numbered.known[network ^ swap];
        networks->links.up[network] = networks->numbered.up[network ^ swap];
    }
}

static void on_links(struct hf_host *host, const struct hf_group_links *links, const char *why)
{
    struct networks *networks = HF_STATE(host, links);
    uint64_t known = links->known[0] | links->known[1];
    _Static_assert(HF_STATUS_NETWORKS == HF_GROUP_LINKS_MAX, "a link is a network");
    networks->numbered = *links;
    name_links(host);
    for (uint8_t n = 0; n < HF_NODES_MAX; n++)
        log_node(host, n);
    if (why)
        hf_log_warning("cannot read the state of the network links to other nodes: %s; retrying",
                       why);
    else if (known && networks->links_lost)
        hf_log("the state of the network links to other nodes is available again");
    networks->links_lost = why || (networks->links_lost && !known);
}

static void on_describe(struct hf_host *host, struct hf_status_input *input)
{
    struct networks *networks = HF_STATE(host, links);
    name_links(host);
    input->links = &networks->links;
}

const struct hf_module hf_links_module = {
    .size = sizeof(struct networks),
    .links = on_links,
    .describe = on_describe,
};
