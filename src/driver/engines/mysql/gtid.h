/*
 * gtid.h - reads a GTID set as MySQL prints it: UUID:1-5:7,UUID:1-2:TAG:1-3.
 *
 * The server does all arithmetic on sets, so the intervals of a set do not overlap.
 */
#ifndef HF_DRIVER_MYSQL_GTID_H
#define HF_DRIVER_MYSQL_GTID_H

#include <stdbool.h>
#include <stdint.h>

#define HF_MYSQL_UUID_SIZE 37U
/* An empty transaction with such a UUID identifies a database in all its copies (history.c). */
#define HF_MYSQL_IDENTITY "686f6c64-6661-7374-"

struct hf_mysql_gtid {
    char uuid[HF_MYSQL_UUID_SIZE]; /* "" = none */
    uint64_t number;
};

/* The number of transactions from one UUID, or from all if uuid is NULL. */
uint64_t hf_mysql_count(const char *set, const char *uuid);

/* A GTID with a tag never matches. */
bool hf_mysql_contains(const char *set, const struct hf_mysql_gtid *gtid);

/* The first GTID without a tag whose UUID begins with the prefix. */
struct hf_mysql_gtid hf_mysql_first(const char *set, const char *prefix);

#endif
