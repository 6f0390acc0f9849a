#include "driver/disk/trial_array.h"

#include <errno.h>
#include <stdio.h>

#define SAY(said, ...) (void)snprintf((said)->text, sizeof((said)->text), __VA_ARGS__)

void hf_trial_tell_paths(struct hf_trial *trial)
{
    struct hf_trial_said *said = &trial->said[HF_TRIAL_REGISTER];
    struct hf_pr_paths tried = {0};
    const char *dead = NULL, *refuses = NULL;
    unsigned good = 0;
    int r = trial->disk.paths ? trial->disk.paths(trial->disk.user, trial->key, &tried) : 0;
    for (unsigned p = 0; p < tried.paths.count; p++) {
        good += tried.results[p] == 0;
        if (tried.results[p] == HF_PR_CONFLICT || tried.results[p] == -EOPNOTSUPP)
            refuses = tried.paths.list[p].name;
        else if (tried.results[p] != 0)
            dead = tried.paths.list[p].name;
    }
    said->result = HF_TRIAL_OK;
    if (!tried.paths.map)
        SAY(said, "registered");
    else if (refuses || (r == HF_PR_CONFLICT && good))
        said->result = HF_TRIAL_FAILED;
    else if (dead)
        SAY(said,
            "reservation key registered on %u of %u paths; %s is not responding and was not tested",
            good, tried.paths.count, dead);
    else
        SAY(said, "reservation key registered on each of %u paths", good);
    if (said->result == HF_TRIAL_FAILED && refuses)
        SAY(said, "path %s rejected the reservation key, so writes over that path would fail",
            refuses);
    else if (said->result == HF_TRIAL_FAILED)
        SAY(said,
            "%u paths accepted the reservation key, but the disk lists fewer; check that all paths "
            "lead to one disk",
            good);
}

void hf_trial_tell_preempt(struct hf_trial *trial, const char *from)
{
    struct hf_trial_said *said = &trial->said[HF_TRIAL_PREEMPT];
    said->result = trial->abortless && !trial->no_abort ? HF_TRIAL_FAILED : HF_TRIAL_OK;
    if (said->result == HF_TRIAL_FAILED)
        SAY(said, "the array supports PREEMPT but not PREEMPT AND ABORT; set `fencing: [preempt, "
                  "{agent: ...}]`");
    else
        SAY(said, "reservation taken from %.64s%s", from,
            trial->abortless  ? " by PREEMPT; the array lacks PREEMPT AND ABORT"
            : trial->no_abort ? " by PREEMPT AND ABORT; you can use `fencing: [reservation]`"
                              : "");
}
