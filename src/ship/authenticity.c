/* authenticity.c - applies driver/ship/auth.h to restore points, and reports the results of its
 * checks. */
#include <string.h>

#include "base/match.h"
#include "daemon/words/orders.h"
#include "ship/jobs.h"

static int admit_by(const char *home, json_t *instances, const char *path, const json_t *mark)
{
    int trust = HF_TRUST_OLDER;
    for (void *at = json_object_iter(instances); at && trust == HF_TRUST_OLDER;
         at = json_object_iter_next(instances, at))
        trust = hf_auth_admit(NULL, hf_ship_path("%s/%s", home, json_object_iter_key(at)).text,
                              path, mark);
    return trust;
}

/* A forged restore point can name any instance, so the configured instances judge it too. */
int hf_authenticity_mark(const struct hf_ship *ship, const char *home, const char *path,
                         json_t *mark)
{
    json_auto_t *instances = json_copy(json_object_get(mark, "instances"));
    int trust = (int)hf_auth_check(mark, path);
    (void)json_object_update(instances, json_object_get(ship->order, "archived"));
    if (ship->name[0])
        (void)json_object_set(instances, ship->name, json_true());
    return trust == HF_TRUST_OLDER ? admit_by(home, instances, path, mark) : trust;
}

static const char *first_refused(const char *directory)
{
    json_t *all = hf_auth_refused();
    for (void *at = json_object_iter(all); at; at = json_object_iter_next(all, at))
        if (hf_path_within(json_object_iter_key(at), directory))
            return json_object_iter_key(at);
    return NULL;
}

void hf_authenticity_warn_refused(struct hf_ship *ship)
{
    json_decref(hf_access_encrypts() ? hf_archive_names(ship, HF_ARCHIVE_CONFIG) : NULL);
    if (first_refused(ship->home))
        hf_ship_warn(ship, "files-refused",
                     "the restore ignores %s, which " HF_AUTH_REFUSED
                     ". Check the time that the restore reaches, and who can write to the "
                     "repository.",
                     first_refused(ship->home));
}

/* Raises *newest to the position of a key in the key file. Returns whether the key is before it. */
static bool is_former(const json_t *keys, const char *key, size_t *newest)
{
    for (size_t n = 0; n < json_array_size(keys); n++)
        if (strcmp(json_string_value(json_array_get(keys, n)), key) == 0) {
            *newest = n > *newest ? n : *newest;
            return n < *newest;
        }
    return false;
}

/* The first file of a restore that has an earlier key than a file before it, or "". */
static struct hf_ship_path find_former_key(struct hf_ship *ship, const json_t *keys,
                                           const json_t *bases, const json_t *base,
                                           const json_t *cut)
{
    const struct hf_shipper *shipper = hf_store_shipper(ship);
    json_auto_t *names = json_array();
    size_t newest = 0;
    for (size_t b = 0; b < json_array_size(bases) && json_array_get(bases, b) != base; b++)
        if (hf_json_int(json_array_get(bases, b), "trust") == HF_TRUST_FULL)
            (void)is_former(keys, hf_json_text(json_array_get(bases, b), "tag_key"), &newest);
    if (is_former(keys, hf_json_text(base, "tag_key"), &newest))
        return hf_ship_path("%s", hf_json_text(base, "path"));
    if (!ship->by_commands)
        shipper->needs(cut, hf_json_text(base, "first"), names);
    if (shipper->stored_names)
        shipper->stored_names(ship, cut, names);
    for (size_t n = 0; n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n));
        struct hf_stored stored;
        if (shipper->sequence(name, &(json_int_t){0}) &&
            strcmp(name, hf_json_text(base, "file")) >= 0 &&
            hf_archive_find(ship, HF_ARCHIVE_LOG, name, &stored) &&
            is_former(keys, stored.key, &newest))
            return hf_ship_path("%s/log/%s", ship->home, stored.file);
    }
    return (struct hf_ship_path){""};
}

void hf_authenticity_warn_former_key(struct hf_ship *ship, const json_t *bases, const json_t *base,
                                     const json_t *cut)
{
    json_auto_t *keys = hf_access_key_ids(NULL);
    if (json_array_size(keys) < 2)
        return;
    struct hf_ship_path path = find_former_key(ship, keys, bases, base, cut);
    if (path.text[0])
        hf_ship_warn(ship, HF_AUTH_WARNING,
                     "%s was written with a former backup key after the key was rotated, by a node "
                     "that lacked the new key or by someone else. Check the restored data.",
                     path.text);
}

/* The directory of the newest refused base backup below a cluster's directory, or "". */
static struct hf_ship_path last_refused_base(const char *home)
{
    json_t *all = hf_auth_refused();
    const char *last = "";
    for (void *at = json_object_iter(all); at; at = json_object_iter_next(all, at)) {
        const char *path = json_object_iter_key(at);
        if (hf_path_within(path, home) && strcmp(basename(path), HF_SHIP_BASE) == 0 &&
            strcmp(path, last) > 0)
            last = path;
    }
    return hf_ship_path("%.*s", last[0] ? (int)(basename(last) - last - 1) : 0, last);
}

int hf_authenticity_explain(struct hf_ship *ship)
{
    const char *path = first_refused(ship->home);
    struct hf_ship_path base = last_refused_base(ship->home);
    if (path && !strstr(ship->error.text, path))
        (void)hf_ship_fail(ship, "%s. The restore ignores %s, which " HF_AUTH_REFUSED,
                           ship->error.text, path);
    if (!base.text[0] || !hf_mark_name_is(basename(base.text)))
        return -EIO;
    const char *instance = base.text + strlen(ship->home) + 1;
    return hf_ship_fail(ship,
                        "%s. To accept unauthenticated files, run `holdfast restore %.*s --to "
                        "latest --base %s --into DIRECTORY`",
                        ship->error.text, (int)strcspn(instance, "/"), instance,
                        basename(base.text));
}

void hf_authenticity_report(struct hf_verifier *v)
{
    json_t *all = hf_auth_refused();
    json_decref(hf_access_encrypts() ? hf_archive_names(v->ship, HF_ARCHIVE_CONFIG) : NULL);
    for (void *at = json_object_iter(all); at; at = json_object_iter_next(all, at))
        if (hf_path_within(json_object_iter_key(at), v->ship->home))
            hf_ship_set_text(v->damaged, json_object_iter_key(at) + strlen(v->ship->home) + 1,
                             HF_AUTH_REFUSED);
}

void hf_authenticity_describe(const struct hf_ship *ship, const json_t *bases, json_t *ret)
{
    json_t *all = hf_auth_refused();
    json_auto_t *names = json_array();
    uint64_t refused = 0;
    if (!hf_access_encrypts())
        return;
    for (size_t b = 0; b < json_array_size(bases); b++)
        if (hf_json_int(json_array_get(bases, b), "trust") != HF_TRUST_FULL)
            hf_ship_add(names, "%s", basename(hf_json_text(json_array_get(bases, b), "path")));
    for (void *at = json_object_iter(all); at; at = json_object_iter_next(all, at))
        refused += hf_path_within(json_object_iter_key(at), ship->home);
    (void)json_object_set(ret, "unauthenticated", names);
    hf_ship_set_number(ret, "refused", refused);
}
