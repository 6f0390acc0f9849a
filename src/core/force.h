/*
 * force.h - a quorum that a person forces: a minority goes on, and the other nodes are none any
 * more.
 *
 * It is no decision, for there is nobody to decide. Each survivor stops its daemon and applies the
 * same change, HF_CHANGE_FORCE, to its own journal; then they meet as after any full stop. What is
 * here is the part that `holdfast force-quorum`, the daemon and the simulator share.
 */
#ifndef HF_CORE_FORCE_H
#define HF_CORE_FORCE_H

#include "core/core.h"

/* What a node's own disk says of a forced quorum, beside the journal. It is stored. */
enum hf_force_stage {
    HF_FORCE_NONE,
    HF_FORCE_BEGUN,  /* here, and not finished */
    HF_FORCE_DONE,   /* this node is a survivor */
    HF_FORCE_FENCED, /* others have, and this node has learned of it */
    HF_FORCE_STAGES
};

/* Such a node has no quorum, whatever corosync says. */
bool hf_force_bars(enum hf_force_stage stage);

/* In this order; each is whole after a power cut, and may be done again. From the list on the lost
 * nodes are not heard; the disks are taken before any state says that they are. */
enum hf_force_step {
    HF_FORCE_NOTE,    /* HF_FORCE_BEGUN */
    HF_FORCE_STOP,    /* holdfastd and corosync */
    HF_FORCE_LIST,    /* corosync.conf, of the survivors */
    HF_FORCE_KEY,     /* corosync's: another one */
    HF_FORCE_DISKS,   /* reserved under the new tag */
    HF_FORCE_JOURNAL, /* hf_core_force */
    HF_FORCE_FINISH,  /* HF_FORCE_DONE */
    HF_FORCE_START,
    HF_FORCE_STEPS
};

/* What a daemon knows of the others; sets of nodes. */
struct hf_force_view {
    bool member;    /* with quorum and the state */
    bool holds;     /* something runs here, or may */
    uint64_t ring;  /* computers that corosync hears */
    uint64_t heard; /* daemons that have said what they hold */
    uint64_t newer; /* of those, who has a newer state than this node */
    uint64_t older; /* and whose version cannot be forced */
};

void hf_core_force_view(const struct hf_core *core, struct hf_force_view *ret);

enum hf_force_obstacle {
    HF_FORCE_MAY,
    HF_FORCE_HAS_QUORUM,
    HF_FORCE_ANSWERS,  /* a node that is called lost */
    HF_FORCE_NO_VOTE,  /* one that is not has never been a member */
    HF_FORCE_UNHEARD,  /* or is not there */
    HF_FORCE_MAJORITY, /* the survivors are one */
    HF_FORCE_TOO_OLD,
    HF_FORCE_NEWER,
    HF_FORCE_HOLDS
};

/* follows: it was forced on another survivor already, or begun here; the others are out of sight
 * then. *ret_node: whom it is about. */
enum hf_force_obstacle hf_force_hindered(const struct hf_state *state,
                                         const struct hf_force_view *view, uint64_t survivors,
                                         bool follows, uint8_t *ret_node);

/* The tag in the keys of this cluster's nodes (base/mark.h). */
uint16_t hf_state_tag(const struct hf_state *state);

/* The same for all survivors of one state; 0: there is none left. */
uint16_t hf_force_mark(const struct hf_state *state, uint64_t survivors);

/* Whether the disks of an instance are reserved by the command. */
bool hf_force_takes(const struct hf_state *state, uint16_t instance);

/* Whether none of the survivors may run it. */
bool hf_force_orphans(const struct hf_state *state, uint16_t instance, uint64_t survivors);

/* To a core that has restored its journal and takes no step; then hf_core_snapshot. A state that
 * has the mark stays as it is. who: for the versions of the configuration. */
void hf_core_force(struct hf_core *core, uint64_t survivors, uint16_t mark, const char *who,
                   uint64_t wall_ms);

/* state_force.c: HF_CHANGE_FORCE. */
bool hf_force_apply(struct hf_state *state, const struct hf_change *change, uint64_t wall_ms);

#endif
