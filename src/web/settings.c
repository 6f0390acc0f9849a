#include "web/settings.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include <yaml.h>

#include "web/address.h"

struct reading {
    yaml_document_t *document;
    struct hf_web_settings *settings;
};

static const char *text_of(const yaml_node_t *node)
{
    return node->type == YAML_SCALAR_NODE ? (const char *)node->data.scalar.value : "";
}

static bool take_listen(struct reading *reading, const yaml_node_t *value)
{
    struct hf_web_settings *settings = reading->settings;
    struct in6_addr room;
    (void)snprintf(settings->listen, sizeof(settings->listen), "%s", text_of(value));
    return inet_pton(AF_INET, text_of(value), &room) == 1 ||
           inet_pton(AF_INET6, text_of(value), &room) == 1;
}

static bool take_any_port(const char *text, uint16_t *ret)
{
    char *end = NULL;
    unsigned long number = strtoul(text, &end, 10);
    *ret = (uint16_t)number;
    return (isdigit((unsigned char)text[0]) && !*end && number <= UINT16_MAX) ||
           strcasecmp(text, "off") == 0 || strcasecmp(text, "false") == 0;
}

static bool take_port(struct reading *reading, const yaml_node_t *value)
{
    return take_any_port(text_of(value), &reading->settings->port);
}

static bool take_plain_port(struct reading *reading, const yaml_node_t *value)
{
    return take_any_port(text_of(value), &reading->settings->plain_port);
}

/* As it is copied from a browser, too. */
static json_t *host_of(const yaml_node_t *value)
{
    char host[HF_WEB_URL_MAX];
    const char *text = text_of(value);
    int length =
        snprintf(host, sizeof(host), "%s", text + (strncasecmp(text, "https://", 8) ? 0 : 8));
    if (length > 0 && length < (int)sizeof(host) && host[length - 1] == '/')
        host[length - 1] = '\0';
    return hf_web_is_host(host) ? json_string(host) : NULL;
}

static bool take_name(struct reading *reading, const yaml_node_t *value)
{
    if (value->type != YAML_MAPPING_NODE)
        return (reading->settings->name = host_of(value)) && strstr(text_of(value), "{node}");
    reading->settings->name = json_object();
    for (const yaml_node_pair_t *pair = value->data.mapping.pairs.start;
         pair < value->data.mapping.pairs.top; pair++) {
        const char *node = text_of(yaml_document_get_node(reading->document, pair->key));
        json_t *host = host_of(yaml_document_get_node(reading->document, pair->value));
        if (json_object_set_new(reading->settings->name, node, host) < 0)
            return false;
    }
    return true;
}

static bool take_path(const char *text, char ret[PATH_MAX])
{
    return text[0] == '/' && snprintf(ret, PATH_MAX, "%s", text) < PATH_MAX;
}

static bool take_certificate(struct reading *reading, const yaml_node_t *value)
{
    return take_path(text_of(value), reading->settings->certificate);
}

static bool take_key(struct reading *reading, const yaml_node_t *value)
{
    return take_path(text_of(value), reading->settings->key);
}

static bool take_metrics(struct reading *reading, const yaml_node_t *value)
{
    reading->settings->metrics_open = strcasecmp(text_of(value), "open") == 0;
    return reading->settings->metrics_open || strcasecmp(text_of(value), "login") == 0;
}

static const struct {
    const char *word;
    bool (*take)(struct reading *reading, const yaml_node_t *value);
    const char *wanted;
} keys[] = {
    {"listen", take_listen, "one IP address of this node; omit it to listen on all addresses"},
    {"port", take_port, "a number up to 65535, or off"},
    {"plain_port", take_plain_port, "a number up to 65535, or off"},
    {"name", take_name,
     "a quoted host name pattern such as \"{node}.example.com\", or a mapping such as {db1: "
     "one.example.com, db2: two.example.com}"},
    {"certificate", take_certificate, "the absolute path of a PEM file"},
    {"key", take_key, "the absolute path of a PEM file"},
    {"metrics", take_metrics, "open or login"},
};
#define KEYS (sizeof(keys) / sizeof(keys[0]))

static int take_all(struct reading *reading, const char *path, struct hf_error *error)
{
    const yaml_node_t *root = yaml_document_get_root_node(reading->document);
    unsigned seen = 0;
    if (!root || (root->type == YAML_SCALAR_NODE && !text_of(root)[0]))
        return 0;
    if (root->type != YAML_MAPPING_NODE) {
        hf_error_set(error, "%s:%zu: expected lines such as `port: 5412`", path,
                     root->start_mark.line + 1);
        return -EINVAL;
    }
    for (const yaml_node_pair_t *pair = root->data.mapping.pairs.start;
         pair < root->data.mapping.pairs.top; pair++) {
        const yaml_node_t *key = yaml_document_get_node(reading->document, pair->key);
        size_t k = 0, line = key->start_mark.line + 1;
        while (k < KEYS && strcmp(keys[k].word, text_of(key)) != 0)
            k++;
        if (k == KEYS)
            hf_error_set(error,
                         "%s:%zu: unknown key '%.64s'; valid keys are listen, port, plain_port, "
                         "name, certificate, key, metrics",
                         path, line, text_of(key));
        else if (seen & 1u << k)
            hf_error_set(error, "%s:%zu: %s is set twice", path, line, keys[k].word);
        else if (!keys[k].take(reading, yaml_document_get_node(reading->document, pair->value)))
            hf_error_set(error, "%s:%zu: %s must be %s", path, line, keys[k].word, keys[k].wanted);
        if (error->text[0])
            return -EINVAL;
        seen |= 1u << k;
    }
    return 0;
}

static int parse(FILE *file, const char *path, struct hf_web_settings *ret, struct hf_error *error)
{
    yaml_parser_t parser;
    yaml_document_t document;
    int r = -EINVAL;
    if (!yaml_parser_initialize(&parser))
        return -ENOMEM;
    yaml_parser_set_input_file(&parser, file);
    if (yaml_parser_load(&parser, &document)) {
        r = take_all(&(struct reading){&document, ret}, path, error);
        yaml_document_delete(&document);
    } else {
        hf_error_set(error, "%s:%zu: invalid YAML: %s. %s", path, parser.problem_mark.line + 1,
                     parser.problem ? parser.problem : "unreadable",
                     parser.error == YAML_READER_ERROR ? "Save the file as UTF-8"
                     : parser.error == YAML_SCANNER_ERROR
                         ? "Write each line as `key: value`, without tabs"
                         : "A value that begins with {node} needs quotes");
    }
    yaml_parser_delete(&parser);
    return r;
}

int hf_web_settings_read(const char *path, struct hf_web_settings *ret, struct hf_error *error)
{
    *ret = (struct hf_web_settings){
        .port = HF_WEB_PORT, .plain_port = HF_WEB_PLAIN_PORT, .metrics_open = true};
    error->text[0] = '\0';
    FILE *file = fopen(path, "re");
    if (!file) {
        int r = errno == ENOENT ? 0 : -errno;
        if (r < 0)
            hf_error_set(
                error,
                "cannot read %s: %s. The file contains no secrets, so you can run: chmod 644 %s",
                path, strerror(-r), path);
        return r;
    }
    int r = parse(file, path, ret, error);
    (void)fclose(file);
    if (r < 0)
        return r;
    if (ret->port == ret->plain_port)
        hf_error_set(error, "%s: port and plain_port are %s", path,
                     ret->port ? "the same; use two different ports" : "both off");
    else if (!ret->port && !ret->metrics_open)
        hf_error_set(error, "%s: `metrics: login` requires the HTTPS port, which is off", path);
    else if (ret->key[0] && !ret->certificate[0])
        hf_error_set(error, "%s: a key is set but no certificate; set both or neither", path);
    return error->text[0] ? -EINVAL : 0;
}
