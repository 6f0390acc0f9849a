/* A trial (trial.h) on a disk of this machine. */
#include <poll.h>
#include <unistd.h>

#include "base/clock.h"
#include "driver/disk/disk.h"
#include "driver/disk/reservation_device.h"
#include "driver/disk/trial.h"

#define LOOK_MS 25

struct opened {
    const char *device;
    int fd;
};

static int in_use(void *user)
{
    const struct opened *disk = user;
    bool used = false;
    int r = hf_disk_in_use(disk->device, &used);
    return r < 0 ? r : used;
}

static int read_state(void *user, struct hf_reservation_state *ret)
{
    return hf_pr_read(((const struct opened *)user)->fd, ret);
}

static int change(void *user, uint64_t from, uint64_t to)
{
    return hf_pr_change(((const struct opened *)user)->fd, from, to);
}

static int reserve(void *user, uint64_t key)
{
    return hf_pr_reserve(((const struct opened *)user)->fd, key);
}

static int release(void *user, uint64_t key)
{
    return hf_pr_release(((const struct opened *)user)->fd, key);
}

static int preempt(void *user, uint64_t ours, uint64_t theirs)
{
    return hf_pr_preempt(((const struct opened *)user)->fd, ours, theirs);
}

static int preempt_only(void *user, uint64_t ours, uint64_t theirs)
{
    return hf_pr_preempt_only(((const struct opened *)user)->fd, ours, theirs);
}

static int paths(void *user, uint64_t key, struct hf_pr_paths *ret)
{
    return hf_pr_try_paths(((const struct opened *)user)->fd, key, ret);
}

static int persists(void *user)
{
    return hf_pr_persists(((const struct opened *)user)->fd);
}

static int write_nothing(void *user)
{
    return hf_pr_write_nothing(((const struct opened *)user)->fd);
}

void hf_trial_run(struct hf_trial *trial, const char *device)
{
    struct opened disk = {.device = device, .fd = -1};
    trial->disk = (struct hf_trial_disk){.in_use = in_use,
                                         .read = read_state,
                                         .change = change,
                                         .reserve = reserve,
                                         .release = release,
                                         .preempt = preempt,
                                         .preempt_only = preempt_only,
                                         .paths = paths,
                                         .persists = persists,
                                         .write = write_nothing,
                                         .user = &disk};
    int r = hf_disk_open(device, &disk.fd);
    if (r < 0) {
        hf_trial_refuse(trial, r);
        return;
    }
    hf_trial_begin(trial, hf_boottime_ms());
    while (hf_trial_go(trial, hf_boottime_ms()))
        (void)poll(NULL, 0, LOOK_MS); /* a disk does not tell when something changed */
    (void)close(disk.fd);
}
