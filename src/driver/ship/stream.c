/* stream.c - zstd runs in this process, and age in a child between two pipes. */
#include "driver/ship/stream.h"

#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <zstd.h>

#include "base/child.h"
#include "driver/process/process.h"
#include "driver/ship/access.h"

#define BLOCK (1U << 17)
#define PIPE_BYTES (1 << 20)
#define LEVEL 3
#define JOB_BYTES (2 << 20)

/* A step of the pipeline. It passes its output to the next one. */
struct step {
    hf_stream_writer *write;
    void *user;
};

ssize_t hf_stream_read_fd(void *user, void *data, size_t size)
{
    ssize_t n = TEMP_FAILURE_RETRY(read(*(const int *)user, data, size));
    return n < 0 ? -errno : n;
}

int hf_stream_write_fd(void *user, const void *data, size_t size)
{
    for (size_t done = 0; done < size;) {
        ssize_t n =
            TEMP_FAILURE_RETRY(write(*(const int *)user, (const char *)data + done, size - done));
        if (n < 0)
            return -errno;
        done += (size_t)n;
    }
    return 0;
}

int hf_stream_pipe(int ends[2])
{
    if (pipe2(ends, O_CLOEXEC) < 0)
        return -errno;
    (void)fcntl(ends[0], F_SETPIPE_SZ, PIPE_BYTES);
    return 0;
}

const char *hf_stream_suffix(bool encrypted)
{
    return encrypted ? ".zst.age" : ".zst";
}

/* ---- age ---- */

struct cipher {
    struct hf_child child;
    int in, out;
    int failure; /* what it means if age fails */
    struct step next;
    char block[BLOCK];
};

static int start_cipher(struct cipher *cipher, bool encrypt, struct hf_error *error)
{
    const char *key = encrypt ? hf_access_recipient(error) : hf_access_identities(error);
    int in[2] = {-1, -1};
    int out[2] = {-1, -1};
    if (!key)
        return -ENOKEY;
    int fd = hf_access_descriptor(key, strlen(key));
    int r = fd < 0 ? -errno : hf_stream_pipe(in);
    if (r == 0)
        r = hf_stream_pipe(out);
    const struct hf_child_spec spec = {
        .argv = HF_ARGV("age", encrypt ? "-e" : "-d", encrypt ? "-R" : "-i", HF_ACCESS_PATH),
        .environment = HF_SHIP_ENVIRONMENT,
        .prepare = encrypt ? NULL : hf_process_conceal,
        .in = in[0],
        .out = out[1],
        .err = HF_CHILD_NULL,
        .fd = fd,
        .flags = HF_CHILD_TIED};
    if (r == 0)
        r = hf_child_spawn(&spec, &cipher->child);
    hf_ship_close(&fd);
    hf_ship_close(&in[0]);
    hf_ship_close(&out[1]);
    cipher->in = in[1];
    cipher->out = out[0];
    cipher->failure = encrypt ? -EIO : -EBADMSG;
    return r < 0 ? r : fcntl(cipher->in, F_SETFL, O_NONBLOCK);
}

/* Passes on one block of output. Returns 1, 0 at the end, or a negative errno. */
static int drain_cipher(struct cipher *cipher)
{
    ssize_t n = hf_stream_read_fd(&cipher->out, cipher->block, sizeof(cipher->block));
    int r = n > 0 ? cipher->next.write(cipher->next.user, cipher->block, (size_t)n) : (int)n;
    return r < 0 ? r : n > 0;
}

static int finish_cipher(struct cipher *cipher)
{
    int r = 1;
    hf_ship_close(&cipher->in);
    while (r > 0)
        r = drain_cipher(cipher);
    if (r < 0)
        return r;
    int status = hf_child_wait(&cipher->child, HF_CHILD_FOREVER);
    if (status > 1) /* a process that was killed says nothing about the data */
        return -EIO;
    return status == 0 ? 0 : cipher->failure;
}

static int write_cipher(void *user, const void *data, size_t size)
{
    struct cipher *cipher = user;
    for (size_t done = 0; done < size;) {
        struct pollfd ends[] = {{cipher->in, POLLOUT, 0}, {cipher->out, POLLIN, 0}};
        if (TEMP_FAILURE_RETRY(poll(ends, 2, -1)) < 0)
            return -errno;
        int r = ends[1].revents ? drain_cipher(cipher) : 1;
        if (r < 0)
            return r;
        ssize_t n = write(cipher->in, (const char *)data + done, size - done);
        if (r == 0 || (n < 0 && errno != EAGAIN)) {
            r = finish_cipher(cipher);
            return r < 0 ? r : cipher->failure;
        }
        done += n > 0 ? (size_t)n : 0;
    }
    return 0;
}

/* ---- zstd ---- */

struct codec {
    ZSTD_CCtx *compressor;
    ZSTD_DCtx *decompressor;
    bool complete; /* the input so far ends with a frame */
    struct step next;
    char block[BLOCK];
};

static int compress(struct codec *codec, ZSTD_inBuffer *in, ZSTD_EndDirective directive)
{
    size_t left = 1;
    int r = 0;
    while (r == 0 && (directive == ZSTD_e_end ? left > 0 : in->pos < in->size)) {
        ZSTD_outBuffer out = {codec->block, sizeof(codec->block), 0};
        left = ZSTD_compressStream2(codec->compressor, &out, in, directive);
        r = ZSTD_isError(left) ? -ENOMEM : codec->next.write(codec->next.user, out.dst, out.pos);
    }
    return r;
}

static int write_compressor(void *user, const void *data, size_t size)
{
    return compress(user, &(ZSTD_inBuffer){data, size, 0}, ZSTD_e_continue);
}

static int write_decompressor(void *user, const void *data, size_t size)
{
    struct codec *codec = user;
    ZSTD_inBuffer in = {data, size, 0};
    int r = 0;
    for (bool full = false; r == 0 && (in.pos < in.size || (full && !codec->complete));) {
        ZSTD_outBuffer out = {codec->block, sizeof(codec->block), 0};
        size_t left = ZSTD_decompressStream(codec->decompressor, &out, &in);
        r = ZSTD_isError(left) ? -EBADMSG : codec->next.write(codec->next.user, out.dst, out.pos);
        codec->complete = left == 0;
        full = out.pos == out.size;
    }
    return r;
}

/* ---- The pipeline ---- */

struct pipeline {
    struct cipher cipher;
    struct codec codec;
    char block[BLOCK];
};

static struct pipeline *new_pipeline(void)
{
    struct pipeline *pipeline = calloc(1, sizeof(*pipeline));
    if (pipeline)
        pipeline->cipher.in = pipeline->cipher.out = -1;
    return pipeline;
}

static void free_pipeline(struct pipeline *pipeline)
{
    hf_ship_close(&pipeline->cipher.in);
    hf_ship_close(&pipeline->cipher.out);
    if (pipeline->cipher.child.pid)
        (void)hf_child_stop(&pipeline->cipher.child);
    (void)ZSTD_freeCCtx(pipeline->codec.compressor);
    (void)ZSTD_freeDCtx(pipeline->codec.decompressor);
    free(pipeline);
}

static int pump(struct pipeline *pipeline, const struct hf_stream *stream, struct step first)
{
    for (;;) {
        ssize_t n = stream->read(stream->source, pipeline->block, sizeof(pipeline->block));
        int r = n > 0 ? first.write(first.user, pipeline->block, (size_t)n) : (int)n;
        if (n <= 0 || r < 0)
            return r;
    }
}

int hf_stream_encode(const struct hf_stream *stream, int threads, struct hf_error *error)
{
    struct pipeline *pipeline = new_pipeline();
    struct step first = {stream->write, stream->target};
    if (!pipeline)
        return -ENOMEM;
    struct codec *codec = &pipeline->codec;
    int r = stream->encrypted ? start_cipher(&pipeline->cipher, true, error) : 0;
    if (stream->encrypted) {
        pipeline->cipher.next = first;
        first = (struct step){write_cipher, &pipeline->cipher};
    }
    if (r == 0 && stream->compressed) {
        codec->compressor = ZSTD_createCCtx();
        codec->next = first;
        first = (struct step){write_compressor, codec};
        r = codec->compressor ? 0 : -ENOMEM;
    }
    if (codec->compressor) {
        (void)ZSTD_CCtx_setParameter(codec->compressor, ZSTD_c_compressionLevel, LEVEL);
        (void)ZSTD_CCtx_setParameter(codec->compressor, ZSTD_c_checksumFlag, 1);
        /* Before version 1.5, the library usually has no threads and refuses these. */
        (void)ZSTD_CCtx_setParameter(codec->compressor, ZSTD_c_nbWorkers, threads);
        (void)ZSTD_CCtx_setParameter(codec->compressor, ZSTD_c_jobSize, JOB_BYTES);
    }
    if (r == 0)
        r = pump(pipeline, stream, first);
    if (r == 0 && stream->compressed)
        r = compress(codec, &(ZSTD_inBuffer){NULL, 0, 0}, ZSTD_e_end);
    if (r == 0 && stream->encrypted)
        r = finish_cipher(&pipeline->cipher);
    free_pipeline(pipeline);
    return r;
}

int hf_stream_decode(const struct hf_stream *stream, struct hf_error *error)
{
    struct pipeline *pipeline = new_pipeline();
    struct step first = {stream->write, stream->target};
    if (!pipeline)
        return -ENOMEM;
    struct codec *codec = &pipeline->codec;
    int r = 0;
    if (stream->compressed) {
        codec->decompressor = ZSTD_createDCtx();
        codec->next = first;
        first = (struct step){write_decompressor, codec};
        r = codec->decompressor ? 0 : -ENOMEM;
    }
    if (r == 0 && stream->encrypted) {
        r = start_cipher(&pipeline->cipher, false, error);
        pipeline->cipher.next = first;
        first = (struct step){write_cipher, &pipeline->cipher};
    }
    if (r == 0)
        r = pump(pipeline, stream, first);
    if (r == 0 && stream->encrypted)
        r = finish_cipher(&pipeline->cipher);
    if (r == 0 && stream->compressed && !codec->complete)
        r = -EBADMSG;
    free_pipeline(pipeline);
    return r;
}
