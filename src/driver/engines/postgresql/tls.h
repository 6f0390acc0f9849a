/* tls.h - PostgreSQL's part of an instance's `tls` (engines/server/tls.h). */
#ifndef HF_DRIVER_POSTGRESQL_TLS_H
#define HF_DRIVER_POSTGRESQL_TLS_H

#include "driver/engines/postgresql/connection.h"
#include "driver/engines/server/tls.h"

/* Provides or removes the certificate. Returns whether the server has to reload. */
bool hf_postgresql_tls_provide(const struct hf_driver_request *request,
                               struct hf_driver_served *ret);

/* Adds the settings that load the provided certificate, if there is one. */
void hf_postgresql_tls_settings(const struct hf_driver_request *request, struct hf_strbuf *out);

/* Updates the rules for `tls: required`, and describes the running server's certificate. Returns
 * whether the server has answered. */
bool hf_postgresql_tls_check(const struct hf_driver_request *request, struct hf_connection *own,
                             uint64_t until_ms, struct hf_driver_served *ret);

#endif
