#include "core/relation.h"

#include <string.h>

#include "base/planted.h"
#include "core/state.h"

static bool exists(const struct hf_spec *spec, uint16_t i)
{
    return i < HF_INSTANCES_MAX && spec->instances[i].name[0];
}

/* Whether a names b in apart_from. */
static bool names(const struct hf_spec *spec, uint16_t a, uint16_t b)
{
    const struct hf_instance_spec *instance = &spec->instances[a];
    for (unsigned k = 0; k < instance->apart_count; k++) {
        if (instance->apart_from[k] == b)
            return true;
    }
    return false;
}

static bool are_related(const struct hf_spec *spec, uint16_t a, uint16_t b)
{
    uint16_t x = spec->instances[a].copies.follows, y = spec->instances[b].copies.follows;
    return (x ? x - 1 : a) == (y ? y - 1 : b);
}

static bool links(const struct hf_spec *spec, uint16_t a, const uint16_t *others, unsigned count,
                  uint16_t i)
{
    for (unsigned k = 0; k < count; k++) {
        if ((a == i || others[k] == i) && exists(spec, others[k]) &&
            !are_related(spec, a, others[k]))
            return true;
    }
    return false;
}

bool hf_has_placement_rule(const struct hf_spec *spec, uint16_t i)
{
    for (uint16_t a = 0; a < HF_INSTANCES_MAX; a++) {
        const struct hf_instance_spec *one = &spec->instances[a];
        if (one->name[0] && (links(spec, a, one->apart_from, one->apart_count, i) ||
                             links(spec, a, one->together_with, one->together_count, i)))
            return true;
    }
    return false;
}

/* The instance that i stands for in a rule with other. */
static uint16_t resolve(struct hf_relations *relations, const struct hf_state *state, uint16_t i,
                        uint16_t other)
{
    const struct hf_instance_spec *one = &state->spec.instances[i];
    bool follows = one->copies.rules_follow && !HF_PLANTED(RULES_STAY_WITH_NAME);
    if (!(follows || hf_spec_is_group(one)) || are_related(&state->spec, i, other))
        return i;
    uint16_t meant = hf_spec_is_group(one) ? i : hf_copy_meant(state, i);
    relations->primary[meant] = relations->any_primary = true;
    return meant;
}

/* Calls for both sides of each pair, each pair once, however often it is stated. */
static void each_rival(struct hf_relations *relations, const struct hf_state *state,
                       const uint16_t *order, unsigned count,
                       void (*use)(struct hf_relations *, uint16_t, uint16_t))
{
    const struct hf_spec *spec = &state->spec;
    for (unsigned k = 0; k < count; k++) {
        const struct hf_instance_spec *instance = &spec->instances[order[k]];
        for (unsigned a = 0; a < instance->apart_count; a++) {
            uint16_t other = instance->apart_from[a];
            if (!exists(spec, other) || other == order[k] ||
                (other < order[k] && names(spec, other, order[k])))
                continue;
            uint16_t x = resolve(relations, state, order[k], other);
            uint16_t y = resolve(relations, state, other, order[k]);
            /* A replica's own rule can contradict the primary's, which it has inherited. */
            if ((relations->primary[x] || relations->primary[y]) &&
                relations->leader[x] == relations->leader[y] && !are_related(spec, x, y))
                continue;
            if (HF_PLANTED(RULES_END_AT_PROMOTION) && spec->instances[0].copies.rules_follow &&
                state->instances[0].copy.lead && hf_copy_root(state, x) && hf_copy_root(state, y))
                continue;
            use(relations, x, y);
            if (!HF_PLANTED(APART_ONE_WAY))
                use(relations, y, x);
        }
    }
}

static void count_rival(struct hf_relations *relations, uint16_t i, uint16_t other)
{
    (void)other;
    relations->rival_start[i]++;
}

/* Every start stands at the end of its list, and comes down to its place as the list is filled. */
static void list_rival(struct hf_relations *relations, uint16_t i, uint16_t other)
{
    relations->rival[--relations->rival_start[i]] = other;
}

static uint16_t root_of(const struct hf_relations *relations, uint16_t i)
{
    while (relations->leader[i] != i)
        i = relations->leader[i];
    return i;
}

static unsigned rank_of(const uint16_t *order, unsigned count, uint16_t i)
{
    unsigned k = 0;
    while (k < count && order[k] != i)
        k++;
    return k;
}

/* The more important of two roots leads. */
static void join(struct hf_relations *relations, const uint16_t *order, unsigned count, uint16_t a,
                 uint16_t b)
{
    a = root_of(relations, a);
    b = root_of(relations, b);
    if (a == b)
        return;
    bool first = rank_of(order, count, a) < rank_of(order, count, b);
    relations->leader[first ? b : a] = first ? a : b;
}

static void find_groups(struct hf_relations *relations, const struct hf_state *state,
                        const uint16_t *order, unsigned count)
{
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++)
        relations->leader[i] = (uint16_t)i;
    for (unsigned k = 0; k < count; k++) {
        const struct hf_instance_spec *instance = &state->spec.instances[order[k]];
        for (unsigned t = 0; t < instance->together_count; t++) {
            uint16_t other = instance->together_with[t];
            if (exists(&state->spec, other))
                join(relations, order, count, resolve(relations, state, order[k], other),
                     resolve(relations, state, other, order[k]));
        }
    }
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        relations->leader[i] = root_of(relations, (uint16_t)i);
        if (relations->leader[i] != i)
            relations->grouped[i] = relations->grouped[relations->leader[i]] = true;
    }
}

void hf_relations_init(struct hf_relations *relations, const struct hf_state *state,
                       const uint16_t *order, unsigned count)
{
    memset(relations, 0, sizeof(*relations));
    find_groups(relations, state, order, count);
    each_rival(relations, state, order, count, count_rival);
    for (unsigned i = 1; i <= HF_INSTANCES_MAX; i++)
        relations->rival_start[i] =
            (uint16_t)(relations->rival_start[i] + relations->rival_start[i - 1]);
    each_rival(relations, state, order, count, list_rival);
    for (unsigned k = 0; k < count; k++)
        relations->has_primary[relations->leader[order[k]]] |= relations->primary[order[k]];
    for (unsigned k = 0; k < count; k++)
        relations->has_primary[order[k]] = relations->has_primary[relations->leader[order[k]]];
}

void hf_weigh(const struct hf_spec *spec, unsigned end, int32_t weight[HF_INSTANCES_MAX])
{
    for (unsigned i = 0; i < end; i++)
        weight[i] = exists(spec, (uint16_t)i) ? hf_spec_priority(&spec->instances[i]) : INT32_MIN;
    for (bool again = true; again;) { /* ends: weights only grow, up to the highest */
        again = false;
        for (unsigned i = 0; i < end; i++) {
            const struct hf_instance_spec *instance = &spec->instances[i];
            for (unsigned a = 0; exists(spec, (uint16_t)i) && a < instance->after_count; a++) {
                uint16_t first = instance->after[a];
                if (!exists(spec, first) || weight[first] >= weight[i])
                    continue;
                weight[first] = weight[i];
                again = true;
            }
        }
    }
}
