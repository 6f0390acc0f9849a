/*
 * route.h - what a request asks for. Pure and total: any bytes give a route or a refusal.
 */
#ifndef HF_WEB_ROUTE_H
#define HF_WEB_ROUTE_H

#include <stddef.h>

#include <jansson.h>

#include "web/operations.h"

#define HF_WEB_SESSION_MAX 1024u

enum hf_web_method { HF_WEB_GET, HF_WEB_HEAD, HF_WEB_OPTIONS, HF_WEB_POST, HF_WEB_OTHER };

struct hf_web_request {
    enum hf_web_method method;
    bool tls;
    const char *target;        /* path and query, as they were sent */
    const char *instance;      /* of the port (instance_ports in web.yaml), or NULL */
    const char *authorization; /* the header; NULL = none */
    bool has_body;             /* a header says how long it is, if only 0 */
    const char *body;
    size_t length;
};

enum hf_web_kind {
    HF_WEB_REFUSED,
    HF_WEB_LIVENESS,
    HF_WEB_READINESS,
    HF_WEB_ROUTES,
    HF_WEB_HEALTH,    /* name: of an instance, "" = of all */
    HF_WEB_PRIMARY,   /* name: "" = the only one */
    HF_WEB_REPLICA,   /* name: as for HF_WEB_PRIMARY */
    HF_WEB_READ_ONLY, /* the primary or a replica */
    HF_WEB_RUNNING,   /* the local server, whatever its role */
    HF_WEB_METRICS,
    HF_WEB_FILE, /* name: below the console's folder */
    HF_WEB_OPENAPI,
    HF_WEB_PREFLIGHT,
    HF_WEB_PEERS,
    HF_WEB_EVENTS,
    HF_WEB_CALL
};

enum hf_web_replicas { HF_WEB_ANY_REPLICA, HF_WEB_SYNCHRONOUS, HF_WEB_ASYNCHRONOUS, HF_WEB_QUORUM };

struct hf_web_route {
    enum hf_web_kind kind;
    char name[128];
    const char *session; /* within the header; NULL = none, or none by its form */
    /* HF_WEB_CALL: the request for the control socket. HF_WEB_REFUSED: the answer. The caller's. */
    json_t *json;
    struct hf_web_operation operation;
    enum hf_web_replicas replicas;
    json_int_t lag_bytes, lag_ms; /* limits for replicas; -1 = none */
};

void hf_web_route(const struct hf_web_request *request, struct hf_web_route *ret);

/* An answer as the control socket's; hint may be NULL. What is not text in it becomes '?'. */
__attribute__((format(printf, 3, 4))) json_t *hf_web_error(const char *code, const char *hint,
                                                           const char *format, ...);

/* The HTTP status of an answer. */
int hf_web_status(const json_t *answer);

#endif
