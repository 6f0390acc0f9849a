#include "driver/disk/reservation_device.h"

#include <string.h>

#include "base/assert.h"
#include "driver/disk/disk.h"

static int tell(int fd, struct hf_pr_command command)
{
    struct hf_pr_answer answer;
    return hf_pr_send(fd, &command, &answer);
}

int hf_pr_register(int fd, uint64_t key)
{
    HF_ASSERT(key); /* 0 takes a registration away */
    return tell(fd, (struct hf_pr_command){.action = HF_PR_REGISTER, .other = key});
}

int hf_pr_change(int fd, uint64_t from, uint64_t to)
{
    HF_ASSERT(from || to); /* 0: none yet, or none any more */
    return tell(fd, (struct hf_pr_command){.action = HF_PR_CHANGE, .key = from, .other = to});
}

int hf_pr_unregister(int fd, uint64_t key)
{
    return hf_pr_change(fd, key, 0);
}

int hf_pr_reserve(int fd, uint64_t key)
{
    HF_ASSERT(key); /* who is not registered cannot hold it */
    return tell(fd, (struct hf_pr_command){.action = HF_PR_RESERVE, .key = key});
}

int hf_pr_release(int fd, uint64_t key)
{
    struct hf_reservation_state state;
    int r = hf_pr_read(fd, &state);
    if (r < 0 || !state.type)
        return r;
    return tell(fd,
                (struct hf_pr_command){.action = HF_PR_RELEASE, .key = key, .type = state.type});
}

int hf_pr_preempt(int fd, uint64_t ours, uint64_t theirs)
{
    HF_ASSERT(ours && ours != theirs); /* nobody throws itself out */
    hf_disk_alone(fd);
    int r = tell(
        fd, (struct hf_pr_command){.action = HF_PR_PREEMPT_ABORT, .key = ours, .other = theirs});
    hf_disk_turn_end(fd);
    return r;
}

int hf_pr_preempt_only(int fd, uint64_t ours, uint64_t theirs)
{
    HF_ASSERT(ours && ours != theirs);
    return tell(fd, (struct hf_pr_command){.action = HF_PR_PREEMPT, .key = ours, .other = theirs});
}

int hf_pr_write_nothing(int fd)
{
    return tell(fd, (struct hf_pr_command){.action = HF_PR_WRITE_NOTHING});
}

int hf_pr_persists(int fd)
{
    struct hf_pr_answer answer;
    int r = hf_pr_send(fd, &(struct hf_pr_command){.action = HF_PR_PERSISTS}, &answer);
    return r < 0 ? r : answer.persists;
}

static int ask(int fd, enum hf_pr_action action, struct hf_reservation_state *ret)
{
    struct hf_pr_answer answer = {0};
    int r = hf_pr_send(fd, &(struct hf_pr_command){.action = action}, &answer);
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
