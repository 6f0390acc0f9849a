/* preload.h - loads the module holdfast_commit (postgresql/README.md) beside the user's libraries.
 */
#ifndef HF_DRIVER_POSTGRESQL_PRELOAD_H
#define HF_DRIVER_POSTGRESQL_PRELOAD_H

#include <limits.h>

#include "driver/engines/postgresql/postgresql.h"

#define HF_MODULE "holdfast_commit"

/* SQL condition: the server has loaded the module. */
#define HF_MODULE_LOADED_SQL                                                                       \
    "(pg_catalog.current_setting('shared_preload_libraries') ~ '" HF_MODULE "')"

/* SQL expression on pg_settings: `setting` without the entry that Holdfast has added.
 * `pg_ctl restart` removes its quotes. */
#define HF_WITHOUT_MODULE_SQL                                                                      \
    "pg_catalog.regexp_replace(setting, '(,?\"[^\"]*|(^|,)/[^,\"]*)/" HF_MODULE "\\.so\"?$', '')"

/* SQL condition on pg_settings s: the user's libraries have changed in the files. PostgreSQL cannot
 * tell, because the running list comes from the command line. */
#define HF_PRELOAD_PENDING_SQL                                                                     \
    "(s.name = 'shared_preload_libraries' AND s.source = 'command line' AND "                      \
    "pg_read_file('postmaster.opts') !~* '\"shared.preload.libraries=' AND "                       \
    "(SELECT " HF_WITHOUT_MODULE_SQL " FROM (SELECT s.setting) running) <> coalesce((SELECT "      \
    "btrim(setting) FROM pg_file_settings WHERE lower(name) = s.name AND sourcefile NOT LIKE "     \
    "'%/" HF_OPTIONS_FILE "' ORDER BY seqno DESC LIMIT 1), ''))"

/* Searched after the server's $libdir, as DIRECTORY/postgresql-MAJOR. Tests change it. */
extern const char *hf_postgresql_module_directory;

/* Returns whether the module is installed for a major version, and its path. */
bool hf_postgresql_find_module(const struct hf_driver_engine *engine, unsigned version,
                               char ret[PATH_MAX]);

/* Adds the module to the command of a server with replicas, if it is installed. Call it after the
 * configuration files are written. The command stays as it is if anything fails. */
void hf_postgresql_preload(const struct hf_driver_request *request,
                           const struct hf_process_user *user, struct hf_server_command *command);

/* Undoes that. Returns whether the command had the module. */
bool hf_postgresql_unload(struct hf_server_command *command);

#endif
