/*
 * last_boot.c - explains an unclean shutdown of this host in history.
 *
 * The file `running` holds the boot ID and is removed by a clean stop, so another boot's ID means
 * an unclean shutdown. The daemon adds a reason when it expects a watchdog reset, and note.c
 * records one if the daemon hung or was killed. Otherwise the watchdog device might know. If the
 * host or its disk stalled, the cause is unknown. Without the file, nothing is reported.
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
#define NOTICED_S 60u /* how long to wait for the node-up record */

static void read_boot(char boot[BOOT_SIZE])
{
    (void)hf_file_text(BOOT_ID, boot, BOOT_SIZE);
    boot[strcspn(boot, "\n")] = '\0';
}

static void save(const struct hf_last_boot *last, const char *why)
{
    char text[256];
    (void)snprintf(text, sizeof(text), "%s\n%s\n", last->boot, why);
    hf_host_persist(last->host, last->path, text, 0600, NULL, NULL);
}

/* Puts the boot ID in text. Returns why feeding stopped, or NULL if there is no file. */
static const char *read_end(const char *path, char *text, size_t size)
{
    char *why = hf_file_text(path, text, size) > 0 ? strchr(text, '\n') : NULL;
    if (!why)
        return NULL;
    *why++ = '\0';
    why[strcspn(why, "\n")] = '\0';
    return why;
}

static void find_cause(struct hf_last_boot *last)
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
    hf_log_warning("this host restarted without a clean shutdown (%s)", last->how);
}

void hf_last_boot_open(struct hf_last_boot *last, const char *state_dir)
{
    last->up_ms = hf_wall_ms() - hf_boottime_ms();
    (void)snprintf(last->path, sizeof(last->path), "%s/running", state_dir);
    (void)snprintf(last->note_path, sizeof(last->note_path), "%s/unfed", state_dir);
    read_boot(last->boot);
    find_cause(last);
    save(last, "");
    last->note = last->device->fd < 0 ? -1 : hf_watchdog_note_start(last->note_path, last->boot);
    hf_last_boot_fed(last);
}

void hf_last_boot_close(struct hf_last_boot *last)
{
    if (last->note >= 0) {
        hf_watchdog_note_fed(last->note, 0);
        (void)close(last->note);
    }
}

void hf_last_boot_unfed(struct hf_last_boot *last, const char *why)
{
    if (!last->unfed && last->device->fd >= 0)
        save(last, why);
    last->unfed = true;
}

void hf_last_boot_fed(struct hf_last_boot *last)
{
    /* Leaves a quarter of the timeout for the write. */
    const struct hf_watchdog *dog = last->device;
    hf_watchdog_note_fed(last->note, dog->fd < 0 ? 0 : dog->timeout_s * 750);
    if (!last->unfed || last->host->stopping)
        return;
    save(last, "");
    last->unfed = false;
}

/* This node's node-up record since this boot, or NULL. */
static const struct hf_history_record *node_up_record(const struct hf_last_boot *last)
{
    const struct hf_state *state = hf_core_state(last->host->core);
    uint64_t available =
        state->history_count < HF_HISTORY_MAX ? state->history_count : HF_HISTORY_MAX;
    for (uint64_t n = 1; n <= available; n++) {
        const struct hf_history_record *record =
            &state->history[(state->history_count - n) % HF_HISTORY_MAX];
        if (record->wall_ms < last->up_ms)
            return NULL;
        if (record->type == HF_CHANGE_NODE_UP && record->node == hf_core_self(last->host->core))
            return record;
    }
    return NULL;
}

void hf_last_boot_tick(struct hf_last_boot *last)
{
    if (!last->how[0] || hf_core_condition(last->host->core) != HF_CORE_MEMBER)
        return;
    const struct hf_history_record *record = node_up_record(last);
    if (record)
        hf_audit_annotate(last->host, record, last->how);
    if (record || ++last->seconds >= NOTICED_S)
        last->how[0] = '\0';
}
