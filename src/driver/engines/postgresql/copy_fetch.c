/*
 * copy_fetch.c - fetches WAL from the source, another member or the archive, in that order.
 *
 * Normal sequence: receive one segment into a draft, and put it into pg_wal, where the server looks
 * before each attempt to stream. The server needs no restore_command, credentials or keys.
 * A segment that the source has but refuses to stream is read as a file.
 * Failure modes: an interruption loses at most the draft; a member that does not answer is skipped.
 */
#include "driver/engines/postgresql/copy_fetch.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/durable_file.h"
#include "base/theirs.h"
#include "driver/engines/postgresql/access.h"
#include "driver/engines/postgresql/wal.h"

#define ASK_MS 3000U
#define SILENT_MS 20000U
#define DATA_HEADER 25 /* of an XLogData message */
#define PIECE_BYTES (256U << 10)

struct hf_fetch_state *hf_fetch_state_new(int fd)
{
    if (fd >= 0 && ftruncate(fd, sizeof(struct hf_fetch_state)) < 0)
        return NULL;
    void *state = mmap(NULL, sizeof(struct hf_fetch_state), PROT_READ | PROT_WRITE,
                       MAP_SHARED | (fd < 0 ? MAP_ANONYMOUS : 0), fd, 0);
    return state == MAP_FAILED ? NULL : state;
}

void hf_fetch_state_free(struct hf_fetch_state *state)
{
    if (state)
        (void)munmap(state, sizeof(*state));
}

/* ---- Files ---- */

static struct hf_ship_path in_data(const struct hf_fetch *fetch, const char *name)
{
    return hf_ship_path("%s/%s", fetch->request->engine.data, name);
}

static int open_file(const struct hf_fetch *fetch, const char *name, int flags)
{
    return hf_theirs_open(fetch->request->engine.user, in_data(fetch, name).text, flags, 0600);
}

static bool touch(const struct hf_fetch *fetch, const char *name)
{
    int fd = open_file(fetch, name, O_WRONLY | O_CREAT);
    return fd >= 0 && close(fd) == 0;
}

static int cannot_write(const struct hf_fetch *fetch, int error)
{
    hf_error_set(&fetch->state->error, "cannot write to %s: %s", in_data(fetch, "pg_wal").text,
                 strerror(error));
    return -EIO;
}

/* The first segment of a timeline also has the end of the previous one. */
static uint32_t timeline_of(const struct hf_fetch *fetch, uint64_t segment)
{
    uint32_t timeline = 1;
    while (timeline < fetch->timeline && hf_postgresql_timeline_end(fetch->history.data, timeline) <
                                             segment + fetch->segment_bytes)
        timeline++;
    return timeline;
}

struct hf_ship_path hf_fetch_name(const struct hf_fetch *fetch, uint64_t segment)
{
    char name[HF_WAL_NAME_MAX];
    hf_wal_name(timeline_of(fetch, segment), segment, fetch->segment_bytes, name);
    return hf_ship_path("%s", name);
}

void hf_fetch_mark_complete(const struct hf_fetch *fetch, const char *name)
{
    struct hf_ship_path ready = hf_ship_path("pg_wal/archive_status/%s.ready", name);
    if (fetch->archives_always)
        (void)touch(fetch, ready.text);
    else if (!hf_postgresql_has_file(&fetch->request->engine, ready.text))
        (void)touch(fetch, hf_ship_path("pg_wal/archive_status/%s.done", name).text);
}

/* A WAL sender may have the file open, and would go on sending from one that is replaced. */
static int overwrite(int from, const char *path, uint64_t bytes)
{
    int to = open(path, O_WRONLY | O_CLOEXEC);
    int r = to < 0 ? -errno : 0;
    for (off_t at = 0; r == 0 && (uint64_t)at < bytes;) {
        ssize_t n = sendfile(to, from, &at, bytes - (uint64_t)at);
        r = n > 0 ? 0 : n < 0 ? -errno : -EIO;
    }
    if (r == 0 && fsync(to) < 0)
        r = -errno;
    hf_ship_close(&to);
    return r;
}

/* Completes the files of earlier timelines that end in this segment, and then the segment's own.
 * Runs as the engine's user. */
static int place(void *argument)
{
    const struct hf_fetch *fetch = *(const struct hf_fetch **)argument;
    uint64_t segment = fetch->state->next;
    uint32_t own = timeline_of(fetch, segment);
    struct hf_ship_path path = {""}, draft = in_data(fetch, HF_FETCH_DRAFT);
    int from = open(draft.text, O_RDWR | O_CLOEXEC);
    /* The server reuses old segments, and then relies on their space being allocated. */
    int r = from < 0 ? -EIO : -posix_fallocate(from, 0, (off_t)fetch->segment_bytes);
    for (uint32_t timeline = 1; timeline <= own && (r == 0 || r == -ENOENT); timeline++) {
        char name[HF_WAL_NAME_MAX];
        uint64_t end = timeline < own ? hf_postgresql_timeline_end(fetch->history.data, timeline)
                                      : segment + fetch->segment_bytes;
        hf_wal_name(timeline, segment, fetch->segment_bytes, name);
        path = in_data(fetch, hf_ship_path("pg_wal/%s", name).text);
        r = end > segment ? overwrite(from, path.text, end - segment) : 0;
    }
    if (r == -ENOENT)
        r = fsync(from) < 0 || rename(draft.text, path.text) < 0 ? -errno : 0;
    hf_ship_close(&from);
    return r < 0 ? r : hf_durable_file_sync(AT_FDCWD, in_data(fetch, "pg_wal/.").text);
}

int hf_fetch_install(const struct hf_fetch *fetch, uint64_t bytes)
{
    int r = touch(fetch, HF_FETCH_MARKER)
                ? hf_theirs_do(fetch->request->engine.user, place, (void *)&fetch)
                : -errno;
    if (r < 0)
        return cannot_write(fetch, -r);
    if (bytes == fetch->segment_bytes)
        hf_fetch_mark_complete(fetch, hf_fetch_name(fetch, fetch->state->next).text);
    fetch->state->next += bytes;
    return 0;
}

int hf_fetch_prepare(struct hf_fetch *fetch, struct hf_source *source)
{
    if (!hf_fetch_find_archive(fetch, source) ||
        !hf_postgresql_own_ask(&source->connection, "SHOW archive_mode",
                               hf_monotonic_ms() + ASK_MS))
        return -EAGAIN;
    fetch->archives_always =
        !fetch->request->copy.leads && strcmp(source->connection.value, "always") == 0;
    for (uint32_t timeline = 2; timeline <= source->timeline; timeline++) {
        struct hf_ship_path name = hf_ship_path("%08X.history", timeline);
        struct hf_ship_path path = in_data(fetch, hf_ship_path("pg_wal/%s", name.text).text);
        if (hf_theirs_access(fetch->request->engine.user, path.text, F_OK) == 0)
            continue;
        if (!hf_source_history(source, timeline, &fetch->history))
            return -EAGAIN;
        if (!fetch->history.length)
            continue;
        int r = hf_copy_file_write(fetch->request, path.text, fetch->history.data);
        if (r < 0)
            return cannot_write(fetch, -r);
        hf_fetch_mark_complete(fetch, name.text);
    }
    if (!hf_source_history(source, source->timeline, &fetch->history))
        return -EAGAIN;
    fetch->timeline = source->timeline;
    fetch->system = source->system;
    return 0;
}

/* ---- From a server ---- */

struct stream {
    const struct hf_fetch *fetch;
    PGconn *pg; /* NULL if the WAL is read as a file */
    uint64_t at, until;
    int draft;
};

/* The slot keeps one more segment, in which the last complete record may end. */
static void confirm(const struct stream *stream)
{
    char update[34] = {'r'};
    uint64_t position = htobe64(stream->fetch->state->next - stream->fetch->segment_bytes);
    memcpy(update + 1, &position, sizeof(position)); /* written */
    memcpy(update + 9, &position, sizeof(position)); /* flushed */
    if (stream->pg && PQputCopyData(stream->pg, update, sizeof(update)) > 0)
        (void)PQflush(stream->pg);
}

static int store(struct stream *stream, const char *bytes, uint64_t length)
{
    const struct hf_fetch *fetch = stream->fetch;
    while (length && stream->at < stream->until) {
        uint64_t end = fetch->state->next + fetch->segment_bytes;
        end = end < stream->until ? end : stream->until;
        if (stream->draft < 0) {
            confirm(stream);
            stream->draft = open_file(fetch, HF_FETCH_DRAFT, O_WRONLY | O_CREAT | O_TRUNC);
        }
        size_t piece = length < end - stream->at ? length : end - stream->at;
        ssize_t n = stream->draft < 0 ? -1 : write(stream->draft, bytes, piece);
        if (n <= 0)
            return cannot_write(fetch, errno);
        bytes += n;
        length -= (uint64_t)n;
        stream->at += (uint64_t)n;
        if (stream->at < end)
            continue;
        hf_ship_close(&stream->draft);
        if (hf_fetch_install(fetch, end - fetch->state->next) < 0)
            return -EIO;
    }
    return !fetch->on_progress || fetch->on_progress(fetch->user, stream->at) ? 0 : -EAGAIN;
}

/* Returns 0 if the server has begun to send WAL, and -ESTALE if it refuses the segment. */
static int take_result(PGconn *pg)
{
    PGresult *result = hf_postgresql_next_result(pg, hf_monotonic_ms() + SILENT_MS);
    int r = hf_postgresql_wal_error(result);
    if (r == 0 && PQresultStatus(result) != PGRES_COPY_BOTH)
        r = -EAGAIN;
    PQclear(result);
    return r;
}

static int take_message(struct stream *stream)
{
    char *message = NULL;
    int r = 0, n = PQgetCopyData(stream->pg, &message, 1);
    if (n < 0) {
        r = take_result(stream->pg);
        return r < 0 ? r : -EAGAIN;
    }
    if (n == 0)
        return hf_postgresql_hear(stream->pg, hf_monotonic_ms() + SILENT_MS) ? 0 : -EAGAIN;
    if (n > DATA_HEADER && message[0] == 'w')
        r = store(stream, message + DATA_HEADER, (uint64_t)n - DATA_HEADER);
    else if (message[0] == 'k' && message[n - 1]) /* a keepalive that asks for a reply */
        confirm(stream);
    PQfreemem(message);
    return r;
}

/* Stops at the end of a timeline. */
static int receive(const struct hf_fetch *fetch, PGconn *pg, uint64_t until, const char *slot)
{
    struct stream stream = {fetch, pg, fetch->state->next, until, -1};
    uint32_t timeline = timeline_of(fetch, stream.at);
    uint64_t end = hf_postgresql_timeline_end(fetch->history.data, timeline);
    end -= end % fetch->segment_bytes;
    if (timeline < fetch->timeline && end < until)
        stream.until = end;
    struct hf_ship_path command =
        hf_ship_path("START_REPLICATION %s%s PHYSICAL %X/%X TIMELINE %u", slot[0] ? "SLOT " : "",
                     slot, (unsigned)(stream.at >> 32), (unsigned)stream.at, timeline);
    int r = PQsendQuery(pg, command.text) ? take_result(pg) : -EAGAIN;
    while (r == 0 && stream.at < stream.until)
        r = take_message(&stream);
    hf_ship_close(&stream.draft);
    return r;
}

/* The source renames a segment before it reuses the file, so a piece is valid if the name still
 * exists after the read. */
static int read_piece(struct stream *stream, struct hf_connection *session, const char *name)
{
    struct hf_strbuf HF_STRBUF_CLEANUP rows;
    struct hf_ship_path statement =
        hf_ship_path("SELECT piece FROM pg_read_binary_file('pg_wal/%s', %" PRIu64 ", %u, true) "
                     "piece WHERE pg_read_binary_file('pg_wal/%s', 0, 0, true) IS NOT NULL",
                     name, stream->at % stream->fetch->segment_bytes, PIECE_BYTES, name);
    hf_strbuf_init(&rows);
    session->rows = &rows;
    bool answered = hf_postgresql_own_ask(session, statement.text, hf_monotonic_ms() + SILENT_MS);
    session->rows = NULL;
    if (!answered || !hf_strbuf_ok(&rows))
        return -EAGAIN;
    size_t length = 0;
    if (rows.length)
        rows.data[rows.length - 1] = '\0'; /* the line's end */
    unsigned char *bytes = PQunescapeBytea((const unsigned char *)rows.data, &length);
    int r = !bytes ? -EAGAIN : length ? store(stream, (const char *)bytes, length) : -ENOENT;
    PQfreemem(bytes);
    return r;
}

/* The SQLSTATE classes are those of a lost connection, a recovery conflict, a lack of resources
 * and a shutdown. */
static bool is_temporary(const struct hf_connection *session)
{
    static const char *const classes[] = {"08", "40", "53", "57"};
    for (size_t n = 0; n < sizeof(classes) / sizeof(classes[0]); n++) {
        if (strncmp(session->sqlstate, classes[n], 2) == 0)
            return true;
    }
    return !session->sqlstate[0] && !session->unauthenticated;
}

/* Fetches one segment. An error that a later attempt would repeat, such as a missing privilege,
 * counts as a missing segment. `error` gets the cause of -EAGAIN. */
static int from_file(const struct hf_fetch *fetch, uint64_t until, struct hf_error *error)
{
    uint64_t end = fetch->state->next + fetch->segment_bytes;
    struct stream stream = {fetch, NULL, fetch->state->next, end < until ? end : until, -1};
    struct hf_ship_path name = hf_fetch_name(fetch, stream.at);
    struct hf_connection session;
    hf_connection_init(&session);
    session.reserved = true;
    int r = hf_postgresql_primary_session(fetch->request, "", &session) ? 0 : -EAGAIN;
    while (r == 0 && stream.at < stream.until)
        r = read_piece(&stream, &session, name.text);
    if (r == -EAGAIN && !is_temporary(&session))
        r = -ENOENT;
    const char *fatal = strstr(session.text, "FATAL:  ");
    hf_error_set(error, "cannot read the WAL segment %s from the upstream server: %s", name.text,
                 fatal             ? fatal
                 : session.text[0] ? session.text
                                   : "timed out");
    hf_ship_close(&stream.draft);
    hf_connection_close(&session);
    return r;
}

/* A member has a slot name only after its WAL was compared with its primary's. */
static bool has_same_history(const struct hf_fetch *fetch, struct hf_source *member)
{
    struct hf_strbuf HF_STRBUF_CLEANUP ours, HF_STRBUF_CLEANUP theirs;
    uint32_t timeline = timeline_of(fetch, fetch->state->next);
    hf_strbuf_init(&ours);
    hf_strbuf_init(&theirs);
    (void)hf_copy_data_read(fetch->request, hf_ship_path("pg_wal/%08X.history", timeline).text,
                            &ours);
    return member->system == fetch->system && !member->serves &&
           hf_postgresql_own_ask(&member->connection, "SHOW primary_slot_name",
                                 hf_monotonic_ms() + ASK_MS) &&
           member->connection.value[0] && hf_source_history(member, timeline, &theirs) &&
           !hf_postgresql_histories_conflict(ours.data, theirs.data);
}

static int from_member(const struct hf_fetch *fetch, unsigned k, uint64_t until)
{
    const struct hf_driver_copy *copy = &fetch->request->copy;
    struct hf_source member;
    int r = -ENOENT;
    if (k == copy->self || !copy->nodes[k][0] || strcmp(copy->nodes[k], copy->source) == 0)
        return r;
    hf_source_init(&member, fetch->request, copy->nodes[k]);
    if (hf_source_look(&member, UINT64_MAX) == HF_ANSWER_YES && has_same_history(fetch, &member)) {
        until = member.position < until ? member.position : until;
        r = receive(fetch, member.connection.pg, until - until % fetch->segment_bytes, "");
    }
    hf_source_close(&member);
    return r == -EIO ? r : -ENOENT;
}

/* Any first byte shows that the segment exists. */
int hf_fetch_probe(const struct hf_fetch *fetch, struct hf_source *source)
{
    uint64_t next = fetch->state->next;
    int r = hf_source_has_wal(source, next, timeline_of(fetch, next), "", 1);
    return r == -ERANGE ? 0 : r;
}

int hf_fetch_some(struct hf_fetch *fetch, struct hf_source *source, uint64_t until)
{
    const struct hf_driver_copy *copy = &fetch->request->copy;
    struct hf_fetch_state *state = fetch->state;
    uint64_t before = state->next;
    state->holds_slot = fetch->advances_slot && hf_source_slot(source, false);
    int r = receive(fetch, source->connection.pg, until,
                    state->holds_slot ? hf_postgresql_slot(copy) : "");
    hf_source_close(source);
    state->holds_slot = false;
    struct hf_error error;
    bool unread = false;
    if (r == -ESTALE) {
        r = from_file(fetch, until, &error);
        unread = r == -EAGAIN;
        r = unread ? -ENOENT : r;
    }
    if (r != -ENOENT)
        state->origin = HF_FETCH_SOURCE;
    for (unsigned k = 1; k < copy->count && !copy->leads && r == -ENOENT && state->next == before;
         k++) {
        state->origin = HF_FETCH_MEMBER;
        r = from_member(fetch, k, until);
    }
    if (r == -ENOENT && state->next == before && fetch->archive.text[0]) {
        state->origin = HF_FETCH_ARCHIVE;
        r = hf_fetch_from_archive(fetch, until);
    }
    (void)hf_postgresql_remove_file(&fetch->request->engine, HF_FETCH_DRAFT);
    r = r == -ENOENT && state->next > before ? 0 : r;
    unread = unread && r == -ENOENT;
    if (unread)
        state->error = error;
    state->awaits_file = unread;
    return unread ? -EAGAIN : r;
}
