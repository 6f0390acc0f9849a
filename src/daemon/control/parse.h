/*
 * parse.h - a request of the control socket as a typed, checked structure.
 *
 * Pure and total: any JSON value gives a request or an error that names the field and what is
 * wanted. Names are checked for form only; whether they exist is for the caller to say.
 */
#ifndef HF_DAEMON_CONTROL_PARSE_H
#define HF_DAEMON_CONTROL_PARSE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <jansson.h>

#include "base/error.h"
#include "core/limits.h"
#include "daemon/control/verbs.h"
#include "daemon/measure/measure.h"

#define HF_CONTROL_TOKEN_TTL_S 600u
#define HF_CONTROL_SESSION_S 43200u
#define HF_CONTROL_HISTORY_COUNT 50u
#define HF_CONTROL_FILE_NAME_MAX 256u

/* Texts are borrowed from the JSON value; NULL, 0 = not given. */
struct hf_control_patch {
    const char *commands, *reboot, *window, *despite;
    uint32_t reboot_s, update_s;
};

struct hf_control_request {
    enum hf_control_verb verb;
    char instance[HF_NAME_MAX]; /* "" = not given */
    char node[HF_NAME_MAX];     /* "" = not given */
    bool force;
    bool follow;
    bool anyway;           /* although a pooler cannot be paused */
    bool override_survive; /* the administrator overrode policy.survive; to be logged */
    bool dry_run;
    bool also_public; /* token */
    uint32_t ttl_s;
    uint32_t count;
    uint32_t since_s, before; /* 0 = not given */
    enum hf_measure_level per;
    uint32_t version; /* of the configuration; 0 = the present one */
    uint32_t edits;   /* the version that `text` is based on; 0 = not given */
    bool for_now;     /* with the nodes of now */
    char file_name[HF_CONTROL_FILE_NAME_MAX];
    const char *text; /* apply, facts: the file; borrowed from the JSON value, NUL-terminated */
    size_t text_length;
    const char *token; /* of a link or a session; borrowed likewise, NULL = not given */
    uint32_t lasts_s;
    enum hf_user_role role; /* HF_ROLE_NONE = not given */
    char user[HF_NAME_MAX]; /* "" = not given */
    bool all;
    bool storage_only;
    bool refuse_older;
    bool failover, switchover;
    char lose[HF_NAME_MAX];        /* "" = not given */
    uint32_t operation, timeout_s; /* 0 = not given */
    char kind[HF_NAME_MAX];
    bool pending;
    struct hf_control_patch patch;
    char mark[HF_NAME_MAX]; /* "" = not given */
    const char *only;       /* borrowed; NULL = not given */
    const char *hosts;      /* likewise */
};

/* The word of the verb in requests, for logs. */
const char *hf_control_verb_word(enum hf_control_verb verb);

/* The least role that may give it. */
enum hf_user_role hf_control_needs(const struct hf_control_request *request);

/* Returns 0, or -EINVAL with a text; *ret is set only on success. */
int hf_control_parse(const json_t *json, struct hf_control_request *ret, struct hf_error *error);

#endif
