/*
 * restore_feed.c - gives a recovering server its WAL.
 *
 * restore_command writes the file's name to one FIFO and reads the answer from another. The server
 * therefore gets no credentials or keys, downloads come in batches, and a failed download cannot be
 * mistaken for the end of the WAL.
 */
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/theirs.h"
#include "driver/engines/postgresql/shipper.h"

#define DIRECTORY "%s/feed"
#define REQUEST_MAX 128

static int open_fifo(const struct hf_ship *ship, const char *name)
{
    struct hf_ship_path path = hf_ship_path(DIRECTORY "/%s", ship->into, name);
    return mkfifo(path.text, 0600) == 0 ? hf_theirs_open(ship->user, path.text, O_RDWR, 0) : -1;
}

int hf_postgresql_feed_open(struct hf_ship *ship, struct hf_postgresql_feed *feed,
                            struct hf_strbuf *command)
{
    struct hf_ship_path directory = hf_ship_path(DIRECTORY, ship->into);
    (void)hf_ship_remove(directory.text);
    (void)hf_theirs_mkdir(ship->user, directory.text, 0700);
    feed->requests = open_fifo(ship, "requests");
    feed->answers = feed->requests < 0 ? -1 : open_fifo(ship, "answers");
    if (feed->answers < 0)
        return hf_ship_fail(ship, "cannot write to %s: %s", directory.text, strerror(errno));
    hf_strbuf_add(command, "d=../feed; echo %f >$d/requests && read a <$d/answers && "
                           "[ $a != none ] && mv $d/$a %p");
    return 0;
}

/* The index of a name in the chain, or the chain's size. The server asks mostly in order. */
static size_t place_of(struct hf_postgresql_feed *feed, const char *name)
{
    size_t count = json_array_size(feed->chain);
    for (size_t step = 0; step < count; step++) {
        size_t n = (feed->place + step) % count;
        if (strcmp(json_string_value(json_array_get(feed->chain, n)), name) == 0) {
            feed->place = n;
            return n;
        }
    }
    return count;
}

static int fetch(struct hf_ship *ship, struct hf_postgresql_feed *feed, const char *name,
                 const char *as)
{
    hf_archive_prefetch(ship, feed->chain, place_of(feed, name));
    return hf_archive_get(ship, HF_ARCHIVE_LOG, name,
                          hf_ship_path(DIRECTORY "/%s", ship->into, as).text);
}

/* Runs while the server replays. A failure repeats itself when the server asks for the file. */
static void fetch_ahead(struct hf_ship *ship, struct hf_postgresql_feed *feed, const char *name)
{
    size_t n = place_of(feed, name) + 1;
    const char *next = json_string_value(json_array_get(feed->chain, n));
    if (next && strcmp(feed->ready.text, next) != 0) {
        feed->ahead = n % 2 ? "odd" : "even"; /* the server is still moving the other one */
        feed->ready = hf_ship_path("%s", fetch(ship, feed, next, feed->ahead) == 0 ? next : "");
    }
}

static void begin_chain(struct hf_ship *ship, struct hf_postgresql_feed *feed, const char *first)
{
    json_decref(feed->chain);
    feed->chain = json_array();
    feed->ready.text[0] = '\0';
    hf_postgresql_needs(feed->cut, first, feed->chain);
    hf_postgresql_stored_names(ship, feed->cut, feed->chain);
    hf_archive_prefetch(ship, feed->chain, 0);
}

static uint64_t timeline_of(const char *name)
{
    return strtoull(hf_ship_path("%.8s", name).text, NULL, 16);
}

/* A history file never expires, so it can outlive its key. Only those of the promotions since the
 * base backup are needed, because nothing else shows that those promotions are genuine. */
static bool is_dispensable(const struct hf_postgresql_feed *feed, const char *name)
{
    return strstr(name, ".history") &&
           (timeline_of(name) <= timeline_of(hf_json_text(feed->cut, "first")) ||
            timeline_of(name) > hf_json_uint(feed->cut, "line"));
}

/* The cut's own history is in pg_wal already, and of a later one the server asks only whether it
 * exists. Returns whether there is a file to give. */
static bool replace_history(struct hf_ship *ship, const struct hf_postgresql_feed *feed,
                            const char *name)
{
    ship->error.text[0] = '\0';
    if (timeline_of(name) <= hf_json_uint(feed->cut, "line"))
        return false;
    int fd = hf_theirs_open(ship->user, hf_ship_path(DIRECTORY "/asked", ship->into).text,
                            O_WRONLY | O_CREAT | O_TRUNC, 0600);
    hf_ship_close(&fd);
    return true;
}

int hf_postgresql_feed_serve(struct hf_ship *ship, struct hf_postgresql_feed *feed,
                             uint64_t until_ms)
{
    char request[REQUEST_MAX] = "";
    if (!feed->chain) /* while the server syncs its data */
        begin_chain(ship, feed, hf_json_text(feed->cut, "first"));
    if (hf_file_wait(feed->requests, POLLIN, until_ms) <= 0 ||
        read(feed->requests, request, sizeof(request) - 1) <= 0)
        return 0;
    request[strcspn(request, "\n")] = '\0';
    struct hf_ship_path name = hf_postgresql_stored_name(ship, feed->cut, request);
    if (hf_postgresql_is_segment(request) && hf_archive_has(ship, name.text) &&
        place_of(feed, name.text) == json_array_size(feed->chain))
        begin_chain(ship, feed, request);
    bool stored = hf_archive_has(ship, name.text);
    int r = stored || errno == ENOENT
                ? 0
                : hf_ship_fail(ship, "cannot list %s: %s", ship->home, hf_repo_strerror(errno));
    bool ready = stored && strcmp(feed->ready.text, name.text) == 0;
    if (stored && !ready)
        r = fetch(ship, feed, name.text, "asked");
    if (r == -ENOKEY && is_dispensable(feed, request)) {
        stored = replace_history(ship, feed, request);
    } else if (r < 0) {
        (void)kill(ship->server, SIGQUIT);
        return r;
    }
    const char *file = ready ? feed->ahead : "asked";
    (void)dprintf(feed->answers, "%s\n", stored ? file : "none");
    if (ready)
        feed->ready.text[0] = '\0';
    if (stored)
        fetch_ahead(ship, feed, name.text);
    return 0;
}

void hf_postgresql_feed_close(const struct hf_ship *ship, struct hf_postgresql_feed *feed)
{
    hf_ship_close(&feed->requests);
    hf_ship_close(&feed->answers);
    json_decref(feed->chain);
    (void)hf_ship_remove(hf_ship_path(DIRECTORY, ship->into).text);
}
