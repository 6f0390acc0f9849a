/* backup_tool.h - what base backups, restores and rebuilds share in running mariadb-backup. */
#ifndef HF_DRIVER_MARIADB_BACKUP_TOOL_H
#define HF_DRIVER_MARIADB_BACKUP_TOOL_H

#include "driver/ship/ship.h"

#define HF_BACKUP_SPOOL "/var/tmp"

/* The first option of --prepare. With --no-defaults, it would ignore the backup's page size. */
#define HF_BACKUP_DEFAULTS "--defaults-file=%s/backup-my.cnf"

/* Raises the limit of this process and its children. --backup and --prepare open every table. */
void hf_backup_raise_file_limit(void);

/* The option for --prepare of the backup in that directory. */
struct hf_ship_path hf_backup_memory_option(const char *user, const char *directory);

/* Copies the output of --backup to a pipe, whose reader may be slow. `directory` has the server's
 * socket. Returns 0 or a negative errno. */
int hf_backup_relay(const char *user, const char *directory, int from, int to);

#endif
