/*
 * facts_firewall.c - collects the rules for incoming packets from the kernel (see firewall.h).
 *
 * nft shows rules that iptables created, but not their extensions, so those tables are read again
 * with iptables-save. The fields policy, opens and sources summarize the rules for Holdfast 0.1.0.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "validate/facts_impl.h"
#include "validate/firewall.h"

#define RULES_BYTES_MAX (512u << 10) /* a node can send 2 MiB of facts */

static void summarize_rule(const json_t *rule, json_t *facts)
{
    const json_t *conditions = json_object_get(rule, "if");
    json_t *ports = NULL, *sources = NULL;
    const char *protocol = "th";
    for (size_t i = 0; i < json_array_size(conditions); i++) {
        const json_t *one = json_array_get(conditions, i);
        json_t *values = json_object_get(one, "in");
        if (hf_json_bool(one, "not") || hf_json_is(one, "field", "unknown"))
            return;
        if (hf_json_is(one, "field", "port"))
            ports = values;
        else if (hf_json_is(one, "field", "protocol"))
            (void)json_unpack(values, "[s!]", &protocol);
        else if (hf_json_is(one, "field", "source") || hf_json_is(one, "field", "interface"))
            sources = values;
    }
    const json_t *values = ports ? ports : sources;
    for (size_t i = 0; i < json_array_size(values); i++) {
        const char *text = json_string_value(json_array_get(values, i));
        if (text)
            (void)json_array_append_new(json_object_get(facts, ports ? "opens" : "sources"),
                                        ports ? json_sprintf("%s/%s", protocol, text)
                                              : json_string(text));
    }
}

/* Copies a chain and those that it can reach. Forwarding and NAT rules can be numerous. */
static void copy_chain(const json_t *all, const char *name, json_t *facts)
{
    json_t *chain = json_object_get(all, name), *copied = json_object_get(facts, "chains");
    if (json_object_get(copied, name) || json_object_set(copied, name, chain) < 0)
        return;
    for (size_t i = 0; i < json_array_size(chain); i++) {
        const json_t *rule = json_array_get(chain, i);
        copy_chain(all, hf_json_text(rule, "to"), facts);
        if (hf_json_is(rule, "then", "accept"))
            summarize_rule(rule, facts);
    }
}

static json_t *facts_of(const json_t *rules)
{
    const struct hf_packet stray = {"tcp", 0, HF_FIREWALL_CLIENT4, HF_FIREWALL_CLIENT4, ""};
    const char *chain = NULL;
    bool open = hf_firewall_test(rules, &stray, &chain) == HF_FIREWALL_OPEN;
    json_t *inputs = json_object_get(rules, "inputs");
    json_auto_t *facts =
        json_pack("{s:s, s:[], s:[], s:O, s:{}}", "policy", open ? "accept" : "drop", "opens",
                  "sources", "inputs", inputs, "chains");
    for (void *at = json_object_iter(inputs); at; at = json_object_iter_next(inputs, at))
        copy_chain(json_object_get(rules, "chains"), json_object_iter_key(at), facts);
    return json_dumpb(facts, NULL, 0, JSON_COMPACT) <= RULES_BYTES_MAX ? json_incref(facts) : NULL;
}

/* Returns the result of hf_facts_run(). */
static int read_iptables(const struct hf_facts_source *source, const char *program,
                         const char *family, json_t *rules)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    int status = hf_facts_run(source, HF_ARGV(program), &out);
    if (status == 0)
        hf_firewall_read_iptables(rules, family, out.data);
    return status;
}

static bool nftables_is_loaded(const struct hf_facts_source *source)
{
    char *modules = hf_facts_text(source, "/proc/modules");
    bool loaded = modules && strstr(modules, "nf_tables ");
    free(modules);
    return loaded;
}

static bool read_nftables(const struct hf_facts_source *source, json_t *rules)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    int status = hf_facts_run(source, HF_ARGV("nft", "-j", "list", "ruleset"), &out);
    bool listed = status == 0 && hf_firewall_read_nft(rules, out.data);
    if (listed && !strstr(out.data, "\"xt\""))
        return true;
    if (!listed && (status != -ENOENT || hf_facts_exists(source, "/run/firewalld")))
        return false;
    if (hf_facts_no_answer(read_iptables(source, "iptables-nft-save", "ip", rules)) ||
        hf_facts_no_answer(read_iptables(source, "ip6tables-nft-save", "ip6", rules)))
        return false;
    return listed || json_object_size(json_object_get(rules, "inputs")) ||
           !nftables_is_loaded(source);
}

/* Returns NULL if the rules cannot be read: without root, or without a program to list them. */
json_t *hf_facts_firewall(const struct hf_facts_source *source)
{
    static const char *const legacy[][3] = {
        {"/proc/net/ip_tables_names", "iptables-legacy-save", "ip legacy"},
        {"/proc/net/ip6_tables_names", "ip6tables-legacy-save", "ip6 legacy"}};
    char line[HF_FACTS_LINE];
    json_auto_t *rules = hf_firewall_new();
    for (size_t i = 0; i < 2; i++)
        if (hf_facts_line(source, legacy[i][0], line, sizeof(line)) &&
            read_iptables(source, legacy[i][1], legacy[i][2], rules) != 0)
            return NULL;
    return read_nftables(source, rules) ? facts_of(rules) : NULL;
}
