/*
 * commit_rule.h - reads and writes cluster.yaml where an omitted copies.commit or tls matters.
 *
 * Without the key, an existing instance keeps its rule, and a new one gets a default that depends
 * on the cluster's state format. Only the daemon knows both, so other readers must not add the key.
 * hf_config_parse therefore reads `all` and `off` for a new instance, and hf_config_write omits
 * them.
 */
#ifndef HF_CONFIG_COMMIT_RULE_H
#define HF_CONFIG_COMMIT_RULE_H

#include "config/config.h"

/* hf_config_parse for a cluster that uses this state format. */
int hf_config_parse_for(uint16_t format, const char *file_name, const char *text, size_t length,
                        const struct hf_spec *current, struct hf_spec *ret_spec,
                        struct hf_config_errors *errors);

/* hf_config_write that states every rule, unless the format admits nodes that reject the key. */
int hf_config_write_for(uint16_t format, const struct hf_spec *spec, struct hf_strbuf *out);

/* hf_config_write for a specification that was read from `text`. Keeps the rules that it states. */
int hf_config_rewrite(const struct hf_spec *spec, const char *text, size_t length,
                      struct hf_strbuf *out);

#endif
