/*
 * notes.h - what each node tells the others of itself, only to be shown by `status` and `why`:
 * since when its computer runs, how much room its file systems have, what failed there last, who
 * has disks of instances in hand, which engines recover, ail, or would not start again, what a
 * failover of databases would lose or miss, and which addresses it could not put back.
 */
#ifndef HF_DAEMON_NOTES_H
#define HF_DAEMON_NOTES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <jansson.h>

#include "driver/reply.h"

struct hf_daemon;
struct hf_examined;
struct hf_notes;

/* state_dir: whose file system is looked at. NULL when memory ran out. */
struct hf_notes *hf_notes_new(struct hf_daemon *daemon, const char *state_dir);
void hf_notes_free(struct hf_notes *notes);

/* Once a second. */
void hf_notes_follow(struct hf_notes *notes);

/* What hf_addresses_json or hf_targets_json says is another thing than before. */
void hf_notes_news(struct hf_notes *notes);

/* Takes over what hf_status_unseen_json says now. */
void hf_notes_unseen(struct hf_notes *notes, json_t *unseen);

/* hf_disk_paths_none */
bool hf_notes_pathless(const struct hf_notes *notes, const char *device);

/* hf_uses_hinder */
uint8_t hf_notes_disk_used(const struct hf_notes *notes, uint16_t instance);

/* hf_looks_unfit, hf_looks_needs */
bool hf_notes_unfit(const struct hf_notes *notes, uint16_t instance);
void hf_notes_needs(const struct hf_notes *notes, uint16_t instance, char *ret, size_t size);

/* The major version whose server alone takes an instance's data; 0 = not known. */
uint16_t hf_notes_data_version(const struct hf_notes *notes, uint16_t instance);

/* This node is being stopped in order, which the others are told at once; so is that one. */
void hf_notes_stop(struct hf_notes *notes);
bool hf_notes_stops(const struct hf_notes *notes, unsigned node);

/* Its looks at engines; borrowed. */
struct hf_examined *hf_notes_examined(const struct hf_notes *notes);

/* Whether the answer was of such a look. */
bool hf_notes_looked(struct hf_notes *notes, const struct hf_driver_reply *reply);

/* A driver answered for an instance; its engine ended without having been asked to. */
void hf_notes_replied(struct hf_notes *notes, uint16_t instance,
                      const struct hf_driver_reply *reply);
void hf_notes_exited(struct hf_notes *notes, uint16_t instance);

/* A step of it that failed here is told no longer. */
void hf_notes_forgive(struct hf_notes *notes, uint16_t instance);

/* Who is in the group; bit = node. A message of it: false when it is none of ours. */
void hf_notes_members(struct hf_notes *notes, uint64_t members);
bool hf_notes_message(struct hf_notes *notes, unsigned node, const void *data, size_t length);

/* Whether that node is there, and of a version whose notes have this part; or has only just come,
 * and may be. */
bool hf_notes_may_have(const struct hf_notes *notes, unsigned node, const char *part);

/* By node, NULL = it said nothing; status/notes.c reads them. Borrowed. */
json_t *const *hf_notes_told(const struct hf_notes *notes);

/* Of families, by instance (figures.h); NULL = none. Borrowed. */
const json_t *hf_notes_figures(const struct hf_notes *notes);

#endif
