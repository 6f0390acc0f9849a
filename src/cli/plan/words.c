#include "cli/plan/words.h"

#include <stdio.h>
#include <string.h>

#include "base/size.h"

const char *hf_plan_resource(unsigned resource)
{
    static const char *const names[HF_RESOURCES] = {
        [HF_CPU] = "CPU", [HF_MEMORY] = "memory", [HF_NETWORK] = "network", [HF_IOPS] = "disk I/O"};
    return names[resource];
}

const char *hf_plan_resource_word(unsigned resource)
{
    static const char *const words[HF_RESOURCES] = {
        [HF_CPU] = "cpu", [HF_MEMORY] = "memory", [HF_NETWORK] = "network", [HF_IOPS] = "iops"};
    return words[resource];
}

const char *hf_plan_kind_word(enum hf_plan_kind kind)
{
    switch (kind) {
    case HF_PLAN_NORMAL:
        return "normal";
    case HF_PLAN_NODE:
        return "node";
    case HF_PLAN_SITE:
        return "site";
    case HF_PLAN_PAIR:
        return "pair";
    case HF_PLAN_KINDS:
        break;
    }
    return "";
}

const char *hf_plan_why_word(enum hf_plan_why why)
{
    switch (why) {
    case HF_PLAN_NO_OWNER:
        return "no-owner";
    case HF_PLAN_TOO_BIG:
        return "too-big";
    case HF_PLAN_NO_ROOM:
        return "no-room";
    case HF_PLAN_APART:
        return "kept-apart";
    case HF_PLAN_TOGETHER:
        return "kept-together";
    case HF_PLAN_NOT_FOUND:
        return "not-found";
    case HF_PLAN_FEW_REPLICAS:
        return "too-few-replicas";
    case HF_PLAN_NOT_SYNCHRONIZED:
        return "not-synchronized";
    case HF_PLAN_NOT_FENCED:
        return "not-fenced";
    }
    return "";
}

const char *hf_plan_change_word(enum hf_plan_change_kind kind)
{
    switch (kind) {
    case HF_PLAN_MEND:
        return "mend";
    case HF_PLAN_ADD_WITNESS:
        return "add-witness";
    case HF_PLAN_ADD_OWNER:
        return "add-owner";
    case HF_PLAN_GROW_NODE:
        return "grow-node";
    case HF_PLAN_GROW_ALL:
        return "grow-all";
    case HF_PLAN_ADD_NODE:
        return "add-node";
    }
    return "";
}

/* 2500 of 1000 a unit: "2.5"; whole numbers without a fraction. Rounded up to a tenth. */
static void say_tenths(int64_t amount, int64_t unit, struct hf_strbuf *out)
{
    int64_t tenths = (amount * 10 + unit - 1) / unit;
    hf_strbuf_addf(out, "%lld", (long long)(tenths / 10));
    if (tenths % 10)
        hf_strbuf_addf(out, ".%lld", (long long)(tenths % 10));
}

void hf_plan_say_amount(unsigned resource, int64_t amount, struct hf_strbuf *out)
{
    bool large = amount >= 1000;
    if (resource == HF_CPU) {
        say_tenths(amount, 1000, out);
        hf_strbuf_add(out, amount == 1000 ? " core" : " cores");
    } else if (resource == HF_MEMORY) {
        hf_strbuf_add(out, hf_size_up((double)amount * (1 << 20)).text);
    } else if (resource == HF_NETWORK) {
        say_tenths(amount, large ? 1000 : 1, out);
        hf_strbuf_add(out, large ? " Gbit/s" : " Mbit/s");
    } else {
        say_tenths(amount, large ? 1000 : 1, out);
        hf_strbuf_add(out, large ? "k IOPS" : " IOPS");
    }
}

void hf_plan_say_permille(int permille, struct hf_strbuf *out)
{
    if (permille < 0)
        hf_strbuf_add(out, "?");
    else
        hf_strbuf_addf(out, "%d %%", (permille + 5) / 10);
}

/* ---- Lists ---- */

/* A list of names that may be cut: "a, b and 3 more". */
struct list {
    struct hf_strbuf *out;
    size_t begin;
    size_t most; /* bytes, 0 = any */
    unsigned count, cut;
};

static struct list list_begin(struct hf_strbuf *out, size_t most)
{
    return (struct list){.out = out, .begin = out->length, .most = most};
}

static void list_add(struct list *list, const char *name)
{
    size_t used = list->out->length - list->begin;
    if (list->cut || (list->most && list->count && used + strlen(name) + 16 > list->most)) {
        list->cut++;
        return;
    }
    hf_strbuf_addf(list->out, "%s%s", list->count ? ", " : "", name);
    list->count++;
}

static void list_end(struct list *list)
{
    if (list->cut)
        hf_strbuf_addf(list->out, " and %u more", list->cut);
}

void hf_plan_say_left_out(const struct hf_plan *plan, const struct hf_plan_case *c, size_t most,
                          struct hf_strbuf *out)
{
    struct list list = list_begin(out, most);
    for (unsigned k = 0; k < c->n_left_out; k++)
        list_add(&list, plan->input->instances[c->left_out[k].instance].name);
    list_end(&list);
    if (!c->n_left_out && c->crowded)
        hf_strbuf_add(out, "none (node overloaded)");
}

/* A drain stops nothing that has no other place. */
static bool stays(const struct hf_plan_input *input, unsigned i)
{
    int node = input->instances[i].now;
    return node >= 0 && input->nodes[node].up && !input->nodes[node].in_service;
}

bool hf_plan_say_stays(const struct hf_plan *plan, const struct hf_plan_case *c, size_t most,
                       struct hf_strbuf *out)
{
    bool all = c->kind == HF_PLAN_NORMAL && c->quorum && c->n_left_out;
    for (unsigned k = 0; all && k < c->n_left_out; k++)
        all = stays(plan->input, c->left_out[k].instance);
    if (!all)
        return false;
    hf_plan_say_left_out(plan, c, most, out);
    hf_strbuf_addf(
        out,
        " keep%s running on a node that is out of service, because no other node can take over",
        c->n_left_out == 1 ? "s" : "");
    return true;
}

void hf_plan_say_no_quorum(const struct hf_plan *plan, const struct hf_plan_case *c,
                           struct hf_strbuf *out)
{
    unsigned left = hf_plan_votes_left(plan->input, c->lost);
    if (!hf_plan_left(plan->input, c))
        hf_strbuf_add(out, "all instances are down: no node remains");
    else
        hf_strbuf_addf(out, "all instances: no quorum (%u of %u votes left, %u needed)", left,
                       plan->votes, plan->needed);
}

/* ---- Moves ---- */

/* Does it leave a node that is still there? */
static bool makes_room(const struct hf_plan *plan, const struct hf_plan_case *c, int home)
{
    return home >= 0 && (hf_plan_left(plan->input, c) >> home & 1);
}

static int home_before(const struct hf_plan *plan, const struct hf_plan_case *c, unsigned i)
{
    return c->kind == HF_PLAN_NORMAL ? plan->input->instances[i].now : hf_plan_home(plan, i);
}

/* What starts on node n, or moves there: something does. */
static void say_arrivals(const struct hf_plan *plan, const struct hf_plan_case *c, unsigned n,
                         bool room, size_t most, struct hf_strbuf *out)
{
    struct list list = list_begin(out, most);
    for (unsigned i = 0; i < plan->input->n_instances; i++) {
        int home = c->place[i] == (int)n ? home_before(plan, c, i) : (int)n;
        if (home == (int)n || makes_room(plan, c, home) != room)
            continue;
        list_add(&list, plan->input->instances[i].name);
        if (home >= 0 && !list.cut && hf_plan_is_group(plan->input, i))
            hf_strbuf_add(out, " (promotion)");
    }
    list_end(&list);
    hf_strbuf_addf(out, " -> %s", plan->input->nodes[n].name);
}

/* The nodes to which something comes: [1] to make room, [0] else. */
static void find_arrivals(const struct hf_plan *plan, const struct hf_plan_case *c, uint64_t ret[2])
{
    ret[0] = ret[1] = 0;
    for (unsigned i = 0; i < plan->input->n_instances; i++) {
        int home = home_before(plan, c, i);
        if (c->place[i] >= 0 && c->place[i] != home)
            ret[makes_room(plan, c, home)] |= UINT64_C(1) << c->place[i];
    }
}

void hf_plan_say_moves(const struct hf_plan *plan, const struct hf_plan_case *c, size_t most,
                       struct hf_strbuf *out)
{
    size_t begin = out->length;
    bool first = true;
    unsigned cut = 0;
    uint64_t arrivals[2];
    find_arrivals(plan, c, arrivals);
    for (int room = 0; room < 2; room++) {
        bool first_of_kind = true;
        for (uint64_t left = arrivals[room]; left; left &= left - 1) {
            struct hf_strbuf HF_STRBUF_CLEANUP part;
            hf_strbuf_init(&part);
            if (!most || first || out->length - begin + 40 <= most)
                say_arrivals(plan, c, (unsigned)__builtin_ctzll(left), room, most / 2, &part);
            if (most && !first && out->length - begin + part.length + 40 > most) {
                cut++;
                continue;
            }
            hf_strbuf_addf(out, "%s%s%s", first ? "" : "; ",
                           room && first_of_kind ? "to free capacity: " : "", part.data);
            first = first_of_kind = false;
        }
    }
    if (cut)
        hf_strbuf_addf(out, "; and to %u more node%s", cut, cut == 1 ? "" : "s");
}

bool hf_plan_recovery(const struct hf_plan *plan, const struct hf_plan_case *c, int64_t *ret_ms)
{
    bool known = true;
    *ret_ms = 0;
    for (unsigned i = 0; i < plan->input->n_instances; i++) {
        int home = hf_plan_home(plan, i);
        int64_t ms = plan->input->instances[i].recovery_ms;
        if (c->kind == HF_PLAN_NORMAL || home < 0 || !(c->lost >> home & 1) || c->place[i] < 0)
            continue;
        known &= ms != HF_PLAN_RECOVERY_UNKNOWN;
        *ret_ms = ms > *ret_ms ? ms : *ret_ms;
    }
    return known;
}

/* ---- Reasons and changes ---- */

void hf_plan_say_why(const struct hf_plan *plan, const struct hf_plan_left_out *left_out,
                     struct hf_strbuf *out)
{
    const struct hf_plan_input *input = plan->input;
    const char *node = left_out->node >= 0 ? input->nodes[left_out->node].name : "";
    const char *other = input->instances[left_out->other].name;
    switch (left_out->why) {
    case HF_PLAN_NO_OWNER:
        hf_strbuf_add(out, input->instances[left_out->instance].unable
                               ? "no remaining possible owner can currently run the instance"
                               : "none of its possible owners is available");
        return;
    case HF_PLAN_TOO_BIG:
    case HF_PLAN_NO_ROOM:
        hf_strbuf_addf(out, "not enough %s on %s, short by ", hf_plan_resource(left_out->resource),
                       node);
        hf_plan_say_amount(left_out->resource, left_out->short_by, out);
        if (left_out->why == HF_PLAN_TOO_BIG)
            hf_strbuf_add(out, ", even with no other instances on that node");
        return;
    case HF_PLAN_APART:
        hf_strbuf_addf(out, "it must not share a node with %s, which runs on %s", other, node);
        return;
    case HF_PLAN_TOGETHER:
        hf_strbuf_addf(out, "it must share a node with %s, and no remaining node can run both",
                       other);
        return;
    case HF_PLAN_NOT_FOUND:
        hf_strbuf_add(
            out, "the search for a node with enough capacity stopped early; such a node may exist");
        return;
    case HF_PLAN_FEW_REPLICAS:
        hf_strbuf_addf(
            out, "commits would block, because replicas.required is %u and fewer replicas remain%s",
            (unsigned)input->instances[left_out->instance].required,
            input->instances[left_out->instance].cross_site == HF_CROSS_SITE_REQUIRED
                ? ", or none at another site for replicas.cross_site"
                : "");
        return;
    case HF_PLAN_NOT_SYNCHRONIZED:
        hf_strbuf_add(out, input->instances[left_out->instance].quorum
                               ? "too few synchronized replicas remain for quorum commit, or one "
                                 "of them is not reachable"
                               : "no remaining replica is synchronized and reachable, so service "
                                 "would not return automatically");
        return;
    case HF_PLAN_NOT_FENCED:
        hf_strbuf_add(out,
                      "its node has no disk reservation, fence agent or watchdog, so the failover "
                      "would wait for `holdfast confirm-fenced`");
        return;
    }
}

/* "16 GiB more memory and 2 cores more CPU". */
static void say_amounts(const struct hf_plan_change *change, const char *more,
                        struct hf_strbuf *out)
{
    bool first = true;
    for (unsigned r = 0; r < HF_RESOURCES; r++) {
        if (!change->amount[r])
            continue;
        hf_strbuf_add(out, first ? "" : ", ");
        hf_plan_say_amount(r, change->amount[r], out);
        hf_strbuf_addf(out, "%s %s", more, hf_plan_resource(r));
        first = false;
    }
}

static bool has_amounts(const struct hf_plan_change *change)
{
    for (unsigned r = 0; r < HF_RESOURCES; r++)
        if (change->amount[r])
            return true;
    return false;
}

/* " on every node", " on each of db1, db3" */
static void say_nodes(const struct hf_plan_input *input, uint64_t nodes, struct hf_strbuf *out)
{
    bool every = true;
    for (unsigned n = 0; n < input->n_nodes; n++)
        every &= (nodes >> n & 1) || !input->nodes[n].in_service;
    hf_strbuf_add(out, every ? " on every node" : " on each of ");
    for (unsigned n = 0; !every && n < input->n_nodes; n++)
        if (nodes >> n & 1)
            hf_strbuf_addf(out, "%s%s", nodes & ((UINT64_C(1) << n) - 1) ? ", " : "",
                           input->nodes[n].name);
}

static void say_kind(const struct hf_plan *plan, const struct hf_plan_change *change,
                     struct hf_strbuf *out)
{
    const struct hf_plan_input *input = plan->input;
    switch (change->kind) {
    case HF_PLAN_MEND:
        hf_strbuf_add(out, "fix the problems that keep nodes from running instances; see holdfast "
                           "status (no new hardware is needed)");
        return;
    case HF_PLAN_ADD_WITNESS:
        hf_strbuf_add(out, "add a witness disk for one more vote");
        return;
    case HF_PLAN_ADD_OWNER:
        hf_strbuf_addf(out, "add %s as a possible owner of %s", input->nodes[change->node].name,
                       input->instances[change->instance].name);
        return;
    case HF_PLAN_GROW_NODE:
        hf_strbuf_add(out, "add ");
        say_amounts(change, " of", out);
        hf_strbuf_addf(out, " on %s", input->nodes[change->node].name);
        return;
    case HF_PLAN_GROW_ALL:
        hf_strbuf_add(out, "add ");
        say_amounts(change, " of", out);
        say_nodes(input, change->nodes, out);
        return;
    case HF_PLAN_ADD_NODE:
        hf_strbuf_add(out, "add a passive node");
        hf_strbuf_add(out, has_amounts(change) ? " with " : "");
        say_amounts(change, "", out);
        hf_strbuf_add(out, input->standard ? ", and allow it to run every instance that has only "
                                             "one possible owner (edition: standard allows two)"
                                           : ", as a possible owner of all instances");
        return;
    }
}

void hf_plan_say_change(const struct hf_plan *plan, const struct hf_plan_change *change,
                        struct hf_strbuf *out)
{
    say_kind(plan, change, out);
    if (change->witness)
        hf_strbuf_add(out, "; also add a witness disk for one more vote");
}
