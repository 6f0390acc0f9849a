/*
 * catalog.c - a sorted list of files. A reader of the saved form bisects it:
 *
 *   SAVED_MS STAMP LENGTH       LENGTH is that of the sorted lines
 *   BYTES CHANGED_S 0 /PATH     sorted
 *   BYTES BEFORE AFTER /PATH    the later changes, in their order
 */
#include "driver/ship/catalog.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/durable_file.h"
#include "driver/ship/repository.h"

#define VALID_MS 3600000U
#define SUFFIX "catalog"
#define HEADER "%020" PRIu64 " %020" PRIu64 " %020zu \n"
#define HEADER_BYTES 64
#define SCAN_BYTES 4096

void hf_catalog_release(struct hf_catalog *catalog)
{
    for (size_t n = 0; n < catalog->count; n++)
        free(catalog->files[n].path);
    free(catalog->files);
    *catalog = (struct hf_catalog){0};
}

static bool reserve(struct hf_catalog *catalog, size_t more)
{
    if (catalog->files && catalog->count + more <= catalog->capacity)
        return true;
    size_t capacity = 2 * catalog->count + more + 1;
    struct hf_listed *files = reallocarray(catalog->files, capacity, sizeof(*files));
    if (!files)
        return false;
    catalog->files = files;
    catalog->capacity = capacity;
    return true;
}

int hf_catalog_add(struct hf_catalog *catalog, const char *path, int64_t bytes, int64_t changed_s)
{
    char *copy = reserve(catalog, 1) ? strdup(path) : NULL;
    if (!copy)
        return -ENOMEM;
    catalog->files[catalog->count++] = (struct hf_listed){copy, bytes, changed_s};
    return 0;
}

static int compare(const void *a, const void *b)
{
    return strcmp(((const struct hf_listed *)a)->path, ((const struct hf_listed *)b)->path);
}

void hf_catalog_sort(struct hf_catalog *catalog)
{
    if (catalog->count)
        qsort(catalog->files, catalog->count, sizeof(*catalog->files), compare);
}

size_t hf_catalog_search(const struct hf_catalog *catalog, const char *text)
{
    size_t low = 0;
    size_t high = catalog->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (strcmp(catalog->files[middle].path, text) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

int hf_catalog_replace(struct hf_catalog *catalog, const char *from, const char *to,
                       struct hf_catalog *part)
{
    size_t first = hf_catalog_search(catalog, from);
    size_t end = hf_catalog_search(catalog, to);
    bool fits = reserve(catalog, part->count);
    if (fits) {
        for (size_t n = first; n < end; n++)
            free(catalog->files[n].path);
        memmove(catalog->files + first + part->count, catalog->files + end,
                (catalog->count - end) * sizeof(*catalog->files));
        if (part->count)
            memcpy(catalog->files + first, part->files, part->count * sizeof(*part->files));
        catalog->count = catalog->count - (end - first) + part->count;
        part->count = 0;
    }
    hf_catalog_release(part);
    return fits ? 0 : -ENOMEM;
}

int hf_catalog_set(struct hf_catalog *catalog, const char *path, int64_t bytes)
{
    struct hf_catalog one = {0};
    int r = bytes < 0 ? 0 : hf_catalog_add(&one, path, bytes, 0);
    if (r == 0)
        r = hf_catalog_replace(catalog, path, hf_ship_path("%s\x01", path).text, &one);
    hf_catalog_release(&one);
    return r;
}

/* ---- The saved form ---- */

void hf_catalog_save(const struct hf_catalog *catalog, const char *root, uint64_t stamp)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    hf_strbuf_addf(&text, "%*s", HEADER_BYTES, "");
    for (size_t n = 0; n < catalog->count; n++)
        if (!strchr(catalog->files[n].path, '\n'))
            hf_strbuf_addf(&text, "%" PRId64 " %" PRId64 " 0 %s\n", catalog->files[n].bytes,
                           catalog->files[n].changed_s, catalog->files[n].path + strlen(root));
    if (!hf_strbuf_ok(&text))
        return;
    memcpy(text.data,
           hf_ship_path(HEADER, hf_boottime_ms(), stamp, text.length - HEADER_BYTES).text,
           HEADER_BYTES);
    struct hf_ship_path draft = hf_scratch_path(root, "XXXXXX");
    const struct hf_durable_file file = {
        .data = text.data, .length = text.length, .sync = HF_FSYNC_NONE, .unique = draft.text};
    (void)hf_durable_file_write_at(AT_FDCWD, hf_scratch_path(root, SUFFIX).text, &file);
}

void hf_catalog_save_change(const char *root, const char *path, int64_t bytes, uint64_t before,
                            uint64_t after)
{
    struct hf_ship_path saved = hf_scratch_path(root, SUFFIX);
    int fd = open(saved.text, O_WRONLY | O_APPEND | O_CLOEXEC);
    if (fd >= 0 && dprintf(fd, "%" PRId64 " %" PRIu64 " %" PRIu64 " %s\n", bytes, before, after,
                           path + strlen(root)) < 0)
        (void)remove(saved.text);
    hf_ship_close(&fd);
}

struct reader {
    FILE *file;
    const char *root;
    uint64_t numbers[3];
    char path[2 * PATH_MAX];
};

static bool read_line(struct reader *reader)
{
    char line[PATH_MAX];
    char *rest = fgets(line, sizeof(line), reader->file);
    char *end = rest ? strchr(line, '\n') : NULL;
    if (!end)
        return false;
    *end = '\0';
    for (size_t n = 0; n < sizeof(reader->numbers) / sizeof(reader->numbers[0]); n++)
        reader->numbers[n] = strtoull(rest, &rest, 10);
    (void)snprintf(reader->path, sizeof(reader->path), "%s%s", reader->root, rest + (*rest == ' '));
    return true;
}

/* Moves to the start of a line shortly before the path. */
static bool seek_before(struct reader *reader, off_t end, const char *path)
{
    off_t low = HEADER_BYTES;
    for (off_t high = end; high - low > SCAN_BYTES;) {
        off_t middle = low + (high - low) / 2;
        if (fseeko(reader->file, middle, SEEK_SET) < 0 || !read_line(reader))
            return false;
        if (ftello(reader->file) < end && read_line(reader) && strcmp(reader->path, path) < 0)
            low = ftello(reader->file);
        else
            high = middle;
    }
    return fseeko(reader->file, low, SEEK_SET) == 0;
}

static bool read_range(struct reader *reader, uint64_t stamp, const char *from, const char *to,
                       struct hf_catalog *ret)
{
    const uint64_t *numbers = reader->numbers;
    if (!read_line(reader) || hf_boottime_ms() - numbers[0] >= VALID_MS)
        return false;
    uint64_t saved_stamp = numbers[1];
    off_t end = HEADER_BYTES + (off_t)numbers[2];
    bool ok = seek_before(reader, end, from);
    while (ok && ftello(reader->file) < end && read_line(reader) && strcmp(reader->path, to) < 0)
        if (strcmp(reader->path, from) >= 0)
            ok = hf_catalog_add(ret, reader->path, (int64_t)numbers[0], (int64_t)numbers[1]) == 0;
    ok = ok && fseeko(reader->file, end, SEEK_SET) == 0;
    while (ok && read_line(reader)) {
        saved_stamp = numbers[1] == saved_stamp ? numbers[2] : saved_stamp;
        if (strcmp(reader->path, from) >= 0 && strcmp(reader->path, to) < 0)
            ok = hf_catalog_set(ret, reader->path, (int64_t)numbers[0]) == 0;
    }
    return ok && (!stamp || stamp == saved_stamp);
}

bool hf_catalog_load(const char *root, uint64_t stamp, const char *from, const char *to,
                     struct hf_catalog *ret)
{
    struct reader reader = {.file = fopen(hf_scratch_path(root, SUFFIX).text, "re"), .root = root};
    if (!reader.file)
        return false;
    bool ok = read_range(&reader, stamp, from, to, ret);
    (void)fclose(reader.file);
    if (!ok)
        hf_catalog_release(ret);
    return ok;
}
