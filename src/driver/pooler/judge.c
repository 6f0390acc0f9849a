/* judge.c - what stands in the way of a pause, in words, and what to do about it. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "driver/pooler/inside.h"

/* libpq passes such a file over without a word. */
static void passfile_hint(const json_t *login, char *ret, size_t size)
{
    const char *path = hf_json_text(login, "passfile");
    struct stat found;
    if (!path[0])
        (void)snprintf(ret, size, "Set `passfile` for this pooler in cluster.yaml.");
    else if (stat(path, &found) < 0)
        (void)snprintf(ret, size, "Install the password file %s on every node: %s.", path,
                       errno == ENOENT ? "it is missing" : "it cannot be read");
    else if (!S_ISREG(found.st_mode) || found.st_mode & (S_IRWXG | S_IRWXO))
        (void)snprintf(
            ret, size,
            "The password file is ignored because other users can access it. Run: chmod 600 %s.",
            path);
    else
        (void)snprintf(ret, size,
                       "Check that %s contains the line %s:%s:pgbouncer:%s:PASSWORD, and that the "
                       "user is in PgBouncer's auth_file and admin_users.",
                       path,
                       strchr(hf_json_text(login, "host"), ':') ? "*" : hf_json_text(login, "host"),
                       hf_json_text(login, "port"), hf_json_text(login, "user"));
}

void hf_judge_refusal(struct hf_job *job)
{
    const json_t *login = json_object_get(job->pooler, "login");
    const char *why = job->console.why;
    char hint[600];
    if (strstr(why, "SSL") || strstr(why, "certificate") || strstr(why, "private key")) {
        hf_job_found(job, "login", HF_OBSTACLE,
                     "Check that the pooler's sslmode and certificates in cluster.yaml match "
                     "PgBouncer's client_tls settings.",
                     ": the TLS connection failed: %s", why);
    } else if (job->console.refused) {
        passfile_hint(login, hint, sizeof(hint));
        hf_job_found(job, "login", HF_OBSTACLE, hint, " rejected the login of user %s: %s",
                     hf_json_text(login, "user"), why);
    } else {
        hf_job_found(job, "unreachable", HF_OBSTACLE,
                     "Start the pooler, or check the network and firewall. If it is no longer "
                     "used, remove it from `poolers`.",
                     " cannot be reached: %s", why);
    }
}

static bool is_among(const char *list, const char *name)
{
    size_t length = strlen(name);
    for (const char *at = list; length && (at = strstr(at, name)) != NULL; at++)
        if ((at == list || strchr(", \t", at[-1])) && strchr(", \t", at[length]))
            return true;
    return false;
}

bool hf_judge_login(struct hf_job *job)
{
    const char *user = hf_json_text(json_object_get(job->pooler, "login"), "user");
    if (!is_among(hf_view_setting(job, "admin_users"), user)) {
        hf_job_found(job, "rights", HF_OBSTACLE,
                     "Add the user to admin_users in pgbouncer.ini, and reload PgBouncer.",
                     " gives user %s read-only access to its admin console", user);
        return false;
    }
    if (strcmp(hf_view_setting(job, "so_reuseport"), "1") == 0) {
        hf_job_found(job, "shared-port", HF_OBSTACLE,
                     "Give each PgBouncer process its own port, and list each one under `poolers`.",
                     " uses so_reuseport, so PAUSE and RESUME may reach different processes");
        return false;
    }
    return true;
}

void hf_judge_database(struct hf_job *job, int row)
{
    const char *name = hf_cell(job->databases, row, "name");
    if (hf_view_is_paused(job, row) && !hf_view_is_ours(job, row)) {
        if (hf_json_bool(hf_view_leads(job, row), "held"))
            return;
        (void)json_array_append_new(json_object_get(job->answer, "by_hand"), hf_pooler_plain(name));
        hf_job_found(job, "by-hand", HF_NOTE,
                     "To release the clients, run RESUME in the PgBouncer admin console.",
                     ": database %s was paused outside Holdfast and will stay paused", name);
    } else if (hf_cell_number(job->databases, row, "min_pool_size") > 0) {
        hf_job_found(job, "min-pool-size", HF_OBSTACLE,
                     "Set min_pool_size to 0, and reload the pooler.",
                     ": database %s has min_pool_size set, which makes PgBouncer reject clients "
                     "after a pause",
                     name);
    }
}

/* user: NULL = of any. */
bool hf_judge_is_by_session(const struct hf_job *job, const PGresult *pools, const char *database,
                            const char *user)
{
    bool known = false;
    for (int row = 0; row < PQntuples(pools); row++) {
        if (strcmp(hf_cell(pools, row, "database"), database) != 0 ||
            (user && strcmp(hf_cell(pools, row, "user"), user) != 0))
            continue;
        if (strcmp(hf_cell(pools, row, "pool_mode"), "session") == 0)
            return true;
        known = true;
    }
    const char *mode = hf_view_setting(job, "pool_mode");
    for (int row = 0; row < PQntuples(job->databases); row++)
        if (strcmp(hf_cell(job->databases, row, "name"), database) == 0 &&
            hf_cell(job->databases, row, "pool_mode")[0])
            mode = hf_cell(job->databases, row, "pool_mode");
    return !known && strcmp(mode, "session") == 0;
}

void hf_judge_server(struct hf_job *job, const PGresult *pools, const PGresult *servers, int row,
                     uint64_t seconds)
{
    const char *database = hf_cell(servers, row, "database"), *user = hf_cell(servers, row, "user");
    const char *program = hf_cell(servers, row, "application_name");
    long process = hf_cell_number(servers, row, "remote_pid");
    char hint[120];
    (void)snprintf(
        hint, sizeof(hint),
        "Try again after the transaction ends, or terminate it: SELECT pg_terminate_backend(%ld).",
        process);
    if (hf_judge_is_by_session(job, pools, database, user))
        hf_job_found(
            job, "session", HF_OBSTACLE,
            "Set pool_mode = transaction for the database, or disconnect its clients.",
            " uses session pooling for database %s, and a client of user %s is still connected",
            database, user);
    else
        hf_job_found(job, "long-transaction", HF_OBSTACLE, hint,
                     ": a transaction of user %s%s%s%s in database %s has been open for %llu s",
                     user, program[0] ? " (" : "", program, program[0] ? ")" : "", database,
                     (unsigned long long)seconds);
}
