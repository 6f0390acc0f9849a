/* advance.c - the rate and the remaining time of long work. */
#include "base/advance.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/size.h"

#define WINDOW_MS 10000U
#define LEFT_MAX_MS 1e15

void hf_advance_note(struct hf_advance *advance, uint64_t done, uint64_t total, uint64_t now_ms)
{
    const struct hf_advance_sample sample = {done, now_ms};
    if (!advance->started || done < advance->done)
        *advance = (struct hf_advance){
            .started = true, .moved_ms = now_ms, .older = sample, .newer = sample};
    else if (done != advance->done)
        advance->moved_ms = now_ms;
    if (now_ms >= advance->newer.at_ms + WINDOW_MS) {
        advance->older = advance->newer;
        advance->newer = sample;
    }
    advance->done = done;
    advance->total = total;
    advance->sampled_ms = now_ms;
}

uint64_t hf_advance_due_ms(const struct hf_advance *advance, uint64_t limit_ms)
{
    return advance->started ? advance->moved_ms + limit_ms : UINT64_MAX;
}

static double per_ms(const struct hf_advance *advance)
{
    return (double)(advance->done - advance->older.done) /
           (double)(advance->sampled_ms - advance->older.at_ms);
}

uint64_t hf_advance_rate(const struct hf_advance *advance)
{
    return advance->sampled_ms > advance->older.at_ms ? (uint64_t)(per_ms(advance) * 1000)
                                                      : HF_ADVANCE_UNKNOWN;
}

uint64_t hf_advance_left_ms(const struct hf_advance *advance)
{
    if (advance->total && advance->done >= advance->total)
        return 0;
    if (!advance->total || advance->done == advance->older.done ||
        advance->sampled_ms == advance->older.at_ms)
        return HF_ADVANCE_UNKNOWN;
    double left_ms = (double)(advance->total - advance->done) / per_ms(advance);
    return (uint64_t)(left_ms < LEFT_MAX_MS ? left_ms : LEFT_MAX_MS);
}

static void add_estimate(const struct hf_advance *advance, char *text, size_t size)
{
    uint64_t left_ms = hf_advance_left_ms(advance), s = (left_ms - 1) / 1000 + 1;
    uint64_t unit_s = s < 120 ? 1 : s < 7200 ? 60 : 3600;
    const char *unit = unit_s == 1 ? "s" : unit_s == 60 ? "min" : "h";
    size_t used = strlen(text);
    if (left_ms && left_ms != HF_ADVANCE_UNKNOWN)
        (void)snprintf(text + used, size - used, ", about %" PRIu64 " %s left",
                       (s + unit_s / 2) / unit_s, unit);
}

void hf_advance_text(const struct hf_advance *advance, char *ret, size_t size)
{
    bool whole = advance->total && advance->done <= advance->total;
    (void)snprintf(ret, size, "%s%s%s", hf_size((double)advance->done).text, whole ? " of " : "",
                   whole ? hf_size((double)advance->total).text : "");
    add_estimate(advance, ret, size);
}

void hf_advance_share_text(const struct hf_advance *advance, char *ret, size_t size)
{
    double share = (double)advance->done / (double)advance->total;
    (void)snprintf(ret, size, "%d %%", (int)(share < 1 ? 100 * share : 100));
    add_estimate(advance, ret, size);
}
