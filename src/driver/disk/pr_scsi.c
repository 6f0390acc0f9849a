/* The commands of pr.h as SCSI has them: PERSISTENT RESERVE IN and OUT of SPC-4. */
#include <errno.h>
#include <linux/fs.h>
#include <linux/pr.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/random.h>

#include "base/bytes.h"
#include "driver/disk/pr.h"
#include "driver/disk/scsi.h"

#define RESERVE_IN 0x5e
#define RESERVE_OUT 0x5f
#define COMPARE_AND_WRITE 0x89
#define APTPL 0x01
#define UNIT_NOT_SUPPORTED 0x25 /* the array does not show the disk on this path */
#define BLOCK_MAX 4096u

enum { READ_KEYS, READ_RESERVATION, REPORT_CAPABILITIES };
enum { REGISTER, RESERVE, RELEASE, PREEMPT = 4, PREEMPT_AND_ABORT, REGISTER_AND_IGNORE };

/* By their numbers in SCSI. */
static const uint8_t types[9] = {
    [1] = PR_WRITE_EXCLUSIVE,          [3] = PR_EXCLUSIVE_ACCESS,
    [5] = PR_WRITE_EXCLUSIVE_REG_ONLY, [6] = PR_EXCLUSIVE_ACCESS_REG_ONLY,
    [7] = PR_WRITE_EXCLUSIVE_ALL_REGS, [8] = PR_EXCLUSIVE_ACCESS_ALL_REGS};

static uint8_t number_of(uint32_t type)
{
    uint8_t number = sizeof(types) - 1;
    while (number && types[number] != type)
        number--;
    return type ? number : 0;
}

static int send(int fd, const struct hf_scsi_request *request)
{
    struct hf_scsi_answer said = {0};
    int r = hf_scsi_command(fd, request, &said);
    if (r < 0 || said.status == 0 || said.sense == HF_SENSE_MISCOMPARE)
        return r;
    if (said.status == HF_SCSI_RESERVATION_CONFLICT)
        return HF_PR_CONFLICT;
    if (said.sense == HF_SENSE_ILLEGAL_REQUEST)
        return said.code == UNIT_NOT_SUPPORTED ? -ENXIO : -EOPNOTSUPP;
    bool later = said.status == HF_SCSI_BUSY || said.status == HF_SCSI_TASK_SET_FULL ||
                 said.status == HF_SCSI_TASK_ABORTED || said.sense == HF_SENSE_NOT_READY ||
                 said.sense == HF_SENSE_ABORTED_COMMAND || said.sense == HF_SENSE_UNIT_ATTENTION;
    return later ? -EAGAIN : -EIO;
}

/* It is refused only beside a reservation of SCSI-2, which is none that we could take. */
static int in(int fd, uint8_t action, uint8_t *answer, uint16_t size)
{
    uint8_t command[10] = {RESERVE_IN, action};
    hf_big_put(command + 7, 2, size);
    memset(answer, 0, size);
    int r = send(fd, &(struct hf_scsi_request){command, sizeof(command), false, answer, size});
    return r == HF_PR_CONFLICT ? -EIO : r;
}

static int out(int fd, uint8_t action, uint32_t type, uint64_t key, uint64_t other)
{
    uint8_t data[24] = {0};
    uint8_t command[10] = {RESERVE_OUT, action, number_of(type), [8] = sizeof(data)};
    hf_big_put(data, 8, key);
    hf_big_put(data + 8, 8, other);
    data[20] = action == REGISTER || action == REGISTER_AND_IGNORE ? APTPL : 0;
    return send(fd, &(struct hf_scsi_request){command, sizeof(command), true, data, sizeof(data)});
}

static int read_keys(int fd, struct hf_reservation_state *ret)
{
    uint8_t answer[8 + 8 * HF_RESERVATION_KEYS_MAX];
    int r = in(fd, READ_KEYS, answer, sizeof(answer));
    if (r < 0)
        return r;
    uint64_t count = hf_big_get(answer + 4, 4) / 8;
    if (count > HF_RESERVATION_KEYS_MAX)
        return -E2BIG;
    ret->changes = (uint32_t)hf_big_get(answer, 4);
    ret->key_count = (uint32_t)count;
    for (uint32_t i = 0; i < ret->key_count; i++)
        ret->keys[i] = hf_big_get(answer + 8 + 8 * (size_t)i, 8);
    return 0;
}

static int read_all(int fd, struct hf_reservation_state *ret)
{
    uint8_t answer[64];
    int r = read_keys(fd, ret);
    if (r == 0)
        r = in(fd, READ_RESERVATION, answer, sizeof(answer));
    if (r < 0)
        return r;
    bool held = hf_big_get(answer + 4, 4) >= 16;
    uint8_t type = answer[21] & 0x0f;
    ret->holder = held ? hf_big_get(answer + 8, 8) : 0;
    ret->type = !held ? 0 : type < sizeof(types) && types[type] ? types[type] : UINT32_MAX;
    return 0;
}

static int persists(int fd, bool *ret)
{
    uint8_t answer[8];
    int r = in(fd, REPORT_CAPABILITIES, answer, sizeof(answer));
    *ret = answer[3] & 0x01; /* PTPL_A */
    return r;
}

/*
 * COMPARE AND WRITE of the first block, with drawn bytes both to compare with and to write: the
 * disk refuses it for the reservation, or it compares, finds another text and writes nothing. Even
 * if the text were the same, nothing would change.
 */
static int write_nothing(int fd)
{
    uint8_t data[2 * BLOCK_MAX];
    const uint8_t command[16] = {COMPARE_AND_WRITE, [13] = 1};
    int block = 0;
    if (ioctl(fd, BLKSSZGET, &block) < 0)
        return -errno;
    if (block <= 0 || block > (int)BLOCK_MAX)
        return -EOPNOTSUPP;
    if (getrandom(data, 64, 0) != 64)
        return -EAGAIN;
    for (int i = 64; i < block; i++)
        data[i] = (uint8_t)(data[i - 64] + 1);
    memcpy(data + block, data, (size_t)block);
    return send(
        fd, &(struct hf_scsi_request){command, sizeof(command), true, data, 2 * (uint32_t)block});
}

int hf_pr_scsi(int fd, const struct hf_pr_command *command, struct hf_pr_answer *ret)
{
    switch (command->action) {
    case HF_PR_READ_KEYS:
        return read_keys(fd, &ret->state);
    case HF_PR_READ:
        return read_all(fd, &ret->state);
    case HF_PR_PERSISTS:
        return persists(fd, &ret->persists);
    case HF_PR_REGISTER:
        return out(fd, REGISTER_AND_IGNORE, 0, 0, command->other);
    case HF_PR_CHANGE:
        return out(fd, REGISTER, 0, command->key, command->other);
    case HF_PR_RESERVE:
        return out(fd, RESERVE, PR_WRITE_EXCLUSIVE_REG_ONLY, command->key, 0);
    case HF_PR_RELEASE:
        return out(fd, RELEASE, command->type, command->key, 0);
    case HF_PR_PREEMPT:
        return out(fd, PREEMPT, PR_WRITE_EXCLUSIVE_REG_ONLY, command->key, command->other);
    case HF_PR_PREEMPT_ABORT:
        return out(fd, PREEMPT_AND_ABORT, PR_WRITE_EXCLUSIVE_REG_ONLY, command->key,
                   command->other);
    case HF_PR_WRITE_NOTHING:
        return write_nothing(fd);
    }
    return -EINVAL;
}
