/* Which base backup serves a cut, and what may be deleted. */
#include <string.h>

#include "ship/jobs.h"

bool hf_base_serves(const json_t *base, const json_t *cut)
{
    json_int_t line = hf_json_int(base, "line"), end = hf_json_int(base, "position");
    json_int_t left =
        hf_json_int(json_object_get(cut, "forks"), hf_ship_path("%lld", (long long)line).text);
    return hf_json_is(base, "layout", hf_json_text(cut, "layout")) &&
           end <= (line == hf_json_int(cut, "line") ? hf_json_int(cut, "position") : left);
}

json_t *hf_base_for(const json_t *bases, const json_t *cut)
{
    for (size_t b = json_array_size(bases); b-- > 0;)
        if (hf_base_serves(json_array_get(bases, b), cut))
            return json_array_get(bases, b);
    return NULL;
}

void hf_retention_correct_dates(json_t *bases, uint64_t now_ms)
{
    uint64_t latest_ms = 0;
    for (size_t b = 0; b < json_array_size(bases); b++) {
        uint64_t time_ms = hf_json_uint(json_array_get(bases, b), "time_ms");
        if (time_ms < latest_ms)
            hf_ship_set_number(json_array_get(bases, b), "time_ms", latest_ms);
        else if (time_ms <= now_ms)
            latest_ms = time_ms;
    }
}

static void keep(json_t *spans, json_t *base, const char *last)
{
    (void)json_object_set(base, "kept", json_true());
    (void)json_array_append_new(
        spans, json_pack("{s:s, s:s*}", "first", hf_json_text(base, "first"), "last", last));
}

json_t *hf_retention(json_t *bases, const json_t *cuts, uint64_t since_ms)
{
    json_t *spans = json_array();
    bool covered = false;
    for (size_t b = json_array_size(bases); !covered && b-- > 0;) {
        keep(spans, json_array_get(bases, b), NULL);
        covered = hf_json_uint(json_array_get(bases, b), "time_ms") <= since_ms &&
                  !json_object_get(json_array_get(bases, b), "damaged");
    }
    for (size_t c = 0; c < json_array_size(cuts); c++) {
        covered = false;
        for (size_t b = json_array_size(bases); !covered && b-- > 0;) {
            json_t *base = json_array_get(bases, b);
            if (!hf_base_serves(base, json_array_get(cuts, c)))
                continue;
            keep(spans, base, hf_json_text(json_array_get(cuts, c), "file"));
            covered = !json_object_get(base, "damaged");
        }
    }
    for (size_t b = 0; b < json_array_size(bases); b++) {
        json_t *base = json_array_get(bases, b);
        if (json_object_get(base, "pinned"))
            keep(spans, base, hf_json_text(base, "pinned"));
    }
    return spans;
}

bool hf_retention_keeps(const struct hf_shipper *shipper, const json_t *spans, const char *file)
{
    json_int_t line, of_span;
    uint64_t place = shipper->sequence(file, &line);
    bool kept = place == 0 || json_array_size(spans) == 0;
    for (size_t s = 0; !kept && s < json_array_size(spans); s++) {
        const json_t *span = json_array_get(spans, s);
        const char *last = hf_json_text(span, "last");
        kept = place >= shipper->sequence(hf_json_text(span, "first"), &of_span) &&
               of_span == line && (!last[0] || place <= shipper->sequence(last, &of_span));
    }
    return kept;
}
