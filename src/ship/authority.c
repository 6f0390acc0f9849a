/*
 * authority.c - keeps the certificate authority in an encrypted repository, so that the clients and
 * guards of a lost cluster trust the rebuilt one.
 *
 * CLUSTER/authority.age is a JSON object: "authority" (tls/authority.h), "revoked" (the sessions
 * that were logged out) and "outdated" (the cluster has a newer authority, which was withheld).
 * The cluster key is not saved, so a rebuilt cluster cannot join the original.
 */
#include <stdlib.h>

#include "driver/ship/access.h"
#include "ship/configuration.h"
#include "tls/authority.h"

static struct hf_ship_path path_of(const struct hf_ship *ship)
{
    return hf_ship_path("%s/authority.age", hf_json_text(ship->order, "cluster_home"));
}

static int load(struct hf_ship *ship, json_t **ret)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    int r = hf_saved_read(ship, path_of(ship).text, &text);
    *ret = r == 0 ? json_loadb(text.data, text.length, 0, NULL) : NULL;
    return r == -ENODATA || (r == 0 && !hf_json_text(*ret, "authority")[0]) ? -EBADMSG : r;
}

static int store(struct hf_ship *ship, const char *authority, bool outdated)
{
    json_auto_t *saved = json_pack("{s:s, s:O*, s:b}", "authority", authority, "revoked",
                                   json_object_get(ship->order, "revoked"), "outdated", outdated);
    char *text = json_dumps(saved, JSON_COMPACT);
    int r = text ? hf_saved_write(ship, path_of(ship).text, text)
                 : hf_ship_fail(ship, "cannot save the certificate authority: out of memory");
    free(text);
    return r;
}

/* A removed node has the backup key. It must not get the authority of a renewed cluster key. */
static int keep_saved(struct hf_ship *ship, const char *key)
{
    json_auto_t *saved = NULL;
    int r = load(ship, &saved);
    if (r < 0)
        return r == -ENOENT || r == -EBADMSG ? 0 : r;
    const char *authority = hf_json_text(saved, "authority");
    return store(ship, authority, !hf_authority_is_exported(key, authority));
}

int hf_saved_authority_write(struct hf_ship *ship)
{
    struct hf_strbuf HF_STRBUF_CLEANUP authority;
    const char *key = hf_json_text(ship->order, "cluster_key");
    hf_strbuf_init(&authority);
    if (!hf_access_encrypts())
        (void)hf_repo_unlink(path_of(ship).text);
    if (!hf_access_encrypts() || !key[0])
        return 0;
    if (hf_json_bool(ship->order, "exposed"))
        return keep_saved(ship, key);
    int r = hf_authority_export(key, &authority);
    return r < 0 ? hf_ship_fail(ship, "cannot read %s: %s", key, strerror(-r))
                 : store(ship, authority.data, false);
}

static int untrusted(json_t *ret, const char *reason)
{
    hf_ship_set_text(ret, "untrusted", reason);
    return 0;
}

int hf_saved_authority_inherit(struct hf_ship *ship, json_t *ret)
{
    json_auto_t *saved = NULL;
    const char *key = hf_json_text(ship->order, "cluster_key");
    if (!hf_access_encrypts() || !key[0])
        return untrusted(ret, "the repository is not encrypted");
    int r = load(ship, &saved);
    if (r == -ENOENT)
        return untrusted(ret, "the lost cluster has not saved its own");
    if (r < 0 && r != -EBADMSG)
        return r;
    bool outdated = hf_json_bool(saved, "outdated");
    if (r == 0)
        r = hf_authority_inherit(key, hf_json_text(saved, "authority"), !outdated);
    if (r == -EBADMSG)
        return untrusted(
            ret, hf_ship_path("%s is damaged or needs another key", path_of(ship).text).text);
    if (r < 0)
        return hf_ship_fail(ship, "cannot write " HF_AUTHORITY_CHAIN " next to %s: %s", key,
                            strerror(-r));
    (void)json_object_set(ret, "revoked", json_object_get(saved, "revoked"));
    return outdated ? untrusted(ret, "the lost cluster has not saved the one of its last `holdfast "
                                     "key renew`")
                    : 0;
}

int hf_job_trust(struct hf_ship *ship, json_t *ret)
{
    if (hf_owner_check(ship) != -EPERM)
        return 0;
    (void)json_object_set(ret, "rebuilt", json_true());
    return hf_saved_authority_inherit(ship, ret) < 0 ? untrusted(ret, ship->error.text) : 0;
}
