/* access.h - the accounts and the reserved port that keep a server open to Holdfast and replicas.
 */
#ifndef HF_DRIVER_MARIADB_ACCESS_H
#define HF_DRIVER_MARIADB_ACCESS_H

#include "driver/engines/mariadb/mariadb.h"

#define HF_MARIADB_ACCOUNT "holdfast_local"
#define HF_MARIADB_PASSWORD_SIZE 33U

/* A session holds this lock while it changes read_only or turns super_read_only off. */
#define HF_MARIADB_READ_ONLY_LOCK "'holdfast_read_only'"

/* Files in the directory of the server's socket. */
#define HF_MARIADB_LOGIN "login.cnf" /* also an option file for the client programs */
#define HF_MARIADB_INIT "init.sql"

/* ---- account.c ---- */

#define HF_CONNECTION_ADMIN (UINT64_C(1) << 32U) /* in `privileges`, for both dialects */

struct hf_mariadb_account {
    bool needs_tls; /* REQUIRE SSL */
    const char *name;
    const char *password; /* NULL = the administrator chooses how the account authenticates */
    const char *hosts[HF_MEMBERS_MAX + 1]; /* ends with NULL */
    bool locked;
    uint64_t privileges;    /* MariaDB: bits of "access" in mysql.global_priv */
    const char *grants;     /* MySQL: as in GRANT */
    const char *definition; /* JSON from which a missing row is created, or NULL */
};

/* The state of the periodic check of one account. Starts zeroed. */
struct hf_mariadb_upkeep {
    bool was_intact, damaged, unflushed;
    char host[256], definition[2048]; /* of an administrator's account, as last seen */
};

/* Appends the hash of mysql_native_password. */
void hf_mariadb_hash_password(const char *password, struct hf_strbuf *out);

/* MariaDB's part of the dialect. The session must have run HF_MARIADB_SESSION. */
void hf_mariadb_add_check(const struct hf_mariadb_account *account, struct hf_strbuf *out);
void hf_mariadb_add_repair(const struct hf_mariadb_account *account, struct hf_strbuf *out);

/* Appends the lines of an init_file that create or repair the account. */
void hf_mariadb_account_sql(const struct hf_mariadb_dialect *dialect,
                            const struct hf_mariadb_account *account, struct hf_strbuf *out);

/* Runs each line as a statement, like hf_mariadb_account_ask. */
bool hf_mariadb_account_run(struct hf_mariadb *own, const struct hf_strbuf *statements);

/* Repairs the account at once, if it is damaged or `force` is set. */
bool hf_mariadb_account_apply(struct hf_mariadb *own, const struct hf_mariadb_account *account,
                              bool force);

/* Runs a statement on an idle connection, which stays open if the server refuses the statement. */
bool hf_mariadb_account_ask(struct hf_mariadb *own, const struct hf_strbuf *sql);

/* Checks and repairs the account; call it about once a second. False: own->text has the error. */
bool hf_mariadb_account_keep(struct hf_mariadb *own, const struct hf_driver_request *request,
                             const struct hf_mariadb_account *account,
                             struct hf_mariadb_upkeep *upkeep);

/* ---- login.c ---- */

/* Reads a small file beside the socket, without following a link. */
bool hf_mariadb_read_runtime(const char *directory, const char *name, char *ret, size_t size);
bool hf_mariadb_read_password(const char *directory, char ret[HF_MARIADB_PASSWORD_SIZE]);

/* Writes HF_MARIADB_LOGIN and HF_MARIADB_INIT, which ends with the statements of the file `then`
 * ("" = none). With a request, it has a member's accounts too. Returns 0 or a negative errno. */
int hf_mariadb_write_init(const struct hf_mariadb_dialect *dialect, const char *user,
                          const char *directory, const struct hf_driver_request *request,
                          const char *then);

/* Restores Holdfast's account after a dump or a binary log may have changed the account tables. */
bool hf_mariadb_restore_login(MYSQL *client, const char *directory);

/* Finds the first argument for a client program that runs as `user`: an option file with a login
 * and a socket or port that work now. Returns 0, or a negative errno with an error. */
struct hf_mariadb_argument {
    char text[HF_DRIVER_PATH_MAX + 64];
};
int hf_mariadb_client_options(const char *user, const char *directory,
                              struct hf_mariadb_argument *ret, struct hf_error *error);

/* Starts the process that repairs Holdfast's account, which ends with its parent. Returns its pid,
 * or -1. */
pid_t hf_mariadb_keep_login(const struct hf_driver_request *request);

/* ---- reserved.c ---- */

struct hf_mariadb_route {
    unsigned port;
    char address[48];
    char source[48]; /* where a connection comes from unless it binds to a loopback address */
};

/* Adds the reserved port to the command, unless the port is in use. `options` is the result of
 * hf_mariadb_options. Returns 0 or a negative errno. */
int hf_mariadb_reserve(const struct hf_driver_request *request, const json_t *options,
                       const struct hf_process_user *user, struct hf_server_command *command);

/* Finds the reserved port of a server on this node. */
bool hf_mariadb_reserved_route(const char *directory, struct hf_mariadb_route *ret);

/* The port that the instance's members are configured to reserve; 0 = none. */
unsigned hf_mariadb_reserved_port(const struct hf_driver_request *request);

/* Whether a failed connection attempt ended with "Too many connections". */
bool hf_mariadb_is_full(unsigned error, const char *text);

#endif
