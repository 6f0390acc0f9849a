/*
 * rules.h - which key the nodes of a ring go on with, by what each of them has. Pure.
 *
 * Corosync changes its key without a restart when all nodes of a ring have the new one in their
 * file as it reloads. Nodes with different keys do not hear each other. So a node keeps both, from
 * when it is offered the new one until all nodes of the cluster run with the same, and nobody goes
 * on to the new one before it is known that all have it. Who has both and no quorum tries the
 * other.
 *
 * A key is named by its print, which is never 0.
 */
#ifndef HF_DAEMON_KEY_RULES_H
#define HF_DAEMON_KEY_RULES_H

#include <stdbool.h>
#include <stdint.h>

struct hf_key_has {
    uint64_t in_file;      /* what corosync reads when it starts or reloads */
    uint64_t before, next; /* both 0: no renewal is under way on this node */
    bool decided;          /* all nodes were seen to have the next one */
};

struct hf_key_verdict {
    uint64_t key; /* to go on with; 0: no renewal is under way, or these have none in common */
    bool decided; /* it is the next one, for good */
    bool in_all;  /* all have it in their file: corosync may reload */
};

/* has: of each node of a ring with quorum. whole: these are all nodes of the cluster. */
struct hf_key_verdict hf_key_judge(const struct hf_key_has *has, unsigned count, bool whole);

/* What a node without quorum tries next; 0: it has no other. */
uint64_t hf_key_other(const struct hf_key_has *has);

#endif
