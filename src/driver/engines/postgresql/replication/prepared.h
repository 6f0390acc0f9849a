/* prepared.h - prepares the queries that a polling session repeats, to save their planning. */
#ifndef HF_DRIVER_POSTGRESQL_REPLICATION_PREPARED_H
#define HF_DRIVER_POSTGRESQL_REPLICATION_PREPARED_H

#include <stdbool.h>
#include <stdint.h>

#include "base/strbuf.h"

#define HF_PREPARED_MAX 24U

/* Of one session. Starts zeroed. */
struct hf_prepared {
    struct hf_prepared_query {
        uint64_t hash, used;
        unsigned repeats;
        bool allocated; /* the server has a statement with this slot's name */
    } of[HF_PREPARED_MAX];
    uint64_t uses;
    bool failed; /* set this after an error: the server may lack the latest statement */
};

/* Returns what to send for that statement, which may be the contents of *buffer. */
const char *hf_prepared_text(struct hf_prepared *prepared, const char *statement,
                             struct hf_strbuf *buffer);

#endif
