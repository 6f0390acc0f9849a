/* apply_replicas.h - reports what prevents new replicas from being built. */
#ifndef HF_CLI_VERBS_APPLY_REPLICAS_H
#define HF_CLI_VERBS_APPLY_REPLICAS_H

#include <jansson.h>

/* Waits briefly until each unbuilt replica of a running primary is copying data or is blocked.
 * Appends a warning for each blocked replica to "warnings" in data. */
void hf_apply_check_replicas(json_t *data);

#endif
