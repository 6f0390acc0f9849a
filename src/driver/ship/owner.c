/*
 * owner.c - only one cluster writes to an instance's directory.
 *
 *   INSTANCE/owner.json   the cluster that writes; its primary renews the time regularly
 *   INSTANCE/claim.json   a cluster that has restored the instance, and the renewal that it saw
 *
 * A claim succeeds when a lease has passed without a renewal. A cluster that is rebuilt after a
 * total loss therefore continues the archive, whereas a test copy of a running cluster never does.
 */
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "driver/ship/archive.h"

#define CLAIM_FILE "claim.json"
#define RENEW_MS 4000U
#define LEASE_MS 15000U
#define REMOTE_RENEW_MS 60000U
#define REMOTE_LEASE_MS 150000U
#define SKEW_MS 600000U /* beyond this, an old renewal needs no waiting */

int hf_owner_judge(const json_t *owner, const json_t *claim, const char *cluster_id,
                   uint64_t now_ms)
{
    if (!hf_json_text(owner, "cluster_id")[0] || hf_json_is(owner, "cluster_id", cluster_id) ||
        hf_json_is(owner, "cluster_id", HF_OWNER_SITES) || strcmp(cluster_id, HF_OWNER_SITES) == 0)
        return 0;
    uint64_t renewed_ms = hf_json_uint(owner, "renewed_ms");
    uint64_t lease_ms = hf_json_uint(owner, "lease_ms");
    if (!hf_json_is(claim, "cluster_id", cluster_id) ||
        hf_json_uint(claim, "seen_ms") != renewed_ms)
        return -EPERM;
    return now_ms >= hf_json_uint(claim, "time_ms") + lease_ms ||
                   now_ms >= renewed_ms + lease_ms + SKEW_MS
               ? 0
               : -EAGAIN;
}

typedef json_t *reader(const char *user, const char *path);

static const char *cluster_id(const struct hf_ship *ship)
{
    return hf_json_text(ship->order, "cluster_id");
}

static int judge(struct hf_ship *ship, reader *read, json_t **ret_owner)
{
    struct hf_ship_path path = hf_ship_path("%s/" HF_OWNER_FILE, ship->home);
    *ret_owner = read(ship->user, path.text);
    /* The caller's next step explains a directory that it cannot read. */
    if (!*ret_owner && errno == EREMOTEIO)
        return hf_ship_fail(ship, "cannot read %s: %s", ship->home, hf_repo_strerror(errno));
    if (hf_owner_judge(*ret_owner, NULL, cluster_id(ship), 0) == 0)
        return 0;
    json_auto_t *claim = read(ship->user, hf_ship_path("%s/" CLAIM_FILE, ship->home).text);
    int r = hf_owner_judge(*ret_owner, claim, cluster_id(ship), hf_wall_ms());
    if (r == -EAGAIN)
        (void)hf_ship_fail(ship,
                           "this cluster takes over %s within %u s, unless the cluster that has "
                           "written there is still running",
                           ship->home, (unsigned)(hf_json_uint(*ret_owner, "lease_ms") / 1000));
    else if (r < 0)
        (void)hf_ship_fail(ship,
                           "%s belongs to another cluster, whose primary was at %s. Give this "
                           "cluster its own backup.folder. If the other cluster no longer "
                           "exists, delete %s",
                           ship->home, hf_json_text(*ret_owner, "node"), path.text);
    return r;
}

int hf_owner_check(struct hf_ship *ship)
{
    json_auto_t *owner = NULL;
    return cluster_id(ship)[0] ? judge(ship, hf_repo_read, &owner) : 0;
}

/* The stamp spares the archiver two requests for every log file. */
int hf_owner_renew(struct hf_ship *ship)
{
    bool remote = hf_ship_is_remote(ship->home);
    struct hf_ship_path stamp = hf_scratch_path(ship->home, cluster_id(ship));
    struct stat found;
    uint64_t now_ms = hf_wall_ms();
    int r = ship->folder[0] ? hf_ship_mounted(ship->folder, &ship->error) : 0;
    if (r < 0 || !cluster_id(ship)[0] ||
        (remote && stat(stamp.text, &found) == 0 &&
         now_ms - (uint64_t)found.st_mtime * 1000 < REMOTE_RENEW_MS))
        return r;
    json_auto_t *owner = NULL;
    r = judge(ship, hf_repo_fetch, &owner);
    bool ours = hf_json_is(owner, "cluster_id", cluster_id(ship));
    if (r < 0 || (!remote && ours && now_ms - hf_json_uint(owner, "renewed_ms") < RENEW_MS))
        return r;
    json_auto_t *record =
        json_pack("{s:s, s:s, s:I, s:i}", "cluster_id", cluster_id(ship), "node",
                  hf_json_text(ship->order, "address"), "renewed_ms", (json_int_t)now_ms,
                  "lease_ms", remote ? REMOTE_LEASE_MS : LEASE_MS);
    /* Retention must also run when the repository is full. */
    if (hf_repo_write(record, ship->home, HF_OWNER_FILE, true, &ship->error) < 0)
        return ours || !remote ? 0 : -EIO;
    int fd = remote ? open(stamp.text, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600) : -1;
    hf_ship_close(&fd);
    return 0;
}

int hf_owner_claim(struct hf_ship *ship)
{
    json_auto_t *owner = NULL;
    int r = cluster_id(ship)[0] ? judge(ship, hf_repo_fetch, &owner) : 0;
    if (r != -EPERM)
        return r == -EAGAIN ? 0 : r;
    json_auto_t *claim =
        json_pack("{s:s, s:O, s:I}", "cluster_id", cluster_id(ship), "seen_ms",
                  json_object_get(owner, "renewed_ms"), "time_ms", (json_int_t)hf_wall_ms());
    return hf_repo_write(claim, ship->home, CLAIM_FILE, true, &ship->error);
}
