/*
 * transfer.h - an encrypted connection for database files between two nodes.
 *
 * Both sides authenticate with a TLS key that is derived from the cluster key. The sender closes
 * TLS cleanly only after success, so the receiver can detect an incomplete transfer.
 */
#ifndef HF_DRIVER_SERVER_TRANSFER_H
#define HF_DRIVER_SERVER_TRANSFER_H

#include <stdbool.h>
#include <sys/types.h>

#include <gnutls/gnutls.h>

#define HF_TRANSFER_SEND_S 60 /* a stalled backup may hold locks on the primary */
#define HF_TRANSFER_RECORD_BYTES 16384

enum hf_transfer_side {
    HF_TRANSFER_CONNECTS,
    HF_TRANSFER_LISTENS,
    HF_TRANSFER_SHARES, /* listens beside other senders; a wrong one fails the handshake */
};

/* Sets the key of this process. Only root can derive it. */
bool hf_transfer_key(const char *label);

/* Returns a socket for the backup port of this address, or -1 with errno. */
int hf_transfer_socket(const char *address, enum hf_transfer_side side);

/* Both perform the handshake on a connected socket, and return NULL if it fails. */
gnutls_session_t hf_transfer_accept(int fd);
gnutls_session_t hf_transfer_open(int fd);

bool hf_transfer_send(gnutls_session_t session, const char *bytes, ssize_t length);

/* Writes all that arrives to `out`. Returns whether the sender has closed TLS cleanly. */
bool hf_transfer_receive(gnutls_session_t session, int out);

#endif
