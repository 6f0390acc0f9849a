/*
 * corosync_conf.h - the text of corosync.conf, from a plain struct. Pure.
 *
 * Two knet links a node: ring 0 on the private network, ring 1 on the public one. Every packet
 * goes over both (link_mode active), so that the loss of one network costs no switch-over.
 * A cluster that is created with one network has the public network on ring 0. It stays there when
 * a private network is added, because a reload cannot change the addresses of a link.
 * Everything encrypted and authenticated with the cluster's key (HF_COROSYNC_KEY_PATH). Each node
 * has one vote once it has been a member.
 */
#ifndef HF_GROUP_COROSYNC_CONF_H
#define HF_GROUP_COROSYNC_CONF_H

#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"
#include "base/strbuf.h"

#define HF_COROSYNC_CONF_PATH "/etc/corosync/corosync.conf"
#define HF_COROSYNC_KEY_PATH "/etc/corosync/authkey"
/* Beside it while it is renewed (daemon/modules/key_renewal/files.h). */
#define HF_COROSYNC_KEY_BEFORE ".before"
#define HF_COROSYNC_KEY_OFFERED ".offered"
#define HF_COROSYNC_KEY_NEXT ".next"
#define HF_COROSYNC_KEY_BYTES 256u
#define HF_COROSYNC_NODES_MAX 64u
#define HF_COROSYNC_CONF_MAX 32768 /* bytes; 64 nodes take a third of it */

/* The token; shorter ones flap under load, a longer one delays every failover by 2.05 times it. */
#define HF_COROSYNC_TOKEN_MS 500u
#define HF_COROSYNC_TOKEN_MS_MIN 100u
#define HF_COROSYNC_TOKEN_MS_MAX 60000u

/* How long a vote of the witness disk counts without being repeated, and how long a new ring waits
 * for it. */
#define HF_COROSYNC_DEVICE_TIMEOUT_MS 3000u
#define HF_COROSYNC_DEVICE_SYNC_MS 3000u

/*
 * The same of a witness host. corosync-qdevice says every 0.8 times the first that it lives, and
 * corosync-qnetd takes for lost who was silent for 1.2 times it: only then the other side gets the
 * vote. The second is short, for corosync serves nobody while it waits, and after a power cut the
 * vote comes later in any case.
 */
#define HF_COROSYNC_HOST_TIMEOUT_MS 1500u
#define HF_COROSYNC_HOST_SYNC_MS 100u

/* A file that is there while this node can serve clients: corosync-qnetd prefers its side. No
 * instance's folder is named so. One that began with the released version looks for the second. */
#define HF_COROSYNC_WELL_PATH "/run/holdfast/.well"
#define HF_COROSYNC_WELL_BEFORE "well"

struct hf_corosync_node {
    uint32_t id;       /* 1 to 64 */
    const char *name;  /* letters, digits, - _ . */
    const char *ring0; /* private address; "" = the cluster has one network */
    const char *ring1; /* public address */
    bool no_vote;      /* it has not been there yet: its absence must not cost quorum */
};

struct hf_corosync_conf {
    const char *cluster;
    uint32_t token_ms;     /* time without the token until a node is suspected, whatever the number
                              of nodes (corosync would add 650 ms a node beyond two) */
    uint32_t consensus_ms; /* how long it is then waited for answers; 0 = 1.2 times the token */
    uint32_t node_count;   /* 1 to 64 */
    const struct hf_corosync_node *nodes; /* ids rise */
    bool witness;     /* a quorum device with one vote; only with two nodes that vote, or more */
    const char *host; /* it is corosync-qnetd on this computer; NULL = it is a disk */
    uint16_t port;
    bool tls;
    bool public_first; /* swaps the two links */
};

/* Appends the file's text. Returns 0, or -EINVAL (error says what is wrong) or -ENOMEM. */
int hf_corosync_conf_render(const struct hf_corosync_conf *conf, struct hf_strbuf *out,
                            struct hf_error *error);

/* Whom such a text lists: bit = id - 1. */
uint64_t hf_corosync_conf_nodes(const char *text);

/* The timings of such a text. False: it has none. */
bool hf_corosync_conf_timings(const char *text, uint32_t *ret_token_ms, uint32_t *ret_consensus_ms);

/* Appends such a text with the name and the timings of conf; nodes and quorum stay as they are.
 * Returns 0, -EINVAL or -ENOMEM. */
int hf_corosync_conf_retime(const char *text, const struct hf_corosync_conf *conf,
                            struct hf_strbuf *out);

/* Appends a file with these timings that corosync can judge on any computer (corosync_judge.h). */
void hf_corosync_conf_trial(uint32_t token_ms, uint32_t consensus_ms, struct hf_strbuf *out);

/* Time from the last sign of a node until the others are told that it is gone, at most: the token,
 * then consensus on the new membership (corosync.conf(5), totem). */
uint32_t hf_corosync_detect_ms(uint32_t token_ms, uint32_t consensus_ms);

/* At most so much sooner than a node that is cut off notices it, the others may have given it up.
 * The core allows 2 s for that and all else. */
#define HF_COROSYNC_HURRY_MS 350u

/* The consensus for a node that is known to be silent: half the token. 0 = no other, for it is
 * stated, or the token is longer than the default: both say that nodes answer late here. */
uint32_t hf_corosync_hurried_ms(uint32_t token_ms, uint32_t consensus_ms);

/* Fills key from the kernel's random numbers. Returns 0 or a negative errno. */
int hf_corosync_key_make(uint8_t key[static HF_COROSYNC_KEY_BYTES]);

/* Removes the keys of a renewal beside the one at path. The same. */
int hf_corosync_key_forget(const char *path);

#endif
