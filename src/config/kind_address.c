/* kind_address.c - reads and writes the lists of addresses of an instance. */
#include <string.h>
#include <strings.h>

#include "base/cut.h"
#include "config/kind.h"
#include "config/text.h"

#define ENTRY(field) HF_FIELD(hf_address_agent_spec, field)

static const struct hf_key entry_keys[] = {
    {.name = "ip",
     .kind = HF_KIND_ADDRESS,
     .required = true,
     ENTRY(ip),
     .example = "10.77.0.101",
     .doc = "virtual IP address"},
    {.name = "agent",
     .kind = HF_KIND_AGENT,
     ENTRY(agent),
     .example = "heartbeat/IPaddr2",
     .doc = "OCF agent that moves the address"},
    {.name = "settings",
     .kind = HF_KIND_SETTINGS,
     ENTRY(settings),
     .example = "{ip: 10.77.0.101}",
     .doc = "parameters of the agent"},
    {0},
};

/* The settings belong to the agent, so the rules of the instance's engine do not apply to them. */
static void read_map(struct hf_reader *r, const struct hf_yaml *item,
                     struct hf_address_agent_spec *entry)
{
    const struct hf_engine *engine = r->engine;
    unsigned engine_is = r->engine_is;
    r->engine = hf_engine(HF_ENGINE_KINDS);
    r->engine_is = HF_ENGINE_ANY;
    hf_read_map(r, entry_keys, item, entry);
    r->engine = engine;
    r->engine_is = engine_is;
    if (entry->settings[0] && !hf_yaml_get(item, "agent"))
        hf_fault(r, item,
                 "address.settings requires an agent.\n"
                 "  Add `agent: PROVIDER/TYPE`, or remove the settings.");
}

static void read_entry(struct hf_reader *r, const struct hf_yaml *item,
                       struct hf_instance_spec *instance)
{
    struct hf_addresses_spec *addresses = &instance->addresses;
    struct hf_address_agent_spec entry = {0};
    if (item->type == HF_YAML_MAP)
        read_map(r, item, &entry);
    else
        hf_kind_read(r, &entry_keys[0], item, &entry);
    if (!entry.ip[0])
        return;
    memcpy(instance->address[0] ? addresses->more[addresses->more_count++].ip : instance->address,
           entry.ip, sizeof(entry.ip));
    if (entry.agent[0] && addresses->agent_count == HF_ADDRESS_AGENTS_MAX)
        hf_fault(r, item,
                 "address has more than %u entries with an agent.\n"
                 "  Remove the extra entries.",
                 HF_ADDRESS_AGENTS_MAX);
    else if (entry.agent[0])
        addresses->agents[addresses->agent_count++] = entry;
}

static void read_addresses(struct hf_reader *r, const struct hf_key *key,
                           const struct hf_yaml *yaml, void *entity)
{
    struct hf_instance_spec *instance = entity;
    struct hf_yaml_one one;
    (void)key;
    const struct hf_yaml *list = hf_read_list(r, yaml, HF_ADDRESSES_MAX, &one);
    if (!list)
        return;
    if (!list->count)
        hf_fault(r, yaml,
                 "address is an empty list.\n"
                 "  List an IP address, or use `address: none` to listen on the owner's address.");
    for (const struct hf_yaml *item = list->first; item; item = item->next) {
        if (strcasecmp(item->text, "none") != 0)
            read_entry(r, item, instance);
        else if (list->count == 1)
            instance->addresses.on_node = true;
        else
            hf_fault(r, item,
                     "address cannot combine `none` with other entries.\n"
                     "  Use either `address: none` or a list of IP addresses.");
    }
}

static void format_addresses(const struct hf_spec *spec, const struct hf_key *key,
                             const void *entity, struct hf_strbuf *out)
{
    static const struct hf_address_agent_spec empty;
    const struct hf_instance_spec *instance = entity;
    bool list = instance->addresses.more_count > 0;
    const char *ip;
    (void)key;
    if (instance->addresses.on_node && !instance->address[0])
        hf_strbuf_add(out, "none");
    hf_strbuf_add(out, list ? "[" : "");
    for (unsigned k = 0; (ip = hf_spec_address(instance, k)) != NULL; k++) {
        const struct hf_address_agent_spec *agent = hf_spec_address_agent(instance, ip);
        hf_strbuf_add(out, k ? ", " : "");
        if (agent)
            hf_format_map(spec, entry_keys, agent, &empty, 0, out);
        else
            hf_text_quote(out, ip);
    }
    hf_strbuf_add(out, list ? "]" : "");
}

static void read_site(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *yaml,
                      void *entity)
{
    struct hf_copies_spec *copies = &((struct hf_instance_spec *)entity)->copies;
    struct hf_yaml_one one;
    (void)key;
    const struct hf_yaml *list = hf_read_list(r, yaml, HF_COPIES_MAX, &one);
    if (list && !list->count)
        hf_fault(r, yaml,
                 "replicas.site is an empty list.\n"
                 "  List the instance's addresses at the other site, or remove the key.");
    for (const struct hf_yaml *item = list ? list->first : NULL; item; item = item->next) {
        struct hf_address_agent_spec entry = {0};
        size_t used = strlen(copies->site_more);
        hf_kind_read(r, &entry_keys[0], item, &entry);
        if (!copies->site[0])
            memcpy(copies->site, entry.ip, sizeof(entry.ip));
        else if (entry.ip[0])
            hf_cut(copies->site_more + used, sizeof(copies->site_more) - used, "%s%s",
                   used ? "," : "", entry.ip);
    }
}

static void format_site(const struct hf_spec *spec, const struct hf_key *key, const void *entity,
                        struct hf_strbuf *out)
{
    const struct hf_copies_spec *copies = &((const struct hf_instance_spec *)entity)->copies;
    char more[sizeof(copies->site_more)];
    (void)spec, (void)key;
    memcpy(more, copies->site_more, sizeof(more));
    hf_strbuf_add(out, more[0] ? "[" : "");
    if (copies->site[0])
        hf_text_quote(out, copies->site);
    for (char *rest = more[0] ? more : NULL; rest;) {
        hf_strbuf_add(out, ", ");
        hf_text_quote(out, strsep(&rest, ","));
    }
    hf_strbuf_add(out, copies->site_more[0] ? "]" : "");
}

const struct hf_kind_row hf_kind_addresses[] = {
    {HF_KIND_ADDRESSES, read_addresses, format_addresses,
     "IP address or {ip: ..., agent: ..., settings: ...}, a list of up to 8 of these, or none"},
    {HF_KIND_SITE, read_site, format_site, "IP address, or a list of up to 7"},
    {0},
};
