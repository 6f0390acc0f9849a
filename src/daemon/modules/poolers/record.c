#include "daemon/modules/poolers/record.h"

#include "base/json.h"

#define FINDINGS_MAX 8u
#define FOLLOWS_MAX 32u

static void set_number(json_t *object, const char *key, json_int_t number)
{
    (void)json_object_set_new(object, key, json_integer(number));
}

static bool is_reached(const json_t *answer)
{
    return hf_json_bool(answer, "reached");
}

static const json_t *obstacle_of(const json_t *answer)
{
    const json_t *findings = json_object_get(answer, "findings");
    for (size_t f = 0; f < json_array_size(findings); f++)
        if (hf_json_is(json_array_get(findings, f), "weight", "obstacle"))
            return json_array_get(findings, f);
    return NULL;
}

const json_t *hf_pause_obstacle(const json_t *answers)
{
    for (size_t a = 0; a < json_array_size(answers); a++)
        if (obstacle_of(json_array_get(answers, a)))
            return obstacle_of(json_array_get(answers, a));
    return NULL;
}

bool hf_pause_is_needed(const json_t *answers)
{
    for (size_t a = 0; a < json_array_size(answers); a++)
        if (!is_reached(json_array_get(answers, a)) ||
            hf_json_int(json_array_get(answers, a), "leads") > 0)
            return true;
    return false;
}

/* Keeps one finding per pooler and code, because the check and the pause report the same ones. */
static void add_finding(json_t *list, const char *label, const json_t *finding)
{
    for (size_t f = 0; f < json_array_size(list); f++)
        if (hf_json_is(json_array_get(list, f), "pooler", label) &&
            hf_json_is(json_array_get(list, f), "code", hf_json_text(finding, "code")))
            return;
    /* The original hint names a process ID, which might be reused by the time it is read. */
    bool over = hf_json_is(finding, "code", "long-transaction");
    if (json_array_size(list) < FINDINGS_MAX)
        (void)json_array_append_new(
            list,
            json_pack("{s:s, s:s, s:s, s:s}", "pooler", label, "code",
                      hf_json_text(finding, "code"), "text", hf_json_text(finding, "text"), "hint",
                      over ? "The pooler could not pause a client with a long-running transaction."
                           : hf_json_text(finding, "hint")));
}

static void merge_answers(json_t *record, const json_t *answers)
{
    for (size_t a = 0; a < json_array_size(answers); a++) {
        const json_t *answer = json_array_get(answers, a);
        const json_t *findings = json_object_get(answer, "findings");
        for (size_t f = 0; f < json_array_size(findings); f++)
            add_finding(json_object_get(record, "findings"), hf_json_text(answer, "label"),
                        json_array_get(findings, f));
        if (hf_json_int(answer, "waited_ms") > hf_json_int(record, "waited_ms"))
            set_number(record, "waited_ms", hf_json_int(answer, "waited_ms"));
    }
}

static bool contains(const json_t *array, const json_t *value)
{
    for (size_t k = 0; k < json_array_size(array); k++)
        if (json_equal(json_array_get(array, k), value))
            return true;
    return false;
}

/* Notes that record takes over the poolers of another pause and of its predecessors. */
static void follow(json_t *record, const json_t *earlier)
{
    json_t *follows = json_object_get(record, "follows");
    const json_t *inherited = json_object_get(earlier, "follows");
    for (size_t k = 0; k < json_array_size(inherited); k++)
        if (!contains(follows, json_array_get(inherited, k)))
            (void)json_array_append(follows, json_array_get(inherited, k));
    (void)json_array_append(follows, json_object_get(earlier, "stamp"));
    while (json_array_size(follows) > FOLLOWS_MAX)
        (void)json_array_remove(follows, 0);
}

/* A database counts as paused by an administrator only if no record claims it for Holdfast. */
static void hold(json_t *record, const char *label, const json_t *by_hand)
{
    json_t *held = json_object_get(record, "held"), *known = json_object_get(held, label);
    if (!known)
        (void)json_object_set_new(held, label, json_deep_copy(by_hand));
    for (size_t k = json_array_size(known); k-- > 0;)
        if (!contains(by_hand, json_array_get(known, k)))
            (void)json_array_remove(known, k);
}

json_t *hf_pause_combine(const json_t *newer, const json_t *older)
{
    json_t *held = json_object_get(older, "held"), *by_hand;
    const char *label;
    json_t *merged = json_deep_copy(newer);
    set_number(merged, "stamp", hf_json_int(newer, "stamp") + 1);
    follow(merged, older);
    (void)json_array_append(json_object_get(merged, "follows"), json_object_get(newer, "stamp"));
    json_object_foreach(held, label, by_hand)
    {
        hold(merged, label, by_hand);
    }
    return merged;
}

json_t *hf_pause_merge(const json_t *one, const json_t *other)
{
    const json_t *newer = hf_pause_is_newer(one, other) ? one : other;
    const json_t *older = newer == one ? other : one, *follows = json_object_get(newer, "follows");
    if (hf_pause_is_same_pause(one, other) || !json_object_size(json_object_get(older, "held")) ||
        !json_is_array(follows) || contains(follows, json_object_get(older, "stamp")))
        return NULL;
    return hf_pause_combine(newer, older);
}

json_t *hf_pause_unplanned(const json_t *before, json_t *instance, uint64_t wall_ms)
{
    json_int_t stamp = hf_json_int(before, "stamp") + 1;
    json_t *held = json_deep_copy(json_object_get(before, "held"));
    json_t *record =
        json_pack("{s:o, s:I, s:i, s:o, s:b, s:[], s:[]}", "instance", instance, "stamp",
                  stamp > (json_int_t)wall_ms ? stamp : (json_int_t)wall_ms, "turn", 0, "held",
                  held ? held : json_object(), "open", true, "findings", "follows");
    follow(record, before);
    return record;
}

json_t *hf_pause_begin(const json_t *before, json_t *instance, const json_t *answers,
                       uint64_t wall_ms)
{
    json_t *record = hf_pause_unplanned(before, instance, wall_ms);
    json_int_t count = 0;
    for (size_t a = 0; a < json_array_size(answers); a++) {
        const json_t *answer = json_array_get(answers, a);
        if (!is_reached(answer) || hf_json_int(answer, "leads") == 0)
            continue;
        hold(record, hf_json_text(answer, "label"), json_object_get(answer, "by_hand"));
        count++;
    }
    (void)json_object_set_new(record, "planned", json_true());
    set_number(record, "poolers", count);
    set_number(record, "waited_ms",
               hf_pause_is_open(before) ? hf_json_int(before, "waited_ms") : 0);
    merge_answers(record, answers);
    return record;
}

json_t *hf_pause_updated(const json_t *record, const json_t *answers)
{
    json_t *next = json_deep_copy(record);
    set_number(next, "turn", hf_json_int(record, "turn") + 1);
    merge_answers(next, answers);
    return next;
}

json_t *hf_pause_released(const json_t *record, const json_t *answers, uint32_t generation)
{
    json_t *next = hf_pause_updated(record, answers), *held = json_object();
    json_int_t count = 0;
    (void)json_object_del(next, "owed");
    for (size_t a = 0; a < json_array_size(answers); a++) {
        const json_t *answer = json_array_get(answers, a);
        json_t *ours =
            json_object_get(json_object_get(next, "held"), hf_json_text(answer, "label"));
        count += is_reached(answer) && hf_json_int(answer, "leads") > 0;
        if (!ours || is_reached(answer))
            continue;
        (void)json_object_set(held, hf_json_text(answer, "label"), ours);
        (void)json_object_set_new(next, "owed", json_deep_copy(obstacle_of(answer)));
    }
    (void)json_object_set_new(next, "held", held);
    (void)json_object_set_new(next, "open", json_false());
    set_number(next, "generation", generation);
    if (!hf_json_bool(record, "planned") && hf_pause_is_open(record))
        set_number(next, "poolers", count);
    return next;
}

void hf_pause_into_task(const json_t *record, json_t *task, bool only)
{
    json_t *poolers = json_object_get(task, "poolers");
    for (size_t p = json_array_size(poolers); p-- > 0;) {
        json_t *pooler = json_array_get(poolers, p);
        const json_t *by_hand =
            json_object_get(json_object_get(record, "held"), hf_json_text(pooler, "label"));
        if (by_hand)
            (void)json_object_update_new(
                pooler, json_pack("{s:b, s:o}", "held", true, "by_hand", json_deep_copy(by_hand)));
        else if (only)
            (void)json_array_remove(poolers, p);
    }
}

bool hf_pause_is_open(const json_t *record)
{
    return hf_json_bool(record, "open");
}

bool hf_pause_has_missed(const json_t *record)
{
    const json_t *findings = json_object_get(record, "findings");
    bool missed = false;
    for (size_t f = 0; f < json_array_size(findings); f++)
        missed |= !hf_json_is(json_array_get(findings, f), "code", "by-hand");
    return missed && hf_json_bool(record, "planned");
}

static size_t held_count(const json_t *record)
{
    return json_object_size(json_object_get(record, "held"));
}

bool hf_pause_needs_resume(const json_t *record)
{
    return hf_pause_is_open(record) || held_count(record) > 0;
}

bool hf_pause_is_same_pause(const json_t *record, const json_t *other)
{
    return hf_json_int(record, "stamp") == hf_json_int(other, "stamp");
}

/* Fewer paused poolers outrank a later turn, so repeated failures cannot undo another node's
 * RESUME. */
bool hf_pause_is_newer(const json_t *record, const json_t *than)
{
    if (!hf_pause_is_same_pause(record, than))
        return hf_json_int(record, "stamp") > hf_json_int(than, "stamp");
    if (held_count(record) != held_count(than))
        return held_count(record) < held_count(than);
    if (hf_json_int(record, "turn") != hf_json_int(than, "turn"))
        return hf_json_int(record, "turn") > hf_json_int(than, "turn");
    return hf_json_int(record, "waited_ms") > hf_json_int(than, "waited_ms");
}

const char *hf_pause_instance(const json_t *record)
{
    const char *name = hf_json_text(json_object_get(record, "instance"), "name");
    bool whole = name[0] && !name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789_-")] &&
                 hf_json_int(record, "stamp") > 0 &&
                 json_is_object(json_object_get(record, "held"));
    return whole ? name : NULL;
}

static json_t *sentence(const json_t *record)
{
    long long count = hf_json_int(record, "poolers");
    const char *s = count == 1 ? "" : "s";
    if (!hf_json_bool(record, "planned"))
        return json_sprintf("%lld pooler%s told to reconnect immediately", count,
                            count == 1 ? " was" : "s were");
    if (count == 0)
        return json_string("no pooler paused its clients");
    if (hf_pause_needs_resume(record))
        return json_sprintf("%zu pooler%s might still be paused", held_count(record),
                            held_count(record) == 1 ? "" : "s");
    if (hf_json_int(record, "waited_ms") == 0)
        return json_sprintf("%lld pooler%s paused; no client had to wait", count, s);
    return json_sprintf("%lld pooler%s paused; the longest wait was %.2f s", count, s,
                        (double)hf_json_int(record, "waited_ms") / 1000);
}

json_t *hf_pause_summary(const json_t *record)
{
    const json_t *findings = json_object_get(record, "findings");
    if (hf_json_int(record, "poolers") == 0 && json_array_size(findings) == 0)
        return NULL;
    json_t *summary = json_pack("{s:s*, s:o, s:o}", "instance", hf_pause_instance(record), "text",
                                sentence(record), "findings", json_deep_copy(findings));
    set_number(summary, "count", hf_json_int(record, "poolers"));
    (void)json_object_set_new(summary, "resumed", json_boolean(!hf_pause_needs_resume(record)));
    if (hf_json_bool(record, "planned"))
        set_number(summary, "longest_wait_ms", hf_json_int(record, "waited_ms"));
    return summary;
}
