/* restore_progress.c - reports a restore's progress, and keeps retention suspended meanwhile. */
#include <stdio.h>

#include "base/clock.h"
#include "ship/jobs.h"

#define PRINT_MS 10000U

void hf_restore_say(const struct hf_ship *ship, const char *text)
{
    if (hf_json_bool(ship->order, "progress"))
        (void)fprintf(stderr, "%s: %s\n", ship->name, text);
    if (json_object_get(ship->order, "action") || hf_json_bool(ship->order, "is_test")) {
        json_auto_t *line = json_pack("{s:s}", "progress", text); /* holdfastd relays it */
        hf_job_say(line);
    }
}

/* Each monitor is a new process. A command prints less often the longer it runs. */
void hf_restore_report(void *user, const char *text)
{
    static uint64_t began_ms;
    static uint64_t printed_ms;
    static uint64_t marked_ms;
    const struct hf_ship *ship = user;
    uint64_t now_ms = hf_monotonic_ms();
    if (!began_ms)
        began_ms = printed_ms = marked_ms = now_ms;
    if (hf_ship_is_remote(ship->home) && now_ms > marked_ms + HF_SHIP_RESTORE_MS / 2) {
        (void)hf_store_mark_restore(ship);
        marked_ms += HF_SHIP_RESTORE_MS / 4;
    }
    if (!text || (hf_json_bool(ship->order, "progress") &&
                  now_ms < printed_ms + PRINT_MS + (now_ms - began_ms) / 20))
        return;
    printed_ms = now_ms;
    hf_restore_say(ship, text);
}
