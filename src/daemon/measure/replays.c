#include "daemon/measure/replays.h"

/* No engine replays outside of these, in bytes a second. */
#define RATE_LEAST 1000
#define RATE_MOST (INT64_C(1) << 40)

struct replay {
    uint64_t rate;
    unsigned samples; /* 0 = none is known */
    unsigned correction_percent;
};

static struct replay replay_of(const json_t *pair)
{
    json_int_t rate = json_integer_value(json_array_get(pair, 0));
    json_int_t samples = json_integer_value(json_array_get(pair, 1));
    if (rate < RATE_LEAST || rate > RATE_MOST || samples < 1 || samples > HF_RECOVERY_KEPT)
        return (struct replay){0};
    json_int_t percent = json_integer_value(json_array_get(pair, 2));
    return (struct replay){(uint64_t)rate, (unsigned)samples,
                           percent > 0 && percent <= UINT16_MAX ? (unsigned)percent : 0};
}

static bool is_slower(struct replay one, struct replay than)
{
    return one.samples && (!than.samples || one.rate < than.rate);
}

json_t *hf_replays_json(const struct hf_recovery_past *past, hf_replays_engine_fn engine_of)
{
    json_t *of = json_object(), *engines = json_object();
    for (size_t s = 0; s < past->count; s++) {
        const char *instance = past->samples[s].instance;
        if (!hf_recovery_tells_rate(&past->samples[s]) || json_object_get(of, instance))
            continue;
        const char *engine = engine_of(past->user, instance);
        if (!engine)
            continue;
        struct hf_recovery_estimate here;
        hf_recovery_expect(past, instance, 0, 0, &here);
        json_t *pair = json_pack("[I, i, i]", (json_int_t)here.rate, (int)here.rate_samples,
                                 (int)here.correction_percent);
        if (is_slower(replay_of(pair), replay_of(json_object_get(engines, engine))))
            (void)json_object_set(engines, engine, pair);
        (void)json_object_set_new(of, instance, pair);
    }
    return json_pack("{s:o, s:o}", "of", of, "engines", engines);
}

static struct replay choose(json_t *const told[HF_NODES_MAX], unsigned next, const char *part,
                            const char *key)
{
    struct replay slowest = {0};
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        if (!told[n])
            continue;
        const json_t *all = json_object_get(json_object_get(told[n], HF_REPLAYS_NOTE), part);
        struct replay one = replay_of(json_object_get(all, key));
        if (one.samples && n == next)
            return one;
        if (is_slower(one, slowest))
            slowest = one;
    }
    return slowest;
}

void hf_replays_choose(json_t *const told[HF_NODES_MAX], unsigned next, const char *instance,
                       const char *engine, struct hf_recovery_estimate *estimate)
{
    struct replay chosen = choose(told, next, "of", instance);
    if (!chosen.samples)
        chosen = choose(told, next, "engines", engine);
    if (chosen.samples)
        hf_recovery_measured(estimate, chosen.rate, chosen.samples);
    if (chosen.correction_percent)
        estimate->correction_percent = chosen.correction_percent;
}
