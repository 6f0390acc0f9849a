/*
 * live.h - the part of a drill that a cluster in use can take: a swap with a safe copy and
 * back, a move there and back, the kill of the engine, a drain of its node.
 *
 * Each step waits for the end of the one before; what cannot be tried here is "not run", and the
 * report says why. Whatever happens, the instance is brought back to where it was at the beginning,
 * and a node that was drained is resumed.
 */
#ifndef HF_CLI_DRILL_LIVE_H
#define HF_CLI_DRILL_LIVE_H

#include <jansson.h>

#include "cli/drill/protocol.h"

/* How the test client connects. */
struct hf_drill_login {
    const struct hf_drill_protocol
        *protocol; /* NULL = there is no client, and no rows are counted */
    const char *conninfo;
    bool optional; /* if the client cannot commit, the drill runs without it */
};

/* Returns an exit code; with HF_EXIT_OK *ret_report is the report, the caller's. Progress goes to
 * standard error. */
int hf_drill_live(const char *instance, const struct hf_drill_login *login, json_t **ret_report);

#endif
