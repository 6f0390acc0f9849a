/*
 * member_settings.h - merges a replica's or member's own engine.settings over those of the
 * configured primary. The specification stores only the own settings.
 */
#ifndef HF_CONFIG_MEMBER_SETTINGS_H
#define HF_CONFIG_MEMBER_SETTINGS_H

#include "core/spec.h"

#define HF_SETTINGS_COUNT_MAX 1024U /* the drivers reserve command line arguments for this many */

/* The "name = value" lines that this replica or member sets itself; "" for any other instance. */
const char *hf_settings_own(const struct hf_spec *spec, const struct hf_instance_spec *instance);

/* The settings that any instance's server runs with. If they do not fit, returns false and only
 * the instance's own settings. */
bool hf_settings_merge(const struct hf_spec *spec, const struct hf_instance_spec *instance,
                       char ret[HF_SETTINGS_MAX]);

/* Whether the instance is a replica or has one, also at another site. */
bool hf_settings_replicate(const struct hf_spec *spec, const struct hf_instance_spec *instance);

/* The value of a setting, which ends at a newline, or NULL. A space or comma also ends `name`. */
const char *hf_settings_value(const char *lines, const char *name);

/* Whether the lines give a setting of the engine's `durable` list a value that can lose commits. */
bool hf_settings_risk_commits(const char *lines, const char *name);

/* The name without the prefix loose_. */
const char *hf_settings_name(const char *name);

/* Whether a name is in a NULL-terminated list, in which a final * matches any ending. */
bool hf_settings_match(const char *name, const char *const *patterns);

/* Whether the configuration gives the servers of two instances different values for a setting. */
bool hf_settings_differ(const struct hf_spec *spec, const struct hf_instance_spec *one,
                        const struct hf_instance_spec *two, const char *name);

#endif
