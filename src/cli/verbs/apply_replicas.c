/* apply_replicas.c - reads the obstacles from status, because only the replica's node can test its
 * credentials, backup tools and connection to the primary. */
#include "cli/verbs/apply_replicas.h"

#include <poll.h>

#include "base/clock.h"
#include "base/json.h"
#include "cli/progress.h"
#include "cli/verbs/apply_members.h"

#define WAIT_MS 15000U
#define POLL_MS 250

/* Returns false if the replica has not reported yet. */
static bool check_replica(const json_t *instances, const json_t *instance, json_t *warnings)
{
    const json_t *copy = json_object_get(instance, "copy");
    const json_t *primary = hf_json_named(instances, hf_json_text(copy, "leader"));
    const char *name = hf_json_text(instance, "name");
    const char *text = hf_json_text(copy, "text");
    if (!hf_json_is(copy, "role", "copy") || hf_json_bool(copy, "made") ||
        !hf_json_bool(instance, "wanted") || hf_json_is(instance, "phase", "stranded") ||
        !hf_json_is(primary, "phase", "online"))
        return true;
    if (!hf_json_is(copy, "start", "blocked"))
        return text[0] && !hf_json_is(copy, "start", "connecting");
    (void)json_array_append_new(
        warnings,
        json_pack(
            "{s:s, s:s, s:o, s:s}", "code", "engine-starts", "instance", name, "text",
            json_sprintf("replica %s cannot be built yet: %s", name, text), "hint",
            "The build starts automatically once the cause is fixed. Follow it with: holdfast "
            "status"));
    return true;
}

static bool check_replicas(json_t *warnings)
{
    json_auto_t *status = hf_apply_status();
    if (!status)
        return true; /* the configuration is stored, so apply still succeeds */
    const json_t *instances = json_object_get(status, "instances");
    bool reported = true;
    (void)json_array_clear(warnings);
    for (size_t i = 0; i < json_array_size(instances); i++)
        reported &= check_replica(instances, json_array_get(instances, i), warnings);
    return reported;
}

void hf_apply_check_replicas(json_t *data)
{
    json_auto_t *warnings = json_array();
    struct hf_progress progress = hf_progress_begin();
    uint64_t until_ms = hf_monotonic_ms() + WAIT_MS;
    while (!check_replicas(warnings) && hf_left_ms(until_ms)) {
        hf_progress_say(&progress, "configuration stored; checking that new replicas can be built");
        (void)poll(NULL, 0, POLL_MS);
    }
    hf_progress_end(&progress);
    if (json_array_size(warnings) &&
        json_array_extend(json_object_get(data, "warnings"), warnings) < 0)
        (void)json_object_set(data, "warnings", warnings);
}
