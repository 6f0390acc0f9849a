/* The checks of the command line speak on standard error, some of them in programs of their own. */
#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "cli/api/api.h"

#define TOLD_MAX (256u << 10)

/* Where it cannot be kept it goes where it always does. */
struct hf_api_told hf_api_told_begin(void)
{
    struct hf_api_told told = {.before = fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1)};
    told.kept = memfd_create("told", 0);
    if (told.kept >= 0)
        (void)dup2(told.kept, STDERR_FILENO);
    return told;
}

void hf_api_told_end(struct hf_api_told *told, struct hf_strbuf *out)
{
    char part[4096];
    ssize_t got = 0;
    (void)fflush(stderr);
    for (off_t at = 0; at < TOLD_MAX && (got = pread(told->kept, part, sizeof(part), at)) > 0;
         at += got)
        hf_strbuf_add_bytes(out, part, (size_t)got);
    if (told->before >= 0) {
        (void)dup2(told->before, STDERR_FILENO);
        (void)close(told->before);
    }
    if (told->kept > STDERR_FILENO)
        (void)close(told->kept);
}
