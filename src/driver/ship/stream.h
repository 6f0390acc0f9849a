/*
 * stream.h - compresses with zstd and encrypts with age, or reverses that, in bounded memory.
 *
 * The result is what `zstd | age --recipient` writes. The caller must ignore SIGPIPE.
 */
#ifndef HF_DRIVER_SHIP_STREAM_H
#define HF_DRIVER_SHIP_STREAM_H

#include "driver/ship/ship.h"

/* A reader returns the number of bytes, 0 at the end, or a negative errno. A writer takes all of
 * the data, and returns 0 or a negative errno. */
typedef ssize_t hf_stream_reader(void *user, void *data, size_t size);
typedef int hf_stream_writer(void *user, const void *data, size_t size);

struct hf_stream {
    hf_stream_reader *read;
    void *source;
    hf_stream_writer *write;
    void *target;
    bool compressed, encrypted;
};

/* Both return 0, the error of a callback, or -ENOKEY with a text in `error`. Decoding returns
 * -EBADMSG for damaged data, some of which may have been written. threads: that compress beside
 * the caller's, or 0. */
int hf_stream_encode(const struct hf_stream *stream, int threads, struct hf_error *error);
int hf_stream_decode(const struct hf_stream *stream, struct hf_error *error);

/* Callbacks whose `user` points to a descriptor. */
ssize_t hf_stream_read_fd(void *user, void *data, size_t size);
int hf_stream_write_fd(void *user, const void *data, size_t size);

/* A close-on-exec pipe with a large buffer. Returns 0 or a negative errno. */
int hf_stream_pipe(int ends[2]);

/* ".zst", or ".zst.age" if encrypted. */
const char *hf_stream_suffix(bool encrypted);

#endif
