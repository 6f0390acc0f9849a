#include "driver/reply.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/cut.h"

void hf_reply_fail(struct hf_driver_reply *reply, enum hf_driver_status status, int error,
                   const char *format, ...)
{
    va_list args;
    reply->status = status;
    reply->error = error < 0 ? -error : error;
    va_start(args, format);
    hf_vcut(reply->text, sizeof(reply->text), format, args);
    va_end(args);
}

const char *hf_driver_status_text(enum hf_driver_status status)
{
    switch (status) {
    case HF_DRV_OK:
        return "done";
    case HF_DRV_TIMEOUT:
        return "timed out";
    case HF_DRV_CRASHED:
        return "a holdfastd worker process died";
    case HF_DRV_NO_DEVICE:
        return "the disk was not found";
    case HF_DRV_IO:
        return "the disk returns I/O errors";
    case HF_DRV_UNSUPPORTED:
        return "the disk does not support the required persistent reservations";
    case HF_DRV_NEWER:
        return "another node has already reserved the disk to run this instance";
    case HF_DRV_FOREIGN:
        return "the disk has a reservation key that does not belong to this cluster";
    case HF_DRV_TAKEN:
        return "the disk belongs to another instance of this cluster";
    case HF_DRV_KEY_LOST:
        return "this node lost its reservation key because another node took over the disk";
    case HF_DRV_WRONG_FS:
        return "the disk does not have the expected file system";
    case HF_DRV_CORRUPT_FS:
        return "the file system needs a manual repair";
    case HF_DRV_BUSY:
        return "a disk is still in use or a process is still running";
    case HF_DRV_NO_INTERFACE:
        return "no working network interface is in the subnet of the virtual IP address";
    case HF_DRV_ADDRESS_USED:
        return "another host is using the virtual IP address";
    case HF_DRV_NO_ENGINE:
        return "a prerequisite for starting the server is missing";
    case HF_DRV_ENGINE_EXIT:
        return "the server exited or is not running";
    case HF_DRV_ENGINE_STUCK:
        return "crash recovery is making no progress";
    case HF_DRV_NO_ANSWER:
        return "the server is not responding";
    case HF_DRV_SLOW:
        return "the server is slow to respond, but making progress";
    case HF_DRV_DISK_FULL:
        return "the disk is full";
    case HF_DRV_DISK_CRAMMED:
        return "the disk is full; the server is left running because a restart would fail";
    case HF_DRV_READ_ONLY:
        return "the file system is read-only";
    case HF_DRV_EXHAUSTED:
        return "the server is out of connections or memory";
    case HF_DRV_CHECK_FAILED:
        return "a query in health.checks failed";
    case HF_DRV_UNWELL:
        return "the server reports an internal error";
    case HF_DRV_RECOVERS:
        return "the server is not accepting connections yet";
    case HF_DRV_AILING:
        return "the server is running but may fail soon";
    case HF_DRV_OFF_ALREADY:
        return "the node was already powered off";
    case HF_DRV_STILL_ON:
        return "the fence device accepted the command but reports that the node is still on";
    case HF_DRV_FABRIC:
        return "the fence agent blocks storage access and does not control power";
    case HF_DRV_FAILED:
        return "failed";
    }
    return "unknown";
}
