/*
 * pacemaker_copies.c - a promotable clone of a database as a source and one copy. Its data is on
 * each node's own disks there: those of the array have to be filled in.
 */
#include <stdio.h>
#include <string.h>

#include "import/pacemaker_impl.h"

bool hf_import_is_replicated(const struct hf_part *part)
{
    return part->role == HF_PART_POSTGRESQL && hf_json_is(part->resource, "clone", "promotable");
}

static void write_disk(struct hf_strbuf *out, const char *mount)
{
    hf_strbuf_add(out, "    disks:\n      - {device: FILL-IN, mount: ");
    hf_import_value(out, mount);
    hf_strbuf_add(out, "}\n");
}

static bool has_part(const struct hf_writing *writing, enum hf_part_role role)
{
    const struct hf_importing *importing = writing->importing;
    for (unsigned p = 0; p < importing->part_count; p++)
        if (importing->parts[p].set == writing->found->set && importing->parts[p].role == role)
            return true;
    return false;
}

/* The folder above the data: the top of a disk is root's. */
static void write_source(struct hf_writing *writing, const json_t *resource)
{
    char mount[HF_PATH_MAX];
    (void)snprintf(mount, sizeof(mount), "%s", hf_import_data_of(resource));
    for (size_t end = strlen(mount); end > 1 && mount[end - 1] == '/';)
        mount[--end] = '\0';
    char *slash = strrchr(mount, '/');
    if (slash && slash != mount)
        *slash = '\0';
    if (!has_part(writing, HF_PART_DISK))
        write_disk(writing->out, mount);
    if (!has_part(writing, HF_PART_ADDRESS))
        hf_strbuf_add(writing->out, "    address: FILL-IN\n");
    hf_strbuf_add(writing->out, "    copies: {preferred: 1, credentials: ");
    hf_strbuf_addf(writing->out, "/etc/holdfast/%s.copies}\n", writing->found->name);
}

void hf_import_write_copy(struct hf_writing *writing)
{
    struct hf_importing *importing = writing->importing;
    const json_t *resource = importing->parts[writing->found->engine].resource;
    const char *id = hf_json_text(resource, "id"), *name = writing->found->name;
    json_int_t line = json_integer_value(json_object_get(resource, "line"));
    char mount[HF_NAME_MAX + 16], data[HF_NAME_MAX + 32];
    (void)snprintf(mount, sizeof(mount), "/srv/%s-copy", name);
    (void)snprintf(data, sizeof(data), "%s/data", mount);
    write_source(writing, resource);
    hf_strbuf_addf(writing->out, "  %s-copy:  ", name);
    hf_import_comment(writing->out, "replaces the standbys of %s", id);
    hf_strbuf_add(writing->out, "    engine: ");
    hf_import_postgresql_copy(resource, name, data, writing->out);
    hf_strbuf_add(writing->out, "\n");
    write_disk(writing->out, mount);
    hf_import_write_owners(writing);
    importing->out->instances++;
    hf_import_lost(importing, id, line,
                   "Replace each FILL-IN placeholder with a shared disk, preferably on separate "
                   "arrays, and move the existing data to the primary's disk. Holdfast creates the "
                   "replica. Put the replication login in the file named by copies.credentials.",
                   "this promotable resource, with data on each node, was converted to the primary "
                   "%s and the replica %s-copy",
                   name, name);
    hf_import_left(importing, id, line,
                   "Remove synchronous_standby_names and primary_conninfo from the server's "
                   "configuration. Set `required: 1` to block commits while no replica is "
                   "available, or `preferred: 0` for asynchronous replication.",
                   "replication is synchronous while the replica keeps up, so that it can be "
                   "promoted without data loss");
}
