/*
 * copy_follow_wake.c - reconnects a replica as soon as a network outage has ended.
 *
 * The receiver would sleep for a second between its attempts. A MariaDB primary then sleeps for
 * another second if it finds the replica's old sender. Commits can be waiting during both.
 */
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "driver/engines/mariadb/copy_catchup.h"
#include "driver/engines/mariadb/copy_follow.h"
#include "driver/engines/server/replication/socket.h"

#define PORT_MS 200U
#define LOGINS_MAX 3U /* an abandoned handshake counts towards max_connect_errors */

/* A login would notice the end of the outage only when TCP repeats its SYN, after a second. */
static bool port_answers(const struct hf_replica *replica)
{
    struct sockaddr_storage address;
    socklen_t length = hf_server_socket_address(replica->source, (uint16_t)replica->port, &address);
    int fd = length ? socket(address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0) : -1;
    if (fd < 0)
        return false;
    (void)connect(fd, (const struct sockaddr *)&address, length);
    bool answers = hf_file_wait(fd, POLLOUT, hf_monotonic_ms() + PORT_MS) == POLLOUT;
    (void)close(fd);
    return answers;
}

void hf_follow_reconnect(struct follow *f, const struct hf_replica *replica)
{
    struct hf_process_user user;
    struct hf_replica now;
    struct hf_error error;
    MYSQL *source = NULL;
    if (replica->receives)
        f->logins_left = LOGINS_MAX;
    if (!replica->connects || !f->logins_left || !port_answers(replica))
        return;
    f->logins_left--;
    if (hf_mariadb_source_open(f->request, BRIEF_S, BRIEF_S, &source, &error) == HF_SOURCE_ADMITS &&
        hf_mariadb_replica_status(&f->own, f->request, &now) && now.connects) {
        f->logins_left = 0;
        if (hf_process_find_user(f->request->engine.user, &user) >= 0)
            hf_socket_abort_connect(user.uid, now.source, (uint16_t)now.port);
        (void)hf_mariadb_set_catch_up(&f->own, f->request, source, f->catches_up);
    }
    mysql_close(source);
}
