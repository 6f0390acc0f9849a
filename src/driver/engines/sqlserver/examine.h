/*
 * examine.h - the parts of examine.c: each adds a line for what it finds (engines/examine.h).
 */
#ifndef HF_DRIVER_SQLSERVER_EXAMINE_H
#define HF_DRIVER_SQLSERVER_EXAMINE_H

#include "driver/engines/sqlserver/sqlserver.h"

/* As the row of the kind calls them. */
#define HF_SQLSERVER_KEY "the machine key"
#define HF_SQLSERVER_EDITION "the edition"

/* ---- examine_node.c: what this node's files say ---- */

void hf_sqlserver_state_login(const struct hf_driver_request *request, struct hf_strbuf *out);
void hf_sqlserver_state_edition(const struct hf_driver_request *request, struct hf_strbuf *out);
void hf_sqlserver_state_tls(const struct hf_driver_request *request, struct hf_strbuf *out);
void hf_sqlserver_state_memory(const struct hf_driver_request *request, struct hf_strbuf *out);

/* Whether a boolean setting is on, in engine.settings or else in the node's mssql.conf. */
bool hf_sqlserver_is_enabled(const struct hf_driver_request *request, const char *name);

/* Whether the server is to listen only on its virtual IP address. */
bool hf_sqlserver_binds_address(const struct hf_driver_request *request);

/* Adds a line if SQL Server Agent is enabled but cannot reach the running server. */
void hf_sqlserver_agent_check(const struct hf_driver_request *request, struct hf_strbuf *out);

/* Whether new databases would come to lie on the instance's disks, mounted or not. */
void hf_sqlserver_folders_check(const struct hf_driver_request *request, struct hf_strbuf *out);

/* Where it writes its own log on this node. ret: PATH_MAX bytes. */
void hf_sqlserver_error_log(const struct hf_driver_request *request, char *ret);

/* The major version that this log names; 0 = none. */
unsigned hf_sqlserver_logged_version(const struct hf_driver_request *request);

/* The files of the node that its settings name: "setting path" lines. As hf_server_ask_fn. */
int hf_sqlserver_named_files(const struct hf_driver_request *request, const char *unused,
                             uint64_t until_ms, struct hf_strbuf *out);

void hf_sqlserver_needs(const struct hf_driver_request *request, struct hf_strbuf *out);
void hf_sqlserver_lacks(const struct hf_driver_request *request, uint64_t until_ms,
                        struct hf_strbuf *out);

/* ---- examine_server.c: what the server says. 0; -ENOENT: it does not run here; -EIO ---- */

int hf_sqlserver_rights(const struct hf_driver_request *request, uint64_t until_ms,
                        struct hf_strbuf *out);
int hf_sqlserver_durable(const struct hf_driver_request *request, uint64_t until_ms,
                         struct hf_strbuf *out);
int hf_sqlserver_serves(const struct hf_driver_request *request, uint64_t until_ms,
                        struct hf_strbuf *out);
int hf_sqlserver_places(const struct hf_driver_request *request, uint64_t until_ms,
                        struct hf_strbuf *out);

#endif
