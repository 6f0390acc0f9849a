/* policy.h - applies verification.h: keeps each instance's minimum, and writes the replicas' files.
 */
#ifndef HF_DAEMON_MODULES_CERTIFICATES_POLICY_H
#define HF_DAEMON_MODULES_CERTIFICATES_POLICY_H

#include "daemon/module/module.h"
#include "daemon/modules/certificates/verification.h"

struct hf_tls_members {
    struct hf_tls_view view;
    uint16_t members[HF_MEMBERS_MAX]; /* in the order of view.reports */
};

/* Returns {INSTANCE: {"config", "since", "minimum"}} from this node's disk. The node reports that
 * object as "tls_minimums", so that a new node learns it. */
json_t *hf_tls_minimums_load(const struct hf_host *host);
/* Updates and stores it. witnessed: this node was a member at the previous call. */
void hf_tls_minimums_update(struct hf_host *host, json_t *minimums, bool witnessed);

/* i is any member of the instance. */
struct hf_tls_members hf_tls_members_of(struct hf_host *host, const json_t *minimums, uint16_t i);
/* NULL if the server does not run, or has not been checked. */
const json_t *hf_tls_report_of(struct hf_host *host, uint16_t i);

/* Appends the text of HF_TLS_POLICY_FILE. Returns false while the primary's certificate is unknown.
 */
bool hf_tls_policy_text(struct hf_host *host, const struct hf_tls_view *view, uint16_t i,
                        struct hf_strbuf *out);

#endif
