/* watch.c - measures a server's progress by its position, or by the kernel's I/O statistics. */
#include "driver/engines/server/watch.h"

#include <stdio.h>

#include "base/clock.h"
#include "base/family.h"
#include "base/size.h"

#define POLL_MS 1000U
#define CHECK_MS (HF_STALL_MS / 10)
#define CURRENT_MS 200U
#define IO_BYTES (UINT64_C(64) << 10)  /* more than a hung server writes to its log */
#define DISK_BYTES (UINT64_C(2) << 20) /* more than the heartbeat and the disk check write */

/* The kernel charges the writes of a sync to no process, so only the disk shows them. */
static bool has_done_io(struct hf_server_watch *watch)
{
    struct hf_process_work work;
    hf_server_process_look(watch->pid, &work);
    uint64_t call_bytes = hf_server_call_bytes(watch->pid);
    uint64_t disk_bytes = hf_server_disk_bytes(&watch->request->engine);
    bool syncs = work.in_kernel && watch->disk_bytes && disk_bytes > watch->disk_bytes + DISK_BYTES;
    uint64_t io = work.io_bytes > watch->io_bytes ? work.io_bytes - watch->io_bytes : 0;
    uint64_t calls = call_bytes > watch->call_bytes ? call_bytes - watch->call_bytes : 0;
    uint64_t bytes = io > calls ? io : calls;
    watch->disk_bytes = disk_bytes;
    if (watch->advance.started && bytes < IO_BYTES)
        return syncs;
    watch->io_bytes = work.io_bytes;
    watch->call_bytes = call_bytes;
    watch->bytes += watch->advance.started ? bytes : 0;
    return watch->advance.started;
}

static void describe(const struct hf_server_watch *watch, char *ret, size_t size)
{
    char amount[96];
    const struct hf_advance *advance = &watch->advance;
    if (!advance->total)
        (void)snprintf(amount, sizeof(amount), "%s so far", hf_size((double)watch->bytes).text);
    else if (watch->counts)
        hf_advance_share_text(advance, amount, sizeof(amount));
    else
        hf_advance_text(advance, amount, sizeof(amount));
    (void)snprintf(ret, size, "%s: %s", watch->what, amount);
}

uint64_t hf_server_watch(struct hf_server_watch *watch, uint64_t done, uint64_t total)
{
    char text[HF_DRIVER_TEXT_MAX];
    uint64_t now_ms = hf_monotonic_ms();
    if (!watch->polled_ms) { /* most operations end before the first sample */
        watch->moved_ms = now_ms;
        watch->polled_ms = now_ms - POLL_MS * 3 / 4;
        watch->first_done = done;
    }
    if (now_ms < watch->polled_ms + POLL_MS || done < watch->first_done)
        return 0;
    watch->polled_ms = now_ms;
    done -= watch->first_done;
    bool advances = (watch->pid > 0 && has_done_io(watch)) || done > watch->advance.done;
    hf_advance_note(&watch->advance, done,
                    total > watch->first_done ? total - watch->first_done : 0, now_ms);
    describe(watch, text, sizeof(text));
    if (!advances || !hf_driver_advanced(text, 0))
        return 0;
    uint64_t passed_ms = now_ms - watch->moved_ms;
    watch->moved_ms = now_ms;
    return passed_ms;
}

bool hf_server_hangs(struct hf_hang_check *check, uint64_t (*measure)(void *user), void *user)
{
    uint64_t now_ms = hf_monotonic_ms();
    if (!check->checked_ms)
        check->checked_ms = now_ms; /* most promotions end before the first check */
    if (now_ms < check->checked_ms + CHECK_MS)
        return false;
    uint64_t work = measure(user);
    if (!work || work != check->work)
        check->worked_ms = now_ms;
    check->work = work;
    check->checked_ms = now_ms;
    return now_ms >= check->worked_ms + HF_STALL_MS;
}

void hf_server_catch_up(bool (*has_applied)(void *user, bool first, uint64_t until_ms), void *user)
{
    uint64_t until_ms = hf_monotonic_ms() + HF_STALL_MS + POLL_MS;
    for (uint64_t took_ms = UINT64_MAX; took_ms > CURRENT_MS && hf_left_ms(until_ms);) {
        uint64_t began_ms = hf_monotonic_ms();
        for (bool first = true; hf_left_ms(until_ms) && !has_applied(user, first, until_ms);
             first = false)
            hf_process_sleep(hf_monotonic_ms() + CURRENT_MS / 20);
        took_ms = hf_monotonic_ms() - began_ms;
    }
}
