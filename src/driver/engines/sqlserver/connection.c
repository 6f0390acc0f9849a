#include "driver/engines/sqlserver/connection.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/child.h"
#include "base/clock.h"
#include "driver/engines/sqlserver/talker.h"

void hf_sqlserver_init(struct hf_sqlserver *connection)
{
    memset(connection, 0, sizeof(*connection));
}

void hf_sqlserver_close(struct hf_sqlserver *connection)
{
    if (connection->state == HF_SQLSERVER_CLOSED)
        return;
    (void)hf_child_stop(&connection->talker);
    (void)close(connection->talker.fd);
    connection->state = HF_SQLSERVER_CLOSED;
}

static enum hf_answer fail(struct hf_sqlserver *connection, enum hf_sqlserver_fault fault,
                           const char *what, int error)
{
    connection->fault = fault;
    connection->error = 0;
    (void)snprintf(connection->text, sizeof(connection->text), "%s%s%s", what, error ? ": " : "",
                   error ? strerror(error) : "");
    hf_sqlserver_close(connection);
    return HF_ANSWER_ERROR;
}

struct target {
    const struct hf_driver_request *request;
    const char *database;
};

static int run_talker(void *user, int fd)
{
    const struct target *target = user;
    (void)fd;
    hf_sqlserver_talk(target->request, target->database);
}

static int begin(struct hf_sqlserver *connection, const struct hf_driver_request *request)
{
    const struct hf_child_spec spec = {.run = run_talker,
                                       .user = &(struct target){request, connection->database},
                                       .name = "hf:tds",
                                       .fd = HF_CHILD_PACKETS,
                                       .flags = HF_CHILD_TIED | HF_CHILD_NO_SIGPIPE};
    int r = hf_child_spawn(&spec, &connection->talker);
    if (r == 0)
        connection->state = HF_SQLSERVER_OPENING;
    return r;
}

/* The next thing that the talker tells. */
static enum hf_answer hear(struct hf_sqlserver *connection, uint64_t until_ms,
                           struct hf_sqlserver_row *ret)
{
    struct hf_talk talk;
    if (hf_child_poll(connection->talker.fd, until_ms) == -ETIMEDOUT)
        return HF_ANSWER_NOT_YET;
    if (recv(connection->talker.fd, &talk, sizeof(talk), MSG_DONTWAIT) != (ssize_t)sizeof(talk))
        return fail(connection, HF_SQLSERVER_UNREACHED, "the SQL Server client process exited", 0);
    if (talk.news == HF_TALK_ROW && connection->state == HF_SQLSERVER_ASKING) {
        *ret = talk.row;
        ret->count = ret->count < HF_SQLSERVER_COLUMNS ? ret->count : HF_SQLSERVER_COLUMNS;
        for (unsigned c = 0; c < HF_SQLSERVER_COLUMNS; c++)
            ret->values[c][HF_SQLSERVER_VALUE_MAX - 1] = '\0';
        if (connection->rows++ == 0)
            memcpy(connection->value, ret->values[0], sizeof(connection->value));
        return HF_ANSWER_YES;
    }
    connection->state = HF_SQLSERVER_IDLE;
    if (talk.news == HF_TALK_DONE)
        return HF_ANSWER_YES;
    connection->fault = talk.fault;
    connection->error = talk.error;
    (void)snprintf(connection->text, sizeof(connection->text), "%.*s", (int)sizeof(talk.text) - 1,
                   talk.text[0] ? talk.text : "the connection was lost");
    if (talk.news != HF_TALK_FAILED)
        hf_sqlserver_close(connection);
    return HF_ANSWER_ERROR;
}

bool hf_sqlserver_is_local(const char *address)
{
    struct ifaddrs *all = NULL;
    struct in6_addr wanted;
    int family = strchr(address, ':') ? AF_INET6 : AF_INET;
    bool found = !address[0] || strncmp(address, "127.", 4) == 0;
    if (found || inet_pton(family, address, &wanted) != 1 || getifaddrs(&all) < 0)
        return found;
    for (const struct ifaddrs *one = all; one; one = one->ifa_next) {
        const void *has = one->ifa_addr;
        if (!has || one->ifa_addr->sa_family != family)
            continue;
        found |= family == AF_INET
                     ? memcmp(&((const struct sockaddr_in *)has)->sin_addr, &wanted, 4) == 0
                     : memcmp(&((const struct sockaddr_in6 *)has)->sin6_addr, &wanted, 16) == 0;
    }
    freeifaddrs(all);
    return found;
}

enum hf_answer hf_sqlserver_open(struct hf_sqlserver *connection,
                                 const struct hf_driver_request *request, uint64_t until_ms)
{
    struct hf_sqlserver_row none;
    HF_ASSERT(connection->state <= HF_SQLSERVER_OPENING);
    if (connection->state == HF_SQLSERVER_CLOSED && !hf_sqlserver_is_local(request->address))
        return fail(connection, HF_SQLSERVER_UNREACHED,
                    "the instance's virtual IP address is not on this node", 0);
    int r = connection->state == HF_SQLSERVER_CLOSED ? begin(connection, request) : 0;
    if (r < 0)
        return fail(connection, HF_SQLSERVER_OURS, "cannot start the SQL Server client process",
                    -r);
    return hear(connection, until_ms, &none);
}

enum hf_answer hf_sqlserver_next(struct hf_sqlserver *connection, const char *statement,
                                 uint64_t until_ms, struct hf_sqlserver_row *ret)
{
    HF_ASSERT(connection->state >= HF_SQLSERVER_IDLE);
    if (connection->state == HF_SQLSERVER_IDLE) {
        size_t length = strlen(statement);
        if (length == 0 || length > HF_SQLSERVER_STATEMENT_MAX)
            return fail(connection, HF_SQLSERVER_OURS, "the SQL statement is empty or too long", 0);
        connection->rows = 0;
        connection->value[0] = '\0';
        if (send(connection->talker.fd, statement, length, MSG_NOSIGNAL | MSG_DONTWAIT) < 0)
            return fail(connection, HF_SQLSERVER_UNREACHED, "the connection was lost", errno);
        connection->state = HF_SQLSERVER_ASKING;
    }
    return hear(connection, until_ms, ret);
}

enum hf_answer hf_sqlserver_ask(struct hf_sqlserver *connection, const char *statement,
                                uint64_t until_ms, struct hf_strbuf *rows)
{
    for (;;) {
        struct hf_sqlserver_row row;
        enum hf_answer answer = hf_sqlserver_next(connection, statement, until_ms, &row);
        if (answer != HF_ANSWER_YES || connection->state != HF_SQLSERVER_ASKING)
            return answer;
        for (unsigned c = 0; rows && c < row.count; c++)
            hf_strbuf_addf(rows, "%s%c", row.values[c], c + 1 < row.count ? '\t' : '\n');
        if (hf_monotonic_ms() > until_ms) /* rows without an end */
            return HF_ANSWER_NOT_YET;
    }
}

/* The numbers are those of sys.messages. */
enum hf_sqlserver_sign hf_sqlserver_sign(const struct hf_sqlserver *connection)
{
    if (connection->fault != HF_SQLSERVER_SAID)
        return connection->fault == HF_SQLSERVER_OURS ? HF_SQLSERVER_DENIES : HF_SQLSERVER_AWAY;
    switch (connection->error) {
    case 596:  /* the session is killed */
    case 6005: /* shutdown */
    case 6006:
        return HF_SQLSERVER_AWAY;
    case 904:   /* a database cannot be started now */
    case 921:   /* is not recovered yet */
    case 922:   /* is being recovered */
    case 17187: /* not ready for clients */
    case 18401: /* script upgrade */
        return HF_SQLSERVER_STARTS;
    case 229: /* permissions: of an object, a column, a database, the server */
    case 230:
    case 262:
    case 297:
    case 300:
    case 916:
    case 15247:
    case HF_SQLSERVER_LOGIN_FAILED:
    case 18470: /* the login is disabled, locked, its password too old */
    case 18486:
    case 18487:
    case 18488:
        return HF_SQLSERVER_DENIES;
    default:
        return HF_SQLSERVER_OBJECTS;
    }
}

static void add_quoted(struct hf_strbuf *statement, const char *begin, const char *text, char end)
{
    hf_strbuf_add(statement, begin);
    for (; *text; text++) {
        if (*text == end)
            hf_strbuf_add_bytes(statement, text, 1);
        hf_strbuf_add_bytes(statement, text, 1);
    }
    hf_strbuf_add_bytes(statement, &end, 1);
}

void hf_sqlserver_add_text(struct hf_strbuf *statement, const char *text)
{
    add_quoted(statement, "N'", text, '\'');
}

void hf_sqlserver_add_name(struct hf_strbuf *statement, const char *name)
{
    add_quoted(statement, "[", name, ']');
}
