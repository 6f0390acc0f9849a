/*
 * claimants.h - which other computers have an address?
 *
 * Happy path: all on the interface's network are asked three times within 0.4 s, as a computer does
 * before it takes an address (ARP from 0.0.0.0, neighbour solicitation), so nobody learns anything
 * wrong by the question and no router answers for others. Works for an address that this node has
 * itself: its own answers are left out.
 * Failure modes: no interface of this node is in that network, it has no carrier or is no Ethernet:
 * index is 0; the kernel refuses the socket, which is root's: asked is false.
 */
#ifndef HF_DRIVER_CLAIMANTS_H
#define HF_DRIVER_CLAIMANTS_H

#include "driver/network/address.h"

#define HF_CLAIMANTS_MAX 4u /* more that have one address are not told */

struct hf_claimants {
    struct hf_address address; /* given */
    uint32_t index;            /* of the interface in its network; 0: none */
    bool asked;
    unsigned count;
    uint8_t hardware[HF_CLAIMANTS_MAX][6];
};

/* Fills in who has each address; those of one network are asked for together. */
void hf_claimants_find(struct hf_claimants *list, unsigned count);

#endif
