/* tls.h - MariaDB's part of an instance's `tls` (engines/server/tls.h). */
#ifndef HF_DRIVER_MARIADB_TLS_H
#define HF_DRIVER_MARIADB_TLS_H

#include "driver/engines/mariadb/copy.h"
#include "driver/engines/server/tls.h"

#define HF_MARIADB_TLS_REQUIRED 3159U /* ER_SECURE_TRANSPORT_REQUIRED */

/* Provides the certificate of a server that is not running. `options` are the configured ones. */
void hf_mariadb_tls_provide(const struct hf_driver_request *request, const json_t *options);
/* Adds the options for that certificate. Returns whether the command has room. */
bool hf_mariadb_tls_options(const struct hf_driver_request *request,
                            struct hf_server_command *command);

/* Renews the certificate of a running server, applies `tls: required`, and lists what needs a
 * restart. Returns whether the server has answered. */
bool hf_mariadb_tls_reload(const struct hf_driver_request *request, const json_t *options,
                           struct hf_mariadb *own, uint64_t until_ms,
                           struct hf_driver_reply *reply);

/* Makes a connection to the primary verify what it can, and use TLS if the primary offers it. */
void hf_mariadb_tls_client(const struct hf_driver_request *request, MYSQL *client);
/* The same as lines of an option file. */
void hf_mariadb_tls_client_options(const struct hf_driver_request *request, struct hf_strbuf *out);
/* The same as options of CHANGE MASTER, each after a comma. source is NULL if it is unreachable. */
void hf_mariadb_tls_replication(const struct hf_driver_request *request, MYSQL *source,
                                struct hf_strbuf *out);
/* Whether replication has to be started again with other options. */
bool hf_mariadb_tls_is_outdated(const struct hf_driver_request *request,
                                const struct hf_replica *replica);

#endif
