/*
 * firewall.h - a node's input rules in one format for nftables and iptables, and their evaluation.
 *
 * The format is part of the facts, so that a configuration can be checked before it is applied:
 *
 *   {"inputs": {CHAIN: "accept" | "drop"},                  base chains and their policies
 *    "chains": {CHAIN: [{"if": [CONDITION...], "then": VERDICT, "to": CHAIN}...]}}
 *
 * CHAIN is "FAMILY TABLE NAME". VERDICT is accept, drop, return, jump, goto or unknown.
 * CONDITION is {"field": NAME, "in": [TEXT...], "not": true}. The fields are family, protocol,
 * port, source, destination, interface, state and type. Any other field may or may not match.
 */
#ifndef HF_VALIDATE_FIREWALL_H
#define HF_VALIDATE_FIREWALL_H

#include <stdbool.h>

#include <jansson.h>

/* The first packet of a new unicast connection to this node. */
struct hf_packet {
    const char *protocol; /* "tcp" or "udp" */
    unsigned port;
    const char *source, *destination;
    const char *interface; /* "" if it is not known */
};

enum hf_firewall_answer { HF_FIREWALL_OPEN, HF_FIREWALL_UNCERTAIN, HF_FIREWALL_BLOCKED };

/* Unless the port is open, *ret_chain names the responsible base chain. The rules own the name. */
enum hf_firewall_answer hf_firewall_test(const json_t *rules, const struct hf_packet *packet,
                                         const char **ret_chain);

/* Addresses that stand for a client about which the rules say nothing (RFC 5737, RFC 3849). */
#define HF_FIREWALL_CLIENT4 "203.0.113.253"
#define HF_FIREWALL_CLIENT6 "2001:db8:ffff::fffd"

json_t *hf_firewall_new(void);
/* Adds or empties a chain. policy is NULL unless it is a base chain for incoming packets. */
void hf_firewall_chain(json_t *rules, const char *chain, const char *policy);
/* Takes ownership of values, which may be NULL for a condition that cannot be evaluated. */
void hf_firewall_condition(json_t *conditions, const char *field, bool negated, json_t *values);
/* Appends a rule with a copy of the conditions. target is NULL except for jump and goto. */
void hf_firewall_rule(json_t *rules, const char *chain, json_t *conditions, const char *verdict,
                      const char *target);

/* Adds the output of `nft -j list ruleset`. Returns false if that is not valid JSON. */
bool hf_firewall_read_nft(json_t *rules, const char *text);
/* Adds the output of iptables-save, replacing chains of the same name. family begins each name. */
void hf_firewall_read_iptables(json_t *rules, const char *family, const char *text);

#endif
