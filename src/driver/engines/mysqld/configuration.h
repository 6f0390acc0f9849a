/* configuration.h - carries a server's configuration to other servers. README.md has the design. */
#ifndef HF_DRIVER_MYSQLD_CONFIGURATION_H
#define HF_DRIVER_MYSQLD_CONFIGURATION_H

#include "driver/engines/mysqld/option_use.h"

/* A file beside the socket: my.cnf has been aligned since the server started. */
#define HF_MYSQLD_ALIGNED "aligned"

/* ---- adopt.c ---- */

struct hf_provision;

/* Puts the new my.cnf into job->settings, and announces what will differ. Changes nothing.
 * `server` is the original's process, or 0. */
bool hf_mysqld_import(struct hf_provision *job, pid_t server);

/* ---- profile.c ---- */

/* Updates the profile of a member. A replica has one too, for the moment of its promotion. `file`
 * is the list from its my.cnf, or NULL to read that. `pending` names the options that need a
 * restart. Returns false if the server has refused the change, for example during a backup. */
bool hf_mysqld_publish(struct hf_mariadb *own, const struct hf_driver_request *request,
                       const json_t *file, const char *pending);

/* The primary's profile, or NULL. It has "options" (a list), "data" (its directory), "own" (as
 * keys, the variables whose running values are not to be copied) and "incomplete". */
json_t *hf_mysqld_profile(MYSQL *source);

/* ---- inherit.c ---- */

/* Returns the list of options for a replica, or NULL with an error. Changes nothing. */
json_t *hf_mysqld_inherit(const struct hf_driver_request *request, MYSQL *source,
                          struct hf_error *error);
/* Writes my.cnf, and mentions in `left_out` (may be NULL) the options whose files are missing. */
bool hf_mysqld_write_config(const struct hf_driver_request *request, const json_t *list,
                            struct hf_strbuf *left_out, struct hf_error *error);
/* Copies my.cnf and the persisted settings to names that a rebuild keeps. */
bool hf_mysqld_save_config(const struct hf_driver_request *request, uint64_t number,
                           struct hf_error *error);
/* Whether my.cnf stems from a member on version 0.3.0 or earlier, and so may lack options. */
bool hf_mysqld_is_incomplete(const struct hf_driver_request *request);

/* ---- compare.c ---- */

/* Mentions the settings and plugins in which a replica differs from the primary. */
void hf_mysqld_compare(struct hf_mariadb *own, const struct hf_driver_request *request,
                       MYSQL *source, struct hf_strbuf *out);
/* Like hf_mariadb_source_pairs, for this node's server. */
json_t *hf_mysqld_own_pairs(struct hf_mariadb *own, const struct hf_driver_request *request,
                            const char *query);

/* ---- align.c ---- */

/* The operation `align` of engines/kind.h, which asks the replica's stream. The stream calls the
 * next two. */
int hf_mysqld_request_alignment(const char *instance, const char *user, bool force,
                                struct hf_error *ret_text);
bool hf_mysqld_must_align(const struct hf_driver_request *request);
void hf_mysqld_align(struct hf_mariadb *own, const struct hf_driver_request *request,
                     MYSQL *source);
/* Call after every start and promotion. Returns true if it has put back the configuration from
 * before an alignment, because the server has not started. */
bool hf_mysqld_end_alignment(const struct hf_driver_request *request, bool started);
/* For a server that is about to load a dump. The comparison reports a plugin that is left out. */
void hf_mysqld_install_plugins(struct hf_mariadb *own, const struct hf_driver_request *request,
                               MYSQL *source);
bool hf_mysqld_is_aligned(const struct hf_driver_request *request); /* since the server started */

#endif
