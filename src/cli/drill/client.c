#include "cli/drill/client.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/child.h"
#include "base/clock.h"

enum { AGAIN_MS = 20, TABLE_MAX = 48 };

/* What the process tells, after each row and each trouble. */
struct note {
    int64_t rows;                       /* acknowledged since it began */
    int64_t last_ms;                    /* wall clock of the last one */
    int64_t gap_ms, gap_end_ms;         /* the longest since the last note that was taken */
    bool created;                       /* the table, or its database, may exist */
    char trouble[HF_DRILL_TROUBLE_MAX]; /* the last one */
};

struct hf_drill_client {
    struct hf_child child; /* sends notes */
    const struct hf_drill_protocol *protocol;
    char *conninfo;
    char table[TABLE_MAX];
    struct note seen;
};

bool hf_drill_fail(struct hf_drill_session *session, const char *text)
{
    (void)snprintf(session->trouble, sizeof(session->trouble), "%.*s", (int)strcspn(text, "\n"),
                   text);
    return false;
}

/* ---- The process that writes ---- */

/* It never waits for who listens: what finds no room is told along with the next note. */
static void tell(int to, struct note *note)
{
    if (write(to, note, sizeof(*note)) == (ssize_t)sizeof(*note))
        note->gap_ms = 0;
    else if (errno != EAGAIN)
        _exit(0); /* nobody listens any more */
}

static void tell_row(int to, struct note *note)
{
    int64_t now_ms = (int64_t)hf_wall_ms();
    note->rows++;
    if (now_ms - note->last_ms > note->gap_ms) {
        note->gap_ms = now_ms - note->last_ms;
        note->gap_end_ms = now_ms;
    }
    note->last_ms = now_ms;
    tell(to, note);
}

/* Writes rows through one connection, until something is wrong with it. */
static void write_rows(const struct hf_drill_protocol *protocol, struct hf_drill_session *session,
                       int to, struct note *note)
{
    if (!note->rows) {
        note->created = true;
        tell(to, note);
        if (!protocol->create(session))
            return;
    }
    while (protocol->insert(session, note->rows + 1)) {
        tell_row(to, note);
        (void)poll(NULL, 0, 2);
    }
}

/* Returns only if the server rejects the client before its first row. */
static int keep_writing(void *user, int to)
{
    const struct hf_drill_client *client = user;
    struct note note = {.last_ms = (int64_t)hf_wall_ms()};
    (void)fcntl(to, F_SETFL, O_NONBLOCK);
    for (;;) {
        struct hf_drill_session session = {.table = client->table};
        if (client->protocol->open(&session, client->conninfo))
            write_rows(client->protocol, &session, to, &note);
        memcpy(note.trouble, session.trouble, sizeof(note.trouble));
        tell(to, &note);
        client->protocol->close(&session);
        if (session.rejected && !note.rows)
            return 1;
        (void)poll(NULL, 0, AGAIN_MS);
    }
}

/* ---- Who listens ---- */

int hf_drill_client_start(const struct hf_drill_protocol *protocol, const char *conninfo,
                          struct hf_drill_client **ret)
{
    struct hf_drill_client *client = calloc(1, sizeof(*client));
    if (!client)
        return -ENOMEM;
    const struct hf_child_spec spec = {.run = keep_writing,
                                       .user = client,
                                       .fd = HF_CHILD_PIPE,
                                       .flags =
                                           HF_CHILD_INHERIT | HF_CHILD_TIED | HF_CHILD_NO_SIGPIPE};
    client->protocol = protocol;
    client->conninfo = strdup(conninfo);
    (void)snprintf(client->table, sizeof(client->table), "holdfast_drill_%d", (int)getpid());
    int r = client->conninfo ? hf_child_spawn(&spec, &client->child) : -ENOMEM;
    if (r < 0) {
        free(client->conninfo);
        free(client);
        return r;
    }
    *ret = client;
    return 0;
}

/* Takes one note, waiting at most wait_ms. False: none came, or the process is gone. */
static bool take(struct hf_drill_client *client, int wait_ms)
{
    struct note note;
    struct pollfd fd = {.fd = client->child.fd, .events = POLLIN};
    if (poll(&fd, 1, wait_ms) <= 0 || read(client->child.fd, &note, sizeof(note)) != sizeof(note))
        return false;
    if (note.gap_ms < client->seen.gap_ms) {
        note.gap_ms = client->seen.gap_ms;
        note.gap_end_ms = client->seen.gap_end_ms;
    }
    client->seen = note;
    return true;
}

static void take_all(struct hf_drill_client *client)
{
    while (take(client, 0)) {
    }
}

bool hf_drill_client_wait(struct hf_drill_client *client, int64_t rows, int wait_ms)
{
    take_all(client);
    int64_t wanted = client->seen.rows + rows;
    uint64_t end_ms = hf_monotonic_ms() + (uint64_t)wait_ms;
    while (client->seen.rows < wanted) {
        int left = hf_left_ms(end_ms);
        if (left == 0 || !take(client, left))
            return false;
    }
    return true;
}

int64_t hf_drill_client_gap(struct hf_drill_client *client, int64_t *ret_end_ms)
{
    take_all(client);
    int64_t gap_ms = client->seen.gap_ms;
    *ret_end_ms = client->seen.gap_end_ms;
    client->seen.gap_ms = 0;
    return gap_ms;
}

const char *hf_drill_client_trouble(const struct hf_drill_client *client)
{
    return client->seen.trouble;
}

/* Returns the number of acknowledged rows that are present, or -1. */
static int64_t count_and_drop(const struct hf_drill_client *client)
{
    const struct hf_drill_protocol *protocol = client->protocol;
    struct hf_drill_session session = {.table = client->table};
    uint64_t end_ms = hf_monotonic_ms() + (uint64_t)4 * HF_DRILL_CONNECT_MS;
    bool open = false;
    while (!(open = protocol->open(&session, client->conninfo)) && hf_left_ms(end_ms) > 0) {
        protocol->close(&session);
        (void)poll(NULL, 0, AGAIN_MS);
    }
    int64_t present = open ? protocol->count(&session, client->seen.rows) : -1;
    if ((!open || !protocol->drop(&session)) && (client->seen.rows || present >= 0))
        (void)fprintf(stderr,
                      "holdfast drill: cannot drop the test %s %s: %s\n"
                      "  Drop it as a database administrator.\n",
                      session.own_database ? "database" : "table", client->table, session.trouble);
    protocol->close(&session);
    return present;
}

struct hf_drill_count hf_drill_client_end(struct hf_drill_client *client)
{
    struct hf_drill_count count = {0};
    if (!client)
        return count;
    (void)hf_child_stop(&client->child);
    take_all(client);
    (void)close(client->child.fd);
    count.acknowledged = client->seen.rows;
    count.present = client->seen.created ? count_and_drop(client) : 0;
    free(client->conninfo);
    free(client);
    return count;
}
