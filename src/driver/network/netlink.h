/*
 * netlink.h - one question to the kernel over netlink, and its answers.
 *
 * Each call opens a socket of its own; the kernel answers from memory and does not wait for
 * anything. Failure modes: the kernel's errno, unchanged, negative.
 */
#ifndef HF_DRIVER_NETLINK_H
#define HF_DRIVER_NETLINK_H

#include <libmnl/libmnl.h>

/* Sends request on a netlink bus (NETLINK_ROUTE, ...) and runs callback over its answers, up to the
 * end of a dump or the acknowledgement. Returns 0 or a negative errno. */
int hf_netlink_ask(int bus, struct nlmsghdr *request, mnl_cb_t callback, void *user);

/* The same for a dump of NETLINK_ROUTE. One whose table changed meanwhile may lack rows that were
 * there all the time, and is asked for again: callback sees one whole list, or nothing. */
int hf_netlink_list(struct nlmsghdr *request, mnl_cb_t callback, void *user);

/* The TCP connections of both families that are in one of a set of states, at that port of this
 * node (0 = any), each as a struct inet_diag_msg with that set of attributes. */
int hf_netlink_connections(uint32_t states, uint16_t port, uint8_t attributes, mnl_cb_t callback,
                           void *user);

#endif
