/*
 * address.c - the virtual address of an instance.
 *
 * Happy path: up finds the interface that has an address in the same network, adds the virtual
 * address beside it and tells the neighbours, and the clients of the owner before (clients.h);
 * announce tells them again; down takes the address
 * away from wherever it stands. That it is there already, or gone already, is fine.
 * Failure modes:
 *   no interface is in the network, or it is down or without carrier -> HF_DRV_NO_INTERFACE
 *   announce of an address that is not here                          -> HF_DRV_NO_INTERFACE
 *   the text is no address, or the kernel refuses                    -> HF_DRV_FAILED
 *   the announcement cannot be sent: HF_DRV_OK with the text, for the address is up and the
 *   announcement is repeated
 *
 * Nobody is asked whether the address is free: an answer would cost the takeover the time to wait
 * for silence, and what makes it free is the fence of the old owner, not its politeness.
 */
#include "driver/network/address.h"

#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "driver/driver.h"
#include "driver/network/clients.h"
#include "driver/network/guard.h"
#include "driver/network/place.h"
#include "driver/process/process.h"

/* So many interfaces with the same address are taken care of. */
#define INTERFACES_MAX 16

static void begin(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    memset(reply, 0, sizeof(*reply));
    reply->id = request->id;
    reply->op = request->op;
}

static void fail(const struct hf_driver_request *request, const char *what, int r,
                 struct hf_driver_reply *reply)
{
    reply->status = HF_DRV_FAILED;
    reply->error = -r;
    (void)snprintf(reply->text, sizeof(reply->text), "address %s: %s: %s", request->address, what,
                   strerror(-r));
}

static void reset_clients(const struct hf_driver_request *request)
{
    char name[HF_CLIENTS_NAME_MAX];
    (void)hf_clients_tickle(hf_clients_name(request->instance, request->addresses.index, name),
                            request->address);
}

static void up(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    struct hf_place place;
    struct hf_address_link link;
    int r = hf_place_look(request, &place);
    if (r < 0) {
        fail(request,
             r == -EINVAL ? "not a valid IP address" : "cannot read the node's IP addresses", r,
             reply);
        return;
    }
    if (!hf_place_link(&place, &link, reply))
        return;
    r = hf_place_add(&place, &link);
    if (r < 0) {
        fail(request, "cannot add the address to the interface", r, reply);
        return;
    }
    hf_place_announce(&place, &link, reply);
    reset_clients(request);
}

void hf_address_up(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    uint64_t began_ms = hf_monotonic_ms();
    begin(request, reply);
    up(request, reply);
    reply->took_ms = (uint32_t)(hf_monotonic_ms() - began_ms);
}

/* The virtual address may have become its network's first on the interface, when the node's own
 * was added again later; without this the kernel would take the others away with it. */
static void keep_others(const struct hf_address_row *row)
{
    char name[IF_NAMESIZE];
    char path[96];
    if (row->address.family != AF_INET || !if_indextoname(row->index, name))
        return;
    (void)snprintf(path, sizeof(path), "/proc/sys/net/ipv4/conf/%s/promote_secondaries", name);
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd < 0)
        return;
    if (write(fd, "1", 1) < 0) {
        /* Then it is as the administrator has set it. */
    }
    (void)close(fd);
}

void hf_address_down(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    struct hf_place place;
    uint64_t began_ms = hf_monotonic_ms();
    begin(request, reply);
    reply->status = HF_DRV_OK;
    if (!request->address[0])
        return; /* what could not be looked at is stopped as if it had all there is */
    hf_guard_hold(request->slot); /* who is just putting it back ends first */
    int r = hf_place_look(request, &place);
    /* It may stand on more than one interface. */
    for (int i = 0; i < INTERFACES_MAX && r == 0 && place.present; i++) {
        keep_others(&place.there);
        r = hf_address_delete(&place.there);
        if (r == -EADDRNOTAVAIL)
            r = 0;
        if (r == 0)
            r = hf_place_look(request, &place);
    }
    hf_guard_leave(request->slot);
    if (r < 0)
        fail(request, "cannot remove the address from the interface", r, reply);
    reply->took_ms = (uint32_t)(hf_monotonic_ms() - began_ms);
}

void hf_address_announce(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    struct hf_place place;
    struct hf_address_link link;
    uint64_t began_ms = hf_monotonic_ms();
    begin(request, reply);
    int r = hf_place_look(request, &place);
    if (r < 0) {
        fail(request, "cannot read the node's IP addresses", r, reply);
    } else if (!place.present) {
        reply->status = HF_DRV_NO_INTERFACE;
        (void)snprintf(reply->text, sizeof(reply->text), "address %s is not on this node",
                       request->address);
    } else if (hf_place_link(&place, &link, reply)) {
        hf_place_announce(&place, &link, reply);
        reset_clients(request);
    }
    reply->took_ms = (uint32_t)(hf_monotonic_ms() - began_ms);
}

int hf_address_is_up(const char *text, bool *ret)
{
    struct hf_place place;
    struct hf_driver_request request = {0};
    (void)snprintf(request.address, sizeof(request.address), "%s", text);
    int r = hf_place_look(&request, &place);
    if (r < 0)
        return r;
    *ret = place.present;
    return 0;
}
