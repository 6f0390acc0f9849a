/*
 * facts_updates.c - which of the cluster's services an update of packages would restart, while
 * nothing was moved away: by needrestart after a library, by unattended-upgrades with their own.
 */
#include <regex.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/boot_unit.h"
#include "validate/facts_impl.h"

#define NEEDRESTART_CONF "/etc/needrestart/needrestart.conf"

json_t *hf_facts_own_units(const struct hf_spec *spec)
{
    json_t *units = json_pack("[s, s]", "corosync.service", "holdfastd.service");
    if (spec && spec->cluster.witness_host[0])
        (void)json_array_append_new(units, json_string("corosync-qdevice.service"));
    for (unsigned i = 0; spec && i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *instance = &spec->instances[i];
        if (!instance->name[0])
            continue;
        if (hf_engine(instance->engine.type)->is & HF_IS_UNIT)
            (void)json_array_append_new(units, json_string(instance->engine.unit));
        for (unsigned c = 0; c < instance->companion_count; c++)
            (void)json_array_append_new(units, json_string(instance->companions[c].unit));
    }
    return units;
}

static bool is_installed(const struct hf_facts_source *source, const char *program)
{
    static const char *const folders[] = {"/usr/sbin", "/usr/bin", "/usr/local/sbin"};
    char path[256], full[1024];
    for (size_t k = 0; k < sizeof(folders) / sizeof(folders[0]); k++) {
        (void)snprintf(path, sizeof(path), "%s/%s", folders[k], program);
        hf_facts_path(source, path, full, sizeof(full));
        if (access(full, F_OK) == 0)
            return true;
    }
    return false;
}

/* Runs the count words of first, then the texts of more. */
static int run_with(const struct hf_facts_source *source, const char *const first[], size_t count,
                    const json_t *more, struct hf_strbuf *out)
{
    const char **argv = calloc(count + json_array_size(more) + 1, sizeof(*argv));
    if (!argv)
        return -1;
    memcpy(argv, first, count * sizeof(*argv));
    for (size_t k = 0; k < json_array_size(more); k++)
        argv[count + k] = json_string_value(json_array_get(more, k));
    int status = hf_facts_run(source, argv, out);
    free(argv);
    return status;
}

/* Its configuration is a program in Perl, which only Perl can read. Of several patterns in
 * override_rc that match, any may be the one that counts. */
static const char needrestart_reader[] =
    "my %nrconf = (restart => 'i', verbosity => 0, blacklist_rc => [], override_rc => {});"
    "my $LOGPREF = ''; my ($path, @units) = @ARGV;"
    "open(my $file, '<', $path) or exit 2; eval join('', <$file>); exit 2 if $@;"
    "print qq(mode $nrconf{restart}\\n);"
    "for my $unit (@units) {"
    "  next if $nrconf{restart} eq 'l' or grep { $unit =~ /$_/ } @{$nrconf{blacklist_rc}};"
    "  my $rules = $nrconf{override_rc};"
    "  my @says = map { $rules->{$_} } grep { $unit =~ /$_/ } keys %$rules;"
    "  print qq(restarts $unit\\n) if @says ? grep { $_ } @says : !$nrconf{defno};"
    "}";

/* {"asks": whether a person must agree, "restarts": [units]}; {} when it cannot be read. */
static json_t *needrestart(const struct hf_facts_source *source, const json_t *units)
{
    char path[1024], line[HF_FACTS_LINE];
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    hf_facts_path(source, NEEDRESTART_CONF, path, sizeof(path));
    const char *const perl[] = {"perl", "-e", needrestart_reader, "--", path};
    if (run_with(source, perl, sizeof(perl) / sizeof(perl[0]), units, &out) != 0)
        return json_object();
    json_t *restarts = json_array();
    bool asks = true;
    for (const char *at = out.data; hf_facts_next(&at, line, sizeof(line));) {
        asks &= strcmp(line, "mode a") != 0;
        if (strncmp(line, "restarts ", 9) == 0)
            (void)json_array_append_new(restarts, json_string(line + 9));
    }
    return json_pack("{s:b, s:o}", "asks", asks, "restarts", restarts);
}

/* The value in a line of `apt-config dump`, KEY "value"; NULL: it has another key. */
static const char *apt_value(char *line, const char *key)
{
    size_t length = strlen(key);
    char *end = strrchr(line, '"');
    if (strncasecmp(line, key, length) != 0 || strncmp(line + length, " \"", 2) != 0 ||
        end == line + length + 1)
        return NULL;
    *end = '\0';
    return line + length + 2;
}

static bool upgrades_run(const char *apt)
{
    char line[HF_FACTS_LINE];
    bool enabled = true, due = false;
    while (hf_facts_next(&apt, line, sizeof(line))) {
        const char *value = apt_value(line, "APT::Periodic::Enable");
        if (value)
            enabled = strcmp(value, "0") != 0;
        else if ((value = apt_value(line, "APT::Periodic::Unattended-Upgrade")) != NULL)
            due = value[0] && strcmp(value, "0") != 0;
    }
    return enabled && due;
}

/* Its patterns match from the start of a name. */
static bool is_blacklisted(const char *apt, const char *package)
{
    char line[HF_FACTS_LINE];
    bool listed = false;
    while (!listed && hf_facts_next(&apt, line, sizeof(line))) {
        const char *value = apt_value(line, "Unattended-Upgrade::Package-Blacklist::");
        regex_t pattern;
        regmatch_t match;
        if (!value || !value[0] || regcomp(&pattern, value, REG_EXTENDED) != 0)
            continue;
        listed = regexec(&pattern, package, 1, &match, 0) == 0 && match.rm_so == 0;
        regfree(&pattern);
    }
    return listed;
}

/* Lines "corosync: /lib/systemd/system/corosync.service"; name@x.service is from name@.service.
 * dpkg-query ends with 1 when some file is of no package. */
static bool packages_of(const struct hf_facts_source *source, const json_t *units,
                        struct hf_strbuf *out)
{
    static const char *const search[] = {"dpkg-query", "--search"};
    json_t *files = json_array();
    for (size_t k = 0; k < json_array_size(units); k++) {
        const char *unit = json_string_value(json_array_get(units, k));
        const char *at = strchr(unit, '@');
        (void)json_array_append_new(
            files, at ? json_sprintf("*/systemd/system/%.*s@.service", (int)(at - unit), unit)
                      : json_sprintf("*/systemd/system/%s", unit));
    }
    int status = run_with(source, search, 2, files, out);
    json_decref(files);
    return status == 0 || status == 1;
}

/* A server that is replaced under its instance: on all nodes alike, and tried on none. */
static void add_engines(const struct hf_spec *spec, const char *apt, json_t *upgrades)
{
    for (unsigned i = 0; spec && i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *instance = &spec->instances[i];
        const struct hf_engine *engine = hf_engine(instance->engine.type);
        const char *name = engine->package ? engine->package : engine->advice.package;
        char package[128];
        if (!instance->name[0] || !name)
            continue;
        const char *version = strstr(name, "VERSION");
        (void)snprintf(package, sizeof(package), "%.100s", name);
        if (version)
            (void)snprintf(package, sizeof(package), "%.*s%u", (int)(version - name) % 100, name,
                           (unsigned)instance->engine.version);
        if (!is_blacklisted(apt, package) && (!version || instance->engine.version))
            (void)json_object_set_new(upgrades, package,
                                      json_sprintf("instance %s", instance->name));
    }
}

/* {"upgrades": {package: a unit of it, or "instance NAME"}}; {} when it cannot be told. */
static json_t *unattended(const struct hf_facts_source *source, const struct hf_spec *spec,
                          const json_t *units)
{
    static const char *const dump[] = {"apt-config", "dump", NULL};
    char line[HF_FACTS_LINE];
    struct hf_strbuf HF_STRBUF_CLEANUP apt;
    struct hf_strbuf HF_STRBUF_CLEANUP owners;
    hf_strbuf_init(&apt);
    hf_strbuf_init(&owners);
    if (hf_facts_run(source, dump, &apt) != 0 ||
        (upgrades_run(apt.data) && !packages_of(source, units, &owners)))
        return json_object();
    json_t *upgrades = json_object();
    for (const char *at = owners.data; hf_facts_next(&at, line, sizeof(line));) {
        const char *path = strstr(line, ": /");
        if (!path || strcspn(line, " ") != (size_t)(path + 1 - line))
            continue;
        const char *unit = strrchr(path, '/') + 1;
        line[strcspn(line, ":")] = '\0';
        if (!is_blacklisted(apt.data, line))
            (void)json_object_set_new(upgrades, line, json_string(unit));
    }
    if (upgrades_run(apt.data))
        add_engines(spec, apt.data, upgrades);
    return json_pack("{s:o}", "upgrades", upgrades);
}

/* A server of an instance is in no unit: needrestart would start that of its package instead. */
static void add_boot_units(const struct hf_spec *spec, json_t *units)
{
    for (unsigned kind = 0; spec && kind < HF_ENGINE_KINDS; kind++) {
        bool used = false;
        for (unsigned i = 0; i < HF_INSTANCES_MAX; i++)
            used |= spec->instances[i].name[0] && spec->instances[i].engine.type == kind;
        for (unsigned n = 0; used && hf_engine_boot_unit(kind, n); n++)
            (void)json_array_append_new(units, json_string(hf_engine_boot_unit(kind, n)));
    }
}

json_t *hf_facts_updates(const struct hf_facts_source *source, const struct hf_spec *spec)
{
    json_t *all = json_object();
    json_t *units = hf_facts_own_units(spec);
    if (is_installed(source, "unattended-upgrade"))
        (void)json_object_set_new(all, "unattended", unattended(source, spec, units));
    add_boot_units(spec, units);
    if (is_installed(source, "needrestart"))
        (void)json_object_set_new(all, "needrestart", needrestart(source, units));
    json_decref(units);
    return all;
}
