/* archive.c - writes the POSIX ustar format from memory, so that no temporary tree is needed. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <time.h>

#include "base/child.h"
#include "base/durable_file.h"
#include "base/json.h"
#include "cli/diagnose/diagnose.h"

#define BLOCK 512U

struct header {
    char name[100], mode[8], uid[8], gid[8], size[12], mtime[12], checksum[8], type, link[100];
    char magic[6], version[2], user[32], group[32], device[16], directory[155], padding[12];
};
_Static_assert(sizeof(struct header) == BLOCK, "a header is one block");

static const char zeros[2 * BLOCK];

void hf_archive_add(struct hf_strbuf *tar, const char *directory, const char *name,
                    const char *text)
{
    struct header header = {.mode = "0000600",
                            .uid = "0000000",
                            .gid = "0000000",
                            .type = '0',
                            .magic = "ustar",
                            .version = {'0', '0'}};
    size_t length = strlen(text);
    unsigned sum = 0;
    memcpy(header.name, name, strnlen(name, sizeof(header.name)));
    memcpy(header.directory, directory, strnlen(directory, sizeof(header.directory)));
    (void)snprintf(header.size, sizeof(header.size), "%011o", (unsigned)length);
    (void)snprintf(header.mtime, sizeof(header.mtime), "%011o", (unsigned)time(NULL));
    memset(header.checksum, ' ', sizeof(header.checksum));
    for (size_t k = 0; k < BLOCK; k++)
        sum += ((const unsigned char *)&header)[k];
    (void)snprintf(header.checksum, sizeof(header.checksum), "%06o", sum & 0777777);
    hf_strbuf_add_bytes(tar, &header, BLOCK);
    hf_strbuf_add_bytes(tar, text, length);
    hf_strbuf_add_bytes(tar, zeros, (BLOCK - length % BLOCK) % BLOCK);
}

int hf_archive_write(struct hf_strbuf *tar, const char *path)
{
    char temporary[PATH_MAX];
    struct hf_strbuf HF_STRBUF_CLEANUP packed;
    hf_strbuf_init(&packed);
    hf_strbuf_add_bytes(tar, zeros, sizeof(zeros));
    const struct hf_child_spec gzip = {.argv = HF_ARGV("gzip"),
                                       .environment = HF_CHILD_C_ENVIRONMENT,
                                       .input = tar->data,
                                       .input_length = tar->length,
                                       .out = HF_CHILD_PIPE};
    int rc = hf_child_run(&gzip, HF_CHILD_FOREVER, &packed);
    if (rc != 0 || !hf_strbuf_ok(tar) || !hf_strbuf_ok(&packed))
        return rc ? rc : -ENOMEM;
    (void)snprintf(temporary, sizeof(temporary), "%s.XXXXXX", path);
    const struct hf_durable_file file = {
        .data = packed.data, .length = packed.length, .keep_existing = true, .unique = temporary};
    return hf_durable_file_write_at(AT_FDCWD, path, &file);
}
