/* prepared.c - a session's least recently used query gives its slot to a new one. */
#include "driver/engines/postgresql/replication/prepared.h"

#include <string.h>

#define PLAIN_USES 2U /* before a query is prepared */

/* FNV-1a */
static uint64_t hash_of(const char *text)
{
    uint64_t hash = UINT64_C(0xcbf29ce484222325);
    for (; *text; text++)
        hash = (hash ^ (unsigned char)*text) * UINT64_C(0x100000001b3);
    return hash;
}

static unsigned find_slot(struct hf_prepared *prepared, uint64_t hash)
{
    unsigned oldest = 0;
    for (unsigned slot = 0; slot < HF_PREPARED_MAX; slot++) {
        if (prepared->of[slot].hash == hash)
            return slot;
        oldest = prepared->of[slot].used < prepared->of[oldest].used ? slot : oldest;
    }
    prepared->of[oldest].hash = hash;
    prepared->of[oldest].repeats = 0;
    return oldest;
}

const char *hf_prepared_text(struct hf_prepared *prepared, const char *statement,
                             struct hf_strbuf *buffer)
{
    if (prepared->failed || strncmp(statement, "SELECT ", strlen("SELECT ")) != 0 ||
        strchr(statement, ';'))
        return statement;
    unsigned slot = find_slot(prepared, hash_of(statement));
    struct hf_prepared_query *query = &prepared->of[slot];
    query->used = ++prepared->uses;
    if (query->repeats < PLAIN_USES) {
        query->repeats++;
        return statement;
    }
    if (query->repeats == PLAIN_USES) {
        if (query->allocated)
            hf_strbuf_addf(buffer, "DEALLOCATE holdfast_%u; ", slot);
        hf_strbuf_addf(buffer, "PREPARE holdfast_%u AS %s; ", slot, statement);
        query->allocated = true;
        query->repeats++;
    }
    hf_strbuf_addf(buffer, "EXECUTE holdfast_%u", slot);
    prepared->failed = !hf_strbuf_ok(buffer);
    return prepared->failed ? statement : buffer->data;
}
