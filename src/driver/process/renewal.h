/*
 * renewal.h - lets a running stream take over the request that succeeds its own.
 *
 * The pool sends such a request to the stream's worker, and from then on discards the replies to
 * the old one. If the stream does not take it promptly, the pool starts it in another worker.
 */
#ifndef HF_DRIVER_PROCESS_RENEWAL_H
#define HF_DRIVER_PROCESS_RENEWAL_H

#include "driver/driver.h"

/* A worker calls this once, with its socket and the request that it passes to the drivers. */
void hf_renewal_listen(int fd, struct hf_driver_request *request);

/* Readable while a renewal is due. -1 outside a worker. */
int hf_renewal_fd(void);
bool hf_renewal_is_due(void);

/* Overwrites the worker's request with the newest one, and returns whether there was any. No other
 * thread may use the request meanwhile. */
bool hf_renewal_take(void);

#endif
