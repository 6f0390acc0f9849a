/* ship_session.c - the session in which archiving, backups and restores query the server. */
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "driver/engines/mariadb/access.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/mariadb/shipper.h"

#define OPEN_MS 60000U
#define SETUP "SET NAMES utf8mb4, wait_timeout = 31536000," HF_SQL_TIME_LIMIT "= 0"

/* A process works on one instance, so it has one connection. */
static struct {
    MYSQL *client;
    pid_t owner;
} session;

/* Without this the server logs "Aborted connection" after every job. */
static void disconnect(void)
{
    if (session.client && session.owner == getpid())
        mysql_close(session.client);
    session.client = NULL;
}

/* Replaces the current session only if the server accepts the new one. */
int hf_mariadb_ship_open(struct hf_ship *ship, const char *directory, const char *database)
{
    struct hf_mariadb own = {.database = database};
    while (hf_mariadb_open_at(&own, directory, hf_monotonic_ms() + OPEN_MS) == HF_ANSWER_NOT_YET)
        continue;
    if (!own.client) {
        int r = hf_ship_fail(ship, "%s", own.text);
        return own.error ? r : -ENOTCONN;
    }
    if (!session.owner)
        (void)atexit(disconnect);
    disconnect();
    session.owner = getpid();
    ship->connection = session.client = own.client;
    return mysql_query(own.client, SETUP) == 0 ? 0
                                               : hf_ship_fail(ship, "%s", mysql_error(own.client));
}

static int ask_once(struct hf_ship *ship, const char *statement, json_t *rows)
{
    MYSQL *client = ship->connection;
    MYSQL_RES *result = mysql_query(client, statement) == 0 ? mysql_store_result(client) : NULL;
    if (!result)
        return mysql_errno(client) ? hf_ship_fail(ship, "%s", mysql_error(client)) : 0;
    for (MYSQL_ROW row; rows && (row = mysql_fetch_row(result)) != NULL;) {
        json_t *cells = json_array();
        for (unsigned c = 0; c < mysql_num_fields(result); c++)
            (void)json_array_append_new(cells, row[c] ? hf_ship_string(row[c]) : json_null());
        (void)json_array_append_new(rows, cells);
    }
    mysql_free_result(result);
    return 0;
}

int hf_mariadb_ship_ask(struct hf_ship *ship, const char *statement, json_t *rows)
{
    int r = ask_once(ship, statement, rows);
    if (r == 0 || !ship->reconnects || mysql_ping(ship->connection) == 0)
        return r;
    r = hf_mariadb_ship_open(ship, hf_mariadb_ship_directory(ship).text, NULL);
    return r < 0 ? r : ask_once(ship, statement, rows);
}

int hf_mariadb_ship_rotate(struct hf_ship *ship)
{
    (void)mysql_query(ship->connection, "DO GET_LOCK(" HF_MARIADB_ROTATION_LOCK ", 3)");
    int r = hf_mariadb_ship_ask(ship, "FLUSH LOCAL BINARY LOGS", NULL);
    (void)mysql_query(ship->connection, "DO RELEASE_LOCK(" HF_MARIADB_ROTATION_LOCK ")");
    return r;
}
