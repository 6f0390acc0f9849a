#include "base/pages.h"

#include <malloc.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/compat.h"

#define PIECE 1024u
#define MAIN_STACK_BYTES (1u << 20) /* a frame that is further down may be on another stack */

static char *heap_start;

/* The priority puts this before other constructors, which may start children and never return. */
__attribute__((constructor(101))) static void find_heap(void)
{
    heap_start = sbrk(0);
}

void *hf_pages_new(size_t size)
{
    void *pages = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (pages == MAP_FAILED)
        return NULL;
    (void)madvise(pages, size, MADV_DONTFORK);   /* costs time where it cannot be had, no more */
    (void)madvise(pages, size, MADV_NOHUGEPAGE); /* else one byte would take 2 MiB */
    return pages;
}

static bool is_empty(const uint8_t *page, size_t size)
{
    return page[0] == 0 && memcmp(page, page + 1, size - 1) == 0;
}

/* Locked memory needs the first, of Linux 5.18; before, it has to be unlocked for a moment. */
static void drop(uint8_t *from, size_t size)
{
    if (madvise(from, size, HF_MADV_DONTNEED_LOCKED) == 0 ||
        madvise(from, size, MADV_DONTNEED) == 0)
        return;
    (void)munlock(from, size);
    (void)madvise(from, size, MADV_DONTNEED);
    (void)mlock2(from, size, MLOCK_ONFAULT);
}

/* Of at most PIECE pages. One that is not there is not read: that would be a fault. */
static void trim_piece(uint8_t *from, size_t count, size_t page)
{
    unsigned char there[PIECE];
    size_t empty = 0; /* in a row, before this one */
    if (mincore(from, count * page, there) < 0)
        return;
    for (size_t p = 0; p <= count; p++) {
        if (p < count && there[p] & 1 && is_empty(from + p * page, page)) {
            empty++;
        } else if (empty) {
            drop(from + (p - empty) * page, empty * page);
            empty = 0;
        }
    }
}

void hf_pages_trim(void *pages, size_t size)
{
    size_t page = (size_t)sysconf(_SC_PAGESIZE), skip = -(uintptr_t)pages % page;
    size_t count = size > skip ? (size - skip) / page : 0;
    for (size_t p = 0; p < count; p += PIECE)
        trim_piece((uint8_t *)pages + skip + p * page, count - p < PIECE ? count - p : PIECE, page);
}

void hf_pages_trim_process(void)
{
    struct stat threads;
    if (stat("/proc/self/task", &threads) < 0 || threads.st_nlink != 3)
        return;
    (void)malloc_trim(0);
    char *heap_end = sbrk(0);
    if (heap_end <= heap_start)
        return; /* also under AddressSanitizer, which forbids reading between variables */
    hf_pages_trim(heap_start, (size_t)(heap_end - heap_start));
    char *frame = __builtin_frame_address(0);
    size_t used = getauxval(AT_RANDOM) - (uintptr_t)frame; /* these bytes are above all frames */
    if (used < MAIN_STACK_BYTES)
        hf_pages_trim(frame, used);
}

void hf_pages_free(void *pages, size_t size)
{
    if (pages)
        (void)munmap(pages, size);
}

void *hf_pages_calloc(size_t size)
{
    uint8_t *bytes = calloc(1, size);
    if (!bytes)
        return NULL;
    size_t before = (uintptr_t)bytes % (size_t)sysconf(_SC_PAGESIZE);
    (void)madvise((void *)((uintptr_t)bytes - before), before + size, MADV_NOHUGEPAGE);
    return bytes;
}
