/* status_poll.c - reads the status of all instances and members repeatedly. */
#include "cli/verbs/status_poll.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/json.h"
#include "cli/answer.h"

#define POLL_MS 250U

static void add_named(json_t *servers, const json_t *list)
{
    for (size_t k = 0; k < json_array_size(list); k++)
        (void)json_object_set(servers, hf_json_text(json_array_get(list, k), "name"),
                              json_array_get(list, k));
}

int hf_status_servers(json_t **servers)
{
    json_t *reply = NULL;
    int code = hf_answer_get(json_pack("{s:s}", "verb", "status"), &reply);
    if (code != HF_EXIT_OK)
        return code;
    const json_t *instances = json_object_get(json_object_get(reply, "data"), "instances");
    json_decref(*servers);
    *servers = json_object();
    add_named(*servers, instances);
    for (size_t k = 0; k < json_array_size(instances); k++)
        add_named(*servers, json_object_get(json_array_get(instances, k), "members"));
    json_decref(reply);
    return HF_EXIT_OK;
}

int hf_status_poll(json_t **servers, uint64_t until_ms)
{
    if (hf_monotonic_ms() >= until_ms)
        return HF_EXIT_TIMED_OUT;
    (void)hf_file_wait(-1, 0, hf_monotonic_ms() + POLL_MS);
    return hf_status_servers(servers);
}
