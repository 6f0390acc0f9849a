/* firewall_nft.c - converts the JSON of nft, described in libnftables-json(5). firewalld uses
 * nftables. */
#include <fnmatch.h>
#include <stdio.h>

#include "base/json.h"
#include "validate/firewall.h"

#define VALUES_MAX 2048 /* a larger set, such as a block list, is not evaluated */

struct name {
    char text[640];
};

struct reader {
    json_t *rules;
    json_t *sets;       /* elements of named sets and maps */
    const json_t *rule; /* being converted */
};

static struct name qualified(const json_t *object, const char *name)
{
    struct name full;
    (void)snprintf(full.text, sizeof(full.text), "%s %s %s", hf_json_text(object, "family"),
                   hf_json_text(object, "table"), name);
    return full;
}

static bool is_one_of(const char *text, const char *pattern)
{
    return fnmatch(pattern, text, FNM_EXTMATCH) == 0;
}

/* Returns the elements of a list, set or map, or NULL for a single value. */
static json_t *elements(const struct reader *reader, json_t *value)
{
    const char *text = json_string_value(value);
    if (text && text[0] == '@')
        return json_object_get(reader->sets, qualified(reader->rule, text + 1).text);
    return json_is_array(value) ? value : json_object_get(value, "set");
}

/* Returns JSON null for a value that has no text form. */
static json_t *value_text(json_t *value)
{
    json_int_t low = 0, high = 0;
    const char *first = NULL, *last = NULL;
    (void)json_unpack(value, "{s:{s:o}}", "elem", "val", &value);
    if (json_is_integer(value))
        return json_sprintf("%lld", (long long)json_integer_value(value));
    if (json_unpack(value, "{s:[I, I]}", "range", &low, &high) == 0)
        return json_sprintf("%lld-%lld", (long long)low, (long long)high);
    if (json_unpack(value, "{s:[s, s]}", "range", &first, &last) == 0)
        return json_sprintf("%s-%s", first, last);
    if (json_unpack(value, "{s:{s:s, s:I}}", "prefix", "addr", &first, "len", &low) == 0)
        return json_sprintf("%s/%lld", first, (long long)low);
    return json_is_string(value) ? json_incref(value) : json_null();
}

static json_t *values_of(const struct reader *reader, json_t *right)
{
    json_t *list = elements(reader, right);
    if (!json_is_array(list))
        return json_pack("[o]", value_text(list ? list : right));
    json_t *values = json_array_size(list) <= VALUES_MAX ? json_array() : NULL;
    for (size_t i = 0; values && i < json_array_size(list); i++)
        (void)json_array_append_new(values, value_text(json_array_get(list, i)));
    return values;
}

static const char *field_of(const json_t *left)
{
    static const struct {
        const char *expression, *member, *pattern, *field;
    } fields[] = {
        {"payload", "field", "dport", "port"},
        {"payload", "field", "saddr", "source"},
        {"payload", "field", "daddr", "destination"},
        {"payload", "field", "@(protocol|nexthdr)", "protocol"},
        {"meta", "key", "l4proto", "protocol"},
        {"meta", "key", "@(nfproto|protocol)", "family"},
        {"meta", "key", "iif?(name)", "interface"},
        {"meta", "key", "pkttype", "type"},
        {"ct", "key", "@(state|status)", "state"},
    };
    for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++)
        if (is_one_of(hf_json_text(json_object_get(left, fields[i].expression), fields[i].member),
                      fields[i].pattern))
            return fields[i].field;
    const json_t *fib = json_object_get(left, "fib");
    bool type = hf_json_is(fib, "result", "type") &&
                hf_json_contains(json_object_get(fib, "flags"), "daddr");
    return type ? "type" : "unknown";
}

static void add_match(const struct reader *reader, json_t *conditions, const json_t *left,
                      const char *op, json_t *right)
{
    /* `tcp dport 22` also requires TCP, and `ip saddr` also requires IPv4. */
    const char *header = hf_json_text(json_object_get(left, "payload"), "protocol");
    if (header[0] && !is_one_of(header, "@(th|ether|vlan)"))
        hf_firewall_condition(conditions, is_one_of(header, "ip?(6)") ? "family" : "protocol",
                              false, json_pack("[s]", header));
    json_t *values = is_one_of(op, "@(==|!=|in)") ? values_of(reader, right) : NULL;
    if (json_is_integer(right) && is_one_of(op, "[<>]?(=)")) {
        long long bound = json_integer_value(right), strict = !op[1];
        values = json_pack("[o]", op[0] == '<' ? json_sprintf("0-%lld", bound - strict)
                                               : json_sprintf("%lld-65535", bound + strict));
    }
    hf_firewall_condition(conditions, field_of(left), op[0] == '!', values);
}

/* Does nothing if the statement is not a verdict. */
static void add_verdict(const struct reader *reader, json_t *conditions, json_t *statement)
{
    const char *verdict = json_object_iter_key(json_object_iter(statement));
    if (!verdict || !is_one_of(verdict, "@(accept|drop|reject|return|jump|goto|queue|synproxy)"))
        return;
    const char *target = hf_json_text(json_object_get(statement, verdict), "target");
    if (strcmp(verdict, "reject") == 0)
        verdict = "drop";
    else if (is_one_of(verdict, "@(queue|synproxy)"))
        verdict = "unknown";
    hf_firewall_rule(reader->rules,
                     qualified(reader->rule, hf_json_text(reader->rule, "chain")).text, conditions,
                     verdict, target[0] ? qualified(reader->rule, target).text : NULL);
}

static void add_verdict_map(const struct reader *reader, json_t *conditions, const json_t *map)
{
    const json_t *pairs = elements(reader, json_object_get(map, "data"));
    for (size_t i = 0; i < json_array_size(pairs); i++) {
        const json_t *pair = json_array_get(pairs, i);
        json_t *own = json_copy(conditions);
        add_match(reader, own, json_object_get(map, "key"), "==", json_array_get(pair, 0));
        add_verdict(reader, own, json_array_get(pair, 1));
        json_decref(own);
    }
}

static void add_rule(const struct reader *reader)
{
    const json_t *statements = json_object_get(reader->rule, "expr");
    json_t *conditions = json_array();
    for (size_t i = 0; i < json_array_size(statements); i++) {
        json_t *statement = json_array_get(statements, i);
        const char *kind = json_object_iter_key(json_object_iter(statement));
        const json_t *body = json_object_get(statement, kind);
        if (!kind || is_one_of(kind, "@(meter|quota|ct count)") || json_object_get(body, "stmt"))
            hf_firewall_condition(conditions, "", false, NULL);
        else if (strcmp(kind, "match") == 0)
            add_match(reader, conditions, json_object_get(body, "left"), hf_json_text(body, "op"),
                      json_object_get(body, "right"));
        else if (strcmp(kind, "vmap") == 0)
            add_verdict_map(reader, conditions, body);
        else if (strcmp(kind, "limit") == 0 && hf_json_bool(body, "inv"))
            break;                        /* traffic is assumed to stay below rate limits */
        else if (strcmp(kind, "xt") == 0) /* only iptables can show its extensions */
            hf_firewall_rule(reader->rules,
                             qualified(reader->rule, hf_json_text(reader->rule, "chain")).text,
                             conditions, "unknown", NULL);
        else
            add_verdict(reader, conditions, statement);
    }
    json_decref(conditions);
}

/* nft lists each table before its contents. */
static void add_declarations(const struct reader *reader, const json_t *objects)
{
    bool dormant = false;
    for (size_t i = 0; i < json_array_size(objects); i++) {
        json_t *object = json_array_get(objects, i);
        const json_t *body = json_object_iter_value(json_object_iter(object));
        struct name name = qualified(body, hf_json_text(body, "name"));
        json_t *members = json_object_get(body, "elem");
        bool input = !dormant && hf_json_is(body, "hook", "input") &&
                     is_one_of(hf_json_text(body, "family"), "@(ip|ip6|inet)");
        if (json_object_get(object, "table"))
            dormant = hf_json_is(body, "flags", "dormant") ||
                      hf_json_contains(json_object_get(body, "flags"), "dormant");
        else if (json_object_get(object, "chain"))
            hf_firewall_chain(reader->rules, name.text,
                              input ? hf_json_text(body, "policy") : NULL);
        else if (json_object_get(object, "set") || json_object_get(object, "map"))
            (void)json_object_set_new(reader->sets, name.text,
                                      members ? json_incref(members) : json_array());
    }
}

bool hf_firewall_read_nft(json_t *rules, const char *text)
{
    const char *start = strchr(text, '{'); /* warnings may surround the JSON */
    json_t *document = start ? json_loads(start, JSON_DISABLE_EOF_CHECK, NULL) : NULL;
    const json_t *objects = json_object_get(document, "nftables");
    bool valid = json_is_array(objects);
    struct reader reader = {.rules = rules, .sets = json_object()};
    add_declarations(&reader, objects);
    for (size_t i = 0; i < json_array_size(objects); i++) {
        reader.rule = json_object_get(json_array_get(objects, i), "rule");
        add_rule(&reader);
    }
    json_decref(reader.sets);
    json_decref(document);
    return valid;
}
