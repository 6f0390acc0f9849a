#include "driver/disk/reservation_device.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/stat.h>

#include "base/assert.h"
#include "base/clock.h"
#include "driver/disk/disk.h"
#include "driver/disk/paths_send.h"

#define AGAIN_MS 100
#define TRY_MS 1000u

struct target {
    int fd;
    struct hf_paths paths;
    bool direct; /* fd is the disk's one path */
    uint64_t until_ms;
};

static int find(int fd, struct target *ret)
{
    struct stat found;
    ret->fd = fd;
    ret->until_ms = hf_monotonic_ms() + HF_PR_NOT_READY_MS;
    int r = hf_paths_of(fd, &ret->paths);
    ret->direct = r == 0 && fstat(fd, &found) == 0 && found.st_rdev == ret->paths.list[0].number;
    return r;
}

/* An array that changes controllers says so, or has no path for a while. What is written waits
 * for that, and so do these commands. */
static bool comes_again(struct target *target, int r)
{
    bool no_path = r < 0 && r != -EOPNOTSUPP && r != -E2BIG && target->paths.queues;
    if ((r != -EAGAIN && !no_path) || hf_monotonic_ms() >= target->until_ms)
        return false;
    (void)poll(NULL, 0, AGAIN_MS); /* a disk does not tell when it is ready */
    return hf_paths_of(target->fd, &target->paths) == 0;
}

static int on_any(int fd, struct hf_pr_command command, struct hf_pr_answer *ret)
{
    struct target target;
    int r = find(fd, &target);
    if (r < 0)
        return r;
    do
        r = target.direct ? hf_pr_send(fd, &command, ret)
                          : hf_paths_send_any(&target.paths, &command, ret);
    while (comes_again(&target, r));
    return r == -EAGAIN ? -EIO : r;
}

static int on_all(int fd, struct hf_pr_command command, struct hf_pr_paths *ret)
{
    struct target target;
    struct hf_pr_answer answer;
    int r = find(fd, &target);
    ret->paths.count = 0;
    if (r < 0)
        return r;
    do {
        ret->paths = target.paths;
        r = target.direct ? (ret->results[0] = hf_pr_send(fd, &command, &answer))
                          : hf_paths_send_all(&target.paths, &command, ret->results);
    } while (comes_again(&target, r));
    return r == -EAGAIN ? -EIO : r;
}

static int tell(int fd, enum hf_pr_action action, uint64_t key, uint64_t other)
{
    struct hf_pr_answer answer;
    return on_any(fd, (struct hf_pr_command){.action = action, .key = key, .other = other},
                  &answer);
}

static int register_all(int fd, struct hf_pr_command command, struct hf_paths_keeper *keeper)
{
    struct hf_pr_paths done;
    HF_ASSERT(command.other); /* 0 takes a registration away */
    int r = on_all(fd, command, &done);
    if (r == 0 && done.paths.map)
        hf_paths_registered(keeper, &done.paths, done.results, command.other);
    return r;
}

int hf_pr_register(int fd, uint64_t key, struct hf_paths_keeper *keeper)
{
    return register_all(fd, (struct hf_pr_command){.action = HF_PR_REGISTER, .other = key}, keeper);
}

int hf_pr_renew(int fd, uint64_t from, uint64_t to, struct hf_paths_keeper *keeper)
{
    HF_ASSERT(from);
    return register_all(
        fd, (struct hf_pr_command){.action = HF_PR_CHANGE, .key = from, .other = to}, keeper);
}

static bool is_listed(int fd, uint64_t key)
{
    struct hf_reservation_state state;
    return hf_pr_read_keys(fd, &state) == 0 && hf_reservation_registered(&state, key);
}

/* What stands on a path that is dead, or gone, can only be thrown out over another one. Without
 * a key to go on with, one that every taker of the disk throws out does it. */
static void drop_rest(int fd, uint64_t from, uint64_t to)
{
    struct hf_pr_paths done;
    struct hf_pr_command change = {.action = HF_PR_CHANGE, .other = from & ~(uint64_t)UINT32_MAX};
    if (!is_listed(fd, from))
        return;
    if (to) {
        (void)tell(fd, HF_PR_PREEMPT, to, from);
        return;
    }
    if (change.other == from || on_all(fd, change, &done) != 0)
        return;
    (void)tell(fd, HF_PR_PREEMPT, change.other, from);
    (void)on_all(fd, (struct hf_pr_command){.action = HF_PR_CHANGE, .key = change.other}, &done);
}

int hf_pr_change(int fd, uint64_t from, uint64_t to)
{
    struct hf_pr_paths done;
    HF_ASSERT(from || to); /* 0: none yet, or none any more */
    int r =
        on_all(fd, (struct hf_pr_command){.action = HF_PR_CHANGE, .key = from, .other = to}, &done);
    if (r == 0 && done.paths.map && from && from != to)
        drop_rest(fd, from, to);
    return r;
}

int hf_pr_unregister(int fd, uint64_t key)
{
    return hf_pr_change(fd, key, 0);
}

int hf_pr_reserve(int fd, uint64_t key)
{
    HF_ASSERT(key); /* who is not registered cannot hold it */
    return tell(fd, HF_PR_RESERVE, key, 0);
}

/* It is one path's; the others do nothing. */
int hf_pr_release(int fd, uint64_t key)
{
    struct hf_reservation_state state;
    struct hf_pr_paths done;
    int r = hf_pr_read(fd, &state);
    if (r < 0 || !state.type)
        return r;
    return on_all(
        fd, (struct hf_pr_command){.action = HF_PR_RELEASE, .key = key, .type = state.type}, &done);
}

int hf_pr_preempt(int fd, uint64_t ours, uint64_t theirs)
{
    HF_ASSERT(ours && ours != theirs); /* nobody throws itself out */
    hf_disk_alone(fd);
    int r = tell(fd, HF_PR_PREEMPT_ABORT, ours, theirs);
    hf_disk_turn_end(fd);
    return r;
}

int hf_pr_preempt_only(int fd, uint64_t ours, uint64_t theirs)
{
    HF_ASSERT(ours && ours != theirs);
    return tell(fd, HF_PR_PREEMPT, ours, theirs);
}

int hf_pr_write_nothing(int fd)
{
    struct hf_pr_paths done;
    return on_all(fd, (struct hf_pr_command){.action = HF_PR_WRITE_NOTHING}, &done);
}

int hf_pr_try_paths(int fd, uint64_t key, struct hf_pr_paths *ret)
{
    struct hf_reservation_state state;
    struct hf_pr_command same = {.action = HF_PR_CHANGE, .key = key, .other = key};
    int r = on_all(fd, same, ret);
    for (unsigned p = 0; r == 0 && p < ret->paths.count; p++) {
        const struct hf_path *path = &ret->paths.list[p];
        int *result = &ret->results[p];
        if (*result == HF_PATH_SILENT)
            *result = hf_path_send(path, &same, TRY_MS, NULL);
        if (*result == HF_PR_CONFLICT)
            *result = hf_path_send(
                path, &(struct hf_pr_command){.action = HF_PR_CHANGE, .other = key}, TRY_MS, NULL);
    }
    unsigned listed = 0, registered = 0;
    if (r == 0)
        r = hf_pr_read_keys(fd, &state);
    for (uint32_t k = 0; r == 0 && k < state.key_count; k++)
        listed += state.keys[k] == key;
    for (unsigned p = 0; r == 0 && p < ret->paths.count; p++)
        registered += ret->results[p] == 0;
    bool of_host = strncmp(ret->paths.list[0].name, "nvme", 4) == 0; /* one for all its paths */
    return r == 0 && listed < registered && !of_host ? HF_PR_CONFLICT : r;
}

int hf_pr_persists(int fd)
{
    struct hf_pr_answer answer;
    int r = on_any(fd, (struct hf_pr_command){.action = HF_PR_PERSISTS}, &answer);
    return r < 0 ? r : answer.persists;
}

static int ask(int fd, enum hf_pr_action action, struct hf_reservation_state *ret)
{
    struct hf_pr_answer answer = {0};
    int r = on_any(fd, (struct hf_pr_command){.action = action}, &answer);
    if (r == 0)
        *ret = answer.state;
    return r;
}

int hf_pr_read_keys(int fd, struct hf_reservation_state *ret)
{
    return ask(fd, HF_PR_READ_KEYS, ret);
}

int hf_pr_read(int fd, struct hf_reservation_state *ret)
{
    return ask(fd, HF_PR_READ, ret);
}
