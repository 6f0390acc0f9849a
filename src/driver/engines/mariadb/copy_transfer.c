/*
 * copy_transfer.c - sends the output of mariadb-backup from the primary's node to the replica's.
 *
 * The replica takes a named lock on the primary. The primary's stream sees it and starts a sender,
 * which serves one backup. Both sides authenticate with a TLS key derived from the cluster key.
 * The sender closes TLS cleanly only if mariadb-backup succeeded, so the receiver can detect an
 * incomplete backup. The sender outlives the stream, which restarts at every configuration change,
 * and exits when the server does.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <gnutls/crypto.h>
#include <gnutls/gnutls.h>

#include "base/child.h"
#include "base/clock.h"
#include "base/file.h"
#include "driver/engines/mariadb/access.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/server/copy_member.h"
#include "driver/ship/ship.h"

#define CIPHERS "NORMAL:-VERS-ALL:+VERS-TLS1.3:-KX-ALL:+ECDHE-PSK"
#define LISTEN_MS 10000u
#define CONNECT_MS 5000u
#define RETRY_MS 100u
#define HANDSHAKE_S 5
#define SEND_S 60     /* a stalled backup may hold locks on the primary */
#define RECEIVE_S 600 /* mariadb-backup sends nothing while it waits for a lock */
#define RECORD_BYTES 16384

static unsigned char key[HF_COPY_KEY_BYTES];

/* The key is valid for one primary's address only. */
static bool derive_key(const char *address)
{
    return hf_copy_derive_key(hf_ship_path("holdfast mariadb-backup %s", address).text, key);
}

static void set_timeout(int fd, int option, time_t seconds)
{
    const struct timeval timeout = {.tv_sec = seconds};
    (void)setsockopt(fd, SOL_SOCKET, option, &timeout, sizeof(timeout));
}

static int open_socket(const char *host, bool listens)
{
    const int on = 1;
    struct sockaddr_storage storage;
    const struct sockaddr *address = (const struct sockaddr *)&storage;
    socklen_t length = hf_server_socket_address(host, HF_MARIADB_BACKUP_PORT, &storage);
    int fd = length ? socket(storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0) : -1;
    if (fd < 0)
        return -1;
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    set_timeout(fd, SO_SNDTIMEO, HANDSHAKE_S);
    set_timeout(fd, SO_RCVTIMEO, HANDSHAKE_S);
    if (listens ? bind(fd, address, length) == 0 && listen(fd, SOMAXCONN) == 0
                : connect(fd, address, length) == 0)
        return fd;
    (void)close(fd);
    return -1;
}

static gnutls_session_t handshake(int fd, unsigned side, void *credentials)
{
    gnutls_session_t session = NULL;
    if (gnutls_init(&session, side | GNUTLS_NO_SIGNAL | GNUTLS_NO_TICKETS) < 0)
        return NULL;
    gnutls_transport_set_int(session, fd);
    gnutls_handshake_set_timeout(session, HANDSHAKE_S * 1000);
    if (gnutls_priority_set_direct(session, CIPHERS, NULL) < 0 ||
        gnutls_credentials_set(session, GNUTLS_CRD_PSK, credentials) < 0 ||
        gnutls_handshake(session) < 0) {
        gnutls_deinit(session);
        return NULL;
    }
    set_timeout(fd, SO_SNDTIMEO, SEND_S);
    gnutls_record_set_timeout(session, RECEIVE_S * 1000);
    return session;
}

/* ---- Primary ---- */

static int provide_key(gnutls_session_t session, const char *name, gnutls_datum_t *ret)
{
    (void)session;
    (void)name;
    *ret = (gnutls_datum_t){gnutls_malloc(sizeof(key)), sizeof(key)};
    if (!ret->data)
        return -1;
    memcpy(ret->data, key, sizeof(key));
    return 0;
}

/* Returns false after the timeout, or if the server has exited. */
static bool wait_readable(int fd, int server, int timeout_ms)
{
    struct pollfd fds[] = {{.fd = fd, .events = POLLIN}, {.fd = server, .events = POLLIN}};
    return poll(fds, 2, timeout_ms) > 0 && !fds[1].revents;
}

static gnutls_session_t accept_replica(int server)
{
    gnutls_psk_server_credentials_t credentials = NULL;
    if (gnutls_psk_allocate_server_credentials(&credentials) < 0)
        return NULL;
    gnutls_psk_set_server_credentials_function(credentials, provide_key);
    uint64_t until_ms = hf_monotonic_ms() + LISTEN_MS;
    while (hf_left_ms(until_ms) && wait_readable(HF_CHILD_FD, server, hf_left_ms(until_ms))) {
        int fd = accept4(HF_CHILD_FD, NULL, NULL, SOCK_CLOEXEC);
        if (fd < 0)
            break;
        gnutls_session_t session = handshake(fd, GNUTLS_SERVER, credentials);
        if (session)
            return session;
        (void)close(fd);
    }
    return NULL;
}

static bool send_output(gnutls_session_t session, int output, int server)
{
    char bytes[RECORD_BYTES];
    while (wait_readable(output, server, RECEIVE_S * 1000)) {
        ssize_t length = read(output, bytes, sizeof(bytes));
        if (length <= 0)
            return length == 0;
        for (ssize_t at = 0; at < length;) {
            ssize_t sent = gnutls_record_send(session, bytes + at, (size_t)(length - at));
            if (sent <= 0)
                return false;
            at += sent;
        }
    }
    return false;
}

/* The process exits afterwards, which frees everything and kills mariadb-backup. */
static void serve(const struct hf_driver_request *request)
{
    struct hf_ship ship = {.user = request->engine.user};
    struct hf_process_user user;
    char directory[HF_DRIVER_PATH_MAX], path[HF_DRIVER_PATH_MAX];
    int ends[2];
    if (hf_process_find_user(ship.user, &user) < 0 || pipe2(ends, O_CLOEXEC) < 0 ||
        hf_server_directory(request->instance, directory, sizeof(directory)) < 0 ||
        hf_server_log(request->instance, "backup", path, sizeof(path)) < 0)
        return;
    int log = hf_process_open_log(path, &user);
    int server = hf_process_pidfd(hf_server_main_process(request->instance, 0));
    if (log < 0 || server < 0 || hf_ship_become(&ship) < 0)
        return;
    gnutls_session_t session = accept_replica(server);
    if (!session || ftruncate(log, 0) < 0)
        return;
    struct hf_mariadb_argument options = hf_mariadb_client_options(ship.user, directory);
    struct hf_program program = hf_mariadb_tool(&request->engine, "mariadb-backup");
    const char *const argv[] = {"/usr/bin/env", "--chdir",  directory,           program.path,
                                options.text,   "--backup", "--stream=xbstream", NULL};
    struct hf_child backup;
    int r = hf_command_begin(&(struct hf_command){.argv = argv, .output = log, .writes = ends[1]},
                             &backup);
    (void)close(ends[1]);
    if (r == 0 && send_output(session, ends[0], server) &&
        hf_child_wait(&backup, hf_monotonic_ms() + SEND_S * 1000ull) == 0)
        (void)gnutls_bye(session, GNUTLS_SHUT_WR);
}

static const char *sender_address(const struct hf_driver_request *request)
{
    if (request->copy.replicated)
        return request->copy.nodes[request->copy.self];
    return request->copy.listens[1][0] ? request->copy.listens[1] : request->address;
}

static int run_sender(void *request, int fd)
{
    (void)fd;
    hf_process_be_ordinary(0);
    if (derive_key(sender_address(request)))
        serve(request);
    return 0;
}

void hf_mariadb_backup_offer(const struct hf_driver_request *request)
{
    const struct hf_child_spec spec = {.run = run_sender,
                                       .user = (void *)request,
                                       .name = "hf:backup",
                                       .fd = open_socket(sender_address(request), true),
                                       .flags = HF_CHILD_DETACH};
    if (spec.fd < 0)
        return; /* a sender is already running */
    (void)hf_child_spawn(&spec, &(struct hf_child){0});
    (void)close(spec.fd);
}

/* ---- Replica ---- */

static enum hf_transfer_result receive(const char *address)
{
    const gnutls_datum_t secret = {key, sizeof(key)};
    gnutls_psk_client_credentials_t credentials = NULL;
    char bytes[RECORD_BYTES];
    int fd = -1;
    for (uint64_t until_ms = hf_monotonic_ms() + CONNECT_MS; fd < 0 && hf_left_ms(until_ms);) {
        hf_process_sleep(hf_monotonic_ms() + RETRY_MS);
        fd = open_socket(address, false);
    }
    if (fd < 0)
        return HF_TRANSFER_UNREACHABLE;
    if (gnutls_psk_allocate_client_credentials(&credentials) < 0 ||
        gnutls_psk_set_client_credentials(credentials, "replica", &secret, GNUTLS_PSK_KEY_RAW) < 0)
        return HF_TRANSFER_DENIED;
    gnutls_session_t session = handshake(fd, GNUTLS_CLIENT, credentials);
    if (!session)
        return HF_TRANSFER_DENIED;
    for (;;) {
        ssize_t length = gnutls_record_recv(session, bytes, sizeof(bytes));
        if (length == 0)
            return HF_TRANSFER_COMPLETE;
        if (length == GNUTLS_E_AGAIN || length == GNUTLS_E_INTERRUPTED)
            continue; /* for example after a TLS key update */
        if (length < 0 || write(HF_CHILD_FD, bytes, (size_t)length) != length)
            return HF_TRANSFER_INCOMPLETE;
    }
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
