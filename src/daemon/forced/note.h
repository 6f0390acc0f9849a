/*
 * note.h - that the quorum was forced, as a node's own disk has it, and corosync's key after it.
 *
 * Functions return 0 or a negative errno. key_path: of corosync's key.
 */
#ifndef HF_DAEMON_FORCED_NOTE_H
#define HF_DAEMON_FORCED_NOTE_H

#include "core/force.h"

#define HF_FORCED_FILE "forced" /* in the folder of the journal */
#define HF_FORCED_BYTES 56u

struct hf_forced_note {
    enum hf_force_stage stage;
    uint16_t mark;
    uint64_t survivors; /* 0 = not known: it was learned from a disk */
    uint64_t wall_ms;
    uint8_t proof[32];
};

void hf_forced_encode(const struct hf_forced_note *note, uint8_t ret[HF_FORCED_BYTES]);
bool hf_forced_decode(const uint8_t *bytes, size_t length, struct hf_forced_note *ret);

/* Without a file the stage is HF_FORCE_NONE; so it is with -EBADMSG, for one that is none of these.
 */
int hf_forced_read(const char *dir, struct hf_forced_note *ret);
int hf_forced_write(const char *dir, const struct hf_forced_note *note);

/* Fills in its proof. */
int hf_forced_prove(struct hf_forced_note *note, const char *key_path);
/* Whether it was made by somebody who had this key. */
bool hf_forced_is_proved(const struct hf_forced_note *note, const char *key_path);

/* Replaces the key that the note was proved with by one that follows from both: each survivor
 * comes to the same by itself. Another key is that one already, and stays. */
int hf_forced_change_key(const struct hf_forced_note *note, const char *key_path);

#endif
