/*
 * worker_child.h - the other side of the pool: what a worker process does all its life.
 *
 * Happy path: it takes on a clean state (no descriptors of the daemon, default signals, dies with
 * the daemon), gets warm and says so, and then receives a request, runs it, sends the replies,
 * until its socket closes. Failure modes: the daemon is gone -> it ends; anything else is the
 * operation's own.
 */
#ifndef HF_DRIVER_WORKER_CHILD_H
#define HF_DRIVER_WORKER_CHILD_H

#include "driver/worker.h"

/* Runs in a child whose HF_CHILD_FD is a SOCK_SEQPACKET socket. warm: NULL if a request is already
 * waiting. */
_Noreturn void hf_worker_main(hf_pool_runner_fn runner, hf_pool_warm_fn warm);

#endif
