/*
 * leave.c - cleans up after this node was removed from the cluster.
 *
 * No instance runs here at that point. Corosync keeps running until the other nodes have dropped
 * this one, because quorum can depend on its vote. The services are disabled first, so that they
 * stay down if the cleanup is interrupted. Then the cluster key, corosync.conf and the state are
 * deleted. /etc/holdfast/node is deleted last, because setup waits for that (cli/setup/wait.c). The
 * event log is kept. A node that was down during its removal never learns of it, and has no quorum.
 */
#include <stdio.h>

#include "base/child.h"
#include "base/durable_file.h"
#include "daemon/daemon.h"
#include "daemon/forced/note.h"
#include "daemon/journal/ballast.h"
#include "daemon/modules/alerts/alerts.h"
#include "daemon/modules/routes/routes.h"
#include "group/corosync_conf.h"

#define ALONE_TICKS 10u /* seconds to wait to be dropped, if the others can spare this vote */

void hf_leave_follow(struct hf_daemon *daemon)
{
    struct hf_host *host = &daemon->host;
    uint64_t self = 1ull << (host->node.id - 1);
    if (host->ring_nodes & ~self && daemon->vote_needed)
        return;
    if (host->members & ~self && ++daemon->leaving_s < ALONE_TICKS)
        return;
    hf_routes_remove(host);
    hf_host_stop(host);
}

static void systemctl(char *verb, char *service, char *other)
{
    const struct hf_child_spec spec = {.argv = HF_ARGV("systemctl", verb, service, other)};
    if (hf_child_run(&spec, HF_CHILD_FOREVER, NULL) != 0)
        hf_log_error("`systemctl %s %s` failed; run it manually", verb, service);
}

static void drop_file(const char *path)
{
    int rc = hf_durable_file_remove(path);
    if (rc < 0)
        hf_log_error("cannot remove %s: %s; remove it manually", path, uv_strerror(rc));
}

void hf_leave_finish(const char *state_dir, const char *node_path)
{
    static const char *const journal[] = {"journal.db",     "journal.db-wal",    "journal.db-shm",
                                          "stopped",        HF_JOURNAL_BALLAST,  "running",
                                          HF_ALERTING_FILE, HF_ALERT_TESTS_FILE, HF_FORCED_FILE};
    char path[4096];
    systemctl("disable", "holdfastd", "corosync");
    (void)hf_corosync_key_forget(HF_COROSYNC_KEY_PATH);
    drop_file(HF_COROSYNC_KEY_PATH);
    drop_file(HF_COROSYNC_CONF_PATH);
    for (size_t f = 0; f < sizeof(journal) / sizeof(journal[0]); f++) {
        (void)snprintf(path, sizeof(path), "%s/%s", state_dir, journal[f]);
        drop_file(path);
    }
    /* Do not wait: if systemd is stopping this daemon too, it stops Corosync afterwards. */
    systemctl("stop", "corosync", "--no-block");
    drop_file(node_path);
    hf_log("this node has left the cluster: its services are disabled and its cluster files are "
           "removed. To add it again, use `holdfast join`");
}
