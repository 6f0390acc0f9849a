#include "daemon/measure/recovery_model.h"

#include <stdlib.h>
#include <string.h>

#define PERIOD_MS 1000u
#define MOVED_BYTES (UINT64_C(4) << 20)

/* Processor time of a recovery, fitted to bench/busy. */
#define RECORD_S 1.5e-6
#define READ_BYTE_S (26e-6 / 16384)
#define WRITE_BYTE_S (20e-6 / 8192)

#define LEAST_PERCENT 50u
#define MOST_PERCENT 1000u

struct asked {
    const struct hf_recovery_past *past;
    const char *instance;
    uint64_t start_ms; /* found before a rate is asked for */
};

/* What a sample says of one part; HF_RECOVERY_UNKNOWN = nothing. */
typedef uint64_t (*part_fn)(const struct asked *asked, const struct hf_recovery_sample *sample);

static uint64_t takeover_of(const struct asked *asked, const struct hf_recovery_sample *sample)
{
    const struct hf_recovery_past *past = asked->past;
    bool tells =
        sample->takeover_ms != HF_RECOVERY_UNKNOWN &&
        (!past->fenced_alike || past->fenced_alike(past->user, asked->instance, sample->instance));
    return tells ? sample->takeover_ms : HF_RECOVERY_UNKNOWN;
}

static bool is_of_its_engine(const struct asked *asked, const struct hf_recovery_sample *sample)
{
    const struct hf_recovery_past *past = asked->past;
    return !past->same_engine || past->same_engine(past->user, asked->instance, sample->instance);
}

static uint64_t start_of(const struct asked *asked, const struct hf_recovery_sample *sample)
{
    bool tells = sample->log_bytes <= HF_RECOVERY_LITTLE && is_of_its_engine(asked, sample);
    return tells ? sample->engine_ms : HF_RECOVERY_UNKNOWN;
}

bool hf_recovery_tells_rate(const struct hf_recovery_sample *sample)
{
    return sample->log_bytes != HF_RECOVERY_UNKNOWN && sample->engine_ms >= HF_RECOVERY_ENOUGH_MS &&
           (sample->log_bytes >= HF_RECOVERY_ENOUGH ||
            sample->calculated_ms >= HF_RECOVERY_ENOUGH_MS);
}

/* A small difference of two times that scatter would be any rate. */
static uint64_t replay_ms_of(const struct asked *asked, const struct hf_recovery_sample *sample)
{
    return sample->engine_ms -
           (asked->start_ms < sample->engine_ms / 2 ? asked->start_ms : sample->engine_ms / 2);
}

static uint64_t rate_of(const struct asked *asked, const struct hf_recovery_sample *sample)
{
    if (!hf_recovery_tells_rate(sample) || !is_of_its_engine(asked, sample))
        return HF_RECOVERY_UNKNOWN;
    double rate = (double)sample->log_bytes * PERIOD_MS / (double)replay_ms_of(asked, sample);
    return rate < (double)HF_RECOVERY_RATE_MOST ? (uint64_t)rate : HF_RECOVERY_RATE_MOST;
}

static uint64_t correction_of(const struct asked *asked, const struct hf_recovery_sample *sample)
{
    if (sample->calculated_ms < HF_RECOVERY_ENOUGH_MS ||
        rate_of(asked, sample) == HF_RECOVERY_UNKNOWN)
        return HF_RECOVERY_UNKNOWN;
    uint64_t percent = replay_ms_of(asked, sample) * 100 / sample->calculated_ms;
    return percent < LEAST_PERCENT  ? LEAST_PERCENT
           : percent < MOST_PERCENT ? percent
                                    : MOST_PERCENT;
}

static int by_value(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a;
    uint64_t y = *(const uint64_t *)b;
    return x < y ? -1 : x > y;
}

static uint64_t median(uint64_t *values, unsigned count)
{
    qsort(values, count, sizeof(*values), by_value);
    uint64_t low = values[(count - 1) / 2];
    return low + (values[count / 2] - low) / 2;
}

/* The newest that say something, of this instance only or of all. */
static unsigned collect(const struct asked *asked, part_fn part, bool own,
                        uint64_t values[HF_RECOVERY_NEWEST])
{
    unsigned found = 0;
    for (size_t s = asked->past->count; s-- > 0 && found < HF_RECOVERY_NEWEST;) {
        const struct hf_recovery_sample *sample = &asked->past->samples[s];
        if (own && strcmp(sample->instance, asked->instance) != 0)
            continue;
        values[found] = part(asked, sample);
        found += values[found] != HF_RECOVERY_UNKNOWN;
    }
    return found;
}

static uint64_t typical(const struct asked *asked, part_fn part, uint64_t otherwise,
                        unsigned *ret_count)
{
    uint64_t values[HF_RECOVERY_NEWEST];
    *ret_count = collect(asked, part, true, values);
    if (*ret_count == 0)
        *ret_count = collect(asked, part, false, values);
    return *ret_count ? median(values, *ret_count) : otherwise;
}

static void add_up(struct hf_recovery_estimate *parts)
{
    double replay_ms =
        (double)parts->log_bytes * PERIOD_MS / (double)(parts->rate ? parts->rate : 1);
    parts->total_ms =
        parts->detect_ms + parts->takeover_ms + parts->start_ms + (uint64_t)(replay_ms + 0.5);
}

void hf_recovery_expect(const struct hf_recovery_past *past, const char *instance,
                        uint64_t log_bytes, uint64_t detect_ms, struct hf_recovery_estimate *ret)
{
    struct asked asked = {past, instance, 0};
    memset(ret, 0, sizeof(*ret));
    ret->log_bytes = log_bytes;
    ret->detect_ms = detect_ms;
    ret->takeover_ms =
        typical(&asked, takeover_of, HF_RECOVERY_TAKEOVER_MS, &ret->takeover_samples);
    ret->start_ms = typical(&asked, start_of, HF_RECOVERY_START_MS, &ret->start_samples);
    asked.start_ms = ret->start_ms;
    ret->rate = typical(&asked, rate_of, HF_RECOVERY_RATE, &ret->rate_samples);
    unsigned corrections;
    ret->correction_percent = (unsigned)typical(&asked, correction_of, 0, &corrections);
    add_up(ret);
}

void hf_recovery_measured(struct hf_recovery_estimate *estimate, uint64_t rate, unsigned samples)
{
    estimate->rate = rate;
    estimate->rate_samples = samples;
    add_up(estimate);
}

static double transfer_s(double bytes, uint64_t speed)
{
    return bytes / (double)(speed ? speed : 1);
}

/* The smaller the spread, the more of the changed pages are neighbours and share a request. */
static double pages_s(uint64_t bytes, double spread, uint64_t sequential, uint64_t scattered)
{
    return transfer_s((double)bytes * (1 - spread), sequential) +
           transfer_s((double)bytes * spread, scattered);
}

void hf_recovery_calculate(struct hf_recovery_estimate *estimate)
{
    const struct hf_recovery_work *work = &estimate->work;
    const struct hf_storage_speed *speed = &estimate->speed;
    double seconds =
        (double)work->records * RECORD_S + (double)work->read_bytes * READ_BYTE_S +
        (double)work->write_bytes * WRITE_BYTE_S +
        transfer_s((double)work->log_bytes, speed->read) +
        pages_s(work->read_bytes, estimate->spread, speed->read, speed->scattered_read) +
        pages_s(work->write_bytes, estimate->spread, speed->write, speed->scattered_write);
    estimate->calculated_rate = (uint64_t)((double)work->log_bytes / seconds) + 1;
    estimate->rate = estimate->calculated_rate * 100 /
                     (estimate->correction_percent ? estimate->correction_percent : 100);
    add_up(estimate);
}

bool hf_recovery_is_assumed(const struct hf_recovery_estimate *estimate)
{
    return !estimate->rate_samples && !estimate->calculated_rate &&
           estimate->log_bytes >= HF_RECOVERY_ENOUGH;
}

bool hf_recovery_has_moved(uint64_t from, uint64_t to)
{
    return (to > from ? to - from : from - to) >= MOVED_BYTES;
}
