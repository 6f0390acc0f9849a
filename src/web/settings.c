#include "web/settings.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "config/settings_file.h"
#include "web/address.h"

static void read_port(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *value,
                      void *entity)
{
    char *end = NULL;
    unsigned long number = strtoul(value->text, &end, 10);
    bool off = strcasecmp(value->text, "off") == 0 || strcasecmp(value->text, "false") == 0;
    if (!off && (!isdigit((unsigned char)value->text[0]) || *end || number > UINT16_MAX))
        hf_fault(r, value, "%s must be a number up to 65535, or off", key->name);
    *(uint16_t *)hf_kind_field(key, entity) = (uint16_t)number;
}

/* As it is copied from a browser, too. */
static json_t *host_of(const char *text)
{
    char host[HF_WEB_URL_MAX];
    int length =
        snprintf(host, sizeof(host), "%s", text + (strncasecmp(text, "https://", 8) ? 0 : 8));
    if (length > 0 && length < (int)sizeof(host) && host[length - 1] == '/')
        host[length - 1] = '\0';
    return hf_web_is_host(host) ? json_string(host) : NULL;
}

static void read_name(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *value,
                      void *entity)
{
    struct hf_web_settings *settings = entity;
    bool map = value->type == HF_YAML_MAP;
    settings->name = map ? json_object() : host_of(value->text);
    bool valid = map || (settings->name && strstr(value->text, "{node}"));
    for (const struct hf_yaml *node = value->first; valid && node; node = node->next)
        valid = json_object_set_new(settings->name, node->key->text, host_of(node->text)) == 0;
    if (!valid)
        hf_fault(r, value,
                 "%s must be a quoted host name pattern such as \"{node}.example.com\", or a "
                 "mapping such as {db1: one.example.com, db2: two.example.com}",
                 key->name);
}

static bool add_instance_port(struct hf_web_settings *settings, const struct hf_yaml *entry)
{
    char *end = NULL;
    unsigned long port = strtoul(entry->text, &end, 10);
    unsigned k = settings->instance_port_count;
    size_t length = strlen(entry->key->text);
    if (k == HF_WEB_INSTANCE_PORTS_MAX || *end || !port || port > UINT16_MAX || !length ||
        length >= sizeof(settings->instance_ports[k].instance))
        return false;
    memcpy(settings->instance_ports[k].instance, entry->key->text, length + 1);
    settings->instance_ports[settings->instance_port_count++].port = (uint16_t)port;
    return true;
}

static void read_instance_ports(struct hf_reader *r, const struct hf_key *key,
                                const struct hf_yaml *value, void *entity)
{
    bool valid = value->type == HF_YAML_MAP;
    for (const struct hf_yaml *entry = value->first; valid && entry; entry = entry->next)
        valid = add_instance_port(entity, entry);
    if (!valid)
        hf_fault(r, value,
                 "%s must map up to %u instances to ports, such as {orders: 8008, billing: 8009}",
                 key->name, HF_WEB_INSTANCE_PORTS_MAX);
}

/* Returns an instance port that is configured twice, or 0. */
static unsigned repeated_port(const struct hf_web_settings *settings)
{
    for (unsigned k = 0; k < settings->instance_port_count; k++) {
        uint16_t port = settings->instance_ports[k].port;
        bool repeated = port == settings->port || port == settings->plain_port;
        for (unsigned j = 0; j < k; j++)
            repeated |= port == settings->instance_ports[j].port;
        if (repeated)
            return port;
    }
    return 0;
}

#define FIELD(field) HF_FIELD(hf_web_settings, field)

static const char *const metrics_access[] = {"login", "open", NULL};
static const struct hf_key keys[] = {
    {"port", FIELD(port), .read = read_port, .example = "5412"},
    {"plain_port", FIELD(plain_port), .read = read_port},
    {"instance_ports", .read = read_instance_ports},
    {"listen", HF_KIND_ADDRESS, FIELD(listen)},
    {"name", .read = read_name},
    {"certificate", HF_KIND_PATH, FIELD(certificate), .read = hf_settings_text},
    {"key", HF_KIND_PATH, FIELD(key), .read = hf_settings_text},
    {"metrics", HF_KIND_CHOICE, FIELD(metrics_open), .choices = metrics_access},
    {0},
};

static const struct hf_settings_schema schema = {keys, .lenient = true};

int hf_web_settings_read(const char *path, struct hf_web_settings *ret, struct hf_error *error)
{
    *ret = (struct hf_web_settings){
        .port = HF_WEB_PORT, .plain_port = HF_WEB_PLAIN_PORT, .metrics_open = true};
    error->text[0] = '\0';
    struct hf_config_errors errors = {0};
    int r = hf_settings_read(path, &schema, ret, &errors);
    if (r < 0 && r != -ENOENT) {
        hf_error_set(
            error, "cannot read %s: %s. The file contains no secrets, so you can run: chmod 644 %s",
            path, strerror(-r), path);
        return r;
    }
    if (r == HF_CONFIG_INVALID)
        hf_error_set(error, "%s", errors.items[0].text);
    else if (ret->port == ret->plain_port)
        hf_error_set(error, "%s: port and plain_port are %s", path,
                     ret->port ? "the same; use two different ports" : "both off");
    else if (repeated_port(ret))
        hf_error_set(error,
                     "%s: port %u is used twice; give each entry of instance_ports its own port",
                     path, repeated_port(ret));
    else if (!ret->port && !ret->metrics_open)
        hf_error_set(error, "%s: `metrics: login` requires the HTTPS port, which is off", path);
    else if (ret->key[0] && !ret->certificate[0])
        hf_error_set(error, "%s: a key is set but no certificate; set both or neither", path);
    return error->text[0] ? -EINVAL : 0;
}
