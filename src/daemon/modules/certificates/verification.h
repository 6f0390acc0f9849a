/*
 * verification.h - decides what the replicas of an instance verify. The functions are pure.
 *
 * Replicas verify as much as every running server allows, so that a switch to TLS never cuts one
 * off from its present or its next primary. Once all members have reached a strength, that strength
 * is the instance's minimum until its TLS configuration changes. A server that falls below the
 * minimum then gets no connection from a replica, and the others are unaffected.
 */
#ifndef HF_DAEMON_MODULES_CERTIFICATES_VERIFICATION_H
#define HF_DAEMON_MODULES_CERTIFICATES_VERIFICATION_H

#include <jansson.h>

#include "base/family.h"
#include "core/spec.h"

/* The numbers are stored and sent. */
enum hf_strength { HF_STRENGTH_PLAIN, HF_STRENGTH_ENCRYPTED, HF_STRENGTH_ISSUER, HF_STRENGTH_FULL };

struct hf_tls_view {
    uint32_t config;          /* hf_tls_config of the instance */
    enum hf_strength minimum; /* so far, under that configuration */
    bool complete;            /* every member that should run is in the list */
    uint64_t now_ms;          /* wall clock */
    const json_t *primary;    /* one of the reports, or NULL */
    unsigned count;
    const json_t *reports[HF_MEMBERS_MAX]; /* of the running servers (certificates.c) */
};

/* A number that changes when an administrator changes what replicas could verify. Never 0. */
uint32_t hf_tls_config(const struct hf_instance_spec *root);

/* What a replica could verify of this server. */
enum hf_strength hf_tls_strength_of(const struct hf_tls_view *view, const json_t *report);

/* Whether the server was last checked under another TLS configuration. */
bool hf_tls_is_outdated(const struct hf_tls_view *view, const json_t *report);

/* What replicas must verify now, and the minimum from now on. */
enum hf_strength hf_tls_strength(const struct hf_tls_view *view);
enum hf_strength hf_tls_minimum(const struct hf_tls_view *view);

/* A minimum as the nodes store and report it. */
struct hf_tls_record {
    uint32_t config;
    uint64_t since; /* the configuration version that began `config`; 0 = unknown */
    enum hf_strength minimum;
};

/* Adds what another node knows. A node that was absent can have a record from an earlier period
 * with the same configuration. */
struct hf_tls_record hf_tls_merge(struct hf_tls_record own, struct hf_tls_record other);

/* The index of a report whose node lacks the authority of this server, or view->count. */
unsigned hf_tls_find_distrust(const struct hf_tls_view *view, const json_t *report);

/* A server other than `own` that shows what clients accept: the primary, or else any of the others
 * if they agree. NULL if there is none. */
const json_t *hf_tls_find_accepted(const struct hf_tls_view *view, const json_t *own);

/* Whether clients would reject this server and accept another. `was` is the previous result, which
 * stands while the members that could contradict it are absent. A primary becomes untrusted only by
 * running out of good certificates: any other change may be about to reach the replicas too. */
bool hf_tls_is_untrusted(const struct hf_tls_view *view, const json_t *report, bool was);

#endif
