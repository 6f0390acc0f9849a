/* repair.h - rebuilds a replica that has skipped changes, or whose data conflicts with its log. */
#ifndef HF_CORE_REPLICATION_REPAIR_H
#define HF_CORE_REPLICATION_REPAIR_H

#include "core/replication/blame.h"

enum hf_repair {
    HF_REPAIR_NONE,        /* the replica has no fault that a new copy would remove */
    HF_REPAIR_DUE,         /* it is rebuilt once the primary is seen to commit without it */
    HF_REPAIR_QUEUED,      /* another member is being built */
    HF_REPAIR_NEEDED,      /* commits wait for it, and would block during the copy */
    HF_REPAIR_NO_SPACE,    /* its data cannot be set aside */
    HF_REPAIR_RELAPSED,    /* it has failed again after such a rebuild */
    HF_REPAIR_MAINTENANCE, /* the instance is in maintenance mode */
    HF_REPAIR_OLD_FORMAT,  /* some nodes run an older version */
};

/* What becomes of replica i. `said` and `primary_said` are the HF_SAID_* observations of its own
 * driver and of the primary's. */
enum hf_repair hf_repair_judge(const struct hf_state *state, uint16_t i, uint64_t said,
                               uint64_t primary_said);

/* Returns true if it proposed a rebuild. The commit rule must need no change. */
bool hf_decide_repair(const struct hf_replication *g, const struct hf_blame *blame);
/* Returns true if it proposed to give up a rebuild, because the primary is lost. */
bool hf_decide_put_back(const struct hf_replication *g);

#endif
