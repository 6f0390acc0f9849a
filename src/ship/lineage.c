/*
 * lineage.c - finds the backups of other databases in an instance's backup directory.
 *
 * A base backup's "lineage" lists the identifiers that its database has had, oldest first. The list
 * is stored with the backup, so it outlives the backups from before an upgrade.
 */
#include "ship/jobs.h"

static json_t *lineage_at(const json_t *bases, size_t b)
{
    return json_object_get(json_array_get(bases, b), "lineage");
}

/* Returns NULL if the backup cannot be identified. */
static json_t *derive(const struct hf_shipper *shipper, const json_t *bases, size_t b)
{
    const json_t *base = json_array_get(bases, b);
    struct hf_ship_path identifier = shipper->identify(base);
    if (!identifier.text[0])
        return NULL;
    for (size_t n = b; n-- > 0;)
        if (hf_json_contains(lineage_at(bases, n), identifier.text))
            return json_incref(lineage_at(bases, n));
    json_t *lineage = json_array();
    if (b && shipper->continues(base, json_array_get(bases, b - 1)))
        (void)json_array_extend(lineage, lineage_at(bases, b - 1));
    hf_ship_add(lineage, "%s", identifier.text);
    return lineage;
}

void hf_lineage_assign(const struct hf_shipper *shipper, json_t *bases)
{
    for (size_t b = 0; b < json_array_size(bases); b++)
        if (!lineage_at(bases, b))
            (void)json_object_set_new(json_array_get(bases, b), "lineage",
                                      derive(shipper, bases, b));
}

static bool overlaps(const json_t *lineage, const json_t *identifiers)
{
    for (size_t n = 0; n < json_array_size(lineage); n++) {
        const char *identifier = json_string_value(json_array_get(lineage, n));
        if (identifier && hf_json_contains(identifiers, identifier))
            return true;
    }
    return false;
}

json_t *hf_lineage_others(const struct hf_shipper *shipper, json_t *bases)
{
    json_t *others = json_array();
    json_auto_t *covered = json_array();
    hf_lineage_assign(shipper, bases);
    for (size_t b = json_array_size(bases); b-- > 0;) {
        json_t *base = json_array_get(bases, b);
        json_t *lineage = lineage_at(bases, b);
        bool other = lineage && json_array_size(covered) && !overlaps(lineage, covered);
        if (other)
            (void)json_array_append(others, base);
        if (!other || !json_object_get(base, "damaged"))
            (void)json_array_extend(covered, lineage);
    }
    return others;
}
