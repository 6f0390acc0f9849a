/* socket.h - finds a server's TCP connections in the kernel. Nothing blocks. */
#ifndef HF_DRIVER_SERVER_REPLICATION_SOCKET_H
#define HF_DRIVER_SERVER_REPLICATION_SOCKET_H

#include <linux/inet_diag.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct hf_socket {
    uint8_t family; /* 0 = no such connection is established */
    struct inet_diag_sockid id;
    uint32_t silent_ms; /* since the peer last sent data or an acknowledgement */
    uint64_t acked_bytes;
    bool retransmits; /* after a timeout, and without an acknowledgement since */
};

#define HF_SOCKET_REMOTE "" /* any peer but this host */

/* Of the matching connections, the one with the shortest silence. 0 and NULL match anything. */
struct hf_socket hf_socket_find(uint16_t port, const char *peer, uint16_t peer_port);

/* Much cheaper than another search. Returns whether the connection is still established. */
bool hf_socket_refresh(struct hf_socket *known);

/* Makes one unanswered connect() of that user to exactly that address and port fail. Does nothing
 * on a kernel without CONFIG_INET_DIAG_DESTROY. */
void hf_socket_abort_connect(uid_t user, const char *peer, uint16_t peer_port);

/* Ends the retransmissions of the closed connections to exactly that address and port. It needs the
 * same kernel option, and kernels before Linux 6.11 may keep such a socket. */
void hf_socket_abort_closed(const char *peer, uint16_t peer_port);

/* Whether a socket of this process is connected, and the peer has acknowledged all its data. */
bool hf_socket_has_delivered(int fd);

#endif
