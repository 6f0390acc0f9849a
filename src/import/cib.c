#include "import/cib.h"

#include <libxml/hash.h>
#include <libxml/parser.h>
#include <libxml/tree.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define RESOURCES_MAX 8192u

struct reading {
    xmlHashTable *ids; /* elements by their id */
    json_t *cib;
};

/* ---- XML ---- */

static bool is(const xmlNode *node, const char *name)
{
    return node->type == XML_ELEMENT_NODE && strcmp((const char *)node->name, name) == 0;
}

/* A new string; "" when the attribute is not there. */
static json_t *attribute(const xmlNode *node, const char *name)
{
    xmlChar *value = xmlGetNoNsProp(node, (const xmlChar *)name);
    json_t *text = json_string(value ? (const char *)value : "");
    xmlFree(value);
    return text;
}

static bool has(const xmlNode *node, const char *name, const char *wanted)
{
    xmlChar *value = xmlGetNoNsProp(node, (const xmlChar *)name);
    bool same = value && strcmp((const char *)value, wanted) == 0;
    xmlFree(value);
    return same;
}

static json_t *line_of(const xmlNode *node)
{
    return json_integer(xmlGetLineNo(node));
}

static xmlNode *child(const xmlNode *parent, const char *name)
{
    xmlNode *node = parent ? parent->children : NULL;
    while (node && !is(node, name))
        node = node->next;
    return node;
}

#define EACH_CHILD(node, parent)                                                                   \
    for (xmlNode *node = (parent) ? (parent)->children : NULL; node; node = node->next)            \
        if (node->type == XML_ELEMENT_NODE)

static void index_ids(struct reading *reading, xmlNode *parent)
{
    EACH_CHILD(node, parent)
    {
        xmlChar *id = xmlGetNoNsProp(node, (const xmlChar *)"id");
        if (id)
            (void)xmlHashAddEntry(reading->ids, id, node); /* the first one counts */
        xmlFree(id);
        index_ids(reading, node);
    }
}

static void unread(struct reading *reading, const xmlNode *node, const char *what,
                   const char *action)
{
    (void)json_array_append_new(json_object_get(reading->cib, "unread"),
                                json_pack("{s:o, s:o, s:s, s:s}", "id", attribute(node, "id"),
                                          "line", line_of(node), "what", what, "do", action));
}

static const xmlNode *of_id(const struct reading *reading, const xmlNode *node, const char *name)
{
    xmlChar *id = xmlGetNoNsProp(node, (const xmlChar *)name);
    const xmlNode *found = id ? xmlHashLookup(reading->ids, id) : NULL;
    xmlFree(id);
    return found;
}

/* The element itself, or the one that its id-ref means. */
static const xmlNode *resolve(struct reading *reading, const xmlNode *node)
{
    if (!node || !xmlHasProp(node, (const xmlChar *)"id-ref"))
        return node;
    const xmlNode *found = of_id(reading, node, "id-ref");
    if (found && strcmp((const char *)found->name, (const char *)node->name) == 0)
        return found;
    unread(reading, node,
           "the id-ref does not refer to a matching element in the CIB, so these settings were not "
           "imported",
           "Add the intended settings to cluster.yaml.");
    return node;
}

/* The nvpairs of all sets of that name; what stands first counts. */
static void take_pairs(struct reading *reading, const xmlNode *parent, const char *set,
                       json_t *into)
{
    EACH_CHILD(one, parent)
    {
        const xmlNode *from = is(one, set) ? resolve(reading, one) : NULL;
        if (child(from, "rule")) {
            unread(reading, from, "these values depend on a Pacemaker rule and were not imported",
                   "Add the values that should apply to cluster.yaml.");
            continue;
        }
        EACH_CHILD(pair, from)
        {
            const xmlNode *read = resolve(reading, pair);
            json_t *name = attribute(read, "name");
            const char *key = json_string_value(name);
            if (is(pair, "nvpair") && key && key[0] && !json_object_get(into, key))
                (void)json_object_set_new(into, key, attribute(read, "value"));
            json_decref(name);
        }
    }
}

static json_t *pairs(struct reading *reading, const xmlNode *parent, const char *set)
{
    json_t *all = json_object();
    take_pairs(reading, parent, set, all);
    return all;
}

/* ---- Resources ---- */

struct place {
    const xmlNode *group; /* NULL: in none */
    const xmlNode *outer; /* clone, master, bundle; NULL: in none */
    const char *clone;
    json_t *params; /* of those two, which their members inherit */
};

static bool is_false(const char *text)
{
    static const char *const words[] = {"false", "no", "n", "off", "0"};
    for (size_t k = 0; k < sizeof(words) / sizeof(words[0]); k++)
        if (strcasecmp(words[k], text) == 0)
            return true;
    return false;
}

/* What it says itself, else its meta attributes, else the defaults of all. Its timeout is its own.
 */
static json_t *operation_of(struct reading *reading, const xmlNode *op)
{
    static const char *const names[] = {"name", "interval", "timeout", "on-fail", "enabled"};
    const json_t *defaults = json_object_get(reading->cib, "op_defaults");
    json_t *one = pairs(reading, op, "meta_attributes");
    for (size_t k = 0; k < sizeof(names) / sizeof(names[0]); k++)
        if (xmlHasProp(op, (const xmlChar *)names[k]))
            (void)json_object_set_new(one, names[k], attribute(op, names[k]));
        else if (!json_object_get(one, names[k]) && strcmp(names[k], "timeout") != 0)
            (void)json_object_set(one, names[k], json_object_get(defaults, names[k]));
    (void)json_object_set_new(one, "enabled",
                              json_boolean(!is_false(hf_json_text(one, "enabled"))));
    (void)json_object_set_new(one, "line", line_of(op));
    return one;
}

/* What stands first counts: the resource's own go before those of its template. */
static void take_operations(struct reading *reading, const xmlNode *parent, json_t *timeouts,
                            json_t *all)
{
    json_t *own = json_object(), *one = NULL;
    size_t i = 0;
    json_array_foreach(all, i, one)
    {
        (void)json_object_set(own, hf_json_text(one, "name"), one);
    }
    EACH_CHILD(op, resolve(reading, child(parent, "operations")))
    {
        one = operation_of(reading, resolve(reading, op));
        const char *name = hf_json_text(one, "name");
        if (name[0] && hf_json_bool(one, "enabled") && !json_object_get(timeouts, name))
            (void)json_object_set(timeouts, name, json_object_get(one, "timeout"));
        if (name[0] && !json_object_get(own, name))
            (void)json_array_append(all, one);
        json_decref(one);
    }
    json_decref(own);
}

/* Adds to params what it lacks of from, and returns that. */
static json_t *inherit(json_t *params, json_t *from)
{
    json_t *inherited = json_object(), *value = NULL;
    const char *name = NULL;
    json_object_foreach(from, name, value)
    {
        if (!json_object_get(params, name))
            (void)json_object_set(inherited, name, value);
    }
    (void)json_object_update(params, inherited);
    return inherited;
}

static void take_primitive(struct reading *reading, const xmlNode *node, struct place place)
{
    json_t *all = json_object_get(reading->cib, "resources");
    const xmlNode *unit = place.group ? place.group : node;
    const xmlNode *template = of_id(reading, node, "template");
    template = template &&is(template, "template") ? template : NULL;
    const xmlNode *kind = template ? template : node;
    if (json_array_size(all) >= RESOURCES_MAX) {
        unread(reading, node, "the CIB has too many resources for one import",
               "Split the CIB and import each part separately.");
        return;
    }
    json_t *params = pairs(reading, node, "instance_attributes");
    json_t *meta = pairs(reading, node, "meta_attributes"), *ops = json_object();
    json_t *utilization = pairs(reading, node, "utilization"), *operations = json_array();
    take_operations(reading, node, ops, operations);
    if (template) {
        take_pairs(reading, template, "instance_attributes", params);
        take_pairs(reading, template, "meta_attributes", meta);
        take_pairs(reading, template, "utilization", utilization);
        take_operations(reading, template, ops, operations);
    }
    json_t *inherited = inherit(params, place.params);
    json_t *names = json_pack("[o]", attribute(node, "id"));
    if (place.group)
        (void)json_array_append_new(names, attribute(place.group, "id"));
    if (place.outer)
        (void)json_array_append_new(names, attribute(place.outer, "id"));
    json_t *one =
        json_pack("{s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "id", attribute(node, "id"),
                  "line", line_of(node), "class", attribute(kind, "class"), "provider",
                  attribute(kind, "provider"), "type", attribute(kind, "type"), "params", params,
                  "meta", meta, "utilization", utilization, "ops", ops);
    json_t *where =
        json_pack("{s:o, s:o, s:o, s:s, s:o, s:o, s:o}", "unit", attribute(unit, "id"), "unit_line",
                  line_of(unit), "unit_meta", pairs(reading, place.group, "meta_attributes"),
                  "clone", place.clone ? place.clone : "", "names", names, "inherited", inherited,
                  "operations", operations);
    if (one && where)
        (void)json_object_update(one, where);
    json_decref(where);
    (void)json_array_append_new(all, one);
}

static const char *clone_word(struct reading *reading, const xmlNode *node)
{
    if (is(node, "bundle"))
        return "bundle";
    if (is(node, "master"))
        return "promotable";
    json_t *meta = pairs(reading, node, "meta_attributes");
    bool promotable = hf_json_is(meta, "promotable", "true");
    json_decref(meta);
    return promotable ? "promotable" : "clone";
}

static void take_resources(struct reading *reading, const xmlNode *parent, struct place place)
{
    json_t *params = pairs(reading, parent, "instance_attributes");
    (void)json_object_update_missing(params, place.params);
    place.params = params;
    EACH_CHILD(node, parent)
    {
        struct place inner = place;
        if (is(node, "primitive")) {
            take_primitive(reading, node, place);
        } else if (is(node, "group") && !place.group) {
            inner.group = node;
            take_resources(reading, node, inner);
        } else if ((is(node, "clone") || is(node, "master") || is(node, "bundle")) &&
                   !place.outer) {
            inner.outer = node;
            inner.clone = clone_word(reading, node);
            take_resources(reading, node, inner);
        }
    }
    json_decref(params);
}

/* ---- Constraints ---- */

/* In "rsc"/"with-rsc", "first"/"then", or in resource sets, in their order. */
static json_t *members_of(const xmlNode *node, const char *one, const char *two)
{
    json_t *members = json_array();
    if (xmlHasProp(node, (const xmlChar *)one)) {
        (void)json_array_append_new(members, attribute(node, one));
        (void)json_array_append_new(members, attribute(node, two));
    }
    EACH_CHILD(set, node)
    {
        EACH_CHILD(reference, is(set, "resource_set") ? set : NULL)
        {
            if (is(reference, "resource_ref"))
                (void)json_array_append_new(members, attribute(reference, "id"));
        }
    }
    return members;
}

/* pingd, ping, or what else a resource of that kind was told to count in. */
static bool is_network(const xmlNode *rule)
{
    unsigned count = 0;
    EACH_CHILD(expression, rule)
    {
        xmlChar *name = xmlGetNoNsProp(expression, (const xmlChar *)"attribute");
        bool ping = name && strncmp((const char *)name, "ping", 4) == 0;
        xmlFree(name);
        if (!ping)
            return false;
        count++;
    }
    return count > 0;
}

/* A rule that names a node, as `pcs constraint location` makes them: its node and score. */
static void take_rule(struct reading *reading, const xmlNode *node, json_t *into)
{
    const xmlNode *rule = resolve(reading, node);
    const xmlNode *expression = child(rule, "expression");
    bool simple = expression && has(expression, "attribute", "#uname") &&
                  has(expression, "operation", "eq") &&
                  !xmlHasProp(rule, (const xmlChar *)"score-attribute");
    EACH_CHILD(other, rule)
    {
        simple = simple && other == expression;
    }
    const char *word = simple ? "simple" : is_network(rule) ? "network" : "other";
    (void)json_object_set_new(into, "rule", json_string(word));
    if (simple)
        (void)json_object_set_new(into, "node", attribute(expression, "value"));
    (void)json_object_set_new(into, "score", attribute(rule, "score"));
}

/* Members of a set that need no order among themselves. */
static bool is_loose(const xmlNode *node)
{
    EACH_CHILD(set, node)
    {
        if (has(set, "sequential", "false") || has(set, "require-all", "false"))
            return true;
    }
    return false;
}

/* What an order is about, where it is not the start of both. */
static json_t *action_of(const xmlNode *node)
{
    static const char *const places[] = {"first-action", "then-action"};
    for (size_t k = 0; k < sizeof(places) / sizeof(places[0]); k++)
        if (xmlHasProp(node, (const xmlChar *)places[k]) && !has(node, places[k], "start") &&
            !has(node, places[k], "promote"))
            return attribute(node, places[k]);
    EACH_CHILD(set, node)
    {
        if (xmlHasProp(set, (const xmlChar *)"action") && !has(set, "action", "start") &&
            !has(set, "action", "promote"))
            return attribute(set, "action");
    }
    return json_string("");
}

static json_t *constraint_of(const xmlNode *node)
{
    const char *kind = is(node, "rsc_location")     ? "location"
                       : is(node, "rsc_colocation") ? "colocation"
                       : is(node, "rsc_order")      ? "order"
                                                    : "";
    json_t *one =
        json_pack("{s:s, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:b}", "kind", kind, "id",
                  attribute(node, "id"), "line", line_of(node), "score", attribute(node, "score"),
                  "rsc", attribute(node, "rsc"), "node", attribute(node, "node"), "order_kind",
                  attribute(node, "kind"), "action", action_of(node), "loose", is_loose(node));
    json_t *members = strcmp(kind, "order") == 0 ? members_of(node, "first", "then")
                                                 : members_of(node, "rsc", "with-rsc");
    (void)json_object_set_new(one, "members", members);
    if (has(node, "with-rsc-role", "Unpromoted") || has(node, "with-rsc-role", "Slave"))
        (void)json_object_set_new(one, "with_standby", json_true());
    return one;
}

static void take_constraint(struct reading *reading, const xmlNode *node)
{
    json_t *all = json_object_get(reading->cib, "constraints");
    unsigned rules = 0;
    EACH_CHILD(rule, is(node, "rsc_location") ? node : NULL)
    {
        if (!is(rule, "rule"))
            continue;
        json_t *one = constraint_of(node);
        take_rule(reading, rule, one);
        (void)json_array_append_new(all, one);
        rules++;
    }
    if (rules == 0)
        (void)json_array_append_new(all, constraint_of(node));
}

/* ---- The rest ---- */

static void take_nodes(struct reading *reading, const xmlNode *parent)
{
    json_t *nodes = json_object_get(reading->cib, "nodes");
    EACH_CHILD(node, parent)
    {
        bool member = !xmlHasProp(node, (const xmlChar *)"type") || has(node, "type", "member") ||
                      has(node, "type", "normal");
        if (!member)
            unread(reading, node, "this is a pacemaker_remote node, not a cluster member",
                   "To run instances on this node, join it as a full member.");
        else if (is(node, "node"))
            (void)json_array_append_new(
                nodes,
                json_pack("{s:o, s:o, s:o, s:o}", "name", attribute(node, "uname"), "line",
                          line_of(node), "attributes", pairs(reading, node, "instance_attributes"),
                          "utilization", pairs(reading, node, "utilization")));
    }
}

static void take_section(struct reading *reading, const xmlNode *section)
{
    json_t *cib = reading->cib;
    if (is(section, "crm_config")) {
        take_pairs(reading, section, "cluster_property_set", json_object_get(cib, "properties"));
    } else if (is(section, "rsc_defaults")) {
        take_pairs(reading, section, "meta_attributes", json_object_get(cib, "defaults"));
    } else if (is(section, "op_defaults")) {
        take_pairs(reading, section, "meta_attributes", json_object_get(cib, "op_defaults"));
    } else if (is(section, "nodes")) {
        take_nodes(reading, section);
    } else if (is(section, "resources")) {
        take_resources(reading, section, (struct place){0});
    } else if (is(section, "constraints")) {
        EACH_CHILD(node, section)
        {
            take_constraint(reading, node);
        }
    } else if (section->children) {
        (void)json_array_append_new(json_object_get(cib, "unread"),
                                    json_pack("{s:s, s:o, s:s, s:s}", "id",
                                              (const char *)section->name, "line", line_of(section),
                                              "what", "this CIB section was not imported", "do",
                                              "Check whether you still need its settings."));
    }
}

static void say_why(const xmlParserCtxt *context, struct hf_error *error)
{
    const char *why = context->lastError.message ? context->lastError.message : "the file is empty";
    hf_error_set(error, "line %d: invalid XML: %.*s", context->lastError.line,
                 (int)strcspn(why, "\n"), why);
}

/* No entity is expanded, and nothing is fetched: a CIB has no DTD. */
static xmlDoc *parse(const char *xml, size_t length, struct hf_error *error)
{
    xmlParserCtxt *context = xmlNewParserCtxt();
    if (!context)
        return NULL;
    xmlDoc *document = xmlCtxtReadMemory(context, xml, (int)length, "CIB", NULL,
                                         XML_PARSE_NONET | XML_PARSE_NOERROR | XML_PARSE_NOWARNING |
                                             XML_PARSE_NOBLANKS | XML_PARSE_BIG_LINES);
    if (!document) {
        say_why(context, error);
    } else if (document->intSubset) {
        hf_error_set(error, "not a Pacemaker CIB: the file has a document type declaration");
        xmlFreeDoc(document);
        document = NULL;
    }
    xmlFreeParserCtxt(context);
    return document;
}

json_t *hf_cib_read(const char *xml, size_t length, struct hf_error *error)
{
    hf_error_set(error, "%s", "");
    xmlDoc *document = parse(xml, length, error);
    if (!document)
        return NULL;
    struct reading reading = {.ids = xmlHashCreate(1024)};
    const xmlNode *root = xmlDocGetRootElement(document);
    xmlNode *configuration = root ? child(root, "configuration") : NULL;
    if (!configuration || !is(root, "cib"))
        hf_error_set(error, "not a Pacemaker CIB: <cib> or <configuration> is missing. Export the "
                            "CIB with `cibadmin --query` or `pcs cluster cib`");
    else
        reading.cib =
            json_pack("{s:{}, s:{}, s:{}, s:[], s:[], s:[], s:[]}", "properties", "defaults",
                      "op_defaults", "nodes", "resources", "constraints", "unread");
    if (reading.cib && reading.ids)
        index_ids(&reading, configuration);
    const xmlNode *first = child(configuration, "op_defaults"); /* resources go by them */
    if (first && reading.cib && reading.ids)
        take_section(&reading, first);
    EACH_CHILD(section, reading.cib && reading.ids ? configuration : NULL)
    {
        if (section != first)
            take_section(&reading, section);
    }
    if (!reading.ids) {
        json_decref(reading.cib);
        reading.cib = NULL;
    }
    xmlHashFree(reading.ids, NULL);
    xmlFreeDoc(document);
    return reading.cib;
}
