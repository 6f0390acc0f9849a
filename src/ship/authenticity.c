/* authenticity.c - applies driver/ship/auth.h to restore points, and reports the results of its
 * checks. */
#include <string.h>

#include "base/match.h"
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

int hf_authenticity_explain(struct hf_ship *ship)
{
    const char *path = first_refused(ship->home);
    return path && !strstr(ship->error.text, path)
               ? hf_ship_fail(ship, "%s. The restore ignores %s, which " HF_AUTH_REFUSED,
                              ship->error.text, path)
               : -EIO;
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
