/*
 * orders.h - what holdfast-ship is told of the configuration, as JSON; the caller owns it.
 *
 * Of the cluster: "folder" as stated, "home" (the cluster's part of it), the commands "archive",
 * "fetch" and "unpack", "keep_ms", "base_ms", "drill_ms", "scratch", "endpoint", "credentials",
 * "key", "rate_mbit", and "mounts" of all instances.
 * Of an instance the same with its own "home" and its name in the commands, and "name", "type",
 * "user", "way"; where it runs also "serves", "data", "port", "command", "address" (of its node),
 * and the "replica" that should take its base backups.
 */
#ifndef HF_DAEMON_WORDS_ORDERS_H
#define HF_DAEMON_WORDS_ORDERS_H

#include <jansson.h>

#include "core/state.h"

#define HF_BACKUP_PROGRAM "holdfast-ship"
#define HF_MARK_RULE "up to 63 letters, digits, _ . and -, beginning with a letter or a digit"

#define HF_MARK_RESERVED "`latest` is reserved, because it means the end of the archive"

bool hf_mark_name_is(const char *text);
/* Whether `restore --to` has another meaning for a valid name. Only new restore points avoid it. */
bool hf_mark_name_is_reserved(const char *text);

/* The instance whose server answers under this one's name now: its node, data and control group are
 * those that are shipped, frozen and backed up. */
uint16_t hf_order_serving(const struct hf_state *state, uint16_t instance);

/* That server is no primary, as at a site that follows another: it has no log of its own. */
bool hf_order_follows(const struct hf_state *state, uint16_t instance);

json_t *hf_order_cluster(const struct hf_spec *spec);

/* For an instance that a mark names: part has "type", "user" and "way". */
json_t *hf_order_marked(const json_t *cluster, const char *name, const json_t *part);

/* Once every node can read them, adds "encoded" (the layout to write), "cluster_id", the cluster's
 * "addresses", and those of the instance's other "site". instance may be HF_INSTANCE_NONE.
 * "authenticated" means that all of the instance's writers add tags (driver/ship/auth.h). */
void hf_order_add_writer(const struct hf_state *state, uint16_t instance, json_t *order);

/* program: the path of holdfast-ship. member: whose server and data are meant. */
json_t *hf_order_instance(const struct hf_state *state, uint16_t instance, uint16_t member,
                          const char *program);

/* The same for a command's or an operation's job on a node, with "cluster" and "request". */
json_t *hf_order_member(const struct hf_state *state, uint16_t member, const char *program,
                        const char *node, json_t *request);

/* Gives all members the "version" and any "bindir" that a job has reported for new data. An
 * instance without engine.version follows its data. Returns whether that has changed anything. */
bool hf_order_set_version(struct hf_spec *spec, uint16_t root, const json_t *data);

#endif
