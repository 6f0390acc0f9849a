/*
 * hf_mariadb_client.c - commits rows to a MariaDB server without pause, and tells what was lost.
 *
 * One row is one transaction, acknowledged when the server said so, and only then. A connection
 * that fails, or is silent for two seconds, is made anew, and the row that was under way is given
 * up: it may be in the table or not. What was acknowledged must be there, once.
 *
 *   hf_mariadb_client ADDRESS USER FILE    SIGTERM: stop, read the table back and compare
 *
 * Output and FILE as hf_client has them. Exit: 0 fine, 1 rows lost, doubled or not to be read.
 */
#include "hf_client.h"

#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <mysql.h>

enum { SILENT_S = 2, PAUSE_US = 10000, NEXT_US = 20000, READ_MS = 30000, GAP_MS = 100 };

static volatile sig_atomic_t ended;

static void end(int number)
{
    (void)number;
    ended = 1;
}

static MYSQL *connect_to(char *const argv[], struct ledger *ledger)
{
    const unsigned patience = SILENT_S;
    MYSQL *client = mysql_init(NULL);

    if (!client)
        abort();
    mysql_options(client, MYSQL_OPT_CONNECT_TIMEOUT, &patience);
    mysql_options(client, MYSQL_OPT_READ_TIMEOUT, &patience);
    mysql_options(client, MYSQL_OPT_WRITE_TIMEOUT, &patience);
    if (mysql_real_connect(client, argv[1], argv[2], "", "hf", 0, NULL, 0) &&
        mysql_query(client, "CREATE TABLE IF NOT EXISTS hf_rows (id BIGINT NOT NULL) "
                            "ENGINE=InnoDB") == 0)
        return client;
    ledger_event(ledger, "error", mysql_error(client));
    mysql_close(client);
    return NULL;
}

static bool write_row(MYSQL *client, struct ledger *ledger, uint64_t id)
{
    char sql[96];

    snprintf(sql, sizeof sql, "INSERT INTO hf_rows (id) VALUES (%" PRIu64 ")", id);
    if (mysql_query(client, sql) == 0) {
        ledger_acknowledge(ledger, id);
        return true;
    }
    ledger_event(ledger, "error", mysql_error(client));
    return false;
}

static bool read_table(char *const argv[], struct ledger *ledger, struct found *found)
{
    int64_t until_us = clock_monotonic_us() + (int64_t)READ_MS * 1000;
    MYSQL *client = NULL;
    char sql[96];
    MYSQL_ROW row;

    while (!(client = connect_to(argv, ledger)) && clock_monotonic_us() < until_us)
        usleep(NEXT_US);
    snprintf(sql, sizeof sql, "SELECT id FROM hf_rows WHERE id >= %" PRIu64,
             ledger->count ? ledger->ids[0] : 0);
    MYSQL_RES *result = client && mysql_query(client, sql) == 0 ? mysql_store_result(client) : NULL;
    while (result && (row = mysql_fetch_row(result)))
        found_add(found, strtoull(row[0], NULL, 10));
    bool read = result != NULL;
    mysql_free_result(result);
    if (client)
        mysql_close(client);
    return read;
}

int main(int argc, char **argv)
{
    struct ledger ledger = {.gap_ms = GAP_MS, .log = stdout};
    struct found found = {0};
    uint64_t id = (uint64_t)clock_wall_ms() * 1000000;
    MYSQL *client = NULL;

    if (argc != 4 || !(ledger.acknowledged = fopen(argv[3], "ae"))) {
        fputs("usage: hf_mariadb_client ADDRESS USER FILE\n", stderr);
        return 2;
    }
    signal(SIGTERM, end);
    signal(SIGPIPE, SIG_IGN);
    while (!ended) {
        if (!client && !(client = connect_to(argv, &ledger))) {
            usleep(NEXT_US);
            continue;
        }
        if (!write_row(client, &ledger, ++id)) {
            mysql_close(client);
            client = NULL;
        }
        usleep(PAUSE_US);
    }
    if (client)
        mysql_close(client);
    ledger_summary(&ledger);
    return found_compare(&found, &ledger, read_table(argv, &ledger, &found)) ? 0 : 1;
}
