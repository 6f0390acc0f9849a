/*
 * authority.c - keeps the certificate authority in an encrypted repository, so that the clients and
 * guards of a lost cluster trust the rebuilt one.
 *
 * CLUSTER/authority.age is a JSON object: "authority" (tls/authority.h), "revoked" (the sessions
 * that were logged out) and "outdated" (the cluster has a newer authority, which was withheld).
 * The cluster key is not saved, so a rebuilt cluster cannot join the original.
 *
 * Two sites with one cluster name share the file, and the site with the primary writes it. Its
 * "addresses" and "site" (replicas.site) identify the writer, and "other" keeps the last such
 * object of the other site.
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

/* A rebuilt site has its former addresses, or at least its former replicas.site. */
static bool is_own_site(const struct hf_ship *ship, const json_t *record)
{
    const json_t *addresses = json_object_get(record, "addresses");
    const char *site = hf_json_text(ship->order, "site");
    for (size_t n = 0; n < json_array_size(addresses); n++)
        if (hf_json_contains(json_object_get(ship->order, "addresses"),
                             json_string_value(json_array_get(addresses, n))))
            return true;
    return site[0] && hf_json_is(record, "site", site);
}

static bool is_other_site(const struct hf_ship *ship, const json_t *record)
{
    return hf_json_text(record, "site")[0] && !is_own_site(ship, record);
}

/* saved: the present contents of the file, or NULL. */
static int store(struct hf_ship *ship, json_t *saved, const char *authority, bool outdated)
{
    json_t *other = json_object_get(saved, "other");
    if (is_other_site(ship, saved) || is_own_site(ship, other)) {
        (void)json_object_del(saved, "other");
        other = saved;
    }
    json_auto_t *record =
        json_pack("{s:s, s:O*, s:b, s:O*, s:s, s:O*}", "authority", authority, "revoked",
                  json_object_get(ship->order, "revoked"), "outdated", outdated, "addresses",
                  json_object_get(ship->order, "addresses"), "site",
                  hf_json_text(ship->order, "site"), "other", other);
    char *text = json_dumps(record, JSON_COMPACT);
    int r = text ? hf_saved_write(ship, path_of(ship).text, text)
                 : hf_ship_fail(ship, "cannot save the certificate authority: out of memory");
    free(text);
    return r;
}

/* A removed node has the backup key. It must not get the authority of a renewed cluster key. */
static int keep_saved(struct hf_ship *ship, json_t *saved, const char *key)
{
    const char *authority = hf_json_text(saved, "authority");
    if (is_other_site(ship, saved))
        return 0;
    return store(ship, saved, authority, !hf_authority_is_exported(key, authority));
}

int hf_saved_authority_write(struct hf_ship *ship)
{
    struct hf_strbuf HF_STRBUF_CLEANUP authority;
    json_auto_t *saved = NULL;
    const char *key = hf_json_text(ship->order, "cluster_key");
    hf_strbuf_init(&authority);
    if (!hf_access_encrypts())
        (void)hf_repo_unlink(path_of(ship).text);
    if (!hf_access_encrypts() || !key[0])
        return 0;
    int r = load(ship, &saved);
    if (r < 0 && r != -ENOENT && r != -EBADMSG)
        return r;
    if (hf_json_bool(ship->order, "exposed"))
        return r == 0 ? keep_saved(ship, saved, key) : 0;
    r = hf_authority_export(key, &authority);
    return r < 0 ? hf_ship_fail(ship, "cannot read %s: %s", key, strerror(-r))
                 : store(ship, saved, authority.data, false);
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
    (void)json_object_set(ret, "rebuilt", json_true());
    if (!hf_access_encrypts() || !key[0])
        return untrusted(ret, "the repository is not encrypted");
    int r = load(ship, &saved);
    if (r == -ENOENT)
        return untrusted(ret, "the lost cluster has not saved its own");
    if (r < 0 && r != -EBADMSG)
        return r;
    json_t *other = json_object_get(saved, "other");
    bool was_standby = !is_own_site(ship, saved) && is_own_site(ship, other);
    if (!was_standby && is_other_site(ship, saved) && hf_json_text(ship->order, "site")[0])
        return untrusted(ret, "the repository has only that of the other site");
    const json_t *record = was_standby ? other : saved;
    const char *authority = hf_json_text(record, "authority");
    /* A standby does not save its key renewals and logouts, so its tokens must not return. */
    bool outdated =
        was_standby ? !hf_authority_is_exported(key, authority) : hf_json_bool(record, "outdated");
    if (r == 0)
        r = hf_authority_inherit(key, authority, !outdated);
    if (r == -EBADMSG)
        return untrusted(
            ret, hf_ship_path("%s is damaged or needs another key", path_of(ship).text).text);
    if (r < 0)
        return hf_ship_fail(ship, "cannot write " HF_AUTHORITY_CHAIN " next to %s: %s", key,
                            strerror(-r));
    (void)json_object_set(ret, "revoked", json_object_get(record, "revoked"));
    if (outdated && was_standby)
        return untrusted(ret, "the lost site has not saved its own since it became a standby");
    return outdated ? untrusted(ret, "the lost cluster has not saved the one of its last `holdfast "
                                     "key renew`")
                    : 0;
}

int hf_job_trust(struct hf_ship *ship, json_t *ret)
{
    if (hf_owner_check(ship) != -EPERM)
        return 0;
    return hf_saved_authority_inherit(ship, ret) < 0 ? untrusted(ret, ship->error.text) : 0;
}
