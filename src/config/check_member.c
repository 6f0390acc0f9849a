/* check_member.c - checks the role and the own settings of a replica or member. */
#include <stdlib.h>
#include <string.h>

#include "config/check.h"
#include "config/member_settings.h"

/* With another value, a replica cannot follow or silently lacks rows. */
static const char *const of_the_data[] = {"wal_level", "lower_case_table_names", "innodb_page_size",
                                          NULL};
static const char *const filters[] = {
    "replicate_do_*", "replicate_ignore_*", "replicate_wild_*",  "replicate_rewrite_db",
    "binlog_do_db",   "binlog_ignore_db",   "slave_skip_errors", NULL};
/* Members change roles automatically, and are rewound and rebuilt from each other. */
static const char *const of_replication[] = {"synchronous_*",
                                             "primary_*",
                                             "recovery_target*",
                                             "recovery_min_apply_delay",
                                             "hot_standby",
                                             "wal_log_hints",
                                             "max_wal_senders",
                                             "max_replication_slots",
                                             "track_commit_timestamp",
                                             "archive_*",
                                             "config_file",
                                             "hba_file",
                                             "fsync",
                                             "full_page_writes",
                                             "server_id",
                                             "log_bin",
                                             "skip_log_bin",
                                             "disable_log_bin",
                                             "log_slave_updates",
                                             "binlog_format",
                                             "gtid_*",
                                             "rpl_semi_sync_*",
                                             "read_only",
                                             "sync_binlog",
                                             "sync_relay_log",
                                             "innodb_flush_log_at_trx_commit",
                                             "innodb_doublewrite",
                                             "innodb_data_*",
                                             NULL};
/* A physical replica needs at least its primary's value. */
static const char *const limits[] = {"max_connections", "max_worker_processes",
                                     "max_prepared_transactions", "max_locks_per_transaction",
                                     NULL};

void hf_check_role(struct hf_reader *r, const struct hf_instance_spec *one,
                   const struct hf_yaml *role)
{
    const char *key = NULL;
    if (hf_yaml_get(role, "synchronous") && !one->copies.asynchronous)
        key = "synchronous";
    else if (hf_yaml_get(role, "promote") && !one->copies.never_promoted)
        key = "promote";
    if (key && one->copies.delay_ms)
        hf_fault(r, hf_yaml_get(role, key),
                 "`%s: true` cannot be combined with a delay: a delayed replica is asynchronous "
                 "and is never promoted automatically.\n  Remove one of the two keys.",
                 key);
}

static void check_limit(struct hf_reader *r, const struct hf_instance_spec *one,
                        const struct hf_yaml *entry, const char *common)
{
    bool stays_replica = one->copies.never_promoted || one->copies.delay_ms;
    if (!stays_replica || !common || strtol(entry->text, NULL, 0) < strtol(common, NULL, 0))
        hf_fault(r, entry->key,
                 "engine.settings: a replica needs at least its primary's %.60s.\n"
                 "  Set it in the instance's engine.settings. A member with `promote: false` can "
                 "then have a higher value.",
                 entry->key->text);
}

/* An override that the cluster already uses stays valid. */
static bool is_new(const struct hf_reader *r, const struct hf_instance_spec *one, const char *name)
{
    if (!r->current)
        return false;
    uint16_t i = hf_spec_find_instance(r->current, one->name);
    return i == HF_INSTANCE_NONE ||
           !hf_settings_value(r->current->instances[i].engine.settings, name);
}

static void check_override(struct hf_reader *r, const struct hf_instance_spec *one,
                           const struct hf_yaml *entry)
{
    const struct hf_instance_spec *root = &r->spec->instances[one->copies.follows - 1];
    const char *name = entry->key->text, *common = hf_settings_value(root->engine.settings, name);
    bool member = hf_spec_is_member(one);
    if (!hf_settings_differ(r->spec, one, root, name) || !(member || is_new(r, one, name)))
        return;
    if (member && hf_engine_owned(one->engine.type, name))
        hf_fault(r, entry->key,
                 "engine.settings: %.60s is managed by Holdfast and cannot be set here.\n  Remove "
                 "the setting.",
                 name);
    else if (hf_settings_match(name, filters) ||
             ((member || common) && hf_settings_match(name, of_the_data)) ||
             (member && hf_settings_match(name, of_replication)))
        hf_fault(r, entry->key,
                 "engine.settings: %.60s must be the same on a primary and its replicas.\n"
                 "  Remove it here. The engine.settings of %s apply to all of them.",
                 name, root->name);
    else if (member && hf_engine(one->engine.type)->is & HF_LISTS_SETTINGS &&
             hf_settings_match(name, limits))
        check_limit(r, one, entry, common);
}

static bool fits(const struct hf_spec *spec, const struct hf_instance_spec *one)
{
    char merged[HF_SETTINGS_MAX];
    return hf_settings_merge(spec, one, merged);
}

void hf_check_overrides(struct hf_reader *r, const struct hf_instance_spec *one,
                        const struct hf_yaml *yaml)
{
    const struct hf_yaml *map = hf_yaml_get(hf_yaml_get(yaml, "engine"), "settings");
    if (!map || map->type != HF_YAML_MAP || r->in_force)
        return;
    for (const struct hf_yaml *entry = map->first; entry; entry = entry->next)
        check_override(r, one, entry);
    if (!fits(r->spec, one))
        hf_fault(r, map,
                 "engine.settings and the inherited settings exceed %u entries or %u bytes.\n"
                 "  Move some settings to the server's own configuration file.",
                 HF_SETTINGS_COUNT_MAX, HF_SETTINGS_MAX - 1);
}
