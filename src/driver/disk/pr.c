#include "driver/disk/pr.h"

#include "driver/disk/nvme.h"

int hf_pr_send(int fd, const struct hf_pr_command *command, struct hf_pr_answer *ret)
{
    return hf_nvme_is(fd) ? hf_pr_nvme(fd, command, ret) : hf_pr_scsi(fd, command, ret);
}
