/*
 * admit_lacks.h - what nodes lack for an instance says nothing of another definition of it.
 */
#ifndef HF_CLI_PLAN_ADMIT_LACKS_H
#define HF_CLI_PLAN_ADMIT_LACKS_H

#include <jansson.h>

#include "cli/plan/admit_plan.h"

/* Takes out of status, the data of that answer, each `could_not` that was found for something that
 * the action's file changes. in_force: the text of the present configuration. */
void hf_admit_forget_lacks(const char *in_force, const struct hf_admit_action *action,
                           json_t *status);

#endif
