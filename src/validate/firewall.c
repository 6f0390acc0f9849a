/*
 * firewall.c - follows a packet through the input chains.
 *
 * Both branches of a condition that cannot be evaluated are followed, so a chain has a set of
 * possible outcomes. A packet must pass every base chain.
 */
#include "validate/firewall.h"

#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/json.h"
#include "config/address.h"

#define DEPTH_MAX 64

enum { ACCEPTS = 1, DROPS = 2, RETURNS = 4 };
enum match { NO, MAYBE, YES };

struct walk {
    const json_t *chains;
    const struct hf_packet *packet;
    json_t *outcomes; /* by chain, so that each is evaluated once */
};

json_t *hf_firewall_new(void)
{
    return json_pack("{s:{}, s:{}}", "inputs", "chains");
}

void hf_firewall_chain(json_t *rules, const char *chain, const char *policy)
{
    (void)json_object_set_new(json_object_get(rules, "chains"), chain, json_array());
    if (policy)
        (void)json_object_set_new(json_object_get(rules, "inputs"), chain, json_string(policy));
}

void hf_firewall_condition(json_t *conditions, const char *field, bool negated, json_t *values)
{
    (void)json_array_append_new(conditions,
                                json_pack("{s:s, s:o*, s:o*}", "field", values ? field : "unknown",
                                          "in", values, "not", negated ? json_true() : NULL));
}

void hf_firewall_rule(json_t *rules, const char *chain, json_t *conditions, const char *verdict,
                      const char *target)
{
    (void)json_array_append_new(
        json_object_get(json_object_get(rules, "chains"), chain),
        json_pack("{s:o, s:s, s:s*}", "if", json_copy(conditions), "then", verdict, "to", target));
}

static enum match match_if(bool matches)
{
    return matches ? YES : NO;
}

/* "5432" or "5405-5412" */
static enum match match_port(const char *value, unsigned port)
{
    char *end = NULL;
    unsigned long low = strtoul(value, &end, 10);
    unsigned long high = *end == '-' ? strtoul(end + 1, &end, 10) : low;
    return *end ? MAYBE : match_if(port >= low && port <= high);
}

/* An address, a subnet or "FIRST-LAST" */
static enum match match_address(const char *value, const char *text)
{
    struct hf_subnet address, low, high;
    char first[64];
    size_t length = strcspn(value, "-");
    if (!hf_config_address_parse(text, &address))
        return MAYBE;
    if (hf_subnet_parse(value, &low))
        return match_if(hf_subnet_contains(&low, &address));
    if (fnmatch("*/0", value, 0) == 0)
        return YES;
    (void)snprintf(first, sizeof(first), "%.*s", (int)length, value);
    if (!hf_config_address_parse(first, &low) ||
        !hf_config_address_parse(value[length] ? value + length + 1 : first, &high))
        return MAYBE;
    size_t size = strchr(text, ':') ? 16 : 4;
    return match_if(low.family == address.family && memcmp(low.bytes, address.bytes, size) <= 0 &&
                    memcmp(address.bytes, high.bytes, size) <= 0);
}

static enum match match_word(const char *value, const char *pattern)
{
    return match_if(fnmatch(pattern, value, FNM_EXTMATCH | FNM_CASEFOLD) == 0);
}

static enum match match_value(const char *field, const char *value, const struct hf_packet *packet)
{
    if (strcmp(field, "port") == 0)
        return match_port(value, packet->port);
    if (strcmp(field, "source") == 0)
        return match_address(value, packet->source);
    if (strcmp(field, "destination") == 0)
        return match_address(value, packet->destination);
    if (strcmp(field, "interface") == 0 && (packet->interface[0] || strcmp(value, "lo") == 0))
        return match_if(fnmatch(value, packet->interface, 0) == 0);
    if (strcmp(field, "protocol") == 0)
        return match_word(value, strcmp(packet->protocol, "tcp") == 0 ? "@(tcp|6)" : "@(udp|17)");
    if (strcmp(field, "family") == 0)
        return match_word(value, strchr(packet->destination, ':') ? "ip?(v)6" : "ip?(v4)");
    if (strcmp(field, "state") == 0)
        return match_word(value, "new");
    if (strcmp(field, "type") == 0)
        return match_word(value, "@(local|host|unicast)");
    return MAYBE;
}

static enum match match_condition(const json_t *condition, const struct hf_packet *packet)
{
    const json_t *values = json_object_get(condition, "in");
    enum match any = values ? NO : MAYBE;
    for (size_t i = 0; any != YES && i < json_array_size(values); i++) {
        const char *value = json_string_value(json_array_get(values, i));
        enum match one =
            value ? match_value(hf_json_text(condition, "field"), value, packet) : MAYBE;
        any = one > any ? one : any;
    }
    return hf_json_bool(condition, "not") && any != MAYBE ? match_if(any == NO) : any;
}

static enum match match_rule(const json_t *rule, const struct hf_packet *packet)
{
    const json_t *conditions = json_object_get(rule, "if");
    enum match all = YES;
    for (size_t i = 0; all != NO && i < json_array_size(conditions); i++) {
        enum match one = match_condition(json_array_get(conditions, i), packet);
        all = one < all ? one : all;
    }
    return all;
}

static int follow(struct walk *walk, const char *chain, unsigned depth)
{
    const json_t *rules = json_object_get(walk->chains, chain);
    int outcomes = (int)hf_json_int(walk->outcomes, chain);
    if (outcomes || !rules || depth > DEPTH_MAX)
        return outcomes ? outcomes : ACCEPTS | DROPS;
    bool continues = true;
    for (size_t i = 0; continues && i < json_array_size(rules); i++) {
        const json_t *rule = json_array_get(rules, i);
        enum match match = match_rule(rule, walk->packet);
        if (match == NO)
            continue;
        int result = hf_json_is(rule, "then", "accept") ? ACCEPTS
                     : hf_json_is(rule, "then", "drop") ? DROPS
                     : hf_json_is(rule, "then", "return")
                         ? RETURNS
                         : follow(walk, hf_json_text(rule, "to"), depth + 1);
        bool resumes = hf_json_is(rule, "then", "jump") && result & RETURNS;
        outcomes |= resumes ? result & ~RETURNS : result;
        continues = resumes || match == MAYBE;
    }
    outcomes |= continues ? RETURNS : 0;
    (void)json_object_set_new(walk->outcomes, chain, json_integer(outcomes));
    return outcomes;
}

enum hf_firewall_answer hf_firewall_test(const json_t *rules, const struct hf_packet *packet,
                                         const char **ret_chain)
{
    struct walk walk = {json_object_get(rules, "chains"), packet, json_object()};
    const char *other_family = strchr(packet->destination, ':') ? "ip *" : "ip6 *";
    json_t *inputs = json_object_get(rules, "inputs");
    enum hf_firewall_answer worst = HF_FIREWALL_OPEN;
    for (void *at = json_object_iter(inputs); at; at = json_object_iter_next(inputs, at)) {
        const char *chain = json_object_iter_key(at);
        int outcomes = fnmatch(other_family, chain, 0) == 0 ? ACCEPTS : follow(&walk, chain, 0);
        if (outcomes & RETURNS)
            outcomes |= hf_json_is(inputs, chain, "drop") ? DROPS : ACCEPTS;
        enum hf_firewall_answer answer = !(outcomes & DROPS)  ? HF_FIREWALL_OPEN
                                         : outcomes & ACCEPTS ? HF_FIREWALL_UNCERTAIN
                                                              : HF_FIREWALL_BLOCKED;
        if (answer > worst) {
            worst = answer;
            *ret_chain = chain;
        }
    }
    json_decref(walk.outcomes);
    return worst;
}
