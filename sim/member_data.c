/*
 * member_data.c - what a replica's driver does with its data before the server starts.
 *
 * As in the real drivers, the gate decides, and this file only measures and acts. A rewind or an
 * erasure destroys the data when the start begins. Any other copy replaces it when the start ends.
 */
#include "core/replication/gate.h"
#include "family.h"

struct start {
    struct sim_world *world;
    struct sim_member *member;
    struct hf_data_case data;
    uint16_t i, source;
};

static enum hf_data_contents contents_of(const struct sim_member *member,
                                         const struct sim_server *server)
{
    if (member->half)
        return HF_CONTENTS_NONE;
    if (member->edition == server->edition)
        return HF_CONTENTS_CURRENT;
    if (member->edition)
        return HF_CONTENTS_EARLIER;
    return member->log.count || server->data == HF_DATA_ADOPT ? HF_CONTENTS_DATABASE
                                                              : HF_CONTENTS_NONE;
}

/* Returns false if the source cannot say yet. */
static bool compare(struct start *start, const struct sim_server *server)
{
    const struct sim_family *family = start->world->family;
    bool contained = sim_log_within(&start->member->log, &family->member[start->source].log) &&
                     !start->member->incomparable;
    start->data.unmanaged |= start->member->incomparable;
    start->data.relation = contained ? HF_RELATION_CONTAINED : HF_RELATION_DIVERGED;
    if (contained || !server->site.standby)
        return true;
    uint64_t said = sim_site_compare(family, start->i, start->source);
    if (said & HF_SAID_FORK_PROVED || server->forked)
        start->data.order = HF_DATA_REWIND;
    return said & HF_SAID_FORKED;
}

/* HF_VERDICT_WAIT also means that the source does not answer. */
static enum hf_data_action ask_gate(struct start *ret, struct sim_world *world, uint8_t n,
                                    uint16_t i)
{
    struct sim_family *family = world->family;
    const struct sim_server *server = &family->server[n][i];
    struct sim_member *member = &family->member[i];
    *ret = (struct start){.world = world, .member = member, .i = i};
    bool answers = sim_source_of(world, n, i, &ret->source) != HF_NODE_NONE;
    ret->data = (struct hf_data_case){
        .contents = contents_of(member, server),
        .unmanaged = member->unmanaged,
        .source_silent = server->site.leads && !answers,
        .source_skipped = answers && family->member[ret->source].log.drift == SIM_OVERRIDDEN,
        .order = server->data,
        .counted = server->made,
        .contested = server->contested};
    if ((server->site.standby || server->site.leads) && server->data == HF_DATA_REWIND &&
        !member->half)
        ret->data.order = HF_DATA_COMPARE;
    if (member->unmanaged && server->data == HF_DATA_ADOPT) /* a real one reports this later */
        ret->data.relation = HF_RELATION_DIVERGED;
    for (;;) {
        struct hf_data_verdict verdict = hf_data_judge(&ret->data);
        if (verdict.action != HF_VERDICT_COMPARE && !hf_verdict_discards(verdict))
            return verdict.action;
        if (!answers || (verdict.action == HF_VERDICT_COMPARE && !compare(ret, server)))
            return HF_VERDICT_WAIT;
        if (verdict.action == HF_VERDICT_COMPARE)
            continue;
        if (verdict.action == HF_VERDICT_REWIND || ret->data.space != HF_SPACE_UNMEASURED)
            return verdict.action;
        ret->data.space =
            member->tight || family->asides == SIM_ASIDES_MAX ? HF_SPACE_INSTEAD : HF_SPACE_BESIDE;
    }
}

static void give_up_data(const struct start *start, enum hf_data_action action)
{
    struct sim_family *family = start->world->family;
    bool consent = start->data.order == HF_DATA_DISCARD || start->data.order == HF_DATA_REJOIN;
    if (!consent && start->member->precious) {
        sim_violation(start->world, "I2: member %u is rebuilt, and had rows that its source lost",
                      start->i);
    } else if (action == HF_VERDICT_SET_ASIDE) {
        sim_trace(start->world, "member %u sets its data aside", start->i);
        sim_set_aside(family, &start->member->log);
    } else if (!consent) {
        sim_check_discard(start->world, start->i, start->source);
    }
    if (consent && start->member->log.count &&
        !sim_log_within(&start->member->log, &family->site.given_up) &&
        sim_log_within(&family->acknowledged, &start->member->log))
        family->site.given_up = start->member->log;
    start->member->log.count = 0;
    start->member->edition = 0;
    if (consent)
        sim_excuse_lost_rows(family);
}

bool sim_data_waits(struct sim_world *world, uint8_t n, uint16_t i)
{
    struct start start;
    return ask_gate(&start, world, n, i) == HF_VERDICT_WAIT;
}

void sim_data_begin(struct sim_world *world, uint8_t n, uint16_t i)
{
    struct start start;
    enum hf_data_action action = ask_gate(&start, world, n, i);
    if (action != HF_VERDICT_REWIND && action != HF_VERDICT_ERASE)
        return;
    give_up_data(&start, action);
    start.member->half = true;
}

bool sim_data_end(struct sim_world *world, uint8_t n, uint16_t i, uint64_t *ret_said)
{
    struct start start;
    enum hf_data_action action = ask_gate(&start, world, n, i);
    struct sim_member *member = start.member;
    *ret_said = action == HF_VERDICT_RETAIN ? hf_data_said(&start.data) : 0;
    if (action == HF_VERDICT_RETAIN &&
        (start.data.source_skipped || start.data.order == HF_DATA_SET_ASIDE))
        world->family->doubted |= (uint8_t)sim_bit(i);
    if (action == HF_VERDICT_RETAIN || action == HF_VERDICT_WAIT)
        return false;
    if (action != HF_VERDICT_FOLLOW) {
        give_up_data(&start, action);
        member->log = world->family->member[start.source].log;
        member->half = member->log_gone = member->precious = false;
        member->incomparable = member->relay_lost = member->disconnected = false;
        member->repaired |= start.data.order == HF_DATA_SET_ASIDE;
    }
    member->unmanaged &=
        action == HF_VERDICT_FOLLOW && start.data.relation != HF_RELATION_CONTAINED;
    member->edition = world->family->server[n][i].edition;
    return true;
}
