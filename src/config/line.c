/* Where something of an instance stands in the text. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "config/reader.h"

static unsigned find(const struct hf_yaml *root, const char *instance, const char *key)
{
    char path[HF_PATH_MAX];
    char *rest = path;
    const char *part;
    const struct hf_yaml *at = hf_yaml_get(hf_yaml_get(root, "instances"), instance);
    unsigned line = at ? at->key->line : 0;
    (void)snprintf(path, sizeof(path), "%s", key);
    while ((part = strsep(&rest, ".")) != NULL && (at = hf_yaml_get(at, part)) != NULL)
        line = at->key->line;
    return line;
}

unsigned hf_config_line(const char *text, size_t length, const char *instance, const char *key)
{
    struct hf_config_errors *errors = calloc(1, sizeof(*errors));
    struct hf_yaml_document *document = NULL;
    unsigned line = 0;
    if (errors && hf_read_load("", text, length, errors, &document) == 0)
        line = find(hf_yaml_root(document), instance, key);
    hf_yaml_free(document);
    free(errors);
    return line;
}
