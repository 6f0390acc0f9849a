/*
 * copy_transfer.c - sends the output of mariadb-backup from the primary's node to the replica's.
 *
 * The replica takes a named lock on the primary. The primary's stream sees it and starts a sender,
 * which serves one backup (server/transfer.h). The sender outlives the stream, which restarts at
 * every configuration change, and exits when the server does.
 *
 * Commits that wait for the replica hold a lock that mariadb-backup needs. A *held* backup
 * therefore blocks only DDL, and includes the newest binary logs. The replica then recovers it like
 * the data of a crashed primary (copy_rewind.c).
 */
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/child.h"
#include "base/clock.h"
#include "base/cut.h"
#include "base/file.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/access.h"
#include "driver/engines/mariadb/backup_tool.h"
#include "driver/engines/mariadb/copy_rebuild.h"
#include "driver/engines/mariadb/copy_rewind.h"
#include "driver/engines/mariadb/shipper.h"
#include "driver/engines/server/copy_member.h"
#include "driver/engines/server/helper.h"
#include "driver/engines/server/transfer.h"
#include "driver/ship/ship.h"

#define SENDER_NAME "hf:backup"
#define LISTEN_MS 10000u
#define CONNECT_MS 5000u
#define RETRY_MS 100u
#define CHECK_MS 1000
#define ASK_MS 20000u

/* The key is valid for one primary's address only. */
static bool derive_key(const char *address)
{
    return hf_transfer_key(hf_ship_path("holdfast mariadb-backup %s", address).text);
}

/* Neither mariadb-backup nor TLS can resume, so TCP has to keep the connection. After an outage,
 * its next retransmission can take two more minutes. */
static void outlast_outages(gnutls_session_t session)
{
    const unsigned limit_ms = 2 * HF_MARIADB_OUTAGE_MS;
    (void)setsockopt(gnutls_transport_get_int(session), IPPROTO_TCP, TCP_USER_TIMEOUT, &limit_ms,
                     sizeof(limit_ms));
}

/* ---- Primary ---- */

/* Returns false after the timeout, or if the server has exited. */
static bool wait_readable(int fd, int server, int timeout_ms)
{
    struct pollfd fds[] = {{.fd = fd, .events = POLLIN}, {.fd = server, .events = POLLIN}};
    return poll(fds, 2, timeout_ms) > 0 && !fds[1].revents;
}

static gnutls_session_t accept_replica(int server)
{
    uint64_t until_ms = hf_monotonic_ms() + LISTEN_MS;
    while (hf_left_ms(until_ms) && wait_readable(HF_CHILD_FD, server, hf_left_ms(until_ms))) {
        int fd = accept4(HF_CHILD_FD, NULL, NULL, SOCK_CLOEXEC);
        if (fd < 0)
            break;
        gnutls_session_t session = hf_transfer_accept(fd);
        if (session)
            return session;
        (void)close(fd);
    }
    return NULL;
}

struct sender {
    const struct hf_driver_request *request;
    bool held;
    struct hf_mariadb own; /* holds the lock of a held backup */
    gnutls_session_t session;
    int server, log;
    bool has_freed_port;
    struct hf_child program;
};

static bool cancel(const struct sender *sender, const char *reason)
{
    (void)dprintf(sender->log, "holdfast: backup cancelled: %s\n", reason);
    return false;
}

/* Runs a statement that returns nothing, or the reason why the backup must end. */
static bool check(struct sender *sender, const char *statement)
{
    struct hf_mariadb *own = &sender->own;
    bool answered = hf_mariadb_do(own, sender->request, statement, hf_monotonic_ms() + ASK_MS);
    return answered ? !own->value[0] || cancel(sender, own->value) : cancel(sender, own->text);
}

/* XA statements and account changes are not recovered from the binary log, and BLOCK_DDL does not
 * exclude them. A reader uses a system table only briefly. */
static bool only_innodb_waits(struct sender *sender)
{
    uint64_t until_ms = hf_monotonic_ms() + CHECK_MS;
    do {
        if (!hf_mariadb_do(&sender->own, sender->request,
                           "SHOW OPEN TABLES FROM mysql WHERE In_use", until_ms + ASK_MS))
            return false;
        hf_process_sleep(hf_monotonic_ms() + RETRY_MS);
    } while (sender->own.value[0] && hf_left_ms(until_ms));
    if (sender->own.value[0])
        return cancel(sender, "a change to a system table is waiting for the replica");
    return check(sender, "SELECT 'an XA statement is waiting for the replica' FROM "
                         "information_schema.PROCESSLIST WHERE INFO RLIKE "
                         "'(^|[*]/)[[:space:]]*XA[[:space:]]+(PREPARE|COMMIT|ROLLBACK)'");
}

/* An ordinary backup waits for commits, which may have begun to wait for the replica that it
 * builds. */
static bool may_continue(struct sender *sender, bool stalled)
{
    static const char released[] = "SELECT 'commits no longer wait for the replica' FROM DUAL "
                                   "WHERE NOT @@rpl_semi_sync_master_enabled";
    static const char blocked[] =
        "SELECT 'no replica acknowledges commits' FROM information_schema.PROCESSLIST "
        "WHERE STATE = 'Waiting for backup lock' AND TIME > 10 AND " HF_MARIADB_STUCK;
    return check(sender, sender->held ? released : blocked) &&
           (!stalled ||
            check(sender, "SELECT IF(COUNT(*), '', 'mariadb-backup is not responding') FROM "
                          "information_schema.PROCESSLIST WHERE INFO LIKE 'BACKUP %'"));
}

/* The replica may be gone, so a stalled transfer gives way to a new request. */
static bool await_replica(struct sender *sender)
{
    static const char requested[] =
        "SELECT 'the transfer has stalled, and a new backup is requested' FROM DUAL WHERE "
        "COALESCE(IS_USED_LOCK(" HF_MARIADB_BACKUP_LOCK
        "), IS_USED_LOCK(" HF_MARIADB_HELD_BACKUP_LOCK
        "), IS_USED_LOCK(" HF_MARIADB_UNHELD_BACKUP_LOCK "))";
    int fd = gnutls_transport_get_int(sender->session);
    uint64_t began_ms = hf_monotonic_ms();
    while (hf_file_wait(fd, POLLOUT, hf_monotonic_ms() + CHECK_MS) <= 0) {
        bool stalled = !hf_left_ms(began_ms + LISTEN_MS);
        if (stalled && !sender->has_freed_port)
            sender->has_freed_port = close(HF_CHILD_FD) == 0;
        if (!may_continue(sender, false) || (stalled && !check(sender, requested)))
            return false;
    }
    return true;
}

/* mariadb-backup opens every table before its first output, so only a later silence is a stall. */
static bool send_output(struct sender *sender, int output)
{
    char bytes[HF_TRANSFER_RECORD_BYTES];
    struct pollfd fds[] = {{.fd = output, .events = POLLIN},
                           {.fd = sender->server, .events = POLLIN},
                           {.fd = gnutls_transport_get_int(sender->session), .events = POLLRDHUP}};
    uint64_t check_ms = 0, stall_ms = UINT64_MAX;
    while (poll(fds, 3, CHECK_MS) >= 0 && !fds[1].revents && !fds[2].revents) {
        if (fds[0].revents) {
            ssize_t length = read(output, bytes, sizeof(bytes));
            if (length <= 0 || !await_replica(sender) ||
                !hf_transfer_send(sender->session, bytes, length))
                return length == 0;
            stall_ms = hf_monotonic_ms() + HF_TRANSFER_SEND_S * 1000ull;
        }
        uint64_t now_ms = hf_monotonic_ms();
        if (now_ms < check_ms)
            continue;
        if (!may_continue(sender, now_ms >= stall_ms))
            return false;
        stall_ms = now_ms >= stall_ms ? now_ms + HF_TRANSFER_SEND_S * 1000ull : stall_ms;
        check_ms = now_ms + CHECK_MS;
    }
    return false;
}

static int run_relay(void *user, int fd)
{
    const struct sender *sender = user;
    char directory[HF_DRIVER_PATH_MAX];
    (void)hf_server_directory(sender->request->instance, directory, sizeof(directory));
    int r = hf_backup_relay(sender->request->engine.user, directory, STDIN_FILENO, fd);
    if (r < 0) {
        (void)dprintf(STDERR_FILENO,
                      "holdfast: cannot buffer the backup in " HF_BACKUP_SPOOL ": %s\n",
                      strerror(-r));
        hf_child_kill(&sender->program); /* sessions are waiting for its lock */
    }
    return r < 0;
}

/* While commits wait, the server writes little redo log, and DDL waits in any case. */
static bool send_relayed(struct sender *sender, int output)
{
    struct hf_child relay;
    const struct hf_child_spec spec = {.run = run_relay,
                                       .user = sender,
                                       .name = SENDER_NAME,
                                       .in = output,
                                       .err = sender->log,
                                       .fd = HF_CHILD_PIPE,
                                       .flags = HF_CHILD_TIED};
    if (sender->held)
        return send_output(sender, output);
    return hf_child_spawn(&spec, &relay) == 0 && send_output(sender, relay.fd) &&
           hf_child_wait(&relay, HF_CHILD_FOREVER) == 0;
}

static bool send_program(struct sender *sender, const char *const *argv)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) < 0)
        return false;
    int r = hf_command_begin(
        &(struct hf_command){.argv = argv, .output = sender->log, .writes = ends[1]},
        &sender->program);
    (void)close(ends[1]);
    bool sent =
        r == 0 && send_relayed(sender, ends[0]) &&
        hf_child_wait(&sender->program, hf_monotonic_ms() + HF_TRANSFER_SEND_S * 1000ull) == 0;
    (void)close(ends[0]);
    return sent;
}

/* Sends the binary log `first` and all later ones. */
static bool send_logs(struct sender *sender, const char *first)
{
    const struct hf_driver_engine *engine = &sender->request->engine;
    struct hf_program program = hf_mariadb_tool(engine, "mbstream");
    const char *dot = first ? strrchr(first, '.') : NULL;
    bool sent = dot != NULL;
    for (unsigned number = sent ? hf_mariadb_file_number(first) : 0; sent; number++) {
        struct hf_ship_path path = hf_ship_path("%.*s.%06u", (int)(dot - first), first, number);
        if (hf_theirs_access(engine->user, path.text, F_OK) < 0)
            break;
        char *slash = strrchr(path.text, '/');
        *slash = '\0';
        sent = send_program(
            sender, HF_ARGV(program.path, "--create", "--directory", path.text, "--", slash + 1));
    }
    return sent;
}

/* The process exits afterwards, which frees everything and kills mariadb-backup. */
static void serve(struct sender *sender)
{
    const struct hf_driver_request *request = sender->request;
    struct hf_ship ship = {.user = request->engine.user};
    struct hf_process_user user;
    char directory[HF_DRIVER_PATH_MAX], path[HF_DRIVER_PATH_MAX];
    if (hf_process_find_user(ship.user, &user) < 0 ||
        hf_server_directory(request->instance, directory, sizeof(directory)) < 0 ||
        hf_server_log(request->instance, "backup", path, sizeof(path)) < 0)
        return;
    json_auto_t *logs = sender->held ? hf_mariadb_list_logs(request) : NULL;
    sender->log = hf_process_open_log(path, &user);
    sender->server = hf_process_pidfd(hf_server_main_process(request->instance, 0));
    if (sender->log < 0 || sender->server < 0 ||
        !check(sender, "SET wait_timeout = 31536000, lock_wait_timeout = 3") ||
        hf_ship_become(&ship) < 0)
        return;
    sender->session = accept_replica(sender->server);
    if (!sender->session || ftruncate(sender->log, 0) < 0)
        return;
    outlast_outages(sender->session);
    const json_t *first = json_array_get(logs, hf_mariadb_checkpoint_log(ship.user, logs));
    if (sender->held && !(check(sender, "BACKUP STAGE START") &&
                          check(sender, "BACKUP STAGE BLOCK_DDL") && only_innodb_waits(sender)))
        return;
    struct hf_mariadb_argument options;
    if (hf_mariadb_client_options(ship.user, directory, &options, &ship.error) < 0) {
        (void)cancel(sender, ship.error.text);
        return;
    }
    struct hf_program program = hf_mariadb_tool(&request->engine, "mariadb-backup");
    hf_backup_raise_file_limit();
    const char *const argv[] = {"/usr/bin/env",      "--chdir",
                                directory,           program.path,
                                options.text,        "--backup",

                                "--stream=xbstream", sender->held ? "--no-lock" : NULL,
                                "--binlog-info=off", NULL};
    if (send_program(sender, argv) &&
        (!sender->held ||
         (only_innodb_waits(sender) && send_logs(sender, json_string_value(first)))))
        (void)gnutls_bye(sender->session, GNUTLS_SHUT_WR);
}

static const char *sender_address(const struct hf_driver_request *request)
{
    if (request->copy.replicated)
        return request->copy.nodes[request->copy.self];
    return request->copy.listens[1][0] ? request->copy.listens[1] : request->address;
}

static int run_sender(const struct hf_driver_request *request, unsigned held)
{
    struct sender sender = {.request = request, .held = held};
    hf_process_be_ordinary(0);
    if (derive_key(sender_address(request)))
        serve(&sender);
    hf_mariadb_close(&sender.own);
    return 0;
}

HF_HELPER(SENDER_NAME, run_sender)

void hf_mariadb_backup_offer(const struct hf_driver_request *request, bool held)
{
    const struct hf_child_spec spec = {
        .name = SENDER_NAME,
        .fd = hf_transfer_socket(sender_address(request), HF_TRANSFER_LISTENS),
        .flags = HF_CHILD_DETACH};
    if (spec.fd < 0)
        return; /* a sender is already running */
    (void)hf_helper_spawn(spec, request, held, &(struct hf_child){0});
    (void)close(spec.fd);
}

/* ---- Replica ---- */

static enum hf_transfer_result receive(const char *address)
{
    int fd = -1;
    for (uint64_t until_ms = hf_monotonic_ms() + CONNECT_MS; fd < 0 && hf_left_ms(until_ms);) {
        hf_process_sleep(hf_monotonic_ms() + RETRY_MS);
        fd = hf_transfer_socket(address, HF_TRANSFER_CONNECTS);
    }
    if (fd < 0)
        return HF_TRANSFER_UNREACHABLE;
    gnutls_session_t session = hf_transfer_open(fd);
    if (!session)
        return HF_TRANSFER_DENIED;
    outlast_outages(session);
    return hf_transfer_receive(session, HF_CHILD_FD) ? HF_TRANSFER_COMPLETE
                                                     : HF_TRANSFER_INCOMPLETE;
}

static int run_receiver(void *user, int fd)
{
    const struct hf_driver_request *request = user;
    struct hf_ship ship = {.user = request->engine.user};
    (void)fd;
    hf_process_be_ordinary(0);
    bool ready = derive_key(request->copy.source) && hf_ship_become(&ship) == 0;
    return ready ? (int)receive(request->copy.source) : HF_TRANSFER_DENIED;
}

int hf_mariadb_backup_receive(const struct hf_driver_request *request, struct hf_child *ret)
{
    const struct hf_child_spec spec = {.run = run_receiver,
                                       .user = (void *)request,
                                       .name = "hf:backup",
                                       .fd = HF_CHILD_PIPE,
                                       .flags = HF_CHILD_TIED};
    int r = hf_child_spawn(&spec, ret);
    return r < 0 ? r : ret->fd;
}
