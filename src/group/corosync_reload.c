/*
 * corosync_reload.c - makes corosync read its configuration again.
 *
 * The call waits until all nodes have answered, hence the child process. Failure modes: corosync
 * not there -> -ENOTCONN; busy -> -EAGAIN; a file it does not accept -> -EINVAL; no end ->
 * -ETIMEDOUT.
 */
#include <corosync/cfg.h>
#include <errno.h>

#include "group/corosync_private.h"

#define RELOAD_TIMEOUT_MS 15000
#define RECOUNT_AGAIN_MS 1000u /* after one that failed: each is read by every node */

static int reload_run(void *user, int output)
{
    (void)user;
    (void)output;
    corosync_cfg_handle_t handle = 0;
    corosync_cfg_callbacks_t callbacks = {0};
    if (corosync_cfg_initialize(&handle, &callbacks) != CS_OK)
        return ENOTCONN;
    cs_error_t error = corosync_cfg_reload_config(handle);
    corosync_cfg_finalize(handle);
    if (error == CS_OK)
        return 0;
    return error == CS_ERR_TRY_AGAIN ? EAGAIN : EINVAL;
}

static void reload_done(void *user, int result, const struct hf_strbuf *out)
{
    struct hf_group *group = user;
    (void)out;
    group->reload = NULL;
    if (result != 0) {
        group->recounted_votes = 0;
        group->recount_ms = uv_now(group->loop) + RECOUNT_AGAIN_MS;
    }
    group->calling++;
    group->callbacks.reloaded(group->user, result > 0 ? -result : result);
    group->calling--;
}

int hf_group_reload(struct hf_group *group)
{
    if (group->reload)
        return -EBUSY;
    const struct hf_uv_child_options options = {
        .spec = {.run = reload_run,
                 .user = group,
                 .name = "holdfast-reload",
                 .flags = HF_CHILD_TIED},
        .done = reload_done,
        .timeout_ms = RELOAD_TIMEOUT_MS,
    };
    return hf_uv_child_start(group->loop, &options, &group->reload);
}

/*
 * Votequorum never expects fewer votes than there are in the ring. When it has read a list with one
 * node less it tells the others the lower number; if that message still comes in the ring with the
 * removed node, the number rises again at once, and stays when that node is gone.
 */
int hf_group_recount(struct hf_group *group, uint32_t votes, uint64_t nodes, bool newest)
{
    const struct hf_group_quorum *now = &group->statement;
    if (!group->quorum_known || now->expected_votes <= votes || now->nodes & ~nodes ||
        (now->quorate && !newest))
        return 0;
    if (group->recounted_votes == votes && hf_group_ring_equal(group->recounted, now->ring))
        return 0;
    if (uv_now(group->loop) < group->recount_ms)
        return 0;
    int rc = hf_group_reload(group);
    if (rc == 0) {
        group->recounted = now->ring;
        group->recounted_votes = votes;
    }
    return rc;
}
