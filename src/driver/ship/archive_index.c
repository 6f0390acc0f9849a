/* archive_index.c - finds archived files by their original names. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/cut.h"
#include "driver/ship/archive.h"
#include "driver/ship/listing.h"
#include "driver/ship/stream.h"

enum { NAME, CLOSED_MS, CONTENT, BYTES, CHECKSUM, NOTE, KEY, FIELDS };

static void parse_tag(const char *field, struct hf_stored *ret)
{
    const char *more = strchr(field, '_');
    if (!more || strlen(more) != HF_ARCHIVE_SUM_LENGTH + HF_AUTH_TAG_LENGTH + 2 ||
        strrchr(more, '_') != more + 1 + HF_ARCHIVE_SUM_LENGTH)
        return;
    memcpy(ret->checksum + HF_ARCHIVE_SUM_LENGTH, more + 1, HF_ARCHIVE_SUM_LENGTH);
    memcpy(ret->tag, more + HF_ARCHIVE_SUM_LENGTH + 2, HF_AUTH_TAG_LENGTH);
}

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
    if (encrypted)
        parse_tag(fields[CLOSED_MS], ret);
    return true;
}

enum hf_trust hf_archive_check_tag(const char *path)
{
    struct hf_stored stored;
    if (!hf_access_encrypts())
        return HF_TRUST_FULL;
    if (!hf_archive_parse(basename(path), &stored) || !stored.tag[0])
        return HF_TRUST_OLDER;
    const char *end = strchr(strchr(basename(path), '-') + 1, '-');
    struct hf_ship_path covered =
        hf_ship_path("%.*s%s", (int)(end - path) - HF_AUTH_TAG_LENGTH, path, end);
    return hf_auth_compare(stored.tag, stored.key, covered.text, NULL, 0);
}

/* No reader asks for such a file, for example a README or a draft of rclone. */
static bool is_stray(const char *file)
{
    struct hf_stored stored;
    return !hf_archive_parse(file, &stored) &&
           (!isxdigit((unsigned char)file[0]) || strstr(file, ".zst"));
}

int hf_archive_trust(const struct hf_ship *ship, const char *path)
{
    enum hf_trust trust = hf_archive_check_tag(path);
    if (trust == HF_TRUST_OLDER && is_stray(basename(path)))
        return HF_TRUST_REFUSED;
    return hf_auth_decide(ship, trust, path, NULL);
}

struct hf_ship_path hf_archive_name_of(const char *file)
{
    struct hf_stored stored;
    size_t length = hf_archive_parse(file, &stored) ? strcspn(file, "-") : strlen(file);
    return hf_ship_path("%.*s", (int)length, file);
}

void hf_archive_forget(void)
{
    hf_listing_forget_local(false);
}

static const char *name_at(const json_t *names, size_t n)
{
    const char *name = json_string_value(json_array_get(names, n));
    return name ? name : "";
}

static bool is_whole(const struct hf_ship *ship, const struct hf_listed *file,
                     const struct hf_stored *stored)
{
    struct stat found = {.st_size = file->bytes};
    return (hf_ship_is_remote(file->path) || hf_repo_stat(ship->user, file->path, &found) == 0) &&
           (uint64_t)found.st_size == stored->bytes;
}

/* Some providers, such as SFTP, show an upload that is running or was interrupted. */
static bool is_unfinished(const struct hf_listed *file, const struct hf_stored *stored)
{
    return hf_ship_is_remote(file->path) && (uint64_t)file->bytes < stored->bytes;
}

/* A file whose key this node lacks may be forged, and then must not spoil a genuine one. */
static bool conflict(const struct hf_stored *a, const struct hf_stored *b)
{
    return strcmp(a->content, b->content) != 0 &&
           (a->trust == HF_TRUST_NO_KEY) == (b->trust == HF_TRUST_NO_KEY);
}

/* The earliest of the most trusted files counts, and without a key, an unencrypted one. A repeated
 * upload replaces one that has the wrong size. Returns 1, 0 or a negative errno. */
static int find(const struct hf_ship *ship, const char *directory, const char *name,
                struct hf_stored *ret)
{
    struct hf_listing listing;
    const struct hf_listed *found = NULL;
    *ret = (struct hf_stored){0};
    hf_cut(ret->file, sizeof(ret->file), "%s", name);
    (void)hf_listing_prefix(ship->user, hf_ship_path("%s/%s/%s-", ship->home, directory, name).text,
                            &listing);
    for (size_t n = 0; n < listing.count; n++) {
        const struct hf_listed *file = &listing.files[n];
        struct hf_stored other;
        if (!hf_archive_parse(basename(file->path), &other) || is_unfinished(file, &other))
            continue;
        int trust = hf_archive_trust(ship, file->path);
        if (trust < 0 && !found)
            return trust;
        if (trust <= HF_TRUST_REFUSED)
            continue;
        other.trust = (enum hf_trust)trust;
        bool replaces = !found || !is_whole(ship, found, ret);
        if (!replaces && is_whole(ship, file, &other)) {
            other.twice = ret->twice = ret->twice || conflict(ret, &other);
            replaces =
                other.trust > ret->trust || (!hf_access_encrypts() && ret->key[0] && !other.key[0]);
        }
        if (replaces) {
            *ret = other;
            found = file;
        }
    }
    return found != NULL;
}

bool hf_archive_find(const struct hf_ship *ship, const char *directory, const char *name,
                     struct hf_stored *ret)
{
    return find(ship, directory, name, ret) > 0;
}

static int add_names(const struct hf_ship *ship, const char *directory, const char *from,
                     const char *to, json_t *set)
{
    struct hf_ship_path path = hf_ship_path("%s/%s/", ship->home, directory);
    struct hf_listing listing;
    struct hf_stored stored;
    int r = hf_listing_range(ship->user, hf_ship_path("%s%s", path.text, from).text,
                             hf_ship_path("%s%s", path.text, to).text, &listing);
    for (size_t n = 0; n < listing.count; n++) {
        const char *file = listing.files[n].path + strlen(path.text);
        bool encoded = hf_archive_parse(file, &stored);
        stored.file[strcspn(stored.file, encoded ? "-/" : "/")] = '\0';
        if (file[0] == '.' || (encoded && is_unfinished(&listing.files[n], &stored)))
            continue;
        int trust = hf_archive_trust(ship, listing.files[n].path);
        if (trust < 0)
            return trust;
        if (trust != HF_TRUST_REFUSED)
            (void)json_object_set(set, stored.file, json_true());
    }
    return r;
}

json_t *hf_archive_names_except(const struct hf_ship *ship, const char *directory, json_t *spans)
{
    json_auto_t *starts = hf_ship_sorted_keys(spans);
    json_auto_t *set = json_object();
    const char *from = "";
    int r = 0;
    for (size_t n = 0; r == 0 && n < json_array_size(starts); n++) {
        r = add_names(ship, directory, from, name_at(starts, n), set);
        from = hf_json_text(spans, name_at(starts, n));
    }
    r = r < 0 ? r : add_names(ship, directory, from, HF_CATALOG_END, set);
    errno = -r;
    return r < 0 ? NULL : hf_ship_sorted_keys(set);
}

json_t *hf_archive_names(const struct hf_ship *ship, const char *directory)
{
    return hf_archive_names_except(ship, directory, NULL);
}

bool hf_archive_has(const struct hf_ship *ship, const char *name)
{
    struct hf_ship_path path = hf_ship_path("%s/" HF_ARCHIVE_LOG "/%s", ship->home, name);
    struct hf_stored stored;
    struct hf_listing listing;
    errno = ENOENT;
    if (!name[0]) /* as a prefix, it would list the whole archive */
        return false;
    int r = find(ship, HF_ARCHIVE_LOG, name, &stored);
    if (r == 0 && (r = hf_listing_prefix(ship->user, path.text, &listing)) == 0 && listing.count &&
        strcmp(listing.files[0].path, path.text) == 0)
        r = hf_archive_trust(ship, path.text);
    errno = r < 0 ? -r : ENOENT;
    return r > 0;
}

int hf_archive_expect(struct hf_ship *ship, const char *name)
{
    int r = hf_listing_recall(ship->user,
                              hf_ship_path("%s/" HF_ARCHIVE_LOG "/%s-", ship->home, name).text);
    return r < 0 && r != -ENOENT
               ? hf_ship_fail(ship, "cannot list %s: %s", ship->home, hf_repo_strerror(-r))
               : 0;
}

bool hf_archive_has_encoded(const struct hf_ship *ship)
{
    struct hf_listing listing;
    if (hf_ship_is_remote(ship->home))
        return true;
    (void)hf_listing_prefix(ship->user, hf_ship_path("%s/" HF_ARCHIVE_LOG "/", ship->home).text,
                            &listing);
    for (size_t n = listing.count; n-- > 0;)
        if (strstr(basename(listing.files[n].path), ".zst"))
            return true;
    return false;
}

size_t hf_archive_chain_max = 1U << 20;

bool hf_archive_chain_add(json_t *names, const char *name)
{
    bool fits = json_array_size(names) < hf_archive_chain_max;
    hf_ship_add(names, "%s%s", name, fits ? "" : " (too far from the base backup)");
    return fits;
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
