/*
 * start.c - what is MariaDB's own in the start of a server (engines/server/start.h).
 *
 * It tells how far its recovery is, and then that it is ready, as it would tell systemd
 * (sd_notify(3)), through a socket in the instance's folder. It serves once it has answered a query
 * from Holdfast's account. One that was built without sd_notify is asked now and then.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/json.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/access.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/mariadb/mariadb.h"
#include "driver/engines/mariadb/tls.h"
#include "driver/engines/mysqld/configuration.h"
#include "driver/engines/server/apparmor.h"
#include "driver/engines/server/start.h"
#include "driver/process/cgroup.h"
#include "driver/process/command.h"
#include "driver/process/process.h"

#define NOTIFY "NOTIFY_SOCKET="
#define TEMPORARY "TMPDIR="
#define ASK_MS 1000u     /* for the answer of a server that says it is ready */
#define UNASKED_MS 1000u /* between questions to one that says nothing */
#define SILENT_MS 50u    /* the same for MySQL, whose builds often lack sd_notify */
#define LOCK_MS 300000u  /* longer than the lease and grace period of an NFS server */
#define LOCK_POLL_MS 250u

struct own {
    char notify_variable[HF_DRIVER_PATH_MAX + 32];
    char temporary[HF_DRIVER_PATH_MAX + 32];
    const char *more[3];
    char status[96]; /* its latest words for people */
    bool ready;      /* it has said so */
    uint64_t ask_ms; /* when one that says nothing is asked */
    uint32_t every_ms;
};

/* Only when a version is stated: asking takes a process. */
static enum hf_driver_status check_version(struct hf_server_start *start, const char *program)
{
    unsigned wanted = start->request->engine.version;
    if (!wanted)
        return HF_DRV_OK;
    uint64_t until_ms = hf_monotonic_ms() + start->deadline_ms;
    struct hf_server_version found = hf_mariadb_version(&start->request->engine, until_ms);
    if (!found.text[0] && hf_monotonic_ms() >= until_ms)
        return hf_server_refuse(start, HF_DRV_TIMEOUT, ETIMEDOUT,
                                "%s --version timed out after %u s", program,
                                start->deadline_ms / 1000);
    if (!found.text[0])
        return hf_server_refuse(start, HF_DRV_FAILED, 0, "cannot determine the version of %s",
                                program);
    unsigned long version = strtoul(found.text, NULL, 10);
    if (version == wanted)
        return HF_DRV_OK;
    return hf_server_refuse(start, HF_DRV_NO_ENGINE, 0,
                            "%s %lu is installed on this node, and engine.version requires %u",
                            hf_engine(hf_dialect(start->request)->kind)->name, version, wanted);
}

static enum hf_driver_status find(struct hf_server_start *start)
{
    const struct hf_driver_engine *engine = &start->request->engine;
    struct hf_program server = hf_mariadb_tool(engine, NULL);
    const struct hf_mariadb_dialect *dialect = hf_dialect(start->request);
    const char *program = server.path, *name = hf_engine(dialect->kind)->name;
    char tables[HF_DRIVER_PATH_MAX + 8];
    struct stat found;
    if (!server.installed)
        return hf_server_refuse(start, HF_DRV_NO_ENGINE, ENOENT,
                                "%s is not installed on this node%s", name,
                                engine->bindir[0] ? "; check engine.bindir" : "");
    (void)snprintf(tables, sizeof(tables), "%s/mysql", engine->data);
    if (hf_theirs_stat(engine->user, tables, &found) < 0)
        return hf_server_refuse(
            start, HF_DRV_NO_ENGINE, errno,
            "%s is not a %s data directory (create one with %s): %s: %s", engine->data, name,
            dialect->kind == HF_ENGINE_MYSQL ? "mysqld --initialize" : "mariadb-install-db", tables,
            strerror(errno));
    if (dialect->kind == HF_ENGINE_MYSQL && !hf_mariadb_has_database(engine))
        return hf_server_refuse(start, HF_DRV_NO_ENGINE, ENOENT,
                                "%s is not a MySQL 8 data directory: %s is missing", engine->data,
                                dialect->system_file);
    enum hf_driver_status status = check_version(start, program);
    if (status != HF_DRV_OK)
        return status;
    int r = hf_mariadb_command(start->request, program, &start->command, &start->error);
    return r < 0 ? hf_server_fail(start, r) : HF_DRV_OK;
}

static void places(const struct hf_server_start *start, struct hf_server_places *ret)
{
    hf_mariadb_places(&start->command, ret);
}

static int notify_path(const char *instance, char *ret, size_t size)
{
    char folder[HF_DRIVER_PATH_MAX];
    (void)hf_server_directory(instance, folder, sizeof(folder));
    return snprintf(ret, size, "%s/" HF_MARIADB_NOTIFY, folder) < (int)size ? 0 : -ENAMETOOLONG;
}

bool hf_mariadb_has_served(const char *instance)
{
    char path[HF_DRIVER_PATH_MAX];
    return notify_path(instance, path, sizeof(path)) < 0 || access(path, F_OK) < 0;
}

struct binding {
    int fd;
    const struct sockaddr_un *address;
};

static int bind_it(void *argument)
{
    const struct binding *binding = argument;
    return bind(binding->fd, (const struct sockaddr *)binding->address, sizeof(*binding->address));
}

/* The socket on which it tells how it is; its folder belongs to the engine's user, who makes it. */
static int open_notify(struct hf_server_start *start)
{
    struct own *own = start->own;
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    if (notify_path(start->request->instance, address.sun_path, sizeof(address.sun_path)) < 0)
        return -ENAMETOOLONG;
    (void)snprintf(own->notify_variable, sizeof(own->notify_variable), NOTIFY "%s",
                   address.sun_path);
    own->more[0] = own->notify_variable;
    start->more = own->more;
    start->news = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (start->news < 0 ||
        hf_theirs_do(start->user.name, bind_it, &(struct binding){start->news, &address}) < 0)
        return -errno;
    return 0;
}

/* Without a folder of its own it has everybody's. */
static void name_temporary(struct hf_server_start *start)
{
    struct own *own = start->own;
    size_t named = strlen(TEMPORARY);
    (void)snprintf(own->temporary, sizeof(own->temporary), TEMPORARY);
    if (hf_mariadb_temporary(start->request->instance, &start->user, own->temporary + named,
                             sizeof(own->temporary) - named) == 0)
        own->more[1] = own->temporary;
}

/* If my.cnf or its init_file is unreadable, the command stays as it is and the server reports why.
 */
static int add_access(struct hf_server_start *start)
{
    const struct hf_driver_engine *engine = &start->request->engine;
    char directory[HF_DRIVER_PATH_MAX], theirs[PATH_MAX];
    json_auto_t *options = hf_mariadb_configured(engine);
    const char *name = hf_json_text(options, "init_file");
    bool relative = name[0] && name[0] != '/';
    (void)snprintf(theirs, sizeof(theirs), "%s%s%s", relative ? engine->data : "",
                   relative ? "/" : "", name);
    hf_mariadb_tls_provide(start->request, options);
    if (!hf_mariadb_tls_options(start->request, &start->command))
        return -E2BIG;
    if (!options || (name[0] && hf_theirs_access(engine->user, theirs, R_OK) < 0))
        return 0;
    (void)hf_server_directory(start->request->instance, directory, sizeof(directory));
    const struct hf_mariadb_dialect *dialect = hf_dialect(start->request);
    int r = hf_mariadb_write_init(dialect, engine->user, directory, start->request, theirs);
    if (r == 0 && !hf_server_add(&start->command, "--init-file=%s/" HF_MARIADB_INIT, directory))
        r = -E2BIG;
    if (r == 0)
        r = hf_mariadb_reserve(start->request, options, &start->user, &start->command);
    if (r == 0 && dialect->prepare && !dialect->prepare(start->request, options, &start->command))
        r = -EIO;
    return r;
}

/* NFS keeps a failed node's locks until its lease expires, and the server gives up after 30 s. */
static void wait_for_lock(struct hf_server_start *start)
{
    const struct hf_driver_request *request = start->request;
    struct hf_driver_reply reply = {.id = request->id, .op = request->op, .more = true};
    const char *file = hf_dialect(request)->control_file;
    uint64_t until_ms = hf_monotonic_ms() + LOCK_MS;
    hf_reply_fail(&reply, HF_DRV_RECOVERS, 0,
                  "waiting for the lock on %s, for example until a failed node's NFS "
                  "lease expires",
                  file);
    while (hf_mariadb_lock_holder(&request->engine, file) &&
           !hf_mariadb_has_foreign_server(request, NULL) && hf_left_ms(until_ms) &&
           start->send(start->listener, &reply) >= 0)
        hf_process_sleep(hf_monotonic_ms() + LOCK_POLL_MS);
}

static enum hf_driver_status prepare(struct hf_server_start *start)
{
    static const char *const files[] = {HF_MARIADB_NOTIFY, "mariadb.sock",    "mariadb.pid",
                                        "mysql.sock",      "mysql.sock.lock", "mysql.pid",
                                        HF_MYSQLD_ALIGNED};
    const char *instance = start->request->instance;
    wait_for_lock(start);
    int fd = hf_server_open_directory(instance, &start->user);
    int r = fd < 0 ? fd : 0;
    for (size_t f = 0; r == 0 && f < sizeof(files) / sizeof(files[0]); f++)
        if (unlinkat(fd, files[f], 0) < 0 && errno != ENOENT)
            r = -errno;
    if (fd >= 0)
        (void)close(fd);
    if (r == 0)
        r = open_notify(start);
    if (r == 0)
        r = hf_mariadb_give_secrets(start->request, &start->user, &start->command);
    if (r == 0)
        r = add_access(start);
    if (r < 0)
        return hf_server_refuse(start, HF_DRV_FAILED, -r,
                                "cannot prepare socket directory %s/%s: %s", HF_SERVER_RUN,
                                instance, strerror(-r));
    name_temporary(start);
    struct own *own = start->own;
    own->ask_ms = hf_monotonic_ms() + own->every_ms;
    return HF_DRV_OK;
}

/* Lines of NAME=value; STATUS is for people, and changes as a recovery goes on. */
static void hear(const struct hf_server_start *start)
{
    struct own *own = start->own;
    char text[1024];
    ssize_t n;
    while ((n = recv(start->news, text, sizeof(text) - 1, 0)) > 0) {
        char *rest = text;
        const char *line;
        text[n] = '\0';
        while ((line = strsep(&rest, "\n")) != NULL) {
            own->ready |= strcmp(line, "READY=1") == 0;
            if (strncmp(line, "STATUS=", 7) == 0)
                (void)snprintf(own->status, sizeof(own->status), "%s", line + 7);
        }
    }
}

/* One that refuses us for a reason of its own serves as well. */
static bool answers(const struct hf_server_start *start)
{
    struct hf_mariadb connection;
    uint64_t until_ms = hf_monotonic_ms() + ASK_MS;
    hf_mariadb_init(&connection);
    enum hf_answer answer = hf_mariadb_open(&connection, start->request->instance, until_ms);
    if (answer == HF_ANSWER_YES)
        answer = hf_mariadb_ask(&connection, "SELECT 1", until_ms);
    bool alive = answer == HF_ANSWER_YES ||
                 (answer == HF_ANSWER_ERROR && hf_mariadb_shows_life(&connection));
    hf_mariadb_close(&connection);
    return alive;
}

static bool serves(struct hf_server_start *start)
{
    struct own *own = start->own;
    uint64_t now_ms = hf_monotonic_ms();
    hear(start);
    if (!own->ready && now_ms < own->ask_ms)
        return false;
    own->ask_ms = now_ms + own->every_ms;
    if (!answers(start))
        return false;
    (void)hf_theirs_unlink(start->user.name, own->notify_variable + strlen(NOTIFY));
    return true;
}

static const char *progress(const struct hf_server_start *start)
{
    return ((const struct own *)start->own)->status;
}

static void note_replayed(struct hf_server_start *start)
{
    start->reply.log_known =
        hf_mariadb_log_replayed(start->log, start->log_offset, &start->reply.log_bytes);
}

static void reason(const struct hf_server_start *start, char *ret, size_t size)
{
    struct hf_strbuf HF_STRBUF_CLEANUP denied;
    struct hf_apparmor apparmor = hf_apparmor_of(start->request, hf_monotonic_ms() + ASK_MS);
    hf_strbuf_init(&denied);
    hf_apparmor_check_server(&apparmor, start->request, false, &denied);
    if (denied.length)
        (void)snprintf(ret, size, "%.*s", (int)strcspn(denied.data, "\n"), denied.data);
    else
        hf_mariadb_log_reason(start->log, start->log_offset, ret, size);
}

void hf_mariadb_start(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user)
{
    enum hf_engine_kind engine = hf_dialect(request)->kind;
    struct own own = {.every_ms = engine == HF_ENGINE_MYSQL ? SILENT_MS : UNASKED_MS};
    const struct hf_server_kind kind = {.name = hf_engine(engine)->word,
                                        .find = find,
                                        .places = places,
                                        .prepare = prepare,
                                        .serves = serves,
                                        .look_ms = own.every_ms,
                                        .progress = progress,
                                        .replayed = note_replayed,
                                        .reason = reason};
    hf_server_start(request, &kind, &own, send, user);
}

/* ---- What of it runs here ---- */
