/*
 * keyring.h - the master keys of encrypted tables, in component_keyring_file.
 *
 * A manifest beside the server's program loads the component, and a configuration in the plugin
 * directory names the keyring file. Either can defer to a local file in the data directory.
 * Each member has its own keys: a clone encrypts the tablespace keys again for its recipient.
 */
#ifndef HF_DRIVER_MYSQL_KEYRING_H
#define HF_DRIVER_MYSQL_KEYRING_H

#include "driver/engines/mariadb/copy_start.h"
#include "driver/ship/ship.h"

#define HF_KEYRING_COMPONENT "component_keyring_file"
#define HF_KEYRING_MANIFEST "mysqld.my"
#define HF_KEYRING_CONFIG HF_KEYRING_COMPONENT ".cnf"
/* In a restored data directory: its keys, until a member has added them to its own keyring. */
#define HF_KEYRING_RESTORED "holdfast.keyring"

/* SQL: the server's keyring file, or NULL if it has none or another kind of keyring. */
#define HF_KEYRING_FILE                                                                            \
    "(SELECT IF(SUM(status_value IN ('" HF_KEYRING_COMPONENT "', 'Active')) > 2, "                 \
    "MAX(IF(status_key = 'Data_file', status_value, NULL)), NULL) FROM "                           \
    "performance_schema.keyring_component_status)"
#define HF_KEYRING_TABLESPACES "FROM information_schema.innodb_tablespaces WHERE encryption = 'Y'"
/* SQL: something that the server cannot read without its keys, or NULL. */
#define HF_KEYRING_NEEDED                                                                          \
    "(SELECT IF(@@innodb_redo_log_encrypt, 'the redo log', CONCAT('tablespace ', "                 \
    "MIN(name))) " HF_KEYRING_TABLESPACES ")"
/* SQL: a tablespace that the server could not open, or NULL. */
#define HF_KEYRING_UNREADABLE                                                                      \
    "(SELECT MIN(name) " HF_KEYRING_TABLESPACES                                                    \
    " AND state <> 'discarded' AND name IN (SELECT tablespace_name FROM information_schema.files " \
    "WHERE status IS NULL))"

/* How a server on this node finds its keyring. */
struct hf_keyring {
    struct hf_ship_path manifest; /* the global one */
    bool loads;                   /* that file names the component, or defers */
    bool local_manifest, local_config;
    struct hf_ship_path plugins; /* the plugin directory */
    struct hf_ship_path file;    /* "" = not configured */
};

/* `server` is the program's path. `plugins` is the option plugin_dir, or "". */
struct hf_keyring hf_keyring_find(const char *user, const char *server, const char *plugins,
                                  const char *data);
/* The same for an instance. `options` may be NULL. */
struct hf_keyring hf_keyring_of(const struct hf_driver_engine *engine, const json_t *options);

/* These write a file into a directory, and return 0 or a negative errno. */
int hf_keyring_write_manifest(const char *user, const char *directory);
int hf_keyring_write_config(const char *user, const char *directory, const char *file);

size_t hf_keyring_count(const char *user, const char *file);
/* Adds the keys of one file to another, which no server may be using. A missing file has no keys.
 * Returns 0 or a negative errno. */
int hf_keyring_merge(const char *user, const char *from, const char *to);

/* Before a clone: sets start->keyring. False if this node could not read the primary's data. */
bool hf_keyring_plan(struct hf_mariadb_start *start, MYSQL *source);
/* Writes the local files that this plan needs into a data directory. */
bool hf_keyring_configure(struct hf_mariadb_start *start, const char *data);

/* Before and after a member's start. The second fails if keys are missing. */
void hf_keyring_import(const struct hf_driver_engine *engine, const json_t *options);
bool hf_keyring_verify(struct hf_mariadb_start *start);

/* On shared disks, reports keys that a failover would leave behind. */
void hf_keyring_places(struct hf_server_places *places, const json_t *options);

/* ---- ship_keyring.c ---- */

/* Stores the keys. If the data needs keys that a backup cannot have, the manifest's "lacks_keys"
 * says why. */
int hf_keyring_back_up(struct hf_ship *ship, const char *directory, json_t *manifest);
/* On the primary, for a backup from a replica, whose node may run an earlier version. */
int hf_keyring_check_base(struct hf_ship *ship, const json_t *manifest);
int hf_keyring_unpacked(struct hf_ship *ship, const json_t *manifest);
int hf_keyring_recovered(struct hf_ship *ship);

#endif
