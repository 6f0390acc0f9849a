/* external.h - tables whose files are outside the data directory (DATA DIRECTORY). */
#ifndef HF_DRIVER_MYSQLD_EXTERNAL_H
#define HF_DRIVER_MYSQLD_EXTERNAL_H

#include <stdbool.h>

#include <jansson.h>

#include "base/error.h"

#define HF_EXTERNAL_REMEDY                                                                         \
    "copy the rows into a table without DATA DIRECTORY, and drop the original table"

/* SQL for MySQL: selects the paths of such files from information_schema.innodb_datafiles. */
#define HF_MYSQL_EXTERNAL_FILES                                                                    \
    "FROM information_schema.innodb_datafiles WHERE space AND path LIKE '/%' AND "                 \
    "LOCATE(CAST(@@datadir AS BINARY), CAST(path AS BINARY)) <> 1"
/* SQL for MySQL: why they prevent a base backup, or NULL. */
#define HF_MYSQL_EXTERNAL                                                                          \
    "(SELECT CONCAT('base backups cannot include the tablespace ', MIN(path), ', which is "        \
    "outside the data directory; " HF_EXTERNAL_REMEDY "') " HF_MYSQL_EXTERNAL_FILES ")"

/* The paths of MariaDB's TABLE.isl files in a data directory, as a new array. */
json_t *hf_external_links(const char *user, const char *data);

/* A MariaDB backup has both a copy of each such table and the link to the original file. Removes
 * the links, so that neither --prepare nor a server opens that file. */
bool hf_external_unlink(const char *user, const char *backup, struct hf_error *error);

/* The paths of the tablespaces that are below MySQL's innodb_directories and not in the data
 * directory, as a new array. */
json_t *hf_external_tablespaces(const char *user, const char *data, const char *directories);

#endif
