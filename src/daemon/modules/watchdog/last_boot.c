/*
 * last_boot.c - how this computer went down the last time.
 *
 * Happy path: a file names the boot that the daemon runs in; whoever stops in order removes it. One
 * that is found and names another boot tells that the computer went down without: the reason stands
 * in it when the daemon knew that the watchdog would fire, else the watchdog itself may know. When
 * the cluster has noticed that this node is back, all nodes are told (asked.c).
 * Failure modes: for a daemon that hung or was killed watchdog_note.c leaves the reason. Where the
 * whole computer or its disk stood still, only that it was not in order is known. The file cannot
 * be written: nothing is told.
 */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "daemon/modules/audit/audit.h"
#include "daemon/modules/watchdog/internal.h"
#include "daemon/modules/watchdog/note.h"

#define BOOT_ID "/proc/sys/kernel/random/boot_id"
#define NOTICED_S 60u /* until this node is known to be back; later it never was away */

static void read_boot(char boot[BOOT_SIZE])
{
    (void)hf_file_text(BOOT_ID, boot, BOOT_SIZE);
    boot[strcspn(boot, "\n")] = '\0';
}

static void write_down(const struct hf_last_end *last, const char *why)
{
    char text[256];
    (void)snprintf(text, sizeof(text), "%s\n%s\n", last->boot, why);
    hf_host_persist(last->host, last->path, text, 0600, NULL, NULL);
}

/* Leaves the boot in text, and returns why the watchdog was not fed any more; NULL: no such file.
 */
static const char *read_end(const char *path, char *text, size_t size)
{
    char *why = hf_file_text(path, text, size) > 0 ? strchr(text, '\n') : NULL;
    if (!why)
        return NULL;
    *why++ = '\0';
    why[strcspn(why, "\n")] = '\0';
    return why;
}

static void look_back(struct hf_last_end *last)
{
    char boot[256], noted_boot[256];
    const char *why = read_end(last->path, boot, sizeof(boot));
    const char *noted = read_end(last->note_path, noted_boot, sizeof(noted_boot));
    if (!why || !last->boot[0] || strcmp(boot, last->boot) == 0)
        return;
    if (!why[0] && noted && strcmp(noted_boot, boot) == 0)
        why = noted;
    if (why[0])
        (void)snprintf(last->how, sizeof(last->how), "reset by its watchdog: %.40s", why);
    else if (hf_watchdog_fired(last->device))
        (void)snprintf(last->how, sizeof(last->how), "reset by its watchdog");
    else
        (void)snprintf(last->how, sizeof(last->how), "after a power cut, a crash or a reset");
    hf_log("this host restarted without a clean shutdown (%s)", last->how);
}

void hf_last_end_open(struct hf_last_end *last, const char *state_dir)
{
    last->up_ms = hf_wall_ms() - hf_boottime_ms();
    (void)snprintf(last->path, sizeof(last->path), "%s/running", state_dir);
    (void)snprintf(last->note_path, sizeof(last->note_path), "%s/unfed", state_dir);
    read_boot(last->boot);
    look_back(last);
    write_down(last, "");
    last->note = last->device->fd < 0 ? -1 : hf_watchdog_note_start(last->note_path, last->boot);
    hf_last_end_fed(last);
}

void hf_last_end_close(struct hf_last_end *last)
{
    if (last->note >= 0) {
        hf_watchdog_note_fed(last->note, 0);
        (void)close(last->note);
    }
}

void hf_last_end_unfed(struct hf_last_end *last, const char *why)
{
    if (!last->unfed && last->device->fd >= 0)
        write_down(last, why);
    last->unfed = true;
}

void hf_last_end_fed(struct hf_last_end *last)
{
    /* A quarter of its time is left for the disk. */
    const struct hf_watchdog *dog = last->device;
    hf_watchdog_note_fed(last->note, dog->fd < 0 ? 0 : dog->timeout_s * 750);
    if (!last->unfed || last->host->stopping)
        return;
    write_down(last, "");
    last->unfed = false;
}

/* "db1 is up", since this boot. */
static const struct hf_history_record *return_of(const struct hf_last_end *last)
{
    const struct hf_state *state = hf_core_state(last->host->core);
    uint64_t kept = state->history_count < HF_HISTORY_MAX ? state->history_count : HF_HISTORY_MAX;
    for (uint64_t n = 1; n <= kept; n++) {
        const struct hf_history_record *record =
            &state->history[(state->history_count - n) % HF_HISTORY_MAX];
        if (record->wall_ms < last->up_ms)
            return NULL;
        if (record->type == HF_CHANGE_NODE_UP && record->node == hf_core_self(last->host->core))
            return record;
    }
    return NULL;
}

void hf_last_end_follow(struct hf_last_end *last)
{
    if (!last->how[0] || hf_core_condition(last->host->core) != HF_CORE_MEMBER)
        return;
    const struct hf_history_record *record = return_of(last);
    if (record)
        hf_audit_annotate(last->host, record, last->how);
    if (record || ++last->seconds >= NOTICED_S)
        last->how[0] = '\0';
}
