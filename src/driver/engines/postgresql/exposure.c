/*
 * exposure.c - connects as a client, and checks that the rules admit clients, with a password.
 *
 * The server shows the rules of its files, not those that it has loaded. They are the same unless
 * a file has an error or has changed since the last reload, and both cases are reported.
 */
#include "driver/engines/postgresql/exposure.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/environment.h"
#include "base/theirs.h"
#include "driver/engines/postgresql/connection.h"

#define RELOAD "run SELECT pg_reload_conf()"

static void add_parameter(struct hf_strbuf *uri, const char *name, const char *value)
{
    hf_strbuf_addf(uri, "&%s=", name);
    for (; *value; value++)
        hf_strbuf_addf(uri, "%%%02X", (unsigned)(unsigned char)*value);
}

enum hf_connect_result hf_postgresql_connect(const struct hf_connect_target *target,
                                             struct hf_error *ret_text)
{
    struct hf_strbuf HF_STRBUF_CLEANUP uri;
    struct hf_connection connection;
    hf_strbuf_init(&uri);
    hf_connection_init(&connection);
    /* Later parameters override the string's list of hosts, which also names replicas. */
    hf_strbuf_addf(&uri,
                   "%s&port=%u&target_session_attrs=any&gssencmode=disable&passfile=" HF_NO_FILE
                   "&sslcert=" HF_NO_FILE "&sslcrl=" HF_NO_FILE "%s",
                   target->string, target->port,
                   target->ca ? "" : "&sslmode=prefer&sslrootcert=" HF_NO_FILE);
    add_parameter(&uri, "host", target->host);
    add_parameter(&uri, "user", target->superuser);
    connection.conninfo = uri.data;
    enum hf_answer answer = hf_connection_open(&connection, "", 0, "", UINT64_MAX);
    hf_connection_close(&connection);
    /* The server looks for the database only after the authentication. */
    if (answer == HF_ANSWER_YES || strcmp(connection.sqlstate, "3D000") == 0) {
        hf_error_set(ret_text, "%s", target->superuser);
        return HF_CONNECT_OPEN;
    }
    const char *cause = strstr(connection.text, " failed: ");
    hf_error_set(ret_text, "%s", cause ? cause + strlen(" failed: ") : connection.text);
    return connection.unauthenticated || strncmp(connection.sqlstate, "28", 2) == 0 ||
                   strstr(connection.text, "GSSAPI")
               ? HF_CONNECT_REACHED
               : HF_CONNECT_FAILED;
}

/* `net` and `mask` are null for a host name or a keyword. file_name exists since version 16. */
#define RULES                                                                                      \
    "SET search_path = pg_catalog; WITH rules AS (SELECT r.*, coalesce(to_jsonb(r) ->> "           \
    "'file_name', current_setting('hba_file')) AS file, CASE WHEN netmask IS NOT NULL THEN "       \
    "address::inet & netmask::inet END AS net, netmask::inet AS mask, CASE type WHEN 'host' THEN " \
    "'{ssl,gss,plain}' WHEN 'hostssl' THEN '{ssl}' WHEN 'hostnossl' THEN '{gss,plain}' WHEN "      \
    "'hostgssenc' THEN '{gss}' WHEN 'hostnogssenc' THEN '{ssl,plain}' END::text[] AS transports "  \
    "FROM pg_hba_file_rules() WITH ORDINALITY r) "

#define IS_LOOPBACK                                                                                \
    "(lower(address) = 'localhost' OR net <<= '127/8' AND mask >= '255.0.0.0' OR net IN ('::1', "  \
    "'::ffff:127.0.0.1'))"

/* Whether rule r is the first to match some transport t, database d, user u and address family f
 * that meet the condition. */
#define DECIDES(condition)                                                                         \
    "EXISTS (SELECT FROM unnest(transports) t, unnest(database) d, unnest(user_name) u, "          \
    "unnest('{4,6}'::int[]) f WHERE " condition " AND "                                            \
    "coalesce(family(net), f) = f AND NOT EXISTS (SELECT FROM rules e WHERE e.ordinality < "       \
    "r.ordinality AND e.error IS NULL AND t = ANY (e.transports) AND (d = ANY (e.database) OR "    \
    "d <> 'replication' AND 'all' = ANY (e.database)) AND e.user_name && ARRAY[u, 'all'] AND "     \
    "CASE WHEN e.net IS NULL THEN e.address IN ('all', r.address) WHEN family(e.net) <> f THEN "   \
    "false WHEN r.net IS NULL THEN e.mask IN ('0.0.0.0', '::') WHEN family(r.net) = f THEN "       \
    "r.net & e.mask = e.net AND r.mask & e.mask = e.mask END))"

/* `ident` believes the client's host. */
static const char open_rules[] = RULES
    "SELECT format('line %s of %s admits clients without a password (%s); remove the line or use "
    "scram-sha-256, then " RELOAD "', line_number, file, concat_ws(' ', type, "
    "array_to_string(database, ','), array_to_string(user_name, ','), address, netmask, "
    "auth_method)) FROM rules r WHERE auth_method IN ('trust', 'ident') AND " IS_LOOPBACK
    " IS NOT TRUE AND " DECIDES("true") " ORDER BY ordinality LIMIT 20";

/* A replication login also has a rule for the database postgres. */
#define IS_CLIENT                                                                                  \
    "(t <> 'ssl' OR current_setting('ssl') = 'on') AND d <> 'replication' AND NOT (d = "           \
    "'postgres' AND u <> 'all' AND EXISTS (SELECT FROM rules o WHERE 'replication' = ANY "         \
    "(o.database) AND u = ANY (o.user_name) AND o.auth_method <> 'reject'))"

/* A line without a type is invalid, which check_loaded reports. */
static const char no_client_rule[] = RULES
    "SELECT format('%s admits no client from the network; add a line such as \"host all all "
    "samenet scram-sha-256\" before any line that rejects these clients, then " RELOAD "', "
    "current_setting('hba_file')) WHERE NOT EXISTS (SELECT FROM rules r WHERE type IS NULL OR "
    "auth_method <> 'reject' AND address <> 'samehost' AND " IS_LOOPBACK
    " IS NOT TRUE AND " DECIDES(IS_CLIENT) ")";

/* For each file: when the server last loaded it in microseconds, whether it is valid, its path. */
static const char rule_files[] =
    RULES "SELECT concat((extract(epoch FROM pg_conf_load_time()) * 1000000)::bigint, ' ', "
          "bool_and(valid), ' ', file) FROM (SELECT file, error IS NULL OR type IS NOT NULL AS "
          "valid FROM rules UNION ALL SELECT current_setting('hba_file'), EXISTS (TABLE rules)) "
          "files GROUP BY file";

/* Uses the time of the last status change, because a file that was moved here can be older. */
static int check_loaded(const char *user, const char *line, struct hf_strbuf *out)
{
    struct stat found;
    char *rest = NULL;
    long long loaded_us = strtoll(line, &rest, 10);
    if (strlen(rest) < 4 || hf_theirs_stat(user, rest + 3, &found) < 0)
        return -EIO;
    if (rest[1] != 't' ||
        (long long)found.st_ctim.tv_sec * 1000000 + found.st_ctim.tv_nsec / 1000 > loaded_us)
        hf_strbuf_addf(out, "the rules in force are unknown, because %s %s" RELOAD "\n", rest + 3,
                       rest[1] == 't' ? "has changed since the server loaded it; "
                                      : "is invalid; correct it, then ");
    return 0;
}

int hf_postgresql_open_rules(const struct hf_driver_request *request, hf_server_ask_fn ask,
                             uint64_t until_ms, struct hf_strbuf *out)
{
    struct hf_strbuf HF_STRBUF_CLEANUP files;
    struct hf_strbuf HF_STRBUF_CLEANUP closed;
    hf_strbuf_init(&files);
    hf_strbuf_init(&closed);
    int r = ask(request, open_rules, until_ms, out);
    if (r == 0)
        r = ask(request, no_client_rule, until_ms, &closed);
    if (r == 0 && closed.length)
        hf_strbuf_add(out, closed.data);
    if (r == 0)
        r = ask(request, rule_files, until_ms, &files);
    for (char *rest = files.data; r == 0 && rest && *rest;)
        r = check_loaded(request->engine.user, strsep(&rest, "\n"), out);
    return r;
}
