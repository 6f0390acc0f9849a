/* copy_set_aside.c - lists the data that rebuilds, restores and upgrades have set aside. */
#include <string.h>
#include <unistd.h>

#include "base/theirs.h"
#include "driver/engines/kind.h"
#include "driver/engines/server/copy_previous.h"
#include "driver/engines/server/locations.h"

#define BEFORE ".before-"

struct listing {
    const char *user, *inside; /* the name of a stem in HF_REPLACE_INSIDE */
    const json_t *known, *pending;
    json_t *list;
};

struct measure {
    const char *path;
    uint64_t bytes;
};

static int measure_size(void *argument)
{
    struct measure *measure = argument;
    measure->bytes += hf_ship_size(measure->path);
    return 0;
}

static uint64_t size_of(const struct listing *listing, const char *path, const json_t *elsewhere)
{
    struct measure measure = {path, 0};
    for (size_t n = 0; n < json_array_size(listing->known); n++) {
        if (hf_json_is(json_array_get(listing->known, n), "path", path))
            return hf_json_uint(json_array_get(listing->known, n), "bytes");
    }
    for (size_t n = 0; measure.path; n++) {
        (void)hf_theirs_do(listing->user, measure_size, &measure);
        measure.path = json_string_value(json_array_get(elsewhere, n));
    }
    return measure.bytes;
}

/* The two possible stems of a location: beside it, and inside it if it is a mount point. */
static struct hf_ship_path stem_of(const struct listing *listing, const char *path, bool inside)
{
    struct hf_ship_path real = {""};
    if (!hf_theirs_realpath(listing->user, path, real.text))
        return hf_ship_path("%s", "");
    return inside ? hf_ship_path("%s/" HF_REPLACE_INSIDE "/%s", real.text, listing->inside) : real;
}

/* The directories with the same suffix on other file systems. */
static json_t *find_elsewhere(const struct listing *listing, json_t *locations, const char *suffix)
{
    json_t *found = json_array();
    for (void *at = json_object_iter(locations); at; at = json_object_iter_next(locations, at)) {
        for (unsigned inside = 0; inside < 2; inside++) {
            struct hf_ship_path stem =
                stem_of(listing, hf_json_text(json_object_iter_value(at), "path"), inside);
            struct hf_ship_path path = hf_ship_path("%s%s", stem.text, suffix);
            if (stem.text[0] && hf_theirs_access(listing->user, path.text, F_OK) == 0 &&
                !hf_json_contains(found, path.text))
                hf_ship_add(found, "%s", path.text);
        }
    }
    return found;
}

static void add_entry(const struct listing *listing, const char *stem, const char *suffix)
{
    struct hf_ship_path path = hf_ship_path("%s%s", stem, suffix);
    json_auto_t *files = hf_ship_names(listing->user, hf_ship_path("%s/data", path.text).text);
    if (!json_array_size(files) || (hf_json_bool(listing->pending, "expendable") &&
                                    hf_json_is(listing->pending, "suffix", suffix + 1)))
        return;
    json_auto_t *origin =
        hf_ship_read(listing->user, hf_ship_path("%s/" HF_REPLACE_ORIGIN, path.text).text);
    json_auto_t *elsewhere = find_elsewhere(listing, json_object_get(origin, "locations"), suffix);
    const char *action = suffix + strlen(BEFORE);
    (void)json_array_append_new(
        listing->list,
        json_pack("{s:o, s:O, s:o, s:I, s:s}", "path", hf_ship_string(path.text), "elsewhere",
                  elsewhere, "action",
                  hf_ship_string(hf_ship_path("%.*s", (int)strcspn(action, "-"), action).text),
                  "bytes", (json_int_t)size_of(listing, path.text, elsewhere), "cause",
                  hf_json_text(origin, "cause")));
}

static void add_siblings(const struct listing *listing, const char *stem)
{
    const char *name = strrchr(stem, '/');
    if (!name++)
        return;
    struct hf_ship_path prefix = hf_ship_path("%s" BEFORE, name);
    json_auto_t *names =
        hf_ship_names(listing->user, hf_ship_path("%.*s", (int)(name - stem), stem).text);
    for (size_t n = 0; n < json_array_size(names); n++) {
        const char *entry = json_string_value(json_array_get(names, n));
        if (strstr(entry, prefix.text) == entry)
            add_entry(listing, stem, entry + strlen(name));
    }
}

json_t *hf_previous_list(const struct hf_driver_request *request, const json_t *known)
{
    const struct hf_engine_driver *driver = hf_engine_driver_find(request->engine.type);
    if (!driver || !driver->layout)
        return json_array();
    json_auto_t *pending = hf_ship_read(
        request->engine.user, hf_ship_path("%s/" HF_PREVIOUS_PENDING, request->engine.data).text);
    const struct listing listing = {request->engine.user, driver->layout->not_backed_up, known,
                                    pending, json_array()};
    add_siblings(&listing, stem_of(&listing, request->engine.data, false).text);
    add_siblings(&listing, stem_of(&listing, request->engine.data, true).text);
    return listing.list;
}
