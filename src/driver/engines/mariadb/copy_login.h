/*
 * copy_login.h - a login that does not block its caller.
 *
 * Connector/C blocks during the TLS handshake even in its non-blocking calls, so a server that
 * freezes then would hang the observer. A thread therefore does the login.
 */
#ifndef HF_DRIVER_MARIADB_COPY_LOGIN_H
#define HF_DRIVER_MARIADB_COPY_LOGIN_H

#include <mysql.h>

#include "driver/engines/server/replication/observer.h"

struct hf_mariadb_login;

/* Takes the client, which has all options set. NULL if the thread cannot be started; the client is
 * closed then. */
struct hf_mariadb_login *hf_mariadb_login_begin(MYSQL *client, const struct hf_channel *channel);

/* Updates channel->wait and ->done_fd. At the end, frees *login and returns the client, which has
 * an error if the login has failed. Until then returns NULL. */
MYSQL *hf_mariadb_login_poll(struct hf_mariadb_login **login, struct hf_channel *channel);

/* Gives up. *login can be NULL. */
void hf_mariadb_login_abandon(struct hf_mariadb_login **login);

#endif
