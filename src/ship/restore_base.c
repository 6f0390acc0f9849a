/* restore_base.c - chooses the base backup from which a restore starts. */
#include <string.h>

#include "ship/jobs.h"

int hf_restore_scan(struct hf_ship *ship, const json_t *base, json_t *cut)
{
    json_auto_t *point = json_deep_copy(cut);
    (void)json_object_set(point, "first", json_object_get(base, "first"));
    (void)json_object_set(point, "position", json_object_get(base, "position"));
    (void)json_object_set(point, "base_settings", json_object_get(base, "settings"));
    if (hf_store_shipper(ship)->locate(ship, HF_SHIP_LATEST, point) < 0)
        return -EIO;
    (void)json_object_set(cut, "settings", json_object_get(point, "settings"));
    return 0;
}

/* An "immediate" cut means the end of whichever base backup is restored. */
static bool reaches(struct hf_verifier *verifier, const json_t *older, json_t *cut)
{
    return older && !json_object_get(older, "damaged") && !hf_json_bool(cut, "immediate") &&
           hf_verify_log(verifier, older, cut) == HF_LOG_COMPLETE &&
           hf_verify_keys(verifier, older, cut) == 0 &&
           (verifier->ship->by_commands || hf_restore_scan(verifier->ship, older, cut) == 0);
}

const json_t *hf_restore_base(struct hf_verifier *verifier, const json_t *bases, json_t *cut)
{
    const char *named = hf_json_text(verifier->ship->order, "from_base");
    const char *staged = hf_json_text(verifier->ship->order, "staged_base");
    json_auto_t *allowed = json_array();
    json_auto_t *preferred = json_array();
    for (size_t b = 0; b < json_array_size(bases); b++) {
        json_t *base = json_array_get(bases, b);
        if (named[0] && strcmp(named, basename(hf_json_text(base, "path"))) != 0)
            continue;
        (void)json_array_append(allowed, base);
        if (!json_object_get(base, "corrupt") && (!staged[0] || hf_json_is(base, "path", staged)))
            (void)json_array_append(preferred, base);
    }
    const json_t *newest = hf_verify_base_for(verifier, allowed, cut);
    const json_t *older = hf_verify_base_for(verifier, preferred, cut);
    return older != newest && reaches(verifier, older, cut) ? older : newest;
}
