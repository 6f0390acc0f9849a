#include "daemon/measure/pauses.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define LATE_MS 250u
#define STOLEN_MS 300u
#define LONGEST_MS 999999999u
#define LATEST_MS UINT64_C(999999999999999)

static uint32_t bounded(uint64_t ms)
{
    return ms < LONGEST_MS ? (uint32_t)ms : LONGEST_MS;
}

/* It may have begun just after the look before. */
uint32_t hf_pause_of_sleep(uint64_t slept_ms, uint64_t look_ms)
{
    return slept_ms >= look_ms + LATE_MS ? bounded(slept_ms) : 0;
}

static const char *next_line(const char *text)
{
    const char *end = strchr(text, '\n');
    return end ? end + 1 : NULL;
}

uint32_t hf_pause_of_steal(struct hf_steal *steal, const char *stat, long ticks_per_second)
{
    uint64_t most = 0, ticks;
    unsigned count = 0;
    /* The first line is the sum. One that is cut off has no end. */
    for (const char *line = next_line(stat); line && next_line(line) && count < HF_PAUSES_CPUS;
         line = next_line(line)) {
        if (sscanf(line, "cpu%*u %*u %*u %*u %*u %*u %*u %*u %" SCNu64, &ticks) != 1)
            break;
        if (ticks > steal->ticks[count] && ticks - steal->ticks[count] > most)
            most = ticks - steal->ticks[count];
        steal->ticks[count++] = ticks;
    }
    bool same = count == steal->count; /* else the lines are those of other processors */
    steal->count = count;
    if (!same || ticks_per_second <= 0)
        return 0;
    uint32_t ms = bounded((uint64_t)bounded(most) * 1000 / (uint64_t)ticks_per_second);
    return ms >= STOLEN_MS ? ms : 0;
}

bool hf_pauses_add(struct hf_pauses *pauses, uint64_t wall_ms, uint32_t ms)
{
    uint64_t span = wall_ms / HF_PAUSES_SPAN_MS;
    struct hf_pause *kept = &pauses->kept[span % HF_PAUSES_KEPT];
    if (!ms || wall_ms > LATEST_MS || (kept->wall_ms / HF_PAUSES_SPAN_MS == span && kept->ms >= ms))
        return false;
    *kept = (struct hf_pause){wall_ms, bounded(ms)};
    return true;
}

struct hf_pause hf_pauses_recent(struct hf_pauses *pauses, uint64_t wall_ms)
{
    struct hf_pause longest = {0};
    for (unsigned k = 0; k < HF_PAUSES_KEPT; k++) {
        struct hf_pause *kept = &pauses->kept[k];
        uint64_t apart =
            wall_ms > kept->wall_ms ? wall_ms - kept->wall_ms : kept->wall_ms - wall_ms;
        if (apart >= HF_PAUSES_KEPT * HF_PAUSES_SPAN_MS)
            *kept = (struct hf_pause){0};
        if (kept->ms > longest.ms)
            longest = *kept;
    }
    return longest;
}

void hf_pauses_write(const struct hf_pauses *pauses, char text[HF_PAUSES_TEXT])
{
    for (size_t k = 0; k < HF_PAUSES_KEPT; k++) {
        char line[40];
        (void)snprintf(line, sizeof(line), "%15" PRIu64 " %10" PRIu32 "\n", pauses->kept[k].wall_ms,
                       pauses->kept[k].ms);
        memcpy(text + k * HF_PAUSES_LINE, line, HF_PAUSES_LINE);
    }
    text[HF_PAUSES_TEXT - 1] = '\0';
}

void hf_pauses_read(struct hf_pauses *pauses, const char *text)
{
    for (const char *line = text; next_line(line); line = next_line(line)) {
        uint64_t wall_ms, ms;
        if (sscanf(line, "%" SCNu64 "%*[ ]%" SCNu64, &wall_ms, &ms) == 2 && ms <= LONGEST_MS)
            (void)hf_pauses_add(pauses, wall_ms, (uint32_t)ms);
    }
}
