/*
 * clients_wire.h - the message that lists an instance's clients (driver/network/clients.h).
 *   magic "HFSC" (4)  version (1) = 1  family (1): 4, 6  port (2)  count (2)
 *   length of the name (1)  name  then each client: address (4, 16)  port (2)
 *
 * Numbers are little-endian and addresses are in network order. Trailing bytes are reserved for
 * later versions. The core never sees this message.
 */
#ifndef HF_DAEMON_CLIENTS_WIRE_H
#define HF_DAEMON_CLIENTS_WIRE_H

#include "driver/network/clients.h"

#define HF_CLIENTS_HEADER 11u
#define HF_CLIENTS_MESSAGE_MAX (HF_CLIENTS_HEADER + HF_DRIVER_NAME_MAX + HF_CLIENTS_MAX * 18u)

bool hf_clients_is_ours(const void *data, size_t length);

/* Returns false for another version or a malformed message. name has HF_DRIVER_NAME_MAX bytes. */
bool hf_clients_read(const void *data, size_t length, char *name, struct hf_clients *ret);

/* Returns the message's length. data has HF_CLIENTS_MESSAGE_MAX bytes. */
size_t hf_clients_write(const char *name, const struct hf_clients *clients, uint8_t *data);

/* The number of the virtual IP address that a valid message is for. It follows the clients as one
 * byte, unless it is 0. */
unsigned hf_clients_index(const uint8_t *data, size_t length);

#endif
