/* Where an instance may run, with whom, and after whom: out of constraints; and those of which
 * nothing became.
 */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "import/pacemaker_impl.h"

static json_int_t line_of(const json_t *object)
{
    return json_integer_value(json_object_get(object, "line"));
}

/* `pcs resource move` and `crm resource move` leave such behind: a moment's wish, not a rule. */
static bool is_leftover(const json_t *constraint)
{
    const char *id = hf_json_text(constraint, "id");
    return strncmp(id, "cli-ban-", 8) == 0 || strncmp(id, "cli-prefer-", 11) == 0 ||
           strncmp(id, "cli-standby-", 12) == 0;
}

/* The first must have started before the other one does. */
static bool is_start_order(const json_t *constraint)
{
    const char *kind = hf_json_text(constraint, "order_kind");
    const char *score = hf_json_text(constraint, "score");
    bool binds =
        kind[0] ? strcasecmp(kind, "Mandatory") == 0 : !score[0] || hf_import_score(score) != 0;
    return hf_json_is(constraint, "kind", "order") && binds &&
           !hf_json_text(constraint, "action")[0] && !hf_json_bool(constraint, "loose");
}

/* ---- Where it may run ---- */

struct owners {
    long score[HF_NODES_MAX];
    bool stated;
};

static unsigned node_of(const struct hf_importing *importing, const char *uname)
{
    size_t i = 0;
    json_t *node = NULL;
    json_array_foreach(json_object_get(importing->cib, "nodes"), i, node)
    {
        if (i < importing->node_count && hf_json_is(node, "name", uname))
            return (unsigned)i;
    }
    return HF_NODES_MAX;
}

static void take_location(const struct hf_writing *writing, const json_t *constraint,
                          struct owners *owners)
{
    unsigned node = node_of(writing->importing, hf_json_text(constraint, "node"));
    const char *rule = hf_json_text(constraint, "rule");
    if ((rule[0] && strcmp(rule, "simple") != 0) || node == HF_NODES_MAX || is_leftover(constraint))
        return; /* told by hf_import_tell_constraints */
    long score = hf_import_score(hf_json_text(constraint, "score"));
    long sum = owners->score[node] + score;
    if (score == -HF_SCORE_INFINITY || owners->score[node] == -HF_SCORE_INFINITY)
        sum = -HF_SCORE_INFINITY;
    owners->score[node] = sum > HF_SCORE_INFINITY ? HF_SCORE_INFINITY : sum;
    owners->stated = true;
}

static void write_list(struct hf_writing *writing, const char *key, const struct owners *owners,
                       bool preferred)
{
    uint64_t done = 0;
    unsigned count = 0;
    hf_strbuf_addf(writing->out, "%s: [", key);
    for (;;) {
        unsigned best = HF_NODES_MAX;
        for (unsigned n = 0; n < writing->importing->node_count; n++)
            if (!(done >> n & 1) && owners->score[n] > (preferred ? 0 : -HF_SCORE_INFINITY) &&
                (best == HF_NODES_MAX || owners->score[n] > owners->score[best]))
                best = n;
        if (best == HF_NODES_MAX)
            break;
        hf_strbuf_addf(writing->out, "%s%s", count++ ? ", " : "", writing->importing->nodes[best]);
        done |= (uint64_t)1 << best;
    }
    hf_strbuf_add(writing->out, "]");
}

/* How much an instance wants to stay: of all that moves with it, as Pacemaker adds it up. */
static long stickiness(const struct hf_writing *writing)
{
    const struct hf_importing *importing = writing->importing;
    long sum = 0;
    for (unsigned p = 0; p < importing->part_count; p++) {
        const json_t *resource = importing->parts[p].resource;
        if (importing->parts[p].set != writing->found->set)
            continue;
        const char *value =
            hf_import_first_of(json_object_get(resource, "meta"), "resource-stickiness", "", "");
        if (!value[0])
            value = hf_json_text(json_object_get(resource, "unit_meta"), "resource-stickiness");
        if (!value[0])
            value =
                hf_json_text(json_object_get(importing->cib, "defaults"), "resource-stickiness");
        sum += hf_import_score(value);
        sum = sum > HF_SCORE_INFINITY ? HF_SCORE_INFINITY : sum;
    }
    return sum;
}

/* The pgsql agent replicates only between the nodes in node_list. */
static void take_node_list(const struct hf_writing *writing, struct owners *owners)
{
    const struct hf_part *engine = &writing->importing->parts[writing->found->engine];
    const json_t *nodes = json_object_get(writing->importing->cib, "nodes");
    const char *list = hf_part_param(engine, "node_list");
    if (!list[0] || !hf_import_is_replicated(engine))
        return;
    for (unsigned n = 0; n < writing->importing->node_count; n++) {
        const char *name = hf_json_text(json_array_get(nodes, n), "name");
        bool listed = false;
        for (const char *at = list; *at; at += strspn(at, " \t")) {
            size_t length = strcspn(at, " \t");
            listed |= length == strlen(name) && strncasecmp(at, name, length) == 0;
            at += length;
        }
        if (!listed)
            owners->score[n] = -HF_SCORE_INFINITY;
    }
    owners->stated = true;
}

void hf_import_write_owners(struct hf_writing *writing)
{
    struct owners owners = {0};
    long best = 0, worst = 0;
    size_t i = 0;
    json_t *constraint = NULL;
    json_array_foreach(writing->importing->constraints[writing->found->set], i, constraint)
    {
        if (hf_json_is(constraint, "kind", "location"))
            take_location(writing, constraint, &owners);
    }
    take_node_list(writing, &owners);
    for (unsigned n = 0; n < writing->importing->node_count; n++) {
        best = owners.score[n] > best ? owners.score[n] : best;
        worst = owners.score[n] < worst ? owners.score[n] : worst;
    }
    bool excludes = worst == -HF_SCORE_INFINITY;
    if (!owners.stated || (!excludes && best == 0))
        return;
    hf_strbuf_add(writing->out, "    owners: {");
    if (excludes)
        write_list(writing, "possible", &owners, false);
    hf_strbuf_add(writing->out, excludes && best > 0 ? ", " : "");
    if (best > 0)
        write_list(writing, "preferred", &owners, true);
    hf_strbuf_add(writing->out, "}\n");
    if (best > stickiness(writing)) {
        hf_strbuf_add(writing->out, "    failback: immediate  ");
        hf_import_comment(
            writing->out,
            "Pacemaker moved it back too: the location score exceeds resource-stickiness");
    }
}

/* ---- With whom, and when ---- */

struct relations {
    unsigned count;
    unsigned others[HF_RELATIONS_MAX]; /* places in found */
};

static void add_relation(struct hf_writing *writing, struct relations *relations, unsigned set)
{
    const struct hf_found *other =
        set < HF_PARTS_MAX ? hf_import_leader(writing->importing, set) : NULL;
    if (!other || other == writing->found)
        return;
    unsigned place = (unsigned)(other - writing->importing->found);
    for (unsigned k = 0; k < relations->count; k++)
        if (relations->others[k] == place)
            return;
    if (relations->count < HF_RELATIONS_MAX)
        relations->others[relations->count++] = place;
    else
        hf_import_lost(writing->importing, writing->found->name, 0,
                       "Keep only the most important constraints in cluster.yaml. If A starts "
                       "after B and B after C, A does not need to list C.",
                       "the instance has constraints with more than %u instances; the constraint "
                       "with %s was not imported",
                       HF_RELATIONS_MAX, other->name);
}

static void write_relations(struct hf_writing *writing, const char *key,
                            const struct relations *relations)
{
    if (relations->count == 0)
        return;
    hf_strbuf_addf(writing->out, "    %s: [", key);
    for (unsigned k = 0; k < relations->count; k++)
        hf_strbuf_addf(writing->out, "%s%s", k ? ", " : "",
                       writing->importing->found[relations->others[k]].name);
    hf_strbuf_add(writing->out, "]\n");
}

/* Whoever stands before this one in a list of members. */
static void take_members(struct hf_writing *writing, const json_t *constraint,
                         struct relations *relations)
{
    unsigned last = HF_PARTS_MAX;
    size_t i = 0;
    json_t *member = NULL;
    json_array_foreach(json_object_get(constraint, "members"), i, member)
    {
        unsigned set = hf_import_set_of(writing->importing, json_string_value(member));
        if (set == writing->found->set && last != set)
            add_relation(writing, relations, last);
        last = set != HF_PARTS_MAX ? set : last;
    }
}

void hf_import_write_company(struct hf_writing *writing)
{
    struct relations after = {0}, apart = {0}, together = {0};
    size_t i = 0;
    json_t *constraint = NULL;
    if (!writing->found->leads) {
        add_relation(writing, &after, writing->found->set);
        add_relation(writing, &together, writing->found->set);
    }
    json_array_foreach(writing->importing->constraints[writing->found->set], i, constraint)
    {
        const char *kind = hf_json_text(constraint, "kind");
        long score = hf_import_score(hf_json_text(constraint, "score"));
        if (!writing->found->leads)
            break;
        if (is_start_order(constraint))
            take_members(writing, constraint, &after);
        else if (strcmp(kind, "colocation") == 0 && labs(score) == HF_SCORE_INFINITY)
            take_members(writing, constraint, score > 0 ? &together : &apart);
    }
    write_relations(writing, "after", &after);
    write_relations(writing, "apart_from", &apart);
    write_relations(writing, "together_with", &together);
}

/* ---- What was not taken over ---- */

static void tell_location(struct hf_importing *importing, const json_t *constraint)
{
    const char *id = hf_json_text(constraint, "id"), *rule = hf_json_text(constraint, "rule");
    const char *node = hf_json_text(constraint, "node"), *rsc = hf_json_text(constraint, "rsc");
    if (is_leftover(constraint))
        hf_import_left(importing, id, line_of(constraint),
                       "No action needed. If the move was meant to be permanent, list that node in "
                       "the instance's `owners.preferred`.",
                       "this constraint is left over from a manual move and was not imported");
    else if (strcmp(rule, "network") == 0)
        hf_import_left(importing, id, line_of(constraint),
                       "No action needed: instances move off a node that loses the public network.",
                       "a rule restricts %s to nodes with network connectivity", rsc);
    else if (strcmp(rule, "other") == 0)
        hf_import_lost(importing, id, line_of(constraint),
                       "List the nodes that may run the instance under `owners` in cluster.yaml.",
                       "the location rule for %s was not imported", rsc);
    else if (!rsc[0] || !node[0])
        hf_import_lost(importing, id, line_of(constraint),
                       "List the nodes that may run each instance under `owners` in cluster.yaml.",
                       "this constraint was not imported because it covers several resources or "
                       "names no node");
    else if (node_of(importing, node) == HF_NODES_MAX)
        hf_import_left(importing, id, line_of(constraint),
                       "No action needed if that node no longer exists.",
                       "this constraint refers to the unknown node %s", node);
}

/* Holdfast itself orders a promotion and the addresses that follow the primary. */
static bool is_within_replicated(const struct hf_importing *importing, const json_t *constraint)
{
    const json_t *members = json_object_get(constraint, "members");
    const struct hf_found *first = NULL;
    for (size_t m = 0; m < json_array_size(members); m++) {
        unsigned set = hf_import_set_of(importing, json_string_value(json_array_get(members, m)));
        if (m == 0)
            first = hf_import_leader(importing, set);
        if (!first || first->set != set)
            return false;
    }
    return first && hf_import_is_replicated(&importing->parts[first->engine]);
}

static void tell_order(struct hf_importing *importing, const json_t *constraint)
{
    const char *id = hf_json_text(constraint, "id"), *action = hf_json_text(constraint, "action");
    if (is_start_order(constraint) || is_within_replicated(importing, constraint))
        return;
    if (action[0])
        hf_import_lost(
            importing, id, line_of(constraint),
            "If a start order is sufficient, set it with the `after` key in cluster.yaml.",
            "this constraint orders a %s action, but Holdfast can order only starts (with the "
            "`after` key)",
            action);
    else if (hf_json_bool(constraint, "loose"))
        hf_import_lost(importing, id, line_of(constraint),
                       "Set the start order of the instances with the `after` key in cluster.yaml.",
                       "this constraint contains an unordered resource set and was not imported");
    else if (strcasecmp(hf_json_text(constraint, "order_kind"), "Serialize") == 0)
        hf_import_left(importing, id, line_of(constraint),
                       "If one instance cannot start without the other, list the other under its "
                       "`after` key in cluster.yaml.",
                       "this constraint only prevents simultaneous starts and was not imported");
    else
        hf_import_left(importing, id, line_of(constraint),
                       "If one instance cannot start without the other, list the other under its "
                       "`after` key in cluster.yaml.",
                       "this optional order constraint was not imported");
}

void hf_import_tell_constraints(struct hf_importing *importing)
{
    size_t i = 0;
    json_t *constraint = NULL;
    json_array_foreach(json_object_get(importing->cib, "constraints"), i, constraint)
    {
        const char *kind = hf_json_text(constraint, "kind"), *id = hf_json_text(constraint, "id");
        long score = hf_import_score(hf_json_text(constraint, "score"));
        if (strcmp(kind, "location") == 0)
            tell_location(importing, constraint);
        else if (strcmp(kind, "order") == 0)
            tell_order(importing, constraint);
        else if (hf_json_bool(constraint, "with_standby"))
            hf_import_lost(importing, id, line_of(constraint),
                           "Connect read-only clients through a load balancer; see "
                           "docs/how-to/connect.md.",
                           "this constraint colocates a resource with a standby");
        else if (strcmp(kind, "colocation") == 0 && labs(score) != HF_SCORE_INFINITY)
            hf_import_left(importing, id, line_of(constraint),
                           "Holdfast places instances by their resource demand. To enforce the "
                           "constraint, set apart_from or together_with.",
                           "this optional colocation constraint (score %ld) was not imported",
                           score);
        else if (!kind[0])
            hf_import_lost(importing, id, line_of(constraint),
                           "Run `holdfast sample --all` to see the available instance settings.",
                           "this constraint has no equivalent in Holdfast");
    }
}
