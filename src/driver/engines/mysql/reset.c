/*
 * reset.c - notices RESET BINARY LOGS AND GTIDS on a replica.
 *
 * The replica keeps its rows, but would report too few transactions in an election, and would fetch
 * the old ones again. A file has a lower bound for the number of executed transactions, and one of
 * their GTIDs. After a reset, the bound is UINT64_MAX until the replica is rebuilt or promoted.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "driver/engines/mysql/mysql.h"
#include "driver/engines/server/copy.h"
#include "driver/ship/ship.h"

#define EXECUTED_FILE "holdfast.gtids.executed"

static uint64_t read_bound(const struct hf_driver_request *request, struct hf_mysql_gtid *ret)
{
    char text[HF_MYSQL_UUID_SIZE + 64] = "";
    char *rest = NULL;
    (void)hf_server_read_file(request->engine.user, request->engine.data, EXECUTED_FILE, text,
                              sizeof(text));
    uint64_t bound = strtoull(text, &rest, 10);
    *ret = hf_mysql_first(rest + strspn(rest, " "), "");
    return bound;
}

bool hf_mysql_was_reset(const struct hf_driver_request *request, const char *executed)
{
    struct hf_mysql_gtid witness;
    return read_bound(request, &witness) == UINT64_MAX ||
           (witness.number && !hf_mysql_contains(executed, &witness));
}

bool hf_mysql_watch_reset(const struct hf_driver_request *request, const char *executed,
                          uint64_t count)
{
    struct hf_mysql_gtid witness;
    uint64_t bound = read_bound(request, &witness);
    bool reset = count < bound || (witness.number && !hf_mysql_contains(executed, &witness));
    if (bound == UINT64_MAX || (!reset && count <= 2 * bound))
        return true;
    witness = hf_mysql_first(executed, HF_MYSQL_IDENTITY);
    struct hf_ship_path text = hf_ship_path("%" PRIu64 " %s:%" PRIu64, reset ? UINT64_MAX : count,
                                            witness.uuid, witness.number);
    return hf_copy_data_write(request, EXECUTED_FILE, text.text) == 0;
}

void hf_mysql_forget_reset(const struct hf_driver_request *request)
{
    (void)hf_copy_data_remove(request, EXECUTED_FILE);
}
