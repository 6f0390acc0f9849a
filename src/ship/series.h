/* series.h - the job `series` of holdfast-ship. */
#ifndef HF_SHIP_SERIES_H
#define HF_SHIP_SERIES_H

#include "driver/ship/ship.h"

/* Sets "running" to the release series of the member's server. If the request has a "series", it
 * fails unless the member can restart with that, from the request's "bindir" if there is one. */
int hf_job_series(struct hf_ship *ship, json_t *ret);

#endif
