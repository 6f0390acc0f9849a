/*
 * connection.c - questions to a MariaDB server, with the library's calls that do not block.
 *
 * Each of them says what it waits for; what is not there by the caller's time stays under way, and
 * the next call with the same purpose goes on with it.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <errmsg.h>
#include <mysqld_error.h>

#include "base/assert.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/access.h"
#include "driver/engines/mariadb/mariadb.h"
#include "driver/process/process.h"

static const char read_only[] = "SET SESSION TRANSACTION READ ONLY";

void hf_mariadb_init(struct hf_mariadb *connection)
{
    memset(connection, 0, sizeof(*connection));
}

/* The library says goodbye, or the server would log the connection as aborted. It waits until that
 * is sent, which is at once only where nothing else is under way. */
void hf_mariadb_close(struct hf_mariadb *connection)
{
    if (!connection->client)
        return;
    my_socket fd = mysql_get_socket(connection->client);
    if (fd != MARIADB_INVALID_SOCKET && connection->state != HF_MARIADB_IDLE)
        (void)shutdown(fd, SHUT_RDWR);
    mysql_close(connection->client);
    connection->client = NULL;
    connection->state = HF_MARIADB_CLOSED;
}

static void keep_error(struct hf_mariadb *connection)
{
    unsigned number = mysql_errno(connection->client);
    const char *message = mysql_error(connection->client);
    bool own = (number >= CR_MIN_ERROR && number <= CR_MAX_ERROR) ||
               (number >= CER_MIN_ERROR && number <= CER_MAX_ERROR);
    connection->error = own ? 0 : number;
    (void)snprintf(connection->text, sizeof(connection->text), "%.*s", (int)strcspn(message, "\n"),
                   message);
}

/* What has happened of that which the library waits for; 0: the time is over. */
static int wait_for(const struct hf_mariadb *connection, uint64_t until_ms)
{
    short events = (short)((connection->wants & MYSQL_WAIT_READ ? POLLIN : 0) |
                           (connection->wants & MYSQL_WAIT_WRITE ? POLLOUT : 0) |
                           (connection->wants & MYSQL_WAIT_EXCEPT ? POLLPRI : 0));
    int ready = hf_file_wait(mysql_get_socket(connection->client), events, until_ms);
    if (ready <= 0)
        return 0;
    int came = (ready & POLLIN ? MYSQL_WAIT_READ : 0) | (ready & POLLOUT ? MYSQL_WAIT_WRITE : 0) |
               (ready & POLLPRI ? MYSQL_WAIT_EXCEPT : 0);
    /* A broken connection: the call that reads or writes finds out. */
    return came ? came : connection->wants & (MYSQL_WAIT_READ | MYSQL_WAIT_WRITE);
}

void hf_mariadb_without_tls(MYSQL *client)
{
    const my_bool no = 0;
    (void)mysql_options(client, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &no);
    (void)mysql_options(client, MYSQL_OPT_SSL_ENFORCE, &no);
}

void hf_mariadb_set_blocking(MYSQL *client, bool blocks)
{
    if (!mysql_get_ssl_cipher(client))
        return;
    my_socket fd = mysql_get_socket(client);
    int flags = fcntl(fd, F_GETFL);
    (void)fcntl(fd, F_SETFL, blocks ? flags & ~O_NONBLOCK : flags | O_NONBLOCK);
}

static void set_options(MYSQL *client, const struct hf_mariadb_route *route)
{
    const my_bool no = 0, yes = 1;
    const unsigned no_files = 0, handshake_s = 2;
    hf_mariadb_without_tls(client);
    (void)mysql_options(client, MYSQL_OPT_NONBLOCK, 0);
    (void)mysql_options(client, MYSQL_OPT_RECONNECT, &no);
    /* A server may ask its client for files: this one is root's. */
    (void)mysql_options(client, MYSQL_OPT_LOCAL_INFILE, &no_files);
    if (!route->port)
        return;
    (void)mysql_options(client, MYSQL_OPT_BIND, strchr(route->address, ':') ? "::1" : "127.0.0.1");
    /* Uses TLS if the server offers it, which require_secure_transport needs. */
    (void)mysql_options(client, MYSQL_OPT_SSL_ENFORCE, &yes);
    (void)mysql_options(client, MYSQL_OPT_CONNECT_TIMEOUT, &handshake_s); /* the handshake blocks */
#if MARIADB_PACKAGE_VERSION_ID >= 30300
    (void)mysql_options(client, MARIADB_OPT_RESTRICTED_AUTH,
                        "mysql_native_password,caching_sha2_password");
#endif
}

void hf_mariadb_find_socket(const char *directory, char *ret, size_t size)
{
    (void)snprintf(ret, size, "%s/" HF_MARIADB_SOCKET, directory, hf_engine(HF_ENGINE_MYSQL)->word);
    if (hf_theirs_access("root", ret, F_OK) < 0)
        (void)snprintf(ret, size, "%s/" HF_MARIADB_SOCKET, directory,
                       hf_engine(HF_ENGINE_MARIADB)->word);
}

/* The arguments are passed as options, which the library copies: it reads them after this returns.
 */
static bool begin(struct hf_mariadb *connection, const char *directory)
{
    char path[HF_DRIVER_PATH_MAX + 16], password[HF_MARIADB_PASSWORD_SIZE] = "";
    struct hf_mariadb_route route = {.address = "localhost"};
    const char *other = connection->account ? connection->account : "root";
    MYSQL *done = NULL;
    if (connection->way == HF_MARIADB_BY_RESERVED_PORT &&
        !hf_mariadb_reserved_route(directory, &route))
        return false;
    if (connection->way != HF_MARIADB_AS_OTHER && !hf_mariadb_read_password(directory, password))
        connection->way = HF_MARIADB_AS_OTHER;
    hf_mariadb_find_socket(directory, path, sizeof(path));
    MYSQL *client = connection->client = mysql_init(NULL);
    HF_ASSERT(client);
    set_options(client, &route);
    (void)mysql_options(client, MARIADB_OPT_HOST, route.address);
    (void)mysql_options(client, MARIADB_OPT_UNIXSOCKET, path);
    (void)mysql_options(client, MARIADB_OPT_PASSWORD, password);
    connection->state = HF_MARIADB_OPENING;
    connection->wants = mysql_real_connect_start(
        &done, client, NULL, connection->way == HF_MARIADB_AS_OTHER ? other : HF_MARIADB_ACCOUNT,
        NULL, connection->database, route.port, NULL, 0);
    return connection->wants || done;
}

static enum hf_answer attempt(struct hf_mariadb *connection, const char *directory,
                              uint64_t until_ms)
{
    if (connection->state == HF_MARIADB_CLOSED && !begin(connection, directory))
        return HF_ANSWER_ERROR;
    while (connection->wants) {
        MYSQL *done = NULL;
        int came = wait_for(connection, until_ms);
        if (!came)
            return HF_ANSWER_NOT_YET;
        connection->wants = mysql_real_connect_cont(&done, connection->client, came);
        if (!connection->wants && !done)
            return HF_ANSWER_ERROR;
    }
    return HF_ANSWER_YES;
}

/* After a failed attempt: whether there is another way. The first error is the one to report. */
static bool fall_back(struct hf_mariadb *connection)
{
    if (!connection->error)
        keep_error(connection);
    hf_mariadb_close(connection);
    if (connection->way != HF_MARIADB_BY_SOCKET || !hf_mariadb_shows_life(connection) ||
        connection->error == ER_BAD_DB_ERROR)
        return false;
    connection->way =
        connection->error == ER_CON_COUNT_ERROR ? HF_MARIADB_BY_RESERVED_PORT : HF_MARIADB_AS_OTHER;
    return true;
}

enum hf_answer hf_mariadb_open_at(struct hf_mariadb *connection, const char *directory,
                                  uint64_t until_ms)
{
    enum hf_answer answer;
    HF_ASSERT(connection->state <= HF_MARIADB_OPENING);
    if (connection->state == HF_MARIADB_CLOSED) {
        connection->way = connection->account ? HF_MARIADB_AS_OTHER : HF_MARIADB_BY_SOCKET;
        connection->error = 0;
    }
    do
        answer = attempt(connection, directory, until_ms);
    while (answer == HF_ANSWER_ERROR && fall_back(connection));
    if (answer != HF_ANSWER_YES)
        return answer;
    connection->state = HF_MARIADB_IDLE;
    connection->error = 0;
    return connection->read_only ? hf_mariadb_ask(connection, read_only, until_ms) : HF_ANSWER_YES;
}

enum hf_answer hf_mariadb_open(struct hf_mariadb *connection, const char *instance,
                               uint64_t until_ms)
{
    char directory[HF_DRIVER_PATH_MAX];
    (void)hf_server_directory(instance, directory, sizeof(directory));
    return hf_mariadb_open_at(connection, directory, until_ms);
}

/* The statement failed, or the connection with it. */
static enum hf_answer refuse(struct hf_mariadb *connection)
{
    keep_error(connection);
    connection->state = HF_MARIADB_IDLE;
    if (connection->error == 0)
        hf_mariadb_close(connection);
    return HF_ANSWER_ERROR;
}

static enum hf_answer take(struct hf_mariadb *connection, MYSQL_RES *result)
{
    connection->value[0] = '\0';
    if (!result && mysql_errno(connection->client))
        return refuse(connection);
    MYSQL_ROW row = result ? mysql_fetch_row(result) : NULL;
    if (row && row[0])
        (void)snprintf(connection->value, sizeof(connection->value), "%s", row[0]);
    for (; row && connection->each; row = mysql_fetch_row(result)) {
        for (unsigned c = 0; c < mysql_num_fields(result); c++)
            connection->each(connection->user, mysql_fetch_field_direct(result, c)->name,
                             row[c] ? row[c] : "");
    }
    mysql_free_result(result);
    connection->state = HF_MARIADB_IDLE;
    return HF_ANSWER_YES;
}

static enum hf_answer ask(struct hf_mariadb *connection, const char *statement, uint64_t until_ms)
{
    MYSQL *client = connection->client;
    MYSQL_RES *result = NULL;
    int failed = 0;
    if (connection->state == HF_MARIADB_IDLE) {
        connection->state = HF_MARIADB_ASKING;
        connection->wants = mysql_real_query_start(&failed, client, statement, strlen(statement));
    }
    for (;;) {
        while (connection->wants) {
            int came = wait_for(connection, until_ms);
            if (!came)
                return HF_ANSWER_NOT_YET;
            connection->wants = connection->state == HF_MARIADB_ASKING
                                    ? mysql_real_query_cont(&failed, client, came)
                                    : mysql_store_result_cont(&result, client, came);
        }
        if (failed)
            return refuse(connection);
        if (connection->state == HF_MARIADB_READING)
            return take(connection, result);
        connection->state = HF_MARIADB_READING;
        connection->wants = mysql_store_result_start(&result, client);
    }
}

/* Some callers use the library's blocking calls between two questions. */
enum hf_answer hf_mariadb_ask(struct hf_mariadb *connection, const char *statement,
                              uint64_t until_ms)
{
    HF_ASSERT(connection->state >= HF_MARIADB_IDLE);
    hf_mariadb_set_blocking(connection->client, false);
    enum hf_answer answer = ask(connection, statement, until_ms);
    if (connection->state == HF_MARIADB_IDLE)
        hf_mariadb_set_blocking(connection->client, true);
    return answer;
}

static void add_cell(void *out, const char *column, const char *value)
{
    (void)column;
    for (; *value; value += strspn(value, "\n")) { /* MySQL breaks a GTID set into lines */
        hf_strbuf_add_bytes(out, value, strcspn(value, "\n"));
        value += strcspn(value, "\n");
    }
    hf_strbuf_add(out, "\n");
}

enum hf_answer hf_mariadb_ask_all(struct hf_mariadb *connection, const char *statement,
                                  uint64_t until_ms, struct hf_strbuf *out)
{
    void (*each)(void *, const char *, const char *) = connection->each;
    void *user = connection->user;
    connection->each = add_cell;
    connection->user = out;
    hf_strbuf_clear(out);
    hf_strbuf_add(out, "");
    enum hf_answer answer = hf_mariadb_ask(connection, statement, until_ms);
    connection->each = each;
    connection->user = user;
    HF_ASSERT(hf_strbuf_ok(out));
    return answer;
}

void hf_mariadb_rest(struct hf_mariadb *connection, uint64_t until_ms)
{
    int fd = connection->state == HF_MARIADB_IDLE ? mysql_get_socket(connection->client) : -1;
    /* Nothing was asked: it ends the connection, and may say why. */
    if (hf_file_wait(fd, POLLIN, until_ms) > 0)
        hf_mariadb_close(connection);
}

bool hf_mariadb_shows_life(const struct hf_mariadb *connection)
{
    return connection->error != 0 && connection->error != ER_SERVER_SHUTDOWN &&
           connection->error != ER_CONNECTION_KILLED;
}

bool hf_mariadb_is_exhausted(const struct hf_mariadb *connection)
{
    return connection->error == ER_CON_COUNT_ERROR || connection->error == ER_OUT_OF_RESOURCES ||
           connection->error == ER_OUTOFMEMORY || connection->error == ER_OUT_OF_SORTMEMORY;
}
