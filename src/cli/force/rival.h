/* rival.h - whether other nodes have forced the quorum, by the keys on a disk. */
#ifndef HF_CLI_FORCE_RIVAL_H
#define HF_CLI_FORCE_RIVAL_H

#include <stdbool.h>
#include <stdint.h>

/* tag, mark: that this node is about to have. Keys that cannot be read tell of nobody. */
bool hf_force_has_rival(int fd, uint16_t tag, uint16_t mark);

#endif
