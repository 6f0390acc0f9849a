/*
 * facts.h - what `systemctl show` says of units. Pure.
 */
#ifndef HF_GUARD_FACTS_H
#define HF_GUARD_FACTS_H

#include "guard/decide.h"
#include "guard/settings.h"

#define HF_GUARD_PROPERTIES                                                                        \
    "Id,LoadState,ActiveState,FreezerState,Job,Result,ExecMainStatus,WatchdogUSec,InvocationID,"   \
    "User,After,RequiredBy,BoundBy,ConsistsOf,ExecMainStartTimestampMonotonic,"                    \
    "InactiveExitTimestampMonotonic,InactiveEnterTimestampMonotonic"

struct hf_guard_shown {
    struct hf_guard_facts facts;
    char id[HF_GUARD_TEXT_MAX]; /* its own name; it may have been asked for by another */
    char user[HF_GUARD_TEXT_MAX];
};

/* text has a paragraph for each of count units, and is cut up. False: it has not. */
bool hf_guard_facts_parse(char *text, unsigned count, struct hf_guard_shown *ret);

#endif
