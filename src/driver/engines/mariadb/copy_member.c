/* copy_member.c - the survey of `storage: replicated`, and the replication account. */
#include "driver/engines/server/copy_member.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/cut.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/copy_gate.h"
#include "driver/engines/mariadb/tls.h"
#include "driver/engines/mysql/mysql.h"
#include "driver/ship/ship.h"

/* HF_MARIADB_PRIVILEGES as bits of mysql.global_priv, in the same order. */
#define REPLICATION_SLAVE (1U << 19U)
#define PRIVILEGES (1U | 1U << 22U | 1U << 27U | 1U << 26U | 1U << 20U | REPLICATION_SLAVE)
#define PROCESS (1U << 8U) /* for replication/observer.c */

#define START_BYTES (16U << 20U) /* mostly for the temporary tablespace */

bool hf_mariadb_has_file(const struct hf_driver_engine *engine, const char *name)
{
    return hf_theirs_access(engine->user, hf_ship_path("%s/%s", engine->data, name).text, F_OK) ==
           0;
}

bool hf_mariadb_has_database(const struct hf_driver_engine *engine)
{
    return hf_mariadb_has_file(engine, hf_dialect_named(engine->type)->system_file);
}

bool hf_mariadb_disk_is_full(const struct hf_driver_engine *engine)
{
    struct hf_file_room room;
    return hf_theirs_room(engine->user, engine->data, &room) == 0 &&
           (room.free < START_BYTES || !room.inode);
}

pid_t hf_mariadb_lock_holder(const struct hf_driver_engine *engine, const char *name)
{
    struct flock lock = {.l_type = F_WRLCK};
    int fd =
        hf_theirs_open(engine->user, hf_ship_path("%s/%s", engine->data, name).text, O_RDONLY, 0);
    if (fd < 0)
        return 0;
    bool locked = fcntl(fd, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
    (void)close(fd);
    if (!locked)
        return 0;
    return lock.l_pid > 0 ? lock.l_pid : -1;
}

/* A server can keep its pid file anywhere, but it always locks the control file. */
bool hf_mariadb_has_foreign_server(const struct hf_driver_request *request, struct hf_error *error)
{
    pid_t pid = hf_mariadb_lock_holder(&request->engine, hf_dialect(request)->control_file);
    return pid > 0 && hf_member_has_foreign_server(request, pid, error);
}

uint64_t hf_mariadb_classify(const struct hf_driver_request *request, struct hf_error *error)
{
    const struct hf_driver_engine *engine = &request->engine;
    if (hf_mariadb_has_foreign_server(request, error))
        return 0;
    if (!hf_mariadb_has_database(engine)) {
        hf_error_set(error, "%s is neither empty nor a %s data directory that user %s can read",
                     engine->data, hf_engine(hf_dialect(request)->kind)->name, engine->user);
        return 0;
    }
    return hf_mariadb_has_file(engine, HF_COPY_NOTE) || hf_dialect(request)->is_replica(engine)
               ? HF_SAID_HOLDS_REPLICA
               : HF_SAID_HOLDS_PRIMARY;
}

static void take_account(void *user, const char *column, const char *value)
{
    struct hf_mariadb_upkeep *upkeep = user;
    if (strcmp(column, "Host") == 0)
        hf_cut(upkeep->host, sizeof(upkeep->host), "%s", value);
    else
        hf_cut(upkeep->definition, sizeof(upkeep->definition), "%s", value);
}

/* With shared storage, the administrator chooses the account's host and password. If there are
 * several such accounts, a usable one is preferred, so that the others can be retired. */
static void remember_account(struct hf_mariadb *own, const char *name,
                             struct hf_mariadb_upkeep *upkeep)
{
    const struct hf_mariadb before = *own;
    struct hf_strbuf HF_STRBUF_CLEANUP sql;
    hf_strbuf_init(&sql);
    hf_strbuf_add(&sql, "SET STATEMENT lock_wait_timeout = 0 FOR "
                        "SELECT Host, Priv FROM mysql.global_priv WHERE User = ");
    hf_mariadb_quote(name, &sql);
    hf_strbuf_addf(&sql,
                   " AND Host <> 'localhost' AND LENGTH(Priv) < %zu AND "
                   "CAST(JSON_VALUE(Priv, '$.access') AS UNSIGNED) & %u ORDER BY "
                   "JSON_CONTAINS(Priv, '{\"account_locked\":true}') OR "
                   "JSON_CONTAINS(Priv, '{\"password_last_changed\":0}'), Host LIMIT 1",
                   sizeof(upkeep->definition), REPLICATION_SLAVE);
    own->each = take_account;
    own->user = upkeep;
    (void)hf_mariadb_account_ask(own, &sql);
    own->each = before.each;
    own->user = before.user;
}

/* A failing init_connect ends every session without this privilege. It is granted only then,
 * because its holder can also take the connection that the server reserves for administrators. */
static uint64_t bypass_init_connect(struct hf_mariadb *own)
{
    struct hf_strbuf HF_STRBUF_CLEANUP sql;
    hf_strbuf_init(&sql);
    hf_strbuf_add(&sql, "SELECT LENGTH(@@init_connect) > 0");
    return hf_mariadb_account_ask(own, &sql) && own->value[0] == '1' ? HF_CONNECTION_ADMIN : 0;
}

static bool offers_tls(struct hf_mariadb *own)
{
    struct hf_strbuf HF_STRBUF_CLEANUP sql;
    hf_strbuf_init(&sql);
    hf_strbuf_add(&sql, "SELECT" HF_SQL_HAS_TLS);
    return hf_mariadb_account_ask(own, &sql) && own->value[0] == '1';
}

void hf_mariadb_fit_account(struct hf_mariadb *own, const struct hf_driver_request *request,
                            struct hf_mariadb_account *account)
{
    account->needs_tls = hf_tls_policy(request, "").on && offers_tls(own);
    account->privileges |= bypass_init_connect(own);
}

/* Every member has the account for every node, so that ALTER USER and DROP USER replicate. */
void hf_mariadb_admit(struct hf_mariadb *own, const struct hf_driver_request *request,
                      struct hf_mariadb_upkeep *upkeep, struct hf_driver_reply *reply)
{
    struct hf_credentials login;
    struct hf_error error;
    struct hf_mariadb_account account = {
        .name = login.login, .privileges = PRIVILEGES | PROCESS, .grants = HF_MYSQL_PRIVILEGES};
    unsigned count = 0;
    for (unsigned k = 0; k < HF_MEMBERS_MAX; k++) {
        if (request->copy.nodes[k][0])
            account.hosts[count++] = request->copy.nodes[k];
    }
    if (own->state != HF_MARIADB_IDLE || (!count && !request->copy.credentials[0]))
        return;
    if (hf_mariadb_copy_login(request, &login, &error) < 0) {
        if (count)
            hf_cut(reply->text, sizeof(reply->text), "%s", error.text);
        return;
    }
    if (count) {
        account.password = login.password;
        hf_mariadb_fit_account(own, request, &account);
    } else if (hf_dialect(request) == &hf_mariadb_dialect) {
        remember_account(own, login.login, upkeep);
        account.hosts[0] = upkeep->host;
        account.definition = upkeep->definition;
        account.privileges = REPLICATION_SLAVE;
    }
    if (account.hosts[0] && account.hosts[0][0] &&
        !hf_mariadb_account_keep(own, request, &account, upkeep))
        hf_cut(reply->text, sizeof(reply->text), "cannot check the replication account: %s",
               own->text);
    if (hf_gate_applies(&request->copy))
        (void)hf_gate_apply(own, request);
    explicit_bzero(&login, sizeof(login));
}
