/* history_pages.c - joins the pages of a history query. */
#include "base/json.h"
#include "cli/answer.h"
#include "cli/diagnose/diagnose.h"

static json_t *page_request(const char *instance, int64_t since_s, int64_t before)
{
    since_s = since_s < 1 ? 1 : since_s > UINT32_MAX ? UINT32_MAX : since_s;
    return json_pack("{s:s, s:s*, s:i, s:I, s:o*}", "verb", "history", "instance", instance,
                     "count", (int)HF_HISTORY_MAX, "since_s", (json_int_t)since_s, "before",
                     before ? json_integer(before) : NULL);
}

int hf_history_since(const char *instance, int64_t since_ms, size_t limit, json_t **ret_reply)
{
    json_auto_t *records = json_array();
    limit = limit ? limit : SIZE_MAX;
    for (int64_t before = 0;;) {
        json_auto_t *reply = NULL;
        int code = hf_answer_get(page_request(instance, since_ms / 1000, before), &reply);
        if (code != HF_EXIT_OK)
            return code;
        json_t *data = json_object_get(reply, "data"), *page = json_object_get(data, "records");
        for (size_t k = json_array_size(page); k-- > 0 && json_array_size(records) < limit;)
            if (hf_json_int(json_array_get(page, k), "time_ms") >= since_ms)
                (void)json_array_insert(records, 0, json_array_get(page, k));
        before = hf_json_int(data, "before");
        if (before && json_array_size(records) < limit)
            continue;
        (void)json_object_set(data, "records", records);
        (void)json_object_del(data, "before");
        *ret_reply = json_incref(reply);
        return HF_EXIT_OK;
    }
}
