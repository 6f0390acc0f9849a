/* internal.h - state and functions that the files of this module share. */
#ifndef HF_DAEMON_MODULES_WITNESS_INTERNAL_H
#define HF_DAEMON_MODULES_WITNESS_INTERNAL_H

#include "daemon/module/module.h"
#include "driver/witness/witness.h"
#include "group/group.h"
#include "group/qdevice.h"

struct witness {
    struct hf_host *host;
    struct hf_device *device; /* Corosync's quorum device */
    struct hf_witness *disk;  /* NULL = no witness disk */
    char device_path[HF_PATH_MAX];
    struct hf_group_ring ring;     /* the latest ring */
    uint64_t members;              /* its nodes */
    bool vote_due;                 /* Corosync is waiting for a vote in that ring */
    bool waits;                    /* giving the other partition a head start */
    struct hf_witness_order order; /* as last sent to the disk process */
    uint64_t voted_ms;
    struct hf_qdevice *qdevice;
    struct hf_qdevice_host server; /* empty name = no witness host */
    bool health_written;           /* the health file has been written */
    enum hf_network network;       /* network state at that time */
    uint64_t health_version;       /* configuration version at that time */
    struct hf_status_witness status;
};

void hf_witness_log(struct hf_host *host, const char *text);
void hf_witness_host_update(struct hf_host *host);
int hf_witness_host_open(struct hf_host *host);
void hf_witness_host_close(struct hf_host *host);
void hf_witness_state_read(struct hf_host *host, const struct hf_action *action);
void hf_witness_state_received(struct hf_host *host, const struct hf_witness_report *report,
                               const uint8_t *state);
void hf_witness_state_write(struct hf_host *host, const struct hf_action *action);
void hf_witness_state_written(struct hf_host *host, const struct hf_witness_report *report);

#endif
