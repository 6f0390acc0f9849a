/* firewall_iptables.c - converts the output of iptables-save. ufw uses iptables. */
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#include "validate/facts_impl.h"
#include "validate/firewall.h"

#define CHAIN_MAX 384

static bool is_one_of(const char *text, const char *pattern)
{
    return fnmatch(pattern, text, FNM_EXTMATCH) == 0;
}

/* Splits off the next word, or returns "". A quoted comment is one word. */
static char *next_word(char **rest)
{
    char *word = *rest + strspn(*rest, " "), *at = word;
    for (bool quoted = false; *at && (quoted || *at != ' '); at++) {
        quoted ^= *at == '"';
        at += *at == '\\' && at[1];
    }
    *rest = *at ? at + 1 : at;
    *at = '\0';
    return word;
}

static const char *field_of(const char *option)
{
    static const char *const fields[][2] = {
        {"-p", "protocol"},
        {"--dport?(s)", "port"},
        {"@(-s|--src-range)", "source"},
        {"@(-d|--dst-range)", "destination"},
        {"-i", "interface"},
        {"--?(ct)state", "state"},
        {"--@(dst|pkt)-type", "type"},
    };
    for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++)
        if (is_one_of(option, fields[i][0]))
            return fields[i][1];
    return NULL;
}

static json_t *values_of(const char *field, char *list)
{
    json_t *values = json_array();
    for (char *at = list; *at; at++) {
        if (*at == ':' && strcmp(field, "port") == 0)
            *at = '-';
        else if (*at == '+' && !at[1])
            *at = '*';
    }
    while (list)
        (void)json_array_append_new(values, json_string(strsep(&list, ",")));
    return values;
}

/* Returns false if the option never matches a first packet that is below all rate limits. */
static bool add_option(json_t *conditions, const char *option, bool negated, char **rest)
{
    const char *field = field_of(option);
    if (field) {
        hf_firewall_condition(conditions, field, negated, values_of(field, next_word(rest)));
    } else if (strcmp(option, "--tcp-flags") == 0) {
        const char *expected = strstr(next_word(rest), "SYN") ? "SYN" : "NONE";
        return (strcmp(next_word(rest), expected) == 0) != negated;
    } else if (is_one_of(option, "@(-f|--hitcount|--*limit-above|--rt-type)")) {
        return negated;
    } else if (is_one_of(option, "@(-m|--comment|--name|--mask)")) {
        (void)next_word(rest);
    } else if (option[0] == '-' && !is_one_of(option, "--@(*limit*|set|rsource)")) {
        hf_firewall_condition(conditions, "", false, NULL);
    }
    return true;
}

/* Returns NULL for a target such as LOG, after which the packet continues. */
static const char *verdict_of(const char *target)
{
    return strcmp(target, "ACCEPT") == 0                ? "accept"
           : strcmp(target, "RETURN") == 0              ? "return"
           : is_one_of(target, "@(DROP|REJECT|TARPIT)") ? "drop"
           : is_one_of(target, "@(*QUEUE|SYNPROXY)")    ? "unknown"
                                                        : NULL;
}

/* rest is "CHAIN [[!] OPTION VALUE...]... -j TARGET". */
static void add_rule(json_t *rules, const char *table, char *rest)
{
    char chain[CHAIN_MAX], target[CHAIN_MAX];
    json_t *conditions = json_array();
    bool possible = true, negated = false;
    (void)snprintf(chain, sizeof(chain), "%s %.256s", table, next_word(&rest));
    const char *option = next_word(&rest);
    for (; option[0] && !is_one_of(option, "-[jg]"); option = next_word(&rest)) {
        possible &= add_option(conditions, option, negated, &rest);
        negated = strcmp(option, "!") == 0;
    }
    const char *name = next_word(&rest);
    (void)snprintf(target, sizeof(target), "%s %.256s", table, name);
    if (possible && json_object_get(json_object_get(rules, "chains"), target))
        hf_firewall_rule(rules, chain, conditions, strcmp(option, "-g") == 0 ? "goto" : "jump",
                         target);
    else if (possible && verdict_of(name))
        hf_firewall_rule(rules, chain, conditions, verdict_of(name), NULL);
    json_decref(conditions);
}

void hf_firewall_read_iptables(json_t *rules, const char *family, const char *text)
{
    char line[4096], table[64] = "", chain[CHAIN_MAX];
    while (hf_facts_next(&text, line, sizeof(line))) {
        char *rest = line;
        const char *first = next_word(&rest);
        if (first[0] == '*') {
            (void)snprintf(table, sizeof(table), "%.16s %.32s", family, first + 1);
        } else if (first[0] == ':') {
            (void)snprintf(chain, sizeof(chain), "%s %.256s", table, first + 1);
            hf_firewall_chain(rules, chain,
                              strcmp(first, ":INPUT") == 0 ? verdict_of(next_word(&rest)) : NULL);
        } else if (strcmp(first, "-A") == 0) {
            add_rule(rules, table, rest);
        }
    }
}
