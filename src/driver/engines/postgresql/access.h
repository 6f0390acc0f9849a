/* access.h - keeps access rules and connection limits from locking out Holdfast and its replicas.
 */
#ifndef HF_DRIVER_POSTGRESQL_ACCESS_H
#define HF_DRIVER_POSTGRESQL_ACCESS_H

#include "driver/engines/postgresql/copy.h"

/* ---- access.c ---- */

#define HF_MEMBER_RULE_MARK " # managed by Holdfast"
#define HF_TLS_RULE_MARK " # tls: required"
#define HF_LOCKED_OUT_TEXT "failover is impossible because Holdfast cannot log in to the server: "

/* Puts `rules` before the administrator's, in place of the lines that contain `mark`. Returns 1 if
 * the file has changed and needs a reload, 0, or a negative errno. */
int hf_postgresql_install_rules(const struct hf_driver_request *request, const char *path,
                                const char *mark, const char *rules);
/* Call when pg_hba.conf has refused the engine's user. Returns whether to try again. */
bool hf_postgresql_admit_self(const struct hf_driver_request *request);
/* The server's reason if it refused the last login, and is not just starting or stopping; or NULL.
 */
const char *hf_postgresql_refusal(const struct hf_connection *connection);

/* ---- copy_admission.c ---- */

#define HF_SESSION_CONNINFO_MAX (HF_CONNINFO_MAX + 384U)
/* The connection string for SQL on the primary. Returns 0, or a negative errno with an error. */
int hf_postgresql_session_conninfo(const struct hf_driver_request *request,
                                   char ret[HF_SESSION_CONNINFO_MAX], struct hf_error *error);
/* Opens such a session, with further connection parameters. The caller closes it. */
bool hf_postgresql_primary_session(const struct hf_driver_request *request, const char *parameters,
                                   struct hf_connection *session);
/* If the primary had no free WAL sender for the last connection, asks for one. Takes up to 2 s. */
void hf_source_request_sender(const struct hf_source *source);
void hf_postgresql_request_sender(const struct hf_driver_request *request); /* unconditionally */
/* The same for a client connection. */
void hf_postgresql_request_session(const struct hf_driver_request *request);
/* On a primary: grants those requests. blocked: commits wait for a disconnected replica. */
void hf_postgresql_grant_requests(struct hf_connection *own, bool blocked);

#endif
