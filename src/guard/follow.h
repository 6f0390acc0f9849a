/*
 * follow.h - asks all stated nodes for status, at each of their events and every few seconds.
 */
#ifndef HF_GUARD_FOLLOW_H
#define HF_GUARD_FOLLOW_H

#include <curl/curl.h>

#include "base/strbuf.h"
#include "guard/trust.h"

#define HF_GUARD_TOKEN_MAX 2048u

struct hf_guard_node {
    CURL *ask, *stream; /* NULL: not under way */
    struct hf_strbuf answer;
    int64_t ask_ms, stream_ms; /* when next */
    bool stirred;              /* an event has come since it was asked */
    bool amid_line, behind;
    bool answered, trusted;    /* of the last time */
    bool asks_routes;          /* the request under way is for /routes */
    int64_t rejected_until_ms; /* it rejected the token, and is asked only for /routes until then */
    struct hf_error why_not;
};

struct hf_guard_follow {
    const struct hf_guard_settings *settings;
    bool listens; /* to events, too */
    CURLM *all;
    struct hf_guard_node nodes[HF_GUARD_NODES_MAX];
    uint64_t token_stamp; /* decisions counts for this token */
    int64_t decisions;
    int64_t identity, identity_ms; /* of the followed cluster, or 0; when it last answered */
    json_t *status;                /* the newest that was believed */
    json_t *routes;                /* likewise, from status or /routes */
    int64_t heard_ms;
};

/* The token in a file, as an editor may have saved it. */
bool hf_guard_token(const char *path, char ret[static HF_GUARD_TOKEN_MAX], struct hf_error *error);

/* follow begins as zeros, but for settings, listens, token_stamp, decisions and identity. */
void hf_guard_follow_begin(struct hf_guard_follow *follow);
void hf_guard_follow_end(struct hf_guard_follow *follow);

/* Returns when a node has answered or failed to, when fd (-1: none) can be read, or at until_ms. */
void hf_guard_follow_wait(struct hf_guard_follow *follow, int fd, int64_t until_ms);

bool hf_guard_follow_trusted(const struct hf_guard_follow *follow);

#endif
