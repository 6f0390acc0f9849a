/* member_settings.c - decides which of the configured primary's settings a replica inherits. */
#include "config/member_settings.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#define NAME_ENDS " ,\n"

/* These identify one server, or must match the files that its data directory already has. */
static const char *const of_one_server[] = {"config_file",
                                            "hba_file",
                                            "ident_file",
                                            "server_id",
                                            "report_*",
                                            "log_basename",
                                            "log_bin",
                                            "log_bin_index",
                                            "relay_log",
                                            "relay_log_index",
                                            "innodb_data_*",
                                            "innodb_log_group_home_dir",
                                            "innodb_undo_directory",
                                            "aria_log_dir_path",
                                            NULL};
static const char *const of_tls[] = {"ssl*", "require_secure_transport", NULL};
static const char *const of_encryption[] = {"file_key_management*", "encrypt_*", "innodb_encrypt*",
                                            "aria_encrypt*", NULL};

static const char *next_line(const char *line)
{
    line += strcspn(line, "\n");
    return line + (*line == '\n');
}

static int fold(char c)
{
    if (strchr(NAME_ENDS, c))
        return 0;
    return c == '-' ? '_' : tolower((unsigned char)c);
}

const char *hf_settings_name(const char *name)
{
    size_t length = strlen("loose");
    return strncasecmp(name, "loose", length) == 0 && fold(name[length]) == '_' ? name + length + 1
                                                                                : name;
}

static bool matches(const char *name, const char *pattern)
{
    name = hf_settings_name(name);
    pattern = hf_settings_name(pattern);
    for (; fold(*name) && fold(*name) == fold(*pattern); name++)
        pattern++;
    return *pattern == '*' || fold(*name) == fold(*pattern);
}

bool hf_settings_match(const char *name, const char *const *patterns)
{
    while (*patterns && !matches(name, *patterns))
        patterns++;
    return *patterns != NULL;
}

static const char *value_of(const char *line)
{
    line += strcspn(line, NAME_ENDS);
    return strncmp(line, " = ", 3) == 0 ? line + 3 : line;
}

const char *hf_settings_value(const char *lines, const char *name)
{
    for (; *lines; lines = next_line(lines)) {
        if (matches(lines, name))
            return value_of(lines);
    }
    return NULL;
}

bool hf_settings_risk_commits(const char *lines, const char *name)
{
    /* 2 leaves InnoDB's log to the kernel. With detect_only, MySQL cannot repair a torn page. */
    static const char *const off[] = {"off*", "false*", "no*", "0*", "2*", "detect_only*", NULL};
    const char *value = hf_settings_value(lines, name);
    return value && hf_settings_match(value + strspn(value, "'\""), off);
}

static const struct hf_instance_spec *root_of(const struct hf_spec *spec,
                                              const struct hf_instance_spec *instance)
{
    return instance->copies.follows ? &spec->instances[instance->copies.follows - 1] : instance;
}

bool hf_settings_replicate(const struct hf_spec *spec, const struct hf_instance_spec *instance)
{
    bool found = hf_spec_is_group(instance) || instance->copies.follows || instance->copies.site[0];
    for (const struct hf_instance_spec *one = spec->instances;
         !found && one < spec->instances + HF_INSTANCES_MAX; one++)
        found = one->name[0] && one->copies.follows && root_of(spec, one) == instance;
    return found;
}

/* Version 0.2.0 stored a copy of the instance's settings in each member. */
const char *hf_settings_own(const struct hf_spec *spec, const struct hf_instance_spec *instance)
{
    const char *own = instance->engine.settings;
    return strcmp(own, root_of(spec, instance)->engine.settings) == 0 ? "" : own;
}

static bool mentions(const char *value, const char *directory)
{
    size_t length = strlen(directory);
    const char *end = next_line(value);
    for (const char *at = value; length && at < end; at++) {
        if (strncmp(at, directory, length) == 0 && strchr("/ \n'\":;,", at[length]))
            return true;
    }
    return false;
}

/* A local path is known to exist only on the primary's possible owners. */
static bool is_out_of_reach(const struct hf_spec *spec, const struct hf_instance_spec *replica,
                            const char *line)
{
    const struct hf_instance_spec *root = root_of(spec, replica);
    if (hf_settings_value(replica->engine.settings, line))
        return false;
    for (unsigned d = 0; d < root->disk_count; d++) {
        if (mentions(value_of(line), root->disks[d].mount))
            return true;
    }
    return value_of(line)[0] == '/' &&
           hf_spec_possible(spec, replica) & ~hf_spec_possible(spec, root);
}

/* A server does not start if a feature is enabled without its key files. */
static bool lacks_keys(const struct hf_spec *spec, const struct hf_instance_spec *replica,
                       const char *line, const char *const *feature)
{
    if (!hf_settings_match(line, feature))
        return false;
    for (const char *other = root_of(spec, replica)->engine.settings; *other;
         other = next_line(other)) {
        if (hf_settings_match(other, feature) && is_out_of_reach(spec, replica, other))
            return true;
    }
    return false;
}

static bool inherits(const struct hf_spec *spec, const struct hf_instance_spec *replica,
                     const char *line)
{
    if (hf_settings_value(replica->engine.settings, line))
        return false;
    return hf_spec_is_member(replica) || !replica->engine.settings[0] ||
           !(hf_settings_match(line, of_one_server) || is_out_of_reach(spec, replica, line) ||
             lacks_keys(spec, replica, line, of_tls) ||
             lacks_keys(spec, replica, line, of_encryption));
}

bool hf_settings_merge(const struct hf_spec *spec, const struct hf_instance_spec *instance,
                       char ret[HF_SETTINGS_MAX])
{
    const char *own = instance->engine.settings, *line = root_of(spec, instance)->engine.settings;
    size_t used = 0, own_size = strlen(own) + 1;
    unsigned count = 0;
    bool fits = true;
    for (const char *at = own; *at; at = next_line(at))
        count++;
    for (line = strcmp(own, line) == 0 ? "" : line; *line && fits; line = next_line(line)) {
        size_t length = inherits(spec, instance, line) ? (size_t)(next_line(line) - line) : 0;
        count += length > 0;
        fits = count <= HF_SETTINGS_COUNT_MAX && used + length + own_size <= HF_SETTINGS_MAX;
        if (fits)
            memcpy(ret + used, line, length);
        used += length;
    }
    memcpy(fits ? ret + used : ret, own, own_size);
    return fits;
}

static const char *value_for(const struct hf_spec *spec, const struct hf_instance_spec *instance,
                             const char *name)
{
    const char *own = hf_settings_value(instance->engine.settings, name);
    return own ? own : hf_settings_value(root_of(spec, instance)->engine.settings, name);
}

bool hf_settings_differ(const struct hf_spec *spec, const struct hf_instance_spec *one,
                        const struct hf_instance_spec *two, const char *name)
{
    const char *first = value_for(spec, one, name), *second = value_for(spec, two, name);
    return first && second ? strncmp(first, second, strcspn(first, "\n") + 1) != 0
                           : first != second;
}
