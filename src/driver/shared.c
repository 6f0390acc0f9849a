#include "driver/shared.h"

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <sys/socket.h>

#include "base/assert.h"
#include "base/pages.h"
#include "driver/disk/disk.h"
#include "driver/disk/paths.h"
#include "driver/disk/storage.h"

_Static_assert(offsetof(struct hf_driver_request, id) == 0, "an id is the beginning of a request");

/* The watch of such a disk registers paths: once it is ended it must not send one more command,
 * and only a process can be stopped like that. A disk that is not there may come as one. */
static bool may_have_paths(const struct hf_driver_request *request)
{
    dev_t number;
    for (uint32_t d = 0; d < request->disk_count && d < HF_DRIVER_DISKS_MAX; d++)
        if (!hf_storage_is_remote(&request->disks[d]) &&
            (hf_disk_number(hf_storage_source(&request->disks[d]), &number) < 0 ||
             hf_paths_is_mapped(number)))
            return true;
    return false;
}

bool hf_shared_kind(const struct hf_driver_request *request, enum hf_driver_op *ret)
{
    *ret = request->op == HF_OP_HEARTBEAT_WATCH ? HF_OP_HEARTBEAT : (enum hf_driver_op)request->op;
    if (request->deadline_ms)
        return false;
    if (*ret == HF_OP_KEY_WATCH)
        return !may_have_paths(request);
    return *ret == HF_OP_HEARTBEAT || *ret == HF_OP_DISK_CHECK || *ret == HF_OP_CLIENTS;
}

void hf_shared_add(struct hf_shared **list, const struct hf_driver_request *request,
                   uint64_t moved_ms)
{
    while (*list)
        list = &(*list)->next;
    *list = malloc(sizeof(**list));
    HF_ASSERT(*list);
    **list = (struct hf_shared){.moved_ms = moved_ms, .request = *request};
    hf_pages_trim(&(*list)->request, sizeof(*request));
}

struct hf_shared *hf_shared_find(struct hf_shared *list, uint64_t id)
{
    while (list && (list->ended || list->request.id != id))
        list = list->next;
    return list;
}

void hf_shared_remove(struct hf_shared **list, struct hf_shared *stream)
{
    while (*list != stream)
        list = &(*list)->next;
    *list = stream->next;
    free(stream);
}

/* Any other error is the end of the worker, of which the pool hears. */
static bool has_no_room(int socket, const void *bytes, size_t length)
{
    return send(socket, bytes, length, MSG_NOSIGNAL | MSG_DONTWAIT) < 0 &&
           (errno == EAGAIN || errno == EINTR || errno == ENOBUFS || errno == ENOMEM);
}

bool hf_shared_send(struct hf_shared **list, int socket)
{
    while (*list) {
        struct hf_shared *stream = *list;
        size_t length = stream->ended ? sizeof(stream->request.id) : sizeof(stream->request);
        if (stream->ended == stream->sent && has_no_room(socket, &stream->request, length))
            return false;
        stream->sent = true;
        if (stream->ended)
            hf_shared_remove(list, stream);
        else
            list = &stream->next;
    }
    return true;
}
