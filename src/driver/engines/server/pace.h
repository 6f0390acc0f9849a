/*
 * pace.h - what servers share in keeping their log below a limit.
 *
 * All that is noted of it stands in one file of the instance's folder in /run, which a start and a
 * stop take away: no limit outlives its server, and none travels with the disk.
 */
#ifndef HF_DRIVER_SERVER_PACE_H
#define HF_DRIVER_SERVER_PACE_H

#include "driver/engines/server/server.h"

#define HF_PACE_FILE "recovery-limit.conf"
#define HF_PACE_TEXT_MAX 512u

/* Each returns 0 or a negative errno; the text of a file that cannot be read is "". */
int hf_pace_read(const struct hf_driver_request *request, char ret[HF_PACE_TEXT_MAX]);
int hf_pace_write(const struct hf_driver_request *request, const char *text);

/* Writes it; false: the reply has failed, and says why. */
bool hf_pace_note(const struct hf_driver_request *request, const char *text,
                  struct hf_driver_reply *reply);

/* Whether a request is answered by the text of that file alone, without a session. */
bool hf_pace_is_answered(const struct hf_driver_request *request, const char *text,
                         struct hf_driver_reply *reply);

void hf_pace_forget(const char *instance);

/* Whether text is so many numbers with blanks between them. */
bool hf_pace_numbers(const char *text, uint64_t *ret, size_t count);

#endif
