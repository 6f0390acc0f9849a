/* facts_platform.c - reads the settings of SELinux, NetworkManager and dnf-automatic. */
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "base/json.h"
#include "validate/facts_impl.h"
#include "validate/platform.h"

static bool matches(const char *text, const char *pattern)
{
    return fnmatch(pattern, text, FNM_EXTMATCH | FNM_CASEFOLD) == 0;
}

static bool is_true(const char *text)
{
    return matches(text, "@(1|yes|true|on)");
}

/* Returns {section: {key: value}} in file order. Keys before the first section are under "". */
static json_t *parse_ini(const char *text)
{
    char line[HF_FACTS_LINE], key[128], value[HF_FACTS_LINE];
    json_t *all = json_pack("{s:{}}", ""), *section = json_object_get(all, "");
    while (text && hf_facts_next(&text, line, sizeof(line))) {
        if (sscanf(line, "[%127[^]]", key) == 1) {
            (void)json_object_set_new(all, key, json_object());
            section = json_object_get(all, key);
        } else if (sscanf(line, "%127[^#=: \t] %*1[=:] %511[^\n]", key, value) == 2) {
            (void)json_object_set_new(section, key, json_string(value));
        }
    }
    return all;
}

static json_t *read_ini(const struct hf_facts_source *source, const char *path)
{
    char *text = hf_facts_text(source, path);
    json_t *all = parse_ini(text);
    free(text);
    return all;
}

static json_t *run_ini(const struct hf_facts_source *source, const char *const argv[])
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    return hf_facts_run(source, argv, &out) == 0 ? parse_ini(out.data) : NULL;
}

static json_t *split(const char *text)
{
    static const char separators[] = ",; \t";
    json_t *words = json_array();
    while (*(text += strspn(text, separators))) {
        size_t length = strcspn(text, separators);
        (void)json_array_append_new(words, json_stringn(text, length));
        text += length;
    }
    return words;
}

static json_t *selinux(const struct hf_facts_source *source)
{
    json_int_t enforce = hf_facts_number(source, "/sys/fs/selinux/enforce", -1);
    json_auto_t *config = read_ini(source, "/etc/selinux/config");
    const char *next = hf_json_text(json_object_get(config, ""), "SELINUX");
    return json_pack("{s:s, s:s}", "mode",
                     enforce < 0 ? "disabled"
                     : enforce   ? "enforcing"
                                 : "permissive",
                     "configured",
                     matches(next, "?(\")enforcing*")    ? "enforcing"
                     : matches(next, "?(\")permissive*") ? "permissive"
                                                         : "disabled");
}

/* ---- NetworkManager ---- */

struct device {
    char name[32], type[32], uuid[40], mac[64];
};

/* Evaluates a device list of NetworkManager.conf(5). */
static bool is_listed(const char *list, const struct device *device)
{
    json_auto_t *entries = split(list);
    bool listed = false, only_exceptions = json_array_size(entries) > 0;
    for (size_t i = 0; i < json_array_size(entries); i++) {
        const char *entry = json_string_value(json_array_get(entries, i));
        bool except = matches(entry, "except:*");
        entry += except ? strlen("except:") : 0;
        const char *value =
            matches(entry, "@(interface-name|type|mac):*") ? strchr(entry, ':') + 1 : entry;
        bool hit = matches(entry, "type:*")
                       ? strcmp(value, device->type) == 0
                       : strcasecmp(value, device->mac) == 0 ||
                             fnmatch(value + strspn(value, "=~"), device->name, 0) == 0;
        if (hit && except)
            return false;
        listed |= hit;
        only_exceptions &= except;
    }
    return listed || only_exceptions;
}

/* --print-config lists the device sections in order of precedence. */
static bool ignores_carrier(json_t *config, const struct device *device)
{
    for (void *at = json_object_iter(config); at; at = json_object_iter_next(config, at)) {
        const json_t *section = json_object_iter_value(at);
        const char *list = hf_json_text(section, "match-device");
        const char *value = hf_json_text(section, "ignore-carrier");
        if (matches(json_object_iter_key(at), "device*") && value[0] &&
            (!list[0] || is_listed(list, device)))
            return is_true(value);
    }
    return is_listed(hf_fact_text(config, "main.ignore-carrier"), device) ||
           matches(device->type, "@(bond|bridge|team)");
}

static json_t *managed_interface(const struct hf_facts_source *source, json_t *config,
                                 struct device *device)
{
    char text[2 * HF_FACTS_LINE];
    json_auto_t *answer =
        run_ini(source, HF_ARGV("nmcli", "--terse", "--escape", "no", "--fields",
                                "connection.autoconnect,ipv4.addresses,ipv6.addresses",
                                "connection", "show", "uuid", device->uuid));
    const json_t *profile = json_object_get(answer, "");
    if (!profile)
        return NULL;
    (void)snprintf(text, sizeof(text), "/sys/class/net/%s/address", device->name);
    (void)hf_facts_line(source, text, device->mac, sizeof(device->mac));
    (void)snprintf(text, sizeof(text), "%s %s", hf_json_text(profile, "ipv4.addresses"),
                   hf_json_text(profile, "ipv6.addresses"));
    return json_pack("{s:s, s:s, s:b, s:b, s:o}", "name", device->name, "uuid", device->uuid,
                     "autoconnect", is_true(hf_json_text(profile, "connection.autoconnect")),
                     "ignore_carrier", ignores_carrier(config, device), "addresses", split(text));
}

static json_t *network_manager(const struct hf_facts_source *source)
{
    enum { NOT_RUNNING = 8 }; /* exit status of nmcli */
    char line[HF_FACTS_LINE];
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    int status = hf_facts_exists(source, "/run/NetworkManager")
                     ? hf_facts_run(source,
                                    HF_ARGV("nmcli", "--terse", "--fields",
                                            "STATE,DEVICE,TYPE,CON-UUID", "device"),
                                    &out)
                     : NOT_RUNNING;
    if (status != 0)
        return status == NOT_RUNNING ? json_array() : NULL;
    json_auto_t *config = run_ini(source, HF_ARGV("NetworkManager", "--print-config"));
    json_auto_t *all = config ? json_array() : NULL;
    for (const char *at = out.data; all && hf_facts_next(&at, line, sizeof(line));) {
        struct device device = {0};
        /* NetworkManager leaves a device alone that is "connected (externally)". */
        if (sscanf(line, "connected:%31[^:]:%31[^:]:%39s", device.name, device.type, device.uuid) ==
                3 &&
            json_array_append_new(all, managed_interface(source, config, &device)) < 0)
            return NULL;
    }
    return json_incref(all);
}

/* ---- dnf-automatic ---- */

#define TIMERS "/etc/systemd/system/timers.target.wants/"

static bool is_excluded(const json_t *section, const char *package)
{
    const char *key = json_object_get(section, "excludepkgs") ? "excludepkgs" : "exclude";
    json_auto_t *patterns = split(hf_json_text(section, key));
    for (size_t i = 0; i < json_array_size(patterns); i++)
        if (fnmatch(json_string_value(json_array_get(patterns, i)), package, 0) == 0)
            return true;
    return false;
}

static json_t *dnf_automatic(const struct hf_facts_source *source)
{
    static const char *const packages[] = {"corosync", "holdfast"};
    json_auto_t *automatic = read_ini(source, "/etc/dnf/automatic.conf");
    json_auto_t *dnf = read_ini(source, "/etc/dnf/dnf.conf");
    bool installs = hf_facts_exists(source, TIMERS "dnf-automatic-install.timer") ||
                    (hf_facts_exists(source, TIMERS "dnf-automatic.timer") &&
                     is_true(hf_fact_text(automatic, "commands.apply_updates")));
    json_t *upgrades = json_array();
    for (size_t i = 0; installs && i < sizeof(packages) / sizeof(packages[0]); i++)
        if (!is_excluded(hf_fact(automatic, "base"), packages[i]) &&
            !is_excluded(hf_fact(dnf, "main"), packages[i]))
            (void)json_array_append_new(upgrades, json_string(packages[i]));
    return upgrades;
}

json_t *hf_facts_platform(const struct hf_facts_source *source)
{
    return json_pack("{s:o, s:o*, s:o}", "selinux", selinux(source), "network_manager",
                     network_manager(source), "dnf_automatic", dnf_automatic(source));
}
