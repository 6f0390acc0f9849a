/*
 * copy_errant.c - removes the GTIDs of maintenance statements that were run on a replica.
 *
 * FLUSH PRIVILEGES or ANALYZE TABLE changes no rows, but takes the sequence number of the primary's
 * next transaction, which stops replication. If all local transactions are of this kind, the
 * replica's binary log is cut after the last replicated transaction. A replica gets a new server_id
 * with each edition, so every GTID with its current server_id is local.
 */
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/mariadb/shipper.h"

#define ASK_MS 5000u

/* Columns of SHOW BINLOG EVENTS. */
enum { EVENT_OFFSET = 1, EVENT_TYPE = 2, EVENT_SERVER = 3, EVENT_INFO = 5 };

struct history {
    struct hf_ship_path file, state;
    unsigned long server;
    uint64_t local, harmless;      /* transactions found so far */
    struct hf_mariadb_log_end end; /* the first local one */
    bool replicated;               /* a file that was read has a replicated transaction */
    bool interleaved;              /* such a transaction, of another domain, follows a local one */
};

static void take_cell(void *user, const char *column, const char *value)
{
    struct history *history = user;
    if (!strcmp(column, "File"))
        history->file = hf_ship_path("%s", value);
    else if (!strcmp(column, "state"))
        history->state = hf_ship_path("%s", value);
    else if (!strcmp(column, "server"))
        history->server = strtoul(value, NULL, 10);
}

static bool read_history(struct hf_mariadb *own, const struct hf_driver_request *request,
                         struct history *ret)
{
    uint64_t until_ms = hf_monotonic_ms() + ASK_MS;
    own->each = take_cell;
    own->user = ret;
    bool read = hf_mariadb_do(own, request, "SHOW MASTER STATUS", until_ms) &&
                hf_mariadb_do(own, request,
                              "SELECT @@gtid_binlog_state AS state, @@global.server_id AS server",
                              until_ms);
    own->each = NULL;
    own->user = NULL;
    return read && !strpbrk(ret->file.text, "'\\");
}

bool hf_mariadb_is_harmless(const char *statement)
{
    static const char *const verbs[] = {"FLUSH ", "ANALYZE TABLE", "OPTIMIZE TABLE"};
    const char *after_use = strncmp(statement, "use `", 5) == 0 ? strstr(statement, "`; ") : NULL;
    if (after_use)
        statement = after_use + 3;
    for (size_t v = 0; v < sizeof(verbs) / sizeof(verbs[0]); v++) {
        if (strncasecmp(statement, verbs[v], strlen(verbs[v])) == 0)
            return true;
    }
    return false;
}

/* Reads row by row, because a binary log can be larger than the available memory. */
static bool count_local(MYSQL *client, struct history *history, unsigned number)
{
    const char *name = history->file.text;
    struct hf_ship_path query = hf_ship_path("SHOW BINLOG EVENTS IN '%.*s.%06u'",
                                             (int)(strrchr(name, '.') - name), name, number);
    MYSQL_RES *events = mysql_query(client, query.text) == 0 ? mysql_use_result(client) : NULL;
    if (!events)
        return false;
    history->interleaved |= history->replicated;
    for (MYSQL_ROW row; (row = mysql_fetch_row(events)) != NULL;) {
        bool begins = !strcmp(row[EVENT_TYPE], "Gtid");
        if (strtoul(row[EVENT_SERVER], NULL, 10) != history->server) {
            history->replicated |= begins;
            history->interleaved |= begins && history->end.file == number;
            continue;
        }
        if (begins && history->end.file != number) {
            history->end.file = number;
            history->end.offset = strtoll(row[EVENT_OFFSET], NULL, 10);
        }
        history->local += begins;
        history->harmless +=
            !strcmp(row[EVENT_TYPE], "Query") && hf_mariadb_is_harmless(row[EVENT_INFO]);
    }
    bool complete = mysql_errno(client) == 0;
    mysql_free_result(events);
    return complete;
}

/* Adds the logged GTIDs of other servers to *replicated. Returns the number of later, local ones.
 */
static uint64_t split_state(const struct history *history, struct hf_gtids *replicated)
{
    struct hf_ship_path state = history->state;
    struct hf_gtids all = *replicated;
    for (char *rest = state.text; rest;) {
        const char *gtid = strsep(&rest, ","), *server = strchr(gtid, '-');
        if (!server || !hf_gtids_add(&all, gtid))
            return 0;
        if (strtoul(server + 1, NULL, 10) != history->server)
            (void)hf_gtids_add(replicated, gtid);
    }
    return hf_gtids_sum(&all) - hf_gtids_sum(replicated);
}

/* Consumers can resume from the GTIDs of earlier primaries only if the state still lists them. The
 * position comes last, because the last entry of a domain counts as its newest. */
static struct hf_ship_path replicated_state(const struct history *history, const char *position)
{
    struct hf_ship_path state = history->state, kept = {""};
    for (char *rest = state.text; rest;) {
        const char *gtid = strsep(&rest, ","), *server = strchr(gtid, '-');
        if (server && strtoul(server + 1, NULL, 10) != history->server)
            kept = hf_ship_path("%s%s,", kept.text, gtid);
    }
    return hf_ship_path("%s%s", kept.text, position);
}

bool hf_mariadb_set_position(struct hf_mariadb *own, const struct hf_driver_request *request,
                             const char *position)
{
    uint64_t until_ms = hf_monotonic_ms() + 6ull * ASK_MS;
    return hf_mariadb_do(own, request,
                         hf_ship_path("SET GLOBAL gtid_slave_pos = '%s'", position).text,
                         until_ms) &&
           hf_mariadb_do(own, request,
                         hf_ship_path("SET GLOBAL gtid_binlog_state = '%s'", position).text,
                         until_ms);
}

bool hf_mariadb_reset_log(struct hf_mariadb *own, const struct hf_driver_request *request,
                          struct hf_data_verdict verdict, const char *position)
{
    HF_ASSERT(hf_verdict_discards(verdict));
    return hf_mariadb_do(own, request, "RESET MASTER", hf_monotonic_ms() + 6ull * ASK_MS) &&
           hf_mariadb_set_position(own, request, position);
}

bool hf_mariadb_drop_errant(struct hf_mariadb *own, const struct hf_driver_request *request)
{
    struct history history = {0}, later = {0};
    struct hf_replica replica;
    char position[HF_GTID_TEXT];
    if (!hf_mariadb_replica_look(own, request, &replica) || !read_history(own, request, &history))
        return false;
    uint64_t errant = split_state(&history, &replica.applied);
    unsigned number = hf_mariadb_file_number(history.file.text);
    while (number && history.local < errant && count_local(own->client, &history, number))
        number--;
    const struct hf_data_case data = {
        .contents = HF_CONTENTS_CURRENT,
        .relation = errant ? HF_RELATION_DIVERGED : HF_RELATION_CONTAINED,
        .harmless = history.local == errant && history.harmless == errant};
    struct hf_data_verdict verdict = hf_data_judge(&data);
    if (verdict.action != HF_VERDICT_REWIND)
        return true;
    if (!read_history(own, request, &later) || strcmp(history.state.text, later.state.text) != 0)
        return false;
    hf_gtids_text(&replica.applied, position);
    struct hf_ship_path state = replicated_state(&history, position);
    history.end.position = position;
    history.end.state = state.text;
    return history.interleaved ? hf_mariadb_reset_log(own, request, verdict, position)
                               : hf_mariadb_cut_log(own, request, verdict, &history.end);
}
