/*
 * replace_loss.c - tells what an in-place restore, an upgrade or a rollback will lose.
 *
 * This is a forecast from the cluster's status. The operation decides again when it begins.
 */
#include "cli/backup/backup.h"
#include "cli/output/time_text.h"

static bool is_online(const json_t *member)
{
    return hf_json_is(member, "phase", "online");
}

/* Why the member may have commits that exist nowhere else, or NULL. */
static const char *doubt_about(const struct hf_backup_cluster *cluster, const char *instance,
                               const json_t *member)
{
    const json_t *primary = hf_backup_primary(cluster, instance);
    const json_t *copy = json_object_get(member, "copy");
    if (member == primary)
        return is_online(member) || !hf_json_bool(member, "wanted") ? NULL : "failed";
    if (!is_online(member))
        return "not running";
    if (!is_online(primary))
        return "without a primary";
    return hf_json_bool(copy, "streams") || hf_json_bool(copy, "safe") ? NULL : "not replicating";
}

void hf_backup_find_loss(const struct hf_backup_cluster *cluster, json_t *plan)
{
    const char *instance = hf_json_text(plan, "name");
    const json_t *replicas = json_object_get(plan, "replicas");
    json_t *unproved = json_array();
    for (size_t n = 0; !hf_json_bool(plan, "current") && n <= json_array_size(replicas); n++) {
        const char *name =
            n ? json_string_value(json_array_get(replicas, n - 1)) : hf_json_text(plan, "primary");
        const json_t *member = hf_backup_status(cluster, name);
        const char *doubt = doubt_about(cluster, instance, member);
        uint16_t i = hf_spec_find_instance(cluster->spec, name);
        if (doubt && i != HF_INSTANCE_NONE)
            (void)json_array_append_new(
                unproved, json_pack("{s:s, s:s, s:b, s:o}", "member", name, "cause", doubt,
                                    "online", is_online(member), "kept_in",
                                    json_sprintf("%s.before-rebuild-TIME",
                                                 cluster->spec->instances[i].engine.data)));
    }
    (void)json_object_set_new(plan, "unproved", unproved);
    const json_t *primary = hf_backup_primary(cluster, instance);
    if (primary && !hf_json_bool(primary, "wanted"))
        hf_ship_set_text(plan, "offline", hf_backup_subject(cluster, instance));
}

void hf_backup_show_unproved(const json_t *plan, struct hf_strbuf *out)
{
    const json_t *unproved = json_object_get(plan, "unproved");
    for (size_t n = 0; n < json_array_size(unproved); n++) {
        const json_t *one = json_array_get(unproved, n);
        hf_strbuf_addf(
            out,
            "  %s (%s) may have commits that exist nowhere else; any data on it stays in "
            "%s\n",
            hf_json_text(one, "member"), hf_json_text(one, "cause"), hf_json_text(one, "kept_in"));
    }
}

/* Whether the restore will stop before the end of the archive, whatever the primary adds to it. */
static bool ends_early(const json_t *plan)
{
    const json_t *warnings = json_object_get(plan, "warnings");
    for (size_t n = 0; n < json_array_size(warnings); n++)
        if (hf_json_is(json_array_get(warnings, n), "code", "newer-log"))
            return true;
    return false;
}

void hf_backup_show_loss(const json_t *plan, struct hf_strbuf *out)
{
    const json_t *request = json_object_get(plan, "request");
    const json_t *unproved = json_object_get(plan, "unproved");
    bool latest = hf_json_int(request, "target_ms") == HF_SHIP_LATEST;
    bool promotable = false;
    if (hf_json_int(plan, "archived_ms"))
        hf_strbuf_addf(out, "  the archive reaches up to %s\n",
                       hf_time_zoned(hf_json_int(plan, "archived_ms")).text);
    if (unproved && hf_json_is(request, "action", "restore"))
        hf_strbuf_add(out, !latest || ends_early(plan)
                               ? "  ALL COMMITS AFTER THE TARGET LEAVE THE SERVED DATA\n"
                           : hf_json_bool(plan, "checked")
                               ? "  the primary archives its last commits when it has stopped\n"
                               : "  COMMITS THAT ARE NOT ARCHIVED LEAVE THE SERVED DATA\n");
    for (size_t n = 0; n < json_array_size(unproved); n++)
        promotable |= hf_json_bool(json_array_get(unproved, n), "online");
    hf_backup_show_unproved(plan, out);
    if (latest && json_object_get(plan, "offline"))
        hf_strbuf_addf(
            out,
            "  %s is offline. If its data has commits that you need, run `holdfast online "
            "%s` first: `latest` waits only for the commits of a running primary\n",
            hf_json_text(plan, "primary"), hf_json_text(plan, "offline"));
    if (latest && !hf_json_bool(plan, "checked") && json_array_size(unproved) &&
        json_array_size(json_object_get(plan, "replicas")))
        hf_strbuf_addf(out, "  %s may lose less than this restore; see `holdfast why %s`\n",
                       promotable ? "promoting a running replica, or starting the other members,"
                                  : "starting these members",
                       hf_json_text(plan, "name"));
}
