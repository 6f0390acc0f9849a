/* internal.h - state and functions that the files of this module share. */
#ifndef HF_DAEMON_MODULES_WITNESS_INTERNAL_H
#define HF_DAEMON_MODULES_WITNESS_INTERNAL_H

#include "daemon/module/module.h"
#include "driver/witness/witness.h"
#include "group/group.h"
#include "group/qdevice.h"

struct witness {
    struct hf_host *host;
    struct hf_device *device; /* corosync's side */
    struct hf_witness *disk;  /* the disk's; NULL = there is none */
    char device_path[HF_PATH_MAX];
    struct hf_group_ring ring;     /* that corosync asked for last, */
    uint64_t members;              /* and its nodes */
    bool asked;                    /* no vote was given in it yet */
    bool waits;                    /* lets the other side go first */
    struct hf_witness_order order; /* as the process at the disk was told */
    uint64_t voted_ms;
    struct hf_qdevice *qdevice;
    struct hf_qdevice_host server; /* no name: there is none */
    bool well_known;               /* the file that says whether this node is well was written, */
    enum hf_network network;       /* for this */
    uint64_t well_version;         /* and this configuration */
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
