/* spec_text.h - the text of a cluster.yaml as a specification, for the verbs that need no daemon.
 */
#ifndef HF_CLI_SPEC_TEXT_H
#define HF_CLI_SPEC_TEXT_H

#include <stddef.h>

#include "core/spec.h"

/* The configuration of this node's cluster (free it), or NULL if no daemon provides one. */
struct hf_spec *hf_spec_of_cluster(void);

/* HF_EXIT_OK with *ret, owned by the caller (free); HF_EXIT_FILE after telling on standard error
 * what is wrong with the text. */
int hf_spec_of_text(const char *verb, const char *file_name, const char *text, size_t length,
                    struct hf_spec **ret);

/* The same of a file that a cluster may have, and nobody is about to apply (config.h). */
int hf_spec_as_it_is(const char *verb, const char *file_name, const char *text, size_t length,
                     struct hf_spec **ret);

/* And of the text that the cluster has exported. */
#define HF_SPEC_IN_FORCE "the cluster's configuration"
int hf_spec_in_force(const char *verb, const char *text, struct hf_spec **ret);

/* hf_spec_of_text for a file that would replace `current`, which may be NULL. Sets the default
 * commit rule, so the result must not be applied. */
int hf_spec_of_change(const char *verb, const char *file_name, const char *text, size_t length,
                      const struct hf_spec *current, struct hf_spec **ret);

struct hf_config_errors;
void hf_spec_print_errors(const struct hf_config_errors *errors);

/* Prints the warnings of config/doubt.h for a text on standard error. `before` may be NULL. */
void hf_spec_print_doubts(const char *verb, const struct hf_spec *before, const char *text,
                          size_t length);

#endif
