/* copy_member.c - the survey and the replication login of `storage: replicated`. */
#include "driver/engines/server/copy_member.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/ship/ship.h"

#define GRANT_MS 1000U

bool hf_mariadb_has_file(const struct hf_driver_engine *engine, const char *name)
{
    return hf_theirs_access(engine->user, hf_ship_path("%s/%s", engine->data, name).text, F_OK) ==
           0;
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

/* A server can keep its pid file anywhere, but it always locks aria_log_control. */
bool hf_mariadb_has_foreign_server(const struct hf_driver_request *request, struct hf_error *error)
{
    pid_t pid = hf_mariadb_lock_holder(&request->engine, "aria_log_control");
    return pid > 0 && hf_member_has_foreign_server(request, pid, error);
}

uint64_t hf_mariadb_classify(const struct hf_driver_request *request, struct hf_error *error)
{
    const struct hf_driver_engine *engine = &request->engine;
    if (hf_mariadb_has_foreign_server(request, error))
        return 0;
    if (!hf_mariadb_has_file(engine, HF_MARIADB_SYSTEM_TABLE)) {
        hf_error_set(error,
                     "%s is neither empty nor a MariaDB data directory that user %s can read",
                     engine->data, engine->user);
        return 0;
    }
    return hf_mariadb_has_file(engine, HF_COPY_NOTE) || hf_mariadb_has_file(engine, "master.info")
               ? HF_SAID_HOLDS_REPLICA
               : HF_SAID_HOLDS_PRIMARY;
}

/* The statement is not logged: a logged one would wait for the replica that needs this login. */
static bool grant(const struct hf_driver_request *request, const char *host,
                  const struct hf_credentials *login, struct hf_error *error)
{
    struct hf_mariadb own;
    struct hf_strbuf HF_STRBUF_CLEANUP sql;
    hf_strbuf_init(&sql);
    hf_strbuf_add(&sql, "GRANT " HF_MARIADB_PRIVILEGES " ON *.* TO ");
    hf_mariadb_quote(login->login, &sql);
    hf_strbuf_add(&sql, "@");
    hf_mariadb_quote(host, &sql);
    hf_strbuf_add(&sql, " IDENTIFIED BY ");
    hf_mariadb_quote(login->password, &sql);
    if (!hf_strbuf_ok(&sql)) {
        hf_error_set(error, "out of memory");
        return false;
    }
    hf_mariadb_init(&own);
    bool done = hf_mariadb_do(&own, request, sql.data, hf_monotonic_ms() + GRANT_MS);
    if (!done)
        hf_error_set(error, "cannot create the replication login: %s", own.text);
    hf_mariadb_close(&own);
    explicit_bzero(sql.data, sql.length);
    return done;
}

bool hf_mariadb_admit(const struct hf_driver_request *request, const char *host,
                      struct hf_credentials *granted, struct hf_error *error)
{
    struct hf_credentials login;
    bool done = hf_mariadb_copy_login(request, &login, error) >= 0;
    if (done && (strcmp(login.login, granted->login) != 0 ||
                 strcmp(login.password, granted->password) != 0))
        done = grant(request, host, &login, error);
    if (done)
        *granted = login;
    explicit_bzero(&login, sizeof(login));
    return done;
}
