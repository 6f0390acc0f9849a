/*
 * replicated.c - `storage: replicated`: its rules, its defaults, and its members.
 *
 * The configured instance never runs itself. It gets one member, NAME@NODE, for each possible
 * owner. Members exist in the specification but never in cluster.yaml.
 */
#include <stdio.h>
#include <string.h>

#include "base/match.h"
#include "config/check.h"
#include "config/member_settings.h"
#include "config/replicated.h"
#include "config/zones.h"
#include "core/format.h"

#define RETRY_MS 60000U
#define PER_MEMBER "a role is set for one member, under `members: {NODE: {...}}`"

static unsigned count_members(const struct hf_spec *spec, const struct hf_instance_spec *instance)
{
    return (unsigned)__builtin_popcountll(hf_spec_possible(spec, instance));
}

static uint16_t member_slot(const struct hf_spec *spec, const struct hf_instance_spec *group,
                            unsigned node)
{
    char name[2 * HF_NAME_MAX];
    (void)snprintf(name, sizeof(name), "%s@%s", group->name, spec->nodes[node].name);
    return hf_spec_find_instance(spec, name);
}

const struct hf_instance_spec *hf_member_find(const struct hf_spec *spec,
                                              const struct hf_instance_spec *group, unsigned node)
{
    uint16_t i = member_slot(spec, group, node);
    return i == HF_INSTANCE_NONE ? NULL : &spec->instances[i];
}

void hf_member_stated(const struct hf_spec *spec, const struct hf_instance_spec *member,
                      struct hf_instance_spec *ret)
{
    memset(ret, 0, sizeof(*ret));
    if (!member)
        return;
    ret->copies = member->copies;
    ret->copies.asynchronous &= !member->copies.delay_ms;
    (void)snprintf(ret->engine.settings, sizeof(ret->engine.settings), "%s",
                   hf_settings_own(spec, member));
}

/* Numbers of members, including the primary. Candidates are synchronous and can be promoted. */
struct roles {
    unsigned all, delayed, synchronous, candidates;
};

static struct roles count_roles(const struct hf_spec *spec, const struct hf_instance_spec *group)
{
    struct roles roles = {0};
    for (uint64_t nodes = hf_spec_possible(spec, group); nodes; nodes &= nodes - 1) {
        static const struct hf_copies_spec usual;
        uint16_t i = member_slot(spec, group, (unsigned)__builtin_ctzll(nodes));
        const struct hf_copies_spec *role =
            i == HF_INSTANCE_NONE ? &usual : &spec->instances[i].copies;
        roles.all++;
        roles.delayed += role->delay_ms > 0;
        roles.synchronous += !role->asynchronous;
        roles.candidates += !role->asynchronous && !role->never_promoted;
    }
    return roles;
}

void hf_replicated_defaults(const struct hf_spec *spec, const struct hf_instance_spec *instance,
                            struct hf_instance_spec *defaults)
{
    if (!hf_spec_is_group(instance))
        return;
    struct roles roles = count_roles(spec, instance);
    defaults->copies.required = instance->copies.cross_site == HF_CROSS_SITE_OFF
                                    ? roles.synchronous > 2
                                    : hf_zones_default_required(spec, instance);
    defaults->copies.preferred = roles.candidates > 2 ? 2 : 1;
    defaults->failure.retry_ms = RETRY_MS;
}

/* The same instance in the current configuration, or NULL if it is not replicated there. */
static const struct hf_instance_spec *existing(const struct hf_reader *r, const char *name)
{
    uint16_t i = r->current ? hf_spec_find_instance(r->current, name) : HF_INSTANCE_NONE;
    return i != HF_INSTANCE_NONE && hf_spec_is_group(&r->current->instances[i])
               ? &r->current->instances[i]
               : NULL;
}

/* With one replica, a single-acknowledgement engine had no rule to choose, and so none to keep. */
static bool defaults_to_quorum(const struct hf_reader *r, const struct hf_instance_spec *instance)
{
    const struct hf_instance_spec *before = existing(r, instance->name);
    if (instance->copies.single_ack && !(before && before->copies.single_ack))
        return true;
    return before ? before->copies.quorum
                  : r->format >= HF_FORMAT_FOURTH && count_members(r->spec, instance) > 2;
}

static void apply_defaults(struct hf_reader *r, unsigned i)
{
    struct hf_instance_spec *instance = &r->spec->instances[i];
    const struct hf_yaml *copies = hf_yaml_get(r->instances[i], "copies");
    struct hf_copies_spec configured = instance->copies;
    uint32_t retry_ms = instance->failure.retry_ms;
    instance->copies.single_ack =
        hf_engine(instance->engine.type)->single_ack && count_members(r->spec, instance) > 2;
    if (!hf_yaml_get(copies, "cross_site"))
        instance->copies.cross_site = hf_zones_default(r, i, existing(r, instance->name));
    hf_replicated_defaults(r->spec, instance, instance);
    if (!hf_yaml_get(copies, "commit"))
        instance->copies.quorum = defaults_to_quorum(r, instance);
    if (hf_yaml_get(copies, "required"))
        instance->copies.required = configured.required;
    if (hf_yaml_get(copies, "preferred"))
        instance->copies.preferred = configured.preferred;
    if (hf_yaml_get(hf_yaml_get(r->instances[i], "failure"), "retry"))
        instance->failure.retry_ms = retry_ms;
}

static void check_keys(struct hf_reader *r, unsigned i)
{
    const struct hf_instance_spec *one = &r->spec->instances[i];
    const struct {
        bool set;
        const char *section, *key, *why;
    } rules[] = {
        {one->disk_count, "disks", "disks", "each node keeps its data in a local directory"},
        {one->copies.follows, "engine", "engine.follows", "the instance has its own primary"},
        {one->copies.delay_ms, "copies", "replicas.delay", PER_MEMBER},
        {one->copies.asynchronous, "copies", "replicas.synchronous", PER_MEMBER},
        {one->copies.never_promoted, "copies", "replicas.promote", PER_MEMBER},
        {one->copies.patience_ms, "copies", "replicas.failover_delay",
         "there is no array to wait for"},
    };
    for (size_t k = 0; k < sizeof(rules) / sizeof(rules[0]); k++) {
        if (rules[k].set)
            hf_fault(r, hf_check_at(r->instances[i], rules[k].section),
                     "%s cannot be used with `storage: replicated`: %s.\n  Remove %s.",
                     rules[k].key, rules[k].why, rules[k].key);
    }
}

static void check_count(struct hf_reader *r, unsigned i)
{
    const struct hf_instance_spec *instance = &r->spec->instances[i];
    const struct hf_yaml *owners = hf_check_at(r->instances[i], "owners");
    unsigned count = count_members(r->spec, instance);
    if (instance->copies.single_ack && r->format && r->format < HF_FORMAT_FOURTH)
        hf_fault(r, owners,
                 "the instance would have %u members, but %s can have only two until all nodes "
                 "are upgraded (state format 4).\n"
                 "  Upgrade all nodes, or list two nodes in `owners: {possible: [...]}`.",
                 count, hf_engine(instance->engine.type)->name);
    else if (count > HF_COPIES_MAX)
        hf_fault(r, owners,
                 "the instance would have %u members; the maximum is %u.\n"
                 "  List the nodes that hold its data in `owners: {possible: [...]}`.",
                 count, HF_COPIES_MAX);
}

/* Removing a node or forcing quorum can leave too few members. A file may describe that state. */
static void check_roles(struct hf_reader *r, unsigned i)
{
    const struct hf_instance_spec *group = &r->spec->instances[i],
                                  *before = existing(r, group->name);
    struct roles roles = count_roles(r->spec, group),
                 had = before ? count_roles(r->current, before) : roles;
    if (!roles.all || (before && !memcmp(&roles, &had, sizeof(roles)) &&
                       group->copies.required <= before->copies.required &&
                       !strcmp(group->copies.reader, before->copies.reader)))
        return;
    if (!roles.candidates)
        hf_fault(r, hf_check_at(r->instances[i], "members"),
                 "no member can be the primary.\n"
                 "  Leave at least one member without `synchronous: false`, `promote: false` and "
                 "`delay`.");
    else if (group->copies.required >= roles.synchronous)
        hf_fault(r, hf_check_at(r->instances[i], "copies"),
                 "replicas.required is %u, but the number of replicas is %u%s.\n"
                 "  Lower replicas.required, or add a possible owner.",
                 group->copies.required, roles.synchronous - 1,
                 roles.synchronous < roles.all ? ", not counting asynchronous and delayed ones"
                                               : "");
    else if (group->copies.reader[0] && roles.delayed && roles.delayed + 1 == roles.all)
        hf_fault(r, hf_check_at(r->instances[i], "copies"),
                 "replicas.reader_address needs a replica without a delay.\n"
                 "  Add a possible owner, or remove the key.");
}

static void check_single_ack(struct hf_reader *r, unsigned i)
{
    const struct hf_instance_spec *group = &r->spec->instances[i];
    const struct hf_copies_spec *rule = &group->copies;
    const struct hf_yaml *at = hf_check_at(r->instances[i], "copies");
    const char *engine = hf_engine(group->engine.type)->name;
    unsigned synchronous = count_roles(r->spec, group).synchronous;
    if (!rule->single_ack)
        return;
    if (rule->required > 1)
        hf_fault(r, at,
                 "replicas.required is %u, but %s can wait for only one acknowledgement of a "
                 "commit.\n  Set replicas.required to 1 or 0.",
                 rule->required, engine);
    else if (!rule->quorum && rule->preferred > 1 && synchronous > 2)
        hf_fault(r, at,
                 "replicas.commit is all with %u synchronous replicas, but %s can wait for only "
                 "one acknowledgement of a commit.\n"
                 "  Set replicas.commit to quorum, or replicas.preferred to 1.",
                 rule->preferred < synchronous ? rule->preferred : synchronous - 1, engine);
}

static bool overlaps(const char *a, const char *b)
{
    return a[0] && b[0] && (hf_path_within(a, b) || hf_path_within(b, a));
}

static void check_neighbour(struct hf_reader *r, unsigned i, unsigned j)
{
    const struct hf_instance_spec *group = &r->spec->instances[i], *other = &r->spec->instances[j];
    bool refers = other->copies.follows == i + 1;
    bool clash =
        (j < i || !hf_spec_is_group(other)) && overlaps(group->engine.data, other->engine.data);
    for (unsigned d = 0; d < other->disk_count; d++)
        clash |= overlaps(group->engine.data, other->disks[d].mount);
    if (refers)
        hf_fault(r, r->instances[j],
                 "instance %s names this replicated instance in engine.follows.\n"
                 "  Remove the entry. To add a replica, add a node to owners.possible.",
                 other->name);
    if (clash && hf_spec_possible(r->spec, group) & hf_spec_possible(r->spec, other))
        hf_fault(r, hf_check_at(r->instances[i], "engine"),
                 "engine.data %s overlaps the data directory or a mount point of instance %s.\n"
                 "  Use a separate directory on a local disk.",
                 group->engine.data, other->name);
}

static void derive_member(struct hf_instance_spec *member, const struct hf_instance_spec *group)
{
    char name[HF_NAME_MAX];
    memcpy(name, member->name, sizeof(name));
    *member = *group;
    memcpy(member->name, name, sizeof(name));
    memset(member->address, 0, sizeof(member->address));
    memset(&member->addresses, 0, sizeof(member->addresses));
    memset(member->network_name, 0, sizeof(member->network_name));
    memset(member->databases, 0, member->database_count * sizeof(member->databases[0]));
    memset(member->preferred, 0, sizeof(member->preferred));
    memset(member->engine.settings, 0, strlen(member->engine.settings));
    memset(&member->copies, 0, sizeof(member->copies));
    memset(&member->tls, 0, sizeof(member->tls));
    memset(member->apart_from, 0, sizeof(member->apart_from));
    memset(member->together_with, 0, sizeof(member->together_with));
    memset(member->companions, 0, sizeof(member->companions));
    member->database_count = member->preferred_count = 0;
    member->apart_count = member->together_count = member->companion_count = 0;
    member->priority = hf_spec_priority(group);
    member->priority_stated = true;
    member->failback = HF_FAILBACK_NEVER;
    member->ship = HF_SHIP_NO;
}

static void read_member(struct hf_reader *r, struct hf_instance_spec *member,
                        const struct hf_yaml *yaml)
{
    hf_reader_enter(r, "instance", member->name);
    r->engine = hf_engine(member->engine.type);
    r->engine_is = r->engine->is;
    hf_read_map(r, hf_member_keys, yaml, member);
    hf_check_role(r, member, yaml);
    hf_check_overrides(r, member, yaml);
    member->copies.asynchronous |= member->copies.delay_ms > 0;
    hf_reader_enter(r, "instance", r->spec->instances[member->copies.follows - 1].name);
}

static void check_member_names(struct hf_reader *r, unsigned i)
{
    const struct hf_instance_spec *group = &r->spec->instances[i];
    const struct hf_yaml *map = hf_yaml_get(r->instances[i], "members");
    if (!map)
        return;
    if (group->storage != HF_STORAGE_REPLICATED) {
        hf_fault(r, map,
                 "`members` needs `storage: replicated`.\n"
                 "  On shared disks, set a replica's role under its own `replicas`.");
        return;
    }
    if (map->type != HF_YAML_MAP) {
        hf_fault(
            r, map,
            "members must be a map from node names to roles, such as {db3: {promote: false}}.\n"
            "  To choose the nodes, use owners.possible.");
        return;
    }
    for (const struct hf_yaml *entry = map->first; entry; entry = entry->next) {
        uint8_t node = hf_spec_find_node(r->spec, entry->key->text);
        if (node == HF_NODE_NONE || !(hf_spec_possible(r->spec, group) >> node & 1))
            hf_fault(r, entry->key,
                     "members: \"%.60s\" is not a possible owner of this instance.\n"
                     "  Use the name of a member's node, or remove the entry.",
                     entry->key->text);
        else if (hf_yaml_get(map, entry->key->text) != entry)
            hf_fault(r, entry->key, "members: \"%.60s\" appears twice.\n  Remove the duplicate.",
                     entry->key->text);
    }
}

static void add_member(struct hf_reader *r, unsigned i, unsigned node)
{
    char name[2 * HF_NAME_MAX];
    const struct hf_instance_spec *group = &r->spec->instances[i];
    (void)snprintf(name, sizeof(name), "%s@%s", group->name, r->spec->nodes[node].name);
    if (strlen(name) >= HF_NAME_MAX) {
        hf_fault(r, r->instances[i],
                 "the member name %s is longer than %u characters.\n  Shorten the instance name.",
                 name, HF_NAME_MAX - 1);
        return;
    }
    unsigned slot = hf_read_member_name(r, name);
    if (slot == HF_INSTANCE_NONE) {
        hf_fault(r, r->instances[i], "the cluster would have more than %u instances and members.",
                 HF_INSTANCES_MAX);
        return;
    }
    struct hf_instance_spec *member = &r->spec->instances[slot];
    derive_member(member, group);
    member->copies.follows = (uint16_t)(i + 1);
    member->possible = UINT64_C(1) << node;
    const struct hf_yaml *own =
        hf_yaml_get(hf_yaml_get(r->instances[i], "members"), r->spec->nodes[node].name);
    if (own)
        read_member(r, member, own);
}

void hf_expand_replicated(struct hf_reader *r)
{
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *group = &r->spec->instances[i];
        if (!r->instances[i])
            continue;
        hf_reader_enter(r, "instance", group->name);
        check_member_names(r, i);
        if (group->storage != HF_STORAGE_REPLICATED) {
            hf_check_zones(r, i, NULL);
            continue;
        }
        apply_defaults(r, i);
        check_keys(r, i);
        if (!r->in_force)
            check_count(r, i);
        for (unsigned j = 0; j < HF_INSTANCES_MAX; j++) {
            if (j != i && r->instances[j])
                check_neighbour(r, i, j);
        }
        uint64_t nodes = hf_spec_possible(r->spec, group);
        for (unsigned k = 0; nodes && k < HF_COPIES_MAX && !r->errors->count;
             k++, nodes &= nodes - 1)
            add_member(r, i, (unsigned)__builtin_ctzll(nodes));
        apply_defaults(r, i); /* again, now that the roles are known */
        if (!r->in_force)
            check_roles(r, i);
        if (!r->in_force && !r->errors->count)
            check_single_ack(r, i);
        if (!r->in_force && !r->errors->count)
            hf_check_zones(r, i, existing(r, group->name));
    }
}
