/* copy_login.c - logs in on a separate thread. The last thread to finish frees the login. */
#include "driver/engines/mariadb/copy_login.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/file.h"

#define HANDSHAKE_S 30U /* the caller gives up sooner; this ends the thread */
#define POLL_MS 100U

struct hf_mariadb_login {
    MYSQL *client;
    char host[HF_DRIVER_ADDRESS_MAX];
    uint16_t port;
    struct hf_credentials credentials;
    int done_fd;
    atomic_int socket, events;
    atomic_bool done, abandoned;
    atomic_int users;
};

static void release(struct hf_mariadb_login *login)
{
    if (atomic_fetch_sub(&login->users, 1) > 1)
        return;
    mysql_close(login->client);
    (void)close(login->done_fd);
    explicit_bzero(login, sizeof(*login));
    free(login);
}

static void *run(void *argument)
{
    struct hf_mariadb_login *login = argument;
    MYSQL *done = NULL;
    int wants = mysql_real_connect_start(&done, login->client, login->host,
                                         login->credentials.login, login->credentials.password,
                                         NULL, login->port, NULL, CLIENT_REMEMBER_OPTIONS);
    while (wants && !login->abandoned) {
        bool writes = wants & MYSQL_WAIT_WRITE;
        login->socket = mysql_get_socket(login->client);
        login->events = writes ? POLLOUT : POLLIN;
        if (hf_file_wait(login->socket, (short)login->events, hf_monotonic_ms() + POLL_MS) > 0)
            wants = mysql_real_connect_cont(&done, login->client,
                                            writes ? MYSQL_WAIT_WRITE : MYSQL_WAIT_READ);
    }
    if (wants)
        (void)shutdown(mysql_get_socket(login->client), SHUT_RDWR);
    login->done = true;
    (void)eventfd_write(login->done_fd, 1);
    release(login);
    return NULL;
}

struct hf_mariadb_login *hf_mariadb_login_begin(MYSQL *client, const struct hf_channel *channel)
{
    const unsigned handshake_s = HANDSHAKE_S;
    struct hf_mariadb_login *login = calloc(1, sizeof(*login));
    pthread_t thread = 0;
    if (!login) {
        mysql_close(client);
        return NULL;
    }
    (void)mysql_options(client, MYSQL_OPT_NONBLOCK, 0);
    (void)mysql_options(client, MYSQL_OPT_CONNECT_TIMEOUT, &handshake_s);
    login->client = client;
    hf_cut(login->host, sizeof(login->host), "%s", channel->host);
    login->port = channel->port;
    login->credentials = *channel->login;
    login->done_fd = eventfd(0, EFD_CLOEXEC);
    login->socket = -1;
    login->events = POLLOUT;
    login->users = 2;
    if (login->done_fd >= 0 && pthread_create(&thread, NULL, run, login) == 0) {
        (void)pthread_detach(thread);
        return login;
    }
    login->users = 1;
    release(login);
    return NULL;
}

MYSQL *hf_mariadb_login_poll(struct hf_mariadb_login **login, struct hf_channel *channel)
{
    MYSQL *client = (*login)->done ? (*login)->client : NULL;
    channel->wait = (struct pollfd){.fd = (*login)->socket, .events = (short)(*login)->events};
    channel->done_fd = client ? -1 : (*login)->done_fd;
    if (client) {
        (*login)->client = NULL;
        hf_mariadb_login_abandon(login);
    }
    return client;
}

void hf_mariadb_login_abandon(struct hf_mariadb_login **login)
{
    if (!*login)
        return;
    (*login)->abandoned = true;
    release(*login);
    *login = NULL;
}
