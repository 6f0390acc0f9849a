/*
 * pages.h - memory of its own, in whole pages, that forked children do not inherit.
 *
 * A fork copies the page tables of all that the parent uses. The daemon forks while an instance
 * waits for its engine, and no child of it needs the cluster's state.
 *
 * A page takes memory from when it is written.
 */
#ifndef HF_BASE_PAGES_H
#define HF_BASE_PAGES_H

#include <stddef.h>

/* size bytes, all zero; in a child made by fork there is nothing at that address. NULL when there
 * is no memory. The caller owns them: hf_pages_free with the same size. */
void *hf_pages_new(size_t size);

/* Releases the whole pages in this range that hold only zeros. The range must be private anonymous
 * memory, such as the heap, that no other thread is writing. */
void hf_pages_trim(void *pages, size_t size);

/* The same for the heap and the stack, and for free heap blocks. It does nothing in a process with
 * several threads. No asynchronous read may be pending. */
void hf_pages_trim_process(void);

/* NULL is fine. */
void hf_pages_free(void *pages, size_t size);

/* Like calloc, for a large structure that stays mostly unused: it gets no huge pages. Release it
 * with free. */
void *hf_pages_calloc(size_t size);

#endif
