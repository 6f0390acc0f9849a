/* subnets.h - the cluster's networks, as seen from this node's interfaces. */
#ifndef HF_DAEMON_CHECKS_SUBNETS_H
#define HF_DAEMON_CHECKS_SUBNETS_H

#include "base/error.h"
#include "core/spec.h"

/* Fills in the networks that are not configured. */
void hf_subnets_fill(struct hf_spec *spec, uint8_t self);
/* 0, or -EINVAL and which address of a node that joins is not in its network. Networks that were
 * not stated yet are this node's guess: then only one that is in the other network is wrong. */
int hf_subnets_check(const struct hf_cluster_spec *networks, bool stated,
                     const char *public_address, const char *private_address,
                     struct hf_error *error);
/* Likewise, in the cluster as it is now. */
int hf_subnets_check_join(const struct hf_spec *spec, uint8_t self, const char *public_address,
                          const char *private_address, struct hf_error *error);

#endif
