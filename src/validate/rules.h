/*
 * rules.h - what the rules share: saying what was seen, looking at each node, comparing nodes.
 */
#ifndef HF_VALIDATE_RULES_H
#define HF_VALIDATE_RULES_H

#include <stdint.h>
#include <string.h>

#include "validate/facts.h"
#include "validate/validate.h"

struct hf_run {
    const struct hf_validate_input *in;
    const struct hf_spec *spec;
    struct hf_outcome *out;
    struct hf_seen_about about; /* copied into each result; see hf_about */
    bool failed;                /* memory ran out */
};

#define HF_VALUE_MAX 160

/* Resets run->about: the following results concern this instance, or none if it is NULL. */
void hf_about(struct hf_run *run, const struct hf_instance_spec *instance);

/* Says what was seen. node: "" = of the whole. */
__attribute__((format(printf, 4, 5))) void hf_saw(struct hf_run *run, enum hf_result result,
                                                  const char *node, const char *format, ...);

/* A sentence on what to do about what was seen, in the place of the check's advice; each is told
 * once. */
__attribute__((format(printf, 2, 3))) void hf_advise(struct hf_run *run, const char *format, ...);

/* The check does not apply, and why. A check that applies and cannot run uses hf_saw. */
__attribute__((format(printf, 2, 3))) void hf_no_need(struct hf_run *run, const char *format, ...);
__attribute__((format(printf, 3, 4))) void hf_no_need_on(struct hf_run *run, const char *node,
                                                         const char *format, ...);

/* A value by its path ("node.file.id"); NULL when it is not there. */
const json_t *hf_fact(const json_t *facts, const char *path);

/* "" when it is not there. */
const char *hf_fact_text(const json_t *facts, const char *path);
json_int_t hf_fact_number(const json_t *facts, const char *path, json_int_t otherwise);

/* The element of the list at path whose member key is that text. */
const json_t *hf_fact_find(const json_t *facts, const char *path, const char *key,
                           const char *text);
bool hf_fact_has(const json_t *facts, const char *path, const char *text);

/* Calls fn for each node of the set that has facts; the others did not run. */
typedef void hf_node_fn(struct hf_run *run, unsigned n, const json_t *facts);
void hf_each_node(struct hf_run *run, uint64_t nodes, hf_node_fn *fn);

/* The same, for those nodes only that have the section as well. */
void hf_each_with(struct hf_run *run, uint64_t nodes, const char *path, hf_node_fn *fn);

/* All nodes of the specification. */
uint64_t hf_all_nodes(const struct hf_run *run);
const char *hf_node_name(const struct hf_run *run, unsigned n);

/* Writes a node's value into value (HF_VALUE_MAX bytes); false: it is not known there. */
typedef bool hf_value_fn(const struct hf_run *run, unsigned n, const json_t *facts,
                         const void *user, char *value);

/* One value for all nodes of the set, or `differs`, with the nodes that are not as most are. */
void hf_alike(struct hf_run *run, uint64_t nodes, const char *what, enum hf_result differs,
              hf_value_fn *value, const void *user);

/* The same of the fact at a path. */
void hf_alike_fact(struct hf_run *run, uint64_t nodes, const char *what, enum hf_result differs,
                   const char *path);

/* Instances of the specification. A replicated instance stands for its members. */
#define HF_EACH_INSTANCE(run, i, instance)                                                         \
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++)                                                \
        for (const struct hf_instance_spec *instance = &(run)->spec->instances[i];                 \
             instance && instance->name[0] && !hf_spec_is_member(instance); instance = NULL)

uint64_t hf_owners(const struct hf_run *run, const struct hf_instance_spec *instance);

/* Calls fn for each node that may own the instance and has the section. */
typedef void hf_owner_fn(struct hf_run *run, const struct hf_instance_spec *instance, unsigned n,
                         const json_t *facts);
void hf_each_owner(struct hf_run *run, const char *path, hf_owner_fn *fn);

/* Each disk of each instance, and of the witness (instance NULL), with its possible owners. */
typedef void hf_disk_fn(struct hf_run *run, const struct hf_instance_spec *instance,
                        const struct hf_disk_spec *disk, uint64_t nodes);
void hf_each_disk(struct hf_run *run, hf_disk_fn *fn);
void hf_each_lun(struct hf_run *run, hf_disk_fn *fn); /* the same for the LUNs below them */

/* Fails unless a fencing method can stop each possible owner from writing to NFS. */
void hf_rule_nfs_fenced(struct hf_run *run, const struct hf_instance_spec *instance);

/* Each disk on each of those nodes; one that does not know the disk did not run. */
typedef void hf_disk_there_fn(struct hf_run *run, const char *who, const char *device, unsigned n,
                              const json_t *fact);
void hf_each_disk_there(struct hf_run *run, hf_disk_there_fn *fn);

/* Whose disk it is, in a sentence. */
const char *hf_disk_user(const struct hf_instance_spec *instance);

/* The interface that has an address. NULL: none. *ret: the address's own entry, may be NULL. */
const json_t *hf_fact_interface(const json_t *facts, const char *address, const json_t **ret);

/* Where the cluster says that the instance is; "": nowhere, or no cluster was asked. */
const char *hf_owner_now(const struct hf_run *run, const struct hf_instance_spec *instance);

const char *hf_engine_user(const struct hf_instance_spec *instance);
unsigned hf_engine_port(const struct hf_instance_spec *instance);

/* rules_fencing.c: rows of the table of quorum. */
/* Warns, and returns true, where a virtual machine has to fence an instance by its watchdog. */
bool hf_rule_watchdog_of_guest(struct hf_run *run, unsigned n, const json_t *facts);
void hf_rule_fence_agents(struct hf_run *run);
void hf_rule_fence_options(struct hf_run *run);
void hf_rule_fence_switch(struct hf_run *run);
void hf_rule_fabric_alone(struct hf_run *run, const struct hf_instance_spec *instance);

/* rules_witness.c: the same. */
void hf_rule_witness(struct hf_run *run);
void hf_rule_witness_service(struct hf_run *run);
void hf_rule_witness_certificate(struct hf_run *run);

/* rules_addresses.c: a row of the table of network. */
void hf_rule_virtual_address(struct hf_run *run, const struct hf_instance_spec *instance,
                             unsigned n, const json_t *facts);

/* rules_same_disk.c: rows of the tables of storage and quorum. */
void hf_rule_disk_unique(struct hf_run *run);
void hf_rule_witness_apart(struct hf_run *run);

/* rules_filesystem.c: a row of the table of storage. */
void hf_rule_filesystem(struct hf_run *run, const struct hf_instance_spec *instance,
                        const struct hf_disk_spec *disk, uint64_t nodes);

/* rules_copies.c: rows of the tables of storage and engines. */
void hf_rule_copy_apart(struct hf_run *run);
void hf_rule_copy_watches(struct hf_run *run);
void hf_rule_copy_login(struct hf_run *run);

/* rules_replicated.c: a row of the table of storage; and whether every instance is replicated. */
void hf_rule_local_data(struct hf_run *run);
bool hf_all_replicated(const struct hf_run *run);

/* rules_shipping.c: rows of the table of storage. */
void hf_rule_shipping_folder(struct hf_run *run);
void hf_rule_shipping_repository(struct hf_run *run);
void hf_rule_shipping_write(struct hf_run *run);

/* rules_guards.c: rows of the tables of network, storage and engines. */
void hf_rule_plain_http(struct hf_run *run);
void hf_rule_mount_owner(struct hf_run *run);
void hf_rule_secrets(struct hf_run *run);

/* rules_clients.c: rows of the table of engines. */
void hf_rule_connection(struct hf_run *run);
void hf_rule_access(struct hf_run *run);

/* rules_neighbours.c: rows of the table of system. */
hf_node_fn hf_rule_needrestart, hf_rule_unattended, hf_rule_pooler, hf_rule_start_limit;
hf_node_fn hf_rule_stated_poolers;

/* rules_examined.c: rows of the table of engines, and what they advise for any kind. */
#define HF_CORRECT_SETTING                                                                         \
    "Correct the setting in engine.settings, or in the file named in the message."
#define HF_MEND_LACK                                                                               \
    "Fix the reported problem on that node, or remove the node from `owners.possible`."
#define HF_REMOVE_SETTING "Remove the setting from cluster.yaml or from the server's configuration."
void hf_rule_engine_settings(struct hf_run *run);
void hf_rule_engine_checks(struct hf_run *run);
void hf_rule_engine_places(struct hf_run *run);
void hf_rule_engine_files(struct hf_run *run);
void hf_rule_engine_needs(struct hf_run *run);
void hf_rule_engine_durable(struct hf_run *run);
void hf_rule_engine_login(struct hf_run *run);

/* rules_memory.c: the same. */
void hf_rule_engine_memory(struct hf_run *run);

/* rules_stated.c: the same; and what follows how (HF_STATED_IS, ...) in that node's line about
 * what, NULL = it has no such line. */
const char *hf_stated(const struct hf_run *run, const struct hf_instance_spec *instance, unsigned n,
                      const char *what, const char *how);
void hf_rule_engine_alike(struct hf_run *run);
/* taken: the node whose login the server has taken; HF_NODES_MAX = none. */
void hf_compare_logins(struct hf_run *run, const struct hf_instance_spec *instance, unsigned taken);
void hf_rule_engine_limits(struct hf_run *run);

/* Tables of the categories. */
#define HF_CATEGORIES(X)                                                                           \
    X(inventory)                                                                                   \
    X(identity) X(network) X(storage) X(trial) X(system) X(quorum) X(engine) X(capacity)
#define HF_CATEGORY_TABLE(name)                                                                    \
    extern const struct hf_check hf_checks_##name[];                                               \
    extern const size_t hf_checks_##name##_count;
HF_CATEGORIES(HF_CATEGORY_TABLE)
#undef HF_CATEGORY_TABLE

#define HF_TABLE_OF(name)                                                                          \
    const size_t hf_checks_##name##_count = sizeof(hf_checks_##name) / sizeof(hf_checks_##name[0])

#endif
