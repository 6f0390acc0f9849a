/*
 * stream.h - /api/v1/events: one subscription at holdfastd, passed on to all who listen. A stream
 * ends when that does, when its session does, and when its reader falls too far behind.
 */
#ifndef HF_WEB_STREAM_H
#define HF_WEB_STREAM_H

#include "web/ask.h"
#include "web/visit.h"

/* Of a visit whose session is good. */
void hf_web_stream(struct hf_visit *visit);

/* A response of server-sent events. An empty field sends a comment. Closing may free the visit. */
void hf_stream_open(struct hf_visit *visit);
void hf_stream_send(struct hf_visit *visit, const char *field, struct hf_line line);
void hf_stream_close(struct hf_visit *visit);

#endif
