/* copy_member.h - what all engines need for a member of a replicated instance. */
#ifndef HF_DRIVER_SERVER_COPY_MEMBER_H
#define HF_DRIVER_SERVER_COPY_MEMBER_H

#include "driver/engines/server/copy.h"
#include "driver/engines/server/credentials.h"

#define HF_MEMBER_LOGIN "holdfast_replication"
#define HF_COPY_KEY_BYTES 32U

extern const char *hf_cluster_key_path; /* tests replace it */

/* Derives a key for one purpose from the cluster key. All nodes get the same result. */
bool hf_copy_derive_key(const char *label, unsigned char ret[HF_COPY_KEY_BYTES]);

/* The login in copies.credentials, or else HF_MEMBER_LOGIN with a derived password, which changes
 * when the cluster key is renewed. Returns 0 or a negative errno. The caller wipes *ret. */
int hf_copy_login(const struct hf_driver_request *request, struct hf_credentials *ret,
                  struct hf_error *error);

/* Whether the process from a pid file works in the data directory and was not started by Holdfast.
 */
bool hf_member_has_foreign_server(const struct hf_driver_request *request, pid_t pid,
                                  struct hf_error *error);

/* Classifies a directory that is not empty: HF_SAID_HOLDS_*, or 0 with an error. */
typedef uint64_t (*hf_member_classify_fn)(const struct hf_driver_request *request,
                                          struct hf_error *error);

/* Implements HF_DATA_SURVEY. Returns when `send` fails. */
void hf_member_survey(const struct hf_driver_request *request, hf_member_classify_fn classify,
                      hf_driver_reply_fn send, void *user);

#endif
