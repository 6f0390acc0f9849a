/* Log shipping, marks and the restore drill, as `status` has them. */
#include "web/metrics_text.h"

static const struct {
    const char *name, *key;
    double per;
    const char *help;
} rows[] = {
    {"shipping_lag_seconds", "lag_ms", 1000,
     "Age of the oldest finished log file that is not shipped."},
    {"shipping_waiting_bytes", "waiting_bytes", 1, "Finished log that is not shipped."},
    {"shipping_used_bytes", "used_bytes", 1, "What the instance has in the shipping folder."},
    {"shipping_free_bytes", "free_bytes", 1, "What is free in the shipping folder."},
    {"shipping_base_timestamp_seconds", "base_ms", 1000, "When its newest base backup was taken."},
};

void hf_metrics_shipping(struct hf_metrics *m)
{
    const json_t *shipping = json_object_get(m->picture->status, "shipping"), *one = NULL;
    const json_t *list = json_object_get(shipping, "instances");
    const json_t *drill = json_object_get(shipping, "drill");
    for (size_t r = 0; r < sizeof(rows) / sizeof(rows[0]); r++) {
        hf_metrics_family(m, rows[r].name, rows[r].help);
        HF_METRICS_EACH(one, list)
        {
            hf_metrics_known(m, json_object_get(one, rows[r].key), rows[r].per, "name",
                             hf_metrics_text(one, "name"), NULL);
        }
    }
    hf_metrics_family(m, "shipping_fails",
                      "1 while its log, or its base backup, cannot be shipped.");
    HF_METRICS_EACH(one, list)
    {
        hf_metrics_put(m, hf_metrics_text(one, "fault")[0] || hf_metrics_text(one, "base_fault")[0],
                       "name", hf_metrics_text(one, "name"), NULL);
    }
    hf_metrics_family(m, "last_mark_timestamp_seconds", "When the newest mark was made.");
    hf_metrics_known(m, json_object_get(json_object_get(shipping, "mark"), "time_ms"), 1000, NULL);
    hf_metrics_family(m, "restore_drill_timestamp_seconds", "When the last restore drill ended.");
    hf_metrics_known(m, json_object_get(drill, "time_ms"), 1000, NULL);
    hf_metrics_family(m, "restore_drill_passed", "Whether it restored its mark.");
    if (json_is_integer(json_object_get(drill, "time_ms")))
        hf_metrics_put(m, !hf_metrics_text(drill, "fault")[0], NULL);
}
