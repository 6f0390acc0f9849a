#include "driver/network/dead_end.h"

#include <errno.h>
#include <linux/fib_rules.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <netinet/in.h>

#include "driver/network/netlink.h"

#define TABLE 5405u      /* of routes; ours alone */
#define PRIORITY 40000u  /* of the rule: behind the main table (32766) and the default one */
#define MUTE_PRIORITY 1u /* directly after the local table */
#define IGNORE_PRIORITY 2u
#define METRIC 100u           /* behind the route that comes with the address on its interface */
#define FIRST_PORT 5405u      /* corosync's, of link 0 ... */
#define LAST_PORT 5406u       /* ... and of link 1 */
#define MADE_BY RTPROT_KERNEL /* systemd-networkd removes what is anybody else's */

static struct nlmsghdr *begin(char *room, uint16_t type, uint16_t flags)
{
    struct nlmsghdr *request = mnl_nlmsg_put_header(room);
    request->nlmsg_type = type;
    request->nlmsg_flags = (uint16_t)(NLM_F_REQUEST | NLM_F_ACK | flags);
    return request;
}

static int ask(struct nlmsghdr *request)
{
    int rc = hf_netlink_ask(NETLINK_ROUTE, request, NULL, NULL);
    return rc == -EEXIST ? 0 : rc;
}

/* to: NULL = anywhere. */
static int route(uint16_t type, uint16_t flags, int family, uint32_t table, uint8_t kind,
                 const struct hf_address *to)
{
    char room[256];
    struct nlmsghdr *request = begin(room, type, flags);
    struct rtmsg *header = mnl_nlmsg_put_extra_header(request, sizeof(*header));
    header->rtm_family = (unsigned char)family;
    header->rtm_dst_len = to ? (unsigned char)(to->length * 8) : 0;
    header->rtm_protocol = MADE_BY;
    header->rtm_scope = kind == RTN_LOCAL ? RT_SCOPE_HOST : RT_SCOPE_LINK;
    header->rtm_type = kind;
    mnl_attr_put_u32(request, RTA_TABLE, table);
    mnl_attr_put_u32(request, RTA_OIF, if_nametoindex("lo"));
    if (to) {
        mnl_attr_put(request, RTA_DST, to->length, to->bytes);
        mnl_attr_put_u32(request, RTA_PRIORITY, METRIC);
    }
    return ask(request);
}

/* Only packets of corosync from this address: whatever else is sent there fails as ever. */
static int rule(uint16_t type, uint16_t flags, const struct hf_address *own,
                const struct hf_address *to, uint32_t priority)
{
    char room[256];
    const struct fib_rule_port_range ports = {FIRST_PORT, LAST_PORT};
    struct nlmsghdr *request = begin(room, type, flags);
    struct fib_rule_hdr *header = mnl_nlmsg_put_extra_header(request, sizeof(*header));
    header->family = (uint8_t)own->family;
    header->src_len = (uint8_t)(own->length * 8);
    header->action = FR_ACT_TO_TBL;
    mnl_attr_put(request, FRA_SRC, own->length, own->bytes);
    if (to) {
        header->dst_len = (uint8_t)(to->length * 8);
        mnl_attr_put(request, FRA_DST, to->length, to->bytes);
    }
    mnl_attr_put_u32(request, FRA_PRIORITY, priority);
    mnl_attr_put_u32(request, FRA_TABLE, TABLE);
    mnl_attr_put_u8(request, FRA_IP_PROTO, IPPROTO_UDP);
    mnl_attr_put(request, FRA_SPORT_RANGE, sizeof(ports), &ports);
    mnl_attr_put_u8(request, FRA_PROTOCOL, MADE_BY);
    return ask(request);
}

/* IPv6 has no other route over the loopback than to the node itself, where nobody takes it. */
static uint8_t end_of(int family)
{
    return family == AF_INET6 ? RTN_LOCAL : RTN_UNICAST;
}

/* IPv4 refuses to send from an address that is not the node's; IPv6 does not ask. */
int hf_dead_end_make(const struct hf_address *own)
{
    const uint16_t new = NLM_F_CREATE | NLM_F_EXCL;
    int rc = route(RTM_NEWROUTE, new, own->family, TABLE, end_of(own->family), NULL);
    if (rc == 0)
        rc = rule(RTM_NEWRULE, new, own, NULL, PRIORITY);
    if (rc == 0 && own->family == AF_INET)
        rc = route(RTM_NEWROUTE, new, own->family, RT_TABLE_LOCAL, RTN_LOCAL, own);
    return rc;
}

int hf_dead_end_mute(const struct hf_address *own, bool mute)
{
    if (mute)
        return rule(RTM_NEWRULE, NLM_F_CREATE | NLM_F_EXCL, own, NULL, MUTE_PRIORITY);
    int rc = rule(RTM_DELRULE, 0, own, NULL, MUTE_PRIORITY);
    return rc == -ENOENT ? 0 : rc;
}

int hf_dead_end_ignore(const struct hf_address *own, const struct hf_address *peer)
{
    return rule(RTM_NEWRULE, NLM_F_CREATE | NLM_F_EXCL, own, peer, IGNORE_PRIORITY);
}

/* A request without a destination deletes the first rule that matches otherwise. */
void hf_dead_end_ignore_nobody(const struct hf_address *own)
{
    int rc = 0;
    while (rc == 0)
        rc = rule(RTM_DELRULE, 0, own, NULL, IGNORE_PRIORITY);
}

/* The route stays: without a rule nothing comes to it. */
void hf_dead_end_remove(const struct hf_address *own)
{
    (void)rule(RTM_DELRULE, 0, own, NULL, PRIORITY);
    hf_dead_end_ignore_nobody(own);
    (void)hf_dead_end_mute(own, false);
    if (own->family == AF_INET)
        (void)route(RTM_DELROUTE, 0, own->family, RT_TABLE_LOCAL, RTN_LOCAL, own);
}
