/* copy_unmanaged.c - writes, reads and clears the record of a server that ran unmanaged. */
#include "driver/engines/server/copy_unmanaged.h"

#include <errno.h>
#include <string.h>

#include "base/cut.h"

struct hf_unmanaged hf_unmanaged_read(const struct hf_driver_request *request)
{
    struct hf_unmanaged record = {""};
    int r = hf_server_read_file(request->engine.user, request->engine.data, HF_UNMANAGED_FILE,
                                record.cause, sizeof(record.cause));
    if (r == -ENOENT)
        return (struct hf_unmanaged){""};
    return r >= 0 && record.cause[0] ? record
                                     : (struct hf_unmanaged){HF_UNMANAGED_FILE " is unreadable"};
}

int hf_unmanaged_record(const struct hf_driver_request *request, const char *cause,
                        struct hf_error *error)
{
    if (!cause || strcmp(hf_unmanaged_read(request).cause, cause) == 0)
        return 0;
    int r = hf_copy_data_write(request, HF_UNMANAGED_FILE, cause);
    if (r < 0)
        hf_error_set(error, "cannot write %s/" HF_UNMANAGED_FILE ": %s", request->engine.data,
                     strerror(-r));
    return r;
}

void hf_unmanaged_clear(const struct hf_driver_request *request)
{
    if (hf_unmanaged_read(request).cause[0])
        (void)hf_copy_data_remove(request, HF_UNMANAGED_FILE);
}

uint64_t hf_unmanaged_verdict(const struct hf_driver_request *request, struct hf_error *error)
{
    struct hf_unmanaged record = hf_unmanaged_read(request);
    struct hf_error where = *error;
    if (!record.cause[0])
        return HF_SAID_FORKED;
    hf_error_set(error, "%s; %s", record.cause, where.text);
    return HF_SAID_UNMANAGED;
}

struct stream {
    const struct hf_driver_request *request;
    hf_driver_reply_fn send;
    void *user;
    bool cleared;
};

static bool is_covered(const struct hf_driver_copy *copy, uint64_t said)
{
    int lacking = 0;
    for (unsigned k = 0; k < copy->count; k++)
        lacking += copy->awaited >> k & 1 && !(said & HF_SAID_PROVED(k));
    return said & HF_SAID_IN_FORCE && lacking <= copy->slack;
}

static int forward(void *user, const struct hf_driver_reply *reply)
{
    struct stream *stream = user;
    if (!stream->cleared &&
        strcmp(hf_unmanaged_read(stream->request).cause, HF_UNMANAGED_UNLOGGED) == 0) {
        struct hf_driver_reply warning = *reply;
        if (!warning.text[0])
            hf_cut(warning.text, sizeof(warning.text), "%s",
                   "the primary was " HF_UNMANAGED_UNLOGGED
                   "; if it changed any data, rebuild the replica; then "
                   "delete " HF_UNMANAGED_FILE " from the primary's data directory");
        return stream->send(stream->user, &warning);
    }
    if (reply->copies.said & HF_SAID_DEFIED) {
        stream->cleared = false;
    } else if (!stream->cleared && is_covered(&stream->request->copy, reply->copies.said)) {
        hf_unmanaged_clear(stream->request);
        stream->cleared = true;
    }
    return stream->send(stream->user, reply);
}

void hf_unmanaged_lead(const struct hf_driver_request *request,
                       void (*lead)(const struct hf_driver_request *, hf_driver_reply_fn, void *),
                       hf_driver_reply_fn send, void *user)
{
    lead(request, forward, &(struct stream){.request = request, .send = send, .user = user});
}
