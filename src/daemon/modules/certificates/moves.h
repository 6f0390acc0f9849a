/* moves.h - refuses a switchover to a member whose certificate clients reject. */
#ifndef HF_DAEMON_MODULES_CERTIFICATES_MOVES_H
#define HF_DAEMON_MODULES_CERTIFICATES_MOVES_H

#include "daemon/module/module.h"
#include "daemon/modules/requests/requests.h"

/* The moves that wait for a member's certificate to be reported. */
struct hf_tls_moves {
    struct hf_tls_move {
        json_t *command; /* NULL = free */
        uint64_t connection;
        uint32_t generation; /* of the leader, when the command arrived */
        uint16_t leader;
        unsigned seconds;
    } waiting[HF_COMMANDS_MAX];
};

/* These implement the module hooks of the same names. policy.h describes minimums. */
bool hf_tls_moves_intercept(struct hf_host *host, struct hf_tls_moves *moves,
                            const json_t *minimums, uint64_t connection, const json_t *json,
                            const struct hf_control_request *request);
void hf_tls_moves_tick(struct hf_host *host, struct hf_tls_moves *moves, const json_t *minimums);
void hf_tls_moves_hangup(struct hf_tls_moves *moves, uint64_t connection);
void hf_tls_moves_close(struct hf_tls_moves *moves);

#endif
