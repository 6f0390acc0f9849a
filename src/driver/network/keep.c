/*
 * keep.c - an instance's address is where it belongs, or is put back there.
 *
 * Happy path: it stands on an interface that carries; neighbours are told again when that is
 * another one than before, has another hardware address, or was down. Or it is gone, or stands
 * where no packet comes: nobody else answers for it, so it is added again and announced.
 * Failure modes:
 *   no interface is in the network, or none of it carries -> HF_DRV_NO_INTERFACE
 *   somebody else answers for the address                 -> HF_DRV_ADDRESS_USED
 *   this node may not have it any more, the kernel refuses, it took so long that the look at the
 *   others says nothing any more                          -> HF_DRV_FAILED
 */
#include <errno.h>
#include <net/if.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "driver/driver.h"
#include "driver/network/arp.h"
#include "driver/network/guard.h"
#include "driver/network/place.h"
#include "driver/process/process.h"

#define QUESTIONS 2u
#define PATIENCE_MS 100u /* after each */
#define LOOKS 5u         /* when this node stands still in between */
#define FRESH_MS 100u    /* so long the silence counts */

/* Stands for no interface: at the next look the neighbours are told. */
static const struct hf_address_link nowhere = {.index = UINT32_MAX};

static bool hears(int fd, const struct hf_address *nobody, const struct hf_address *wanted)
{
    struct pollfd wait = {.fd = fd, .events = POLLIN};
    struct hf_address from;
    uint8_t hardware[6];
    uint64_t until_ms = hf_monotonic_ms() + PATIENCE_MS;
    while (poll(&wait, 1, hf_left_ms(until_ms)) != 0) {
        int r = hf_arp_hear(fd, nobody, &from, hardware);
        if (r > 0 && memcmp(from.bytes, wanted->bytes, wanted->length) == 0 &&
            !hf_address_own_hardware(hardware))
            return true;
        if (r < 0 && r != -EAGAIN && r != -EINTR)
            return false;
    }
    return false;
}

/* Whether another computer answers for it: 1, 0 or a negative errno. */
static int is_taken(const struct hf_place *place, const struct hf_address_link *link)
{
    const struct hf_address nobody = {.family = place->wanted.family,
                                      .length = place->wanted.length};
    if (!link->has_hardware || (link->flags & (IFF_LOOPBACK | IFF_NOARP)) != 0)
        return 0;
    int fd = hf_arp_open(&nobody, link);
    int r = fd < 0 ? fd : 0;
    for (unsigned q = 0; r == 0 && q < QUESTIONS; q++) {
        r = hf_arp_ask(fd, &nobody, link, &place->wanted);
        if (r == 0)
            r = hears(fd, &nobody, &place->wanted);
    }
    if (fd >= 0)
        (void)close(fd);
    return r;
}

static struct hf_address_link *enter(const struct hf_driver_request *request)
{
    struct hf_address_link *seen = hf_guard_enter(request->slot);
    return seen ? &seen[request->addresses.index] : NULL;
}

/* It stands on link, which carries: whether the neighbours know it there, or need not be told. */
static bool is_known(const struct hf_driver_request *request, const struct hf_address_link *link)
{
    struct hf_address_link *seen = enter(request);
    if (!seen)
        return true;
    bool known =
        !seen->index || (seen->index == link->index && (seen->flags & IFF_RUNNING) &&
                         memcmp(seen->hardware, link->hardware, sizeof(link->hardware)) == 0);
    if (known)
        *seen = *link;
    hf_guard_leave(request->slot);
    return known;
}

static void lose(const struct hf_driver_request *request)
{
    struct hf_address_link *seen = enter(request);
    if (!seen)
        return;
    *seen = nowhere;
    hf_guard_leave(request->slot);
}

/* Adds it where it is gone, and tells the neighbours. False: the look at them is too old for that.
 */
static bool put_back(const struct hf_driver_request *request, const struct hf_place *place,
                     const struct hf_address_link *link, uint64_t looked_ms,
                     struct hf_driver_reply *reply)
{
    struct hf_address_link *seen = enter(request);
    if (!seen) {
        hf_reply_fail(reply, HF_DRV_FAILED, 0,
                      "this node is no longer allowed to hold the virtual IP address");
        return true;
    }
    bool fresh = hf_boottime_ms() <= looked_ms + FRESH_MS;
    int r = fresh ? hf_place_add(place, link) : 0;
    if (r < 0) {
        hf_reply_fail(reply, HF_DRV_FAILED, r, "cannot add the virtual IP address: %s",
                      strerror(-r));
    } else if (fresh) {
        reply->address_keep.put_back = !place->present;
        hf_place_announce(place, link, reply);
        *seen = reply->error ? nowhere : *link;
    }
    hf_guard_leave(request->slot);
    return fresh;
}

static void put_back_if_free(const struct hf_driver_request *request, const struct hf_place *place,
                             const struct hf_address_link *link, struct hf_driver_reply *reply)
{
    for (unsigned look = 0; look < LOOKS; look++) {
        int r = is_taken(place, link);
        uint64_t looked_ms = hf_boottime_ms();
        if (r > 0)
            hf_reply_fail(reply, HF_DRV_ADDRESS_USED, 0, "another host on %s is using the address",
                          link->name);
        else if (r < 0)
            hf_reply_fail(reply, HF_DRV_FAILED, r, "cannot check for an address conflict on %s: %s",
                          link->name, strerror(-r));
        if (r != 0 || put_back(request, place, link, looked_ms, reply))
            return;
    }
    hf_reply_fail(reply, HF_DRV_FAILED, 0,
                  "this node stalled repeatedly while checking for an address conflict");
}

void hf_address_keep(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    struct hf_place place;
    struct hf_address_link link;
    int r = hf_place_look(request, &place);
    if (r < 0) {
        hf_reply_fail(reply, HF_DRV_FAILED, r, "cannot read the node's IP addresses: %s",
                      strerror(-r));
        return;
    }
    if (place.present && hf_place_link(&place, &link, reply)) {
        bool known = is_known(request, &link);
        reply->status = HF_DRV_OK;
        reply->address_keep.interface = link.index;
        if (!known || request->again)
            put_back_if_free(request, &place, &link, reply);
        if (known && reply->status == HF_DRV_OK)
            reply->text[0] = '\0'; /* no news */
        return;
    }
    lose(request);
    /* Where it stands no packet comes, and elsewhere one would: it is added there as well. */
    place.present = place.present && !place.fits;
    if (hf_place_link(&place, &link, reply)) {
        reply->address_keep.interface = link.index;
        put_back_if_free(request, &place, &link, reply);
    }
}
