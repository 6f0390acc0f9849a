/*
 * copy_compare.c - finds out whether the primary has all the WAL in a data directory.
 *
 * Normal sequence: read the local WAL to its end; look that position up in the primary's timeline
 * history; fetch the last record from the primary, because two servers can write different WAL on
 * one timeline, for example after standby.signal was deleted.
 * Failure modes: local WAL that cannot be read counts as diverged.
 */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/theirs.h"
#include "driver/engines/postgresql/access.h"
#include "driver/engines/postgresql/copy_member.h"
#include "driver/engines/postgresql/wal.h"

#define FIRST_RECORD 40U /* offset in a segment */
#define SAMPLE_BYTES 48U /* includes the record's checksum, even across a page header */

static struct hf_ship_path lsn(uint64_t position)
{
    return hf_ship_path("%X/%X", (unsigned)(position >> 32), (unsigned)position);
}

/* Returns the same as hf_source_has_wal. Uses its own connection, which that call closes. */
static int find_bytes(const struct hf_driver_request *request, const struct hf_wal *wal,
                      uint64_t position, uint64_t length)
{
    char name[HF_WAL_NAME_MAX], sample[SAMPLE_BYTES];
    struct hf_source source;
    hf_wal_name(wal->timeline, position, wal->file_bytes, name);
    int fd =
        hf_theirs_open(wal->user, hf_ship_path("%s/pg_wal/%s", wal->data, name).text, O_RDONLY, 0);
    if (fd < 0)
        return -ENOENT;
    ssize_t n = pread(fd, sample, length < sizeof(sample) ? length : sizeof(sample),
                      (off_t)(position % wal->file_bytes));
    (void)close(fd);
    hf_source_init(&source, request, request->copy.source);
    if (n <= 0 || hf_source_look(&source, UINT64_MAX) != HF_ANSWER_YES) {
        hf_source_request_sender(&source);
        return -EAGAIN;
    }
    return hf_source_has_wal(&source, position, wal->timeline, sample, (size_t)n);
}

/* A primary that was reverted to a snapshot keeps its timeline, so the history alone does not show
 * that the WAL before the fork is common to both. */
uint64_t hf_postgresql_fork_proof(struct hf_source *source)
{
    const struct hf_driver_request *request = source->request;
    struct hf_wal wal;
    uint64_t fork = 0;
    if (!(request->copy.standby || request->copy.leads) || hf_unmanaged_read(request).cause[0] ||
        hf_postgresql_has_file(&request->engine, HF_WAL_DAMAGED_FILE) ||
        hf_postgresql_lineage(source, &fork) != HF_LINEAGE_ANCESTOR || fork < SAMPLE_BYTES ||
        !hf_postgresql_promotions_proved(source) ||
        hf_postgresql_read_from(&request->engine, fork, &wal) < 0)
        return 0;
    /* A fork at a segment boundary follows a WAL switch, and the rest of that segment is unused. */
    uint64_t position =
        fork % wal.file_bytes ? fork - SAMPLE_BYTES : fork - wal.file_bytes + FIRST_RECORD;
    return find_bytes(request, &wal, position, SAMPLE_BYTES) == 0 ? HF_SAID_FORK_PROVED : 0;
}

/* If the primary has recycled the record, the timeline history has to be enough. It is not enough
 * for a server that may have written the same part of a timeline as the primary. */
static int confirm(const struct hf_source *source, const struct hf_wal *wal, bool standby,
                   struct hf_error *error)
{
    int r = find_bytes(source->request, wal, wal->last, hf_wal_end(wal) - wal->last);
    hf_error_set(error, "its WAL at %s on timeline %u %s the primary's", lsn(wal->last).text,
                 wal->timeline, r == -ENOENT ? "is too old to compare with" : "differs from");
    if (r != -ENOENT)
        return r;
    bool managed = !hf_unmanaged_read(source->request).cause[0];
    return standby || (managed && wal->timeline != source->timeline) ? 0 : -ERANGE;
}

static int compare(struct hf_source *source, struct hf_error *error)
{
    const struct hf_driver_engine *engine = &source->request->engine;
    struct hf_wal wal;
    uint64_t fork = 0;
    enum hf_lineage lineage = hf_postgresql_lineage(source, &fork);
    if (lineage == HF_LINEAGE_UNKNOWN)
        return -EAGAIN;
    (void)hf_postgresql_read_ahead(source->request, &wal, error);
    uint64_t end = hf_wal_end(&wal);
    bool standby = hf_postgresql_has_file(engine, HF_STANDBY_SIGNAL);
    if (!end && standby && hf_postgresql_has_file(engine, "backup_label"))
        return 0; /* a base backup without WAL has no commits of its own */
    if (!end || hf_postgresql_has_file(engine, HF_WAL_DAMAGED_FILE))
        hf_error_set(error, "its WAL is damaged, so it cannot be compared with the primary's");
    else if (lineage != HF_LINEAGE_ANCESTOR || end > fork)
        hf_error_set(error, "the primary lacks its WAL from %s to %s on timeline %u",
                     lsn(fork).text, lsn(end).text, wal.timeline);
    else
        return confirm(source, &wal, standby, error);
    return -ERANGE;
}

/* A source that is a replica itself may still catch up. */
int hf_postgresql_compare(struct hf_source *source, struct hf_error *error)
{
    int r = compare(source, error);
    return r < 0 && !hf_source_can_reject(source) ? -EAGAIN : r;
}
