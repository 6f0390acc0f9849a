/* pacemaker_addresses.c - converts IP address resources and cloud address agents to `address`. */
#include <stdio.h>
#include <string.h>

#include "base/match.h"
#include "config/address.h"
#include "import/pacemaker_impl.h"

bool hf_import_is_address_agent(const json_t *resource)
{
    static const char *const types[] = {"aliyun-vpc-move-ip",
                                        "aws-vpc-move-ip",
                                        "awsvip",
                                        "gcp-vpc-move-ip",
                                        "gcp-vpc-move-route",
                                        "gcp-vpc-move-vip",
                                        "ocivip",
                                        "openstack-virtual-ip",
                                        NULL};
    return hf_word_in(strcmp, hf_json_text(resource, "type"), types);
}

void hf_import_address_of(const struct hf_part *part, char ret[HF_ADDRESS_MAX])
{
    static const char *const names[] = {
        "ipv6addr", "secondary_private_ip", "alias_ip", "ip", "address", NULL};
    const char *text = "";
    struct hf_subnet parsed;
    for (size_t k = 0; names[k] && !text[0]; k++)
        text = hf_part_param(part, names[k]);
    text = text[0] ? text + strspn(text, " ") : "FILL-IN";
    (void)snprintf(ret, HF_ADDRESS_MAX, "%.*s", (int)strcspn(text, "/ "), text);
    if (hf_config_address_parse(ret, &parsed))
        hf_address_print(&parsed, ret);
}

const struct hf_part *hf_import_agent_for(const struct hf_importing *importing,
                                          const struct hf_part *part)
{
    char wanted[HF_ADDRESS_MAX];
    char moved[HF_ADDRESS_MAX];
    hf_import_address_of(part, wanted);
    for (unsigned p = part->set; p < importing->part_count; p++) {
        const struct hf_part *agent = &importing->parts[p];
        if (agent->set != part->set || !hf_import_is_address_agent(agent->resource))
            continue;
        hf_import_address_of(agent, moved);
        if (strcmp(wanted, moved) == 0)
            return agent;
    }
    return NULL;
}

/* An agent and an IPaddr2 resource with the same address share the agent's entry. */
static bool has_entry(const struct hf_writing *writing, const struct hf_part *part)
{
    return hf_import_is_address_agent(part->resource) ||
           !hf_import_agent_for(writing->importing, part);
}

static void write_entry(struct hf_writing *writing, const struct hf_part *part)
{
    char address[HF_ADDRESS_MAX];
    bool agent = hf_import_is_address_agent(part->resource);
    hf_import_address_of(part, address);
    hf_strbuf_add(writing->out, agent ? "{ip: " : "");
    hf_import_value(writing->out, address);
    if (agent) {
        hf_import_write_agent(writing, part->resource);
        hf_import_left(writing->importing, HF_PART_AT(part),
                       "Keep the agent and its credentials on every node. Verify with a switchover "
                       "and a power cut that it works without Pacemaker.",
                       "%s is moved by %s, which has not been tested with Holdfast", address,
                       hf_json_text(part->resource, "type"));
    }
    hf_strbuf_add(writing->out, "  ");
    hf_import_comment(writing->out, "%s", hf_json_text(part->resource, "id"));
}

void hf_import_write_addresses(struct hf_writing *writing)
{
    static const char *const read[] = {"ip", "ipv6addr", "cidr_netmask", NULL};
    const struct hf_part *engine = &writing->importing->parts[writing->found->engine];
    unsigned count = 0;
    HF_EACH_PART(part, writing, HF_PART_ADDRESS)
    {
        count += has_entry(writing, part);
    }
    if (!count && engine->role <= HF_PART_MARIADB && !hf_import_is_replicated(engine))
        hf_strbuf_add(writing->out,
                      "    address: none  # listens on the public address of its owner\n");
    hf_strbuf_add(writing->out, count > 1 ? "    address:\n" : "");
    HF_EACH_PART(part, writing, HF_PART_ADDRESS)
    {
        if (has_entry(writing, part)) {
            hf_strbuf_add(writing->out, count > 1 ? "      - " : "    address: ");
            write_entry(writing, part);
        }
        if (!hf_import_is_address_agent(part->resource))
            hf_import_tell_params(writing->importing, part->resource, read, NULL);
    }
}
