/*
 * force.h - the parts of `holdfast force-quorum`. Those that can fail return an exit code, and have
 * set the refusal then.
 */
#ifndef HF_CLI_FORCE_H
#define HF_CLI_FORCE_H

#include <jansson.h>

#include "base/error.h"
#include "base/strbuf.h"
#include "core/force.h"
#include "daemon/forced/note.h"
#include "daemon/join/node_file.h"

/* How a disk was found. It is an exit status. */
enum hf_force_disk {
    HF_FORCE_DISK_QUIET,
    HF_FORCE_DISK_GONE,    /* not there, or silent */
    HF_FORCE_DISK_WRITTEN, /* by a node that is called lost */
    HF_FORCE_DISK_RIVAL,   /* other nodes have forced the quorum */
    HF_FORCE_DISK_UNREAD,  /* it answers; the program that finds its heartbeat is not there */
    HF_FORCE_DISK_FOREIGN, /* it cannot be reserved: it is another cluster's, or takes no keys */
    HF_FORCE_DISK_FAILED   /* it could not be reserved this time */
};

struct hf_force {
    struct hf_node_file node;
    struct hf_core *core; /* with the journal restored; processes that look at disks read it */
    struct hf_forced_note note;
    bool follows; /* the note was there: begun here, or on another survivor */
    bool told;    /* by another survivor, where it is finished */
    bool done;    /* and all that is left is to start the services */
    uint64_t lost;
    uint8_t disks[HF_INSTANCES_MAX][HF_DISKS_MAX], witness; /* enum hf_force_disk */
    const char *code;                                       /* of the refusal */
    struct hf_error error;
};

static inline const struct hf_state *hf_force_state(const struct hf_force *force)
{
    return hf_core_state(force->core);
}

/* case.c */
__attribute__((format(printf, 3, 4))) int hf_force_refuse(struct hf_force *force, const char *code,
                                                          const char *format, ...);
const char *hf_force_name(const struct hf_force *force, uint8_t node);
/* Into force->core, which is made when it is needed. */
int hf_force_read_journal(struct hf_force *force);
/* names: who is lost; none: whoever is not in the ring. */
int hf_force_begin(struct hf_force *force, const char *const *names, unsigned count);
/* By what the daemon says now. */
int hf_force_judge(struct hf_force *force);

/* looks.c: on both networks and on every disk; takes seconds. */
int hf_force_look(struct hf_force *force);
/* Reserves every disk that answers; what fails is told on standard error. */
int hf_force_take_disks(struct hf_force *force);

/* words.c: what it would do, as JSON; that for people; and what comes after it. */
json_t *hf_force_json(const struct hf_force *force);
void hf_force_show(const json_t *plan, struct hf_strbuf *out);
void hf_force_show_next(const json_t *plan, struct hf_strbuf *out);

/* steps.c. *ret_up: this node is a member; else it waits for other survivors. */
int hf_force_carry_out(struct hf_force *force, bool *ret_up);

#endif
