/*
 * The table of engines.def.
 *
 * Its strings have what makes a client survive a failover: a new connection is given up after
 * seconds, so that the client tries again; a silent one is noticed by TCP keepalive within about
 * KEEPALIVE_IDLE_S + KEEPALIVE_COUNT * KEEPALIVE_INTERVAL_S; and a server that cannot be written
 * does not count as connected.
 *
 * With a list of hosts, no node resets the connections to a dead server, and every new connection
 * may try that server first. The timeouts then decide the outage, so they are shorter. JDBC cannot
 * limit unacknowledged data, and needs a limit on every read instead.
 *
 * libpq: https://www.postgresql.org/docs/15/libpq-connect.html
 * pgJDBC: https://jdbc.postgresql.org/documentation/use/
 * psqlODBC: https://odbc.postgresql.org/docs/config.html
 * MariaDB Connector/J, Connector/ODBC: https://mariadb.com/kb/en/about-mariadb-connector-j/,
 * https://mariadb.com/kb/en/about-mariadb-connector-odbc/
 * node-postgres: https://node-postgres.com/apis/client
 * Npgsql: https://www.npgsql.org/doc/connection-string-parameters.html
 * MySqlConnector: https://mysqlconnector.net/connection-options/
 */
#include "base/engine.h"

#include <ctype.h>
#include <fnmatch.h>
#include <stddef.h>
#include <string.h>
#include <strings.h>

#include "base/match.h"

#define CONNECT_S "5"
#define KEEPALIVE_IDLE_S "5"
#define KEEPALIVE_INTERVAL_S "2"
#define KEEPALIVE_COUNT "3"
#define UNACKNOWLEDGED_MS "10000" /* data that was sent into nothing */
#define LIST_CONNECT_S "2"        /* the least that libpq accepts */
#define LIST_READ_S "30"
#define ONE_OR_LIST(one, list) "%{" one "|" list "}"
#define EACH_HOST_S ONE_OR_LIST(CONNECT_S, LIST_CONNECT_S)

#define LIBPQ_LASTING(and)                                                                         \
    "connect_timeout=" EACH_HOST_S and "keepalives=1" and                                          \
        "keepalives_idle=" ONE_OR_LIST(KEEPALIVE_IDLE_S, "1") and                                  \
        "keepalives_interval=" ONE_OR_LIST(KEEPALIVE_INTERVAL_S, "1") and                          \
        "keepalives_count=" KEEPALIVE_COUNT and                                                    \
        "tcp_user_timeout=" ONE_OR_LIST(UNACKNOWLEDGED_MS, "4000")

/* The name stands as it is: psqlODBC takes the braces of ODBC's own quoting as a part of it. */
#define ODBC(driver, more)                                                                         \
    .text = "Driver={" driver "};Server=%h;Port=%p;[Database=%d;]" more, .never = ";{}",           \
    .why = "the database name contains characters that an ODBC connection string does not allow; " \
           "connect to another database, or set the name in a data source (odbc.ini)"

static const struct hf_engine engines[] = {
#define HF_ENGINE(NAME, text, ...) [HF_ENGINE_##NAME] = {.word = #text, __VA_ARGS__},
#include "base/engines.def"
    [HF_ENGINE_KINDS] = {.word = "unknown", .name = "an unknown engine", .user = "root"},
};

const char *const hf_engine_words[] = {
#define HF_ENGINE(NAME, text, ...) #text,
#include "base/engines.def"
    NULL,
};

const struct hf_engine *hf_engine(unsigned kind)
{
    return &engines[kind < HF_ENGINE_KINDS ? kind : HF_ENGINE_KINDS];
}

enum hf_engine_kind hf_engine_find(const char *word)
{
    unsigned kind = 0;
    while (kind < HF_ENGINE_KINDS && strcasecmp(hf_engine_words[kind], word) != 0)
        kind++;
    return (enum hf_engine_kind)kind;
}

bool hf_engine_same_setting(const char *one, const char *two)
{
    for (; *one && *two; one++, two++) {
        char a = *one == '-' ? '_' : *one, b = *two == '-' ? '_' : *two;
        if (tolower((unsigned char)a) != tolower((unsigned char)b))
            return false;
    }
    return *one == *two;
}

const struct hf_engine_owned *hf_engine_owned(unsigned kind, const char *setting)
{
    const struct hf_engine_owned *owned = hf_engine(kind)->owned;
    for (unsigned k = 0; k < HF_ENGINE_OWNED_MAX && owned[k].setting; k++)
        if (hf_engine_same_setting(owned[k].setting, setting))
            return &owned[k];
    return NULL;
}

static bool is_value(const char *value, const char *own)
{
    static const char *const on[] = {"on", "true", "yes", "1", NULL};
    static const char *const off[] = {"off", "false", "no", "0", NULL};
    if (strcmp(own, "on") == 0 || strcmp(own, "off") == 0)
        return hf_word_in(strcasecmp, value, own[1] == 'n' ? on : off);
    return strcasecmp(value, own) == 0;
}

const struct hf_engine_override *hf_engine_override(unsigned kind, const char *setting,
                                                    const char *value)
{
    char name[96] = "";
    for (size_t n = 0; setting[n] && n + 1 < sizeof(name); n++)
        name[n] = (char)(setting[n] == '-' ? '_' : tolower((unsigned char)setting[n]));
    for (const struct hf_engine_override *row = hf_engine(kind)->overrides; row && row->pattern;
         row++)
        if (fnmatch(row->pattern, name, FNM_EXTMATCH) == 0)
            return row->value && is_value(value, row->value) ? NULL : row;
    return NULL;
}

const char *hf_override_scope_text(enum hf_override_scope scope)
{
    static const char *const texts[] = {[HF_WITH_REPLICAS] = "replicas",
                                        [HF_WITH_LOG] = "replicas or backups",
                                        [HF_WITH_MEMBERS] = "replicated storage",
                                        [HF_WITH_TLS_REQUIRED] = "`tls: required`",
                                        [HF_WITH_CERTIFICATE] = "`certificate`"};
    return texts[scope];
}
