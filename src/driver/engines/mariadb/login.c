/*
 * login.c - Holdfast's own account on a server.
 *
 * The account has a password, because unix_socket cannot map root to another name before MariaDB
 * 11.6, and does not work on the reserved port. An init_file creates the account at each start,
 * which needs no login. While the server runs, a process holds a session open to repair the
 * account: a session keeps its privileges when its account is dropped. If that process cannot log
 * in, for example to a server that an earlier release started, it tries root and the engine's user.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "base/child.h"
#include "base/clock.h"
#include "base/cut.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/access.h"
#include "driver/engines/mariadb/copy_gate.h"
#include "driver/engines/mysql/logins.h"
#include "driver/engines/server/copy_member.h"
#include "driver/ship/ship.h"

#define LOGIN_PREFIX "[client]\nuser = " HF_MARIADB_ACCOUNT "\npassword = "
#define CLIENT_FILE "client.cnf"
#define DIGITS (HF_MARIADB_PASSWORD_SIZE - 1)
#define CHECK_MS 1000U
#define REFUSED_MS 10000U /* the server logs every refused login */
#define OPEN_MS 5000U

bool hf_mariadb_read_runtime(const char *directory, const char *name, char *ret, size_t size)
{
    int fd = hf_theirs_open("root", hf_ship_path("%s/%s", directory, name).text,
                            O_RDONLY | O_NOFOLLOW, 0);
    ssize_t length = fd < 0 ? 0 : pread(fd, ret, size - 1, 0);
    if (fd >= 0)
        (void)close(fd);
    ret[length > 0 ? length : 0] = '\0';
    return length > 0;
}

bool hf_mariadb_read_password(const char *directory, char ret[HF_MARIADB_PASSWORD_SIZE])
{
    char text[sizeof(LOGIN_PREFIX) + DIGITS];
    return hf_mariadb_read_runtime(directory, HF_MARIADB_LOGIN, text, sizeof(text)) &&
           sscanf(text, LOGIN_PREFIX "%32[0-9a-f]", ret) == 1 && strlen(ret) == DIGITS;
}

/* A derived password is the same on all nodes, so a failover need not write the account tables. */
static int provide_password(const char *user, const char *directory,
                            char ret[HF_MARIADB_PASSWORD_SIZE])
{
    unsigned char key[HF_COPY_KEY_BYTES];
    if (hf_mariadb_read_password(directory, ret))
        return 0;
    if (!hf_copy_derive_key(hf_ship_path("holdfast local login %s", directory).text, key) &&
        getrandom(key, sizeof(key), 0) != (ssize_t)sizeof(key))
        return -EIO;
    for (size_t n = 0; n < DIGITS / 2; n++)
        (void)snprintf(ret + 2 * n, 3, "%02x", key[n]);
    explicit_bzero(key, sizeof(key));
    return hf_mariadb_write_file(user, directory, HF_MARIADB_LOGIN,
                                 hf_ship_path(LOGIN_PREFIX "%s\n", ret).text);
}

static struct hf_mariadb_account own_account(const char *password)
{
    return (struct hf_mariadb_account){.name = HF_MARIADB_ACCOUNT,
                                       .password = password,
                                       .hosts = {"localhost", "127.0.0.1", "::1"},
                                       .privileges = UINT64_MAX,
                                       .grants = "ALL"};
}

static int add_file(const char *user, const char *path, struct hf_strbuf *out)
{
    char block[4096];
    ssize_t length = 0;
    int fd = hf_theirs_open(user, path, O_RDONLY, 0);
    if (fd < 0)
        return -errno;
    while ((length = read(fd, block, sizeof(block))) > 0)
        hf_strbuf_addf(out, "%.*s", (int)length, block);
    int r = length < 0 ? -errno : 0;
    (void)close(fd);
    return r;
}

int hf_mariadb_write_init(const struct hf_mariadb_dialect *dialect, const char *user,
                          const char *directory, const struct hf_driver_request *request,
                          const char *then)
{
    char password[HF_MARIADB_PASSWORD_SIZE];
    struct hf_strbuf HF_STRBUF_CLEANUP sql;
    hf_strbuf_init(&sql);
    int r = provide_password(user, directory, password);
    if (r < 0)
        return r;
    const struct hf_mariadb_account account = own_account(password);
    hf_strbuf_add(&sql, "SET @holdfast_log_bin = @@sql_log_bin;\n" HF_MARIADB_SESSION ";\n");
    hf_mariadb_account_sql(dialect, &account, &sql);
    if (request)
        hf_gate_add_init(request, &sql);
    hf_strbuf_add(&sql, "SET sql_log_bin = @holdfast_log_bin, sql_mode = DEFAULT," HF_SQL_TIME_LIMIT
                        "= DEFAULT, autocommit = DEFAULT;\n");
    r = then[0] ? add_file(user, then, &sql) : 0;
    if (r == 0 && !hf_strbuf_ok(&sql))
        r = -ENOMEM;
    return r < 0 ? r : hf_mariadb_write_file(user, directory, HF_MARIADB_INIT, sql.data);
}

/* `host` is one more host for the account, or NULL. */
static bool admit(MYSQL *client, const char *directory, const char *host)
{
    char password[HF_MARIADB_PASSWORD_SIZE];
    struct hf_strbuf HF_STRBUF_CLEANUP sql;
    hf_strbuf_init(&sql);
    if (!hf_mariadb_read_password(directory, password))
        return false;
    struct hf_mariadb_account account = own_account(password);
    if (host) {
        account.hosts[0] = host;
        account.hosts[1] = NULL;
    }
    hf_mariadb_account_sql(hf_dialect_connected(client), &account, &sql);
    bool done = hf_strbuf_ok(&sql) && mysql_query(client, HF_MARIADB_SESSION) == 0;
    for (char *rest = sql.data; done && rest && rest[0];)
        done = mysql_query(client, strsep(&rest, "\n")) == 0;
    return done;
}

bool hf_mariadb_restore_login(MYSQL *client, const char *directory)
{
    return admit(client, directory, NULL);
}

static bool is_nearly_full(struct hf_mariadb *own)
{
    static const char query[] = "SELECT variable_value + 5 > @@max_connections FROM" HF_SQL_STATUS
                                "WHERE variable_name = 'THREADS_CONNECTED'";
    return hf_mariadb_ask(own, query, hf_monotonic_ms() + OPEN_MS) == HF_ANSWER_YES &&
           own->value[0] == '1';
}

/* The client programs cannot choose their source address, so the account must admit the default. */
int hf_mariadb_client_options(const char *user, const char *directory,
                              struct hf_mariadb_argument *ret, struct hf_error *error)
{
    struct hf_mariadb own;
    struct hf_mariadb_route route;
    struct hf_strbuf HF_STRBUF_CLEANUP file;
    char password[HF_MARIADB_PASSWORD_SIZE], socket[PATH_MAX];
    hf_strbuf_init(&file);
    hf_mariadb_init(&own);
    hf_mariadb_find_socket(directory, socket, sizeof(socket));
    bool admitted =
        hf_mariadb_open_at(&own, directory, hf_monotonic_ms() + OPEN_MS) != HF_ANSWER_ERROR &&
        own.way != HF_MARIADB_AS_OTHER && hf_mariadb_read_password(directory, password);
    if (admitted)
        hf_strbuf_addf(&file, LOGIN_PREFIX "%s\n", password);
    else
        hf_strbuf_addf(&file, "[client]\nuser = %s\n", user);
    if (admitted && own.state == HF_MARIADB_IDLE && is_nearly_full(&own) &&
        hf_mariadb_reserved_route(directory, &route) && admit(own.client, directory, route.source))
        hf_strbuf_addf(&file, "host = %s\nport = %u\n%s", route.address, route.port,
                       "loose_ssl\nloose_ssl_verify_server_cert = 0\n");
    else
        hf_mariadb_option_line("socket", socket, &file);
    hf_mariadb_close(&own);
    /* With an empty file, the program would connect to the host's default server. */
    int r = hf_strbuf_ok(&file) ? hf_mariadb_write_file(user, directory, CLIENT_FILE, file.data)
                                : -ENOMEM;
    if (r < 0)
        hf_error_set(error, "cannot write %s/" CLIENT_FILE ": %s", directory, strerror(-r));
    hf_cut(ret->text, sizeof(ret->text), "--defaults-file=%s/" CLIENT_FILE, directory);
    return r;
}

struct session {
    const struct hf_driver_request *request;
    struct hf_mariadb *own;
};

/* An expired account, or one without privileges, can log in but cannot repair anything. */
static int open_session(void *argument)
{
    static const char privileged[] =
        HF_SQL("SET STATEMENT lock_wait_timeout = 1 FOR SELECT 1 FROM mysql.global_priv LIMIT 0",
               "SELECT 1 FROM mysql.user LIMIT 0");
    const struct session *session = argument;
    return hf_mariadb_do(session->own, session->request, privileged, hf_monotonic_ms() + OPEN_MS);
}

static bool open_as(struct hf_mariadb *own, const struct hf_driver_request *request,
                    const char *account)
{
    struct session session = {request, own};
    own->account = account;
    return (account ? hf_theirs_do(account, open_session, &session) : open_session(&session)) > 0;
}

static int keep(void *user, int fd)
{
    const struct hf_driver_request *request = user;
    char directory[HF_DRIVER_PATH_MAX];
    char password[HF_MARIADB_PASSWORD_SIZE] = "";
    const struct hf_mariadb_account account = own_account(password);
    struct hf_mariadb_upkeep upkeep = {0};
    struct hf_mysql_logins logins = {0};
    struct hf_mariadb own;
    pid_t parent = getppid();
    (void)fd;
    hf_process_be_ordinary(0);
    hf_mariadb_init(&own);
    (void)hf_server_directory(request->instance, directory, sizeof(directory));
    while (getppid() == parent) {
        bool open = own.state == HF_MARIADB_IDLE ||
                    (provide_password(request->engine.user, directory, password) == 0 &&
                     (open_as(&own, request, NULL) || open_as(&own, request, "root") ||
                      open_as(&own, request, request->engine.user)));
        if (open && hf_dialect(request) == &hf_mysql_dialect)
            hf_mysql_unblock_logins(&own, request, &logins);
        if (open)
            (void)hf_mariadb_account_keep(&own, request, &account, &upkeep);
        hf_mariadb_rest(&own, hf_monotonic_ms() + (open || !own.error ? CHECK_MS : REFUSED_MS));
    }
    hf_mariadb_close(&own);
    return 0;
}

pid_t hf_mariadb_keep_login(const struct hf_driver_request *request)
{
    const struct hf_child_spec spec = {
        .run = keep, .user = (void *)request, .name = "hf:login", .flags = HF_CHILD_TIED};
    struct hf_child child;
    return hf_child_spawn(&spec, &child) < 0 ? -1 : child.pid;
}
