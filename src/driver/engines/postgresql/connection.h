/*
 * connection.h - one libpq connection over an instance's Unix socket, every wait bounded.
 *
 * Happy path: hf_connection_open until HF_ANSWER_YES, then hf_connection_ask for each statement.
 * Both take the time until which they may wait; HF_ANSWER_NOT_YET leaves the work going on, and
 * the next call with the same purpose waits for the same answer.
 * Failure modes: HF_ANSWER_ERROR with a text and, when it was the server that said no, its
 * SQLSTATE; the connection is closed then, unless only the statement failed.
 *
 * Peer authentication looks at the effective user id at the time of connect(2): the caller takes
 * the engine's user before it opens the connection.
 */
#ifndef HF_DRIVER_CONNECTION_H
#define HF_DRIVER_CONNECTION_H

#include <stdbool.h>
#include <stdint.h>

#include <libpq-fe.h>

#include "base/strbuf.h"
#include "driver/engines/postgresql/replication/prepared.h"
#include "driver/engines/server/answer.h"

/* Startup options take precedence over ALTER ROLE and ALTER DATABASE. */
#define HF_SESSION_OPTIONS                                                                         \
    "-crole=none -cstatement_timeout=0 -clock_timeout=0 -cidle_in_transaction_session_timeout=0"
#define HF_SERVER_FULL "53300" /* SQLSTATE */

enum hf_connection_state {
    HF_CONNECTION_CLOSED,
    HF_CONNECTION_OPENING,
    HF_CONNECTION_IDLE,
    HF_CONNECTION_ASKING,
};

struct hf_connection {
    PGconn *pg;
    enum hf_connection_state state;
    PostgresPollingStatusType wants;
    const char *database; /* NULL = "postgres"; of the caller */
    const char *conninfo; /* of another server, in place of all else; its values are whole rows */
    bool read_only;       /* for questions of others: their statements change nothing */
    bool reserved;        /* if max_connections is reached, use a WAL sender, which also runs SQL */
    bool unauthenticated; /* the last error came from a rule in pg_hba.conf */
    bool as_sender;
    bool polls; /* set once it is open: it repeats Holdfast's own queries */
    struct hf_prepared prepared;
    char sqlstate[6];       /* of the last error, "" = it did not come from the server */
    char text[200];         /* of the last error, one line */
    char value[384];        /* first value of the last answer, "" = none */
    struct hf_strbuf *rows; /* gets a line for the first value of each row; NULL = nobody */
};

void hf_connection_init(struct hf_connection *connection);

/* Closes it without waiting for anything; also fit for one that never was opened. */
void hf_connection_close(struct hf_connection *connection);

enum hf_answer hf_connection_open(struct hf_connection *connection, const char *directory,
                                  uint16_t port, const char *user, uint64_t until_ms);

enum hf_answer hf_connection_ask(struct hf_connection *connection, const char *statement,
                                 uint64_t until_ms);

/* Waits until that time, or until the server says something on an idle connection, which means
 * that it ends it. */
void hf_connection_rest(struct hf_connection *connection, uint64_t until_ms);

/* Whether the last error means that the server's disk is full. */
bool hf_connection_found_disk_full(const struct hf_connection *connection);
/* Whether the server may not open a shared catalog, which every session needs. */
bool hf_connection_found_file_denied(const struct hf_connection *connection);

#endif
