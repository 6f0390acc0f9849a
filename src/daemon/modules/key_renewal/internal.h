/* internal.h - the state that the renewal protocol and its command share. */
#ifndef HF_DAEMON_MODULES_KEY_RENEWAL_INTERNAL_H
#define HF_DAEMON_MODULES_KEY_RENEWAL_INTERNAL_H

#include "daemon/module/module.h"
#include "daemon/modules/key_renewal/files.h"
#include "daemon/modules/key_renewal/seal.h"

#define SETTLE_S 3u /* after a reload, until a node with another key has left the ring */

enum change { STORE, INSTALL, TRY_OTHER, FORGET };

struct renewal {
    struct hf_host *host;
    struct hf_key_set own;
    struct hf_key_pair pair;
    json_int_t begun; /* ID of the renewal that `pair` belongs to, or 0 */
    struct {
        uint64_t connection; /* 0 if no command is running */
        json_int_t id;
        json_t *public_keys; /* by node number */
        uint64_t fingerprint;
        unsigned seconds;
        char by[HF_NAME_MAX], why[HF_ERROR_TEXT_MAX];
    } command;
    struct {
        json_int_t id;
        unsigned asker;
        uint64_t members, answered; /* sets of nodes */
        uint64_t reloaded;          /* key that the asker has made Corosync load */
        struct hf_key_set has[HF_NODES_MAX];
    } round;
    struct { /* the change of the key files that is in progress */
        struct hf_task *task;
        enum change change;
        struct hf_key_choice choice;
        uint8_t key[HF_COROSYNC_KEY_BYTES];
        json_int_t id; /* of the round that caused it */
        bool asker;
    } write;
    json_int_t deferred_begin; /* answers that wait for the write */
    bool deferred_has;
    uint64_t reloading, reloaded, reloaded_members; /* fingerprints; members at that reload */
    unsigned ask_in_s, isolated_s, switching_s, rejoin_s;
    bool announce_again; /* the membership changed, so the longer delay may have expired */
    bool reload_agreed;  /* by all nodes, and the key files have not changed since */
};

static inline const struct hf_spec *spec_of(const struct renewal *renewal)
{
    return &hf_core_state(renewal->host->core)->spec;
}

static inline const char *first_of(const struct renewal *renewal, uint64_t set)
{
    return spec_of(renewal)->nodes[__builtin_ctzll(set)].name;
}

/* key_renewal.c. hf_renewal_send consumes json. */
json_int_t hf_renewal_random_id(void);
void hf_renewal_send(struct renewal *renewal, const char *what, json_int_t id, json_t *json);
bool hf_renewal_may_act(const struct renewal *renewal);

/* command.c. hf_renewal_answer consumes message and ends the command. */
void hf_renewal_command(struct hf_host *host, uint64_t connection,
                        const struct hf_control_request *request);
void hf_renewal_answer(struct renewal *renewal, json_t *message);
void hf_renewal_on_ready(struct renewal *renewal, const char *node, const json_t *json);
void hf_renewal_on_refusal(struct renewal *renewal, unsigned node, const json_t *json);
void hf_renewal_ended(struct renewal *renewal, uint64_t key);
void hf_renewal_tick_command(struct renewal *renewal);

#endif
