/*
 * Which resources make an instance: those of a group, and those that a colocation ties to it for
 * good, around one engine. A second engine of a group becomes an instance of its own, tied to the
 * first.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "import/pacemaker_impl.h"

static const struct {
    const char *type;
    enum hf_part_role role;
} agents[] = {{"pgsql", HF_PART_POSTGRESQL},
              {"pgsqlms", HF_PART_POSTGRESQL},
              {"mysql", HF_PART_MARIADB},
              {"mariadb", HF_PART_MARIADB},
              {"Filesystem", HF_PART_DISK},
              {"IPaddr2", HF_PART_ADDRESS},
              {"IPaddr", HF_PART_ADDRESS},
              {"IPv6addr", HF_PART_ADDRESS},
              {"LVM", HF_PART_VOLUME},
              {"LVM-activate", HF_PART_VOLUME},
              {"crypt", HF_PART_VOLUME},
              {"Raid1", HF_PART_VOLUME},
              {"mdraid", HF_PART_VOLUME},
              {"vdo-vol", HF_PART_VOLUME},
              {"ZFS", HF_PART_VOLUME},
              {"gcp-pd-move", HF_PART_VOLUME},
              {"openstack-cinder-volume", HF_PART_VOLUME},
              {"SendArp", HF_PART_NOT_NEEDED},
              {"portblock", HF_PART_NOT_NEEDED},
              {"ping", HF_PART_NOT_NEEDED},
              {"pingd", HF_PART_NOT_NEEDED},
              {"SysInfo", HF_PART_NOT_NEEDED},
              {"HealthCPU", HF_PART_NOT_NEEDED},
              {"ClusterMon", HF_PART_NOT_NEEDED},
              {"iscsi", HF_PART_INITIATOR}};

static enum hf_part_role role_of(const json_t *resource)
{
    const char *class = hf_json_text(resource, "class");
    const char *type = hf_json_text(resource, "type");
    if (strcmp(class, "stonith") == 0)
        return HF_PART_FENCE;
    if (strcmp(class, "ocf") != 0)
        return hf_json_text(resource, "clone")[0] ? HF_PART_CLONED : HF_PART_SERVICE;
    if (hf_import_other(resource))
        return HF_PART_OTHER;
    if (hf_import_replacing(resource) && !hf_json_text(resource, "clone")[0])
        return HF_PART_REPLACED;
    if (hf_import_is_address_agent(resource) && !hf_json_text(resource, "clone")[0])
        return HF_PART_ADDRESS;
    for (size_t k = 0; k < sizeof(agents) / sizeof(agents[0]); k++)
        if (strcmp(agents[k].type, type) == 0 &&
            (agents[k].role == HF_PART_NOT_NEEDED || !hf_json_text(resource, "clone")[0] ||
             hf_import_is_replicated(
                 &(struct hf_part){.resource = resource, .role = agents[k].role})))
            return agents[k].role;
    return hf_json_text(resource, "clone")[0] ? HF_PART_CLONED : HF_PART_OCF;
}

bool hf_part_is_engine(enum hf_part_role role)
{
    return role <= HF_PART_SERVICE;
}

static bool is_part(enum hf_part_role role)
{
    return role <= HF_PART_VOLUME;
}

long hf_import_score(const char *text)
{
    const char *word = text + (*text == '-' || *text == '+');
    long score = strncasecmp(word, "inf", 3) == 0 ? HF_SCORE_INFINITY : strtol(word, NULL, 10);
    if (score > HF_SCORE_INFINITY || score < 0)
        score = HF_SCORE_INFINITY;
    return *text == '-' ? -score : score;
}

void hf_import_name(const char *from, char *name)
{
    size_t length = 0;
    for (; *from && length < HF_NAME_MAX / 2; from++) {
        char c = *from;
        if (c >= 'A' && c <= 'Z')
            c = (char)(c - 'A' + 'a');
        bool letter = c >= 'a' && c <= 'z';
        if (!letter && length == 0)
            continue;
        name[length++] = letter || (c >= '0' && c <= '9') || c == '-' ? c : '_';
    }
    name[length] = '\0';
    if (length == 0)
        (void)snprintf(name, HF_NAME_MAX, "instance");
}

/* ---- Sets ---- */

unsigned hf_import_set_of(const struct hf_importing *importing, const char *id)
{
    const json_t *place = json_object_get(importing->places, id);
    return place ? importing->parts[json_integer_value(place)].set : HF_PARTS_MAX;
}

/* Its own id, and those of what it stands in; the first part of a group stands for it. Whatever
 * else stands in that group is of the same set. */
static void take_names(struct hf_importing *importing, unsigned p)
{
    size_t i = 0;
    json_t *name = NULL;
    json_array_foreach(json_object_get(importing->parts[p].resource, "names"), i, name)
    {
        unsigned set = hf_import_set_of(importing, json_string_value(name));
        if (set == HF_PARTS_MAX)
            (void)json_object_set_new(importing->places, json_string_value(name), json_integer(p));
    }
}

static bool has_engine(const struct hf_importing *importing, unsigned set)
{
    for (unsigned p = set; p < importing->part_count; p++)
        if (importing->parts[p].set == set && hf_part_is_engine(importing->parts[p].role))
            return true;
    return false;
}

static void join(struct hf_importing *importing, unsigned one, unsigned two)
{
    unsigned into = one < two ? one : two, from = one < two ? two : one;
    for (unsigned p = from; p < importing->part_count; p++)
        if (importing->parts[p].set == from)
            importing->parts[p].set = into;
}

static void take_parts(struct hf_importing *importing)
{
    size_t i = 0;
    json_t *resource = NULL;
    json_array_foreach(json_object_get(importing->cib, "resources"), i, resource)
    {
        unsigned p = importing->part_count;
        if (p == HF_PARTS_MAX)
            return; /* cib.c reads no more, and says so */
        importing->parts[p] = (struct hf_part){resource, role_of(resource), p};
        importing->part_count++;
        if (!is_part(importing->parts[p].role))
            continue;
        unsigned set = hf_import_set_of(importing, hf_json_text(resource, "unit"));
        if (set != HF_PARTS_MAX)
            importing->parts[p].set = set;
        take_names(importing, p);
    }
}

/* A disk or an address beside the group, tied to it: of the same instance. */
static bool tie_once(struct hf_importing *importing)
{
    size_t i = 0, m = 0;
    json_t *constraint = NULL;
    json_t *member = NULL;
    bool tied = false;
    json_array_foreach(json_object_get(importing->cib, "constraints"), i, constraint)
    {
        unsigned last = HF_PARTS_MAX;
        if (!hf_json_is(constraint, "kind", "colocation") ||
            hf_json_bool(constraint, "with_standby") ||
            hf_import_score(hf_json_text(constraint, "score")) != HF_SCORE_INFINITY)
            continue;
        json_array_foreach(json_object_get(constraint, "members"), m, member)
        {
            unsigned set = hf_import_set_of(importing, json_string_value(member));
            if (last != HF_PARTS_MAX && set != HF_PARTS_MAX && set != last &&
                !(has_engine(importing, set) && has_engine(importing, last))) {
                join(importing, last, set);
                set = set < last ? set : last;
                tied = true;
            }
            last = set != HF_PARTS_MAX ? set : last;
        }
    }
    return tied;
}

/* ---- Instances ---- */

static bool is_taken(const struct hf_importing *importing, const char *name)
{
    for (unsigned f = 0; f < importing->count; f++)
        if (strcmp(importing->found[f].name, name) == 0)
            return true;
    return false;
}

static void add_found(struct hf_importing *importing, unsigned set, unsigned engine, bool leads)
{
    const json_t *resource = importing->parts[engine].resource;
    char wanted[HF_NAME_MAX];
    if (importing->count == HF_INSTANCES_MAX) {
        hf_import_lost(importing, hf_json_text(resource, "id"),
                       json_integer_value(json_object_get(resource, "line")),
                       "Split the configuration into two clusters.",
                       "this resource was not imported: a cluster can have at most %u instances",
                       HF_INSTANCES_MAX);
        return;
    }
    struct hf_found *found = &importing->found[importing->count];
    *found = (struct hf_found){.set = set, .engine = engine, .leads = leads};
    hf_import_name(hf_json_text(resource, leads ? "unit" : "id"), wanted);
    (void)snprintf(found->name, sizeof(found->name), "%s", wanted);
    for (unsigned n = 2; is_taken(importing, found->name); n++)
        (void)snprintf(found->name, sizeof(found->name), "%.40s_%u", wanted, n);
    importing->count++;
}

const struct hf_found *hf_import_leader(const struct hf_importing *importing, unsigned set)
{
    for (unsigned f = 0; f < importing->count; f++)
        if (importing->found[f].set == set && importing->found[f].leads)
            return &importing->found[f];
    return NULL;
}

/* A database goes before whatever else runs with it. */
static unsigned main_engine(const struct hf_importing *importing, unsigned set)
{
    unsigned best = HF_PARTS_MAX;
    for (unsigned p = set; p < importing->part_count; p++) {
        const struct hf_part *part = &importing->parts[p];
        bool better = best == HF_PARTS_MAX || (part->role <= HF_PART_MARIADB &&
                                               importing->parts[best].role > HF_PART_MARIADB);
        if (part->set == set && hf_part_is_engine(part->role) && better)
            best = p;
    }
    return best;
}

static void add_constraint(struct hf_importing *importing, const char *id, json_t *constraint)
{
    unsigned set = hf_import_set_of(importing, id);
    if (set == HF_PARTS_MAX)
        return;
    json_t **list = &importing->constraints[set];
    if (!*list)
        *list = json_array();
    size_t count = json_array_size(*list);
    if (count == 0 || json_array_get(*list, count - 1) != constraint)
        (void)json_array_append(*list, constraint);
}

/* Once for all: each instance then looks at its own only. */
static void take_constraints(struct hf_importing *importing)
{
    size_t i = 0, m = 0;
    json_t *constraint = NULL, *member = NULL;
    json_array_foreach(json_object_get(importing->cib, "constraints"), i, constraint)
    {
        if (hf_json_is(constraint, "kind", "location"))
            add_constraint(importing, hf_json_text(constraint, "rsc"), constraint);
        else
            json_array_foreach(json_object_get(constraint, "members"), m, member)
                add_constraint(importing, json_string_value(member), constraint);
    }
}

void hf_import_sort(struct hf_importing *importing)
{
    take_parts(importing);
    while (tie_once(importing))
        ;
    take_constraints(importing);
    for (unsigned p = 0; p < importing->part_count; p++) {
        unsigned engine = importing->parts[p].set == p && is_part(importing->parts[p].role)
                              ? main_engine(importing, p)
                              : HF_PARTS_MAX;
        if (engine == HF_PARTS_MAX)
            continue;
        add_found(importing, p, engine, true);
        for (unsigned k = p; k < importing->part_count; k++)
            if (k != engine && importing->parts[k].set == p &&
                hf_part_is_engine(importing->parts[k].role))
                add_found(importing, p, k, false);
    }
}
