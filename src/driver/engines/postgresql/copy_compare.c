/*
 * copy_compare.c - finds out whether the primary has all the WAL in a data directory.
 *
 * Normal sequence: read the local WAL to its end, and look that position up in the primary's
 * timeline history. Failure modes: anything that prevents a proof counts as divergence.
 */
#include <errno.h>

#include "driver/engines/postgresql/copy_member.h"

static struct hf_ship_path lsn(uint64_t position)
{
    return hf_ship_path("%X/%X", (unsigned)(position >> 32), (unsigned)position);
}

static int compare(struct hf_source *source, struct hf_error *error)
{
    const struct hf_driver_engine *engine = &source->request->engine;
    uint64_t fork = 0, end = hf_postgresql_wal_end(source->request, &(uint64_t){0});
    uint32_t timeline = hf_postgresql_timelines(engine).written;
    bool standby = hf_postgresql_has_file(engine, HF_STANDBY_SIGNAL);
    enum hf_lineage lineage = hf_postgresql_lineage(source, &fork);
    if (lineage == HF_LINEAGE_UNKNOWN)
        return -EAGAIN;
    if (!end && standby && hf_postgresql_has_file(engine, "backup_label"))
        return 0; /* a base backup without WAL has no commits of its own */
    if (!end || hf_postgresql_has_file(engine, HF_WAL_DAMAGED_FILE))
        hf_error_set(error, "its WAL is damaged, so it cannot be compared with the primary's");
    else if (lineage != HF_LINEAGE_ANCESTOR)
        hf_error_set(error, "the primary lacks its timeline %u, from %s to %s", timeline,
                     lsn(fork).text, lsn(end).text);
    else if (end > fork)
        hf_error_set(error, "the primary lacks its WAL from %s to %s on timeline %u",
                     lsn(fork).text, lsn(end).text, timeline);
    else if (!standby && timeline == source->timeline)
        hf_error_set(error, "its WAL up to %s on timeline %u was not found on the primary",
                     lsn(end).text, timeline);
    else
        return 0;
    return -ERANGE;
}

/* A source that is a replica itself may still catch up. */
int hf_postgresql_compare(struct hf_source *source, struct hf_error *error)
{
    int r = compare(source, error);
    return r < 0 && !source->serves ? -EAGAIN : r;
}
