/*
 * hf_nvme_tool - what hf_driver_tool does not do to an NVMe namespace.
 *
 *     hf_nvme_tool DEVICE report              its first bytes, for test/fuzz/corpus/nvme
 *     hf_nvme_tool DEVICE clear               throws everybody out
 *     hf_nvme_tool DEVICE add KEY             registers, also the key 0
 *     hf_nvme_tool DEVICE hold KEY TYPE       reserves
 *     hf_nvme_tool DEVICE trial NODE          its part of `validate --storage`, with nodes 1 and 2
 *     hf_nvme_tool DEVICE requests            how many reads and writes have ended
 *     hf_nvme_tool DEVICE change FROM TO | write       commands of pr.h
 */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "driver/disk/disk.h"
#include "driver/disk/nvme.h"
#include "driver/disk/pr.h"
#include "driver/disk/trial.h"

#define TAG 7

static int out(int fd, uint8_t opcode, uint32_t what, uint64_t key, uint64_t other)
{
    uint8_t data[16];
    hf_little_put(data, 8, key);
    hf_little_put(data + 8, 8, other);
    return hf_nvme_command(
        fd, &(struct hf_nvme_request){
                .opcode = opcode, .word10 = what, .data = data, .size = opcode == 0x15 ? 8 : 16});
}

static int report(int fd)
{
    uint8_t data[192] = {0};
    int status = hf_nvme_command(fd, &(struct hf_nvme_request){.opcode = 0x0e,
                                                               .word10 = sizeof(data) / 4 - 1,
                                                               .word11 = 1,
                                                               .data = data,
                                                               .size = sizeof(data)});
    for (size_t i = 0; i < sizeof(data); i++)
        (void)printf("%02x%s", data[i], i % 32 == 31 ? "\n" : "");
    return status;
}

static int clear(int fd)
{
    (void)out(fd, 0x0d, 1 | 8, 0, 0);
    (void)out(fd, 0x0d, 0, 0, 1);
    return out(fd, 0x15, 1, 1, 0);
}

static const char *name(unsigned node)
{
    return node == 1 ? "db1" : "db2";
}

static int trial(const char *device, uint8_t self)
{
    struct hf_trial it = {.name = name, .cluster_tag = TAG, .self = self, .round = 1, .nodes = 3};
    hf_trial_run(&it, device);
    for (enum hf_trial_step step = 0; step < HF_TRIAL_STEPS; step++)
        (void)printf("%s=%s \"%s\"\n", hf_trial_step_word(step),
                     hf_trial_result_word(it.said[step].result), it.said[step].text);
    return 0;
}

static int run(const char *device, int fd, const char *verb, uint64_t one, uint64_t two)
{
    struct hf_pr_answer answer = {0};
    if (!strcmp(verb, "report"))
        return report(fd);
    if (!strcmp(verb, "clear"))
        return clear(fd);
    if (!strcmp(verb, "add"))
        return out(fd, 0x0d, 0, 0, one);
    if (!strcmp(verb, "hold"))
        return out(fd, 0x11, (uint32_t)two << 8, one, 0);
    if (!strcmp(verb, "trial"))
        return trial(device, (uint8_t)one);
    if (!strcmp(verb, "change"))
        return hf_pr_send(fd, &(struct hf_pr_command){HF_PR_CHANGE, one, two, 0}, &answer);
    if (!strcmp(verb, "write"))
        return hf_pr_send(fd, &(struct hf_pr_command){.action = HF_PR_WRITE_NOTHING}, &answer);
    dev_t number;
    if (strcmp(verb, "requests") != 0 || hf_disk_number(device, &number) < 0)
        exit(2);
    return (int)hf_disk_requests_done(number);
}

int main(int argc, char **argv)
{
    int fd = argc < 3 ? -1 : open(argv[1], O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return 2;
    (void)printf("result=%d\n", run(argv[1], fd, argv[2], argc > 3 ? strtoull(argv[3], NULL, 0) : 0,
                                    argc > 4 ? strtoull(argv[4], NULL, 0) : 0));
    return 0;
}
