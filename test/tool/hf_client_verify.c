/*
 * hf_client_verify.c - reads the table back and has it compared with what was acknowledged.
 *
 * The table has no unique key that could hide a double, and it is read without its index, so that
 * an index that differs from the table hides nothing either.
 */
#include "hf_client.h"

#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

/* Each attempt that is given up leaves a slow server a process to start: the next has twice as
 * long. */
static PGconn *connect_until(const char *dsn, int deadline_ms)
{
    int64_t end_us = clock_monotonic_us() + (int64_t)deadline_ms * 1000;
    const char *const keys[] = {"dbname", "connect_timeout", "sslmode", "gssencmode", NULL};
    char patience[16];
    const char *const values[] = {dsn, patience, "disable", "disable", NULL};

    for (int patience_s = 4;;) {
        int64_t begin_us = clock_monotonic_us();

        snprintf(patience, sizeof patience, "%d", patience_s);
        PGconn *conn = PQconnectdbParams(keys, values, 1);

        if (PQstatus(conn) == CONNECTION_OK || clock_monotonic_us() > end_us)
            return conn;
        PQfinish(conn);
        if (clock_monotonic_us() - begin_us >= (int64_t)patience_s * 500000)
            patience_s *= 2;
        usleep(50000);
    }
}

static bool collect(PGconn *conn, struct found *found)
{
    char *line = NULL;
    int n;

    while ((n = PQgetCopyData(conn, &line, 0)) > 0) {
        found_add(found, strtoull(line, NULL, 10));
        PQfreemem(line);
    }
    return n == -1;
}

static bool read_table(PGconn *conn, const struct ledger *ledger, const char *table,
                       struct found *found)
{
    char sql[512];

    snprintf(sql, sizeof sql,
             "SET enable_indexscan = off; SET enable_bitmapscan = off; SET enable_indexonlyscan = "
             "off; COPY (SELECT id FROM %s WHERE id >= %" PRIu64 " AND id <= %" PRIu64
             ") TO STDOUT",
             table, ledger->count ? ledger->ids[0] : 0,
             ledger->count ? ledger->ids[ledger->count - 1] : 0);

    PGresult *result = PQexec(conn, sql);
    bool ok = PQresultStatus(result) == PGRES_COPY_OUT && collect(conn, found);

    PQclear(result);
    while ((result = PQgetResult(conn))) {
        ok = ok && PQresultStatus(result) == PGRES_COMMAND_OK;
        PQclear(result);
    }
    return ok;
}

bool verify(const struct ledger *ledger, const char *dsn, const char *table, int deadline_ms)
{
    struct found found = {0};
    PGconn *conn = connect_until(dsn, deadline_ms);
    bool read = PQstatus(conn) == CONNECTION_OK && read_table(conn, ledger, table, &found);
    bool good = found_compare(&found, ledger, read);

    if (!read)
        fprintf(stderr, "hf_client: cannot read %s: %s", table, PQerrorMessage(conn));
    PQfinish(conn);
    free(found.ids);
    return good;
}
