/*
 * shared.h - streams that last as long as an instance runs, and share one worker for each kind.
 * Private to the pool (worker.h).
 *
 * Happy path: a spare worker is sent the kind (4 bytes), then requests, and ids (8 bytes) of
 * streams that are to end. Each stream is a thread there; process/turns.h wakes once for all, and
 * sees that one that hangs holds up no other. The worker ends when its socket closes. Failure
 * modes: the socket is full -> what is to be sent waits here, in its order. A stream that is ended
 * while it waits for a disk keeps its thread and its files until the disk lets go.
 */
#ifndef HF_DRIVER_SHARED_H
#define HF_DRIVER_SHARED_H

#include "driver/worker.h"

/* A stream as the daemon knows it; a list of them, oldest first, belongs to a worker. */
struct hf_shared {
    struct hf_shared *next;
    bool sent;
    bool ended;        /* and the worker is still to be told */
    uint64_t moved_ms; /* when it lost a worker last; 0 = never */
    struct hf_driver_request request;
};

/* Whether the request is of such a stream, and with which kind it goes. */
bool hf_shared_kind(const struct hf_driver_request *request, enum hf_driver_op *ret);

void hf_shared_add(struct hf_shared **list, const struct hf_driver_request *request,
                   uint64_t moved_ms);

/* NULL: there is none, or it was ended. */
struct hf_shared *hf_shared_find(struct hf_shared *list, uint64_t id);

/* Takes it off the list and frees it. */
void hf_shared_remove(struct hf_shared **list, struct hf_shared *stream);

/* Sends what the worker does not know yet. False: to be called again when the socket has room. */
bool hf_shared_send(struct hf_shared **list, int socket);

/* In the worker. */
_Noreturn void hf_shared_main(enum hf_driver_op kind, hf_pool_runner_fn runner);

#endif
