/* doubt.c - what a file may state, and hardly means. */
#include "config/doubt.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "config/address.h"
#include "config/member_settings.h"
#include "config/unit.h"
#include "config/zones.h"

#define VERSION_UNLIKELY 50 /* a release series without its dot, such as 57 or 1011 */

bool hf_config_doubts_patience(const struct hf_spec *spec, struct hf_strbuf *out)
{
    const struct hf_instance_spec *tightest = NULL;
    uint32_t least_ms = HF_WITHIN_UNLIMITED, patience_ms = spec->cluster.patience_ms;
    if (!spec->cluster.patience_stated)
        return false;
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *one = &spec->instances[i];
        if (!one->name[0] || !(hf_engine(one->engine.type)->is & HF_IS_DATABASE))
            continue;
        uint32_t ms = one->recovery.within_ms ? one->recovery.within_ms : HF_CONFIG_WITHIN_MS;
        tightest = ms < least_ms ? one : tightest;
        least_ms = ms < least_ms ? ms : least_ms;
    }
    if (patience_ms <= (tightest ? least_ms / 2 : HF_CONFIG_WITHIN_MS))
        return false;
    hf_strbuf_add(out, "the failover delay (timings.failover_delay) is ");
    hf_unit_format(HF_KIND_DURATION, patience_ms, out);
    hf_strbuf_add(out, ": when a node fails, clients wait that long before the failover begins");
    if (!tightest)
        return true;
    hf_strbuf_addf(out, "; that uses %s the recovery time target, recovery.within, of %s (",
                   patience_ms < least_ms ? "most of" : "all of", tightest->name);
    hf_unit_format(HF_KIND_DURATION, least_ms, out);
    hf_strbuf_add(out, tightest->recovery.within_ms ? ")" : ", the default)");
    return true;
}

static const struct hf_node_spec *find_loopback(const struct hf_spec *spec)
{
    for (const struct hf_node_spec *node = spec->nodes; node < spec->nodes + HF_NODES_MAX; node++)
        if (node->name[0] && (hf_config_address_is_loopback(node->public_address) ||
                              hf_config_address_is_loopback(node->private_address)))
            return node;
    return NULL;
}

static bool backs_up_nothing(const struct hf_spec *spec)
{
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++)
        if (spec->instances[i].name[0] && spec->instances[i].ship != HF_SHIP_NO)
            return false;
    return spec->cluster.shipping.folder[0] || spec->cluster.shipping.archive[0];
}

static bool is_in_scope(const struct hf_spec *spec, const struct hf_instance_spec *one,
                        enum hf_override_scope scope)
{
    switch (scope) {
    case HF_WITH_REPLICAS:
        return hf_settings_replicate(spec, one);
    case HF_WITH_LOG:
        return hf_settings_replicate(spec, one) || one->ship != HF_SHIP_NO;
    case HF_WITH_MEMBERS:
        return hf_spec_is_group(one) || hf_spec_is_member(one);
    case HF_WITH_TLS_REQUIRED:
        return hf_spec_tls(spec, one)->mode == HF_TLS_REQUIRED;
    case HF_WITH_CERTIFICATE:
        return hf_spec_tls(spec, one)->mode != HF_TLS_OFF && hf_spec_tls(spec, one)->certificate[0];
    }
    return false;
}

/* The parser refuses an owned setting, but not with the prefix loose_. */
static void doubt_setting(const char *verb, const struct hf_spec *spec,
                          const struct hf_instance_spec *one, const char *key, const char *value,
                          struct hf_strbuf *out)
{
    const char *name = hf_settings_name(key);
    const struct hf_engine_owned *owned = hf_engine_owned(one->engine.type, name);
    const struct hf_engine_override *row = hf_engine_override(one->engine.type, name, value);
    if (!owned && !(row && is_in_scope(spec, one, row->scope)))
        return;
    const char *instead = owned ? owned->key : row->instead;
    hf_strbuf_addf(out,
                   "holdfast %s: warning: instance %s: Holdfast sets %s itself%s%s\n"
                   "  Remove it from engine.settings%s%s.\n",
                   verb, one->name, key, owned ? "" : " in an instance with ",
                   owned ? "" : hf_override_scope_text(row->scope), instead ? ", and use " : "",
                   instead ? instead : "");
}

/* With these values, a commit is on the primary's disk, but not on a replica's. */
static bool skips_replicas(const char *lines, const char *name)
{
    static const char *const levels[] = {"local*", "remote_write*", NULL};
    const char *value = hf_settings_value(lines, name);
    return value && hf_settings_match(value + strspn(value, "'\""), levels);
}

/* `lines` are the value of `key`. A setting that Holdfast overrides has a warning of its own. */
static void doubt_durability(const char *verb, const struct hf_spec *spec,
                             const struct hf_instance_spec *one, const char *key, const char *lines,
                             struct hf_strbuf *out)
{
    const char *const *names = hf_engine(one->engine.type)->durable;
    for (unsigned k = 0; k < HF_ENGINE_DURABLE_MAX && names[k]; k++) {
        const struct hf_engine_override *row = hf_engine_override(one->engine.type, names[k], "0");
        const char *value = hf_settings_value(lines, names[k]);
        if (!value || (row && is_in_scope(spec, one, row->scope)))
            continue;
        if (hf_settings_risk_commits(lines, names[k]) ||
            (skips_replicas(lines, names[k]) && hf_settings_replicate(spec, one)))
            hf_strbuf_addf(out,
                           "holdfast %s: warning: instance %s: with `%s: %.*s`, a crash or a "
                           "failover can lose or corrupt committed data\n"
                           "  Remove it from %s.\n",
                           verb, one->name, names[k], (int)strcspn(value, "\n"), value, key);
    }
}

static void doubt_engine(const char *verb, const struct hf_spec *spec,
                         const struct hf_instance_spec *one, struct hf_strbuf *out)
{
    const struct hf_engine *engine = hf_engine(one->engine.type);
    if (engine->newest[0] && one->engine.version >= VERSION_UNLIKELY && !hf_spec_is_member(one)) {
        hf_strbuf_addf(out,
                       "holdfast %s: warning: instance %s: %s has no major version %u\n"
                       "  Set engine.version to a value such as %u",
                       verb, one->name, engine->name, one->engine.version, engine->newest[0]);
        if (engine->series)
            hf_strbuf_addf(out, ".%u", engine->newest[1]);
        hf_strbuf_add(out, ".\n");
    }
    char text[HF_SETTINGS_MAX];
    (void)snprintf(text, sizeof(text), "%s",
                   one->copies.follows ? hf_settings_own(spec, one) : one->engine.settings);
    doubt_durability(verb, spec, one, "engine.settings", text, out);
    if (!hf_spec_is_member(one))
        doubt_durability(verb, spec, one, "degraded.settings", one->degraded_settings, out);
    for (char *rest = text; rest && *rest;) {
        char *value = strsep(&rest, "\n");
        const char *key = strsep(&value, " ");
        value = value ? value + strspn(value, "= '") : NULL;
        doubt_setting(verb, spec, one, key, value ? strsep(&value, "'") : "", out);
    }
}

static void doubt_zones(const char *verb, const struct hf_spec *spec,
                        const struct hf_instance_spec *one, struct hf_strbuf *out)
{
    uint64_t nodes = hf_spec_is_group(one) && hf_zones_are_labelled(spec, one)
                         ? hf_zones_unlabelled(spec, one)
                         : 0;
    if (!nodes)
        return;
    hf_strbuf_addf(out,
                   "holdfast %s: warning: instance %s: `site` is set for some members, but not for",
                   verb, one->name);
    for (; nodes; nodes &= nodes - 1)
        hf_strbuf_addf(out, " %s%s", spec->nodes[__builtin_ctzll(nodes)].name,
                       nodes & (nodes - 1) ? "," : "");
    hf_strbuf_add(out, "\n  Set it on every node. Otherwise replicas.cross_site is off by default, "
                       "and the loss of a zone can lose commits.\n");
}

/* Anything with a colon is an rclone remote. A remote that is meant usually comes with its rclone
 * configuration, in backup.credentials. */
static void doubt_repository(const char *verb, const struct hf_shipping_spec *backup,
                             struct hf_strbuf *out)
{
    const char *location = backup->folder, *colon = strchr(location, ':');
    if (location[0] == '/' || !colon || strncmp(colon, "://", strlen("://")) == 0)
        return;
    int length = (int)(colon - location);
    bool s3 = strncasecmp(location, "s3:", strlen("s3:")) == 0;
    bool rooted = colon[1] == '/', host = memchr(location, '.', (size_t)length) != NULL;
    if (backup->credentials[0] ? !rooted || !(s3 || host) : !rooted && !s3)
        return;
    hf_strbuf_addf(out,
                   "holdfast %s: warning: backup.repository %s means the rclone remote \"%.*s\", "
                   "not %s\n",
                   verb, location, length, location, s3 ? "an S3 URL" : "an NFS export");
    if (s3)
        hf_strbuf_addf(out, "  For a bucket, write s3://%s.\n", colon + 1 + rooted);
    else
        hf_strbuf_add(out, "  For NFS, mount the export on every node and use its mount point.\n");
}

/* Each warning has two lines. */
static void find_doubts(const char *verb, const struct hf_spec *spec, struct hf_strbuf *out)
{
    doubt_repository(verb, &spec->cluster.shipping, out);
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        if (!spec->instances[i].name[0])
            continue;
        doubt_engine(verb, spec, &spec->instances[i], out);
        doubt_zones(verb, spec, &spec->instances[i], out);
    }
}

static void add_new_doubts(const char *verb, const struct hf_spec *before,
                           const struct hf_spec *spec, struct hf_strbuf *out)
{
    struct hf_strbuf HF_STRBUF_CLEANUP known;
    struct hf_strbuf HF_STRBUF_CLEANUP found;
    hf_strbuf_init(&known);
    hf_strbuf_init(&found);
    if (before)
        find_doubts(verb, before, &known);
    find_doubts(verb, spec, &found);
    for (char *rest = found.data; hf_strbuf_ok(&found) && rest && *rest;) {
        const char *warning = strsep(&rest, "\n");
        const char *hint = strsep(&rest, "\n");
        if (!strstr(known.data, warning))
            hf_strbuf_addf(out, "%s\n%s\n", warning, hint);
    }
}

void hf_config_doubts(const char *verb, const struct hf_spec *before, const struct hf_spec *spec,
                      struct hf_strbuf *out)
{
    const struct hf_node_spec *node = find_loopback(spec);
    if (node && !(before && find_loopback(before)))
        hf_strbuf_addf(out,
                       "holdfast %s: warning: node %s has a loopback address, which other hosts "
                       "cannot reach\n"
                       "  Use the address of one of its network interfaces.\n",
                       verb, node->name);
    if (backs_up_nothing(spec) && !(before && backs_up_nothing(before)))
        hf_strbuf_addf(out,
                       "holdfast %s: warning: a backup destination is configured, but no instance "
                       "is backed up\n"
                       "  Add `backup: %s` to each instance that you want to back up.\n",
                       verb, spec->cluster.shipping.archive[0] ? "commands" : "true");
    add_new_doubts(verb, before, spec, out);
}
