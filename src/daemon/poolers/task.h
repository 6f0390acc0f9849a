/* task.h - a task for the poolers of a configuration, as driver/pooler/pooler.h takes it. */
#ifndef HF_DAEMON_POOLERS_TASK_H
#define HF_DAEMON_POOLERS_TASK_H

#include <jansson.h>

#include "core/spec.h"

/* Whether a pooler could lead to it. */
bool hf_pooler_may_lead(const struct hf_cluster_spec *cluster,
                        const struct hf_instance_spec *instance);
/* Whether poolers are not paused for the instance only because it has neither a virtual IP address
 * nor a route. */
bool hf_pooler_lacks_address(const struct hf_cluster_spec *cluster,
                             const struct hf_instance_spec *instance);

/* By what a pooler may know it. */
json_t *hf_pooler_instance(const struct hf_instance_spec *instance);

/* With all poolers, and no instance yet. */
json_t *hf_pooler_task(const struct hf_cluster_spec *cluster, const char *what, uint64_t within_ms);

/* To watch them, for all instances. */
json_t *hf_pooler_watch_task(const struct hf_spec *spec, uint64_t within_ms);

#endif
