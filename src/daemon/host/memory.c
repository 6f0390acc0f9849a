/* memory.c - returns the daemon's unused memory to the kernel. */
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/pages.h"
#include "daemon/host/daemon.h"

#define GROWN_BYTES (512u << 10)
#define CHECK_S 5u

/* Anonymous resident memory, or 0 if it is unknown. */
static size_t own_bytes(void)
{
    static int fd = -1;
    char text[128];
    size_t resident = 0, file_backed = 0;
    if (fd < 0)
        fd = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
    ssize_t n = fd < 0 ? 0 : pread(fd, text, sizeof(text) - 1, 0);
    text[n > 0 ? n : 0] = '\0';
    /* NOLINTNEXTLINE(cert-err34-c): the kernel writes these numbers */
    if (sscanf(text, "%*u %zu %zu", &resident, &file_backed) != 2 || resident < file_backed)
        return 0;
    return (resident - file_backed) * (size_t)sysconf(_SC_PAGESIZE);
}

void hf_memory_trim(struct hf_core *core)
{
    static size_t trimmed_bytes;
    static unsigned seconds;
    if (seconds++ % CHECK_S != 0 || own_bytes() < trimmed_bytes + GROWN_BYTES)
        return;
    hf_pages_trim(core, hf_core_size());
    hf_pages_trim_process();
    trimmed_bytes = own_bytes();
}
