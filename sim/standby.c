/*
 * standby.c - the other site, what this site's drivers observe of it, and the checks between them.
 *
 * A log's writers are its timelines. With replicated storage, the other site's data is in the slot
 * of the group, so a standby's leader follows it like any other source.
 */
#include "pair.h"

#include "core/replication/decide.h"

#define UNACKNOWLEDGED 2U         /* rows that the other site sends before it acknowledges them */
#define OUTAGE_US (45 * SIM_S)    /* then its administrator may promote it */
#define NO_QUORUM_US (10 * SIM_S) /* the same for a site without quorum */
#define COMMAND_US (20 * SIM_S)   /* a command has been decided or lost by then */
#define OTHER_ID 1000U
#define TERMS_PER_TICK 20U
#define NO_VERDICT HF_SAID_VERIFIES /* fails a start without a statement about the data */

struct sim_member *sim_other_site(struct sim_family *family)
{
    return &family->member[family->replicated ? 0 : HF_MEMBERS_MAX - 1];
}

static uint16_t timeline_of(const struct sim_log *log)
{
    return log->count ? log->part[log->count - 1].writer : 0;
}

static void set_serving(struct sim_family *family, bool serves)
{
    family->site.serves = serves;
    family->site.offers = false;
    family->site_serves = serves && !family->site.split;
}

static void begin_timeline(struct sim_family *family, bool proved)
{
    struct sim_member *other = sim_other_site(family);
    other->writer = ++family->writers;
    family->site.proved[other->writer % SIM_WRITERS] = proved;
    if (family->replicated)
        sim_add_row(other);
}

static void promote_other(struct sim_world *world, bool proved, const char *why)
{
    struct sim_family *family = world->family;
    sim_trace(world, "the other site is promoted %s", why);
    family->site.newest = true;
    family->site.accepts_us = 0;
    family->site.site_term = sim_wall_ms(world, 0);
    set_serving(family, true);
    if (!proved)
        sim_doubt_members(world);
    begin_timeline(family, proved);
}

void sim_site_choose(struct sim_world *world)
{
    world->family->site.chosen_us = world->now;
}

/* ---- Events at the other site ---- */

static void fail_over(struct sim_world *world, bool proved)
{
    struct sim_family *family = world->family;
    struct sim_log *log = &sim_other_site(family)->log;
    uint32_t rows = sim_log_rows(log), lost = proved ? UNACKNOWLEDGED : UNACKNOWLEDGED + 3;
    if (rows <= lost + (log->count > 1 ? log->part[log->count - 2].end : 0))
        return;
    sim_log_cut(log, rows - lost);
    sim_excuse_lost_rows(family);
    if (!proved)
        sim_doubt_members(world);
    begin_timeline(family, proved);
}

/* `demote --switchover` is refused unless the standby is replicating. */
static bool can_follow(struct sim_family *family)
{
    for (unsigned i = 1; family->replicated && i < family->count; i++) {
        const struct sim_member *member = &family->member[i];
        if (member->log_gone || !member->edition ||
            !sim_log_within(&member->log, &sim_other_site(family)->log))
            return false;
    }
    return true;
}

/* Finds a running server that the other site takes for this site's primary, or for its leader. */
static const struct sim_server *find_server(const struct sim_world *world, bool primary,
                                            uint16_t *ret_member)
{
    const struct sim_family *family = world->family;
    for (uint16_t i = 0; i < (uint16_t)family->count; i++) {
        for (uint8_t n = 0; n < (uint8_t)world->nodes; n++) {
            const struct sim_server *server = &family->server[n][i];
            bool serves = server->role == HF_COPY_PRIMARY && server->term >= family->term;
            *ret_member = i;
            if ((primary ? serves : server->site.leads) && sim_server_runs(world, n, i))
                return server;
        }
    }
    return NULL;
}

static void promote_demoted(struct sim_world *world)
{
    struct sim_family *family = world->family;
    const struct sim_site *site = &family->site;
    uint16_t i = 0;
    const struct sim_server *leader = find_server(world, false, &i);
    bool demoted = leader && leader->site.term > family->term && !leader->site.offered;
    if (site->serves || site->offers || site->chosen_us || !(site->newest || demoted))
        return;
    promote_other(world, false, "by its administrator");
}

void sim_site_happens(struct sim_world *world, enum sim_site_event event)
{
    struct sim_family *family = world->family;
    struct sim_site *site = &family->site;
    uint16_t i = 0;
    if (event == SIM_SITE_PROMOTED)
        promote_demoted(world);
    if (event == SIM_SITE_SPLITS_BRAIN && !site->newest && !site->chosen_us &&
        find_server(world, true, &i)) {
        site->split = true;
        promote_other(world, false, "by mistake");
    }
    if (!site->serves)
        return;
    if (event == SIM_SITE_FAILS_OVER || event == SIM_SITE_LOSES_ROWS)
        fail_over(world, event == SIM_SITE_FAILS_OVER);
    for (i = 1; event == SIM_SITE_LOSES_LOG && i < (uint16_t)family->count; i++)
        family->member[i].log_gone |= family->member[i].edition != 0;
    if (event == SIM_SITE_DEMOTED ||
        (event == SIM_SITE_OFFERS && find_server(world, false, &i) && can_follow(family))) {
        set_serving(family, false);
        site->offers = event == SIM_SITE_OFFERS;
        sim_note_acknowledged(family, &sim_other_site(family)->log);
    }
}

/* ---- The other site's own work ---- */

static void commit(struct sim_family *family)
{
    struct sim_member *other = sim_other_site(family);
    sim_add_row(other);
    struct sim_log log = other->log;
    if (sim_log_rows(&log) <= UNACKNOWLEDGED)
        return;
    sim_log_cut(&log, sim_log_rows(&log) - UNACKNOWLEDGED);
    sim_note_acknowledged(family, &log);
}

/* Once it has seen an offer, nothing at this site can stop its promotion. */
static void replicate(struct sim_world *world)
{
    struct sim_family *family = world->family;
    struct sim_log *own = &sim_other_site(family)->log;
    uint16_t i = 0;
    const struct sim_server *primary = find_server(world, true, &i);
    const struct sim_server *source = primary ? primary : find_server(world, false, &i);
    if (!source || family->site_cut || family->site.accepts_us)
        return;
    const struct sim_log *log = &family->member[i].log;
    bool complete = source->site.demoted_at == sim_log_rows(log) + 1;
    bool contained = sim_log_within(own, log);
    if (primary || complete || contained)
        *own = *log;
    if (!contained) /* its administrator gives up what this site lacks */
        sim_excuse_lost_rows(family);
    if (!primary && complete && source->site.offered)
        family->site.accepts_us =
            world->now + family->site.delay_us + sim_between(&world->rng, 1, 2000) * SIM_MS;
}

static void accept_offer(struct sim_world *world)
{
    struct sim_family *family = world->family;
    if (!family->site.chosen_us &&
        !sim_log_within(&family->acknowledged, &sim_other_site(family)->log))
        sim_violation(world, "I2: the other site takes over with %u of %u acknowledged rows",
                      sim_log_rows(&sim_other_site(family)->log),
                      sim_log_rows(&family->acknowledged));
    promote_other(world, true, "on this site's offer");
}

/* Whether a primary exists, even a frozen one, or is starting. */
static bool may_serve(const struct sim_world *world)
{
    const struct sim_family *family = world->family;
    for (uint16_t i = 1; i < (uint16_t)family->count; i++) {
        const struct sim_server *server = &family->server[i - 1][i];
        if (world->node[i - 1].real[i].engine && server->role == HF_COPY_PRIMARY)
            return true;
    }
    for (uint32_t k = 0; k < world->pending_end; k++) {
        const struct sim_pending *step = &world->pending[k];
        if (!step->used || step->effect_done || !sim_is_member(world, step->instance))
            continue;
        const struct sim_server *server = &family->server[step->node][step->instance];
        if (step->step == HF_STEP_PROMOTE ||
            (step->step == HF_STEP_ENGINE_START && server->main.role == HF_COPY_PRIMARY))
            return true;
    }
    return false;
}

/* An administrator does not promote the other site during a failover. */
static bool fails_over(const struct sim_world *world)
{
    uint8_t n = sim_member(world);
    if (n == HF_NODE_NONE)
        return false;
    struct hf_replication g = hf_replication_of(world->node[n].core, 0, NULL);
    if (g.root->unsure || g.lead->copy.turn != HF_TURN_NONE)
        return !g.root->unsure;
    return hf_copy_is_vacant(&g.core->state, 0) ? hf_election_is_possible(&g)
                                                : g.lead->phase == HF_RECOVERING;
}

static void watch_for_outage(struct sim_world *world)
{
    struct sim_site *site = &world->family->site;
    for (uint8_t n = 0; n < (uint8_t)world->nodes; n++) {
        if (world->node[n].daemon && sim_quorate(world, n))
            site->quorum_us = world->now;
    }
    if (site->newest || may_serve(world) || fails_over(world))
        site->served_us = world->now;
    bool down = world->now > site->served_us + OUTAGE_US ||
                (world->now > site->quorum_us + NO_QUORUM_US && !may_serve(world));
    if (!down || !site->rescues || site->serves || site->chosen_us || world->calm)
        return;
    promote_other(world, false, "in an emergency");
}

/* A leader's build waits for the other site without a deadline. */
static bool must_wait(struct sim_world *world, uint8_t n, const struct hf_action *action)
{
    const struct sim_family *family = world->family;
    uint16_t i = action->instance, of = 0;
    const struct hf_state *state = hf_core_state(world->node[n].core);
    return action->copy.role != HF_COPY_PRIMARY && family->server[n][i].site.leads &&
           !state->instances[i].copy.made && sim_source_of(world, n, i, &of) == HF_NODE_NONE &&
           sim_data_waits(world, n, i);
}

static void resume_starts(struct sim_world *world)
{
    for (uint16_t i = 1; i < (uint16_t)world->family->count; i++) {
        const struct sim_node *node = &world->node[i - 1];
        struct sim_server *server = &world->family->server[i - 1][i];
        struct hf_action action = server->waiting;
        if (!node->daemon || node->incarnation != server->waiting_incarnation ||
            action.id != node->core->local[i].main.id)
            server->waiting.id = 0;
        if (server->waiting.id && !node->frozen && !must_wait(world, (uint8_t)(i - 1), &action))
            sim_driver_begin(world, (uint8_t)(i - 1), &action);
    }
}

static void check_terms(struct sim_world *world)
{
    const struct hf_state *state = sim_state_of(world);
    if (sim_member(world) == HF_NODE_NONE)
        return;
    uint32_t term = state->instances[0].copy.term;
    if (term > world->family->site.term + TERMS_PER_TICK)
        sim_violation(world, "I4: the leader changes without pause");
    world->family->site.term = term;
}

void sim_site_tick(struct sim_world *world)
{
    struct sim_family *family = world->family;
    struct sim_site *site = &family->site;
    uint16_t i = 0;
    if (!site->exists)
        return;
    if (site->pair) {
        check_terms(world);
        resume_starts(world);
        return;
    }
    if (site->commits != family->commits && !site->newest) {
        const struct sim_server *leader = find_server(world, false, &i);
        if (leader && leader->site.term > family->term && family->term >= family->excused)
            sim_violation(world, "I2: a commit is acknowledged while member %u leads a standby", i);
        site->chosen_us = world->now > site->chosen_us + COMMAND_US ? 0 : site->chosen_us;
    }
    site->commits = family->commits;
    check_terms(world);
    if (site->serves && family->replicated)
        commit(family);
    if (!site->newest)
        replicate(world);
    if (site->accepts_us && world->now >= site->accepts_us)
        accept_offer(world);
    if (!family->replicated)
        return;
    watch_for_outage(world);
    resume_starts(world);
}

/* ---- This site's drivers ---- */

bool sim_site_begin(struct sim_world *world, uint8_t n, const struct hf_action *action)
{
    uint16_t i = action->instance;
    const struct hf_state *state = hf_core_state(world->node[n].core);
    const struct hf_copy_state *root = &state->instances[0].copy;
    struct sim_server *server = &world->family->server[n][i];
    bool starts = action->step == HF_STEP_ENGINE_START;
    if (!world->family->site.exists || !(starts || action->step == HF_STEP_PROMOTE ||
                                         (action->step == HF_STEP_COPIES && action->interval_ms)))
        return false;
    server->next_site =
        (struct sim_site_settings){.standby = root->standby,
                                   .leads = hf_copy_leader(state, i) == i &&
                                            state->instances[i].copy.role == HF_COPY_FOLLOWS &&
                                            (root->standby || !world->family->replicated),
                                   .offered = root->offered,
                                   .proved = !root->lossy,
                                   .replaced = sim_pair_is_replaced(world),
                                   .term = root->term,
                                   .demoted_at = root->demoted_at,
                                   .leadership = hf_copy_leadership(state, i),
                                   .partner = root->site_partner,
                                   .own = hf_copy_site(state, i)};
    if (!starts)
        return false;
    server->site = server->next_site;
    server->waiting = (struct hf_action){0};
    if (world->family->site.pair && action->copy.role == HF_COPY_PRIMARY)
        sim_pair_start(world, i);
    if (!world->family->replicated || !must_wait(world, n, action))
        return false;
    server->waiting = *action;
    server->waiting_incarnation = world->node[n].incarnation;
    return true;
}

/* The runs of family_plan.c know only whether the other site serves. */
static struct hf_site_view scripted_view(const struct sim_family *family, const struct hf_site *own)
{
    const struct sim_site *site = &family->site;
    struct hf_site_answer answer = {.site = {own->id ? own->id ^ 1 : OTHER_ID, site->site_term,
                                             site->newest ? HF_SITE_DEMOTED : HF_SITE_STANDBY, 0},
                                    .leads = true,
                                    .same_database = true};
    if (site->serves || family->site_serves)
        answer.site.role = HF_SITE_SERVES;
    if (!site->exists && family->site_serves)
        answer.site.term = own->term + 1;
    const struct hf_site third = {answer.site.id ^ UINT64_C(1) << 32, own->term + 1, HF_SITE_SERVES,
                                  0};
    const struct hf_site_answer all[] = {
        answer, {.site = answer.site, .inbound = true}, {.site = third, .inbound = true}};
    return hf_site_summarize(own, all, site->partner ? 1U : 2U + site->third_serves, 1);
}

void sim_site_watch(struct sim_world *world, uint8_t n, uint16_t i)
{
    const struct sim_family *family = world->family;
    struct sim_site_watch *watch = &world->family->server[n][i].watch;
    struct hf_site_view view = {0};
    bool routed = !family->site_cut;
    if (family->replicated && family->server[n][i].site.standby)
        routed = sim_reaches_site(world, n, i);
    if (world->now < watch->asked_us)
        return;
    if (family->site.pair)
        view = sim_pair_view(world, i);
    else if (routed)
        view = scripted_view(family, &watch->own);
    view.facts |= HF_SITE_ASKED;
    if (view.facts == watch->view.facts && view.site.role == watch->view.site.role &&
        view.site.term == watch->view.site.term && world->now < watch->told_us + SIM_S)
        return;
    struct hf_event event = {.type = HF_EVENT_STEP, .step = {.id = watch->id, .more = true}};
    hf_site_view_put(&view, &event.step);
    watch->view = view;
    watch->told_us = world->now;
    sim_step(world, n, &event);
}

static void take_from_other(struct sim_world *world, uint16_t i)
{
    struct sim_family *family = world->family;
    struct sim_site *site = &family->site;
    const struct sim_log *log = &family->member[i].log;
    if (!site->chosen_us && (!site->offers || !sim_log_within(&sim_other_site(family)->log, log)))
        sim_violation(world, "I2: member %u becomes the primary although the other site %s", i,
                      site->serves ? "serves" : "has newer data");
    site->newest = site->split = false;
    set_serving(family, false);
    family->acknowledged = *log;
    /* From now on, nothing proves that a standby's extra rows were not acknowledged. A former
     * leader that still runs can get more of them. */
    for (unsigned k = 1; k < family->count; k++) {
        if (!sim_log_within(&family->member[k].log, log) ||
            (family->replicated && family->server[k - 1][k].site.leads &&
             world->node[k - 1].real[k].engine))
            sim_doubt_members(world);
    }
}

void sim_site_serve(struct sim_world *world, uint8_t n, uint16_t i)
{
    struct sim_family *family = world->family;
    struct sim_site *site = &family->site;
    struct sim_server *server = &family->server[n][i];
    struct sim_member *member = &family->member[i];
    if (!site->exists)
        return;
    server->site = server->next_site;
    if (site->pair)
        sim_pair_serve(world, i);
    else if (site->newest && (!site->split || server->site.own.term > site->site_term))
        take_from_other(world, i);
    if (site->chosen_us)
        site->accepts_us = 0;
    uint16_t parent = timeline_of(&member->log);
    if (!family->replicated || parent == member->writer)
        return;
    bool split = site->split || (site->peer && site->peer->site.chosen_us);
    if (server->site.proved && !split &&
        family->acknowledged_of[parent % SIM_WRITERS] > sim_log_rows(&member->log))
        sim_violation(world, "I16: the promotion of member %u loses commits, but counts as proved",
                      i);
    site->proved[member->writer % SIM_WRITERS] = server->site.proved;
    sim_add_row(member);
}

/* Whether the source has the log's timeline, and all its later promotions were proved. */
static bool is_proved(const struct sim_site *site, const struct sim_log *log,
                      const struct sim_log *source)
{
    bool proved =
        source->count > log->count && source->part[log->count - 1].writer == timeline_of(log);
    for (unsigned p = log->count; p < source->count; p++)
        proved &= site->proved[source->part[p].writer % SIM_WRITERS];
    return proved;
}

/* A source that is a replica itself may only be behind, unless it has a later timeline or the
 * other site lacks the member's. */
uint64_t sim_site_compare(const struct sim_family *family, uint16_t i, uint16_t of)
{
    const struct sim_log *log = &family->member[i].log, *source = &family->member[of].log;
    if (sim_log_within(log, source))
        return 0;
    const struct sim_log *primary = &family->member[0].log;
    bool abandoned =
        family->site.serves && !family->site_cut &&
        (primary->count < log->count || primary->part[log->count - 1].writer != timeline_of(log));
    bool later = timeline_of(source) > timeline_of(log);
    bool binds =
        hf_site_offer_binds(&family->server[i - 1][i].site.own, family->site.offers, later);
    if (of ? !later && !abandoned : !family->site.serves && !binds)
        return NO_VERDICT;
    return HF_SAID_FORKED | (is_proved(&family->site, log, source) ? HF_SAID_FORK_PROVED : 0);
}

static uint64_t of_other_site(struct sim_family *family, const struct sim_server *server,
                              uint16_t i)
{
    if (family->site.serves)
        return server->site.offered ? HF_SAID_OTHER_SITE : 0;
    if (hf_site_is_outsider(server->site.own.id, family->site.partner))
        return 0;
    /* As in the driver, an offer is outdated if the member has any later record. */
    const struct sim_log *offered = &sim_other_site(family)->log, *own = &family->member[i].log;
    bool outdated = family->replicated && !sim_log_within(own, offered);
    return family->site.offers && sim_log_within(offered, own) && !outdated ? HF_SAID_HANDED_OVER
                                                                            : 0;
}

uint64_t sim_site_observe(struct sim_world *world, uint8_t n, uint16_t i, uint64_t said)
{
    struct sim_family *family = world->family;
    struct sim_server *server = &family->server[n][i];
    const struct sim_site *site = &family->site;
    uint16_t of = 0;
    server->site = server->next_site;
    if (server->role == HF_COPY_PRIMARY)
        return said;
    if (!family->replicated)
        return server->site.leads && !family->site_cut ? of_other_site(family, server, i) : said;
    if (!server->site.standby || !(server->site.leads || server->source))
        return said;
    if (sim_source_of(world, n, i, &of) == HF_NODE_NONE)
        return 0;
    said = sim_site_compare(family, i, of);
    if (!said && family->member[i].log_gone && (of || site->serves))
        said = HF_SAID_LOG_GONE;
    return (said & ~NO_VERDICT) | (of ? 0 : of_other_site(family, server, i));
}
