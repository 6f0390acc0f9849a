/* settings_file.h - read a YAML file other than cluster.yaml with a table of keys. */
#ifndef HF_CONFIG_SETTINGS_FILE_H
#define HF_CONFIG_SETTINGS_FILE_H

#include "config/kind.h"

struct hf_settings_schema {
    const struct hf_key *keys;
    bool lenient; /* see hf_yaml_load_settings */
};

/* Reads text into settings, which holds the defaults. errors must be empty at first. Returns
 * whether the text is valid. */
bool hf_settings_parse(const char *name, const char *text, size_t length,
                       const struct hf_settings_schema *schema, void *settings,
                       struct hf_config_errors *errors);

/* The same for a UTF-8 or UTF-16 file. Returns 0, HF_CONFIG_INVALID, or a negative errno if the
 * file cannot be read. */
int hf_settings_read(const char *path, const struct hf_settings_schema *schema, void *settings,
                     struct hf_config_errors *errors);

/* An hf_key.read for text that may contain any character. An HF_KIND_PATH must be absolute. */
hf_key_reader hf_settings_text;

#endif
