/* transfer.c - TLS with a pre-shared key. The processes are short-lived and free nothing. */
#include "driver/engines/server/transfer.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/engine.h"
#include "driver/engines/server/copy_member.h"

#define CIPHERS "NORMAL:-VERS-ALL:+VERS-TLS1.3:-KX-ALL:+ECDHE-PSK"
#define HANDSHAKE_S 5
#define RECEIVE_S 600 /* mariadb-backup sends nothing while it waits for a lock */
#define KEEPALIVE_S 2 /* the kernel gives up after nine probes */

static unsigned char key[HF_COPY_KEY_BYTES];

bool hf_transfer_key(const char *label)
{
    return hf_copy_derive_key(label, key);
}

static void set_timeout(int fd, int option, time_t seconds)
{
    const struct timeval timeout = {.tv_sec = seconds};
    (void)setsockopt(fd, SOL_SOCKET, option, &timeout, sizeof(timeout));
}

int hf_transfer_socket(const char *address, enum hf_transfer_side side)
{
    const int on = 1;
    const int keepalive_s = KEEPALIVE_S;
    struct sockaddr_storage storage;
    const struct sockaddr *target = (const struct sockaddr *)&storage;
    socklen_t length = hf_server_socket_address(address, HF_BACKUP_PORT, &storage);
    int fd = length ? socket(storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0) : -1;
    if (fd < 0)
        return -1;
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    if (side == HF_TRANSFER_SHARES)
        (void)setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof(on));
    (void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &keepalive_s, sizeof(keepalive_s));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &keepalive_s, sizeof(keepalive_s));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    set_timeout(fd, SO_SNDTIMEO, HANDSHAKE_S);
    set_timeout(fd, SO_RCVTIMEO, HANDSHAKE_S);
    if (side == HF_TRANSFER_CONNECTS ? connect(fd, target, length) == 0
                                     : bind(fd, target, length) == 0 && listen(fd, SOMAXCONN) == 0)
        return fd;
    int cause = errno == EINPROGRESS ? ETIMEDOUT : errno;
    (void)close(fd);
    errno = cause;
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
    set_timeout(fd, SO_SNDTIMEO, HF_TRANSFER_SEND_S);
    gnutls_record_set_timeout(session, RECEIVE_S * 1000);
    return session;
}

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

gnutls_session_t hf_transfer_accept(int fd)
{
    static gnutls_psk_server_credentials_t credentials;
    if (!credentials && gnutls_psk_allocate_server_credentials(&credentials) < 0)
        return NULL;
    gnutls_psk_set_server_credentials_function(credentials, provide_key);
    return handshake(fd, GNUTLS_SERVER, credentials);
}

gnutls_session_t hf_transfer_open(int fd)
{
    static gnutls_psk_client_credentials_t credentials;
    const gnutls_datum_t secret = {key, sizeof(key)};
    if (!credentials && (gnutls_psk_allocate_client_credentials(&credentials) < 0 ||
                         gnutls_psk_set_client_credentials(credentials, "replica", &secret,
                                                           GNUTLS_PSK_KEY_RAW) < 0))
        return NULL;
    return handshake(fd, GNUTLS_CLIENT, credentials);
}

bool hf_transfer_send(gnutls_session_t session, const char *bytes, ssize_t length)
{
    for (ssize_t at = 0, sent = 0; at < length; at += sent) {
        sent = gnutls_record_send(session, bytes + at, (size_t)(length - at));
        if (sent <= 0)
            return false;
    }
    return true;
}

bool hf_transfer_receive(gnutls_session_t session, int out)
{
    char bytes[HF_TRANSFER_RECORD_BYTES];
    for (;;) {
        ssize_t length = gnutls_record_recv(session, bytes, sizeof(bytes));
        if (length == GNUTLS_E_AGAIN || length == GNUTLS_E_INTERRUPTED)
            continue; /* for example after a TLS key update */
        if (length <= 0 || write(out, bytes, (size_t)length) != length)
            return length == 0;
    }
}
