/* create_check.h - what `create` and `adopt` check against the cluster. */
#ifndef HF_CLI_CREATE_CHECK_H
#define HF_CLI_CREATE_CHECK_H

#include "cli/verbs/apply_text.h"
#include "core/spec.h"
#include "driver/provision/provision.h"

/* A function that returns false has set job->error. */

/* Writes spec to out without its other new instances. Writes nothing if it has none. */
bool hf_create_select(struct hf_provision *job, const struct hf_spec *current, struct hf_spec *spec,
                      uint16_t slot, const char *text, size_t length, struct hf_strbuf *out);

/* Checks that the file changes nothing in current but relations and replication settings. */
bool hf_create_check_rest(struct hf_provision *job, const struct hf_spec *current,
                          const struct hf_apply_text *file);

/* Checks that an existing instance is the one that the command asks for. */
bool hf_create_check_existing(struct hf_provision *job, const struct hf_instance_spec *existing,
                              const struct hf_instance_spec *wanted);

/* Checks that the data to adopt does not belong to an instance. */
bool hf_create_check_unmanaged(struct hf_provision *job, const struct hf_spec *current);

/* Checks that no node uses the instance's disks. */
bool hf_create_check_nodes(struct hf_provision *job, const struct hf_apply_text *file,
                           struct hf_spec *spec, uint16_t slot);

/* Waits until the instance is online, unless it was taken offline. Returns an exit code, and sets
 * job->error after a failure. */
int hf_create_wait_online(struct hf_provision *job, int timeout_s);

#endif
