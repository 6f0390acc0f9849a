/*
 * memory.h - the daemon keeps the memory that holds something, and no other.
 *
 * A core has room for the largest cluster, four times over, and clears or copies all of it when a
 * configuration or a snapshot comes. Afterwards nearly all is zeros, which need no pages.
 */
#ifndef HF_DAEMON_MEMORY_H
#define HF_DAEMON_MEMORY_H

struct hf_daemon;

/* Once a second; does something only when the daemon has grown. */
void hf_memory_follow(struct hf_daemon *daemon);

#endif
