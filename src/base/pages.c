#include "base/pages.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

void *hf_pages_new(size_t size)
{
    void *pages = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (pages == MAP_FAILED)
        return NULL;
    (void)madvise(pages, size, MADV_DONTFORK); /* costs time where it cannot be had, no more */
    /* MAP_POPULATE does nothing where memory is locked as it is used. Before Linux 5.14: by hand.
     */
    if (madvise(pages, size, MADV_POPULATE_WRITE))
        memset(pages, 0, size);
    return pages;
}

void hf_pages_free(void *pages, size_t size)
{
    if (pages)
        (void)munmap(pages, size);
}

void *hf_pages_calloc(size_t size)
{
    uint8_t *bytes = malloc(size);
    if (!bytes)
        return NULL;
    size_t before = (uintptr_t)bytes % (size_t)sysconf(_SC_PAGESIZE);
    (void)madvise((void *)((uintptr_t)bytes - before), before + size, MADV_POPULATE_WRITE);
    return memset(bytes, 0, size);
}
