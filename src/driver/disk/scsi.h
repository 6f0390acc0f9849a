/* scsi.h - one SCSI command, by SG_IO. */
#ifndef HF_DRIVER_DISK_SCSI_H
#define HF_DRIVER_DISK_SCSI_H

#include <stdbool.h>
#include <stdint.h>

#define HF_SCSI_CHECK_CONDITION 0x02
#define HF_SCSI_BUSY 0x08
#define HF_SCSI_RESERVATION_CONFLICT 0x18
#define HF_SCSI_TASK_SET_FULL 0x28
#define HF_SCSI_TASK_ABORTED 0x40
#define HF_SENSE_NOT_READY 0x02
#define HF_SENSE_ILLEGAL_REQUEST 0x05
#define HF_SENSE_UNIT_ATTENTION 0x06
#define HF_SENSE_ABORTED_COMMAND 0x0b
#define HF_SENSE_MISCOMPARE 0x0e

struct hf_scsi_request {
    const uint8_t *command;
    uint8_t length;
    bool writes; /* data goes to the disk */
    void *data;
    uint32_t size;
};

struct hf_scsi_answer {
    uint8_t status; /* 0 = good */
    int sense;      /* key of the sense data of a CHECK CONDITION */
    int code;       /* and its additional sense code */
};

/* 0 when the disk answered, whatever; -EOPNOTSUPP: it is no SCSI disk; another negative errno. A
 * unit attention (somebody has changed something) is taken, and the command sent again. */
int hf_scsi_command(int fd, const struct hf_scsi_request *request, struct hf_scsi_answer *ret);

#endif
