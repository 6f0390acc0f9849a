/*
 * turns.h - what a stream does again and again, done at one wake-up for all streams of a process.
 *
 * Happy path: each stream has a thread, which sleeps. One more thread, the runner, wakes when a
 * turn is due and takes all that are, one after the other: being woken costs more than most turns
 * do. Failure modes: a turn hangs, or all together take long -> HF_TURNS_LATE_MS after the round
 * was due, each stream takes its turns in its own thread, until the runner is back. One whose last
 * turn was slow does so from the start. So whatever others do, no turn begins later than that.
 *
 * In a process that has one stream (no hf_turns_open) the caller's thread does it all.
 * Times are of hf_monotonic_ms.
 */
#ifndef HF_DRIVER_TURNS_H
#define HF_DRIVER_TURNS_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define HF_TURNS_LATE_MS 10u
#define HF_TURNS_OVER UINT64_MAX

/* Returns when the next one is due, or HF_TURNS_OVER. One that is due at once comes after those of
 * the other streams. It may block; it runs in any thread, and never beside itself. */
typedef uint64_t (*hf_turn_fn)(void *argument);

/* Returns when they are over, or the stream was ended; none is under way then. */
void hf_turns_take(hf_turn_fn turn, void *argument, uint64_t first_ms);

/* For a stream that keeps to its own thread. False: it was ended. */
bool hf_turns_sleep(uint64_t until_ms);

/* The first multiple of the interval after that time: who goes by it is due with the others. */
static inline uint64_t hf_turns_next(uint64_t after_ms, uint32_t interval_ms)
{
    return after_ms - after_ms % interval_ms + interval_ms;
}

/* When something that is seldom done comes next: an interval from then, or up to a second sooner,
 * with all else that is due at a full second. */
static inline uint64_t hf_turns_again(uint64_t after_ms, uint32_t interval_ms)
{
    uint64_t at_ms = after_ms + interval_ms;
    return interval_ms < 4000 ? at_ms : at_ms - at_ms % 1000;
}

/* ---- For the process that has many streams ---- */

/* Begins with zeros. */
struct hf_turns_seat {
    pthread_cond_t news;
    atomic_bool ended;
};

/* Starts the runner. Returns a negative errno, or a descriptor: when that can be read, a thread
 * that never blocks calls hf_turns_guard. */
int hf_turns_open(void);
void hf_turns_guard(void);

/* The calling thread is that of the stream with this seat. */
void hf_turns_sit(struct hf_turns_seat *seat);

/* No further turn of it begins. Does not wait. */
void hf_turns_end(struct hf_turns_seat *seat);

/* A thread with a small stack. 0 or a negative errno; ret NULL: nobody will join it. */
int hf_turns_thread(void *(*run_it)(void *), void *argument, pthread_t *ret);

#endif
