/* gtid.c - walks through the intervals of a GTID set. */
#include "driver/engines/mysql/gtid.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/cut.h"

struct interval {
    const char *rest;
    char uuid[HF_MYSQL_UUID_SIZE];
    bool tagged;
    uint64_t first, last;
};

static bool next(struct interval *at)
{
    while (*at->rest) {
        bool continues = *at->rest == ':';
        const char *word = at->rest + (continues ? 1 : strspn(at->rest, ", \n"));
        size_t length = strcspn(word, ":, \n");
        char *end = NULL;
        at->rest = word + length;
        if (!continues) {
            hf_cut(at->uuid, sizeof(at->uuid), "%.*s", (int)length, word);
            at->tagged = false;
        } else if (!isdigit((unsigned char)*word)) {
            at->tagged = true;
        } else {
            at->first = strtoull(word, &end, 10);
            at->last = *end == '-' ? strtoull(end + 1, NULL, 10) : at->first;
            if (at->first <= at->last)
                return true;
        }
    }
    return false;
}

uint64_t hf_mysql_count(const char *set, const char *uuid)
{
    uint64_t count = 0;
    for (struct interval at = {.rest = set}; next(&at);) {
        if (!uuid || strcmp(at.uuid, uuid) == 0)
            count += at.last - at.first + 1;
    }
    return count;
}

bool hf_mysql_contains(const char *set, const struct hf_mysql_gtid *gtid)
{
    for (struct interval at = {.rest = set}; next(&at);) {
        if (!at.tagged && at.first <= gtid->number && gtid->number <= at.last &&
            strcmp(at.uuid, gtid->uuid) == 0)
            return true;
    }
    return false;
}

struct hf_mysql_gtid hf_mysql_first(const char *set, const char *prefix)
{
    struct hf_mysql_gtid gtid = {"", 0};
    for (struct interval at = {.rest = set}; !gtid.number && next(&at);) {
        if (!at.tagged && strncmp(at.uuid, prefix, strlen(prefix)) == 0) {
            memcpy(gtid.uuid, at.uuid, sizeof(gtid.uuid));
            gtid.number = at.first;
        }
    }
    return gtid;
}
