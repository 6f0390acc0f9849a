/*
 * stream.h - /api/v1/events: one subscription at holdfastd, passed on to all who listen. A stream
 * ends when that does, when its session does, and when its reader falls too far behind.
 */
#ifndef HF_WEB_STREAM_H
#define HF_WEB_STREAM_H

#include "web/visit.h"

/* Of a visit whose session is good. */
void hf_web_stream(struct hf_visit *visit);

#endif
