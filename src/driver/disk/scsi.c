#include "driver/disk/scsi.h"

#include <errno.h>
#include <scsi/sg.h>
#include <sys/ioctl.h>

#include "base/assert.h"

/* As for the kernel's own commands. When it is over the kernel aborts, resets and may give the disk
 * up, for everybody on this node: who is less patient must stop waiting, not make this shorter. */
#define TIMEOUT_MS 30000u
#define ATTENTIONS_MAX 8

/* Fixed (70h, 71h) and descriptor (72h, 73h) sense data. */
static void take_sense(const uint8_t *sense, struct hf_scsi_answer *ret)
{
    bool descriptor = (sense[0] & 0x7f) >= 0x72;
    ret->sense = sense[descriptor ? 1 : 2] & 0x0f;
    ret->code = sense[descriptor ? 2 : 12];
}

static int once(int fd, const struct hf_scsi_request *request, struct hf_scsi_answer *ret)
{
    uint8_t sense[64] = {0};
    struct sg_io_hdr io = {
        .interface_id = 'S',
        .dxfer_direction = request->writes ? SG_DXFER_TO_DEV : SG_DXFER_FROM_DEV,
        .cmd_len = request->length,
        .cmdp = (uint8_t *)(uintptr_t)request->command,
        .mx_sb_len = sizeof(sense),
        .sbp = sense,
        .dxfer_len = request->size,
        .dxferp = request->data,
        .timeout = TIMEOUT_MS,
    };
    if (ioctl(fd, SG_IO, &io) < 0)
        return errno == ENOTTY || errno == EINVAL ? -EOPNOTSUPP : -errno;
    *ret = (struct hf_scsi_answer){.status = io.status};
    if (io.status == HF_SCSI_CHECK_CONDITION)
        take_sense(sense, ret);
    return io.status == 0 && (io.host_status || io.driver_status) ? -EIO : 0;
}

int hf_scsi_command(int fd, const struct hf_scsi_request *request, struct hf_scsi_answer *ret)
{
    HF_ASSERT(request->length && (request->data || !request->size));
    int r = once(fd, request, ret);
    for (int i = 0; i < ATTENTIONS_MAX && r == 0 && ret->sense == HF_SENSE_UNIT_ATTENTION; i++)
        r = once(fd, request, ret);
    return r;
}
