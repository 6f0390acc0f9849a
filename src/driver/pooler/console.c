/*
 * console.c - one libpq connection to PgBouncer's admin console, every wait bounded.
 *
 * Happy path: open, then one simple query at a time. Failure modes: the pooler refuses a command ->
 * why has its words, and the connection stays; no answer, or the connection breaks -> it is reset,
 * so that nothing that was sent arrives later.
 */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "base/environment.h"
#include "base/file.h"
#include "base/strbuf.h"
#include "driver/pooler/inside.h"

#define KEYS_MAX 20u

void hf_pooler_rest(int ms)
{
    (void)poll(NULL, 0, ms);
}

void hf_console_close(struct hf_console *console)
{
    struct linger reset = {.l_onoff = 1};
    if (console->pg && console->asking)
        (void)setsockopt(PQsocket(console->pg), SOL_SOCKET, SO_LINGER, &reset, sizeof(reset));
    PQfinish(console->pg);
    console->pg = NULL;
    console->asking = false;
}

/* Its first line, without where libpq went: the label says that. */
static void keep_why(struct hf_console *console, const char *message)
{
    const char *failed = strstr(message, " failed: ");
    if (failed && strncmp(message, "connection to server", 20) == 0)
        message = failed + strlen(" failed: ");
    if (strncmp(message, "FATAL:  ", 8) == 0 || strncmp(message, "ERROR:  ", 8) == 0) {
        console->refused = true;
        message += 8;
    }
    (void)snprintf(console->why, sizeof(console->why), "%.*s", (int)strcspn(message, "\n"),
                   message);
}

/* message: NULL = libpq's. */
static bool fail(struct hf_console *console, const char *message)
{
    console->refused = PQstatus(console->pg) == CONNECTION_BAD && console->pg &&
                       PQconnectionNeedsPassword(console->pg);
    keep_why(console, message ? message : PQerrorMessage(console->pg));
    hf_console_close(console);
    return false;
}

static PGconn *begin(const json_t *login)
{
    const char *keys[KEYS_MAX] = {"dbname", "application_name", "gssencmode", "passfile",
                                  HF_LIBPQ_TLS_KEYS};
    const char *values[KEYS_MAX] = {"pgbouncer", "holdfast", "disable", HF_NO_FILE,
                                    HF_LIBPQ_TLS_VALUES};
    const char *key = NULL;
    json_t *value = NULL;
    unsigned count = 0;
    /* An existing pooler that is verified without sslrootcert depends on libpq's own file. */
    bool verifies = strstr(hf_json_text(login, "sslmode"), "verify") != NULL;
    for (; keys[count]; count++)
        values[count] = verifies && strcmp(keys[count], "sslrootcert") == 0 ? NULL : values[count];
    json_object_foreach((json_t *)(uintptr_t)login, key, value)
    {
        if (count + 1 >= KEYS_MAX)
            break;
        keys[count] = key;
        values[count++] = json_string_value(value);
    }
    return PQconnectStartParams(keys, values, 0);
}

bool hf_console_open(struct hf_console *console, const json_t *login, uint64_t until_ms)
{
    PostgresPollingStatusType wants = PGRES_POLLING_WRITING;
    console->pg = begin(login);
    while (wants != PGRES_POLLING_OK) {
        if (wants == PGRES_POLLING_FAILED || PQstatus(console->pg) == CONNECTION_BAD)
            return fail(console, NULL);
        if (!hf_file_wait(PQsocket(console->pg), wants == PGRES_POLLING_READING ? POLLIN : POLLOUT,
                          until_ms))
            return fail(console, "timed out");
        wants = PQconnectPoll(console->pg);
    }
    return true;
}

/* The console counts the quotes, and takes 63 bytes: the longest names go only without. */
static void add_name(struct hf_strbuf *out, const char *name)
{
    bool plain = name[0] && !name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789_")];
    hf_strbuf_add(out, plain ? " " : " \"");
    for (; *name; name++)
        hf_strbuf_addf(out, *name == '"' ? "\"%c" : "%c", *name);
    hf_strbuf_add(out, plain ? "" : "\"");
}

bool hf_console_send(struct hf_console *console, const char *command, const char *database)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    hf_strbuf_add(&text, command);
    if (database)
        add_name(&text, database);
    if (!console->pg)
        return false;
    if (!hf_strbuf_ok(&text)) /* without its name it would be for all databases */
        return fail(console, "out of memory");
    console->asking = true;
    return PQsendQuery(console->pg, text.data) || fail(console, NULL);
}

PGresult *hf_console_wait(struct hf_console *console, uint64_t until_ms)
{
    PGresult *first = NULL, *result = NULL;
    do {
        while (console->pg && PQisBusy(console->pg)) {
            if (!hf_file_wait(PQsocket(console->pg), POLLIN, first ? until_ms + 100 : until_ms))
                break;
            if (!PQconsumeInput(console->pg))
                (void)fail(console, NULL);
        }
        if (!console->pg || PQisBusy(console->pg)) {
            if (first && console->pg)
                (void)fail(console, "the response was incomplete");
            PQclear(first);
            return NULL;
        }
        result = PQgetResult(console->pg);
        if (first)
            PQclear(result);
        else
            first = result;
    } while (result);
    console->asking = console->refused = false;
    if (PQresultStatus(first) == PGRES_TUPLES_OK || PQresultStatus(first) == PGRES_COMMAND_OK)
        return first;
    keep_why(console, PQerrorMessage(console->pg));
    PQclear(first);
    return NULL;
}

PGresult *hf_console_ask(struct hf_console *console, const char *command, const char *database,
                         uint64_t until_ms)
{
    if (!hf_console_send(console, command, database))
        return NULL;
    PGresult *result = hf_console_wait(console, until_ms);
    if (console->asking)
        (void)fail(console, "timed out");
    return result;
}

const char *hf_cell(const PGresult *rows, int row, const char *column)
{
    int number = PQfnumber(rows, column);
    return number < 0 ? "" : PQgetvalue(rows, row, number);
}

long hf_cell_number(const PGresult *rows, int row, const char *column)
{
    return strtol(hf_cell(rows, row, column), NULL, 10);
}
