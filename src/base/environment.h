/* environment.h - keeps an account's variables and home directory out of Holdfast's connections. */
#ifndef HF_BASE_ENVIRONMENT_H
#define HF_BASE_ENVIRONMENT_H

/* A file that cannot exist. A client library that is given no file name uses the home directory. */
#define HF_NO_FILE "/dev/null/none"

/* libpq's TLS files, as keywords with their values and as part of a connection string. They come
 * first, because a later value replaces an earlier one. A NULL value replaces nothing. */
#define HF_LIBPQ_TLS_KEYS "sslrootcert", "sslcrl", "sslcert", "sslkey"
#define HF_LIBPQ_TLS_VALUES HF_NO_FILE, HF_NO_FILE, HF_NO_FILE, HF_NO_FILE
#define HF_LIBPQ_TLS_CONNINFO                                                                      \
    "sslrootcert=" HF_NO_FILE " sslcrl=" HF_NO_FILE " sslcert=" HF_NO_FILE " sslkey=" HF_NO_FILE

/* MySQL's programs read ~/.mylogin.cnf even with --no-defaults, unless this names another file. */
#define HF_MYSQL_LOGIN_VARIABLE "MYSQL_TEST_LOGIN_FILE"

/* Removes the variables that configure database clients and TLS libraries. Call it before the
 * process starts a thread. */
void hf_environment_clean(void);

#endif
