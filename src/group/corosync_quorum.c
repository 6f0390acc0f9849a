/*
 * corosync_quorum.c - quorum with the ring it speaks of (libquorum), votes (libvotequorum).
 */
#include "base/assert.h"
#include "group/corosync_private.h"

static void tell_quorum(struct hf_group *group)
{
    if (!group->quorum_known)
        return;
    group->calling++;
    group->callbacks.quorum(group->user, &group->statement);
    group->calling--;
}

static void quorum_stated(quorum_handle_t handle, uint32_t quorate, struct quorum_ring_id ring,
                          uint32_t count, const uint32_t *nodes)
{
    const void *context = NULL;
    cs_error_t error = quorum_context_get(handle, &context);
    HF_ASSERT(error == CS_OK && context);
    struct hf_group *group = (struct hf_group *)(uintptr_t)context;
    group->statement.quorate = quorate != 0;
    group->statement.ring = (struct hf_group_ring){.node = ring.nodeid, .seq = ring.seq};
    group->statement_nodes = hf_group_node_set(nodes, count);
    group->statement.nodes = group->statement_nodes;
    group->quorum_known = true;
    group->votes_untold = false;
    hf_group_cpg_cross_check(group);
    tell_quorum(group);
}

/* Each node has one vote: the configuration is ours. The quorum device's is not counted here. */
static void votes_counted(votequorum_handle_t handle, uint64_t context, uint32_t quorate,
                          uint32_t count, votequorum_node_t nodes[])
{
    (void)handle;
    struct hf_group *group = (struct hf_group *)(uintptr_t)context;
    uint32_t votes = 0;
    for (uint32_t i = 0; i < count; i++)
        votes += nodes[i].nodeid && nodes[i].state == VOTEQUORUM_NODESTATE_MEMBER;
    if (votes == group->statement.votes && !group->votes_untold)
        return;
    group->statement.votes = votes;
    /* The two libraries have separate connections. If this one is first with a loss of quorum, the
     * new votes must not be reported with the old verdict. */
    group->votes_untold = group->statement.quorate && !quorate;
    if (!group->votes_untold)
        tell_quorum(group);
}

static void votes_expected(votequorum_handle_t handle, uint64_t context, uint32_t expected)
{
    (void)handle;
    struct hf_group *group = (struct hf_group *)(uintptr_t)context;
    if (expected == group->statement.expected_votes)
        return;
    group->statement.expected_votes = expected;
    tell_quorum(group);
}

void hf_group_check_votes(struct hf_group *group, uint32_t votes)
{
    struct votequorum_info info;
    if (group->votequorum && group->statement.expected_votes != votes &&
        votequorum_getinfo(group->votequorum, group->node, &info) == CS_OK)
        votes_expected(group->votequorum, (uint64_t)(uintptr_t)group, info.highest_expected);
}

static cs_error_t quorum_init(quorum_handle_t *handle, void *context)
{
    quorum_model_v1_data_t model = {
        .model = QUORUM_MODEL_V1,
        .quorum_notify_fn = quorum_stated,
    };
    uint32_t type = 0;
    return quorum_model_initialize(handle, QUORUM_MODEL_V1, (quorum_model_data_t *)&model, &type,
                                   context);
}

static cs_error_t votes_init(votequorum_handle_t *handle)
{
    votequorum_callbacks_t callbacks = {
        .votequorum_quorum_notify_fn = votes_counted,
        .votequorum_expectedvotes_notify_fn = votes_expected,
    };
    return votequorum_initialize(handle, &callbacks);
}

int hf_group_quorum_probe(void)
{
    quorum_handle_t quorum = 0;
    votequorum_handle_t votes = 0;
    if (quorum_init(&quorum, NULL) != CS_OK)
        return -1;
    if (votes_init(&votes) != CS_OK)
        return -1;
    votequorum_finalize(votes);
    quorum_finalize(quorum);
    return 0;
}

int hf_group_quorum_open(struct hf_group *group, const char **why)
{
    *why = "cannot connect to corosync's quorum service; check provider in the quorum section of "
           "corosync.conf";
    HF_ASSERT(group->quorum == 0 && group->votequorum == 0);
    group->statement = (struct hf_group_quorum){0};
    group->quorum_known = false;
    if (quorum_init(&group->quorum, group) != CS_OK) {
        group->quorum = 0;
        return -1;
    }
    if (votes_init(&group->votequorum) != CS_OK) {
        group->votequorum = 0;
        return -1;
    }
    return 0;
}

int hf_group_quorum_track(struct hf_group *group, const char **why)
{
    struct votequorum_info info;
    const unsigned flags = CS_TRACK_CURRENT | CS_TRACK_CHANGES;
    *why = "corosync has not reported the quorum state yet";
    if (votequorum_getinfo(group->votequorum, group->node, &info) != CS_OK)
        return -1;
    group->statement.votes = info.total_votes;
    if (info.flags & VOTEQUORUM_INFO_QDEVICE_CAST_VOTE)
        group->statement.votes -= info.qdevice_votes;
    group->statement.expected_votes = info.highest_expected;
    if (votequorum_trackstart(group->votequorum, (uint64_t)(uintptr_t)group, flags) != CS_OK)
        return -1;
    return quorum_trackstart(group->quorum, flags) == CS_OK ? 0 : -1;
}

void hf_group_quorum_close(struct hf_group *group)
{
    if (group->votequorum != 0)
        votequorum_finalize(group->votequorum);
    if (group->quorum != 0)
        quorum_finalize(group->quorum);
    group->votequorum = 0;
    group->quorum = 0;
}
