/* source.h - what validate judges: the configuration, and the facts of each node. */
#ifndef HF_CLI_VALIDATE_SOURCE_H
#define HF_CLI_VALIDATE_SOURCE_H

#include "base/error.h"
#include "cli/options.h"
#include "cli/progress.h"
#include "validate/validate.h"

struct hf_validate_source {
    const char *verb; /* as it was typed; messages say it */
    const char
        *proposed; /* the nodes are asked for a configuration that is not in force; borrowed */
    size_t proposed_length;
    char *text; /* that, when it was read here; owned */
    struct hf_validate_input input;
    struct hf_spec *spec;
    json_t *facts[HF_NODES_MAX]; /* owned; input points to them */
    json_t *answers;             /* of the daemons: facts, or why a node has none */
    json_t *status, *alerts;
    bool storage_only; /* the nodes need read no other facts */
    bool alone;        /* a daemon runs here, and the other nodes could not be asked */
};

/* From the files that were named, the cluster that runs, or this node alone. An exit code; what
 * went wrong has been told. Release it in any case. */
int hf_validate_gather(const char *verb, const struct hf_options *options,
                       struct hf_progress *progress, struct hf_validate_source *ret);
/* The same, for who looks at their disks only. */
int hf_validate_gather_storage(const char *verb, const struct hf_options *options,
                               struct hf_progress *progress, struct hf_validate_source *ret);
/* cluster.c, for whoever asks there only. */
void hf_validate_release(struct hf_validate_source *source);

/* Asks the daemons for the facts of all nodes (cluster.c). False: error says why they
 * could not be asked, and nothing was taken. */
bool hf_validate_ask(struct hf_validate_source *source, struct hf_progress *progress,
                     struct hf_error *error);

/* Adds the daemon's answer to `alerts`, if it gives one. Sends no alert. */
void hf_validate_ask_alerts(struct hf_validate_source *source);

/* validate --storage (trial.c): has the disks of instances that are offline tried, and
 * adds what was seen to the facts. only: of this instance; NULL = of all. An exit code. */
int hf_validate_try(struct hf_validate_source *source, const char *only,
                    struct hf_progress *progress);

/* Whether no agent is one that never fences, by its metadata here (power.c); else that was told. */
bool hf_agents_fence(const struct hf_spec *spec);

/* validate --power (power.c): asks, switches, and tells. An exit code. */
int hf_validate_power(const struct hf_options *options);

/* Adds to this node's facts what is on disks that nobody read yet (disks_here.c). */
void hf_disks_here(struct hf_validate_source *source);

/* The slot of this host's facts, or HF_NODES_MAX. */
unsigned hf_validate_node_here(const struct hf_validate_source *source);

/* hf_facts_source.volume for this node. */
json_t *hf_volume_here(void *user, const struct hf_spec *spec, uint16_t instance, unsigned d,
                       bool thorough);

/* Facts of this node, with what its disks say about reservations; NULL when memory ran out. text:
 * the configuration as a daemon gives it (daemon/modules/facts), with what running servers read of
 * their nodes in its comments; NULL = that is not known. */
json_t *hf_facts_here(const struct hf_spec *spec, const char *text);

struct hf_facts_request {
    const struct hf_spec *spec;
    const char *text;
};

/* Whether a daemon has said that the configuration is in force, and not a proposal. */
bool hf_facts_in_force(const struct hf_facts_request *request);

/* hf_facts_source.connections for this node (connections_here.c); user: such a request. */
json_t *hf_connections_here(void *user, const struct hf_spec *spec, unsigned self,
                            uint64_t until_ms);

/* What speaks against an instance's engine here (engine_here.c), as facts.h wants it; user: a
 * struct hf_facts_request with those arguments. */
json_t *hf_engine_here(void *user, const struct hf_instance_spec *spec, uint64_t until_ms);

/* Describes an instance's engine and mount points for a driver. */
struct hf_driver_request;
void hf_engine_request(const struct hf_instance_spec *spec, struct hf_driver_request *ret);

/* What it says against the settings of an instance, as findings under "settings". */
json_t *hf_engine_takes(const struct hf_instance_spec *spec);

/* `holdfast inspect settings [FILE]` (settings_here.c): an exit code. */
int hf_inspect_settings(const char *file);

/* Adds to a list of addresses who else has them (others_here.c). */
void hf_others_here(void *user, json_t *addresses);

/* `holdfast inspect facts [FILE]`: prints them. An exit code. */
int hf_inspect_facts(const char *file);

/* `holdfast inspect trial -` (trial_here.c): what the daemon runs for hf_validate_try. */
int hf_inspect_trial(const char *file);

/* `holdfast inspect network-names -` (names_here.c): what the daemon runs to keep names. */
int hf_inspect_network_names(const char *file);

/* poolers_here.c: struct hf_facts_source */
json_t *hf_poolers_here(void *user, const struct hf_spec *spec);

/* repository.c */
json_t *hf_repository_here(void *user, const struct hf_spec *spec, uint64_t until_ms);

#endif
