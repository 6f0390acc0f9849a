/*
 * corosync_links.c - the process that asks corosync which links to which nodes are up (libcmap).
 *
 * Happy path: every two seconds stats.knet.nodeN.linkM.connected is read for every link there is;
 * what is seen goes to the group's process (links.h). In a new ring all names are tried, and every
 * half minute those up to the one after the highest: so nodes and links that were added are found.
 * A ring that forms again with the same nodes suggests a partial partition, so it is read at once.
 * When told to it shortens the consensus (corosync_hurry.c), and gives that back at a later beat.
 * Failure modes: corosync takes no request now -> nothing is said this time; it hangs or
 * synchronises for long -> nothing is said, the group calls the links unknown; it is gone -> this
 * process ends; the group's process is gone -> it ends.
 *
 * Nothing is asked while corosync waits for the witness's vote. It does not read a request then,
 * yet wakes up for it again and again, with real-time priority: on a node with one processor the
 * vote would not come through. It tells when that phase begins (the list of nodes of a new ring)
 * and when it is over (quorum in that ring). The shorter phases before are not told; what a request
 * does then corosync_rank.c makes harmless.
 *
 * The keys are read, not tracked (cmap_track_add). corosync finds out what to notify of by reading
 * them itself, every 1.5 s (stats_trigger_trackers in its exec/stats.c): a notice comes no sooner
 * than an answer here. And only an answer shows that corosync still looks; its silence would mean
 * both "nothing changed" and "it hangs".
 */
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>

#include <corosync/cmap.h>
#include <corosync/quorum.h>

#include "base/clock.h"
#include "group/corosync_private.h"

#define BEAT_MS 2000
#define RETRY_MS 200U   /* after Corosync has refused a request */
#define SEARCH_BEATS 15 /* between two times that all names are tried */
#define HURRY_MS 600u   /* after it was told last: a token that is lost is found so by then */
#define NODES 64u       /* ids 1 to 64 */

struct asker {
    cmap_handle_t cmap;
    quorum_handle_t quorum;
    bool synchronises;
    bool searched;  /* all names, with these nodes */
    bool disturbed; /* the same nodes have formed another ring since the last reading */
    uint64_t nodes;
    uint32_t self;
    unsigned beats;
    bool hurried;                       /* the consensus may be short, */
    uint64_t hurried_ms;                /* and is wanted so until then */
    uint64_t there[HF_GROUP_LINKS_MAX]; /* nodes to which corosync has this link */
};

static cs_error_t ask(const struct asker *asker, uint32_t node, unsigned link, uint8_t *up)
{
    char key[CMAP_KEYNAME_MAXLEN + 1];
    (void)snprintf(key, sizeof(key), "stats.knet.node%" PRIu32 ".link%u.connected", node, link);
    return cmap_get_uint8(asker->cmap, key, up);
}

static cs_error_t look_at(struct asker *asker, unsigned link, struct hf_group_links *ret)
{
    for (uint32_t node = 1; node <= NODES; node++) {
        uint64_t bit = hf_group_node_bit(node);
        uint8_t up = 0;
        if (node == asker->self || !(asker->there[link] & bit))
            continue;
        cs_error_t error = ask(asker, node, link, &up);
        if (error == CS_ERR_NOT_EXIST) {
            asker->there[link] &= ~bit;
            continue;
        }
        if (error != CS_OK)
            return error;
        ret->known[link] |= bit;
        ret->up[link] |= up ? bit : 0;
    }
    return CS_OK;
}

static uint64_t to_try(const struct asker *asker)
{
    uint64_t known = hf_group_node_bit(asker->self);
    for (unsigned link = 0; link < HF_GROUP_LINKS_MAX; link++)
        known |= asker->there[link];
    if (!asker->searched)
        return UINT64_MAX;
    return asker->beats % SEARCH_BEATS ? 0 : UINT64_MAX >> __builtin_clzll(known) << 1 | 1;
}

static cs_error_t look(struct asker *asker, struct hf_group_links *ret)
{
    uint64_t tried = to_try(asker);
    asker->beats++;
    asker->disturbed = false;
    asker->searched = true;
    *ret = (struct hf_group_links){0};
    for (unsigned link = 0; link < HF_GROUP_LINKS_MAX; link++)
        asker->there[link] |= tried;
    for (unsigned link = 0; link < HF_GROUP_LINKS_MAX; link++) {
        cs_error_t error = look_at(asker, link, ret);
        if (error != CS_OK)
            return error;
    }
    return CS_OK;
}

static struct asker *of(quorum_handle_t handle)
{
    const void *context = NULL;
    (void)quorum_context_get(handle, &context);
    return (struct asker *)(uintptr_t)context;
}

static void begun(quorum_handle_t handle, struct quorum_ring_id ring, uint32_t count,
                  const uint32_t *nodes, uint32_t joined_count, const uint32_t *joined,
                  uint32_t left_count, const uint32_t *left)
{
    struct asker *asker = of(handle);
    uint64_t set = 0;
    (void)ring, (void)joined_count, (void)joined, (void)left_count, (void)left;
    for (uint32_t n = 0; n < count; n++)
        set |= nodes[n] >= 1 && nodes[n] <= NODES ? hf_group_node_bit(nodes[n]) : 0;
    asker->synchronises = true;
    asker->disturbed = set == asker->nodes;
    asker->searched &= asker->disturbed;
    asker->nodes = set;
}

static void done(quorum_handle_t handle, uint32_t quorate, struct quorum_ring_id ring,
                 uint32_t count, const uint32_t *nodes)
{
    (void)quorate, (void)ring, (void)count, (void)nodes;
    of(handle)->synchronises = false;
}

static bool connect_to(struct asker *asker)
{
    quorum_model_v1_data_t model = {
        .model = QUORUM_MODEL_V1, .quorum_notify_fn = done, .nodelist_notify_fn = begun};
    uint32_t type = 0;
    return quorum_model_initialize(&asker->quorum, QUORUM_MODEL_V1, (quorum_model_data_t *)&model,
                                   &type, asker) == CS_OK &&
           quorum_trackstart(asker->quorum, CS_TRACK_CHANGES) == CS_OK &&
           cmap_initialize_map(&asker->cmap, CMAP_MAP_STATS) == CS_OK;
}

/* False: nobody reads any more. */
static bool hear(struct asker *asker, int output)
{
    uint32_t consensus_ms = 0;
    ssize_t n = recv(output, &consensus_ms, sizeof(consensus_ms), MSG_DONTWAIT);
    if (n != (ssize_t)sizeof(consensus_ms))
        return n < 0 && (errno == EAGAIN || errno == EINTR);
    if (asker->synchronises)
        return true;
    uint64_t now_ms = hf_boottime_ms();
    bool is = now_ms < asker->hurried_ms || hf_group_consensus_set(consensus_ms);
    asker->hurried = true;
    asker->hurried_ms = is ? now_ms + HURRY_MS : 0;
    return true;
}

/* Until the next beat, and until corosync can answer; false when nobody reads any more, or corosync
 * is gone. */
static bool wait_for_beat(struct asker *asker, int output, bool retries)
{
    struct pollfd wait[2] = {{.fd = output, .events = POLLIN}, {.events = POLLIN}};
    uint64_t due_ms = hf_boottime_ms() + (retries ? RETRY_MS : hf_beat_in_ms(BEAT_MS));
    if (quorum_fd_get(asker->quorum, &wait[1].fd) != CS_OK)
        return false;
    for (;;) {
        uint64_t now_ms = hf_boottime_ms();
        if ((now_ms >= due_ms || asker->disturbed) && !asker->synchronises)
            return true;
        if (poll(wait, 2, now_ms < due_ms ? (int)(due_ms - now_ms) : -1) < 0 && errno != EINTR)
            return false;
        if (quorum_dispatch(asker->quorum, CS_DISPATCH_ALL) != CS_OK ||
            (wait[0].revents && !hear(asker, output)))
            return false;
    }
}

int hf_group_links_run(void *user, int output)
{
    const struct hf_group *group = user;
    struct asker asker = {.self = group->node, .hurried = true}; /* by one that ended */
    if (!connect_to(&asker))
        return 1;
    cs_error_t error;
    do {
        struct hf_group_links links;
        uint64_t looked_ms = hf_boottime_ms();
        error = look(&asker, &links);
        if (error != CS_OK && error != CS_ERR_TRY_AGAIN)
            return 1;
        if (error == CS_OK && hf_links_say(output, &links, looked_ms) < 0)
            return 1;
        if (asker.hurried && looked_ms >= asker.hurried_ms)
            asker.hurried = !hf_group_consensus_set(0);
    } while (wait_for_beat(&asker, output, error != CS_OK));
    return 0;
}

void hf_group_hurry(struct hf_group *group, uint32_t consensus_ms)
{
    hf_links_tell(group->links, &consensus_ms, sizeof(consensus_ms));
}

uint64_t hf_group_links_read_ms(const struct hf_group *group)
{
    return hf_links_looked_ms(group->links);
}
