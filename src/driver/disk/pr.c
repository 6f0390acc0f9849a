#include "driver/disk/pr.h"

int hf_pr_send(int fd, const struct hf_pr_command *command, struct hf_pr_answer *ret)
{
    return hf_pr_scsi(fd, command, ret);
}
