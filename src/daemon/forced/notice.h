/*
 * notice.h - "was the quorum forced?", asked of nodes that are away, and a survivor's answer.
 *
 * Corosync cannot carry it: the survivors have another key and another list. Nothing waits, and
 * what cannot be sent is not answered either. An answer is no longer than the question.
 */
#ifndef HF_DAEMON_FORCED_NOTICE_H
#define HF_DAEMON_FORCED_NOTICE_H

#include "daemon/forced/note.h"

#define HF_NOTICE_PORT 5410u

/* A socket of that family, which the caller closes, or a negative errno. listens: at the port. */
int hf_notice_open(int family, bool listens);

/* An address of another family is passed over. */
void hf_notice_ask(int fd, int family, const char *address);

/* Takes what has come. Questions get own, if that is done. True: *ret is an answer that is proved
 * by the key. */
bool hf_notice_take(int fd, const struct hf_forced_note *own, const char *key_path,
                    struct hf_forced_note *ret);

#endif
