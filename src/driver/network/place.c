#include "driver/network/place.h"

#include <arpa/inet.h>
#include <errno.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>

#include "driver/network/arp.h"

static bool in_network(const struct hf_place *place, const struct hf_address_row *row)
{
    uint8_t prefix = place->prefix != 0 ? place->prefix : row->prefix;
    return hf_address_same_network(&row->address, &place->wanted, prefix);
}

struct search {
    struct hf_place *place;
    struct hf_address_link link; /* of the row before, which is mostly the same; index 0 = none */
};

static void consider(void *user, const struct hf_address_row *row)
{
    struct search *search = user;
    struct hf_place *place = search->place;
    bool known =
        search->link.index == row->index || hf_address_link(row->index, &search->link) == 0;
    const struct hf_address_link link = search->link;
    if (hf_address_same_network(&row->address, &place->wanted, row->address.length * 8u)) {
        if (!place->present || (known && hf_address_link_carries(&link)))
            place->there = *row;
        place->present = true;
        return;
    }
    if (!in_network(place, row) || !known)
        return;
    if (!hf_address_link_carries(&link)) {
        place->idle = link;
        return;
    }
    if (!place->fits || row->prefix > place->best.prefix)
        place->best = *row;
    place->fits = true;
}

int hf_place_look(const struct hf_driver_request *request, struct hf_place *ret)
{
    memset(ret, 0, sizeof(*ret));
    ret->prefix = request->prefix;
    int r = hf_address_parse(request->address, &ret->wanted);
    if (r == 0)
        r = hf_address_list(ret->wanted.family, consider, &(struct search){.place = ret});
    if (r == 0 && request->addresses.routed && !ret->fits && !ret->idle.index) {
        ret->fits = true;
        ret->prefix = (uint8_t)(ret->wanted.length * 8u);
        ret->best = (struct hf_address_row){.index = if_nametoindex("lo")};
    }
    return r;
}

/* The network as people write it: 192.0.2.0/24. */
static void network_text(const struct hf_place *place, char *ret, size_t size)
{
    char text[INET6_ADDRSTRLEN];
    struct hf_address network = place->wanted;
    unsigned bits = place->prefix;
    if (bits == 0) {
        (void)inet_ntop(network.family, network.bytes, text, sizeof(text));
        (void)snprintf(ret, size, "of %s", text);
        return;
    }
    for (unsigned i = bits; i < network.length * 8u; i++)
        network.bytes[i / 8] &= (uint8_t) ~(0x80u >> (i % 8));
    (void)inet_ntop(network.family, network.bytes, text, sizeof(text));
    (void)snprintf(ret, size, "%s/%u", text, bits);
}

static void no_interface(const struct hf_place *place, const struct hf_address_link *idle,
                         struct hf_driver_reply *reply)
{
    char network[80];
    reply->status = HF_DRV_NO_INTERFACE;
    network_text(place, network, sizeof(network));
    if (idle->index != 0)
        (void)snprintf(reply->text, sizeof(reply->text), "interface %s of the network %s %s",
                       idle->name, network,
                       (idle->flags & IFF_UP) != 0 ? "has no carrier" : "is down");
    else
        (void)snprintf(reply->text, sizeof(reply->text),
                       "no interface of this node has an address in the network %s", network);
}

bool hf_place_link(const struct hf_place *place, struct hf_address_link *ret,
                   struct hf_driver_reply *reply)
{
    const struct hf_address_link none = {0};
    const struct hf_address_row *row = place->present ? &place->there : &place->best;
    if (!place->present && !place->fits) {
        no_interface(place, &place->idle, reply);
        return false;
    }
    if (hf_address_link(row->index, ret) < 0) {
        no_interface(place, &none, reply);
        return false;
    }
    if (!hf_address_link_carries(ret)) {
        no_interface(place, ret, reply);
        return false;
    }
    return true;
}

void hf_place_announce(const struct hf_place *place, const struct hf_address_link *link,
                       struct hf_driver_reply *reply)
{
    int r = hf_arp_announce(&place->wanted, link);
    reply->status = HF_DRV_OK;
    if (r < 0 && r != -EOPNOTSUPP) {
        reply->error = -r;
        (void)snprintf(reply->text, sizeof(reply->text), "cannot announce the address on %s: %s",
                       link->name, strerror(-r));
        return;
    }
    (void)snprintf(reply->text, sizeof(reply->text), "%s %s",
                   r < 0 ? "address announcements are not supported on" : "address announced on",
                   link->name);
}

int hf_place_add(const struct hf_place *place, const struct hf_address_link *link)
{
    struct hf_address_row row = {
        .address = place->wanted, .index = link->index, .scope = place->best.scope};
    row.prefix = place->prefix != 0 ? place->prefix : place->best.prefix;
    int r = place->present ? 0 : hf_address_add(&row);
    return r == -EEXIST ? 0 : r;
}
