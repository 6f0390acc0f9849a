/*
 * memory.c - whether the kernel of this node would give a server the shared memory it asks for.
 *
 * Only the least that it takes is counted: what is told is certain, and a near miss is not seen.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/file.h"
#include "base/size.h"
#include "driver/engines/postgresql/postgresql.h"
#include "driver/engines/server/needs.h"

#define BUFFERS_DEFAULT "128MB"
/* postgres -C shared_memory_size of version 15, with the fewest locks, grows by 26 KiB for each. */
#define CONNECTION_BYTES 20480.0

static double number_after(const char *path, const char *word)
{
    char text[4096];
    (void)hf_file_text(path, text, sizeof(text));
    const char *at = strstr(text, word);
    return at ? strtod(at + strlen(word), NULL) : 0;
}

/* Free or not: the server that is asked about may be the one that has them. */
static double huge_bytes(void)
{
    double pages = number_after("/proc/sys/vm/nr_overcommit_hugepages", "");
    return 1024 * (number_after("/proc/meminfo", "Hugetlb:") +
                   pages * number_after("/proc/meminfo", "Hugepagesize:"));
}

static bool is_on(const char *value)
{
    static const char *const words[] = {"on", "true", "yes", "1"};
    value += strspn(value, "'\"");
    size_t length = strcspn(value, "'\" ");
    for (size_t w = 0; w < sizeof(words) / sizeof(words[0]); w++)
        if (strlen(words[w]) == length && strncasecmp(value, words[w], length) == 0)
            return true;
    return false;
}

void hf_postgresql_need_memory(const struct hf_postgresql_memory *asked, struct hf_strbuf *out)
{
    const char *amount = asked->buffers[0] ? asked->buffers : BUFFERS_DEFAULT;
    double buffers = hf_size_parse(amount, asked->block);
    double all = buffers + hf_size_parse(asked->connections, CONNECTION_BYTES);
    size_t before = out->length;
    hf_server_need_memory("shared_buffers", buffers, out);
    if (out->length == before)
        hf_server_need_memory("shared_buffers plus the memory for max_connections", all, out);
    if (is_on(asked->huge_pages) && huge_bytes() < all)
        hf_strbuf_addf(hf_strbuf_tag(out, HF_FINDING_LOW_MEMORY),
                       "huge_pages is on: the server needs more than %s of huge pages, and "
                       "the node has %s; raise vm.nr_hugepages\n",
                       hf_size(all).text, hf_size(huge_bytes()).text);
}
