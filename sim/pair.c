/* pair.c - the connections between two real clusters, and what must hold between them (I19). */
#include "pair.h"

#define SLICE_US (50 * SIM_MS)
#define YIELD_US (5 * SIM_S)

static struct sim_side *side_of(const struct sim_world *world)
{
    struct sim_pair *pair = world->family->site.pair;
    return &pair->side[pair->side[1].world == world];
}

static struct sim_side *other_than(const struct sim_side *side)
{
    struct sim_pair *pair = side->family.site.pair;
    return &pair->side[side == pair->side];
}

static const struct sim_server *server_of(const struct sim_side *side, uint16_t i)
{
    return &side->family.server[i - 1][i];
}

static bool runs(const struct sim_side *side, uint16_t i)
{
    return sim_server_runs(side->world, (uint8_t)(i - 1), i);
}

static bool has_daemon(const struct sim_side *side, uint16_t i)
{
    return side->world->node[i - 1].daemon && !side->world->node[i - 1].frozen;
}

static bool answers(const struct sim_side *side, uint16_t i)
{
    return other_than(side)->dials && runs(side, i) && !(side->unreached >> i & 1);
}

uint16_t sim_pair_primary(const struct sim_side *side)
{
    uint16_t best = 0;
    for (uint16_t i = 1; i < (uint16_t)side->family.count; i++) {
        if (runs(side, i) && server_of(side, i)->role == HF_COPY_PRIMARY &&
            (!best || server_of(side, i)->term > server_of(side, best)->term))
            best = i;
    }
    return best;
}

void sim_pair_doubt(struct sim_pair *pair)
{
    sim_doubt_members(pair->side[0].world);
    sim_doubt_members(pair->side[1].world);
}

/* ---- What one site sees of the other ---- */

static bool is_upgraded(const struct sim_side *side, uint16_t i)
{
    const struct sim_operation *operation = &side->family.site.pair->operation;
    return operation->kind == HF_OPERATION_UPGRADE && operation->new_data.count &&
           sim_log_within(&operation->new_data, &side->family.member[i].log);
}

static struct hf_site statement(const struct sim_side *side, uint16_t i, struct hf_site site)
{
    if (runs(side, i) && server_of(side, i)->role == HF_COPY_PRIMARY)
        site.role = HF_SITE_SERVES;
    return site;
}

static uint32_t timeline_of(const struct sim_side *side, uint16_t i)
{
    const struct sim_log *log = &side->family.member[i].log;
    return log->count ? log->part[log->count - 1].writer : 0;
}

static bool watches(const struct sim_side *side, uint16_t i)
{
    const struct sim_node *node = &side->world->node[i - 1];
    const struct sim_server *server = server_of(side, i);
    return has_daemon(side, i) && server->incarnation == node->incarnation && server->watch.id &&
           server->watch.id == node->core->local[i].site.id && !side->family.member[i].cut;
}

struct hf_site_view sim_pair_view(const struct sim_world *world, uint16_t i)
{
    struct sim_side *own = side_of(world), *other = other_than(own);
    const struct hf_site *stated = &server_of(own, i)->watch.own;
    struct hf_site_answer found[2 * HF_MEMBERS_MAX];
    unsigned count = 0;
    for (uint16_t k = 1; k < (uint16_t)other->family.count; k++) {
        const struct sim_server *server = server_of(other, k);
        if (answers(other, k) && !own->family.member[i].cut)
            found[count++] = (struct hf_site_answer){
                .site = statement(other, k, server->site.own),
                .leadership = server->site.leadership,
                .partner = server->site.partner,
                .timeline = timeline_of(other, k),
                .not_ahead = timeline_of(other, k) <= timeline_of(own, i),
                .leads = server->role == HF_COPY_PRIMARY || server->site.leads,
                .same_database = is_upgraded(own, i) == is_upgraded(other, k)};
        if (answers(own, i) && watches(other, k))
            found[count++] = (struct hf_site_answer){.site = statement(other, k, server->watch.own),
                                                     .partner = server_of(own, i)->site.partner,
                                                     .inbound = true};
    }
    own->latest[i] = hf_site_latest(stated, own->latest[i], found, count, other->family.count - 1);
    return hf_site_summarize(stated, found, count, other->family.count - 1);
}

/* The member that replicates from the other site, or would. */
static uint16_t leader_of(const struct sim_side *side)
{
    uint16_t best = 0;
    for (uint16_t i = 1; i < (uint16_t)side->family.count; i++) {
        const struct sim_server *server = server_of(side, i);
        if (watches(side, i) && (!best || (server->site.leads &&
                                           server->site.term >= server_of(side, best)->site.term)))
            best = i;
    }
    return best;
}

/* Like the driver, a site stays with its source for as long as it accepts that server. */
static uint16_t find_source(struct sim_side *own, const struct sim_side *other)
{
    unsigned addresses = other->family.count - 1;
    uint16_t leader = leader_of(own);
    for (unsigned i = 1; i < own->family.count; i++)
        own->latest[i] =
            own->world->node[i - 1].powered ? own->latest[i] : (struct hf_leadership){0};
    for (unsigned misses = 0; misses < addresses; misses++) {
        uint16_t i = (uint16_t)((own->source + addresses - 1 + misses) % addresses + 1);
        const struct sim_server *server = server_of(other, i);
        if (answers(other, i) && (server->role == HF_COPY_PRIMARY || server->site.leads) &&
            !hf_site_is_deposed(server->site.own.term, server->site.leadership,
                                own->latest[leader]))
            return own->source = i;
    }
    return 0;
}

/* A node that has not seen the successor cannot recognize a deposed primary, and may then retain
 * the newer data. */
static void check_source(struct sim_side *own, const struct sim_side *other, uint16_t source)
{
    struct sim_world *world = own->world;
    uint16_t primary = sim_pair_primary(other), leader = leader_of(own);
    bool current =
        primary && source != primary && sim_member(other->world) != HF_NODE_NONE &&
        server_of(other, primary)->term == sim_state_of(other->world)->instances[0].copy.term;
    if (!current || !leader || !own->standby || !answers(other, primary) ||
        is_upgraded(own, leader) != is_upgraded(other, primary))
        own->followed_us = world->now;
    if (world->now > own->followed_us + YIELD_US)
        sim_violation(world, "I4: the standby does not follow the other site's primary");
    if (!source || server_of(other, source)->role != HF_COPY_PRIMARY ||
        server_of(other, source)->term >= other->family.term)
        return;
    for (uint16_t i = 1; i < (uint16_t)own->family.count; i++) {
        if (timeline_of(own, i) > timeline_of(other, source))
            sim_doubt_members(world);
    }
}

/* Writers and their acknowledged rows belong to the database, and not to one site. */
static void share_history(struct sim_family *to, const struct sim_family *from)
{
    to->writers = from->writers > to->writers ? from->writers : to->writers;
    for (unsigned w = 0; w <= to->writers && w < SIM_WRITERS; w++) {
        if (from->acknowledged_of[w] > to->acknowledged_of[w])
            to->acknowledged_of[w] = from->acknowledged_of[w];
        if (from->excused_of[w] > to->excused_of[w])
            to->excused_of[w] = from->excused_of[w];
        to->site.proved[w] |= from->site.proved[w];
    }
}

/* A standby's leader finds the other site's log in the slot of the group (standby.c). */
static void mirror(struct sim_side *own, const struct sim_side *other)
{
    struct sim_family *family = &own->family;
    uint16_t source = find_source(own, other);
    check_source(own, other, source);
    share_history(family, &other->family);
    family->site_cut = !source;
    family->site.serves = family->site.offers = false;
    if (!source)
        return;
    const struct sim_server *server = server_of(other, source);
    sim_other_site(family)->log = other->family.member[source].log;
    family->site.partner = server->site.partner;
    family->site.serves = server->role == HF_COPY_PRIMARY;
    family->site.offers = !family->site.serves && server->site.offered &&
                          server->site.demoted_at == sim_log_rows(&sim_other_site(family)->log) + 1;
}

/* ---- Checks ---- */

bool sim_pair_is_replaced(const struct sim_world *world)
{
    return world->family->site.pair && side_of(world)->replaced;
}

void sim_pair_start(struct sim_world *world, uint16_t i)
{
    const struct sim_side *own = side_of(world), *other = other_than(own);
    bool visible = sim_pair_primary(other) && answers(other, sim_pair_primary(other));
    if (own->down && other->last && visible && world->now > other->silent_us + SIM_S)
        sim_violation(world, "I14: member %u starts beside the site that was promoted last", i);
}

/* A site that is replaced during its start is like one that already runs: it yields on contact. */
void sim_pair_serve(struct sim_world *world, uint16_t i)
{
    struct sim_side *own = side_of(world), *other = other_than(own);
    const struct sim_log *log = &own->family.member[i].log;
    if (own->replaced && server_of(own, i)->site.replaced)
        sim_violation(world, "I19: member %u serves although its site was replaced", i);
    own->down = own->replaced = false;
    /* A history proves nothing about a timeline that it lacks. */
    bool skips = log->count && log->part[log->count - 1].writer != own->writer;
    if (!server_of(own, i)->site.proved || (skips && !own->family.site.newest))
        sim_pair_doubt(own->family.site.pair);
    own->writer = own->family.member[i].writer;
    if (!own->family.site.newest)
        return;
    /* As in standby.c: a former leader that still runs receives rows that no promotion covers. */
    for (uint16_t k = 1; k < (uint16_t)own->family.count; k++) {
        if (k != i && server_of(own, k)->site.leads && world->node[k - 1].real[k].engine)
            own->family.doubted |= (uint8_t)sim_bit(k);
    }
    bool accepted = own->family.site.chosen_us || other->family.site.chosen_us;
    if (!accepted && !sim_log_within(&other->family.acknowledged, log))
        sim_violation(world, "I2: a site takes over with %u of %u acknowledged rows",
                      sim_log_rows(log), sim_log_rows(&other->family.acknowledged));
    own->family.site.newest = false;
    own->family.acknowledged = *log;
}

static bool is_superseded(const struct hf_state *state)
{
    return state->instances[hf_copy_leader(state, 0)].reason.code == HF_REASON_OTHER_SITE_SERVES;
}

static void follow_state(struct sim_side *own, struct sim_side *other)
{
    if (!sim_pair_primary(own) || !answers(own, sim_pair_primary(own)))
        own->silent_us = own->world->now;
    const struct hf_state *state = sim_state_of(own->world);
    if (!state || (sim_member(own->world) == HF_NODE_NONE &&
                   state->instances[0].copy.site_term <= own->highest))
        return;
    const struct hf_copy_state *root = &state->instances[0].copy;
    if (root->site_term < own->term) /* a few daemons can have quorum with an old state */
        own->later = own->last = false;
    own->term = root->site_term;
    if (own->term > own->highest) {
        own->highest = own->term;
        own->later = state->format >= HF_FORMAT_FIFTH && root->site_replaced >= other->term;
        own->replaced = other->later = other->last = false;
        own->last = true;
        own->promoted_us = own->world->now;
    }
    bool yielded = root->standby && !own->standby && is_superseded(state) &&
                   own->world->now > own->demoted_us + 2 * SLICE_US;
    if (yielded && own->last && other->down && other->down_us < own->promoted_us)
        sim_violation(own->world, "I14: the site has yielded to one that has only booted");
    if (yielded && own->later)
        sim_violation(own->world, "I19: the site with the later promotion has yielded");
    if (root->standby && !own->standby &&
        (own->family.site.chosen_us || other->family.site.chosen_us))
        sim_pair_doubt(own->family.site.pair);
    own->standby = root->standby;
    own->family.site.newest |= root->standby;
    own->replaced &= !root->standby;
    struct sim_pair *pair = own->family.site.pair;
    pair->operation.demoted |= pair->operating == own && pair->operation.replaced && root->standby;
    /* Until its replicas have followed it, they can still state what they did before. */
    if (own->later && other->down && !other->standby && sim_pair_primary(own) &&
        own->family.commits > own->commits && own->family.required)
        other->replaced = true;
    own->commits = own->family.commits;
}

static bool reaches(const struct sim_side *from, uint16_t i, const struct sim_side *to, uint16_t k)
{
    return has_daemon(from, i) && !from->family.member[i].cut && answers(to, k);
}

/* Whether the member runs in a working cluster with its primary. */
static bool is_with(const struct sim_side *side, uint16_t i, uint16_t primary)
{
    const struct sim_node *node = &side->world->node[i - 1],
                          *leader = &side->world->node[primary - 1];
    const struct hf_state *state = hf_core_state(node->core);
    return runs(side, i) && has_daemon(side, i) && has_daemon(side, primary) &&
           node->ring == leader->ring && sim_quorate(side->world, (uint8_t)(i - 1)) &&
           hf_copy_leader(state, 0) == primary && state->instances[primary].phase == HF_ONLINE;
}

/* follow_state takes the terms that a site has heard of from its state. */
static void check_recorded(struct sim_side *side)
{
    struct sim_world *world = side->world;
    uint16_t i = leader_of(side);
    if (!i || !side->standby || side->family.site.old_format || !is_with(side, i, i) ||
        server_of(side, i)->watch.view.site.term <=
            hf_core_state(world->node[i - 1].core)->instances[0].copy.site_seen)
        side->informed_us = world->now;
    if (world->now > side->informed_us + 2 * YIELD_US)
        sim_violation(world, "I19: the standby does not record the other site's term");
}

/* Whether a member of one site can connect to the other site's primary. The site with the later
 * promotion may also connect to a replica instead. */
static bool can_relay(const struct sim_side *from, uint16_t first, const struct sim_side *to,
                      uint16_t second)
{
    for (uint16_t i = 1; i < (uint16_t)from->family.count; i++) {
        for (uint16_t k = 1; k < (uint16_t)to->family.count; k++) {
            if ((k == second || from->term > to->term) && reaches(from, i, to, k) &&
                is_with(from, i, first) && is_with(to, k, second))
                return true;
        }
    }
    return false;
}

/* Without a common identity, only an answer from a configured address counts. */
static bool must_resolve(const struct sim_pair *pair, uint16_t first, uint16_t second)
{
    const struct sim_side *a = &pair->side[0], *b = &pair->side[1];
    bool forth = reaches(a, first, b, second), back = reaches(b, second, a, first);
    if (a->family.site.old_format || b->family.site.old_format)
        return forth && back && is_upgraded(a, first) == is_upgraded(b, second);
    forth |= can_relay(a, first, b, second);
    back |= can_relay(b, second, a, first);
    return (forth || back) && has_daemon(a, first) && has_daemon(b, second);
}

/* Whether the member is that primary, or replicates from it under a daemon. */
static bool speaks_for(const struct sim_side *side, uint16_t i, uint16_t primary)
{
    uint16_t source = 0;
    uint8_t n = (uint8_t)(i - 1);
    if (i == primary || !runs(side, i) || !has_daemon(side, i))
        return i == primary;
    const struct hf_core *core = side->world->node[n].core;
    return hf_core_state(core)->instances[primary].copy.role == HF_COPY_PRIMARY &&
           sim_source_of(side->world, n, i, &source) != HF_NODE_NONE && source == primary &&
           sim_log_within(&side->family.member[i].log, &side->family.member[primary].log);
}

static bool has_contact(const struct sim_side *from, uint16_t first, uint16_t second)
{
    const struct sim_side *to = other_than(from);
    for (uint16_t i = 1; i < (uint16_t)from->family.count; i++) {
        for (uint16_t k = 1; k < (uint16_t)to->family.count; k++) {
            if (reaches(from, i, to, k) && speaks_for(from, i, first) && speaks_for(to, k, second))
                return true;
        }
    }
    return false;
}

/* Whether `status` shows `superseded` or `two-primaries`. */
static bool knows_of_rival(const struct sim_side *side)
{
    for (uint16_t i = 1; i < (uint16_t)side->family.count; i++) {
        const struct sim_site_watch *watch = &server_of(side, i)->watch;
        if (watches(side, i) &&
            hf_site_judge(&watch->own, &watch->view, HF_SITE_UNFOLLOWED) == HF_SITE_CONFLICT)
            return true;
    }
    return side->standby;
}

static void check_noticed(struct sim_pair *pair, uint16_t first, uint16_t second)
{
    const struct sim_side *a = &pair->side[0], *b = &pair->side[1];
    if (!first || !second || a->family.site.old_format || b->family.site.old_format ||
        knows_of_rival(a) || knows_of_rival(b) ||
        !(has_contact(a, first, second) || has_contact(b, second, first)))
        pair->noticed_us = a->world->now;
    if (a->world->now > pair->noticed_us + 2 * YIELD_US)
        sim_violation(a->world,
                      "I19: neither site reports two primaries, although members are in contact");
}

static void check_one_writer(struct sim_pair *pair)
{
    struct sim_world *world = pair->side[0].world;
    uint16_t first = sim_pair_primary(&pair->side[0]), second = sim_pair_primary(&pair->side[1]);
    bool hindered = false;
    for (unsigned s = 0; s < 2; s++)
        hindered |= pair->side[s].world->mood.hang || pair->side[s].world->mood.fail;
    if (!first || !second || hindered || !must_resolve(pair, first, second))
        pair->apart_us = world->now;
    if (world->now > pair->apart_us + YIELD_US)
        sim_violation(world, "I19: both sites accept writes although they are in contact");
    check_noticed(pair, first, second);
}

/* ---- Time ---- */

static void advance(struct sim_pair *pair, struct sim_side *side, uint64_t until)
{
    struct sim_world *world = side->world;
    mirror(side, other_than(side));
    if (world->now >= until)
        return;
    if (pair->operating == side)
        sim_operation_pass(world, &pair->operation, until - world->now);
    else
        sim_run(world, until);
    follow_state(side, other_than(side));
    check_recorded(side);
}

void sim_pair_pass(struct sim_pair *pair, uint64_t us)
{
    struct sim_world *world = pair->side[0].world, *second = pair->side[1].world;
    for (uint64_t until = world->now + us; world->now < until && !world->violation[0];) {
        uint64_t end = world->now + SLICE_US;
        advance(pair, &pair->side[0], end);
        advance(pair, &pair->side[1], end);
        if (second->violation[0])
            sim_violation(world, "%s", second->violation);
        check_one_writer(pair);
    }
}
