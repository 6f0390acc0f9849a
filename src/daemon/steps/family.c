#include "daemon/steps/family.h"
#include "core/replication/history.h"
#include "core/replication/local.h"

#include <stdio.h>
#include <string.h>

#include "config/member_settings.h"
#include "daemon/steps/addresses.h"
#include "daemon/words/json.h"

#define SET(to, from) (void)snprintf(to, sizeof(to), "%s", from)

/* With its slot: two names may differ in a dash alone. */
static void name_member(const struct hf_state *state, uint16_t i, char ret[64])
{
    (void)snprintf(ret, 64, HF_COPY_PREFIX "%u_%.40s", i, state->spec.instances[i].name);
    for (char *dash = strpbrk(ret, "-@"); dash; dash = strpbrk(dash, "-@"))
        *dash = '_';
}

static void name_former(const struct hf_state *state, uint16_t i, struct hf_driver_copy *copy)
{
    const struct hf_reason *choice = &state->instances[i].takeover.choice;
    if (choice->code == HF_REASON_PROMOTED_IN_PLACE && choice->instance < HF_INSTANCES_MAX)
        SET(copy->former, state->spec.instances[choice->instance].name);
}

/* What is removed or looked for is all that it may have had, but for what is the leader's here. */
static void fill_addresses(const struct hf_state *state, uint8_t self,
                           const struct hf_action *action, struct hf_driver_request *request)
{
    struct hf_driver_copy *copy = &request->copy;
    uint16_t i = action->instance, leader = hf_copy_leader(state, i);
    const struct hf_instance_spec *own = &state->spec.instances[i];
    const struct hf_instance_spec *root = &state->spec.instances[hf_copy_root(state, i)];
    bool has =
        leader == i && (copy->role == HF_COPY_PRIMARY || (copy->site[0] && !copy->replicated));
    if (action->step == HF_STEP_ADDRESS_DOWN || action->step == HF_STEP_INSPECT)
        has = leader == i || state->instances[leader].owner != self;
    if (action->step == HF_STEP_INSPECT && leader != i && copy->role == HF_COPY_FOLLOWS)
        has = false;
    hf_request_set_addresses(request, has ? root : NULL, own != root ? own : NULL);
    if (own != root)
        hf_request_add_listeners(request, root, &state->spec.nodes[self]);
    if (has && leader == i)
        name_former(state, i, copy);
}

static void fill_replicated(const struct hf_state *state, uint16_t i, const uint16_t *members,
                            struct hf_driver_copy *copy)
{
    copy->replicated = true;
    copy->detach = hf_copy_is_vacant(state, i) ||
                   (copy->leads && copy->role != HF_COPY_PRIMARY && !copy->standby);
    copy->members[0][0] = copy->source[0] = '\0';
    SET(copy->group, state->spec.instances[members[0]].name);
    for (unsigned k = 1; k < copy->count; k++) {
        uint8_t node = hf_member_node(&state->spec.instances[members[k]]);
        SET(copy->nodes[k], state->spec.nodes[node].public_address);
        if (members[k] == hf_copy_leader(state, i) && !copy->detach)
            SET(copy->source, state->spec.nodes[node].public_address);
    }
    copy->leads &= !copy->detach;
    if (copy->leads && copy->standby)
        SET(copy->source, copy->site);
}

static void fill_site(const struct hf_state *state, uint16_t i, struct hf_driver_copy *copy)
{
    const struct hf_copies_spec *spec = &state->spec.instances[hf_copy_root(state, i)].copies;
    const struct hf_copy_state *root = &state->instances[hf_copy_root(state, i)].copy;
    _Static_assert(sizeof(copy->site) >= sizeof(spec->site) + sizeof(spec->site_more), "all fit");
    (void)snprintf(copy->site, sizeof(copy->site), "%s%s%s", spec->site,
                   spec->site_more[0] ? "," : "", spec->site_more);
    copy->site_port = spec->site_port;
    copy->own_site = hf_copy_site(state, i);
    copy->partner = state->instances[hf_copy_root(state, i)].copy.site_partner;
    copy->leadership = spec->site[0] ? hf_copy_leadership(state, i) : 0;
    copy->standby = root->standby;
    copy->proved = !root->lossy && state->format >= HF_FORMAT_FOURTH;
    copy->forked = root->standby && state->instances[i].copy.forked;
    copy->offered = root->offered;
    copy->demoted_at = root->demoted_at;
    copy->may_take_over = hf_copy_may_take_over(state, i);
}

/* Whether clients would wait for this primary to run again after it has given up its role. */
static bool is_needed_back(const struct hf_state *state, uint16_t i)
{
    uint16_t members[HF_MEMBERS_MAX];
    const struct hf_copy_state *own = &state->instances[i].copy;
    unsigned replicas = 0, count = hf_copy_members(state, i, members);
    const struct hf_copies_spec *spec = &state->spec.instances[members[0]].copies;
    for (unsigned k = 0; k < count; k++) {
        const struct hf_instance_state *one = &state->instances[members[k]];
        replicas += one->copy.role == HF_COPY_FOLLOWS && one->phase == HF_ONLINE &&
                    hf_copy_may_be_awaited(state, members[k]);
    }
    bool demotes = own->turn == HF_TURN_GIVES_WAY ? own->successor == i : spec->site[0] != '\0';
    return demotes || (spec->required && replicas <= spec->required);
}

void hf_family_request(const struct hf_state *state, uint8_t self, const struct hf_action *action,
                       struct hf_driver_request *request)
{
    uint16_t i = action->instance, members[HF_MEMBERS_MAX];
    const struct hf_copy_state *own = &state->instances[i].copy;
    struct hf_driver_copy *copy = &request->copy;
    if (own->role == HF_COPY_NONE)
        return;
    _Static_assert(sizeof(copy->mounts) / sizeof(copy->mounts[0]) >= 4 * HF_DRIVER_DISKS_MAX,
                   "a primary and its three replicas can have disks");
    copy->count = (uint8_t)hf_copy_members(state, i, members);
    const struct hf_instance_spec *root = &state->spec.instances[members[0]];
    for (uint8_t k = 0; k < copy->count; k++) {
        name_member(state, members[k], copy->members[k]);
        const struct hf_instance_spec *member = &state->spec.instances[members[k]];
        for (unsigned d = 0; d < member->disk_count; d++)
            SET(copy->mounts[k * HF_DRIVER_DISKS_MAX + d], member->disks[d].mount);
        copy->self = members[k] == i ? k : copy->self;
    }
    copy->role = action->copy.role ? action->copy.role : (uint8_t)hf_copy_acts_as(state, i);
    copy->awaited = action->copy.awaited;
    copy->slack = action->copy.slack;
    copy->silence = action->copy.silence;
    copy->switchover = hf_copy_switchover(state, i) != 0;
    copy->gives_way = own->turn == HF_TURN_GIVES_WAY && own->planned;
    for (unsigned k = 0; copy->gives_way && k < copy->count; k++)
        copy->successor |= (uint8_t)((members[k] == own->successor) << k);
    copy->needed_back = own->role == HF_COPY_PRIMARY && is_needed_back(state, i);
    copy->detach = hf_copy_is_candidate(state, i);
    copy->data = own->data;
    copy->edition = own->edition;
    copy->made = own->made;
    copy->contested = hf_history_is_contested(state, i);
    copy->delay_ms = state->spec.instances[i].copies.delay_ms;
    copy->leads = hf_copy_leader(state, i) == i;
    fill_site(state, i, copy);
    if (action->step == HF_STEP_SITE)
        copy->own_site = hf_site_stated(state, i);
    SET(copy->source, copy->leads && own->role == HF_COPY_FOLLOWS ? copy->site : root->address);
    SET(copy->credentials, root->copies.credentials);
    SET(copy->listens[0], i == members[0] ? "" : state->spec.instances[i].address);
    SET(copy->listens[1], root->address);
    uint16_t reader = hf_family_reader(state, i);
    copy->has_reader = reader == i;
    /* Cleaning up after one member must not take the address from another on this node. */
    if (reader == i || reader == HF_INSTANCE_NONE || state->instances[reader].owner != self)
        SET(copy->reader, root->copies.reader);
    request->engine.copied = true;
    if (!request->engine.bindir[0])
        SET(request->engine.bindir, root->engine.bindir);
    (void)hf_settings_merge(&state->spec, &state->spec.instances[i], request->engine.settings);
    if (hf_spec_is_group(root))
        fill_replicated(state, i, members, copy);
    fill_addresses(state, self, action, request);
}
