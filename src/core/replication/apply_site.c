/* apply_site.c - applies the decisions that concern the other site. */
#include "base/planted.h"
#include "core/replication/apply.h"
#include "core/replication/history.h"
#include "core/replication/rule.h"

static struct hf_instance_state *member(const struct hf_group_update *g, unsigned k)
{
    return &g->state->instances[g->members[k]];
}

/* This site's promotions prove nothing about the data that the other site will serve. They still
 * justify a rewind to a leader that has followed them, for as long as it keeps its data. */
static void become_standby(const struct hf_group_update *g, bool keeps_proofs)
{
    g->root->standby = true;
    g->root->unsure = false;
    g->root->slack = 0;
    g->root->term++;
    hf_update_end_turn(g->root);
    for (unsigned k = 1; k < g->count; k++) {
        struct hf_copy_state *copy = &member(g, k)->copy;
        bool proved = keeps_proofs && copy->forked;
        hf_history_doubt(g->state, copy);
        copy->forked = proved;
    }
}

void hf_update_end_proofs(const struct hf_group_update *g)
{
    for (unsigned k = 1; k < g->count && !HF_PLANTED(PROOF_OUTLIVES_LEADER); k++)
        member(g, k)->copy.forked = false;
}

/* Either outcome could be lost in a restart and replaced by the other. The other site might then
 * take over while this one serves, so the server starts only when the outcome is durable. */
void hf_update_end_demotion(struct hf_copy_state *copy)
{
    hf_update_end_turn(copy);
    if (HF_PLANTED(OFFER_BEFORE_DURABLE))
        return;
    copy->turn = HF_TURN_PROMOTED;
    copy->planned = true;
}

bool hf_update_demote(const struct hf_group_update *g)
{
    bool replicated = g->root->role == HF_COPY_GROUP;
    if (replicated && g->one->copy.role != HF_COPY_PRIMARY)
        return false;
    hf_update_empty_set(g);
    hf_update_follow(g, g->one, HF_DATA_ADOPT);
    hf_update_want(g, g->one, true);
    g->root->unsure = g->root->site_followed = false;
    if (g->state->format < HF_FORMAT_FOURTH)
        return true;
    if (g->one->copy.turn == HF_TURN_GIVES_WAY)
        hf_update_end_demotion(&g->one->copy);
    g->root->demoted_at = g->change->key;
    g->root->offered = g->change->flags & HF_FLAG_ON;
    if (replicated)
        become_standby(g, g->state->format >= HF_FORMAT_FIFTH && !HF_PLANTED(DEMOTION_ENDS_PROOF));
    return true;
}

void hf_update_supersede_site(const struct hf_group_update *g)
{
    become_standby(g, false);
    for (unsigned k = 1; k < g->count; k++) {
        hf_update_end_turn(&member(g, k)->copy);
        hf_update_keep(g, member(g, k));
    }
}

void hf_update_doubt(const struct hf_group_update *g)
{
    const struct hf_copy_state *lead = &g->one->copy;
    g->root->cold_ms = g->change->number;
    if (g->root->role == HF_COPY_GROUP)
        g->root->unsure = g->root->term && !g->root->standby;
    else
        g->root->unsure = lead->role == HF_COPY_PRIMARY || lead->turn == HF_TURN_GIVES_WAY;
}

void hf_update_site_state(const struct hf_group_update *g)
{
    g->root->site_id = g->change->key;
    g->root->site_seen = g->change->number;
    g->root->site_partner = g->change->noticed_ms;
    g->root->site_heard = g->change->flags & HF_FLAG_ON;
    g->root->site_followed = g->change->flags & HF_FLAG_PLANNED;
}

/* The clock is only a lower limit. Earlier releases use theirs as the term, and it orders two
 * promotions of which neither site has heard. */
static void take_term(const struct hf_group_update *g)
{
    struct hf_copy_state *root = g->root;
    uint64_t highest = root->site_seen > root->site_term ? root->site_seen : root->site_term;
    bool counts = g->state->format >= HF_FORMAT_FIFTH && !HF_PLANTED(SITE_BY_CLOCK);
    root->site_term = counts && highest >= g->wall_ms ? highest + 1 : g->wall_ms;
    root->site_followed = false;
    root->site_replaced = root->site_seen;
}

/* A new term of the group restarts the leader's stream, which withdraws the offer. */
void hf_update_sure(const struct hf_group_update *g)
{
    g->root->unsure = false;
    g->root->term += g->root->offered;
    g->root->offered = false;
    if (g->change->reason.code == HF_REASON_REQUESTED_PROMOTION &&
        g->state->format >= HF_FORMAT_FIFTH)
        take_term(g);
}

void hf_update_take_from_site(const struct hf_group_update *g)
{
    take_term(g);
    g->root->unsure = g->root->standby = g->root->offered = false;
    g->root->demoted_at = 0;
}

/* A voter that has not followed an unproved promotion could win an election with a history that
 * does not show it. */
void hf_update_settle_loss(const struct hf_group_update *g)
{
    bool missed = false;
    for (unsigned k = 1; k < g->count; k++)
        missed |= hf_stand_votes(member(g, k)->copy.stand) && member(g, k)->copy.history.unproved;
    g->root->lossy &= missed;
}

bool hf_update_lead(const struct hf_group_update *g)
{
    if (!g->root->standby || g->one->copy.role != HF_COPY_FOLLOWS)
        return false;
    for (unsigned k = 1; k < g->count; k++) {
        struct hf_copy_state *copy = &member(g, k)->copy;
        g->root->lead = g->members[k] == g->change->instance ? (uint8_t)k : g->root->lead;
        if (copy->data == HF_DATA_REWIND) /* the new leader may lack what the proof was about */
            copy->data = HF_DATA_COMPARE;
    }
    /* The new leader may have missed a promotion too, or lack rows of the other site. */
    if (!g->one->copy.made || g->one->copy.history.term || g->root->site_followed)
        hf_update_end_proofs(g);
    g->root->term++;
    return true;
}

void hf_update_resume_retained(const struct hf_group_update *g, enum hf_copy_data data)
{
    for (unsigned k = 1; k < g->count; k++) {
        if (member(g, k)->copy.role != HF_COPY_KEPT || member(g, k) == g->one)
            continue;
        hf_update_follow(g, member(g, k), data);
        hf_update_want(g, member(g, k), true);
        member(g, k)->detail[0] = '\0';
    }
}

bool hf_update_rejoin(const struct hf_group_update *g)
{
    for (unsigned k = 1; g->root->standby && g->change->flags & HF_FLAG_ON && k < g->count; k++) {
        if (hf_rejoins_with_all(g->state, g->members[k]))
            hf_update_keep(g, member(g, k));
    }
    if (g->root->standby)
        hf_update_resume_retained(g, HF_DATA_REJOIN);
    return g->root->standby;
}
