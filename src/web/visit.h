/*
 * visit.h - one connection of a client, and every limit on what clients can make this process hold.
 *
 * Past a limit a connection is closed: of the address that has most, the one that has waited
 * longest, so that a crowd from one place keeps no balancer out.
 */
#ifndef HF_WEB_VISIT_H
#define HF_WEB_VISIT_H

#include <netinet/in.h>

#include <event2/http.h>

#include "web/route.h"
#include "web/web.h"

#define HF_WEB_VISITS_MAX 512u
#define HF_WEB_VISITS_EACH 128u    /* of one address */
#define HF_WEB_BODY_MAX (4u << 20) /* as on the control socket */
#define HF_WEB_HEADERS_MAX 16384u
#define HF_WEB_HELD_MAX (64u << 20) /* bytes that all have sent, or not yet taken */

enum hf_visit_state {
    HF_VISIT_IDLE,
    HF_VISIT_SENDS,
    HF_VISIT_WAITS,
    HF_VISIT_TAKES,
    HF_VISIT_ENDS
};

struct hf_ask;

/* The long operation that a request follows (follow.h). */
struct hf_web_following {
    bool requested, streams;
    json_t *operation; /* as last read; NULL before the first answer */
};

struct hf_visit {
    struct hf_web *web;
    struct hf_visit *next;
    struct bufferevent *buffers;
    struct evhttp_connection *connection; /* NULL until libevent has made it */
    struct event *timer;
    struct evbuffer_cb_entry *counter;
    char address[INET6_ADDRSTRLEN];
    bool tls;
    enum hf_visit_state state;
    uint64_t since_ms;
    size_t received; /* since its last answer */

    /* While it waits for its answer. What it has asked is cancelled when it goes. */
    struct evhttp_request *request;
    struct hf_web_route route;
    struct hf_ask *ask;
    struct hf_web_following following;
    bool streams;
    void (*leaves)(void); /* set while a guard streams; called when that ends */
    const void *waits_for;
    void (*go_on)(struct hf_visit *visit);
};

/* For evhttp_set_bevcb; web: the struct hf_web. */
struct bufferevent *hf_visit_plain(struct event_base *loop, void *web);
struct bufferevent *hf_visit_tls(struct event_base *loop, void *web);

/* Its request is whole, and is its own now. NULL: it is being closed, and gets no answer. */
struct hf_visit *hf_visit_begin(struct evhttp_request *request);

/* Just before its answer, of so many bytes, is handed to libevent. */
void hf_visit_answered(struct hf_visit *visit, size_t length);

/* Closes it, when the loop comes to that. */
void hf_visit_end(struct hf_visit *visit);

/* go_on is called by hf_visits_wake of the same thing. */
void hf_visit_wait(struct hf_visit *visit, const void *thing,
                   void (*go_on)(struct hf_visit *visit));
void hf_visits_wake(const void *thing);

struct hf_visit *hf_visits_first(void);

/* Bytes that it has not taken yet. */
size_t hf_visit_behind(const struct hf_visit *visit);

#endif
