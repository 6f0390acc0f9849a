#include "cli/drill/client.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libpq-fe.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/child.h"
#include "base/clock.h"

enum {
    REACH_MS = 250,    /* for the kernel of a server that is there */
    CONNECT_MS = 5000, /* a busy server gets time to answer: each attempt costs it a process */
    ANSWER_MS = 5000,  /* one that is gone needs none: who takes over resets its connections */
    AGAIN_MS = 20,
    TABLE_MAX = 48,
    TROUBLE_MAX = 200,
};

/* What the process tells, after each row and each trouble. */
struct note {
    int64_t rows;               /* acknowledged since it began */
    int64_t last_ms;            /* wall clock of the last one */
    int64_t gap_ms, gap_end_ms; /* the longest since the last note that was taken */
    char trouble[TROUBLE_MAX];  /* the last one */
};

struct hf_drill_client {
    struct hf_child child; /* sends notes */
    char *conninfo;
    char table[TABLE_MAX];
    struct note seen;
};

/* ---- The process that writes ---- */

/* It never waits for who listens: what finds no room is told along with the next note. */
static void tell(int to, struct note *note)
{
    if (write(to, note, sizeof(*note)) == (ssize_t)sizeof(*note))
        note->gap_ms = 0;
    else if (errno != EAGAIN)
        _exit(0); /* nobody listens any more */
}

static void tell_row(int to, struct note *note)
{
    int64_t now_ms = (int64_t)hf_wall_ms();
    note->rows++;
    if (now_ms - note->last_ms > note->gap_ms) {
        note->gap_ms = now_ms - note->last_ms;
        note->gap_end_ms = now_ms;
    }
    note->last_ms = now_ms;
    tell(to, note);
}

static void tell_trouble(int to, struct note *note, const char *trouble)
{
    (void)snprintf(note->trouble, sizeof(note->trouble), "%.*s", (int)strcspn(trouble, "\n"),
                   trouble);
    tell(to, note);
}

/* Waits for the socket until end_ms. */
static bool ready(PGconn *conn, short events, uint64_t end_ms)
{
    struct pollfd fd = {.fd = PQsocket(conn), .events = events};
    int left = hf_left_ms(end_ms);
    return left > 0 && poll(&fd, 1, left) > 0;
}

/* The drill stops and kills the server on purpose, so its notices are expected. */
static void ignore_notice(void *user, const char *message)
{
    (void)user;
    (void)message;
}

static PGconn *connect_within(const char *conninfo, unsigned wait_ms)
{
    uint64_t begin_ms = hf_monotonic_ms();
    PGconn *conn = PQconnectStart(conninfo);
    (void)PQsetNoticeProcessor(conn, ignore_notice, NULL);
    PostgresPollingStatusType step = PGRES_POLLING_WRITING;
    while (conn && PQstatus(conn) != CONNECTION_BAD && step != PGRES_POLLING_OK &&
           step != PGRES_POLLING_FAILED) {
        unsigned most_ms = PQstatus(conn) == CONNECTION_STARTED ? REACH_MS : wait_ms;
        if (!ready(conn, step == PGRES_POLLING_READING ? POLLIN : POLLOUT, begin_ms + most_ms))
            break;
        step = PQconnectPoll(conn);
    }
    return conn;
}

/* Sends a statement and waits for its end. False: it failed, or no answer came in time. */
static bool ask(PGconn *conn, const char *sql, unsigned wait_ms)
{
    uint64_t end_ms = hf_monotonic_ms() + wait_ms;
    bool good = PQsendQuery(conn, sql) == 1;
    for (PGresult *result = NULL; good;) {
        while (good && PQisBusy(conn))
            good = ready(conn, POLLIN, end_ms) && PQconsumeInput(conn);
        result = good ? PQgetResult(conn) : NULL;
        if (!result)
            return good;
        ExecStatusType status = PQresultStatus(result);
        good = status == PGRES_COMMAND_OK || status == PGRES_TUPLES_OK;
        PQclear(result);
    }
    return false;
}

static bool make_table(PGconn *conn, const char *table)
{
    char sql[160];
    (void)snprintf(sql, sizeof(sql), "CREATE TABLE IF NOT EXISTS %s (id bigint PRIMARY KEY)",
                   table);
    return ask(conn, sql, CONNECT_MS);
}

/* Rows through one connection, until something is wrong with it. */
static void write_rows(PGconn *conn, const char *table, int to, struct note *note)
{
    char sql[160];
    for (;;) {
        (void)snprintf(sql, sizeof(sql),
                       "INSERT INTO %s VALUES (%" PRId64 ") ON CONFLICT DO NOTHING", table,
                       note->rows + 1);
        if (!ask(conn, sql, ANSWER_MS))
            return;
        tell_row(to, note);
        (void)poll(NULL, 0, 2);
    }
}

_Noreturn static int write_for_ever(void *user, int to)
{
    const struct hf_drill_client *client = user;
    const char *conninfo = client->conninfo, *table = client->table;
    struct note note = {.last_ms = (int64_t)hf_wall_ms()};
    (void)fcntl(to, F_SETFL, O_NONBLOCK);
    for (bool made = false;;) {
        PGconn *conn = connect_within(conninfo, CONNECT_MS);
        bool good = conn && PQstatus(conn) == CONNECTION_OK;
        made = made || (good && make_table(conn, table));
        if (good && made)
            write_rows(conn, table, to, &note);
        tell_trouble(to, &note, conn ? PQerrorMessage(conn) : "out of memory");
        PQfinish(conn);
        (void)poll(NULL, 0, AGAIN_MS);
    }
}

/* ---- Who listens ---- */

int hf_drill_client_start(const char *conninfo, struct hf_drill_client **ret)
{
    struct hf_drill_client *client = calloc(1, sizeof(*client));
    if (!client)
        return -ENOMEM;
    const struct hf_child_spec spec = {.run = write_for_ever,
                                       .user = client,
                                       .fd = HF_CHILD_PIPE,
                                       .flags =
                                           HF_CHILD_INHERIT | HF_CHILD_TIED | HF_CHILD_NO_SIGPIPE};
    client->conninfo = strdup(conninfo);
    (void)snprintf(client->table, sizeof(client->table), "holdfast_drill_%d", (int)getpid());
    int r = client->conninfo ? hf_child_spawn(&spec, &client->child) : -ENOMEM;
    if (r < 0) {
        free(client->conninfo);
        free(client);
        return r;
    }
    *ret = client;
    return 0;
}

/* Takes one note, waiting at most wait_ms. False: none came, or the process is gone. */
static bool take(struct hf_drill_client *client, int wait_ms)
{
    struct note note;
    struct pollfd fd = {.fd = client->child.fd, .events = POLLIN};
    if (poll(&fd, 1, wait_ms) <= 0 || read(client->child.fd, &note, sizeof(note)) != sizeof(note))
        return false;
    if (note.gap_ms < client->seen.gap_ms) {
        note.gap_ms = client->seen.gap_ms;
        note.gap_end_ms = client->seen.gap_end_ms;
    }
    client->seen = note;
    return true;
}

static void take_all(struct hf_drill_client *client)
{
    while (take(client, 0)) {
    }
}

bool hf_drill_client_wait(struct hf_drill_client *client, int64_t rows, int wait_ms)
{
    take_all(client);
    int64_t wanted = client->seen.rows + rows;
    uint64_t end_ms = hf_monotonic_ms() + (uint64_t)wait_ms;
    while (client->seen.rows < wanted) {
        int left = hf_left_ms(end_ms);
        if (left == 0 || !take(client, left))
            return false;
    }
    return true;
}

int64_t hf_drill_client_gap(struct hf_drill_client *client, int64_t *ret_end_ms)
{
    take_all(client);
    int64_t gap_ms = client->seen.gap_ms;
    *ret_end_ms = client->seen.gap_end_ms;
    client->seen.gap_ms = 0;
    return gap_ms;
}

const char *hf_drill_client_trouble(const struct hf_drill_client *client)
{
    return client->seen.trouble;
}

static int64_t count_rows(PGconn *conn, const struct hf_drill_client *client)
{
    char sql[160];
    (void)snprintf(sql, sizeof(sql), "SELECT count(*) FROM %s WHERE id <= %" PRId64, client->table,
                   client->seen.rows);
    PGresult *result = PQexec(conn, sql);
    bool good = PQresultStatus(result) == PGRES_TUPLES_OK && PQntuples(result) == 1;
    int64_t present = good ? strtoll(PQgetvalue(result, 0, 0), NULL, 10) : -1;
    PQclear(result);
    return present;
}

static int64_t look_for_rows(const struct hf_drill_client *client)
{
    char sql[96];
    uint64_t end_ms = hf_monotonic_ms() + 4 * CONNECT_MS;
    int64_t present = -1;
    PGconn *conn = connect_within(client->conninfo, CONNECT_MS);
    while (PQstatus(conn) != CONNECTION_OK && hf_monotonic_ms() < end_ms) {
        PQfinish(conn);
        (void)poll(NULL, 0, AGAIN_MS);
        conn = connect_within(client->conninfo, CONNECT_MS);
    }
    if (PQstatus(conn) == CONNECTION_OK) {
        present = count_rows(conn, client);
        (void)snprintf(sql, sizeof(sql), "DROP TABLE IF EXISTS %s", client->table);
        PQclear(PQexec(conn, sql));
    }
    PQfinish(conn);
    return present;
}

struct hf_drill_count hf_drill_client_end(struct hf_drill_client *client)
{
    struct hf_drill_count count = {0};
    if (!client)
        return count;
    (void)hf_child_stop(&client->child);
    take_all(client);
    (void)close(client->child.fd);
    count.acknowledged = client->seen.rows;
    count.present = client->seen.rows ? look_for_rows(client) : 0;
    free(client->conninfo);
    free(client);
    return count;
}
