/* memory.c - returns the daemon's unused memory to the kernel. */
#include <fcntl.h>
#include <malloc.h>
#include <stdio.h>
#include <unistd.h>

#include "base/pages.h"
#include "daemon/host/daemon.h"

#define GROWN_BYTES (512u << 10)
#define LOOK_S 5u

/* 0 = not known. */
static size_t own_bytes(void)
{
    static int fd = -1;
    char text[128];
    size_t resident = 0, of_files = 0;
    if (fd < 0)
        fd = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
    ssize_t n = fd < 0 ? 0 : pread(fd, text, sizeof(text) - 1, 0);
    text[n > 0 ? n : 0] = '\0';
    if (sscanf(text, "%*u %zu %zu", &resident, &of_files) != 2 || resident < of_files)
        return 0;
    return (resident - of_files) * (size_t)sysconf(_SC_PAGESIZE);
}

void hf_memory_trim(struct hf_core *core)
{
    static size_t kept_bytes;
    static unsigned seconds;
    if (seconds++ % LOOK_S != 0 || own_bytes() < kept_bytes + GROWN_BYTES)
        return;
    hf_pages_trim(core, hf_core_size());
    (void)malloc_trim(0);
    kept_bytes = own_bytes();
}
