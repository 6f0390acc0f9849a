/* Log shipping, marks and the restore drill, as `status` has them. */
#include "web/metrics_text.h"

static const struct {
    const char *name, *key;
    double per;
    const char *help;
} rows[] = {
    {"shipping_lag_seconds", "lag_ms", 1000,
     "Age of the oldest completed WAL or binary log file that is not archived."},
    {"shipping_waiting_bytes", "waiting_bytes", 1,
     "Size of the completed WAL or binary log files that are not archived."},
    {"shipping_used_bytes", "used_bytes", 1,
     "Space that the instance uses in the backup directory."},
    {"shipping_free_bytes", "free_bytes", 1, "Free space in the backup directory."},
    {"shipping_base_timestamp_seconds", "base_ms", 1000, "Time of the latest base backup."},
    {"shipping_verified_timestamp_seconds", "verified_ms", 1000,
     "Time of the last full verification of the backup files."},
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
                             hf_json_text(one, "name"), NULL);
        }
    }
    hf_metrics_family(m, "shipping_fails",
                      "Whether archiving or base backups of the instance are failing.");
    HF_METRICS_EACH(one, list)
    {
        hf_metrics_put(m, hf_json_text(one, "fault")[0] || hf_json_text(one, "base_fault")[0],
                       "name", hf_json_text(one, "name"), NULL);
    }
    hf_metrics_family(m, "last_mark_timestamp_seconds", "Time of the latest restore point.");
    hf_metrics_known(m, json_object_get(json_object_get(shipping, "mark"), "time_ms"), 1000, NULL);
    hf_metrics_family(m, "restore_drill_timestamp_seconds",
                      "Time when the last restore test ended.");
    hf_metrics_known(m, json_object_get(drill, "time_ms"), 1000, NULL);
    hf_metrics_family(m, "restore_drill_passed", "Whether the last restore test passed.");
    if (json_is_integer(json_object_get(drill, "time_ms")))
        hf_metrics_put(m, !hf_json_text(drill, "fault")[0], NULL);
}
