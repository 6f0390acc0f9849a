/* provision_config.h - what `holdfast adopt` does with the configuration of a PostgreSQL server.
 * job->settings has the directory of postgresql.conf. */
#ifndef HF_DRIVER_POSTGRESQL_PROVISION_CONFIG_H
#define HF_DRIVER_POSTGRESQL_PROVISION_CONFIG_H

#include "driver/provision/provision.h"

/* Announces what the adoption changes or cannot carry to other nodes. Changes nothing. */
bool hf_postgresql_review_config(struct hf_provision *job);

/* Call after hf_postgresql_import_from. Moves the settings of the command line and of external
 * files into files that replicas and backups copy. It can be repeated. */
bool hf_postgresql_gather_config(struct hf_provision *job);

/* ---- provision_notices.c ---- */

/* values: the original's settings, by their names in lower case. */
void hf_postgresql_announce(const struct hf_provision *job, json_t *values);
/* Whether Holdfast replaces this setting in every instance. */
bool hf_postgresql_is_replaced(const char *name);

#endif
