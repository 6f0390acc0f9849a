/*
 * ask.h - one request to holdfastd, or to `holdfast api`, and its answer.
 *
 * Each lane has so many under way at once, together fewer than holdfastd allows a user; the others
 * wait their turn. Each ends by its deadline. Whatever goes wrong comes as an answer, and never
 * before hf_ask has returned.
 */
#ifndef HF_WEB_ASK_H
#define HF_WEB_ASK_H

#include "web/web.h"

enum hf_lane {
    HF_LANE_KEPT,     /* on a connection that stays: no look-up of a user holds it up */
    HF_LANE_OWN,      /* this process's own questions */
    HF_LANE_OWN_PLAN, /* ... to holdfast api */
    HF_LANE_SOCKET,   /* for people */
    HF_LANE_PLAN,
    HF_LANE_ACTION,
    HF_LANES
};

/* A line of JSON without its end; valid during the call. */
struct hf_line {
    const char *text;
    size_t length;
};

struct hf_question {
    enum hf_lane lane;
    const char *session;                             /* NULL: as this process */
    const json_t *request;                           /* NULL: only whether the session is good */
    uint32_t within_ms;                              /* 0 = no deadline */
    void (*event)(void *user, struct hf_line line);  /* NULL: they are dropped */
    void (*answer)(void *user, struct hf_line line); /* once; the ask is gone then */
    void *user;
};

struct hf_ask *hf_ask(struct hf_web *web, const struct hf_question *question);

/* Nothing more is told of it; a command that was given goes on. Not from its own event. NULL is
 * fine. */
void hf_ask_cancel(struct hf_ask *ask);

/* The data of an answer, the caller's; NULL: it is a refusal. */
json_t *hf_line_data(struct hf_line line);

/* Its HTTP status. */
int hf_line_status(struct hf_line line);

#endif
