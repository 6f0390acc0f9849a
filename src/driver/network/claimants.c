#include "driver/network/claimants.h"

#include <errno.h>
#include <net/if.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "driver/network/arp.h"

#define QUESTIONS 3u
#define APART_MS 100u
#define PATIENCE_MS 200u /* after the last */

/* Where an address is, or would be: the interface that has its closest network. */
struct search {
    const struct hf_address *wanted;
    unsigned prefix;
    uint32_t index; /* 0: none */
};

static bool has_neighbours(uint32_t index)
{
    struct hf_address_link link;
    return hf_address_link(index, &link) == 0 && link.has_hardware &&
           (link.flags & (IFF_LOOPBACK | IFF_NOARP)) == 0 && hf_address_link_carries(&link);
}

static void consider(void *user, const struct hf_address_row *row)
{
    struct search *search = user;
    unsigned whole = search->wanted->length * 8u;
    bool there = hf_address_same_network(&row->address, search->wanted, whole);
    unsigned prefix = there ? whole + 1 : row->prefix;
    if (prefix <= search->prefix ||
        !hf_address_same_network(&row->address, search->wanted, row->prefix) ||
        !has_neighbours(row->index))
        return;
    search->prefix = prefix;
    search->index = row->index;
}

static uint32_t find_index(const struct hf_address *address)
{
    struct search search = {.wanted = address};
    return hf_address_list(address->family, consider, &search) == 0 ? search.index : 0;
}

/* ---- One network ---- */

struct round {
    struct hf_claimants *list;
    unsigned count;
    struct hf_address_link link;
    struct hf_address nobody; /* who asks: the answers are for him */
    int fd;
};

static bool is_meant(const struct round *round, unsigned k)
{
    return round->list[k].index == round->link.index &&
           round->list[k].address.family == round->nobody.family;
}

static void take(struct hf_claimants *claimants, const uint8_t hardware[6])
{
    for (unsigned k = 0; k < claimants->count; k++)
        if (memcmp(claimants->hardware[k], hardware, sizeof(claimants->hardware[k])) == 0)
            return;
    if (claimants->count < HF_CLAIMANTS_MAX && !hf_address_own_hardware(hardware))
        memcpy(claimants->hardware[claimants->count++], hardware, sizeof(claimants->hardware[0]));
}

static void hear(const struct round *round, uint64_t until_ms)
{
    struct pollfd wait = {.fd = round->fd, .events = POLLIN};
    struct hf_address from;
    uint8_t hardware[6];
    for (int left_ms = hf_left_ms(until_ms); left_ms > 0; left_ms = hf_left_ms(until_ms)) {
        int n = poll(&wait, 1, left_ms);
        int r = n > 0 ? hf_arp_hear(round->fd, &round->nobody, &from, hardware) : 0;
        if ((n < 0 && errno != EINTR) || (r < 0 && r != -EAGAIN))
            return;
        for (unsigned k = 0; r > 0 && k < round->count; k++)
            if (is_meant(round, k) &&
                memcmp(round->list[k].address.bytes, from.bytes, from.length) == 0)
                take(&round->list[k], hardware);
    }
}

static void ask(const struct round *round)
{
    for (unsigned question = 0; question < QUESTIONS; question++) {
        for (unsigned k = 0; k < round->count; k++)
            if (is_meant(round, k))
                (void)hf_arp_ask(round->fd, &round->nobody, &round->link, &round->list[k].address);
        hear(round, hf_monotonic_ms() + (question + 1 < QUESTIONS ? APART_MS : PATIENCE_MS));
    }
}

/* All that are in the network of this one. */
static void ask_network(struct hf_claimants *list, unsigned count, const struct hf_claimants *one)
{
    struct round round = {.list = list,
                          .count = count,
                          .nobody = {.family = one->address.family, .length = one->address.length}};
    int r = hf_address_link(one->index, &round.link);
    round.fd = r < 0 ? r : hf_arp_open(&round.nobody, &round.link);
    if (round.fd < 0)
        return;
    for (unsigned k = 0; k < count; k++)
        list[k].asked |= is_meant(&round, k);
    ask(&round);
    (void)close(round.fd);
}

static bool is_first(const struct hf_claimants *list, unsigned k)
{
    for (unsigned before = 0; before < k; before++)
        if (list[before].index == list[k].index &&
            list[before].address.family == list[k].address.family)
            return false;
    return true;
}

void hf_claimants_find(struct hf_claimants *list, unsigned count)
{
    for (unsigned k = 0; k < count; k++) {
        struct hf_address address = list[k].address;
        list[k] = (struct hf_claimants){.address = address, .index = find_index(&address)};
    }
    for (unsigned k = 0; k < count; k++)
        if (list[k].index && is_first(list, k))
            ask_network(list, count, &list[k]);
}
