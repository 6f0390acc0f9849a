/*
 * The commands of pr.h as NVMe has them: Reservation Register, Report, Acquire and Release.
 *
 * Unlike in SCSI, a registration is of a host (its host identifier) and holds for all its paths;
 * to register, to replace a key and to unregister are three actions; and 0 is a key like any other.
 *
 * Every registration asks to outlive a power cut. A namespace that refuses that is -EOPNOTSUPP. One
 * that accepts it and does not do it, as Linux's target, says so in HF_PR_PERSISTS.
 */
#include "driver/disk/pr_nvme.h"

#include <errno.h>
#include <linux/pr.h>
#include <string.h>

#include "base/bytes.h"
#include "driver/disk/nvme.h"

enum { FLUSH = 0x00, REGISTER = 0x0d, REPORT = 0x0e, ACQUIRE = 0x11, RELEASE = 0x15 };
enum { KEY_ADD, KEY_REMOVE, KEY_REPLACE };
enum { RESERVE, PREEMPT, PREEMPT_AND_ABORT };

#define WHATEVER_KEY (1u << 3) /* IEKEY */
#define PERSIST (3u << 30)     /* CPTPL */
#define TYPE(type) ((uint32_t)(type) << 8)

/* The head of a report is as long as each of its entries. */
#define ENTRY_PLAIN 24u
#define ENTRY_EXTENDED 64u
#define REPORT_USUAL 4096u
#define REPORT_MAX (ENTRY_EXTENDED * (1 + HF_RESERVATION_KEYS_MAX))

_Static_assert(PR_WRITE_EXCLUSIVE == 1 && PR_WRITE_EXCLUSIVE_REG_ONLY == 3 &&
                   PR_EXCLUSIVE_ACCESS_ALL_REGS == 6,
               "enum pr_type has the numbers of NVMe");

/* A controller before NVMe 1.3 does not know what was asked, and puts its first entry where the
 * extended head has zeros. */
static bool is_plain(const uint8_t *report, size_t size)
{
    static const uint8_t zeros[ENTRY_PLAIN];
    return size >= ENTRY_EXTENDED && memcmp(report + ENTRY_PLAIN, zeros, sizeof(zeros)) != 0;
}

/* The disk's own count stands still when it is reserved or released. */
static uint32_t changes_of(uint32_t count, const struct hf_reservation_state *state)
{
    return count + (uint32_t)((state->holder * 8 + state->type) * 0x9e3779b97f4a7c15u >> 32);
}

int hf_pr_nvme_decode(const uint8_t *report, size_t size, bool extended, struct hf_pr_answer *ret)
{
    struct hf_reservation_state *state = &ret->state;
    bool plain = !extended || is_plain(report, size), held = false;
    size_t step = plain ? ENTRY_PLAIN : ENTRY_EXTENDED;
    if (size < step)
        return -EMSGSIZE;
    uint32_t count = (uint32_t)hf_little_get(report + 5, 2);
    if (count > HF_RESERVATION_KEYS_MAX)
        return -E2BIG;
    if (size < step * (1 + count))
        return -EMSGSIZE;
    state->type = report[4] <= PR_EXCLUSIVE_ACCESS_ALL_REGS ? report[4] : UINT32_MAX;
    bool one_holds = state->type != 0 && state->type < PR_WRITE_EXCLUSIVE_ALL_REGS;
    state->key_count = count;
    state->holder = 0;
    for (uint32_t i = 0; i < count; i++) {
        const uint8_t *entry = report + step * (1 + i);
        state->keys[i] = hf_little_get(entry + (plain ? 16 : 8), 8);
        if (one_holds && entry[2] & 1) {
            state->holder = state->keys[i];
            held = true;
        }
    }
    state->changes = changes_of((uint32_t)hf_little_get(report, 4), state);
    ret->persists = report[9] & 1;
    return one_holds && !held ? -EAGAIN : 0;
}

static int report_of_size(int fd, uint32_t size, struct hf_pr_answer *ret)
{
    uint8_t report[REPORT_MAX];
    struct hf_nvme_request request = {.brief = true,
                                      .opcode = REPORT,
                                      .word10 = size / 4 - 1,
                                      .word11 = true,
                                      .data = report,
                                      .size = size};
    memset(report, 0, size);
    int status = hf_nvme_command(fd, &request);
    if (status > 0 && (HF_NVME_CODE(status) == HF_NVME_HOST_ID_FORMAT ||
                       HF_NVME_CODE(status) == HF_NVME_INVALID_FIELD)) {
        request.word11 = false;
        status = hf_nvme_command(fd, &request);
    }
    int r = hf_nvme_meaning(status);
    if (r != 0) /* no reservation forbids a report: it was aborted with the rest of our commands */
        return r == HF_PR_CONFLICT ? -EAGAIN : r;
    return hf_pr_nvme_decode(report, size, request.word11, ret);
}

static int read_all(int fd, struct hf_pr_answer *ret)
{
    int r = report_of_size(fd, REPORT_USUAL, ret);
    return r == -EMSGSIZE ? report_of_size(fd, REPORT_MAX, ret) : r;
}

static int read_keys(int fd, struct hf_pr_answer *ret)
{
    int r = read_all(fd, ret);
    ret->state.holder = ret->state.type = 0;
    return r;
}

static int out(int fd, uint8_t opcode, uint32_t what, uint64_t key, uint64_t other)
{
    uint8_t data[16];
    struct hf_nvme_request request = {
        .opcode = opcode, .word10 = what, .data = data, .size = opcode == RELEASE ? 8 : 16};
    hf_little_put(data, 8, key);
    hf_little_put(data + 8, 8, other);
    return hf_nvme_meaning(hf_nvme_command(fd, &request));
}

/* A host that has the key 0 counts as one without: that is what the kernel's IOC_PR_REGISTER leaves
 * when it is asked to unregister. */
static int add(int fd, uint64_t key, uint32_t over)
{
    int r = out(fd, REGISTER, KEY_ADD | PERSIST, 0, key);
    return r == HF_PR_CONFLICT ? out(fd, REGISTER, KEY_REPLACE | PERSIST | over, 0, key) : r;
}

static int register_anyway(int fd, uint64_t key)
{
    if (!key) {
        int r = out(fd, REGISTER, KEY_REMOVE | WHATEVER_KEY, 0, 0);
        return r == HF_PR_CONFLICT ? 0 : r;
    }
    int r = add(fd, key, WHATEVER_KEY);
    return r == HF_PR_CONFLICT ? add(fd, key, WHATEVER_KEY) : r; /* thrown out between the two */
}

static int change(int fd, uint64_t from, uint64_t to)
{
    if (!to)
        return out(fd, REGISTER, KEY_REMOVE, from, 0);
    return from ? out(fd, REGISTER, KEY_REPLACE | PERSIST, from, to) : add(fd, to, 0);
}

/*
 * The holder throws out all others. It makes the reservation one of all registrants, which lets the
 * same hosts write, and preempts that: at no moment is the disk open to a host that was fenced.
 */
static int preempt_all(int fd, uint32_t action, uint64_t key)
{
    int r = out(fd, ACQUIRE, PREEMPT | TYPE(PR_WRITE_EXCLUSIVE_ALL_REGS), key, key);
    return r != 0 ? r : out(fd, ACQUIRE, action | TYPE(PR_WRITE_EXCLUSIVE_REG_ONLY), key, 0);
}

/* A holder cannot name the key 0; and whomever it names, Linux's target says "done" and leaves it
 * registered. */
static int preempt(int fd, uint32_t action, uint64_t key, uint64_t other)
{
    struct hf_pr_answer now;
    int r = out(fd, ACQUIRE, action | TYPE(PR_WRITE_EXCLUSIVE_REG_ONLY), key, other);
    if (r != 0 && other != 0)
        return r;
    int looked = read_all(fd, &now);
    if (looked < 0 || !hf_reservation_registered(&now.state, other))
        return r; /* whoever needs to be sure reads the disk */
    if (now.state.holder == key)
        return preempt_all(fd, action, key);
    return other ? r : HF_PR_CONFLICT;
}

int hf_pr_nvme(int fd, const struct hf_pr_command *command, struct hf_pr_answer *ret)
{
    switch (command->action) {
    case HF_PR_READ_KEYS:
        return read_keys(fd, ret);
    case HF_PR_READ:
    case HF_PR_PERSISTS:
        return read_all(fd, ret);
    case HF_PR_REGISTER:
        return register_anyway(fd, command->other);
    case HF_PR_CHANGE:
        return change(fd, command->key, command->other);
    case HF_PR_RESERVE:
        return out(fd, ACQUIRE, RESERVE | TYPE(PR_WRITE_EXCLUSIVE_REG_ONLY), command->key, 0);
    case HF_PR_RELEASE:
        return out(fd, RELEASE, TYPE(command->type & 0xff), command->key, 0);
    case HF_PR_PREEMPT:
        return preempt(fd, PREEMPT, command->key, command->other);
    case HF_PR_PREEMPT_ABORT:
        return preempt(fd, PREEMPT_AND_ABORT, command->key, command->other);
    case HF_PR_WRITE_NOTHING: /* reservations count a flush among the writes */
        return hf_nvme_meaning(hf_nvme_command(fd, &(struct hf_nvme_request){.opcode = FLUSH}));
    }
    return -EINVAL;
}
