/*
 * logins.c - ends the wait of an account statement, such as CREATE USER, for a failed replica.
 *
 * Such a statement holds the ACL cache lock until it has committed. No replica can reconnect
 * meanwhile, and the commit rule cannot change. The waiting clients are therefore disconnected, and
 * their commits released. That takes one session for each acknowledgement, opened in advance.
 * Failure mode: those sessions are missing -> the replicas find the primary stalled.
 */
#include "driver/engines/mysql/logins.h"

#include "base/clock.h"
#include "driver/engines/mariadb/copy_gate.h"
#include "driver/engines/mysql/mysql.h"
#include "driver/engines/server/pace.h"

#define ASK_MS 2000U
#define OPEN_MS 500U

#define LOCKERS                                                                                    \
    "SELECT processlist_id FROM performance_schema.metadata_locks JOIN "                           \
    "performance_schema.threads ON thread_id = owner_thread_id WHERE object_type = 'ACL CACHE' "   \
    "AND lock_type = 'EXCLUSIVE'"
#define COUNTER(name)                                                                              \
    "(SELECT variable_value FROM performance_schema.global_status WHERE variable_name = "          \
    "'Rpl_semi_sync_source_" name "')"

enum { NEEDED, LOCKED, FACTS };

static bool ask(struct hf_mariadb *own, const struct hf_driver_request *request, const char *query,
                uint64_t *ret, unsigned count)
{
    return own->state == HF_MARIADB_IDLE &&
           hf_mariadb_do(own, request, query, hf_monotonic_ms() + ASK_MS) &&
           hf_pace_numbers(own->value, ret, count);
}

/* Returns whether exactly that many sessions are open. */
static bool keep_set(const struct hf_driver_request *request, struct hf_mariadb *set,
                     uint64_t count, bool may_open)
{
    bool all = count <= HF_MEMBERS_MAX;
    for (unsigned n = 0; all && n < HF_MEMBERS_MAX; n++) {
        struct hf_mariadb *spare = &set[n];
        if (n >= count) {
            hf_mariadb_close(spare);
            continue;
        }
        hf_mariadb_rest(spare, 0);
        all = spare->state == HF_MARIADB_IDLE ||
              (may_open && hf_mariadb_do(spare, request, "SET wait_timeout = 31536000",
                                         hf_monotonic_ms() + OPEN_MS));
    }
    return all;
}

/* Returns a complete set, or NULL. */
static struct hf_mariadb *keep_spares(const struct hf_driver_request *request,
                                      struct hf_mysql_logins *logins, uint64_t count, bool may_open)
{
    struct hf_mariadb *complete = NULL;
    for (unsigned n = 0; n < sizeof(logins->spares) / sizeof(logins->spares[0]); n++) {
        if (keep_set(request, logins->spares[n], count, may_open))
            complete = logins->spares[n];
    }
    return complete;
}

void hf_mysql_unblock_logins(struct hf_mariadb *own, const struct hf_driver_request *request,
                             struct hf_mysql_logins *logins)
{
    static const char is_managed[] = "SELECT IS_USED_LOCK(" HF_GATE_RULE ") IS NOT NULL";
    static const char state[] =
        "SELECT CONCAT_WS(' ', @@rpl_semi_sync_source_enabled * "
        "@@rpl_semi_sync_source_wait_for_replica_count, EXISTS (" LOCKERS "))";
    static const char progress[] =
        "SELECT CAST(IF(" COUNTER("wait_sessions") "> 0, 1 +" COUNTER("yes_tx") ", 0) AS UNSIGNED)";
    uint64_t managed = logins->spares[0][0].state == HF_MARIADB_IDLE;
    uint64_t before = logins->blocked;
    uint64_t facts[FACTS] = {0};
    logins->blocked = 0;
    if ((!managed && !ask(own, request, is_managed, &managed, 1)) || !managed ||
        !ask(own, request, state, facts, FACTS))
        return;
    struct hf_mariadb *spares = keep_spares(request, logins, facts[NEEDED], !facts[LOCKED]);
    if (!spares || !facts[LOCKED] || !ask(own, request, progress, &logins->blocked, 1))
        return;
    if (!before || before != logins->blocked)
        return;
    hf_mysql_release_commits(own, request, "(" HF_MYSQL_COMMITTING " OR ID IN (" LOCKERS "))",
                             spares, (unsigned)facts[NEEDED]);
    (void)keep_set(request, spares, facts[NEEDED], true);
}
