/* A world for voices (daemon/modules/alerts/voice.h): nodes, a group with an agreed order, disks,
 * and receivers that note what they take. */
#ifndef TEST_ALERTS_NET_H
#define TEST_ALERTS_NET_H

#include "daemon/modules/alerts/voice.h"

#define NET_NODES 5u
#define NET_STEP_MS 250u
#define NET_TAKEN_MAX 512u
#define NET_EPOCH_MS UINT64_C(1700000000000)

struct net;

struct net_errand {
    json_t *letter; /* NULL = none */
    uint64_t take_ms, done_ms;
    bool taken;
    json_t *exposed; /* taken, and the others have not been told */
};

struct net_node {
    struct net *net;
    unsigned id;
    struct hf_voice *voice; /* NULL = no daemon, or an old one */
    bool up, old, frozen;
    bool mute;     /* cut off, which nobody has noticed yet */
    bool walled;   /* it has no way out */
    unsigned side; /* of a partition */
    json_t *outbox, *inbox, *disk, *writing;
    uint64_t written_ms;
    struct net_errand errands[HF_WAYS];
};

/* What a receiver took. */
struct net_taken {
    unsigned way;
    json_t *letter;
};

struct net {
    uint64_t random, now_ms, index;
    unsigned count, episode;
    struct net_node nodes[NET_NODES];
    bool down[HF_WAYS];
    bool split; /* those without quorum have not always heard each other */
    void (*scene)(struct net *net, const struct hf_book *book, struct hf_scene *ret);
    /* A node has written a book, or has begun to carry. */
    void (*delicate)(struct net *net, unsigned node);
    unsigned taken_count;
    struct net_taken taken[NET_TAKEN_MAX];
    json_t *excused; /* "WAY ID": its carrier was lost in the window */
};

uint64_t net_draw(struct net *net, uint64_t below);
void net_begin(struct net *net, uint64_t seed, unsigned count);
void net_end(struct net *net);
void net_step(struct net *net);

void net_start(struct net *net, unsigned node);
void net_kill(struct net *net, unsigned node);
void net_set_side(struct net *net, unsigned node, unsigned side);
/* It goes on alone, or stands still: what it is carrying may come twice. */
void net_excuse(struct net *net, unsigned node);
bool net_is_excused(const struct net *net, unsigned way, const json_t *letter);

#endif
