/* archive_index.c - finds archived files by their original names. */
#include <stdlib.h>
#include <string.h>

#include "base/cut.h"
#include "driver/ship/archive.h"
#include "driver/ship/stream.h"

enum { NAME, CLOSED_MS, CONTENT, BYTES, CHECKSUM, NOTE, KEY, FIELDS };

/* The sorted names in the directory that was read last. */
static struct {
    struct hf_ship_path directory;
    json_t *files;
} listed;

bool hf_archive_parse(const char *file, struct hf_stored *ret)
{
    char text[NAME_MAX + 1];
    const char *fields[FIELDS] = {0};
    *ret = (struct hf_stored){0};
    hf_cut(ret->file, sizeof(ret->file), "%s", file);
    char *rest = memcpy(text, ret->file, sizeof(text));
    char *suffix = strstr(text, ".zst");
    if (!suffix)
        return false;
    bool encrypted = strcmp(suffix, hf_stream_suffix(true)) == 0;
    if (strcmp(suffix, hf_stream_suffix(encrypted)) != 0)
        return false;
    *suffix = '\0';
    for (size_t f = 0; f < FIELDS && rest; f++)
        fields[f] = strsep(&rest, "-");
    if (rest || !fields[NOTE] || encrypted != (fields[KEY] != NULL) ||
        strlen(fields[CONTENT]) != HF_ARCHIVE_SUM_LENGTH ||
        strlen(fields[CHECKSUM]) != HF_ARCHIVE_SUM_LENGTH)
        return false;
    ret->closed_ms = strtoull(fields[CLOSED_MS], NULL, 10);
    ret->bytes = strtoull(fields[BYTES], NULL, 10);
    hf_cut(ret->content, sizeof(ret->content), "%s", fields[CONTENT]);
    hf_cut(ret->checksum, sizeof(ret->checksum), "%s", fields[CHECKSUM]);
    hf_cut(ret->note, sizeof(ret->note), "%s", fields[NOTE]);
    hf_cut(ret->key, sizeof(ret->key), "%s", encrypted ? fields[KEY] : "");
    return true;
}

struct hf_ship_path hf_archive_name_of(const char *file)
{
    struct hf_stored stored;
    size_t length = hf_archive_parse(file, &stored) ? strcspn(file, "-") : strlen(file);
    return hf_ship_path("%.*s", (int)length, file);
}

void hf_archive_forget(void)
{
    json_decref(listed.files);
    listed.files = NULL;
}

static const json_t *files_in(const struct hf_ship *ship, const char *directory)
{
    struct hf_ship_path path = hf_ship_path("%s/%s", ship->home, directory);
    if (!listed.files || strcmp(path.text, listed.directory.text) != 0) {
        hf_archive_forget();
        listed.directory = path;
        listed.files = hf_repo_names(ship->user, path.text);
    }
    return listed.files;
}

static const char *name_at(const json_t *names, size_t n)
{
    const char *name = json_string_value(json_array_get(names, n));
    return name ? name : "";
}

/* The index of the first name that does not sort before the text. */
static size_t search(const json_t *names, const char *text)
{
    size_t low = 0;
    size_t high = json_array_size(names);
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (strcmp(name_at(names, middle), text) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static bool is_whole(const struct hf_ship *ship, const struct hf_stored *stored)
{
    struct stat found;
    return hf_repo_stat(ship->user, hf_ship_path("%s/%s", listed.directory.text, stored->file).text,
                        &found) == 0 &&
           (uint64_t)found.st_size == stored->bytes;
}

/* Some providers, such as SFTP, show an upload that is running or was interrupted. */
static bool is_unfinished(const struct hf_ship *ship, const struct hf_stored *stored)
{
    struct stat found;
    return hf_ship_is_remote(ship->home) &&
           hf_repo_stat(NULL, hf_ship_path("%s/%s", listed.directory.text, stored->file).text,
                        &found) == 0 &&
           (uint64_t)found.st_size < stored->bytes;
}

/* The earliest file counts. A repeated upload replaces one that has the wrong size. */
bool hf_archive_find(const struct hf_ship *ship, const char *directory, const char *name,
                     struct hf_stored *ret)
{
    const json_t *files = files_in(ship, directory);
    struct hf_ship_path prefix = hf_ship_path("%s-", name);
    bool found = false;
    *ret = (struct hf_stored){0};
    hf_cut(ret->file, sizeof(ret->file), "%s", name);
    for (size_t n = search(files, prefix.text);
         strncmp(name_at(files, n), prefix.text, strlen(prefix.text)) == 0; n++) {
        struct hf_stored other;
        if (!hf_archive_parse(name_at(files, n), &other) || is_unfinished(ship, &other))
            continue;
        if (!found || !is_whole(ship, ret))
            *ret = other;
        else if (strcmp(other.content, ret->content) != 0 && is_whole(ship, &other))
            ret->twice = true;
        found = true;
    }
    return found;
}

json_t *hf_archive_names(const struct hf_ship *ship, const char *directory)
{
    const json_t *files = files_in(ship, directory);
    json_auto_t *set = files ? json_object() : NULL;
    struct hf_stored stored;
    for (size_t n = 0; n < json_array_size(files); n++)
        if (!hf_archive_parse(name_at(files, n), &stored) || !is_unfinished(ship, &stored))
            (void)json_object_set(set, hf_archive_name_of(name_at(files, n)).text, json_true());
    return set ? hf_ship_sorted_keys(set) : NULL;
}

bool hf_archive_has(const struct hf_ship *ship, const char *name)
{
    struct hf_stored stored;
    return hf_archive_find(ship, HF_ARCHIVE_LOG, name, &stored) ||
           strcmp(name_at(listed.files, search(listed.files, name)), name) == 0;
}

bool hf_archive_has_encoded(const struct hf_ship *ship)
{
    const json_t *files = files_in(ship, HF_ARCHIVE_LOG);
    for (size_t n = json_array_size(files); n-- > 0;)
        if (strstr(name_at(files, n), ".zst"))
            return true;
    return false;
}

size_t hf_archive_skip(const struct hf_ship *ship, const json_t *names, size_t first,
                       uint64_t time_ms)
{
    size_t last = first;
    struct hf_stored stored;
    for (size_t n = first; n < json_array_size(names); n++) {
        if (!hf_archive_find(ship, HF_ARCHIVE_LOG, name_at(names, n), &stored) ||
            stored.closed_ms >= time_ms)
            break;
        if (strcmp(stored.note, HF_NOTE_COMMITS) == 0)
            last = n;
        else if (strcmp(stored.note, HF_NOTE_ORDINARY) != 0)
            break;
    }
    return last;
}
