/* tested.c - records which base backup was last restored in a test. */
#include <string.h>

#include "base/clock.h"
#include "ship/jobs.h"

#define TESTED "tested.json"

int hf_tested_record(struct hf_ship *ship, const char *base_path)
{
    json_auto_t *record =
        json_pack("{s:s, s:I}", "base", basename(base_path), "time_ms", (json_int_t)hf_wall_ms());
    return hf_owner_check(ship) < 0 ? -EIO
                                    : hf_repo_write(record, ship->home, TESTED, true, &ship->error);
}

int hf_job_tested(struct hf_ship *ship, json_t *ret)
{
    (void)ret;
    hf_repo_use_cache(NULL);
    return hf_ship_become(ship) < 0
               ? -EIO
               : hf_tested_record(ship,
                                  hf_json_text(json_object_get(ship->order, "request"), "base"));
}

void hf_tested_describe(const struct hf_ship *ship, const json_t *newest, json_t *ret)
{
    json_auto_t *record = hf_repo_read(ship->user, hf_ship_path("%s/" TESTED, ship->home).text);
    hf_ship_set_number(ret, "tested_ms", hf_json_uint(record, "time_ms"));
    (void)json_object_set(
        ret, "tested_newest",
        json_boolean(newest && hf_json_is(record, "base", basename(hf_json_text(newest, "path")))));
}
