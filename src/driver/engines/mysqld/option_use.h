/*
 * option_use.h - the exceptions to the rule that every option is carried and compared.
 *
 * docs/how-to/mysql.md has the same lists for users.
 */
#ifndef HF_DRIVER_MYSQLD_OPTION_USE_H
#define HF_DRIVER_MYSQLD_OPTION_USE_H

#include "driver/engines/mysqld/option_list.h"

enum hf_option_use {
    HF_USE_LOCAL,      /* not carried: it identifies a host, or Holdfast controls it */
    HF_USE_UNNOTICED,  /* carried, but not compared: it only tunes or describes the server */
    HF_USE_PRODUCTION, /* unfit for a server that is restored beside the production server */
    HF_USE_REPLAY,     /* needed to read the data or to replay the binary log */
    HF_USE_KEYS,       /* it locates encryption keys */
    HF_USE_FILTER,     /* it keeps changes out of the binary log */
};

/* `name` is that of an option or a variable. */
bool hf_mysqld_is(enum hf_option_use use, const char *name);

/* Whether another member gets the option with this value, which may be NULL. */
bool hf_mysqld_is_carried(const char *name, const char *value);

/* The file or directory that an option names, or NULL. A relative one is in the data directory. */
const char *hf_mysqld_path(const char *name, const char *value);
/* Whether the server creates that file. */
bool hf_mysqld_is_output(const char *name);

/* Whether the user finds what the option needs for a server in that data directory. */
bool hf_mysqld_is_usable(const char *user, const char *data, const char *name, const char *value);

/* Removes the options that are not usable, and mentions them in `out`, which may be NULL. If that
 * removes the certificate and the server has no other (`has_tls`), require_secure_transport goes
 * too.
 */
void hf_mysqld_drop_unusable(const char *user, const char *data, bool has_tls, json_t *list,
                             struct hf_strbuf *out);

#endif
