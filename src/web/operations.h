/*
 * operations.h - what the API has under /api/v1: the verbs of the control socket, and what
 * `holdfast api` adds to them.
 */
#ifndef HF_WEB_OPERATIONS_H
#define HF_WEB_OPERATIONS_H

#include "daemon/control/verbs.h"

#define HF_WEB_API "/api/v1/"
#define HF_WEB_EVENT_STREAM "text/event-stream"
#define HF_WEB_FIELDS_MAX 16u

enum hf_web_way {
    HF_WEB_SOCKET, /* holdfastd answers */
    HF_WEB_PLANS,  /* holdfast api does, and has to compute */
    HF_WEB_JUDGES  /* holdfast api judges first what it would do to the plan */
};

struct hf_web_operation {
    const char *word, *text;
    enum hf_user_role role; /* HF_ROLE_NONE: it takes no session */
    bool reads;             /* also by GET */
    enum hf_web_way way;
    unsigned count, required; /* of fields; those come first */
    const struct hf_control_field_row *fields[HF_WEB_FIELDS_MAX];
    bool streams; /* with `follow`, it follows a long operation (follow.h) */
};

/* One after the other, from *at = 0; false: there are no more. */
bool hf_web_operation_next(unsigned *at, struct hf_web_operation *ret);

bool hf_web_operation_find(const char *word, struct hf_web_operation *ret);

#endif
