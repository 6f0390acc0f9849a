/* addresses.h - the addresses in a driver request, apart from its first virtual IP address. */
#ifndef HF_DRIVER_ADDRESSES_H
#define HF_DRIVER_ADDRESSES_H

#include <stdbool.h>
#include <stdint.h>

/* A promoted replica has its own addresses and those of the configured primary. */
#define HF_DRIVER_ADDRESSES_MAX 16U
#define HF_DRIVER_ADDRESS_AGENTS_MAX 4U
#define HF_DRIVER_LISTEN_MAX 896U /* these, the reader address and the node's address */

struct hf_driver_address_agent {
    char ip[48];
    char agent[64];     /* provider/type */
    char settings[384]; /* "key = value" lines */
};

struct hf_driver_addresses {
    uint8_t more_count, agent_count;
    char more[HF_DRIVER_ADDRESSES_MAX - 1][48];
    struct hf_driver_address_agent agents[HF_DRIVER_ADDRESS_AGENTS_MAX];
    /* Further addresses to listen on, each after a comma. A replica holds some only once promoted.
     */
    char listen[HF_DRIVER_LISTEN_MAX];
    char node[48];        /* this node's address if the engine listens on it, or "" */
    char unreachable[48]; /* keep: other nodes cannot reach this address, so its agent is started */
    /* hf_each_address sets these two for the address that it is working on. */
    uint8_t index; /* HF_DRIVER_ADDRESSES_MAX = the reader address */
    bool routed;   /* an agent routes it here, so it need not be in a subnet of this node */
};

struct hf_driver_request;

/* Virtual IP address number k, or NULL after the last one. */
const char *hf_driver_address(const struct hf_driver_request *request, unsigned k);

/* Every address that the engine listens on, separated by commas; "" = the engine's default. */
const char *hf_driver_listen_list(const struct hf_driver_request *request,
                                  char ret[HF_DRIVER_LISTEN_MAX]);

/* Whether any of the virtual IP addresses is on this node, or its agent was started here. */
bool hf_any_address_is_up(const struct hf_driver_request *request);

#endif
