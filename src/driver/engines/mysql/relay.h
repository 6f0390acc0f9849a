/* relay.h - gives an IPv6 server an IPv4 address, because the clone plugin accepts no other. */
#ifndef HF_DRIVER_MYSQL_RELAY_H
#define HF_DRIVER_MYSQL_RELAY_H

#include "base/child.h"

#define HF_MYSQL_RELAY_ADDRESS "127.0.0.1"

/* Starts a process that forwards connections to the server, and ends with hf_child_stop or with the
 * caller. Returns its port on HF_MYSQL_RELAY_ADDRESS, or a negative errno. */
int hf_mysql_relay(const char *address, uint16_t port, struct hf_child *ret);

#endif
