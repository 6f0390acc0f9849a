/*
 * clock.c - the time that retention goes by.
 *
 * A system clock that is years ahead would expire every backup at once. The retention clock follows
 * the system clock at no more than twice the speed of the node's uptime. It is stored with the
 * backups, so a reboot or a failover does not reset it.
 */
#include <string.h>

#include "base/clock.h"
#include "base/file.h"
#include "ship/jobs.h"

#define CATCH_UP_FACTOR 2u

uint64_t hf_retention_advance(json_t *clock, const char *boot, uint64_t uptime_ms, uint64_t wall_ms)
{
    uint64_t last_ms = hf_json_uint(clock, "time_ms"), limit_ms = last_ms;
    uint64_t last_uptime_ms = hf_json_uint(clock, "uptime_ms");
    if (last_uptime_ms && uptime_ms > last_uptime_ms && hf_json_is(clock, "boot", boot))
        limit_ms += CATCH_UP_FACTOR * (uptime_ms - last_uptime_ms);
    uint64_t now_ms = wall_ms < limit_ms ? wall_ms : limit_ms;
    hf_ship_set_number(clock, "time_ms", now_ms > last_ms ? now_ms : last_ms);
    hf_ship_set_number(clock, "uptime_ms", uptime_ms);
    hf_ship_set_text(clock, "boot", boot);
    return now_ms;
}

static uint64_t newest_ms(json_t *list)
{
    json_int_t time_ms = hf_json_int(json_array_get(list, json_array_size(list) - 1), "time_ms");
    json_decref(list);
    return (uint64_t)time_ms;
}

/* A new clock starts at the newest base backup, or else at the newest restore point. */
static json_t *new_clock(struct hf_ship *ship, uint64_t wall_ms)
{
    json_auto_t *unread = json_array();
    uint64_t time_ms = newest_ms(hf_store_bases(ship));
    if (!time_ms)
        time_ms =
            newest_ms(hf_store_marks(ship, hf_json_text(ship->order, "cluster_home"), unread));
    return json_pack("{s:I}", "time_ms",
                     (json_int_t)(time_ms && time_ms < wall_ms ? time_ms : wall_ms));
}

uint64_t hf_retention_now(struct hf_ship *ship)
{
    char boot[37];
    uint64_t wall_ms = hf_wall_ms();
    json_auto_t *clock =
        hf_repo_read(ship->user, hf_ship_path("%s/" HF_SHIP_CLOCK, ship->home).text);
    if (!clock)
        clock = new_clock(ship, wall_ms);
    (void)hf_file_text("/proc/sys/kernel/random/boot_id", boot, sizeof(boot));
    uint64_t now_ms = hf_retention_advance(clock, boot, hf_boottime_ms(), wall_ms);
    /* Retention must also run when the file system is full. */
    (void)hf_repo_write(clock, ship->home, HF_SHIP_CLOCK, true, NULL);
    return now_ms;
}
