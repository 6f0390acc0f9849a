/* config_versions.h - holdfast config history, show and rollback: earlier versions of the
 * configuration, which every node has. Each returns an exit code. */
#ifndef HF_CLI_CONFIG_VERSIONS_H
#define HF_CLI_CONFIG_VERSIONS_H

#include "cli/options.h"

int hf_config_history(const struct hf_options *options);
int hf_config_show(const struct hf_options *options);
int hf_config_rollback(const struct hf_options *options);

/* config_edit.c */
int hf_config_edit(const struct hf_options *options);

#endif
