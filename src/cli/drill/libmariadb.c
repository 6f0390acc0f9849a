/*
 * libmariadb.c - the drill's client for MariaDB and MySQL.
 *
 * It parses Connector/C's connection strings itself. The library would let ~/.my.cnf override
 * them, and would take the first host that answers, which can be a replica.
 */
#include <inttypes.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include <errmsg.h>
#include <mysql.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/file.h"
#include "cli/drill/protocol.h"

/* The table's name in a format, and its arguments. */
#define TABLE "%s%s%s"
#define TABLE_OF(s) (s)->table, (s)->own_database ? "." : "", (s)->own_database ? (s)->table : ""

enum key { HOST, PORT, USER, PASSWORD, DATABASE, CA, CERT, KEY, VERIFY, ENFORCE, TIMEOUT, KEYS };

/* The last two are accepted because `holdfast databases` prints them. They have no effect. */
static const char *const keys[KEYS] = {"host",        "port",           "user",
                                       "password",    "database",       "ssl_ca",
                                       "ssl_cert",    "ssl_key",        "ssl_verify_server_cert",
                                       "ssl_enforce", "connect_timeout"};

/* Cuts "key=value;key=value" apart. The last value of a key counts. */
static bool parse(struct hf_drill_session *session, char *text, char *ret[KEYS])
{
    for (char *value = NULL; (value = strsep(&text, ";")) != NULL;) {
        value += strspn(value, " ");
        const char *name = strsep(&value, "=");
        unsigned key = 0;
        while (key < KEYS && strcmp(keys[key], name) != 0)
            key++;
        if (!name[0] && !value)
            continue;
        if (key == KEYS || !value || (key != PASSWORD && strchr(value, '='))) {
            hf_cut(session->trouble, sizeof(session->trouble),
                   "cannot use '%s' in the connection string; use a form such as "
                   "user=app;database=shop",
                   name);
            return false;
        }
        ret[key] = value;
    }
    return true;
}

static void set_options(MYSQL *client, char *const values[KEYS])
{
    const unsigned connect_s = HF_DRILL_CONNECT_MS / 1000, answer_s = HF_DRILL_ANSWER_MS / 1000;
    const unsigned tcp = MYSQL_PROTOCOL_TCP, no_files = 0;
    const my_bool yes = 1, verifies = (my_bool)(values[VERIFY] && strcmp(values[VERIFY], "0") != 0);
    const char *home = secure_getenv("HOME");
    char path[4096];
    hf_cut(path, sizeof(path), "%s/.my.cnf", home ? home : "");
    (void)mysql_options(client, MYSQL_READ_DEFAULT_FILE, path);
    (void)mysql_options(client, MYSQL_OPT_NONBLOCK, 0);
    (void)mysql_options(client, MYSQL_OPT_PROTOCOL, &tcp);
    (void)mysql_options(client, MYSQL_OPT_LOCAL_INFILE, &no_files);
    (void)mysql_options(client, MYSQL_OPT_CONNECT_TIMEOUT, &connect_s);
    (void)mysql_options(client, MYSQL_OPT_READ_TIMEOUT, &answer_s);
    (void)mysql_options(client, MYSQL_OPT_WRITE_TIMEOUT, &answer_s);
    /* Without verification, this uses TLS if the server offers it, as libpq does by default. */
    (void)mysql_options(client, MYSQL_OPT_SSL_ENFORCE, &yes);
    (void)mysql_options(client, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &verifies);
    (void)mysql_options(client, MYSQL_OPT_SSL_CA, values[CA]);
    (void)mysql_options(client, MYSQL_OPT_SSL_CERT, values[CERT]);
    (void)mysql_options(client, MYSQL_OPT_SSL_KEY, values[KEY]);
}

static void close_session(struct hf_drill_session *session)
{
    mysql_close(session->connection);
    session->connection = NULL;
}

/* Returns the number that the statement selects, 0 if it selects nothing, or -1. */
__attribute__((format(printf, 2, 3))) static int64_t ask(struct hf_drill_session *session,
                                                         const char *format, ...)
{
    MYSQL *client = session->connection;
    char sql[512];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(sql, sizeof(sql), format, arguments);
    va_end(arguments);
    MYSQL_RES *result = mysql_query(client, sql) == 0 ? mysql_store_result(client) : NULL;
    MYSQL_ROW row = result ? mysql_fetch_row(result) : NULL;
    int64_t value = row && row[0] ? strtoll(row[0], NULL, 10) : 0;
    mysql_free_result(result);
    if (!mysql_errno(client))
        return value;
    session->rejected = mysql_errno(client) != CR_SERVER_LOST;
    (void)hf_drill_fail(session, mysql_error(client));
    return -1;
}

/* Cuts the port off HOST:PORT or [HOST]:PORT. An IPv6 address without brackets has none. */
static const char *split_host(char *host, const char **port)
{
    char *colon = strrchr(host, ':');
    if (colon && colon > host && (colon[-1] == ']' || colon == strchr(host, ':'))) {
        *colon = '\0';
        *port = colon + 1;
    }
    host[strcspn(host, "]")] = '\0';
    return host + (host[0] == '[');
}

/* The blocking call cannot give up on an unreachable host in less than a second. */
static bool connect_to(struct hf_drill_session *session, char *entry, char *const values[KEYS])
{
    const char *port = values[PORT] ? values[PORT] : "0", *host = split_host(entry, &port);
    MYSQL *client = session->connection = mysql_init(NULL), *done = NULL;
    if (!client)
        return hf_drill_fail(session, "out of memory");
    set_options(client, values);
    uint64_t begin_ms = hf_monotonic_ms();
    int wants =
        mysql_real_connect_start(&done, client, host, values[USER], values[PASSWORD],
                                 values[DATABASE], (unsigned)strtoul(port, NULL, 10), NULL, 0);
    for (bool reached = !(wants & MYSQL_WAIT_WRITE); wants; reached = true) {
        bool writes = wants & MYSQL_WAIT_WRITE;
        if (hf_file_wait(mysql_get_socket(client), writes ? POLLOUT : POLLIN,
                         begin_ms + (reached ? HF_DRILL_CONNECT_MS : HF_DRILL_REACH_MS)) <= 0) {
            (void)shutdown(mysql_get_socket(client), SHUT_RDWR);
            session->rejected = false;
            hf_cut(session->trouble, sizeof(session->trouble), "timed out connecting to %s", host);
            return false;
        }
        wants = mysql_real_connect_cont(&done, client, writes ? MYSQL_WAIT_WRITE : MYSQL_WAIT_READ);
    }
    return done || hf_drill_fail(session, mysql_error(client));
}

/* MariaDB would let a privileged account write to a replica. */
static bool prepare(struct hf_drill_session *session)
{
    const my_bool no = 0;
    (void)mysql_options(session->connection, MYSQL_OPT_RECONNECT, &no);
    int64_t writable = ask(session, "SELECT CONCAT(@@read_only) IN ('0', 'OFF')");
    if (writable == 0 && !session->trouble[0])
        (void)hf_drill_fail(session, "the server is read-only");
    int64_t unnamed = writable > 0 ? ask(session, "SELECT DATABASE() IS NULL") : -1;
    session->own_database = unnamed > 0;
    return unnamed >= 0 && ask(session, "SET autocommit = 1") == 0;
}

static bool open_session(struct hf_drill_session *session, const char *conninfo)
{
    char *values[KEYS] = {0}, *text = strdup(conninfo);
    session->rejected = true;
    bool valid = text ? parse(session, text, values) : hf_drill_fail(session, "out of memory");
    if (valid && (!values[HOST] || !values[HOST][0]))
        valid = hf_drill_fail(session, "the connection string names no host");
    while (valid && !session->connection && values[HOST])
        if (!connect_to(session, strsep(&values[HOST], ","), values) || !prepare(session))
            close_session(session);
    free(text);
    return session->connection != NULL;
}

static bool create(struct hf_drill_session *session)
{
    return (!session->own_database ||
            ask(session, "CREATE DATABASE IF NOT EXISTS %s", session->table) == 0) &&
           ask(session,
               "CREATE TABLE IF NOT EXISTS " TABLE " (id BIGINT PRIMARY KEY, retries INT NOT NULL) "
               "ENGINE=InnoDB",
               TABLE_OF(session)) == 0;
}

/* A retry must change the row. Otherwise it would succeed without waiting for a replica. */
static bool insert(struct hf_drill_session *session, int64_t id)
{
    return ask(session,
               "INSERT INTO " TABLE " VALUES (%" PRId64 ", 0) "
               "ON DUPLICATE KEY UPDATE retries = retries + 1",
               TABLE_OF(session), id) == 0;
}

static int64_t count(struct hf_drill_session *session, int64_t last_id)
{
    return ask(session, "SELECT COUNT(*) FROM " TABLE " WHERE id <= %" PRId64, TABLE_OF(session),
               last_id);
}

static bool drop(struct hf_drill_session *session)
{
    return ask(session, "DROP %s IF EXISTS %s", session->own_database ? "DATABASE" : "TABLE",
               session->table) == 0;
}

const struct hf_drill_protocol hf_drill_libmariadb = {.password_file = "~/.my.cnf",
                                                      .open = open_session,
                                                      .create = create,
                                                      .insert = insert,
                                                      .count = count,
                                                      .drop = drop,
                                                      .close = close_session};
