/* trust.c - reads status. Who has sent it was settled by TLS. */
#include "guard/trust.h"

#include <stdio.h>

#include "base/json.h"

/* The clocks of two nodes, and ours, are compared only beyond this. */
#define CLOCKS_MS 60000

uint64_t hf_guard_stamp(uint64_t stamp, const char *text)
{
    stamp ^= 0xcbf29ce484222325u; /* FNV-1a, with the NUL */
    do
        stamp = (stamp ^ (unsigned char)*text) * 0x100000001b3u;
    while (*text++);
    return (stamp >> 12) + HF_GUARD_FIRST_STAMP;
}

enum hf_guard_trust hf_guard_trust(const json_t *status, const char *cluster, int64_t *decisions,
                                   struct hf_error *why_not)
{
    const json_t *about = json_object_get(status, "cluster");
    const char *state = hf_json_text(json_object_get(status, "self"), "state");
    int64_t has = hf_json_int(about, "decisions");
    if (!json_is_integer(json_object_get(about, "decisions")) ||
        !json_is_array(json_object_get(status, "instances"))) {
        hf_error_set(why_not, "the node's response is not a Holdfast status report");
    } else if (strcmp(state, "up") != 0 || !hf_json_bool(about, "quorate") ||
               !hf_json_bool(about, "current")) {
        hf_error_set(why_not,
                     "the node lacks quorum or the current cluster state (node state: %.32s)",
                     state);
    } else if (cluster[0] && !hf_json_is(about, "name", cluster)) {
        hf_error_set(why_not, "the node belongs to cluster '%.64s', not '%s'",
                     hf_json_text(about, "name"), cluster);
    } else if (has < *decisions) {
        hf_error_set(why_not, "the node's cluster state is older than a state seen earlier. If the "
                              "cluster was rolled back on purpose, give holdfast-guard a new API "
                              "token so that it forgets the newer state");
        return HF_TRUST_BEHIND;
    } else {
        *decisions = has;
        return HF_TRUST_YES;
    }
    return HF_TRUST_NO;
}

bool hf_guard_trust_routes(const json_t *routes, const char *cluster, int64_t *decisions)
{
    if (!json_is_object(json_object_get(routes, "instances")) ||
        !hf_json_is(routes, "cluster", cluster) || hf_json_int(routes, "decisions") < *decisions)
        return false;
    *decisions = hf_json_int(routes, "decisions");
    return true;
}

uint64_t hf_guard_serves(const json_t *status, const char *name, const json_t **ret_instance)
{
    const json_t *one = hf_json_named(json_object_get(status, "instances"), name);
    const json_t *copy = json_object_get(one, "copy");
    bool root = hf_json_is(copy, "source", name) && name[0];
    char incarnation[128];
    if (root) /* its clients are those of whoever leads, and want to write */
        one = hf_json_named(json_object_get(status, "instances"), hf_json_text(copy, "leader"));
    *ret_instance = one;
    if (!one)
        return HF_GUARD_UNKNOWN;
    if (!hf_json_is(one, "phase", "online") ||
        (root && !hf_json_is(json_object_get(one, "copy"), "role", "primary")))
        return HF_GUARD_DOWN;
    (void)snprintf(incarnation, sizeof(incarnation), "%.64s %lld %lld", hf_json_text(one, "owner"),
                   (long long)hf_json_int(one, "generation"),
                   (long long)hf_json_int(one, "attempt"));
    uint64_t stamp = hf_guard_stamp(0, incarnation);
    bool other = !hf_json_is(one, "name", name); /* it counts its own generations */
    return other ? hf_guard_stamp(stamp, hf_json_text(one, "name")) : stamp;
}

static int64_t served_ms(const json_t *status, const json_t *instance)
{
    int64_t now = hf_json_int(status, "time_ms"), since = hf_json_int(instance, "since_ms");
    return since > 0 && now > since && now - since > CLOCKS_MS ? now - since - CLOCKS_MS : 0;
}

/* An instance that there is not keeps nothing paused, and does not hide the others. */
struct hf_guard_need hf_guard_need(const json_t *status, const struct hf_guard_rule *rule,
                                   int64_t now_ms)
{
    uint64_t sum = 0;
    int64_t least_ms = INT64_MAX;
    for (unsigned n = 0; n < rule->need_count; n++) {
        const json_t *instance = NULL;
        uint64_t stamp = hf_guard_serves(status, rule->needs[n], &instance);
        if (stamp == HF_GUARD_DOWN)
            return (struct hf_guard_need){.stamp = HF_GUARD_DOWN};
        if (stamp == HF_GUARD_UNKNOWN)
            continue;
        sum += hf_guard_stamp(stamp, rule->needs[n]);
        if (served_ms(status, instance) < least_ms)
            least_ms = served_ms(status, instance);
    }
    return sum ? (struct hf_guard_need){sum, now_ms - least_ms}
               : (struct hf_guard_need){.stamp = HF_GUARD_UNKNOWN};
}
