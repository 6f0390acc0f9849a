#include "daemon/journal/journal.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/child_uv.h"
#include "daemon/journal/ballast.h"
#include "daemon/journal/store.h"
#include "daemon/journal/writer.h"
#include "daemon/measure/measures.h"

#define RESTART_MS 1000u
#define CLOSE_WAIT_MS 5000

struct hf_journal {
    uv_loop_t *loop;
    struct hf_journal_callbacks callbacks;
    void *user;
    char dir[1024];
    pid_t daemon;
    struct hf_uv_child *writer; /* NULL: not running */
    uv_timer_t *restart;
};

int hf_journal_load(const char *dir, hf_journal_record_fn record, void *user,
                    struct hf_error *error)
{
    struct hf_store store;
    hf_journal_ballast_free(dir);
    int rc = hf_store_open(&store, dir, error);
    if (rc < 0)
        return rc;
    rc = hf_store_read(&store, record, user);
    if (rc < 0)
        hf_error_set(error, "cannot read %s/journal.db: %s", dir, sqlite3_errmsg(store.db));
    hf_store_close(&store);
    return rc;
}

int hf_journal_load_recoveries(const char *dir, hf_journal_recovery_fn recovery, void *user,
                               struct hf_error *error)
{
    struct hf_store store;
    int rc = hf_store_open(&store, dir, error);
    if (rc < 0)
        return rc;
    rc = hf_store_read_recoveries(&store, recovery, user);
    if (rc < 0)
        hf_error_set(error, "cannot read past recovery times from %s/journal.db: %s", dir,
                     sqlite3_errmsg(store.db));
    hf_store_close(&store);
    return rc;
}

int hf_journal_load_asked(const char *dir, hf_journal_asked_fn asked, void *user,
                          struct hf_error *error)
{
    struct hf_store store;
    int rc = hf_store_open(&store, dir, error);
    if (rc < 0)
        return rc;
    rc = hf_store_read_asked(&store, asked, user);
    if (rc < 0)
        hf_error_set(error, "cannot read the command history from %s/journal.db: %s", dir,
                     sqlite3_errmsg(store.db));
    hf_store_close(&store);
    return rc;
}

struct demands {
    sqlite3 *db;
    uint64_t now_s;
    hf_journal_demand_fn demand;
    void *user;
    int rc;
};

static void load_demand(void *user, const char *instance)
{
    struct demands *all = user;
    struct hf_measure_demand demand;
    int rc = hf_measures_demand(all->db, instance, all->now_s, &demand);
    if (rc < 0)
        all->rc = rc;
    else if (demand.known)
        all->demand(all->user, &demand);
}

int hf_journal_load_demands(const char *dir, uint64_t now_s, hf_journal_demand_fn demand,
                            void *user, struct hf_error *error)
{
    struct hf_store store;
    int rc = hf_store_open(&store, dir, error);
    if (rc < 0)
        return rc;
    struct demands all = {store.db, now_s, demand, user, hf_measures_open(store.db)};
    if (all.rc == 0)
        rc = hf_measures_instances(store.db, load_demand, &all);
    rc = all.rc < 0 ? all.rc : rc;
    if (rc < 0)
        hf_error_set(error, "cannot read the resource usage history from %s/journal.db: %s", dir,
                     sqlite3_errmsg(store.db));
    hf_store_close(&store);
    return rc;
}

static void restart_now(uv_timer_t *timer);

static void free_handle(uv_handle_t *handle)
{
    free(handle);
}

/* The next writer starts only after this one has exited, so two never share the journal. */
static void writer_ended(void *user, int status, const struct hf_strbuf *out)
{
    struct hf_journal *journal = user;
    (void)status, (void)out;
    journal->writer = NULL;
    journal->callbacks.problem(journal->user,
                               "the process that writes journal.db exited; restarting it");
    (void)uv_timer_start(journal->restart, restart_now, RESTART_MS, 0);
}

static size_t take_reply(void *user, const char *data, size_t length)
{
    const struct hf_journal *journal = user;
    struct hf_frame_reply reply;
    if (length < sizeof(reply))
        return 0;
    memcpy(&reply, data, sizeof(reply));
    reply.problem[sizeof(reply.problem) - 1] = '\0';
    if (reply.problem[0])
        journal->callbacks.problem(journal->user, reply.problem);
    else if (reply.has_demand && journal->callbacks.demand)
        journal->callbacks.demand(journal->user, &reply.demand);
    else if (!reply.has_demand)
        journal->callbacks.synced(journal->user, reply.index);
    return sizeof(reply);
}

static int run_writer(void *user, int fd)
{
    const struct hf_journal *journal = user;
    return getppid() == journal->daemon ? hf_journal_writer(fd, journal->dir) : 1;
}

/* If the daemon dies, the writer still writes what it has received. */
static int writer_start(struct hf_journal *journal)
{
    const struct hf_uv_child_options options = {.spec = {.run = run_writer,
                                                         .user = journal,
                                                         .name = "holdfast-journ",
                                                         .fd = HF_CHILD_STREAM,
                                                         .flags = HF_CHILD_NO_SIGPIPE},
                                                .output = take_reply,
                                                .done = writer_ended};
    HF_ASSERT(!journal->writer);
    journal->daemon = getpid();
    return hf_uv_child_start(journal->loop, &options, &journal->writer);
}

static void restart_now(uv_timer_t *timer)
{
    struct hf_journal *journal = timer->data;
    if (writer_start(journal) < 0)
        (void)uv_timer_start(timer, restart_now, RESTART_MS, 0);
    else
        journal->callbacks.lost(journal->user);
}

int hf_journal_new(uv_loop_t *loop, const char *dir, const struct hf_journal_callbacks *callbacks,
                   void *user, struct hf_journal **ret)
{
    struct hf_journal *journal = calloc(1, sizeof(*journal));
    if (!journal)
        return -ENOMEM;
    journal->loop = loop;
    journal->callbacks = *callbacks;
    journal->user = user;
    (void)snprintf(journal->dir, sizeof(journal->dir), "%s", dir);
    journal->restart = malloc(sizeof(*journal->restart));
    int rc = journal->restart ? 0 : -ENOMEM;
    if (!rc) {
        (void)uv_timer_init(loop, journal->restart);
        journal->restart->data = journal;
        rc = writer_start(journal);
    }
    if (rc) {
        hf_journal_free(journal);
        return rc;
    }
    *ret = journal;
    return 0;
}

void hf_journal_free(struct hf_journal *journal)
{
    if (!journal)
        return;
    if (journal->restart)
        uv_close((uv_handle_t *)journal->restart, free_handle);
    hf_uv_child_close(journal->writer, CLOSE_WAIT_MS);
    free(journal);
}

static void send_frame(struct hf_journal *journal, enum hf_frame_kind kind, uint64_t index,
                       const void *bytes, size_t length)
{
    HF_ASSERT(length <= HF_FRAME_MAX); /* the writer takes no more, and ends */
    struct hf_frame *frame = malloc(sizeof(*frame) + length);
    if (!frame) {
        hf_uv_child_kill(journal->writer);
        return;
    }
    *frame = (struct hf_frame){(uint32_t)kind, (uint32_t)length, index};
    if (length)
        memcpy(frame + 1, bytes, length);
    hf_uv_child_send(journal->writer, frame, sizeof(*frame) + length);
    free(frame);
}

void hf_journal_append(struct hf_journal *journal, uint64_t index, const void *bytes, size_t length,
                       bool at_once)
{
    send_frame(journal, at_once ? HF_FRAME_DECISION : HF_FRAME_DECISION_LAZY, index, bytes, length);
}

void hf_journal_recovery(struct hf_journal *journal, const struct hf_recovery_sample *sample)
{
    send_frame(journal, HF_FRAME_RECOVERY, 0, sample, sizeof(*sample));
}

void hf_journal_asked(struct hf_journal *journal, const struct hf_journal_asked *asked)
{
    send_frame(journal, HF_FRAME_ASKED, 0, asked, sizeof(*asked));
}

void hf_journal_event(struct hf_journal *journal, const struct hf_journal_event *event)
{
    send_frame(journal, HF_FRAME_EVENT, 0, event,
               offsetof(struct hf_journal_event, json) + strlen(event->json) + 1);
}

void hf_journal_minute(struct hf_journal *journal, const struct hf_measure_minute *minute)
{
    send_frame(journal, HF_FRAME_MINUTE, 0, minute, sizeof(*minute));
}

void hf_journal_snapshot_begin(struct hf_journal *journal)
{
    send_frame(journal, HF_FRAME_SNAPSHOT_BEGIN, 0, NULL, 0);
}

void hf_journal_snapshot_part(struct hf_journal *journal, const void *bytes, size_t length)
{
    send_frame(journal, HF_FRAME_SNAPSHOT_PART, 0, bytes, length);
}

void hf_journal_snapshot_end(struct hf_journal *journal, uint64_t index)
{
    send_frame(journal, HF_FRAME_SNAPSHOT_END, index, NULL, 0);
}
