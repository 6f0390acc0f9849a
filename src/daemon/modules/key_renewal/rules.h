/*
 * rules.h - pure functions that choose the key of a ring from the keys that its nodes hold.
 *
 * Corosync switches keys at a reload, and nodes with different keys cannot communicate. A node
 * therefore keeps both keys until the whole cluster uses the same one, and the new key is chosen
 * only when every node has stored it. Keys are identified by fingerprints, which are never 0.
 */
#ifndef HF_DAEMON_MODULES_KEY_RENEWAL_RULES_H
#define HF_DAEMON_MODULES_KEY_RENEWAL_RULES_H

#include <stdbool.h>
#include <stdint.h>

struct hf_key_set {
    uint64_t in_file;      /* the key that Corosync loads at a start or reload */
    uint64_t before, next; /* both 0 unless this node is in a renewal */
    bool decided;          /* all nodes are known to have `next` */
};

struct hf_key_choice {
    uint64_t key; /* 0 if there is no renewal or no common key */
    bool decided; /* the new key was chosen, irrevocably */
    bool in_all;  /* all nodes have installed it, so Corosync may reload */
};

/* has lists the nodes of a ring with quorum. whole means that no node of the cluster is missing. */
struct hf_key_choice hf_key_choose(const struct hf_key_set *has, unsigned count, bool whole);

/* The key that a node without quorum tries next, or 0 if it has only one. */
uint64_t hf_key_other(const struct hf_key_set *has);

#endif
