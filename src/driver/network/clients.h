/*
 * clients.h - who is connected to an instance, and how they are told at once that it went away.
 *
 * The owner looks at the TCP connections at the instance's address and port (sock_diag) when some
 * have come or gone (clients_watch.c), and keeps the list in a file below /run.
 * The daemon shares it with the other nodes (daemon/modules/clients), whose daemons keep it in such
 * a file of theirs, marked as another node's. A new owner sends each client on a list from
 * elsewhere one packet when the address comes up, the "tickle" of CTDB: an acknowledgement that
 * makes no sense. A client that waits on a dead connection answers it with what it believes, and
 * the new owner's kernel, which knows no such connection, resets it. A client that is gone, or has
 * a new connection, is not disturbed.
 *
 * Failure modes: negative errnos. More than HF_CLIENTS_MAX clients: the first in order are kept.
 * Who is on no list finds out when it sends again, or by keepalives, and loses nothing else.
 */
#ifndef HF_DRIVER_CLIENTS_H
#define HF_DRIVER_CLIENTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "driver/driver.h"
#include "driver/network/address.h"

#define HF_CLIENTS_MAX 1024u
#define HF_TICKLE_BYTES 20u

struct hf_client {
    uint8_t bytes[16]; /* its address, of the family of the list; network order */
    uint16_t port;
};

struct hf_clients {
    bool elsewhere; /* another node's list */
    uint8_t family; /* AF_INET or AF_INET6 */
    uint16_t port;  /* of the instance */
    uint16_t count;
    struct hf_client list[HF_CLIENTS_MAX]; /* in order */
};

/* The clients connected to that address and port of this node. */
int hf_clients_look(const char *address, uint16_t port, struct hf_clients *ret);

/* The same for each of a list, at one look. Of a list of clients only what it holds is written. */
struct hf_clients_wanted {
    struct hf_clients_wanted *next;
    struct hf_address address;
    uint16_t port;
    struct hf_clients *clients;
};
int hf_clients_look_all(struct hf_clients_wanted *list);

/* Puts a client in its place, unless it is there. False: the list is full. */
bool hf_clients_add(struct hf_clients *clients, const struct hf_client *client);

/* So many at its beginning are in use. */
size_t hf_clients_bytes(const struct hf_clients *clients);
bool hf_clients_same(const struct hf_clients *a, const struct hf_clients *b);

/* Each virtual IP address of an instance has its own list. Returns the name to use as `instance`
 * below for address number index. */
#define HF_CLIENTS_NAME_MAX (HF_DRIVER_NAME_MAX + 12U)
const char *hf_clients_name(const char *instance, unsigned index, char ret[HF_CLIENTS_NAME_MAX]);

/* The file of an instance: written whole or not at all. -ENOENT: there is none. */
int hf_clients_save(const char *instance, const struct hf_clients *clients);
int hf_clients_load(const char *instance, struct hf_clients *ret);

/* The TCP header of the packet from address to a client, its checksum included. */
void hf_tickle_packet(const struct hf_address *address, uint16_t port,
                      const struct hf_client *client, uint8_t ret[HF_TICKLE_BYTES]);

/* Sends it to every client of a list from elsewhere. Returns how many, or a negative errno. */
int hf_clients_tickle(const char *instance, const char *address);

#endif
