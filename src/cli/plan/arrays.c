/* What the loss of an array would do: which instances outlive theirs by a copy. */
#include "cli/plan/show.h"

enum way { BY_NOTHING, BY_SITE, BY_PERSON, BY_PERSON_NO_LOSS, BY_ITSELF };

/* A replica monitors the primary's disk only from a possible owner of the primary
 * (core/replication/local.c). A replica that is not placed yet could start on any of its own
 * owners. */
static bool monitors_disk(const struct hf_plan_instance *replica,
                          const struct hf_plan_instance *primary)
{
    uint64_t nodes = replica->now >= 0 ? UINT64_C(1) << replica->now : replica->owners;
    return !(nodes & ~(primary->owners | primary->unable));
}

/* Of the one that serves for a family. */
static enum way way_of(const struct hf_plan_input *input, unsigned leader, int *ret_copy)
{
    const struct hf_plan_copy *own = &input->instances[leader].copy;
    enum way best = own->site ? BY_SITE : BY_NOTHING;
    *ret_copy = -1;
    for (unsigned i = 0; own->family && i < input->n_instances; i++) {
        const struct hf_plan_instance *one = &input->instances[i];
        enum way way = one->copy.safe && one->wanted ? BY_ITSELF : BY_PERSON;
        if (way == BY_ITSELF && !monitors_disk(one, &input->instances[leader]))
            way = BY_PERSON_NO_LOSS;
        if (i == leader || one->copy.family != own->family || !one->copy.follows ||
            (one->wanted && one->copy.stands) || way <= best)
            continue;
        best = way;
        *ret_copy = (int)i;
    }
    return best;
}

static bool counts(const struct hf_plan_instance *one)
{
    return one->copy.family ? one->copy.leads : one->copy.disks && one->wanted;
}

static bool any_family(const struct hf_plan_input *input)
{
    for (unsigned i = 0; i < input->n_instances; i++)
        if (input->instances[i].copy.family)
            return true;
    return false;
}

json_t *hf_plan_arrays_json(const struct hf_plan_input *input)
{
    static const char *const words[] = {[BY_NOTHING] = "none",
                                        [BY_SITE] = "site",
                                        [BY_PERSON] = "person",
                                        [BY_PERSON_NO_LOSS] = "person",
                                        [BY_ITSELF] = "itself"};
    json_t *list = any_family(input) ? json_array() : NULL;
    for (unsigned i = 0; list && i < input->n_instances; i++) {
        int copy;
        if (!counts(&input->instances[i]))
            continue;
        enum way way = way_of(input, i, &copy);
        (void)json_array_append_new(
            list, json_pack("{s:s, s:s, s:s?}", "instance", input->instances[i].name, "promotion",
                            words[way], "copy", copy < 0 ? NULL : input->instances[copy].name));
    }
    return list;
}

static void say_way(const struct hf_plan_input *input, unsigned i, struct hf_strbuf *out)
{
    int copy;
    enum way way = way_of(input, i, &copy);
    hf_strbuf_addf(out, "%s: ", input->instances[i].name);
    if (input->instances[i].copy.follows)
        hf_strbuf_add(out,
                      "this instance is a replica; the primary at the other site keeps running");
    else if (way == BY_ITSELF)
        hf_strbuf_addf(out, "%s is promoted automatically, and no commit is lost",
                       input->instances[copy].name);
    else if (way == BY_PERSON_NO_LOSS)
        hf_strbuf_addf(
            out,
            "%s has every commit, but may have to be promoted manually\n"
            "  For automatic promotion, add the replica's nodes to owners.possible of %s.",
            input->instances[copy].name, input->instances[i].name);
    else if (way == BY_PERSON)
        hf_strbuf_addf(out, "%s must be promoted manually, and recent commits may be lost",
                       input->instances[copy].name);
    else if (way == BY_SITE)
        hf_strbuf_add(out,
                      "the other site must be promoted manually, and recent commits may be lost");
    else
        hf_strbuf_add(
            out, "no replica is running, so the instance is down until its storage array is back");
}

void hf_plan_say_arrays(const struct hf_plan_input *input, struct hf_strbuf *out)
{
    unsigned bare = 0;
    if (!any_family(input))
        return;
    for (unsigned i = 0; i < input->n_instances; i++) {
        if (input->instances[i].copy.family && counts(&input->instances[i])) {
            say_way(input, i, out);
            hf_strbuf_add(out, "\n");
        }
    }
    for (unsigned i = 0; i < input->n_instances; i++) {
        if (input->instances[i].copy.family || !counts(&input->instances[i]) || ++bare > 8)
            continue;
        hf_strbuf_addf(out, "%s%s", bare > 1 ? ", " : "", input->instances[i].name);
    }
    if (bare > 8)
        hf_strbuf_addf(out, " and %u more", bare - 8);
    if (bare)
        hf_strbuf_add(out, ": no replica; unavailable until the storage array is back\n");
}
