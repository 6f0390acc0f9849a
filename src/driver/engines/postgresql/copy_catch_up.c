/*
 * copy_catch_up.c - fills a gap in a standby's WAL from the other site's backups.
 *
 * Normal sequence: a child process puts a batch of segments into pg_wal, where the server looks
 * before each attempt to stream. The server needs no restore_command, credentials or keys.
 * Streaming resumes when replay reaches WAL that the other site still has. Failure modes: the
 * repository lacks a segment -> the caller rebuilds the replica; it cannot be read -> the batch is
 * repeated, and the text says why.
 */
#include "driver/engines/postgresql/copy_catch_up.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/sendfile.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/cut.h"
#include "driver/engines/postgresql/copy_member.h"
#include "driver/engines/postgresql/wal.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-"
#define DRAFT "holdfast-fetched"
#define BATCH_BYTES (UINT64_C(128) << 20) /* at most twice this waits in pg_wal */
#define ASK_MS 3000U
#define RETRY_MS 5000U

struct hf_catch_up_result {
    uint64_t next;
    int status; /* 0, or a negative errno */
    struct hf_error error;
};

void hf_catch_up_publish(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    json_auto_t *repository = json_loads(request->engine.backups, 0, NULL);
    const char *folder = hf_json_text(repository, "folder");
    const char *home = hf_json_text(repository, "home");
    const char *below = folder[0] && strlen(home) > strlen(folder) ? home + strlen(folder) + 1 : "";
    if (request->copy.site[0] && !below[strspn(below, NAME_CHARACTERS "/")])
        hf_strbuf_addf(out, "holdfast.archive = '%s'\n", below);
}

/* The other site must not lead this one out of its repository. */
static bool is_archive_name(const char *name)
{
    size_t cluster = strspn(name, NAME_CHARACTERS);
    const char *instance = name + cluster + 1;
    return cluster && name[cluster] == '/' && instance[0] &&
           !instance[strspn(instance, NAME_CHARACTERS)];
}

enum hf_catch_up_offer hf_catch_up_begin(struct hf_catch_up *catch_up, struct hf_source *source,
                                         uint64_t replayed)
{
    const struct hf_driver_request *request = source->request;
    json_auto_t *repository = json_loads(request->engine.backups, 0, NULL);
    struct hf_connection *site = &source->connection;
    struct hf_wal wal;
    (void)hf_postgresql_read_from(&request->engine, replayed, &wal);
    uint64_t first = wal.file_bytes ? replayed - replayed % wal.file_bytes : 0;
    if (!request->copy.leads || !hf_json_text(repository, "folder")[0] || !first ||
        first == catch_up->missing)
        return HF_CATCH_UP_IMPOSSIBLE;
    if (!hf_postgresql_own_ask(site, "SHOW holdfast.archive", hf_monotonic_ms() + ASK_MS))
        return strcmp(site->sqlstate, "42704") == 0 ? HF_CATCH_UP_IMPOSSIBLE : HF_CATCH_UP_UNKNOWN;
    if (!is_archive_name(site->value))
        return HF_CATCH_UP_IMPOSSIBLE;
    hf_catch_up_end(catch_up);
    hf_cut(catch_up->archive, sizeof(catch_up->archive), "%s", site->value);
    hf_strbuf_init(&catch_up->history);
    catch_up->engine = &request->engine;
    catch_up->timeline = source->timeline;
    catch_up->system = source->system;
    catch_up->segment_bytes = wal.file_bytes;
    catch_up->next = catch_up->first = first;
    catch_up->result = mmap(NULL, sizeof(*catch_up->result), PROT_READ | PROT_WRITE,
                            MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    catch_up->result = catch_up->result == MAP_FAILED ? NULL : catch_up->result;
    if (catch_up->result && hf_source_history(source, source->timeline, &catch_up->history))
        return HF_CATCH_UP_BEGUN;
    hf_catch_up_end(catch_up);
    return HF_CATCH_UP_UNKNOWN;
}

static struct hf_ship_path segment_name(const struct hf_catch_up *catch_up, uint32_t timeline,
                                        uint64_t position)
{
    char name[HF_WAL_NAME_MAX];
    hf_wal_name(timeline, position, catch_up->segment_bytes, name);
    return hf_ship_path("%s", name);
}

/* The first segment of a timeline also has the end of the previous one. */
static uint32_t timeline_of(const struct hf_catch_up *catch_up, uint64_t segment)
{
    uint32_t timeline = 1;
    while (timeline < catch_up->timeline &&
           hf_postgresql_timeline_end(catch_up->history.data, timeline) <
               segment + catch_up->segment_bytes)
        timeline++;
    return timeline;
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

/* Completes the files of earlier timelines that end in this segment, and then the segment's own. */
static int place(const struct hf_catch_up *catch_up, int from, const char *draft, uint64_t segment)
{
    uint32_t own = timeline_of(catch_up, segment);
    struct hf_ship_path path = {""};
    int r = 0;
    for (uint32_t timeline = 1; timeline <= own && (r == 0 || r == -ENOENT); timeline++) {
        uint64_t end = timeline < own ? hf_postgresql_timeline_end(catch_up->history.data, timeline)
                                      : segment + catch_up->segment_bytes;
        path = hf_ship_path("%s/pg_wal/%s", catch_up->engine->data,
                            segment_name(catch_up, timeline, segment).text);
        r = end > segment ? overwrite(from, path.text, end - segment) : 0;
    }
    if (r != -ENOENT)
        return r;
    /* The server reuses old segments, and then relies on their space being allocated. */
    r = -posix_fallocate(from, 0, (off_t)catch_up->segment_bytes);
    return r == 0 && (fsync(from) < 0 || rename(draft, path.text) < 0) ? -errno : r;
}

static int install(struct hf_ship *ship, const struct hf_catch_up *catch_up, const char *stored)
{
    struct hf_ship_path directory = hf_ship_path("%s/pg_wal", ship->data);
    struct hf_ship_path draft = hf_ship_path("%s/" DRAFT, directory.text);
    struct hf_segment_header header;
    int r = hf_archive_get(ship, HF_ARCHIVE_LOG, stored, draft.text);
    if (r < 0)
        return r;
    bool ours = hf_postgresql_read_segment(ship->user, draft.text, &header) &&
                header.system == catch_up->system;
    int fd = ours ? open(draft.text, O_RDWR | O_CLOEXEC) : -1;
    r = fd >= 0 ? place(catch_up, fd, draft.text, catch_up->result->next) : ours ? -errno : -ENOENT;
    hf_ship_close(&fd);
    (void)unlink(draft.text);
    r = r < 0 ? r : hf_ship_sync(directory.text);
    return r < 0 && ours
               ? hf_ship_fail(ship, "cannot write to %s: %s", directory.text, strerror(-r))
               : r;
}

/* This and the functions that it calls run as the engine's user. */
static int fetch_batch(struct hf_ship *ship, const struct hf_catch_up *catch_up)
{
    json_auto_t *names = json_array();
    int r = hf_ship_mounted(ship->folder, &ship->error) < 0 ? -EIO : hf_ship_become(ship);
    if (r < 0 || prctl(PR_SET_PDEATHSIG, SIGKILL) < 0) /* a change of user clears it */
        return -EIO;
    hf_repo_refresh();
    hf_archive_forget();
    json_auto_t *listed = hf_archive_names(ship, HF_ARCHIVE_LOG);
    if (!listed && errno != ENOENT)
        return hf_ship_fail(ship, "cannot list %s: %s", ship->home, hf_repo_strerror(errno));
    for (uint64_t done = 0; done < BATCH_BYTES; done += catch_up->segment_bytes) {
        uint64_t segment = catch_up->next + done;
        struct hf_ship_path name = segment_name(catch_up, timeline_of(catch_up, segment), segment);
        struct hf_ship_path own = hf_ship_path("%s.%" PRIu64, name.text, catch_up->system);
        hf_ship_add(names, "%s", hf_archive_has(ship, own.text) ? own.text : name.text);
    }
    for (size_t n = 0; n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n));
        hf_archive_prefetch(ship, names, n);
        r = hf_archive_has(ship, name) ? install(ship, catch_up, name) : -ENOENT;
        if (r < 0)
            return r;
        catch_up->result->next += catch_up->segment_bytes;
    }
    return 0;
}

static int run_batch(void *user, int fd)
{
    const struct hf_catch_up *catch_up = user;
    const struct hf_driver_engine *engine = catch_up->engine;
    json_auto_t *order = json_loads(engine->backups, 0, NULL);
    struct hf_ship ship;
    (void)fd;
    hf_ship_set_text(order, "home",
                     hf_ship_path("%s/%s", hf_json_text(order, "folder"), catch_up->archive).text);
    hf_ship_set_text(order, "user", engine->user);
    hf_ship_set_text(order, "data", engine->data);
    hf_access_load(order);
    hf_ship_init(&ship, order);
    int r = fetch_batch(&ship, catch_up);
    catch_up->result->error = ship.error;
    catch_up->result->status = r;
    return 0;
}

static void start_batch(struct hf_catch_up *catch_up)
{
    const struct hf_child_spec spec = {
        .run = run_batch, .user = catch_up, .name = "hf:catch-up", .flags = HF_CHILD_TIED};
    *catch_up->result = (struct hf_catch_up_result){
        .next = catch_up->next, .status = -EIO, .error = {"the download was interrupted"}};
    if (hf_child_spawn(&spec, &catch_up->child) < 0)
        catch_up->retry_ms = hf_monotonic_ms() + RETRY_MS;
}

/* Returns false if the repository has no more. */
static bool finish_batch(struct hf_catch_up *catch_up)
{
    const struct hf_catch_up_result *result = catch_up->result;
    catch_up->next = result->next;
    catch_up->text[0] = '\0';
    if (result->status == -ENOENT) {
        catch_up->missing = catch_up->first;
        return false;
    }
    if (result->status < 0) {
        catch_up->retry_ms = hf_monotonic_ms() + RETRY_MS;
        hf_cut(catch_up->text, sizeof(catch_up->text), "cannot catch up from the backups: %s",
               result->error.text);
    }
    return true;
}

bool hf_catch_up_poll(struct hf_catch_up *catch_up, uint64_t replayed, bool streams)
{
    if (!catch_up->archive[0])
        return false;
    bool done = catch_up->child.pid && hf_child_wait(&catch_up->child, 0) != -ETIMEDOUT;
    if ((done && !finish_batch(catch_up)) || streams) {
        catch_up->missing = streams ? 0 : catch_up->missing;
        hf_catch_up_end(catch_up);
        return false;
    }
    if (!catch_up->text[0])
        hf_cut(catch_up->text, sizeof(catch_up->text),
               "catching up from the backups, because the other site no longer has the WAL");
    if (!catch_up->child.pid && catch_up->next <= replayed + BATCH_BYTES &&
        hf_monotonic_ms() >= catch_up->retry_ms)
        start_batch(catch_up);
    return true;
}

void hf_catch_up_end(struct hf_catch_up *catch_up)
{
    if (catch_up->child.pid)
        (void)hf_child_stop(&catch_up->child);
    if (catch_up->result)
        (void)munmap(catch_up->result, sizeof(*catch_up->result));
    if (catch_up->archive[0])
        hf_strbuf_release(&catch_up->history);
    *catch_up = (struct hf_catch_up){.missing = catch_up->missing};
}
