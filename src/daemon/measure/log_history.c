#include "daemon/measure/log_history.h"

#include <string.h>

#define LEAST_BYTES (UINT64_C(512) << 10)
#define POINTS_PER_LOG 10u
#define SPREAD_POINTS 8u

/* A page count that is the sum of two counters can go back slightly. */
static uint64_t growth(uint64_t from, uint64_t to)
{
    return to > from ? to - from : 0;
}

/* The oldest sample if the others still cover the log. Otherwise the one with the closest
 * neighbours. */
static unsigned least_useful(const struct hf_recovery_work *all, uint64_t log_bytes)
{
    unsigned last = HF_LOG_HISTORY_POINTS - 1, found = 1;
    if (all[last].log_bytes - all[1].log_bytes >= log_bytes)
        return 0;
    for (unsigned p = 2; p < last; p++)
        if (all[p + 1].log_bytes - all[p - 1].log_bytes <
            all[found + 1].log_bytes - all[found - 1].log_bytes)
            found = p;
    return found;
}

void hf_log_history_add(struct hf_log_history *history, const struct hf_recovery_work *totals,
                        uint64_t log_bytes)
{
    struct hf_recovery_work *all = history->totals;
    unsigned count = history->count;
    uint64_t gap = count > 1 ? all[count - 1].log_bytes - all[count - 2].log_bytes : UINT64_MAX;
    if (count && totals->log_bytes < all[count - 1].log_bytes)
        count = 0;
    else if (gap < LEAST_BYTES || gap < log_bytes / POINTS_PER_LOG)
        count--;
    if (count == HF_LOG_HISTORY_POINTS) {
        unsigned drop = least_useful(all, log_bytes);
        memmove(all + drop, all + drop + 1, (--count - drop) * sizeof(*all));
    }
    all[count] = *totals;
    history->count = count + 1;
}

static void add_share(struct hf_recovery_work *sum, const struct hf_recovery_work *from,
                      const struct hf_recovery_work *to, uint64_t log_bytes)
{
    if (!log_bytes)
        return;
    double share = (double)log_bytes / (double)(to->log_bytes - from->log_bytes);
    sum->log_bytes += log_bytes;
    sum->records += (uint64_t)(share * (double)growth(from->records, to->records));
    sum->read_bytes += (uint64_t)(share * (double)growth(from->read_bytes, to->read_bytes));
    sum->write_bytes += (uint64_t)(share * (double)growth(from->write_bytes, to->write_bytes));
}

bool hf_log_history_work(const struct hf_log_history *history, uint64_t log_bytes,
                         struct hf_recovery_work *ret)
{
    const struct hf_recovery_work *all = history->totals;
    *ret = (struct hf_recovery_work){0};
    if (!history->count || all[history->count - 1].log_bytes - all->log_bytes < LEAST_BYTES)
        return false;
    for (unsigned p = history->count - 1; p > 0; p--) {
        uint64_t gap = all[p].log_bytes - all[p - 1].log_bytes, left = log_bytes - ret->log_bytes;
        add_share(ret, &all[p - 1], &all[p], gap < left ? gap : left);
    }
    add_share(ret, all, &all[history->count - 1], log_bytes - ret->log_bytes);
    return true;
}

static double bytes_per_record(const struct hf_recovery_work *from,
                               const struct hf_recovery_work *to)
{
    return (double)growth(from->read_bytes + from->write_bytes, to->read_bytes + to->write_bytes) /
           (double)(growth(from->records, to->records) + 1);
}

double hf_log_history_spread(const struct hf_log_history *history)
{
    const struct hf_recovery_work *all = history->totals;
    if (history->count < SPREAD_POINTS)
        return 0;
    double mean = bytes_per_record(all, &all[history->count - 1]), least = mean;
    for (unsigned p = 2; p < history->count; p++) {
        double here = bytes_per_record(&all[p - 2], &all[p]);
        least = here < least ? here : least;
    }
    return mean > 0 ? least / mean : 0;
}
