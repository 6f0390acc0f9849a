/*
 * primary.c - brings a MySQL primary to a state in which no commit waits.
 *
 * A shutdown would report such commits as successful, and a clone does not finish while they exist.
 * KILL closes the connection of a waiting commit, so its client never learns of a success.
 */
#include <string.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/copy_gate.h"
#include "driver/engines/mariadb/copy_receipt.h"
#include "driver/engines/mysql/mysql.h"

#define ASK_MS 2000U
#define FREEZE_MS 20U

/* Holdfast's own sessions can hold the locks, and the statement that waits for them is its own.
 * A client that is logging in or out may be the clone, and another replica may wait for its turn.
 * A running event also shows 'Connect'. */
static const char busy_clients[] =
    "COMMAND NOT IN ('Sleep', 'Daemon', 'Reset Connection', 'clone') AND "
    "COMMAND NOT LIKE 'Binlog Dump%' AND USER <> 'system user' AND "
    "NOT (COMMAND = 'Connect' AND INFO IS NULL AND "
    "(HOST LIKE '%:%' OR USER = 'unauthenticated user')) AND IFNULL(INFO, '') NOT IN "
    "('FLUSH TABLES WITH READ LOCK', 'SET GLOBAL super_read_only = 1', " HF_MYSQL_AWAITS_TURN_QUOTED
    ") AND "
    "ID NOT IN (SELECT IFNULL(IS_USED_LOCK(" HF_MARIADB_BACKUP_LOCK "), 0))";

/* super_read_only allows the commit of a prepared XA transaction. */
bool hf_mysql_block_commits(struct hf_mariadb *own, const struct hf_driver_request *request,
                            uint64_t until_ms)
{
    return hf_mariadb_take_lock(own, request, "SET GLOBAL super_read_only = 1", until_ms) &&
           hf_mariadb_do(own, request, "XA RECOVER", until_ms) &&
           (!own->value[0] ||
            hf_mariadb_take_lock(own, request, "FLUSH TABLES WITH READ LOCK", until_ms));
}

/* Only commits up to the present end of the log are released, and their clients are disconnected
 * first. The commit rule stays in force for all others, also if this process ends at any point.
 * The server does not report that position while a rotation of the log waits for those commits. */
void hf_mysql_release_commits(struct hf_mariadb *own, const struct hf_driver_request *request,
                              const char *clients, struct hf_mariadb *sessions, unsigned needed)
{
    uint64_t until_ms = hf_monotonic_ms() + ASK_MS;
    json_auto_t *logs = hf_mariadb_list_logs(request);
    const char *path = json_string_value(json_array_get(logs, json_array_size(logs) - 1));
    struct stat log;
    bool ended = path && hf_theirs_stat(request->engine.user, path, &log) == 0 &&
                 hf_mariadb_end_sessions(own, request, clients, until_ms);
    for (unsigned n = 0; ended && n < needed; n++) {
        ended = hf_mariadb_do(&sessions[n], request, "DO 0", until_ms);
        if (ended)
            hf_mariadb_request_log(sessions[n].client, strrchr(path, '/') + 1,
                                   (uint64_t)log.st_size, n + 1);
        hf_mariadb_close(&sessions[n]);
    }
}

/* The replica that commits wait for may be the one that needs the clone. New writes then wait for a
 * read lock instead, which ends with the session. */
bool hf_mysql_donate(struct hf_mariadb *session, const struct hf_driver_request *request,
                     bool wanted, bool blocked)
{
    if (!wanted)
        hf_mariadb_close(session);
    if (!wanted || session->state == HF_MARIADB_IDLE)
        return false;
    if (session->state == HF_MARIADB_CLOSED &&
        (!blocked || !hf_mariadb_do(session, request, "SET wait_timeout = 31536000",
                                    hf_monotonic_ms() + ASK_MS)))
        return false;
    enum hf_answer answer =
        hf_mariadb_ask(session, "FLUSH TABLES WITH READ LOCK", hf_monotonic_ms() + FREEZE_MS);
    if (answer == HF_ANSWER_ERROR)
        hf_mariadb_close(session);
    if (answer != HF_ANSWER_NOT_YET)
        return false;
    struct hf_mariadb others[HF_MEMBERS_MAX] = {0};
    hf_mysql_release_commits(others, request, busy_clients, others, hf_gate_needed(&request->copy));
    hf_mariadb_close(others);
    return true;
}
