/*
 * talk.h - a child process (base/child_uv.h) that talks with the daemon for as long as it lives, in
 * records over a pair of sockets.
 *
 * Happy path: begin; heard is called when a record may be there, and takes them with hf_talk_take;
 * done is called when the child is gone, and may begin the next one. The child sees the end of its
 * socket when nobody listens any more.
 *
 * Failure modes: a child that was killed can hang in the kernel; then done is not called yet, and
 * no other one begins. Whoever keeps a struct hf_talk starts with all of it 0.
 */
#ifndef HF_GROUP_TALK_H
#define HF_GROUP_TALK_H

#include <stddef.h>
#include <uv.h>

#include "base/child_uv.h"

struct hf_talk_options {
    hf_child_fn run; /* in the child; output is its socket */
    void (*done)(void *user, int status);
    void (*heard)(void *user);
    void *user;       /* of all three */
    const char *name; /* as ps shows it, at most 15 bytes */
};

struct hf_talk {
    struct hf_talk_options options;
    struct hf_uv_child *child; /* may be one that was killed and is not gone yet */
    uv_poll_t *ear;            /* NULL = nobody listens */
    int fd;
};

/* Returns 0 or a negative errno; after that too a child may be there, which done will tell. Not
 * while there is one. */
int hf_talk_begin(struct hf_talk *talk, uv_loop_t *loop, const struct hf_talk_options *options);

enum hf_talk_heard {
    HF_TALK_NOTHING, /* no more for now */
    HF_TALK_RECORD,
    HF_TALK_WRONG, /* it said something of another size */
    HF_TALK_END,   /* the child ended, or the socket failed */
};

/* Takes one record of this size. */
enum hf_talk_heard hf_talk_take(const struct hf_talk *talk, void *record, size_t size);

/* Sends a record, which is lost when nobody listens or the child does not read. */
void hf_talk_say(const struct hf_talk *talk, const void *record, size_t size);

/* Stops to listen: what the child said is lost. */
void hf_talk_leave(struct hf_talk *talk);

/* As hf_talk_leave, and kills the child. */
void hf_talk_kill(struct hf_talk *talk);

/* As hf_talk_kill, and forgets the child: done is not called. For the end of the process. */
void hf_talk_cancel(struct hf_talk *talk);

#endif
