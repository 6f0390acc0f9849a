#include "config/settings_file.h"

#include <stdlib.h>

#include "base/encoding.h"
#include "base/file.h"
#include "config/errors.h"

bool hf_settings_parse(const char *name, const char *text, size_t length,
                       const struct hf_settings_schema *schema, void *settings,
                       struct hf_config_errors *errors)
{
    struct hf_reader reader = {.file_name = name, .errors = errors, .settings = settings};
    struct hf_yaml_document *document = NULL;
    int r = hf_yaml_load_settings(schema->lenient, name, text, length, errors, &document);
    if (r == 0)
        hf_read_map(&reader, schema->keys, hf_yaml_root(document), settings);
    else if (r < 0)
        hf_errors_add(errors, name, 1, 1, "out of memory");
    hf_yaml_free(document);
    return !hf_errors_any(errors);
}

int hf_settings_read(const char *path, const struct hf_settings_schema *schema, void *settings,
                     struct hf_config_errors *errors)
{
    size_t size = HF_CONFIG_BYTES_MAX + 2; /* one extra byte reveals an oversized file */
    char *text = malloc(size);
    int r = text ? hf_file_text(path, text, size) : -ENOMEM;
    size_t length = r < 0 ? 0 : (size_t)r;
    r = r < 0 ? r : hf_encoding_to_utf8(&text, &length);
    if (r == 0 && !hf_settings_parse(path, text, length, schema, settings, errors))
        r = HF_CONFIG_INVALID;
    free(text);
    return r;
}

void hf_settings_text(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *yaml,
                      void *entity)
{
    if (key->kind == HF_KIND_PATH && yaml->text[0] != '/')
        hf_fault(r, yaml, "%s must be an absolute path", r->path);
    else if (!yaml->text[0] || hf_yaml_is_null(yaml))
        hf_fault(r, yaml, "%s must be a non-empty string", r->path);
    else
        (void)hf_kind_copy(r, yaml, yaml->text, hf_kind_field(key, entity), key->size);
}
