/*
 * copy_follow_wake.c - ends the fixed sleeps of replication threads once their cause is gone.
 *
 * After a network outage, the receiver sleeps for a second between its attempts. A MariaDB primary
 * then sleeps for another second if it finds the replica's old sender. After a write to a full
 * disk, a MySQL thread sleeps for a minute. Commits can be waiting during all of these.
 */
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "driver/engines/mariadb/copy_catchup.h"
#include "driver/engines/mariadb/copy_follow.h"
#include "driver/engines/server/replication/socket.h"

#define PORT_MS 200U
#define SLEEP_STEPS 60U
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

/* MySQL sleeps in steps of a second, each of which ends at SIGALRM, the signal with which the
 * server wakes its own threads. KILL would leave a partial event in the relay log. Returns whether
 * no thread sleeps any more. */
static bool wake_writers(struct follow *f)
{
    static const char sleeper[] = "SELECT thread_os_id FROM performance_schema.threads WHERE "
                                  "processlist_state = 'Waiting for disk space'";
    for (unsigned step = 0; step < SLEEP_STEPS; step++) {
        if (!hf_mariadb_do(&f->own, f->request, sleeper, hf_monotonic_ms() + TELL_MS))
            return false;
        pid_t thread = (pid_t)strtol(f->own.value, NULL, 10);
        if (thread <= 0 ||
            tgkill(hf_server_main_process(f->request->instance, 0), thread, SIGALRM) < 0)
            return true;
    }
    return false;
}

/* The disk may have been full only between two checks, so a replica that is behind is checked too.
 */
void hf_follow_end_disk_wait(struct follow *f, uint64_t now_ms)
{
    if (now_ms < f->disk_ms || f->dialect != &hf_mysql_dialect)
        return;
    f->disk_ms = now_ms + TELL_MS;
    if (hf_mariadb_disk_is_full(&f->request->engine))
        f->disk_checked = false;
    else if (!f->disk_checked || f->sampled_ms || f->reply.copies.apply_lag_ms >= TELL_MS)
        f->disk_checked = wake_writers(f);
}
